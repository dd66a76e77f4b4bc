//! Where the steps of a job run, and the refusal of steps that would run elsewhere than they seem to.

use reqwest::Method;
use serde_json::{Value, json};

use super::apply;
use crate::support::{Answer, Fixture, start};

const STAGES: &str = r#"
- {kind: cluster, name: web, labels: {database: db}}
- {kind: cluster, name: staging, labels: {database: staging-db}}
- {kind: cluster, name: db}
- {kind: cluster, name: staging-db}
- {kind: node, name: stg01, cluster: staging, hostname: 10.0.1.1, ssh_profile: ops}
- {kind: node, name: db01, cluster: db, hostname: 10.0.2.1, ssh_profile: ops, labels: {role: db, stage: web, slot: $shard}}
- {kind: node, name: stg-db01, cluster: staging-db, hostname: 10.0.3.1, ssh_profile: ops, labels: {role: db, stage: staging}}
- {kind: action, name: play-with-shard, type: ansible, playbook: "- hosts: '{{ shard }}'"}
- {kind: action, name: play-shard, type: ansible, playbook: "- hosts: all", parameters: [{name: shard}]}
- {kind: action, name: in-turns, type: command, script: "true", batch: 1}
"#;

async fn stages() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(STAGES).await;
    fixture
}

/// Saves the job `ship`: this step, and then a script in batches.
async fn save(fixture: &Fixture, step: &str) -> Answer {
    let job = "kind: job, name: ship, batch: 1, parameters: [{name: shard, default: '01'}, {name: key, secret: true}]";
    apply(fixture, "", &format!("{{{job}, steps: [{{{step}}}, {{script: install}}]}}")).await
}

#[tokio::test]
async fn one_job_gives_each_cluster_its_own_database() {
    let fixture = stages().await;
    for (target, hosts) in [
        (json!({"cluster": "${cluster.labels.database}"}), ["stg-db01", "db01"]),
        (
            json!({"labels": "role=db,stage=${cluster.name}", "nodes": ["*"], "expand_labels": true}),
            ["stg-db01", "db01"],
        ),
        (json!({"node": "db$shard"}), ["db01", "db01"]),
    ] {
        let saved = save(&fixture, &format!("script: migrate, target: {target}")).await;
        assert_eq!(saved.status, 200, "{}", saved.text());
        assert_eq!(fixture.get("/api/v1/jobs/ship").await.json()["steps"][0]["target"], target);
        for (cluster, host) in ["staging", "web"].into_iter().zip(hosts) {
            let plan = fixture.post("/api/v1/jobs/ship/plan", json!({"cluster": cluster})).await;
            if (cluster, host) == ("staging", "db01") {
                assert!(
                    plan.status == 422 && plan.text().contains("the `database` of cluster `web`"),
                    "{}",
                    plan.text()
                );
            } else {
                assert_eq!(plan.json()["steps"][0]["nodes"], json!([host]), "{}", plan.text());
            }
        }
    }
}

#[tokio::test]
async fn a_label_stays_text_although_the_job_has_a_parameter_of_that_name() {
    let fixture = stages().await;
    save(&fixture, "script: migrate, target: {cluster: db, labels: slot=$shard}").await;
    let plan = fixture.post("/api/v1/jobs/ship/plan", json!({"cluster": "web"})).await;
    assert_eq!(plan.json()["steps"][0]["nodes"], json!(["db01"]), "{}", plan.text());
}

#[tokio::test]
async fn a_target_that_cannot_be_resolved_is_refused_before_the_first_step() {
    let fixture = stages().await;
    for (fields, shard, why) in [
        ("target: {node: $shart}", "01", "no parameter `shart`"),
        ("target: {node: $key}", "01", "is secret"),
        ("target: {nodes: [$shard]}", "*", "letters, digits"),
        ("target: {node: $shard}", "db09", "db09"),
        ("target: {cluster: '${cluster.labels.cache}'}", "01", "has no label `cache`"),
        ("target: {node: db01}, runs: in-batches", "01", "no host of the batches"),
    ] {
        let mut answer = save(&fixture, &format!("script: migrate, {fields}")).await;
        if answer.status == 200 {
            answer = fixture
                .post("/api/v1/jobs/ship/run", json!({"cluster": "web", "with": {"shard": shard}}))
                .await;
        }
        assert!(answer.status == 422 && answer.text().contains(why), "{fields}: {}", answer.text());
    }
}

