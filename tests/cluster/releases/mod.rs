//! What each release has stored opens whole: its data directories, and its backup. `scripts/record-release` makes the fixtures.

mod answers;
pub(super) mod compatibility;
pub(super) mod format;
mod services;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use reqwest::Method;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use self::answers::{assert_answers, lost};
use self::services::Services;
use rscaler_test_support::plane::{Plane, STARTING, binary, http_client};
use rscaler_test_support::wait::until;

#[derive(Deserialize)]
struct Release {
    #[serde(skip)]
    fixtures: PathBuf,
    /// The addresses at which its peers find each other.
    peers: Vec<String>,
    /// That of all users.
    password: String,
    tokens: Map<String, Value>,
    /// Its task was running when the peers were killed.
    interrupted_run: u64,
    documents: Vec<Value>,
    /// In YAML.
    more_documents: Option<String>,
    /// What its API answered, by path.
    answers: Map<String, Value>,
    /// More of its answers. A restore cancels open runs, forgets peers, and makes machines ordinary nodes.
    #[serde(default)]
    answers_unless_restored: Map<String, Value>,
    services: Option<Services>,
    /// By the path of each run that waits for approval, the address that its first step has printed.
    #[serde(default)]
    waiting_runs: Map<String, Value>,
    /// The kinds and names of deleted objects whose dependent rows are kept.
    #[serde(default)]
    deleted: Vec<Value>,
    /// What its API answered before these were deleted.
    #[serde(default)]
    answers_after_undo: Map<String, Value>,
    /// It opens the backup.
    recovery_key: Option<String>,
    #[serde(default)]
    plans: Vec<RecordedPlan>,
    #[serde(default)]
    refusals: Vec<RecordedRefusal>,
}

/// A request with an idempotency key. The release refused it because an object was missing, which was created afterwards.
#[derive(Deserialize)]
struct RecordedRefusal {
    path: String,
    /// A repetition must have the same bytes.
    body: String,
    key: String,
    missing: String,
}

/// A request for the plan of a rollback or promotion, and the release's answer.
#[derive(Deserialize)]
struct RecordedPlan {
    path: String,
    request: Value,
    answer: Value,
}

/// The name and the differences of an applied document, unless it changes nothing but the defaults that the changelog names.
fn beyond_safe_defaults(change: &Value) -> Option<Value> {
    let defaults = [
        json!(["/strict", false, null]),
        json!(["/timeout", "1m", null]),
        json!(["/timeout", "5m", null]),
        json!(["/max_failures", "100%", "0%"]),
        json!(["/missed", "once", "recent"]),
        json!(["/batch", "none", "25%"]),
        json!(["/canary", null, 1]),
        json!(["/checks", false, true]),
        json!(["/checks", null, true]),
        json!(["/drain", false, true]),
        json!(["/drain", null, true]),
        json!(["/overlap", "queue", "queue-by-cluster"]),
        json!(["/rollback", "none", "previous"]),
        json!(["/sync", "on-request", "each-release"]),
    ];
    let all = change["diff"].as_array().cloned().unwrap_or_default();
    let mut others = all.clone();
    others.retain(|field| !defaults.contains(&json!([field["pointer"], field["before"], field["after"]])));
    let with_strict_checks = |steps: &Value| {
        let mut steps = steps.clone();
        for check in steps.as_array_mut().into_iter().flatten().filter(|step| step["verify"].is_string()) {
            check["strict"] = json!(true);
        }
        steps
    };
    others.retain(|field| {
        field["pointer"] != "/steps" || with_strict_checks(&field["before"]) != field["after"]
    });
    others.retain(|field| field["pointer"] != "/follow/keep_labels" || !field["after"].is_null());
    let is_explained = change["effect"] == "unchanged" || !all.is_empty() && others.is_empty();
    (!is_explained).then(|| json!([change["name"], others]))
}

