//! The example of docs/start/tomcat-example.md, with real Puppet, Fabric, Tomcat and HAProxy. Its script makes all checks.

use std::process::Command;

use rscaler_test_support::plane::binary;

#[test]
#[ignore = "slow, needs java, moto, haproxy, venv, puppet, clients, sudo"]
fn tomcat_scales_behind_haproxy_and_loses_no_request() {
    if !rustix::process::geteuid().is_root() {
        return println!("skipped: it takes root");
    }
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/tomcat/run");
    let status = Command::new(script).env("RSCALER", binary()).status().unwrap();
    assert!(status.success(), "the example has ended with {status}; its output says why");
}
