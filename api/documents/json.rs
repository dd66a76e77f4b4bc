//! The events of a JSON text. `serde_json` checks the syntax and decodes the texts, but it reports neither the line of a value nor
//! how a number was written. So the checked text is split into its tokens here.

use serde::de::IgnoredAny;

use super::Error;
use super::tree::{Event, Position, Style, Token};

/// Iterates over the parser events of a JSON text, in the order in which they appear.
pub struct Events<'t> {
    text: &'t str,
    /// The offset of the next byte.
    next: usize,
    line: usize,
    /// The offset at which `line` begins.
    line_start: usize,
}

impl<'t> Events<'t> {
    /// Returns an error unless the text consists of zero or more valid JSON values.
    pub fn new(text: &'t str) -> Result<Events<'t>, Error> {
        for value in serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>() {
            value.map_err(|error| Error::Syntax("JSON", error.to_string()))?;
        }
        Ok(Events { text, next: 0, line: 1, line_start: 0 })
    }

    /// Reads the string whose opening quote is at `start`. Returns `None` if the string has an incomplete surrogate pair.
    fn quoted(&mut self, start: usize) -> Option<String> {
        loop {
            let byte = *self.text.as_bytes().get(self.next)?;
            self.next += if byte == b'\\' { 2 } else { 1 };
            if byte == b'"' {
                return serde_json::from_str(&self.text[start..self.next]).ok();
            }
        }
    }

    /// The number, `true`, `false` or `null` that begins at `start`.
    fn plain(&mut self, start: usize) -> String {
        self.next += self.text.bytes().skip(self.next).take_while(is_plain_byte).count();
        self.text[start..self.next].to_string()
    }
}

fn is_plain_byte(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || b"+-.".contains(byte)
}

impl Iterator for Events<'_> {
    type Item = Result<Event, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let start = self.next;
            let byte = *self.text.as_bytes().get(start)?;
            self.next += 1;
            let at = Position { line: self.line, column: start - self.line_start + 1 };
            let token = match byte {
                b'\n' => {
                    (self.line, self.line_start) = (self.line + 1, self.next);
                    continue;
                }
                b' ' | b'\t' | b'\r' | b',' | b':' => continue,
                b'[' => Token::ListStart,
                b'{' => Token::MapStart,
                b']' | b'}' => Token::End,
                b'"' => match self.quoted(start) {
                    Some(text) => Token::Scalar(text, Style::DoubleQuoted),
                    None => {
                        let why = format!("the text at {at} has half of a surrogate pair");
                        return Some(Err(Error::Syntax("JSON", why)));
                    }
                },
                _ => Token::Scalar(self.plain(start), Style::Plain),
            };
            return Some(Ok(Event { token, at, bytes: start..self.next, anchor: None, tag: None }));
        }
    }
}
