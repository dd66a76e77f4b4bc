use std::time::Duration;

use rscaler_client::{EventFilter, ITEMS_MAX};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_server::context::Limits;
use rscaler_types::{Agg, Pushed, Sample, SampleQuery, Span, Standing, TestTrigger};

use crate::support::{ADMIN, Answer, Fixture, OPERATOR, VIEWER, start, start_with};

fn sample(node: &str, t: i64, v: f64) -> Sample {
    Sample { counter: "queue".into(), node: node.into(), t: Some(t), v, ..Sample::default() }
}

fn now(fixture: &Fixture) -> i64 {
    fixture.handle.read(|state| state.clock().wall.0)
}

#[tokio::test]
async fn written_samples_are_read_back() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let base = now(&fixture) / 60_000 * 60_000 - 120_000;
    let mut samples = Vec::new();
    for step in 0..6 {
        samples.push(sample("web01", base + step * 10_000, step as f64));
        samples.push(sample("web02", base + step * 10_000, 10.0));
    }
    let taken = client.push_samples(&Pushed { samples: samples.clone() }).await.unwrap();
    assert_eq!((taken.accepted, taken.dropped), (12, 0));
    let again = client.push_samples(&Pushed { samples }).await.unwrap();
    assert_eq!((again.accepted, again.dropped), (0, 12));
    let why = "samples/0 has the time of a sample that its series has already";
    assert_eq!(again.not_kept.as_deref(), Some(why));
    let raw = client.node_samples("web01", None, "queue", &SampleQuery::default()).await.unwrap();
    assert_eq!(raw.series.len(), 1);
    assert_eq!((raw.series[0].unit.as_str(), raw.series[0].node.as_deref()), ("jobs", Some("web01")));
    assert_eq!(raw.series[0].points.len(), 6);
    assert_eq!(raw.series[0].points[1], (base + 10_000, 1.0));
    let stepped = SampleQuery { step: Some("1m".into()), agg: Some(Agg::Max), ..Default::default() };
    let stepped = client.cluster_samples("web", "queue", &stepped).await.unwrap();
    let points: Vec<_> = stepped.series.iter().map(|series| series.points.clone()).collect();
    assert_eq!(points, [[(base, 5.0)], [(base, 10.0)]]);
    let across = SampleQuery { step: Some("1m".into()), across: Some(Agg::Sum), ..Default::default() };
    let across = client.cluster_samples("web", "queue", &across).await.unwrap();
    assert_eq!((across.series[0].node.clone(), across.series[0].points[0]), (None, (base, 12.5)));
    let from = SampleQuery {
        from: Some((base + 30_000).to_string()),
        to: Some((base + 50_000).to_string()),
        ..Default::default()
    };
    let some = client.node_samples("web01", None, "queue", &from).await.unwrap();
    assert_eq!(some.series[0].points.len(), 2);
    let none = client.node_samples("web01", Some("tomcat"), "queue", &SampleQuery::default()).await.unwrap();
    assert!(none.series.is_empty());
}

#[tokio::test]
async fn known_series_are_listed_in_pages() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let at = now(&fixture);
    let mut samples = vec![sample("web02", at, 1.0), sample("web01", at, 2.0)];
    samples.push(Sample { instance: Some("/".into()), ..sample("web01", at, 3.0) });
    client.push_samples(&Pushed { samples }).await.unwrap();
    let all = client.series(None, ITEMS_MAX).await.unwrap();
    let places: Vec<_> =
        all.iter().map(|series| (series.node.as_str(), series.instance.as_deref())).collect();
    assert_eq!(places, [("web01", None), ("web01", Some("/")), ("web02", None)]);
    assert_eq!(all[1].last, Some((at, 3.0)));
    let one = fixture.get("/api/v1/series?limit=2").await.json();
    let next = one["next"].as_str().unwrap();
    let rest = fixture.get(&format!("/api/v1/series?limit=2&cursor={next}")).await.json();
    assert_eq!((rest["items"].as_array().unwrap().len(), rest["next"].is_null()), (1, true));
    for (query, count) in [
        ("node=web01", 2),
        ("cluster=web", 3),
        ("cluster=db", 0),
        ("counter=queue&node=web02", 1),
        ("counter=load1", 0),
        ("jvm=tomcat", 0),
        ("node=web09", 0),
    ] {
        let found = fixture.get(&format!("/api/v1/series?{query}")).await.json();
        assert_eq!(found["items"].as_array().unwrap().len(), count, "{query}");
    }
}

