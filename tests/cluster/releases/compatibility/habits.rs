//! Documents and command lines that worked with a0cde41, and that no description shows.

use reqwest::Method;
use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, node, profile};
use rscaler_test_support::plane::Plane;

/// Runs the CLI, which must succeed, and returns what it printed on standard output and standard error.
fn both_streams(plane: &Plane, arguments: &[&str]) -> (String, String) {
    let output = plane.cli(arguments);
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{arguments:?}: {stdout}{stderr}");
    (stdout, stderr)
}

fn file(name: &str, content: &str) -> String {
    format!("---\n{}\n", json!({"kind": "file", "name": name, "content": content}))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_profile_takes_a_sealed_copy_of_its_key_from_a_file() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    // The file comes after the profile, in the same request.
    let fleet = profile("ops", &host.user(), "key: {file: id}")
        + "---\n{kind: cluster, name: web}\n"
        + &node("web00", &host, "ops")
        + &file("id", &host.private_key());
    let path = plane.path("fleet.yaml");
    std::fs::write(&path, fleet).unwrap();
    let apply = ["apply", "-f", path.to_str().unwrap()];
    for effect in ["created", "unchanged"] {
        let (stdout, stderr) = both_streams(&plane, &apply);
        assert!(stdout.contains(&format!("ssh-profile/ops {effect}")), "{stdout}");
        assert!(stderr.contains("warning: ") && stderr.contains("viewer can read file `id`"), "{stderr}");
    }
    assert_eq!(plane.get("ssh-profiles/ops").await.unwrap()["key"], json!({"set": true}));

    plane.cli_ok(&["delete", "file", "id", "--yes"]);
    assert!(plane.cli_ok(&["run", "--node", "web00", "--", "echo", "logged in"]).contains("logged in"));
    let task = &plane.cli_json(&["tasks", "list"])[0];
    assert_eq!((&task["state"], &task["awaiting_input"]), (&json!("succeeded"), &json!(false)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_is_copied_from_a_stored_file_whenever_its_profile_is_written() {
    let plane = Plane::start(1).await;
    let binary = "---\n{kind: file, name: binary, content_base64: /wD/}\n";
    plane.apply(&(file("word", "first") + binary));
    let put = async |file: &str| {
        let profile = json!({"port": 9010, "user": "monitor", "password": {"file": file}});
        let url = format!("http://{}/api/v1/jvm-profiles/app", plane.peers[0].api);
        reqwest::Client::new().put(url).bearer_auth(&plane.token).json(&profile).send().await.unwrap()
    };
    let version = async || {
        let response = put("word").await;
        assert!(response.headers()["warning"].to_str().unwrap().contains("viewer can read file `word`"));
        response.json::<Value>().await.unwrap()["version"].as_u64().unwrap()
    };
    let first = version().await;
    assert_eq!(version().await, first);
    plane.apply(&file("word", "second"));
    let second = version().await;
    assert!(second > first);
    // The same text is no change, so this is what was sealed.
    let typed = plane.send(Method::PATCH, "jvm-profiles/app", Some(json!({"password": "second"}))).await;
    assert_eq!(typed.unwrap()["version"], second);

    for (file, expected) in [("none", "no file `none`"), ("binary", "not text")] {
        let problem: Value = put(file).await.json().await.unwrap();
        assert_eq!(
            (&problem["status"], &problem["errors"][0]["pointer"]),
            (&json!(422), &json!("/password"))
        );
        assert!(problem["errors"][0]["detail"].as_str().unwrap().contains(expected), "{problem}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_password_or_secret_is_accepted_with_a_warning() {
    let plane = Plane::start(1).await;
    let documents = json!([
        {"kind": "secret", "name": "blank", "value": ""},
        {"kind": "jvm-profile", "name": "app", "port": 9010, "user": "monitor", "password": ""},
    ]);
    for effect in ["created", "unchanged"] {
        let answer = plane.post("apply", documents.clone()).await.unwrap();
        for change in [&answer["changes"][0], &answer["changes"][1]] {
            assert!(
                change["effect"] == effect && change["warnings"][0].to_string().contains("is empty"),
                "{change}"
            );
        }
    }
    // It does not replace a value, which nobody could get back.
    let set = |value: &str| plane.send(Method::PUT, "secrets/blank", Some(json!({"value": value})));
    set("filled").await.unwrap();
    assert_eq!(set("").await.unwrap_err().0, 422);
}

/// `rscaler get` printed `sudo: false` for every type of action, and generated clients send every field that they know.
#[tokio::test(flavor = "multi_thread")]
async fn empty_fields_of_other_types_count_as_absent() {
    let plane = Plane::start(1).await;
    plane.apply(
        r#"
{kind: action, name: wait, type: pause, for: null, sudo: false, script: null, args: [], env: {}, signature: []}
---
{kind: action, name: gc, type: jmx-invoke, mbean: "java.lang:type=Memory", operation: gc, sudo: false, stdin: null}
---
{kind: counter, name: load, type: ssh, script: "echo 1", parse: null, mbean: null, rate: false, clusters: ["*"]}
"#,
    );
    assert_eq!(plane.get("counters/load").await.unwrap()["parse"], "number");
    for (field, value) in [("sudo", json!(true)), ("sodu", json!(false)), ("sodu", json!(null))] {
        let action = json!({"name": "wrong", "type": "pause", field: value});
        let (status, problem) = plane.post("actions", action).await.unwrap_err();
        assert!(status == 422 && problem.to_string().contains(field), "{problem}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_runs_a_command_on_a_large_cluster_with_the_options_that_it_always_had() {
    let plane = Plane::start(1).await;
    // Nodes without an SSH profile, because the run only has to be accepted.
    let nodes =
        (0..11).map(|n| format!("---\n{{kind: node, name: n{n}, cluster: web, hostname: 127.0.0.1}}\n"));
    plane.apply(&nodes.fold("{kind: cluster, name: web}\n".to_string(), |all, node| all + &node));
    let line = "run --cluster web --max-failures 25 --parallelism 0 --batch 0 --detach -- true";
    let (id, stderr) = both_streams(&plane, &line.split(' ').collect::<Vec<_>>());
    assert!(stderr.contains("25% of the hosts"), "{stderr}");
    let run = plane.get(&format!("runs/{}", id.trim())).await.unwrap();
    assert_eq!(run["steps"][0]["details"]["max_failures"], "25%", "{run}");
    // A pattern may fit more than was meant, so it still needs `--yes`.
    assert_eq!(plane.cli(&["run", "--node", "n*", "--detach", "--", "true"]).status.code(), Some(2));
}