#[tokio::test]
async fn the_admin_of_a_cluster_cannot_point_a_shared_job_at_other_hosts() {
    let fixture = stages().await;
    save(&fixture, "script: migrate, target: {cluster: '${cluster.labels.database}'}").await;
    let token =
        fixture.token("stager", json!({"grants": [{"role": "admin", "clusters": ["staging"]}]})).await;
    for (key, status) in [("database", 403), ("team", 200)] {
        let request = fixture.request(Method::PATCH, "/api/v1/clusters/staging", &token);
        let answer = Answer::read(request.json(&json!({"labels": {key: "db"}})).send().await.unwrap()).await;
        assert_eq!(answer.status, status, "{}", answer.text());
    }
}

#[tokio::test]
async fn a_job_that_could_mean_two_things_is_refused_at_the_field_that_decides_it() {
    let fixture = stages().await;
    for (step, field) in [
        ("script: restart, target: {labels: app=shop}, on_rollback: repeat", Some("/runs")),
        ("script: restart, target: {cluster: web}", Some("/runs")),
        ("script: restart, target: {labels: app=shop}, runs: in-batches", None),
        ("script: fetch, target: {labels: app=shop}, runs: once", Some("/on_rollback")),
        ("script: fetch, target: {labels: app=shop}, runs: once, on_rollback: skip", None),
        ("script: migrate, target: {node: web01}", Some("/on_rollback")),
        ("script: migrate, target: {labels: role=db}, on_rollback: skip", Some("/target")),
        ("script: migrate, target: {nodes: ['db*']}, on_rollback: skip", Some("/target")),
        ("script: migrate, target: {nodes: ['*/db*']}", None),
        ("script: migrate, target: {labels: role=db, nodes: ['*']}", None),
        ("script: migrate, target: {labels: role=db, cluster: db}", None),
        ("script: migrate, target: {cluster: staging-db}", Some("/target")),
        ("script: migrate, target: {cluster: db, labels: stage=$stage}", Some("/target")),
        ("script: tag, with: {tag: v$shard}", Some("/with")),
        ("verify: 'up{version=\"$typo\"}'", Some("/verify")),
        ("script: reboot", Some("")),
        ("action: in-turns", Some("")),
        ("action: in-turns, target: {cluster: db}", None),
        ("action: play-with-shard", Some("")),
        ("action: play-shard", None),
    ] {
        let job =
            "kind: job, name: ship, cluster: web, release: true, parameters: [{name: shard, default: '01'}]";
        let answer =
            apply(&fixture, "", &format!("{{{job}, steps: [{{{step}}}, {{script: install}}]}}")).await;
        match field {
            Some(field) => {
                assert_eq!(answer.pointers(), [format!("/0/steps/0{field}")], "{step}: {}", answer.text())
            }
            None => assert!(
                answer.status == 200 && !answer.text().contains("in step"),
                "{step}: {}",
                answer.text()
            ),
        }
    }
}

#[tokio::test]
async fn a_new_host_elsewhere_changes_neither_a_stored_job_nor_its_hosts() {
    let fixture = stages().await;
    let job = "{kind: job, name: reset, cluster: web, steps: [{script: reset, target: {labels: old=yes}}]}";
    fixture.apply(job).await;
    fixture
        .apply("{kind: node, name: stg02, cluster: staging, hostname: 10.0.1.2, labels: {old: 'yes'}}")
        .await;
    fixture.apply(job).await;
    let plan = fixture.post("/api/v1/jobs/reset/plan", json!({})).await;
    assert_eq!(plan.json()["steps"][0]["nodes"], json!(["web02"]), "{}", plan.text());
}

