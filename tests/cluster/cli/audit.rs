//! Limited roles and the audit trail, from the command line.

use std::time::Duration;

use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_trail_is_whole_after_a_failover_and_shows_what_was_done_to_its_export() {
    let mut plane = Plane::start(3).await;
    plane.apply("{kind: cluster, name: web}\n---\n{kind: cluster, name: db}");
    let token = plane.cli_ok(&["token", "create", "ci", "--grant", "operator:web", "--terminals", "false"]);
    assert!(plane.cli_ok(&["token", "list"]).contains("operator of web, without terminals"));
    let mute = |plane: &Plane, what: &str| {
        plane.cli_command(&["mute", what, "1h"]).env("RSCALER_TOKEN", token.trim()).output().unwrap()
    };
    assert!(mute(&plane, "cluster/web").status.success());
    let leader = plane.leader().await;
    plane.peers[leader].kill();
    plane.peers[leader].restart();
    plane.ready(leader).await;
    let refused = String::from_utf8(mute(&plane, "cluster/db").stderr).unwrap();
    assert!(refused.contains("token/ci has role operator of web"), "{refused}");
    until("the refusal to be recorded", Duration::from_secs(20), || async {
        let found = plane.cli_ok(&["events", "--by", "token/ci", "--type", "refused"]);
        if found.contains("mute-cluster-db") { Ok(()) } else { Err(found) }
    })
    .await;
    let created = plane.cli_ok(&["events", "--object", "mw/mute-cluster-web", "--details", "--since", "1h"]);
    assert!(created.contains(r#"/cluster: none -> "web""#), "{created}");
    let of_db = plane.cli_ok(&["events", "--fact", "object-created,run-failed", "--cluster", "db"]);
    assert!(of_db.contains("cluster `db` was created") && !of_db.contains("web"), "{of_db}");
    assert_eq!(plane.cli_ok(&["events", "export", "--incident", "999"]), "");
    assert!(plane.cli_ok(&["events", "verify"]).starts_with("numbers 1 to "));

    let export = plane.cli_ok(&["events", "export"]);
    let verify = |text: String, more: &[&str]| {
        let file = plane.path("audit.jsonl");
        std::fs::write(&file, text).unwrap();
        let output = plane.cli(&[&["events", "verify", file.to_str().unwrap()], more].concat());
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    };
    assert_eq!(verify(export.clone(), &[]).0, 0);
    let without_second =
        export.split_inclusive('\n').enumerate().filter(|(at, _)| *at != 1).map(|(_, line)| line);
    assert_eq!(verify(without_second.collect(), &["--offline"]), (1, "number 2 is missing\n".to_string()));
    let (status, printed) = verify(export.replace("token/ci", "token/cd"), &["--offline"]);
    assert!(status == 1 && printed.contains("does not fit its hash"), "{printed}");
    let (status, printed) = verify(export.replace(r#""after":"web""#, r#""after":"db""#), &[]);
    assert!(status == 1 && printed.contains("differs from what the control plane has"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_new_value_leaves_a_secret_with_its_cluster() {
    let plane = Plane::start(1).await;
    let file = plane.path("value");
    std::fs::write(&file, "a long value").unwrap();
    for more in [&["--cluster", "web"][..], &[]] {
        let mut command = plane.cli_command(&[&["secret", "set", "key"], more].concat());
        assert!(command.stdin(std::fs::File::open(&file).unwrap()).status().unwrap().success());
    }
    assert!(plane.cli_ok(&["get", "secret", "key", "-o", "yaml"]).contains("cluster: web"));
}
