//! RMI over a node's SSH connection.

use std::io::Read;
use std::process::Command;

use super::*;
use rscaler_test_support::hosts::{Host, node, secret};
use rscaler_test_support::jvms::{JmxAccess, Jvm};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn rmi_goes_over_ssh_whatever_the_jvm_calls_itself() {
    // Both JVMs report the same wrong host name, as on machines whose name resolves to a loopback address.
    let jmx_access = JmxAccess { hostname: Some("192.0.2.1".to_string()), ..JmxAccess::default() };
    let one = Jvm::start_as(&jmx_access);
    let two = Jvm::start_as(&jmx_access);
    let host = Host::start();
    let plane = Plane::start(1).await;
    let mut yaml = format!(
        "kind: ssh-profile\nname: ops\nuser: {}\nkey: {{secret: key}}\nhost_key: accept-new\n---\n{{kind: cluster, name: web}}\n",
        host.user()
    ) + &secret("key", &host.private_key());
    yaml += &(node("web01", &host, "ops") + "jvms: [one, two]\n");
    yaml += &profile("one", one.port, "transport: rmi-over-ssh\n");
    yaml += &profile("two", two.port, "transport: rmi-over-ssh\n");
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&yaml);
    until("both JVMs", TIMEOUT, || async {
        let mut jvms: Vec<String> = series(&plane, "heap").await.into_iter().map(|series| series.0).collect();
        jvms.sort();
        if jvms == ["one", "two"] { Ok(()) } else { Err((jvms, check(&plane, "web01", "heap").await)) }
    })
    .await;
    // Other users can't use the port, because nothing is opened without a token.
    let peer = plane.peers[0].pid().unwrap();
    let ports = Command::new("ss").args(["-Hltnp"]).output().unwrap();
    let ports = String::from_utf8_lossy(&ports.stdout).into_owned();
    let known = [plane.peers[0].api.as_str(), plane.peers[0].peer_addr.as_str()];
    let tunnel = ports
        .lines()
        .filter(|line| line.contains(&format!("pid={peer},")))
        .filter_map(|line| line.split_whitespace().nth(3))
        .find(|address| !known.contains(address))
        .expect("a port for tunnels");
    let mut other_client = std::net::TcpStream::connect(tunnel).unwrap();
    std::io::Write::write_all(&mut other_client, &[0; 18]).unwrap();
    other_client.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
    assert_eq!(other_client.read(&mut [0; 8]).unwrap(), 0, "it is closed without a word");
    // A profile that uses SSH needs a node with an SSH profile.
    let bare = plane.path("bare.yaml");
    std::fs::write(&bare, "{kind: node, name: bare, cluster: web, hostname: 127.0.0.1, jvms: [one]}\n")
        .unwrap();
    let printed = plane.cli(&["apply", "-f", bare.to_str().unwrap()]);
    assert!(String::from_utf8_lossy(&printed.stderr).contains("no ssh_profile"), "{printed:?}");
}
