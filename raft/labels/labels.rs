//! Sets of labels.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use crate::NAME;

/// A set of labels, ordered by name, none of them empty. Cheap to clone, hash and compare.
///
/// All of it is one text, in which each name and each value follows a character that holds its length. That text is stored in
/// the keys of series, so its form never changes.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Labels(Arc<str>);

/// Borrowed [`Labels`].
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct LabelsRef<'a>(&'a str);

/// A length is stored as a `char`, which can't have these values. So the encoding of lengths skips this range.
const SURROGATES: std::ops::Range<usize> = 0xD800..0xE000;

impl Labels {
    /// A name or value may have at most this many bytes. Longer ones are truncated, so code that accepts external labels must refuse them
    /// first.
    pub const TEXT_BYTES_MAX: usize = 1 << 20;

    /// Builds labels from pairs in any order. If a name occurs twice, the last value counts. A label with an empty value is left out.
    pub fn new<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Labels {
        let mut packed = String::new();
        Labels::pack(&mut pairs.into_iter().collect::<Vec<_>>(), &mut packed);
        Labels(packed.into())
    }

    /// Like [`Labels::new`] for many sets in a row. It allocates only the result, and uses `buffer` again.
    pub fn with_buffer(pairs: &mut [(&str, &str)], buffer: &mut String) -> Labels {
        buffer.clear();
        Labels::pack(pairs, buffer);
        Labels(buffer.as_str().into())
    }

    /// Like [`Labels::new`], but appends the packed text to `out`, so that buffers can be used again.
    pub fn pack(pairs: &mut [(&str, &str)], out: &mut String) {
        pairs.sort_by_key(|(name, _)| *name);
        out.reserve(pairs.iter().map(|(name, value)| name.len() + value.len() + 2).sum());
        for (at, (name, value)) in pairs.iter().enumerate() {
            if !value.is_empty() && pairs.get(at + 1).is_none_or(|(next, _)| next != name) {
                push(out, name);
                push(out, value);
            }
        }
    }

    /// Returns a copy with one more label, which replaces an existing label of the same name.
    pub fn with(&self, name: &str, value: &str) -> Labels {
        Labels::new(self.iter().chain([(name, value)]))
    }

    /// Returns a copy with only the labels whose names `keep` accepts.
    pub fn filter(&self, mut keep: impl FnMut(&str) -> bool) -> Labels {
        let mut packed = String::with_capacity(self.0.len());
        for (name, value) in self.iter().filter(|(name, _)| keep(name)) {
            push(&mut packed, name);
            push(&mut packed, value);
        }
        if packed.len() == self.0.len() { self.clone() } else { Labels(packed.into()) }
    }

    /// The value of a label. It is empty if there is none.
    pub fn get(&self, name: &str) -> &str {
        self.borrowed().get(name)
    }

    /// The name of the metric. It is empty if there is none.
    pub fn name(&self) -> &str {
        self.get(NAME)
    }

    /// Names and values, ordered by name.
    pub fn iter(&self) -> Iter<'_> {
        Iter(&self.0)
    }

    /// Returns the name of the metric and the other labels, if the name sorts first. It sorts first unless a label's name begins with a
    /// capital letter.
    pub fn split_name(&self) -> Option<(&str, LabelsRef<'_>)> {
        let mut iter = self.iter();
        iter.next().filter(|(name, _)| *name == NAME).map(|(_, metric)| (metric, LabelsRef(iter.0)))
    }

    /// Whether there are no labels.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The packed text.
    pub fn packed(&self) -> &str {
        &self.0
    }

    pub fn borrowed(&self) -> LabelsRef<'_> {
        LabelsRef(&self.0)
    }
}

impl<'a> LabelsRef<'a> {
    /// The labels in a packed text. A damaged text ends early; see [`LabelsRef::is_well_formed`].
    pub fn of_packed(packed: &'a str) -> LabelsRef<'a> {
        LabelsRef(packed)
    }

    /// The packed text.
    pub fn packed(self) -> &'a str {
        self.0
    }

    /// Whether the text is what [`Labels::pack`] writes.
    pub fn is_well_formed(self) -> bool {
        let mut iter = self.iter();
        let mut last = "";
        while !iter.0.is_empty() {
            match iter.next() {
                Some((name, value)) if name > last && !value.is_empty() => last = name,
                _ => return false,
            }
        }
        true
    }

    /// The value of a label. It is empty if there is none.
    pub fn get(self, name: &str) -> &'a str {
        self.iter().find(|(found, _)| *found == name).map_or("", |(_, value)| value)
    }

    /// Names and values, ordered by name.
    pub fn iter(self) -> Iter<'a> {
        Iter(self.0)
    }
}

