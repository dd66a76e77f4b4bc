//! The short runs.

use super::bugs;
use super::harness::{Test, run_apart};
use super::scenario::{self, Plan};
use super::simulated::net;

/// All tests, by name.
pub(crate) const ALL: &[Test] = &[
    ("a_control_plane_without_faults_serves_everybody", without_faults),
    ("nothing_is_lost_whatever_fails", whatever_fails),
    ("nothing_is_lost_where_power_fails", where_power_fails),
    ("work_is_done_once_where_sessions_break", where_sessions_break),
    ("no_task_is_lost_where_peers_stall_or_starve", where_peers_stall),
    ("clocks_that_leap_by_weeks_mislead_nobody", clocks_leap),
    ("five_peers_survive_too", five_peers),
    ("peers_that_can_reach_each_other_make_progress", lasting_faults),
    ("declared_peers_are_one_control_plane_whichever_disk_is_lost", declared_peers),
    ("an_ordered_connection_delivers_nothing_behind_a_cut", net::nothing_arrives_behind_a_gap),
    ("the_same_seed_is_the_same_run", same_seed),
    ("a_write_acknowledged_before_it_is_synced_is_found", bugs::acknowledged_before_sync_is_found),
    ("a_vote_that_is_not_synced_is_found", bugs::vote_not_synced_is_found),
    ("a_report_of_any_attempt_is_found", bugs::any_attempt_reports_is_found),
    ("a_request_that_is_done_twice_is_found", bugs::not_deduplicated_is_found),
    ("a_log_purged_past_the_checkpoint_is_found", bugs::purged_past_checkpoint_is_found),
];

/// Runs these seeds with a plan, two at a time.
fn survive(plan: &'static str, seeds: std::ops::RangeInclusive<u64>) {
    let seeds: Vec<u64> = seeds.collect();
    for pair in seeds.chunks(2) {
        let running: Vec<_> = pair
            .iter()
            .map(|seed| {
                let seed = *seed;
                std::thread::spawn(move || run_apart(seed, &["--plan", plan]))
            })
            .collect();
        for run in running {
            match run.join().expect("it does not panic") {
                Ok(summary) => print!("{summary}"),
                Err(why) => panic!("{why}"),
            }
        }
    }
}

/// No other test may simulate in the process of the runner: see [`same_seed`].
fn without_faults() {
    let report = scenario::run(1, Plan::named("calm").expect("it is one"));
    assert!(report.problem.is_none(), "{:?}", report.problem);
    assert!(
        report.done > 100 && report.unknown == 0 && report.firings > 0 && report.executions > 0,
        "{report:?}"
    );
}

fn whatever_fails() {
    survive("all", 1..=6);
}

fn where_power_fails() {
    survive("power", 1..=4);
}

fn where_sessions_break() {
    survive("sessions", 1..=4);
}

fn where_peers_stall() {
    survive("stalls", 1..=2);
}

fn clocks_leap() {
    survive("clocks", 1..=2);
}

fn five_peers() {
    survive("five", 1..=2);
}

fn lasting_faults() {
    survive("progress", 1..=2);
}

fn declared_peers() {
    survive("declared", 1..=2);
}

/// In separate processes: earlier runs in the same process would affect tokio's random numbers.
fn same_seed() {
    let run = |seed: u64| run_apart(seed, &["--ms", "8000"]).expect("it runs");
    let first = run(11);
    assert_eq!(first, run(11));
    assert_ne!(first, run(12), "other seeds are other runs");
}
