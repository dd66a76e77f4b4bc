//! The modules of some crates, and what the names in them refer to.
//!
//! This reads the source, because rustdoc's JSON needs a nightly toolchain and a second build. An item that is hidden
//! or only for tests counts as private. Macros are not expanded.

use std::collections::BTreeMap;
use std::path::Path;

use quote::ToTokens;
use syn::{Attribute, Item, UseTree, Visibility, parse_quote};

use crate::parse;
use crate::signatures::{text, words};

pub(crate) type ModuleId = usize;
pub(crate) type ItemId = usize;

#[derive(Clone, Copy)]
pub(crate) enum Definition {
    Module(ModuleId),
    Item(ItemId),
}

#[derive(Default)]
pub(crate) struct Crates {
    pub(crate) roots: BTreeMap<String, ModuleId>,
    pub(crate) items: Vec<Declaration>,
    modules: Vec<Module>,
}

pub(crate) struct Declaration {
    pub(crate) module: ModuleId,
    /// Empty for an `impl` block.
    pub(crate) name: String,
    pub(crate) is_public: bool,
    pub(crate) syntax: Item,
}

#[derive(Default)]
struct Module {
    crate_name: String,
    parent: Option<ModuleId>,
    is_public: bool,
    /// A module and a function may share a name. Glob imports have the name `*`.
    names: BTreeMap<String, Vec<Binding>>,
}

struct Binding {
    is_public: bool,
    source: Source,
}

enum Source {
    Declared(Definition),
    Imported(Vec<String>),
}

/// The lookups in progress. Imports may form cycles.
type Stack = Vec<(ModuleId, String)>;

impl Crates {
    /// `folder` has the files of the modules that `root` declares.
    pub(crate) fn add_crate(&mut self, name: &str, root: syn::File, folder: &Path) {
        let module = Module { crate_name: name.to_string(), is_public: true, ..Module::default() };
        let id = self.add_module(module, root.items, folder);
        self.roots.insert(name.to_string(), id);
    }

    pub(crate) fn crate_of(&self, item: ItemId) -> &str {
        &self.modules[self.items[item].module].crate_name
    }

    /// The item that a path means in a module. `None` if it is not in these crates.
    pub(crate) fn item_at(&self, module: ModuleId, path: &[String]) -> Option<ItemId> {
        self.resolve(module, path, &mut Stack::new()).into_iter().find_map(|found| match found {
            Definition::Item(item) => Some(item),
            Definition::Module(_) => None,
        })
    }

    /// The names that other crates can import from a module.
    pub(crate) fn exports(&self, module: ModuleId) -> BTreeMap<String, Vec<Definition>> {
        let mut own = BTreeMap::<String, Vec<Definition>>::new();
        for (name, bindings) in &self.modules[module].names {
            for binding in bindings.iter().filter(|binding| binding.is_public) {
                own.entry(name.clone()).or_default().extend(self.follow(module, binding, &mut Stack::new()));
            }
        }
        let globs = own.remove("*").unwrap_or_default();
        let mut exports = BTreeMap::from_iter(modules_among(globs).flat_map(|glob| self.exports(glob)));
        exports.extend(own);
        for definitions in exports.values_mut() {
            definitions.retain(|definition| match *definition {
                Definition::Module(id) => self.modules[id].is_public,
                Definition::Item(id) => self.items[id].is_public,
            });
        }
        exports
    }

    fn resolve(&self, module: ModuleId, path: &[String], stack: &mut Stack) -> Vec<Definition> {
        let mut found = vec![Definition::Module(module)];
        for name in path {
            let Some(module) = modules_among(found).next() else { return Vec::new() };
            found = self.look_up(module, name, stack);
        }
        found
    }

    fn look_up(&self, id: ModuleId, name: &str, stack: &mut Stack) -> Vec<Definition> {
        let module = &self.modules[id];
        let known_module = match name {
            "self" => Some(id),
            "super" => module.parent,
            "crate" => Some(self.roots[&module.crate_name]),
            _ => self.roots.get(name).copied(),
        };
        if let Some(known_module) = known_module {
            return vec![Definition::Module(known_module)];
        }
        let lookup = (id, name.to_string());
        let is_cycle = stack.contains(&lookup);
        stack.push(lookup);
        let mut found = Vec::new();
        for binding in module.names.get(name).into_iter().flatten() {
            if !is_cycle || matches!(binding.source, Source::Declared(_)) {
                found.extend(self.follow(id, binding, stack));
            }
        }
        if !is_cycle && !module.names.contains_key(name) {
            for glob in modules_among(self.globs(id, stack)) {
                found.extend(self.look_up(glob, name, stack));
            }
        }
        stack.pop();
        found
    }

    fn globs(&self, module: ModuleId, stack: &mut Stack) -> Vec<Definition> {
        let bindings = self.modules[module].names.get("*").into_iter().flatten();
        bindings.flat_map(|binding| self.follow(module, binding, stack)).collect()
    }

    fn follow(&self, module: ModuleId, binding: &Binding, stack: &mut Stack) -> Vec<Definition> {
        match &binding.source {
            Source::Declared(definition) => vec![*definition],
            Source::Imported(path) => self.resolve(module, path, stack),
        }
    }

