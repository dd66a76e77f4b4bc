//! Finds the jump hosts in `ProxyJump`, in a `ProxyCommand` that is `ssh`, and in options for `ssh`.

use super::address::{self, AddressError};
use super::host::{Host, JUMPS_MAX, TOO_MANY_JUMPS};
use super::secrets::Secret;

/// The flags of `ssh` that take a value.
const WITH_VALUE: &str = "BbcDEeFIiJLlmOoPpQRSWw";

/// Why the jump hosts of a host can't be imported.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProxyError {
    #[error("{TOO_MANY_JUMPS}")]
    TooManyJumps,
    #[error("its jump host: {0}")]
    JumpHost(AddressError),
    #[error(transparent)]
    Port(AddressError),
    #[error(
        "its ProxyCommand is not a plain `ssh -W %h:%p HOST`; rscaler connects directly, or through jump hosts"
    )]
    UnsupportedCommand,
}

/// A command line of `ssh`, without the name of the program.
#[derive(Default)]
pub(super) struct Arguments {
    /// Options by their lower-case names in `ssh_config`. Flags that have no such name keep their own, such as `-W`.
    pub(super) options: Vec<(String, String)>,
    /// The destination and the command.
    words: Vec<String>,
}

impl Arguments {
    pub(super) fn parse(words: impl IntoIterator<Item = String>) -> Arguments {
        let mut arguments = Arguments::default();
        let mut words = words.into_iter();
        while let Some(word) = words.next() {
            // Options may follow the destination, but not the first word of the command.
            let flags = match word.strip_prefix('-') {
                Some(flags) if arguments.words.len() < 2 => flags,
                _ => {
                    arguments.words.push(word);
                    continue;
                }
            };
            let Some(at) = flags.find(|flag| WITH_VALUE.contains(flag)) else { continue };
            let (flag, attached) = flags[at..].split_at(1);
            let value =
                if attached.is_empty() { words.next().unwrap_or_default() } else { attached.to_string() };
            arguments.options.push(match flag {
                "i" => ("identityfile".to_string(), value),
                "l" => ("user".to_string(), value),
                "p" => ("port".to_string(), value),
                "J" => ("proxyjump".to_string(), value),
                "o" => {
                    let (keyword, rest) = split_keyword(value.trim());
                    (keyword.to_lowercase(), rest.to_string())
                }
                _ => (format!("-{flag}"), value),
            });
        }
        arguments
    }

    /// The first value of an option, which is the one that `ssh` uses.
    pub(super) fn get(&self, option: &str) -> Option<&str> {
        self.options.iter().find(|(name, _)| name == option).map(|(_, value)| value.as_str())
    }
}

/// Splits `Keyword value` or `Keyword=value`.
pub(super) fn split_keyword(line: &str) -> (&str, &str) {
    let (keyword, rest) = line.split_at(line.find([' ', '\t', '=']).unwrap_or(line.len()));
    let rest = rest.trim_start();
    (keyword, rest.strip_prefix('=').unwrap_or(rest).trim_start())
}

/// The hosts of a `ProxyJump`, the outermost first.
pub(super) fn of_jump(text: &str) -> Result<Vec<Host>, ProxyError> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(Vec::new());
    }
    if text.split(',').count() > JUMPS_MAX {
        return Err(ProxyError::TooManyJumps);
    }
    text.split(',').map(|hop| jump_host(hop.trim())).collect()
}

fn jump_host(text: &str) -> Result<Host, ProxyError> {
    address::parse(text).map(Host::from).map_err(ProxyError::JumpHost)
}

/// The jump hosts of a `ProxyCommand`, the outermost first. The command is only read. The error does not quote it, because it
/// may contain a password.
pub(super) fn of_command(command: &str) -> Result<Vec<Host>, ProxyError> {
    if command.eq_ignore_ascii_case("none") {
        return Ok(Vec::new());
    }
    let words = shlex::split(command).ok_or(ProxyError::UnsupportedCommand)?;
    let mut words = words.into_iter().skip_while(|word| word == "exec");
    // `shlex` has removed the backslashes of `C:\Windows\System32\OpenSSH\ssh.exe`.
    let is_of_windows = command.contains("\\ssh.exe");
    let is_ssh = words.next().is_some_and(|program| {
        matches!(program.rsplit('/').next(), Some("ssh" | "ssh.exe"))
            || is_of_windows && program.ends_with("ssh.exe")
    });
    let arguments = Arguments::parse(words);
    let (destination, remote) = arguments.words.split_first().ok_or(ProxyError::UnsupportedCommand)?;
    let remote = remote.join(" ");
    let remote = remote.trim_end_matches("2>/dev/null").trim_end_matches("2> /dev/null").trim();
    let forwards = match arguments.get("-W") {
        Some(target) => ["%h:%p", "[%h]:%p"].contains(&target) && remote.is_empty(),
        None => is_netcat_to_target(remote),
    };
    let is_plain = ["-F", "proxycommand", "hostname"].iter().all(|option| arguments.get(option).is_none());
    if !(is_ssh && forwards && is_plain) {
        return Err(ProxyError::UnsupportedCommand);
    }
    let mut hops = of_jump(arguments.get("proxyjump").unwrap_or("none"))?;
    let mut hop = jump_host(destination)?;
    if let Some(port) = arguments.get("port") {
        hop.port = Some(address::port(port).map_err(ProxyError::Port)?);
    }
    hop.login.user = arguments.get("user").map(str::to_string).or(hop.login.user);
    hop.login.key = arguments.get("identityfile").map(|path| Secret::File(path.to_string()));
    hops.push(hop);
    Ok(hops)
}

/// Whether the command that runs on the jump host only connects to the target, as `nc %h %p` does.
fn is_netcat_to_target(command: &str) -> bool {
    let mut words = command.split(' ').skip_while(|word| *word == "exec");
    words.next().is_some_and(|program| ["nc", "ncat", "netcat"].contains(&program))
        && words.all(|word| word.starts_with(['-', '%']) || word.parse::<u32>().is_ok())
        && command.ends_with(" %h %p")
}
