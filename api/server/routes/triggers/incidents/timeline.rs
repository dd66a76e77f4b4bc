//! The timeline of an incident: its own entries, and the history of its host from the day before it to its end.

use std::borrow::Cow;
use std::ops::Range;

use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_model::{DAY, EntryKind, Incident, Kind, Run, RunState, Target, Timestamp, TriggerSource};
use rscaler_state::State;
use rscaler_state::host_history::{self, ReachedRun};
use rscaler_types::old_wording;
use rscaler_types::{HostChange, IncidentEntry, Problem, ResourceRef, Time};
use rscaler_util::encodings::Undelivered;

use crate::request::Request;
use crate::routes::fleet::history::boots::{self, Boot};
use crate::routes::fleet::history::changes::{History, Position};
use crate::routes::fleet::history::fold::Absence;

/// A timeline shows at most this many changes in each of three periods: before the condition held, until the trigger fired, and
/// afterwards. Separate limits keep later changes from displacing the cause.
const CHANGES_MAX: usize = 20;

fn line(at: impl Into<Time>, kind: &str, text: String) -> IncidentEntry {
    IncidentEntry {
        at: at.into(),
        kind: kind.to_string(),
        text,
        run: None,
        run_state: None,
        output: String::new(),
        name: None,
        failure: None,
    }
}

/// Rewords the comparison in an alert's summary. This applies only to conditions on a counter, because all other summaries come from
/// users' templates.
pub(super) fn reword_comparison(state: &State, incident: &Incident, text: String) -> String {
    match state.trigger(&incident.trigger).map(|trigger| &trigger.source) {
        Some(TriggerSource::Conditions(_)) => old_wording::comparison(&text),
        _ => text,
    }
}

/// Returns the time range of the timeline: from the day before the incident until just after its end.
fn times_of(incident: &Incident) -> Range<Timestamp> {
    incident.began - DAY..incident.end.map_or(Timestamp(i64::MAX), |(ended, _)| just_after(ended))
}

fn just_after(at: Timestamp) -> Timestamp {
    Timestamp(at.0.saturating_add(1))
}

/// Returns the reboots of the incident's host. They are read without the lock of the state.
pub(super) async fn boots_of(request: &Request, incident: &Incident) -> Result<Vec<Boot>, Problem> {
    match &incident.alert.node {
        Some(host) => boots::read(request, host, times_of(incident)).await,
        None => Ok(Vec::new()),
    }
}

/// Returns the history of the incident's host or cluster, with the cluster's releases and the edits of the incident's trigger.
fn history_of<'a>(
    state: &'a State,
    caller: &'a Caller,
    incident: &'a Incident,
    boots: &'a [Boot],
) -> History<'a> {
    let since = times_of(incident).start;
    let mut history = match (&incident.alert.node, &incident.alert.cluster) {
        (Some(host), _) => History::of_host(state, caller, host, since, boots),
        (None, Some(cluster)) => History::of_cluster(state, caller, cluster, since),
        (None, None) => History::empty(state, caller, since),
    };
    if let (Some(host), Some(cluster)) = (&incident.alert.node, &incident.alert.cluster) {
        history.add_releases(cluster, host);
    }
    history.add_edits(Kind::Trigger, &incident.trigger);
    history.add_deleted_runs(&incident.earlier_runs);
    history
}

/// Returns the changes that the incident's timeline shows, oldest first.
fn changes_in(history: &History<'_>, incident: &Incident) -> Vec<IncidentEntry> {
    let times = times_of(incident);
    let bounds = [times.start, just_after(incident.began), just_after(incident.fired), times.end];
    let mut entries = Vec::new();
    for period in bounds.map(Position::first_at).windows(2) {
        let page = history.page(period[0]..period[1], CHANGES_MAX);
        if page.next.is_some()
            && let Some(oldest) = page.changes.last()
        {
            entries.push(line(oldest.at, "note", "some changes before this are left out".to_string()));
        }
        entries.extend(page.changes.into_iter().rev().map(entry_of));
    }
    entries
}