#[tokio::test]
async fn a_trigger_fires_on_written_samples_and_says_so() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let ok = client.trigger_state("busy").await.unwrap();
    assert_eq!((ok.state, ok.enabled, ok.firings.len()), (Standing::Waiting, true, 0));
    for _ in 0..4 {
        InMemoryEngine::advance(&fixture.handle, Duration::from_secs(10)).await.unwrap();
        let at = now(&fixture);
        client.push_samples(&Pushed { samples: vec![sample("web01", at, 9.0)] }).await.unwrap();
    }
    let firing = client.trigger_state("busy").await.unwrap();
    assert_eq!(firing.state, Standing::Firing);
    assert_eq!((firing.firings[0].active, firing.firings[0].run), (true, Some(1)));
    let subject = &firing.subjects[0];
    assert_eq!((subject.counter.as_deref(), subject.value), (Some("queue"), Some(9.0)));
    assert_eq!(subject.node.as_ref().unwrap().as_str(), "web01");
    let fired = EventFilter { kind: Some("trigger-fired".to_string()), ..EventFilter::default() };
    let events = client.events(&fired, ITEMS_MAX).await.unwrap();
    assert_eq!((events.len(), events[0].run), (1, Some(1)));
    assert_eq!(events[0].evidence[0].counter, "queue");
    let fired = events[0].at.0.0;
    for (range, count) in [(format!("from={fired}"), 1), (format!("to={fired}"), 0)] {
        let found = fixture.get(&format!("/api/v1/events?type=trigger-fired&name=busy&{range}")).await.json();
        assert_eq!(found["items"].as_array().unwrap().len(), count, "{range}");
    }
    // The list of all triggers, each with its subjects that are not `ok`.
    for (filter, count) in [("", 1), ("state=firing&cluster=web", 1), ("state=ok", 0)] {
        let found = fixture.get(&format!("/api/v1/trigger-states?{filter}")).await.json();
        assert_eq!(found["items"].as_array().unwrap().len(), count, "{filter}: {found}");
        assert_eq!(found["items"][0]["subjects"][0]["node"].as_str(), (count > 0).then_some("web01"));
    }
    // The test evaluates the same samples in the same way: the trigger would have fired once.
    let asked = TestTrigger { since: Some(Span::secs(3600)), ..TestTrigger::default() };
    let test = fixture.client(VIEWER).test_trigger("busy", &asked).await.unwrap();
    assert_eq!((test.firings.len(), test.samples, test.truncated), (1, 4, false));
    assert_eq!(test.firings[0].recovered, None);
    // With another threshold it would not have fired.
    let mut other = client.get::<serde_json::Value>(rscaler_types::Kind::Trigger, "busy").await.unwrap();
    other["when"][0]["threshold"] = serde_json::json!(90);
    let test = client
        .test_trigger("busy", &TestTrigger { trigger: Some(other), ..TestTrigger::default() })
        .await
        .unwrap();
    assert_eq!(test.firings.len(), 0);
    assert_eq!(client.test_trigger("none", &TestTrigger::default()).await.unwrap_err().status(), Some(404));
    assert_eq!(client.trigger_state("none").await.unwrap_err().status(), Some(404));
}

#[tokio::test]
async fn a_test_on_the_past_knows_what_came_before_and_which_hosts_never_sent_a_sample() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let start = now(&fixture);
    let samples = (0..40).map(|n| sample("web01", start + n * 10_000, 9.0)).collect();
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(400)).await.unwrap();
    client.push_samples(&Pushed { samples }).await.unwrap();
    // The condition has held since long before the tested minute.
    let asked = TestTrigger { since: Some(Span::secs(60)), ..TestTrigger::default() };
    let test = client.test_trigger("busy", &asked).await.unwrap();
    assert_eq!((test.firings.len(), test.firings[0].recovered), (1, None));
    assert!((5..=7).contains(&test.samples), "{} samples in a minute", test.samples);
    // web02 has never sent a sample.
    let mut silent = client.get::<serde_json::Value>(rscaler_types::Kind::Trigger, "busy").await.unwrap();
    silent["no_data"] = serde_json::json!({"fire_after": "1m"});
    silent["per"] = "node".into();
    let asked = TestTrigger { since: Some(Span::secs(300)), trigger: Some(silent), ..TestTrigger::default() };
    let test = client.test_trigger("busy", &asked).await.unwrap();
    let nodes: Vec<_> =
        test.firings.iter().filter_map(|firing| Some(firing.node.as_ref()?.as_str())).collect();
    assert_eq!(nodes, ["web01", "web02"]);
}