#[inline]
fn push(out: &mut String, text: &str) {
    let text = &text[..text.floor_char_boundary(Labels::TEXT_BYTES_MAX)];
    let number = if text.len() < SURROGATES.start { text.len() } else { text.len() + SURROGATES.len() };
    out.push(char::from_u32(number as u32).unwrap_or_default());
    out.push_str(text);
}

/// The names and values of [`Labels`].
#[derive(Clone, Debug)]
pub struct Iter<'a>(&'a str);

impl<'a> Iter<'a> {
    #[inline]
    fn text(&mut self) -> Option<&'a str> {
        if let Some(length @ ..0x80) = self.0.bytes().next() {
            let text;
            (text, self.0) = self.0.get(1..)?.split_at_checked(usize::from(length))?;
            return Some(text);
        }
        let mut chars = self.0.chars();
        let number = chars.next()? as usize;
        let length = if number < SURROGATES.start { number } else { number - SURROGATES.len() };
        let text;
        (text, self.0) = chars.as_str().split_at_checked(length)?;
        Some(text)
    }
}

impl<'a> Iterator for Iter<'a> {
    type Item = (&'a str, &'a str);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        Some((self.text()?, self.text()?))
    }
}

/// The order in which Prometheus lists series.
impl Ord for Labels {
    fn cmp(&self, other: &Labels) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl PartialOrd for Labels {
    fn partial_cmp(&self, other: &Labels) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Formats the labels as a PromQL selector, such as `up{job="linux"}`.
impl fmt::Display for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let metric = self.name();
        let mut parts = Vec::new();
        if is_plain(metric, true) {
            f.write_str(metric)?;
        } else if !metric.is_empty() {
            parts.push(quoted(metric));
        }
        for (name, value) in self.iter().filter(|(name, _)| *name != NAME) {
            let name = if is_plain(name, false) { name.to_string() } else { quoted(name) };
            parts.push(format!("{name}={}", quoted(value)));
        }
        if parts.is_empty() && !metric.is_empty() { Ok(()) } else { write!(f, "{{{}}}", parts.join(", ")) }
    }
}

impl fmt::Debug for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Whether PromQL takes a name without quotes.
fn is_plain(name: &str, is_metric: bool) -> bool {
    let is_letter = |c: char| c.is_ascii_alphabetic() || c == '_' || is_metric && c == ':';
    name.starts_with(is_letter) && name.chars().all(|c| is_letter(c) || c.is_ascii_digit())
}

fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            '\n' => out.push_str("\\n"),
            c if c.is_control() => out.push_str(&format!("\\u{:04x}", u32::from(c))),
            c => out.push(c),
        }
    }
    out + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_sorted_and_the_last_of_a_name_counts() {
        let labels = Labels::new([("b", "1"), ("a", "2"), ("b", "3"), ("c", "4"), ("c", "")]);
        assert_eq!(labels.iter().collect::<Vec<_>>(), [("a", "2"), ("b", "3")]);
        assert_eq!(labels.packed(), "\u{1}a\u{1}2\u{1}b\u{1}3", "this form is stored");
        assert_eq!(labels.with("a", "").packed(), labels.filter(|name| name == "b").packed());
    }

    #[test]
    fn values_of_any_length_and_content_come_back() {
        for length in [1, 127, 128, 0xD7FF, 0xD800, 0xE000, Labels::TEXT_BYTES_MAX] {
            let value = "\0".repeat(length);
            let labels = Labels::new([("a", value.as_str()), ("b", "é\"")]);
            assert_eq!((labels.get("a").len(), labels.get("b")), (length, "é\""));
            assert!(labels.borrowed().is_well_formed());
        }
    }

    #[test]
    fn a_damaged_text_is_found() {
        for text in ["\u{1}a", "\u{1}a\u{2}b", "\u{1}b\u{1}1\u{1}a\u{1}1", "\u{1}a\0", "\u{1}é\u{1}1"] {
            assert!(!LabelsRef::of_packed(text).is_well_formed(), "{text:?}");
        }
    }

    #[test]
    fn labels_are_shown_as_a_selector() {
        let shown = |pairs: &[(&str, &str)]| Labels::new(pairs.iter().copied()).to_string();
        assert_eq!(shown(&[]), "{}");
        assert_eq!(shown(&[(NAME, "up")]), "up");
        assert_eq!(shown(&[(NAME, "a:b"), ("x", "\"\n\u{1b}")]), r#"a:b{x="\"\n\u001b"}"#);
        assert_eq!(shown(&[(NAME, "jvm.heap"), ("a.b", "1")]), r#"{"jvm.heap", "a.b"="1"}"#);
    }
}
