//! Masks secrets in the output of tasks and counter scripts, and in answers of JVMs.
//!
//! A script may print its environment, a failing command its arguments, and a server the login that it refuses. The secrets
//! that were decrypted for them are known. So each occurrence is replaced by `***` before the output goes to the log, even if
//! it arrives in several pieces. The lines of a multi-line secret are masked separately.
//!
//! If only a part of a text is shown, use [`Secrets::beginning`] or [`Secrets::quote`] to cut it. If a caller cuts the text
//! first and masks it then, the first part of a secret may remain.
//!
//! This is no complete protection: a secret that is printed in another form (encoded, quoted twice, or in parts) is not recognized.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use aho_corasick::automaton::{Automaton, StateID};
use aho_corasick::nfa::contiguous::NFA;
use aho_corasick::{Anchored, MatchKind};
use memchr::memmem;

use crate::Secret;

/// Shorter lines of secrets are not masked. Otherwise values such as `true` or `8080` would be masked everywhere.
const LINE_BYTES_MIN: usize = 6;
/// The maximum size of all lines that are masked together: the size of the largest secret. Further lines are not masked.
const LINES_BYTES_MAX: usize = 64 << 10;
const STARS: &[u8] = b"***";

/// The secrets of one task or one connection. Cheap to clone.
#[derive(Clone, Default)]
pub struct Secrets {
    lines: Arc<BTreeSet<Vec<u8>>>,
    bytes: usize,
    /// The total size of the lines that are quoted forms of secrets. They have a limit of their own, so that they never displace a secret.
    quoted_bytes: usize,
    /// The search automaton. It is built when it is first needed after a secret was added.
    search: Option<Arc<Search>>,
}

/// An automaton that finds all lines in one pass.
struct Search {
    nfa: NFA,
    start: StateID,
    /// Keyed by state: how many of the last bytes may be the beginning of a line. Missing states mean 0.
    depths: HashMap<StateID, usize>,
}

/// Bytes of a stream that are held back, because they may be the beginning of a secret.
#[derive(Default)]
pub struct Held {
    bytes: Vec<u8>,
    /// The ranges of these bytes that belong to a secret. Sorted, and separated by at least one byte.
    secret: Vec<(usize, usize)>,
    /// The search, and its state after `bytes`.
    at: Option<(Arc<Search>, StateID)>,
    /// Whether the last byte that was released belonged to a secret, which may continue.
    is_in_secret: bool,
}

impl<'a> FromIterator<&'a Secret> for Secrets {
    fn from_iter<T: IntoIterator<Item = &'a Secret>>(given: T) -> Secrets {
        let mut secrets = Secrets::default();
        given.into_iter().for_each(|secret| secrets.add(secret.expose().as_bytes()));
        secrets
    }
}

impl Secrets {
    /// Adds each line of a value to what is masked.
    pub fn add(&mut self, value: &[u8]) {
        for line in value.split(|byte| *byte == b'\n') {
            let line = line.trim_ascii();
            let fits = line.len() >= LINE_BYTES_MIN && self.bytes + line.len() <= LINES_BYTES_MAX;
            if fits && Arc::make_mut(&mut self.lines).insert(line.to_vec()) {
                self.bytes += line.len();
                self.search = None;
                for quoted in quoted_forms(line) {
                    let bytes = self.quoted_bytes + quoted.len();
                    if bytes <= LINES_BYTES_MAX && Arc::make_mut(&mut self.lines).insert(quoted.into_bytes())
                    {
                        self.quoted_bytes = bytes;
                    }
                }
            }
        }
    }

    /// Adds `bytes` to the stream. Returns everything that can be released, with masked secrets.
    pub fn clean(&mut self, held: &mut Held, bytes: &[u8]) -> Vec<u8> {
        // While bytes are held, continue with the same search. The state is not valid for another one.
        let (search, mut state) = match held.at.take() {
            Some(current) if !held.bytes.is_empty() => current,
            _ => {
                let Some(search) = self.search() else { return bytes.to_vec() };
                (Arc::clone(search), search.start)
            }
        };
        let before = held.bytes.len();
        held.bytes.extend_from_slice(bytes);
        for (end, byte) in (before + 1..).zip(bytes) {
            state = search.nfa.next_state(Anchored::No, state, *byte);
            if search.nfa.is_match(state) {
                held.hide(end - search.longest_match(state), end);
            }
        }
        let kept = search.depths.get(&state).copied().unwrap_or(0);
        held.at = Some((search, state));
        held.pass_on(held.bytes.len() - kept)
    }