#[tokio::test]
async fn a_filter_that_nothing_can_meet_is_refused() {
    let fixture = start().await;
    fixture.seed().await;
    for (asked, status, word) in [
        ("events?type=exploded", 400, "trigger-fired"),
        ("events?address=web01", 400, "address"),
        ("checks?cluster=wbe", 404, "wbe"),
        ("checks?counter=laod1", 404, "laod1"),
        ("trigger-states?state=fine", 400, "firing, no-data"),
        ("trigger-states?cluster=wbe", 404, "wbe"),
    ] {
        let answer = fixture.get(&format!("/api/v1/{asked}")).await;
        assert_eq!(answer.status, status, "{asked}: {}", answer.text());
        assert!(answer.text().contains(word), "{asked}: {}", answer.text());
    }
}

#[tokio::test]
async fn a_sample_from_the_future_is_dropped_with_the_reason_and_hides_no_other() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let ahead = now(&fixture) + 290_000;
    let samples = vec![sample("web01", now(&fixture), 1.0), sample("web01", ahead, 1.0)];
    let taken = client.push_samples(&Pushed { samples }).await.unwrap();
    assert_eq!((taken.accepted, taken.dropped), (1, 1));
    let why = taken.too_far_ahead.unwrap();
    assert!(why.starts_with("samples/1 is 2") && why.contains("ahead of the control plane's clock"), "{why}");
    let alone = client.push_samples(&Pushed { samples: vec![sample("web01", ahead, 1.0)] }).await.unwrap();
    assert_eq!((alone.accepted, alone.dropped), (0, 1));
    for _ in 0..4 {
        InMemoryEngine::advance(&fixture.handle, Duration::from_secs(10)).await.unwrap();
        let samples = vec![sample("web01", now(&fixture), 9.0)];
        client.push_samples(&Pushed { samples }).await.unwrap();
    }
    assert_eq!(client.trigger_state("busy").await.unwrap().state, Standing::Firing);
}

#[tokio::test]
async fn dropped_samples_are_reported_with_the_first_and_its_reason() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(OPERATOR);
    let now = now(&fixture);
    let hour = 3_600_000;
    for (samples, dropped, why) in [
        (vec![sample("web01", now, 1.0)], 0, None),
        (
            vec![sample("web01", now + 1, 1.0), sample("web01", now / 1000, 1.0)],
            1,
            Some("samples/1 has its time in seconds"),
        ),
        (
            vec![sample("web02", now - 400 * 24 * hour, 1.0)],
            1,
            Some("samples/0 is older than samples are kept"),
        ),
        (vec![sample("web01", now - 7 * hour, 1.0)], 1, Some("samples/0 is 6 hours or more older")),
        (
            vec![sample("web02", now, 1.0), sample("web01", now, 1.0)],
            1,
            Some("samples/1 has the time of a sample"),
        ),
        (
            vec![sample("web02", now + 2, 1.0), sample("web02", now + 2, 1.0)],
            1,
            Some("samples have the time of another"),
        ),
        // A late sample that is accepted.
        (vec![sample("web01", now - hour, 1.0)], 0, None),
    ] {
        let taken = client.push_samples(&Pushed { samples }).await.unwrap();
        let reported = taken.not_kept.as_deref();
        assert_eq!((taken.dropped, reported.is_some()), (dropped, why.is_some()), "{why:?}: {reported:?}");
        assert!(
            reported.unwrap_or_default().starts_with(why.unwrap_or_default()),
            "{reported:?}, not {why:?}"
        );
    }
}

#[tokio::test]
async fn a_full_batch_is_taken_and_a_larger_one_is_not() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(ADMIN);
    let base = now(&fixture) - 5_000_000;
    let samples: Vec<Sample> = (0..2049).map(|n| sample("web01", base + n * 1000, 1.0)).collect();
    let refused = client.push_samples(&Pushed { samples: samples.clone() }).await.unwrap_err();
    assert_eq!(refused.status(), Some(422));
    let taken = client.push_samples(&Pushed { samples: samples[1..].to_vec() }).await.unwrap();
    assert_eq!(taken.accepted, 2048);
    let late =
        client.push_samples(&Pushed { samples: vec![sample("web01", base + 1_500, 1.0)] }).await.unwrap();
    assert!(late.not_kept.as_deref().unwrap().starts_with("samples/0 is too late"), "{late:?}");
}

