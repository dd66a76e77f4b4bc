//! JVMs are tested before they are saved, and together with their host.

use super::*;
use rscaler_test_support::hosts::{Host, node, secret};
use rscaler_test_support::jvms::{JmxAccess, Jvm, free_port};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn a_wrong_port_or_password_fails_the_test_and_nothing_is_stored() {
    let credentials = Some(("monitor".to_string(), "hunter22".to_string()));
    let jvm = Jvm::start_as(&JmxAccess { credentials, ..JmxAccess::default() });
    let host = Host::start();
    let plane = Plane::start(1).await;
    let ssh = format!(
        "{{kind: ssh-profile, name: ops, user: {}, key: {{secret: key}}, host_key: accept-new}}\n",
        host.user()
    );
    plane.apply(
        &(ssh + &web("bare", "") + &secret("key", &host.private_key()) + &node("web01", &host, "ops")),
    );

    let tried = async |port: u16, password: &str| {
        let profile = json!({"name": "app", "port": port, "transport": "rmi-over-ssh", "user": "monitor", "password": password});
        plane.post("nodes/web01/test-jvm", profile).await.unwrap()
    };
    let right = tried(jvm.port, "hunter22").await;
    assert!(right["ok"] == true && right["detail"].as_str().unwrap().starts_with("Java "), "{right}");
    assert_eq!(tried(jvm.port, "wrong").await["code"], "authentication");
    let closed = free_port();
    let wrong = tried(closed, "hunter22").await;
    assert_eq!(wrong["code"], "unreachable");
    assert_eq!(wrong["detail"], format!("127.0.0.1:{closed}: nothing listens on this port"));
    assert_eq!(wrong["port_fault"], "closed");
    assert_eq!(plane.get("jvm-profiles").await.unwrap()["items"], json!([]));
    assert_eq!(plane.get("nodes/web01/host-keys").await.unwrap()["keys"], json!([]));

    let login = "user: monitor\npassword: hunter22\n";
    let mut yaml = profile("app", jvm.port, &format!("{login}transport: rmi-over-ssh\n"));
    yaml += &(profile("gone", closed, "") + &node("web01", &host, "ops") + "jvms: [app, gone]\n");
    yaml += &(profile("direct", jvm.port, login) + &web("bare", "direct"));
    plane.apply(&yaml);
    let output = plane.cli(&["test-connection", "web01"]);
    let table = String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(["shell ok", "jvm app ok", "jvm gone failed"].iter().all(|row| table.contains(row)), "{table}");
    assert_eq!(output.status.code(), Some(1));
    assert!(plane.cli_ok(&["test-connection", "bare"]).contains("jvm direct"), "a host needs no SSH profile");
}
