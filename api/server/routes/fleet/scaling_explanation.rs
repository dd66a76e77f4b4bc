//! Explains in one sentence what a cluster with a scaling policy is doing.

use std::cmp::Ordering;

use rscaler_decide::scale::{Held, Verdict};
use rscaler_model::{Timestamp, Want};
use rscaler_planners::clusters::Reason;
use rscaler_state::ClusterSize;
use rscaler_types::{ScalingReason, Time, old_wording};

/// Says what a cluster does now and why. `retry` is when it may add a host again after the last one failed.
pub fn explain_scaling(
    size: ClusterSize,
    row: &rscaler_model::Scaling,
    verdict: &Verdict,
    retry: Timestamp,
) -> (String, Option<Time>) {
    let desired = row.desired;
    if size.coming > 0 || size.leaving > 0 || size.staying() < desired {
        let mut parts = Vec::new();
        if size.coming > 0 {
            parts.push(format!("{} being added", size.coming));
        }
        if size.leaving > 0 {
            parts.push(format!("{} being removed", size.leaving));
        }
        let missing = desired.saturating_sub(size.staying());
        let replaced = missing.min(size.replaced);
        if replaced > 0 {
            parts.push(format!("{replaced} waiting to be replaced"));
        }
        if missing > replaced {
            parts.push(format!("{} missing", missing - replaced));
        }
        let text = format!("It should have {}: {}.", nodes(desired), parts.join(", "));
        let failure = match &row.failure {
            Some(failure) if missing > 0 => failure,
            _ => return (text, None),
        };
        let run = failure.run.map_or_else(String::new, |run| format!(" in run {run}"));
        let why = old_wording::reason(failure.reason.trim_end_matches('.'));
        return (
            format!("{text} The last new one failed{run} ({why}), so it waits before it tries again."),
            Some(retry.into()),
        );
    }
    let wanted = verdict.wants.iter().filter_map(|want| want.nodes());
    let wanted = wanted.max().unwrap_or(desired);
    match verdict.held {
        None if size.serving > desired => {
            let why = "rscaler removes only hosts whose machine it has launched by itself, and that are neither protected nor busy";
            (format!("It needs only {}, but has {}: {why}.", nodes(desired), size.serving), None)
        }
        None => ("It has as many hosts as it needs.".to_string(), None),
        Some(Held::GrowsAt(at)) => (
            format!("It needs {}. It grew a moment ago, and waits before it grows again.", nodes(wanted)),
            Some(at.into()),
        ),
        Some(Held::ShrinksAt(at)) => {
            let to = verdict.low.map_or(wanted, |(_, most)| most);
            (
                format!("It needs only {}, and shrinks to {to} if the load stays this low.", nodes(wanted)),
                Some(at.into()),
            )
        }
        Some(Held::Min(min)) => {
            (format!("It needs only {}, but must have at least {min}.", nodes(wanted)), None)
        }
        Some(Held::Max(max)) => (format!("It needs {}, but may have at most {max}.", nodes(wanted)), None),
        Some(Held::NoData(rule)) => {
            (format!("It keeps its size, because rule {} has no data.", rule + 1), None)
        }
        Some(Held::Changing) => ("It does not shrink while new hosts warm up.".to_string(), None),
        Some(Held::Fixed) => {
            let why = "no host may be removed: each one is busy, is protected, or was added by hand";
            (format!("It needs only {}, but {why}.", nodes(wanted)), None)
        }
    }
}

/// Says what a policy with `dry_run` would do with a cluster that has `present` hosts.
pub(super) fn explain_dry_run(present: u32, verdict: &Verdict, (min, max): (u32, u32)) -> String {
    let mut wanted = verdict.wants.iter().filter_map(|want| want.nodes()).max().unwrap_or(present);
    if verdict.wants.contains(&Want::NoData) {
        wanted = wanted.max(present);
    }
    let size = wanted.max(min).min(max);
    match size.cmp(&present) {
        Ordering::Equal if wanted > size => {
            format!("It needs {}, but may have at most {max}.", nodes(wanted))
        }
        Ordering::Equal => format!("Without `dry_run`, it would keep its {}.", nodes(present)),
        Ordering::Greater => format!("Without `dry_run`, it would grow from {} to {size}.", nodes(present)),
        Ordering::Less => format!(
            "Without `dry_run`, it would shrink from {} to {size}, as far as it has launched these hosts itself.",
            nodes(present)
        ),
    }
}

pub(super) fn show_reason(reason: &Reason) -> ScalingReason {
    ScalingReason {
        reason: reason.kind.name().to_string(),
        host: reason.hosts.first.clone(),
        count: u32::try_from(reason.hosts.more + 1).unwrap_or(u32::MAX),
        degraded: reason.kind.is_degraded(),
        detail: reason.to_string(),
    }
}

pub(super) fn nodes(count: u32) -> String {
    if count == 1 { "1 host".to_string() } else { format!("{count} hosts") }
}
