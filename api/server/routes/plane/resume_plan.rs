//! Lists what a paused control plane would start if it were resumed.

use rscaler_model::{Cause, Kind, Name, RunState, Spec};
use rscaler_state::State;
use rscaler_types::cron::Calendar;

use crate::routes::reply::{and_more, name_list};

/// A sentence names at most this many objects.
const NAMED_MAX: usize = 20;

/// Returns a sentence for each kind of work that has objects.
pub(super) fn of(state: &State) -> Vec<String> {
    if !state.is_plane_paused() {
        return Vec::new();
    }
    let mut groups: Vec<(&str, Vec<Name>)> = Vec::new();
    for (name, object) in Kind::ALL.into_iter().flat_map(|kind| state.objects_of(kind)) {
        for work in work_of(state, name, &object.spec) {
            match groups.iter_mut().find(|(known, _)| *known == work) {
                Some((_, names)) => names.push(name.clone()),
                None => groups.push((work, vec![name.clone()])),
            }
        }
    }
    let mut lines =
        Vec::from_iter(groups.iter().map(|(work, names)| format!("{work}: {}", name_list(names, NAMED_MAX))));
    let missed = missed_repairs(state);
    if !missed.is_empty() {
        let names = name_list(&missed, NAMED_MAX);
        lines.push(format!(
            "triggers that have fired already run their steps only by `rscaler triggers run`: {names}"
        ));
    }
    let is_waiting = |run: &rscaler_model::Run| {
        run.state == RunState::Running && !matches!(run.cause, Cause::Notification(_))
    };
    let runs =
        Vec::from_iter(state.runs_before(None).filter(|run| is_waiting(run)).map(|run| run.id.to_string()));
    if !runs.is_empty() {
        let named = runs.len().min(NAMED_MAX);
        lines.push(format!(
            "unfinished runs go on: {}{}",
            runs[..named].join(", "),
            and_more(runs.len() - named)
        ));
    }
    lines
}

/// The triggers that still fire, and whose steps did not start.
fn missed_repairs(state: &State) -> Vec<Name> {
    let has_missed = |name: &&Name| {
        let alarms = state.trigger_summary(name).map(|report| report.alarms).unwrap_or_default();
        alarms.iter().any(|report| report.alarm.raised && report.alarm.refused.is_some())
    };
    state.objects_of(Kind::Trigger).map(|(name, _)| name).filter(has_missed).cloned().collect()
}

fn work_of(state: &State, name: &Name, spec: &Spec) -> Vec<&'static str> {
    let is_isolated = state.is_plane_isolated();
    let work = match spec {
        Spec::Schedule(schedule) if schedule.enabled => {
            let applied = state.schedule_progress(name).map(|progress| progress.applied);
            let next = applied.and_then(|applied| Calendar::new(&schedule.times).ok()?.after(applied).next());
            let is_due = next.is_some_and(|next| next <= state.clock().wall);
            if is_due {
                "schedules that have missed a time, and may run at once"
            } else {
                "schedules run at their next times"
            }
        }
        Spec::Trigger(trigger) if trigger.has_steps() => "triggers run their steps when they fire",
        Spec::Job(job) if job.is_release => "releases are installed on hosts that lack them",
        Spec::Job(job) if job.webhook.is_some() => "jobs start when their webhooks are called",
        Spec::ScalingPolicy(_) => "scaling policies add and remove machines",
        Spec::Cluster(cluster) => {
            let balances = !cluster.balancers.is_empty() || !cluster.target_groups.is_empty();
            let follows = cluster.inventory.is_some() || cluster.follow.is_some();
            let all = [
                (balances, "clusters update their load balancers"),
                (follows, "clusters add and delete hosts as their inventories say"),
                (is_isolated, "the hosts of clusters are read, and their alerts are sent"),
            ];
            return all.into_iter().filter(|(applies, _)| *applies).map(|(_, work)| work).collect();
        }
        Spec::BackupPlan(_) if is_isolated => "backup plans write backups",
        Spec::RemoteStore(_) if is_isolated => "remote stores get samples",
        _ => return Vec::new(),
    };
    vec![work]
}
