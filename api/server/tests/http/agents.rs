//! Remote write, as Telegraf, Vector and Prometheus send it and take its answers.

use rscaler_server::context::Limits;

use crate::support::{Answer, Fixture, OPERATOR, start, start_with};

pub(crate) const AGENTS: &str = "{kind: counter, name: agents, type: remote-write}";
const WEB01: &[(&str, &str)] = &[("instance", "web01:9100")];

/// Sends one sample of the metric `queue`.
pub(crate) async fn write(fixture: &Fixture, labels: &[(&str, &str)], value: f64) -> Answer {
    let labels = [&[("__name__", "queue")], labels].concat();
    write_series(fixture, &labels, &[(jiff::Timestamp::now().as_millisecond(), value)]).await
}

pub(crate) async fn write_series(
    fixture: &Fixture,
    labels: &[(&str, &str)],
    samples: &[(i64, f64)],
) -> Answer {
    let field = |number: u32, bytes: Vec<u8>| {
        let mut out = Vec::new();
        prost::encoding::bytes::encode(number, &bytes, &mut out);
        out
    };
    let label =
        |&(name, value): &(&str, &str)| field(1, [field(1, name.into()), field(2, value.into())].concat());
    let sample = |(time, value): &(i64, f64)| {
        let mut sample = Vec::new();
        prost::encoding::double::encode(1, value, &mut sample);
        prost::encoding::int64::encode(2, time, &mut sample);
        field(2, sample)
    };
    let series = field(1, labels.iter().flat_map(label).chain(samples.iter().flat_map(sample)).collect());
    let body = snap::raw::Encoder::new().compress_vec(&series).unwrap();
    let request = fixture.request(reqwest::Method::POST, "/prometheus/api/v1/write", OPERATOR);
    Answer::read(request.header("content-encoding", "snappy").body(body).send().await.unwrap()).await
}

#[tokio::test]
async fn the_label_host_names_the_node_if_no_other_does() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(AGENTS).await;
    for labels in
        [[("host", "web01"), ("collector", "load")], [("host", "shop.example.org"), ("instance", "web02")]]
    {
        let answer = write(&fixture, &labels, 1.0).await.json();
        assert_eq!(answer["accepted"], 1, "{answer}");
    }
    let nodes = fixture.get("/prometheus/api/v1/label/node/values").await.json();
    assert_eq!(nodes["data"], serde_json::json!(["web01", "web02"]));
}

#[tokio::test]
async fn the_metric_of_a_push_counter_is_refused_and_reported_until_another_counter_stores_it() {
    for other_counter in [
        "type: push, clusters: [web]",
        "type: remote-write, keep: [load]",
        "type: remote-write, clusters: [db]",
        "type: remote-write, metric_relabel_configs: [{action: drop, source_labels: [__name__], regex: queue}]",
    ] {
        let fixture = fleet("queue").await;
        fixture.apply(&format!("{{kind: counter, name: other, {other_counter}}}")).await;
        let answer = write(&fixture, WEB01, 1.0).await;
        assert_eq!(answer.status, 400, "{other_counter}");
        // An agent spreads its metrics over several requests.
        write_metric(&fixture, "load").await;
        for text in [answer.text(), losses(&fixture).await.remove(0)] {
            assert!(text.contains("`queue`") && text.contains("counter of type remote-write"), "{text}");
        }
        assert!(fixture.get("/api/v1/series?counter=queue").await.each("node").is_empty());

        fixture.apply(AGENTS).await;
        assert_eq!(write(&fixture, WEB01, 1.0).await.status, 200);
        assert_eq!(losses(&fixture).await, [""; 0], "{other_counter}");
    }
}

