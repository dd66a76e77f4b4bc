//! A snapshot of everything that the demo reports. It is read through the public API of any peer that answers.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use rscaler_client::{Client, EventFilter, TaskFilter};
use rscaler_types::{Event, EventType, Kind, Peer, Resource, Run, SeriesInfo, Task, Trigger, TriggerState};
use tokio::time::timeout;

use super::seed::{CLUSTER, SCALED_CLUSTER};

/// How long it may take to read a view from one peer. After that, the next peer is tried.
const VIEW_TIMEOUT: Duration = Duration::from_secs(4);
/// How long to retry a request that a peer can't answer.
const TIMEOUT: Duration = Duration::from_millis(100);
/// The maximum number of series, and of new events, that are read for a view.
const ITEMS_MAX: usize = 10_000;
/// A view first reads this many events, and reads more only if there are more new ones.
const EVENTS_FIRST: usize = 100;
/// The maximum number of triggers whose state is read.
const TRIGGERS_MAX: usize = 20;
/// The maximum number of ended runs in a view, and of tasks for each.
const RUNS_MAX: usize = 20;
const TASKS_MAX: usize = 3;
/// The maximum length of a task's output in the log, in characters.
const OUTPUT_CHARS_MAX: usize = 120;

/// The state of everything at one moment.
#[derive(Clone, Debug)]
pub(super) struct View {
    /// The time of this view.
    pub(super) at: jiff::Timestamp,
    pub(super) peers: Vec<Peer>,
    /// All series of the demo's cluster.
    pub(super) series: Vec<SeriesInfo>,
    /// The number of hosts of the scaled cluster, and what its first rule measures.
    pub(super) scaled: Option<(u32, f64)>,
    /// The triggers with their states.
    pub(super) triggers: Vec<(Resource<Trigger>, TriggerState)>,
    /// New events since the previous view, oldest first.
    pub(super) events: Vec<Event>,
    /// The runs that ended, according to these events.
    pub(super) ended: BTreeMap<u64, Ended>,
}

/// A run that has ended, with some of its tasks.
#[derive(Clone, Debug)]
pub(super) struct Ended {
    pub(super) run: Run,
    /// Some of its tasks, each with one line of its output.
    pub(super) tasks: Vec<(Task, Option<String>)>,
    /// How many more tasks there are.
    pub(super) more: usize,
}

/// Reads views from one peer, as long as that answers.
#[derive(Debug)]
pub(super) struct Viewer {
    /// One client for each peer. A view comes from a single peer, so that its parts are consistent.
    peers: Vec<Client>,
    at: usize,
    /// The id of the newest event that was read.
    seen: Option<u64>,
}

impl Viewer {
    /// Creates a viewer for the peers at these URLs.
    ///
    /// # Errors
    /// If a client can't be created.
    pub(super) fn new(urls: &[String], token: &str) -> anyhow::Result<Viewer> {
        let mut peers = Vec::new();
        for url in urls {
            peers.push(Client::builder().endpoint(url).token(token).retry_timeout(TIMEOUT).build()?);
        }
        Ok(Viewer { peers, at: 0, seen: None })
    }

    /// Reads a view. The first one contains no events.
    ///
    /// # Errors
    /// If no peer answers. The error is that of the last peer.
    pub(super) async fn read(&mut self) -> anyhow::Result<View> {
        let mut failure = anyhow::anyhow!("there are no peers");
        for _ in 0..self.peers.len() {
            let client = &self.peers[self.at];
            match timeout(VIEW_TIMEOUT, read_view(client, self.seen)).await {
                Ok(Ok((view, seen))) => {
                    self.seen = seen;
                    return Ok(view);
                }
                Ok(Err(error)) => failure = error,
                Err(_) => failure = anyhow::anyhow!("{} does not answer", client.endpoints().join(", ")),
            }
            self.at = (self.at + 1) % self.peers.len();
        }
        Err(failure)
    }
}