/// Writes samples of `depth` at these times for each of `instances`.
async fn remote_write(fixture: &Fixture, token: &str, instances: &[&str], times: &[i64]) -> Answer {
    let field = |number: u32, bytes: &[u8]| {
        let mut out = Vec::new();
        prost::encoding::bytes::encode(number, &bytes.to_vec(), &mut out);
        out
    };
    let label =
        |name: &str, value: &str| field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat());
    let sample = |at: &i64| {
        let mut sample = Vec::new();
        prost::encoding::double::encode(1, &0.0, &mut sample);
        prost::encoding::int64::encode(2, at, &mut sample);
        field(2, &sample)
    };
    let samples: Vec<u8> = times.iter().flat_map(sample).collect();
    let series = |host: &&str| {
        field(1, &[label("__name__", "depth"), label("instance", host), samples.clone()].concat())
    };
    let body = snap::raw::Encoder::new()
        .compress_vec(&instances.iter().flat_map(series).collect::<Vec<_>>())
        .unwrap();
    let request = fixture.request(reqwest::Method::POST, "/prometheus/api/v1/write", token);
    Answer::read(request.header("content-encoding", "snappy").body(body).send().await.unwrap()).await
}

#[tokio::test]
async fn remote_write_reaches_only_the_nodes_of_the_caller() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(crate::agents::AGENTS).await;
    let hosts = ["web01", "10.0.0.11:9100", "10.0.0.12:9100"];
    let times = [now(&fixture)];
    let token = fixture
        .token("agent", serde_json::json!({"grants": [{"role": "operator", "labels": "old=yes"}]}))
        .await;
    assert_eq!(remote_write(&fixture, VIEWER, &hosts, &times).await.status, 403);
    let answer = remote_write(&fixture, &token, &hosts, &times).await.json();
    assert_eq!((answer["accepted"].as_u64(), answer["dropped"].as_u64()), (Some(1), Some(2)), "{answer}");
    assert_eq!(answer["not_kept"], "`depth` of `web01`: none of your hosts has this name or hostname");
    let counts =
        fixture.handle.read(|state| ["web01", "web02"].map(|node| state.series().count_of_node(node)));
    assert_eq!(counts, [0, 1]);
    assert!(fixture.get("/metrics").await.text().contains("rscaler_remote_write_left_out_total 2\n"));
    assert_eq!(
        remote_write(&fixture, &token, &["WEB02"], &times).await.json()["accepted"],
        1,
        "also in capitals"
    );
}

#[tokio::test]
async fn remote_write_counts_its_samples_towards_the_memory_for_bodies() {
    let fixture = start_with(Limits { bodies_bytes_max: 200 << 10, ..Limits::default() }).await;
    fixture.seed().await;
    fixture.apply(crate::agents::AGENTS).await;
    // Both take only a few kB on the wire.
    for (samples, status) in [(5000, 503), (100, 200)] {
        let answer = remote_write(&fixture, OPERATOR, &["web01"], &vec![now(&fixture); samples]).await;
        assert_eq!(answer.status, status, "{samples} samples");
    }
}

#[tokio::test]
async fn remote_write_keeps_exporters_of_one_host_apart_and_takes_samples_in_any_order() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(crate::agents::AGENTS).await;
    let now = now(&fixture);
    let times: Vec<i64> =
        [now + 3_600_000].into_iter().chain((0..2000).map(|back| now - back * 1000)).collect();
    let answer = remote_write(&fixture, OPERATOR, &["10.0.0.11:9121", "10.0.0.11:9122"], &times).await.json();
    assert_eq!((answer["accepted"].as_u64(), answer["dropped"].as_u64()), (Some(4000), Some(2)), "{answer}");
    let ahead = answer["too_far_ahead"].as_str().unwrap();
    assert!(
        ahead.starts_with("a sample of `depth` of `web01` is 3") && ahead.ends_with("that measures"),
        "{ahead}"
    );
}

#[tokio::test]
async fn the_list_of_trigger_states_names_every_node_that_fires() {
    use serde_json::json;
    let fixture = start().await;
    fixture.seed().await;
    let nodes: Vec<String> = (0..60).map(|number| format!("n{number:02}")).collect();
    let mut documents: Vec<_> = nodes
        .iter()
        .map(|name| json!({"kind": "node", "name": name, "cluster": "web", "hostname": "a"}))
        .collect();
    documents.push(json!({"kind": "trigger", "name": "all", "cluster": "web", "for": "0s", "when": [{"counter": "queue", "op": ">", "threshold": 1}], "steps": [{"action": "tidy", "target": "firing-node"}]}));
    assert_eq!(fixture.post("/api/v1/apply", json!(documents)).await.status, 200);
    let samples = nodes.iter().map(|node| sample(node, now(&fixture) + 1000, 5.0)).collect();
    fixture.client(OPERATOR).push_samples(&Pushed { samples }).await.unwrap();
    let state = &fixture.get("/api/v1/trigger-states?limit=1").await.json()["items"][0];
    let more: Vec<_> = state["more_nodes"].as_object().unwrap().values().collect();
    assert_eq!((state["subjects"].as_array().unwrap().len(), more), (50, vec![&json!("firing"); 10]));
}
