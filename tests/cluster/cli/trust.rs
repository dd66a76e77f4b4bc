//! Commands that grant or end trust: `host-keys scan` and `users delete`.

use serde_json::json;

use super::{stderr, stdout};
use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn one_command_shows_the_keys_of_all_new_hosts_and_records_them_only_with_consent() {
    let hosts = [("web01", Host::start()), ("web02", Host::start())];
    let plane = Plane::start(1).await;
    let mut documents = "kind: cluster\nname: web\n".to_string();
    for (name, host) in &hosts {
        documents += &secret(name, &host.private_key());
        documents += &profile(name, &host.user(), &format!("key: {{secret: {name}}}\nhost_key: strict"));
        documents += &node(name, host, name);
    }
    plane.apply(&documents);
    let works = |name: &str| plane.cli(&["run", "--host", name, "--", "true"]).status.success();

    let unconfirmed = plane.cli(&["host-keys", "scan"]);
    assert!(stderr(&unconfirmed).contains("--yes"), "{unconfirmed:?}");
    for (name, host) in &hosts {
        assert!(stdout(&unconfirmed).contains(&format!("{name}  {}", host.fingerprint())), "{unconfirmed:?}");
        assert!(!works(name));
    }
    plane.cli_ok(&["host-keys", "scan", "--yes"]);
    assert!(hosts.iter().all(|(name, _)| works(name)));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_tokens_of_a_deleted_user_are_named_and_deleted_only_on_request() {
    let mut plane = Plane::start(1).await;
    let admin = plane.token.clone();
    for user in ["ada", "bob"] {
        plane
            .post("users", json!({"name": user, "role": "admin", "password": "correct horse"}))
            .await
            .unwrap();
        let login = plane.post("login", json!({"user": user, "password": "correct horse"})).await.unwrap();
        plane.token = login["token"].as_str().unwrap().to_string();
        plane.cli_ok(&["tokens", "create", &format!("by-{user}"), "--role", "viewer"]);
        plane.token.clone_from(&admin);
    }
    let kept = plane.cli(&["users", "delete", "ada", "--yes"]);
    assert!(stderr(&kept).contains("rscaler tokens delete by-ada"), "{kept:?}");
    plane.cli_ok(&["users", "delete", "bob", "--yes", "--with-tokens"]);
    plane.get("tokens/by-ada").await.unwrap();
    assert_eq!(plane.get("tokens/by-bob").await.unwrap_err().0, 404);
}
