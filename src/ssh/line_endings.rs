//! Converts the line endings of scripts that were saved on Windows or the classic Mac OS, so that they run as intended.

use std::borrow::Cow;

/// Returns the script with LF instead of CR LF if any of its lines ends that way. Lines that end with CR
/// alone get LF too.
///
/// Only line breaks outside of quotes count, and none within or after a here-document. Other CRs are data, as in `printf 'GET /
/// HTTP/1.0<CR><LF>'`.
pub(super) fn to_unix(script: &str) -> Cow<'_, str> {
    if !script.contains('\r') {
        return script.into();
    }
    if let Some(start) = first_cr_line(script) {
        let (unix, rest) = script.split_at(start);
        return (unix.to_string() + &rest.replace("\r\n", "\n").replace('\r', "\n")).into();
    }
    let Some(start) = first_windows_line(script) else { return script.into() };
    let (unix, windows) = script.split_at(start);
    // A final CR is removed too, because `$(cat FILE)` removes the last LF, but not the CR before it.
    (unix.to_string() + &windows.strip_suffix('\r').unwrap_or(windows).replace("\r\n", "\n")).into()
}

/// Where the first line begins that ends with a CR outside of quotes. Lines before it may have been added on another system.
fn first_windows_line(script: &str) -> Option<usize> {
    let mut scanner = Scanner::default();
    let mut start = 0;
    for (at, c) in script.char_indices() {
        if c == '\n' && scanner.quote.is_none() {
            if scanner.before == Some('\r') {
                return Some(start);
            }
            if scanner.has_here_document {
                return None;
            }
            start = at + 1;
        }
        scanner.advance(c);
    }
    (scanner.before == Some('\r')).then_some(start)
}

/// If the script ends with lines that are separated by CR alone, returns where they begin. A shell would read them as one line, and
/// perhaps as one comment.
fn first_cr_line(script: &str) -> Option<usize> {
    let text = script.trim_end_matches(['\r', '\n']);
    let start = text.rfind('\n').map_or(0, |at| at + 1);
    // Among lines with LF, a stray CR in a comment must not turn the rest of the comment into a command.
    if text[..start].contains('\r') || (start > 0 && !script.ends_with('\r')) {
        return None;
    }
    let mut scanner = Scanner::default();
    for (at, c) in text.char_indices() {
        if c == '\r' && scanner.quote.is_none() {
            // A CR counts as a line break only in a comment or right after a word. Elsewhere it may be an argument, as in `tr -d <CR>`
            // and `sed s/<CR>//`.
            let follows_word = scanner
                .before
                .is_some_and(|previous| previous.is_alphanumeric() || "'\")};".contains(previous));
            if at >= start && (scanner.is_comment || follows_word) {
                return Some(start);
            }
        }
        scanner.advance(c);
    }
    None
}

/// Tracks quotes, escapes, comments and here-documents while a script is read character by character.
#[derive(Default)]
struct Scanner {
    quote: Option<char>,
    before: Option<char>,
    is_escaped: bool,
    is_comment: bool,
    has_here_document: bool,
}

impl Scanner {
    fn advance(&mut self, c: char) {
        match (c, self.quote) {
            ('\n', None) => (self.is_escaped, self.is_comment) = (false, false),
            _ if self.is_comment => {}
            _ if self.is_escaped => self.is_escaped = false,
            ('\\', None | Some('"')) => self.is_escaped = true,
            ('#', None) if self.before.is_none_or(|previous| " \t\r\n;&|(".contains(previous)) => {
                self.is_comment = true
            }
            ('<', None) if self.before == Some('<') => self.has_here_document = true,
            ('\'' | '"', None) => self.quote = Some(c),
            (_, Some(open)) if c == open => self.quote = None,
            _ => {}
        }
        self.before = Some(c);
    }
}

#[cfg(test)]
mod tests {
    use super::to_unix;

    #[test]
    fn what_windows_adds_is_removed() {
        for (saved, meant) in [
            ("mkdir app\r\necho done\r\n", "mkdir app\necho done\n"),
            ("#!/bin/bash\r\necho 1\r", "#!/bin/bash\necho 1"),
            ("uptime\r", "uptime"),
            ("#!/bin/sh\n# it's new\nmkdir app\r\ncd app\r\n", "#!/bin/sh\n# it's new\nmkdir app\ncd app\n"),
            ("printf 'a\r\n'\ncat <<E\r\nb\r\nE\r\n", "printf 'a\r\n'\ncat <<E\nb\nE\n"),
            ("# it's new\r\nls \\\r\n -l\nls\r\n", "# it's new\nls \\\n -l\nls\n"),
            ("awk '\r\n{print $#}\r\n' \\\"\r\n", "awk '\n{print $#}\n' \\\"\n"),
        ] {
            assert_eq!(to_unix(saved), meant);
        }
    }

    #[test]
    fn lines_may_end_with_a_carriage_return_alone() {
        for (saved, meant) in [
            ("# tidy up\recho ran\r", "# tidy up\necho ran\n"),
            ("\r# it's new\rls", "\n# it's new\nls"),
            ("#!/bin/sh\rcat <<E\ra\rE\r\n", "#!/bin/sh\ncat <<E\na\nE\n"),
            ("#!/bin/sh\n# new\rls\r", "#!/bin/sh\n# new\nls\n"),
            ("cd app\rls\n", "cd app\nls\n"),
        ] {
            assert_eq!(to_unix(saved), meant);
        }
    }

    #[test]
    fn a_carriage_return_that_is_data_stays() {
        for script in [
            "printf 'GET / HTTP/1.0\r\n\r\n' | nc localhost 80",
            "printf \"a\\\"\r\n\"\n",
            "cat <<E\nHost: a\r\nE\n",
            "tr -d '\r'",
            "tr -d \r <a | sed s/\r//",
            "ls\n# old:\rrm a\n",
            "set -e\ncat <<E\nHost: a\r\nE\n",
            "set -e\nprintf 'a\r\n'\n",
        ] {
            assert_eq!(to_unix(script), script);
        }
    }
}
