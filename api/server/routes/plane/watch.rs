//! Notifies clients of changes with server-sent events.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream;
use rscaler_access::caller;
use rscaler_model::{EventId, RunId, TaskId};
use rscaler_state::State;
use tokio::sync::watch;
use warp::sse::Event;

use crate::changes::{ChangesSince, Ring};
use crate::context::Context;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::stream::{Form, reserve};
use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{Change, Changes, Kind};

/// How many batches of changes are processed at once.
const BATCHES_AT_ONCE: usize = 64;
/// Maximum number of changes in one event. It limits the memory for a client that reads slowly, even if very much
/// changes at once.
const CHANGES_PER_EVENT: usize = 1024;
/// Events are collected until they have this size, then they are sent.
const PIECE_BYTES: usize = 64 << 10;
/// Clients receive something at least this often.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// What can be watched in addition to the kinds of configuration objects.
const OTHER_KINDS: [&str; 15] = [
    "run",
    "task",
    "output",
    "assignment",
    "host-keys",
    "session",
    "peer",
    "samples",
    "check",
    "trigger-state",
    "schedule-state",
    "machine",
    "scaling",
    "event",
    "*",
];
/// These change all the time, so they are reported only to clients that ask for them by name.
const OPT_IN_KINDS: [&str; 2] = ["samples", "output"];
/// The maximum number of tasks in the parameter `output_of`.
const OUTPUT_TASKS_MAX: usize = 100;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/watch", Access::VIEWER.somewhere(), "Streams changes as server-sent events", follow)
            .describe(
                "An event `changes` lists what changed, as an object of type `Changes`. Its id is the log index up to which changes \
                 have been reported. To continue after an interruption, send the last id as `Last-Event-ID` to any peer. If there \
                 are many changes at one log index, they come in several events, of which only the last one has this index as id. \
                 An event `reset` means that changes were missed: read everything again. An event `end` is the last one, and \
                 contains a problem that says why: if its status is 503, continue at another peer; if it is 401, the token no \
                 longer works.",
            )
            .query(
                "kinds",
                "Only these kinds of changes, separated by commas, such as `node,task`. `*`: all. Default: all except \
                 `samples` and `output`.",
            )
            .query(
                "output_of",
                "Report `output` of these tasks and of no others, whatever `kinds` says: at most 100 task numbers, \
                 separated by commas.",
            )
            .header("Last-Event-ID", "Continue after the event with this id.")
            .answers_as(200, "A stream of events that does not end.", "text/event-stream")
            .answers::<Changes>(200, "A stream of events that does not end."),
    ]
}

/// Which kinds of changes the client wants.
enum KindFilter {
    Usual,
    All,
    These(BTreeSet<String>),
}

impl KindFilter {
    fn parse(text: Option<&str>) -> Result<KindFilter, Problem> {
        let Some(text) = text else { return Ok(KindFilter::Usual) };
        let kinds: BTreeSet<String> = text.split(',').map(|kind| kind.trim().to_string()).collect();
        for kind in &kinds {
            let known = OTHER_KINDS.contains(&kind.as_str()) || Kind::ALL.iter().any(|k| k.as_str() == kind);
            if !known {
                let all: Vec<&str> = Kind::ALL.iter().map(|kind| kind.as_str()).chain(OTHER_KINDS).collect();
                let kind: String = kind.chars().take(40).collect();
                return Err(Problem::malformed(format!(
                    "parameter `kinds`: there is no `{kind}`; there are {}",
                    all.join(", ")
                )));
            }
        }
        Ok(if kinds.contains("*") { KindFilter::All } else { KindFilter::These(kinds) })
    }

    fn wants(&self, kind: &str) -> bool {
        match self {
            KindFilter::Usual => !OPT_IN_KINDS.contains(&kind),
            KindFilter::All => true,
            KindFilter::These(kinds) => kinds.contains(kind),
        }
    }
}

/// Reads the parameter `output_of`.
fn parse_tasks(text: &str) -> Result<BTreeSet<u64>, Problem> {
    let tasks: Option<BTreeSet<u64>> = text.split(',').map(|task| task.trim().parse().ok()).collect();
    tasks.filter(|tasks| tasks.len() <= OUTPUT_TASKS_MAX).ok_or_else(|| {
        Problem::malformed(format!(
            "parameter `output_of`: give at most {OUTPUT_TASKS_MAX} task numbers, separated by commas"
        ))
    })
}

async fn follow(request: Request) -> Answer {
    let mut query = request.query()?;
    let wanted = KindFilter::parse(query.text("kinds").as_deref())?;
    let output_of = query.text("output_of").as_deref().map(parse_tasks).transpose()?;
    query.finish()?;
    let ring = Arc::clone(request.ctx.ring());
    let last = match request.headers.get("last-event-id") {
        None => None,
        Some(value) => {
            let id = value.to_str().ok().and_then(|text| text.trim().parse::<u64>().ok());
            Some(id.ok_or_else(|| {
                Problem::malformed("Last-Event-ID must be the id of an event, which is a number")
            })?)
        }
    };
    let cursor = last.unwrap_or_else(|| ring.newest());
    let stream_permit = reserve(&request)?;
    let newest = ring.subscribe();
    let ctx = request.ctx.clone();
    let caller = request.caller()?.clone();
    let watcher = Watcher { ctx, caller, ring, newest, wanted, output_of, cursor, sent: 0, greeted: false };
    let events = stream::unfold(watcher, |mut watcher| async move {
        let bytes = watcher.next().await?;
        Some((Ok(bytes), watcher))
    });
    Ok(stream_permit.answer(Form::Events, Box::pin(events)))
}

