//! Holds the standard output of a command on its node, so that it can be read whole after the connection or the peer was lost.
//!
//! The script prints into a named pipe. A process beside it, of the same user, copies the beginning into a file in a private
//! directory, and renames that file when the output has ended. It deletes the directory ten minutes later, unless a peer has.
//!
//! Output that is also sent takes the same way behind a `tee`. The outer shell starts that, because it can wait for its end.

use std::time::Duration;

use super::super::connection::Connection;
use super::super::error::Error;
use super::{CommandEnd, Request, Sudo, fence};

/// For how long the output is held after its end.
const HELD_SECONDS: u32 = 600;
/// How long a reader waits for the end of the output. The script has ended by then.
const END_SECONDS: u32 = 10;
/// How long a reader waits for the end of a copy (`Hold::is_copy`). After that, it reads what has been written so far.
const COPY_END_SECONDS: u32 = 2;
const TIMEOUT: Duration = Duration::from_secs(25);
const GONE: i32 = 3;
const STILL_OPEN: i32 = 4;

/// Says where the standard output of a [`Request`] stays.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    /// Identifies the command, like [`super::Fence::token`]. If the command is started again, its new output replaces the old one.
    pub token: String,
    /// The host keeps only this many bytes, and drops the rest of the output.
    pub bytes_max: usize,
    /// Whether the output is also streamed to the peer. If so, the held copy belongs to the login user, the command runs even if no copy
    /// can be held, and a background program does not cause [`Held::StillOpen`].
    pub is_copy: bool,
}

/// The result of reading a command's held output from its host.
#[derive(PartialEq, Eq)]
pub enum Held {
    /// The whole output, up to [`Hold::bytes_max`].
    Whole(Vec<u8>),
    /// A process can still add to the output.
    StillOpen,
    /// The output was deleted, or never written.
    Gone,
}

impl Hold {
    /// Shell code that redirects the output of the shell which runs it.
    pub(super) fn redirect(&self) -> String {
        format!("_h=$({}) || exit 126\nexec >\"$_h/pipe\"; unset _h", self.start())
    }

    /// Shell code that runs `command`, and holds a copy of what it prints after the line that contains `ready`.
    ///
    /// It waits a moment for `tee`, because Dropbear closes a session as soon as its shell ends. If `tee` fails, the copy is
    /// incomplete, and is deleted before descriptor 3 lets it end.
    pub(super) fn copy(&self, command: &str, ready: &str) -> String {
        format!(
            r#"_r=
if command -v tee >/dev/null && _h=$(exec 2>/dev/null; {start}); then
  ( exec <"$_h/tee" 3>"$_h/pipe" 2>/dev/null 8<&- 9<&-; trap '' HUP INT TERM; cd /
    while IFS= read -r _l; do printf '%s\n' "$_l"; case $_l in *'{ready}'*) break;; esac; done
    tee "$_h/pipe" || rm -f "$_h/part"
  ) &
  _r=$!; exec 7>"$_h/tee"
else exec 7>&1
fi
{{ {command}
}} >&7 7>&-
_c=$?; _n=0; exec 7>&-
while [ -n "$_r" ] && [ $_n -lt 50 ] && kill -s 0 $_r; do sleep 0.02 || {{ sleep 1; break; }}; _n=$((_n + 1)); done 2>/dev/null
(exit $_c)"#,
            start = self.start(),
        )
    }

    /// Code for a subshell, which starts the copying process and prints its directory.
    ///
    /// That process is a child of a subshell, so that a `wait` of the script does not see it. It outlives the signals that end the
    /// script, because the output of a script that was ended is needed, too. Unlike `head`, `dd` writes before its input ends.
    fn start(&self) -> String {
        format!(
            r#"umask 077; {remove}
  _d=$(mktemp -d /dev/shm/{name}.XXXXXXXX 2>/dev/null || mktemp -d /var/tmp/{name}.XXXXXXXX) && mkfifo "$_d/pipe" "$_d/tee" || exit
  ( exec </dev/null >/dev/null 2>&1 8<&- 9<&-; trap '' HUP INT TERM; cd /
    {{ dd bs=1 count={bytes} >"$_d/part" || rm -f "$_d/part"; cat && mv "$_d/part" "$_d/whole"; }} <"$_d/pipe"
    _n=0; while [ -e "$_d/whole" ] && [ $_n -lt {HELD_SECONDS} ]; do sleep 1; _n=$((_n + 1)); done
    rm -rf "$_d"
  ) &
  echo "$_d""#,
            remove = self.remove(),
            name = self.name(),
            bytes = self.bytes_max,
        )
    }

    fn read(&self) -> String {
        let give_up = if self.is_copy {
            format!(
                r#"[ $_n -lt {COPY_END_SECONDS} ] || {{ cat "$_d/part" || cat "$_d/whole" || exit {GONE}; exit 0; }}"#
            )
        } else {
            format!("[ $_n -lt {END_SECONDS} ] || exit {STILL_OPEN}")
        };
        self.for_each_directory(&format!(
            r#"_n=0
until [ -e "$_d/whole" ]; do
  [ -d "$_d" ] || exit {GONE}
  {give_up}
  sleep 1; _n=$((_n + 1))
done
exec cat "$_d/whole""#
        )) + &format!("\nexit {GONE}")
    }

    fn remove(&self) -> String {
        self.for_each_directory(r#"rm -rf "$_d""#)
    }

    /// Returns shell code that runs `code` for each directory of this hold. It skips links and directories of other users, because
    /// anybody can create one with such a name.
    fn for_each_directory(&self, code: &str) -> String {
        let name = self.name();
        format!(
            r#"for _d in /dev/shm/{name}.* /var/tmp/{name}.*; do
[ -d "$_d" ] && [ ! -h "$_d" ] && [ -O "$_d" ] || continue
{code}
done"#
        )
    }

    fn name(&self) -> String {
        format!("rscaler-stdout-{}", self.token.replace('/', "-"))
    }
}

