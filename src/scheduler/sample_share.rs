//! Lets `keep_bytes` follow the disks until a person sets it, and reports when the samples are about to reach it.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_command::plans::PeerReport;
use rscaler_handle::Handle;
use rscaler_model::{Actor, EventKind, PeerId, PeerRole, Revision, Timestamp, level};
use rscaler_state::{State, plans};
use rscaler_types::{PeerQuestion, Subject};
use tokio::time::Instant;
use tracing::debug;

/// How often the disks are measured while the samples are far from their limit.
const DISKS_EVERY: Duration = Duration::from_secs(20);
const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// The first early deletion comes this long after its report, so that the alert reaches a person first.
const NOTICE: Duration = Duration::from_secs(3600);

/// The default for `keep_bytes` on a disk with this much room. A quarter leaves room for the last backup and for the next one.
pub fn share_of_samples(room: u64) -> u64 {
    let share = room / 4;
    let unit = if share < 8 << 30 { 1 << 20 } else { 1 << 30 };
    (share / unit).max(1) * unit
}

/// What the leader remembers between two measurements of the samples.
#[derive(Default)]
pub(crate) struct Share {
    disks_measured: Option<Instant>,
    /// The version of the settings for which the audit trail has shown no choice of a person.
    searched: Option<u64>,
}

impl Share {
    /// Raises the limit or reports its nearness, given that the samples take `used` bytes. Returns whether samples may be deleted for it.
    pub(crate) async fn follow(&mut self, handle: &Handle, used: u64, keep_bytes: u64) -> bool {
        if handle.read(|state| state.level_in_log() < level::HELD_KEYS) {
            return true;
        }
        if self.is_chosen(handle).await {
            report(handle, None).await;
            return true;
        }
        let is_near = used >= keep_bytes / 5 * 4;
        if is_near || self.disks_measured.is_none_or(|at| at.elapsed() >= DISKS_EVERY) {
            self.disks_measured = Some(Instant::now());
            let share = least_free_space(handle).await.map(|free| share_of_samples(free + used));
            // A tenth more is needed, so that the setting does not change with each file that is deleted.
            if let Some(share) = share.filter(|share| *share > keep_bytes + keep_bytes / 10) {
                change(handle, |settings| settings.keep_bytes = Some(share)).await;
                return false;
            }
        }
        let (now, reported) = handle
            .read(|state| (state.clock().wall, state.peers().find_map(|(peer, _)| reported_by(state, peer))));
        let since = is_near.then(|| reported.unwrap_or(now));
        report(handle, since).await;
        // Samples that grow this fast would fill the disks before anybody could react.
        since.is_some_and(|since| now.since(since) >= NOTICE) || used >= keep_bytes.saturating_mul(2)
    }

    /// Whether a person has set the limit. Earlier releases have recorded that only in the audit trail, from which it is copied here.
    async fn is_chosen(&mut self, handle: &Handle) -> bool {
        let (is_chosen, version) =
            handle.read(|state| (state.settings().is_keep_bytes_chosen, state.settings_version()));
        if is_chosen || self.searched == Some(version) {
            return is_chosen;
        }
        let was_chosen = handle.read(was_changed_by_person);
        if was_chosen {
            change(handle, |settings| settings.is_keep_bytes_chosen = true).await;
        } else {
            self.searched = Some(version);
        }
        was_chosen
    }
}

fn was_changed_by_person(state: &State) -> bool {
    let mut changes = state.events_before(None).filter(|event| event.kind == EventKind::SettingsChanged);
    changes.any(|event| match &event.revision {
        Some(Revision::Settings(both) | Revision::PlaneSettings(both)) => {
            event.origin.actor.is_client() && both.0.keep_bytes != both.1.keep_bytes
        }
        _ => false,
    })
}

/// Changes the settings, unless a person has chosen a limit meanwhile. A failure is retried after the next measurement.
async fn change(handle: &Handle, edit: impl FnOnce(&mut rscaler_model::Settings)) {
    let (mut settings, version) =
        handle.read(|state| (Box::new(state.settings().clone()), state.settings_version()));
    if settings.is_keep_bytes_chosen {
        return;
    }
    edit(&mut settings);
    if let Err(error) =
        handle.submit(Actor::System, Command::PutSettings { settings, version: Some(version) }).await
    {
        debug!(%error, "`keep_bytes` stays as it is for now");
    }
}

/// The free space of the fullest disk among the voters. `None` if one of them does not say.
async fn least_free_space(handle: &Handle) -> Option<u64> {
    let question =
        serde_json::to_vec(&PeerQuestion { version: PeerQuestion::VERSION, about: Subject::FreeSpace })
            .ok()?;
    let mut voters: Vec<PeerId> = handle.read(|state| {
        state.peers().filter(|(_, peer)| peer.role == PeerRole::Voter).map(|(id, _)| id).collect()
    });
    let mut least = None::<u64>;
    while let Some(voter) = voters.pop() {
        let answer = handle.ask(voter, question.clone(), ASK_TIMEOUT).await.ok()?;
        let free = serde_json::from_slice::<Option<u64>>(&answer).ok()??;
        least = Some(least.map_or(free, |least| least.min(free)));
    }
    least
}

fn reported_by(state: &State, peer: PeerId) -> Option<Timestamp> {
    plans::peer_reports(state, peer).iter().find_map(|report| match report {
        PeerReport::SamplesFill(since) => *since,
        _ => None,
    })
}

/// Makes `since` this peer's report, and withdraws those of earlier leaders.
pub(crate) async fn report(handle: &Handle, since: Option<Timestamp>) {
    let outdated: Vec<_> = handle.read(|state| {
        let wanted = state.peers().map(|(peer, _)| (peer, since.filter(|_| peer == handle.local())));
        wanted.filter(|(peer, since)| reported_by(state, *peer) != *since).collect()
    });
    for (peer, since) in outdated {
        let command = Command::NotePeer { peer, report: PeerReport::SamplesFill(since) };
        if let Err(error) = handle.submit(Actor::Peer(handle.local()), command).await {
            debug!(%error, "the room for samples could not be reported");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_share_leaves_room_for_two_backups_and_the_spare_tenth() {
        for room in [90 << 20, 2 << 30, 500 << 30] {
            let share = share_of_samples(room);
            assert!(3 * share + room / 10 < room && 5 * share > room, "{share} of {room}");
        }
    }
}
