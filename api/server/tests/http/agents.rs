//! Remote write, as Telegraf, Vector and Prometheus send it and take its answers.

use rscaler_server::context::Limits;

use crate::support::{Answer, Fixture, OPERATOR, start, start_with};

/// Sends one sample of the counter `queue`.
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
    for labels in
        [[("host", "web01"), ("collector", "load")], [("host", "shop.example.org"), ("instance", "web02")]]
    {
        let answer = write(&fixture, &labels, 1.0).await.json();
        assert_eq!(answer["accepted"], 1, "{answer}");
    }
    for (node, instance) in [("web01", r#"{collector="load"}"#), ("web02", r#"{host="shop.example.org"}"#)] {
        let series = fixture.get(&format!("/api/v1/series?node={node}")).await.json();
        assert_eq!(series["items"][0]["instance"], instance, "{series}");
    }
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
    let troubles = fixture.get("/api/v1/troubles").await.json();
    troubles["items"].as_array().unwrap().iter().any(|trouble| trouble["cause"] == "remote-write")
}
