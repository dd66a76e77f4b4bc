//! Pushes samples with spikes at known times. Each spike must make the trigger fire exactly once, at its own sample.
//! It gets one run, unless the run of an earlier spike on that node is still open.

use std::collections::BTreeMap;

use rand::Rng;
use rand::rngs::StdRng;
use rscaler_command::{Command, Reply, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_model::{Cause, EventKind, Evidence, Run, SeriesKey};
use rscaler_series::KeyRef;
use rscaler_state::State;

use super::asking::Asking;
use super::objects::{NODES, THRESHOLD, node};
use super::world::World;
use crate::simulated::{chance, clock};

/// The time between two batches for a node, in ms.
const EVERY_MS: u64 = 250;
/// The number of samples in a batch, and the time between them in ms.
const BATCH: i64 = 8;
const STEP_MS: i64 = 30;

/// The node and the time of a sample.
type Spike = (String, i64);

/// The source of one node's samples.
#[derive(Default)]
struct Source {
    under_way: Option<(Asking, Vec<(i64, f64)>)>,
    next: u64,
    /// Accepted samples.
    taken: BTreeMap<i64, f64>,
}

/// Pushes the samples of all nodes, and checks the trigger.
pub(crate) struct Spikes {
    chance: StdRng,
    sources: Vec<Source>,
    problem: Option<String>,
}

impl Spikes {
    pub(crate) fn new(seed: u64) -> Spikes {
        // The trigger ignores samples from before its creation.
        let begin = clock::now() + 500;
        let sources = (0..NODES).map(|nth| Source { next: begin + nth * 37, ..Source::default() }).collect();
        Spikes { chance: chance::source(seed, "spikes"), sources, problem: None }
    }

    /// Collects answers and pushes the batches that are due.
    pub(crate) fn step(&mut self, world: &World) {
        self.collect(world);
        let now = clock::now();
        for (nth, source) in self.sources.iter_mut().enumerate() {
            if source.under_way.is_some() || now < source.next {
                continue;
            }
            source.next = now + EVERY_MS;
            let now = clock::BEGIN_MS + i64::try_from(now).unwrap_or(i64::MAX);
            let samples: Vec<(i64, f64)> = (0..BATCH)
                .map(|nth| {
                    let is_spike = self.chance.random_ratio(1, 25);
                    (now - (BATCH - 1 - nth) * STEP_MS, if is_spike { 20.0 } else { 1.0 })
                })
                .collect();
            let key = SeriesKey {
                counter: "load".into(),
                node: node(nth as u64).as_str().into(),
                target_labels: None,
                own_labels: None,
            };
            let batch = SampleBatch {
                source: SampleSource::Push,
                keys: vec![key],
                rows: samples
                    .iter()
                    .map(|(at, value)| SampleRow { series: RowSeries::New(0), at: *at, value: *value })
                    .collect(),
            };
            source.under_way = Some((Asking::new(Command::Samples(batch), &mut self.chance), samples));
        }
    }

    /// Collects answers.
    pub(crate) fn collect(&mut self, world: &World) {
        for source in &mut self.sources {
            let Some((mut asking, samples)) = source.under_way.take() else { continue };
            match asking.step(world, &mut self.chance) {
                None => source.under_way = Some((asking, samples)),
                Some(Ok(Reply::Samples { dropped: 0, .. })) => source.taken.extend(samples),
                Some(other) => self.problem = Some(format!("samples were answered with {other:?}")),
            }
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.sources.iter().all(|source| source.under_way.is_none())
    }

    /// How many samples were accepted.
    pub(crate) fn taken(&self) -> usize {
        self.sources.iter().map(|source| source.taken.len()).sum()
    }

    /// Checks the samples and the trigger against the final state of a peer.
    pub(crate) fn verdict(&self, state: &State) -> Result<usize, String> {
        if let Some(problem) = &self.problem {
            return Err(problem.clone());
        }
        let fired = firings(state)?;
        let mut expected: BTreeMap<Spike, usize> = BTreeMap::new();
        for (nth, source) in self.sources.iter().enumerate() {
            let node = node(nth as u64);
            let mut was_over = false;
            for (at, value) in &source.taken {
                let is_over = *value > THRESHOLD;
                if is_over && !was_over {
                    expected.insert((node.clone(), *at), 1);
                }
                was_over = is_over;
            }
            let kept: BTreeMap<i64, f64> = {
                let key = KeyRef { counter: "load", node: &node, target_labels: None, own_labels: None };
                let id = state.series().id(key);
                id.map_or_else(BTreeMap::new, |id| {
                    state.series().window(id, 0, i64::MAX).into_iter().collect()
                })
            };
            // Older samples are already in blocks.
            let first = kept.keys().next().copied().unwrap_or(0);
            let recent = source.taken.range(first..);
            if let Some((at, _)) = recent.into_iter().find(|(at, value)| kept.get(at) != Some(value)) {
                return Err(format!("the sample of {node} at {at} was taken, and is not there"));
            }
            if let Some(at) = kept.keys().find(|at| !source.taken.contains_key(at)) {
                return Err(format!("the sample of {node} at {at} was not acknowledged, and is there"));
            }
        }
        if let Some((missed, _)) = expected.iter().find(|(spike, _)| !fired.contains_key(spike)) {
            return Err(format!("the trigger did not fire at {missed:?}"));
        }
        match fired.iter().find(|(spike, count)| expected.get(spike) != Some(count)) {
            Some((spike, count)) => Err(format!("the trigger fired {count} times at {spike:?}")),
            None => Ok(fired.len()),
        }
    }
}

fn spike_of(sample: &Evidence) -> Spike {
    (sample.series.node.to_string(), sample.at.0)
}

/// How often the trigger has fired at each sample. It is an error if the runs don't fit these firings.
fn firings(state: &State) -> Result<BTreeMap<Spike, usize>, String> {
    let mut runs: BTreeMap<Spike, &Run> = BTreeMap::new();
    for run in state.runs_before(None) {
        let Cause::Trigger { evidence, .. } = &run.cause else { continue };
        for spike in evidence.iter().map(spike_of) {
            if runs.insert(spike.clone(), run).is_some() {
                return Err(format!("the spike {spike:?} has two runs"));
            }
        }
    }
    let mut fired: BTreeMap<Spike, usize> = BTreeMap::new();
    for event in state.events_before(None) {
        let EventKind::TriggerFired { evidence, run, .. } = &event.kind else { continue };
        for spike in evidence.iter().map(spike_of) {
            let before = runs.range((spike.0.clone(), i64::MIN)..spike.clone()).next_back();
            let had_to_wait =
                before.is_some_and(|(_, earlier)| earlier.finished.is_none_or(|end| end >= event.at));
            let has_run = run.is_some() && runs.get(&spike).map(|found| found.id) == *run;
            if !has_run && !had_to_wait {
                return Err(format!("the spike {spike:?} got no run, although its node had none"));
            }
            *fired.entry(spike).or_default() += 1;
        }
    }
    match runs.keys().find(|spike| !fired.contains_key(spike)) {
        Some(spike) => Err(format!("the spike {spike:?} has a run, but no firing")),
        None => Ok(fired),
    }
}
