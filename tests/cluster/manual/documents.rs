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

/// The objects that the tutorial makes with `hosts add`. All examples may use them.
const TUTORIAL_OBJECTS: &str = "
{kind: cluster, name: web}
---
{kind: ssh-profile, name: ops, user: ops, key: {secret: ops-key}}
---
{kind: node, name: web01, cluster: web, hostname: 10.0.0.11, ssh_profile: ops}
---
{kind: counter, name: linux, type: linux, clusters: [web]}
";
/// The first line of an example of a peer's settings.
const SETTINGS: &str = "# /etc/rscaler/rscaler.yaml\n";
/// The first lines of examples for other programs.
const FOREIGN: [&str; 1] = ["# prometheus.yml\n"];

/// The secrets and files that the text tells the reader to store by hand.
const KEYS: [&str; 3] = ["dba-key", "deploy-key", "ops-key"];
const SECRETS: [&str; 5] = ["db-password", "jmx", "ops-certificate", "slack-url", "smtp"];
const FILES: [&str; 3] = ["jmx-ca.pem", "roles.tar.gz", "tomcat.tar.gz"];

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
    let mut documents = KEYS.map(|name| json!({"kind": "secret", "name": name, "value": *key})).to_vec();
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

/// A document replaces the whole object, so a reader who pasted it would lose what commands have put there.
#[test]
fn no_example_replaces_an_object_that_the_tutorial_has_made() {
    let existing = objects(TUTORIAL_OBJECTS).unwrap();
    let mut mistakes = Vec::new();
    for page in Page::for_users() {
        for block in page.blocks_in("yaml") {
            let replaced =
                objects(&block.text).unwrap().into_keys().filter(|name| existing.contains_key(name));
            mistakes
                .extend(replaced.map(|name| format!("{}: {name} exists: show `rscaler patch`", block.place)));
        }
    }
    assert_none(mistakes);
}

#[tokio::test]
#[ignore = "slow"]
async fn a_peer_takes_every_yaml_example_and_no_wrong_one() {
    let plane = Plane::start(1).await;
    store_by_hand(&plane);
    let mut fleet = Objects::new();
    apply(&plane, &mut fleet, TUTORIAL_OBJECTS).unwrap();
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
