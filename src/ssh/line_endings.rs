//! Makes scripts run as they were meant if an editor of Windows has saved them.

use std::borrow::Cow;

/// The script without a byte order mark, and with LF for CR LF if that is how its lines end.
///
/// The first line break outside of quotes decides. A CR in quotes is data, as in `printf 'GET / HTTP/1.0<CR><LF>'`.
pub(super) fn to_unix(script: &str) -> Cow<'_, str> {
    let script = script.strip_prefix('\u{feff}').unwrap_or(script);
    if !script.contains('\r') || !first_line(script).ends_with('\r') {
        return script.into();
    }
    // `$(cat FILE)` removes the last LF, but not the CR before it.
    script.strip_suffix('\r').unwrap_or(script).replace("\r\n", "\n").into()
}

/// The text before the first LF that is not in quotes.
fn first_line(script: &str) -> &str {
    let (mut quote, mut is_escaped, mut is_comment, mut before) = (None, false, false, ' ');
    for (at, c) in script.char_indices() {
        match (c, quote) {
            ('\n', None) => return &script[..at],
            _ if is_comment || std::mem::take(&mut is_escaped) => {}
            ('\\', None | Some('"')) => is_escaped = true,
            ('#', None) if " \t;&|(".contains(before) => is_comment = true,
            ('\'' | '"', None) => quote = Some(c),
            (_, Some(open)) if c == open => quote = None,
            _ => {}
        }
        before = c;
    }
    script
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
        ] {
            assert_eq!(to_unix(script), script);
        }
    }
}
