//! The shell code that runs a command on a node. Plain POSIX, for dash, bash and busybox.

use super::super::interpreter::{self, OWN_PLACE};
use super::super::quote::{BOOT, EMPTY_ANSWERS, line_word, word};
use super::super::secret::Secret;
use super::super::state::Tools;
use super::{Fence, Request};

/// The command line for the login shell. It is constant, so that `ps` shows no data.
pub(super) fn command() -> String {
    format!("exec sh -c '{BOOT}'")
}

/// The node's own time limit is later than the peer's by this time. It only matters if the connection is lost.
const SAFETY_SECONDS: u64 = 15;
/// After how many days markers are deleted.
const MARKER_DAYS: u32 = 7;

/// Tests whether `timeout` creates its own process group, which GNU's does and busybox's does not. The answer is the exit code.
/// `$1` is the process that starts this test.
const HAS_GROUP: &str =
    r#"read -r _g </proc/$$/stat && set -- "$1" ${_g##*) } && [ "$3" = "$4" ] && [ "$4" != "$1" ] || exit 9"#;

/// Puts `setsid -w` before the command if `setsid` exists and supports it.
const SETSID: &str = "if setsid -w true; then set -- setsid -w; _t=${_t}s; fi </dev/null >/dev/null 2>&1";

/// Puts a plain `setsid` before the command, as busybox has it. Under Dropbear the command would otherwise be in the process group
/// of the server, and ending it would end the connection.
const PLAIN_SETSID: &str = r#"if command -v setsid >/dev/null; then set -- setsid "$@"; fi"#;

/// Keeps the reading ends of stdout and stderr open; see [`super::attach`]. `$_k` says whether that worked, and `$_n` has their inodes.
const KEEP_PIPES: &str = r#"_k=/proc/$$/fd
[ -p $_k/1 ] && [ -r $_k/1 ] && [ -p $_k/2 ] && [ -r $_k/2 ] && command exec 8<$_k/1 9<$_k/2 || _k=
[ -z "$_k" ] || { set -- $(ls -Li $_k/8 $_k/9 2>/dev/null); _n=" $1,$3"; }
"#;