impl Release {
    fn named(name: &str) -> Release {
        let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/releases").join(name);
        let mut json = String::new();
        let file = std::fs::File::open(fixtures.join("data.json.gz")).unwrap();
        flate2::read::GzDecoder::new(file).read_to_string(&mut json).unwrap();
        Release { fixtures, ..serde_json::from_str(&json).unwrap() }
    }

    /// Waits until no other test uses the recorded addresses of its peers, and reserves them.
    fn reserve_addresses(&self) -> std::fs::File {
        let lock =
            std::fs::File::create(std::env::temp_dir().join(format!("rscaler-{}.lock", self.peers[0])))
                .unwrap();
        lock.lock().unwrap();
        lock
    }

    /// Its three peers, not started.
    fn unpack(&self) -> Plane {
        let unpack = |into: &Path| {
            let file = std::fs::File::open(self.fixtures.join("data.tar.gz")).unwrap();
            tar::Archive::new(flate2::read::GzDecoder::new(file)).unpack(into).unwrap();
        };
        let mut plane = Plane::stopped(self.peers.len(), unpack);
        for (peer, address) in plane.peers.iter_mut().zip(&self.peers) {
            peer.peer_addr.clone_from(address);
            // The recorded machines never finish draining, so a peer that stops waits for their tasks as long as it may.
            // With this grace period, it ends them at once, and still has time to report that.
            peer.environment.push(("RSCALER_SERVER_GRACE".to_string(), "6s".to_string()));
        }
        plane
    }

    /// Checks that a peer answers all that the release answered.
    async fn is_served_by(&self, plane: &Plane, place: usize) {
        assert_answers(plane, place, self.answers.iter().chain(&self.answers_unless_restored)).await;
    }

    /// What its documents change if they are applied again. The second release has changed two defaults.
    fn changed_defaults(&self) -> Vec<Value> {
        if !self.fixtures.ends_with("a0cde41") {
            return Vec::new();
        }
        vec![
            json!(["heat", [{"pointer": "/interval", "before": "10s", "after": "1m"}]]),
            json!(["warm", [{"pointer": "/per", "before": "trigger", "after": "node"}]]),
        ]
    }

    /// Checks what no answer shows: sealed values, passwords and tokens, and that the interrupted task does not run again.
    async fn works_in(&self, plane: &mut Plane, are_all_upgraded: bool) {
        let mut documents = self.documents.clone();
        // A password from a file was stored as an encrypted copy, which an export shows in this way.
        for document in documents.iter_mut().filter(|document| document["password"].get("file").is_some()) {
            document["password"] = json!({"set": true});
        }
        let applied = plane.post("apply?dry_run=true", json!(documents)).await.unwrap();
        let changes = applied["changes"].as_array().unwrap();
        assert_eq!(changes.len(), self.documents.len());
        assert_eq!(Vec::from_iter(changes.iter().filter_map(beyond_safe_defaults)), self.changed_defaults());
        if let Some(yaml) = &self.more_documents {
            let file = plane.path("recorded.yaml");
            // The changelog asks for `on_rollback` in such a step. The upgrade of the last peer writes this value into the stored job.
            std::fs::write(&file, yaml.replace("-inputs1}}", "-inputs1}, on_rollback: skip}")).unwrap();
            let report = plane.cli_json(&["apply", "--dry-run", "-f", file.to_str().unwrap()]);
            let changes = report["changes"].as_array().unwrap();
            assert_eq!(changes.len(), yaml.matches("\n- ").count(), "{report}");
            let mut others = changes.iter().filter_map(beyond_safe_defaults);
            let awaits_upgrade = |name: &str| !are_all_upgraded && name.ends_with("-guessed");
            assert_eq!(others.find(|change| !change[0].as_str().is_some_and(awaits_upgrade)), None);
        }
        for user in ["ada", "bob"] {
            plane.post("login", json!({"user": user, "password": self.password})).await.unwrap();
        }
        let tasks = format!("tasks?run={}", self.interrupted_run);
        let task = until("the interrupted task to be lost", STARTING, || async {
            let task = plane.get(&tasks).await.map_err(|(_, body)| body)?["items"][0].take();
            if task["state"] == "lost" { Ok(task) } else { Err(task) }
        })
        .await;
        // A second attempt may have looked for its marker, on a host that is gone.
        let history = task["history"].as_array().unwrap();
        let begun: Vec<&Value> = history.iter().filter(|attempt| attempt["started"].is_string()).collect();
        let has_looked = |attempt: &&Value| {
            attempt["reason"].as_str().unwrap().contains("unknown whether the script finished")
        };
        assert!(matches!(begun.len(), 1 | 2) && begun[1..].iter().all(has_looked), "{task}");
        plane.cli_ok(&["events", "verify"]);

        let admin = plane.token.clone();
        for (name, token) in &self.tokens {
            plane.token = token.as_str().unwrap().to_string();
            assert_eq!(plane.get("whoami").await.unwrap()["actor"], format!("token/{name}"));
        }
        plane.token = admin;
    }

