//! Turns bytes into text. They are UTF-8, unless a byte order mark says that they are UTF-16. The mark is no part of the text.

use std::borrow::Cow;
use std::io::{self, Read};

use encoding_rs::UTF_8;

/// A file is in another encoding, or is not text. The caller adds the name of the file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line} is in another encoding: save the file as UTF-8")]
pub struct EncodingError {
    line: usize,
}

impl From<EncodingError> for io::Error {
    fn from(error: EncodingError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decodes a file or a request of a user.
///
/// # Errors
/// The bytes are malformed, or contain NUL, as UTF-16 without a byte order mark does.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    if !is_malformed && !text.contains('\0') {
        return Ok(text);
    }
    let good_lines = text.lines().take_while(|line| !line.contains(['\0', char::REPLACEMENT_CHARACTER]));
    Err(EncodingError { line: good_lines.count() + 1 })
}

/// Decodes what a host, an exporter or a script has printed. Malformed bytes become U+FFFD.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Reads all of `source`, and [decodes](decode) it.
///
/// # Errors
/// The source can't be read or decoded.
pub fn read(mut source: impl Read) -> io::Result<String> {
    let mut bytes = Vec::new();
    source.read_to_end(&mut bytes)?;
    Ok(decode(&bytes)?.into_owned())
}

/// Reads a file, and [decodes](decode) it.
///
/// # Errors
/// The file can't be read or decoded.
pub fn read_file(path: impl AsRef<std::path::Path>) -> io::Result<String> {
    read(std::fs::File::open(path)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "one\r\naño 🚀 \u{fffd}\n";

    fn utf16(text: &str) -> [Vec<u8>; 2] {
        [u16::to_le_bytes, u16::to_be_bytes].map(|order| text.encode_utf16().flat_map(order).collect())
    }

    #[test]
    fn a_byte_order_mark_chooses_the_encoding_and_is_removed() {
        let marked = format!("\u{feff}{TEXT}");
        for bytes in utf16(&marked).into_iter().chain([marked.into_bytes(), TEXT.into()]) {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT));
            assert_eq!(decode_lossy(&bytes), TEXT);
        }
    }

    #[test]
    fn a_file_in_another_encoding_is_refused_with_its_line() {
        assert_eq!(decode(b"one\na\xf1o"), Err(EncodingError { line: 2 }));
        for unmarked in utf16("one\ntwo") {
            assert_eq!(decode(&unmarked), Err(EncodingError { line: 1 }));
        }
    }

    #[test]
    fn output_is_never_refused() {
        assert_eq!(decode_lossy(b"a\xf1o\0"), "a\u{fffd}o\0");
    }
}