struct Watcher {
    ctx: Context,
    caller: Caller,
    ring: Arc<Ring>,
    newest: watch::Receiver<u64>,
    wanted: KindFilter,
    /// The tasks whose output is reported. If this is `None`, `wanted` decides for all tasks.
    output_of: Option<BTreeSet<u64>>,
    cursor: u64,
    /// How many changes of the first batch after `cursor` were already sent.
    sent: usize,
    greeted: bool,
}

impl Watcher {
    /// The next events; `None` if there can be no more.
    async fn next(&mut self) -> Option<Bytes> {
        if !self.greeted {
            self.greeted = true;
            // Send a comment first, so that the client knows at once that it is connected, and proxies forward the headers.
            return Some(Bytes::from(Event::default().comment("watching").to_string()));
        }
        loop {
            self.newest.borrow_and_update();
            match self.ring.after(self.cursor, BATCHES_AT_ONCE) {
                ChangesSince::Missed(index) => {
                    (self.cursor, self.sent) = (index, 0);
                    return event("reset", &Changes { index, changes: Vec::new() });
                }
                ChangesSince::Batches(batches) => {
                    let text = self.encode_events(&batches)?;
                    if !text.is_empty() {
                        return Some(Bytes::from(text));
                    }
                }
            }
            if self.ring.newest() > self.cursor {
                continue;
            }
            match tokio::time::timeout(HEARTBEAT, self.newest.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return None,
                Err(_) => return Some(Bytes::from(Event::default().comment("alive").to_string())),
            }
        }
    }

    fn wants(&self, change: &Change) -> bool {
        match &self.output_of {
            Some(tasks) if change.kind == "output" => change.id.is_some_and(|task| tasks.contains(&task)),
            _ => self.wanted.wants(&change.kind),
        }
    }

    /// Keeps only the changes that the caller may see with its current rights.
    fn seen(&self, changes: Vec<Change>) -> Vec<Change> {
        if changes.is_empty() {
            return changes;
        }
        self.ctx.handle().read(|state| {
            // If the token is gone, the stream is about to be ended with the reason.
            let Ok(caller) = caller::refreshed(state, &self.caller) else { return Vec::new() };
            if caller.has(VIEW) {
                changes
            } else {
                changes.into_iter().filter_map(|change| seen(state, &caller, change)).collect()
            }
        })
    }

    /// Converts the wanted changes of these batches to events, until they reach the size of a piece.
    fn encode_events(&mut self, batches: &[Arc<Changes>]) -> Option<Vec<u8>> {
        let mut text = Vec::new();
        for batch in batches {
            let mut wanted = batch.changes.iter().filter(|change| self.wants(change)).skip(self.sent);
            let changes: Vec<_> = wanted.by_ref().take(CHANGES_PER_EVENT).cloned().collect();
            let is_last = wanted.next().is_none();
            let count = changes.len();
            let index = if is_last { batch.index } else { self.cursor };
            let changes = self.seen(changes);
            if !changes.is_empty() {
                text.extend_from_slice(&event("changes", &Changes { index, changes })?);
            }
            (self.cursor, self.sent) = (index, if is_last { 0 } else { self.sent + count });
            if !is_last || text.len() >= PIECE_BYTES {
                break;
            }
        }
        Some(text)
    }
}

/// Filters a change for a caller with limited rights. The name of a deleted object is left out, because it is no longer known who may see
/// it.
fn seen(state: &State, caller: &Caller, change: Change) -> Option<Change> {
    let object = |kind| change.name.clone().map(|name| ResourceRef::Object(kind, name));
    let about = match change.kind.as_str() {
        "peer" | "session" => return Some(change),
        "event" => return caller.sees_event(state, state.event(EventId(change.id?))?).then_some(change),
        "run" => ResourceRef::Run(RunId(change.id?)),
        "task" | "output" => ResourceRef::Task(TaskId(change.id?)),
        "assignment" | "host-keys" | "samples" | "check" | "machine" => object(Kind::Node)?,
        "trigger-state" => object(Kind::Trigger)?,
        "schedule-state" => object(Kind::Schedule)?,
        "scaling" => object(Kind::Cluster)?,
        kind => object(Kind::ALL.into_iter().find(|known| known.as_str() == kind)?)?,
    };
    match &about {
        _ if caller.sees(state, &about) => Some(change),
        ResourceRef::Object(kind, name) if state.object(*kind, name).is_none() => {
            Some(Change { name: None, counter: None, ..change })
        }
        _ => None,
    }
}

fn event(name: &str, changes: &Changes) -> Option<Bytes> {
    let event = Event::default().id(changes.index.to_string()).event(name).json_data(changes).ok()?;
    Some(Bytes::from(event.to_string()))
}
