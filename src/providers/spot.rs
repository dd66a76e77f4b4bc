//! Looks for interruption notices of spot instances. They come two minutes before the end, so this can't wait for the sweep.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use rscaler_command::{MachineSeen, MachineState};
use rscaler_handle::Handle;
use rscaler_model::{MachineSource, MachineStage, Name};
use rscaler_state::State;
use tokio::time::timeout;
use tracing::warn;

use super::sweep::{machine_report, report};
use super::{AccessError, Providers};

pub(super) const PERIOD: Duration = Duration::from_secs(10);

/// The nodes of spot machines in service, by the ids of their instances.
type Nodes = BTreeMap<String, Name>;

/// Watches for interruption notices, and remembers what it has reported so that it reports it only once.
#[derive(Default)]
pub(super) struct Notices {
    reported: BTreeSet<String>,
    failing: BTreeSet<MachineSource>,
}

impl Notices {
    /// Asks each provider that has spot machines once, and reports the machines that it is about to interrupt.
    pub(super) async fn poll(&mut self, handle: &Handle, providers: &Providers) {
        let sources = handle.read(spot_machines);
        self.reported.retain(|instance| sources.values().any(|nodes| nodes.contains_key(instance)));
        let mut asked = Vec::new();
        for source in sources.keys() {
            asked.push(timeout(2 * PERIOD, notices_of(providers, source)));
        }
        let mut seen: Vec<MachineSeen> = Vec::new();
        for ((source, nodes), answer) in sources.iter().zip(join_all(asked).await) {
            match answer {
                Ok(Ok(notices)) => {
                    self.failing.remove(source);
                    for (instance, why) in notices.iter().filter(|(id, _)| !self.reported.contains(*id)) {
                        seen.extend(
                            nodes
                                .get(instance)
                                .map(|node| machine_report(node, instance, MachineState::Interrupted, why)),
                        );
                    }
                }
                Ok(Err(error)) => self.warn_once(source, &error.to_string()),
                Err(_) => self.warn_once(source, "no answer in time"),
            }
        }
        if report(handle, &seen).await {
            self.reported.extend(seen.into_iter().map(|seen| seen.instance));
        }
    }

    /// Logs a provider's failure, unless the previous request to it has failed, too.
    fn warn_once(&mut self, source: &MachineSource, error: &str) {
        if self.failing.insert(source.clone()) {
            warn!(?source, error, "its spot instances will end without being drained");
        }
    }
}

async fn notices_of(
    providers: &Providers,
    source: &MachineSource,
) -> Result<BTreeMap<String, String>, AccessError> {
    Ok(providers.of(source).await?.interrupted().await?)
}

fn spot_machines(state: &State) -> BTreeMap<MachineSource, Nodes> {
    let mut sources: BTreeMap<MachineSource, Nodes> = BTreeMap::new();
    for (node, machine) in state.machines() {
        let (MachineStage::InService, None, Some(instance)) = (machine.stage, machine.run, &machine.instance)
        else {
            continue;
        };
        // The stored choice alone does not show whether this is a spot machine: earlier releases did not store it, and a launch template
        // can ask for spot by itself.
        let choice = state.machine_facts(node).and_then(|facts| facts.choice.as_ref());
        let was_asked_for = choice.map_or_else(
            || state.profile_of(machine).is_some_and(|profile| profile.spot),
            |choice| choice.spot,
        );
        if was_asked_for || machine.details.ends_with(", spot") {
            sources.entry(machine.source.clone()).or_default().insert(instance.clone(), node.clone());
        }
    }
    sources
}
