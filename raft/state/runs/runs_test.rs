#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::testing::*;
use rscaler_command::{Command, EndingResult, Progress, RejectionKind, Reply, StartRun, StartStep, What};
use rscaler_model::*;

fn with_nodes(nodes: &[&str]) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(nodes);
    driver
}

fn spread(parallelism: u32, batch: u32, max_failures_percent: u8) -> Action {
    command(|action| action.spread = Spread { parallelism, batch, max_failures_percent, ..Spread::default() })
}

fn on_web() -> Scope {
    Scope { cluster: Some(name("web")), node: None }
}

fn step(target: Target, on_failure: OnFailure) -> StartStep {
    StartStep { what: What::Named(name("tidy")), target, on_failure, with: Default::default() }
}

/// The numbers of all tasks that a peer has.
fn going(driver: &Driver) -> Vec<u64> {
    driver.state.open_tasks().filter(|task| task.state != TaskState::Queued).map(|task| task.id.0).collect()
}

const SIX: [&str; 6] = ["web01", "web02", "web03", "web04", "web05", "web06"];

#[test]
fn steps_follow_one_another_and_stop_at_a_failure() {
    let mut driver = with_nodes(&["web01", "web02"]);
    let steps = vec![
        step(Target::Cluster, OnFailure::Stop),
        step(Target::LastNode, OnFailure::Continue),
        step(Target::Named(name("web01")), OnFailure::Stop),
        step(Target::Cluster, OnFailure::Stop),
    ];
    let run = driver.start(on_web(), steps);
    assert_eq!(driver.task_states().len(), 2, "the second step waits");
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Succeeded);
    assert_eq!(driver.task(3).node, Some(name("web02")), "the node that joined last");
    driver.carry_out(3, EndingResult::Failed);
    driver.carry_out(4, EndingResult::Failed);
    assert_eq!(driver.run_state(run), RunState::Failed);
    let states: Vec<_> = driver.state.run(run).unwrap().steps.iter().map(|step| step.state).collect();
    use StepState::{Failed, Skipped, Succeeded};
    assert_eq!(states, [Succeeded, Failed, Failed, Skipped]);
    assert_eq!(driver.state.run(run).unwrap().reason.as_deref(), Some("`tidy` failed on 1 of 1"));
}

#[test]
fn a_step_acts_on_the_nodes_that_it_names_once_each() {
    let mut driver = with_nodes(&SIX);
    let nowhere = Scope { cluster: None, node: None };
    let these = |names: Vec<Name>| vec![step(Target::These(names), OnFailure::Stop)];
    let run = driver
        .start(nowhere.clone(), these(["web05", "web02", "web05", "web03", "web06"].map(name).to_vec()));
    let tasks = driver.state.run(run).unwrap().steps[0].tasks.iter();
    let nodes: Vec<_> = tasks.map(|task| driver.task(task.0).node.clone().unwrap().to_string()).collect();
    assert_eq!(nodes, ["web02", "web03", "web05", "web06"]);
    let events = driver.events(|kind| matches!(kind, EventKind::RunStarted(_)));
    assert_eq!(events, ["run 1 started on nodes `web05`, `web02`, `web05` and 2 more: `tidy` (true)"]);
    for names in [Vec::new(), vec![name("web01"); Target::NODES_MAX + 1]] {
        let refused = driver.start_as(&Actor::System, nowhere.clone(), these(names)).unwrap_err();
        assert_eq!(refused.message, "a step names 1 to 1000 hosts");
    }
}

#[test]
fn the_event_of_a_run_says_what_runs_and_where() {
    let mut driver = with_nodes(&["web01", "web02"]);
    driver.run_on_web(spread(0, 0, 100));
    let there = |node| step(Target::Named(name(node)), OnFailure::Stop);
    driver.start(on_web(), vec![there("web01"), there("web01")]);
    driver.start(on_web(), vec![there("web01"), there("web02"), there("web01"), there("web01")]);
    let events = driver.events(|kind| matches!(kind, EventKind::RunStarted(_)));
    assert_eq!(
        events,
        [
            "run 1 started on cluster `web`: `true`",
            "run 2 started on node `web01`: `tidy` (true), `tidy` (true)",
            "run 3 started: `tidy` (true), `tidy` (true), `tidy` (true), and 1 more",
        ]
    );
}

