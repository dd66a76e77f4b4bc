//! Links and pictures. Those to other sites are not followed, because tests use only loopback.

use std::path::Path;

use super::assert_none;
use super::page::{GENERATED, INDEX, INTERNALS_INDEX, Page, in_repository};

/// The links of a page that lead nowhere.
fn broken(page: &Page) -> Vec<String> {
    let local = page.links.iter().filter(|link| !link.text.starts_with("https://"));
    local.filter_map(|link| Some(format!("{}: {}", link.place, follow(page, &link.text).err()?))).collect()
}

fn follow(from: &Page, link: &str) -> Result<(), String> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let path = Path::new(&from.path).with_file_name(file);
    if !file.is_empty() && (path.is_absolute() || !in_repository(&path).exists()) {
        return Err(format!("there is no file `{file}`"));
    }
    let has_anchor = |page: &Page| page.anchors.iter().any(|its| its == anchor);
    let is_found = match (file, anchor) {
        (_, "") => true,
        ("", _) => has_anchor(from),
        _ => has_anchor(&Page::read(path.to_str().unwrap())),
    };
    if is_found { Ok(()) } else { Err(format!("there is no heading for `{link}`")) }
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let pages = Page::written().into_iter().chain(GENERATED.map(Page::read)).chain(Page::below("raft"));
    assert_none(pages.flat_map(|page| broken(&page)));
}

#[test]
fn the_index_links_to_every_page() {
    let mut listed = vec![INDEX.to_string()];
    for (folder, index) in [("docs", INDEX), ("docs/internals", INTERNALS_INDEX)] {
        listed.extend(Page::read(index).links.iter().map(|link| format!("{folder}/{}", link.text)));
    }
    let unlisted = Page::below("docs").into_iter().filter(|page| !listed.contains(&page.path));
    assert_none(unlisted.map(|page| format!("{} is missing in its index", page.path)));
}

#[test]
fn broken_links_are_found() {
    let text = "# It can't `run`\n[a](#it-cant-run) [b](../README.md#manual)\n[c](#gone) [d](../README.md#gone)\n![e](gone.png)";
    assert_eq!(
        broken(&Page::parse("docs/new.md", text)),
        [
            "docs/new.md:3: there is no heading for `#gone`",
            "docs/new.md:3: there is no heading for `../README.md#gone`",
            "docs/new.md:4: there is no file `gone.png`",
        ]
    );
}
