//! Scaling, backups, room and peers.

use std::collections::BTreeSet;

use rscaler_model::{Kind, Name};
use rscaler_state::State;
use rscaler_types::{DiagnosisStatus, Span};

use super::{Found, NEEDS_CARE, OUT_OF_SERVICE, RELEASES_DIFFER, SCALING_BLOCKED};
use crate::routes::fleet::{scaling, scaling_notes};
use crate::routes::plane::{backup_status, settings};

/// From this share of its budget, the size of the configuration is reported.
const BUDGET_PERCENT_NEAR: u64 = 90;

pub(super) fn scaling(state: &State) -> Vec<Found> {
    let mut found = Vec::new();
    // A job can leave a host broken in any cluster.
    let has_notes =
        |cluster: &Name| state.is_managed(cluster) || scaling_notes::stranded_nodes(state, cluster).is_some();
    for (cluster, _) in state.objects_of(Kind::Cluster).filter(|(cluster, _)| has_notes(cluster)) {
        let Some(shown) = scaling::size_and_rules(state, cluster) else { continue };
        let mut notes = scaling_notes::notes(state, cluster, &shown.rules);
        notes.extend(
            shown
                .failed_run
                .map(|run| (Some("launch"), format!("Its last new machine failed in run {run}."))),
        );
        let wanted = shown
            .rules
            .iter()
            .filter_map(|rule| rule.nodes)
            .max()
            .zip(shown.max)
            .filter(|(wanted, max)| wanted > max && !shown.dry_run && shown.held_until.is_none());
        notes.extend(wanted.map(|(wanted, max)| {
            (Some("at-maximum"), format!("Its rules want {wanted} hosts, but its maximum is {max}."))
        }));
        let causes: BTreeSet<&str> = notes.iter().filter_map(|(cause, _)| *cause).collect();
        for (cause, text) in notes {
            let one = Found::warning(
                "scaling",
                format!("cluster {cluster}: {text}"),
                format!("see `rscaler scale explain {cluster}`"),
            );
            let mut one = match cause {
                Some("release") => one.alerting(RELEASES_DIFFER, "release"),
                Some("stranded") => one.alerting(OUT_OF_SERVICE, "stranded"),
                Some(cause @ ("unhealthy" | "balancers" | "outdated"))
                    if !shown.dry_run || state.has_own_service(cluster) =>
                {
                    one.alerting(OUT_OF_SERVICE, cause)
                }
                Some(cause) if shown.policy.is_none() => one.alerting(OUT_OF_SERVICE, cause),
                Some(_) if shown.dry_run => one,
                Some(cause @ ("no-data" | "launch")) => one.alerting("rscaler.scaling-fails", cause),
                Some(cause) => one.alerting(SCALING_BLOCKED, cause),
                None => one,
            };
            // A host whose reading fails has an alert of its own.
            one.is_explained = cause == Some("expression") && causes.contains("no-data")
                || cause == Some("waiting") && causes.contains("launch")
                || cause == Some("silent")
                    && state.silent_node(cluster).is_some_and(|node| has_failing_check(state, node))
                || matches!(cause, Some("unhealthy" | "outdated")) && are_absent_ones_failing(state, cluster)
                || cause == Some("hosts") && has_unreachable(state, cluster);
            found.push(one.at(None, Some(cluster)));
        }
    }
    found
}

fn has_failing_check(state: &State, node: &Name) -> bool {
    state.checks_of(node).any(|(_, check)| check.failure.is_some())
}

fn are_absent_ones_failing(state: &State, cluster: &Name) -> bool {
    let is_absent = |node: &&Name| scaling_notes::is_expected(state, node) && !state.is_in_service(node);
    state.nodes_of(cluster).filter(is_absent).all(|node| has_failing_check(state, node))
        && state.nodes_of(cluster).any(|node| is_absent(&node))
}

fn has_unreachable(state: &State, cluster: &Name) -> bool {
    state.machines_of(cluster).any(|(node, _)| state.has_unreachable_check(node))
}

pub(super) fn backups(state: &State) -> Vec<Found> {
    let (status, keyring) = backup_status::apart_from_keyring(state);
    let is_advice = status.last.is_none() && status.plans.is_empty();
    let others = status.problems.into_iter().map(Found::of_finding).map(|it| match it {
        _ if status.paused => it.caused_by("paused"),
        _ if is_advice => it,
        _ => it.alerting("rscaler.backup-old", "backup"),
    });
    others.chain(keyring.map(|it| Found::of_finding(it).alerting(NEEDS_CARE, "keyring"))).collect()
}

/// Other data makes room by itself, but changes of a full configuration are refused. A restored backup may bring deletions along.
pub(super) fn room(state: &State) -> Vec<Found> {
    let full = state
        .usage()
        .into_iter()
        .filter(|it| it.what == "configuration" && it.bytes * 100 >= it.bytes_max * BUDGET_PERCENT_NEAR);
    let full = full.map(|usage| {
        let message =
            format!("the configuration takes {} of {} MiB", usage.bytes >> 20, usage.bytes_max >> 20);
        Found::warning("disks", message, "delete large files that are not needed: `rscaler get files`")
            .alerting(NEEDS_CARE, "configuration")
    });
    let advice = "if that is a mistake, correct it with `rscaler settings set`";
    full.chain(
        settings::coming_deletions(state).into_values().map(|text| Found::warning("disks", text, advice)),
    )
    .collect()
}

/// What apply has found about peers.
pub(super) fn peers(state: &State) -> Vec<Found> {
    let kinds = [
        ("rscaler.peer-lost", "peers", DiagnosisStatus::Failed, "run `sudo rscaler doctor` on its machine"),
        ("rscaler.disk-fills", "disks", DiagnosisStatus::Warning, "enlarge it, or lower `keep_bytes`"),
    ];
    let mut found = Vec::new();
    for (trigger, check, status, advice) in kinds {
        let Ok(name) = Name::new(trigger) else { continue };
        found.extend(state.alerts_of(&name).map(|active| {
            let mut one = Found::new(check, status, active.alert.summary(), advice).alerting(trigger, check);
            one.trouble.peer = Some(active.alert.label("peer").to_string());
            one
        }));
    }
    found
}

/// A peer can't tell of its own clock: it is the one that is wrong.
pub(super) fn clocks(state: &State) -> Vec<Found> {
    let wrong = state.peers().filter_map(|(id, peer)| Some((&peer.name, state.clock_error(id)?)));
    let found = |(name, ahead_ms): (&String, i64)| {
        let side = if ahead_ms > 0 { "ahead of" } else { "behind" };
        let message = format!(
            "the clock of peer {name} is {} {side} the control plane's",
            Span::secs(ahead_ms.unsigned_abs() / 1000)
        );
        let mut one = Found::new(
            "clocks",
            DiagnosisStatus::Failed,
            message,
            "synchronise its clock: `sudo timedatectl set-ntp true`",
        )
        .alerting(NEEDS_CARE, "clock");
        one.trouble.peer = Some(name.clone());
        one
    };
    wrong.map(found).collect()
}
