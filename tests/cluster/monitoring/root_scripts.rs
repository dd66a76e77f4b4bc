//! Only the saved script of a counter can ask for root.

use serde_json::json;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{OWN_PASSWORD, Setup};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sudo"]
async fn the_trial_of_an_unsaved_script_never_runs_as_root() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL) ALL") else { return };
    let plane = Plane::start(1).await;
    let documents = [
        "---\n{kind: cluster, name: web}\n".to_string(),
        secret("key", &host.private_key()),
        profile("ops", &user.name, &format!("key: {{secret: key}}\nsudo_password: {}", json!(OWN_PASSWORD))),
        node("web01", &host, "ops"),
    ];
    plane.apply(&documents.concat());
    let script = "echo '# NEEDS ROOT'; echo \"user_id $(id -u)\"";
    let saved =
        json!({"name": "who", "type": "ssh", "parse": "metrics", "clusters": ["web"], "script": script});
    plane.post("counters", saved.clone()).await.unwrap();
    let mut edited = saved.clone();
    edited["script"] = json!(format!("{script}; true"));
    let mut renamed = saved.clone();
    renamed["name"] = json!("other");

    for (counter, runs_as_root) in [(saved, true), (edited, false), (renamed, false)] {
        let trial = plane.post("counters/try", json!({"counter": counter})).await.unwrap();
        let output = trial["output"]["stdout"].as_str().unwrap_or_default();
        assert!(output.contains("user_id "), "{trial}");
        assert_eq!(output.contains("user_id 0"), runs_as_root, "{counter}: {trial}");
    }
}
