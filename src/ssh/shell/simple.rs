//! Recognizes scripts that are one plain command, such as `cat /proc/loadavg` or `df -P /data 2>/dev/null`.
//!
//! A shell runs such a command in a new process and waits for it. A check already has its own process, so `exec` before the
//! command saves the second one. For a check with `cat /proc/loadavg` this is a sixth of the node's work. Shells do this by
//! themselves, but not for code that `eval` runs. `exec` must not change anything else about the command, so in doubt a script
//! does not count as plain.

/// Names that a shell may handle itself: keywords, and commands that are built into some shell. `exec` would search for a
/// program with that name instead.
const SHELL_WORDS: &[&str] = &[
    "alias",
    "autoload",
    "bg",
    "bind",
    "bindkey",
    "break",
    "builtin",
    "bye",
    "caller",
    "case",
    "cd",
    "chdir",
    "command",
    "compgen",
    "complete",
    "compopt",
    "continue",
    "coproc",
    "declare",
    "dirs",
    "disown",
    "do",
    "done",
    "echo",
    "elif",
    "else",
    "enable",
    "end",
    "esac",
    "eval",
    "exec",
    "exit",
    "export",
    "false",
    "fc",
    "fg",
    "fi",
    "float",
    "for",
    "foreach",
    "function",
    "functions",
    "getopts",
    "global",
    "hash",
    "help",
    "history",
    "if",
    "in",
    "integer",
    "jobs",
    "kill",
    "let",
    "limit",
    "local",
    "logout",
    "mapfile",
    "namespace",
    "newgrp",
    "nocorrect",
    "noglob",
    "popd",
    "print",
    "printf",
    "pushd",
    "pwd",
    "read",
    "readarray",
    "readonly",
    "rehash",
    "repeat",
    "return",
    "select",
    "set",
    "setopt",
    "shift",
    "shopt",
    "source",
    "suspend",
    "test",
    "then",
    "time",
    "times",
    "trap",
    "true",
    "type",
    "typeset",
    "ulimit",
    "umask",
    "unalias",
    "unset",
    "unsetopt",
    "until",
    "wait",
    "whence",
    "where",
    "which",
    "while",
];

/// Whether `script` is one command with literal arguments and perhaps redirections, and is not handled by the shell itself.
pub(super) fn is_plain_command(script: &str) -> bool {
    let script = script.trim_matches([' ', '\t', '\n']);
    let name = script.split([' ', '\t']).next().unwrap_or_default();
    if !name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
        || !name.chars().all(is_name_char)
        || SHELL_WORDS.contains(&name)
    {
        return false;
    }
    let mut is_quoted = false;
    let mut before = ' ';
    for c in script.chars() {
        let is_fine = match c {
            '\'' => {
                is_quoted = !is_quoted;
                true
            }
            _ if is_quoted => true,
            // Allows only `<`, `>`, `>>` and `>&`, but not `<<`, `<&`, `<(` and `<>`.
            '<' => before != '<' && before != '>',
            '>' => before != '<',
            '&' => before == '>',
            ' ' | '\t' => before != '&',
            c => c.is_ascii_alphanumeric() || "_-+./,:=@%".contains(c),
        };
        if !is_fine {
            return false;
        }
        before = if is_quoted { '\'' } else { c };
    }
    !is_quoted && !"<>&".contains(before)
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "_-+./".contains(c)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;
    use std::process::{Command, Output};

    #[test]
    fn plain_commands_are_distinguished_from_all_else() {
        for plain in [
            "cat /proc/loadavg",
            "  uptime\n",
            "/usr/bin/free -m",
            "cut -d' ' -f1 /proc/loadavg",
            "awk '/^MemFree:/ {print $2; exit}' /proc/meminfo",
            "df -P --output=pcent /data 2>/dev/null",
            "wc -l </etc/passwd",
            "ls /nowhere 2>&1",
            "ps -eo pid,comm",
        ] {
            assert!(is_plain_command(plain), "{plain}");
        }
        for other in [
            "",
            " ",
            "echo 1",
            "exit 3",
            "[ -e /x ]",
            ". /etc/profile",
            "X=1 env",
            "'cat' x",
            "cat x; cat y",
            "cat x\ncat y",
            "cat x | wc -l",
            "cat x && cat y",
            "cat x &",
            "cat x >&",
            "cat $HOME",
            "cat ~/x",
            "cat *",
            "cat \"x\"",
            "cat `x`",
            "cat x # y",
            "cat \\x",
            "cat <<E\nE",
            "cat 'x",
            "cat <(x)",
            "cat x>",
            "cat x & y",
            "-x",
            "{ cat x }",
            "!cat",
            "é",
            "kill -9 1",
        ] {
            assert!(!is_plain_command(other), "{other}");
        }
    }

    fn through(shell: &str, script: &str) -> Output {
        let program = "( exec </dev/null; eval \" $1\" ); exit $?";
        Command::new(shell).args(["-c", program, "sh", script]).current_dir("/proc/self").output().unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(60))]
        #[test]
        fn a_plain_command_does_the_same_after_exec(
            // No argument may make one of them change the machine: `date -s` sets its clock, and `env` starts any program.
            name in "(basename|ls|/bin/cat|head|expr|no-such-program|uname|tr)",
            rest in "( (-[a-z1-9]|'[ -~]{0,6}'|[a-z./=,:@%+-]{1,6}|/proc/self/limits|2>&1|</proc/self/stat|2>/dev/null|>/no/where)){0,4}",
        ) {
            let script = format!("{name}{rest}");
            prop_assume!(is_plain_command(&script));
            for shell in ["dash", "bash"] {
                let plain = through(shell, &script);
                let exec = through(shell, &format!("exec {script}"));
                // If a program or a file is missing, the message contains the shell's name and a line number. Only
                // that may differ.
                if plain.status.code() == Some(127) || rest.contains("/no/where") {
                    prop_assert_eq!(plain.status.success(), exec.status.success(), "{}", script);
                    continue;
                }
                prop_assert_eq!(plain.status, exec.status, "{}", script);
                prop_assert_eq!(plain.stderr.is_empty(), exec.stderr.is_empty(), "{}", script);
            }
        }
    }
}
