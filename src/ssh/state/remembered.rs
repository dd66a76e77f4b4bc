//! Lets a kept shell remember the pieces of its scripts, so that each piece crosses the network once.
//!
//! A counter sends nearly the same script at every reading, and packs share most of their code. So a script is cut into pieces,
//! and the shell keeps each in a variable. Where a piece ends depends only on the lines before that place, as in content-defined
//! chunking: a line that differs between readings changes only its own piece. Nothing is written to the host's disk.

use std::fmt::Write;
use std::hash::{BuildHasher, RandomState};

use super::super::quote;

/// The minimum size of a piece. A shorter text is not remembered, but sent each time.
const PIECE_BYTES_MIN: usize = 256;
/// A piece ends with the first line that makes it this long. A longer line than that is sent each time.
const PIECE_BYTES_MAX: usize = 4096;
/// A piece ends with a line whose length is a multiple of this.
const CUT_EVERY: usize = 16;
/// How many pieces a shell keeps. All packs together have fewer.
const PIECES_MAX: usize = 256;

/// The pieces that one shell remembers. The piece at index N is in the shell's variable `_kN`.
#[derive(Default)]
pub(crate) struct Remembered {
    pieces: Vec<Piece>,
    /// The hasher has a random key, so nobody can write two pieces that have the same hash.
    hasher: RandomState,
    scripts: u64,
}

struct Piece {
    hash: u64,
    /// The number of the last script that contained this piece.
    last_use: u64,
}

impl Remembered {
    /// Returns shell code that assigns the text to the variable `name`. The shell must run this code, or be closed. Lines that contain any
    /// of the first `secret_bytes` are not remembered.
    pub(crate) fn assign(&mut self, name: &str, text: &str, secret_bytes: usize) -> String {
        self.scripts += 1;
        let (secret, mut rest) = text.split_at(whole_lines(text, secret_bytes));
        let mut code = String::new();
        let mut value = if secret.is_empty() { String::new() } else { quote::word(secret) };
        while !rest.is_empty() {
            let piece;
            (piece, rest) = rest.split_at(piece_bytes(rest));
            match self.remember(piece, &mut code) {
                Some(index) => value += &format!("$_k{index}"),
                None => value += &quote::word(piece),
            }
        }
        let _ = writeln!(code, "{name}={value}");
        code
    }

    /// The index of a piece. If it is new, `code` gets its assignment. `None` if it is not kept.
    fn remember(&mut self, piece: &str, code: &mut String) -> Option<usize> {
        if !(PIECE_BYTES_MIN..=2 * PIECE_BYTES_MAX).contains(&piece.len()) {
            return None;
        }
        let used = Piece { hash: self.hasher.hash_one(piece), last_use: self.scripts };
        if let Some(index) = self.pieces.iter().position(|known| known.hash == used.hash) {
            self.pieces[index] = used;
            return Some(index);
        }
        let index = if self.pieces.len() < PIECES_MAX {
            self.pieces.push(used);
            self.pieces.len() - 1
        } else {
            let index = self.least_recently_used()?;
            self.pieces[index] = used;
            index
        };
        let _ = writeln!(code, "_k{index}={}", quote::word(piece));
        Some(index)
    }

    /// The index of the least recently used piece. `None` if the current script needs all pieces.
    fn least_recently_used(&self) -> Option<usize> {
        let of_others = self.pieces.iter().enumerate().filter(|(_, piece)| piece.last_use < self.scripts);
        of_others.min_by_key(|(_, piece)| piece.last_use).map(|(index, _)| index)
    }
}

/// Returns the total length of the lines that contain any of the first `bytes` bytes.
fn whole_lines(text: &str, bytes: usize) -> usize {
    let Some(last) = bytes.checked_sub(1) else { return 0 };
    let line_end = text.as_bytes().get(last..).and_then(|rest| memchr::memchr(b'\n', rest));
    line_end.map_or(text.len(), |at| last + at + 1)
}

/// The length of the first piece of `text`. If the rest would be too short to be a piece, it is included.
fn piece_bytes(text: &str) -> usize {
    let mut bytes = 0;
    // This search is several times quicker than that of `str::split`.
    for newline in memchr::memchr_iter(b'\n', text.as_bytes()) {
        let line_bytes = newline + 1 - bytes;
        bytes += line_bytes;
        let is_cut = bytes >= PIECE_BYTES_MAX || bytes >= PIECE_BYTES_MIN && line_bytes % CUT_EVERY == 0;
        if is_cut && text.len() - bytes >= PIECE_BYTES_MIN {
            return bytes;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::{Seek, Write};
    use std::process::Command;

    use super::*;

    fn script(name: &str, lines: usize) -> String {
        (0..lines)
            .map(|line| format!("echo '{name}' \"$é\" {line} {}\n", "x".repeat(line * 7 % 61)))
            .collect()
    }

    /// What a shell prints that runs the code.
    fn printed_by(code: &str) -> String {
        let mut input = tempfile::tempfile().unwrap();
        input.write_all(code.as_bytes()).unwrap();
        input.rewind().unwrap();
        String::from_utf8(Command::new("sh").stdin(input).output().unwrap().stdout).unwrap()
    }

    #[test]
    fn a_shell_gets_each_script_whole_also_when_they_displace_each_other() {
        let long_line = format!("{}{}\n{}", script("a", 50), "y".repeat(20_000), script("b", 50));
        let scripts = [script("a", 300), script("large", 9000), long_line, "uptime".into(), String::new()];
        let mut remembered = Remembered::default();
        let mut code = String::new();
        for (script, secret_bytes) in scripts.iter().chain(&scripts).zip([0, 13, 700].into_iter().cycle()) {
            code += &remembered.assign("_s", script, secret_bytes);
            code += "printf %s \"$_s\"\n";
        }
        assert_eq!(remembered.pieces.len(), PIECES_MAX);
        assert!(printed_by(&code) == scripts.concat().repeat(2));
    }

    #[test]
    fn only_the_piece_of_a_changed_line_is_sent_again() {
        let reading = |position: u32| format!("{}log {position}\n{}", script("a", 200), script("b", 200));
        let mut remembered = Remembered::default();
        assert!(remembered.assign("_s", &reading(1), 0).len() > 20_000);
        assert!(remembered.assign("_s", &reading(1), 0).len() < 200);
        assert!(remembered.assign("_s", &reading(22_222), 0).len() < 3000);
    }

    #[test]
    fn no_variable_keeps_a_secret() {
        let secret = format!("password='{}'; ", "hunter2 é\n".repeat(100));
        let code = Remembered::default().assign("_s", &format!("{secret}{}", script("a", 200)), secret.len());
        let variables = printed_by(&format!("{code}_s=\nset"));
        assert!(variables.contains("_k0=") && !variables.contains("hunter2"), "{variables}");
    }
}
