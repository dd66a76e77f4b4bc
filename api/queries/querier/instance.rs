//! Converts any text to a valid instance name for a series.

use std::borrow::Cow;
use std::fmt::Write;
use std::hash::Hasher as _;

use fnv::FnvHasher;

/// An instance name may have at most this many bytes.
pub const INSTANCE_BYTES_MAX: usize = 200;

/// `name` with escaped control characters, for tables and logs.
fn printable(name: &str) -> Cow<'_, str> {
    if !name.chars().any(char::is_control) {
        return Cow::Borrowed(name);
    }
    let mut out = String::with_capacity(name.len() + 8);
    for c in name.chars() {
        if c.is_control() {
            out.extend(c.escape_default());
        } else {
            out.push(c);
        }
    }
    Cow::Owned(out)
}

/// `name` if it has at most `bytes_max` bytes. Otherwise its beginning, `~`, and 16 hexadecimal digits of a hash of the whole
/// name. The result depends only on `name`, so a series keeps its name.
fn bounded(name: Cow<'_, str>, bytes_max: usize) -> String {
    const TAIL_BYTES: usize = 17;
    if name.len() <= bytes_max {
        return name.into_owned();
    }
    let mut out = name[..name.floor_char_boundary(bytes_max.saturating_sub(TAIL_BYTES))].to_owned();
    // This hash is short, and the same in every version of rscaler and on every machine.
    let mut hash = FnvHasher::default();
    hash.write(name.as_bytes());
    // Writing to a String can't fail.
    let _ = write!(out, "~{:016x}", hash.finish());
    out
}

/// The name that a series gets for this instance.
pub fn instance_name(name: &str) -> String {
    bounded(printable(name), INSTANCE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_is_cut_at_a_character_and_stays_distinct() {
        let one = format!("{}a", "é".repeat(150));
        let two = format!("{}b", "é".repeat(150));
        let cut_one = bounded(Cow::Borrowed(&one), 200);
        let cut_two = bounded(Cow::Borrowed(&two), 200);
        assert!(cut_one.len() <= 200 && cut_two.len() <= 200);
        assert_ne!(cut_one, cut_two);
        assert_eq!(cut_one, bounded(Cow::Borrowed(&one), 200));
        assert_eq!(bounded(Cow::Borrowed("short"), 200), "short");
    }

    #[test]
    fn a_cut_name_ends_in_the_published_hash_of_the_whole() {
        assert_eq!(bounded(Cow::Borrowed("a"), 0), "~af63dc4c8601ec8c");
        assert_eq!(bounded(Cow::Borrowed("foobar"), 5), "~85944171f73967e8");
    }

    #[test]
    fn printable_leaves_no_control_character() {
        assert_eq!(printable("plain name"), "plain name");
        assert_eq!(printable("a\nb\u{1b}"), "a\\nb\\u{1b}");
    }
}
