//! The shell code that sets up a kept shell, runs a check in it, and kills it.
//!
//! Checks are isolated in one of three ways, depending on the node's `sh`:
//!
//! - **group**: the shell has job control without a terminal (bash and some others). Each check is a background job in its own
//!   process group. So the shell can see whether a check left processes behind (`kill -s 0` on the group), and kill them.
//! - **pipe**: the shell has no job control without a terminal (dash, busybox). The check is a plain subshell in the process
//!   group of the shell, and is killed together with the shell. To find processes that are left behind, every process of a
//!   check inherits the writing end of a pipe as descriptor 9. The shell reads from the pipe and gets end-of-file at once if no
//!   process holds it any more. The pipe comes from an empty here-document, so that no file is needed; its writing end is
//!   opened through `/proc`.
//! - **none**: neither works. The shell runs one check and is closed.
//!
//! Nothing that a script does to its shell affects later checks, because it runs in a subshell: `exit`, `exec`, `cd`, `trap`,
//! `umask`, `set`, variables, closed descriptors. Only `kill $$` ends the kept shell; then the next check gets a new one.
//!
//! Variables: `$_s` is the script, or code that runs the script `$_i` with its interpreter; `$_c` is its exit code, `$_p` its
//! process group, and `$_l` tells whether it left processes behind. `$_k0`, `$_k1` and so on are [`Remembered`] pieces of scripts.
//! Functions: `_r` runs the script, `_w` waits until no process holds the pipe, `_e` reports the end.

use super::super::quote::EMPTY_ANSWERS;
use super::super::state::Remembered;
use super::super::{interpreter, line_endings};
use super::Script;
use super::simple::is_plain_command;

/// Begins every line in the output that is meant for this peer. Text rarely contains this byte, so few places have
/// to be checked.
pub(super) const MARK: u8 = 0x1e;

/// The command for the login shell. It replaces the login shell, so that `$$` is the process that sshd started, which leads a
/// session and a process group. Dropbear gives it none of its own, so there `setsid` does.
pub(super) const COMMAND: &str = "exec sh -c 'kill -0 -$$ 2>/dev/null && exec sh; command -v setsid >/dev/null && exec setsid sh; exec sh'";

/// Sets up a new shell. When it is ready, it prints `MARK nonce:ISOLATION:PID:START newline` on stdout. START is the start time
/// of the process in clock ticks, or `-` if it is unknown. Together with the process id it identifies the process for ever.
/// Descriptor 4 is the real stderr: messages of the shell about its jobs must not appear in the check's stderr. The variable
/// for LVM prevents warnings of its tools about unknown descriptors. Without `$_h`, the login has read the first line away.
/// Both traps kill the check, because SIGTERM may interrupt the trap for the exit.
pub(super) fn hello(nonce: &str) -> String {
    format!(
        r#"{EMPTY_ANSWERS}exec 4>&2 2>/dev/null; _h=1
LVM_SUPPRESS_FD_WARNINGS=1; export LVM_SUPPRESS_FD_WARNINGS
PS1=; PS2=; _m=n; _p=; _l=0; unset ENV MAIL MAILPATH
_w() {{ :; }}
if kill -s 0 -- -$$; then
  if ( set -m ); then set -m; fi
  case $- in
  *m*) _m=g
    _r() {{ ( exec </dev/null 2>&4 4>&-; eval " $_s" ) & _p=$!; wait $_p; _c=$?
      if kill -s 0 -- -$_p; then _l=1; else _l=0; _p=; fi; }}
    trap '[ -n "$_p" ] && kill -s KILL -- -$_p' EXIT
    trap '[ -n "$_p" ] && kill -s KILL -- -$_p; exit 143' TERM;;
  *) exec 8<<_E
_E
    if ( exec 9>/proc/self/fd/8 ); then _m=p
      _r() {{ ( exec 9>/proc/self/fd/8 </dev/null 2>&4 4>&- 8<&-; eval " $_s" ); _c=$?; }}
      _w() {{ read _x <&8; }}
    fi;;
  esac
fi
[ $_m = n ] && _r() {{ ( exec </dev/null 2>&4 4>&-; eval " $_s" ); _c=$?; }}
_e() {{ _s=; printf '\036%s:%s\n' $1 $_c; _w; printf '\036%s:%s\n' $1 $_l >&4; }}
_t=-
if read -r _t </proc/$$/stat; then set -- ${{_t##*) }}; _t=${{20}}; set --; fi
[ -n "$_h" ] || exit 125
printf '\036%s:%s:%s:%s\n' {nonce} $_m $$ "$_t"
"#
    )
}

/// Runs `script`. Its end is reported on stdout as `MARK nonce:CODE newline`. After that, stderr gets `MARK nonce:LEFT
/// newline`, which tells whether processes were left behind. That line does not come while a process holds descriptor 9.
///
/// The script can't know the nonce: it runs in a subshell, before the shell has read the line with the nonce. The code is short
/// because bash reads its stdin byte by byte.
pub(super) fn check(script: Script<'_>, nonce: &str, remembered: &mut Remembered) -> String {
    // Converting line endings only makes the text shorter, so the secret stays within the first `secret_bytes`.
    let text = &*line_endings::to_unix(script.text);
    if let Some(wrapper) = interpreter::wrap_check(text) {
        let text = remembered.assign("_i", text, script.secret_bytes);
        let wrapper = remembered.assign("_s", &wrapper, 0);
        return format!("{text}{wrapper}_r\n_i=\n_e {nonce}\n");
    }
    let exec = if is_plain_command(text) { "_s=\"exec $_s\"\n" } else { "" };
    format!("{}{exec}_r\n_e {nonce}\n", remembered.assign("_s", text, script.secret_bytes))
}
