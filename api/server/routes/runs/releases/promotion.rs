//! Chooses the release that a cluster gets from another, and keeps the other's hosts and secrets out of the run.

use std::sync::Arc;

use rscaler_access::caller::Caller;
use rscaler_access::jobs::may_choose;
use rscaler_command::StartJob;
use rscaler_model::{Argument, Arguments, Credential, Kind, Name, ReleaseSource, SourceKind};
use rscaler_state::releases::{self, HistoryEntry, ReleaseStatus};
use rscaler_state::{State, StepPreview, release_reuse};
use rscaler_types::{FieldError, Problem, PromoteRequest, ReleaseEntry};

use super::{ReleaseStart, current_cluster, history_for, jobs, numbered};
use crate::request::{Request, missing};

pub(super) async fn read(request: &mut Request) -> Result<ReleaseStart, Problem> {
    let destination = current_cluster(request).await?;
    let PromoteRequest { from, release, job, with } = request.json().await?;
    if from == destination {
        return Err(Problem::field(
            "/from",
            "name another cluster; a rollback installs a cluster's own release again",
        ));
    }
    let caller = request.caller()?;
    let entry = request.ctx.handle().read(|state| {
        let history = history_for(state, caller, &from, job.as_ref(), &destination)?;
        let entry = match release {
            Some(number) => numbered(&history, number)?,
            None => newest(state, &history, &from)?,
        };
        may_choose(caller, state, &entry.release.job, Some(&destination)).map(|()| Arc::clone(entry))
    })?;
    let given = jobs::prepare(request, &entry.release.job, with)?;
    request.ctx.handle().read(|state| {
        let with = local_values(state, caller, &entry, &destination, given)?;
        let source = ReleaseSource { cluster: from.clone(), number: entry.release.number, kind: SourceKind::Promotion };
        let start = ReleaseStart::new(entry, source, destination.clone(), with);
        for (step, number) in start.authorized_steps(state, caller)?.iter().zip(1..) {
            if let Some(object) = object_of(state, step, &from, &destination) {
                return Err(Problem::conflict(format!(
                    "step {number} would use {object}, which belongs to `{from}`: let a parameter or a label of the cluster choose it"
                )));
            }
        }
        Ok(start)
    })
}

/// Why the destination may get another version than the source has tested.
pub(super) fn warnings(source: &Name, entry: &HistoryEntry, shown: &ReleaseEntry) -> Vec<String> {
    let mut warnings = Vec::new();
    if shown.unconfirmed > 0 {
        warnings.push(format!(
            "some hosts of cluster `{source}` may have another version than release {}",
            shown.number
        ));
    }
    for name in release_reuse::result_names(entry) {
        warnings.push(format!(
            "a step makes the result `{name}` again, so it may differ from that of cluster `{source}`: if it chooses the version, use a parameter"
        ));
    }
    warnings
}

/// Warns if a promotion changes more than one value. It usually changes only the version, so any other value may be a setting that is
/// specific to the source cluster.
pub(super) fn carried_settings(start: &StartJob, values: &Arguments, present: &Arguments) -> Option<String> {
    let carried = values.iter().filter(|(name, _)| !start.with.contains_key(*name));
    let changed = carried.filter(|(name, value)| present.get(*name).is_some_and(|present| present != *value));
    let names = Vec::from_iter(changed.map(|(name, _)| format!("`{name}`")));
    (names.len() > 1).then(|| {
        format!(
            "the promotion changes {}: if one of these belongs to the cluster, list it in the job's `per_cluster`, or give its value with --with",
            names.join(" and ")
        )
    })
}

