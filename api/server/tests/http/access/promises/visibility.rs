//! What a grant for a cluster or a job does not show of other clusters.

use reqwest::Method;
use serde_json::{Value, json};

use super::{token_for_job, token_for_web};
use crate::access::grants::expect;
use crate::access::{ask, routes};
use crate::support::{ADMIN, Answer, Fixture, VIEWER, start};

/// Every object of the other team has this word in its name.
const OTHER: &str = "vault";
const OTHER_TEAM: &str = r#"
- {kind: cluster, name: vault, services: [{pack: redis, server: "127.0.0.1:6379"}]}
- {kind: node, name: vault, cluster: vault, hostname: vault.invalid, ssh_profile: ops}
- {kind: counter, name: locks, type: push, clusters: ["*"]}
- {kind: trigger, name: vault, cluster: vault, for: 0s, per: node, when: [{counter: locks, op: ">", threshold: 4}]}
- {kind: job, name: vault, cluster: vault, release: true, batch: none, steps: [{script: "true"}]}
- {kind: dashboard, name: vault, cluster: vault}
- {kind: user, name: vault, role: viewer, password: "correct horse"}
- {kind: token, name: vault, role: viewer}
"#;

/// The other team has a sample, an incident, a release and a cordoned host. Its run, task and incident have the number 1.
async fn with_busy_other_team() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(OTHER_TEAM).await;
    expect(&fixture, ADMIN, vec![("POST jobs/vault/run", json!({}), 202)]).await;
    crate::runs::report(&fixture, 1, rscaler_command::Progress::Started).await;
    crate::runs::finish(&fixture, 1, 0).await;
    let cases = vec![
        ("POST samples", json!({"samples": [{"counter": "locks", "node": OTHER, "v": 9}]}), 200),
        ("POST nodes/vault/cordon", json!({}), 200),
    ];
    expect(&fixture, ADMIN, cases).await;
    fixture
}

#[tokio::test]
async fn no_route_shows_the_hosts_incidents_or_releases_of_another_team() {
    let fixture = with_busy_other_team().await;
    // Otherwise the checks below would pass on empty lists.
    for path in [
        "incidents",
        "incident-summary",
        "alerts",
        "services",
        "node-summary",
        "marks",
        "history",
        "nodes/vault/history",
        "clusters/vault/releases",
    ] {
        let answer = fixture.send_as(VIEWER, Method::GET, path, Value::Null).await;
        assert!(answer.status == 200 && answer.text().contains(OTHER), "{path}: {}", answer.text());
    }
    for token in [token_for_web(&fixture, "admin").await, token_for_job(&fixture, "clean").await] {
        // Read the events first, because the refusals below become events that quote their paths.
        let events = fixture.send_as(&token, Method::GET, "events?limit=1000", Value::Null).await;
        assert!(events.status == 200 && !events.text().contains(OTHER), "{}", events.text());
        for (method, template, role, _) in routes() {
            if method != Method::GET || role.is_none() || template == "/api/v1/events" {
                continue;
            }
            let path = template.replace("{name}", OTHER).replace("{id}", "1").replace("{label}", "node");
            let answer = ask(&fixture, &method, &path, Some(&token)).await;
            if template.contains("{name}") || template.contains("{id}") {
                assert!(answer.status >= 400, "{path}: {}", answer.text());
            } else {
                assert!(!answer.text().contains(OTHER), "{path}: {}", answer.text());
            }
        }
    }
}

#[tokio::test]
async fn no_kind_of_query_reads_the_series_of_another_team() {
    let fixture = with_busy_other_team().await;
    let admin_of_web = token_for_web(&fixture, "admin").await;
    let job_token = token_for_job(&fixture, "clean").await;
    let end = jiff::Timestamp::now().as_second() + 60;
    let range = format!("start={}&end={end}&step=10", end - 120);
    for query in [
        format!("query?query=last_over_time(locks[5m])&time={end}"),
        format!("query_range?query=locks&{range}"),
        format!("query_graph?query=locks&{range}"),
        "series?match[]=locks".to_string(),
    ] {
        for (token, sees_it) in [(VIEWER, true), (&admin_of_web, false), (&job_token, false)] {
            let request = fixture.request(Method::GET, &format!("/prometheus/api/v1/{query}"), token);
            let answer = Answer::read(request.send().await.unwrap()).await;
            assert_eq!(answer.text().contains(OTHER), sees_it, "{query}: {}", answer.text());
        }
    }
}

#[tokio::test]
async fn a_grant_for_a_job_does_not_list_the_hosts_of_its_own_cluster() {
    let fixture = start().await;
    fixture.seed().await;
    let token = token_for_job(&fixture, "clean").await;
    for (method, path, role, _) in routes() {
        if method == Method::GET && role.is_some() && !path.contains('{') {
            let answer = ask(&fixture, &method, &path, Some(&token)).await;
            assert!(!answer.text().contains("web01"), "{path}: {}", answer.text());
        }
    }
    let cases = vec![("GET nodes/web01", Value::Null, 403), ("GET jobs/clean", Value::Null, 200)];
    expect(&fixture, &token, cases).await;
}
