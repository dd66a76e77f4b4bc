//! Detects another control plane among the addresses in the setting `peers`.
//!
//! If all disks are lost, the peers create a new control plane before anybody can restore a backup on one of them. The peers of the new
//! control plane then set their data aside and join the restored one, unless somebody has already used the new one. In all other cases, a
//! person must choose.

use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use rscaler_handle::{Handle, Member};
use rscaler_model::Kind;
use rscaler_replication::engine::identity::{Identity, Origin};
use rscaler_replication::peer::declared::{Declaration, Probed};
use rscaler_state::State;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::error;

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The result of the last search for another control plane.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Rivals {
    /// The listed addresses with peers of another control plane.
    pub addrs: Vec<String>,
    /// Whether this peer must set its data aside, and join the restored peer.
    pub gives_way: bool,
}

/// Keeps `found` up to date. It returns only if this peer must join the restored control plane, and then returns the reason.
pub(super) fn watch(
    declaration: Declaration,
    identity: Identity,
    handle: Handle,
    found: watch::Sender<Rivals>,
) -> BoxFuture<'static, String> {
    async move {
        loop {
            sleep(POLL_INTERVAL).await;
            let probed = probe(&declaration, &identity, &handle).await;
            let mut restored = probed.iter().filter(|(_, peer)| peer.is_restored);
            if let (Some((addr, Probed { is_foreign: true, .. })), None) = (restored.next(), restored.next())
                && identity.origin != Origin::Restore
                && handle.read(is_unused)
            {
                found.send_modify(|rivals| rivals.gives_way = true);
                return format!(
                    "a backup was restored at {addr}, and this control plane was never used: this peer sets its data aside, \
                     and joins the restored one"
                );
            }
            let foreign = probed.iter().filter(|(_, peer)| peer.is_foreign);
            let addrs: Vec<String> = foreign.map(|(addr, _)| addr.clone()).collect();
            if !addrs.is_empty() && found.borrow().addrs != addrs {
                error!(at = addrs.join(", "), "another control plane runs among the declared peers: see `rscaler doctor`");
            }
            found.send_modify(|rivals| rivals.addrs = addrs);
        }
    }
    .boxed()
}

/// Returns the listed peers that have data. It sends no requests as long as all of them answer as members of this control plane.
async fn probe(declaration: &Declaration, identity: &Identity, handle: &Handle) -> Vec<(String, Probed)> {
    let members = handle.members().await;
    let addrs: Vec<&str> = declaration.others().collect();
    if addrs.iter().all(|addr| is_answering_member(&members, addr)) {
        return Vec::new();
    }
    let mut asked = Vec::new();
    for addr in &addrs {
        asked.push(declaration.probe(addr, identity.control_plane));
    }
    let probed = join_all(asked).await;
    addrs.iter().zip(probed).filter_map(|(addr, peer)| Some((addr.to_string(), peer?))).collect()
}

fn is_answering_member(members: &[Member], addr: &str) -> bool {
    members.iter().any(|member| member.answers && member.addr.eq_ignore_ascii_case(addr))
}

/// Whether the control plane has nothing but its users, its tokens and its first backup plan. A state without peers has not received its data yet.
fn is_unused(state: &State) -> bool {
    let mut kinds =
        Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Token | Kind::User | Kind::BackupPlan));
    state.peers().next().is_some()
        && kinds.all(|kind| state.objects_of(kind).next().is_none())
        && state.backup_plans().all(|(_, plan)| super::first_backups::is_default_plan(plan))
        && state.kept_names().next().is_none()
        && state.series().count() == 0
}
