//! Tests the manual: its length, its links and its examples, and that the generated reference is up to date.

mod commands;
mod documents;
mod links;
mod page;
mod queues;
mod recipes;
mod reference;

use page::Page;

const README_WORDS_MAX: usize = 900;
const GUIDE_WORDS_MAX: usize = 750;
const PAGE_WORDS_MAX: usize = 2500;
const CHAPTER_WORDS_MAX: usize = 4500;
/// The guides that cover a whole topic, including its rules.
const CHAPTERS: &[&str] = &[
    "docs/guides/alerts.md",
    "docs/guides/aws.md",
    "docs/guides/counters.md",
    "docs/guides/fabric-ansible-puppet.md",
    "docs/guides/hosts.md",
    "docs/guides/interfaces.md",
    "docs/guides/jobs.md",
    "docs/guides/jvms.md",
    "docs/guides/linux.md",
    "docs/guides/load-balancers.md",
    "docs/guides/notifications.md",
    "docs/guides/packs.md",
    "docs/guides/releases.md",
    "docs/guides/scaling.md",
];

#[test]
fn pages_stay_short() {
    let too_long = Page::written().into_iter().filter_map(|page| {
        let max = match page.path.as_str() {
            "README.md" => README_WORDS_MAX,
            path if CHAPTERS.contains(&path) => CHAPTER_WORDS_MAX,
            path if path.starts_with("docs/guides/") => GUIDE_WORDS_MAX,
            _ => PAGE_WORDS_MAX,
        };
        let words = page.text.split_whitespace().count();
        (words > max).then(|| format!("{}: {words} words; at most {max}", page.path))
    });
    assert_none(too_long);
}

/// Fails with all mistakes, one below the other.
#[track_caller]
fn assert_none(mistakes: impl IntoIterator<Item = String>) {
    let mistakes: Vec<String> = mistakes.into_iter().collect();
    assert!(mistakes.is_empty(), "\n{}\n", mistakes.join("\n"));
}
