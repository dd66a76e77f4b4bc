//! Reads the tokens of the Prometheus and OpenMetrics text formats.

use std::borrow::Cow;

use crate::{Error, excerpt};

/// A place in a body.
#[derive(Clone, Copy)]
pub(crate) struct Cursor<'a> {
    body: &'a str,
    rest: &'a str,
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(body: &'a str) -> Cursor<'a> {
        Cursor { body, rest: body }
    }

    pub(crate) fn peek(&self) -> Option<u8> {
        self.rest.as_bytes().first().copied()
    }

    pub(crate) fn is_at_line_end(&self) -> bool {
        matches!(self.peek(), None | Some(b'\n'))
    }

    /// Moves past `text`, if that comes next.
    #[inline]
    pub(crate) fn eat(&mut self, text: &str) -> bool {
        self.rest.strip_prefix(text).map(|rest| self.rest = rest).is_some()
    }

    /// Moves past spaces and tabs, and says whether there were any.
    pub(crate) fn blanks(&mut self) -> bool {
        !self.take_while(|byte| matches!(byte, b' ' | b'\t')).is_empty()
    }

    /// Consumes the text up to the next white space.
    pub(crate) fn word(&mut self) -> &'a str {
        self.take_while(|byte| !matches!(byte, b' ' | b'\t' | b'\n'))
    }

    /// Consumes the rest of the line, and returns it without the line break.
    pub(crate) fn line(&mut self) -> &'a str {
        self.take(self.rest.find('\n').unwrap_or(self.rest.len()))
    }

    /// Consumes a name that has no quotes. Only the name of a metric may contain colons.
    #[inline]
    pub(crate) fn name(&mut self, is_metric: bool) -> Option<Cow<'a, str>> {
        if self.peek()?.is_ascii_digit() {
            return None;
        }
        let name =
            self.take_while(|byte| byte.is_ascii_alphanumeric() || byte == b'_' || is_metric && byte == b':');
        (!name.is_empty()).then_some(Cow::Borrowed(name))
    }

    /// Consumes a text in double quotes, and returns it unescaped.
    pub(crate) fn quoted(&mut self, may_span_lines: bool) -> Option<Cow<'a, str>> {
        let inner = self.rest.strip_prefix('"')?;
        let mut length = 0;
        let mut has_escapes = false;
        loop {
            match inner.as_bytes().get(length..)? {
                [b'"', ..] => break,
                [] | [b'\\', b'\n', ..] => return None,
                [b'\n', ..] if !may_span_lines => return None,
                [b'\\', ..] => (length, has_escapes) = (length + 2, true),
                _ => length += 1,
            }
        }
        let text = inner.get(..length)?;
        self.rest = inner.get(length + 1..)?;
        Some(if has_escapes { Cow::Owned(unescape(text, true)) } else { Cow::Borrowed(text) })
    }

    /// The number of the current line, counted from 1. It scans all earlier text, so use it only for errors.
    pub(crate) fn line_number(&self) -> usize {
        self.body.bytes().take(self.body.len() - self.rest.len()).filter(|byte| *byte == b'\n').count() + 1
    }

    /// Builds the error that `what` was expected here, and quotes what was found instead.
    #[cold]
    pub(crate) fn expected(mut self, what: &str) -> Error {
        let found = match self.peek() {
            None => "the end of the answer".to_string(),
            Some(b'\n') => "the end of the line".to_string(),
            Some(_) => excerpt(self.line()),
        };
        Error::Parse(format!("line {}: expected {what}, but found {found}", self.line_number()))
    }

    /// Consumes bytes while `is_taken` accepts them. It must treat all non-ASCII bytes alike, or the text could be split within a
    /// character.
    #[inline]
    fn take_while(&mut self, is_taken: impl Fn(u8) -> bool) -> &'a str {
        self.take(self.rest.bytes().position(|byte| !is_taken(byte)).unwrap_or(self.rest.len()))
    }

    #[inline]
    fn take(&mut self, length: usize) -> &'a str {
        let taken;
        (taken, self.rest) = self.rest.split_at(length);
        taken
    }
}

/// Replaces `\\`, `\n` and, if asked, `\"`. Any other backslash stays.
pub(crate) fn unescape(mut text: &str, has_quotes: bool) -> String {
    let mut out = String::with_capacity(text.len());
    while let Some((plain, escaped)) = text.split_once('\\') {
        let (meant, length) = match escaped.as_bytes().first() {
            Some(b'\\') => ('\\', 1),
            Some(b'n') => ('\n', 1),
            Some(b'"') if has_quotes => ('"', 1),
            _ => ('\\', 0),
        };
        out.push_str(plain);
        out.push(meant);
        text = &escaped[length..];
    }
    out + text
}
