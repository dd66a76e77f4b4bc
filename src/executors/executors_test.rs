#![allow(clippy::unwrap_used)]
use std::path::Path;
use std::time::Duration;

use rscaler_command::{Command, Progress, Reply, TaskReport};
use rscaler_model::{
    Actor, CopyAction, Credential, File, Kind, OnExecutorLoss, PauseAction, RetryOn, Spec, Stream, TaskId,
    TaskState, Value,
};

use tokio::time::sleep;

use super::*;
use rscaler_inventory::testing::{World, command, name, until};
use rscaler_test_support::sshd::{Setup, Sshd, is_alive};

/// A running dispatcher and its signals.
pub(super) struct Dispatching {
    drain: CancellationToken,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

fn terminals(world: &World) -> Arc<Terminals> {
    Arc::new(Terminals::new(world.handle.clone(), world.lease.clone()))
}

fn dispatcher(world: &World, terminals: Arc<Terminals>) -> Dispatcher {
    let (jvm_targets, jvms) = world.jvms();
    let executors = Executors::new(Context {
        handle: world.handle.clone(),
        targets: Arc::clone(&world.targets),
        pool: world.pool.clone(),
        jvm_targets,
        jvms,
        python: None,
        providers: Arc::new(Providers::new(
            world.handle.clone(),
            String::new(),
            (Arc::clone(&world.targets), world.pool.clone()),
            None,
        )),
        terminals,
    });
    let options = Options { tasks_max: 8, ..Options::default() };
    let metrics = Arc::clone(&world.metrics);
    Dispatcher::new(world.handle.clone(), world.lease.clone(), Arc::new(executors), &options, metrics)
}

fn dispatch(world: &World) -> Dispatching {
    dispatch_with(world, terminals(world))
}

pub(super) fn dispatch_with(world: &World, terminal: Arc<Terminals>) -> Dispatching {
    let drain = CancellationToken::new();
    let stop = CancellationToken::new();
    let task = tokio::spawn(dispatcher(world, terminal).run(drain.clone(), stop.clone()));
    Dispatching { drain, stop, task }
}

async fn world() -> (Sshd, World, Dispatching) {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let dispatching = dispatch(&world);
    (host, world, dispatching)
}

/// A script that writes its process id to `file` and then runs for `seconds`.
fn long(file: &Path, seconds: u32) -> String {
    format!("echo $$ >>{}; sleep {seconds}", file.display())
}

/// A script that writes its process id to `file`, waits until `go` exists, and then runs `rest`.
fn waiting(file: &Path, go: &Path, rest: &str) -> String {
    format!("echo $$ >>{}; until [ -e {} ]; do sleep 0.1; done; {rest}", file.display(), go.display())
}

/// Ends a dispatcher as `kill -9` ends its peer, and gives the peer a new session.
async fn die(host: &Sshd, world: &World, dispatching: Dispatching) {
    world.keeper.lapse();
    dispatching.task.abort();
    host.kill_connections();
    world.replace_session(78).await;
    world.hold();
}

fn failure(world: &World, task: &Task) -> Option<TaskFailure> {
    world.handle.read(|state| rscaler_state::task_facts::failure(state, task).as_deref().cloned())
}

fn pids(file: &Path) -> Vec<u32> {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    text.lines().filter_map(|line| line.parse().ok()).collect()
}

async fn until_begun(world: &World, task: TaskId, file: &Path) -> u32 {
    until("the script runs", || !pids(file).is_empty(), || world.task(task)).await;
    pids(file)[0]
}

/// Waits for the end of a process while no other work connects to its host.
async fn until_ended_by_the_pool(world: &World, pid: u32) {
    tokio::select! {
        () = world.pool.maintain() => panic!("the pool was shut down"),
        () = until("the process is gone", || !is_alive(pid), || pid) => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_gets_its_data_as_data_and_its_result_is_reported() {
    let (_host, world, _dispatching) = world().await;
    world.put_secret("word", "s3cret").await;
    let stdin: Arc<[u8]> = b"from a file\n".as_slice().into();
    world.put("input", Spec::File(File { content: stdin })).await;
    let mut action =
        command(r#"printf '<%s>' "$@"; echo; echo "$WORD" | tr a-z A-Z; cat; echo problem >&2; exit 3"#);
    let ActionKind::Command(parts) = &mut action.kind else { panic!("it is one") };
    let nasty = "a b'c\"d $(id) `id` ; exit 9\nline";
    parts.args = vec![Value::Inline(nasty.to_string()), Value::Inline(String::new())];
    parts.env.insert("WORD".to_string(), Value::Secret(name("word")));
    parts.stdin = Some(Value::File(name("input")));

    let task = world.run("web01", action).await;
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.exit_code), (TaskState::Failed, Some(3)));
    assert_eq!(ended.reason.as_deref(), Some("exit code 3"));
    assert_eq!(failure(&world, &ended), Some(TaskFailure::ExitCode));
    assert_eq!(world.output(task, Stream::Stdout), format!("<{nasty}><>\nS3CRET\nfrom a file\n"));
    assert_eq!(world.output(task, Stream::Stderr), "problem\n");

    let well = world.run("web01", command("echo fine")).await;
    let ended = world.ended(well).await;
    assert_eq!((ended.state, ended.exit_code, &ended.reason), (TaskState::Succeeded, Some(0), &None));
    assert_eq!(world.output(well, Stream::Stdout), "fine\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_gets_the_results_of_earlier_steps() {
    let (_host, world, _dispatching) = world().await;
    let mut first = command("echo 'it is; echo  1.2'");
    // Scripts are sent with this variable as their newline: what a host printed must never become a part of them.
    first.result = Some("n".to_string());
    let run = world.run_steps("web01", vec![first, command("printf '<%s'\\\n \"$n\"\necho '>'")]).await;
    let tasks = || world.handle.read(|state| state.tasks_of(run));
    until("the second step", || tasks().len() == 2, tasks).await;
    let last = tasks()[1];
    assert_eq!(world.ended(last).await.state, TaskState::Succeeded);
    assert_eq!(world.output(last, Stream::Stdout), "<it is; echo  1.2>\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn secrets_that_a_command_was_given_are_not_in_its_output() {
    let (host, world, _dispatching) = world().await;
    world.put_secret("word", "swordfish").await;
    world.put_secret("lines", "first of two\nsecond of two\n").await;
    // The script did not receive this key as a secret, so it is not masked: otherwise the author could use the masking
    // to guess it.
    let key = host.client_key().lines().nth(1).unwrap();
    let script = format!(
        "printf 'it is sword'; sleep 0.3; printf 'fish, '; echo \"$1\" >&2; cat; echo {key}; echo done; exit 3"
    );
    let mut action = command(&script);
    let ActionKind::Command(parts) = &mut action.kind else { panic!("it is one") };
    parts.args = vec![Value::Secret(name("word"))];
    parts.stdin = Some(Value::Secret(name("lines")));
    let task = world.run("web01", action).await;
    world.ended(task).await;
    assert_eq!(world.output(task, Stream::Stdout), format!("it is ***, ***\n***\n{key}\ndone\n"));
    assert_eq!(world.output(task, Stream::Stderr), "***\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn the_secrets_of_other_steps_are_masked_and_never_become_a_result() {
    let (_host, world, _dispatching) = world().await;
    world.put_secret("word", "swordfish").await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("app.conf");
    let copy = CopyAction {
        file: name("word"),
        to: file.display().to_string(),
        mode: "0600".to_string(),
        owner: None,
        sudo: false,
        keeps_mode: true,
        is_secret: true,
    };
    let show = command(&format!("echo \"<$(cat {})>\"", file.display()));
    let write = Action { kind: ActionKind::Copy(copy), ..show.clone() };
    let pass_on = Action { result: Some("line".to_string()), ..show.clone() };
    let run = world.run_steps("web01", vec![write, show, pass_on]).await;
    let tasks = || world.handle.read(|state| state.tasks_of(run));
    until("the third step", || tasks().len() == 3, tasks).await;
    let last = world.ended(tasks()[2]).await;
    assert_eq!(std::fs::read_to_string(file).unwrap(), "swordfish");
    assert_eq!(world.output(tasks()[1], Stream::Stdout), "<***>\n");
    assert_eq!(last.state, TaskState::Failed);
    assert!(last.reason.as_ref().unwrap().contains("`secret: true`"), "{last:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn runs_that_connect_while_their_profile_changes_do_not_fail() {
    let (_host, world, _dispatching) = world().await;
    let profile = name("web01-profile");
    let object = world.handle.read(|state| state.object(Kind::SshProfile, &profile).cloned()).unwrap();
    let Spec::SshProfile(mut spec) = object.spec.clone() else { panic!("it is one") };
    spec.password = Some(Credential::Secret(name("other")));
    let mut tasks = Vec::new();
    for round in 0..20 {
        tasks.push(world.run("web01", command("echo fine")).await);
        world.put_secret("other", &format!("password-{round}")).await;
        world.put("web01-profile", Spec::SshProfile(spec.clone())).await;
        sleep(Duration::from_millis(20)).await;
    }
    for task in tasks {
        let ended = world.ended(task).await;
        assert_eq!((ended.state, &ended.reason), (TaskState::Succeeded, &None));
        assert_eq!(world.output(task, Stream::Stdout), "fine\n");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn output_is_readable_while_the_command_runs() {
    let (host, world, _dispatching) = world().await;
    let go = host.dir().join("go");
    let script = format!("echo first; while [ ! -e {} ]; do sleep 0.1; done; echo second", go.display());
    let task = world.run("web01", command(&script)).await;
    until("the first line", || world.output(task, Stream::Stdout) == "first\n", || world.task(task)).await;
    assert_eq!(world.task(task).state, TaskState::Running);
    std::fs::write(go, "").unwrap();
    world.ended(task).await;
    assert_eq!(world.output(task, Stream::Stdout), "first\nsecond\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_pause_takes_its_time_and_can_be_ended() {
    let (_host, world, _dispatching) = world().await;
    let pause = |time| Action { kind: ActionKind::Pause(PauseAction { time }), ..command("") };
    let short = Duration::from_millis(300);
    let began = Instant::now();
    for (time, least) in [(Duration::ZERO, Duration::ZERO), (short, short)] {
        let task = world.run("web01", pause(time)).await;
        let ended = world.ended(task).await;
        assert_eq!((ended.state, &ended.node), (TaskState::Succeeded, &None), "{:?}", ended.reason);
        assert!(began.elapsed() >= least);
    }
    let long = world.run("web01", pause(Duration::from_secs(50))).await;
    let is_running = || world.task(long).state == TaskState::Running;
    until("the pause to begin", is_running, || world.task(long)).await;
    world.handle.submit(Actor::System, Command::CancelTask(long)).await.unwrap();
    assert_eq!(world.ended(long).await.state, TaskState::Cancelled);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_cancelled_command_ends_on_the_node_and_so_does_one_out_of_time() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("cancelled");
    let task = world.run("web01", command(&long(&file, 900))).await;
    let pid = until_begun(&world, task, &file).await;
    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();
    assert_eq!(world.ended(task).await.state, TaskState::Cancelled);
    until("the process is gone", || !is_alive(pid), || pid).await;

    let file = host.dir().join("late");
    let action = Action { timeout: Duration::from_secs(3), ..command(&long(&file, 900)) };
    let task = world.run("web01", action).await;
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::TimedOut, "{:?}", ended.reason);
    assert!(ended.reason.as_ref().unwrap().contains("3s"), "{:?}", ended.reason);
    for pid in pids(&file) {
        until("the process is gone", || !is_alive(pid), || pid).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn an_impossible_command_fails_with_a_reason_and_starts_nothing() {
    let (mut host, world, _dispatching) = world().await;
    let mut missing = command("echo $1");
    let ActionKind::Command(parts) = &mut missing.kind else { panic!("it is one") };
    parts.args = vec![Value::Secret(name("nowhere"))];
    let task = world.run("web01", missing).await;
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Failed);
    assert_eq!(ended.reason.as_deref(), Some("there is no secret `nowhere`"));

    host.stop();
    let task = world.run("web01", command("echo")).await;
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Failed);
    assert!(ended.reason.as_ref().unwrap().contains("unreachable"), "{:?}", ended.reason);
    assert_eq!(failure(&world, &ended), Some(TaskFailure::Unreachable(Vec::from_iter(ended.node.clone()))));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn without_a_lease_a_command_goes_on_and_no_other_begins() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("first");
    let other = host.dir().join("other");
    let go = host.dir().join("go");
    let task = world.run("web01", command(&waiting(&file, &go, "echo done; exit 3"))).await;
    until_begun(&world, task, &file).await;

    world.keeper.suspend();
    let next = world.run("web01", command(&long(&other, 0))).await;
    std::fs::write(go, "").unwrap();
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.exit_code, ended.attempt), (TaskState::Failed, Some(3), 1));
    assert_eq!(world.output(task, Stream::Stdout), "done\n");
    assert!(pids(&other).is_empty());

    world.hold();
    assert_eq!(world.ended(next).await.state, TaskState::Succeeded);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn when_the_session_is_over_the_next_attempt_follows_the_command_and_late_reports_are_refused() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("lapsed");
    let go = host.dir().join("go");
    let task = world.run("web01", command(&waiting(&file, &go, "exit 3"))).await;
    until_begun(&world, task, &file).await;
    let before = world.task(task);
    let session = before.executor.unwrap().session;

    world.keeper.lapse();
    world.replace_session(77).await;
    world.hold();
    let late = ending(EndingResult::Succeeded, Some(0), "");
    let report = TaskReport { task, attempt: before.attempt, session, progress: Progress::Finished(late) };
    let answer = world.handle.submit(Actor::System, Command::TaskReports(vec![report])).await.unwrap();
    assert_eq!(answer, Reply::Reports(vec![false]));

    until("the next attempt", || world.task(task).state == TaskState::Running, || world.task(task)).await;
    std::fs::write(go, "").unwrap();
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.exit_code, ended.attempt), (TaskState::Failed, Some(3), 2), "{ended:?}");
    assert_eq!(pids(&file).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_whose_connection_breaks_is_found_again_and_counts_once() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("broken");
    let task = world.run("web01", command(&long(&file, 4))).await;
    until_begun(&world, task, &file).await;
    host.kill_connections();
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.exit_code), (TaskState::Succeeded, Some(0)), "{:?}", ended.reason);
    assert_eq!(pids(&file).len(), 1);
    assert!(world.output(task, Stream::Note).contains("connection to the host was lost"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_on_a_node_out_of_reach_is_cancelled_at_once_and_ended_when_the_node_is_back() {
    let (mut host, world, _dispatching) = world().await;
    let file = host.dir().join("out-of-reach");
    let task = world.run("web01", command(&long(&file, 900))).await;
    let pid = until_begun(&world, task, &file).await;
    host.cut_off();
    let noted = || world.output(task, Stream::Note).contains("connection to the host was lost");
    until("the loss is noticed", noted, || world.task(task)).await;

    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Cancelled);
    assert!(ended.reason.as_ref().unwrap().contains("may go on there"), "{:?}", ended.reason);
    assert!(is_alive(pid));

    host.listen();
    until_ended_by_the_pool(&world, pid).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_whose_connection_broke_is_ended_by_its_marker() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("by-marker");
    let script = format!("trap '' TERM; {}", long(&file, 900).replace("sleep", "exec sleep"));
    let task = world.run("web01", command(&script)).await;
    let pid = until_begun(&world, task, &file).await;
    host.kill_connections();
    let noted = || world.output(task, Stream::Note).contains("connection to the host was lost");
    until("the loss is noticed", noted, || world.task(task)).await;
    // The executor looks for the script once a second, on a new connection.
    world.pass(Duration::from_millis(1500)).await;

    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Cancelled);
    assert!(ended.reason.as_ref().unwrap().contains("its process was found and ended"), "{:?}", ended.reason);
    assert!(!is_alive(pid), "SIGKILL came after the grace");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_later_attempt_gets_what_the_command_of_a_dead_executor_prints_and_its_result() {
    // More than a pipe holds, so that the script waits for the next attempt; and so little that it has ended before that one.
    for (bytes, ends_alone) in [(300_000, false), (5, true)] {
        let (host, world, dispatching) = world().await;
        let [file, go, over] = ["adopted", "go", "over"].map(|name| host.dir().join(name));
        let rest = format!("head -c {bytes} /dev/zero | tr '\\0' x; echo problem >&2; : >{}", over.display());
        let task = world.run("web01", command(&waiting(&file, &go, &rest))).await;
        let pid = until_begun(&world, task, &file).await;
        die(&host, &world, dispatching).await;
        std::fs::write(go, "").unwrap();
        if ends_alone {
            until("the script to end", || over.exists() && !is_alive(pid), || pid).await;
        }

        let _second = dispatch(&world);
        let ended = world.ended(task).await;
        assert_eq!((ended.state, ended.attempt), (TaskState::Succeeded, 2), "{:?}", ended.reason);
        assert_eq!(world.output(task, Stream::Stdout), "x".repeat(bytes));
        assert_eq!(world.output(task, Stream::Stderr), "problem\n");
        assert_eq!(pids(&file).len(), 1, "the script ran once");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_result_is_whole_after_the_death_of_its_executor() {
    // The program in the background holds the output open until the host's directory is deleted.
    futures::future::join_all(["", "while [ -e \"$go\" ]; do sleep 0.1; done &"].map(
        |background| async move {
            let (host, world, dispatching) = world().await;
            let [file, go] = ["pid", "go"].map(|name| host.dir().join(name));
            let rest = waiting(&file, &go, &format!("echo 7; go={}; {background}", go.display()));
            let mut first = command(&format!("printf build-; {rest}"));
            first.result = Some("build".to_string());
            let run = world.run_steps("web01", vec![first, command("echo \"<$build>\"")]).await;
            let tasks = || world.handle.read(|state| state.tasks_of(run));
            until("the first output", || world.output(tasks()[0], Stream::Stdout) == "build-", tasks).await;
            die(&host, &world, dispatching).await;
            std::fs::write(go, "").unwrap();

            let _second = dispatch(&world);
            until("the second step", || tasks().len() == 2, tasks).await;
            let ended = world.ended(tasks()[1]).await;
            assert_eq!(world.output(ended.id, Stream::Stdout), "<build-7>\n", "{:?}", ended.reason);
        },
    ))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_that_is_cancelled_after_its_executor_died_is_ended_on_its_node() {
    let (host, world, dispatching) = world().await;
    let file = host.dir().join("orphan");
    let task = world.run("web01", command(&long(&file, 900))).await;
    let pid = until_begun(&world, task, &file).await;
    die(&host, &world, dispatching).await;
    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();

    let _second = dispatch(&world);
    assert_eq!(world.ended(task).await.state, TaskState::Cancelled);
    until("the process is gone", || !is_alive(pid), || world.task(task)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_cancelled_command_that_lost_its_executor_and_its_node_is_ended_when_the_node_is_back() {
    let (mut host, world, dispatching) = world().await;
    let file = host.dir().join("orphan-out-of-reach");
    let task = world.run("web01", command(&long(&file, 900))).await;
    let pid = until_begun(&world, task, &file).await;
    die(&host, &world, dispatching).await;
    host.cut_off();
    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();

    let _second = dispatch(&world);
    assert_eq!(world.ended(task).await.state, TaskState::Cancelled);
    assert!(is_alive(pid));
    host.listen();
    until_ended_by_the_pool(&world, pid).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_that_may_have_got_only_a_part_of_its_input_does_not_count_as_a_success() {
    let (host, world, dispatching) = world().await;
    let file = host.dir().join("cut");
    let go = host.dir().join("go");
    world.put("input", Spec::File(File { content: vec![b'x'; 1 << 20].into() })).await;
    let mut action = command(&waiting(&file, &go, "wc -c"));
    let ActionKind::Command(parts) = &mut action.kind else { panic!("it is one") };
    parts.stdin = Some(Value::File(name("input")));
    let task = world.run("web01", action).await;
    until_begun(&world, task, &file).await;
    die(&host, &world, dispatching).await;
    std::fs::write(go, "").unwrap();

    let _second = dispatch(&world);
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.exit_code), (TaskState::Lost, Some(0)), "{:?}", ended.reason);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_that_its_dead_executor_never_sent_is_started_unless_its_marker_could_be_elsewhere() {
    let typed = Progress::Checkpoint(TaskCheckpoint::VolatileMarker);
    let of_older_peer = Progress::Reached("started, with its marker in the host's memory".to_string());
    for (checkpoint, expected) in
        [(None, TaskState::Succeeded), (Some(typed), TaskState::Lost), (Some(of_older_peer), TaskState::Lost)]
    {
        let host = Sshd::start(Setup::default());
        let world = World::start().await;
        world.add_host("web01", &host).await;
        let file = host.dir().join("ran");
        let task = world.run("web01", command(&long(&file, 0))).await;
        let session = world.task(task).executor.unwrap().session;
        let progress = [Progress::Started].into_iter().chain(checkpoint.clone());
        let reports = progress.map(|progress| TaskReport { task, attempt: 1, session, progress }).collect();
        world.handle.submit(Actor::System, Command::TaskReports(reports)).await.unwrap();
        world.replace_session(78).await;
        world.hold();

        let _second = dispatch(&world);
        let ended = world.ended(task).await;
        assert_eq!(
            (ended.state, pids(&file).len()),
            (expected, usize::from(checkpoint.is_none())),
            "{ended:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_command_that_died_with_its_executor_is_made_again_only_where_the_action_says_so() {
    let retry = OnExecutorLoss::Retry;
    let table = [
        (OnExecutorLoss::Fail, vec![], TaskState::Failed, 1),
        (OnExecutorLoss::Fail, vec![RetryOn::Lost], TaskState::Succeeded, 2),
        (retry, vec![], TaskState::Succeeded, 2),
    ];
    for (on_executor_loss, on, state, times) in table {
        let (host, world, dispatching) = world().await;
        let file = host.dir().join("repeated");
        let go = host.dir().join("go");
        let rest = format!("[ $(wc -l <{}) = 2 ] || kill -9 $$", file.display());
        let mut action = Action { on_executor_loss, ..command(&waiting(&file, &go, &rest)) };
        action.retry.on = on;
        let task = world.run("web01", action).await;
        until_begun(&world, task, &file).await;
        die(&host, &world, dispatching).await;
        std::fs::write(go, "").unwrap();

        let _second = dispatch(&world);
        let ended = world.ended(task).await;
        assert_eq!((ended.state, ended.attempt, pids(&file).len()), (state, 2, times), "{:?}", ended.reason);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_failed_command_is_tried_again_as_its_retry_says() {
    let (host, world, _dispatching) = world().await;
    let file = host.dir().join("retried");
    let mut action = command(&format!("echo $$ >>{f}; [ $(wc -l <{f}) = 3 ]", f = file.display()));
    action.retry.attempts = 3;
    action.retry.backoff = Duration::from_millis(200);
    action.retry.on = vec![RetryOn::Failed];
    let task = world.run("web01", action).await;
    let ended = world.ended(task).await;
    assert_eq!((ended.state, ended.attempt), (TaskState::Succeeded, 3), "{:?}", ended.reason);
    assert_eq!(pids(&file).len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_flood_of_output_is_bounded_and_what_is_missing_is_counted() {
    let (_host, world, _dispatching) = world().await;
    let task = world.run("web01", command("head -c 30000000 /dev/zero | tr '\\0' x")).await;
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Succeeded, "{:?}", ended.reason);
    let output = ended.output;
    let notes: u64 = world.output(task, Stream::Note).len() as u64;
    let kept = output.head_bytes + output.tail_bytes;
    assert!(kept <= 4 << 20, "{output:?}");
    let all = kept + output.cut_bytes + output.missed_bytes;
    assert!((30_000_000..=30_000_000 + notes + 10_000).contains(&all), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_draining_peer_lets_commands_finish_and_a_stopping_one_leaves_them_running() {
    let (host, world, dispatching) = world().await;
    let file = host.dir().join("drained");
    let task = world.run("web01", command(&long(&file, 900))).await;
    let pid = until_begun(&world, task, &file).await;
    dispatching.drain.cancel();
    world.pass(Duration::from_secs(1)).await;
    assert!(is_alive(pid) && !dispatching.task.is_finished());

    dispatching.stop.cancel();
    world.pass(Duration::from_secs(1)).await;
    assert!(is_alive(pid) && !dispatching.task.is_finished());

    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();
    dispatching.task.await.unwrap();
    until("the process is gone", || !is_alive(pid), || pid).await;
    assert_eq!(world.ended(task).await.state, TaskState::Cancelled);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn what_was_cancelled_before_its_peer_stops_is_not_lost() {
    let (host, world, dispatching) = world().await;
    let file = host.dir().join("cancelled");
    let script = "trap 'sleep 2; exit 0' TERM; echo $$ >>{f}; while :; do sleep 0.1; done";
    let task = world.run("web01", command(&script.replace("{f}", &file.display().to_string()))).await;
    until_begun(&world, task, &file).await;
    world.handle.submit(Actor::System, Command::CancelTask(task)).await.unwrap();
    world.pass(Duration::from_millis(500)).await;
    dispatching.drain.cancel();
    dispatching.stop.cancel();
    dispatching.task.await.unwrap();
    let ended = world.ended(task).await;
    assert_eq!(ended.state, TaskState::Cancelled, "{:?}", ended.reason);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_draining_peer_hands_back_what_has_not_begun() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let task = world.run("web01", command("echo")).await;
    assert_eq!(world.task(task).state, TaskState::Assigned);
    world.close_session(true).await;
    let drain = CancellationToken::new();
    drain.cancel();
    dispatcher(&world, terminals(&world)).run(drain, CancellationToken::new()).await;
    let handed_back = world.task(task);
    assert_eq!(handed_back.state, TaskState::Queued);
    assert_eq!((handed_back.history.len(), handed_back.history[0].started), (1, None));

    world.replace_session(80).await;
    world.hold();
    let _next = dispatch(&world);
    assert_eq!(world.ended(task).await.state, TaskState::Succeeded);
}
