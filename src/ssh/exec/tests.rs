//! Tests of commands with real sshd servers.

#![allow(clippy::unwrap_used)]

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::time::timeout;

use super::super::testing::{pool, quick_options};
use super::super::{CheckEnd, Connection, Error, Pool, Urgency};
use super::probe::Probe;
use super::*;
use crate::testing::SshdExt;
use rscaler_test_support::sshd::{Setup, Sshd, odd_seconds, send_signal, sleepers};
use rscaler_test_support::wait::eventually;

pub(super) struct Node {
    sshd: Sshd,
    pool: Pool,
    pub(super) connection: Connection,
}

impl Node {
    async fn start(sh: &'static str) -> Self {
        Self::with(Setup { sh: Some(sh), ..Setup::default() }).await
    }

    pub(super) async fn with(setup: Setup) -> Self {
        let sshd = Sshd::start(setup);
        let (pool, _) = pool(quick_options());
        let connection = pool.connection("n", &Arc::new(sshd.endpoint()), Urgency::Now).await.unwrap();
        Self { sshd, pool, connection }
    }

    pub(super) async fn run(&self, request: Request) -> (Finished, String, String) {
        let running = self.connection.exec(request).await.unwrap();
        let (finished, stdout, stderr) = running.collect(10 << 20).await.unwrap();
        (finished, text(&stdout), text(&stderr))
    }

    async fn reconnect(&mut self) {
        let endpoint = Arc::new(self.sshd.endpoint());
        self.connection = self.pool.connection("n", &endpoint, Urgency::Now).await.unwrap();
    }

    pub(super) async fn end(self) {
        self.pool.shutdown().await;
    }
}