/// Returns the newest release of the source. It refuses one that has failed or is under way, because the caller might then promote another
/// version than they think.
fn newest<'a>(
    state: &State,
    history: &'a [Arc<HistoryEntry>],
    cluster: &Name,
) -> Result<&'a Arc<HistoryEntry>, Problem> {
    if let Some(run) =
        history.first().and_then(|newest| releases::open_runs(state, cluster, &newest.release.job).next())
    {
        return Err(Problem::conflict(format!(
            "run {} is still releasing to cluster `{cluster}`: wait for it, or give an earlier release with --release",
            run.id
        )));
    }
    history.first().filter(|entry| entry.status == ReleaseStatus::Accepted).ok_or_else(|| {
        Problem::conflict(format!(
            "the newest release of cluster `{cluster}` was not completed: choose another from `rscaler releases {cluster}`, and give it with --release"
        ))
    })
}

/// The destination's own values: those that are `given`, or else those of its last release.
fn local_values(
    state: &State,
    caller: &Caller,
    entry: &HistoryEntry,
    destination: &Name,
    mut given: Arguments,
) -> Result<Arguments, Problem> {
    let job = &entry.release.job;
    let local =
        release_reuse::local_parameters(state.job(job).ok_or_else(|| missing(Kind::Job, job))?, entry);
    let mut errors = Vec::new();
    for (name, value) in &given {
        if matches!(value, Argument::Hidden(Credential::Sealed(_))) {
            let detail = format!("new hosts need `{name}` after the run has ended: name a stored secret");
            errors.push(FieldError::new(format!("/with/{name}"), detail));
        }
    }
    let last = releases::wanted(state, destination, job);
    let sets_new_value = given.iter().any(|(name, value)| {
        let is_carried = !local.contains(name) && entry.release.with.get(name) == Some(value);
        matches!(value, Argument::Text(_))
            && !is_carried
            && last.is_some_and(|release| release.with.get(name) != Some(value))
    });
    for name in local {
        if let Some(value) = last.and_then(|release| release.with.get(&name)) {
            // The person who named a secret gave it only to the hosts and values of that release.
            if let Argument::Hidden(Credential::Secret(secret)) =
                given.entry(name).or_insert_with(|| value.clone())
                && sets_new_value
            {
                caller.may_give(state, secret)?;
            }
        } else if entry.release.with.contains_key(&name) && !given.contains_key(&name) {
            let detail = format!(
                "give `{name}` for cluster `{destination}`: a promotion carries no secrets, no values that choose hosts, and none in `per_cluster`"
            );
            errors.push(FieldError::new(format!("/with/{name}"), detail));
        }
    }
    if errors.is_empty() { Ok(given) } else { Err(Problem::invalid(errors)) }
}

/// A host or a secret of `cluster` that a step would use. A secret belongs to the cluster that its label `cluster` names.
fn object_of(state: &State, step: &StepPreview, cluster: &Name, destination: &Name) -> Option<String> {
    let mut hosts = step.nodes.iter().flatten();
    if let Some(host) = hosts.find(|host| is_of_source(state, host, cluster, destination)) {
        return Some(format!("host `{host}`"));
    }
    release_reuse::needs(&step.action, &step.step.with).into_iter().find_map(|(kind, name)| {
        let owner = state.object(kind, &name)?.meta.labels.get("cluster")?;
        (kind == Kind::Secret && owner == cluster.as_str()).then(|| format!("secret `{name}`"))
    })
}

/// A host also belongs to the source if a label there, such as `database`, names it or its cluster, and the destination's names another.
fn is_of_source(state: &State, host: &Name, source: &Name, destination: &Name) -> bool {
    let Some(node) = state.node(host).filter(|node| node.cluster != *destination) else { return false };
    let Some((from, to)) = state.object(Kind::Cluster, source).zip(state.object(Kind::Cluster, destination))
    else {
        return false;
    };
    let names = [host.as_str(), node.cluster.as_str()];
    node.cluster == *source
        || from.meta.labels.iter().any(|(key, value)| {
            names.contains(&value.as_str())
                && to.meta.labels.get(key).is_some_and(|other| !names.contains(&other.as_str()))
        })
}
