//! `ssh`, `cp` and `ssh-config` give access to the terminals and files of hosts through the user's own OpenSSH.
//!
//! OpenSSH starts the hidden command `rscaler tunnel` as its `ProxyCommand`. The tunnel connects its stdin and stdout to an SSH server in
//! a peer, which forwards to the host. So everything works as with any other host, but the user needs no key for the host.

use std::os::unix::process::CommandExt;
use std::process::Command;

use clap::Args;
use rscaler_types::{Kind, Name};
use tokio::io::{AsyncWriteExt, BufReader, copy_buf, stdin, stdout};

use crate::complete;
use crate::connection;
use crate::context::Where;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::printable;
use crate::values;
use rscaler_gateway::{ANY_USER, refuse_ssh};

/// The name of the hidden command.
pub(crate) const TUNNEL: &str = "tunnel";
/// Host names get this suffix in OpenSSH's configuration, so that they differ from the names of other hosts.
const SUFFIX: &str = ".rscaler";
/// How many bytes are passed on at once.
const PIECE_BYTES: usize = 64 << 10;

/// The options that are passed to OpenSSH. The peer's SSH server has a new host key each time, so TLS and the token protect the connection
/// instead.
const OPTIONS: [(&str, &str); 7] = [
    ("User", ANY_USER),
    ("StrictHostKeyChecking", "no"),
    ("UserKnownHostsFile", "/dev/null"),
    ("GlobalKnownHostsFile", "/dev/null"),
    ("PubkeyAuthentication", "no"),
    ("ServerAliveInterval", "30"),
    ("LogLevel", "ERROR"),
];

#[derive(Args, Debug)]
pub struct SshArgs {
    /// The host
    #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
    node: Name,
    /// Forward a local port to a port on the host's loopback interface, such as 8080:localhost:80
    #[arg(short = 'L', long, value_name = "PORT:HOST:PORT")]
    forward: Vec<String>,
    /// Only forward ports; run nothing on the host
    #[arg(short = 'N', long, requires = "forward", conflicts_with = "command")]
    no_command: bool,
    /// Give the command a terminal
    #[arg(short = 't', long, requires = "command")]
    terminal: bool,
    /// Keep each argument of the command as it is. Without this, the host's shell splits them again, as with OpenSSH
    #[arg(long)]
    quote: bool,
    // This flag is accepted so that `exec -it` works as in kubectl. It has no effect, because standard input is always passed on.
    #[arg(short = 'i', hide = true)]
    _interactive: bool,
    /// A command to run instead of the login shell, after `--`
    #[arg(last = true)]
    command: Vec<String>,
}

#[derive(Args, Debug)]
pub struct CpArgs {
    /// Copy directories, too
    #[arg(short = 'r', long)]
    recursive: bool,
    /// Files on this machine, or on a host as HOST:PATH
    #[arg(required = true, value_name = "FROM", add = complete::files_and_nodes())]
    from: Vec<String>,
    /// Where to: a path on this machine, or HOST:PATH
    #[arg(value_name = "TO", add = complete::files_and_nodes())]
    to: String,
}

/// Options of the hidden command.
#[derive(Args, Debug)]
pub struct TunnelArgs {
    /// The name with which the SSH client logs in
    #[arg(long)]
    user: Option<String>,
    /// The name of the host, with or without `.rscaler`
    node: String,
}

/// Runs `rscaler ssh`. Replaces this process with `ssh`, so that signals, the terminal and the exit status are its own.
pub(crate) fn ssh(at: &Where, args: SshArgs) -> Done {
    let mut ssh = open_ssh("ssh", at)?;
    for forward in &args.forward {
        ssh.args(["-L", forward]);
    }
    if args.no_command {
        ssh.arg("-N");
    }
    if args.terminal {
        ssh.arg("-t");
    }
    // Without `--`, `ssh` also looks for options after the host, where the command begins.
    ssh.args(["--", &format!("{}{SUFFIX}", args.node)]);
    if args.quote && args.command.len() > 1 {
        // Quote the words only if there are several. A single word is passed on as a script, as `run` does.
        let words = args.command.iter().map(String::as_str);
        ssh.arg(shlex::try_join(words).map_err(|error| Failure::Usage(error.to_string()))?);
    } else {
        ssh.args(&args.command);
    }
    replace_by(ssh)
}

pub(crate) fn cp(at: &Where, args: CpArgs) -> Done {
    let mut scp = open_ssh("scp", at)?;
    if args.recursive {
        scp.arg("-r");
    }
    scp.arg("--");
    let mut names_node = false;
    for path in args.from.iter().chain([&args.to]) {
        let place = place(path)?;
        names_node |= place.is_some();
        scp.arg(place.as_ref().unwrap_or(path));
    }
    if !names_node {
        return Err(Failure::Usage("say which host, as in `rscaler cp app.log web01:/tmp`".to_string()));
    }
    replace_by(scp)
}

/// Converts a remote path such as `web01:/tmp` to the form that scp needs. Returns `None` for a local path, which may contain a colon
/// after a slash.
fn place(path: &str) -> Result<Option<String>, Failure> {
    match path.split_once(':') {
        Some((node, path)) if !node.contains('/') => {
            let node = values::name(node).map_err(|why| {
                Failure::Usage(format!(
                    "`{node}` is not the name of a host: {why}. Write ./ before a file with a colon"
                ))
            })?;
            Ok(Some(format!("{node}{SUFFIX}:{path}")))
        }
        _ => Ok(None),
    }
}