#[test]
fn a_pause_is_one_task_on_no_node_whatever_its_target() {
    let mut driver = with_nodes(&["web01", "web02"]);
    driver.put("settle", Spec::Action(Arc::new(pause(secs(30)))));
    let settle = |target| StartStep {
        what: What::Named(name("settle")),
        target,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    let run = driver.start(on_web(), vec![settle(Target::Cluster), settle(Target::Nowhere)]);
    for task in [1, 2] {
        assert_eq!(driver.task_states().len(), task);
        assert_eq!(driver.task(task as u64).node, None);
        driver.carry_out(task as u64, EndingResult::Succeeded);
    }
    assert_eq!(driver.run_state(run), RunState::Succeeded);
}

#[test]
fn a_pause_has_bounds() {
    let mut driver = with_nodes(&["web01"]);
    let mut refused = |action: Action| {
        let fields = driver.try_put("settle", Spec::Action(Arc::new(action))).unwrap_err().fields;
        fields.into_iter().map(|field| field.pointer).collect::<Vec<_>>()
    };
    assert_eq!(refused(Action { timeout: secs(24 * 3600), ..pause(secs(12 * 3600 + 1)) }), ["/for"]);
    assert_eq!(refused(Action { timeout: secs(30), ..pause(secs(30)) }), ["/timeout"]);
}

#[test]
fn a_run_keeps_the_actions_it_began_with() {
    let mut driver = with_nodes(&["web01"]);
    let run = driver.start(on_web(), vec![step(Target::Cluster, OnFailure::Stop)]);
    driver.put("tidy", Spec::Action(Arc::new(command(|action| action.timeout = secs(1)))));
    assert_eq!(driver.state.action_of(TaskId(1)).unwrap().timeout, secs(60));
    driver.carry_out(1, EndingResult::Succeeded);
    driver.try_delete(Kind::Action, "tidy").unwrap();
    let Ok(Reply::Run(again)) = driver.apply(retry(run)) else { panic!() };
    assert_eq!(driver.state.action_of(TaskId(2)).unwrap().timeout, secs(60));
    assert_eq!(driver.state.run(again).unwrap().retry_of, Some(run));
    assert_eq!(driver.apply(retry(again)).unwrap_err().kind, RejectionKind::Conflict);
}

#[test]
fn a_script_that_runs_share_is_kept_once_and_as_long_as_they_are() {
    let mut driver = with_nodes(&["web01"]);
    let plans = |driver: &Driver| driver.state.runs.plans.len();
    let inline = |text: &str| {
        let text = text.to_string();
        let action = command(|action| {
            let ActionKind::Command(command) = &mut action.kind else { panic!() };
            command.script = Value::Inline(text);
        });
        StartStep {
            what: What::Inline(Arc::new(action)),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        }
    };
    for _ in 0..20 {
        driver.start(on_web(), vec![inline("date"), inline("date"), step(Target::Cluster, OnFailure::Stop)]);
    }
    assert_eq!(plans(&driver), 2, "two contents");
    driver.restart();
    for run in 1..=20 {
        driver.apply(Command::CancelRun(RunId(run))).unwrap();
        for task in
            going(&driver).into_iter().filter(|task| driver.task(*task).run == RunId(run)).collect::<Vec<_>>()
        {
            driver.finish(task, EndingResult::Cancelled);
        }
    }
    assert_eq!(plans(&driver), 2, "the runs are still there");
    for run in 1..=20 {
        driver.state.forget_run(RunId(run));
    }
    assert_eq!(plans(&driver), 0);
}

/// Carries out a run with a script of one megabyte. `text` makes it different from others.
fn large_run(driver: &mut Driver, text: &str) -> RunId {
    let action = command(|action| {
        let ActionKind::Command(command) = &mut action.kind else { panic!() };
        command.script = Value::Inline(format!("{text}{}", " ".repeat(1_000_000)));
    });
    let what = What::Inline(Arc::new(action));
    let run = driver.start(
        on_web(),
        vec![StartStep {
            what,
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        }],
    );
    let task = driver.state.tasks_of(run)[0].0;
    driver.carry_out(task, EndingResult::Succeeded);
    driver.log.clear();
    run
}

#[test]
#[ignore = "slow"]
fn finished_runs_take_as_much_room_as_they_have_and_the_oldest_goes() {
    let mut driver = with_nodes(&["web01"]);
    let bytes = |driver: &Driver| driver.state.usage()[1].bytes;
    let same: Vec<RunId> = (0..300).map(|_| large_run(&mut driver, "same")).collect();
    assert!(bytes(&driver) < 2 << 20, "one script: {}", bytes(&driver));
    assert!(driver.state.run(same[0]).is_some());
    let open = driver.start(on_web(), vec![step(Target::Cluster, OnFailure::Stop)]);
    let others: Vec<RunId> = (0..250).map(|number| large_run(&mut driver, &format!("{number}"))).collect();
    assert!((150 << 20..=crate::limits::RUNS_BYTES).contains(&bytes(&driver)), "{}", bytes(&driver));
    let kept: Vec<RunId> = driver.state.runs_before(None).map(|run| run.id).collect();
    assert_eq!(kept[0], others[249]);
    assert!(kept.contains(&open), "what goes on stays");
    assert!(!kept.contains(&same[0]) && !kept.contains(&others[0]));
}

#[test]
fn what_runs_that_go_on_do_is_bounded() {
    let mut driver = Driver::new();
    driver.fleet(&["web01"]);
    let ask = |driver: &mut Driver, number: usize| {
        let action = command(|action| {
            let ActionKind::Command(command) = &mut action.kind else { panic!() };
            command.script = Value::Inline(format!("{number}{}", " ".repeat(1_000_000)));
        });
        let step = StartStep {
            what: What::Inline(Arc::new(action)),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        };
        driver.apply(Command::StartRun(StartRun { scope: on_web(), steps: vec![step] }))
    };
    let (refused, at) =
        (0..).find_map(|number| ask(&mut driver, number).err().map(|why| (why, number))).unwrap();
    assert_eq!(refused.kind, RejectionKind::TooMany);
    assert!((30..40).contains(&at), "{at}: who is alone has half of what all of its sort may have");
    assert!(ask(&mut driver, 0).is_ok(), "one more run of what is there costs nothing");
    driver.apply(Command::CancelRun(RunId(2))).unwrap();
    assert!(ask(&mut driver, at).is_ok());
}

#[test]
fn what_cannot_be_started_is_refused() {
    let mut driver = with_nodes(&["web01"]);
    let start = |scope, steps| Command::StartRun(StartRun { scope, steps });
    let one = || vec![step(Target::Cluster, OnFailure::Stop)];
    let nowhere = Scope { cluster: Some(name("db")), node: None };
    let nobody = Scope { cluster: None, node: Some(name("db01")) };
    let missing = StartStep {
        what: What::Named(name("nothing")),
        target: Target::Cluster,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    let table = [
        (start(on_web(), Vec::new()), RejectionKind::Invalid),
        (start(on_web(), vec![one()[0].clone(); 65]), RejectionKind::Invalid),
        (start(nowhere, one()), RejectionKind::NotFound),
        (start(nobody, one()), RejectionKind::NotFound),
        (start(on_web(), vec![missing]), RejectionKind::NotFound),
        (Command::CancelRun(RunId(99)), RejectionKind::NotFound),
        (Command::CancelTask(TaskId(99)), RejectionKind::NotFound),
        (retry(RunId(99)), RejectionKind::NotFound),
        (Command::ExecuteTrigger { trigger: name("none"), node: None }, RejectionKind::NotFound),
    ];
    for (command, kind) in table {
        assert_eq!(driver.apply(command.clone()).unwrap_err().kind, kind, "{command:?}");
    }
}

#[test]
fn a_step_without_a_target_fails_with_the_reason() {
    let mut driver = with_nodes(&[]);
    let run = driver.start(on_web(), vec![step(Target::Cluster, OnFailure::Stop)]);
    let run = driver.state.run(run).unwrap();
    assert_eq!(run.state, RunState::Failed);
    assert!(run.reason.as_ref().unwrap().contains("cluster `web` has no nodes"), "{:?}", run.reason);
}

#[test]
fn no_more_than_parallelism_go_at_once() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(2, 0, 100));
    assert_eq!(going(&driver), [1, 2]);
    driver.carry_out(1, EndingResult::Succeeded);
    assert_eq!(going(&driver), [2, 3]);
    driver.restart();
    driver.carry_out(3, EndingResult::Failed);
    driver.carry_out(2, EndingResult::Succeeded);
    assert_eq!(going(&driver), [4, 5]);
    for task in 4..=6 {
        driver.carry_out(task, EndingResult::Succeeded);
    }
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_batch_begins_when_the_one_before_has_ended() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(0, 2, 100));
    assert_eq!(going(&driver), [1, 2]);
    driver.carry_out(1, EndingResult::Succeeded);
    assert_eq!(going(&driver), [2]);
    driver.carry_out(2, EndingResult::Succeeded);
    assert_eq!(going(&driver), [3, 4]);
    for task in 3..=6 {
        driver.carry_out(task, EndingResult::Succeeded);
    }
    assert_eq!(driver.run_state(run), RunState::Succeeded);
}

