mod setup;
mod summary;

use rscaler_command::{CheckBatch, CheckReport, Command};
use rscaler_model::{Actor, FailureKind, Timestamp};
use serde_json::{Value, json};

use crate::support::{Fixture, name, start};

/// Reports the result of a reading of a counter on `web01`, as the collecting peer does.
async fn report_check(fixture: &Fixture, counter: &str, at: i64, failure: Option<(FailureKind, &str)>) {
    let epoch = fixture.handle.read(|state| state.assignment(&name("web01")).unwrap().epoch);
    let failures = u32::from(failure.is_some());
    let failure = failure.map(|(kind, detail)| (kind, detail.to_string()));
    let report = CheckReport {
        counter: name(counter),
        at: Timestamp(at),
        failure,
        failures,
        output: None,
        facts: Default::default(),
    };
    let batch = CheckBatch { node: name("web01"), epoch, reports: vec![report] };
    fixture.handle.submit(Actor::System, Command::Checks(batch)).await.unwrap();
}

#[tokio::test]
async fn a_node_whose_samples_are_pushed_is_ok_as_long_as_they_come() {
    let fixture = start().await;
    fixture.seed().await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    for (age_ms, expected) in [(600_000, "not-read"), (5000, "ok")] {
        let samples = json!({"samples": [{"counter": "queue", "node": "web01", "t": now - age_ms, "v": 1}]});
        assert_eq!(fixture.post("/api/v1/samples", samples).await.json()["accepted"], 1);
        assert_eq!(fixture.get("/api/v1/node-states").await.json()["items"][0]["state"], expected);
    }
}

#[tokio::test]
async fn a_failed_scrape_that_prometheus_sends_is_no_contact() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply("{kind: counter, name: agents, type: remote-write}").await;
    let now = jiff::Timestamp::now().as_millisecond();
    let died = now - 3_600_000;
    for (metric, at) in [("node_load1", died), ("up", now), ("scrape_duration_seconds", now)] {
        let labels = [("__name__", metric), ("job", "node"), ("node", "web01")];
        assert_eq!(crate::agents::write_series(&fixture, &labels, &[(at, 0.0)]).await.json()["accepted"], 1);
    }
    let states = fixture.get("/api/v1/node-states?node=web01").await.json();
    assert_eq!(states["items"][0]["last_contact"], json!(rscaler_types::Time(Timestamp(died))));
}

#[tokio::test]
async fn one_request_says_how_all_nodes_stand() {
    let fixture = start().await;
    fixture.seed().await;
    let states = async || fixture.get("/api/v1/node-states").await.json()["items"].clone();
    let web01 = async || -> Value { states().await[0].clone() };
    let unread = json!({"node": "web02", "state": "not-read", "failure": null, "counters": 0, "failing": 0, "last_contact": null});
    assert_eq!(states().await[1], unread);

    report_check(&fixture, "load1", 1000, None).await;
    assert_eq!(
        (&web01().await["state"], &web01().await["last_contact"]),
        (&json!("not-read"), &json!("1970-01-01T00:00:01Z")),
        "nobody has read it for long"
    );
    let now = fixture.handle.read(|state| state.clock().wall.0);
    report_check(&fixture, "load1", now, None).await;
    assert_eq!(web01().await["state"], "ok");

    report_check(&fixture, "load1", 2000, Some((FailureKind::Exit, "exit code 2"))).await;
    let failing = web01().await;
    assert_eq!(
        (&failing["state"], &failing["failing"], &failing["counters"]),
        (&json!("failing"), &json!(1), &json!(1))
    );
    assert_eq!(failing["last_contact"], "1970-01-01T00:00:02Z", "the host ran the script");

    // Failed attempts to reach a host do not count as contact.
    report_check(&fixture, "load1", 9000, Some((FailureKind::Unreachable, "connection refused"))).await;
    let away = web01().await;
    assert_eq!((&away["state"], &away["last_contact"]), (&json!("unreachable"), &json!(null)));
    assert_eq!(away["failure"], json!({"code": "unreachable", "detail": "connection refused"}));

    let page = fixture.get("/api/v1/node-states?limit=1").await.json();
    let rest = fixture.get(&format!("/api/v1/node-states?cursor={}", page["next"].as_str().unwrap())).await;
    assert_eq!(rest.json()["items"], json!([unread]));
    assert_eq!(fixture.get("/api/v1/node-states?cluster=db").await.json()["items"], json!([]));
    assert_eq!(fixture.get("/api/v1/node-states?node=web02").await.json()["items"], json!([unread]));
    let named = async |name| fixture.get(&format!("/api/v1/nodes?name={name}")).await.json()["items"].clone();
    assert_eq!((&named("web02").await[0]["name"], named("web0").await), (&json!("web02"), json!([])));
    for (node, count) in [("web01", 1), ("web02", 0)] {
        let checks = fixture.get(&format!("/api/v1/checks?node={node}")).await.json();
        assert_eq!(checks["items"].as_array().unwrap().len(), count, "{node}");
    }
}

#[tokio::test]
async fn the_plan_of_a_job_warns_of_an_unreachable_host() {
    let fixture = start().await;
    fixture.seed().await;
    let job = json!({"name": "greet", "cluster": "web", "steps": [{"script": "true"}]});
    assert_eq!(fixture.post("/api/v1/jobs", job).await.status, 201);
    report_check(&fixture, "load1", 9000, Some((FailureKind::Unreachable, "connection refused"))).await;
    let plan = fixture.post("/api/v1/jobs/greet/plan", json!({})).await.json();
    assert_eq!(plan["warnings"], json!(["web01 cannot be reached now"]));
}

#[tokio::test]
async fn a_pasted_inventory_is_read_and_its_passwords_are_not_returned() {
    let fixture = start().await;
    let text = "[web]\nbox ansible_host=192.0.2.1 ansible_port=23 ansible_password=hunter2";
    let list = fixture.post("/api/v1/host-lists/parse", json!({"text": text})).await.json();
    let host = json!({"alias": "box", "hostname": "192.0.2.1", "port": 23, "user": null, "groups": ["web"]});
    assert_eq!(list, json!({"hosts": [host], "left_out": ["Variables: ansible_password"]}));
    assert_eq!(fixture.post("/api/v1/host-lists/parse", json!({})).await.status, 422);
}
