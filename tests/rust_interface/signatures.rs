//! Describes the public items of a crate in lines, so that a change that breaks a program removes a line.
//!
//! It reads the source, because that needs no second build. So it knows types only by their last name, and does
//! not look into macros.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use quote::ToTokens;
use regex::Regex;
use syn::{Attribute, Fields, FnArg, ImplItem, Item, ReturnType, Signature, TraitItem, UseTree, Visibility};

/// What a leaf says about one crate.
#[derive(Default)]
pub(crate) struct Leaf {
    found: Interface,
    /// The names that mean something else in the leaf than in the crate.
    pub(crate) copies: BTreeSet<String>,
    /// The copies that dereference to the crate's type.
    pub(crate) wrappers: BTreeSet<String>,
}

impl Leaf {
    pub(crate) fn new(files: &[syn::File]) -> Leaf {
        let found = Interface::of(files);
        let copies = found.declared.difference(&found.imported).cloned().collect();
        Leaf { copies, wrappers: found.wrappers.clone(), found }
    }
}

/// The items that `leaf` lists or copies, and with `is_whole` all others of the crate. `below` are the leaves of the crates that
/// this one uses. An item of the crate that names a copy does not count, because a program could not pass the copy to it.
pub(crate) fn of(files: &[syn::File], leaf: &Leaf, below: &[&Leaf], is_whole: bool) -> BTreeSet<String> {
    let mut found = Interface::of(files);
    found.private.retain(|name| !found.offered.contains(name));
    let is_foreign_type =
        |name: &&String| name.starts_with(char::is_uppercase) && !found.declared.contains(*name);
    let foreign = below.iter().flat_map(|leaf| &leaf.copies).filter(is_foreign_type);
    let copies: BTreeSet<&str> = foreign.chain(&leaf.copies).map(String::as_str).collect();
    let wrappers = Vec::from_iter(below.iter().flat_map(|leaf| &leaf.wrappers).chain(&leaf.wrappers));
    let mut facts = found.facts.clone();
    facts.retain(|(subject, fact)| {
        !named_types(subject, fact, &wrappers).iter().any(|name| copies.contains(&**name))
    });
    facts.extend(leaf.found.facts.iter().cloned());
    let mut offered = leaf.found.offered.clone();
    offered.extend(found.offered.iter().filter(|_| is_whole).cloned());
    let is_offered = |subject: &str| {
        words(subject).any(|word| offered.contains(word))
            && !words(subject).any(|word| found.private.contains(word) && !offered.contains(word))
    };
    let facts = facts.iter().filter(|(subject, _)| is_offered(subject));
    facts.map(|(subject, fact)| format!("{subject}{fact}")).chain(offered.iter().cloned()).collect()
}

/// Without the name of a variant, and without the wrappers that are only borrowed by a function.
fn named_types(subject: &str, fact: &str, wrappers: &[&String]) -> Vec<String> {
    static MEMBER: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^::\w+").unwrap());
    static BORROWED: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"&(mut )?(\w+)").unwrap());
    let fact = MEMBER.replace(fact, "");
    let Some((inputs, output)) = fact.rsplit_once(") -> ") else {
        return words(subject).chain(words(&fact)).map(str::to_string).collect();
    };
    let is_wrapper = |name: &str| wrappers.iter().any(|wrapper| *wrapper == name);
    let is_method = BORROWED.captures(inputs).is_some_and(|first| first[2] == *subject);
    let inputs =
        BORROWED.replace_all(
            inputs,
            |it: &regex::Captures| if is_wrapper(&it[2]) { String::new() } else { it[0].to_string() },
        );
    let owner = words(subject).filter(|_| !(is_method && is_wrapper(subject)));
    owner.chain(words(&inputs)).chain(words(output)).map(str::to_string).collect()
}

