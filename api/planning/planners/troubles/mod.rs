//! Finds *troubles*: the problems that the control plane knows of. All pages, commands and built-in alerts use this one list.
//!
//! ```text
//! Observed --finders--> Trouble, with its Cause --+--wording--> the API, doctor, status, the page
//!                                                 +--alerts---> a plan for the built-in triggers
//! ```
//!
//! A new cause is a row in `cause.rs`, a finder, and its sentences in `wording.rs`.

pub mod alerts;
mod cause;
pub mod finders;
mod intermittent;
pub mod signals;
#[cfg(test)]
mod troubles_test;
pub mod wording;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{Kind, Name, Timestamp};

pub use self::cause::{Cause, Check, Hosts};
use self::finders::{backups, objects, peers, readings, scaling, triggers};

/// Something that is wrong now, a piece of standing advice, or a check that has passed.
#[derive(Clone, Debug)]
pub struct Trouble {
    pub cause: Cause,
    /// The built-in trigger that fires if the trouble lasts. It usually comes from the table of causes.
    pub trigger: Option<BuiltIn>,
    pub node: Option<Name>,
    pub cluster: Option<Name>,
    pub peer: Option<String>,
    /// If the trouble has no host and no cluster, the viewers of this object may see it.
    pub object: Option<(Kind, Name)>,
    /// A stored trigger that already reports the same fault.
    pub told_by: Option<Name>,
    /// The trouble is expected, too recent, or the effect of another one. It begins no alert, but a firing alert continues.
    pub is_inhibited: bool,
    /// The alert for the fault that causes this trouble is still pending. So this trouble's alert stays pending too, in case the other
    /// alert never fires.
    pub is_deferred: bool,
    /// Whether the trouble is a reading that fails only because its host is failing.
    pub is_caused_by_host: bool,
    /// A firing alert keeps its severity, so that a plugin's warning does not page for the outage of its host.
    pub keeps_severity: bool,
}

impl Trouble {
    pub fn new(cause: Cause) -> Trouble {
        let trigger = cause.trigger();
        Trouble {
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

    pub fn in_cluster(self, cluster: &Name) -> Trouble {
        Trouble { cluster: Some(cluster.clone()), ..self }
    }

    pub fn about(self, kind: Kind, name: &Name) -> Trouble {
        Trouble { object: Some((kind, name.clone())), ..self }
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
    pub troubles: Vec<Trouble>,
    /// The triggers whose input lists were truncated at a limit. Their alerts must not end, because the trouble may still exist.
    pub incomplete: Vec<BuiltIn>,
}

pub fn find(observed: &Observed) -> Found {
    let now = observed.now;
    let mut troubles = readings::find(&observed.readings, now);
    troubles.extend(triggers::find(&observed.triggers, now));
    troubles.extend(observed.clusters.iter().flat_map(scaling::find));
    troubles.extend(backups::find(&observed.backups, now));
    troubles.extend(objects::find(&observed.objects));
    troubles.extend(peers::find(&observed.peers, now));
    let reports = observed.peers.iter().flat_map(|peer| &peer.reports);
    let mut incomplete: Vec<BuiltIn> = reports.filter_map(peers::incomplete).collect();
    if observed.readings.is_cut_off {
        incomplete.push(BuiltIn::CheckFails);
    }
    Found { troubles, incomplete }
}
