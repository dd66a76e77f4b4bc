//! Keeps the releases whose job or cluster was deleted, or whose job is no longer a release. No machine gets them. For a day, an
//! undo restores such a release as soon as both its job and its cluster exist again.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Release;
use crate::balancing::host::HostRelease;
use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_model::{Actor, Elapsed, FactType, Kind, MachineStage, Name, RunId, Timestamp, stored};

/// A release among the deleted releases, with the job and the cluster that it belonged to.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct DeletedRelease {
    pub(crate) release: Release,
    pub(crate) job_uid: u64,
    pub(crate) cluster: Name,
    pub(crate) cluster_uid: u64,
    /// The release of the job that was installed on each host of the cluster.
    pub(crate) hosts: BTreeMap<Name, HostRelease>,
    pub(crate) since: Timestamp,
    pub(crate) until: Elapsed,
}

impl State {
    /// The deleted releases that belong to a job of this name, each with its cluster.
    pub fn deleted_releases<'a>(&'a self, job: &'a Name) -> impl Iterator<Item = (&'a Name, &'a Release)> {
        let all = self.releases.deleted.iter().map(|(_, deleted)| (&deleted.cluster, &deleted.release));
        all.filter(move |(_, release)| release.job == *job)
    }

    /// Keeps the releases of a job or a cluster for an undo, before they are deleted.
    pub(crate) fn keep_deleted_releases(&mut self, kind: Kind, name: &Name, until: Elapsed) {
        if !matches!(kind, Kind::Job | Kind::Cluster) {
            return;
        }
        let rows = self.releases.by_cluster.iter();
        let all = rows.flat_map(|(cluster, row)| row.last.iter().map(move |release| (cluster, release)));
        let own = all.filter(|(cluster, release)| belongs_to(cluster, release, kind, name));
        let copies = own.filter_map(|(cluster, release)| self.copy_for_undo(cluster, release, until));
        for deleted in copies.collect::<Vec<_>>() {
            self.releases.deleted.insert(deleted.release.run, deleted);
        }
    }

    fn copy_for_undo(&self, cluster: &Name, release: &Release, until: Elapsed) -> Option<DeletedRelease> {
        let hosts = self
            .nodes_of(cluster)
            .filter_map(|node| Some((node.clone(), self.releases_on(node).get(&release.job)?.clone())));
        Some(DeletedRelease {
            release: release.clone(),
            job_uid: self.object(Kind::Job, &release.job)?.meta.uid,
            cluster: cluster.clone(),
            cluster_uid: self.object(Kind::Cluster, cluster)?.meta.uid,
            hosts: hosts.collect(),
            since: self.globals.clock.wall,
            until,
        })
    }

    /// Restores the deleted releases of a job or a cluster. It is called when an undo has brought back an object.
    pub(crate) fn restore_deleted_releases(&mut self, kind: Kind, name: &Name) {
        if !matches!(kind, Kind::Job | Kind::Cluster) {
            return;
        }
        // If a job has several deleted releases for a cluster, the newest one counts.
        let all = self.releases.deleted.iter().rev().map(|(_, deleted)| deleted);
        let own = all.filter(|deleted| belongs_to(&deleted.cluster, &deleted.release, kind, name));
        let wanted: Vec<_> = own.filter(|deleted| self.can_restore_release(deleted)).cloned().collect();
        for deleted in &wanted {
            self.releases.deleted.remove(&deleted.release.run);
            if self.releases_of(&deleted.cluster).iter().all(|release| release.job != deleted.release.job) {
                self.put_back_release(deleted);
            }
        }
        if !wanted.is_empty() {
            self.forget_needless_pins();
        }
    }

    /// Whether the job and the cluster of a deleted release exist with their old uids, and the job is still a release.
    fn can_restore_release(&self, deleted: &DeletedRelease) -> bool {
        let job = &deleted.release.job;
        self.object(Kind::Job, job).is_some_and(|object| object.meta.uid == deleted.job_uid)
            && self
                .object(Kind::Cluster, &deleted.cluster)
                .is_some_and(|object| object.meta.uid == deleted.cluster_uid)
            && self.job(job).is_some_and(|job| job.is_release)
    }

    fn put_back_release(&mut self, DeletedRelease { release, cluster, hosts, since, .. }: &DeletedRelease) {
        let mut row = self.releases.by_cluster.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        row.count = row.count.max(release.number);
        row.last.push(release.clone());
        row.last.sort_by_key(|release| release.number);
        self.releases.by_cluster.insert(cluster.clone(), row);
        for node in self.nodes_of(cluster).cloned().collect::<Vec<_>>() {
            let has_come_since = match self.machine(&node) {
                Some(machine) => machine.stage != MachineStage::InService || machine.since > *since,
                None => self.joined(&node).is_some_and(|joined| joined > *since),
            };
            if has_come_since {
                self.let_catch_up_from(&node, cluster, release.number);
            } else if let Some(installed) = hosts.get(&node) {
                self.balancing.change_host(&node, |host| {
                    _ = host.releases.insert(release.job.clone(), installed.clone())
                });
            }
        }
        let fact =
            NewFact::new(FactType::ReleaseRestored).cluster(cluster).job(&release.job).run(release.run);
        self.record(Actor::System, fact);
        self.notify(Notice::Scaling(cluster.clone()));
    }

    /// Makes a host that was added meanwhile catch up with this release. If it has a later release of another job, it gets that again
    /// afterwards.
    fn let_catch_up_from(&mut self, node: &Name, cluster: &Name, number: u64) {
        let before = number.saturating_sub(1);
        self.change_application(node, |application| {
            application.release = application.release.min(before);
            application.catch_up = application.catch_up.map(|(run, number)| (run, number.min(before)));
        });
        if self.machine(node).is_none() {
            self.await_releases(cluster, node);
        }
    }

    /// Deletes the deleted releases that expire at or before `over`. Returns how many bytes the others take.
    pub(crate) fn expire_deleted_releases(&mut self, over: Elapsed) -> u64 {
        let expired: Vec<RunId> = self
            .releases
            .deleted
            .iter()
            .filter(|(_, deleted)| deleted.until <= over)
            .map(|(run, _)| *run)
            .collect();
        for run in &expired {
            self.releases.deleted.remove(run);
        }
        if !expired.is_empty() {
            self.forget_needless_pins();
        }
        self.releases.deleted.settle()
    }
}

fn belongs_to(cluster: &Name, release: &Release, kind: Kind, name: &Name) -> bool {
    if kind == Kind::Job { release.job == *name } else { cluster == name }
}
