//! The YAML examples. They are documents for `rscaler apply`, unless their first line is a comment that names another file.

use std::collections::BTreeMap;
use std::process::{Command, Output, Stdio};

use russh::keys::PrivateKey;
use russh::keys::ssh_key::LineEnding;
use russh::keys::ssh_key::private::Ed25519Keypair;
use serde::Deserialize;
use serde_json::{Value, json};

use super::assert_none;
use super::page::Page;
use rscaler_test_support::plane::{Plane, binary};

/// The page on whose objects all others build.
const FLEET: &str = "docs/guides/interfaces.md";
/// The first line of an example of a peer's settings.
const SETTINGS: &str = "# /etc/rscaler/rscaler.yaml\n";
/// The first lines of examples for other programs.
const FOREIGN: [&str; 1] = ["# prometheus.yml\n"];

/// The secrets and files that the text tells the reader to store by hand.
const SECRETS: [&str; 5] = ["db-password", "jmx", "ops-certificate", "slack-url", "smtp"];
const FILES: [&str; 3] = ["jmx-ca.pem", "roles.tar.gz", "tomcat.tar.gz"];

/// What the reader of the chapter on load balancers adds with commands.
const BALANCER_HOST: &str = "{kind: cluster, name: edge}\n---\n{kind: node, name: lb, cluster: edge, hostname: 10.0.0.5, ssh_profile: ops}\n";
const BALANCER_ACTION: &str = include_str!("../../../docs/examples/balancers/haproxy.yaml");

/// Documents by their kind and name.
type Objects = BTreeMap<String, Value>;

fn objects(yaml: &str) -> Result<Objects, serde_norway::Error> {
    let documents = serde_norway::Deserializer::from_str(yaml).map(Value::deserialize);
    documents
        .map(|read| read.map(|document| (format!("{}/{}", document["kind"], document["name"]), document)))
        .collect()
}

fn store_by_hand(plane: &Plane) {
    let key =
        PrivateKey::from(Ed25519Keypair::from_seed(&rand::random())).to_openssh(LineEnding::LF).unwrap();
    let mut documents = vec![json!({"kind": "secret", "name": "ops-key", "value": *key})];
    documents.extend(SECRETS.map(|name| json!({"kind": "secret", "name": name, "value": "a secret"})));
    documents.extend(FILES.map(|name| json!({"kind": "file", "name": name, "content": "a file"})));
    plane.apply(&json!(documents).to_string());
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).trim_end().to_string()
}

/// Applies an example together with the `earlier` objects that it does not replace, and adds its own to them.
///
/// It is a dry run, in which the peer makes all checks of a real one. After a real one, the peer would connect to the hosts, to
/// EC2 and to the receivers that the examples name.
fn apply(plane: &Plane, earlier: &mut Objects, example: &str) -> Result<(), String> {
    let own = objects(example).map_err(|error| error.to_string())?;
    earlier.retain(|name, _| !own.contains_key(name));
    let others: String = earlier.values().map(|document| format!("---\n{document}\n")).collect();
    let file = plane.path("example.yaml");
    std::fs::write(&file, format!("{example}{others}")).unwrap();
    earlier.extend(own);
    let output = plane.cli(&["apply", "--dry-run", "-f", file.to_str().unwrap()]);
    if output.status.success() { Ok(()) } else { Err(stderr(&output)) }
}

/// Lets `rscaler server` read an example. One wrong flag keeps it from starting, and must be all that it complains of.
fn read_settings(example: &str) -> Result<(), String> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("rscaler.yaml");
    std::fs::write(&file, example).unwrap();
    let mut server = Command::new(binary());
    server
        .args(["server", "--renew-every", "never", "--config"])
        .arg(file)
        .arg("--data-dir")
        .arg(dir.path().join("data"));
    let printed = stderr(&server.env_clear().stdin(Stdio::null()).output().unwrap());
    if printed.lines().count() == 1 && printed.contains("`never`") { Ok(()) } else { Err(printed) }
}

/// Checks the examples of a page from top to bottom, and returns why they were refused.
fn refused(plane: &Plane, earlier: &mut Objects, page: &Page) -> Vec<String> {
    let mistakes = page.blocks_in("yaml").filter_map(|block| {
        let checked = match &block.text {
            text if text.starts_with(SETTINGS) => read_settings(text),
            text if FOREIGN.iter().any(|line| text.starts_with(line)) => {
                serde_norway::from_str::<Value>(text).map(drop).map_err(|error| error.to_string())
            }
            text => apply(plane, earlier, text),
        };
        Some(format!("{}: {}", block.place, checked.err()?))
    });
    mistakes.collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn a_peer_takes_every_yaml_example_and_no_wrong_one() {
    let plane = Plane::start(1).await;
    store_by_hand(&plane);
    let mut fleet = Objects::new();
    assert_none(refused(&plane, &mut fleet, &Page::read(FLEET)));
    apply(&plane, &mut fleet, BALANCER_HOST).unwrap();
    apply(&plane, &mut fleet, BALANCER_ACTION).unwrap();
    assert_none(Page::written().iter().flat_map(|page| refused(&plane, &mut fleet.clone(), page)));

    for (wrong, named) in [
        ("{kind: cluster, name: db, colour: red}", "colour"),
        ("{kind: node, name: web02, cluster: nowhere, hostname: web02}", "nowhere"),
        ("steps: []", "kind"),
        ("# /etc/rscaler/rscaler.yaml\ngrace: soon", "soon"),
        ("# prometheus.yml\nremote_write: [", "line"),
    ] {
        let printed =
            refused(&plane, &mut fleet.clone(), &Page::parse("new.md", &format!("```yaml\n{wrong}\n```")));
        assert!(printed.concat().contains(named), "{wrong}: {printed:?}");
    }
}
