//! Writes the output of a task to the streams of this process.

use std::io::{IsTerminal, Write};
use std::sync::Once;

use clap::Args;
use rscaler_types::{Output, Stream, TaskOutput, Transcript};
use rustix::fs::{FileType, fstat};

use crate::failure::Done;
use crate::output::{self, printable_with_colours};

const ESCAPE: u8 = 0x1b;
/// The longest unfinished colour code that is held back.
const UNFINISHED_BYTES_MAX: usize = 64;

// The option of all commands that print the output of tasks.
#[derive(Args, Clone, Copy, Default, Debug)]
pub struct Streams {
    /// Write the standard error of hosts to standard error, instead of mixing it into standard output
    #[arg(long)]
    separate_stderr: bool,
}

/// Without a prefix, a file or a pipe gets the bytes as they are. With several hosts, whole lines are written, each with its host as a
/// prefix. On a terminal, control characters are escaped in both cases.
pub(super) struct Printer<'a> {
    task: u64,
    bytes: TaskOutput,
    prefix: Option<&'a str>,
    /// Only so many lines at the end of each piece of output are written.
    tail: Option<usize>,
    out: Channel,
    /// Only with `--separate-stderr`. It also gets the remarks of the control plane.
    err: Option<Channel>,
}

/// The text for one stream of this process.
struct Channel {
    to: Stream,
    transcript: Transcript,
    /// The beginning of a line, a character or a colour code whose end has not arrived yet.
    pending: Vec<u8>,
    /// Whether output without a prefix may have changed the terminal's colours.
    has_colours: bool,
}

impl<'a> Printer<'a> {
    pub(super) fn new(task: u64, prefix: Option<&'a str>, tail: Option<usize>, streams: Streams) -> Self {
        Printer {
            task,
            bytes: TaskOutput::default(),
            prefix,
            tail,
            out: Channel::new(Stream::Stdout, streams.separate_stderr.then_some(Stream::Stdout)),
            err: streams.separate_stderr.then(|| Channel::new(Stream::Stderr, None)),
        }
    }

    /// The sequence number at which the next output must start.
    pub(super) fn next(&self) -> u64 {
        self.out.transcript.next()
    }

    pub(super) fn print(&mut self, output: &Output) -> Done {
        self.bytes = output.bytes;
        match &mut self.err {
            Some(err) => err.print(&without_stdout(output), self.prefix, self.tail)?,
            None if output.chunks.iter().any(|chunk| chunk.stream == Stream::Stderr) => {
                warn_of_mix(self.prefix)
            }
            None => {}
        }
        self.out.print(output, self.prefix, self.tail)
    }

    pub(super) fn finish(mut self) -> Done {
        for channel in std::iter::once(&mut self.out).chain(&mut self.err) {
            channel.finish(self.prefix)?;
        }
        if self.out.transcript.has_gaps() {
            warn_of_gaps(
                &self.prefix.map_or_else(|| format!("task {}", self.task), str::to_string),
                self.bytes,
            );
        }
        Ok(())
    }
}

impl Channel {
    fn new(to: Stream, only: Option<Stream>) -> Channel {
        Channel { to, transcript: Transcript::new(0, only), pending: Vec::new(), has_colours: false }
    }

    fn print(&mut self, output: &Output, prefix: Option<&str>, tail: Option<usize>) -> Done {
        let text = self.transcript.push(output);
        let text = tail.map_or(&text[..], |count| last_lines(&text, count));
        if prefix.is_none() && !self.is_terminal() {
            return self.write(text);
        }
        self.pending.extend_from_slice(text);
        let Some(prefix) = prefix else {
            self.has_colours |= text.contains(&ESCAPE);
            let rest = self.pending.split_off(complete_length(&self.pending));
            let complete = std::mem::replace(&mut self.pending, rest);
            return self.write(&complete);
        };
        let Some(end) = self.pending.iter().rposition(|byte| *byte == b'\n') else { return Ok(()) };
        let rest = self.pending.split_off(end + 1);
        let lines = std::mem::replace(&mut self.pending, rest);
        self.write_lines(prefix, &lines)
    }

    fn finish(&mut self, prefix: Option<&str>) -> Done {
        match prefix {
            Some(_) if self.pending.is_empty() => Ok(()),
            Some(prefix) => {
                self.pending.push(b'\n');
                self.write_lines(prefix, &self.pending)
            }
            None => {
                self.write(&self.pending)?;
                if self.has_colours { self.write(b"\x1b[0m") } else { Ok(()) }
            }
        }
    }

    fn is_terminal(&self) -> bool {
        if self.to == Stream::Stdout {
            std::io::stdout().is_terminal()
        } else {
            std::io::stderr().is_terminal()
        }
    }

    fn write_lines(&self, prefix: &str, lines: &[u8]) -> Done {
        if self.is_terminal() {
            return self.write(for_terminal(prefix, lines).as_bytes());
        }
        let mut out = Vec::new();
        for line in lines.split_inclusive(|byte| *byte == b'\n') {
            out.extend_from_slice(format!("{prefix} | ").as_bytes());
            out.extend_from_slice(line);
        }
        self.write(&out)
    }

    fn write(&self, bytes: &[u8]) -> Done {
        if self.to == Stream::Stdout {
            return output::bytes(bytes);
        }
        // Ignore errors, so that standard output continues even if standard error is closed.
        let _ = if self.is_terminal() {
            std::io::stderr().write_all(output::for_terminal(bytes).as_bytes())
        } else {
            std::io::stderr().write_all(bytes)
        };
        Ok(())
    }
}

