//! The fingerprint of the state that a plan for a cluster relies on.

use rscaler_model::{Kind, MachineStage, Name};

use super::rows::{self, HostRows};
use crate::State;

/// A hash of everything that can make a plan harmful if it changes before the plan is applied: the documents, the desired number,
/// the releases, and each host's orders and machine. The decision about one host depends on all others, so one hash covers the cluster.
///
/// Samples and the steps of a set-up are left out, so that a busy cluster does not refuse every plan. `apply` computes this hash,
/// so a change of its parts needs a feature level.
pub(crate) fn fingerprint(state: &State, cluster: &Name) -> [u8; 32] {
    fingerprint_of(state, cluster, &rows::of_cluster(state, cluster))
}

pub(super) fn fingerprint_of(state: &State, cluster: &Name, rows: &[HostRows<'_>]) -> [u8; 32] {
    let mut hosts = Vec::with_capacity(rows.len());
    for &HostRows { name, object, row, machine } in rows {
        let application = machine.map_or(row.application, |machine| machine.application);
        let orders = (state.cordon(name).is_some(), row.turn, &row.backlog, row.stranding.is_some());
        let machine = machine.map(|machine| {
            let is_rejected = machine.facts.as_ref().is_some_and(|facts| facts.unhealthy);
            let stage = machine.stage.max(MachineStage::Configured);
            (machine.made_by, stage, machine.replace, machine.is_failing(), is_rejected)
        });
        let installed = (application.release, application.catch_up, row.releases.len(), row.key_change);
        hosts.push((
            installed,
            object.map(|object| (object.meta.uid, object.meta.version)),
            row.health_gate,
            orders,
            machine,
        ));
    }
    let policy = state.policy_of(cluster).and_then(|(name, _)| version(state, Kind::ScalingPolicy, name));
    let wanted = state.scaling(cluster).map(|row| (row.desired, row.renewal, row.not_before));
    let open_release = state.open_releases(cluster).next().map(|run| run.id);
    let releases =
        state.releases.by_cluster().get(cluster).map(|row| (row.count, row.last.len(), open_release));
    rscaler_codec::fingerprint(&(releases, version(state, Kind::Cluster, cluster), policy, wanted, hosts))
}

fn version(state: &State, kind: Kind, name: &Name) -> Option<(u64, u64)> {
    state.object(kind, name).map(|object| (object.meta.uid, object.meta.version))
}
