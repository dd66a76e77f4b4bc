//! Quotes text for shells, and creates random words.

/// Quotes `text` as one word for a host's POSIX shell. It may contain anything but NUL. Newlines are kept.
///
/// This uses only single quotes. `shlex` also writes `\"` between double quotes. In a locale such as GBK, bash takes that backslash as
/// the second byte of a character, so the rest of the text would run as code.
pub fn word(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Quotes `text` as one word on **one line**, for shells that read one line: each newline becomes `"$n"`, which
/// [`BOOT`] has set.
pub(super) fn line_word(text: &str) -> String {
    word(text).replace('\n', "'\"$n\"'")
}

/// Reads exactly one line of shell code from stdin and runs it. All data is in that line and not in the command line, which
/// every user of the host can see and which is limited to 128 KiB. `$n` is a newline (the end of the default IFS). An
/// incomplete line is not run, and empty lines before it are skipped. This text contains no single quotes, so that it can be
/// put between two.
pub(super) const BOOT: &str =
    "n=${IFS#??}; l=; until [ -n \"$l\" ]; do IFS= read -r l || exit 125; done; eval \"$l\"";

/// Sent before any shell code. If a start-up file of the login asks questions, it reads these lines and not the code. So it gets
/// the same empty answers as from `ssh host command </dev/null`.
pub(super) const EMPTY_ANSWERS: &str = "\n\n\n\n\n\n\n\n";

/// A random text of 32 hexadecimal digits that marks the end of an output. The output can't contain it, because the host does
/// not see it earlier.
pub(super) fn nonce() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}

/// Whether `name` is a valid name for an environment variable.
pub(super) fn is_variable_name(name: &str) -> bool {
    let mut chars = name.chars();
    chars.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
        && chars.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;
    use std::io::Write;
    use std::process::{Command, Stdio};

    fn shells() -> Vec<&'static str> {
        ["dash", "bash", "sh"]
            .into_iter()
            .filter(|shell| {
                Command::new(shell).args(["-c", ":"]).status().is_ok_and(|status| status.success())
            })
            .collect()
    }

    fn through_words(shell: &str, text: &str) -> Vec<u8> {
        let line = format!("printf %s {}", word(text));
        Command::new(shell).args(["-c", &line]).output().unwrap().stdout
    }

    fn through_line(shell: &str, text: &str) -> Vec<u8> {
        let mut child = Command::new(shell)
            .args(["-c", BOOT])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stdin = child.stdin.take().unwrap();
        let line = format!("t={}; printf %s \"$t\"; cat\n", line_word(text));
        assert_eq!(line.matches('\n').count(), 1);
        stdin.write_all(line.as_bytes()).unwrap();
        stdin.write_all(b"|rest").unwrap();
        drop(stdin);
        child.wait_with_output().unwrap().stdout
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]
        #[test]
        fn any_text_survives_the_shell(text in "([ -~]|[\n\t'\"\\\\$`!*]|[À-ž€-ⅿ]|[\u{1}-\u{1f}]){0,60}") {
            for shell in shells() {
                prop_assert_eq!(through_words(shell, &text), text.as_bytes());
                let expected = format!("{text}|rest");
                prop_assert_eq!(through_line(shell, &text), expected.as_bytes());
            }
        }
    }

    #[test]
    fn no_backslash_of_ours_follows_a_character_of_several_bytes() {
        assert_eq!(word("中'中\""), r#"'中'\''中"'"#);
    }

    #[test]
    fn line_that_was_cut_short_is_not_run() {
        let mut child = Command::new("sh")
            .args(["-c", BOOT])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(b"echo ran").unwrap();
        let output = child.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(125));
        assert!(output.stdout.is_empty());
    }

    #[test]
    fn nonces_differ() {
        assert_ne!(nonce(), nonce());
        assert_eq!(nonce().len(), 32);
    }

    #[test]
    fn variable_names_are_checked() {
        for good in ["A", "_a1", "PATH"] {
            assert!(is_variable_name(good), "{good}");
        }
        for bad in ["", "1A", "A-B", "A B", "A=B", "É", "A;rm"] {
            assert!(!is_variable_name(bad), "{bad}");
        }
    }
}
