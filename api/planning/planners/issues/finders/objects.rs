//! Objects that need a person: disowned machines, moved size limits, a full configuration, blocked or late schedules, and
//! inventories and named servers that can't be followed.

use std::collections::BTreeMap;

use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Kind, Name, NamedServer, RunId, Times, Timestamp};
use rscaler_types::FollowState;
use rscaler_types::cron::Calendar;

use crate::issues::{Cause, Issue};

/// Warn at this share of the configuration's size limit. A full configuration refuses changes, and nothing in it expires.
const BUDGET_PERCENT_MAX: u64 = 90;

#[derive(Default)]
pub struct Objects {
    /// The hosts of each cluster whose machines belong to the control plane that was backed up.
    pub disowned: BTreeMap<Name, Vec<Name>>,
    /// Why each restored cluster still waits.
    pub waits: BTreeMap<Name, Cause>,
    /// What rscaler has yet to undo at AWS, by EC2 profile.
    pub withdrawals: BTreeMap<Name, Withdrawals>,
    pub bytes: u64,
    pub bytes_max: u64,
    pub schedules: Vec<BusySchedule>,
    /// The schedules whose last time got no run, because that would have been too late.
    pub late_schedules: Vec<Name>,
    pub inventories: Vec<Inventory>,
    pub unfollowed: Vec<UnfollowedServer>,
}

/// An entry in the `services` of a cluster that has no effect.
pub struct UnfollowedServer {
    pub cluster: Name,
    pub entry: NamedServer,
    pub why: Unfollowed,
}

#[derive(Clone, Debug)]
pub enum Unfollowed {
    /// No counter of its pack covers the cluster.
    NoCounter,
    /// The cluster has no such host with an SSH profile.
    NoHost(Name),
    /// The script of this counter knows no named servers.
    Script(Name),
}

/// An enabled schedule whose next run would be skipped or queued, because `run` has not ended.
pub struct BusySchedule {
    pub name: Name,
    pub times: Times,
    /// The scheduler has handled all due times up to this timestamp.
    pub applied: Timestamp,
    pub run: RunId,
    pub run_created: Timestamp,
}

/// The last comparison of a cluster with its inventory or its tag.
pub struct Inventory {
    pub cluster: Name,
    pub full: FollowState,
    /// The result of the comparison, redacted for a user who may view only this cluster.
    pub restricted: FollowState,
}

pub fn find(objects: &Objects) -> Vec<Issue> {
    let mut issues = Vec::new();
    for (cluster, hosts) in &objects.disowned {
        issues.push(Issue::new(Cause::Disowned { hosts: hosts.clone() }).in_cluster(cluster));
    }
    for UnfollowedServer { cluster, entry, why } in &objects.unfollowed {
        let server = entry.server.clone().unwrap_or_default();
        let cause = Cause::ServerUnfollowed { pack: entry.pack.clone(), server, why: why.clone() };
        issues.push(Issue::new(cause).in_cluster(cluster));
    }
    for (cluster, cause) in &objects.waits {
        issues.push(Issue::new(cause.clone()).in_cluster(cluster));
    }
    for (profile, withdrawals) in &objects.withdrawals {
        issues.extend(
            of_limits(withdrawals)
                .into_iter()
                .map(|cause| Issue::new(cause).about(Kind::Ec2Profile, profile)),
        );
    }
    if objects.bytes * 100 > objects.bytes_max * BUDGET_PERCENT_MAX {
        issues.push(Issue::new(Cause::ConfigurationFull {
            bytes: objects.bytes,
            bytes_max: objects.bytes_max,
        }));
    }
    for schedule in objects.schedules.iter().filter(|schedule| has_missed_a_time(schedule)) {
        issues.push(
            Issue::new(Cause::ScheduleBlocked { run: schedule.run }).about(Kind::Schedule, &schedule.name),
        );
    }
    for name in &objects.late_schedules {
        issues.push(Issue::new(Cause::ScheduleTooLate).about(Kind::Schedule, name));
    }
    for inventory in &objects.inventories {
        issues.extend(
            of_inventory(inventory).into_iter().map(|cause| Issue::new(cause).in_cluster(&inventory.cluster)),
        );
    }
    issues
}

fn of_limits(withdrawals: &Withdrawals) -> Vec<Cause> {
    let Some(why) = &withdrawals.limit_failure else { return Vec::new() };
    let mut causes = Vec::new();
    for (limit, groups) in [("minimum", &withdrawals.minimums), ("maximum", &withdrawals.maximums)] {
        for (group, moved) in groups {
            causes.push(Cause::LimitNotRestored {
                group: group.clone(),
                limit,
                size: moved.original,
                why: why.clone(),
            });
        }
    }
    causes
}

/// Whether the schedule became due during the open run. This checks the calendar, because an edit also advances `applied`.
fn has_missed_a_time(schedule: &BusySchedule) -> bool {
    let Ok(calendar) = Calendar::new(&schedule.times) else { return false };
    calendar.after(schedule.run_created).next().is_some_and(|at| at <= schedule.applied)
}

fn of_inventory(Inventory { full, restricted, .. }: &Inventory) -> Vec<Cause> {
    let mut causes = Vec::new();
    if let Some((why, full_why)) = restricted.failure.clone().zip(full.failure.clone()) {
        causes.push(Cause::InventoryFails { why, full_why });
    }
    match restricted.doubt.clone() {
        // This needs no alert: a group may be empty on purpose, and no host would be deleted.
        Some(why) if restricted.missing.is_empty() => causes.push(Cause::InventoryEmpty { why }),
        Some(why) => causes.push(Cause::InventoryShrinks { missing: restricted.missing.clone(), why }),
        None => {}
    }
    if let Some((why, full_why)) = restricted.refused.first().cloned().zip(full.refused.first().cloned()) {
        causes.push(Cause::InventoryRefused { why, full_why });
    }
    causes
}
