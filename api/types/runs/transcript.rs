//! Converts the output of a task to readable text.

use crate::{Output, Stream};

/// Converts consecutive [`Output`]s of a task to text. Remarks of the control plane and notes about missing output get
/// lines of their own.
#[derive(Debug)]
pub struct Transcript {
    next: u64,
    only: Option<Stream>,
    /// Whether the text so far ends without a newline.
    mid_line: bool,
    has_gaps: bool,
}

impl Transcript {
    /// Starts at sequence number `from`. If `only` is given, the text has only that stream; still pass outputs that
    /// contain the chunks of all streams, because gaps are found by their sequence numbers.
    pub fn new(from: u64, only: Option<Stream>) -> Transcript {
        Transcript { next: from, only, mid_line: false, has_gaps: false }
    }

    /// The sequence number at which the next output must start.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Whether output is missing from the text so far.
    pub fn has_gaps(&self) -> bool {
        self.has_gaps
    }

    /// Converts the next output.
    pub fn push(&mut self, output: &Output) -> Vec<u8> {
        let mut text = Vec::new();
        let cut = format!("{} bytes are cut here", output.bytes.cut);
        for chunk in &output.chunks {
            if chunk.seq > self.next {
                self.gap(&mut text, &cut);
            }
            self.next = chunk.seq + 1;
            match chunk.stream {
                stream if self.only.is_some_and(|only| only != stream) => {}
                Stream::Note => self.remark(&mut text, &String::from_utf8_lossy(&chunk.bytes())),
                // Skip these streams, because the other streams have the same content in readable form.
                Stream::Results | Stream::Recording if self.only.is_none() => {}
                _ => self.add(&mut text, &chunk.bytes()),
            }
        }
        if output.next > self.next {
            self.gap(&mut text, &cut);
            self.next = output.next;
        }
        if output.complete && output.bytes.missed > 0 {
            let missed = output.bytes.missed;
            self.gap(
                &mut text,
                &format!("{missed} bytes came faster than they could be kept and are missing"),
            );
        }
        text
    }

    fn gap(&mut self, text: &mut Vec<u8>, remark: &str) {
        self.has_gaps = true;
        self.remark(text, remark);
    }

    fn add(&mut self, text: &mut Vec<u8>, bytes: &[u8]) {
        text.extend_from_slice(bytes);
        if let Some(last) = bytes.last() {
            self.mid_line = *last != b'\n';
        }
    }

    /// Adds a remark of the control plane on its own line.
    fn remark(&mut self, text: &mut Vec<u8>, remark: &str) {
        if self.mid_line {
            self.add(text, b"\n");
        }
        self.add(text, format!("[rscaler: {remark}]\n").as_bytes());
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::{OutputChunk, TaskOutput, TaskState};

    fn output(chunks: &[(u64, Stream, &str)], next: u64) -> Output {
        let chunk = |(seq, stream, text): &(u64, Stream, &str)| OutputChunk {
            seq: *seq,
            attempt: 1,
            stream: *stream,
            text: Some((*text).to_string()),
            base64: None,
        };
        Output {
            task: 1,
            state: TaskState::Running,
            chunks: chunks.iter().map(chunk).collect(),
            next,
            complete: false,
            bytes: TaskOutput { kept: 9, cut: 7, missed: 0 },
        }
    }

    #[test]
    fn pieces_become_one_text_wherever_they_were_cut() {
        use Stream::{Note, Stderr, Stdout};
        let mut all = Transcript::new(0, None);
        let mut text = all.push(&output(&[(0, Stdout, "a"), (1, Note, "lost"), (2, Stdout, "b\n")], 3));
        assert!(!all.has_gaps());
        text.extend(all.push(&output(&[(5, Stderr, "c")], 8)));
        let expected =
            "a\n[rscaler: lost]\nb\n[rscaler: 7 bytes are cut here]\nc\n[rscaler: 7 bytes are cut here]\n";
        assert_eq!((String::from_utf8(text).unwrap().as_str(), all.next()), (expected, 8));
        assert!(all.has_gaps());
        let mut errors = Transcript::new(0, Some(Stderr));
        let text = errors.push(&output(&[(0, Stdout, "a"), (1, Note, "lost"), (2, Stderr, "b\n")], 3));
        assert_eq!(text, b"b\n");
    }
}
