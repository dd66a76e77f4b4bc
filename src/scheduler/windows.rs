//! Writes the current or next opening of each recurring maintenance window to the replicated log. Only the leader does this, because
//! peers may know different rules for time zones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, MaintenanceWindow, Name, Object, Recurrence, Timestamp};
use rscaler_types::cron::Calendar;
use tokio::time::sleep;
use tracing::warn;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How many openings that overlap are joined at a time.
const JOINED_MAX: usize = 1000;

/// A time in which a window is open.
#[derive(PartialEq, Debug)]
struct Opening {
    from: Timestamp,
    to: Timestamp,
    /// When the next opening has to be planned. This is before the end of this opening if more openings overlap than were joined.
    until: Timestamp,
}

/// Runs the loop that writes the openings to the log. Never returns; cancel safe.
pub(super) async fn run(handle: Handle) {
    // For each window, this holds the version that was planned, and the period from the planning until the plan expires.
    let mut planned: BTreeMap<Name, ((u64, u64), std::ops::Range<Timestamp>)> = BTreeMap::new();
    loop {
        let (windows, now) = handle.read(|state| {
            let windows = state.objects_of(Kind::MaintenanceWindow).filter(|(_, object)| {
                object.spec.get::<MaintenanceWindow>().is_some_and(|window| window.recurrence.is_some())
            });
            let windows: BTreeMap<Name, Arc<Object>> =
                windows.map(|(name, object)| (name.clone(), Arc::clone(object))).collect();
            (windows, state.clock().wall)
        });
        planned.retain(|name, (_, time)| windows.contains_key(name) && time.contains(&now));
        for (name, object) in windows {
            let version = (object.meta.uid, object.meta.version);
            let is_planned = planned.get(&name).is_some_and(|(known, _)| *known == version);
            if is_planned {
                continue;
            }
            let Some(window) = object.spec.get() else { continue };
            let Opening { from, to, until } = opening(window, now);
            let is_known = handle.read(|state| state.opening_of(&name, &object)) == Some((from, to));
            let command = Command::PlanWindow { window: name.clone(), version, from, to };
            if !is_known && let Err(error) = handle.submit(Actor::System, command).await {
                warn!(window = %name, %error, "the next opening of a window could not be entered yet");
                break;
            }
            planned.insert(name, (version, now..until));
            // Yield after each window, so that the leader's ticks on this thread are not delayed.
            tokio::task::yield_now().await;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// The first opening that ends after `now`. If there is none, it is empty and lies in the past.
fn opening(window: &MaintenanceWindow, now: Timestamp) -> Opening {
    let never = Opening { from: Timestamp(0), to: Timestamp(0), until: Timestamp(i64::MAX) };
    let Some(Recurrence { times, length }) = &window.recurrence else { return never };
    let Ok(calendar) = Calendar::new(times) else { return never };
    let mut starts = calendar.after(now.max(window.from) - *length);
    let Some(first) = starts.next().filter(|first| now.max(*first) < window.to) else { return never };
    // Of the openings that have already started, the latest one ends last.
    let mut last = calendar.latest(first, now, 1).pop().unwrap_or(first);
    let mut joined = 0;
    for start in calendar.after(last).take(JOINED_MAX) {
        if start > last + *length {
            break;
        }
        (last, joined) = (start, joined + 1);
    }
    let to = window.to.min(last + *length);
    Opening { from: first.max(window.from), to, until: if joined == JOINED_MAX { last.min(to) } else { to } }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{Times, WindowScope};

    use super::*;

    const MINUTE: i64 = 60_000;

    /// All times are minutes since the Unix epoch.
    fn open(cron: &str, length: u64, bounds: (i64, i64), now: i64) -> [i64; 3] {
        let from = Timestamp(bounds.0 * MINUTE);
        let to = Timestamp(bounds.1 * MINUTE);
        let scope = WindowScope::Cluster(Name::first());
        let times = Times::Cron { cron: cron.to_string(), time_zone: "UTC".to_string() };
        let recurrence = Some(Recurrence { times, length: Duration::from_secs(length * 60) });
        let window = MaintenanceWindow { scope, from, to, reason: String::new(), only: None, recurrence };
        let found = opening(&window, Timestamp(now * MINUTE));
        [found.from, found.to, found.until].map(|time| time.0 / MINUTE)
    }

    #[test]
    fn the_present_or_next_opening_is_found_within_the_bounds_and_overlapping_ones_are_joined() {
        let ever = (0, 1 << 30);
        assert_eq!(open("0 2 * * *", 60, ever, 1440), [1560, 1620, 1620]);
        assert_eq!(open("0 2 * * *", 60, ever, 1600), [1560, 1620, 1620]);
        assert_eq!(open("0 2 * * *", 60, ever, 1620), [3000, 3060, 3060]);
        assert_eq!(open("0 2,3 * * *", 60, ever, 1440), [1560, 1680, 1680]);
        assert_eq!(open("0 2 * * *", 60, (1570, 1590), 1440), [1570, 1590, 1590]);
        assert_eq!(open("0 2 * * *", 60, (0, 1590), 1600)[..2], [0, 0]);
        assert_eq!(open("* * * * *", 5, ever, 1440), [1436, 2445, 2440]);
    }
}