    fn add_module(&mut self, module: Module, items: Vec<Item>, folder: &Path) -> ModuleId {
        let id = self.modules.len();
        self.modules.push(module);
        for item in items {
            match item {
                Item::Mod(child) if !is_for_tests(&child.attrs) => self.add_child(id, child, folder),
                Item::Use(import) => {
                    self.import(id, &import.tree, Vec::new(), is_public(&import.attrs, &import.vis))
                }
                Item::Macro(call) => stand_ins(call).into_iter().for_each(|item| self.declare(id, item)),
                item => self.declare(id, item),
            }
        }
        id
    }

    fn add_child(&mut self, parent: ModuleId, child: syn::ItemMod, folder: &Path) {
        let name = child.ident.to_string();
        let folder = folder.join(&name);
        let items = match child.content {
            Some((_, items)) => items,
            None if folder.join("mod.rs").exists() => parse(&folder.join("mod.rs")).items,
            None => parse(&folder.with_extension("rs")).items,
        };
        let is_public = is_public(&child.attrs, &child.vis);
        let crate_name = self.modules[parent].crate_name.clone();
        let module = Module { crate_name, parent: Some(parent), is_public, names: BTreeMap::new() };
        let source = Source::Declared(Definition::Module(self.add_module(module, items, &folder)));
        self.bind(parent, name, Binding { is_public, source });
    }

    fn declare(&mut self, module: ModuleId, syntax: Item) {
        let (name, is_public) = match &syntax {
            Item::Struct(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Enum(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Trait(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Type(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Const(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Static(item) => (item.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Fn(item) => (item.sig.ident.to_string(), is_public(&item.attrs, &item.vis)),
            Item::Impl(item) if !is_hidden(&item.attrs) => (String::new(), false),
            _ => return,
        };
        let source = Source::Declared(Definition::Item(self.items.len()));
        self.bind(module, name.clone(), Binding { is_public, source });
        self.items.push(Declaration { module, name, is_public, syntax });
    }

    fn import(&mut self, module: ModuleId, tree: &UseTree, mut path: Vec<String>, is_public: bool) {
        let name = match tree {
            UseTree::Path(prefix) => {
                path.push(prefix.ident.to_string());
                return self.import(module, &prefix.tree, path, is_public);
            }
            UseTree::Group(group) => {
                return group
                    .items
                    .iter()
                    .for_each(|tree| self.import(module, tree, path.clone(), is_public));
            }
            UseTree::Name(leaf) if leaf.ident == "self" => path.last().unwrap().clone(),
            UseTree::Name(leaf) => {
                path.push(leaf.ident.to_string());
                leaf.ident.to_string()
            }
            UseTree::Rename(renamed) => {
                path.push(renamed.ident.to_string());
                renamed.rename.to_string()
            }
            UseTree::Glob(_) => "*".to_string(),
        };
        self.bind(module, name, Binding { is_public, source: Source::Imported(path) });
    }

    fn bind(&mut self, module: ModuleId, name: String, binding: Binding) {
        self.modules[module].names.entry(name).or_default().push(binding);
    }
}

fn modules_among(definitions: Vec<Definition>) -> impl Iterator<Item = ModuleId> {
    definitions.into_iter().filter_map(|definition| match definition {
        Definition::Module(module) => Some(module),
        Definition::Item(_) => None,
    })
}

/// The main items that one of our macros declares. Without them, the methods and conversions of these types would be missed.
fn stand_ins(call: syn::ItemMacro) -> Vec<Item> {
    let tokens = &call.mac.tokens;
    let arguments = tokens.to_string();
    let code = match call.mac.path.to_token_stream().to_string().as_str() {
        "kinds" => return vec![parse_quote!(pub enum Kind { #tokens })],
        "numeric_id" => format!("pub struct {}(pub u64);", words(&arguments).last().unwrap()),
        "wraps" => {
            let (wrapper, target) = arguments.trim_start_matches("mut ").split_once(':').unwrap();
            format!("impl Deref for {wrapper} {{ type Target = {target}; }}")
        }
        "same_fields" => {
            let api = words(&arguments).next().unwrap();
            let model = format!("rscaler_model::{api}");
            format!("impl From<{api}> for {model} {{}} impl From<&{model}> for {api} {{}}")
        }
        _ => return Vec::new(),
    };
    syn::parse_file(&code).unwrap().items
}

pub(crate) fn is_public(attrs: &[Attribute], visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_)) && !is_hidden(attrs)
}

fn is_hidden(attrs: &[Attribute]) -> bool {
    is_for_tests(attrs) || arguments(attrs, "doc").any(|argument| argument == "hidden")
}

fn is_for_tests(attrs: &[Attribute]) -> bool {
    arguments(attrs, "cfg").any(|condition| condition.contains("test"))
}

/// What stands in the parentheses of the attributes with this name.
pub(crate) fn arguments(attrs: &[Attribute], name: &str) -> impl Iterator<Item = String> {
    let lists = attrs.iter().filter_map(|attr| attr.meta.require_list().ok());
    lists.filter(move |list| list.path.is_ident(name)).map(|list| text(&list.tokens))
}
