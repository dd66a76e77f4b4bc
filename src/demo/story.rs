//! Describes what happened between two views, as log lines. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use rscaler_types::{
    Event, EventType, PeerRole, Resource, RunState, SeriesInfo, Standing, Task, TaskState, Trigger,
    TriggerSubject,
};

use super::screen::{Line, Tag};
use super::seed::{LOAD, SCALED_CLUSTER};
use super::view::{Ended, View};

/// The period over which the sample rate is computed.
const RATE_MS: i64 = 10_000;
/// The maximum number of nodes whose load is shown.
const NODES_SHOWN: usize = 6;

/// Identifies a series: counter, node, instance.
type SeriesKey = (String, String, Option<String>);
/// Identifies what a trigger evaluates: trigger, node, index of the condition.
type SubjectKey = (String, Option<String>, Option<u8>);

/// What was already reported, so that only changes are reported.
#[derive(Debug, Default)]
pub(super) struct Story {
    begun: bool,
    leader: Option<u64>,
    term: u64,
    /// The names of all peers.
    names: BTreeMap<u64, String>,
    /// The peers that are alive according to the control plane.
    alive: BTreeSet<String>,
    pending: BTreeSet<SubjectKey>,
    /// The time of each series' latest sample, in ms.
    newest: BTreeMap<SeriesKey, i64>,
    /// The interval of the load counter in ms: the shortest time between two of its samples.
    interval: Option<i64>,
    /// The time of each view in ms, and the number of new samples in it.
    counts: VecDeque<(i64, usize)>,
    loads: BTreeMap<String, f64>,
    scaled: Option<(u32, f64)>,
}

impl Story {
    /// Describes what has changed in a view, oldest first. For the first view, nothing is reported about the leader and the samples.
    pub(super) fn describe_changes(&mut self, view: &View) -> Vec<Line> {
        self.names = view.peers.iter().map(|peer| (peer.id, peer.name.clone())).collect();
        self.alive = view.peers.iter().filter(|peer| peer.alive).map(|peer| peer.name.clone()).collect();
        let mut lines = self.describe_pending(view);
        lines.extend(view.events.iter().filter_map(|event| self.describe_event(event, &view.ended)));
        lines.extend(self.describe_leader(view));
        lines.extend(self.describe_gaps(view));
        self.count(view);
        self.scaled = view.scaled;
        self.begun = true;
        lines
    }

    /// The current state in one line. `running` contains the peers whose processes run: a peer that has lost contact to the
    /// others does not know which of them still run.
    pub(super) fn status(&self, running: &BTreeSet<&str>) -> String {
        let all = self.names.len();
        let alive = self.alive.iter().filter(|name| running.contains(name.as_str())).count();
        let leader = self.leader().filter(|name| running.contains(name));
        let leader = leader.map_or_else(|| "no leader".to_owned(), |name| format!("{name} leads"));
        let rate = self.rate().map_or_else(String::new, |rate| format!(" · {rate:.0} samples/s"));
        let scaled = self
            .scaled
            .map_or_else(String::new, |(hosts, busy)| format!(" · {SCALED_CLUSTER} {hosts} × {busy:.0} %"));
        format!("{alive} of {all} peers, {leader}{rate} · {LOAD}{}{scaled}", self.loads_in_words())
    }

    /// The last known load of each node.
    pub(super) fn loads(&self) -> &BTreeMap<String, f64> {
        &self.loads
    }

    /// The name of the current leader, if it is known.
    pub(super) fn leader(&self) -> Option<&str> {
        self.names.get(&self.leader?).map(String::as_str)
    }

    fn loads_in_words(&self) -> String {
        let mut loads: Vec<_> = self.loads.iter().collect();
        if loads.len() > NODES_SHOWN {
            loads.sort_by(|a, b| b.1.total_cmp(a.1));
            loads.truncate(NODES_SHOWN);
        }
        loads.iter().map(|(node, load)| format!("  {node} {load:.2}")).collect()
    }

    fn name(&self, peer: u64) -> String {
        self.names.get(&peer).cloned().unwrap_or_else(|| format!("peer {peer}"))
    }

