//! The built-in triggers. Plans raise their alerts, and `apply` runs their timers.

use std::time::Duration;

use rscaler_model::Name;

/// The alert of a check has this annotation while the check fails only because its host does.
pub const CAUSED_BY_HOST: &str = "caused_by_host";

macro_rules! built_in {
    ($($(#[$doc:meta])* $variant:ident: $name:literal, $hold_secs:literal;)+) => {
        /// A trigger with which the control plane reports its own issues. `apply` reads this table, so a change needs a feature level.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum BuiltIn {
            $($(#[$doc])* $variant,)+
        }

        impl BuiltIn {
            /// Every built-in trigger.
            pub const ALL: &[BuiltIn] = &[$(BuiltIn::$variant),+];

            /// The trigger's name, which is also the label `alertname`.
            pub const fn as_str(self) -> &'static str {
                match self { $(BuiltIn::$variant => $name,)+ }
            }

            /// Returns how long an alert must be pending before it fires, like the `for` of a stored trigger.
            pub fn hold(self) -> Duration {
                Duration::from_secs(match self { $(BuiltIn::$variant => $hold_secs,)+ })
            }
        }
    };
}

// The manual shows these doc comments in `docs/reference/triggers.md`.
built_in! {
    /// An expression fails in a trigger, in a recording rule, or in a query counter that a trigger uses. The receivers of the affected
    /// trigger are also notified.
    RuleFails: "rscaler.rule-fails", 10;
    /// rscaler has given up on a notification, or a receiver has been failing for 5 minutes. The other receivers are notified.
    ReceiverFails: "rscaler.receiver-fails", 0;
    /// A peer does not answer.
    PeerLost: "rscaler.peer-lost", 120;
    /// A peer's disk will be full within a week.
    DiskFills: "rscaler.disk-fills", 0;
    /// Backups fail, or are late.
    BackupOld: "rscaler.backup-old", 900;
    /// A cluster can't get new hosts, or a scaling rule has no data.
    ScalingFails: "rscaler.scaling-fails", 300;
    /// A reading or a probe fails, or a Nagios plugin reports a problem. Each server of a pack has its own alert.
    CheckFails: "rscaler.check-fails", 180;
    /// The certificate of a probed site expires soon.
    CertificateEnds: "rscaler.certificate-ends", 180;
    /// Samples that an agent sends by remote write are not stored.
    SamplesLost: "rscaler.samples-lost", 180;
    /// An alert has notified nobody. If this trigger's own alert matches no route either, all default receivers get it.
    AlertUntold: "rscaler.alert-untold", 180;
    /// A scaling policy can't add or remove a host, or can't evaluate an expression. In a cluster without a scaling policy, these reasons
    /// raise `rscaler.out-of-service` instead.
    ScalingBlocked: "rscaler.scaling-blocked", 300;
    /// A load balancer fails, or a host is out of service although it is not cordoned, and scaling is not adding or removing it.
    OutOfService: "rscaler.out-of-service", 300;
    /// Not all hosts in service are known to have their cluster's release.
    ReleasesDiffer: "rscaler.releases-differ", 600;
    /// A peer has found a problem on its own machine.
    PeerUnwell: "rscaler.peer-unwell", 300;
    /// Another problem needs a person.
    NeedsCare: "rscaler.needs-care", 300;
}

impl BuiltIn {
    /// The built-in trigger of this name.
    pub fn named(name: &Name) -> Option<BuiltIn> {
        BuiltIn::ALL.iter().copied().find(|built_in| built_in.as_str() == name.as_str())
    }

    /// [`BuiltIn::as_str`] as a [`Name`].
    pub fn name(self) -> Name {
        Name::new(self.as_str()).expect("the table has valid names")
    }

    /// Whether the trigger reports that a function of the control plane itself fails. These six triggers have a shorter
    /// `group_wait`, and their alerts have fewer labels.
    pub fn is_core(self) -> bool {
        use BuiltIn::{BackupOld, DiskFills, PeerLost, ReceiverFails, RuleFails, ScalingFails};
        matches!(self, RuleFails | ReceiverFails | PeerLost | DiskFills | BackupOld | ScalingFails)
    }
}
