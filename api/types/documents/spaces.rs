//! Detects characters that look like a space or are invisible, but that YAML treats as ordinary text. People copy them by
//! accident from web pages and chats.

/// Returns the name of such a character for a message, or `None` for any other character.
pub fn odd_space_name(c: char) -> Option<String> {
    let kind = match c {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
        '\u{200b}' | '\u{2060}' | '\u{feff}' => "a zero-width space",
        '\u{1680}' | '\u{2000}'..='\u{2006}' | '\u{2008}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => {
            "a special space"
        }
        _ => return None,
    };
    Some(format!("{kind} (U+{:04X})", u32::from(c)))
}

/// Adds the likely cause to a message that quotes such a character, which the reader can't see.
pub(super) fn with_odd_space_named(message: String) -> String {
    // serde escapes the texts that it quotes.
    let escaped = message.split("\\u{").skip(1).filter_map(|rest| {
        let (digits, _) = rest.split_once('}')?;
        char::from_u32(u32::from_str_radix(digits, 16).ok()?)
    });
    let name = message.chars().chain(escaped).find_map(odd_space_name);
    match name {
        Some(name) if !message.contains(&name) => {
            format!("{message} (it has {name}: type a plain space, or none)")
        }
        _ => message,
    }
}

#[cfg(test)]
mod tests {
    use super::with_odd_space_named;

    #[test]
    fn a_quoted_odd_space_is_named_once() {
        for message in ["unknown field `a\u{a0}`", "the text \"a:\\u{a0}b\" does not fit here"] {
            let named = with_odd_space_named(message.to_string());
            assert!(named.contains("a no-break space (U+00A0)"), "{named}");
            assert_eq!(with_odd_space_named(named.clone()), named);
        }
        assert_eq!(with_odd_space_named("unknown field `a b`".to_string()), "unknown field `a b`");
    }
}
