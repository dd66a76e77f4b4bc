//! The rules for runs and jobs that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::collections::BTreeSet;

use super::held_steps::{self, Slots};
use super::jobs::{narrowing, placement, values};
use super::rollouts::{last_host, yielding};
use super::{by_hand, plans, retries, targets};
use crate::State;
use crate::planned_step::Planned;
use rscaler_command::{Rejection, StartJob};
use rscaler_model::holds::{NotBack, StepWait, TriggerHold};
use rscaler_model::{
    Action, Arguments, HostState, Job, LeftOut, MachineStage, Name, NodeSelector, Parameter, RolloutHost,
    Run, RunAlerts, RunId, RunStep, Scope, StepPart, Target, Timestamp, Trigger, ValidationErrors,
    check_job_values,
};

crate::versioned_rules! {
    fn careful(state: &State, step: Planned) -> Planned = |_, step| step.careful();
    fn firing_machine<'a>(state: &State, run: &'a Run, step: &RunStep) -> Option<(&'a Name, MachineStage)>
        = held_steps::firing_machine;
    fn wait_of_repair(state: &State, run: &Run, index: u32, has_acted: bool) -> Option<StepWait> = held_steps::wait_of_repair;
    fn hold_on_host(state: &State, run: RunId, host: &Name) -> Option<TriggerHold> = held_steps::hosts::hold_on_host;
    fn approval_without_hosts(state: &State, run: &Run) -> Option<u32> = |_, run| run.unapproved_batch_step();
    fn hold_batches(state: &mut State, run: RunId, index: u32) -> bool = held_steps::hosts::hold_batches;
    fn lacks_slots(state: &State, slots: &Slots, limit: u32, tasks: usize) -> bool = held_steps::lacks_slots;
    fn alerts_by_hand(
        state: &State, name: &Name, trigger: &Trigger, node: Option<&Name>
    ) -> Result<Option<RunAlerts>, Rejection> = by_hand::alerts_by_hand;
    fn check_values(
        state: &State, job: &Job, with: &Arguments, results: &BTreeSet<&str>, errors: &mut ValidationErrors
    ) = |_, job, with, results, errors| check_job_values(job, with, results, errors);
    fn share_values(state: &State, steps: Vec<Planned>, job: &Job, given: &Arguments) -> Vec<Planned>
        = |_, steps, job, given| values::share(steps, &job.parameters, given);
    fn gets_undeclared(state: &State, action: &Action, parameter: &Parameter) -> bool
        = |_, action, parameter| values::gets_undeclared(action, &parameter.name, parameter.secret);
    // The result of a step fills the parameter of the same name in later steps.
    fn parameter_filled_by<'a>(state: &State, result: &'a str) -> Option<&'a str> = |_, result| Some(result);
    fn chosen_cluster<'a>(state: &State, run: &'a Run) -> Option<&'a Name> = narrowing::chosen_cluster;
    fn with_chosen_hosts(state: &State, job: &Job, start: &StartJob) -> StartJob
        = narrowing::with_chosen_hosts;
    fn stays_in_cluster(state: &State, run: &Run, selector: &NodeSelector) -> bool = narrowing::stays_in_cluster;
    fn escaping_step(state: &State, scope: &Scope, steps: &[Planned]) -> Option<usize> = placement::escaping_step;
    fn repairs(state: &State, step: &RunStep) -> bool = |_, step| step.repairs || step.part == StepPart::FullRollback;
    // The state of a host that no step has repaired in its rollback batch.
    fn unrepaired(state: &State) -> HostState = |_| HostState::Failed;
    fn selects_within(state: &State, job: &Job, cluster: Option<&Name>) -> bool = narrowing::selects_within;
    fn inline_title(state: &State, step: &RunStep) -> Option<String> = plans::inline_title;
    fn refused_risk(state: &State, run: &Run) -> Option<String> = retries::refused_risk;
    fn note_left_out(state: &mut State, id: RunId, nodes: Vec<LeftOut>) = |state, id, nodes| {
        held_steps::hosts::note_left_out(state, id, &nodes);
        targets::note_left_out(state, id, nodes);
    };
    fn batch_to_drain(state: &State, waiting: Vec<Name>, size: usize, is_canary: bool) -> Vec<Name>
        = |state, waiting, size, is_canary| last_host::batch_to_drain(state, waiting, size, is_canary, last_host::cost_of_drain);
    fn skips_drain(state: &State, run: &Run, step: &RunStep, host: &Name, is_late: bool) -> bool
        = last_host::skips_drain;
    fn awaited_return(state: &State, run: &Run, host: &Name) -> Option<NotBack> = last_host::awaited_return;
    fn conflict_before_batch(state: &State, run: &Run, batch: &[Name]) -> Option<(RunId, Name)>
        = yielding::conflict_before_batch;
    fn split_off_drained(state: &State, run: &Run, hosts: Vec<Name>) -> (Vec<Name>, Vec<Name>)
        = yielding::split_off_drained;
    fn rejoin_batch(state: &mut State, run: &Run, hosts: &[Name]) -> Option<(RunId, Name)>
        = yielding::rejoin_batch;
    fn may_undrain(state: &State, run: &Run, host: &Name) -> bool
        = |state, run, host| state.turn_of(host) == Some(run.id);
    fn change_kept_by_retry(state: &State, host: &RolloutHost) -> Option<Timestamp> = |_, host| host.changed;
    fn asks_for_test(state: &State, target: &Target, run: &Run) -> bool = targets::asks_for_test;
    fn refused_field(state: &State, action: &Action, run: &Run) -> Option<(&'static str, &'static str)>
        = targets::refused_field;
    fn why_needs_target(state: &State, action: &Action) -> Option<String> = targets::why_needs_target;
}
