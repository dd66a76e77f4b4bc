//! A log whose path is wrong does not pass for a quiet one.

use std::time::Duration;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_file_that_no_host_has_is_listed_until_it_exists() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    let file = plane.path("app.log");
    let logs = format!("[{{name: app, file: {}, match: ERROR}}]", file.display());
    let mut yaml = "{kind: cluster, name: web}\n".to_string() + &secret("key", &host.private_key());
    yaml += &profile("ops", &host.user(), "key: {secret: key}");
    yaml += &node("web01", &host, "ops");
    yaml += &format!(
        "---\n{{kind: counter, name: linux, type: linux, interval: 2s, clusters: [web], logs: {logs}}}"
    );
    plane.apply(&yaml);
    for is_missing in [true, false] {
        until("the list of problems", Duration::from_secs(60), || async {
            let troubles = plane.get("troubles").await.unwrap().to_string();
            if troubles.contains("no host has the file") == is_missing { Ok(()) } else { Err(troubles) }
        })
        .await;
        std::fs::write(&file, "").unwrap();
    }
}