    /// No answer shows the result of a step, but the next step makes a node of it.
    async fn waiting_runs_go_on_in(&self, plane: &Plane) {
        for (run, address) in &self.waiting_runs {
            plane.post(&format!("{run}/approve"), json!({})).await.unwrap();
            until("a node with the printed address", STARTING, || async {
                let nodes = plane.get("nodes").await.map_err(|(_, body)| body)?;
                let exists =
                    nodes["items"].as_array().unwrap().iter().any(|node| node["hostname"] == *address);
                if exists { Ok(()) } else { Err(nodes) }
            })
            .await;
        }
    }

    /// Only a plan shows the steps that the history keeps for an earlier release of a job.
    async fn plans_are_the_same_in(&self, plane: &Plane) {
        for plan in &self.plans {
            let answer = plane.post(&plan.path, plan.request.clone()).await.unwrap();
            assert_eq!(lost(&plan.path, &plan.answer, &answer), Vec::<String>::new());
        }
    }

    /// These requests are valid by now, so only their stored outcomes can refuse them.
    async fn refusals_are_repeated_in(&self, plane: &Plane) {
        let http = http_client().build().unwrap();
        for refusal in &self.refusals {
            let url = format!("{}/api/v1/{}", plane.peers[0].url(), refusal.path);
            let request = http.post(url).bearer_auth(&plane.token).header("Idempotency-Key", &refusal.key);
            let request = request.header("Content-Type", "application/json").body(refusal.body.clone());
            let answer = request.send().await.unwrap();
            let status = answer.status();
            let problem = answer.text().await.unwrap();
            assert!(status.is_client_error() && problem.contains(&refusal.missing), "{status} {problem}");
        }
    }

    /// No answer shows the dependent rows of a deleted object, until an undo brings them back.
    async fn deletions_are_undone_in(&self, plane: &Plane) {
        for object in &self.deleted {
            plane.post("undo", object.clone()).await.unwrap();
        }
        assert_answers(plane, 0, self.answers_after_undo.iter()).await;
    }