#[test]
fn a_step_stops_after_more_than_its_share_of_failures() {
    // Of six, at most 33 % may fail: the second failure (33.3 %) is too much.
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(1, 0, 33));
    driver.carry_out(1, EndingResult::Failed);
    assert_eq!(going(&driver), [2]);
    driver.carry_out(2, EndingResult::Failed);
    assert_eq!(driver.run_state(run), RunState::Failed);
    let reason = driver.state.run(run).unwrap().reason.clone().unwrap();
    assert_eq!(reason, "`true` failed on 2 of 6, was not begun on 4");
    assert_eq!(driver.task_states()[2..], [TaskState::Cancelled; 4]);
    assert!(driver.task(3).reason.as_ref().unwrap().contains("too many others failed"));

    let mut driver = with_nodes(&SIX);
    driver.run_on_web(spread(1, 0, 34));
    driver.carry_out(1, EndingResult::Failed);
    driver.carry_out(2, EndingResult::Failed);
    assert_eq!(going(&driver), [3]);
}

#[test]
fn what_is_going_on_is_finished_after_too_many_failures() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(3, 0, 0));
    driver.carry_out(2, EndingResult::Failed);
    assert_eq!(going(&driver), [1, 3]);
    assert_eq!(driver.run_state(run), RunState::Running);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(3, EndingResult::Succeeded);
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_task_that_is_cancelled_before_its_turn_is_never_given_out() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(1, 0, 100));
    for task in [2, 3, 6] {
        driver.apply(Command::CancelTask(TaskId(task))).unwrap();
        assert_eq!(going(&driver), [1]);
    }
    driver.restart();
    driver.carry_out(1, EndingResult::Succeeded);
    assert_eq!(going(&driver), [4]);
    driver.carry_out(4, EndingResult::Succeeded);
    driver.carry_out(5, EndingResult::Succeeded);
    assert_eq!(driver.run_state(run), RunState::Failed, "three were cancelled");
    assert_eq!(driver.state.run(run).unwrap().steps[0].failed, 3);
}