impl Connection {
    /// Reads the held output of a command that has ended. `sudo` is that of the command.
    ///
    /// # Errors
    /// Like [`Connection::probe`]. Asking again is harmless.
    pub async fn read_held(&self, hold: &Hold, sudo: Option<Sudo>) -> Result<Held, Error> {
        match self.run_for(hold, hold.read(), sudo).await? {
            (CommandEnd::Exited(0), output) => Ok(Held::Whole(output)),
            (CommandEnd::Exited(GONE), _) => Ok(Held::Gone),
            (CommandEnd::Exited(STILL_OPEN), _) => Ok(Held::StillOpen),
            (other, _) => Err(self.inner.refused(format!("the held output can't be read: {other:?}"))),
        }
    }

    /// Deletes the held output of a command. `sudo` is that of the command.
    ///
    /// # Errors
    /// Like [`Connection::read_held`].
    pub async fn delete_held(&self, hold: &Hold, sudo: Option<Sudo>) -> Result<(), Error> {
        self.run_for(hold, hold.remove(), sudo).await.map(|_| ())
    }

    async fn run_for(
        &self,
        hold: &Hold,
        script: String,
        sudo: Option<Sudo>,
    ) -> Result<(CommandEnd, Vec<u8>), Error> {
        fence::validate_token(&hold.token)?;
        let sudo = if hold.is_copy { None } else { sudo };
        let request = Request { sudo, timeout: TIMEOUT, start_within: TIMEOUT, ..Request::new(script) };
        let (finished, stdout, _) = self.exec(request).await?.collect(hold.bytes_max).await?;
        if !finished.has_all_output {
            return Err(self.inner.lost());
        }
        Ok((finished.outcome, stdout))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::tests::{Node, fenced, token};
    use super::*;
    use rscaler_test_support::sshd::Setup;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd"]
    async fn held_output_is_not_sent_and_can_be_read_until_it_is_deleted() {
        let node = Node::with(Setup::default()).await;
        let hold = Hold { token: token("held"), bytes_max: 8, is_copy: false };
        let script = "wait; echo one; echo two; head -c 200000 /dev/zero; echo said >&2; exit 7";
        let (finished, stdout, stderr) =
            node.run(Request { hold: Some(hold.clone()), ..Request::new(script) }).await;
        assert_eq!((finished.outcome, &*stdout, &*stderr), (CommandEnd::Exited(7), "", "said\n"));
        for _ in 0..2 {
            let held = node.connection.read_held(&hold, None).await.unwrap();
            assert!(held == Held::Whole(b"one\ntwo\n".to_vec()));
        }
        node.connection.delete_held(&hold, None).await.unwrap();
        assert!(node.connection.read_held(&hold, None).await.unwrap() == Held::Gone);
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, dash"]
    async fn a_copy_changes_nothing_for_the_command() {
        for sh in ["/bin/dash", "/bin/bash"] {
            let node = Node::with(Setup { sh: Some(sh), ..Setup::default() }).await;
            let hold = Hold { token: token("copy"), bytes_max: 8, is_copy: true };
            let script = "wait; cat; echo two >/dev/stdout; head -c 200000 /dev/zero; echo said >&2; exit 7";
            let request = Request {
                hold: Some(hold.clone()),
                stdin: "one\n".into(),
                ..fenced(script, &hold.token, 1, None)
            };
            let (finished, stdout, stderr) = node.run(request).await;
            assert_eq!(
                (finished.outcome, stdout.len(), &*stderr),
                (CommandEnd::Exited(7), 200_008, "said\n")
            );
            assert!(!finished.left_processes, "{sh}");
            assert!(
                node.connection.read_held(&hold, None).await.unwrap() == Held::Whole(b"one\ntwo\n".to_vec())
            );
            node.connection.delete_held(&hold, None).await.unwrap();
            node.end().await;
        }
    }
}