#[tokio::test]
async fn a_trigger_that_still_reads_a_silent_push_counter_is_reported() {
    for (metric, counter, condition) in [
        ("queue", "queue", "cluster: web, when: [{counter: queue, op: '>', threshold: 4}]"),
        ("node_MemFree", "node_memfree", "expr: node_memfree < 4"),
    ] {
        let fixture = fleet(counter).await;
        fixture.apply(AGENTS).await;
        fixture.apply(&format!("{{kind: trigger, name: low, {condition}}}")).await;
        assert_eq!(write_metric(&fixture, metric).await.status, 200);
        let text = losses(&fixture).await.concat();
        assert!(text.contains(&format!("trigger `low` still reads counter `{counter}`")), "{text}");

        fixture.apply(&format!("{{kind: trigger, name: low, expr: {metric} < 4}}")).await;
        write_metric(&fixture, metric).await;
        assert_eq!(losses(&fixture).await, [""; 0], "{metric}");
    }
}

#[tokio::test]
async fn a_push_counter_that_a_program_fills_may_have_the_name_of_an_agents_metric() {
    let fixture = fleet("queue").await;
    fixture.apply(AGENTS).await;
    fixture
        .apply("{kind: trigger, name: long, cluster: web, when: [{counter: queue, op: '>', threshold: 4}]}")
        .await;
    let samples = serde_json::json!({"samples": [{"counter": "queue", "node": "web01", "v": 1}]});
    assert_eq!(fixture.post("/api/v1/samples", samples).await.status, 200);
    for agents in [AGENTS, "{kind: counter, name: agents, type: remote-write, drop: [queue]}"] {
        fixture.apply(agents).await;
        assert_eq!(write(&fixture, WEB01, 1.0).await.status, 200, "{agents}");
        assert!(!reports_loss(&fixture).await, "{agents}");
    }
}

#[tokio::test]
async fn the_trial_of_a_new_counter_refuses_parse_prometheus() {
    let fixture = fleet("queue").await;
    let counter = serde_json::json!({"name": "new", "type": "ssh", "clusters": ["web"], "script": "true", "parse": "prometheus"});
    let answer = fixture.post("/api/v1/counters/try", serde_json::json!({"counter": counter})).await;
    assert!(answer.status == 422 && answer.text().contains("parse: metrics"), "{}", answer.text());
}

#[tokio::test]
async fn a_filter_may_leave_out_metrics_but_an_agent_that_no_counter_covers_is_reported() {
    let fixture = fleet("queue").await;
    fixture.apply("{kind: counter, name: agents, type: remote-write, keep: [load]}").await;
    assert_eq!(write(&fixture, WEB01, 1.0).await.status, 400);
    fixture.send(reqwest::Method::DELETE, "/api/v1/counters/queue", serde_json::Value::Null).await;
    assert_eq!(write(&fixture, WEB01, 1.0).await.status, 200);
    assert!(!reports_loss(&fixture).await);

    fixture.apply("{kind: counter, name: agents, type: remote-write, clusters: [db]}").await;
    write(&fixture, WEB01, 1.0).await;
    assert!(losses(&fixture).await.concat().contains("covers cluster `web`"));
}

/// Two clusters, the host `web01`, and a `push` counter for its cluster.
async fn fleet(push_counter: &str) -> Fixture {
    let fixture = start().await;
    let documents = format!(
        "[{{kind: cluster, name: web}}, {{kind: cluster, name: db}}, {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}},
          {{kind: counter, name: {push_counter}, type: push, clusters: [web]}}]"
    );
    fixture.apply(&documents).await;
    fixture
}

async fn write_metric(fixture: &Fixture, metric: &str) -> Answer {
    let labels = [&[("__name__", metric)], WEB01].concat();
    write_series(fixture, &labels, &[(jiff::Timestamp::now().as_millisecond(), 1.0)]).await
}

#[tokio::test]
async fn an_agent_that_sends_too_often_gets_a_status_on_which_it_tries_again() {
    let fixture = start_with(Limits { requests_per_second: 1, requests_burst: 1, ..Limits::default() }).await;
    for _ in 0..100 {
        let answer = write(&fixture, &[("node", "web01")], 1.0).await;
        if answer.status != 200 {
            assert_eq!((answer.status, answer.code().as_str()), (503, "rate_limited"));
            assert_eq!(answer.header("retry-after"), Some("1"));
            return;
        }
    }
    panic!("no request was refused");
}