    async fn directories_open(&self) {
        let _addresses = self.reserve_addresses();
        let began = Instant::now();
        let announce = |phase: &str| println!("{:5.1} s: {phase}", began.elapsed().as_secs_f64());
        let mut plane = self.unpack();
        if let Some(services) = &self.services {
            services.listen().await;
        }
        announce("two peers open the data and come to work, and the third is left out until then");
        plane.peers[0].restart();
        plane.peers[1].restart();
        plane.ready(0).await;
        plane.ready(1).await;
        self.is_served_by(&plane, 0).await;
        self.works_in(&mut plane, false).await;
        plane.apply("{kind: cluster, name: today}");
        plane.peers[2].restart();
        plane.ready(2).await;

        announce("all peers crash, and start again");
        for place in 0..3 {
            plane.peers[place].kill();
        }
        plane.peers.iter_mut().for_each(|peer| peer.restart());
        for place in 0..3 {
            plane.ready(place).await;
            self.is_served_by(&plane, place).await;
            plane.ask(place, Method::GET, "clusters/today?consistency=linearizable", None).await.unwrap();
            let data = &plane.peers[place].data;
            assert!(!data.join("state.damaged-1").exists(), "its state was opened, and not fetched anew");
            let found =
                Command::new("grep").args(["-rl", "typed into a profile"]).arg(data).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&found.stdout), "", "a password is left in plain text");
        }

        announce("after an orderly stop, they start from checkpoints that today's version has written");
        for peer in &mut plane.peers {
            assert_eq!(peer.stop(), Some(0));
        }
        plane.peers.iter_mut().for_each(|peer| peer.restart());
        for place in 0..3 {
            plane.ready(place).await;
        }
        announce("a fourth peer joins");
        plane.join().await;
        plane.voters(4).await;
        for place in 0..4 {
            self.is_served_by(&plane, place).await;
        }
        self.works_in(&mut plane, true).await;
        self.plans_are_the_same_in(&plane).await;
        self.refusals_are_repeated_in(&plane).await;

        announce("the work that was open goes on");
        if let Some(services) = &self.services {
            services.are_called_by(&plane).await;
        }
        self.waiting_runs_go_on_in(&plane).await;
        self.deletions_are_undone_in(&plane).await;
        plane.apply("{kind: node, name: absolute, cluster: today, hostname: localhost.}");
    }

    async fn backup_is_restored(mut self) {
        // Its calls must not reach the services of another test.
        let _addresses = self.services.is_some().then(|| self.reserve_addresses());
        self.answers_unless_restored.clear();
        let backup = self.fixtures.join("data.backup");
        let mut plane = Plane::restore(&self.unpack(), &backup).await;
        if let Some(key) = &self.recovery_key {
            let file = plane.path("recovery-key");
            std::fs::write(&file, key).unwrap();
            plane.cli_ok(&[
                "backup",
                "--verify",
                backup.to_str().unwrap(),
                "--recovery-key",
                file.to_str().unwrap(),
            ]);
        }
        self.is_served_by(&plane, 0).await;
        self.works_in(&mut plane, true).await;
        self.plans_are_the_same_in(&plane).await;
        assert_eq!(plane.peers[0].stop(), Some(0));
        plane.peers[0].restart();
        plane.ready(0).await;
        self.is_served_by(&plane, 0).await;
        self.deletions_are_undone_in(&plane).await;
    }
}

/// Today's peers on the data directories of a release, and the reservation of their addresses.
pub(crate) async fn upgraded(release: &str) -> (std::fs::File, Plane) {
    let release = Release::named(release);
    let addresses = release.reserve_addresses();
    let mut plane = release.unpack();
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    for place in 0..plane.peers.len() {
        plane.ready(place).await;
    }
    (addresses, plane)
}

/// The tests of each release. A release is added here, after `scripts/record-release`.
macro_rules! releases {
    ($($module:ident $name:literal),*) => {
        $(mod $module {
            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "slow"]
            async fn its_directories_open() {
                super::Release::named($name).directories_open().await;
            }

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "slow"]
            async fn its_backup_is_restored() {
                super::Release::named($name).backup_is_restored().await;
            }
        })*

        #[test]
        fn no_release_is_left_out() {
            let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/releases");
            for entry in fixtures.read_dir().unwrap().flatten().filter(|entry| entry.path().is_dir()) {
                assert!([$($name),*].iter().any(|name| entry.file_name() == *name), "{entry:?}");
            }
        }
    };
}

