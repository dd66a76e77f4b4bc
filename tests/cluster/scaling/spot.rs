//! A spot instance that EC2 takes back.

use std::time::Duration;

use serde_json::json;

use rscaler_test_support::ec2::{Cloud, Faults, values};
use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(180);
/// The address of the first instance in the subnet. Later ones don't become ready.
const FIRST: &str = "127.0.8.4";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_spot_instance_is_drained_and_replaced_when_its_notice_comes() {
    let cloud = Cloud::start().await;
    let subnet = cloud.loopback_subnet().await;
    let group = cloud.group_of_addresses().await;
    let host = Host::start_as(Setup { address: Some(FIRST.to_string()), ..Setup::default() });
    let plane = Plane::start(1).await;
    let port = format!("port: {}\nkey: {{secret: key}}", host.port());
    plane.apply(&(secret("key", &host.private_key()) + &profile("ops", &host.user(), &port)));
    for document in [
        json!({"kind": "ec2-profile", "name": "web", "region": "eu-west-1", "image_id": "ami-12c6146b", "spot": true,
               "instance_type": ["t3.small"], "subnets": [subnet], "target_groups": [group], "endpoint_url": cloud.url,
               "credentials": r#"{"access_key_id": "test", "secret_access_key": "test"}"#}),
        json!({"kind": "cluster", "name": "web"}),
        json!({"kind": "action", "name": "deploy", "type": "deploy-node", "ec2_profile": "web", "ssh_profile": "ops"}),
        json!({"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 2, "deploy": "deploy", "rules": []}),
    ] {
        plane.apply(&document.to_string());
    }
    let scaling = async || plane.get("clusters/web/scaling").await.unwrap_or_else(|(_, error)| error);
    let targets = async || {
        let health =
            [("Action", "DescribeTargetHealth"), ("Version", "2015-12-01"), ("TargetGroupArn", &group)];
        values(&cloud.call("elasticloadbalancing", &health).await, "Id")
    };
    let instance = until("a machine to be in service", TIMEOUT, || async {
        let now = scaling().await;
        let instance = now["machines"][0]["instance"].as_str().map(String::from);
        let is_in_service = now["actual"] == 1 && now["coming"] == 0;
        if is_in_service { instance.ok_or(now) } else { Err(now) }
    })
    .await;
    assert_eq!(targets().await, [FIRST]);

    let interrupted = [instance.clone(), "i-0123456789abcdef0".to_string()].into();
    cloud.set(Faults { interrupted, draining: u32::MAX, ..Faults::default() });
    until("it to drain while another one is launched", TIMEOUT, || async {
        let now = scaling().await;
        let is_draining = now.to_string().contains("target group addresses waits until connections end");
        if is_draining && cloud.launched() == 2 { Ok(()) } else { Err(now) }
    })
    .await;
    assert_eq!((targets().await, cloud.requests("TerminateInstances")), (Vec::new(), 0));

    cloud.set(Faults::default());
    until("it to be deleted", TIMEOUT, || async {
        let running = cloud.instances("rscaler:cluster", "web").await;
        if running.contains(&instance) { Err(running) } else { Ok(()) }
    })
    .await;
}
