//! The first day with AWS: a policy before any permission, and a check on peers that get their credentials in different ways.

use serde_json::Value;

use rscaler_test_support::ec2::Cloud;
use rscaler_test_support::plane::Plane;

#[tokio::test(flavor = "multi_thread")]
async fn a_profile_that_only_follows_a_group_gets_no_right_to_launch() {
    let plane = Plane::start_with(1, &[("AWS_EC2_METADATA_DISABLED", "true")]).await;
    plane.apply(
        "{kind: ec2-profile, name: shop, region: eu-west-1, launch_template: web, endpoint_url: 'http://127.0.0.1:1'}\n---\n\
         {kind: cluster, name: shop, follow: {ec2_profile: shop, tag: 'aws:autoscaling:groupName=web'}}",
    );
    let policy = plane.cli_ok(&["ec2", "policy", "shop"]);
    assert!(policy.contains("ec2:DescribeInstances"), "{policy}");
    assert!(!policy.contains("ec2:RunInstances") && !policy.contains("ec2:TerminateInstances"), "{policy}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_check_names_the_peer_that_has_no_credentials() {
    let cloud = Cloud::start().await;
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("config");
    let keys = dir.path().join("keys.json");
    std::fs::write(&keys, r#"{"Version": 1, "AccessKeyId": "from-process", "SecretAccessKey": "test"}"#)
        .unwrap();
    std::fs::write(&config, format!("[default]\ncredential_process = cat {}\n", keys.display())).unwrap();
    // Nothing listens at the profile's endpoint, so only the proxy can answer.
    let environment = [
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("AWS_SHARED_CREDENTIALS_FILE", "/dev/null"),
        ("HTTP_PROXY", cloud.url.as_str()),
        ("NO_PROXY", "example.org"),
        ("AWS_CONFIG_FILE", config.to_str().unwrap()),
    ];
    let mut plane = Plane::start_with(1, &environment).await;
    plane.apply(
        "{kind: ec2-profile, name: web, region: eu-west-1, image_id: ami-12c6146b, instance_type: t3.small, \
         endpoint_url: 'http://127.0.0.1:1', spot: true, on_demand_base: 2}",
    );
    assert_eq!(plane.get("ec2-profiles/web").await.unwrap()["on_demand_base"], 2);

    let policy = plane.cli_ok(&["ec2", "policy", "web"]);
    assert_eq!(serde_json::from_str::<Value>(&policy).unwrap()["Version"], "2012-10-17");
    assert_eq!(cloud.calls().len(), 0);

    let checked = plane.cli_ok(&["ec2", "check", "web"]);
    assert!(
        checked.contains("t3.small (spot): allowed") && checked.contains("t3.small: allowed"),
        "{checked}"
    );
    let calls = cloud.calls();
    assert!(calls.iter().all(|call| call.key == "from-process"), "{calls:?}");
    let launch = &calls.iter().find(|call| call.action == "ec2:RunInstances").unwrap().parameters;
    let (name, _) = launch.iter().find(|(_, value)| *value == "rscaler:control-plane").unwrap();
    assert!(policy.contains(&launch[&name.replace(".Key", ".Value")]), "{policy}");

    plane.environment.last_mut().unwrap().1 = "/dev/null".to_string();
    let place = plane.join().await;
    let checked = rscaler_test_support::wait::until(
        "the new peer to be asked",
        std::time::Duration::from_secs(60),
        || async {
            let checked = plane.send(reqwest::Method::POST, "ec2-profiles/web/check", None).await.unwrap();
            if checked["ok"] == false { Ok(checked) } else { Err(checked) }
        },
    )
    .await;
    let wrong: Vec<_> =
        checked["findings"].as_array().unwrap().iter().filter(|found| found["ok"] == false).collect();
    assert_eq!(wrong.len(), 1, "{checked:#}");
    assert_eq!(wrong[0]["what"], format!("peer {}", plane.peers[place].name));
    assert!(wrong[0]["detail"].as_str().unwrap().contains("finds no credentials"), "{checked:#}");
}