/// Under Dropbear, fails the script if a background program still holds the output open. The peer can't go on reading that, because
/// Dropbear closes a session as soon as its shell ends.
const REFUSE_BACKGROUND: &str = r#"if [ $_c = 0 ] && { read -r _g </proc/$PPID/comm; } 2>/dev/null && [ "$_g" = dropbear ]; then
    for _g in /proc/[0-9]*/fd/[12]; do
      case $_g in /proc/$$/*) continue;; esac
      [ "$_g" -ef /proc/$$/fd/1 ] || [ "$_g" -ef /proc/$$/fd/2 ] || continue
      echo 'rscaler: a program that the script left in the background dies when it next prints: redirect its output' >&2
      _c=1; break
    done
  fi"#;

/// If the server's process is gone, keeps the last output in the pipes for ten minutes, or until somebody has read it.
const KEEP_LAST_OUTPUT: &str = r#"if [ -n "$_k" ] && read -r _g </proc/$$/stat && set -- ${_g##*) } && [ "$2" != "$PPID" ]; then
    cd /; exec sleep 600 </dev/null >/dev/null 2>&1
  fi"#;

/// Whether sudo gets a controlling terminal, which `requiretty` demands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Terminal {
    No,
    Yes,
    /// sudo gets a terminal, because it has just refused this same attempt without one.
    AfterRefusal,
}

/// Line 1: the outer program. Its answers begin with `nonce`. `ask` is the prompt that sudo prints when it wants the password.
///
/// The outer shell must survive the loss of the connection (HUP, PIPE) to write the marker. It handles these signals instead of
/// ignoring them, because the script would inherit ignored signals.
pub(super) fn outer(
    request: &Request,
    nonce: &str,
    ask: &str,
    tools: Option<&Tools>,
    sweep: Sweep,
    terminal: Terminal,
) -> String {
    let seconds = (request.timeout + request.grace).as_secs().saturating_add(SAFETY_SECONDS);
    let grace = request.grace.as_secs().max(1);
    let claim = request.fence.as_ref().map_or_else(String::new, |fence| claim(fence, nonce, sweep, terminal));
    let user = tools.map_or_else(|| "$(id -u)".to_owned(), |tools| tools.user.to_string());
    let wrap = match tools {
        None => format!(
            r#"_t=-
timeout -k 5 5 sh -c {has_group} sh $$ </dev/null >/dev/null 2>&1
case $? in 0) _t=-tg;; 9) _t=-t;; esac
case $_t{sudo} in *g) ;; *) {SETSID}; esac
case $_t in *t*) set -- "$@" timeout -k {grace} {seconds};; esac
"#,
            has_group = word(HAS_GROUP),
            sudo = if request.sudo.is_some() { "-sudo" } else { "" },
        ),
        Some(Tools { setsid, timeout, has_group, .. }) => {
            let setsid = match (setsid, has_group, &request.sudo) {
                (_, true, None) | (false, false, _) => "",
                (true, ..) => "set -- setsid -w",
                // sudo may give the command a terminal. `setsid` makes sure that the command can't read from it.
                (false, true, Some(_)) => SETSID,
            };
            let timeout = if *timeout { format!("timeout -k {grace} {seconds}") } else { String::new() };
            format!("_t=-; set --\n{setsid}\nset -- \"$@\" {timeout}\n")
        }
    };
    let as_user = request.other_user().map_or_else(String::new, |user| format!("-H -u {user} "));
    let sudo = match &request.sudo {
        None => String::new(),
        // Skip the permission check (`sudo -l`) if sudo requires a terminal. The check would run without one, so only a real attempt
        // shows whether sudo allows the command.
        Some(_) if request.only_asks_sudo && terminal != Terminal::No => String::new(),
        Some(_) if request.only_asks_sudo => {
            format!("sudo -S -p {ask} -l -- \"$@\" sh >/dev/null || {{ echo {NOT_ALLOWED} >&2; exit 1; }}\n")
        }
        Some(sudo) if sudo.password.is_some() => format!("set -- sudo {as_user}-S -p {ask} -- \"$@\"\n"),
        Some(_) => format!("set -- sudo {as_user}-n -- \"$@\"\n"),
    };
    // If the script runs as another user, that user creates the script's file, and the relay writes the start into the marker.
    let (place, marker) = match request.other_user() {
        None => (interpreter::place_for_command(&request.script, nonce), "$_f"),
        Some(_) => (String::new(), ""),
    };
    let own_group = match tools {
        None => format!("case $_t in *[sg]*) ;; *) {PLAIN_SETSID}; esac\n"),
        Some(Tools { setsid: false, has_group: false, .. }) => format!("{PLAIN_SETSID}\n"),
        Some(_) => String::new(),
    };
    // The relay runs in the background, because it still waits for input if sudo refuses.
    let relay = if has_relay(request) {
        format!(r#"{{ sh -c {} sh {nonce} "$_f" <&6 2>/dev/null 6<&- 8<&- 9<&- & }} 6<&0 | "#, word(RELAY))
    } else {
        String::new()
    };
    let inner = word(INNER);
    let run = match terminal {
        Terminal::No => {
            format!(r#"{own_group}{relay}"$@" sh -c {inner} sh {nonce} "{marker}" "$_t$_v $_u$_n" "$_i""#)
        }
        // Get the terminal from `script`, and route input and output around it: sudo only needs it to exist. A terminal of the SSH
        // session would echo the password, cut long lines and mix stdout with stderr.
        Terminal::Yes | Terminal::AfterRefusal => format!(
            r#"command -v script >/dev/null || echo {NO_SCRIPT} >&2
{relay}_p={inner} _f={marker} _t="$_t$_v $_u$_n" _i=$_i SHELL=/bin/sh script -qec "exec $* "'sh -c "$_p" sh {nonce} "$_f" "$_t" "$_i" \
<&3 >&4 2>&5 3<&- 4>&- 5>&-' /dev/null 3<&0 4>&1 5>&2 </dev/null >/dev/null 2>&1"#
        ),
    };
    let run = match &request.hold {
        Some(hold) if hold.is_copy => hold.copy(&run, &format!("{nonce} ready ")),
        _ => run,
    };
    let program = format!(
        r#"trap : HUP PIPE
_f=; _v=; _k=; _n=
_u={user}
{claim}_i=
{place}set --
{wrap}{sudo}{run}
_c=$?
[ -z "$_i" ] || rm -f "$_i"
if [ -n "$_f" ]; then
  {REFUSE_BACKGROUND}
  _s=
  while read -r _w _x; do _s=$_w; done <"$_f"
  if [ "$_s" = started ]; then printf 'finished %s\n' "$_c"; else printf 'aborted\n'; _k=; fi >>"$_f"
  {KEEP_LAST_OUTPUT}
fi
exit $_c
"#
    );
    format!("{EMPTY_ANSWERS}eval {}\n", line_word(&program))
}

const NOT_ALLOWED: &str = "'The login may not run every command.'";
const NO_SCRIPT: &str = "'sudo wants a terminal (requiretty). Install the program script from util-linux, or turn that option off for this user'";

/// The inner program. It runs as the user that the script runs as, reports its process group, which must be killed to end the
/// script, and waits for line 2. If that line is incomplete, it runs nothing. Its arguments: `$1` is the nonce, `$2` the
/// marker, `$3` what the outer program found out about the node ([`Tools`], `v` if the marker is in memory, and the inodes of the pipes), `$4` the file for the script, if it needs one.
/// `$n` is a newline; line 2 uses it.
const INNER: &str = r#"exec 8<&- 9<&-
n=${IFS#??}
_t=$3; _f=$4
if read -r _g </proc/$$/stat; then _g=${_g##*) }; set -- "$1" "$2" $_g; _g=$5; else _g=$(ps -o pgid= -p $$ | tr -d ' '); fi 2>/dev/null
printf '%s ready %s %s\n' "$1" "$_g" "$_t"
IFS= read -r l || exit 125
if [ -n "$2" ]; then printf 'started %s\n' "$_g" >>"$2" || exit 125; fi
eval "$l""#;

/// Passes the input on to another user, who can't write to the marker `$2`. Sudo's password may come first. A line with the nonce
/// `$1` and the process group announces line 2.
///
/// It marks the start only when line 2 is complete. From then on the script runs even if the peer dies.
const RELAY: &str = r#"while IFS= read -r _l || exit; do
  case $_l in "$1 "*) break;; esac
  printf '%s\n' "$_l"
done
IFS= read -r _s && printf 'started %s\n' "${_l#* }" >>"$2" && printf '%s\n' "$_s" && exec cat"#;

fn has_relay(request: &Request) -> bool {
    request.fence.is_some() && request.other_user().is_some()
}

/// Line 2: arguments, environment and script. `nonce` is that of line 1, and `group` is what the inner program has reported.
pub(super) fn payload(request: &Request, nonce: &str, group: u32) -> String {
    let mut line = if has_relay(request) { format!("{nonce} {group}\n") } else { String::new() };
    line.push_str("set --");
    for arg in &request.args {
        line.push(' ');
        line.push_str(&line_word(arg));
    }
    if let Some(hold) = &request.hold
        && !hold.is_copy
    {
        line.push_str("; eval ");
        line.push_str(&line_word(&hold.redirect()));
    }
    let mut wrapper = interpreter::wrap_command(&request.script);
    if request.other_user().is_some() {
        // Change to that user's home, or to `/`, because it may not be allowed to read the login user's home.
        line.push_str("; cd 2>/dev/null || cd /");
        wrapper = wrapper.as_deref().map(interpreter::with_own_file);
    }
    if wrapper.is_some() {
        line.push_str("; _i=");
        line.push_str(&line_word(&request.script));
    } else {
        line.push_str("; unset _f");
    }
    line.push_str("; _s=");
    line.push_str(&line_word(wrapper.as_deref().unwrap_or(&request.script)));
    line.push_str("; unset l _g _t");
    // The script's own variables come last, so that they can't replace those that this line uses. `n` is the newline in their
    // values, so it is the very last.
    let (newline, others): (Vec<_>, Vec<_>) = request.env.iter().partition(|(name, _)| name == "n");
    for (name, value) in others.into_iter().chain(newline.last().copied()) {
        line.push_str("; export ");
        line.push_str(name);
        line.push('=');
        line.push_str(&line_word(value));
    }
    if newline.is_empty() {
        line.push_str("; unset n");
    }
    line.push_str("; eval \" $_s\"\n");
    line
}

/// Whether to delete old markers before the command starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sweep {
    Yes,
    No,
}

/// Creates the marker, or reports the marker that prevents it; see [`Fence`]. A marker is a file `TOKEN@EPOCH`. Its last line
/// is its state. The first line is `claimed PID STARTTIME BOOTID`, the next `started GROUP`, and the last one of `finished
/// CODE`, `aborted` (never started) and `refused`.
fn claim(fence: &Fence, nonce: &str, sweep: Sweep, terminal: Terminal) -> String {
    let Fence { token, epoch, known } = fence;
    let place = fence.place();
    let known = known.map_or(-1, |known| i64::try_from(known).unwrap_or(i64::MAX));
    let sweep = match sweep {
        Sweep::No => String::new(),
        Sweep::Yes => format!(
            "( find \"$_d\" -mindepth 1 -maxdepth 1 -type d -mtime +{MARKER_DAYS} -exec rm -rf {{}} + & ) \
             </dev/null >/dev/null 2>&1\n"
        ),
    };
    // Delete this attempt's marker before the retry, because sudo's refusal has left it as `aborted`.
    let take_back = if terminal == Terminal::AfterRefusal { "rm -f \"$_f\"\n" } else { "" };
    format!(
        r#"_no() {{ printf '%s fenced %s %s\n' {nonce} "$1" "$2"; exit 125; }}
{OWN_PLACE}
_st=-; _bt=-
{{ read -r _st </proc/$$/stat && _st=${{_st##*) }} && set -- $_st && _st=${{20}}
read -r _bt </proc/sys/kernel/random/boot_id; }} 2>/dev/null
set -C
for _d in "${{HOME:+$HOME/.rscaler}}" "/var/tmp/rscaler-$_u" "/dev/shm/rscaler-$_u"; do
  [ -n "$_d" ] && _own "$_d" || continue
  [ -d "$_d/{place}" ] || mkdir -m 700 "$_d/{place}" 2>/dev/null
  _f=$_d/{token}@{epoch}
  {take_back}if {{ true >"$_f"; }} 2>/dev/null; then
    {{ printf 'claimed %s %s %s\n' "$$" "$_st" "$_bt" >>"$_f"; }} 2>/dev/null && break
    rm -f "$_f"
  elif [ -e "$_f" ]; then _no {epoch} claimed
  fi
  _f=
done
set +C
[ -n "$_f" ] || {{ printf '%s unmarked\n' {nonce}; exit 125; }}
case $_d in /dev/shm/*) _v=v;; esac
{sweep}sync "$_f" 2>/dev/null
for _o in "$HOME/.rscaler/{token}"@* "/var/tmp/rscaler-$_u/{token}"@* "/dev/shm/rscaler-$_u/{token}"@*; do
  _b=${{_o##*@}}
  case $_b in ''|*[!0-9]*) continue;; esac
  [ "$_o" != "$_f" ] && [ -O "$_o" ] || continue
  _s=unreadable
  while read -r _w _x; do _s=$_w; done <"$_o"
  if [ "$_b" -lt {epoch} ]; then
    [ "$_b" -le {known} ] && continue
    case $_s in refused|aborted) continue;; esac
  fi
  printf 'refused\n' >>"$_f"
  _no "$_b" "$_s"
done
{KEEP_PIPES}"#
    )
}

/// Leaves a `cat` on each pipe with one of the inodes `$@` that a process still holds. Fails if it finds none.
const KEEP_READING: &str = r#"cd /; _c=1
for _n; do
  for _p in $(ls -lq /proc/[0-9]*/fd/[1-9] 2>/dev/null | sed -n "s|.* \(/proc/[^ ]*\) -> pipe:.$_n.\$|\1|p"); do
    if command exec 3<"$_p"; then cat <&3 >/dev/null 2>&1 & _c=0; break; fi 2>/dev/null
  done