    /// Masks secrets in a complete text.
    pub fn clean_alone(&mut self, text: &[u8]) -> Vec<u8> {
        // Most texts contain no secret. Building the search would take longer than this check.
        if self.search.is_none() && !self.may_be_in(text) {
            return text.to_vec();
        }
        let mut held = Held::default();
        let mut cleaned = self.clean(&mut held, text);
        cleaned.extend(held.end());
        cleaned
    }

    /// Masks secrets in a complete text.
    pub fn clean_text(&mut self, text: &str) -> String {
        String::from_utf8_lossy(&self.clean_alone(text.as_bytes())).into_owned()
    }

    /// The first `bytes_max` bytes of a text, with masked secrets.
    pub fn beginning(&mut self, message: &[u8], bytes_max: usize) -> Vec<u8> {
        // Include enough bytes for a secret that begins in this part.
        let seen = &message[..message.len().min(bytes_max.saturating_add(LINES_BYTES_MAX))];
        let mut cleaned = self.clean_alone(seen);
        cleaned.truncate(bytes_max);
        cleaned
    }

    /// The first `bytes_max` bytes of a text, with masked secrets and with `...` if there is more.
    pub fn quote(&mut self, message: &[u8], bytes_max: usize) -> String {
        let cleaned = self.beginning(message, bytes_max + 1);
        let text = String::from_utf8_lossy(&cleaned);
        if cleaned.len() <= bytes_max {
            return text.into_owned();
        }
        format!("{}...", &text[..text.floor_char_boundary(bytes_max)])
    }

    /// The same secrets without those that consist only of digits. A number in the output may be a value that must be read.
    pub fn but_digits(&self) -> Secrets {
        if !self.lines.iter().any(|line| is_number(line)) {
            return self.clone();
        }
        let lines = self.lines.iter().filter(|line| !is_number(line)).cloned().collect();
        Secrets { lines: Arc::new(lines), search: None, ..*self }
    }

    fn may_be_in(&self, text: &[u8]) -> bool {
        text.len() >= LINE_BYTES_MIN
            && self.lines.iter().any(|line| memmem::find(text, &line[..LINE_BYTES_MIN]).is_some())
    }

    fn search(&mut self) -> Option<&Arc<Search>> {
        if self.search.is_none() && !self.lines.is_empty() {
            self.search = Search::new(&self.lines).map(Arc::new);
        }
        self.search.as_ref()
    }
}

fn is_number(line: &[u8]) -> bool {
    line.iter().all(u8::is_ascii_digit)
}