#[test]
fn cancelled_ones_and_too_many_failures_together_end_the_run() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(2, 0, 17));
    for task in [4, 6] {
        driver.apply(Command::CancelTask(TaskId(task))).unwrap();
    }
    driver.carry_out(1, EndingResult::Failed);
    assert_eq!(going(&driver), [2, 3], "one of six is 16.7 %; the cancelled ones have not had their turn");
    driver.carry_out(3, EndingResult::Succeeded);
    assert_eq!(going(&driver), [2], "at its turn the fourth counts");
    driver.carry_out(2, EndingResult::Succeeded);
    assert_eq!(driver.run_state(run), RunState::Failed);
    assert_eq!(driver.state.run(run).unwrap().steps[0].ended, 6);
}

#[test]
fn a_cancelled_run_starts_nothing_more() {
    let mut driver = with_nodes(&SIX);
    let run = driver.run_on_web(spread(2, 0, 100));
    driver.begin(1);
    driver.apply(Command::CancelRun(run)).unwrap();
    assert_eq!(going(&driver), [1, 2]);
    driver.finish(1, EndingResult::Cancelled);
    driver.finish(2, EndingResult::Cancelled);
    assert_eq!(driver.run_state(run), RunState::Cancelled);
    assert!(driver.task_states().iter().all(|state| *state == TaskState::Cancelled));
    assert_eq!(driver.apply(Command::CancelRun(run)).unwrap_err().kind, RejectionKind::Conflict);
}

