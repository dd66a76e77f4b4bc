//! The rules for incidents that depend on the feature level. [`super::frozen`] has their earlier versions.

use crate::{State, host_history};
use rscaler_model::{HostRun, Incident};

crate::versioned_rules! {
    fn runs_before(state: &State, incident: &Incident) -> Vec<HostRun> = host_history::runs_before;
}