#[tokio::test]
async fn a_start_warns_of_a_step_that_it_leaves_out() {
    let fixture = stages().await;
    save(&fixture, "script: migrate, target: {labels: old=yes}").await;
    for text in warnings_of_start(&fixture, json!({"node": "web01"})).await {
        assert!(text.contains("`migrate` is skipped"), "{text}");
    }
}

#[tokio::test]
async fn a_release_shows_its_defaults_and_each_way_to_opt_out_of_them() {
    let fixture = stages().await;
    let shown = async |fields: &str| {
        fixture.apply(&format!("{{kind: job, name: ship, release: true, {fields} steps: [{{script: install}}, {{verify: up}}]}}")).await;
        let job = fixture.get("/api/v1/jobs/ship").await.json();
        let again = fixture.put("/api/v1/jobs/ship", job.clone()).await.json();
        assert_eq!(again["version"], job["version"], "{fields}");
        json!([
            job["batch"],
            job["canary"],
            job["drain"],
            job["checks"],
            job["rollback"],
            job["overlap"],
            job["steps"][1]["strict"]
        ])
    };
    assert_eq!(shown("").await, json!(["25%", 1, true, true, "previous", "queue-by-cluster", true]));
    assert_eq!(
        shown("batch: none, rollback: none, overlap: queue,").await,
        json!(["none", null, null, null, "none", "queue", true])
    );
    assert_eq!(
        shown("batch: 2, drain: false, checks: false,").await,
        json!([2, null, false, false, "previous", "queue-by-cluster", true])
    );
}

