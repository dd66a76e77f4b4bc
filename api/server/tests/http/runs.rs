use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use rscaler_client::{CheckFilter, Client, ITEMS_MAX, RunFilter, TaskFilter, Trust};
use rscaler_command::{Command, Ending, EndingResult, Progress, TaskReport};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::Stream as Written;
use rscaler_model::{Actor, OutputChunk, TaskId};
use rscaler_server::context::Limits;
use rscaler_types::{
    ActionKind, ExecuteTrigger, Pushed, RunRequest, RunState, Sample, Stream, TaskState, Text,
};
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, OPERATOR, TIMEOUT, VIEWER, name, serve, start, start_with};

/// Reports the progress of a task, as the peer that runs it does.
pub(crate) async fn report(fixture: &Fixture, task: u64, progress: Progress) {
    let id = TaskId(task);
    let (attempt, session) = fixture.handle.read(|state| {
        let task = state.task(id).unwrap();
        (task.attempt, task.executor.unwrap().session)
    });
    let report = TaskReport { task: id, attempt, session, progress };
    fixture.handle.submit(Actor::System, Command::TaskReports(vec![report])).await.unwrap();
}

async fn print(fixture: &Fixture, task: u64, stream: Written, text: &[u8]) {
    let chunk = OutputChunk { attempt: 1, stream, bytes: text.to_vec().into() };
    report(fixture, task, Progress::Output { chunks: vec![chunk], missed_bytes: 0 }).await;
}

pub(crate) async fn finish(fixture: &Fixture, task: u64, exit_code: i32) {
    let result = if exit_code == 0 { EndingResult::Succeeded } else { EndingResult::Failed };
    let ending = Ending { result, exit_code: Some(exit_code), reason: None, added_node: None, failure: None };
    report(fixture, task, Progress::Finished(ending)).await;
}

async fn only_task(fixture: &Fixture, run: u64) -> u64 {
    let tasks = fixture.client(ADMIN).tasks(&TaskFilter::of_run(run), ITEMS_MAX).await.unwrap();
    assert_eq!(tasks.len(), 1);
    tasks[0].id
}

#[tokio::test]
async fn a_command_runs_on_every_node_of_a_cluster() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let request = RunRequest {
        command: Some(Text::from("uptime\ndate\n")),
        sudo: Some(true),
        stdin: Some(Text::from("data")),
        parallelism: Some(1),
        ..Default::default()
    };
    let started = client.run_on_cluster("web", &request).await.unwrap();
    let run = client.run(started.run).await.unwrap();
    assert_eq!((run.state, run.cause.actor.as_deref()), (RunState::Running, Some("token/operator")));
    assert_eq!(run.cause.address.as_deref(), Some("127.0.0.1"));
    let step = &run.steps[0];
    let details = run.steps[0].details.as_ref().unwrap();
    let ActionKind::Command(command) = &details.of else { panic!("{details:?}") };
    assert_eq!((step.summary.as_str(), Some(&command.script)), ("sudo uptime …", request.command.as_ref()));
    assert_eq!((&command.stdin, step.stdin_bytes, details.rest.parallelism), (&None, Some(4), 1));
    let listed = &client.runs(&RunFilter::default(), 1).await.unwrap()[0].steps[0];
    assert_eq!((&listed.summary, &listed.details), (&step.summary, &None));
    let tasks = client.tasks(&TaskFilter::of_run(started.run), ITEMS_MAX).await.unwrap();
    let nodes: Vec<String> = tasks.iter().map(|task| task.node.as_ref().unwrap().to_string()).collect();
    assert_eq!(nodes, ["web02", "web01"], "newest first");
    // With `parallelism: 1`, only the first task is assigned.
    for (task, expected) in [(tasks[1].id, TaskState::Assigned), (tasks[0].id, TaskState::Queued)] {
        assert_eq!(client.task(task).await.unwrap().state, expected);
    }
    for task in [tasks[1].id, tasks[0].id] {
        report(&fixture, task, Progress::Started).await;
        finish(&fixture, task, 0).await;
    }
    assert_eq!(client.run(started.run).await.unwrap().state, RunState::Succeeded);
    let task = client.task(tasks[0].id).await.unwrap();
    assert_eq!((task.state, task.exit_code, task.peer), (TaskState::Succeeded, Some(0), Some(1)));
}

