//! Functions that all forms use to read numbers from the output of a managed host and to quote parts of it.

/// How many characters of an output are quoted in an error or a warning.
const EXCERPT_CHARS_MAX: usize = 80;

/// Reads one finite decimal number: an optional sign, digits with at most one point, an optional exponent.
///
/// Returns `None` for `inf`, `nan`, hexadecimal numbers, digit grouping, units, and numbers too large for an f64.
pub(super) fn finite(text: &str) -> Option<f64> {
    if !text.bytes().all(|b| b.is_ascii_digit() || matches!(b, b'+' | b'-' | b'.' | b'e' | b'E')) {
        return None;
    }
    text.parse::<f64>().ok().filter(|value| value.is_finite())
}

/// The beginning of `bytes` on one line. Control characters and quotes are escaped, bytes that are not UTF-8 appear as `\xNN`.
/// Longer text is cut at 80 characters and ends with `…`. It is never cut within a number: half a number would be misleading,
/// and if the number is a secret, its parts would not be recognized and masked.
pub(super) fn excerpt(bytes: &[u8]) -> String {
    // A character has at most four bytes, so this is enough for the excerpt, and a huge output is not scanned.
    let (head, mut cut) = match bytes.get(..EXCERPT_CHARS_MAX * 4) {
        Some(head) => (head, head.len() < bytes.len()),
        None => (bytes, false),
    };
    let mut out = String::new();
    let mut chars = 0;
    // The length of `out` without the digits at its end.
    let mut digits = 0;
    'chunks: for chunk in head.utf8_chunks() {
        let escaped = chunk.valid().chars().map(|c| c.escape_debug().to_string());
        let raw = chunk.invalid().iter().map(|b| format!("\\x{b:02x}"));
        for piece in escaped.chain(raw) {
            let piece_chars = piece.chars().count();
            if chars + piece_chars > EXCERPT_CHARS_MAX {
                cut = true;
                break 'chunks;
            }
            chars += piece_chars;
            out.push_str(&piece);
            if !matches!(piece.as_bytes(), [b'0'..=b'9']) {
                digits = out.len();
            }
        }
    }
    if cut {
        out.truncate(digits);
        out.push('…');
    }
    out
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn finite_reads_decimal_numbers_only() {
        for (text, value) in [
            ("12", 12.0),
            ("-3.5", -3.5),
            ("+7", 7.0),
            ("1e3", 1000.0),
            ("1.5E-2", 0.015),
            (".5", 0.5),
            ("5.", 5.0),
            ("18446744073709551615", 18446744073709551615.0),
        ] {
            assert_eq!(finite(text), Some(value), "{text}");
        }
        for text in [
            "", "-", ".", "e", "1e", "1,234", "1_000", "0x10", "nan", "inf", "-inf", "infinity", "1e999",
            "1 2", "12%", "١",
        ] {
            assert_eq!(finite(text), None, "{text}");
        }
    }

    #[test]
    fn excerpt_escapes_and_cuts() {
        assert_eq!(excerpt(b"a\tb\x1b[0m \"q\""), "a\\tb\\u{1b}[0m \\\"q\\\"");
        assert_eq!(excerpt(b"\xff\xfe"), "\\xff\\xfe");
        assert_eq!(excerpt("é".repeat(80).as_bytes()), "é".repeat(80));
        assert_eq!(excerpt("é".repeat(81).as_bytes()), format!("{}…", "é".repeat(80)));
        assert_eq!(excerpt(format!("{}12345678", "é".repeat(75)).as_bytes()), format!("{}…", "é".repeat(75)));
        assert!(excerpt(&[0u8; 100_000]).chars().count() <= 81);
    }
}