/// The length of `bytes` without an unfinished character or colour code at the end. Either would be escaped if it were written now.
fn complete_length(bytes: &[u8]) -> usize {
    let tail = bytes.len().saturating_sub(UNFINISHED_BYTES_MAX);
    let is_unfinished = |start: &usize| match &bytes[*start..] {
        [ESCAPE] => true,
        [ESCAPE, b'[', code @ ..] => code.iter().all(|byte| b"0123456789;:".contains(byte)),
        rest => {
            str::from_utf8(rest).is_err_and(|error| error.valid_up_to() == 0 && error.error_len().is_none())
        }
    };
    (tail..bytes.len()).find(is_unfinished).unwrap_or(bytes.len())
}

/// Returns the output with the chunks of standard output emptied. They are not removed, because a transcript treats a missing chunk as a
/// gap.
fn without_stdout(output: &Output) -> Output {
    let mut output = output.clone();
    for chunk in output.chunks.iter_mut().filter(|chunk| chunk.stream == Stream::Stdout) {
        chunk.text = None;
        chunk.base64 = None;
    }
    output
}

/// Warns once if a host's standard error is mixed into a file. It also warns for a pipe if the output has no prefixes, as with `| gzip`.
fn warn_of_mix(prefix: Option<&str>) {
    static WARNING: Once = Once::new();
    let (Ok(out), Ok(err)) = (fstat(std::io::stdout()), fstat(std::io::stderr())) else { return };
    let is_data = match FileType::from_raw_mode(out.st_mode) {
        FileType::RegularFile => true,
        FileType::Fifo => prefix.is_none(),
        _ => false,
    };
    // Don't warn if both streams go to the same place, as with `2>&1`, because the user wants them mixed.
    let is_wanted = out.st_dev == err.st_dev && out.st_ino == err.st_ino;
    if is_data && !is_wanted {
        WARNING.call_once(|| {
            eprintln!(
                "warning: a host's standard error is mixed into standard output: add --separate-stderr to keep it apart"
            );
        });
    }
}

/// Warns on standard error if a part of a task's output is missing.
pub(super) fn warn_of_gaps(who: &str, bytes: TaskOutput) {
    if bytes.cut > 0 {
        eprintln!(
            "{who}: the output is not complete: {} bytes were cut from its middle, because only 4 MiB of a task are kept",
            bytes.cut
        );
    }
    if bytes.missed > 0 {
        eprintln!(
            "{who}: the output is not complete: {} bytes came faster than they could be kept",
            bytes.missed
        );
    }
}

fn last_lines(text: &[u8], count: usize) -> &[u8] {
    let bytes: usize = text.split_inclusive(|byte| *byte == b'\n').rev().take(count).map(<[u8]>::len).sum();
    &text[text.len() - bytes..]
}

/// Adds the prefix to each line, and escapes control characters, except those that set colours. Colours are reset at the end of each line.
fn for_terminal(prefix: &str, lines: &[u8]) -> String {
    let mut shown = String::new();
    for line in String::from_utf8_lossy(lines).lines() {
        // After a carriage return, the terminal would overwrite the prefix. So the text after it, such as a progress
        // bar, gets its own line.
        for part in line.trim_matches('\r').split('\r') {
            let end = if part.contains('\x1b') { "\x1b[0m" } else { "" };
            shown += &format!("{prefix} | {}{end}\n", printable_with_colours(part));
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_error_gets_the_remarks_and_no_gap_for_standard_output() {
        let chunk =
            |seq, stream, text| serde_json::json!({"seq": seq, "attempt": 1, "stream": stream, "text": text});
        let output = serde_json::json!({
            "task": 1, "state": "running", "next": 3, "complete": false, "bytes": {"kept": 9, "cut": 0, "missed": 0},
            "chunks": [chunk(0, "stdout", "data"), chunk(1, "stderr", "oops\n"), chunk(2, "note", "again")],
        });
        let output: Output = serde_json::from_value(output).expect("it has all fields");
        assert_eq!(Transcript::new(0, None).push(&without_stdout(&output)), b"oops\n[rscaler: again]\n");
    }

    #[test]
    fn the_last_line_counts_with_and_without_its_end() {
        for (text, count, tail) in
            [("a\nb\nc\n", 2, "b\nc\n"), ("a\nb", 1, "b"), ("a\n", 5, "a\n"), ("a\n", 0, "")]
        {
            assert_eq!(last_lines(text.as_bytes(), count), tail.as_bytes());
        }
    }

    #[test]
    fn output_without_a_prefix_stays_text_wherever_it_is_cut() {
        let printed = "\x1b]0;title\x07\x1b[2J\u{9b}1A\x1b[1;31maño 🚀\r\n10%\r".as_bytes();
        let shown = "\\u{1b}]0;title\\u{7}\\u{1b}[2J\\u{9b}1A\x1b[1;31maño 🚀\r\n10%\r";
        for cut in 0..=printed.len() {
            let (first, second) = printed.split_at(complete_length(&printed[..cut]));
            assert_eq!(output::for_terminal(first) + &output::for_terminal(second), shown, "{cut}");
        }
        assert_eq!(complete_length(b"Go on? "), 7, "a prompt is not held back");
    }

    #[test]
    fn a_node_cannot_forge_another_nodes_line_on_a_terminal() {
        for (host_output, shown) in [
            ("fine\r\n\nok\n", "web01 | fine\nweb01 | \nweb01 | ok\n"),
            ("\r10%\r20%\n", "web01 | 10%\nweb01 | 20%\n"),
            ("x\rweb02 | down\n", "web01 | x\nweb01 | web02 | down\n"),
            ("\x1b[A\x1b[31mred\n", "web01 | \\u{1b}[A\x1b[31mred\x1b[0m\n"),
        ] {
            assert_eq!(for_terminal("web01", host_output.as_bytes()), shown);
        }
        assert_eq!(for_terminal("web01", b"\x9b2A\n"), "web01 | \u{fffd}2A\n");
    }
}
