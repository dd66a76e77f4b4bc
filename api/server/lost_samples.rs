//! Tracks the remote-write samples that this peer has not stored, because most agents do not report such losses.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// A loss is reported for this long. That is less than the `for` of its trigger, so a single loss sends no notification.
const COUNTS_MIN: Duration = Duration::from_secs(150);
/// Repeated losses are reported for twice the time between them, but at most for this long.
const COUNTS_MAX: Duration = Duration::from_secs(3600);
/// If a sender had a sample stored within this time, its unwanted requests do not count as losses.
const RECENT_SUCCESS_WINDOW: Duration = Duration::from_secs(600);

/// The losses of each sender. Only authenticated clients are recorded, so their number is bounded.
#[derive(Default)]
pub(crate) struct LostSamples(Mutex<BTreeMap<String, Sender>>);

#[derive(Default)]
struct Sender {
    stored: Option<Instant>,
    loss: Option<Loss>,
}

#[derive(Clone)]
pub(crate) struct Loss {
    at: Instant,
    counts_for: Duration,
    pub(crate) why: String,
    /// Whether the samples were dropped because no counter is configured to store them.
    pub(crate) is_unwanted: bool,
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

    /// The losses that count now, each with its sender.
    pub(crate) fn present(&self) -> Vec<(String, Loss)> {
        let mut all = self.0.lock();
        all.retain(|_, sender| {
            sender
                .stored
                .into_iter()
                .chain(sender.loss.as_ref().map(|loss| loss.at))
                .any(|at| at.elapsed() < COUNTS_MAX)
        });
        let losses = all.iter().filter_map(|(sender, own)| Some((sender.clone(), own.loss.clone()?)));
        losses.filter(|(_, loss)| loss.at.elapsed() < loss.counts_for).collect()
    }
}

impl Sender {
    fn lose(&mut self, why: &str, is_unwanted: bool) {
        let between = self.loss.as_ref().map(|last| last.at.elapsed()).unwrap_or_default();
        let counts_for = (between * 2).clamp(COUNTS_MIN, COUNTS_MAX);
        self.loss = Some(Loss { at: Instant::now(), counts_for, why: why.to_string(), is_unwanted });
    }
}
