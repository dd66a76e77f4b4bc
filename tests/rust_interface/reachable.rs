//! Lists all that a program can reach through the leaves.
//!
//! | Line | Meaning |
//! | --- | --- |
//! | `rscaler_raft::domain::model: Node` | a module has this name |
//! | `rscaler_raft::model: Node is Clone` | a fact about a named item, under its shortest path |
//! | `rscaler_model: ~Incident.id: u64` | a fact about a type that only fields and signatures lead to, under its crate |

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use syn::{ImplItem, Item, ItemImpl};

use crate::modules::{Crates, Definition, ItemId, ModuleId};
use crate::signatures::{Describer, text};

pub(crate) fn lines(crates: &Crates, leaves: &[&str]) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    let mut named = BTreeMap::new();
    let mut modules = VecDeque::from_iter(leaves.iter().map(|leaf| (leaf.to_string(), crates.roots[*leaf])));
    while let Some((path, module)) = modules.pop_front() {
        for (name, definitions) in crates.exports(module) {
            lines.insert(format!("{path}: {name}"));
            for definition in definitions {
                match definition {
                    Definition::Module(child) => modules.push_back((format!("{path}::{name}"), child)),
                    Definition::Item(item) => _ = named.entry(item).or_insert_with(|| path.clone()),
                }
            }
        }
    }
    lines.extend(Walk::new(crates, &named).run());
    lines
}

#[derive(Clone)]
struct ImplBlock<'a> {
    module: ModuleId,
    syntax: &'a ItemImpl,
    /// Its type, with marks.
    owner: String,
    /// Its trait, with marks.
    implemented: Option<String>,
    /// Our items in both. The block counts only if a program can reach them all.
    subjects: Vec<ItemId>,
}

struct Walk<'a> {
    crates: &'a Crates,
    /// The shortest path of a module that exports each item.
    named: &'a BTreeMap<ItemId, String>,
    blocks: Vec<ImplBlock<'a>>,
    pending: Vec<ItemId>,
    lines: BTreeSet<String>,
}

impl<'a> Walk<'a> {
    fn new(crates: &'a Crates, named: &'a BTreeMap<ItemId, String>) -> Self {
        let pending = named.keys().copied().collect();
        let mut walk = Walk { crates, named, blocks: Vec::new(), pending, lines: BTreeSet::new() };
        for item in &crates.items {
            let Item::Impl(syntax) = &item.syntax else { continue };
            let mut describer = walk.describer(item.module);
            let owner = describer.code(&syntax.self_ty);
            let implemented = syntax.trait_.as_ref().map(|(_, path, _)| describer.code(path));
            let subjects = describer.mentioned;
            if !subjects.is_empty() {
                walk.blocks.push(ImplBlock { module: item.module, syntax, owner, implemented, subjects });
            }
        }
        walk
    }

    fn run(mut self) -> BTreeSet<String> {
        let mut reached = BTreeSet::new();
        let mut blocks = self.blocks.clone();
        while !self.pending.is_empty() {
            while let Some(item) = self.pending.pop() {
                if reached.insert(item) {
                    self.add_declaration(item);
                }
            }
            for block in
                blocks.extract_if(.., |block| block.subjects.iter().all(|subject| reached.contains(subject)))
            {
                match &block.implemented {
                    Some(implemented) => self.add_trait_impl(&block, implemented),
                    None => self.add_members(&block),
                }
            }
        }
        self.lines
    }

    fn add_declaration(&mut self, item: ItemId) {
        let declaration = &self.crates.items[item];
        let mark = if self.named.contains_key(&item) { "" } else { "~" };
        let mut describer = self.describer(declaration.module);
        for fact in describer.declaration(item) {
            self.add(item, &format!("{mark}{}{fact}", declaration.name));
        }
        self.pending.extend(describer.mentioned);
    }

    fn add_members(&mut self, block: &ImplBlock) {
        let is_named = self.named.contains_key(&block.subjects[0]);
        // Only a method can be called without the name of its type.
        for member in block.syntax.items.iter().filter(|member| is_named || method_name(member).is_some()) {
            self.add_member(block, block.module, member);
        }
    }

    fn add_member(&mut self, block: &ImplBlock, module: ModuleId, member: &ImplItem) {
        let mut describer = self.describer(module);
        let Some(fact) = describer.member(member) else { return };
        self.add(block.subjects[0], &format!("Self{fact}").replace("Self", &block.owner));
        self.pending.extend(describer.mentioned);
    }

    fn add_trait_impl(&mut self, block: &ImplBlock, implemented: &str) {
        let subject = block.subjects[0];
        let line = format!("{} is {implemented}", block.owner);
        self.add(subject, &line);
        let mut describer = self.describer(block.module);
        for member in &block.syntax.items {
            if let ImplItem::Type(associated) = member {
                self.add(
                    subject,
                    &format!("{line} with {} = {}", associated.ident, describer.code(&associated.ty)),
                );
            }
        }
        if let ("Deref", [target]) = (implemented, &describer.mentioned[..]) {
            self.add_inherited(block, *target);
        }
        self.pending.extend(describer.mentioned);
    }

    /// A wrapper has the methods of its target, except those that it declares again.
    fn add_inherited(&mut self, wrapper: &ImplBlock, target: ItemId) {
        let own = self.methods(wrapper.subjects[0]);
        for (name, (module, method)) in self.methods(target) {
            if !own.contains_key(&name) {
                self.add_member(wrapper, module, method);
            }
        }
    }

    fn methods(&self, item: ItemId) -> BTreeMap<String, (ModuleId, &'a ImplItem)> {
        let mut methods = BTreeMap::new();
        for block in
            self.blocks.iter().filter(|block| block.subjects[0] == item && block.implemented.is_none())
        {
            for member in &block.syntax.items {
                methods.extend(method_name(member).map(|name| (name, (block.module, member))));
            }
        }
        methods
    }

    fn add(&mut self, item: ItemId, fact: &str) {
        let place = self.named.get(&item).map_or(self.crates.crate_of(item), String::as_str);
        self.lines.insert(format!("{place}: {fact}"));
    }

    fn describer(&self, module: ModuleId) -> Describer<'a> {
        Describer { crates: self.crates, named: self.named, module, mentioned: Vec::new() }
    }
}

fn method_name(member: &ImplItem) -> Option<String> {
    match member {
        ImplItem::Fn(method) if method.sig.receiver().is_some() => Some(text(&method.sig.ident)),
        _ => None,
    }
}
