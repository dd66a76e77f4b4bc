//! Tests the simulation itself: it must find each bug that is planted on purpose.

use rscaler_util::planted::Bug;

use super::harness::run_apart;

/// All bugs, by name.
const ALL: &[(&str, Bug)] = &[
    ("acknowledged-before-sync", Bug::AcknowledgedBeforeSync),
    ("vote-not-synced", Bug::VoteNotSynced),
    ("any-attempt-reports", Bug::AnyAttemptReports),
    ("not-deduplicated", Bug::NotDeduplicated),
    ("purged-past-checkpoint", Bug::PurgedPastCheckpoint),
];

/// Plants a bug. Returns false if the name is unknown, or bugs can't be planted in this build.
pub(crate) fn plant(name: &str) -> bool {
    let Some((_, bug)) = ALL.iter().find(|(known, _)| *known == name) else { return false };
    #[cfg(debug_assertions)]
    rscaler_util::planted::plant(*bug);
    cfg!(debug_assertions) && *bug as u8 != 0
}

/// Runs seeds with the bug until one finds it. Without the bug, the same seeds must find nothing.
fn is_found(bug: &str, plan: &str, seeds: std::ops::RangeInclusive<u64>, symptoms: &[&str]) {
    if cfg!(not(debug_assertions)) {
        return;
    }
    for seed in seeds {
        let Err(why) = run_apart(seed, &["--plan", plan, "--bug", bug]) else { continue };
        println!("seed {seed} finds {bug}: {why}");
        assert!(symptoms.iter().any(|symptom| why.contains(symptom)), "found for another reason: {why}");
        if let Err(why) = run_apart(seed, &["--plan", plan]) {
            panic!("seed {seed} finds something without the bug, too: {why}");
        }
        return;
    }
    panic!("no seed finds {bug}");
}

const LOST: &[&str] =
    &["lacks", "not linearizable", "another one as", "both lead", "is not there", "panicked"];

pub(crate) fn acknowledged_before_sync_is_found() {
    is_found("acknowledged-before-sync", "power", 1..=20, LOST);
}

pub(crate) fn vote_not_synced_is_found() {
    is_found("vote-not-synced", "elections", 1..=40, LOST);
}

pub(crate) fn any_attempt_reports_is_found() {
    is_found(
        "any-attempt-reports",
        "sessions",
        1..=20,
        &["counts as done", "goes on", "after Execution", "must not be", "panicked"],
    );
}

pub(crate) fn not_deduplicated_is_found() {
    let symptoms =
        ["twice", "two requests", "was said that nothing", "not linearizable", "answered with", "fired"];
    // With seed 2, the bug first shows as tasks that never end, which is none of these signs.
    is_found("not-deduplicated", "sessions", 3..=20, &symptoms);
}

pub(crate) fn purged_past_checkpoint_is_found() {
    let symptoms = ["not within", "does not start", "panicked", "not answered", "lacks"];
    is_found("purged-past-checkpoint", "power", 1..=20, &symptoms);
}