#[tokio::test]
async fn an_answer_to_a_run_says_where_it_is() {
    let fixture = start().await;
    fixture.seed().await;
    let answer = fixture.post("/api/v1/nodes/web01/run", json!({"action": "tidy"})).await;
    assert_eq!((answer.status, answer.header("location")), (202, Some("/api/v1/runs/1")));
    assert_eq!(answer.json(), json!({"run": 1}));
    assert_eq!(fixture.post("/api/v1/nodes/web09/run", json!({"action": "tidy"})).await.status, 404);
    let missing = fixture.post("/api/v1/nodes/web01/run", json!({"action": "none"})).await;
    assert_eq!((missing.status, missing.code().as_str()), (404, "not_found"));
}

#[tokio::test]
async fn a_run_that_is_asked_for_twice_is_one_run() {
    let fixture = start().await;
    fixture.seed().await;
    let ask = |key: &'static str| {
        let request = fixture.request(reqwest::Method::POST, "/api/v1/nodes/web01/run", OPERATOR);
        let request = request.header("idempotency-key", key).json(&json!({"action": "tidy"}));
        async move { Answer::read(request.send().await.unwrap()).await.json()["run"].clone() }
    };
    assert_eq!((ask("a").await, ask("a").await, ask("b").await), (json!(1), json!(1), json!(2)));
}

#[tokio::test]
async fn only_an_admin_gives_a_command_a_secret() {
    let fixture = start().await;
    fixture.seed().await;
    let request = RunRequest {
        command: Some(Text::from("env")),
        env: [("KEY".to_string(), Text::Secret(name("ops-key")))].into(),
        ..Default::default()
    };
    let refused = fixture.client(OPERATOR).run_on_node("web01", &request).await.unwrap_err();
    assert_eq!(refused.status(), Some(403));
    assert!(refused.to_string().contains("needs the right `secrets`"), "{refused}");
    assert!(fixture.client(ADMIN).run_on_node("web01", &request).await.is_ok());
}

#[tokio::test]
async fn an_operation_of_an_mbean_is_run_without_an_action_of_its_own() {
    let fixture = start().await;
    fixture.seed().await;
    let run = |body: Value, token| {
        let request = fixture.request(reqwest::Method::POST, "/api/v1/nodes/web01/run", token).json(&body);
        async move { Answer::read(request.send().await.unwrap()).await }
    };
    let gc = json!({"mbean": "java.lang:type=Memory", "operation": "gc"});
    let begun = run(json!({"invoke": gc, "timeout": "5s"}), OPERATOR).await;
    assert_eq!(begun.status, 202, "{}", begun.text());
    let run_id = begun.json()["run"].as_u64().unwrap();
    assert_eq!(fixture.client(OPERATOR).run(run_id).await.unwrap().steps[0].action, None);
    for (body, status, pointer) in [
        (json!({"invoke": gc, "env": {"A": "b"}}), 422, "/env"),
        (json!({"invoke": gc, "action": "tidy"}), 422, "/action"),
        (json!({"invoke": {"mbean": "no name", "operation": "gc"}}), 422, "/invoke/mbean"),
        (json!({"action": "tidy", "args": ["x"]}), 422, "/args"),
    ] {
        let refused = run(body.clone(), OPERATOR).await;
        assert_eq!(
            (refused.status, refused.json()["errors"][0]["pointer"].as_str()),
            (status, Some(pointer)),
            "{body}"
        );
    }
    assert_eq!(run(json!({"invoke": gc}), VIEWER).await.status, 403);
    assert_eq!(run(json!({"invoke": gc, "args": [{"secret": "ops-key"}]}), OPERATOR).await.status, 403);
}