/// A line as programs print it between quotes: as JSON, in the single quotes of YAML, Python and the shell, and as bash's `export -p`
/// and `set -x` do. A form that equals the line is harmless.
fn quoted_forms(line: &[u8]) -> Vec<String> {
    let Ok(line) = str::from_utf8(line) else { return Vec::new() };
    let escaped = line.replace('\\', r"\\");
    let in_double_quotes = escaped.replace('"', "\\\"");
    let in_single_quotes = escaped.replace('\'', r"\'");
    let exported = in_double_quotes.replace('$', r"\$").replace('`', r"\`");
    // In the C locale, bash prints bytes beyond ASCII in octal.
    let octal = |byte: u8| if byte.is_ascii() { char::from(byte).to_string() } else { format!("\\{byte:o}") };
    let traced = in_single_quotes.bytes().map(octal).collect();
    let mut forms = vec![in_double_quotes, in_single_quotes, exported, traced, escaped];
    forms.extend(["''", r"'\''", r#"'"'"'"#].map(|quote| line.replace('\'', quote)));
    forms
}

impl Search {
    fn new(lines: &BTreeSet<Vec<u8>>) -> Option<Search> {
        let nfa = NFA::builder().match_kind(MatchKind::Standard).build(lines).ok()?;
        let start = nfa.start_state(Anchored::No).ok()?;
        let mut depths = HashMap::new();
        for line in lines {
            let mut state = start;
            for (at, byte) in line.iter().enumerate() {
                state = nfa.next_state(Anchored::No, state, *byte);
                depths.insert(state, at + 1);
            }
        }
        Some(Search { nfa, start, depths })
    }

    /// The length of the longest line that ends in `state`.
    fn longest_match(&self, state: StateID) -> usize {
        let lines = (0..self.nfa.match_len(state)).map(|nth| self.nfa.match_pattern(state, nth));
        lines.map(|line| self.nfa.pattern_len(line)).max().unwrap_or(0)
    }
}

impl Held {
    /// Returns the bytes that are held back, at the end of the stream or before a gap. Anything that may be the beginning of a
    /// secret is masked.
    pub fn end(&mut self) -> Vec<u8> {
        let count = self.bytes.len();
        if count >= LINE_BYTES_MIN {
            self.hide(0, count);
        }
        let rest = self.pass_on(count);
        *self = Held::default();
        rest
    }

    /// Marks these bytes as part of a secret. `to` must not be smaller than in earlier calls.
    fn hide(&mut self, mut from: usize, to: usize) {
        while let Some((begin, _)) = self.secret.pop_if(|(_, end)| *end >= from) {
            from = from.min(begin);
        }
        self.secret.push((from, to));
    }

    /// Removes the first `count` bytes and returns them, with masked secrets.
    fn pass_on(&mut self, count: usize) -> Vec<u8> {
        let mut out = Vec::with_capacity(count);
        let mut at = 0;
        for (begin, end) in &self.secret {
            let begin = (*begin).min(count);
            let end = (*end).min(count);
            self.is_in_secret &= begin == at;
            out.extend_from_slice(&self.bytes[at..begin]);
            if begin < end && !self.is_in_secret {
                out.extend_from_slice(STARS);
                self.is_in_secret = true;
            }
            at = end;
        }
        self.is_in_secret &= at == count;
        out.extend_from_slice(&self.bytes[at..count]);
        self.bytes.drain(..count);
        self.secret.retain_mut(|(begin, end)| {
            (*begin, *end) = (begin.saturating_sub(count), end.saturating_sub(count));
            *end > 0
        });
        out
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn secrets(values: &[&str]) -> Secrets {
        let mut secrets = Secrets::default();
        values.iter().for_each(|value| secrets.add(value.as_bytes()));
        secrets
    }

    /// The masked output of a stream that arrives in these pieces.
    fn passed(secrets: &mut Secrets, pieces: &[&str]) -> String {
        let mut held = Held::default();
        let mut out: Vec<u8> =
            pieces.iter().flat_map(|piece| secrets.clean(&mut held, piece.as_bytes())).collect();
        out.extend(held.end());
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn each_line_of_a_secret_is_hidden_wherever_it_appears() {
        let mut secrets = secrets(&["hunter22", "first line\r\n  second line\n\nab\n"]);
        for (printed, expected) in [
            ("nothing of it", "nothing of it"),
            ("password=hunter22;", "password=***;"),
            ("hunter22hunter22 hunter2", "*** ***"),
            ("first line\nsecond line\nab\n", "***\n***\nab\n"),
            ("hunter hunter2 \n", "hunter hunter2 \n"),
        ] {
            assert_eq!(passed(&mut secrets, &[printed]), expected, "{printed}");
        }
        assert_eq!(secrets.clean_alone(b"exit: hunter22"), b"exit: ***");
    }

    #[test]
    fn a_secret_is_hidden_between_quotes_too() {
        let mut secrets = secrets(&[r#"it's "a\b""#]);
        for printed in [r#"it's \"a\\b\""#, r#"it''s "a\b""#, r#"it\'s "a\\b""#, r#"it'"'"'s "a\b""#] {
            assert_eq!(secrets.clean_text(printed), "***", "{printed}");
        }
    }

    #[test]
    fn a_secret_is_hidden_as_bash_prints_it() {
        let mut secrets = secrets(&["grün's pass", "pa$$`word"]);
        for printed in [r"gr\303\274n\'s pass", r"pa\$\$\`word"] {
            assert_eq!(secrets.clean_text(printed), "***", "{printed}");
        }
    }

    #[test]
    fn a_secret_may_come_in_pieces_and_only_its_beginning_is_held() {
        let mut secrets = secrets(&["hunter22"]);
        assert_eq!(passed(&mut secrets, &["a hun", "ter", "22 b"]), "a *** b");
        let mut held = Held::default();
        assert_eq!(secrets.clean(&mut held, b"a hun"), b"a ");
        assert_eq!(secrets.clean(&mut held, b"t"), b"");
        assert_eq!(secrets.clean(&mut held, b"ed"), b"hunted");
        // If the output ends in the middle of a secret, the first half is masked, too.
        assert_eq!(secrets.clean(&mut held, b" hunter2"), b" ");
        assert_eq!(held.end(), b"***");
        assert_eq!(secrets.clean(&mut held, b"hun"), b"");
        assert_eq!(held.end(), b"hun");
    }

    #[test]
    fn secrets_that_overlap_are_hidden_whole() {
        assert_eq!(
            passed(&mut secrets(&["abcdef", "abcdefghij", "efghijkl"]), &["_abcdef", "ghijkl_"]),
            "_***_"
        );
        assert_eq!(passed(&mut secrets(&["aaaaaa"]), &["aaaa", "aaaaaaaaa", "b"]), "***b");
    }

    #[test]
    fn what_is_cut_shows_no_part_of_a_secret() {
        let mut secrets = secrets(&["hunter22"]);
        let message = "login hunter22 is refused";
        for bytes_max in 0..=message.len() {
            let quoted = secrets.quote(message.as_bytes(), bytes_max);
            let expected = "login *** is refused";
            let whole = bytes_max >= expected.len();
            assert_eq!(
                quoted,
                if whole { expected.to_string() } else { format!("{}...", &expected[..bytes_max]) }
            );
        }
        assert_eq!(secrets.quote("häää".as_bytes(), 4), "hä...");
    }

    #[test]
    fn a_secret_that_is_added_later_is_hidden_from_then_on() {
        let mut secrets = secrets(&["hunter22"]);
        let mut held = Held::default();
        assert_eq!(secrets.clean(&mut held, b"hunt"), b"");
        secrets.add(b"swordfish");
        assert_eq!(secrets.clean(&mut held, b"er22 "), b"*** ");
        assert_eq!(secrets.clean(&mut held, b"swordfish."), b"***.");
    }

    #[test]
    fn there_is_a_bound_to_what_is_looked_for() {
        let mut secrets = Secrets::default();
        for nth in 0..100_000 {
            secrets.add(format!("secret-{nth}").as_bytes());
        }
        assert!(secrets.bytes <= LINES_BYTES_MAX);
        assert_eq!(passed(&mut secrets, &["secret-0 "]), "*** ");
    }

    /// A simple and slow implementation, for comparison.
    fn expected(secrets: &[String], printed: &str) -> String {
        let is_secret = |at: usize| {
            let covers = |secret: &String| {
                (at.saturating_sub(secret.len() - 1)..=at)
                    .any(|begin| printed[begin..].starts_with(secret.as_str()))
            };
            secrets.iter().any(covers)
        };
        let mut out = String::new();
        for (at, letter) in printed.char_indices() {
            match is_secret(at) {
                false => out.push(letter),
                true if at == 0 || !is_secret(at - 1) => out.push_str("***"),
                true => {}
            }
        }
        out
    }

    proptest! {
        #[test]
        fn pieces_make_no_difference(
            values in prop::collection::vec("[ab]{6,9}", 1..4),
            pieces in prop::collection::vec("[abc]{0,12}", 1..12),
        ) {
            let pieces: Vec<&str> = pieces.iter().map(String::as_str).chain(["."]).collect();
            let values_given: Vec<&str> = values.iter().map(String::as_str).collect();
            let found = passed(&mut secrets(&values_given), &pieces);
            prop_assert_eq!(found, expected(&values, &pieces.concat()));
        }
    }
}
