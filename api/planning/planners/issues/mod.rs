//! Finds *issues*: the problems that the control plane knows of. All pages, commands and built-in alerts use this one list.
//!
//! ```text
//! Observed --finders--> Issue, with its Cause --+--wording--> the API, doctor, status, the page
//!                                                 +--alerts---> a plan for the built-in triggers
//! ```
//!
//! A new cause is a row in `cause.rs`, a finder, and its sentences in `wording.rs`.

pub mod alerts;
mod cause;
pub mod finders;
mod intermittent;
#[cfg(test)]
mod issues_test;
mod reason_wording;
pub mod signals;
pub mod wording;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{Kind, Name, Timestamp};

pub use self::cause::{Cause, Check, Hosts};
use self::finders::{backups, objects, peers, readings, scaling, triggers};

/// Something that is wrong now, a piece of standing advice, or a check that has passed.
#[derive(Clone, Debug)]
pub struct Issue {
    pub cause: Cause,
    /// The built-in trigger that fires if the issue lasts. It usually comes from the table of causes.
    pub trigger: Option<BuiltIn>,
    pub node: Option<Name>,
    pub cluster: Option<Name>,
    pub peer: Option<String>,
    /// If the issue has no host and no cluster, the viewers of this object may see it.
    pub object: Option<(Kind, Name)>,
    /// A stored trigger that already reports the same fault.
    pub told_by: Option<Name>,
    /// The issue is expected, too recent, or the effect of another one. It begins no alert, but a firing alert continues.
    pub is_inhibited: bool,
    /// The alert for the fault that causes this issue is still pending. So this issue's alert stays pending too, in case the other
    /// alert never fires.
    pub is_deferred: bool,
    /// Whether the issue is a reading that fails only because its host is failing.
    pub is_caused_by_host: bool,
    /// A firing alert keeps its severity, so that a plugin's warning does not page for the outage of its host.
    pub keeps_severity: bool,
}

impl Issue {
    pub fn new(cause: Cause) -> Issue {
        let trigger = cause.trigger();
        Issue {
            cause,
            trigger,
            node: None,
            cluster: None,
            peer: None,
            object: None,
            told_by: None,
            is_inhibited: false,
            is_deferred: false,
            is_caused_by_host: false,
            keeps_severity: false,
        }
    }

    pub fn in_cluster(self, cluster: &Name) -> Issue {
        Issue { cluster: Some(cluster.clone()), ..self }
    }

    pub fn about(self, kind: Kind, name: &Name) -> Issue {
        Issue { object: Some((kind, name.clone())), ..self }
    }
}

/// The inputs of all finders.
#[derive(Default)]
pub struct Observed {
    /// The replicated wall clock.
    pub now: Timestamp,
    pub readings: readings::Readings,
    pub triggers: triggers::Triggers,
    pub clusters: Vec<scaling::Cluster>,
    pub backups: backups::Backups,
    pub objects: objects::Objects,
    pub peers: Vec<peers::Peer>,
}

/// The result of all finders.
#[derive(Default)]
pub struct Found {
    pub issues: Vec<Issue>,
    /// The triggers whose input lists were truncated at a limit. Their alerts must not end, because the issue may still exist.
    pub incomplete: Vec<BuiltIn>,
}

pub fn find(observed: &Observed) -> Found {
    let now = observed.now;
    let mut issues = readings::find(&observed.readings, now);
    issues.extend(triggers::find(&observed.triggers, now));
    issues.extend(observed.clusters.iter().flat_map(scaling::find));
    issues.extend(backups::find(&observed.backups, now));
    issues.extend(objects::find(&observed.objects));
    issues.extend(peers::find(&observed.peers, now));
    let reports = observed.peers.iter().flat_map(|peer| &peer.reports);
    let mut incomplete: Vec<BuiltIn> = reports.filter_map(peers::incomplete).collect();
    if observed.readings.is_cut_off {
        incomplete.push(BuiltIn::CheckFails);
    }
    Found { issues, incomplete }
}