#[tokio::test]
async fn one_request_runs_a_command_on_several_nodes() {
    let fixture = start().await;
    fixture.seed().await;
    let run = async |path: &str, body: Value| fixture.post(&format!("/api/v1/{path}"), body).await;
    let begun =
        run("nodes/run", json!({"nodes": ["web02", "web01"], "command": "uptime", "parallelism": 1})).await;
    assert_eq!((begun.status, begun.json()), (202, json!({"run": 1})), "{}", begun.text());
    let step = fixture.client(VIEWER).run(1).await.unwrap().steps.remove(0);
    assert_eq!((step.tasks.len(), step.nodes), (2, vec![name("web02"), name("web01")]));
    let of_node = fixture.get("/api/v1/runs?node=web01").await.json();
    assert_eq!(of_node["items"].as_array().unwrap().len(), 1);
    for (path, body, status, message) in [
        ("nodes/run", json!({"command": "uptime"}), 422, "name 1 to 1000 hosts"),
        ("nodes/run", json!({"nodes": ["web01", "web09"], "command": "uptime"}), 404, "web09"),
        ("nodes/web01/run", json!({"nodes": ["web02"], "command": "uptime"}), 422, "nodes/run"),
    ] {
        let refused = run(path, body).await;
        assert!(refused.status == status && refused.text().contains(message), "{}", refused.text());
    }
    assert_eq!(fixture.get("/api/v1/runs").await.json()["items"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_trigger_says_what_became_of_the_run_that_followed() {
    let fixture = start().await;
    fixture.seed().await;
    let once = fixture.put("/api/v1/actions/tidy", json!({"type": "command", "script": "false"})).await;
    assert_eq!(once.status, 200, "{}", once.text());
    let client = fixture.client(OPERATOR);
    for _ in 0..4 {
        InMemoryEngine::advance(&fixture.handle, Duration::from_secs(10)).await.unwrap();
        let t = Some(fixture.handle.read(|state| state.clock().wall.0));
        let sample = Sample { counter: "queue".into(), node: "web01".into(), t, v: 9.0, ..Sample::default() };
        client.push_samples(&Pushed { samples: vec![sample] }).await.unwrap();
    }
    let firing = async || client.trigger_state("busy").await.unwrap().firings.remove(0);
    assert_eq!((firing().await.run_state, firing().await.run_reason), (Some(RunState::Running), None));
    let task = only_task(&fixture, firing().await.run.unwrap()).await;
    report(&fixture, task, Progress::Started).await;
    finish(&fixture, task, 1).await;
    let failed = firing().await;
    assert_eq!(
        (failed.run_state, failed.run_reason.as_deref()),
        (Some(RunState::Failed), Some("`tidy` failed on 1 of 1"))
    );
    let listed = fixture.get("/api/v1/trigger-states").await.json();
    assert_eq!(listed["items"][0]["firings"][0]["run_state"], "failed");
}

#[tokio::test]
async fn lists_of_runs_and_tasks_are_narrowed() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let action = RunRequest { action: Some(name("tidy")), ..Default::default() };
    client.run_on_node("web01", &action).await.unwrap();
    client.run_on_cluster("web", &action).await.unwrap();
    client.execute_trigger("busy", &ExecuteTrigger { node: Some(name("web02")) }).await.unwrap();
    let runs = |filter: RunFilter| {
        let client = client.clone();
        async move {
            let runs = client.runs(&filter, ITEMS_MAX).await.unwrap();
            runs.iter().map(|run| run.id).collect::<Vec<_>>()
        }
    };
    let nowhere = client.execute_trigger("busy", &ExecuteTrigger { node: None }).await.unwrap_err();
    assert_eq!(
        (nowhere.status(), nowhere.problem().unwrap().errors[0].pointer.as_str()),
        (Some(422), "/node")
    );
    assert_eq!(runs(RunFilter::default()).await, [3, 2, 1]);
    assert_eq!(runs(RunFilter { node: Some(name("web01")), ..Default::default() }).await, [1]);
    assert_eq!(runs(RunFilter { trigger: Some(name("busy")), ..Default::default() }).await, [3]);
    assert_eq!(runs(RunFilter { state: Some("failed".into()), ..Default::default() }).await, [] as [u64; 0]);
    assert_eq!(fixture.get("/api/v1/runs?limit=2").await.json()["next"], "2");
    assert_eq!(fixture.get("/api/v1/runs?limit=2&cursor=2").await.json()["items"][0]["id"], 1);
    let tasks = |filter: TaskFilter| {
        let client = client.clone();
        async move { client.tasks(&filter, ITEMS_MAX).await.unwrap().len() }
    };
    assert_eq!(tasks(TaskFilter { node: Some(name("web02")), ..Default::default() }).await, 2);
    assert_eq!(tasks(TaskFilter { action: Some(name("tidy")), ..Default::default() }).await, 4);
    assert_eq!(tasks(TaskFilter { state: Some("open".into()), ..Default::default() }).await, 4);
    assert_eq!(tasks(TaskFilter { state: Some("timed-out".into()), ..Default::default() }).await, 0);
    assert_eq!(tasks(TaskFilter { peer: Some(1), ..Default::default() }).await, 4);
}

#[tokio::test]
async fn a_run_is_cancelled_and_repeated() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let action = RunRequest { action: Some(name("tidy")), ..Default::default() };
    let run = client.run_on_node("web01", &action).await.unwrap().run;
    assert_eq!(client.retry_run(run, &Default::default()).await.unwrap_err().status(), Some(409));
    client.cancel_run(run).await.unwrap();
    let task = only_task(&fixture, run).await;
    assert!(client.task(task).await.unwrap().cancel_requested);
    let ending = Ending {
        result: EndingResult::Cancelled,
        exit_code: None,
        reason: None,
        added_node: None,
        failure: None,
    };
    report(&fixture, task, Progress::Finished(ending)).await;
    assert_eq!(client.run(run).await.unwrap().state, RunState::Cancelled);
    assert_eq!(client.cancel_run(run).await.unwrap_err().status(), Some(409));
    assert_eq!(client.cancel_task(task).await.unwrap_err().status(), Some(409));
    let again = client.retry_run(run, &Default::default()).await.unwrap().0.run;
    assert_eq!(client.run(again).await.unwrap().retry_of, Some(run));
}

/// Runs a command on a node, and returns its task after it has started.
async fn started(fixture: &Fixture, client: &Client) -> u64 {
    let request = RunRequest { command: Some(Text::from("x")), ..Default::default() };
    let run = client.run_on_node("web01", &request).await.unwrap().run;
    let task = only_task(fixture, run).await;
    report(fixture, task, Progress::Started).await;
    task
}

/// Requests a response that is streamed. The stream ends after its first error.
async fn open(fixture: &Fixture, path: &str) -> BoxStream<'static, reqwest::Result<bytes::Bytes>> {
    let response = fixture.request(reqwest::Method::GET, path, OPERATOR).send().await.unwrap();
    assert_eq!(response.status(), 200);
    let pieces = futures::stream::try_unfold(response, |mut response| async move {
        response.chunk().await.map(|piece| piece.map(|piece| (piece, response)))
    });
    pieces.boxed()
}