/// OpenSSH's `program`, with its options for the control plane that `at` names.
fn open_ssh(program: &str, at: &Where) -> Result<Command, Failure> {
    let context = at.resolve()?;
    let mut command = Command::new(program);
    command.arg("-o").arg(format!("ProxyCommand={}", proxy_command(None)?));
    for (name, value) in OPTIONS {
        command.arg("-o").arg(format!("{name}={value}"));
    }
    // Turn off connection sharing: a shared connection could belong to another control plane with a host of the same name.
    command.args(["-o", "ControlPath=none"]);
    // Pass the context in the environment, because other users of this machine could read a token on the command line.
    for (name, value) in
        [("RSCALER_API", Some(context.api)), ("RSCALER_TOKEN", context.token), ("RSCALER_CA", context.ca)]
    {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    command.env("RSCALER_ALLOW_HTTP", context.allow_http.to_string()).env_remove("RSCALER_CONTEXT");
    Ok(command)
}

fn proxy_command(context: Option<&str>) -> Result<String, Failure> {
    let program = std::env::current_exe()?.display().to_string();
    let context = context.map(|name| format!("--context {} ", quoted(name))).unwrap_or_default();
    Ok(format!("{} {context}{TUNNEL} --user '%r' '%n'", quoted(&program)))
}

/// Quotes text as one word for the shell that OpenSSH starts. `%` is doubled, because OpenSSH would expand it.
fn quoted(text: &str) -> String {
    rscaler_util::shell::quote(text).replace('%', "%%")
}

fn replace_by(mut command: Command) -> Done {
    let error = command.exec();
    let program = command.get_program().display();
    Err(Failure::Failed(format!("`{program}` can't be started: {error}. It is part of OpenSSH's client")))
}

pub(crate) fn config(at: &Where) -> Done {
    let mut text = format!("Host *{SUFFIX}\n    ProxyCommand {}", proxy_command(at.context().as_deref())?);
    for (name, value) in OPTIONS {
        text += &format!("\n    {name} {value}");
    }
    output::print_line(&text)
}

/// Runs the hidden command `rscaler tunnel`.
pub(crate) async fn tunnel(at: &Where, args: TunnelArgs) -> Done {
    let node = args.node.strip_suffix(SUFFIX).unwrap_or(&args.node);
    let opened = match connection::open_without_retries(at) {
        Ok(client) => client.open_ssh(node, args.user.as_deref()).await.map_err(Failure::from),
        Err(failure) => Err(failure),
    };
    let stream = match opened {
        Ok(stream) => stream,
        Err(failure) => {
            let why = printable(&failure.message().unwrap_or_default()).replace('\n', "\r\n");
            refuse_ssh(stdin(), stdout(), &format!("rscaler: {why}")).await;
            return Err(Failure::Status(failure.exit_status()));
        }
    };
    let (from_peer, mut to_peer) = tokio::io::split(stream);
    let sending = async {
        let mut input = BufReader::with_capacity(PIECE_BYTES, stdin());
        copy_buf(&mut input, &mut to_peer).await?;
        to_peer.shutdown().await
    };
    let receiving = async {
        let mut output = stdout();
        copy_buf(&mut BufReader::with_capacity(PIECE_BYTES, from_peer), &mut output).await?;
        output.flush().await
    };
    // The tunnel ends when either direction ends. Errors are ignored, because OpenSSH itself reports an unexpected disconnect.
    let _ = tokio::select! {
        sent = sending => sent,
        received = receiving => received,
    };
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_path_on_a_node_has_a_name_before_its_first_colon() {
        for (path, there) in [
            ("web01:/tmp/a:b", Some("web01.rscaler:/tmp/a:b")),
            ("web01:", Some("web01.rscaler:")),
            ("app.log", None),
            ("./web01:x", None),
            ("/tmp/web01:x", None),
        ] {
            assert_eq!(place(path).unwrap().as_deref(), there, "{path}");
        }
        for wrong in ["-oProxyCommand=x:y", "ops@web01:x", ":x"] {
            assert_eq!(place(wrong).unwrap_err().exit_status(), 2, "{wrong}");
        }
    }

    #[test]
    fn the_tunnel_may_use_plain_http_if_its_command_may() {
        use clap::FromArgMatches as _;

        let options = Where::augment_args(clap::Command::new("rscaler"));
        let given =
            options.get_matches_from(["rscaler", "--api", "http://proxy.example.org", "--allow-http"]);
        let ssh = open_ssh("ssh", &Where::from_arg_matches(&given).unwrap()).unwrap();
        let (_, value) = ssh.get_envs().find(|(name, _)| *name == "RSCALER_ALLOW_HTTP").unwrap();
        assert_eq!(value.unwrap(), "true");
    }

    #[test]
    fn a_program_is_one_word_for_the_shell_and_has_no_tokens_of_openssh() {
        assert_eq!(quoted("/a b/it's 5%/rscaler"), r#""/a b/it's 5%%/rscaler""#);
    }
}
