//! The pages of the manual, and what the tests need of their Markdown.

use std::path::{Path, PathBuf};

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

use super::anchors::anchors;

/// The page that lists the pages for users.
pub(super) const INDEX: &str = "docs/README.md";
/// The page that lists the pages for developers.
pub(super) const INTERNALS_INDEX: &str = "docs/internals/README.md";
pub(super) const CHANGELOG: &str = "docs/changelog.md";

/// The pages that a test writes.
pub(super) const GENERATED: [&str; 8] = [
    "docs/reference/api.md",
    "docs/reference/commands.md",
    "docs/reference/doctor.md",
    "docs/reference/kinds.md",
    "docs/reference/limits.md",
    "docs/reference/metrics.md",
    "docs/reference/settings.md",
    "docs/reference/triggers.md",
];

/// The path of a file of the repository.
pub(super) fn in_repository(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

#[derive(Default)]
pub(super) struct Page {
    /// Relative to the repository.
    pub(super) path: String,
    pub(super) text: String,
    /// The targets of links and pictures.
    pub(super) links: Vec<Piece>,
    /// The anchors of the headings.
    pub(super) anchors: Vec<String>,
    /// Code within running text.
    pub(super) spans: Vec<Piece>,
    /// Blocks of code, each with its language.
    pub(super) blocks: Vec<(String, Piece)>,
}

/// A part of a page.
pub(super) struct Piece {
    /// `FILE:LINE`.
    pub(super) place: String,
    pub(super) text: String,
}

impl Page {
    /// All pages but the generated ones.
    pub(super) fn written() -> Vec<Page> {
        let mut pages = vec![Page::read("README.md"), Page::read("CONTRIBUTING.md")];
        pages.extend(Page::below("docs"));
        pages.retain(|page| !GENERATED.contains(&page.path.as_str()));
        pages
    }

    /// The handwritten pages of the manual, without the internals and the changelog.
    pub(super) fn for_users() -> Vec<Page> {
        let mut pages = Page::below("docs");
        pages.retain(|page| !page.path.starts_with("docs/internals/") && page.path != CHANGELOG);
        pages.retain(|page| !page.text.contains(" is generated from the "));
        pages
    }

    /// The pages of a folder and of its subfolders.
    pub(super) fn below(folder: &str) -> Vec<Page> {
        let entries = std::fs::read_dir(in_repository(folder)).unwrap();
        let mut paths: Vec<String> =
            entries.map(|entry| format!("{folder}/{}", entry.unwrap().file_name().display())).collect();
        paths.sort();
        let mut pages = Vec::new();
        for path in paths {
            if in_repository(&path).is_dir() {
                pages.extend(Page::below(&path));
            } else if path.ends_with(".md") {
                pages.push(Page::read(&path));
            }
        }
        pages
    }

    pub(super) fn read(path: &str) -> Page {
        Page::parse(path, &std::fs::read_to_string(in_repository(path)).unwrap())
    }

    pub(super) fn parse(path: &str, text: &str) -> Page {
        let mut page = Page {
            path: path.to_string(),
            text: text.to_string(),
            anchors: anchors(text),
            ..Page::default()
        };
        let piece = |offset: usize, content: &str| {
            let line = text[..offset].matches('\n').count() + 1;
            Piece { place: format!("{path}:{line}"), text: content.to_string() }
        };
        // The text since the start of the last block.
        let mut content = String::new();
        let mut language = String::new();
        for (event, range) in Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter() {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(piece(range.start, &dest_url));
                }
                Event::Start(Tag::CodeBlock(kind)) => {
                    content.clear();
                    language = match kind {
                        CodeBlockKind::Fenced(language) => language.to_string(),
                        CodeBlockKind::Indented => String::new(),
                    };
                }
                Event::Text(part) => content.push_str(&part),
                Event::Code(code) => page.spans.push(piece(range.start, &code)),
                Event::End(TagEnd::CodeBlock) => {
                    page.blocks.push((language.clone(), piece(range.start, &content)))
                }
                _ => {}
            }
        }
        page
    }

    pub(super) fn blocks_in<'a>(&'a self, language: &'a str) -> impl Iterator<Item = &'a Piece> {
        self.blocks.iter().filter(move |(its, _)| its == language).map(|(_, block)| block)
    }
}

#[test]
fn each_block_names_a_language_so_that_none_escapes_its_check() {
    const LANGUAGES: [&str; 6] = ["sh", "yaml", "json", "ini", "nginx", "text"];
    let blocks = Page::written().into_iter().flat_map(|page| page.blocks);
    let unknown = blocks.filter(|(language, _)| !LANGUAGES.contains(&language.as_str()));
    super::assert_none(
        unknown.map(|(language, block)| format!("{}: `{language}` is none of {LANGUAGES:?}", block.place)),
    );
}
