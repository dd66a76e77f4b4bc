//! The rules from before hosts could be out of service.

use super::BEFORE_PLANS;
use crate::State;
use crate::runs::held_steps::Gate;
use crate::scaling::healing::TAKEN_BACK;
use crate::scaling::situation::Source;
use crate::scaling::versioned::Rules;
use rscaler_command::PolicyReadings;
use rscaler_decide::scale::Situation;
use rscaler_model::{MachineStage, Name, RemovePart, Scaling, ScalingPolicy, ScalingRule};

/// All hosts count, whatever their health. An interrupted machine is drained at once.
pub(super) const BEFORE_ROTATION: Rules = Rules {
    situation,
    actual_size: |state, cluster| {
        let size = state.size_of(cluster);
        size.serving + size.replaced
    },
    take_notice: |state, node, _| _ = state.begin_removal(node, RemovePart::LeaveService, TAKEN_BACK),
    remember_removal: |_, _| {},
    ..BEFORE_PLANS
};

/// Targets remember no loads, no step of a machine waits, and no order is withdrawn.
pub(super) const BEFORE_SCALING: Rules = Rules {
    loads: |_, _| Vec::new(),
    gate: |_, _, _| Gate::Open,
    is_withdrawn: |_, _| false,
    owe_removal_steps: |_, _, _| {},
    ..BEFORE_ROTATION
};

fn situation<'a>(
    state: &State,
    policy: &'a ScalingPolicy,
    row: &'a Scaling,
    readings: Option<&PolicyReadings>,
) -> Situation<'a> {
    let cluster = &policy.cluster;
    let now = state.globals.clock.wall;
    let size = state.size_of(cluster);
    let warm: Vec<&Name> = state.nodes_of(cluster).filter(|node| state.is_warm(node, policy)).collect();
    let removable = state.machines_of(cluster).filter(|(node, machine)| {
        machine.stage == MachineStage::InService && machine.replace.is_none() && state.may_go(cluster, node)
    });
    // Such a node takes load from the others already, so their readings are too low for the whole cluster.
    let warming = state
        .machines_of(cluster)
        .filter(|(node, machine)| machine.stage == MachineStage::InService && !state.is_warm(node, policy));
    let warming: Vec<_> = warming.collect();
    let is_warming = !warming.is_empty();
    let sharing = warming.iter().filter(|(node, machine)| {
        now.since(machine.since) >= policy.warm_up / 4
            && state.is_in_service(node)
            && !state.is_unlisted(cluster, node)
    });
    let count = |nodes: usize| u32::try_from(nodes).unwrap_or(u32::MAX);
    let is_careful = state.scales_carefully();
    let unfilled = if is_careful { row.desired.saturating_sub(size.serving) } else { 0 };
    let reading = |(at, rule): (usize, &ScalingRule)| {
        let measure = rule.measure()?;
        let source = Source::of(at, measure, readings);
        match state.read_whole(cluster, &warm, measure, source) {
            Some(whole) if is_careful => state.for_each_node(whole, rule, source, (warm.len(), is_warming)),
            Some(whole) => Some(whole),
            None => state.read_nodes(&warm, rule, source, row.desired),
        }
    };
    Situation {
        policy,
        row,
        now,
        serving: count(warm.len()),
        is_changing: is_warming || !is_careful && size.coming + size.leaving > 0,
        removable: count(removable.count()) + unfilled,
        sampled: vec![None; policy.rules.len()],
        sharing: count(sharing.count()),
        readings: policy.rules.iter().enumerate().map(reading).collect(),
    }
}
