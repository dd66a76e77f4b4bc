//! Identifies a kept shell on a node, so that it can be killed.

/// How checks are isolated; see `shell/bootstrap.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Isolation {
    Group,
    Pipe,
    None,
}

impl Isolation {
    pub(crate) fn from_letter(letter: &[u8]) -> Option<Self> {
        match letter {
            b"g" => Some(Self::Group),
            b"p" => Some(Self::Pipe),
            b"n" => Some(Self::None),
            _ => None,
        }
    }
}

/// Identifies a kept shell on a node, also after its connection was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) isolation: Isolation,
    pub(crate) pid: u32,
    /// The start time of the shell's process. `None` if the node does not report it.
    pub(crate) start: Option<u64>,
}

impl Identity {
    /// Parses what a new shell prints after the nonce.
    pub(crate) fn parse(value: &[u8]) -> Option<Self> {
        let mut parts = std::str::from_utf8(value).ok()?.split(':');
        let isolation = Isolation::from_letter(parts.next()?.as_bytes())?;
        // A process id of 0 or 1 is not accepted, because `kill` would treat it as a request to signal all processes.
        let pid = parts.next()?.parse().ok().filter(|pid| *pid > 1)?;
        let start = parts.next()?.parse().ok();
        Some(Self { isolation, pid, start })
    }

    /// Shell code that kills the shell, its check and the processes that the check left behind. With [`Isolation::Group`], the
    /// shell itself kills the check's process group when it ends. Only the shell knows the group, and it forgets the group when
    /// that is empty, because its number may be used again.
    pub(crate) fn kill(&self) -> String {
        let pid = self.pid;
        match self.isolation {
            Isolation::Group => format!(
                "kill -s TERM {pid} && {{ i=0; while kill -s 0 {pid} && [ $i -lt 20 ]; do i=$((i+1)); \
                 sleep 0.05 || sleep 1; done; kill -s KILL -- -{pid}; }} 2>/dev/null"
            ),
            Isolation::Pipe => format!("kill -s KILL -- -{pid}"),
            Isolation::None => format!("kill -s KILL -- -{pid} || kill -s KILL {pid}"),
        }
    }

    /// Like [`Identity::kill`], but only if the process id still belongs to this shell. For use at a later time.
    pub(crate) fn kill_if_same(&self) -> String {
        let (pid, Some(start)) = (self.pid, self.start) else { return String::new() };
        let kill = self.kill();
        format!(
            "if read -r t </proc/{pid}/stat; then set -- ${{t##*) }}; [ \"${{20}}\" = {start} ] && {{ {kill}; }}; fi 2>/dev/null\n"
        )
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn answers_of_a_new_shell_are_read() {
        let good = Identity { isolation: Isolation::Group, pid: 12, start: Some(345) };
        let table: Vec<(&str, &[u8], Option<Identity>)> = vec![
            ("all", b"g:12:345", Some(good)),
            ("no start", b"p:12:-", Some(Identity { isolation: Isolation::Pipe, start: None, ..good })),
            ("init", b"g:1:345", None),
            ("everybody", b"g:0:345", None),
            ("negative", b"g:-5:345", None),
            ("other letter", b"x:12:345", None),
            ("cut short", b"g:12", None),
            ("not text", b"g:\xff:345", None),
        ];
        for (name, value, expected) in table {
            assert_eq!(Identity::parse(value), expected, "{name}");
        }
    }
}
