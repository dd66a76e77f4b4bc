//! `trigger`: shows states, runs steps by hand, and tests triggers against stored samples.

use std::path::PathBuf;

use clap::Subcommand;
use rscaler_client::{Client, RunFilter, TaskFilter};
use rscaler_types::{
    Acknowledge, Evidence, ExecuteTrigger, Kind, Name, RunState, Span, Standing, TestFiring, TestTrigger,
    TriggerFiring, TriggerState, TriggerSubject,
};
use serde::Deserialize;
use serde_json::Value;

use crate::complete;
use crate::failure::{Done, Failure};
use crate::objects::get::KindListArgs;
use crate::objects::kind;
use crate::output;
use crate::output::{Column, Format, ago, cell, coloured, moment, printable};
use crate::runs::run::Waiting;
use crate::values;

/// What can be done with triggers.
#[derive(Subcommand, Debug)]
pub enum TriggerCommand {
    /// List triggers with their state
    List(KindListArgs),
    /// Show the state of a trigger for each series
    Show {
        /// The trigger
        #[arg(value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
        name: Name,
    },
    /// Run a trigger's steps now
    #[command(name = "run", alias = "execute")]
    Execute {
        /// The trigger
        #[arg(value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
        name: Name,
        /// The host for steps with the target `firing-node`
        #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
        node: Option<Name>,
        #[command(flatten)]
        waiting: Waiting,
    },
    /// Acknowledge all open incidents of a trigger, so that they neither repeat nor escalate
    #[command(alias = "ack")]
    Acknowledge {
        /// The trigger
        #[arg(value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
        name: Name,
        /// What others should know
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Show when the trigger would have fired, according to past data, or run test files of promtool
    Test {
        /// The trigger
        #[arg(required_unless_present = "files", value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
        name: Option<Name>,
        /// Test files in the format of `promtool test rules`. They need no control plane
        #[arg(short, long = "file", value_name = "FILE", num_args = 1.., conflicts_with_all = ["name", "since"])]
        files: Vec<PathBuf>,
        /// How far back to look, such as 7d
        #[arg(long, default_value = "1d", value_name = "DURATION", value_parser = values::duration)]
        since: Span,
    },
}

const SUBJECTS: &[Column<TriggerSubject>] = &[
    ("host", |subject| cell(&subject.node)),
    ("instance", |subject| cell(&subject.instance)),
    ("condition", |subject| cell(&subject.condition)),
    ("state", |subject| standing(subject.state)),
    ("since", |subject| ago(&subject.since)),
    ("held", |subject| cell(&subject.held)),
    ("value", |subject| cell(&subject.value)),
];

const TEST_FIRINGS: &[Column<TestFiring>] = &[
    ("would have fired", |firing| moment(&firing.at)),
    ("host", |firing| cell(&firing.node)),
    ("recovered", |firing| moment(&firing.recovered)),
    ("saw", |firing| fired_sample(&firing.evidence)),
];

/// Formats a table cell from the live state that was added to a trigger's document.
pub(crate) fn status_cell(trigger: &Value, cell: fn(&TriggerState) -> String) -> String {
    let status = TriggerState::deserialize(&trigger["status"]);
    status.map_or_else(|_| "-".to_string(), |status| cell(&status))
}

/// Returns the data that `triggers list` prints for a trigger in machine-readable formats.
fn listed(trigger: &Value) -> Value {
    let mut listed = trigger["status"].clone();
    listed["name"] = trigger["name"].clone();
    listed["cluster"] = kind::clusters(trigger).into();
    listed
}

pub(crate) fn state(trigger: &TriggerState) -> String {
    if trigger.enabled { standing(trigger.state) } else { "disabled".to_string() }
}

pub(super) fn standing(standing: Standing) -> String {
    let text = cell(&standing);
    match standing {
        Standing::Firing => coloured(&text, 31),
        Standing::Pending | Standing::NoData => coloured(&text, 33),
        Standing::Ok => coloured(&text, 32),
        Standing::Recovering | Standing::Waiting => text,
    }
}

/// When a trigger last fired, and why it does not fire now although its condition holds.
fn last_fired(firing: &TriggerFiring) -> String {
    let node = firing.node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    let held = firing.held_back.as_ref();
    if firing.fired.is_none() {
        return match held {
            Some(why) => format!("would have fired{node}, but was held back: {why}"),
            None => format!("has not fired{node} yet"),
        };
    }
    let what = if firing.active { "steps held back" } else { "held back" };
    let held = held.map(|why| format!("; {what}: {why}")).unwrap_or_default();
    format!("last fired{node} {} ago{}{held}", ago(&firing.fired), followed(firing))
}

/// A line for the last firing on each host. The firings of single series name no host, so one line stands for all of them.
fn last_firings(state: &TriggerState) -> Vec<String> {
    let is_of_series = |firing: &&TriggerFiring| firing.node.is_none();
    let failed = newest(state, |firing| is_of_series(firing) && firing.run_state == Some(RunState::Failed));
    let count = state.firings.iter().filter(is_of_series).count();
    let others = if count > 1 { format!(" (one of {count} series)") } else { String::new() };
    let of_series = failed.or_else(|| newest(state, is_of_series)).map(|firing| last_fired(firing) + &others);
    state.firings.iter().filter(|firing| !is_of_series(firing)).map(last_fired).chain(of_series).collect()
}

/// Describes the run that followed a firing, such as `, run 7 failed: ...`.
fn followed(firing: &TriggerFiring) -> String {
    let Some(run) = firing.run else {
        return firing.refused.as_ref().map(|why| format!(", no run followed: {why}")).unwrap_or_default();
    };
    match (firing.run_state, &firing.run_reason) {
        (Some(RunState::Failed), Some(why)) => format!(", run {run} {}: {why}", coloured("failed", 31)),
        (Some(state), _) => format!(", run {run} {}", cell(&state)),
        (None, _) => format!(", run {run}"),
    }
}

/// Looks at the last firing on each host, and returns the newest one whose run failed.
pub(crate) fn failed_run(state: &TriggerState) -> Option<&TriggerFiring> {
    newest(state, |firing| firing.run_state == Some(RunState::Failed))
}

fn newest(state: &TriggerState, is_wanted: impl Fn(&&TriggerFiring) -> bool) -> Option<&TriggerFiring> {
    state.firings.iter().filter(is_wanted).max_by_key(|firing| (firing.fired, firing.run))
}

/// The result of the run that followed the last firing. If there is a firing for each host, one whose run failed comes first.
pub(crate) fn last_run(state: &TriggerState) -> String {
    match failed_run(state) {
        Some(failed) => format!("{} {}", cell(&failed.run), coloured("failed", 31)),
        None => newest(state, |_| true).map_or_else(|| "-".to_string(), |firing| cell(&firing.run_state)),
    }
}

/// The sample that made a trigger fire: `disk{/var} 93.5`.
fn fired_sample(evidence: &[Evidence]) -> String {
    // The samples of the series that fired come first, the newest of them last.
    let Some(sample) = evidence.iter().take_while(|sample| is_same_series(sample, &evidence[0])).last()
    else {
        return String::new();
    };
    let instance = sample.instance.as_ref().map(|name| format!("{{{}}}", printable(name)));
    let value = sample.value.map_or_else(|| "no data".to_string(), |value| cell(&value));
    format!("{}{} {value}", cell(&sample.counter), instance.unwrap_or_default())
}

fn is_same_series(one: &Evidence, other: &Evidence) -> bool {
    one.counter == other.counter
        && one.node == other.node
        && one.jvm == other.jvm
        && one.instance == other.instance
}

/// The state of a trigger, and then a line for its condition, its problem and each of its last firings.
pub(crate) fn summary(status: &TriggerState, trigger: &Value) -> Vec<String> {
    let mut lines = vec![state(status), format!("fires when {}", kind::condition(trigger))];
    lines.extend(status.problem.iter().map(|problem| coloured(&printable(problem), 33)));
    lines.extend(last_firings(status));
    if let Some(one) = &status.acknowledged {
        lines.push(format!("acknowledged by {} at {}: {}", one.by, moment(&one.at), printable(&one.note)));
    }
    lines
}

pub(crate) async fn run(client: &Client, format: Format, command: TriggerCommand) -> Done {
    match command {
        TriggerCommand::List(args) => args.print(client, format, Kind::Trigger, listed).await,
        TriggerCommand::Show { name } => {
            let status = client.trigger_state(name.as_str()).await?;
            if format != Format::Table {
                return output::object(format, &status);
            }
            let trigger: Value = client.get(Kind::Trigger, name.as_str()).await?;
            output::print_line(&format!("{name}: {}", summary(&status, &trigger).join("\n  ")))?;
            let filter = RunFilter { messages_of: Some(name.clone()), ..RunFilter::default() };
            for run in client.runs(&filter, 5).await? {
                let to = cell(&run.steps.first().map(|step| &step.action));
                let title = cell(&run.cause.reason);
                let task = client.tasks(&TaskFilter::of_run(run.id), 1).await?.pop();
                let why = match &run.reason {
                    // While a message is being retried, only its task knows what went wrong.
                    None if run.state == RunState::Running => {
                        task.and_then(|mut task| task.history.pop()?.reason)
                    }
                    reason => reason.clone(),
                };
                let result =
                    cell(&run.state) + &why.map(|why| format!(", {}", printable(&why))).unwrap_or_default();
                output::print_line(&format!(
                    "  message to {to} at {}, run {}: {title}: {result}",
                    moment(&run.created),
                    run.id
                ))?;
            }
            if trigger["expr"].is_string() {
                return super::alerts::print(format, &super::alerts::read(client, Some(&name), None).await?);
            }
            output::items(format, &status.subjects, SUBJECTS)
        }
        TriggerCommand::Execute { name, node, waiting } => {
            let lacks_host = node.is_none();
            let started = client.execute_trigger(name.as_str(), &ExecuteTrigger { node }).await;
            let started = started.map_err(|error| match error.problem() {
                Some(problem)
                    if lacks_host && problem.errors.iter().any(|error| error.pointer == "/node") =>
                {
                    Failure::Usage(format!("the steps of `{name}` need `--host`"))
                }
                _ => Failure::from(error),
            })?;
            waiting.finish(client, format, started, "run ").await
        }
        TriggerCommand::Acknowledge { name, note } => {
            let state = client.acknowledge(name.as_str(), &Acknowledge { note }).await?;
            match format {
                Format::Table => output::print_line(&format!("{name} is acknowledged")),
                _ => output::object(format, &state),
            }
        }
        TriggerCommand::Test { name: None, files, .. } => super::rules::test(format, &files),
        TriggerCommand::Test { name: Some(name), since, .. } => {
            let request = TestTrigger { since: Some(since), ..TestTrigger::default() };
            let test = client.test_trigger(name.as_str(), &request).await?;
            if format != Format::Table {
                return output::object(format, &test);
            }
            eprintln!("{} samples since {}", test.samples, moment(&test.from));
            if test.rolled_up_before.is_some() {
                let before = moment(&test.rolled_up_before);
                eprintln!(
                    "the time before {before} was tested only on rollups or in coarse steps, so some firings may be missing"
                );
            }
            if test.firings.is_empty() && test.samples == 0 {
                return output::print_line("there are no samples to test it against");
            }
            if test.firings.is_empty() {
                return output::print_line(&format!("`{name}` would not have fired"));
            }
            output::items(format, &test.firings, TEST_FIRINGS)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A trigger with these last firings.
    fn trigger(firings: Value) -> TriggerState {
        let state = json!({"trigger": "busy", "enabled": true, "state": "ok", "since": null, "watched_from": null,
            "firings": firings, "subjects": [], "more": 0});
        serde_json::from_value(state).unwrap()
    }

    #[test]
    fn a_disabled_trigger_is_called_so() {
        let enabled = trigger(json!([]));
        assert!(state(&enabled).contains("ok"));
        assert_eq!(state(&TriggerState { enabled: false, ..enabled }), "disabled");
    }

    #[test]
    fn a_trigger_whose_run_failed_does_not_look_as_if_it_had_worked() {
        let failed = json!({"active": false, "fired": "2026-01-02T03:04:05Z", "run": 7, "run_state": "failed",
            "run_reason": "`tidy` failed on 1 of 1"});
        let later =
            json!({"active": false, "fired": "2026-01-02T03:04:06Z", "run": 9, "run_state": "failed"});
        let succeeded =
            json!({"active": false, "fired": "2026-01-02T03:04:09Z", "run": 8, "run_state": "succeeded"});
        let all = trigger(json!([failed, later, succeeded]));
        let message = last_fired(&all.firings[0]);
        assert!(message.contains("run 7") && message.ends_with(": `tidy` failed on 1 of 1"), "{message}");
        assert!(last_fired(&all.firings[2]).ends_with(", run 8 succeeded"));
        assert!(last_run(&all).starts_with("9 "));
        assert!(last_run(&trigger(json!([failed, succeeded]))).starts_with("7 "));
        assert_eq!(last_run(&trigger(json!([succeeded]))), "succeeded");
    }

    #[test]
    fn the_firings_of_several_series_are_one_line() {
        let fired = |run: u64| json!({"active": true, "fired": "2026-01-02T03:04:05Z", "run": run});
        let lines = last_firings(&trigger(json!([fired(7), fired(9), fired(8)])));
        assert!(lines.len() == 1 && lines[0].ends_with("run 9 (one of 3 series)"), "{lines:?}");
    }

    #[test]
    fn a_trigger_that_was_held_back_and_never_fired_is_not_shown_as_fired() {
        let held = json!([{"node": "web01", "active": false, "held_back": "maintenance now"}]);
        let mut firing = trigger(held).firings.remove(0);
        assert_eq!(last_fired(&firing), "would have fired on web01, but was held back: maintenance now");
        firing.fired = Some("2026-01-02T03:04:05Z".parse().unwrap());
        let message = last_fired(&firing);
        assert!(
            message.starts_with("last fired on web01 ") && message.ends_with("; held back: maintenance now"),
            "{message}"
        );
    }
}