fn entry_of(change: HostChange) -> IncidentEntry {
    // Show runs that people started as edits, because earlier releases of rscaler listed them that way.
    let author = change.by.as_deref().and_then(|by| by.split('/').next());
    let is_by_person = matches!(author, Some("user" | "token" | "oidc"));
    let kind = if change.kind == "run" && is_by_person { "edit" } else { &change.kind };
    IncidentEntry { run: change.run, run_state: change.state, ..line(change.at, kind, change.text) }
}

pub(super) fn of(
    state: &State,
    caller: &Caller,
    incident: &Incident,
    boots: &Result<Vec<Boot>, Problem>,
    unmeasured: Option<Time>,
    missing: Option<&str>,
) -> Vec<IncidentEntry> {
    let mut history = history_of(state, caller, incident, boots.as_deref().unwrap_or_default());
    let mut entries = Vec::new();
    for entry in &incident.entries {
        entries.push(match entry.kind {
            EntryKind::Release => Cow::Owned(release_in_detail(state, &history, entry.clone())),
            _ => Cow::Borrowed(entry),
        });
    }
    for run in incident.entries.iter().filter_map(|entry| entry.run) {
        history.remove_run(run);
    }
    let mut all = changes_in(&history, incident);
    if let Err(problem) = boots {
        all.push(line(incident.began, "note", format!("reboots could not be read: {}", problem.detail)));
    }
    if incident.began < incident.fired {
        all.push(line(incident.began, "began", "the condition began to hold".to_string()));
    }
    entries.sort_by_key(|entry| (entry.at, sort_key(entry.kind)));
    all.extend(entries.into_iter().map(|entry| shown(state, caller, incident, &entry)));
    if let Some(since) = unmeasured {
        let series = missing.map(|series| format!(": {series} is missing")).unwrap_or_default();
        all.push(line(since, "unmeasured", format!("not measured since then, so it stays open{series}")));
    }
    if incident.left_out > 0
        && let Some(gap) = incident.entries.get(Incident::FIRST_KEPT)
    {
        all.push(line(gap.at, "note", format!("{} entries before this are left out", incident.left_out)));
    }
    all.sort_by_key(|entry| entry.at.0);
    all
}

/// Orders entries of the same time. Evidence comes right after the firing.
fn sort_key(kind: EntryKind) -> (EntryKind, u8) {
    if kind == EntryKind::Evidence { (EntryKind::Fired, 1) } else { (kind, 0) }
}

/// An incident stores the completed releases of its whole cluster. This adds details from a release's run to such an entry, if the run is
/// still stored.
fn release_in_detail(
    state: &State,
    history: &History<'_>,
    mut entry: rscaler_model::IncidentEntry,
) -> rscaler_model::IncidentEntry {
    let Some(run) = entry.run.and_then(|id| state.run(id)) else { return entry };
    if let Some(begun) = ReachedRun::anywhere(state, run) {
        entry.at = begun.at;
    }
    if host_history::is_rollback(run) {
        entry.text = format!("rolled back to the {}", entry.text);
    }
    if history.was_left_out_by(run.id) {
        entry.text += Absence::Never.remark();
    }
    entry
}

