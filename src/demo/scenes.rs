//! The scenes that a new demo plays by itself: a good release, a bad one, and an incident. The shop's traffic is in `machines.rs`.

use std::collections::VecDeque;
use std::future::pending;
use std::time::Duration;

use anyhow::Context;
use rscaler_client::Client;
use serde_json::json;
use tokio::time::{Instant, sleep_until, timeout};

use super::hosts::{BAD_VERSION, Fleet};
use super::seed::RELEASE;

/// The scenes, each with its time in seconds since the start. The incident comes late, so that its graph shows normal values before it.
/// The bad release comes after the good one, so that it can roll back to that version.
const SCRIPT: [(u64, Scene); 3] =
    [(2, Scene::Release("1.0")), (20, Scene::Release(BAD_VERSION)), (45, Scene::Overload)];
/// How long the request that starts a release may take. The demo answers no other request meanwhile.
const START_TIMEOUT: Duration = Duration::from_secs(10);
const OVERLOAD: f64 = 0.95;

#[derive(Clone, Copy)]
pub(super) enum Scene {
    Release(&'static str),
    Overload,
}

/// The scenes that are still to come.
pub(super) struct Scenes {
    left: VecDeque<(Instant, Scene)>,
}

impl Scenes {
    pub(super) fn from_now() -> Scenes {
        let now = Instant::now();
        Scenes { left: SCRIPT.map(|(seconds, scene)| (now + Duration::from_secs(seconds), scene)).into() }
    }

    /// A demo that is continued has no scenes, because its user may have changed everything.
    pub(super) fn none() -> Scenes {
        Scenes { left: VecDeque::new() }
    }

    /// Waits until the next scene is due, or for ever. Cancel safe.
    pub(super) async fn next(&mut self) -> Scene {
        let Some(&(due, scene)) = self.left.front() else { return pending().await };
        sleep_until(due).await;
        self.left.pop_front();
        scene
    }
}

impl Scene {
    /// Starts the scene, and returns a line for the user. `host` is the host that gets overloaded.
    pub(super) async fn begin(self, client: &Client, fleet: &Fleet, host: &str) -> anyhow::Result<String> {
        match self {
            Scene::Release(version) => {
                let request = serde_json::from_value(json!({"with": {"version": version}}))?;
                let started = timeout(START_TIMEOUT, client.run_job(RELEASE, &request)).await;
                started.context("no peer answered in time")?.context("the release did not begin")?;
                let remark = if version == BAD_VERSION { ". It has a bug" } else { "" };
                Ok(format!("version {version} is released, host by host{remark}"))
            }
            Scene::Overload => {
                fleet.set_load(host, OVERLOAD)?;
                Ok(format!("a program on {host} begins to eat its processors and its memory"))
            }
        }
    }
}
