//! Runs scripts whose first line names their interpreter: `#!/bin/bash`, `#!/usr/bin/env python3`.
//!
//! All other scripts run in the POSIX shell that receives them. A script with an interpreter is written to a file, because some
//! interpreters look up the script by its name, and some scripts read themselves. Other users can't read the file.
//!
//! A check runs again and again, so its file is kept next to the markers of commands and written anew once a week. The week is
//! part of the name, so that no file is deleted while it is in use. The script of a command may contain secrets and is rarely
//! repeated, so its file is deleted when the command ends.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, SystemTime};

use super::quote::word;

/// How long a file is used. It is deleted some time later, when a new one is written.
const WEEK: Duration = Duration::from_secs(7 * 24 * 3600);

/// How many files of checks are kept on a host. If one that is still used gets deleted, it is written again.
const KEPT_MAX: usize = 200;

/// A shell function that creates the directory `$1` if necessary. It fails if the directory can't be used or belongs
/// to somebody else.
pub(super) const OWN_PLACE: &str = r#"_own() { [ -d "$1" ] || mkdir -m 700 "$1" 2>/dev/null
  [ -d "$1" ] && [ ! -h "$1" ] && [ -O "$1" ] && [ -w "$1" ] && [ -x "$1" ]; }"#;

/// Shell code that runs the script of a check, in `$_i`, with the interpreter that its first line names. `None` if any POSIX
/// shell can run the script.
pub(super) fn wrap_check(script: &str) -> Option<String> {
    wrap(script, kept_file)
}

/// Returns shell code that runs the script of a command with the interpreter that its first line names. The script's file is `$_f`, which
/// the code of [`place_for_command`] has created.
pub(super) fn wrap_command(script: &str) -> Option<String> {
    wrap(script, |_| {
        format!(
            r#"{{ [ -n "$_f" ] && printf '%s\n' "$_i" >"$_f"; }} 2>/dev/null || {{ {NOT_SAVED}; }}
"#
        )
    })
}

/// Shell code that creates an empty file for the script of a command and puts its path into `$_i`. `$_u` is the user's id. The
/// caller must delete the file. Memory (`/dev/shm`) is tried first: it also works if the disk is full, and leaves no trace.
pub(super) fn place_for_command(script: &str, nonce: &str) -> String {
    if wrap_command(script).is_none() {
        return String::new();
    }
    format!(
        r#"{OWN_PLACE}
for _b in "/dev/shm/rscaler-$_u" "${{HOME:+$HOME/.rscaler}}" "/var/tmp/rscaler-$_u"; do
  [ -n "$_b" ] && _own "$_b" || continue
  _i=$_b/script-{nonce}
  ( umask 077; echo >"$_i" ) 2>/dev/null && break
  rm -f "$_i"; _i=
done
"#
    )
}

/// Gives the code of [`wrap_command`] a temporary file, for a user who can't use the file from [`place_for_command`].
pub(super) fn with_own_file(wrapper: &str) -> String {
    format!(
        r#"_f=$(mktemp -p /dev/shm 2>/dev/null || mktemp)
trap : HUP TERM
( {wrapper})
_c=$?; rm -f "$_f"; exit $_c"#
    )
}

/// Exits if the script can't be written to a file.
const NOT_SAVED: &str = "echo 'the script could not be saved: the home directory, /var/tmp and /dev/shm are full or not writable' >&2; exit 126";

fn wrap(script: &str, write: fn(&str) -> String) -> Option<String> {
    let line = script.strip_prefix("#!")?.split('\n').next()?;
    // Parse the line like the kernel: a program, and everything after it is one argument.
    let (program, argument) = match line.trim_matches([' ', '\t']).split_once([' ', '\t']) {
        Some((program, argument)) => (program, argument.trim_start_matches([' ', '\t'])),
        None => (line.trim_matches([' ', '\t']), ""),
    };
    let name = program.rsplit('/').next().unwrap_or_default();
    // If `env` has options or variables, it must handle them itself.
    let looked_up = Some(argument).filter(|argument| {
        name == "env" && !argument.is_empty() && !argument.starts_with('-') && !argument.contains([' ', '='])
    });
    if program.is_empty() || (name == "sh" && argument.is_empty()) || looked_up == Some("sh") {
        return None;
    }
    let missing = looked_up.unwrap_or(program);
    let missing = format!("this host has no {missing}, which the first line of the script asks for");
    let is_there = match looked_up {
        Some(command) => format!("command -v {} >/dev/null", word(command)),
        None => format!("[ -x {} ]", word(program)),
    };
    let argument = if argument.is_empty() { String::new() } else { word(argument) };
    Some(format!(
        r#"{is_there} || {{ printf '%s\n' {missing} >&2; exit 127; }}
{write}exec {program} {argument} "$_f" "$@"
"#,
        write = write(script),
        missing = word(&missing),
        program = word(program),
    ))
}

/// Shell code that finds or writes the file of a check, `$_f`.
fn kept_file(script: &str) -> String {
    format!(
        r#"_f=$HOME/.rscaler/{file}
if ! [ -s "$_f" ] || ! [ -O "$_f" ]; then
  {OWN_PLACE}
  _u=$(id -u); _f=
  for _d in "${{HOME:+$HOME/.rscaler}}" "/var/tmp/rscaler-$_u" "/dev/shm/rscaler-$_u"; do
    [ -n "$_d" ] && _own "$_d" || continue
    _f=$_d/{file}
    [ -s "$_f" ] && break
    ( umask 077; printf '%s\n' "$_i" >"$_f.$$" && mv -f "$_f.$$" "$_f" || {{ rm -f "$_f.$$"; exit 1; }} ) 2>/dev/null && break
    _f=
  done
  [ -n "$_f" ] || {{ {NOT_SAVED}; }}
  _d=${{_f%/*}}
  {{ find "$_d" -maxdepth 1 -name 'script-*' -mtime +21 -exec rm -f {{}} +
    ls -t "$_d" | grep '^script-.*-' | tail -n +{KEPT_MAX} | while read -r _o; do rm -f "$_d/$_o"; done
  }} </dev/null >/dev/null 2>&1
fi
"#,
        file = file_name(script),
    )
}

fn file_name(script: &str) -> String {
    let mut hasher = DefaultHasher::new();
    script.hash(&mut hasher);
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    format!("script-{:016x}-{}", hasher.finish(), since.as_secs() / WEEK.as_secs())
}

#[cfg(test)]
mod tests {
    use super::wrap_command;

    #[test]
    fn a_script_for_any_posix_shell_stays_in_the_one_it_arrives_at() {
        for script in [
            "uptime",
            "",
            "# !/bin/bash\n",
            "#!/bin/sh\nuptime",
            "#! /usr/bin/env sh",
            "#!\n",
            " #!/bin/bash",
        ] {
            assert_eq!(wrap_command(script), None, "{script}");
        }
        for script in ["#!/bin/sh -e\nuptime", "#!/bin/bash", "#!/usr/bin/env -S sh -e"] {
            assert!(wrap_command(script).is_some(), "{script}");
        }
    }
}