#[tokio::test]
async fn a_remote_store_needs_an_address_and_counters_with_labels() {
    let fixture = start().await;
    fixture.seed().await;
    for (url, pointer) in
        [("http://127.0.0.1:99999/", "/url"), ("http://{host}/", "/url"), ("http://[::1]/", "/counters/0")]
    {
        let store = serde_json::json!({"url": url, "counters": ["load1"]});
        assert_eq!(fixture.put("/api/v1/remote-stores/new", store).await.pointers(), [pointer], "{url}");
    }
}

#[tokio::test]
async fn the_relabelling_of_one_cluster_takes_no_series_of_another() {
    let fixture = start().await;
    let documents = "[{kind: cluster, name: web}, {kind: cluster, name: db},
        {kind: node, name: web01, cluster: web, hostname: 127.0.0.1}, {kind: node, name: db01, cluster: db, hostname: 127.0.0.2},
        {kind: counter, name: a, type: remote-write, clusters: [web], metric_relabel_configs: [{target_label: node, replacement: web01}]},
        {kind: counter, name: b, type: remote-write, clusters: [db]}]";
    fixture.apply(documents).await;
    assert_eq!(write(&fixture, &[("node", "db01")], 1.0).await.json()["accepted"], 1);
    let nodes = fixture.get("/prometheus/api/v1/label/node/values").await.json();
    assert_eq!(nodes["data"], serde_json::json!(["db01"]));
}

#[tokio::test]
async fn relabelling_wins_another_clusters_series_only_for_a_host_that_the_sender_names() {
    let fixture = start().await;
    let documents = "[{kind: cluster, name: web}, {kind: cluster, name: db},
        {kind: node, name: web01, cluster: web, hostname: 127.0.0.1}, {kind: node, name: db01, cluster: db, hostname: 127.0.0.2},
        {kind: counter, name: db, type: remote-write, clusters: [db],
         metric_relabel_configs: [{source_labels: [server], regex: '([^:]+).*', target_label: node}]},
        {kind: counter, name: rest, type: remote-write, clusters: ['*']}]";
    fixture.apply(documents).await;
    assert_eq!(host_of(&fixture, "web01:9187", "db01").await, "db01");
    assert_eq!(host_of(&fixture, "web01:9188", "127.0.0.2:5432").await, "db01");
    assert!(!reports_loss(&fixture).await);

    let greedy = "[{kind: counter, name: a, type: remote-write, clusters: [web], metric_relabel_configs: [{target_label: node, replacement: web01}]},
        {kind: counter, name: b, type: remote-write, clusters: [web], metric_relabel_configs: [{action: labeldrop, regex: __name__}]}]";
    fixture.apply(greedy).await;
    assert_eq!(host_of(&fixture, "billing:9100", "other").await, "web01", "it was sent for no host");
    assert!(!reports_loss(&fixture).await);
    assert_eq!(host_of(&fixture, "db01:9100", "other").await, "db01");
    assert!(reports_loss(&fixture).await);
}

/// Sends a series, and returns the host at which it is stored.
async fn host_of(fixture: &Fixture, instance: &str, server: &str) -> String {
    let answer = write(fixture, &[("instance", instance), ("server", server)], 1.0).await.json();
    assert_eq!(answer["accepted"], 1, "{answer}");
    let all = fixture.get("/prometheus/api/v1/series?match[]=queue").await.json();
    let series =
        all["data"].as_array().unwrap().iter().find(|series| series["instance"] == instance).unwrap();
    series["node"].as_str().unwrap_or_default().to_string()
}

async fn reports_loss(fixture: &Fixture) -> bool {
    !losses(fixture).await.is_empty()
}

/// The messages about lost samples in the list of problems.
async fn losses(fixture: &Fixture) -> Vec<String> {
    let listed = fixture.get("/api/v1/troubles").await.json();
    let losses = listed["items"].as_array().unwrap().iter().filter(|issue| issue["cause"] == "remote-write");
    losses.map(|issue| issue["message"].as_str().unwrap().to_string()).collect()
}
