//! The changelog names everything that the previous release offered, and that is now gone or incompatible.
//!
//! The previous release's directory in `tests/fixtures/releases` has its interface: the OpenAPI document, and in `interface.txt` its
//! commands, arguments, variables, settings, metrics and JSON output. To record the release that is checked out, run
//! [`todays_interface_breaks_only_what_the_changelog_names`] with `RECORD_RELEASE=COMMIT`. Then change [`PREVIOUS_RELEASE`], and delete
//! the two files of the release before.

mod offers;
mod openapi;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde_json::Value;

use crate::first_path::nodes;
use rscaler_test_support::hosts::{Host, counter};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/releases");
const PREVIOUS_RELEASE: &str = "a3da8fc";
const VERSION: &str = env!("CARGO_PKG_VERSION");

const TRIGGER: &str = r#"---
{kind: action, name: nothing, type: pause}
---
{kind: trigger, name: busy, cluster: web, when: [{counter: load, op: ">", threshold: 4}], steps: [{action: nothing}]}
"#;

/// Maps the description of each incompatible change to the name under which the changelog must mention it.
type Breaks = BTreeMap<String, String>;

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

    fn of_previous_release() -> Interface {
        let release = Path::new(RELEASES).join(PREVIOUS_RELEASE);
        let open = |name: &str| {
            fs::read(release.join(name)).unwrap_or_else(|error| panic!("{name} of {release:?}: {error}"))
        };
        let openapi = open("openapi.json.gz");
        Interface {
            openapi: serde_json::from_reader(std::io::BufReader::new(GzDecoder::new(&openapi[..]))).unwrap(),
            offers: String::from_utf8(open("interface.txt")).unwrap().lines().map(String::from).collect(),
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

fn read_manual(page: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page)).unwrap()
}

/// The version and the text of each section of the changelog, newest first.
fn sections(changelog: &str) -> impl Iterator<Item = (&str, &str)> {
    changelog.split("\n## ").skip(1).map(|section| section.split_once('\n').unwrap_or((section, "")))
}

/// Returns one line for each name that the changelog's section of `version` lacks, with the changes that call for it.
fn missing_entries(breaks: &Breaks, changelog: &str, version: &str) -> Vec<String> {
    let section = sections(changelog).find(|(heading, _)| *heading == version).map_or("", |(_, text)| text);
    let mut changes_by_name: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (change, name) in breaks {
        if !section.contains(&format!("`{name}`")) {
            changes_by_name.entry(name).or_default().push(change);
        }
    }
    changes_by_name.iter().map(|(name, changes)| format!("`{name}` ({})", changes.join("; "))).collect()
}

#[test]
fn the_changelog_begins_with_this_version_and_the_recorded_release() {
    let changelog = read_manual("changelog.md");
    let newest: Vec<&str> = sections(&changelog).map(|(version, _)| version).take(2).collect();
    let openapi = Interface::of_previous_release().openapi;
    assert_eq!(
        newest,
        [VERSION, openapi["info"]["version"].as_str().unwrap()],
        "after a release, record it, raise the version in Cargo.toml, and begin a section of the changelog"
    );
}

#[test]
fn the_manual_lists_this_version_and_every_recorded_release() {
    let manual = read_manual("operate/upgrade.md");
    assert!(manual.contains(&format!("| {VERSION} |")), "docs/operate/upgrade.md lacks {VERSION}");
    for release in fs::read_dir(RELEASES).unwrap().flatten().filter(|entry| entry.path().is_dir()) {
        let commit = release.file_name().into_string().unwrap();
        assert!(manual.contains(&format!("| `{commit}` |")), "docs/operate/upgrade.md lacks {commit}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn todays_interface_breaks_only_what_the_changelog_names() {
    let today = Interface::of_today().await;
    if let Some(commit) = std::env::var_os("RECORD_RELEASE") {
        today.record(&Path::new(RELEASES).join(commit));
    }
    let previous = Interface::of_previous_release();
    let mut breaks = openapi::breaks(&previous.openapi, &today.openapi);
    breaks.extend(offers::breaks(&previous.offers, &today.offers, &rscaler::for_tests::cli::command()));
    let missing = missing_entries(&breaks, &read_manual("changelog.md"), VERSION);
    assert!(
        missing.is_empty(),
        "These changes break programs for the previous release. Undo each one, or give its upgrade step in the section {VERSION} \
         of docs/changelog.md, with this name in backticks:\n{}",
        missing.join("\n")
    );
}

#[test]
fn only_the_exact_name_in_the_section_of_this_version_counts() {
    let breaks = Breaks::from([("Alert.hold: gone".to_string(), "hold".to_string())]);
    let missing = |changelog: &str| missing_entries(&breaks, &format!("# Changelog\n{changelog}"), "2.0.0");
    assert_eq!(missing("## 2.0.0\n### Removed\n- `hold` is gone.\n## 1.0.0\n"), [""; 0]);
    for changelog in [
        "## 2.0.0\n- The field hold is gone.\n",
        "## 2.0.0\n- `threshold` and `holds` are gone.\n",
        "## 2.0.0\n## 1.0.0\n- `hold` is new.\n",
        "## 1.0.0\n- `hold` is new.\n",
    ] {
        assert_eq!(missing(changelog), ["`hold` (Alert.hold: gone)"], "{changelog}");
    }
}
