//! The rules for load balancing that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::collections::BTreeSet;

use super::{Absence, balancers, verdict};
use crate::State;
use rscaler_model::Name;

crate::versioned_rules! {
    fn absences<'a>(state: &'a State, host: &Name) -> Vec<Absence<'a>> = verdict::absences;
    fn members<'a>(state: &'a State, cluster: &Name) -> BTreeSet<&'a Name> = verdict::members;
    fn has_other_members(state: &State, cluster: &Name, host: &Name) -> bool = verdict::has_other_members;
    fn stop_keeping(state: &mut State, host: &Name) = verdict::stop_keeping;
    fn needs_reading(state: &State, host: &Name) -> bool = verdict::needs_reading;
    fn is_capacity(state: &State, host: &Name) -> bool = verdict::is_capacity;
    fn has_fault(state: &State, host: &Name) -> bool = verdict::has_fault;
    // Whether a host's attachment is what AWS reports, and not only the result of a call.
    fn reads_targets(state: &State) -> bool = |_| true;
    // This does nothing at the current feature level, because the planner begins the runs that send member lists.
    fn send_members(state: &mut State, cluster: &Name) = |_, _| {};
    fn balancers_edited(state: &mut State, cluster: &Name) = balancers::entries_edited;
}