done
exit $_c"#;

/// The script that goes on reading the pipes of a finished command, so that a program in the background survives its next output. It
/// tries sudo if the program is one of another user.
pub(super) fn keep_reading([stdout, stderr]: [u64; 2], sudo_password: Option<&Secret>) -> String {
    let sudo = match sudo_password {
        Some(password) => format!("printf '%s\\n' {} | sudo -S", word(password.expose())),
        None => "sudo -n".to_string(),
    };
    format!(
        r#"set -- sh -c {} sh {stdout} {stderr}; {{ "$@" || {sudo} -- "$@"; }} </dev/null >/dev/null 2>&1"#,
        word(KEEP_READING)
    )
}

/// Lists the markers of the token `$1`, one per line: `EPOCH STATE CODE ALIVE GROUP`. Code and process group are `-` if there
/// is none. The last line is `end`, or `lost` if the directory of the markers does not exist.
///
/// It reads the state after it has looked for the process. In the other order, a command that ends in between would seem to have
/// died without an exit code.
pub(super) const PROBE: &str = r#"_u=$(id -u); _now=-
[ -z "$HOME" ] || [ -d "$HOME" ] || { echo lost; exit 0; }
{ read -r _now </proc/sys/kernel/random/boot_id; } 2>/dev/null
for _o in "$HOME/.rscaler/$1"@* "/var/tmp/rscaler-$_u/$1"@* "/dev/shm/rscaler-$_u/$1"@*; do
  _b=${_o##*@}
  case $_b in ''|*[!0-9]*) continue;; esac
  [ -O "$_o" ] || continue
  _s=unreadable; _c=-; _g=-; _pid=; _st=-; _bt=-; _alive=no
  read -r _w _pid _st _bt <"$_o"
  if [ -n "$_pid" ] && [ "$_bt" = "$_now" ] && kill -s 0 "$_pid" 2>/dev/null; then
    _is=-
    { read -r _is </proc/$_pid/stat && _is=${_is##*) } && set -- "$1" $_is && _is=${21}; } 2>/dev/null
    case $2 in Z|X) ;; *) [ "$_is" = "$_st" ] && _alive=yes;; esac
  fi
  while read -r _w _x; do
    _s=$_w
    case $_w in started) _g=$_x;; finished) _c=$_x;; esac
  done <"$_o"
  printf '%s %s %s %s %s\n' "$_b" "$_s" "$_c" "$_alive" "$_g"
