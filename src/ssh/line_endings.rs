//! Makes scripts run as they were meant if an editor of Windows has saved them.

use std::borrow::Cow;

/// The script without a byte order mark, and with LF for CR LF if that is how any of its lines end.
///
/// Only line breaks outside of quotes count, and none within or after a here-document. Other CRs are data, as in
/// `printf 'GET / HTTP/1.0<CR><LF>'`.
pub(super) fn to_unix(script: &str) -> Cow<'_, str> {
    let script = script.strip_prefix('\u{feff}').unwrap_or(script);
    let Some(start) = script.contains('\r').then(|| first_windows_line(script)).flatten() else {
        return script.into();
    };
    let (unix, windows) = script.split_at(start);
    // `$(cat FILE)` removes the last LF, but not the CR before it.
    (unix.to_string() + &windows.strip_suffix('\r').unwrap_or(windows).replace("\r\n", "\n")).into()
}

/// Where the first line begins that ends with a CR outside of quotes. Lines before it may have been added on another system.
fn first_windows_line(script: &str) -> Option<usize> {
    let (mut quote, mut is_escaped, mut is_comment, mut before) = (None, false, false, ' ');
    let (mut start, mut has_here_document) = (0, false);
    for (at, c) in script.char_indices() {
        match (c, quote) {
            ('\n', None) if before == '\r' => return Some(start),
            ('\n', None) if has_here_document => return None,
            ('\n', None) => (start, is_escaped, is_comment) = (at + 1, false, false),
            _ if is_comment || std::mem::take(&mut is_escaped) => {}
            ('\\', None | Some('"')) => is_escaped = true,
            ('#', None) if " \t\n;&|(".contains(before) => is_comment = true,
            ('<', None) if before == '<' => has_here_document = true,
            ('\'' | '"', None) => quote = Some(c),
            (_, Some(open)) if c == open => quote = None,
            _ => {}
        }
        before = c;
    }
    (before == '\r').then_some(start)
}

#[cfg(test)]
mod tests {
    use super::to_unix;

    #[test]
    fn what_windows_adds_is_removed() {
        for (saved, meant) in [
            ("mkdir app\r\necho done\r\n", "mkdir app\necho done\n"),
            ("\u{feff}#!/bin/bash\r\necho 1\r", "#!/bin/bash\necho 1"),
            ("\u{feff}uptime", "uptime"),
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
    fn a_carriage_return_that_is_data_stays() {
        for script in [
            "printf 'GET / HTTP/1.0\r\n\r\n' | nc localhost 80",
            "printf \"a\\\"\r\n\"\n",
            "cat <<E\nHost: a\r\nE\n",
            "tr -d '\r'",
            "set -e\ncat <<E\nHost: a\r\nE\n",
            "set -e\nprintf 'a\r\n'\n",
        ] {
            assert_eq!(to_unix(script), script);
        }
    }
}
