//! Repairs two things that libyaml refuses although their meaning is clear: `"\ud83d\ude80"`, which is how JSON escapes a
//! character beyond U+FFFF, and `@daily` without quotes.

use super::libyaml::Events;
use super::tree::{DEPTH_MAX, Event, Style, Token};

/// The length of `\ud83d\ude80`.
const PAIR_BYTES: usize = 12;

/// Rewrites the scalars that libyaml would refuse, and keeps all line numbers. Returns `None` if the text has no such scalar.
pub(super) fn repair(text: &str) -> Option<String> {
    // Only the parser can distinguish a scalar from the same characters in a script. So it gets a copy with the same offsets, in
    // which they are harmless.
    let masked = text.replace("\\ud", "\\u0").replace("\\uD", "\\u0").replace('@', "a");
    if masked == text {
        return None;
    }
    let mut repaired = String::new();
    let mut copied = 0;
    let mut depth = 0;
    for Event { token, bytes, .. } in Events::new(&masked).ok()?.map_while(Result::ok) {
        let source = text.get(bytes.clone())?;
        let scalar = match token {
            Token::ListStart | Token::MapStart if depth == DEPTH_MAX => break,
            Token::ListStart | Token::MapStart => {
                depth += 1;
                continue;
            }
            Token::End => {
                depth -= 1;
                continue;
            }
            Token::Scalar(_, Style::DoubleQuoted) => join_surrogates(source),
            Token::Scalar(_, Style::Plain) if source.starts_with('@') => {
                format!("'{}'", source.replace('\'', "''"))
            }
            Token::Scalar(..) | Token::Alias(_) => continue,
        };
        repaired += text.get(copied..bytes.start)?;
        repaired += &scalar;
        copied = bytes.end;
    }
    repaired += &text[copied..];
    (repaired != text).then_some(repaired)
}

/// Replaces each escaped surrogate pair in a scalar in double quotes by its character.
fn join_surrogates(mut rest: &str) -> String {
    let mut joined = String::new();
    while let Some(start) = rest.find('\\') {
        joined += &rest[..start];
        rest = &rest[start..];
        let (character, length) = match rest.get(..PAIR_BYTES).and_then(character_of) {
            Some(character) => (character.to_string(), PAIR_BYTES),
            None if rest.starts_with(r"\\") => (r"\\".to_string(), 2),
            None => (r"\".to_string(), 1),
        };
        joined += &character;
        rest = &rest[length..];
    }
    joined + rest
}

fn character_of(pair: &str) -> Option<char> {
    let (high, low) = pair.strip_prefix("\\u")?.split_once("\\u")?;
    let units = [u16::from_str_radix(high, 16).ok()?, u16::from_str_radix(low, 16).ok()?];
    char::decode_utf16(units).next()?.ok().filter(|character| character.len_utf16() == 2)
}
