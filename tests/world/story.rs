//! Tells what has happened in a world, and reduces a failing scenario to the events that matter.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::LazyLock;

use rscaler_model::EventId;
use rscaler_planners::clusters::placement::{self, Placement};
use rscaler_state::State;

use crate::Seconds;
use crate::plane::{Plane, web};
use crate::scenario::Scenario;
use crate::world::{Outcome, play};

/// A longer story loses its middle.
const LINES_MAX: usize = 70;

#[derive(PartialEq, Debug, Default)]
pub(crate) struct Story {
    lines: Vec<(Seconds, String)>,
    pub(crate) installed_versions: Vec<u32>,
    last_event: Option<EventId>,
    verdicts: BTreeSet<String>,
}

impl Story {
    pub(crate) fn add(&mut self, now: Seconds, line: String) {
        self.lines.push((now, line));
    }

    pub(crate) fn text(self) -> String {
        let mut lines = self.lines;
        if lines.len() > LINES_MAX && !is_verbose() {
            let middle = LINES_MAX - 20..lines.len() - 20;
            let gap = (lines[middle.start].0, format!("... {} more lines", middle.len()));
            lines.splice(middle, [gap]);
        }
        let mut text = String::new();
        for (at, line) in lines {
            writeln!(text, "{at:5} s  {line}").unwrap();
        }
        text
    }

    pub(crate) fn copy_events(&mut self, now: Seconds, plane: &Plane) {
        if !is_verbose() {
            return;
        }
        plane.read(|state| {
            let new: Vec<_> =
                state.events_before(None).take_while(|event| Some(event.id) > self.last_event).collect();
            self.lines.extend(new.iter().rev().map(|event| (now, format!("    ({})", event.message))));
            self.last_event = state.events_before(None).next().map(|event| event.id);
            let verdicts = verdicts(state);
            self.lines
                .extend(verdicts.difference(&self.verdicts).map(|verdict| (now, format!("    [{verdict}]"))));
            self.verdicts = verdicts;
        });
    }
}

/// What the planner believes about each host that is set up.
fn verdicts(state: &State) -> BTreeSet<String> {
    let cluster = rscaler_state::clusters::observe(state, &web());
    let mut lines = BTreeSet::new();
    for Placement { host, condition, rule, .. } in placement::of_hosts(&cluster) {
        let Some(node) = state.node(&host) else { continue };
        let mark = state.machine(&host).and_then(|machine| machine.replace);
        let mark = mark.map(|reason| format!(", marked as {reason:?}")).unwrap_or_default();
        lines.insert(format!("{host} at {}: {condition:?}, {rule:?}{mark}", node.hostname));
    }
    lines
}

/// Removes each event that the scenario does not need for an outcome of this kind.
pub(crate) fn reduce(mut scenario: Scenario, level: u16, is_same: impl Fn(Outcome) -> bool) -> Scenario {
    for position in (0..scenario.events.len()).rev() {
        let mut shorter = scenario.clone();
        shorter.events.remove(position);
        if is_same(play(&shorter, level)) {
            scenario = shorter;
        }
    }
    scenario
}

/// Plays the scenario, and returns its story with its events and its requests.
pub(crate) fn play_and_describe(scenario: &Scenario, level: u16) -> String {
    let Outcome { verdict, story, requests } = play(scenario, level);
    let Scenario { events, calm_at, final_load, .. } = scenario;
    let violation = verdict.err().map(|violation| violation.to_string()).unwrap_or_default();
    format!("{}{events:?}, calm: ({calm_at}, {final_load})\n{requests}\n{violation}", story.text())
}

/// Whether each seed or scenario tells its whole story, with rscaler's own events.
pub(crate) fn is_verbose() -> bool {
    static IS_VERBOSE: LazyLock<bool> = LazyLock::new(|| std::env::var_os("WORLD_VERBOSE").is_some());
    *IS_VERBOSE
}