#[derive(Default)]
struct Interface {
    offered: BTreeSet<String>,
    private: BTreeSet<String>,
    /// The offered names that it declares, and those that it takes from other crates.
    declared: BTreeSet<String>,
    imported: BTreeSet<String>,
    wrappers: BTreeSet<String>,
    /// The item that each is about, and the rest of its line.
    facts: Vec<(String, String)>,
}

impl Interface {
    fn of(files: &[syn::File]) -> Interface {
        let mut found = Interface::default();
        files.iter().for_each(|file| found.add(&file.items));
        found
    }

    fn add(&mut self, items: &[Item]) {
        for item in items {
            match item {
                Item::Struct(it) => self.declare(&it.attrs, &it.vis, &it.ident, of_struct(it)),
                Item::Enum(it) => {
                    let variants =
                        it.variants.iter().map(|it| format!("::{}{}", it.ident, all_fields(&it.fields)));
                    self.declare(&it.attrs, &it.vis, &it.ident, variants);
                }
                Item::Trait(it) => self.declare(&it.attrs, &it.vis, &it.ident, of_trait(it)),
                Item::Fn(it) => self.declare(&it.attrs, &it.vis, &it.sig.ident, [signature(&it.sig)]),
                Item::Const(it) => {
                    self.declare(&it.attrs, &it.vis, &it.ident, [format!(": {}", text(&it.ty))])
                }
                Item::Type(it) => {
                    self.declare(&it.attrs, &it.vis, &it.ident, [format!(" = {}", text(&it.ty))])
                }
                Item::Use(it) if is_public(&it.attrs, &it.vis) => {
                    let names = imported_names(&it.tree, "");
                    if matches!(&it.tree, UseTree::Path(path) if path.ident.to_string().starts_with("rscaler_"))
                    {
                        self.imported.extend(names.iter().cloned());
                    }
                    self.offered.extend(names);
                }
                Item::Macro(it) if it.mac.path.is_ident("wraps") => {
                    let arguments = it.mac.tokens.to_string();
                    self.wrappers.extend(words(&arguments).find(|word| *word != "mut").map(str::to_string));
                }
                Item::Mod(it) if !is_hidden(&it.attrs) => {
                    self.add(it.content.as_ref().map_or(&[], |it| &it.1))
                }
                Item::Impl(it) if !is_hidden(&it.attrs) => self.add_impl(it),
                _ => {}
            }
        }
    }

    fn declare(
        &mut self,
        attrs: &[Attribute],
        vis: &Visibility,
        name: &syn::Ident,
        facts: impl IntoIterator<Item = String>,
    ) {
        if !is_public(attrs, vis) {
            self.private.insert(name.to_string());
            return;
        }
        self.offered.insert(name.to_string());
        self.declared.insert(name.to_string());
        self.facts.extend(facts.into_iter().map(|fact| (name.to_string(), fact)));
        for derive in attrs.iter().filter(|attr| attr.path().is_ident("derive")).map(text) {
            self.facts
                .extend(words(&derive).skip(1).map(|derived| (name.to_string(), format!(" is {derived}"))));
        }
    }

    fn add_impl(&mut self, block: &syn::ItemImpl) {
        let owner = text(&block.self_ty);
        if let Some((_, implemented, _)) = &block.trait_ {
            self.facts.push((format!("{owner} is {}", text(implemented)), String::new()));
        }
        for item in &block.items {
            let fact = match item {
                ImplItem::Fn(it) if is_public(&it.attrs, &it.vis) => {
                    format!("::{}{}", it.sig.ident, signature(&it.sig))
                }
                ImplItem::Const(it) if is_public(&it.attrs, &it.vis) => {
                    format!("::{}: {}", it.ident, text(&it.ty))
                }
                _ => continue,
            };
            self.facts.push((owner.clone(), fact.replace("Self", &owner)));
        }
    }
}

