//! Reports that arrive very late: the end of an attempt is reported while the next one runs. A peer stops sending reports well
//! before its session ends, so only a message that was stuck on its way can do that. It must have no effect.

use std::time::Duration;

use rscaler_command::{Command, Progress, TaskReport};
use rscaler_model::{Actor, PeerId, TaskState};

use super::work::true_ending;
use super::world::World;
use crate::simulated::clock;

/// The time between two late reports, in ms.
const EVERY_MS: u64 = 300;
const TIMEOUT: Duration = Duration::from_secs(1);

/// From time to time, lets the leader receive such a report.
pub(crate) fn step(world: &World) {
    if !clock::now().is_multiple_of(EVERY_MS) {
        return;
    }
    let Some(host) = world.leader().map(|leader| &world.hosts[&leader]) else { return };
    let (Some(inside), Some(process)) = (host.inside(), &host.process) else { return };
    let found = inside.handle.read(|state| {
        state.open_tasks().filter(|task| task.state == TaskState::Running).find_map(|task| {
            let earlier = world.ledger().of(task.id).into_iter().find(|one| one.attempt < task.attempt)?;
            Some((task.id, earlier))
        })
    });
    let Some((task, earlier)) = found else { return };
    let progress = Progress::Finished(true_ending(task));
    let report = TaskReport { task, attempt: earlier.attempt, session: earlier.session, progress };
    let handle = inside.handle.clone();
    process.spawn(async move {
        let actor = Actor::Peer(PeerId(earlier.peer));
        let _ = handle.submit_within(TIMEOUT, None, actor, Command::TaskReports(vec![report])).await;
    });
}
