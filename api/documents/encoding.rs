//! Turns the bytes of a file into text.

use std::borrow::Cow;

use super::Error;

/// Decodes UTF-8 or UTF-16, and removes byte order marks: the first, and those that `cat` leaves at the start of a line.
///
/// # Errors
/// The bytes are in another encoding, which can't be detected.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, Error> {
    // Without a byte order mark, detect UTF-16 by the zero byte in the first character, as the YAML specification says.
    let text = match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => Cow::Borrowed(utf8(rest)?),
        [0xff, 0xfe, rest @ ..] => Cow::Owned(utf16(rest, u16::from_le_bytes)?),
        [0xfe, 0xff, rest @ ..] => Cow::Owned(utf16(rest, u16::from_be_bytes)?),
        [_, 0, ..] => Cow::Owned(utf16(bytes, u16::from_le_bytes)?),
        [0, _, ..] => Cow::Owned(utf16(bytes, u16::from_be_bytes)?),
        _ => Cow::Borrowed(utf8(bytes)?),
    };
    Ok(if text.contains("\n\u{feff}") { Cow::Owned(text.replace("\n\u{feff}", "\n")) } else { text })
}

fn utf8(bytes: &[u8]) -> Result<&str, Error> {
    str::from_utf8(bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        Error::Syntax("UTF-8", format!("line {line} is in another encoding: save the file as UTF-8"))
    })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Error> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    match char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<String, _>>() {
        Ok(text) if rest.is_empty() && !text.contains('\0') => Ok(text),
        _ => Err(Error::Syntax("UTF-8 or UTF-16", "save the file as UTF-8".to_string())),
    }
}