done
echo end
"#;

/// Prints what is in the pipes of the command with the marker `$1`, until they are closed. Then kills its outer shell, which only
/// stayed to keep the pipes open.
pub(super) const ATTACH: &str = r#"_u=$(id -u); _pid=
{ read -r _now </proc/sys/kernel/random/boot_id; } 2>/dev/null || exit 0
for _o in "$HOME/.rscaler/$1" "/var/tmp/rscaler-$_u/$1" "/dev/shm/rscaler-$_u/$1"; do
  [ -O "$_o" ] && read -r _w _pid _st _bt <"$_o" && break
done
_is_there() {
  [ -n "$_pid" ] && [ "$_bt" = "$_now" ] && read -r _is </proc/$_pid/stat && set -- ${_is##*) } && [ "${20}" = "$_st" ]
}
{ _is_there && [ -p /proc/$_pid/fd/8 ] && command exec 3</proc/$_pid/fd/8 4</proc/$_pid/fd/9; } 2>/dev/null || exit 0
cat <&4 >&2 &
cat <&3 && wait $! || exit 1
{ _is_there && kill "$_pid"; } 2>/dev/null
exit 0
"#;

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::io::Write;
    use std::path::Path;
    use std::process::{Command, Stdio};

    use super::super::Sudo;
    use super::super::probe::{self, Probe};
    use super::*;

    const TOKEN: &str = "test/script";

    /// Runs shell code with [`TOKEN`] as its argument, and returns its output.
    fn run_in(home: &Path, code: &str, input: &str) -> String {
        let mut command = Command::new("sh");
        command.args(["-c", code, "sh", TOKEN]).env("HOME", home);
        let mut shell = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        shell.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        String::from_utf8(shell.wait_with_output().unwrap().stdout).unwrap()
    }

    #[test]
    fn a_script_counts_as_started_only_if_all_of_it_has_arrived() {
        let boot = format!(r#"sudo() {{ until [ "$1" = -- ]; do shift; done; shift; "$@"; }}; {BOOT}"#);
        let other = Sudo { password: None, user: Some("other".to_string()) };
        for sudo in [None, Some(Sudo::root(None)), Some(other)] {
            let fence = Some(Fence { token: TOKEN.to_string(), epoch: 1, known: None });
            // The inner program has the same exit code if it gets no script.
            let request = Request { sudo, fence, ..Request::new("echo has run; exit 125") };
            let first = outer(&request, "nonce", "ask", None, Sweep::No, Terminal::No);
            let second = payload(&request, "nonce", 77);
            for arrived in [0, second.find("set --").unwrap(), second.len() - 1, second.len()] {
                let home = tempfile::tempdir().unwrap();
                let output = run_in(home.path(), &boot, &format!("{first}{}", &second[..arrived]));
                let is_whole = arrived == second.len();
                assert_eq!(output.contains("has run"), is_whole, "{request:?} after {arrived} bytes");
                let expected =
                    if is_whole { Probe::Finished { epoch: 1, code: 125 } } else { Probe::NeverStarted };
                let found = probe::read(&run_in(home.path(), PROBE, ""));
                assert_eq!(found, Some(expected), "{request:?} after {arrived} bytes");
            }
        }
    }

    #[test]
    fn a_command_that_ends_during_a_probe_has_its_exit_code() {
        // The command ends at the moment at which the probe looks for its process.
        let arrange = r#"mkdir -p "$HOME/.rscaler/test"; marker=$HOME/.rscaler/$1@1
printf 'claimed 77 1 %s\nstarted 78\n' "$(cat /proc/sys/kernel/random/boot_id)" >"$marker"
kill() { echo 'finished 3' >>"$marker"; return 1; }"#;
        let home = tempfile::tempdir().unwrap();
        let output = run_in(home.path(), &format!("{arrange}\n{PROBE}"), "");
        assert_eq!(probe::read(&output), Some(Probe::Finished { epoch: 1, code: 3 }));
    }

    #[test]
    fn a_time_limit_without_a_group_of_its_own_is_distinguished_from_one_with_it() {
        // `timeout --foreground` behaves like busybox's `timeout`. The shell leads a process group, as it does under sshd.
        for (timeout, expected) in [("timeout", 0), ("timeout --foreground", 9), ("env", 9), ("nowhere", 127)]
        {
            let limit = if timeout.starts_with("timeout") { "-k 5 5" } else { "" };
            let script = format!("{timeout} {limit} sh -c {} sh $$ 2>/dev/null", word(HAS_GROUP));
            let status = Command::new("setsid").args(["-w", "sh", "-c", &script]).status().unwrap();
            assert_eq!(status.code(), Some(expected), "{timeout}");
        }
    }
}