/// Reads a view from one peer. Also returns the id of its newest event.
async fn read_view(client: &Client, seen: Option<u64>) -> anyhow::Result<(View, Option<u64>)> {
    let at = jiff::Timestamp::now();
    let peers = client.peers().await.context("could not ask for peers")?;
    let (events, newest) = new_events(client, seen).await.context("could not ask for events")?;
    let series = client.series(Some(CLUSTER), ITEMS_MAX).await.context("could not ask for series")?;
    let triggers = triggers(client).await.context("could not ask for triggers")?;
    // An error is ignored, because the user may have deleted the cluster.
    let scaling = client.scaling(SCALED_CLUSTER).await.ok();
    let scaled = scaling.and_then(|scaling| Some((scaling.actual, scaling.rules.first()?.value?)));
    let finished =
        events.iter().filter(|event| event.kind == EventType::RunFinished).filter_map(|event| event.run);
    let mut ended = BTreeMap::new();
    for id in finished.take(RUNS_MAX) {
        ended.insert(id, ended_run(client, id).await.context("could not ask for a run")?);
    }
    Ok((View { at, peers, series, scaled, triggers, events, ended }, newest))
}

/// Returns the events after `seen`, oldest first, and the id of the newest event. The API lists the newest event first.
async fn new_events(client: &Client, seen: Option<u64>) -> anyhow::Result<(Vec<Event>, Option<u64>)> {
    let filter = EventFilter::default();
    let Some(seen) = seen else {
        let newest = client.events(&filter, 1).await?;
        return Ok((Vec::new(), Some(newest.first().map_or(0, |event| event.id))));
    };
    let mut new = client.events(&filter, EVENTS_FIRST).await?;
    if new.len() == EVENTS_FIRST && new.iter().all(|event| event.id > seen) {
        new = client.events(&filter, ITEMS_MAX).await?;
    }
    new.retain(|event| event.id > seen);
    new.reverse();
    // If the peer lags behind, there are no new events, and `seen` must not go back.
    let newest = new.last().map_or(seen, |event| event.id.max(seen));
    Ok((new, Some(newest)))
}

async fn triggers(client: &Client) -> anyhow::Result<Vec<(Resource<Trigger>, TriggerState)>> {
    let mut triggers = Vec::new();
    let all = client.list::<serde_json::Value>(Kind::Trigger, None, TRIGGERS_MAX).await?;
    for trigger in
        all.into_iter().filter_map(|document| serde_json::from_value::<Resource<Trigger>>(document).ok())
    {
        if trigger.spec.enabled {
            match client.trigger_state(trigger.name.as_str()).await {
                Ok(state) => triggers.push((trigger, state)),
                // The trigger was just deleted.
                Err(error) if error.status() == Some(404) => (),
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(triggers)
}

async fn ended_run(client: &Client, id: u64) -> anyhow::Result<Ended> {
    let run = client.run(id).await?;
    let mut all = client.tasks(&TaskFilter::of_run(id), 100).await?;
    all.sort_by_key(|task| task.id);
    let more = all.len().saturating_sub(TASKS_MAX);
    let mut tasks = Vec::new();
    for task in all.into_iter().take(TASKS_MAX) {
        let output = client.output_text(task.id, None).await?;
        tasks.push((task, summary_line(&output)));
    }
    Ok(Ended { run, tasks, more })
}

/// Picks one line of a task's output: the largest program if the output is from `top`, or else the last line that is not empty. The line
/// is shortened if necessary.
fn summary_line(output: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(output);
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let largest = lines.clone().skip_while(|line| !line.ends_with("PROGRAM")).nth(1);
    let line = largest.or_else(|| lines.next_back())?;
    let cut: String = line.chars().take(OUTPUT_CHARS_MAX).collect();
    Some(if cut.len() < line.len() { format!("{cut}...") } else { cut })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_line_is_found_and_cut() {
        assert_eq!(summary_line(b""), None);
        assert_eq!(summary_line(b"\n \n"), None);
        assert_eq!(summary_line(b"first\n second \r\n\n").as_deref(), Some("second"));
        assert_eq!(summary_line(b"\xff\xfe").as_deref(), Some("\u{fffd}\u{fffd}"));
        assert_eq!(summary_line(b"CPU PROGRAM\n90 % java\n1 % sshd\n").as_deref(), Some("90 % java"));
        let long = summary_line("\u{e9}".repeat(500).as_bytes()).map(|line| line.chars().count());
        assert_eq!(long, Some(OUTPUT_CHARS_MAX + 3));
    }
}
