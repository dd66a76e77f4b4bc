//! Sets that only grow: clients create clusters, each with a new name. At the end, every peer must have all acknowledged names,
//! and none of those that certainly were not added.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use reqwest::Method;
use serde_json::json;
use tokio::task::JoinHandle;

use super::{Judged, Stop};
use crate::client::{Answer, Client, Front};
use crate::plane::Plane;

/// The clients that add elements.
pub(crate) struct Sets {
    answers: Arc<Mutex<Answers>>,
    clients: Vec<JoinHandle<()>>,
}

/// The names, grouped by the answers to their creation.
#[derive(Default)]
struct Answers {
    added: BTreeSet<String>,
    unknown: BTreeSet<String>,
    not_added: BTreeSet<String>,
    broken: Vec<String>,
}

impl Sets {
    /// Starts `count` clients.
    pub(crate) fn start(front: &Arc<Front>, count: usize, seed: u64, stop: &Stop) -> Sets {
        let answers = Arc::new(Mutex::new(Answers::default()));
        let clients = (0..count).map(|number| {
            let client = Client::new(front, number);
            let answers = Arc::clone(&answers);
            let stop = stop.clone();
            tokio::spawn(run(client, answers, stop, number, StdRng::seed_from_u64(seed ^ 77 ^ number as u64)))
        });
        Sets { clients: clients.collect(), answers }
    }

    /// Waits until all clients have ended, and compares the answers with the content of each peer. At this time,
    /// all peers agree.
    pub(crate) async fn judge(self, plane: &Plane) -> Judged {
        for client in self.clients {
            client.await.unwrap();
        }
        let answers = std::mem::take(&mut *self.answers.lock());
        let mut judged = Judged {
            operations: (answers.added.len() + answers.unknown.len() + answers.not_added.len()) as u64,
            unknown: answers.unknown.len() as u64,
            violations: answers.broken,
        };
        // A request whose client gave up waiting may still be committed during this check.
        let settled =
            |sets: &[Result<BTreeSet<String>, String>]| sets.windows(2).all(|pair| pair[0] == pair[1]);
        let mut sets = all_members(plane).await;
        for _ in 0..10 {
            if settled(&sets) {
                break;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
            sets = all_members(plane).await;
        }
        let mut first: Option<BTreeSet<String>> = None;
        for (place, there) in plane.places().into_iter().zip(sets) {
            let name = &plane.peers[place].name;
            let there = match there {
                Ok(there) => there,
                Err(why) => {
                    judged.violations.push(format!("{name} does not say what it has: {why}"));
                    continue;
                }
            };
            let lost: Vec<&String> = answers.added.difference(&there).collect();
            if !lost.is_empty() {
                judged.violations.push(format!(
                    "{name} lost {} of {} acknowledged writes: {:?}",
                    lost.len(),
                    answers.added.len(),
                    &lost[..lost.len().min(5)]
                ));
            }
            let risen: Vec<&String> = answers.not_added.intersection(&there).collect();
            if !risen.is_empty() {
                judged.violations.push(format!("{name} has what was said not to have happened: {risen:?}"));
            }
            let strange: Vec<&String> = there
                .iter()
                .filter(|name| {
                    ![&answers.added, &answers.unknown, &answers.not_added]
                        .iter()
                        .any(|set| set.contains(*name))
                })
                .collect();
            if !strange.is_empty() {
                judged.violations.push(format!("{name} has what nobody added: {strange:?}"));
            }
            match &first {
                None => first = Some(there),
                Some(first) if *first != there => {
                    let differ: Vec<&String> = first.symmetric_difference(&there).take(5).collect();
                    judged.violations.push(format!("{name} has another set than the first peer: {differ:?}"));
                }
                Some(_) => {}
            }
        }
        judged
    }
}

impl Answers {
    fn take(&mut self, name: String, answer: Answer) {
        match answer {
            Answer::Done(_) => drop(self.added.insert(name)),
            Answer::Unknown(_) => drop(self.unknown.insert(name)),
            Answer::Nothing(_) => drop(self.not_added.insert(name)),
            Answer::Refused(status, body) => {
                self.broken.push(format!("adding {name} for the first time was refused: {status} {body}"));
            }
        }
    }
}

async fn run(mut client: Client, answers: Arc<Mutex<Answers>>, stop: Stop, number: usize, mut rng: StdRng) {
    let mut count = 0;
    while !stop.is_asked() {
        count += 1;
        let name = format!("set-{number}-{count:06}");
        let answer = client.send(Method::POST, "clusters", Some(&json!({"name": name})), &[]).await;
        answers.lock().take(name, answer);
        tokio::time::sleep(Duration::from_millis(rng.random_range(5..40))).await;
    }
}

async fn all_members(plane: &Plane) -> Vec<Result<BTreeSet<String>, String>> {
    let mut sets = Vec::new();
    for place in plane.places() {
        sets.push(members(plane, place).await);
    }
    sets
}

/// The elements that one peer has applied.
async fn members(plane: &Plane, place: usize) -> Result<BTreeSet<String>, String> {
    let mut found = BTreeSet::new();
    let mut cursor = String::new();
    loop {
        let path = format!("clusters?limit=1000{cursor}");
        let page = match plane.ask(place, Method::GET, &path, None).await {
            Answer::Done(page) => page,
            other => return Err(format!("{other:?}")),
        };
        let items = page["items"].as_array().cloned().unwrap_or_default();
        found.extend(
            items
                .iter()
                .filter_map(|item| item["name"].as_str())
                .filter(|name| name.starts_with("set-"))
                .map(str::to_string),
        );
        match page["next"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return Ok(found),
        }
    }
}
