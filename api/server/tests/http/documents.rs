//! Documents as people type them, on each route that takes one. The forms themselves are tested where they are read.

use reqwest::Method;

use crate::support::{ADMIN, Answer, Fixture, start};

async fn send(fixture: &Fixture, method: Method, path: &str, media: &str, body: &str) -> Answer {
    let request = fixture.request(method, &format!("/api/v1/{path}"), ADMIN).header("content-type", media);
    Answer::read(request.body(body.to_string()).send().await.unwrap()).await
}

#[tokio::test]
async fn each_route_stores_the_clean_twin() {
    let fixture = start().await;
    let clean = r#"{kind: action, name: a, type: command, script: "echo 🚀", sudo: true, args: ["1.10"], timeout: 90s}"#;
    let typed = r#"{"kind": "action", "name": "a", "type": "command", "script": "echo \ud83d\ude80", "sudo": "yes",
        "args": 1.10, "timeout": "1m 30s", "description": null}"#;
    let json = "application/json";
    let yaml = "application/yaml";
    for (method, path, media, body) in [
        (Method::POST, "actions", json, typed.to_string()),
        (Method::PUT, "actions/a", json, format!("\u{feff}{typed}")),
        (Method::PATCH, "actions/a", json, r#"{"args": 1.10, "sudo": "on"}"#.to_string()),
        (Method::POST, "apply", json, typed.to_string()),
        (Method::POST, "apply", yaml, typed.to_string()),
        (Method::POST, "apply", yaml, format!("---\n{typed}")),
    ] {
        let answer = send(&fixture, method, path, media, &body).await;
        assert!(answer.status < 300, "{path}: {}", answer.text());
        let twin = send(&fixture, Method::POST, "apply", yaml, clean).await;
        assert_eq!(twin.json()["changes"][0]["effect"], "unchanged", "{path}: {}", twin.text());
    }
}

#[tokio::test]
async fn a_script_in_another_encoding_is_refused() {
    let fixture = start().await;
    // The file is `# año` in Windows-1252.
    fixture.apply("{kind: file, name: old.sh, content_base64: IyBh8W8=}").await;
    for document in [
        "{kind: action, name: a, type: command, script: {file: old.sh}}",
        "{kind: counter, name: a, type: ssh, clusters: ['*'], script: {file: old.sh}}",
    ] {
        let answer = send(&fixture, Method::POST, "apply", "application/yaml", document).await;
        assert!(answer.text().contains("file `old.sh`: line 1 is in another encoding"), "{}", answer.text());
    }
}

#[tokio::test]
async fn times_are_stored_with_five_plain_fields() {
    let fixture = start().await;
    fixture.seed().await;
    let typed = "
- {kind: schedule, name: nightly, cron: @daily, steps: {action: tidy, target: {node: web01}}}
- {kind: scaling-policy, name: web, cluster: web, min: 0, max: 4, deploy: add, rules: {type: schedule, cron: 0 7 * * sat-sun, min: 1}}
";
    fixture.apply(typed).await;
    assert_eq!(fixture.get("/api/v1/schedules/nightly").await.json()["cron"], "0 0 * * *");
    assert_eq!(
        fixture.get("/api/v1/scaling-policies/web").await.json()["rules"][0]["cron"],
        "0 7 * * sat,sun"
    );
}
