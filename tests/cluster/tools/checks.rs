//! A release checks each host that it changes, with real SSH servers and probes.

use std::path::PathBuf;

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::first_path::nodes;
use crate::tools::fabric_alone::text;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

/// Answers with the status 500 if the file `version` contains the last word of the path, and otherwise with 200.
async fn serve(listener: TcpListener, version: PathBuf) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = [0; 4096];
        let length = stream.read(&mut request).await.unwrap_or(0);
        let request = String::from_utf8_lossy(&request[..length]);
        let page = request.split([' ', '/']).nth(2).unwrap_or("none");
        let status = if std::fs::read_to_string(&version).is_ok_and(|version| version.contains(page)) {
            500
        } else {
            200
        };
        let _ = stream
            .write_all(
                format!("HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: 0\r\n\r\n").as_bytes(),
            )
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd"]
async fn a_version_that_breaks_a_check_reaches_one_host_and_is_rolled_back() {
    let hosts = ["127.0.0.1", "127.0.0.2"].map(|address| Host::start_at(address.to_string()));
    let mut port = 0;
    for host in &hosts {
        let listener = TcpListener::bind((host.address(), port)).await.unwrap();
        port = listener.local_addr().unwrap().port();
        tokio::spawn(serve(listener, host.dir().join("version")));
    }
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let put_job = |fields: &str| {
        let step = r#"{script: 'printf %s "$version" >$RSCALER_DIR/version; printf "%s " "$version" >>$RSCALER_DIR/all; sh $RSCALER_DIR/hook || true'}"#;
        plane.apply(&format!("{{kind: job, name: ship, cluster: web, release: true, parameters: [{{name: version}}], steps: [{step}], {fields}}}"))
    };
    let release = |version: &str, succeeds: bool, words: &str| {
        let output = tokio::task::block_in_place(|| {
            plane.cli(&["jobs", "run", "ship", "--with", &format!("version={version}")])
        });
        assert!(
            output.status.success() == succeeds && text(&output).contains(words),
            "{version}: {}",
            text(&output)
        );
    };
    put_job("");
    release("1", true, "not checked");

    // The interval is so long that only the release itself can have the probe read.
    let url = |page: &str| format!("http://{{host}}:{port}/{page}");
    let probe = json!({"kind": "counter", "name": "shop", "type": "scrape", "probe": true, "url": url("cart"), "interval": "1h", "clusters": ["web"]});
    plane.apply(&json!([probe, {"kind": "cluster", "name": "web", "health": url("start")}]).to_string());
    release("2", true, "passed the health check, `shop`");

    put_job("check_timeout: 5s");
    release("no-start", false, "the health check: ");
    release("no-cart", false, "`shop`: ");
    assert_eq!(hosts.each_ref().map(|host| host.read("all").unwrap()), ["1 2 no-start 2 no-cart 2 ", "1 2 "]);

    // A version that dies on the first host while the second one is being changed.
    hosts[1].write("hook", &format!("printf no-start >{}/version; rm $0", hosts[0].dir().display()));
    release("late", false, "`web00` has got this version in an earlier batch");
    assert_eq!(hosts.each_ref().map(|host| host.read("version").unwrap()), ["2", "2"]);

    put_job("skip_checks: [shop]");
    release("no-cart", true, "passed the health check");
    // What has not worked before is not demanded.
    put_job("");
    release("still-no-cart", true, "passed the health check");
}
