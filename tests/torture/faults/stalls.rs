//! Stalls and starvation: peers that do not run for a while, or only now and then.

use std::time::{Duration, Instant};

use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use tokio::time::sleep;

use crate::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// Freezes some peers for 1 to 30 s. Each order of magnitude is equally likely.
pub(super) async fn stall(plane: &mut Plane, rng: &mut StdRng) {
    let time = Duration::from_secs_f64(rng.random_range(0.0..30_f64.ln()).exp());
    let places = choose(plane, rng, &format!("stalls for {time:.1?}")).await;
    places.iter().for_each(|place| plane.peers[*place].pause());
    sleep(time).await;
    places.iter().for_each(|place| plane.peers[*place].resume());
    recover(plane).await;
}

/// For some seconds, each of some peers gets the CPU only for some ms at a time, as on a machine that is far too busy.
pub(super) async fn starve(plane: &mut Plane, rng: &mut StdRng) {
    let time = Duration::from_millis(rng.random_range(3000..15_000));
    let wait_ms_max = [100, 300, 1000, 2500][rng.random_range(0..4)];
    let places =
        choose(plane, rng, &format!("starves for {time:.1?}, up to {wait_ms_max} ms at a time")).await;
    let end = Instant::now() + time;
    // For each peer: whether it is stopped, and when that changes.
    let mut toggles: Vec<(usize, bool, Instant)> =
        places.iter().map(|place| (*place, false, Instant::now())).collect();
    while let Some((place, is_stopped, next)) =
        toggles.iter_mut().min_by_key(|toggle| toggle.2).filter(|toggle| toggle.2 < end)
    {
        sleep(next.saturating_duration_since(Instant::now())).await;
        let ms = if *is_stopped {
            plane.peers[*place].resume();
            rng.random_range(5..50)
        } else {
            plane.peers[*place].pause();
            rng.random_range(20..=wait_ms_max)
        };
        (*is_stopped, *next) = (!*is_stopped, Instant::now() + Duration::from_millis(ms));
    }
    places.iter().for_each(|place| plane.peers[*place].resume());
    recover(plane).await;
}

/// The leader, any peer, a majority, or all. Their logs say `what` happens.
async fn choose(plane: &mut Plane, rng: &mut StdRng, what: &str) -> Vec<usize> {
    let mut places = plane.places();
    places.shuffle(rng);
    match rng.random_range(0..4) {
        0 => places = vec![plane.leader().await],
        1 => places.truncate(1),
        2 => places.truncate(places.len() / 2 + 1),
        _ => {}
    }
    for place in &places {
        plane.disturb(*place);
        plane.peers[*place].note(&format!("---- {} {what}, of {places:?}", jiff::Timestamp::now()));
    }
    places
}

/// Waits until all peers have sessions again. Otherwise two stalls could add up to a silence that counts as death.
async fn recover(plane: &Plane) {
    until("all peers to be alive", STARTING, async || {
        let peers = plane.ask_any(reqwest::Method::GET, "peers", None).await.unwrap_or_default();
        let all = peers["items"].as_array();
        let is_well = all.is_some_and(|all| {
            all.iter().all(|peer| peer["alive"] == true) && all.iter().any(|peer| peer["role"] == "leader")
        });
        if is_well { Ok(()) } else { Err(peers) }
    })
    .await;
}
