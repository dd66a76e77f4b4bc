//! Where the steps of a job run, and the warnings for steps that run elsewhere than they seem to.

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
- {kind: action, name: play, type: ansible, playbook: "- hosts: all"}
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
        (json!({"labels": "role=db,stage=${cluster.name}", "expand_labels": true}), ["stg-db01", "db01"]),
        (json!({"node": "db$shard"}), ["db01", "db01"]),
    ] {
        let saved = save(&fixture, &format!("script: migrate, target: {target}")).await;
        assert_eq!(saved.status, 200, "{}", saved.text());
        assert_eq!(fixture.get("/api/v1/jobs/ship").await.json()["steps"][0]["target"], target);
        for (cluster, host) in ["staging", "web"].into_iter().zip(hosts) {
            let plan = fixture.post("/api/v1/jobs/ship/plan", json!({"cluster": cluster})).await;
            assert_eq!(plan.json()["steps"][0]["nodes"], json!([host]), "{}", plan.text());
            let is_of_other_stage = (cluster, host) == ("staging", "db01");
            assert_eq!(plan.text().contains("in step"), is_of_other_stage, "{}", plan.text());
        }
    }
}

#[tokio::test]
async fn a_label_stays_text_although_the_job_has_a_parameter_of_that_name() {
    let fixture = stages().await;
    save(&fixture, "script: migrate, target: {labels: slot=$shard}").await;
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
async fn apply_the_plan_and_the_start_warn_of_the_same_steps() {
    let fixture = stages().await;
    for (step, warning) in [
        ("script: restart, target: {labels: app=shop}", Some("all at once")),
        ("script: restart, target: {cluster: web}", Some("all at once")),
        ("script: restart, target: {labels: app=shop}, runs: in-batches", None),
        ("script: fetch, target: {labels: app=shop}, runs: once", None),
        ("script: migrate, target: {labels: role=db}", Some("clusters `db`, `staging-db`")),
        ("script: migrate, target: {labels: role=db, nodes: ['*']}", None),
        ("script: migrate, target: {labels: stage=$stage}", Some("is not replaced")),
        ("script: tag, with: {tag: v$shard}", Some("does not replace")),
        ("action: play", Some("parameter `shard`:")),
        ("action: play-shard", None),
        ("action: in-turns, target: {cluster: db}", None),
        ("script: migrate, target: {labels: old=yes}", None),
    ] {
        let saved = save(&fixture, step).await.text();
        let unchanged = save(&fixture, step).await.text();
        let [plan, started] = warnings_of_start(&fixture, json!({"cluster": "web"})).await;
        for text in [saved, unchanged, plan, started] {
            assert_eq!(text.contains(warning.unwrap_or("in step")), warning.is_some(), "{step}: {text}");
        }
    }
    for text in warnings_of_start(&fixture, json!({"node": "web01"})).await {
        assert!(text.contains("`migrate` is skipped"), "{text}");
    }
}

#[tokio::test]
async fn a_webhook_answers_with_the_warnings_of_its_run() {
    let fixture = stages().await;
    let job = "{kind: job, name: ship, cluster: web, webhook: {secret: a-long-secret}, \
               steps: [{script: migrate, target: {labels: role=db}}]}";
    fixture.apply(job).await;
    let request = fixture.request(Method::POST, "/api/v1/jobs/ship/webhook", "a-long-secret");
    let answer = Answer::read(request.json(&json!({})).send().await.unwrap()).await;
    assert!(format!("{:?}", answer.headers).contains("clusters `db`, `staging-db`"), "{}", answer.text());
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
async fn the_run_of_a_schedule_shows_its_warnings() {
    let fixture = stages().await;
    let documents = r#"
- {kind: job, name: hotfix, cluster: web, release: true, steps: [{script: patch}]}
- {kind: job, name: ship, cluster: web, release: true, steps: [{script: migrate, target: {labels: role=db}}]}
- {kind: schedule, name: nightly, cron: "0 3 29 2 *", job: ship}
"#;
    fixture.apply(documents).await;
    assert_eq!(fixture.post("/api/v1/jobs/hotfix/run", json!({})).await.status, 202);
    let started = fixture.post("/api/v1/schedules/nightly/run", json!({})).await;
    assert_eq!(started.status, 202, "{}", started.text());
    let run = fixture.get(&format!("/api/v1/runs/{}", started.json()["run"])).await.json();
    for words in ["clusters `db`, `staging-db`", "of job `hotfix`"] {
        assert!(run["warnings"].to_string().contains(words), "{run}");
    }
}

#[tokio::test]
async fn a_schedule_and_a_trigger_get_the_warning_of_a_job_whose_selector_leaves_its_cluster() {
    let fixture = stages().await;
    let wide = "{script: flush, target: {labels: role=db}}";
    fixture
        .apply(&format!(
            "- {{kind: job, name: anywhere, steps: [{wide}]}}
- {{kind: job, name: of-db, cluster: db, steps: [{wide}]}}
- {{kind: job, name: per-cluster, steps: [{wide}, {{script: reload, target: cluster}}]}}"
        ))
        .await;
    for (work, is_warned) in [
        (format!("steps: [{wide}]"), true),
        ("steps: [{script: flush, target: {labels: role=db, cluster: db}}]".to_string(), false),
        ("steps: [{script: flush, target: {labels: role=db, nodes: ['*']}}]".to_string(), false),
        ("steps: [{script: flush, target: {labels: stage=web}}]".to_string(), false),
        ("job: anywhere".to_string(), true),
        ("job: of-db".to_string(), true),
        ("job: per-cluster".to_string(), false),
    ] {
        let schedule = format!(
            "{{kind: schedule, name: flush, cluster: db, cron: '0 3 1 1 *', overlap: allow, {work}}}"
        );
        let trigger = format!("{{kind: trigger, name: flush, clusters: [db], expr: 'up == 7', {work}}}");
        let mut answers = Vec::new();
        // The second time, the document is unchanged.
        for document in [&schedule, &schedule, &trigger, &trigger] {
            answers.push(apply(&fixture, "", document).await);
        }
        let run = fixture.post("/api/v1/schedules/flush/run", json!({})).await.json()["run"].clone();
        answers.push(fixture.get(&format!("/api/v1/runs/{run}")).await);
        for answer in answers {
            let text = answer.text();
            assert_eq!(answer.status, 200, "{work}: {text}");
            let has_warning = text.contains("the selector reaches hosts of the clusters `db`, `staging-db`");
            assert_eq!(has_warning, is_warned, "{work}: {text}");
        }
    }
}
