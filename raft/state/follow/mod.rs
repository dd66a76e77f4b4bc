//! Stores the leader's reports on clusters that follow a tag or an inventory. The leader changes their hosts separately, as a client
//! would.

mod tables;

use std::sync::Arc;

pub(super) use self::tables::Tables;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Cluster, FollowReport, Kind, Name, Object};

impl State {
    /// The latest report on a cluster. `None` if the cluster follows no tag or inventory, or has not been compared with it yet.
    pub fn follow_report(&self, cluster: &Name) -> Option<&Arc<FollowReport>> {
        self.follow.reports.get(cluster)
    }

    /// Whether a cluster may be empty only because its inventory was not read yet. A reading that fails ends the wait, too.
    pub(crate) fn awaits_inventory(&self, cluster: &Name) -> bool {
        let spec = self.object(Kind::Cluster, cluster).and_then(|object| object.spec.get::<Cluster>());
        spec.is_some_and(|spec| spec.inventory.is_some())
            && self.follow_report(cluster).is_none()
            && self.nodes_of(cluster).next().is_none()
    }

    pub(crate) fn note_follow(
        &mut self,
        cluster: &Name,
        version: (u64, u64),
        report: &FollowReport,
    ) -> Outcome {
        let is_current = self.object(Kind::Cluster, cluster).is_some_and(|object| {
            (object.meta.uid, object.meta.version) == version
                && object.spec.get().is_some_and(Cluster::follows)
        });
        if !is_current {
            return Err(Rejection::stale("the cluster has changed"));
        }
        self.follow.reports.insert(cluster.clone(), report.clone());
        crate::ownership::inquiries::note_inventory(self, cluster, report);
        self.notify(Notice::Scaling(cluster.clone()));
        Ok(Reply::Done)
    }

    /// Resets a cluster's report if the cluster now follows another source, and deletes the report if it follows none. A reset keeps only
    /// the label keys and SSH profile that the hosts got from the old source, and the list of launched hosts.
    pub(crate) fn follow_changed(
        &mut self,
        cluster: &Name,
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let Some(report) = self.follow_report(cluster).cloned() else { return };
        let before = before.and_then(|object| object.spec.get::<Cluster>());
        let Some(after) = after.and_then(|object| object.spec.get::<Cluster>()).filter(|spec| spec.follows())
        else {
            self.follow.reports.remove(cluster);
            return;
        };
        if !before.is_some_and(|before| before.follows_like(after)) {
            let label_keys = report.label_keys.clone();
            let ssh_profile = report.ssh_profile.clone();
            let launched = report.launched.clone();
            let unread = FollowReport { label_keys, ssh_profile, launched, ..FollowReport::default() };
            self.follow.reports.insert(cluster.clone(), unread);
        }
    }
}
