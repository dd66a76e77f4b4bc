//! The seeds, and a scenario for each rule of Auto Scaling groups.

use rscaler_model::level::FEATURE_LEVEL;

use super::scenario::{Event, Scenario, Settings};
use super::{GroupWorld, play};
use crate::Seconds;
use crate::site::Condition;
use crate::story::is_verbose;
use crate::tests::{assert_usual_seeds_match_twin, chosen_seeds};
use crate::world::{Outcome, Requests};

#[test]
#[ignore = "slow"]
fn an_auto_scaling_group_stays_its_owners() {
    let mut total = Requests::default();
    let mut failures = Vec::new();
    let mut are_lost = Vec::new();
    for seed in chosen_seeds().unwrap_or(0..6) {
        let Outcome { verdict, requests, story } = play(&Scenario::random(seed), FEATURE_LEVEL);
        total.add(requests);
        are_lost.push(requests.are_below_twin());
        if is_verbose() {
            print!("{}", story.text());
        }
        if let Err(violation) = verdict {
            println!("seed {seed}: {violation}");
            failures.push(seed);
        }
    }
    println!("{total}");
    assert_usual_seeds_match_twin(&are_lost);
    assert!(failures.is_empty(), "these seeds fail: {failures:?}");
}

fn assert_passes(settings: Settings, events: &[(Seconds, Event)], calm_at: Seconds) -> Requests {
    let Outcome { verdict, requests, story } =
        play(&Scenario { seed: 0, settings, events: events.to_vec(), calm_at }, FEATURE_LEVEL);
    assert_eq!(verdict, Ok(()), "{}", story.text());
    assert!(!requests.are_below_twin(), "{requests}");
    requests
}

#[test]
fn an_unhealthy_instance_leaves_and_returns_without_changing_its_group() {
    let settings = Settings { max: 5, start_up: 45, ..Settings::FIXED_SIZE };
    let events =
        [(0, Event::ScaleOut), (5, Event::LoseLeader), (10, Event::Break(0, Condition::Failing, 80))];
    let requests = assert_passes(settings, &events, 100);
    assert!(requests.served > requests.served_by_twin, "{requests:?}");
}

#[test]
fn a_bad_image_is_not_launched_without_end() {
    let settings = Settings { has_elb_checks: true, ..Settings::FIXED_SIZE };
    let events = [(0, Event::BadImage), (0, Event::Break(0, Condition::Failing, 600))];
    assert_passes(settings, &events, 500);
}

#[test]
fn a_release_in_a_quiet_group_keeps_its_minimum_and_both_target_groups() {
    let settings = Settings { min: 2, desired: 2, scales_in: true, ..Settings::FIXED_SIZE };
    let requests = assert_passes(settings, &[(0, Event::Release)], 150);
    assert!(requests.sent - requests.served < 1.0, "{requests:?}");
}

#[test]
fn an_instance_that_freezes_and_misses_a_release_does_not_shrink_its_group() {
    let events = [(0, Event::Break(0, Condition::Frozen, 400)), (40, Event::Release)];
    let scenario =
        Scenario { seed: 0, settings: Settings::FIXED_SIZE, events: events.to_vec(), calm_at: 300 };
    let mut site = GroupWorld::new(&scenario, FEATURE_LEVEL, false);
    site.play_events(&scenario);
    assert_eq!((site.group.min, site.group.desired), (3, 3), "{}", site.world.story.text());
}

#[test]
fn a_detached_instance_stays_out_and_a_warm_one_gets_the_release() {
    let settings = Settings { min: 2, has_warm_pool: true, ..Settings::FIXED_SIZE };
    let events = [(0, Event::ScaleIn), (30, Event::Release), (200, Event::Detach(0))];
    assert_passes(settings, &events, 220);
}
