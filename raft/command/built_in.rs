//! The built-in triggers. Plans raise their alerts, and `apply` runs their timers.

use std::time::Duration;

use rscaler_model::Name;

/// The alert of a check has this annotation while the check fails only because its host does.
pub const CAUSED_BY_HOST: &str = "caused_by_host";

macro_rules! built_in {
    ($($variant:ident: $name:literal, $hold_secs:literal;)+) => {
        /// A trigger with which the control plane reports its own troubles. `apply` reads this table, so a change needs a feature level.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum BuiltIn {
            $(#[doc = $name] $variant,)+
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

built_in! {
    RuleFails: "rscaler.rule-fails", 10;
    ReceiverFails: "rscaler.receiver-fails", 0;
    PeerLost: "rscaler.peer-lost", 120;
    DiskFills: "rscaler.disk-fills", 0;
    BackupOld: "rscaler.backup-old", 900;
    ScalingFails: "rscaler.scaling-fails", 300;
    CheckFails: "rscaler.check-fails", 180;
    CertificateEnds: "rscaler.certificate-ends", 180;
    SamplesLost: "rscaler.samples-lost", 180;
    AlertUntold: "rscaler.alert-untold", 180;
    ScalingBlocked: "rscaler.scaling-blocked", 300;
    OutOfService: "rscaler.out-of-service", 300;
    ReleasesDiffer: "rscaler.releases-differ", 600;
    PeerUnwell: "rscaler.peer-unwell", 300;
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
