//! Keeps a counter for the field `health` of each cluster. The leader creates, changes and deletes these counters, and nobody else may.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_model::{Actor, Cluster, Counter, Kind, Name, Spec};
use rscaler_state::{Notice, State};
use rscaler_types::{FieldError, health_counter};
use tokio::time::timeout;
use tracing::warn;

use crate::context::Context;

/// How soon a new leader, or one whose change has failed, compares the counters with the clusters.
const POLL: Duration = Duration::from_secs(5);

/// Runs until the server closes.
pub(crate) async fn run(ctx: &Context) {
    let handle = ctx.handle();
    let mut notices = handle.subscribe_to_work();
    let is_of_cluster =
        |notice: &Notice| matches!(notice, Notice::Object(Kind::Cluster, _) | Notice::Everything);
    let keeping = async {
        loop {
            let edited = async {
                while notices.recv().await.is_ok_and(|batch| !batch.notices.iter().any(is_of_cluster)) {}
            };
            let _ = timeout(POLL, edited).await;
            if !handle.leadership().borrow().is_local() {
                continue;
            }
            for change in handle.read(changes) {
                if let Err(error) =
                    handle.submit(Actor::Peer(handle.local()), Command::Configure(vec![change])).await
                {
                    warn!(%error, "the probe of a cluster's `health` could not be updated");
                }
            }
        }
    };
    ctx.closing().run_until_cancelled(keeping).await;
}

fn changes(state: &State) -> Vec<Change> {
    let clusters = state.objects_of(Kind::Cluster);
    let mut wanted =
        BTreeMap::from_iter(clusters.filter_map(|(name, object)| health_counter(name, object.spec.get()?)));
    let mut changes = Vec::new();
    for (name, object) in state.objects_of(Kind::Counter).filter(|(_, object)| is_derived(&object.spec)) {
        match wanted.get(name) {
            None => changes.push(Change::Delete {
                kind: Kind::Counter,
                name: name.clone(),
                expect: Expect::Version(object.meta.version),
            }),
            same if same == object.spec.get() => _ = wanted.remove(name),
            Some(_) => {}
        }
    }
    changes.extend(wanted.into_iter().map(|(name, counter)| Change::Put {
        name,
        spec: Spec::Counter(counter.into()),
        labels: BTreeMap::new(),
        description: "Probes the `health` of its cluster.".to_string(),
        expect: Expect::Any,
    }));
    changes
}

pub(super) fn is_derived(spec: &Spec) -> bool {
    spec.get().is_some_and(Counter::is_derived)
}

/// Refuses a request to change such a counter.
pub(super) fn check_name(kind: Kind, name: &Name) -> Result<(), FieldError> {
    if kind == Kind::Counter && name.as_str().starts_with(Cluster::HEALTH_COUNTERS) {
        return Err(FieldError::new(
            "/name",
            "such a counter follows the field `health` of its cluster: change that field instead",
        ));
    }
    Ok(())
}
