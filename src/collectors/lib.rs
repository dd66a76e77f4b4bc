//! Reads the counters of the nodes that are assigned to this peer, and turns what they print into samples.
//!
//! ```text
//!  assignments, counters ---> [fleet]: schedules ---> [round]: one node ---> [ssh]: one reading ---> parse ---> [outbox] ---> the log
//!                                ^                                                                                 |
//!                                +---------------------- fewer readings while many samples wait -------------------+
//! ```
//!
//! A slow or broken node affects only itself: each reading is limited in time and output, each node has one connection and a
//! limited number of readings at once, and the reason of a failure is recorded for each counter. Counters of a JVM that are due
//! at the same time are read with one request ([jmx]). Counters whose series have labels are in [exporters].
//!
//! A peer reads a node only while it holds a lease and the node is assigned to it. If the assignment changes during a reading,
//! the control plane refuses the samples because of their old epoch.
//! If a reading fails, the other peers try too ([witness]).
//!
//! Queries, and URLs that are the same for all nodes, are read once for each cluster ([clusters]). Recording rules and the
//! expressions of triggers are evaluated once for all their clusters ([rules]). Both share their loop ([evaluation]) with the
//! expressions of scaling policies ([policies]).

mod clock;
mod clusters;
mod endings;
mod evaluation;
mod exporters;
mod fleet;
mod forward;
mod jmx;
mod outbox;
mod own_metrics;
pub mod parse;
mod plan;
mod policies;
mod query;
mod read_requests;
mod read_result;
mod round;
mod rules;
mod schedule;
mod spans;
mod ssh;
mod status;
mod trial;
mod witness;

use std::sync::Arc;

use futures::future::BoxFuture;
use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use self::clusters::Clusters;
use self::fleet::Fleet;
use self::outbox::Outbox;
pub use self::own_metrics::store_own_metrics;
use self::policies::Policies;
pub use self::read_requests::ReadRequests;
use self::rules::Rules;
pub use self::rules::evaluate_rules;
use self::ssh::Reader;
pub use self::trial::Trials;
use self::witness::Witness;
use rscaler_inventory::{JvmTargets, Targets};
use rscaler_jvm::Jvms;
use rscaler_lease::Lease;
use rscaler_metrics::Metrics;
use rscaler_ssh::Pool;

/// Capacity of the channel from [`Fleet`] to [`Outbox`].
const PARCELS_MAX: usize = 16 * 1024;

/// Limits for the [`Collectors`].
#[derive(Clone, Debug)]
pub struct Options {
    /// How many readings of one node run at once. This is more than the shells that are kept for a node, so that slow scripts
    /// don't delay fast ones.
    pub readings_per_node: usize,
}

impl Default for Options {
    fn default() -> Self {
        Options { readings_per_node: 8 }
    }
}

/// Reads the counters of the nodes that are assigned to this peer.
pub struct Collectors {
    handle: Handle,
    lease: Lease,
    fleet: Fleet,
    outbox: Outbox,
    clusters: Clusters,
    rules: Rules,
    policies: Policies,
    witness: Witness,
}

impl Collectors {
    /// Creates collectors that read nodes through `pool` and JVMs through `jvms`, while this peer holds `lease`.
    pub fn new(
        handle: Handle,
        lease: Lease,
        (targets, pool): (Arc<Targets>, Pool),
        jvms: (Arc<JvmTargets>, Arc<Jvms>),
        forwarder: Forwarder,
        options: Options,
        metrics: Arc<Metrics>,
    ) -> Collectors {
        let (items, receive) = mpsc::channel(PARCELS_MAX);
        let outbox = Outbox::new(handle.clone(), Arc::clone(&metrics), receive);
        let reader = Arc::new(Reader {
            forwarder: Some(forwarder),
            ..Reader::new(handle.clone(), targets, pool, jvms)
        });
        let clusters = Clusters::new(Arc::clone(&reader), Arc::clone(&metrics));
        let rules = Rules::new(handle.clone(), Arc::clone(&metrics));
        let policies = Policies::new(handle.clone());
        let fleet = Fleet::new(
            handle.clone(),
            lease.clone(),
            Arc::clone(&reader),
            options,
            metrics,
            items,
            outbox.backlog(),
        );
        let witness = Witness::new(reader, lease.clone(), fleet.requests.clone());
        Collectors { handle, lease, fleet, outbox, clusters, rules, policies, witness }
    }

    /// Returns a handle through which callers can ask for a reading before it is due.
    pub fn read_requests(&self) -> ReadRequests {
        self.fleet.requests.clone()
    }

    /// Collects until `stop`. Then it starts no more readings, and has two seconds to send the samples that are left.
    pub fn run(self, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            // The witness runs in its own task, so that observing a large outage delays no reading.
            let mut witness = JoinSet::new();
            witness.spawn(self.witness.run());
            let sent = CancellationToken::new();
            let read = async {
                tokio::join!(
                    self.fleet.run(stop.clone()),
                    evaluation::run(self.clusters, &self.handle, &self.lease, &stop),
                    stop.clone().run_until_cancelled_owned(witness.join_all()),
                    evaluation::run(self.policies, &self.handle, &self.lease, &stop),
                    evaluation::run(self.rules, &self.handle, &self.lease, &stop)
                );
                sent.cancel();
            };
            tokio::join!(read, self.outbox.run(sent.clone()));
        })
    }
}

#[cfg(test)]
mod collectors_test;
#[cfg(test)]
mod query_test;
