//! Formats the plan of a job, which shows what the job would do.

use rscaler_types::{Argument, JobPlan, JobRequest, PlannedStep, Target, When};

use super::hosts::in_a_row;
use crate::failure::{Done, Failure};
use crate::output::{cell, counted, printable};

/// The steps, each with its facts below it, and then the batches.
pub(super) fn lines(plan: &JobPlan, request: &JobRequest) -> Vec<String> {
    let mut lines = Vec::new();
    let batched = widest_batch_step(plan).map_or(0, |step| step.count);
    for (step, index) in plan.steps.iter().zip(0..) {
        let summary = printable(&step.summary);
        let title = cell(&step.title);
        let is_first_line = step.action.is_none() && summary.starts_with(title.trim_end_matches('…'));
        let what = if is_first_line { summary } else { format!("{title} ({summary})") };
        lines.push(format!("step {}{}: {what}", index + 1, batch_position(&plan.batch_steps, index)));
        let facts = match &step.problem {
            Some(why) if step.skipped && !request.check => vec![format!("is skipped: {why}")],
            _ if step.skipped => vec!["is skipped in check mode".to_string()],
            _ => facts(step, plan.batch_steps.contains(&index)),
        };
        if plan.batch_steps.contains(&index) && !step.skipped && (1..batched).contains(&step.count) {
            lines.push(format!("  only on {}", in_a_row(&step.nodes, step.count)));
        }
        lines.extend(facts.iter().map(|fact| format!("  {}", printable(fact))));
    }
    lines.extend(batches(plan));
    lines
}

/// Returns the result of `--dry-run`, which is a failure if any step would fail.
pub(super) fn exit_status(plan: &JobPlan) -> Done {
    let would_fail = plan.steps.iter().any(|step| step.problem.is_some() && !step.skipped);
    if would_fail { Err(Failure::Status(1)) } else { Ok(()) }
}

/// Returns the text after a step's number that says when it runs in a rollout. `batch_steps` are the indexes of the steps that run in each
/// batch.
pub(super) fn batch_position(batch_steps: &[u32], index: u32) -> &'static str {
    match batch_steps.first() {
        None => "",
        Some(_) if batch_steps.contains(&index) => ", in each batch",
        Some(first) if index < *first => ", once before the batches",
        Some(_) => ", once after the batches",
    }
}

/// Returns the lines below a step. For a step in a batch they leave out the hosts, which are listed once with the batches.
fn facts(step: &PlannedStep, is_in_batch: bool) -> Vec<String> {
    let mut facts = Vec::new();
    match &step.problem {
        Some(problem) => facts.push(format!("would fail: {}", printable(problem))),
        None if is_in_batch => {}
        None if step.script_chooses => facts.push("on the hosts that its script chooses".to_string()),
        None if step.count > 0 => facts.push(format!("on {}", in_a_row(&step.nodes, step.count))),
        None if step.target == Some(Target::LastNode) => {
            facts.push("on the host that an earlier step adds".to_string())
        }
        None => {}
    }
    if !is_in_batch {
        facts.extend(left_out(step));
    }
    facts.extend(step.with.iter().map(|(name, argument)| match argument {
        Argument::Text(text) => format!("with {name}={text}"),
        Argument::Secret(_) | Argument::Hidden => format!("with {name}=***"),
    }));
    facts.extend((step.when != When::Succeeded).then(|| format!("when: {}", cell(&step.when))));
    facts.extend(step.approve.then(|| "waits for approval".to_string()));
    facts
}

fn left_out(step: &PlannedStep) -> impl Iterator<Item = String> {
    step.left_out.iter().map(|host| format!("not on {}: {}", host.node, printable(&host.reason)))
}

/// Returns the step of the batches that has the most hosts. Its hosts are taken as those of the batches.
fn widest_batch_step(plan: &JobPlan) -> Option<&PlannedStep> {
    let steps = plan.batch_steps.iter().filter_map(|index| plan.steps.get(*index as usize));
    steps.max_by_key(|step| (step.count, step.left_out.len()))
}

fn batches(plan: &JobPlan) -> Vec<String> {
    let batches = plan.batches.iter().zip(1..);
    let mut lines: Vec<String> =
        batches.map(|(nodes, number)| format!("batch {number}: {}", in_a_row(nodes, nodes.len()))).collect();
    let Some(step) = widest_batch_step(plan) else { return lines };
    let named: usize = plan.batches.iter().map(Vec::len).sum();
    if step.count > named {
        lines.push(format!("further batches: {}", counted(step.count - named, "host")));
    }
    lines.extend(left_out(step));
    lines
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn a_rollout_names_its_hosts_once_and_says_which_steps_run_once() {
        let step = |action: Option<&str>, summary, nodes: &[&str]| {
            json!({"action": action, "title": action.unwrap_or(summary), "summary": summary, "script_chooses": false,
                   "count": nodes.len(), "nodes": nodes,
                   "left_out": [], "with": {}, "when": "succeeded", "approve": false, "skipped": false})
        };
        let mut reboot = step(None, "reboot", &["a", "b", "c"]);
        reboot["left_out"] = json!([{"step": 1, "node": "d", "reason": "it is cordoned"}]);
        let steps = [step(Some("dump"), "pg_dump", &["db"]), reboot, step(None, "purge", &["lb"])];
        let plan = json!({"steps": steps, "open_runs": [], "batches": [["a", "b"]], "batch_steps": [1]});
        let expected = [
            "step 1, once before the batches: dump (pg_dump)",
            "  on db",
            "step 2, in each batch: reboot",
            "step 3, once after the batches: purge",
            "  on lb",
            "batch 1: a, b",
            "further batches: 1 host",
            "not on d: it is cordoned",
        ];
        assert_eq!(lines(&serde_json::from_value(plan).unwrap(), &JobRequest::default()), expected);
    }
}
