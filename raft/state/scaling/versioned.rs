//! The rules for clusters that depend on the feature level. [`super::frozen`] has their earlier versions.

use super::readings::Values;
use super::{machines, scaling_history, schedules, shrinking};
use crate::balancing::verdict;
use crate::runs::held_steps::Gate;
use crate::{Notice, State};
use rscaler_command::PolicyReadings;
use rscaler_decide::scale::Situation;
use rscaler_model::{
    Cause, Choose, Load, Machine, Name, Object, Run, RunOwner, Scaling, ScalingPolicy, SeriesId, Timestamp,
};

crate::versioned_rules! {
    fn is_planned(state: &State, cluster: &Name) -> bool = needs_planner;
    fn scale(state: &mut State, cluster: &Name) -> bool = State::follow_policy;
    // This does nothing at the current feature level, because the planner begins the runs that add and remove hosts.
    fn meet(state: &mut State, cluster: &Name, policy: &ScalingPolicy) -> bool = |_, _, _| false;
    fn judge_health(state: &mut State, readings: &PolicyReadings, results: &Values) = wake_planner;
    fn keep_machines(state: &mut State, cluster: &Name, hosts: &[Name]) = unmark;
    fn is_proven(state: &State, cluster: &Name, host: &Name) -> bool = verdict::is_proven;
    fn choose_leaving(state: &State, cluster: &Name, choose: Option<&Choose>, without: &[Name])
        -> Option<Name> = shrinking::choose;
    fn size_before_removal(state: &State, cluster: &Name, host: &Name) -> u32 = verdict::size_before_removal;
    fn situation<'a>(state: &State, policy: &'a ScalingPolicy, row: &'a Scaling, readings: Option<&PolicyReadings>)
        -> Situation<'a> = State::situation_behind_balancers;
    fn loads(state: &State, situation: &Situation<'_>) -> Vec<Option<Load>> = State::loads_in;
    fn note_edit(state: &mut State, host: &Name, listed: Option<&str>) = super::ownership::addresses::note_edit;
    fn actual_size(state: &State, cluster: &Name) -> u32 = machines::count_members;
    fn gate(state: &mut State, run: &Run, step: u32) -> Gate = State::gate_of_machine;
    fn take_notice(state: &mut State, host: &Name, cluster: &Name) = State::take_notice;
    fn is_withdrawn(state: &State, machine: &Machine) -> bool = State::is_withdrawn;
    fn owe_removal_steps(state: &mut State, host: &Name, machine: &Machine) = State::owe_removal_steps;
    fn remember_removal(state: &mut State, host: &Name) = State::remember_removal;
    fn size_without_hold(state: &State, row: &Scaling) -> Option<u32> = schedules::size_without_hold;
    fn lacks_value(state: &State, series: SeriesId, has_value: bool) -> bool = super::situation::lacks_value;
    fn is_by_person(state: &State, cause: &Cause) -> bool = |_, cause| matches!(cause.owner(), RunOwner::Actor(_));
    fn hosts_for<'a>(state: &State, free: Vec<&'a String>, host: &Name) -> Vec<&'a String> = super::pools::checked_host;
    fn must_keep(state: &State, run: &Run, step: usize, host: &Name) -> bool = super::removals::kept::must_keep;
    fn measured_since(state: &State, before: &Object, after: &ScalingPolicy) -> Option<Timestamp>
        = scaling_history::measured_since;
}

fn needs_planner(state: &State, cluster: &Name) -> bool {
    state.policy_of(cluster).is_some()
        || state.has_own_service(cluster)
        || crate::releases::observe::needs_planner(state, cluster)
        || state.machines_of(cluster).next().is_some()
}

fn wake_planner(state: &mut State, readings: &PolicyReadings, _: &Values) {
    state.notify(Notice::Scaling(readings.cluster.clone()));
}

fn unmark(state: &mut State, _: &Name, hosts: &[Name]) {
    for host in hosts {
        state.change_machine(host, |machine| machine.replace = None);
    }
}
