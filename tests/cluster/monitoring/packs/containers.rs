//! The pack `containers`, with Debian's Podman and Docker, and an image that is made of busybox.

use rscaler_test_support::hosts::{node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::receiver::Receiver;
use rscaler_test_support::wait::{eventually, until};
use serde_json::json;

use super::ssh_machine::SshMachine;
use super::{WAIT_TIMEOUT, is_root};

fn check_story_with(engine: &str) {
    let story = concat!(include_str!("engine.sh"), include_str!("containers.sh"));
    super::check_story("containers", &format!("engine={engine}\n{story}"));
}

#[test]
#[ignore = "needs containers, services, root"]
fn podman_causes_each_alert() {
    check_story_with("podman");
}

#[test]
#[ignore = "needs containers, services, root"]
fn docker_causes_each_alert() {
    check_story_with("docker");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs containers, services, root"]
async fn a_crashed_container_explains_the_application_at_its_published_port() {
    if !is_root() {
        return;
    }
    let (mut machine, host) = SshMachine::start();
    machine
        .run(r#"engine=docker; . "$PACKS/../../../tests/cluster/monitoring/packs/engine.sh"; start_engine"#);
    machine.run("mkdir -p www/actuator && echo 'process_uptime_seconds 1' >www/actuator/prometheus");
    machine.run("docker network create shop");
    machine.run(
        "docker run -d --name shop --network shop -p 8080:80 -v /srv/www:/www \"${composed[@]}\" \
         --cgroup-parent /$parent/of/test box busybox httpd -f -h /www",
    );
    let pager = Receiver::failing().await;
    pager.recover();
    let plane = Plane::start(1).await;
    let login = secret("box", &host.private_key())
        + &profile("box", &host.user(), "key: {secret: box}\nhost_key: accept-new");
    let action = json!({"kind": "action", "name": "pager", "type": "webhook", "url": pager.url});
    plane.post("apply", json!([{"kind": "cluster", "name": "web"}, action])).await.unwrap();
    plane.apply(&(login + &node("box", &host, "box")));
    plane.cli_ok(&["settings", "set", "notify=pager"]);
    plane.cli_ok(&["packs", "add", "containers"]);
    plane.cli_ok(&["services", "add", "spring-boot", "127.0.0.1:8080", "--from", "box"]);
    for counter in ["counter/containers", "counter/spring-boot"] {
        plane.cli_ok(&["patch", counter, "interval=2s"]);
    }
    let speed_up =
        |trigger: &str| plane.cli_ok(&["patch", trigger, "interval=1s", "for=0s", "group_wait=1s"]);
    speed_up("trigger/containers-stopped");
    Api::of_peer(&plane, 0).until_found(r#"service_info{job="spring-boot", container="shop"}"#).await;

    machine.run("signal KILL shop");
    eventually("the page about the container", WAIT_TIMEOUT, || !pager.accepted("trigger").is_empty()).await;
    speed_up("trigger/spring-boot-down");
    until("the container to explain the application's alert", WAIT_TIMEOUT, || async {
        let incident = plane.get("incidents/2").await.unwrap_or_default();
        if incident["caused_by"] == 1 { Ok(()) } else { Err(incident) }
    })
    .await;
    assert_eq!(pager.accepted("trigger"), [json!("containers-stopped")]);
}
