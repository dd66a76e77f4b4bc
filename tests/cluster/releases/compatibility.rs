//! What a release offered works in every later one.
//!
//! Each directory in `tests/fixtures/releases` has the interface of one release: its OpenAPI document, and in `interface.txt` its
//! commands, arguments, variables, settings, metrics and JSON output. `exceptions.txt` has the differences that are meant, each
//! below its reason. To add the release that is checked out, run [`todays_interface_keeps_that_of_every_release`] with
//! `RECORD_RELEASE=COMMIT`.

mod client;
mod habits;
mod offers;
mod openapi;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde_json::Value;

use crate::first_path::nodes;
use rscaler_test_support::hosts::{Host, counter};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/releases");

const TRIGGER: &str = r#"---
{kind: action, name: nothing, type: pause}
---
{kind: trigger, name: busy, cluster: web, when: [{counter: load, op: ">", threshold: 4}], steps: [{action: nothing}]}
"#;

struct Interface {
    openapi: Value,
    offers: BTreeSet<String>,
}

impl Interface {
    /// Asks a peer that has done some work, because metrics and lists show their fields only then.
    async fn of_today() -> Interface {
        let hosts = [Host::start()];
        let plane = Plane::start(1).await;
        plane.apply(&(nodes(&hosts) + &counter("load", "echo 1") + TRIGGER));
        until("a reading", STARTING, || async {
            let checks = plane.get("checks").await.unwrap();
            if checks["items"][0]["ok"] == true { Ok(()) } else { Err(checks) }
        })
        .await;
        plane.cli_ok(&["run", "--node", "web00", "--", "true"]);
        let mut offers = offers::of_program(&rscaler::for_tests::cli::command());
        offers.extend(offers::of_json_output(&plane));
        offers.extend(offers::of_metrics(&plane).await);
        let response = reqwest::get(format!("http://{}/api/openapi.json", plane.peers[0].api)).await.unwrap();
        Interface { openapi: response.json().await.unwrap(), offers }
    }

    fn read(release: &Path) -> Interface {
        let open = |name: &str| {
            fs::read(release.join(name)).unwrap_or_else(|error| panic!("{name} of {release:?}: {error}"))
        };
        let openapi = open("openapi.json.gz");
        Interface {
            openapi: serde_json::from_reader(std::io::BufReader::new(GzDecoder::new(&openapi[..]))).unwrap(),
            offers: lines(&String::from_utf8(open("interface.txt")).unwrap()),
        }
    }

    fn record(&self, release: &Path) {
        fs::create_dir_all(release).unwrap();
        let file = File::create_new(release.join("openapi.json.gz")).expect("a release is recorded once");
        let mut packed = GzEncoder::new(file, Compression::best());
        packed.write_all(self.openapi.to_string().as_bytes()).unwrap();
        packed.finish().unwrap();
        let lines: Vec<&str> = self.offers.iter().map(String::as_str).collect();
        fs::write(release.join("interface.txt"), lines.join("\n") + "\n").unwrap();
    }
}

/// The lines of a text without its comments.
fn lines(text: &str) -> BTreeSet<String> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(String::from).collect()
}

fn releases() -> Vec<PathBuf> {
    let entries = fs::read_dir(RELEASES).unwrap().map(|entry| entry.unwrap().path());
    let releases: Vec<PathBuf> = entries.filter(|path| path.is_dir()).collect();
    assert!(releases.len() >= 2, "{releases:?}");
    releases
}

#[test]
fn the_version_is_above_that_of_every_release_and_the_manual_lists_them() {
    let numbers =
        |version: &str| version.split('.').map(|number| number.parse().unwrap()).collect::<Vec<u32>>();
    let manual = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/operate/upgrade.md")).unwrap();
    let today = env!("CARGO_PKG_VERSION");
    assert!(manual.contains(&format!("| {today} |")), "docs/operate/upgrade.md lacks {today}");
    for release in releases() {
        let openapi = Interface::read(&release).openapi;
        let version = openapi["info"]["version"].as_str().unwrap();
        // The first release wrote its commit after a plus sign.
        let version = version.split('+').next().unwrap();
        let commit = release.file_name().unwrap().display();
        assert!(numbers(today) > numbers(version), "raise the version in Cargo.toml: {commit} was {version}");
        assert!(
            manual.contains(&format!("| {version} | `{commit}` |")),
            "docs/operate/upgrade.md lacks {commit}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn todays_interface_keeps_that_of_every_release() {
    let today = Interface::of_today().await;
    if let Some(commit) = std::env::var_os("RECORD_RELEASE") {
        today.record(&Path::new(RELEASES).join(commit));
    }
    let mut wrong = Vec::new();
    for release in releases() {
        let then = Interface::read(&release);
        let mut breaks = openapi::breaks(&then.openapi, &today.openapi);
        breaks.extend(offers::breaks(&then.offers, &today.offers));
        let meant = lines(&fs::read_to_string(release.join("exceptions.txt")).unwrap_or_default());
        let name = release.file_name().unwrap().display();
        wrong.extend(breaks.difference(&meant).map(|line| format!("{name}: {line}")));
        wrong.extend(meant.difference(&breaks).map(|line| format!("{name}: a needless exception: {line}")));
    }
    assert!(
        wrong.is_empty(),
        "add, but never remove or rename what a release offered:\n{}",
        wrong.join("\n")
    );
}
