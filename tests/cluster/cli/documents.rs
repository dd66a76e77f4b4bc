//! Documents as people type them, and the export of all of them, on the command line.

use std::process::Output;

use rscaler_test_support::plane::Plane;

const FLEET: &str = r#"
- {kind: cluster, name: web, labels: {version: 1.10, live: yes}, description: }
- {kind: secret, name: ops-key, value: first-hidden}
- {kind: ssh-profile, name: ops, user: ops, key: {secret: ops-key}, password: second-hidden}
- &node {kind: node, name: web01, cluster: web, hostname: a.invalid}
- {<<: *node, name: web02}
- {kind: counter, name: queue, type: push, clusters: web, interval: 5 min}
- {kind: action, name: tidy, type: command, script: "true", sudo: yes, args: [007, 0x10], env: {N: 1e3}}
- {kind: schedule, name: nightly, cron: "@yearly", enabled: no, steps: {action: tidy, target: {node: web01}}}
- {kind: file, name: notes, content: "a \ud83d\ude80\n\n\n"}
- {kind: file, name: bytes, content_base64: /wD/}
- {kind: user, name: ada, role: operator, password: third-hidden}
- {kind: token, name: ci, role: operator, expires: 90 days}
"#;

fn apply(plane: &Plane, bytes: impl AsRef<[u8]>) -> Output {
    let file = plane.path("documents.yaml");
    std::fs::write(&file, bytes).unwrap();
    plane.cli(&["apply", "-f", file.to_str().unwrap()])
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_export_has_all_objects_and_harms_no_secret() {
    let (plane, empty) = tokio::join!(Plane::start(1), Plane::start(1));
    let windows = format!("\u{feff}{}", FLEET.replace('\n', "\r\n"));
    let applied = apply(&plane, windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
    assert!(applied.status.success(), "{}", text(&applied.stderr));
    let login = serde_json::json!({"user": "ada", "password": "third-hidden"});
    plane.post("login", login).await.unwrap();

    let output = plane.cli(&["get", "all", "-o", "yaml"]);
    let export = text(&output.stdout);
    let notes = text(&output.stderr);
    for typed in ["version: '1.10'", "- '007'", "- '0x10'", "N: '1e3'", "interval: 5m", "name: web02"] {
        assert!(export.contains(typed), "{typed}: {export}");
    }
    for missing in ["secret/ops-key: its value", "ssh-profile/ops: `password`", "user/ada", "token/ci"] {
        assert!(notes.contains(missing), "{missing}: {notes}");
    }
    assert!(!export.contains("hidden") && !export.contains("rscaler/login"), "{export}");
    assert!(plane.cli_ok(&["get", "all"]).contains("hosts:\n"));

    // The first documents would be a change if an export had replaced one of their secrets.
    for documents in [export.as_str(), &plane.cli_ok(&["get", "all", "-o", "json"]), FLEET] {
        let changes = plane.apply(documents);
        assert!(
            changes.lines().count() >= 12 && changes.lines().all(|line| line.ends_with(" unchanged")),
            "{changes}"
        );
    }

    let refused = text(&apply(&empty, &export).stderr);
    for place in ["secret ops-key: value", "ssh-profile ops: password", "user ada: password"] {
        assert!(refused.contains(place), "{place}: {refused}");
    }
    let sealed = FLEET.lines().filter(|line| line.contains("-hidden"));
    empty.apply(&sealed.collect::<Vec<_>>().join("\n"));
    empty.apply(&export);
    assert_eq!(empty.cli_ok(&["get", "all", "-o", "yaml"]), export);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_edit_keeps_what_was_typed() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: web}");
    let edited = plane.path("edited.yaml");
    std::fs::write(&edited, "\u{feff}# A note.\r\nname: web\r\ndescription:\r\nlabels: {<<: {v: 1.10}}\r\n")
        .unwrap();
    let mut edit = plane.cli_command(&["edit", "cluster", "web"]);
    let output = edit.env("VISUAL", format!("cp '{}'", edited.display())).output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    assert_eq!(plane.cli_json(&["get", "cluster", "web"])["labels"]["v"], "1.10");
}
