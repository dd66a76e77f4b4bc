//! Shortens error messages that quote what a user has sent. This happens in one place for all messages, because libraries
//! write many of them.

/// A message of up to this many characters stays as it is.
const MESSAGE_CHARS_MAX: usize = 1000;
/// In a longer message, each word with more characters than this is shortened. The same limit applies to the keys in a JSON
/// pointer.
const WORD_CHARS_MAX: usize = 256;
/// How many characters stay at each end of a shortened word.
const WORD_END_CHARS: usize = 40;

/// Cuts the middle out of a long message. Its start says what is wrong, and its end what would be right.
pub(crate) fn short_message(message: String) -> String {
    if message.chars().nth(MESSAGE_CHARS_MAX).is_none() {
        return message;
    }
    let message = short_parts(&message, " ");
    without_middle(&message, MESSAGE_CHARS_MAX, MESSAGE_CHARS_MAX / 3)
}

/// Cuts the long keys in a JSON pointer.
pub(crate) fn short_pointer(pointer: String) -> String {
    if pointer.len() <= WORD_CHARS_MAX { pointer } else { short_parts(&pointer, "/") }
}

fn short_parts(text: &str, separator: &str) -> String {
    let mut short = String::new();
    for part in text.split_inclusive(separator) {
        short += &without_middle(part, WORD_CHARS_MAX, WORD_END_CHARS);
    }
    short
}

/// If the text has more than `chars_max` characters, keeps only `end_chars` at each end.
fn without_middle(text: &str, chars_max: usize, end_chars: usize) -> String {
    let count = text.chars().count();
    if count <= chars_max {
        return text.to_string();
    }
    text.chars().take(end_chars).chain(['…']).chain(text.chars().skip(count - end_chars)).collect()
}

#[cfg(test)]
mod tests {
    use crate::FieldError;

    #[test]
    fn a_long_value_is_cut_and_the_advice_stays() {
        for value in ["x".repeat(200_000), "ñ ".repeat(100_000)] {
            let error = FieldError::new("/sudo", format!("`{value}` does not fit here: give true or false"));
            assert!(error.detail.len() < 1500, "{}", error.detail.len());
            assert!(error.detail.contains('…') && error.detail.ends_with("here: give true or false"));
        }
    }

    #[test]
    fn a_long_key_is_cut() {
        let error = FieldError::new(format!("/env/{}/secret", "k".repeat(200_000)), "why");
        assert!(error.pointer.len() < 100 && error.pointer.ends_with("k/secret"), "{}", error.pointer.len());
        assert_eq!(error.detail, "why");
    }
}