#[test]
fn executing_a_trigger_by_hand_runs_its_steps() {
    let mut driver = with_nodes(&["web01"]);
    driver.put("busy", trigger(|_| ()));
    let execute =
        |node: Option<&str>| Command::ExecuteTrigger { trigger: name("busy"), node: node.map(name) };
    driver.apply(execute(Some("web01"))).unwrap();
    assert_eq!(driver.task(1).node, Some(name("web01")));
    let refused = driver.apply(execute(None)).unwrap_err();
    assert_eq!((refused.kind, refused.fields[0].pointer.as_str()), (RejectionKind::Invalid, "/node"));
    driver.put("db", cluster());
    driver.put("db01", node("db"));
    let refused = driver.apply(execute(Some("db01"))).unwrap_err();
    assert!(refused.message.contains("belongs to cluster `db`, not to `web`"), "{refused}");
    let on_cluster = |trigger: &mut Trigger| trigger.steps[0].target = Target::Cluster;
    driver.put("busy", trigger(on_cluster));
    driver.apply(execute(None)).unwrap();
}

#[test]
fn a_deleted_node_fails_the_step_that_comes_to_it() {
    let mut driver = with_nodes(&["web01", "web02"]);
    let steps =
        vec![step(Target::Cluster, OnFailure::Stop), step(Target::Named(name("web02")), OnFailure::Stop)];
    let run = driver.start(on_web(), steps);
    driver.try_delete(Kind::Node, "web02").unwrap();
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Succeeded);
    let run = driver.state.run(run).unwrap();
    assert_eq!(run.state, RunState::Failed);
    assert!(run.reason.as_ref().unwrap().contains("there is no node `web02`"));
}

#[test]
#[ignore = "slow"]
fn tasks_are_bounded_over_all_runs() {
    const NODES: usize = 5000;
    let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:04}")).collect();
    // Without a peer, no task begins.
    let mut driver = Driver::new();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    let ask = |driver: &mut Driver, peer: u64| {
        let steps = vec![step(Target::Cluster, OnFailure::Stop)];
        driver.start_as(&Actor::Peer(PeerId(peer)), on_web(), steps)
    };
    // No single owner may use up the budget, so several do.
    let mut runs: Vec<RunId> = Vec::new();
    let refused = (0..).find_map(|peer| {
        let before = runs.len();
        loop {
            match ask(&mut driver, peer) {
                Ok(run) => runs.push(run),
                Err(rejection) => return (runs.len() == before).then_some(rejection),
            }
        }
    });
    let refused = refused.unwrap();
    assert_eq!(refused.kind, RejectionKind::TooMany);
    assert!(refused.to_string().contains("150000 tasks"), "{refused}");
    assert_eq!(runs.len() * NODES, 150_000);
    for run in &runs {
        driver.apply(Command::CancelRun(*run)).unwrap();
    }
    let kept: Vec<RunId> = driver.state.runs_before(None).map(|run| run.id).collect();
    assert!(kept.len() * NODES > 10_000, "large runs are forgotten in parts: {}", kept.len());
    driver.restart();
    let mut most = 0;
    for _ in 0..400 {
        let wall = driver.state.clock().wall;
        let tick = Command::Tick { term: 1, first: false, delta_ms: 1, wall };
        most = most.max(rscaler_util::work::count_rows(|| driver.apply(tick).unwrap()).1);
    }
    assert!(most < 10_000, "{most} rows in one entry");
    let kept: Vec<RunId> = driver.state.runs_before(None).map(|run| run.id).collect();
    assert_eq!(kept.len() * NODES, 10_000, "of finished ones the newest are kept");
    assert_eq!(kept[0], *runs.last().unwrap());
    assert_eq!(driver.state.tasks_before(None).count(), 10_000);
    ask(&mut driver, 0).unwrap();
}

#[test]
fn runs_that_are_too_much_for_one_entry_start_with_the_next_ticks() {
    let mut driver = Driver::with_peers(1);
    let nodes: Vec<String> = (0..20).map(|number| format!("web{number:02}")).collect();
    driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    driver.put("busy", trigger(|trigger| trigger.per = Per::Node));
    let samples: Vec<_> = nodes.iter().map(|node| (node.as_str(), 0, 9.0)).collect();
    driver.push(&samples);
    let runs = |driver: &Driver| driver.state.runs_before(None).count();
    assert_eq!((runs(&driver), driver.task_states().len()), (20, 16));
    driver.restart();
    // A waiting run can be cancelled. It then never starts.
    driver.apply(Command::CancelRun(RunId(20))).unwrap();
    assert_eq!(driver.run_state(RunId(20)), RunState::Cancelled);
    driver.pass(100);
    assert_eq!((runs(&driver), driver.task_states().len()), (20, 19));
}

