//! The seeds with releases, and one scenario for each promise.

use rscaler_model::level::FEATURE_LEVEL;

use super::Build::{Bad, Good, Missing, Unreadable};
use super::Order::{Cancel, Hotfix, Release, RollBack};
use super::{Order, Undo, VerifiedJob, VersionSource};
use crate::Seconds;
use crate::scenario::{Event, Scenario, Setup, Supply, load_for};
use crate::tests::play_seeds;
use crate::world::{Outcome, play};

#[test]
#[ignore = "slow"]
fn bad_releases_serve_briefly_and_the_shown_version_is_true() {
    play_seeds(Scenario::releases, 0..4);
}

/// In place of a time: as soon as the version of the order before gets requests.
const ONCE_SERVED: Seconds = 1;

/// Gives these orders to two hosts that have a release. Returns the installations, each as the position of its version among
/// all installed ones: 0 is that first release.
fn installations(undo: Undo, orders: &[(Seconds, Order)]) -> Vec<usize> {
    installations_in(Setup::PLAIN, undo, orders)
}

fn installations_in(base: Setup, undo: Undo, orders: &[(Seconds, Order)]) -> Vec<usize> {
    let verified_job = Some(VerifiedJob { undo, source: VersionSource::Parameter, bad_readings_max: 3 });
    let setup = Setup { supply: Supply::Static, max: 2, drains_releases: true, verified_job, ..base };
    let mut events = vec![(0, Event::Release)];
    for &(at, order) in orders {
        events.push((
            90 + at,
            if at == ONCE_SERVED { Event::OrderOnceServed(order) } else { Event::Order(order) },
        ));
    }
    let calm_at = events.last().unwrap().0 + 80;
    let Outcome { verdict, story, .. } =
        play(&Scenario { seed: 0, setup, events, calm_at, final_load: load_for(2) }, FEATURE_LEVEL);
    let installed = story.installed_versions.clone();
    print!("{}", story.text());
    assert_eq!(verdict, Ok(()));
    let versions = std::collections::BTreeSet::from_iter(&installed);
    installed[2..]
        .iter()
        .map(|version| versions.iter().position(|known| *known == version).unwrap())
        .collect()
}

#[test]
fn a_bad_version_leaves_within_three_readings_and_the_previous_one_returns() {
    assert_eq!(installations(Undo::Previous, &[(0, Release(Bad))]), [1, 0]);
}

#[test]
fn a_fix_does_not_fail_on_the_errors_of_the_version_before() {
    assert_eq!(installations(Undo::Nothing, &[(0, Release(Bad)), (5, Release(Good))]), [1, 2, 2]);
}

#[test]
fn a_second_bad_version_does_not_reach_the_last_host() {
    let orders = [(0, Release(Bad)), (5, Release(Bad)), (10, Release(Good))];
    assert_eq!(installations(Undo::Nothing, &orders), [1, 2, 3, 3]);
}

#[test]
fn a_cancel_keeps_a_bad_version_out_until_the_rollback() {
    assert_eq!(
        installations(Undo::Previous, &[(0, Release(Bad)), (ONCE_SERVED, Cancel), (80, RollBack)]),
        [1, 0, 0]
    );
}

#[test]
fn a_rollback_cancels_the_release_that_it_undoes() {
    assert_eq!(installations(Undo::Previous, &[(0, Release(Good)), (ONCE_SERVED, RollBack)]), [1, 0, 0]);
}

#[test]
fn neither_an_older_release_nor_its_rollback_overwrites_a_hotfix() {
    for build in [Good, Bad] {
        assert!(installations(Undo::Previous, &[(0, Release(build)), (5, Hotfix)]).ends_with(&[2, 2]));
    }
}

#[test]
fn people_are_notified_of_a_script_that_may_have_gone_back_too_far() {
    assert_eq!(installations(Undo::Script, &[(0, Release(Good)), (90, Release(Missing))]), [1, 1, 0, 2, 2]);
}

#[test]
fn a_version_whose_metrics_fail_too_leaves_within_three_readings() {
    let setup = Setup { health_check: None, ..Setup::PLAIN };
    assert_eq!(installations_in(setup, Undo::Previous, &[(0, Release(Unreadable))]), [1, 0]);
}
