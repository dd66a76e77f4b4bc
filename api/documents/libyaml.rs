//! The events of a YAML text, from libyaml.
//!
//! `serde_norway` uses the same parser, but hides its events: it reads a whole document before it looks at the depth, and
//! forgets how a number was written. Parsers in safe Rust refuse texts that libyaml takes, such as a `]` at the start of a line.
#![allow(unsafe_code, reason = "libyaml has only the interface that it had in C")]

use std::ffi::CStr;
use std::mem::MaybeUninit;

use unsafe_libyaml_norway as unsafe_sys;

use super::Error;
use super::tree::{Event, Position, Style, Token};

/// Limits the total length of `%TAG` directives, because libyaml compares each one with all others and copies it for each use.
const TAG_DIRECTIVE_BYTES_MAX: usize = 1024;
const LINE_BREAKS: [char; 5] = ['\n', '\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// Iterates over the parser events of any YAML text, for callers that read something other than configuration documents. It enforces no
/// limits, so the caller must enforce its own.
pub struct Events<'t> {
    /// This pointer comes from [`Box::into_raw`], because the parser points to itself and must not move. The parser also points into
    /// `text`.
    parser: *mut unsafe_sys::yaml_parser_t,
    text: &'t str,
    has_ended: bool,
}

impl<'t> Events<'t> {
    /// Begins to parse a text.
    ///
    /// # Errors
    /// It has too many `%TAG` directives.
    pub fn new(text: &'t str) -> Result<Events<'t>, Error> {
        let directives = text.split(LINE_BREAKS).filter(|line| line.starts_with("%TAG"));
        if text.contains("%TAG") && directives.map(str::len).sum::<usize>() > TAG_DIRECTIVE_BYTES_MAX {
            return Err(Error::Refused("there are too many `%TAG` directives: documents need none".into()));
        }
        let parser =
            Box::into_raw(Box::<unsafe_sys::yaml_parser_t>::new_uninit()).cast::<unsafe_sys::yaml_parser_t>();
        // SAFETY: `parser` points to memory of its type, which the first call initializes. `text` outlives the parser.
        unsafe {
            assert!(unsafe_sys::yaml_parser_initialize(parser).ok, "libyaml aborts if it gets no memory");
            unsafe_sys::yaml_parser_set_encoding(parser, unsafe_sys::YAML_UTF8_ENCODING);
            unsafe_sys::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        }
        Ok(Events { parser, text, has_ended: false })
    }

    /// Why the parser has failed.
    fn error(&self) -> Error {
        // SAFETY: the parser is initialized, and its two messages are null or constant C strings.
        let (parser, problem, context) = unsafe {
            let parser = &*self.parser;
            (parser, c_string(parser.problem.cast()), c_string(parser.context.cast()))
        };
        let mut why = problem.unwrap_or_default();
        if parser.error == unsafe_sys::YAML_READER_ERROR {
            let before = self.text.bytes().take(parser.problem_offset as usize);
            let line = before.filter(|byte| *byte == b'\n').count() + 1;
            return Error::Syntax("YAML", format!("{why} at line {line}"));
        }
        why += &format!(" at {}", position(parser.problem_mark));
        if let Some(context) = context {
            why += &format!(", {context}");
            if parser.context_mark.index != parser.problem_mark.index {
                why += &format!(" at {}", position(parser.context_mark));
            }
            match (self.byte_at(parser.context_mark), self.byte_at(parser.problem_mark)) {
                (_, Some(b'\t')) => why += ": indent with spaces, not tabs",
                (Some(sign @ (b'*' | b'&' | b'!' | b'>' | b'%' | b'`')), _) => {
                    why += &format!(": put text that begins with {} in quotes", char::from(sign));
                }
                _ => {}
            }
        }
        Error::Syntax("YAML", why)
    }

    fn byte_at(&self, mark: unsafe_sys::yaml_mark_t) -> Option<u8> {
        self.text.as_bytes().get(mark.index as usize).copied()
    }
}

impl Iterator for Events<'_> {
    type Item = Result<Event, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.has_ended {
            let mut raw = MaybeUninit::<unsafe_sys::yaml_event_t>::uninit();
            // SAFETY: the parser is initialized, and has neither failed nor ended.
            if !unsafe { unsafe_sys::yaml_parser_parse(self.parser, raw.as_mut_ptr()) }.ok {
                self.has_ended = true;
                return Some(Err(self.error()));
            }
            // SAFETY: the parser has filled in the event. It is deleted once, after its texts were copied.
            let event = unsafe {
                let raw = raw.assume_init_mut();
                self.has_ended = raw.type_ == unsafe_sys::YAML_STREAM_END_EVENT;
                let event = copy(raw);
                unsafe_sys::yaml_event_delete(raw);
                event
            };
            if event.is_some() {
                return event.map(Ok);
            }
        }
        None
    }
}

