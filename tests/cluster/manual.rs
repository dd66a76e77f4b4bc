//! Tests the manual: its length, its links and its examples, and that the generated reference is up to date.

mod anchors;
mod commands;
mod documents;
mod links;
mod page;
mod queues;
mod recipes;
mod reference;
mod tour;

use page::{CHANGELOG, Page};

const README_WORDS_MAX: usize = 900;
const PAGE_WORDS_MAX: usize = 4500;
/// The limit for all pages that a user reads, without the generated ones.
const MANUAL_WORDS_MAX: usize = 55_000;

fn words(page: &Page) -> usize {
    page.text.split_whitespace().count()
}

#[test]
fn pages_stay_short() {
    let too_long = Page::written().into_iter().filter_map(|page| {
        let max = match page.path.as_str() {
            CHANGELOG => return None,
            "README.md" => README_WORDS_MAX,
            _ => PAGE_WORDS_MAX,
        };
        (words(&page) > max).then(|| format!("{}: {} words; at most {max}", page.path, words(&page)))
    });
    assert_none(too_long);
}

#[test]
fn the_manual_stays_short() {
    let total: usize = Page::for_users().iter().map(words).sum();
    assert!(total <= MANUAL_WORDS_MAX, "the manual has {total} words; at most {MANUAL_WORDS_MAX}");
}

#[test]
fn only_the_changelog_and_the_table_of_formats_name_an_old_release() {
    let release = regex::Regex::new(r"(^|[\s(])(0\.\d+\.0)\b([^.]|\.\s|\.$|$)").unwrap();
    let mut mistakes = Vec::new();
    for page in Page::for_users() {
        for line in page.text.lines().filter(|line| !line.contains(", checkpoint ")) {
            if release.captures_iter(line).any(|found| &found[2] != env!("CARGO_PKG_VERSION")) {
                mistakes.push(format!("{}: {line}", page.path));
            }
        }
    }
    assert_none(mistakes);
}

/// Fails with all mistakes, one below the other.
#[track_caller]
fn assert_none(mistakes: impl IntoIterator<Item = String>) {
    let mistakes: Vec<String> = mistakes.into_iter().collect();
    assert!(mistakes.is_empty(), "\n{}\n", mistakes.join("\n"));
}
