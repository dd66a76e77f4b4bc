//! Finds constants and their doc comments in Rust source. A file is parsed only if a search of its text suggests it, because parsing all
//! files would be slow.

use quote::ToTokens;
use syn::{Attribute, Expr, ExprLit, Ident, ImplItem, Item, Lit, Meta, Visibility};

use crate::manual::page::in_repository;

pub(super) struct Sources(Vec<SourceFile>);

pub(super) struct SourceFile {
    /// Relative to the repository.
    pub(super) path: String,
    pub(super) text: String,
}

/// A constant at the top level of a file, or in an `impl` block.
pub(super) struct Constant<'a> {
    file: &'a SourceFile,
    /// The type of the `impl` block.
    owner: Option<String>,
    is_private: bool,
    pub(super) name: String,
    /// The paragraphs of the doc comment, each on one line.
    pub(super) paragraphs: Vec<String>,
    pub(super) expression: Expr,
}

impl Sources {
    pub(super) fn new<'a>(files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Sources {
        Sources(
            files
                .into_iter()
                .map(|(path, text)| SourceFile { path: path.into(), text: text.into() })
                .collect(),
        )
    }

    /// Reads the Rust files of the product, without the code that serves only earlier releases.
    pub(super) fn of_product() -> Sources {
        let mut sources = Sources(Vec::new());
        for folder in ["raft", "api", "src"] {
            sources.read_folder(folder);
        }
        sources
    }

    fn read_folder(&mut self, folder: &str) {
        let entries = std::fs::read_dir(in_repository(folder)).unwrap();
        let mut names: Vec<String> =
            entries.map(|entry| entry.unwrap().file_name().display().to_string()).collect();
        names.retain(|name| !["frozen", "released", "target"].contains(&name.as_str()));
        names.sort();
        for name in names {
            let path = format!("{folder}/{name}");
            if in_repository(&path).is_dir() {
                self.read_folder(&path);
            } else if name.ends_with(".rs") {
                let text = std::fs::read_to_string(in_repository(&path)).unwrap();
                self.0.push(SourceFile { path, text });
            }
        }
    }

    pub(super) fn containing(&self, text: &str) -> impl Iterator<Item = &SourceFile> {
        self.0.iter().filter(move |file| file.text.contains(text))
    }

    /// Finds the constant that `path` means in the expression of `user`. Imports are not followed: the constant must be in the same
    /// file, or else be the only one of its type and name that is visible outside its file.
    pub(super) fn resolve<'a>(
        &'a self,
        path: &syn::Path,
        user: &Constant<'a>,
    ) -> Result<Constant<'a>, String> {
        let mut segments = path.segments.iter().rev().map(|segment| segment.ident.to_string());
        let name = segments.next().unwrap();
        let owner = match segments.next() {
            Some(segment) if segment == "Self" => user.owner.clone(),
            // The names of types begin with a capital, and those of modules don't.
            segment => segment.filter(|segment| segment.starts_with(char::is_uppercase)),
        };
        let is_meant = |constant: &Constant| constant.name == name && constant.owner == owner;
        if let Some(local) = user.file.constants().into_iter().find(is_meant) {
            return Ok(local);
        }
        let declaration = format!("const {name}:");
        let candidates = self.containing(&declaration).flat_map(SourceFile::constants);
        let mut visible: Vec<Constant> =
            candidates.filter(|constant| is_meant(constant) && !constant.is_private).collect();
        match visible.len() {
            1 => Ok(visible.remove(0)),
            count => Err(format!("{count} constants match `{name}`")),
        }
    }
}

impl SourceFile {
    pub(super) fn constants(&self) -> Vec<Constant<'_>> {
        let syntax = syn::parse_file(&self.text).unwrap_or_else(|error| panic!("{}: {error}", self.path));
        let mut constants = Vec::new();
        let mut add = |owner, visibility, name: Ident, attributes: Vec<Attribute>, expression| {
            constants.push(Constant {
                file: self,
                owner,
                is_private: matches!(visibility, Visibility::Inherited),
                name: name.to_string(),
                paragraphs: doc_paragraphs(&attributes),
                expression,
            });
        };
        for item in syntax.items {
            match item {
                Item::Const(item) => add(None, item.vis, item.ident, item.attrs, *item.expr),
                Item::Impl(block) => {
                    let owner = block.self_ty.to_token_stream().to_string();
                    for item in block.items {
                        if let ImplItem::Const(item) = item {
                            add(Some(owner.clone()), item.vis, item.ident, item.attrs, item.expr);
                        }
                    }
                }
                _ => {}
            }
        }
        constants
    }
}

fn doc_paragraphs(attributes: &[Attribute]) -> Vec<String> {
    let lines: Vec<String> = attributes.iter().filter_map(doc_line).collect();
    lines.split(String::is_empty).map(|paragraph| paragraph.join(" ")).collect()
}

fn doc_line(attribute: &Attribute) -> Option<String> {
    let Meta::NameValue(pair) = &attribute.meta else { return None };
    let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = &pair.value else { return None };
    pair.path.is_ident("doc").then(|| text.value().trim().to_string())
}