    fn describe_leader(&mut self, view: &View) -> Option<Line> {
        // During an election there is no leader for a moment. This is only reported after a new leader was elected. A peer that
        // lags behind may report an old leader, which is recognized by its lower term.
        let leader =
            view.peers.iter().find(|peer| peer.role == PeerRole::Leader && peer.term >= self.term)?;
        let before = self.leader.replace(leader.id);
        self.term = leader.term;
        (self.begun && before != Some(leader.id)).then(|| Line {
            at: view.at,
            tag: Tag::Peer,
            text: format!("{} leads now (term {})", leader.name, leader.term),
        })
    }

    fn describe_pending(&mut self, view: &View) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut pending = BTreeSet::new();
        for (trigger, state) in &view.triggers {
            for subject in &state.subjects {
                let node = subject.node.as_ref().map(ToString::to_string);
                let key = (trigger.name.to_string(), node, subject.condition);
                let was = self.pending.contains(&key);
                let text = match subject.state {
                    Standing::Pending => {
                        pending.insert(key);
                        (!was).then(|| pending_text(trigger, subject))
                    }
                    Standing::Ok => was.then(|| {
                        let hold = trigger.spec.hold;
                        format!("{}{} is ok again: it did not hold for {hold}", trigger.name, on(subject))
                    }),
                    _ => None,
                };
                lines.extend(text.map(|text| Line { at: view.at, tag: Tag::Trigger, text }));
            }
        }
        self.pending = pending;
        lines
    }

    fn describe_event(&self, event: &Event, ended: &BTreeMap<u64, Ended>) -> Option<Line> {
        let peer = event.peer.map(|peer| self.name(peer)).unwrap_or_default();
        let message = event.text.clone();
        let (tag, text) = match event.kind {
            // Incidents are matched by `fact.kind`, because their `kind` is only that of their host or cluster.
            _ if event.fact.kind == "incident-opened" => (Tag::Firing, message),
            _ if event.fact.kind == "incident-ended" => (Tag::Trigger, message),
            EventType::TriggerFired => (Tag::Firing, message),
            EventType::TriggerRecovered | EventType::TriggerSilenced => (Tag::Trigger, message),
            // The trigger's event already mentions this run.
            EventType::RunStarted if event.actor == "system" => return None,
            EventType::RunStarted | EventType::TerminalOpened => {
                (Tag::Run, format!("{message}, by {}", event.actor))
            }
            EventType::RunFinished => match event.run.and_then(|run| Some((run, ended.get(&run)?))) {
                Some((id, ended)) => self.run_text(id, ended),
                None => (Tag::Run, message),
            },
            EventType::TaskLost => (Tag::Problem, message),
            EventType::PeerLost => {
                (Tag::Peer, format!("{peer} no longer answers: the others take over its work"))
            }
            EventType::PeerStarted => (Tag::Peer, format!("{peer} takes work")),
            EventType::PeerJoined => (Tag::Peer, format!("{peer} was admitted")),
            EventType::PeerRemoved => (Tag::Peer, format!("{peer} was removed")),
            EventType::PeerChanged => (Tag::Peer, message),
            EventType::NodeReachability | EventType::HostKey | EventType::Machine | EventType::Scaled => {
                (Tag::Node, message)
            }
            _ => (Tag::Demo, format!("{message}, by {}", event.actor)),
        };
        // The backticks around names are not needed here.
        let text = text.replace('`', "");
        Some(Line { at: event.at.to_jiff(), tag, text })
    }

    fn run_text(&self, id: u64, ended: &Ended) -> (Tag, String) {
        let Ended { run, tasks, more } = ended;
        let (tag, verdict) = match run.state {
            RunState::Succeeded => (Tag::Run, "succeeded"),
            RunState::Cancelled => (Tag::Run, "was cancelled"),
            RunState::Failed => (Tag::Problem, "failed"),
            RunState::Running => (Tag::Run, "goes on"),
        };
        let mut text = format!("run {id} {verdict}");
        if let Some(finished) = run.finished {
            // These times are in ticks of the replicated clock, so a short run seems to take no time.
            let seconds = finished.to_jiff().duration_since(run.created.to_jiff()).as_secs_f64();
            if seconds >= 0.1 {
                text.push_str(&format!(" after {seconds:.1} s"));
            }
        }
        if let Some(reason) = &run.reason {
            text.push_str(&format!(": {reason}"));
        }
        for (task, output) in tasks {
            text.push_str(&format!("; {}", self.task_text(task)));
            if let Some(output) = output {
                text.push_str(&format!(": \"{output}\""));
            }
        }
        if *more > 0 {
            text.push_str(&format!("; and {more} more"));
        }
        (tag, text)
    }

    fn task_text(&self, task: &Task) -> String {
        let mut text = task.title.clone();
        if let Some(node) = &task.node {
            text.push_str(&format!(" on {node}"));
        }
        if let Some(peer) = task.peer {
            text.push_str(&format!(" by {}", self.name(peer)));
        }
        if task.attempt > 1 {
            text.push_str(&format!(", attempt {}", task.attempt));
        }
        if task.state != TaskState::Succeeded {
            text.push_str(&format!(" ({})", task.reason.as_deref().unwrap_or("it did not succeed")));
        }
        text
    }

    /// Reports that the load of a node is read again after a gap, for example because its peer had ended.
    fn describe_gaps(&mut self, view: &View) -> Vec<Line> {
        let mut lines = Vec::new();
        for series in view.series.iter().filter(|series| series.counter == LOAD) {
            let before = self.newest.get(&key_of(series)).copied();
            let (Some((at, _)), Some(before)) = (series.last, before) else { continue };
            if at <= before {
                continue;
            }
            let gap = at - before;
            // A single missing sample is normal on a busy machine.
            if self.interval.is_some_and(|interval| gap > 2 * interval) {
                let seconds = gap as f64 / 1000.0;
                let text = format!("{} is read again, after {seconds:.0} s", series.node);
                lines.push(Line { at: view.at, tag: Tag::Samples, text });
            }
            self.interval = Some(self.interval.map_or(gap, |interval| interval.min(gap)));
        }
        lines
    }

    fn count(&mut self, view: &View) {
        let mut new = 0;
        self.loads.clear();
        for series in &view.series {
            let Some((at, value)) = series.last else { continue };
            let newest = self.newest.entry(key_of(series)).or_insert(i64::MIN);
            if at > *newest {
                *newest = at;
                new += 1;
            }
            if series.counter == LOAD {
                self.loads.insert(series.node.clone(), value);
            }
        }
        let now = view.at.as_millisecond();
        // It is unknown over which time the samples of the first view were collected.
        self.counts.push_back((now, if self.begun { new } else { 0 }));
        while self.counts.front().is_some_and(|(at, _)| now - at > RATE_MS) {
            self.counts.pop_front();
        }
    }

    /// The number of samples per second over the last seconds.
    fn rate(&self) -> Option<f64> {
        let first = self.counts.front()?.0;
        let last = self.counts.back()?.0;
        // Skip the first view: its samples were collected before it.
        let samples: usize = self.counts.iter().skip(1).map(|(_, new)| new).sum();
        (last > first).then(|| samples as f64 * 1000.0 / (last - first) as f64)
    }
}

fn key_of(series: &SeriesInfo) -> SeriesKey {
    (series.counter.clone(), series.node.clone(), series.instance.clone())
}

fn on(subject: &TriggerSubject) -> String {
    subject.node.as_ref().map_or_else(String::new, |node| format!(" on {node}"))
}

fn pending_text(trigger: &Resource<Trigger>, subject: &TriggerSubject) -> String {
    let condition =
        subject.condition.and_then(|position| trigger.spec.when.as_ref()?.get(usize::from(position)));
    let mut text = format!("{}{} is pending", trigger.name, on(subject));
    if let (Some(condition), Some(value)) = (condition, subject.value) {
        let op = rscaler_model::Operator::from(condition.op).as_str();
        text.push_str(&format!(": {} is {value:.2}, {op} {}", condition.counter, condition.threshold));
    } else if let Some(value) = subject.value {
        text.push_str(&format!(": the value is {value:.2}"));
    }
    format!("{text}; it fires when that holds for {}", trigger.spec.hold)
}

#[cfg(test)]
#[path = "story_test.rs"]
mod story_test;