/// The next item of a stream, with a time limit.
async fn next<T>(stream: &mut (impl futures::Stream<Item = T> + Unpin)) -> Option<T> {
    tokio::time::timeout(TIMEOUT, stream.next()).await.expect("the next piece, or the end, comes")
}

#[tokio::test]
async fn output_is_text_by_stream_or_in_chunks() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let task = started(&fixture, &client).await;
    print(&fixture, task, Written::Stdout, b"out\n").await;
    print(&fixture, task, Written::Stderr, b"err\n").await;
    print(&fixture, task, Written::Stdout, b"\xff").await;
    assert_eq!(client.output_text(task, None).await.unwrap(), b"out\nerr\n\xff");
    assert_eq!(client.output_text(task, Some(Stream::Stderr)).await.unwrap(), b"err\n");
    let output = client.output(task, 0).await.unwrap();
    assert_eq!((output.chunks.len(), output.next, output.complete), (3, 3, false));
    assert_eq!(output.chunks[2].base64.as_deref(), Some("/w=="));
    assert_eq!(client.output(task, 2).await.unwrap().chunks.len(), 1);
    // The peer is lost: the control plane adds a line about it to the output.
    let epoch = fixture.handle.read(|state| state.session(rscaler_model::PeerId(1)).unwrap().epoch);
    let close = Command::CloseSession { peer: rscaler_model::PeerId(1), epoch, draining: false };
    fixture.handle.submit(Actor::Peer(rscaler_model::PeerId(1)), close).await.unwrap();
    let text = client.output_text(task, None).await.unwrap();
    let tail = String::from_utf8_lossy(&text[9..]).into_owned();
    assert!(tail.starts_with("\n[rscaler: peer solo was lost"), "{tail}");
    let task = client.task(task).await.unwrap();
    assert_eq!((task.history[0].state, task.state), (TaskState::Lost, TaskState::Queued));
}