fn imported_names(tree: &UseTree, module: &str) -> Vec<String> {
    match tree {
        UseTree::Path(path) => imported_names(&path.tree, &path.ident.to_string()),
        UseTree::Group(group) => group.items.iter().flat_map(|tree| imported_names(tree, module)).collect(),
        UseTree::Name(it) if it.ident != "self" => vec![it.ident.to_string()],
        UseTree::Name(_) => vec![module.to_string()],
        UseTree::Rename(it) => vec![it.rename.to_string()],
        UseTree::Glob(_) => Vec::new(),
    }
}

/// A struct that programs can build has all its fields in one line, so that a further field changes the line.
fn of_struct(item: &syn::ItemStruct) -> Vec<String> {
    let public: Vec<_> = item.fields.iter().filter(|it| is_public(&it.attrs, &it.vis)).collect();
    let may_grow = item.attrs.iter().any(|attr| attr.path().is_ident("non_exhaustive"));
    if may_grow || public.len() < item.fields.len() {
        return public.into_iter().map(|it| format!(".{}", field(it))).collect();
    }
    vec![all_fields(&item.fields)]
}

fn of_trait(item: &syn::ItemTrait) -> Vec<String> {
    let mut facts = Vec::new();
    let mut required = vec![text(&item.supertraits)];
    for member in &item.items {
        match member {
            TraitItem::Fn(it) => {
                facts.push(format!("::{}{}", it.sig.ident, signature(&it.sig)));
                required.extend(it.default.is_none().then(|| it.sig.ident.to_string()));
            }
            TraitItem::Const(it) if it.default.is_none() => required.push(it.ident.to_string()),
            TraitItem::Type(it) => required.push(it.ident.to_string()),
            _ => {}
        }
    }
    required.sort();
    facts.push(format!(" requires {}", required.join(" ").trim()));
    facts
}

fn all_fields(fields: &Fields) -> String {
    let mut all: Vec<_> = fields.iter().map(field).collect();
    match fields {
        Fields::Named(_) => {
            all.sort();
            format!(" {{{}}}", all.join(", "))
        }
        Fields::Unnamed(_) => format!("({})", all.join(", ")),
        Fields::Unit => ";".to_string(),
    }
}

fn field(field: &syn::Field) -> String {
    field.ident.iter().map(|name| format!("{name}: ")).chain([text(&field.ty)]).collect()
}

/// For its callers, an `async fn` is the same as a function that returns a boxed future.
fn signature(function: &Signature) -> String {
    let inputs = function.inputs.iter().map(|input| match input {
        FnArg::Receiver(it) => text(&it.ty),
        FnArg::Typed(it) => text(&it.ty),
    });
    let mut output = match &function.output {
        ReturnType::Default => "()".to_string(),
        ReturnType::Type(_, output) => text(output),
    };
    if function.asyncness.is_some() {
        output = format!("BoxFuture<{output}>");
    }
    let inputs = inputs.collect::<Vec<_>>().join(", ");
    let generics = &function.generics;
    format!("{}({inputs}) -> {output} {}", text(generics), text(&generics.where_clause))
        .trim_end()
        .to_string()
}

fn is_public(attrs: &[Attribute], vis: &Visibility) -> bool {
    matches!(vis, Visibility::Public(_)) && !is_hidden(attrs)
}

fn is_hidden(attrs: &[Attribute]) -> bool {
    let mut lists = attrs.iter().filter(|attr| attr.meta.require_list().is_ok()).map(text);
    lists.any(|attr| attr == "#[doc(hidden)]" || attr.starts_with("#[cfg(") && attr.contains("test"))
}

/// Code without modules, lifetimes and needless blanks.
pub(crate) fn text(code: &impl ToTokens) -> String {
    static LEFT_OUT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(?-u)\b[a-z_0-9]+ :: |'\w+( ,)?").unwrap());
    let code = code.to_token_stream().to_string();
    let mut text = String::new();
    for token in LEFT_OUT.replace_all(&code, "").split_whitespace() {
        if text.ends_with(char::is_alphanumeric) && token.starts_with(char::is_alphanumeric) {
            text.push(' ');
        }
        text.push_str(token);
    }
    text.replace(",>", ">").replace("<>", "")
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}