#[test]
fn output_of_what_goes_on_never_pushes_out_that_of_others() {
    let mut driver = Driver::with_peers(4);
    driver.fleet(&["web01", "web02", "web03", "web04"]);
    let by = |driver: &mut Driver, who: &str, megabytes: usize| {
        // The runs use all four nodes, because a node takes only a few commands at once.
        let host = format!("web{:02}", driver.state.open_tasks().count() % 4 + 1);
        let step = step(Target::Named(name(&host)), OnFailure::Stop);
        let run = driver.start_as(&Actor::User(name(who)), on_web(), vec![step]).unwrap();
        let task = driver.state.tasks_of(run)[0].0;
        driver.begin(task);
        let bytes = vec![b'x'; OutputChunk::BYTES_MAX].into();
        let chunk = OutputChunk { attempt: 1, stream: Stream::Stdout, bytes };
        for _ in 0..megabytes {
            let chunks = vec![chunk.clone(); (1 << 20) / OutputChunk::BYTES_MAX];
            assert!(driver.report(task, Progress::Output { chunks, missed_bytes: 0 }));
        }
        task
    };
    let kept = |driver: &Driver, task: u64| driver.state.output(TaskId(task), 0).count();
    let running = by(&mut driver, "ada", 1);
    let ended = by(&mut driver, "ada", 1);
    driver.finish(ended, EndingResult::Succeeded);
    let all: Vec<u64> = (0..8).map(|_| by(&mut driver, "bob", 4)).collect();
    driver.restart();
    by(&mut driver, "bob", 4);
    assert!(kept(&driver, running) > 0 && kept(&driver, ended) > 0, "ada has little");
    assert_eq!(kept(&driver, all[0]), 0, "the oldest of who has most goes");
    driver.finish(running, EndingResult::Succeeded);
}

#[test]
#[ignore = "slow"]
fn who_runs_much_never_pushes_out_what_others_did() {
    let mut driver = with_nodes(&["web01"]);
    let by = |driver: &mut Driver, who: &str, text: &str, output: usize| {
        let action = command(|action| {
            let ActionKind::Command(command) = &mut action.kind else { panic!() };
            command.script = Value::Inline(format!("{text}{}", " ".repeat(500_000)));
        });
        let what = What::Inline(Arc::new(action));
        let step = StartStep {
            what,
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        };
        let run = driver.start_as(&Actor::User(name(who)), on_web(), vec![step]).unwrap();
        let task = driver.state.tasks_of(run)[0].0;
        driver.begin(task);
        let chunk = OutputChunk {
            attempt: 1,
            stream: Stream::Stdout,
            bytes: [b'x'; OutputChunk::BYTES_MAX][..].into(),
        };
        let chunks = vec![chunk; output];
        assert!(driver.report(task, Progress::Output { chunks, missed_bytes: 0 }));
        driver.finish(task, EndingResult::Succeeded);
        driver.log.clear();
        run
    };
    let ada: Vec<RunId> = (0..20).map(|_| by(&mut driver, "ada", "uptime", 10)).collect();
    for number in 0..1_000 {
        by(&mut driver, "bob", &number.to_string(), 2);
    }
    driver.restart();
    by(&mut driver, "bob", "once more", 2);
    for run in ada {
        assert!(driver.state.run(run).is_some());
        let task = driver.state.tasks_of(run)[0];
        assert_eq!(driver.state.output(task, 0).count(), 10);
    }
    let events = driver.events(|kind| matches!(kind, EventKind::RunStarted(_)));
    assert!(events.iter().any(|event| event.contains("uptime")));
}

#[test]
fn a_run_that_names_many_nodes_counts_as_much_as_it_takes() {
    let mut driver = with_nodes(&["web01"]);
    let long = name(&"n".repeat(63));
    driver.put(long.as_str(), node("web"));
    let step = StartStep {
        what: What::Inline(Arc::new(command(|_| ()))),
        target: Target::These(vec![long; Target::NODES_MAX]),
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    let run = driver.start_as(&Actor::User(name("ada")), on_web(), vec![step]).unwrap();
    let task = driver.state.tasks_of(run)[0].0;
    driver.begin(task);
    driver.finish(task, EndingResult::Succeeded);
    let row = rscaler_codec::size_plain(&**driver.state.run(run).unwrap()) as u64;
    assert!(driver.state.bytes_of_ended_runs() >= row, "{row}");
}
