//! Observes disowned machines, the size of the configuration, schedules and inventories.

use rscaler_model::{
    Cluster, EventKind, FollowedInventory, Kind, Missed, Name, Node, Overlap, Schedule, Timestamp,
};
use rscaler_planners::issues::Cause;
use rscaler_planners::issues::finders::objects::{BusySchedule, Inventory, Objects};
use rscaler_state::State;
use rscaler_state::ownership::{self, Wait};
use rscaler_types::FollowState;

/// The input of [`rscaler_planners::issues::finders::objects`].
pub fn observe(state: &State) -> Objects {
    let [configuration, ..] = state.usage();
    let mut objects =
        Objects { bytes: configuration.bytes, bytes_max: configuration.bytes_max, ..Objects::default() };
    objects.unfollowed = super::named_servers::unfollowed(state);
    for (node, machine) in state.disowned_machines() {
        objects.disowned.entry(machine.cluster.clone()).or_default().push(node.clone());
    }
    for (profile, _) in state.objects_of(Kind::Ec2Profile) {
        if rscaler_state::target_groups::has_changes_to_undo(state, profile) {
            objects
                .withdrawals
                .insert(profile.clone(), rscaler_state::target_groups::withdrawals(state, profile));
        }
    }
    for (name, object) in state.objects_of(Kind::Schedule) {
        let schedule = object.spec.get::<Schedule>().filter(|schedule| schedule.enabled);
        objects.schedules.extend(schedule.and_then(|schedule| busy_schedule(state, name, schedule)));
        if schedule.is_some_and(|schedule| schedule.missed == Missed::Recent)
            && was_too_late(state, name, object.meta.updated)
        {
            objects.late_schedules.push(name.clone());
        }
    }
    for (cluster, _) in state.objects_of(Kind::Cluster) {
        objects.waits.extend(restore_wait(state, cluster).map(|cause| (cluster.clone(), cause)));
        let Some(full) = follow_state(state, cluster) else { continue };
        let mut restricted = full.clone();
        withhold_reasons(state, cluster, &mut restricted);
        objects.inventories.push(Inventory { cluster: cluster.clone(), full, restricted });
    }
    objects
}

/// Returns why a restored cluster does not yet update its balancers or delete anything.
pub fn restore_wait(state: &State, cluster: &Name) -> Option<Cause> {
    Some(match ownership::wait_of(state, cluster)? {
        Wait::Provider(source, None) => Cause::AwaitsProvider { provider: Some(source.clone()) },
        Wait::Provider(source, Some(why)) => {
            Cause::ProviderUnanswered { provider: source.clone(), why: why.to_string() }
        }
        Wait::Confirmation => Cause::HostsUnconfirmed,
        Wait::Inventory => Cause::AwaitsProvider { provider: None },
        Wait::FirstReadings => Cause::AwaitsFirstReadings,
    })
}

/// Returns the schedule with the open run that blocks it, if any: the oldest open run of its job, or else its own last run.
fn busy_schedule(state: &State, name: &Name, schedule: &Schedule) -> Option<BusySchedule> {
    let progress = state.schedule_progress(name)?;
    let job = schedule.job.as_ref().map(|call| &call.name);
    let job = job.filter(|job| state.job(job).is_some_and(|job| job.overlap != Overlap::Allow));
    let of_job = job.and_then(|job| state.open_runs_of(job).next());
    let own = if schedule.overlap == Overlap::Allow { None } else { progress.run };
    let run = state.run(of_job.or(own)?).filter(|run| run.finished.is_none())?;
    Some(BusySchedule {
        name: name.clone(),
        times: schedule.times.clone(),
        applied: progress.applied,
        run: run.id,
        run_created: run.created,
    })
}

/// Whether the last time of a schedule was skipped for being too late, and nobody has run or edited the schedule since.
fn was_too_late(state: &State, name: &Name, edited: Timestamp) -> bool {
    let Some(progress) = state.schedule_progress(name) else { return false };
    let too_late = progress.applied + Schedule::TOO_LATE;
    let has_run =
        progress.run.is_some_and(|run| state.run(run).is_some_and(|run| run.created >= progress.applied));
    if has_run || edited >= progress.applied || !progress.waiting.is_empty() {
        return false;
    }
    let mut late_events = state.events_before(None).take_while(|event| event.at > too_late);
    late_events.any(|event| matches!(&event.kind, EventKind::ScheduleSkipped(schedule) if schedule == name))
}

/// Returns the last comparison of a cluster with the inventory or tag that it follows, or `None` if it follows nothing.
pub fn follow_state(state: &State, cluster: &Name) -> Option<FollowState> {
    state.spec(Kind::Cluster, cluster)?.get::<Cluster>().filter(|spec| spec.follows())?;
    let report = state.follow_report(cluster).cloned().unwrap_or_default();
    // Filter the missing hosts again. Since the inventory was read, people may have deleted or moved them, or ended their management by
    // the inventory.
    let missing: Vec<Name> =
        report.missing.iter().filter(|host| is_inventory_host_of(state, host, cluster)).cloned().collect();
    let is_warning_current = !missing.is_empty() || report.listed == Some(0);
    Some(FollowState {
        listed: report.listed,
        failure: report.failure.clone(),
        doubt: if is_warning_current { report.doubt.clone() } else { None },
        missing,
        refused: report.refused.clone(),
        remarks: report.remarks.clone(),
    })
}

/// Whether a host exists, is in this cluster, and is managed by an inventory.
fn is_inventory_host_of(state: &State, host: &Name, cluster: &Name) -> bool {
    state.object(Kind::Node, host).is_some_and(|object| {
        object.meta.labels.contains_key(FollowedInventory::HOST)
            && object.spec.get::<Node>().is_some_and(|node| node.cluster == *cluster)
    })
}

/// Removes the reasons that some viewers of the cluster may not read. The error of an inventory with other groups may quote their hosts,
/// and a refusal may name any object that uses a host.
pub fn withhold_reasons(state: &State, cluster: &Name, follow: &mut FollowState) {
    const WITHHELD: &str =
        "only a viewer of all clusters sees the reason, which may name what belongs to others";
    let inventory =
        state.spec(Kind::Cluster, cluster).and_then(|spec| spec.get::<Cluster>()?.inventory.as_ref());
    let is_shared =
        inventory.and_then(|inventory| inventory.group.as_deref()).is_some_and(|group| group != "all");
    if state.objects_of(Kind::Cluster).nth(1).is_some() && !follow.refused.is_empty() {
        follow.refused = vec![WITHHELD.to_string()];
    }
    if is_shared && follow.failure.is_some() {
        follow.failure = Some(WITHHELD.to_string());
    }
}