#[tokio::test]
async fn what_was_cut_from_the_middle_is_marked_there() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let task = started(&fixture, &client).await;
    // 6 MiB, of which 4 MiB are kept.
    for part in 0..192u32 {
        let mut line = format!("part {part}").into_bytes();
        line.resize(OutputChunk::BYTES_MAX - 1, b'.');
        line.push(b'\n');
        print(&fixture, task, Written::Stdout, &line).await;
    }
    let text = client.output_text(task, None).await.unwrap();
    let text = String::from_utf8(text).unwrap();
    let marks: Vec<&str> = text.lines().filter(|line| line.starts_with('[')).collect();
    assert_eq!(marks, ["[rscaler: 2097152 bytes are cut here]"]);
    assert!(text.starts_with("part 0.") && text.contains("part 191."));
    let output = client.output(task, 0).await.unwrap();
    assert_eq!((output.bytes.cut, output.bytes.kept), (2 << 20, 4 << 20));
}

#[tokio::test]
async fn output_is_followed_until_the_task_has_ended() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let task = started(&fixture, &client).await;
    print(&fixture, task, Written::Stdout, b"one\n").await;
    let mut chunks = client.follow(task, 0);
    let mut text = open(&fixture, &format!("/api/v1/tasks/{task}/output?follow=true")).await;
    let first = next(&mut chunks).await.unwrap().unwrap();
    assert_eq!(first.chunks[0].text.as_deref(), Some("one\n"));
    assert_eq!(next(&mut text).await.unwrap().unwrap(), "one\n");
    print(&fixture, task, Written::Stdout, b"two\n").await;
    let second = next(&mut chunks).await.unwrap().unwrap();
    assert_eq!(second.chunks[0].text.as_deref(), Some("two\n"));
    assert_eq!(next(&mut text).await.unwrap().unwrap(), "two\n");
    finish(&fixture, task, 3).await;
    let last = next(&mut chunks).await.unwrap().unwrap();
    assert!(last.complete && last.state == TaskState::Failed);
    assert!(next(&mut chunks).await.is_none());
    assert!(next(&mut text).await.is_none());
}

#[tokio::test]
async fn a_watcher_of_one_task_is_not_notified_of_the_output_of_others() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let watched = started(&fixture, &client).await;
    let other = started(&fixture, &client).await;
    let change = |task: u64| format!(r#"{{"kind":"output","id":{task}}}"#);
    for (query, has_other) in [
        (format!("output_of={watched}"), false),
        (format!("kinds=*&output_of={watched}"), false),
        (format!("kinds=node&output_of={watched},{other}"), true),
        ("kinds=output".to_string(), true),
    ] {
        let mut events = open(&fixture, &format!("/api/v1/watch?{query}")).await;
        print(&fixture, other, Written::Stdout, b"first\n").await;
        print(&fixture, watched, Written::Stdout, b"second\n").await;
        let mut text = String::new();
        while !text.contains(&change(watched)) {
            text += &String::from_utf8_lossy(&next(&mut events).await.unwrap().unwrap());
        }
        assert_eq!(text.contains(&change(other)), has_other, "{query}: {text}");
    }
    let first = |count: u64| (1..=count).map(|task| task.to_string()).collect::<Vec<_>>().join(",");
    drop(open(&fixture, &format!("/api/v1/watch?output_of={}", first(100))).await);
    for wrong in [first(101), "web01".to_string()] {
        assert_eq!(fixture.get(&format!("/api/v1/watch?output_of={wrong}")).await.status, 400);
    }
}

#[tokio::test]
async fn followed_output_goes_on_at_another_peer() {
    let first = start().await;
    first.seed().await;
    let second = serve(first.handle.clone(), Limits::default()).await;
    let builder = Client::builder().endpoint(first.url()).endpoint(second.url());
    let client = builder.token(OPERATOR).trust(Trust::Insecure).build().unwrap();
    let task = started(&first, &client).await;
    let mut chunks = client.follow(task, 0);
    print(&first, task, Written::Stdout, b"one\n").await;
    assert_eq!(next(&mut chunks).await.unwrap().unwrap().chunks[0].text.as_deref(), Some("one\n"));
    first.stop().await;
    print(&second, task, Written::Stdout, b"two\n").await;
    finish(&second, task, 0).await;
    let mut text = String::new();
    while let Some(output) = next(&mut chunks).await {
        text.extend(output.unwrap().chunks.iter().filter_map(|chunk| chunk.text.clone()));
    }
    assert_eq!(text, "two\n");
}

