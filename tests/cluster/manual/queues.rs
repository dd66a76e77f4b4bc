//! Runs the recipes for SQS and an ALB in docs/guides/scaling.md with the AWS CLI against moto.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::Duration;

use rscaler_test_support::ec2::Moto;
use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

use super::page::Page;
use crate::tools::fabric_alone::text;

const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
const QUEUE: &str = "--queue-url https://sqs.eu-west-1.amazonaws.com/123456789012/orders";
const DIMENSIONS: &str =
    "--dimensions LoadBalancer=app/shop/0123456789abcdef,TargetGroup=targetgroup/web/0123456789abcdef";

/// A peer, the host of the cluster `tools`, and a machine for the pool. The program `aws` reaches only moto.
struct World {
    plane: Plane,
    folder: tempfile::TempDir,
    spare: Host,
    _tools: Host,
    _moto: Moto,
}

impl World {
    async fn start() -> World {
        let moto = Moto::start();
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("aws");
        let environment = "AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test";
        let line = format!("env -i {environment} /usr/bin/aws --endpoint-url {}", moto.url());
        fs::write(&program, format!("#!/bin/sh\nexec {line} \"$@\"\n")).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let tools = Host::start();
        let plane = Plane::start(1).await;
        let login =
            secret("key", &tools.private_key()) + &profile("ops", &tools.user(), "key: {secret: key}");
        let host = node("tools01", &tools, "ops").replace("cluster: web", "cluster: tools");
        plane.apply(&(recipe("tools") + "---\n{kind: cluster, name: web}\n" + &login + &host));
        World { plane, folder, spare: Host::start(), _tools: tools, _moto: moto }
    }

    /// With the pool's real address, and shorter times. `aws` gets its path, because a login may change `PATH`.
    fn apply(&self, recipe: &str) {
        let recipe = recipe.replace("aws ", &format!("{}/aws ", self.folder.path().display()));
        let pool = format!("'{}:{}'", self.spare.address(), self.spare.port());
        let recipe = recipe.replace("10.0.0.21, 10.0.0.22", &pool).replace("interval: 15s", "interval: 1s");
        let recipe = recipe.replace("interval: 30s", "interval: 3s").replace("interval: 1m", "interval: 1h");
        self.plane.apply(&recipe.replace("rules:", "warm_up: 0s\ncooldown_in: 1s\nrules:"));
    }

    fn aws(&self, arguments: &str) {
        let mut command = Command::new(self.folder.path().join("aws"));
        let ran = command.args(["--region", "eu-west-1"]).args(arguments.split(' ')).output().unwrap();
        assert!(ran.status.success(), "{arguments}: {}", text(&ran));
    }

    /// Waits until `scale explain` has these words.
    async fn until_explained(&self, cluster: &str, words: &str) {
        until(words, WAIT_TIMEOUT, || async {
            let printed = self.plane.cli_ok(&["scale", "explain", cluster]);
            if printed.contains(words) { Ok(()) } else { Err(printed) }
        })
        .await;
    }
}

/// The example that defines the object with this name.
fn recipe(name: &str) -> String {
    let page = Page::read("docs/guides/scaling.md");
    let field = format!("name: {name}");
    let block = page.blocks_in("yaml").find(|block| block.text.contains(&field));
    block.unwrap().text.clone()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd, moto, aws-cli"]
async fn workers_follow_their_queue_from_none_to_none_and_stay_while_it_is_unknown() {
    let world = World::start().await;
    world.aws("sqs create-queue --queue-name orders");
    // The only message is with a worker.
    world.aws(&format!("sqs send-message {QUEUE} --message-body one"));
    world.aws(&format!("sqs receive-message {QUEUE} --visibility-timeout 3600"));
    world.apply(&recipe("sqs-orders"));
    world.until_explained("workers", "1 host in service, 1 wanted").await;

    world.aws(&format!("sqs delete-queue {QUEUE}"));
    world.until_explained("workers", "no data").await;
    world.until_explained("workers", "1 host in service, 1 wanted").await;

    world.aws("sqs create-queue --queue-name orders");
    world.until_explained("workers", "0 hosts in service, 0 wanted").await;
}

fn minutes_ago(minutes: u32) -> String {
    let date = Command::new("date").args(["-u", "+%FT%TZ", "-d"]).arg(format!("-{minutes} min")).output();
    text(&date.unwrap()).trim().to_string()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd, moto, aws-cli"]
async fn an_idle_balancer_reads_zero_a_wrong_one_fails_and_a_busy_one_adds_hosts() {
    let world = World::start().await;
    let put = |metric: &str, value: u32, minutes: u32| {
        let datum = format!("--metric-name {metric} --value {value} --timestamp {}", minutes_ago(minutes));
        world.aws(&format!("cloudwatch put-metric-data --namespace AWS/ApplicationELB {DIMENSIONS} {datum}"));
    };
    let tried = || text(&world.plane.cli(&["counters", "try", "alb-shop"]));
    let pool = "---\n{kind: machine-profile, name: spare, pool: [10.0.0.21, 10.0.0.22]}\n";
    world.apply(&(recipe("alb-shop") + pool));
    let printed = tried();
    assert!(printed.contains("CloudWatch has no data"), "{printed}");
    put("HealthyHostCount", 1, 2);
    let printed = tried();
    assert!(printed.contains("stdout: 0\n"), "{printed}");

    // The newest minute is incomplete.
    put("RequestCount", 1500, 2);
    put("RequestCount", 40, 1);
    world.plane.cli_ok(&["patch", "counter/alb-shop", "interval=3s"]);
    world.until_explained("web", " 2 wanted").await;
}
