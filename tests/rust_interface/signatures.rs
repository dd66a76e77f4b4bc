//! Describes one item in lines, so that a change that breaks a program removes a line.
//!
//! Types are written without their modules. One of ours that has no name in the leaves gets the mark `~`, which tells today's
//! `~Trigger` from its released copy `Trigger`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use quote::ToTokens;
use regex::{Captures, Regex};
use syn::{Attribute, Fields, FnArg, ImplItem, Item, ReturnType, Signature, TraitItem};

use crate::modules::{Crates, ItemId, ModuleId, arguments, is_public};

/// Describes the code of one module. Each fact is the rest of a line that begins with the name of its item.
pub(crate) struct Describer<'a> {
    pub(crate) crates: &'a Crates,
    pub(crate) named: &'a BTreeMap<ItemId, String>,
    pub(crate) module: ModuleId,
    /// Our types and traits in the code that was described so far.
    pub(crate) mentioned: Vec<ItemId>,
}

impl Describer<'_> {
    /// Without a name, a program can't build a struct, match an enum or implement a trait.
    pub(crate) fn declaration(&mut self, item: ItemId) -> Vec<String> {
        let is_named = self.named.contains_key(&item);
        match &self.crates.items[item].syntax {
            Item::Struct(structure) if is_named && has_literal(structure) => {
                derives(&structure.attrs).chain([self.all_fields(&structure.fields)]).collect()
            }
            Item::Struct(structure) => {
                let fields = structure.fields.iter().filter(|field| is_public(&field.attrs, &field.vis));
                derives(&structure.attrs)
                    .chain(fields.map(|field| format!(".{}", self.field(field))))
                    .collect()
            }
            Item::Enum(enumeration) if is_named => {
                let variants = enumeration
                    .variants
                    .iter()
                    .map(|variant| format!("::{}{}", variant.ident, self.all_fields(&variant.fields)));
                derives(&enumeration.attrs).chain(variants).collect()
            }
            Item::Enum(enumeration) => derives(&enumeration.attrs).collect(),
            Item::Trait(definition) if is_named => {
                [self.trait_methods(definition), vec![self.requirements(definition)]].concat()
            }
            Item::Trait(definition) => self.trait_methods(definition),
            Item::Fn(function) => vec![self.signature(&function.sig)],
            Item::Const(constant) => vec![format!(": {}", self.code(&constant.ty))],
            Item::Static(variable) => vec![format!(": {}", self.code(&variable.ty))],
            Item::Type(alias) => vec![format!(" = {}", self.code(&alias.ty))],
            _ => Vec::new(),
        }
    }

    /// `None` for a member that is private, or that its trait declares.
    pub(crate) fn member(&mut self, member: &ImplItem) -> Option<String> {
        match member {
            ImplItem::Fn(method) if is_public(&method.attrs, &method.vis) => Some(self.method(&method.sig)),
            ImplItem::Const(constant) if is_public(&constant.attrs, &constant.vis) => {
                Some(format!("::{}: {}", constant.ident, self.code(&constant.ty)))
            }
            _ => None,
        }
    }

    /// As [`text`], but with marks.
    pub(crate) fn code(&mut self, code: &impl ToTokens) -> String {
        static PATH: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(r"(?-u)\b(?:[a-z_0-9]+ :: )*([A-Z]\w*[a-z]\w*)( =)?").unwrap());
        let code = code.to_token_stream().to_string();
        compact(&PATH.replace_all(&code, |found: &Captures| {
            // The name of an associated type keeps its ` =`, so it matches no item.
            let path = Vec::from_iter(found[0].split(" :: ").map(str::to_string));
            let Some(item) = self.crates.item_at(self.module, &path) else { return found[0].to_string() };
            self.mentioned.push(item);
            if self.named.contains_key(&item) { found[1].to_string() } else { format!("~{}", &found[1]) }
        }))
    }

    fn trait_methods(&mut self, item: &syn::ItemTrait) -> Vec<String> {
        let methods = item.items.iter().filter_map(|member| match member {
            TraitItem::Fn(method) => Some(self.method(&method.sig)),
            _ => None,
        });
        methods.collect()
    }

    fn requirements(&mut self, item: &syn::ItemTrait) -> String {
        let mut required = vec![self.code(&item.supertraits)];
        for member in &item.items {
            match member {
                TraitItem::Fn(method) if method.default.is_none() => {
                    required.push(method.sig.ident.to_string())
                }
                TraitItem::Const(constant) if constant.default.is_none() => {
                    required.push(constant.ident.to_string())
                }
                TraitItem::Type(associated) => required.push(associated.ident.to_string()),
                _ => {}
            }
        }
        required.sort();
        format!(" requires {}", required.join(" ").trim())
    }

    /// All in one line, so that a further field changes the line.
    fn all_fields(&mut self, fields: &Fields) -> String {
        let mut all: Vec<_> = fields.iter().map(|field| self.field(field)).collect();
        match fields {
            Fields::Named(_) => {
                all.sort();
                format!(" {{{}}}", all.join(", "))
            }
            Fields::Unnamed(_) => format!("({})", all.join(", ")),
            Fields::Unit => ";".to_string(),
        }
    }

    fn field(&mut self, field: &syn::Field) -> String {
        field.ident.iter().map(|name| format!("{name}: ")).chain([self.code(&field.ty)]).collect()
    }

    fn method(&mut self, function: &Signature) -> String {
        format!("::{}{}", function.ident, self.signature(function))
    }

    /// For its callers, an `async fn` is the same as a function that returns a boxed future.
    fn signature(&mut self, function: &Signature) -> String {
        let inputs = function.inputs.iter().map(|input| match input {
            FnArg::Receiver(receiver) => self.code(&receiver.ty),
            FnArg::Typed(argument) => self.code(&argument.ty),
        });
        let inputs = inputs.collect::<Vec<_>>().join(", ");
        let mut output = match &function.output {
            ReturnType::Default => "()".to_string(),
            ReturnType::Type(_, output) => self.code(output),
        };
        if function.asyncness.is_some() {
            output = format!("BoxFuture<{output}>");
        }
        let generics = self.code(&function.generics);
        let bounds = self.code(&function.generics.where_clause);
        format!("{generics}({inputs}) -> {output} {bounds}").trim_end().to_string()
    }
}

/// Whether other crates can write a literal of this struct.
fn has_literal(item: &syn::ItemStruct) -> bool {
    let may_grow = item.attrs.iter().any(|attr| attr.path().is_ident("non_exhaustive"));
    !may_grow && item.fields.iter().all(|field| is_public(&field.attrs, &field.vis))
}

fn derives(attrs: &[Attribute]) -> impl Iterator<Item = String> {
    let lists = arguments(attrs, "derive");
    lists.flat_map(|list| Vec::from_iter(words(&list).map(|name| format!(" is {name}"))))
}

/// Code without modules, lifetimes and needless blanks.
pub(crate) fn text(code: &impl ToTokens) -> String {
    compact(&code.to_token_stream().to_string())
}

fn compact(code: &str) -> String {
    static LEFT_OUT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(?-u)\b[a-z_0-9]+ :: |'\w+( ,)?").unwrap());
    let mut text = String::new();
    for token in LEFT_OUT.replace_all(code, "").split_whitespace() {
        if text.ends_with(char::is_alphanumeric)
            && token.trim_start_matches('~').starts_with(char::is_alphanumeric)
        {
            text.push(' ');
        }
        text.push_str(token);
    }
    text.replace(",>", ">").replace("<>", "")
}

pub(crate) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}
