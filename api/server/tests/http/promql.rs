//! Prometheus's API: what is written is found again, by those who may see it.

use reqwest::Method;
use rscaler_command::Command;
use rscaler_labels::STALE;
use rscaler_model::{Actor, Timestamp};
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, OPERATOR, VIEWER, start};

const MORE: &str = r#"
{kind: cluster, name: db}
---
{kind: node, name: db01, cluster: db, hostname: 10.0.1.1}
---
{kind: counter, name: agents, type: remote-write, drop: [go_.*]}
"#;

async fn fleet() -> (Fixture, i64) {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(MORE).await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    (fixture, now / 1000 * 1000)
}

fn field(number: u32, bytes: impl Into<Vec<u8>>) -> Vec<u8> {
    let mut out = Vec::new();
    prost::encoding::bytes::encode(number, &bytes.into(), &mut out);
    out
}

/// A series that is written as `NAME a=b c=d`.
pub(crate) fn series(text: &str, samples: &[(i64, f64)]) -> Vec<u8> {
    let pairs = text.split(' ').map(|pair| pair.split_once('=').unwrap_or(("__name__", pair)));
    let labels = pairs.flat_map(|(name, value)| field(1, [field(1, name), field(2, value)].concat()));
    let sample = |(at, value): &(i64, f64)| {
        let mut sample = Vec::new();
        prost::encoding::double::encode(1, value, &mut sample);
        prost::encoding::int64::encode(2, at, &mut sample);
        field(2, sample)
    };
    field(1, labels.chain(samples.iter().flat_map(sample)).collect::<Vec<u8>>())
}

pub(crate) async fn write(fixture: &Fixture, token: &str, parts: impl IntoIterator<Item = Vec<u8>>) -> Value {
    send(fixture, token, parts).await.json()
}

async fn send(fixture: &Fixture, token: &str, parts: impl IntoIterator<Item = Vec<u8>>) -> Answer {
    let body =
        snap::raw::Encoder::new().compress_vec(&parts.into_iter().flatten().collect::<Vec<u8>>()).unwrap();
    let request = fixture.request(Method::POST, "/prometheus/api/v1/write", token);
    Answer::read(request.header("content-encoding", "snappy").body(body).send().await.unwrap()).await
}

/// Asks by GET and by POST, which must answer the same.
async fn ask(fixture: &Fixture, token: &str, path: &str, form: &[(&str, &str)]) -> Answer {
    let path = format!("/prometheus/api/v1/{path}");
    let get = fixture.request(Method::GET, &path, token).query(form);
    let body = get.try_clone().unwrap().build().unwrap().url().query().unwrap_or_default().to_string();
    let post = fixture
        .request(Method::POST, &path, token)
        .header("content-type", "application/x-www-form-urlencoded");
    let got = get.send().await.unwrap();
    let posted = post.body(body).send().await.unwrap();
    let got = Answer::read(got).await;
    let posted = Answer::read(posted).await;
    assert_eq!((got.status, got.text()), (posted.status, posted.text()));
    got
}

/// Each result as its labels and its value, sorted.
async fn query(fixture: &Fixture, token: &str, query: &str, at: i64) -> Vec<String> {
    let answer =
        ask(fixture, token, "query", &[("query", query), ("time", &(at as f64 / 1000.0).to_string())])
            .await
            .json();
    let line = |one: &Value| {
        let mut labels: Vec<_> = one["metric"]
            .as_object()
            .unwrap()
            .iter()
            .map(|(name, value)| format!("{name}={}", value.as_str().unwrap()))
            .collect();
        labels.sort();
        format!("{} {}", labels.join(" ").replace("__name__=", ""), one["value"][1].as_str().unwrap())
    };
    let mut lines: Vec<_> =
        answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{answer}")).iter().map(line).collect();
    lines.sort();
    lines
}

