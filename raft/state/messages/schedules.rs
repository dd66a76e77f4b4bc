//! In a pager, all failures of a schedule share one key, which its next success resolves.

use std::collections::BTreeSet;

use rscaler_model::{Kind, Name, Notification, Occasion, RunAlerts, Schedule, Status};

use super::unsent;
use crate::State;

/// The pager key of messages about a schedule. Other messages use the number of an incident, and no incident gets this number.
pub const KEY: u64 = (1 << 63) - 1;

/// Whether a schedule has failed since its last success.
pub(super) fn fails(state: &State, schedule: &Name) -> bool {
    state.messages.failing_schedules.contains(schedule)
}

pub(super) fn note_failure(state: &mut State, schedule: &Name) {
    if !fails(state, schedule) {
        state.messages.failing_schedules.insert(schedule.clone(), BTreeSet::new());
    }
}

/// Sends a pager the failures of a schedule, unless the schedule has succeeded since.
pub(super) fn page(state: &mut State, pager: &Name, message: Notification) {
    let Some(pagers) = state.messages.failing_schedules.get_mut(&message.source.1) else { return };
    pagers.insert(pager.clone());
    send(state, pager, message);
}

/// Resolves the key of a schedule in the pagers that have it.
pub(super) fn resolve(state: &mut State, name: &Name, occasion: Occasion) {
    let Some(pagers) = state.messages.failing_schedules.remove(name) else { return };
    let cluster = schedule(state, name).and_then(|schedule| schedule.cluster.clone());
    let source = (Kind::Schedule, name.clone());
    let mut message = Notification::new(source, cluster, Status::Recovered, state.clock().wall);
    message.occasion = occasion;
    message.recovered.add(None);
    for pager in pagers.iter() {
        if state.action(pager).is_some() {
            send(state, pager, message.clone());
        }
    }
}

/// Resolves the pager alerts of up to `count_max` schedules that were deleted or disabled, because no later success will resolve them.
pub(super) fn resolve_stopped(state: &mut State, count_max: usize) {
    let mut stopped = Vec::from_iter(state.messages.failing_schedules.iter().map(|(name, _)| name.clone()));
    stopped.retain(|name| schedule(state, name).is_none_or(|schedule| !schedule.enabled));
    for name in stopped.iter().take(count_max) {
        resolve(state, name, Occasion::Unwatched);
    }
}

fn schedule<'a>(state: &'a State, name: &Name) -> Option<&'a Schedule> {
    state.spec(Kind::Schedule, name)?.get()
}

fn send(state: &mut State, pager: &Name, message: Notification) {
    unsent::send_or_keep(state, pager, message.into(), Some(RunAlerts { key: KEY, ..RunAlerts::default() }));
}