impl Drop for Events<'_> {
    fn drop(&mut self) {
        // SAFETY: the parser is initialized, is from a box, and is not used after this.
        unsafe {
            unsafe_sys::yaml_parser_delete(self.parser);
            drop(Box::from_raw(self.parser.cast::<MaybeUninit<unsafe_sys::yaml_parser_t>>()));
        }
    }
}

/// Copies an event out of libyaml. Returns `None` for the start and the end of the stream and of a document.
///
/// # Safety
/// The event is as the parser has returned it.
unsafe fn copy(raw: &unsafe_sys::yaml_event_t) -> Option<Event> {
    // SAFETY: the type of the event says which field of the union is set. Its anchor and tag are null or C strings, and the
    // value of a scalar is never null, and has the given length.
    let (token, anchor, tag) = unsafe {
        match raw.type_ {
            unsafe_sys::YAML_ALIAS_EVENT => (Token::Alias(c_string(raw.data.alias.anchor)?), None, None),
            unsafe_sys::YAML_SCALAR_EVENT => {
                let scalar = raw.data.scalar;
                let value = std::slice::from_raw_parts(scalar.value, scalar.length as usize);
                let style = match scalar.style {
                    unsafe_sys::YAML_PLAIN_SCALAR_STYLE => Style::Plain,
                    unsafe_sys::YAML_DOUBLE_QUOTED_SCALAR_STYLE => Style::DoubleQuoted,
                    _ => Style::Other,
                };
                let token = Token::Scalar(String::from_utf8_lossy(value).into_owned(), style);
                (token, c_string(scalar.anchor), c_string(scalar.tag))
            }
            unsafe_sys::YAML_SEQUENCE_START_EVENT => {
                let list = raw.data.sequence_start;
                (Token::ListStart, c_string(list.anchor), c_string(list.tag))
            }
            unsafe_sys::YAML_MAPPING_START_EVENT => {
                let map = raw.data.mapping_start;
                (Token::MapStart, c_string(map.anchor), c_string(map.tag))
            }
            unsafe_sys::YAML_SEQUENCE_END_EVENT | unsafe_sys::YAML_MAPPING_END_EVENT => {
                (Token::End, None, None)
            }
            _ => return None,
        }
    };
    let bytes = raw.start_mark.index as usize..raw.end_mark.index as usize;
    Some(Event { token, at: position(raw.start_mark), bytes, anchor, tag })
}

/// # Safety
/// `text` is null, or points to bytes that end with a zero.
unsafe fn c_string(text: *const u8) -> Option<String> {
    // SAFETY: as the caller promises.
    (!text.is_null()).then(|| unsafe { CStr::from_ptr(text.cast()) }.to_string_lossy().into_owned())
}

fn position(mark: unsafe_sys::yaml_mark_t) -> Position {
    Position { line: mark.line as usize + 1, column: mark.column as usize + 1 }
}