#[tokio::test]
async fn names_labels_and_values_are_kept_as_they_come() {
    let (fixture, now) = fleet().await;
    let sent = [
        ("Mem:Total instance=10.0.0.11:9100 job=node mode=é\"x", f64::NAN),
        ("Mem:Total instance=web02 cluster=eu node=0 exported_node=1", f64::NEG_INFINITY),
        ("Mem:Total instance=elsewhere:1 cluster=web node=k8s", -0.0),
        ("go_threads instance=web01", 1.0),
    ];
    let written = write(
        &fixture,
        OPERATOR,
        sent.map(|(text, value)| series(text, &[(now - 2000, value), (now - 1000, STALE)])),
    )
    .await;
    assert_eq!((&written["accepted"], &written["dropped"]), (&json!(6), &json!(2)), "{written}");
    assert_eq!(
        query(&fixture, VIEWER, r#"{__name__=~".+"}"#, now - 1500).await,
        [
            "Mem:Total cluster=web exported_cluster=eu exported_exported_node=0 exported_node=1 instance=web02 node=web02 -Inf",
            "Mem:Total cluster=web instance=10.0.0.11:9100 job=node mode=é\"x node=web01 NaN",
            "Mem:Total cluster=web instance=elsewhere:1 node=k8s -0",
        ]
    );
    assert_eq!(query(&fixture, VIEWER, "Mem:Total", now).await, [""; 0], "they have ended");
    assert_eq!(fixture.get("/api/v1/series").await.json()["items"], json!([]));
    assert_eq!(fixture.get("/api/v1/nodes/web01/counters/agents/samples").await.status, 409);
}

#[tokio::test]
async fn samples_of_other_counters_appear_under_their_names() {
    let (fixture, now) = fleet().await;
    let sample = |node, instance, v| json!({"counter": "queue", "node": node, "jvm": "app", "instance": instance, "t": now, "v": v});
    fixture
        .post("/api/v1/samples", json!({"samples": [sample("web01", "mail", 1), sample("web02", "jobs", 2)]}))
        .await;
    let found = query(&fixture, VIEWER, r#"queue{cluster="web", instance!="jobs", other=""}"#, now).await;
    assert_eq!(found, ["queue cluster=web instance=mail jvm=app node=web01 1"]);
    assert_eq!(
        query(&fixture, VIEWER, r#"sum by (cluster) ({__name__=~"q.*"})"#, now).await,
        ["cluster=web 3"]
    );
    assert_eq!(query(&fixture, VIEWER, r#"queue{job="x"} or queue{cluster="db"}"#, now).await, [""; 0]);
}

#[tokio::test]
async fn a_limited_role_sees_and_writes_only_its_own_series() {
    let (fixture, now) = fleet().await;
    let token = fixture.token("shop", json!({"grants": [{"role": "operator", "clusters": ["web"]}]})).await;
    let all = [
        "up instance=web01 a=1",
        "secret instance=db01 b=1",
        "secret instance=far cluster=web node=web09 c=1",
    ];
    let described = |name: &str| field(3, [vec![8, 2], field(2, name), field(4, "Help.")].concat());
    let parts =
        all.map(|text| series(text, &[(now, 1.0)])).into_iter().chain(["up", "secret"].map(described));
    assert_eq!(write(&fixture, &token, parts.clone()).await["accepted"], 1);
    assert_eq!(write(&fixture, OPERATOR, parts).await["accepted"], 2);
    assert_eq!(query(&fixture, VIEWER, r#"count({__name__!=""})"#, now).await, [" 3"]);
    assert_eq!(
        query(&fixture, &token, r#"{__name__!=""}"#, now).await,
        ["up a=1 cluster=web instance=web01 node=web01 1"]
    );
    for (path, own, everything) in [
        ("labels", json!(["__name__", "a", "cluster", "instance", "node"]), 7),
        ("label/__name__/values", json!(["up"]), 2),
        ("label/node/values", json!(["web01"]), 3),
    ] {
        assert_eq!(ask(&fixture, &token, path, &[]).await.json()["data"], own);
        assert_eq!(
            ask(&fixture, VIEWER, path, &[]).await.json()["data"].as_array().unwrap().len(),
            everything
        );
    }
    assert_eq!(ask(&fixture, &token, "series", &[("match[]", "secret")]).await.json()["data"], json!([]));
    let metadata = ask(&fixture, &token, "metadata", &[]).await.json();
    assert_eq!(metadata["data"], json!({"up": [{"type": "gauge", "help": "Help.", "unit": ""}]}));
    assert_eq!(ask(&fixture, VIEWER, "metadata", &[]).await.json()["data"].as_object().unwrap().len(), 2);
}

#[tokio::test]
async fn counters_that_reach_beyond_their_clusters_need_an_admin_of_everything() {
    let (fixture, _) = fleet().await;
    let token = fixture.token("shop", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    for (mut counter, is_allowed) in [
        (json!({"type": "query", "query": "up"}), true),
        (json!({"type": "query", "query": "up", "scope": "all"}), false),
        (json!({"type": "scrape", "url": "http://127.0.0.1:9100/", "via": "ssh"}), true),
        (json!({"type": "scrape", "url": "http://{host}:9100/"}), false),
    ] {
        (counter["name"], counter["clusters"]) = (json!("mine"), json!(["web"]));
        let saved = fixture.send_as(&token, Method::PUT, "counters/mine", counter.clone()).await;
        assert_eq!(saved.status < 300, is_allowed, "{counter}: {}", saved.text());
        if !is_allowed {
            let tried =
                fixture.send_as(&token, Method::POST, "counters/try", json!({"counter": counter})).await;
            assert_eq!((saved.status, tried.status), (403, 403));
        }
    }
}

#[tokio::test]
async fn a_node_that_is_replaced_is_one_series_and_stays_with_its_cluster() {
    let (fixture, now) = fleet().await;
    let put = async |cluster| {
        fixture.put("/api/v1/nodes/db01", json!({"cluster": cluster, "hostname": "10.0.1.1"})).await;
        let tick = Command::Tick { term: 1, first: false, delta_ms: 0, wall: Timestamp(now + 1000) };
        fixture.handle.submit(Actor::System, tick).await.unwrap();
    };
    let token = fixture.token("shop", json!({"grants": [{"role": "viewer", "clusters": ["web"]}]})).await;
    write(&fixture, OPERATOR, [series("up instance=db01", &[(now - 1000, 1.0)])]).await;
    put("web").await;
    let later = now + 120_000;
    assert_eq!(
        query(&fixture, &token, "up", now - 1000).await,
        [""; 0],
        "it was measured in another cluster"
    );
    assert_eq!(query(&fixture, VIEWER, "up", now - 1000).await, ["up cluster=db instance=db01 node=db01 1"]);
    assert_eq!(query(&fixture, VIEWER, "up", later).await, [""; 0], "it has ended");
    put("db").await;
    write(&fixture, OPERATOR, [series("up instance=db01", &[(later, 2.0)])]).await;
    assert_eq!(
        query(&fixture, VIEWER, "sum_over_time(up[1h])", later).await,
        ["cluster=db instance=db01 node=db01 3"]
    );
}

#[tokio::test]
async fn more_series_than_one_step_looks_at_are_all_found() {
    let (fixture, now) = fleet().await;
    let of_one = (0..4000).map(|n| format!("wide instance=web01 n={n}"));
    let all = of_one.chain((0..2500).map(|n| format!("wide instance=far{n}")));
    assert_eq!(
        write(&fixture, OPERATOR, all.map(|text| series(&text, &[(now, 1.0)]))).await["accepted"],
        6500
    );
    assert_eq!(query(&fixture, VIEWER, "sum by (node) (wide)", now).await, [" 2500", "node=web01 4000"]);
    let listed = ask(&fixture, VIEWER, "series", &[("match[]", "wide"), ("limit", "3")]).await.json();
    assert_eq!((listed["data"].as_array().unwrap().len(), listed["warnings"].is_array()), (3, true));
    let deleted = fixture.send_as(ADMIN, Method::DELETE, "samples?counter=agents&dry_run", Value::Null).await;
    assert_eq!(deleted.json()["series"], 6500);
}

#[tokio::test]
async fn a_graph_has_the_peaks_that_a_range_query_skips() {
    let (fixture, now) = fleet().await;
    let end = now - now % 600_000;
    let samples =
        Vec::from_iter((0..=10).map(|n| (end - (10 - n) * 60_000, if n == 3 { 40.0 } else { 1.0 })));
    write(&fixture, OPERATOR, [series("depth instance=far", &samples)]).await;
    let times = [end - 600_000, end].map(|ms| (ms / 1000).to_string());
    let text = "last_over_time(depth[$__rate_interval])";
    let form = [("query", text), ("start", &times[0]), ("end", &times[1]), ("step", "10m")];
    let graph = ask(&fixture, VIEWER, "query_graph", &form).await.json();
    assert_eq!(graph["data"]["result"][0]["values"], json!([[end / 1000 - 600, "1"], [end / 1000, "1"]]));
    assert_eq!(graph["extremes"], json!([[[end / 1000, "1", "40"]]]));
    assert_eq!(
        (&graph["step"], &graph["window"], &graph["resolution"]),
        (&json!(600), &json!(660), &Value::Null)
    );
    assert_eq!(ask(&fixture, VIEWER, "query_range", &form).await.status, 400);
}

#[tokio::test]
async fn answers_and_errors_have_the_form_of_prometheus() {
    let (fixture, _) = fleet().await;
    let health = ask(&fixture, VIEWER, "query", &[("query", "1+1"), ("time", "4"), ("stats", "all")]).await;
    assert_eq!(health.text(), r#"{"status":"success","data":{"resultType":"scalar","result":[4,"2"]}}"#);
    let range =
        [("query", "vector(time())"), ("start", "1970-01-01T00:00:01.5Z"), ("end", "62"), ("step", "1m")];
    let expected = json!([{"metric": {}, "values": [[1.5, "1.5"], [61.5, "61.5"]]}]);
    assert_eq!(ask(&fixture, VIEWER, "query_range", &range).await.json()["data"]["result"], expected);
    let deep = "(".repeat(2000) + "1" + &")".repeat(2000);
    for (token, path, form, status, kind, says) in [
        (VIEWER, "query", &[("query", "sum(")][..], 400, "bad_data", "invalid parameter \"query\""),
        (VIEWER, "query", &[("query", deep.as_str())], 400, "bad_data", "200"),
        (VIEWER, "query", &[("query", "histogram_count(up)")], 400, "bad_data", "histogram_count"),
        (VIEWER, "query", &[("query", "sum_over_time(vector(1)[1y:1ms])")], 422, "execution", "subquery"),
        (VIEWER, "query", &[("query", "1"), ("time", "today")], 400, "bad_data", "\"time\""),
        (
            VIEWER,
            "query_range",
            &[("query", "1"), ("start", "0"), ("end", "20000"), ("step", "1")],
            400,
            "bad_data",
            "11,000",
        ),
        (VIEWER, "series", &[], 400, "bad_data", "match[]"),
        ("wrong", "labels", &[], 401, "unauthenticated", "token"),
    ] {
        let answer = ask(&fixture, token, path, form).await;
        let body = answer.json();
        assert_eq!(
            (answer.status, &body["status"], &body["errorType"]),
            (status, &json!("error"), &json!(kind)),
            "{body}"
        );
        assert!(body["error"].as_str().unwrap().contains(says), "{body}");
    }
    let refused = fixture.client(VIEWER).promql("sum(", None).await.unwrap_err();
    assert_eq!(refused.problem().map(|problem| problem.status), Some(400));
}

#[tokio::test]
async fn a_series_whose_labels_fit_two_clusters_or_repeat_goes_to_no_node() {
    let (fixture, now) = fleet().await;
    fixture.put("/api/v1/nodes/10.0.0.11", json!({"cluster": "db", "hostname": "10.0.1.2"})).await;
    let all = ["up instance=10.0.0.11:9100", "up instance=db01 cluster=web", "up b=1 a=1 b=2"];
    assert_eq!(write(&fixture, OPERATOR, all.map(|text| series(text, &[(now, 1.0)]))).await["dropped"], 1);
    assert_eq!(query(&fixture, VIEWER, "count by (node) (up)", now).await, [" 2"]);
}

#[tokio::test]
async fn a_write_succeeds_only_if_no_wanted_sample_is_lost() {
    let (fixture, now) = fleet().await;
    let first = [(now - 2000, 1.0), (now - 1000, f64::NAN)];
    for (text, samples, status) in [
        ("load instance=web01", &first[..], 200),
        // The sender has missed the answer, and tries again.
        ("load instance=web01", &first, 200),
        ("go_threads instance=web01", &first, 200),
        ("go_threads instance=web01 a=1 a=2", &first, 200),
        ("load instance=web01", &[(now - 2000, 2.0)], 400),
        ("load instance=web01", &[(now + 3_600_000, 2.0)], 400),
        ("load instance=web01", &[(now - 2 * 86_400_000, 2.0), (now, 3.0)], 400),
        ("instance=web01", &first, 400),
    ] {
        let answer = send(&fixture, OPERATOR, [series(text, samples)]).await;
        assert_eq!(answer.status, status, "{text} {samples:?}: {}", answer.text());
    }
    assert_eq!(query(&fixture, VIEWER, "sum(load)", now).await, [" 3"], "the good sample beside a bad one");

    let nameless = snap::raw::Encoder::new().compress_vec(&series("instance=web01", &first)).unwrap();
    let request = fixture.request(Method::POST, "/prometheus/api/v1/write", OPERATOR).body(nameless);
    let request =
        request.header("content-encoding", "snappy").header("user-agent", "Telegraf/1.30.0 Go/1.22");
    assert_eq!(request.send().await.unwrap().status(), 200, "it would repeat the request for ever");

    fixture.apply("{kind: counter, name: agents, type: remote-write, clusters: [web]}").await;
    assert_eq!(send(&fixture, OPERATOR, [series("load instance=db01", &first)]).await.status, 200);
}

#[tokio::test]
async fn the_index_finds_what_a_scan_of_every_series_finds() {
    let (fixture, now) = fleet().await;
    let hosts = ["instance=web01", "instance=web02", "instance=db01", "node=k8s cluster=eu", "job=batch"];
    let text = |at: usize| {
        let disk = if at.is_multiple_of(7) { String::new() } else { format!(" disk=d{}", at % 11) };
        format!("m{} {} id={at}{disk}", at % 3, hosts[at % 5])
    };
    write(&fixture, OPERATOR, (0..600).map(|at| series(&text(at), &[(now, 1.0)]))).await;
    let pushed =
        json!({"samples": [{"counter": "queue", "node": "web01", "instance": "d1", "t": now, "v": 1}]});
    assert_eq!(fixture.post("/api/v1/samples", pushed).await.json()["accepted"], 1);
    // Its series are now those of a former node.
    assert_eq!(
        fixture.put("/api/v1/nodes/db01", json!({"cluster": "web", "hostname": "10.0.1.1"})).await.status,
        200
    );
    let tick = Command::Tick { term: 1, first: false, delta_ms: 0, wall: Timestamp(now + 1000) };
    fixture.handle.submit(Actor::System, tick).await.unwrap();

    let list = async |path: &str, selector: &str| {
        let form = [("match[]", selector)];
        let answer = ask(&fixture, VIEWER, path, &form[..usize::from(!selector.is_empty())]).await;
        answer.json()["data"].as_array().unwrap_or_else(|| panic!("{}", answer.text())).clone()
    };
    let all = list("series", r#"{__name__=~".+"}"#).await;
    assert_eq!(all.len(), 601);
    for selector in [
        "",
        "m1",
        r#"m1{id="7"}"#,
        r#"m1{id="8"}"#,
        r#"{disk="d3",node="db01"}"#,
        r#"{node=~"web.*|k8s",disk=""}"#,
        r#"{cluster="eu"}"#,
        r#"{cluster=~"web|db",disk!="d1"}"#,
        r#"{__name__=~"m[01]",disk=~"d1.*",instance!~"web.*"}"#,
        r#"{instance="d1"}"#,
        r#"m2{node!="",id=~"1.."}"#,
        r#"{unknown="x"}"#,
    ] {
        let matchers = rscaler_promql::parse_selector(selector).unwrap_or_default();
        assert_eq!(matchers.is_empty(), selector.is_empty());
        let is_match = |one: &&Value| {
            matchers.iter().all(|matcher| matcher.matches(one[matcher.name()].as_str().unwrap_or_default()))
        };
        let expected: Vec<Value> = all.iter().filter(is_match).cloned().collect();
        if !selector.is_empty() {
            assert_eq!(list("series", selector).await, expected, "{selector}");
        }
        let sorted =
            |texts: std::collections::BTreeSet<&str>| texts.into_iter().map(Value::from).collect::<Vec<_>>();
        let names = expected.iter().flat_map(|one| one.as_object().unwrap().keys().map(String::as_str));
        assert_eq!(list("labels", selector).await, sorted(names.collect()), "{selector}");
        for label in ["__name__", "node", "cluster", "instance", "disk", "id"] {
            let values = sorted(expected.iter().filter_map(|one| one[label].as_str()).collect());
            assert_eq!(
                list(&format!("label/{label}/values"), selector).await,
                values,
                "{label} of {selector}"
            );
        }
    }
}

#[tokio::test]
async fn a_backlog_arrives_whole_in_any_order() {
    let (fixture, now) = fleet().await;
    let samples: Vec<_> = (1..=1440).rev().map(|back| (now - back * 15_000, 1.0)).collect();
    for part in [&samples[900..], &samples[100..900], &samples[..100]] {
        let answer = send(&fixture, OPERATOR, [series("depth", part)]).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
    }
    assert_eq!(query(&fixture, VIEWER, "count_over_time(depth[1d])", now).await, [" 1440"]);
}

#[tokio::test]
async fn pushed_labels_and_clusters_reach_promql_the_routes_of_counters_and_triggers() {
    let (fixture, now) = fleet().await;
    let trigger = r#"{kind: trigger, name: long, cluster: web, for: 0s, when: [{counter: queue, op: ">", threshold: 50}]}"#;
    fixture.apply(trigger).await;
    let samples = json!([
        {"counter": "queue", "cluster": "web", "labels": {"shop": "eu"}, "t": now + 1000, "v": 70},
        {"counter": "queue", "node": "web01", "instance": "a", "labels": {"jvm": "app", "shop": "us"}, "t": now, "v": 1},
        {"counter": "queue", "node": "web02", "labels": {"instance": "b", "shop": ""}, "t": now, "v": 2},
    ]);
    assert_eq!(fixture.post("/api/v1/samples", json!({"samples": samples})).await.json()["accepted"], 3);
    let expected = [
        "queue cluster=web instance=a jvm=app node=web01 shop=us 1",
        "queue cluster=web instance=b node=web02 2",
        "queue cluster=web shop=eu 70",
    ];
    assert_eq!(query(&fixture, VIEWER, "queue", now + 1000).await, expected);
    assert_eq!(query(&fixture, VIEWER, r#"{shop="eu"}"#, now + 1000).await, expected[2..]);
    let stored =
        fixture.get(&format!("/api/v1/clusters/web/counters/queue/samples?to={}", now + 2000)).await.json();
    let instances: Vec<_> =
        stored["series"].as_array().unwrap().iter().map(|series| &series["instance"]).collect();
    assert_eq!(instances, [r#"{shop="eu"}"#, r#"{instance="a", shop="us"}"#, "b"]);
    let fired = fixture.get("/api/v1/events?type=trigger-fired&name=long").await.json();
    assert_eq!(fired["items"][0]["evidence"][0]["instance"], r#"{shop="eu"}"#, "{fired}");
}

#[tokio::test]
async fn a_pushed_sample_has_one_owner_that_the_caller_operates_and_no_reserved_label() {
    let (fixture, _) = fleet().await;
    let push = async |token: &str, mut sample: Value| {
        (sample["counter"], sample["v"]) = (json!("queue"), json!(1));
        fixture.send_as(token, Method::POST, "samples", json!({"samples": [sample]})).await
    };
    for (sample, field) in [
        (json!({}), "node"),
        (json!({"node": "web01", "cluster": "web"}), "node"),
        (json!({"node": "~web"}), "node"),
        (json!({"cluster": "none"}), "cluster"),
        (json!({"cluster": "db"}), "counter"),
        (json!({"cluster": "web", "labels": {"node": "web01"}}), "labels"),
        (json!({"node": "web01", "labels": {"__name__": "up"}}), "labels"),
        (json!({"node": "web01", "instance": "a", "labels": {"instance": "b"}}), "labels"),
        (json!({"node": "web01", "labels": {"path": "/".repeat(200)}}), "labels"),
    ] {
        assert_eq!(
            push(OPERATOR, sample.clone()).await.pointers(),
            [format!("/samples/0/{field}")],
            "{sample}"
        );
    }
    let token = fixture.token("old", json!({"grants": [{"role": "operator", "labels": "old=yes"}]})).await;
    assert_eq!(push(&token, json!({"node": "web02"})).await.status, 200);
    assert_eq!(push(&token, json!({"cluster": "web"})).await.status, 403);
}

#[tokio::test]
async fn a_full_host_name_finds_the_node_unless_that_is_in_another_domain() {
    let (fixture, now) = fleet().await;
    fixture.apply("{kind: node, name: mail, cluster: db, hostname: mail.example.org}").await;
    let sent =
        ["up host=Web01.example.org", "up instance=mail.example.org.:9100", "up host=mail.example.net"];
    write(&fixture, OPERATOR, sent.map(|text| series(text, &[(now, 1.0)]))).await;
    assert_eq!(
        query(&fixture, VIEWER, "count by (node) (up)", now).await,
        [" 1", "node=mail 1", "node=web01 1"]
    );
}

#[tokio::test]
async fn rules_relabel_what_agents_send_before_its_node_is_looked_for() {
    let (fixture, now) = fleet().await;
    let rules = "[{source_labels: [host_name], regex: (.+), target_label: node}, {action: labeldrop, regex: host_name|__replica__},
                  {action: drop, source_labels: [__name__, id], regex: 'queue;tmp.*'}]";
    let counter =
        format!("{{kind: counter, name: agents, type: remote-write, metric_relabel_configs: {rules}}}");
    fixture.apply(counter.leak()).await;
    let sent = ["queue host_name=web01 __replica__=a", "queue host_name=web02 id=tmp1"];
    let answer = send(&fixture, OPERATOR, sent.map(|text| series(text, &[(now, 60.0)]))).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    assert_eq!(query(&fixture, VIEWER, "queue", now).await, ["queue cluster=web node=web01 60"]);
}

#[tokio::test]
async fn the_labels_of_a_node_can_be_joined_at_any_time() {
    let (fixture, now) = fleet().await;
    fixture.apply("{kind: node, name: mail, cluster: db, hostname: mail, labels: {on-call: ops}}").await;
    write(&fixture, OPERATOR, [series("load node=mail", &[(now, 2.0)])]).await;
    let joined = "load * on (node) group_left (label_on_call) rscaler_node_labels";
    assert_eq!(query(&fixture, VIEWER, joined, now).await, ["cluster=db label_on_call=ops node=mail 2"]);
    let of_ops = r#"rscaler_node_labels{label_on_call="ops"}"#;
    let always = format!("count(count_over_time({of_ops}[30d:1h]) == 720)");
    assert_eq!(query(&fixture, VIEWER, &always, now).await, [" 1"]);
    let values = ask(&fixture, VIEWER, "series", &[("match[]", of_ops)]).await.json();
    assert_eq!(values["data"][0]["node"], "mail");
}