#[tokio::test]
async fn a_shutdown_ends_what_is_followed() {
    // If the server waited for the stream, it would not stop during this test.
    let fixture = start_with(Limits { grace: Duration::from_secs(3600), ..Limits::default() }).await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let request = RunRequest { command: Some(Text::from("x")), ..Default::default() };
    let run = client.run_on_node("web01", &request).await.unwrap().run;
    let task = only_task(&fixture, run).await;
    let mut text = open(&fixture, &format!("/api/v1/tasks/{task}/output?follow=true")).await;
    fixture.stop().await;
    let mut is_broken = false;
    while let Some(piece) = next(&mut text).await {
        is_broken = piece.is_err();
    }
    assert!(is_broken, "it must not look as if the task had ended");
}

#[tokio::test]
async fn checks_say_why_there_is_no_data_and_are_searched() {
    use rscaler_command::{CheckBatch, CheckReport, RowSeries, SampleBatch, SampleRow, SampleSource};
    use rscaler_model::{CheckOutput, FailureKind, Timestamp};
    use rscaler_series::SeriesKey;
    use rscaler_types::Time;
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(ADMIN);
    let unknown = client.checks("web01").await.unwrap();
    assert_eq!((unknown.len(), unknown[0].last, unknown[0].collector), (1, None, Some(1)));
    let epoch = fixture.handle.read(|state| state.assignment(&name("web01")).unwrap().epoch);
    let output = CheckOutput {
        at: Timestamp(1),
        stdout: b"no such file".to_vec(),
        stderr: b"\xff<script>".to_vec(),
        exit_code: Some(2),
        duration_ms: 7,
    };
    let report = CheckReport {
        counter: name("load1"),
        at: Timestamp(1),
        failure: Some((FailureKind::Exit, "exit code 2".to_string())),
        failures: 1,
        output: Some(output),
        facts: Default::default(),
    };
    let submit_report = async |report: &CheckReport| {
        let batch = CheckBatch { node: name("web01"), epoch, reports: vec![report.clone()] };
        fixture.handle.submit(Actor::System, Command::Checks(batch)).await.unwrap();
        client.checks("web01").await.unwrap().remove(0)
    };
    let search = async |text: &str, failing| {
        let text = Some(text.to_string()).filter(|text| !text.is_empty());
        let filter = CheckFilter { search: text, failing, ..CheckFilter::default() };
        client.search_checks(&filter, ITEMS_MAX).await.unwrap().len()
    };
    let check = submit_report(&report).await;
    let failure = check.failure.unwrap();
    assert_eq!((check.ok, failure.code.as_str(), failure.detail.as_str()), (false, "exit", "exit code 2"));
    assert_eq!(check.output.unwrap().stderr, "\u{fffd}<script>");
    assert_eq!(search("such file", false).await, 1);
    assert_eq!(search("code 2", true).await, 1);
    assert_eq!(search("nowhere", false).await, 0);
    let paged = fixture.get("/api/v1/checks?cluster=web&counter=load1&limit=1").await;
    assert_eq!((paged.status, paged.json()["next"].is_null()), (200, true));
    // If a part of the output could be parsed, there are samples: this is a warning, not a failure.
    let failure = Some((FailureKind::Partly, "line 2: not a number".to_string()));
    let check = submit_report(&CheckReport { failure, failures: 0, ..report }).await;
    assert_eq!((check.ok, check.failure, check.failures_in_row), (true, None, 0));
    assert_eq!(check.warning.as_deref(), Some("line 2: not a number"));
    assert_eq!(search("", true).await, 0);
    assert_eq!(search("line 2", false).await, 1);

    // Successful readings are reported only now and then, so the newest sample tells when the last one was.
    let key =
        SeriesKey { counter: "load1".into(), node: "web01".into(), target_labels: None, own_labels: None };
    let at = fixture.handle.read(|state| state.clock().wall);
    let rows = vec![SampleRow { series: RowSeries::New(0), at: at.0, value: 1.0 }];
    let source = SampleSource::Collector { node: name("web01"), epoch };
    let samples = Command::Samples(SampleBatch { source, keys: vec![key], rows });
    fixture.handle.submit(Actor::System, samples).await.unwrap();
    for checks in
        [client.checks("web01").await, client.search_checks(&CheckFilter::default(), ITEMS_MAX).await]
    {
        assert_eq!(checks.unwrap()[0].last, Some(Time(at)));
    }
}
