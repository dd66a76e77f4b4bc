//! The leader's loop that updates the objects of packs after an upgrade or a restore.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_documents::packs::follow;
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, Kind, Name, Object};
use tokio::time::sleep;
use tracing::{info, warn};

use super::{candidates, is_upgraded};
use crate::blocking;
use crate::context::Context;

/// How often a peer checks whether it has become the leader and must update the objects.
const POLL: Duration = Duration::from_secs(1);
/// The pause between two rounds of updates. Documents are updated when they are written, so later rounds only find objects that were
/// written during the upgrade, or whose update was refused.
const BETWEEN_ROUNDS: Duration = Duration::from_secs(300);

/// Runs until the server closes.
pub(crate) async fn run(ctx: &Context) {
    let handle = ctx.handle();
    let updating = async {
        let mut refused = BTreeSet::new();
        loop {
            sleep(POLL).await;
            let is_leader = handle.leadership().borrow().is_local();
            if is_leader && handle.read(is_upgraded) && update_all(handle, &mut refused).await {
                sleep(BETWEEN_ROUNDS).await;
            }
        }
    };
    ctx.closing().run_until_cancelled(updating).await;
}

/// Submits all updates, and returns whether each was applied or refused. `refused` remembers the refused objects, so that each is logged
/// only once.
async fn update_all(handle: &Handle, refused: &mut BTreeSet<(Kind, Name)>) -> bool {
    let objects: Vec<(Name, Arc<Object>)> = handle
        .read(|state| candidates(state).map(|(name, object)| (name.clone(), Arc::clone(object))).collect());
    let Ok(updates) = blocking::spawn(move || Vec::from_iter(objects.into_iter().filter_map(plan))).await
    else {
        return false;
    };
    // Submit each update as its own log entry, so that a refused update does not block the others.
    for (kind, name, change) in updates {
        match handle.submit(Actor::Peer(handle.local()), Command::Configure(vec![change])).await {
            Ok(_) => info!(%kind, %name, "updated from its pack"),
            Err(SubmitError::Rejected(rejection)) => {
                if refused.insert((kind, name.clone())) {
                    warn!(%kind, %name, ?rejection, "could not be updated from its pack");
                }
            }
            Err(_) => return false,
        }
    }
    true
}

fn plan((name, object): (Name, Arc<Object>)) -> Option<(Kind, Name, Change)> {
    let Object { meta, spec } = follow::automatic_update(&name, &object)?;
    let expect = Expect::Version(object.meta.version);
    let change =
        Change::Put { name: name.clone(), spec, labels: meta.labels, description: meta.description, expect };
    Some((object.spec.kind(), name, change))
}
