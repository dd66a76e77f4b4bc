//! The rules for runs and jobs at earlier feature levels. Old logs replay through them, so their results must never change.

pub(crate) mod old_form;

use super::versioned::{Rules, TODAY};
use crate::State;
use crate::balancing::balancers::has_failing_balancer;
use crate::target_groups::{is_rejected, serves};
use rscaler_model::{ActionKind, CommandAction, HostState, Name, RunStep, Value, level, misleads};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::SCRIPT_TESTS => &BEFORE_SCRIPT_TESTS,
        level::SCRIPT_TESTS..level::JOBS => &BEFORE_JOBS,
        level::JOBS..level::ROLLOUTS => &BEFORE_ROLLOUTS,
        level::ROLLOUTS..level::PARSED_SCRIPTS => &BEFORE_PARSED_SCRIPTS,
        level::PARSED_SCRIPTS..level::GUARD => &BEFORE_GUARD,
        level::GUARD..level::STRICT_ACTIONS => &BEFORE_STRICT_ACTIONS,
        _ => &TODAY,
    }
}

/// A job fails at a playbook with `max_failures`. A selector matches in all clusters, and a step may escape the batches.
/// Each step that runs after a failure or a cancel repairs its host. A rollout without hosts asks for no approval.
const BEFORE_STRICT_ACTIONS: Rules = Rules {
    stays_in_cluster: |_, _, _| false,
    selects_within: super::jobs::narrowing::matches_within,
    escaping_step: |_, _, _| None,
    approval_without_hosts: |_, _| None,
    batch_to_drain: |state, waiting, size, is_canary| {
        super::rollouts::last_host::batch_to_drain(state, waiting, size, is_canary, |_, _| Default::default())
    },
    repairs: |_, step| step.when.is_after_trouble(),
    unrepaired: |_| HostState::Unverified,
    refused_field: |state, action, run| {
        state.job_of(run.id).and_then(|_| action.idle_field_of_lenient_peers())
    },
    ..TODAY
};

/// Every host in service counts as serving, and the last one is drained.
/// A run that waits keeps its batch.
/// A repair waits for no second opinion, and only the host of its alert can hold it back.
const BEFORE_GUARD: Rules = Rules {
    wait_of_repair: |_, _, _, _| None,
    hold_on_host: |_, _, _| None,
    hold_batches: |_, _, _| false,
    note_left_out: super::targets::note_left_out,
    batch_to_drain,
    skips_drain: |state, _, step, host, is_late| {
        !step.when.is_forward() && (is_late || has_failing_balancer(state, host))
    },
    awaited_return: |state, _, host| state.not_back(host),
    conflict_before_batch: |state, _, batch| {
        state.batch_members_beside(batch).next().map(|(run, host)| (run, host.clone()))
    },
    split_off_drained: |_, _, hosts| (hosts, Vec::new()),
    rejoin_batch: |_, _, _| None,
    may_undrain: |_, _, _| true,
    change_kept_by_retry: |_, _| None,
    ..BEFORE_STRICT_ACTIONS
};

fn batch_to_drain(state: &State, mut waiting: Vec<Name>, size: usize, is_canary: bool) -> Vec<Name> {
    waiting.sort_by_cached_key(|node| (state.is_in_service(node) && !is_rejected(state, node)) != is_canary);
    waiting.truncate(size);
    let last = waiting.last().filter(|node| serves(state, node)).and_then(|node| state.node(node));
    let would_all_leave = last.is_some_and(|last| {
        state.nodes_of(&last.cluster).all(|node| !serves(state, node) || waiting.contains(node))
    });
    if waiting.len() > 1 && would_all_leave {
        waiting.pop();
    }
    waiting
}

/// A job is not started if a parameter that one of its scripts reads is empty.
/// Only evidence is called by its comment.
const BEFORE_PARSED_SCRIPTS: Rules = Rules {
    check_values: |_, job, with, results, errors| job.check_values(with, results, errors),
    inline_title: heading_or_summary,
    ..BEFORE_GUARD
};

fn heading_or_summary(state: &State, step: &RunStep) -> Option<String> {
    let action = state.plan(&step.plan)?;
    if step.is_evidence
        && let ActionKind::Command(CommandAction { script: Value::Inline(script), .. }) = &action.kind
        && let Some(heading) = script.lines().next().and_then(|line| line.strip_prefix("# "))
    {
        return Some(heading.replace(misleads, " "));
    }
    if step.is_inner { None } else { Some(action.summary()) }
}

const BEFORE_ROLLOUTS: Rules = Rules {
    // A script gets only the values that its action declares, and a result fills no parameter.
    share_values: |_, steps, _, _| steps,
    gets_undeclared: |_, _, _| false,
    parameter_filled_by: |_, _| None,
    // The request that starts a job can't restrict it to some of its hosts.
    chosen_cluster: |_, _| None,
    with_chosen_hosts: |_, _, start| start.clone(),
    selects_within: |_, _, _| false,
    // These two refusals apply to all runs, not only to jobs.
    refused_risk: State::risk_of_mixed_results,
    refused_field: |_, action, _| action.idle_field_of_older_peers(),
    // Only a step with a stored action has a title.
    inline_title: |_, _| None,
    ..BEFORE_PARSED_SCRIPTS
};

const BEFORE_JOBS: Rules = Rules {
    // An action runs as it is written, and can't choose its own hosts.
    careful: |_, step| step,
    refused_risk: |_, _| None,
    refused_field: |_, _, _| None,
    why_needs_target: |_, _| {
        Some("a command needs a target: cluster, firing-node, last-node or a node".to_string())
    },
    // A repair waits neither for its machine nor for the other runs of its trigger.
    firing_machine: |_, _, _| None,
    lacks_slots: |_, _, _, _| false,
    // A run stores neither its alert nor the hosts that it has left out.
    alerts_by_hand: |_, _, _, _| Ok(None),
    note_left_out: |_, _, _| {},
    ..BEFORE_ROLLOUTS
};

/// A run without nodes is never the test of a script.
const BEFORE_SCRIPT_TESTS: Rules = Rules { asks_for_test: |_, _, _| false, ..BEFORE_JOBS };
