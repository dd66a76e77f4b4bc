//! What comes back after a slip or a restore goes on working.

use serde_json::json;

use super::profiles::{apply, settled, start};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

/// A provider with a folder for each owner, and a file in it for each machine.
const CREATE: &str = r#"cd "$RSCALER_DIR"; echo >>asked; mkdir -p "machines/$RSCALER_OWNER"
echo "{\"id\": $$, \"token\": \"$RSCALER_TOKEN\", \"address\": \"127.0.9.$(wc -l <asked)\"}" >new.$$; mv new.$$ "machines/$RSCALER_OWNER/$$""#;
const LIST: &str = r#"cd "$RSCALER_DIR"; echo "[$(grep -hs . "machines/$RSCALER_OWNER"/* | paste -sd,)]""#;
const DELETE: &str = r#"rm "$RSCALER_DIR/machines/$RSCALER_OWNER/$RSCALER_ID""#;

/// How many machines each owner has, in ascending order.
fn machines(host: &Host) -> Vec<usize> {
    let owners = std::fs::read_dir(host.dir().join("machines")).unwrap();
    let mut counts: Vec<usize> =
        owners.map(|owner| std::fs::read_dir(owner.unwrap().path()).unwrap().count()).collect();
    counts.sort_unstable();
    counts
}

/// Whether a command has succeeded, and all that it has printed.
fn run_cli(plane: &Plane, line: &str) -> (bool, String) {
    let output = plane.cli(&line.split(' ').collect::<Vec<_>>());
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[tokio::test]
#[ignore = "slow"]
async fn a_release_outlasts_an_undo_and_machines_are_reclaimed_after_a_restore() {
    let (mut original, host) = start(1).await;
    apply(
        &original,
        json!([
            {"kind": "machine-profile", "name": "cloud", "node": "lb", "create": CREATE, "list": LIST, "delete": DELETE},
            {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "cloud", "ssh_profile": "ops"},
            {"kind": "action", "name": "install", "type": "command", "script": r#"echo "$version" >"$RSCALER_DIR/$RSCALER_NODE""#},
            {"kind": "job", "name": "ship", "cluster": "web", "release": true, "parameters": [{"name": "version"}],
             "steps": [{"action": "install", "target": "cluster"}]},
            {"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 3, "deploy": "add", "warm_up": "1s"},
        ]),
    );
    settled(&original, &["web-1"]).await;
    original.cli_ok(&["jobs", "run", "ship", "--with", "version=2"]);
    original.cli_ok(&["delete", "job", "ship", "--yes"]);
    original.cli_ok(&["undo", "--yes"]);
    let file = original.path("backup");
    original.cli_ok(&["backup", file.to_str().unwrap()]);
    original.cli_ok(&["jobs", "run", "ship", "--with", "version=3"]);
    original.cli_ok(&["scale", "web", "2"]);
    settled(&original, &["web-1", "web-2"]).await;
    original.peers[0].kill();

    let plane = Plane::restore_paused(&original, &file).await;
    assert!(run_cli(&plane, "scale explain web").1.contains("sends no list"));
    for (line, works) in
        [("resume", true), ("scale replace web", false), ("scale replace web --host web-1", false)]
    {
        let (has_worked, text) = run_cli(&plane, line);
        assert!(has_worked == works && text.contains("rscaler machines reclaim"), "{line}: {text}");
    }
    let (_, doctor) = run_cli(&plane, "doctor");
    assert!(doctor.contains("cluster `web` neither removes nor replaces web-1"), "{doctor}");
    plane.cli_ok(&["scale", "web", "3"]);
    settled(&plane, &["web-3"]).await;
    assert_eq!(host.read("web-3").as_deref(), Some("2\n"), "a new host gets the release");
    assert_eq!(machines(&host), [1, 2], "the restored control plane is another owner");

    assert!(!run_cli(&plane, "machines reclaim").0, "it needs a confirmation");
    let (has_worked, text) = run_cli(&plane, "machines reclaim --yes");
    assert!(
        has_worked && text.contains("web-1") && text.contains("launched since the backup: web-2"),
        "{text}"
    );
    assert!(!run_cli(&plane, "doctor").1.contains("reclaim"));
    plane.cli_ok(&["scale", "replace", "web", "--batch", "3"]);
    settled(&plane, &["web-4", "web-5", "web-6"]).await;
    assert_eq!(host.read("web-2").as_deref(), Some("3\n"), "it has kept its later release");
    assert_eq!(
        machines(&host),
        [0, 3],
        "each machine is deleted with its own owner, and the new ones get the old owner"
    );
}
