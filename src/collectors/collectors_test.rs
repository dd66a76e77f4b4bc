#![allow(clippy::unwrap_used)]
use std::time::Duration;

use rscaler_command::{Command, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_model::{
    Actor, Counter, CounterSource, EventKind, FailureKind, LinuxCounter, MetricFilter, Parse, SeriesKey, Spec,
};

use super::schedule::Cadence;
use super::*;
use rscaler_handle::wall_clock;
use rscaler_inventory::testing::{World, name, until};
use rscaler_test_support::sshd::{Setup, Sshd};

fn collect(world: &World) -> CancellationToken {
    let stop = CancellationToken::new();
    let collectors = Collectors::new(
        world.handle.clone(),
        world.lease.clone(),
        (Arc::clone(&world.targets), world.pool.clone()),
        world.jvms(),
        rscaler_forward::Forwarder::new(world.handle.clone()),
        Options::default(),
        Arc::clone(&world.metrics),
    );
    world.spawn(collectors.run(stop.clone()));
    stop
}

async fn until_failed(world: &World, counter: &str, kind: FailureKind) -> String {
    let failure = || world.check("web01", counter).and_then(|check| check.failure.clone());
    until(counter, || failure().is_some_and(|(seen, _)| seen == kind), failure).await;
    failure().unwrap().1
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn samples_are_regular_and_a_bad_counter_costs_only_itself() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    world.add_counter("good", "echo 1.5", Parse::Number).await;
    world.add_counter("pairs", "echo a=1; echo 'b 2'", Parse::Pairs).await;
    world.add_counter("words", "echo not a number", Parse::Number).await;
    world.add_counter("fails", "echo oh no >&2; exit 3", Parse::Number).await;
    world.add_counter("hangs", "sleep 1000", Parse::Number).await;
    world.add_counter("floods", "yes", Parse::Number).await;
    world.add_counter("binary", "head -c 5000 /dev/urandom", Parse::Number).await;
    let _stop = collect(&world);

    until("samples", || world.samples("good", "web01", None).len() >= 4, || world.check("web01", "good"))
        .await;
    let samples = world.samples("good", "web01", None);
    let is_regular = |at: i64| (at - samples[0].0) % 1000 == 0;
    assert!(samples.iter().all(|(at, value)| is_regular(*at) && *value == 1.5), "{samples:?}");
    assert!(samples.windows(2).all(|pair| pair[0].0 < pair[1].0), "{samples:?}");
    for (instance, value) in [("a", 1.0), ("b", 2.0)] {
        let samples = || world.samples("pairs", "web01", Some(instance));
        until("pairs", || !samples().is_empty(), samples).await;
        assert!(samples().iter().all(|(_, v)| *v == value));
    }

    assert!(until_failed(&world, "words", FailureKind::Parse).await.contains("not a number"));
    let reason = until_failed(&world, "fails", FailureKind::Exit).await;
    assert!(reason.contains('3') && reason.contains("oh no"), "{reason}");
    assert!(until_failed(&world, "hangs", FailureKind::TimedOut).await.contains("5s"));
    until_failed(&world, "floods", FailureKind::TooMuchOutput).await;
    until_failed(&world, "binary", FailureKind::Parse).await;

    let after = world.samples("good", "web01", None).len();
    until("it goes on", || world.samples("good", "web01", None).len() > after + 2, || after).await;
    let check = world.check("web01", "good").unwrap();
    assert_eq!((check.failure.clone(), check.failures_total), (None, 0));
    assert_eq!(check.output.as_ref().unwrap().stdout, b"1.5\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn series_end_when_a_script_leaves_them_out_or_fails_and_a_cut_is_a_failure() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let file = host.dir().join("disks");
    let print = |text: &str| {
        std::fs::write(file.with_extension("new"), text).unwrap();
        std::fs::rename(file.with_extension("new"), &file).unwrap();
    };
    print("a=1\nb=2\n");
    world.add_counter("disk", &format!("cat {}", file.display()), Parse::Pairs).await;
    let _stop = collect(&world);
    let live = || {
        let is_live = |state: &rscaler_state::State, id| state.series().live_at(id).is_some();
        world.handle.read(|state| {
            state.series().of_counter("disk").into_iter().map(|id| is_live(state, id)).collect::<Vec<_>>()
        })
    };
    for (text, expected) in [
        ("a=1\nb=2\n", [true, true]),
        ("a=1\n", [true, false]),
        ("", [false, false]),
        ("b=3\n", [false, true]),
    ] {
        print(text);
        until(text, || live() == expected, live).await;
    }
    print(&(0..1001).map(|number| format!("d{number}=1\n")).collect::<String>());
    assert!(until_failed(&world, "disk", FailureKind::Incomplete).await.contains("1000"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_script_gets_its_last_values_back_also_after_a_failure() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let given = host.dir().join("given");
    let script = format!(
        "cd {}; mkdir first && {{ echo 'count 1.5'; echo 'count{{of=\"a\"}} 2'; exit; }}\n\
         mkdir second || echo \"$RSCALER_LAST_VALUES\" | grep ^count >>given; exit 1",
        host.dir().display()
    );
    world.add_counter("count", &script, Parse::Metrics).await;
    let _stop = collect(&world);
    let lines = || std::fs::read_to_string(&given).unwrap_or_default();
    until("a reading after a failed one", || !lines().is_empty(), lines).await;
    assert!(lines().lines().all(|line| line == "count 1.5"), "{}", lines());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn scripts_that_hang_do_not_hold_up_those_after_them_in_a_round() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    // The first script ends only when the second has run in the same round. Otherwise it reaches its time limit.
    let flag = host.dir().join("flag").display().to_string();
    let first = format!("while [ ! -e {flag} ]; do sleep 0.05; done; echo 1");
    let interval = Duration::from_secs(8);
    world.add_counter_every(interval, "a", &first, Parse::Number).await;
    world.add_counter_every(interval, "b", &format!("touch {flag}; echo 2"), Parse::Number).await;
    let _stop = collect(&world);
    let firsts =
        || ["a", "b"].map(|counter| world.samples(counter, "web01", None).first().map(|(at, _)| *at));
    until("both samples", || firsts().iter().all(Option::is_some), firsts).await;
    assert_eq!(firsts()[0], firsts()[1]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn what_a_node_is_logged_in_with_is_shown_to_nobody() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let line = host.client_key().lines().nth(2).unwrap();
    world
        .add_counter("says", &format!("echo 'out {line}'; echo 'err {line}' >&2; exit 3"), Parse::Number)
        .await;
    // The output is cut off in the middle of the secret, both where it is kept and where it is quoted.
    let before = "x".repeat(194);
    let cut = format!("printf '%074d{line}%03942d{line}' 0 0; echo '{before}{line}' >&2; exit 3");
    world.add_counter("cut", &cut, Parse::Number).await;
    let _stop = collect(&world);

    let reason = until_failed(&world, "says", FailureKind::Exit).await;
    assert!(reason.ends_with("on stderr: err ***"), "{reason}");
    let reason = until_failed(&world, "cut", FailureKind::Exit).await;
    assert!(!reason.contains(&line[..3]) && reason.ends_with("xxx***"), "{reason}");
    let output = || world.check("web01", "cut").and_then(|check| check.output.clone());
    until("its output", || output().is_some(), output).await;
    let output = output().unwrap();
    for stream in [&output.stdout, &output.stderr] {
        assert!(!String::from_utf8_lossy(stream).contains(&line[..3]), "{output:?}");
    }
    let output = || world.check("web01", "says").and_then(|check| check.output.clone());
    until("its output", || output().is_some(), output).await;
    let output = output().unwrap();
    assert_eq!((&output.stdout[..], &output.stderr[..]), (&b"out ***\n"[..], &b"err ***\n"[..]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_vanished_host_is_the_reason_of_its_series_and_is_collected_when_it_is_back() {
    let mut host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    world.add_counter("one", "echo 1", Parse::Number).await;
    let _stop = collect(&world);
    until("a sample", || !world.samples("one", "web01", None).is_empty(), || ()).await;

    host.stop();
    let reason = until_failed(&world, "one", FailureKind::Unreachable).await;
    assert!(reason.contains(&host.host), "{reason}");
    let count = world.samples("one", "web01", None).len();
    world.add_counter_every(Duration::from_secs(86_400), "daily", "echo 1", Parse::Number).await;
    until_failed(&world, "daily", FailureKind::Unreachable).await;

    host.restart();
    until("the missed check", || !world.samples("daily", "web01", None).is_empty(), || ()).await;
    until("it is back", || world.samples("one", "web01", None).len() > count, || world.check("web01", "one"))
        .await;
    let events: Vec<String> = world.handle.read(|state| {
        let events = state.events_before(None).filter(|e| matches!(e.kind, EventKind::NodeReachability(_)));
        events.map(|event| event.message.clone()).collect()
    });
    assert!(events.iter().any(|message| message.contains("cannot be collected")), "{events:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_changed_host_key_is_refused_until_somebody_says_otherwise() {
    let mut host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    world.add_counter("one", "echo 1", Parse::Number).await;
    let _stop = collect(&world);
    until("a sample", || !world.samples("one", "web01", None).is_empty(), || ()).await;

    host.stop();
    host.new_host_keys();
    host.restart();
    let reason = until_failed(&world, "one", FailureKind::HostKey).await;
    assert!(reason.contains("changed"), "{reason}");

    let forget = Command::SetHostKeys { node: name("web01"), keys: Vec::new() };
    world.handle.submit(Actor::System, forget).await.unwrap();
    let check = || world.check("web01", "one").and_then(|check| check.failure.clone());
    until("it is collected again", || check().is_none(), check).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn nothing_is_read_without_a_lease_or_of_a_node_that_went_elsewhere() {
    let host = Sshd::start(Setup::default());
    let file = host.dir().join("readings");
    let world = World::start().await;
    world.add_host("web01", &host).await;
    world.add_counter("one", &format!("echo x >>{}; echo 1", file.display()), Parse::Number).await;
    let readings = || std::fs::read_to_string(&file).unwrap_or_default().lines().count();
    let idle = || world.metrics.nodes_collected.get() == 0 && world.metrics.checks_in_flight.get() == 0;
    let _stop = collect(&world);
    until("it is read", || readings() > 1, readings).await;

    world.keeper.lapse();
    until("nothing is read", idle, || ()).await;
    let count = readings();
    world.pass(Duration::from_millis(2500)).await;
    assert_eq!(readings(), count);

    world.hold();
    until("it is read again", || readings() > count, readings).await;

    world.close_session(true).await;
    until("its node is nobody's", idle, || ()).await;
    let count = readings();
    world.pass(Duration::from_millis(2500)).await;
    assert_eq!(readings(), count);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_counter_that_changes_or_goes_is_followed_at_once() {
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    world.add_counter("one", "echo 1", Parse::Number).await;
    let _stop = collect(&world);
    until("a sample", || !world.samples("one", "web01", None).is_empty(), || ()).await;
    world.add_counter("one", "echo 2", Parse::Number).await;
    let last = || world.samples("one", "web01", None).last().copied();
    until("the new script counts", || last().is_some_and(|(_, value)| value == 2.0), last).await;
    let delete = rscaler_command::Change::Delete {
        kind: rscaler_model::Kind::Counter,
        name: name("one"),
        expect: rscaler_command::Expect::Any,
    };
    world.handle.submit(Actor::System, Command::Configure(vec![delete])).await.unwrap();
    until("nothing is read", || world.metrics.checks_in_flight.get() == 0, || ()).await;
    let checks = world.metrics.checks.get();
    world.pass(Duration::from_millis(2500)).await;
    assert!(world.metrics.checks.get() <= checks + 1, "at most one that was under way");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_reading_that_was_lost_with_the_peer_before_is_made_at_once() {
    // The interval is so long that no other reading is due during this test. The node's name is chosen so that the last reading
    // was due a moment ago.
    let interval = Duration::from_secs(3600);
    let now = wall_clock().as_millis();
    let cadence = |node: &str| Cadence::of_host(interval, node);
    let was_due_recently = |node: &String| now - cadence(node).last_due(now) < 600_000;
    let node = (0..).map(|number| format!("web{number}")).find(was_due_recently).unwrap();
    let due = cadence(&node).last_due(now);

    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host(&node, &host).await;
    world.add_counter_every(interval, "rare", "echo 2", Parse::Number).await;
    let key = SeriesKey {
        counter: "rare".into(),
        node: node.as_str().into(),
        target_labels: None,
        own_labels: None,
    };
    let row = SampleRow { series: RowSeries::New(0), at: due - 3_600_000, value: 1.0 };
    // Series with labels are not read late, although their counter would come first in the round.
    let source = CounterSource::Linux(LinuxCounter { collect: Vec::new(), filter: MetricFilter::default() });
    let linux =
        Counter { source, ..world.handle.read(|state| state.counter(&name("rare")).unwrap().clone()) };
    world.put("linux", Spec::Counter(linux.into())).await;
    let labelled = SeriesKey {
        counter: "linux".into(),
        target_labels: Some("\0".into()),
        own_labels: Some("up\0".into()),
        ..key.clone()
    };
    let rows = vec![row, SampleRow { series: RowSeries::New(1), ..row }];
    let batch = SampleBatch { source: SampleSource::Push, keys: vec![key, labelled], rows };
    world.handle.submit(Actor::System, Command::Samples(batch)).await.unwrap();
    let _stop = collect(&world);
    let samples = || world.samples("rare", &node, None);
    until("the reading that is missing", || samples().len() == 2, samples).await;
    assert_eq!(samples()[1], (due, 2.0));
    assert_eq!(world.handle.read(|state| state.series().count_of_counter("linux")), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn without_its_series_the_reading_decides_a_health_check() {
    use rscaler_command::Command;
    use rscaler_model::{Actor, Cluster, DataStatus, Purpose, Spec};
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    // This check never has a usable result, so the uncordoned host keeps waiting for a reading.
    world
        .put("web", Spec::Cluster(Cluster { unhealthy: Some("vector(1)".to_string()), ..Cluster::default() }))
        .await;
    let cordon = Command::Cordon { node: name("web01"), reason: String::new(), length: None };
    for command in [cordon, Command::Uncordon(name("web01"))] {
        world.handle.submit(Actor::System, command).await.unwrap();
    }
    let file = host.dir().join("metrics");
    world.add_counter("app", &format!("cat {}", file.display()), Parse::Metrics).await;
    let _stop = collect(&world);
    let read = |expression: &str| {
        let deadline = std::time::Instant::now() + rscaler_inventory::testing::DEADLINE;
        let querier =
            || rscaler_querier::Querier::new(world.handle.clone(), deadline, Arc::default(), |_, _| true);
        let checks = [(Purpose::Unhealthy, expression)].into_iter();
        let at = rscaler_handle::wall_clock();
        let mut readings = rscaler_querier::policy::read(&world.handle, &name("web"), checks, at, querier);
        (
            readings.data_status(Purpose::Unhealthy, Some(&name("web01"))),
            readings.unmatched.remove(&Purpose::Unhealthy),
        )
    };
    let errors = r#"requests{code="500"} > 0"#;
    until("a failing reading", || matches!(read(errors), (Some(DataStatus::Stopped(_)), _)), || read(errors))
        .await;
    std::fs::write(&file, "requests{code=\"200\"} 1\n").unwrap();
    until(
        "a good reading",
        || matches!(read(errors), (Some(DataStatus::Measured(_)), None)),
        || read(errors),
    )
    .await;
    assert_eq!(read("reqests > 0").1.as_deref(), Some("reqests"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_null_is_no_reading_for_a_health_check_even_of_a_healthy_host() {
    use rscaler_model::{DataStatus, Purpose};
    let host = Sshd::start(Setup::default());
    let world = World::start().await;
    world.add_host("web01", &host).await;
    let file = host.dir().join("metrics");
    std::fs::write(&file, r#"{"errors": 0, "threads": null}"#).unwrap();
    world.add_counter("app", &format!("cat {}", file.display()), Parse::Json).await;
    let _stop = collect(&world);
    let status = || {
        let deadline = std::time::Instant::now() + rscaler_inventory::testing::DEADLINE;
        let querier =
            || rscaler_querier::Querier::new(world.handle.clone(), deadline, Arc::default(), |_, _| true);
        let checks = [(Purpose::Unhealthy, r#"app{instance="errors"} > 0"#)].into_iter();
        rscaler_querier::policy::read(
            &world.handle,
            &name("web"),
            checks,
            rscaler_handle::wall_clock(),
            querier,
        )
        .data_status(Purpose::Unhealthy, Some(&name("web01")))
    };
    until("a value", || matches!(status(), Some(DataStatus::Measured(_))), status).await;
    std::fs::write(&file, r#"{"errors": null, "threads": 4}"#).unwrap();
    until("no value", || status().is_some_and(|status| status.measured().is_none()), status).await;
}
