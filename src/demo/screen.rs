//! The output of the demo: a log and, on a terminal, a status line below it.

use std::io::{self, IsTerminal, Write};

use jiff::tz::TimeZone;

/// The subject of a log line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Tag {
    Demo,
    Peer,
    /// A simulated host.
    Node,
    Samples,
    Trigger,
    /// A trigger that fires.
    Firing,
    /// A run that succeeded or still runs.
    Run,
    Problem,
}

impl Tag {
    fn word(self) -> &'static str {
        match self {
            Tag::Demo => "demo",
            Tag::Peer => "peer",
            Tag::Node => "host",
            Tag::Samples => "samples",
            Tag::Trigger | Tag::Firing => "alert",
            Tag::Run => "run",
            Tag::Problem => "trouble",
        }
    }

    /// The colour, as a parameter of an ANSI escape sequence.
    fn colour(self) -> &'static str {
        match self {
            Tag::Demo | Tag::Samples => "2",
            Tag::Peer => "36",
            Tag::Node => "34",
            Tag::Trigger => "33",
            Tag::Firing => "1;33",
            Tag::Run => "32",
            Tag::Problem => "1;31",
        }
    }
}

/// A line of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Line {
    pub(super) at: jiff::Timestamp,
    /// What it is about.
    pub(super) tag: Tag,
    /// What happened, on one line.
    pub(super) text: String,
}

impl Line {
    /// A line for something that has just happened.
    pub(super) fn now(tag: Tag, text: impl Into<String>) -> Line {
        Line { at: jiff::Timestamp::now(), tag, text: text.into() }
    }

    /// Formats the line, without a newline.
    fn render(&self, zone: &TimeZone, colours: bool) -> String {
        let time = self.at.to_zoned(zone.clone()).strftime("%H:%M:%S");
        let word = self.tag.word();
        let text = plain(&self.text);
        if colours {
            format!("\x1b[2m{time}\x1b[0m  \x1b[{}m{word:<8}\x1b[0m {text}", self.tag.colour())
        } else {
            format!("{time}  {word:<8} {text}")
        }
    }
}

/// Writes to standard output.
pub(super) struct Screen {
    out: io::Stdout,
    zone: TimeZone,
    terminal: bool,
    colours: bool,
    /// Whether the status line is visible.
    has_status: bool,
    /// The time of the last log line.
    newest: jiff::Timestamp,
}

impl Screen {
    /// Creates a screen. Finds out whether standard output is a terminal and supports colours.
    pub(super) fn new() -> Screen {
        let out = io::stdout();
        let terminal = out.is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
        let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let zone = TimeZone::system();
        let colours = terminal && !no_color;
        Screen { out, zone, terminal, colours, has_status: false, newest: jiff::Timestamp::MIN }
    }

    /// Whether there is a status line.
    pub(super) fn moves(&self) -> bool {
        self.terminal
    }

    /// Prints text unchanged.
    ///
    /// # Errors
    /// If standard output is closed.
    pub(super) fn print(&mut self, text: &str) -> io::Result<()> {
        self.clear_status()?;
        self.out.write_all(text.as_bytes())?;
        self.out.flush()
    }

    /// Prints a line of the log.
    ///
    /// # Errors
    /// If standard output is closed.
    pub(super) fn line(&mut self, line: &Line) -> io::Result<()> {
        // Times in the log never go back, because that would be confusing. If an event is reported late, it gets the time of
        // the previous line.
        self.newest = self.newest.max(line.at);
        let text = Line { at: self.newest, ..line.clone() }.render(&self.zone, self.colours);
        self.print(&format!("{text}\n"))
    }

    /// Updates the status line, if there is one.
    ///
    /// # Errors
    /// If standard output is closed.
    pub(super) fn status(&mut self, text: &str) -> io::Result<()> {
        if !self.terminal {
            return Ok(());
        }
        // A line that is too long would wrap, and could not be removed.
        let width = rustix::termios::tcgetwinsize(&self.out).map_or(80, |size| usize::from(size.ws_col));
        let text: String = plain(text).chars().take(width.saturating_sub(1)).collect();
        self.clear_status()?;
        if self.colours {
            write!(self.out, "\x1b[2m{text}\x1b[0m")?;
        } else {
            write!(self.out, "{text}")?;
        }
        self.has_status = true;
        self.out.flush()
    }

    /// Removes the status line.
    ///
    /// # Errors
    /// If standard output is closed.
    pub(super) fn clear_status(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.has_status) {
            write!(self.out, "\r\x1b[2K")?;
        }
        Ok(())
    }
}

/// Replaces control characters with spaces, so that the text can't affect the terminal.
pub(super) fn plain(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn line(tag: Tag, text: &str) -> Line {
        Line { at: "2026-02-03T04:05:06.789Z".parse().unwrap(), tag, text: text.into() }
    }

    #[test]
    fn a_line_says_when_and_what() {
        let shown = line(Tag::Firing, "web-busy fired").render(&TimeZone::UTC, false);
        assert_eq!(shown, "04:05:06  alert    web-busy fired");
        let zone = TimeZone::fixed(jiff::tz::offset(2));
        assert_eq!(line(Tag::Run, "x").render(&zone, false), "06:05:06  run      x");
    }

    #[test]
    fn colours_are_there_only_when_asked_for() {
        assert!(!line(Tag::Peer, "p1").render(&TimeZone::UTC, false).contains('\x1b'));
        assert!(line(Tag::Peer, "p1").render(&TimeZone::UTC, true).contains("\x1b[36mpeer"));
    }

    #[test]
    fn what_a_host_printed_can_not_move_the_cursor() {
        let shown = line(Tag::Run, "done\x1b[2J\r\nand\u{9b}more").render(&TimeZone::UTC, false);
        assert_eq!(shown, "04:05:06  run      done [2J  and more");
    }
}