fn shown(
    state: &State,
    caller: &Caller,
    incident: &Incident,
    entry: &rscaler_model::IncidentEntry,
) -> IncidentEntry {
    let own = &entry.text;
    let run = entry.run.and_then(|id| state.run(id));
    let (kind, text) = match (entry.kind, entry.outcome) {
        (EntryKind::Release, _) => ("release", own.clone()),
        (EntryKind::Fired, _) => ("fired", format!("fired: {own}")),
        (EntryKind::Evidence, None) => ("evidence", format!("collecting evidence: {own}")),
        (EntryKind::Evidence, Some(RunState::Succeeded)) => ("evidence", format!("evidence: {own}")),
        (EntryKind::Evidence, Some(_)) => ("evidence", format!("incomplete evidence: {own}")),
        (EntryKind::Repair, None) => ("repair", format!("{own} is running")),
        (EntryKind::Repair, Some(RunState::Succeeded)) => ("repair", format!("{own} ran, and succeeded")),
        (EntryKind::Repair, Some(RunState::Cancelled)) => ("repair", format!("{own} was cancelled")),
        (EntryKind::Repair, Some(_)) if has_not_started(state, incident, run.map(|run| &**run)) => {
            ("repair", format!("{own} could not start on this host"))
        }
        (EntryKind::Repair, Some(_)) => ("repair", format!("{own} ran, and failed")),
        (EntryKind::Message, None) => ("message", format!("a message to {own} is on its way")),
        (EntryKind::Message, Some(RunState::Succeeded)) => ("message", format!("{own} was notified")),
        (EntryKind::Message, Some(_)) => ("message", format!("a message to {own} was not delivered")),
        (EntryKind::Note, _) => ("note", own.clone()),
        (EntryKind::Acknowledged, _) => ("acknowledged", own.clone()),
        (EntryKind::Recovered, _) if own.is_empty() || incident.entries_of(EntryKind::Fired).count() == 1 => {
            ("recovered", "recovered".to_string())
        }
        (EntryKind::Recovered, _) => ("recovered", format!("recovered: {own}")),
        (EntryKind::Closed, _) => ("closed", own.clone()),
        (EntryKind::Removed, _) => ("removed", own.clone()),
    };
    let is_open_repair = entry.kind == EntryKind::Repair && entry.outcome.is_none();
    let output = match run {
        _ if !may_read_output(state, caller, incident, entry) => String::new(),
        Some(run) if is_open_repair => state.output_of_repair(run),
        _ => entry.output.clone(),
    };
    let run_state = entry.run.map(|_| entry.outcome.unwrap_or(RunState::Running).into());
    let text = match entry.kind {
        EntryKind::Fired | EntryKind::Recovered => reword_comparison(state, incident, text),
        EntryKind::Note => old_wording::reason(&text),
        _ => text,
    };
    let failure = match (entry.kind, entry.outcome) {
        (EntryKind::Message, Some(RunState::Failed | RunState::Cancelled)) => {
            Undelivered::read(&output).map(|undelivered| undelivered.reason.to_string())
        }
        _ => None,
    };
    IncidentEntry {
        run: entry.run.map(|run| run.0),
        run_state,
        output,
        name: (entry.kind == EntryKind::Repair).then(|| own.clone()),
        failure,
        ..line(entry.at, kind, text)
    }
}

fn has_not_started(state: &State, incident: &Incident, run: Option<&Run>) -> bool {
    let place = run.zip(incident.alert.node.as_ref());
    place.is_some_and(|(run, host)| host_history::has_not_started_on(state, run, host))
}

/// Whether the caller may read the output of a timeline entry. A message may name hosts that the caller may not see, and a repair may have
/// run on them.
fn may_read_output(
    state: &State,
    caller: &Caller,
    incident: &Incident,
    entry: &rscaler_model::IncidentEntry,
) -> bool {
    match entry.run.filter(|id| state.run(*id).is_some()) {
        Some(id) => caller.sees(state, &ResourceRef::Run(id)),
        None if entry.kind == EntryKind::Evidence => true,
        None => {
            caller.has(VIEW) || entry.kind == EntryKind::Repair && acts_only_on_firing_host(state, incident)
        }
    }
}

fn acts_only_on_firing_host(state: &State, incident: &Incident) -> bool {
    let Some(trigger) = state.trigger(&incident.trigger) else { return false };
    let steps = state.steps_behind(&trigger.steps, trigger.job.as_ref());
    steps.iter().all(|step| step.target == Target::FiringNode)
}