#[tokio::test]
async fn the_probe_of_a_clusters_health_follows_that_field_and_nothing_else() {
    let fixture = stages().await;
    let path = "/api/v1/counters/rscaler.health.staging";
    let becomes = async |url: Value| {
        let follows = async {
            while fixture.get(path).await.json()["url"] != url {
                tokio::time::sleep(std::time::Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(std::time::Duration::from_secs(30), follows).await.unwrap();
    };
    for url in ["http://{host}:8080/health", "tcp://localhost:5432"] {
        fixture
            .apply(&format!("{{kind: cluster, name: staging, health: '{url}', unhealthy: 'up == 0'}}"))
            .await;
        becomes(json!(url)).await;
        assert_eq!(fixture.get("/api/v1/clusters/staging").await.json()["unhealthy"], "up == 0");
    }
    assert_eq!(fixture.send(Method::PATCH, path, json!({"interval": "1s"})).await.status, 422);
    for url in
        ["http://shop.example.com/{host}", "http://ada:pw@{host}/", "http://{host}/?key=1", "{host}:8080"]
    {
        let refused = fixture.send(Method::PATCH, "/api/v1/clusters/staging", json!({"health": url})).await;
        assert_eq!(refused.pointers(), ["/health"], "{url}");
    }
    fixture.apply("{kind: cluster, name: staging}").await;
    becomes(Value::Null).await;
}

#[tokio::test]
async fn a_run_is_found_by_its_values_unless_they_are_secret() {
    let fixture = stages().await;
    save(&fixture, "script: fetch").await;
    let start = json!({"cluster": "web", "with": {"shard": "1.4.2", "key": "swordfish"}});
    assert_eq!(fixture.post("/api/v1/jobs/ship/run", start).await.status, 202);
    for (text, count) in [("1.4.2", 1), ("shard%3D1.4", 1), ("ship%201.4.2", 1), ("swordfish", 0)] {
        let found = fixture.get(&format!("/api/v1/runs?text={text}")).await.json();
        assert_eq!(found["items"].as_array().unwrap().len(), count, "{text}");
    }
}

async fn warnings_of_start(fixture: &Fixture, start: Value) -> [String; 2] {
    let plan = fixture.post("/api/v1/jobs/ship/plan", start.clone()).await;
    let started = fixture.post("/api/v1/jobs/ship/run", start).await;
    assert_eq!(started.status, 202, "{}", started.text());
    [plan.json()["warnings"].to_string(), format!("{:?}", started.headers)]
}

#[tokio::test]
async fn the_admin_of_a_cluster_cannot_take_the_name_that_a_step_with_secrets_resolves_to() {
    let fixture = stages().await;
    let documents = r#"
- {kind: ssh-profile, name: stg, user: stg, password: "a password", labels: {cluster: staging}}
- {kind: action, name: dump, type: command, script: "true", env: {KEY: {secret: ops-key}}}
- {kind: job, name: dump, steps: [{action: dump, target: {node: "${cluster.name}-primary"}}]}
"#;
    fixture.apply(documents).await;
    let token =
        fixture.token("stager", json!({"grants": [{"role": "admin", "clusters": ["staging"]}]})).await;
    for (name, status) in [("web-primary", 403), ("stg02", 201)] {
        let host = json!({"name": name, "cluster": "staging", "hostname": "10.0.1.2", "ssh_profile": "stg"});
        let answer = fixture.send_as(&token, Method::POST, "nodes", host).await;
        assert_eq!(answer.status, status, "{}", answer.text());
    }
}

#[tokio::test]
async fn a_step_with_secrets_blocks_only_the_hosts_that_its_variables_can_choose() {
    let fixture = stages().await;
    let documents = r#"
- {kind: ssh-profile, name: stg, user: stg, password: "a password", labels: {cluster: staging}}
- {kind: action, name: dump, type: command, script: "true", env: {KEY: {secret: ops-key}}}
- kind: job
  name: dump
  cluster: web
  parameters: [{name: shard}, {name: tier, choices: [gold]}]
  steps:
    - {action: dump, target: {nodes: ["db-$shard", "!db-spare"]}}
    - {action: dump, target: {labels: "stage=${cluster.name},tier=$tier", expand_labels: true}}
"#;
    fixture.apply(documents).await;
    let token =
        fixture.token("stager", json!({"grants": [{"role": "admin", "clusters": ["staging"]}]})).await;
    for (name, labels, status) in [
        ("db-7", json!({}), 403),
        ("db-spare", json!({}), 201),
        ("stg02", json!({"stage": "web", "tier": "gold"}), 403),
        ("stg03", json!({"stage": "staging", "tier": "gold"}), 201),
        ("stg04", json!({"stage": "web", "tier": "tin"}), 201),
    ] {
        let host = json!({"name": name, "cluster": "staging", "hostname": name, "ssh_profile": "stg", "labels": labels});
        let answer = fixture.send_as(&token, Method::POST, "nodes", host).await;
        assert_eq!(answer.status, status, "{name}: {}", answer.text());
    }
}

#[tokio::test]
async fn a_schedule_and_a_trigger_are_refused_if_a_selector_matches_outside_their_cluster() {
    let fixture = stages().await;
    let wide = "{script: flush, target: {labels: role=db}}";
    fixture
        .apply(&format!(
            "- {{kind: job, name: anywhere, steps: [{wide}]}}
- {{kind: job, name: per-cluster, steps: [{wide}, {{script: reload, target: cluster}}]}}"
        ))
        .await;
    for (work, is_refused) in [
        (format!("steps: [{wide}]"), true),
        ("steps: [{script: flush, target: {labels: role=db, cluster: db}}]".to_string(), false),
        ("steps: [{script: flush, target: {labels: role=db, nodes: ['*']}}]".to_string(), false),
        ("steps: [{script: flush, target: {labels: stage=web}}]".to_string(), false),
        ("job: anywhere".to_string(), true),
        ("job: per-cluster".to_string(), false),
    ] {
        let schedule = format!("{{kind: schedule, name: flush, cluster: db, cron: '0 3 1 1 *', {work}}}");
        let trigger = format!("{{kind: trigger, name: flush, clusters: [db], expr: 'up == 7', {work}}}");
        for document in [schedule, trigger] {
            let answer = apply(&fixture, "", &document).await;
            let names_cluster = answer.text().contains("in the cluster `staging-db`");
            assert_eq!(
                (answer.status == 422, names_cluster),
                (is_refused, is_refused),
                "{document}: {}",
                answer.text()
            );
        }
    }
}
