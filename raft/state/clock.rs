//! Applies ticks. A tick advances the replicated clock, and does the work that is due by then. Deadlines are checked here and nowhere
//! else.

use std::time::Duration;

use super::{Notice, State};
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::wall_clock::{News, expiry};
use rscaler_model::{Actor, Elapsed, FactDetail, FactType, PeerId, PeerRole, SeriesId, Timestamp};

/// One tick advances the clock by at most this many milliseconds. So when a suspended leader continues, its first tick does not expire all
/// sessions and tasks.
const DELTA_MAX_MS: u32 = 2_000;
/// If the wall clock goes forward by more than this at once, the control plane had stopped for that time.
const PAUSE: Duration = Duration::from_secs(5);
/// The pause between ticks if work is left that was too much for one entry.
const WORK_PAUSE: Duration = Duration::from_millis(100);

impl State {
    pub(super) fn tick(
        &mut self,
        index: u64,
        term: u64,
        first: bool,
        delta_ms: u32,
        wall: Timestamp,
    ) -> Outcome {
        if term < self.globals.tick_term {
            let newer = self.globals.tick_term;
            return Err(Rejection::stale(format!(
                "this tick is from term {term}, and the leader of term {newer} ticks already"
            )));
        }
        self.globals.tick_term = term;
        let step = Duration::from_millis(u64::from(delta_ms.min(DELTA_MAX_MS)));
        let now = self.globals.clock.elapsed + step;
        let before = self.globals.clock.wall;
        self.globals.clock.elapsed = now;
        self.set_wall(self.globals.clocks.wall(now, wall, self.globals.clock.wall));
        let clock = &mut self.globals.clock;
        clock.expiry = expiry(clock.expiry, clock.wall, step, now.since(self.globals.jumped_at));
        for news in self.globals.clocks.compare(now) {
            self.report_clock(news);
        }
        if first {
            self.extend_sessions();
        }
        self.convert_old_forms();
        self.count_down_deletion_delay(step);
        self.expire_sessions();
        self.expire_tasks();
        self.expire_requests();
        self.expire_join_tokens();
        self.expire_audit();
        crate::identity::expire(self);
        crate::ownership::note_judged(self);
        self.set_future_samples_aside(index);
        self.maintain_former_nodes();
        self.expire_samples(index);
        self.delete_some_samples();
        self.delete_some();
        if self.is_plane_isolated() {
            self.settle_triggers();
            return Ok(Reply::Done);
        }
        self.expire_approvals();
        self.release_held_runs();
        self.start_waiting_runs();
        self.begin_scheduled_runs();
        self.tick_triggers();
        self.sweep_triggers(step);
        self.begin_due_runs();
        self.send_alerts();
        self.expire_incidents();
        self.send_failures();
        self.expire_announcements();
        self.forget_refusals_of_deleted_actions();
        self.begin_removals();
        self.scale_by_time(before);
        self.record_scaling(index, before);
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Does only the part of a tick that deletes samples, to free disk space. A whole tick would fire triggers for missing data, because
    /// full disks refuse new samples.
    pub(super) fn free_space(&mut self, index: u64, delta_ms: u32) -> Outcome {
        self.count_down_deletion_delay(Duration::from_millis(u64::from(delta_ms.min(DELTA_MAX_MS))));
        self.globals.expire_next.get_or_insert(SeriesId(0));
        self.globals_changed.set();
        self.expire_samples(index);
        self.delete_some_samples();
        self.delete_some();
        self.settle_triggers();
        Ok(Reply::Done)
    }

    /// Records the time that a peer's wall clock shows. `begins` is true if the peer is opening a session.
    pub(super) fn hear_clock(&mut self, peer: PeerId, shown: Timestamp, begins: bool) {
        let now = self.globals.clock.elapsed;
        let rows = self.peers.by_id().iter().filter(|(_, row)| row.role == PeerRole::Voter);
        let voters: Vec<PeerId> = rows.map(|(peer, _)| *peer).collect();
        let clocks = &mut self.globals.clocks;
        clocks.hear(peer, shown, begins, now);
        clocks.agree(&voters, now);
        self.globals_changed.set();
        // Usually only ticks move the clock. But if a new session shows that the control plane had stopped, the clock moves
        // now, so that the events that follow get the right time.
        let wall = self.globals.clocks.wall(now, shown, self.globals.clock.wall);
        if begins && wall.since(self.globals.clock.wall) > PAUSE {
            self.set_wall(wall);
        }
    }

    pub(super) fn set_wall(&mut self, wall: Timestamp) {
        let before = std::mem::replace(&mut self.globals.clock.wall, wall);
        self.globals_changed.set();
        let skipped = wall.since(before);
        let ahead = before.since(wall);
        if skipped > PAUSE || ahead > Duration::ZERO {
            self.globals.resumed = wall;
            self.globals.jumped_at = self.globals.clock.elapsed;
        }
        if ahead > Duration::ZERO {
            self.record(
                Actor::System,
                NewFact::new(FactType::ClockSetBack).with(FactDetail::Duration(ahead)),
            );
            self.globals.future_samples_from = Some(SeriesId(0));
            self.turn_triggers_back();
            self.turn_schedules_back();
        }
    }

    fn report_clock(&mut self, News { peer, ahead_ms }: News) {
        let kind = match ahead_ms {
            None => FactType::PeerClockRecovered,
            Some(1..) => FactType::PeerClockAhead,
            Some(_) => FactType::PeerClockBehind,
        };
        let offset = ahead_ms.map(|ms| FactDetail::Duration(Duration::from_millis(ms.unsigned_abs())));
        self.record(Actor::System, NewFact::new(kind).peer(peer).with(offset));
        self.notify(Notice::Peer(peer));
    }

    /// What the clocks of most peers showed at the last tick. [`rscaler_model::Clock::wall`] follows it, but if it would have
    /// to go back by only a few seconds, it stands still instead.
    pub fn shared_wall(&self) -> Timestamp {
        let clock = self.globals.clock;
        self.globals.clocks.shared(clock.elapsed).unwrap_or(clock.wall)
    }

    /// When the control plane last began to work again after a stop.
    pub fn resumed_at(&self) -> Timestamp {
        self.globals.resumed
    }

    /// How many ms a peer's wall clock is ahead of the control plane's, negative if it is behind. `None` if they agree, or
    /// if they have differed for only a moment.
    pub fn clock_error(&self, peer: PeerId) -> Option<i64> {
        self.globals.clocks.error_of(peer)
    }

    /// When the next tick should continue with work that was too much for one entry.
    fn work_due(&self) -> Option<Elapsed> {
        self.has_work_left().then(|| self.globals.clock.elapsed + WORK_PAUSE)
    }

    pub(super) fn has_work_left(&self) -> bool {
        !self.objects.pending_deletions().is_empty()
            || self.series.has_leaving()
            || self.has_returning_samples()
            || self.is_deleting_samples()
            || !self.triggers.forgetting().is_empty()
            || self.has_startable_runs()
            || self.has_waiting_triggers()
    }

    /// When the next deadline passes. The leader ticks then at the latest.
    pub fn next_deadline(&self) -> Option<Elapsed> {
        let sessions = self.peers.sessions().iter().map(|(_, session)| session.expires).min();
        let tasks = self.tasks.deadlines().first().map(|(at, _)| *at);
        let waiting = self.tasks.waiting().first().map(|(at, _)| *at);
        let removals =
            if self.is_plane_paused() { None } else { self.scaling.removals().first().map(|(at, _)| *at) };
        [sessions, tasks, waiting, removals, self.work_due()].into_iter().flatten().min()
    }
}
