//! Turns PyScaler's triggers into documents.
//!
//! PyScaler counts for each node how many readings in a row are beyond the threshold. If there are more than the trigger's
//! `timing`, it logs that, and begins to count again.

use rscaler_types::{Kind, Name, Span};
use serde_json::{Value, json};

use super::convert::{Names, each};
use super::fixture::{Fixture, Number, Trigger};
use crate::fleet::import::documents::Import;

pub(super) fn convert(
    fixture: &Fixture,
    clusters: &Names,
    counters: &Names,
    actions: &Names,
    import: &mut Import,
) {
    let interval = fixture.reading_interval();
    let mut pause = None;
    let mut by_hand = None;
    let names = each(&fixture.triggers, |id, trigger| {
        let Some(cluster) = clusters.get(&trigger.cluster) else {
            import.leave_out(Kind::Trigger, &trigger.name, "its cluster is missing");
            return None;
        };
        let mut conditions = conditions(fixture, trigger, counters, import);
        let mut steps = steps(fixture, id, trigger, actions, import);
        let is_manual = conditions.is_empty();
        if is_manual && steps.is_empty() {
            let why = if trigger.counters.is_empty() {
                "it has neither counters nor steps"
            } else {
                "none of its counters is left"
            };
            import.leave_out(Kind::Trigger, &trigger.name, why);
            return None;
        }
        if is_manual {
            // Every trigger needs a condition, so this one gets a placeholder counter that never receives values.
            let counter = by_hand.get_or_insert_with(|| {
                let fields = json!({"type": "push", "clusters": clusters.values().collect::<Vec<_>>()});
                import.add::<rscaler_types::Counter>("by-hand", fields)
            });
            conditions.push(json!({"counter": counter, "op": ">", "threshold": 0}));
        }
        // A trigger with steps is imported as disabled, because users don't expect an import to restart servers.
        let acts = !steps.is_empty();
        if !acts {
            // Every trigger needs a step. This step does nothing, but it lets the trigger fire, so that people can see the firing.
            let pause = pause.get_or_insert_with(|| {
                import.add::<rscaler_types::Action>("record", json!({"type": "pause"}))
            });
            steps.push(json!({"action": pause}));
        }
        let readings = trigger.timing.map_or(0, |timing| u32::try_from(timing.0.max(0)).unwrap_or(u32::MAX));
        let fields = json!({
            "cluster": cluster,
            "when": conditions,
            "for": Span::from(interval.saturating_mul(readings)),
            "enabled": trigger.enabled && !acts,
            "steps": steps,
        });
        let name = import.add::<rscaler_types::Trigger>(&trigger.name, fields)?;
        if is_manual {
            import.differences.push(format!(
                "trigger {name}: it has no counters, so it never fires. Start its steps with `rscaler trigger execute {name}`"
            ));
        }
        Some(name)
    });
    if !names.is_empty() {
        import.differences.extend([
            "triggers: PyScaler only logged that a trigger fired, and people started its actions. rscaler starts them itself, so \
             triggers with actions are disabled: set `enabled: true` once you want that"
                .to_string(),
            "triggers: a trigger that has fired fires again only after its values were normal. PyScaler repeated it while \
             they were not"
                .to_string(),
        ]);
    }
}

fn conditions(fixture: &Fixture, trigger: &Trigger, counters: &Names, import: &mut Import) -> Vec<Value> {
    let mut conditions = Vec::new();
    for id in &trigger.counters {
        let (Some(name), Some(counter)) = (counters.get(id), fixture.counters.get(id)) else {
            let counter = fixture.counters.get(id).map_or("a counter", |counter| &counter.name);
            import.leave_out(
                Kind::Trigger,
                &trigger.name,
                format!("its condition for {counter}, which was left out"),
            );
            continue;
        };
        let op = if counter.comparison == "=" { "==" } else { &counter.comparison };
        conditions.push(json!({"counter": name, "op": op, "threshold": counter.threshold.0}));
    }
    conditions
}

/// The steps of a trigger in their order. PyScaler goes on after a step that failed.
fn steps(
    fixture: &Fixture,
    id: Number,
    trigger: &Trigger,
    actions: &Names,
    import: &mut Import,
) -> Vec<Value> {
    let mut own: Vec<_> = fixture.steps.values().filter(|step| step.trigger == id).collect();
    own.sort_by_key(|step| step.order);
    let mut steps = Vec::new();
    for step in own {
        let action: Option<&Name> = actions.get(&step.action);
        if action.is_some() && fixture.emails.contains_key(&step.action) {
            steps.push(json!({"action": action, "on_failure": "continue"}));
            continue;
        }
        let target = match step.target.as_str() {
            "cluster" => Some("cluster"),
            "lastnode" => Some("last-node"),
            _ => None,
        };
        if let (Some(action), Some(target)) = (action, target) {
            steps.push(json!({"action": action, "target": target, "on_failure": "continue"}));
            continue;
        }
        let name = fixture.actions.get(&step.action).map_or("an unknown action", |action| &action.name);
        let why = if action.is_none() { "which was left out" } else { "which has no target" };
        import.leave_out(Kind::Trigger, &trigger.name, format!("its step {name}, {why}"));
    }
    steps
}
