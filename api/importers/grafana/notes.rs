//! Collects notes about what the import left out. A note that applies to many panels is listed once, with the names of the panels.

use std::collections::BTreeMap;

use rscaler_types::LeftOut;

/// A note names at most this many of the places to which it applies.
const NAMED_MAX: usize = 50;
const NOTES_MAX: usize = 2000;
const TEXT_CHARS_MAX: usize = 300;

#[derive(Default)]
pub(crate) struct Notes {
    place: String,
    /// Maps the text of each note to the places to which it applies.
    found: BTreeMap<String, Vec<String>>,
}

impl Notes {
    /// Sets the place, such as a panel, to which the following notes apply.
    pub(crate) fn enter(&mut self, place: String) {
        self.place = place.chars().take(TEXT_CHARS_MAX).collect();
    }

    pub(crate) fn enter_panel(&mut self, title: &str) {
        self.enter(if title.is_empty() {
            "a panel without a title".into()
        } else {
            format!("panel \"{title}\"")
        });
    }

    pub(crate) fn add_transformation(&mut self, id: &str) {
        self.add(format!("the transformation `{id}`: the results are shown as they come"));
    }

    pub(crate) fn add(&mut self, what: impl AsRef<str>) {
        let what = if self.found.len() < NOTES_MAX { what.as_ref() } else { "more than can be listed" };
        let places = self.found.entry(what.chars().take(TEXT_CHARS_MAX).collect()).or_default();
        if places.last() != Some(&self.place) {
            places.push(self.place.clone());
        }
    }

    pub(crate) fn add_if(&mut self, holds: bool, what: impl AsRef<str>) {
        if holds {
            self.add(what);
        }
    }

    pub(crate) fn into_list(self) -> Vec<LeftOut> {
        self.found.into_iter().map(|(what, places)| left_out(what, &places)).collect()
    }
}

fn left_out(what: String, places: &[String]) -> LeftOut {
    let (named, rest) = places.split_at(places.len().min(NAMED_MAX));
    let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
    LeftOut { place: named.join(", ") + &more, what }
}
