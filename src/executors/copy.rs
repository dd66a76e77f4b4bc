//! Copies files to nodes.

use std::collections::BTreeMap;

use rscaler_model::{CommandAction, CopyAction, Task, Value};

/// Writes stdin to a temporary file next to the target and renames it when it is complete, so that nobody ever sees
/// a partial file. After exit code 75, the peer sends the file again. If an existing file keeps its mode, `keeps_mode` says what is
/// copied: `file` or `secret`.
const SCRIPT: &str = r#"set -eu
to=$1 mode=$2 owner=$3 again=$4 keeps_mode=$5
if [ -d "$to" ]; then
    echo "$to is a directory: add a file name to the path" >&2
    exit 1
fi
new=$(mktemp "${to%/*}/.rscaler.XXXXXXXX")
trap 'rm -f "$new"' EXIT
trap 'exit 143' HUP INT PIPE TERM
cat >"$new"
if [ "$(wc -c <"$new")" -ne "$RSCALER_STDIN_BYTES" ]; then
    echo "only a part of the file arrived: $to was not changed" >&2
    exit 75
fi
refuse() {
    echo "$to was not changed, because $1" >&2
    exit 1
}
if [ -e "$to" ]; then
    # GNU and BusyBox know the first form of `stat`, and the BSDs the second.
    old=$({ stat -L -c '%a %u:%g' "$to" || stat -L -f '%Mp%Lp %u:%g' "$to" || true; } 2>/dev/null)
    case $keeps_mode/${old% *} in
    /*) ;;
    */) refuse "stat can't read its mode: set mode" ;;
    secret/*[4567]) refuse "all users could read the secret in it: set mode" ;;
    *) mode=${old% *} ;;
    esac
    # With another owner or group, the same mode would admit other users.
    if [ -z "$owner" ] && ! chown "${old#* }" "$new" 2>/dev/null && [ -n "$keeps_mode" ]; then
        refuse "it would lose its owner and group (${old#* }): set sudo, owner or mode"
    fi
fi
[ -z "$owner" ] || chown "$owner" "$new"
chmod "$mode" "$new"
rights() { stat -c '%a %u %g' "$1" 2>/dev/null || echo "unknown of $1"; }
# An earlier attempt may have written the file without being able to report it. So a repeated one never says "unchanged".
if [ -z "$again" ] && [ -f "$to" ] && cmp -s "$new" "$to" && [ "$(rights "$new")" = "$(rights "$to")" ]; then
    echo "$to is unchanged"
else
    mv -f "$new" "$to"
    echo "$to is written"
fi
"#;

/// The command that copies the file for `task`.
pub(super) fn command(copy: &CopyAction, task: &Task) -> CommandAction {
    let owner = copy.owner.clone().unwrap_or_default();
    let is_repeated = task.history.iter().any(|attempt| !attempt.ran_nothing());
    let again = if is_repeated { "again" } else { "" }.to_string();
    let name = copy.file.clone();
    let (kind, content) =
        if copy.is_secret { ("secret", Value::Secret(name)) } else { ("file", Value::File(name)) };
    let keeps_mode = if copy.keeps_mode { kind } else { "" }.to_string();
    CommandAction {
        script: Value::Inline(SCRIPT.to_string()),
        args: [copy.to.clone(), copy.mode.clone(), owner, again, keeps_mode].map(Value::Inline).into(),
        env: BTreeMap::new(),
        stdin: Some(content),
        sudo: copy.sudo,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::Write;
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    use std::path::Path;
    use std::process::{Command, Stdio};

    use super::*;

    /// Runs the script on this machine. Returns its output, or the error message if it failed.
    fn copy(to: &Path, mode: &str, content: &[u8], promised: usize) -> Result<String, String> {
        attempt(to, mode, content, promised, ["", ""])
    }

    fn attempt(
        to: &Path,
        mode: &str,
        content: &[u8],
        promised: usize,
        [again, keeps_mode]: [&str; 2],
    ) -> Result<String, String> {
        let mut child = Command::new("sh")
            .args(["-c", SCRIPT, "sh", to.to_str().unwrap(), mode, "", again, keeps_mode])
            .env("RSCALER_STDIN_BYTES", promised.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // This fails if the script has ended early without reading its stdin.
        let _ = child.stdin.take().unwrap().write_all(content);
        let output = child.wait_with_output().unwrap();
        let text_of = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap().trim_end().to_string();
        if output.status.success() { Ok(text_of(output.stdout)) } else { Err(text_of(output.stderr)) }
    }

    #[test]
    fn a_file_is_put_in_place_whole_or_not_at_all() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("it's here.conf");
        let shown = to.display();
        let content = b"one\0two\n";
        assert_eq!(copy(&to, "0640", content, 8), Ok(format!("{shown} is written")));
        assert_eq!(std::fs::read(&to).unwrap(), content);
        assert_eq!(to.metadata().unwrap().permissions().mode() & 0o7777, 0o640);
        assert_eq!(copy(&to, "0640", content, 8), Ok(format!("{shown} is unchanged")));
        assert_eq!(attempt(&to, "0640", content, 8, ["again", ""]), Ok(format!("{shown} is written")));
        assert_eq!(copy(&to, "0600", content, 8), Ok(format!("{shown} is written")), "other rights");

        let cut = copy(&to, "0600", b"one", 8).unwrap_err();
        assert!(cut.contains("only a part"), "{cut}");
        assert_eq!(std::fs::read(&to).unwrap(), content);
        assert!(copy(dir.path(), "0600", content, 8).unwrap_err().contains("is a directory"));
        assert!(copy(&dir.path().join("no/such"), "0600", content, 8).is_err());
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1, "nothing is left behind");
    }

    #[test]
    fn an_existing_file_keeps_its_mode_and_owner() {
        let dir = tempfile::tempdir().unwrap();
        let to = dir.path().join("app.conf");
        let rights = || to.metadata().map(|known| (known.mode() & 0o7777, known.uid(), known.gid())).unwrap();
        attempt(&to, "0644", b"one", 3, ["", "file"]).unwrap();
        assert_eq!(rights().0, 0o644, "a new file");
        let refusal = attempt(&to, "0600", b"key", 3, ["", "secret"]).unwrap_err();
        assert!(refusal.contains("all users could read the secret"), "{refusal}");
        assert_eq!(std::fs::read(&to).unwrap(), b"one");

        std::fs::set_permissions(&to, PermissionsExt::from_mode(0o600)).unwrap();
        // Only root can give the file away. For others, the test covers the mode.
        let _ = std::os::unix::fs::chown(&to, Some(1234), Some(5678));
        let (_, user, group) = rights();
        attempt(&to, "0644", b"two", 3, ["", "file"]).unwrap();
        assert_eq!((rights(), std::fs::read(&to).unwrap()), ((0o600, user, group), b"two".to_vec()));
        copy(&to, "0640", b"two", 3).unwrap();
        assert_eq!(rights(), (0o640, user, group));
    }
}