releases!(
    of_a0cde41 "a0cde41", of_5917102 "5917102", of_03bca96 "03bca96", of_0aef95c "0aef95c", of_f7d6072 "f7d6072",
    of_63b6e19 "63b6e19", of_a3da8fc "a3da8fc"
);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_of_the_first_release_keeps_its_data_while_it_waits_for_others_and_can_go_on_alone() {
    let release = Release::named("a0cde41");
    let _addresses = release.reserve_addresses();
    let mut plane = release.unpack();
    let data = plane.peers[1].data.clone();
    let original =
        || ["identity", "keyring", "tls/peer.key"].map(|file| std::fs::read(data.join(file)).unwrap());
    let before = original();
    plane.peers[1].restart();
    until("the peer to say what it waits for", STARTING, || async {
        let log = plane.peers[1].log();
        if log.contains(&format!("peer 3 at {}", release.peers[2])) { Ok(()) } else { Err(log) }
    })
    .await;
    plane.peers[1].kill();

    let recover = |flag| plane.cli_ok(&["recover", "--data-dir", data.to_str().unwrap(), flag]);
    recover("--dry-run");
    assert_eq!(original(), before);
    recover("--yes");
    assert!(!data.join("conversion").exists());
    plane.peers[1].restart();
    plane.ready(1).await;
    plane.cli_ok(&["resume"]);
    release.is_served_by(&plane, 1).await;
    release.works_in(&mut plane, true).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_that_skips_a_release_says_to_stop_all_peers_and_can_go_on_alone() {
    const ADVICE: &str = "p1, p3 last ran an older release: stop all peers";
    let release = Release::named("03bca96");
    let _addresses = release.reserve_addresses();
    let mut plane = release.unpack();
    plane.peers[1].restart();
    until("the peer to log why it waits", STARTING, || async {
        let log = plane.peers[1].log();
        if log.contains(ADVICE) { Ok(()) } else { Err(log) }
    })
    .await;
    let write = plane.ask(1, Method::POST, "clusters", Some(json!({"name": "today"}))).await;
    let (status, problem) = write.unwrap_err();
    assert!(status == 503 && problem.to_string().contains(ADVICE), "{status} {problem}");
    assert_eq!(plane.peers[1].stop(), Some(0));

    plane.cli_ok(&["recover", "--data-dir", plane.peers[1].data.to_str().unwrap(), "--yes"]);
    plane.peers[1].restart();
    plane.ready(1).await;
    plane.apply("{kind: cluster, name: today}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_first_backup_needs_its_own_keyring_and_all_its_bytes() {
    let release = Release::named("a0cde41");
    let other = Release::named("5917102").unpack();
    let plane = release.unpack();
    let whole = std::fs::read(release.fixtures.join("data.backup")).unwrap();
    for (bytes, keys, wanted) in [
        (&whole[..], &other, "belongs to another control plane"),
        (&whole[..whole.len() - 30], &plane, "ends too early"),
    ] {
        std::fs::write(plane.path("backup"), bytes).unwrap();
        let mut restore = Command::new(binary());
        restore.arg("restore").arg(plane.path("backup")).arg("--data-dir").arg(plane.path("restored"));
        let refused =
            restore.args(["--peer", "127.0.0.1:0", "--keyring"]).arg(keys.peers[0].data.join("keyring"));
        let printed = String::from_utf8(refused.output().unwrap().stderr).unwrap();
        assert!(printed.contains(wanted), "{printed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_of_the_first_release_that_was_removed_meanwhile_stops_and_says_so() {
    let release = Release::named("a0cde41");
    let _addresses = release.reserve_addresses();
    let mut plane = release.unpack();
    plane.peers[0].restart();
    plane.peers[1].restart();
    plane.ready(0).await;
    plane.ready(1).await;
    plane.cli_ok(&["peers", "remove", "p3", "--yes"]);
    plane.peers[2].restart();
    until("the peer to stop", STARTING, || async {
        let log = plane.peers[2].log();
        if log.contains("must not be started again") { Ok(()) } else { Err(log) }
    })
    .await;
}
