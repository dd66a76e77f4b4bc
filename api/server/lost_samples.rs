//! Tracks the remote-write samples that this peer has not stored, because most agents do not report such losses.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rscaler_command::plans::SampleLoss;
use rscaler_decide::hold::FRESH_INTERVALS;
use rscaler_model::Name;

/// A loss is reported for this long. That is less than the `for` of its trigger, so a single loss sends no notification.
const COUNTS_MIN: Duration = Duration::from_secs(150);
/// Repeated losses are reported for twice the time between them, but at most for this long.
const COUNTS_MAX: Duration = Duration::from_secs(3600);
/// If a sender had a sample stored within this time, its unwanted requests do not count as losses.
const RECENT_SUCCESS_WINDOW: Duration = Duration::from_secs(600);
/// A message names at most this many counters.
const NAMED_MAX: usize = 5;

/// The losses of each sender. Only authenticated clients are recorded, so their number is bounded.
#[derive(Default)]
pub(crate) struct LostSamples(Mutex<BTreeMap<String, Sender>>);

#[derive(Default)]
struct Sender {
    stored: Option<Instant>,
    loss: Option<Loss>,
    /// By the name of the counter.
    for_push: BTreeMap<Name, PushLoss>,
}

struct Loss {
    at: Instant,
    counts_for: Duration,
    why: String,
    /// Whether the samples were dropped because no counter is configured to store them.
    is_unwanted: bool,
}

/// A series that an agent has sent under the name of a `push` counter, which takes no samples by remote write.
pub(crate) struct SentForPush {
    pub(crate) counter: Name,
    /// The counter's interval.
    pub(crate) interval: Duration,
    /// A hash of the labels.
    pub(crate) series: u64,
    pub(crate) fault: Option<PushFault>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum PushFault {
    /// No counter of type `remote-write` stores the series.
    NotStored,
    /// The series is stored, but the object that is named here still reads the `push` counter, which gets no samples of that host.
    StillRead(String),
}

/// The last series with a fault among those of one `push` counter.
struct PushLoss {
    series: u64,
    fault: PushFault,
    until: Instant,
}

impl LostSamples {
    pub(crate) fn note_stored(&self, sender: String) {
        let mut all = self.0.lock();
        let own = all.entry(sender).or_default();
        own.stored = Some(Instant::now());
        own.loss.take_if(|loss| loss.is_unwanted);
    }

    pub(crate) fn note_loss(&self, sender: String, why: &str) {
        self.0.lock().entry(sender).or_default().lose(why, false);
    }

    /// Records a request of which no counter wants any sample. It counts as a loss only if nothing from this sender was stored recently.
    pub(crate) fn note_unwanted(&self, sender: String, why: &str) {
        let mut all = self.0.lock();
        let own = all.entry(sender).or_default();
        if own.stored.is_none_or(|at| at.elapsed() > RECENT_SUCCESS_WINDOW) {
            own.lose(why, true);
        }
    }

    /// Records faults, and ends a fault as soon as its series arrives without it. Other series don't end it, because an agent spreads its
    /// series over many requests.
    pub(crate) fn note_sent_for_push(&self, sender: &str, sent: &[SentForPush]) {
        if sent.is_empty() {
            return;
        }
        let now = Instant::now();
        let mut all = self.0.lock();
        let losses = &mut all.entry(sender.to_string()).or_default().for_push;
        for one in sent.iter().filter(|one| one.fault.is_none()) {
            if losses.get(&one.counter).is_some_and(|loss| loss.series == one.series) {
                losses.remove(&one.counter);
            }
        }
        for SentForPush { counter, interval, series, fault } in sent {
            let Some(fault) = fault.clone() else { continue };
            let until = now + (*interval * FRESH_INTERVALS).max(COUNTS_MIN);
            losses.insert(counter.clone(), PushLoss { series: *series, fault, until });
        }
    }

    /// The losses that count now. `is_push` says whether a `push` counter of this name still exists.
    pub(crate) fn present(&self, is_push: impl Fn(&Name) -> bool) -> Vec<SampleLoss> {
        let now = Instant::now();
        let mut all = self.0.lock();
        all.retain(|_, own| {
            own.for_push.retain(|counter, loss| now < loss.until && is_push(counter));
            let mut times = own.stored.into_iter().chain(own.loss.as_ref().map(|loss| loss.at));
            !own.for_push.is_empty() || times.any(|at| at.elapsed() < COUNTS_MAX)
        });
        let mut present = Vec::new();
        for (sender, own) in all.iter() {
            // A sender has one alert, which shows its first loss.
            if let Some(why) = own.push_fault() {
                present.push(SampleLoss { sender: sender.clone(), why, is_unwanted: false });
            }
            if let Some(Loss { at, counts_for, why, is_unwanted }) = &own.loss
                && at.elapsed() < *counts_for
            {
                present.push(SampleLoss {
                    sender: sender.clone(),
                    why: why.clone(),
                    is_unwanted: *is_unwanted,
                });
            }
        }
        present
    }
}

/// Explains [`PushFault::NotStored`] for some counters.
pub(crate) fn not_stored(counters: &[&Name]) -> String {
    let mut named: Vec<String> = counters.iter().take(NAMED_MAX).map(|name| format!("`{name}`")).collect();
    if counters.len() > NAMED_MAX {
        named.push("and others".to_string());
    }
    format!(
        "a counter of type push takes no samples by remote write, and no other counter stores the metric of {}: \
         let a counter of type remote-write accept it, rewrite its triggers with `expr`, and delete the push counter",
        named.join(", ")
    )
}

impl Sender {
    /// Describes the faults of `push` counters. Lost samples come first.
    fn push_fault(&self) -> Option<String> {
        let lost = self.for_push.iter().filter(|(_, loss)| loss.fault == PushFault::NotStored);
        let lost: Vec<&Name> = lost.map(|(counter, _)| counter).collect();
        if !lost.is_empty() {
            return Some(not_stored(&lost));
        }
        self.for_push.iter().find_map(|(counter, loss)| match &loss.fault {
            PushFault::NotStored => None,
            PushFault::StillRead(reader) => Some(format!(
                "{reader} still reads counter `{counter}`, whose type push takes no samples by remote write: \
                 let it read the agent's metric with PromQL, such as `expr` in a trigger, and delete the push counter"
            )),
        })
    }

    fn lose(&mut self, why: &str, is_unwanted: bool) {
        let between = self.loss.as_ref().map(|last| last.at.elapsed()).unwrap_or_default();
        let counts_for = (between * 2).clamp(COUNTS_MIN, COUNTS_MAX);
        self.loss = Some(Loss { at: Instant::now(), counts_for, why: why.to_string(), is_unwanted });
    }
}