async fn nodes() -> Vec<Node> {
    vec![Node::start("/bin/dash").await, Node::start("/bin/bash").await]
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// A token that no other test and no earlier run has used.
pub(super) fn token(name: &str) -> String {
    format!("test/{name}-{}", crate::quote::nonce())
}

pub(super) fn fenced(script: &str, token: &str, epoch: u64, known: Option<u64>) -> Request {
    let fence = Fence { token: token.to_owned(), epoch, known };
    Request { fence: Some(fence), ..Request::new(script) }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn arguments_environment_and_stdin_arrive_unchanged() {
    let nasty = [
        "",
        " ",
        "it's \"quoted\" $HOME `id` \\",
        "two\nlines\n",
        "-n",
        "größe €",
        "*",
        ";exit 9",
        "\u{1}\u{1b}[31m",
    ];
    // Also with another interpreter, which gets the script as a file.
    for (node, first_line) in nodes().await.into_iter().zip(["", "#!/bin/bash\n"]) {
        let request = Request {
            args: nasty.iter().map(|arg| (*arg).to_owned()).collect(),
            env: nasty
                .iter()
                .enumerate()
                .map(|(nr, value)| (format!("V{nr}"), (*value).to_owned()))
                .collect(),
            stdin: Bytes::from_static(b"first line\nsecond \x00 \xff line, no newline"),
            ..Request::new(format!(
                "{first_line}for a; do printf '<%s>' \"$a\"; done; echo; printf '<%s>' \"$V0\" \"$V1\" \"$V2\" \"$V3\" \"$V4\" \
                 \"$V5\" \"$V6\" \"$V7\" \"$V8\"; echo; IFS= read -r l; echo \"[$l]\"; cat >&2; exit 5",
            ))
        };
        let (finished, stdout, stderr) = node.run(request).await;
        let all: String = nasty.iter().map(|arg| format!("<{arg}>")).collect();
        assert_eq!(stdout, format!("{all}\n{all}\n[first line]\n"));
        assert_eq!(stderr, text(b"second \x00 \xff line, no newline"));
        assert_eq!(finished.outcome, CommandEnd::Exited(5));
        assert!(!finished.left_processes);
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn the_file_of_a_script_is_gone_when_its_run_has_ended() {
    for node in nodes().await {
        let (finished, file, _) =
            node.run(Request::new("#!/bin/bash\ngrep -q grep \"$0\" && echo \"$0\"")).await;
        assert_eq!(finished.outcome, CommandEnd::Exited(0));
        assert!(file.contains("/script-") && !PathBuf::from(file.trim()).exists(), "{file}");

        // The file is deleted even if the script has to be killed.
        let script = "#!/bin/bash\ntrap '' TERM; echo \"$0\"; while :; do sleep 0.1; done";
        let request = Request { grace: Duration::from_millis(200), ..Request::new(script) };
        let mut running = node.connection.exec(request).await.unwrap();
        let Some(OutputPiece::Stdout(file)) = running.next().await else { panic!("no name of a file") };
        let file = PathBuf::from(text(&file).trim());
        assert!(file.exists());
        running.cancel();
        assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
        eventually("the file is gone", Duration::from_secs(5), || !file.exists()).await;
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn nothing_of_a_request_shows_in_ps() {
    let node = Node::start("/bin/dash").await;
    let secret = crate::quote::nonce();
    let request = Request {
        args: vec![secret.clone()],
        env: vec![("V".into(), secret.clone())],
        stdin: secret.clone().into(),
        ..Request::new(format!(": {secret}; ps -eo args; : $V"))
    };
    let (_, stdout, _) = node.run(request).await;
    assert!(stdout.contains("sshd"), "{stdout}");
    assert!(!stdout.contains(&secret), "{stdout}");
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn scripts_end_as_they_end() {
    let table: Vec<(&str, &str, CommandEnd, &str)> = vec![
        ("empty", "", CommandEnd::Exited(0), ""),
        ("exit", "echo a; exit 3", CommandEnd::Exited(3), "a\n"),
        ("exec", "exec echo a", CommandEnd::Exited(0), "a\n"),
        ("signal", "kill -9 $$", CommandEnd::Exited(137), ""),
        ("syntax", "if", CommandEnd::Exited(2), ""),
        ("heredoc", "cat <<X\n$((1+1))\nX", CommandEnd::Exited(0), "2\n"),
        ("begins with a dash", "-x 2>/dev/null || echo a", CommandEnd::Exited(0), "a\n"),
        ("name", "echo $0 $#", CommandEnd::Exited(0), "sh 0\n"),
        ("home", "cd; pwd -P >/dev/null && echo a", CommandEnd::Exited(0), "a\n"),
    ];
    for node in nodes().await {
        for (name, script, outcome, stdout) in &table {
            let (finished, out, err) = node.run(Request::new(*script)).await;
            // After a syntax error dash exits with 2, bash with 1 or 2.
            if *name == "syntax" {
                assert!(matches!(finished.outcome, CommandEnd::Exited(1 | 2)), "{finished:?}");
                assert!(!err.is_empty());
                continue;
            }
            assert_eq!((&finished.outcome, out.as_str()), (outcome, *stdout), "{name}");
        }
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn large_script_large_stdin_and_large_output_do_not_block_each_other() {
    for node in nodes().await {
        let script = format!("# {}\nmd5sum >&2 <<X\nx\nX\ncat", "y".repeat(1_000_000));
        let stdin: Bytes = (0..8_000_000_u32).map(|nr| (nr % 251) as u8).collect::<Vec<_>>().into();
        let request = Request { stdin: stdin.clone(), ..Request::new(script) };

        let running = node.connection.exec(request).await.unwrap();
        let (finished, stdout, _) = running.collect(usize::MAX).await.unwrap();

        assert_eq!(finished.outcome, CommandEnd::Exited(0));
        assert!(stdout == stdin, "{} of {} bytes", stdout.len(), stdin.len());
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn script_need_not_read_its_stdin() {
    let node = Node::start("/bin/dash").await;
    let request = Request { stdin: vec![7; 20_000_000].into(), ..Request::new("echo done") };
    let (finished, stdout, _) = node.run(request).await;
    assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "done\n"));
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn output_comes_while_the_command_runs() {
    let node = Node::start("/bin/dash").await;
    let mut running = node.connection.exec(Request::new("echo one; sleep 60")).await.unwrap();
    let first = tokio::time::timeout(Duration::from_secs(10), running.next()).await.unwrap();
    assert_eq!(first, Some(OutputPiece::Stdout("one\n".into())));
    running.cancel();
    assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn output_that_is_not_taken_is_cut_and_the_connection_goes_on() {
    let node = Node::start("/bin/dash").await;
    let gate = node.sshd.dir().join("gate");
    let script = format!("head -c 50000000 /dev/zero; echo; echo end; : >{}; sleep 60", gate.display());
    let mut running = node.connection.exec(Request::new(script)).await.unwrap();

    // The output is not read. Other users of the connection must not be affected.
    let deadline = Instant::now() + Duration::from_secs(30);
    let mut after = 0;
    while after < 20 {
        let output =
            node.connection.run_check("echo 1", Duration::from_secs(5), Default::default()).await.unwrap();
        assert_eq!(output.end, CheckEnd::Exited(0));
        assert!(Instant::now() < deadline, "the output is held up");
        after += u32::from(gate.exists());
    }

    let mut kept = 0;
    let mut gaps = 0;
    while kept + gaps < 50_000_005 {
        match timeout(Duration::from_secs(20), running.next()).await.unwrap().unwrap() {
            OutputPiece::Stdout(data) | OutputPiece::Stderr(data) => kept += data.len() as u64,
            OutputPiece::Gap(bytes) => gaps += bytes,
        }
    }
    assert_eq!(kept + gaps, 50_000_005);
    assert!(kept <= 3 << 20, "{kept}");
    drop(running);
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn too_much_output_ends_the_command() {
    let node = Node::start("/bin/dash").await;
    let request = Request { output_bytes_max: 5_000_000, ..Request::new("trap '' PIPE; yes") };
    let finished = node.connection.exec(request).await.unwrap().wait().await.unwrap();
    assert_eq!(finished.outcome, CommandEnd::TooMuchOutput);
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn time_limit_ends_the_whole_group_even_if_it_ignores_term() {
    for node in nodes().await {
        let mark = odd_seconds();
        let request = Request {
            timeout: Duration::from_millis(500),
            grace: Duration::from_millis(500),
            ..Request::new(format!(
                "trap '' TERM HUP; sh -c 'trap \"\" TERM; sleep {mark}; :' & (trap '' TERM; sleep {mark}; :); sleep {mark}"
            ))
        };
        let running = node.connection.exec(request).await.unwrap();
        let finished = timeout(Duration::from_secs(30), running.wait()).await.unwrap().unwrap();
        assert_eq!(finished.outcome, CommandEnd::TimedOut);
        eventually("the group is gone", Duration::from_secs(5), || sleepers(&mark).is_empty()).await;
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_cancel_ends_every_process_of_a_command_but_no_service() {
    for node in nodes().await {
        let [work, service] = [odd_seconds(), odd_seconds()];
        let script = format!(
            "setsid sleep {service} >/dev/null 2>&1 &
            (setsid sleep {service} &)
            (timeout 99 sleep {work} &)
            (trap '' TERM; exec sleep {work}) >/dev/null 2>&1 &
            timeout 99 sh -c 'trap \"\" TERM; exec sleep {work}' &
            setsid sleep {work} >/dev/null 2>&1
            echo after"
        );
        let request =
            Request { grace: Duration::from_millis(500), ..fenced(&script, &token("all"), 1, None) };
        let running = node.connection.exec(request).await.unwrap();
        eventually("all run", Duration::from_secs(20), || {
            (sleepers(&work).len(), sleepers(&service).len()) == (4, 2)
        })
        .await;
        running.cancel();
        let (finished, stdout, _) = running.collect(100).await.unwrap();
        let left = [sleepers(&work), sleepers(&service)];
        left.concat().into_iter().for_each(|pid| send_signal(pid, "KILL"));
        assert_eq!(left.map(|pids| pids.len()), [0, 2]);
        assert_eq!(
            (finished.outcome, finished.survivors, stdout),
            (CommandEnd::Cancelled, Vec::new(), Vec::new())
        );
        node.end().await;
    }
}

/// The first command on a connection tests which tools exist. Later commands use its result.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn every_command_has_a_group_of_its_own_which_ends_without_the_shell_around_it() {
    for node in nodes().await {
        for name in ["first", "second"] {
            let token = token(name);
            let mark = odd_seconds();
            let script = format!("sleep {mark} & sleep {mark}");
            let running = node.connection.exec(fenced(&script, &token, 1, None)).await.unwrap();
            eventually("it runs", Duration::from_secs(5), || sleepers(&mark).len() == 2).await;
            running.cancel();
            assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
            eventually("the group is gone", Duration::from_secs(5), || sleepers(&mark).is_empty()).await;
            let probe = node.connection.probe(&token).await.unwrap();
            assert!(matches!(probe, Probe::Finished { epoch: 1, .. }), "{name}: {probe:?}");
        }
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn cancel_lets_the_script_clean_up() {
    for node in nodes().await {
        let script = "trap 'echo cleaned; exit 0' TERM; echo ready; while :; do sleep 0.1; done";
        let mut running = node.connection.exec(Request::new(script)).await.unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("ready\n".into())));
        running.cancel();
        let (finished, stdout, _) = running.collect(1000).await.unwrap();
        assert_eq!(finished.outcome, CommandEnd::Cancelled);
        assert!(text(&stdout).ends_with("cleaned\n"), "{}", text(&stdout));
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn dropped_command_is_ended() {
    let mark = odd_seconds();
    let node = Node::start("/bin/dash").await;
    let running = node.connection.exec(Request::new(format!("sleep {mark}"))).await.unwrap();
    eventually("it runs", Duration::from_secs(5), || !sleepers(&mark).is_empty()).await;
    drop(running);
    eventually("it is ended", Duration::from_secs(10), || sleepers(&mark).is_empty()).await;
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn a_program_in_the_background_survives_its_output_after_the_session() {
    let node = Node::start("/bin/dash").await;
    let directory = tempfile::tempdir().unwrap();
    std::fs::set_permissions(directory.path(), std::os::unix::fs::PermissionsExt::from_mode(0o777)).unwrap();
    let [go, done] = ["go", "done"].map(|name| directory.path().join(name));
    // It prints more than a pipe holds, on both streams.
    let script = format!(
        "setsid sh -ec 'for _ in $(seq 600); do [ -e {} ] && break; sleep 0.1; done; seq 99999; seq 99999 >&2; touch {}' &",
        go.display(),
        done.display()
    );
    let (finished, ..) = node.run(fenced(&script, &token("background"), 1, None)).await;
    assert!(finished.left_processes && !finished.breaks_pipe, "{finished:?}");
    node.run(Request::new(format!("touch {}", go.display()))).await;
    eventually("it has printed", Duration::from_secs(30), || done.exists()).await;
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn process_left_behind_is_reported_and_does_not_hold_up_the_end() {
    let mark = odd_seconds();
    let node = Node::start("/bin/dash").await;
    let ran = node.run(Request::new(format!("sleep {mark} & echo done")));
    let (finished, stdout, _) = timeout(Duration::from_secs(30), ran).await.unwrap();
    assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "done\n"));
    assert!(finished.left_processes);
    assert!(!sleepers(&mark).is_empty(), "the process still runs");
    for pid in sleepers(&mark) {
        send_signal(pid, "KILL");
    }
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn commands_beyond_the_places_wait_and_the_wait_is_bounded() {
    let node = Node::start("/bin/dash").await;
    let mut running = Vec::new();
    for _ in 0..5 {
        running.push(node.connection.exec(Request::new("sleep 30")).await.unwrap());
    }
    let impatient = Request { start_within: Duration::from_millis(200), ..Request::new("echo 1") };
    let refused = node.connection.exec(impatient).await;
    assert!(
        matches!(&refused, Err(Error::Timeout { what, .. }) if what.contains("nothing was started")),
        "{refused:?}"
    );
    // Checks are not affected, because they have their own limit.
    node.connection.run_check("echo 1", Duration::from_secs(5), Default::default()).await.unwrap();

    let waiting = node.connection.exec(Request::new("echo 1"));
    running.pop();
    let (finished, ..) = waiting.await.unwrap().collect(10).await.unwrap();
    assert_eq!(finished.outcome, CommandEnd::Exited(0));
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn lost_connection_is_an_unknown_outcome_and_the_marker_shows_the_rest() {
    for mut node in nodes().await {
        let token = token("lost");
        let gate = node.sshd.dir().join("gate");
        let script = format!("echo on; while [ ! -e {} ]; do sleep 0.05; done; exit 7", gate.display());
        let mut running = node.connection.exec(fenced(&script, &token, 3, None)).await.unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("on\n".into())));
        node.sshd.kill_connections();
        let result = running.wait().await;
        assert!(matches!(result, Err(Error::ConnectionLost { .. })), "{result:?}");

        node.reconnect().await;
        let probe = node.connection.probe(&token).await.unwrap();
        assert!(matches!(probe, Probe::Running { epoch: 3, group: Some(_) }), "{probe:?}");
        let second = node.connection.exec(fenced("echo again", &token, 4, None)).await;
        assert!(
            matches!(&second, Err(Error::Fenced { other: 3, state, .. }) if state == "started"),
            "{second:?}"
        );

        std::fs::write(gate, "").unwrap();
        let deadline = Instant::now() + Duration::from_secs(10);
        loop {
            match node.connection.probe(&token).await.unwrap() {
                Probe::Finished { epoch: 3, code: 7 } => break,
                Probe::Running { epoch: 3, .. } if Instant::now() < deadline => {}
                other => panic!("{other:?}"),
            }
        }
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn attempts_are_fenced() {
    for node in nodes().await {
        let token = token("fence");
        let run = |script: &'static str, epoch, known| {
            let connection = node.connection.clone();
            let token = token.clone();
            async move {
                match connection.exec(fenced(script, &token, epoch, known)).await {
                    Ok(running) => Ok(running.wait().await.unwrap().outcome),
                    Err(Error::Fenced { other, state, .. }) => Err((other, state)),
                    Err(other) => panic!("{other}"),
                }
            }
        };
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::NeverStarted);
        assert_eq!(run("exit 4", 5, None).await, Ok(CommandEnd::Exited(4)));
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 5, code: 4 });

        assert!(matches!(run(":", 5, None).await, Err((5, _))), "the same attempt");
        assert_eq!(
            run(":", 4, Some(3)).await,
            Err((5, "finished".into())),
            "an older attempt that comes late"
        );
        assert_eq!(
            run(":", 6, None).await,
            Err((5, "finished".into())),
            "a newer one that does not know of it"
        );
        assert_eq!(run("exit 1", 7, Some(5)).await, Ok(CommandEnd::Exited(1)), "a retry that knows of it");
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 7, code: 1 });
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn effects_in_one_place_do_not_see_each_other() {
    let node = Node::start("/bin/dash").await;
    let one = token("one");
    let longer = format!("{one}.2");
    for (token, code) in [(&longer, 3), (&one, 4)] {
        assert_eq!(node.connection.probe(token).await.unwrap(), Probe::NeverStarted);
        let (finished, _, _) = node.run(fenced(&format!("exit {code}"), token, 1, None)).await;
        assert_eq!(finished.outcome, CommandEnd::Exited(code));
    }
    assert_eq!(node.connection.probe(&longer).await.unwrap(), Probe::Finished { epoch: 1, code: 3 });
    assert_eq!(node.connection.probe(&one).await.unwrap(), Probe::Finished { epoch: 1, code: 4 });
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn of_attempts_at_the_same_time_at_most_one_runs() {
    let node = Node::start("/bin/dash").await;
    for round in 0..5 {
        let token = token("race");
        let file = node.sshd.dir().join(format!("ran{round}"));
        let tries: Vec<_> = (0..4)
            .map(|epoch| {
                let request = fenced(&format!("echo x >>{}", file.display()), &token, epoch, None);
                let connection = node.connection.clone();
                tokio::spawn(async move {
                    match connection.exec(request).await {
                        Ok(running) => running.wait().await.map(|_| 1).unwrap(),
                        Err(Error::Fenced { .. }) => 0,
                        Err(other) => panic!("{other}"),
                    }
                })
            })
            .collect();
        let mut ran = 0;
        for one in tries {
            ran += one.await.unwrap();
        }
        let lines = std::fs::read_to_string(&file).unwrap_or_default().lines().count();
        assert!(ran <= 1, "{ran}");
        assert_eq!(lines, ran);
    }
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn killed_wrapper_leaves_an_unknown_outcome() {
    let mut node = Node::start("/bin/dash").await;
    let token = token("unknown");
    let mark = odd_seconds();
    let script = format!("echo on; sleep {mark}");
    let mut running = node.connection.exec(fenced(&script, &token, 1, None)).await.unwrap();
    assert_eq!(running.next().await, Some(OutputPiece::Stdout("on\n".into())));
    // Like a reboot or the OOM killer: all processes on the node die at once.
    for pid in node.sshd.processes() {
        send_signal(pid, "KILL");
    }
    assert!(running.wait().await.is_err());
    for pid in sleepers(&mark) {
        send_signal(pid, "KILL");
    }
    node.reconnect().await;
    assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Unknown { epoch: 1 });
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn attempt_that_could_not_start_counts_as_never_started() {
    let node = Node::start("/bin/dash").await;
    let token = token("aborted");
    let request = Request { sudo: Some(Sudo::root(None)), env: vec![], ..fenced("echo 1", &token, 1, None) };
    // A `sudo` that refuses, found first in `PATH`.
    let sudo = node.sshd.dir().join("bin/sudo");
    std::fs::write(&sudo, "#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n").unwrap();
    make_executable(&sudo);
    let refused = node.connection.exec(request).await;
    assert!(
        matches!(&refused, Err(Error::Refused { detail, .. }) if detail.contains("password is required")),
        "{refused:?}"
    );
    assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::NeverStarted);
    node.end().await;
}

fn make_executable(path: &PathBuf) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn impossible_requests_are_refused_before_anything_is_sent() {
    let node = Node::start("/bin/dash").await;
    let requests = [
        ("nul in script", Request::new("a\0b")),
        ("nul in argument", Request { args: vec!["\0".into()], ..Request::new("") }),
        ("bad name", Request { env: vec![("A B".into(), String::new())], ..Request::new("") }),
        ("long script", Request::new("x".repeat(2 << 20))),
        ("bad token", fenced("", "../x", 1, None)),
        ("token without a place", fenced("", "x", 1, None)),
        ("newline in password", Request { sudo: Some(Sudo::root(Some("a\nb".into()))), ..Request::new("") }),
    ];
    for (name, request) in requests {
        assert!(matches!(node.connection.exec(request).await, Err(Error::Invalid(_))), "{name}");
    }
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn command_takes_the_session_of_an_idle_shell_where_there_is_but_one() {
    let node = Node::with(Setup { max_sessions: 1, ..Setup::default() }).await;
    for _ in 0..3 {
        node.connection.run_check("echo 1", Duration::from_secs(5), Default::default()).await.unwrap();
        let (finished, stdout, _) = node.run(Request::new("echo 2")).await;
        assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "2\n"));
    }
    let running = node.connection.exec(Request::new("sleep 60")).await.unwrap();
    running.cancel();
    assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
    node.end().await;
}

async fn spare_is_there(node: &Node) {
    eventually("a session is opened ahead", Duration::from_secs(10), || {
        node.connection.inner.spare.is_there()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn next_command_takes_the_session_that_was_opened_ahead() {
    for node in nodes().await {
        let sessions = || *node.connection.inner.sessions.borrow();
        for number in 0..3 {
            // The command waits for this file, because its session is no longer counted when it has ended.
            let directory = tempfile::tempdir().unwrap();
            let signal = directory.path().join("go");
            let script = r#"until [ -e "$2" ]; do sleep 0.02; done; echo $1; exit 3"#;
            let request = Request {
                args: vec![number.to_string(), signal.display().to_string()],
                ..Request::new(script)
            };
            let running = node.connection.exec(request).await.unwrap();
            assert_eq!(sessions(), 1, "the one opened ahead, from the second command on");
            std::fs::write(signal, "").unwrap();
            let (finished, stdout, _) = running.collect(1000).await.unwrap();
            assert_eq!((finished.outcome, text(&stdout)), (CommandEnd::Exited(3), format!("{number}\n")));
            spare_is_there(&node).await;
        }
        node.end().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn session_opened_ahead_that_dies_is_not_missed() {
    let node = Node::start("/bin/dash").await;
    node.run(Request::new(":")).await;
    spare_is_there(&node).await;
    let is_gone = || {
        // The host may start the process shortly after the session is open.
        for pid in node.sshd.processes() {
            if !node.sshd.connection_processes().contains(&pid) {
                send_signal(pid, "KILL");
            }
        }
        !node.connection.inner.spare.is_there()
    };
    eventually("it is known to be gone", Duration::from_secs(10), is_gone).await;
    let (finished, stdout, _) = node.run(Request::new("echo 1")).await;
    assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "1\n"));
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn session_opened_ahead_gives_way_to_a_check() {
    let node = Node::with(Setup { max_sessions: 1, ..Setup::default() }).await;
    node.run(Request::new(":")).await;
    spare_is_there(&node).await;
    let output =
        node.connection.run_check("echo 1", Duration::from_secs(5), Default::default()).await.unwrap();
    assert_eq!(text(&output.stdout), "1\n");
    assert!(!node.connection.inner.spare.is_there());
    node.end().await;
}

/// A command must see changes that earlier commands made to the login environment.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dash"]
async fn no_session_is_opened_ahead_while_a_command_runs() {
    let node = Node::start("/bin/dash").await;
    let long = node.connection.exec(Request::new("sleep 60")).await.unwrap();
    node.run(Request::new(":")).await;
    spare::prepare(&node.connection.inner);
    eventually("that was considered", Duration::from_secs(10), || !node.connection.inner.spare.is_coming())
        .await;
    assert!(!node.connection.inner.spare.is_there());
    long.cancel();
    long.wait().await.unwrap();
    spare_is_there(&node).await;
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn node_that_has_no_shell_or_talks_at_login_is_dealt_with() {
    let setup =
        Setup { config: vec!["ForceCommand echo '% unknown command'; exit 1".into()], ..Setup::default() };
    let node = Node::with(setup).await;
    let result = node.connection.exec(Request::new("echo 1")).await;
    assert!(
        matches!(&result, Err(Error::Refused { detail, .. }) if detail.contains("% unknown command")),
        "{result:?}"
    );
    node.end().await;

    let endless = Setup { config: vec!["ForceCommand yes".into()], ..Setup::default() };
    let node = Node::with(endless).await;
    let result = node.connection.exec(Request::new("echo 1")).await;
    assert!(
        matches!(&result, Err(Error::Refused { detail, .. }) if detail.contains("prints without end")),
        "{result:?}"
    );
    node.end().await;

    let talkative = "ForceCommand echo 'Welcome!'; echo 'no mail' >&2; eval \"$SSH_ORIGINAL_COMMAND\"";
    let node = Node::with(Setup { config: vec![talkative.into()], ..Setup::default() }).await;
    let (finished, stdout, stderr) = node.run(Request::new("echo 1; echo 2 >&2")).await;
    assert_eq!((finished.outcome, stdout.as_str(), stderr.as_str()), (CommandEnd::Exited(0), "1\n", "2\n"));
    node.end().await;
}

#[test]
fn debug_of_a_request_shows_no_secret() {
    let request = Request {
        env: vec![("TOKEN".into(), "sesame".into())],
        stdin: "sesame".into(),
        sudo: Some(Sudo::root(Some("sesame".into()))),
        ..Request::new("echo")
    };
    let shown = format!("{request:?}");
    assert!(!shown.contains("sesame") && shown.contains("***"), "{shown}");
}

mod sudo {
    //! Tests with the real sudo, and a user and sudo rules that exist only for the test's sshd.

    use super::*;
    use rscaler_test_support::sshd::{OWN_PASSWORD as PASSWORD, with_own_user};

    async fn node(rule: &str) -> Option<Node> {
        node_with(rule, Setup::default()).await
    }

    /// A node whose user may use sudo according to `rule`.
    async fn node_with(rule: &str, setup: Setup) -> Option<Node> {
        if !PathBuf::from("/usr/bin/sudo").exists() {
            eprintln!("skipped: sudo is not installed");
            return None;
        }
        let (sshd, user) = with_own_user(setup, rule)?;
        let (pool, _) = pool(quick_options());
        let endpoint = crate::Endpoint { user: user.name, ..sshd.endpoint() };
        let connection = pool.connection("n", &Arc::new(endpoint), Urgency::Now).await.unwrap();
        Some(Node { sshd, pool, connection })
    }

    fn request(script: &str, password: Option<&str>) -> Request {
        Request { sudo: Some(Sudo::root(password.map(Into::into))), ..Request::new(script) }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn password_is_given_when_asked_for_and_shows_nowhere() {
        let Some(node) = node("ALL=(ALL) ALL").await else { return };
        let request = Request {
            args: vec!["a b".into()],
            env: vec![("V".into(), "v w".into())],
            stdin: "from stdin\n".into(),
            ..request("id -u; echo \"$1|$V\"; cat; ps -eo args; env; exit 6", Some(PASSWORD))
        };
        let (finished, stdout, stderr) = node.run(request).await;
        assert!(stdout.starts_with("0\na b|v w\nfrom stdin\n"), "{stdout} {stderr}");
        assert!(!stdout.contains(PASSWORD), "{stdout}");
        assert_eq!((finished.outcome, stderr.as_str()), (CommandEnd::Exited(6), ""));
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn no_password_is_asked_for_where_none_is_needed() {
        let Some(node) = node("ALL=(ALL) NOPASSWD: ALL").await else { return };
        for password in [None, Some("any")] {
            let (finished, stdout, _) = node.run(request("id -u; cat", password)).await;
            assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "0\n"));
        }
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn a_command_runs_once_as_another_user_without_any_right_to_root() {
        let Some(node) = node("ALL=(nobody) NOPASSWD: ALL").await else { return };
        let sudo = Some(Sudo { password: None, user: Some("nobody".to_string()) });
        let token = format!("0/other-{}", rand::random::<u64>());
        let request = Request {
            sudo,
            is_strict: true,
            ..fenced("#!/bin/bash\nid -un; pwd; false; echo never", &token, 1, None)
        };
        let (finished, stdout, stderr) = node.run(request.clone()).await;
        assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(1), "nobody\n/\n"), "{stderr}");
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 1, code: 1 });

        let endless = Request {
            script: "sleep 600".to_string(),
            fence: None,
            timeout: Duration::from_millis(300),
            ..request
        };
        assert_eq!(node.run(endless).await.0.outcome, CommandEnd::TimedOut);

        let sudo = Some(Sudo { password: None, user: Some("daemon".to_string()) });
        let refused = node.connection.exec(Request { sudo, ..fenced("true", &token, 2, Some(1)) }).await;
        assert!(matches!(refused, Err(Error::Refused { .. })), "{refused:?}");
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn refusals_say_why_and_start_nothing() {
        let Some(node) = node("ALL=(ALL) ALL").await else { return };
        let table = [
            ("no password", None, "password is required"),
            ("wrong password", Some("wrong"), "sudo does not accept the password"),
        ];
        for (name, password, expected) in table {
            let result = node.connection.exec(request("id -u", password)).await;
            assert!(
                matches!(&result, Err(Error::Refused { detail, .. }) if detail.contains(expected)),
                "{name}: {result:?}"
            );
        }
        node.end().await;
        let Some(node) = super::sudo::node("ALL=(ALL) /bin/true").await else { return };
        let result = node.connection.exec(request("id -u", Some(PASSWORD))).await;
        assert!(
            matches!(&result, Err(Error::Refused { detail, .. }) if detail.contains("not allowed")),
            "{result:?}"
        );
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn command_of_root_is_cancelled_and_timed_out() {
        let Some(node) = node("ALL=(ALL) ALL").await else { return };
        let mark = odd_seconds();
        let script = format!("trap '' TERM; id -u; sleep {mark}; sleep {mark}");
        let mut running = node
            .connection
            .exec(Request { grace: Duration::from_millis(500), ..request(&script, Some(PASSWORD)) })
            .await
            .unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("0\n".into())));
        running.cancel();
        assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
        assert!(sleepers(&mark).is_empty());

        let limited = Request {
            timeout: Duration::from_millis(300),
            grace: Duration::from_millis(300),
            ..request(&script, Some(PASSWORD))
        };
        let finished = node.connection.exec(limited).await.unwrap().wait().await.unwrap();
        assert_eq!(finished.outcome, CommandEnd::TimedOut);
        eventually("it is gone", Duration::from_secs(5), || sleepers(&mark).is_empty()).await;
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn what_a_script_runs_with_sudo_is_ended_or_else_named() {
        for (rule, survives) in
            [("ALL=(ALL) NOPASSWD: ALL", false), ("ALL=(ALL) NOPASSWD: /usr/bin/env", true)]
        {
            let Some(node) = node(rule).await else { return };
            let mark = odd_seconds();
            let script =
                format!("sudo /usr/bin/env sh -c 'trap \"\" TERM HUP; exec sleep {mark}'; echo after");
            let request = Request { grace: Duration::from_millis(500), ..Request::new(script) };
            let running = node.connection.exec(request).await.unwrap();
            eventually("it runs", Duration::from_secs(20), || !sleepers(&mark).is_empty()).await;
            running.cancel();
            let finished = running.wait().await;
            let left = sleepers(&mark);
            left.iter().for_each(|pid| send_signal(*pid, "KILL"));
            let survivors = finished.unwrap().survivors;
            assert_eq!((!left.is_empty(), !survivors.is_empty()), (survives, survives), "{survivors:?}");
            assert!(left.iter().all(|pid| survivors.contains(&format!("{pid} (sleep)"))), "{survivors:?}");
            node.end().await;
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn command_of_root_is_cancelled_when_no_session_is_left() {
        let setup = Setup { max_sessions: 1, ..Setup::default() };
        let Some(node) = node_with("ALL=(ALL) ALL", setup).await else { return };
        let mark = odd_seconds();
        let request = request(&format!("id -u; sleep {mark}"), Some(PASSWORD));
        let mut running = node.connection.exec(request).await.unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("0\n".into())));
        running.cancel();
        assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
        assert!(sleepers(&mark).is_empty());
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn connection_is_given_up_if_a_command_of_root_is_cancelled_on_a_silent_node() {
        let Some(node) = node("ALL=(ALL) ALL").await else { return };
        let mark = odd_seconds();
        let request = request(&format!("id -u; sleep {mark}"), Some(PASSWORD));
        let mut running = node.connection.exec(request).await.unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("0\n".into())));
        node.sshd.freeze();
        running.cancel();
        let result = running.wait().await;
        let is_open = node.connection.is_open();
        for pid in sleepers(&mark) {
            send_signal(pid, "KILL");
        }
        node.sshd.thaw();
        assert!(matches!(result, Err(Error::ConnectionLost { .. })) && !is_open, "{result:?}");
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn sudo_gets_a_terminal_if_it_demands_one_and_the_script_does_not_notice() {
        let Some(node) = node("ALL=(ALL) ALL\nDefaults requiretty, use_pty").await else { return };
        let long = "x".repeat(10_000);
        // The first command finds out that a terminal is needed, and the second knows it.
        for _ in 0..2 {
            let token = token("requiretty");
            let request = Request {
                fence: Some(Fence { token: token.clone(), epoch: 1, known: None }),
                stdin: format!("{long}\r\n\x03\x04").into(),
                ..request("id -u; cat; echo problem >&2; exit 4", Some(PASSWORD))
            };
            let (finished, stdout, stderr) = node.run(request).await;
            assert_eq!((finished.outcome, stderr.as_str()), (CommandEnd::Exited(4), "problem\n"));
            assert_eq!(stdout, format!("0\n{long}\r\n\x03\x04"));
            assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 1, code: 4 });
        }
        // For another user, password and input pass through the relay.
        let as_nobody = Request {
            sudo: Some(Sudo { password: Some(PASSWORD.into()), user: Some("nobody".to_string()) }),
            stdin: long.clone().into(),
            ..fenced("id -un; cat", &token("relay"), 1, None)
        };
        assert_eq!(node.run(as_nobody).await.1, format!("nobody\n{long}"));

        let mark = odd_seconds();
        let request = request(&format!("id -u; sleep {mark}"), Some(PASSWORD));
        let mut running = node.connection.exec(request).await.unwrap();
        assert_eq!(running.next().await, Some(OutputPiece::Stdout("0\n".into())));
        running.cancel();
        assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
        eventually("it is gone", Duration::from_secs(20), || sleepers(&mark).is_empty()).await;
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn the_copy_of_the_output_of_root_is_read_without_sudo() {
        let Some(node) = node("ALL=(ALL) ALL\nDefaults requiretty, use_pty").await else { return };
        let hold = Hold { token: token("sudo"), bytes_max: 8, is_copy: true };
        let (_, stdout, _) =
            node.run(Request { hold: Some(hold.clone()), ..request("id -u", Some(PASSWORD)) }).await;
        assert_eq!(stdout, "0\n");
        assert!(node.connection.read_held(&hold, None).await.unwrap() == Held::Whole(stdout.into()));
        node.connection.delete_held(&hold, None).await.unwrap();
        node.end().await;
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd, sudo"]
    async fn marker_of_a_command_of_root_is_the_users() {
        let Some(node) = node("ALL=(ALL) ALL").await else { return };
        let token = token("sudo");
        let fence = Some(Fence { token: token.clone(), epoch: 1, known: None });
        let (finished, ..) =
            node.run(Request { fence: fence.clone(), ..request("exit 3", Some(PASSWORD)) }).await;
        assert_eq!(finished.outcome, CommandEnd::Exited(3));
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 1, code: 3 });
        let again = node.connection.exec(Request { fence, ..request("exit 3", Some(PASSWORD)) }).await;
        assert!(matches!(again, Err(Error::Fenced { .. })), "{again:?}");
        node.end().await;
    }
}
