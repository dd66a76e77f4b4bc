//! The format of recordings: asciicast v2, which `asciinema play` and many web pages can show. It is a line of JSON with the size
//! of the terminal, and then one for each event: `[1.5, "o", "text"]` for output, `[2.0, "r", "100x30"]` for a new size.

use std::time::Duration;

use serde_json::json;

use rscaler_gateway::Size;

/// The fields of a recording's first line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    /// The size of the terminal at the beginning.
    pub size: Size,
    /// When the recording began, in seconds since 1970.
    pub started: i64,
    /// The command, if it is not the login shell.
    pub command: Option<String>,
    /// A title for people.
    pub title: Option<String>,
}

/// Turns what a terminal does into lines, each with its line break. Times count from the beginning of the recording.
#[derive(Default)]
pub(crate) struct Recorder {
    /// The beginning of a character whose rest has not arrived yet: at most 3 bytes.
    cut: Vec<u8>,
}

impl Recorder {
    /// Begins a recording with its first line.
    pub(crate) fn begin(header: &Header) -> (Recorder, String) {
        let Header { size, started, command, title } = header;
        let mut line = json!({
            "version": 2, "width": size.columns, "height": size.rows, "timestamp": started, "env": {"TERM": "xterm-256color"},
        });
        for (name, text) in [("command", command), ("title", title)] {
            if let Some(text) = text {
                line[name] = json!(text);
            }
        }
        (Recorder::default(), format!("{line}\n"))
    }

    /// Returns the line that records this output, or `None` if the output has no complete character. Bytes that are not UTF-8 are
    /// replaced.
    pub(crate) fn output(&mut self, at: Duration, bytes: &[u8]) -> Option<String> {
        self.cut.extend_from_slice(bytes);
        let whole = self.cut.len() - cut_bytes(&self.cut);
        let text = String::from_utf8_lossy(&self.cut[..whole]).into_owned();
        self.cut.drain(..whole);
        (!text.is_empty()).then(|| event(at, "o", &text))
    }

    /// A line for a new size of the terminal.
    pub(crate) fn resize(&mut self, at: Duration, size: Size) -> String {
        event(at, "r", &format!("{}x{}", size.columns, size.rows))
    }

    /// The last line, if the output ended in the middle of a character.
    pub(crate) fn end(self, at: Duration) -> Option<String> {
        (!self.cut.is_empty()).then(|| event(at, "o", &String::from_utf8_lossy(&self.cut)))
    }
}

fn event(at: Duration, kind: &str, text: &str) -> String {
    // Players need no more than microseconds.
    let seconds = at.as_micros() as f64 / 1e6;
    format!("{}\n", json!([seconds, kind, text]))
}

/// Returns how many bytes at the end form an incomplete character.
fn cut_bytes(bytes: &[u8]) -> usize {
    match bytes.utf8_chunks().last() {
        // Only the bytes of an incomplete character could be continued.
        Some(last) if std::str::from_utf8(last.invalid()).is_err_and(|error| error.error_len().is_none()) => {
            last.invalid().len()
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const AT: Duration = Duration::from_millis(1500);

    #[test]
    fn a_recording_is_a_header_and_a_line_for_each_event() {
        let size = Size { columns: 80, rows: 24 };
        let header = Header { size, started: 1_700_000_000, command: Some("top".into()), title: None };
        let (mut recorder, first) = Recorder::begin(&header);
        let first: serde_json::Value = serde_json::from_str(first.strip_suffix('\n').unwrap()).unwrap();
        let expected = json!({
            "version": 2, "width": 80, "height": 24, "timestamp": 1_700_000_000, "command": "top", "env": {"TERM": "xterm-256color"},
        });
        assert_eq!(first, expected);
        let red = recorder.output(AT, b"\x1b[31m\"red\"\r\n");
        assert_eq!(red.unwrap(), "[1.5,\"o\",\"\\u001b[31m\\\"red\\\"\\r\\n\"]\n");
        let wide = recorder.resize(Duration::from_secs(2), Size { columns: 100, rows: 30 });
        assert_eq!(wide, "[2.0,\"r\",\"100x30\"]\n");
        assert_eq!(recorder.end(AT), None);
    }

    #[test]
    fn a_character_that_is_cut_is_completed_by_the_next_piece() {
        let text = "aé€😀z";
        for at in 0..=text.len() {
            let mut recorder = Recorder::default();
            let (first, second) = text.as_bytes().split_at(at);
            let lines = [recorder.output(AT, first), recorder.output(AT, second)];
            let printed = lines.iter().flatten().map(|line| {
                let event: serde_json::Value = serde_json::from_str(line).unwrap();
                event[2].as_str().unwrap().to_owned()
            });
            assert_eq!(printed.collect::<String>(), text, "cut at {at}");
            assert_eq!(recorder.end(AT), None);
        }
    }

    #[test]
    fn bytes_that_are_no_text_are_replaced() {
        let mut recorder = Recorder::default();
        assert_eq!(recorder.output(AT, b"a\xffb\xe2\x82").unwrap(), "[1.5,\"o\",\"a\u{fffd}b\"]\n");
        assert_eq!(recorder.output(AT, b"c\xf0").unwrap(), "[1.5,\"o\",\"\u{fffd}c\"]\n");
        assert_eq!(recorder.end(AT).unwrap(), "[1.5,\"o\",\"\u{fffd}\"]\n");
    }
}
