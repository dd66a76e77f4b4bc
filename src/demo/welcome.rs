//! The text that the demo prints when it is ready: addresses, and commands to try. Pure, except that it searches `PATH`.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use rscaler_util::shell;

use super::control::Status;
use super::jvm::PROFILE;
use super::seed::{CLUSTER, DEPLOY, LOAD, RELEASE, TRIGGER};

/// The width of the column with commands.
const WIDTH: usize = 42;

/// The programs on this machine that optional parts of the demo need.
#[derive(Clone, Copy, Debug)]
pub(super) struct Installed {
    /// Whether Java is installed, so that the demo monitors a JVM.
    pub(super) java: bool,
    /// Whether Python is installed, so that the peers can run Fabric scripts.
    pub(super) python: bool,
}

/// Returns the welcome text. `program` is the path of this program if `rscaler` is not in `PATH`.
pub(super) fn text(
    status: &Status,
    program: Option<&Path>,
    temporary: bool,
    needs_dir: bool,
    installed: Installed,
) -> String {
    let mut text = String::from("\n");
    let urls: Vec<_> = status.peers.iter().map(|peer| peer.api.as_str()).collect();
    for peer in &status.peers {
        let Some(pid) = peer.pid else { continue };
        let leads = if peer.leads { ", leads" } else { "" };
        push_line(&mut text, &format!("  {}   {}   process {pid}{leads}", peer.name, peer.api));
    }
    let kept = if temporary { "removed at the end" } else { "kept" };
    push_line(&mut text, &format!("  data {} ({kept})", status.dir.display()));
    push_line(&mut text, &format!("  token {}", status.token_file.display()));

    push_line(&mut text, "\nIn another terminal:\n");
    if let Some(program) = program {
        push_line(&mut text, &format!("  alias rscaler={}", shell::quote(&program.display().to_string())));
    }
    push_line(&mut text, &format!("  export RSCALER_API={}", urls.join(",")));
    let token_file = shell::quote(&status.token_file.display().to_string());
    push_line(&mut text, &format!("  export RSCALER_TOKEN=$(cat {token_file})"));
    text.push('\n');

    let host = status.hosts.first().map_or("web01", |host| host.name.as_str());
    let dir = if needs_dir {
        format!("--dir {} ", shell::quote(&status.dir.display().to_string()))
    } else {
        String::new()
    };
    let mut hint = |command: String, why: &str| {
        let _ = writeln!(text, "  {command:<WIDTH$} # {why}");
    };
    hint("rscaler status".to_owned(), "peers, hosts, triggers");
    hint(format!("rscaler query {LOAD} --cluster {CLUSTER}"), "samples of the hosts, kept by every peer");
    hint(format!("rscaler demo {dir}load {host} 0.9"), &format!("it soon fires the trigger {TRIGGER}"));
    hint(format!("rscaler trigger show {TRIGGER}"), "ok, pending, firing, and why");
    hint("rscaler scale shop".to_owned(), "this cluster grows and shrinks with its traffic, by itself");
    hint("rscaler incidents --since 1h".to_owned(), "what went wrong, why, and what repaired it");
    hint(format!("rscaler jobs run {RELEASE}"), "a good version goes from host to host");
    hint("rscaler runs list".to_owned(), "what was run, and how it ended");
    if installed.python {
        hint(
            format!("rscaler run --cluster {CLUSTER} --action {DEPLOY}"),
            "a Fabric script asks for a version: see `rscaler query version`",
        );
    }
    if installed.java {
        hint(format!("rscaler jmx browse {host}/{PROFILE} 'demo:*'"), "the MBeans of a JVM, over JMX");
        hint(
            format!("rscaler run --node {host} --action rush"),
            "more orders for it: see `rscaler query orders`",
        );
    }
    if status.peers.len() >= 3
        && let Some(leader) = status.peers.iter().find(|peer| peer.leads)
        && let Some(pid) = leader.pid
    {
        hint(format!("kill -9 {pid}"), &format!("{} leads; nothing stops without it", leader.name));
        hint(format!("rscaler demo {dir}restart {}", leader.name), "it catches up and takes work again");
    }
    if !installed.java {
        push_line(
            &mut text,
            "\nNo Java is installed here: with `apt install default-jre-headless` the demo also monitors a JVM.",
        );
    }
    if let Some(url) = urls.first() {
        push_line(&mut text, &format!("\nOr in a browser, with that token: {url}"));
    }
    push_line(&mut text, "\nCtrl-C ends everything. What happens:\n");
    text
}

fn push_line(text: &mut String, line: &str) {
    text.push_str(line);
    text.push('\n');
}

/// The path of this program, or `None` if `rscaler` in `PATH` is this program.
pub(super) fn program_to_name(program: &Path) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let first = std::env::split_paths(&path).map(|dir| dir.join("rscaler")).find(|file| file.is_file());
    let is_on_path =
        first.is_some_and(|file| std::fs::canonicalize(file).ok() == std::fs::canonicalize(program).ok());
    if is_on_path { None } else { Some(program.to_owned()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::{HostStatus, PeerStatus};

    fn status(peers: u16) -> Status {
        let peer = |n: u16| PeerStatus {
            name: format!("p{n}"),
            api: format!("http://127.0.0.1:740{n}"),
            pid: Some(100 + u32::from(n)),
            ended: None,
            leads: n == 2,
            log: format!("/tmp/demo/peers/p{n}.log").into(),
            log_from: 0,
        };
        let addr = std::net::SocketAddr::from(([127, 0, 0, 1], 4022));
        Status {
            dir: "/tmp/my demo".into(),
            pid: 5,
            token_file: "/tmp/my demo/admin.token".into(),
            peers: (1..=peers).map(peer).collect(),
            hosts: vec![HostStatus { name: "web01".into(), addr, load1: None }],
        }
    }

    const ALL: Installed = Installed { java: true, python: true };
    const NONE: Installed = Installed { java: false, python: false };

    #[test]
    fn the_commands_can_be_pasted() {
        let text = text(&status(3), Some("/opt/r s/rscaler".as_ref()), true, false, ALL);
        for line in [
            "  p2   http://127.0.0.1:7402   process 102, leads",
            "  alias rscaler='/opt/r s/rscaler'",
            "  export RSCALER_API=http://127.0.0.1:7401,http://127.0.0.1:7402,http://127.0.0.1:7403",
            "  export RSCALER_TOKEN=$(cat '/tmp/my demo/admin.token')",
            "  rscaler demo load web01 0.9                # it soon fires the trigger memory",
            "  rscaler run --cluster web --action deploy  # a Fabric script asks for a version: see `rscaler query version`",
            "  rscaler jmx browse web01/shop 'demo:*'     # the MBeans of a JVM, over JMX",
            "  kill -9 102                                # p2 leads; nothing stops without it",
            "  rscaler demo restart p2                    # it catches up and takes work again",
        ] {
            assert!(text.lines().any(|l| l == line), "{line}\n{text}");
        }
    }

    #[test]
    fn the_welcome_omits_commands_that_cannot_work() {
        let alone = text(&status(1), None, false, false, NONE);
        assert!(alone.contains("apt install") && !alone.contains("jmx browse"), "{alone}");
        assert!(!alone.contains("deploy"), "{alone}");
        assert!(!alone.contains("kill -9") && !alone.contains("alias"), "{alone}");
        assert!(alone.contains("(kept)"));
        let several = text(&status(3), None, false, true, NONE);
        assert!(several.contains("rscaler demo --dir '/tmp/my demo' load web01 0.9"), "{several}");
    }
}
