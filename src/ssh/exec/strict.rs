//! Makes a shell script stop at the first failing command or unset variable, as CI systems do.

use super::super::interpreter;
use super::super::quote::word;

/// The shell options for strict mode. They go on the script's first line of code, so that errors keep their line numbers. Some shells
/// lack `pipefail` or `inherit_errexit`, so these two are optional.
const OPTIONS: &str =
    "(set -o pipefail) 2>/dev/null && set -o pipefail; shopt -s inherit_errexit 2>/dev/null || :; set -eu; ";
const SHELLS: [&str; 7] = ["sh", "bash", "dash", "ash", "ksh", "mksh", "zsh"];
/// The largest script that is passed in an environment variable. Linux limits a variable to 128 KiB.
const VARIABLE_BYTES_MAX: usize = 100 << 10;

/// Returns the strict form of a script. A script whose interpreter is not a shell is returned unchanged.
pub(super) fn script(script: &str) -> String {
    if !script.starts_with("#!") {
        return in_bash_or_sh(script, "");
    }
    if interpreter::wrap_command(script).is_none() {
        // Bash replaces `sh`, because Debian's `sh` lacks `pipefail`. The option makes bash's `echo` interpret backslashes as the `echo`
        // of `sh` does.
        return in_bash_or_sh(script, "-O xpg_echo ");
    }
    match script.split_once('\n') {
        Some((first, rest)) if first.split([' ', '\t', '/']).any(|word| SHELLS.contains(&word)) => {
            format!("{first}\n{OPTIONS}{rest}")
        }
        _ => script.to_string(),
    }
}

/// Wraps a script so that it runs strictly: in bash if the host has it, otherwise in `sh`. Unless the script is too large, bash gets it
/// in a variable, because `ps` would show an argument and a file needs free disk space.
fn in_bash_or_sh(script: &str, flags: &str) -> String {
    if script.len() > VARIABLE_BYTES_MAX {
        return format!("#!/usr/bin/env bash\n{OPTIONS}{script}");
    }
    format!(
        r#"_s={script}
if command -v bash >/dev/null; then
  export _s
  exec bash --norc {flags}-c 'export -n _s; {OPTIONS}eval " $_s"' script "$@"
fi
{OPTIONS}eval " $_s""#,
        script = word(script),
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;

    fn output(script: &str, path: &str) -> (bool, String) {
        let strict = super::script(script);
        let shell = if strict.starts_with("#!/bin/bash") { "/bin/bash" } else { "/bin/sh" };
        let done = Command::new(shell).args(["-c", &strict, "sh", "a b"]).env("PATH", path).output().unwrap();
        (done.status.success(), String::from_utf8(done.stdout).unwrap())
    }

    #[test]
    fn a_script_stops_at_a_failing_command_or_an_unset_variable_with_and_without_bash() {
        for path in ["/usr/bin:/bin", "/nowhere"] {
            for first in ["", "#!/bin/sh\n", "#!/bin/bash\n"] {
                let run = |script: &str| output(&format!("{first}{script}"), path);
                assert_eq!(run("echo 'one'\ncd /nowhere\necho two"), (false, "one\n".to_string()));
                assert_eq!(run("echo rm /srv/$release"), (false, String::new()));
                assert_eq!(run("# it's fine\nfalse || echo \"$1${release:-}\""), (true, "a b\n".to_string()));
            }
        }
        for script in [
            "false | true; echo dumped",
            "#!/bin/sh\nfalse | true; echo dumped",
            "v=$(false; echo a); echo $v",
        ] {
            assert_eq!(output(script, "/usr/bin:/bin"), (false, String::new()), "{script}");
        }
        assert_eq!(super::script("#!/usr/bin/python3\nprint(1)"), "#!/usr/bin/python3\nprint(1)");
    }
}
