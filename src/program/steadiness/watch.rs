//! The loop that fills the record of this peer. It wakes up regularly, and checks how late it has woken up, whether the lease is
//! valid, and who leads.

use std::time::Duration;

use rscaler_handle::Leadership;
use rscaler_model::PeerId;
use rscaler_state::SESSION_TTL;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::Observer;
use super::kernel::{Kernel, Waits};
use super::record::{Cause, Incident, IncidentKind, millis, now_ms};
use rscaler_lease::Lease;

/// How often the loop wakes up. This is shorter than the shortest delay that can cause an election.
const PULSE: Duration = Duration::from_millis(100);
/// How often the kernel and the log are asked for their waits.
const MEASURE_EVERY_MS: i64 = 1000;
/// If less time than this is lost in one measurement, it disturbs nothing.
const SYMPTOM_MS_MIN: i64 = 150;
/// If this much time is lost in one measurement, the log says so.
const LOGGED_MS_MIN: i64 = 2000;

impl Observer {
    /// Watches this peer. Never returns. Run it on a thread of its own named `steadiness`, so that it is late only if the
    /// consensus is, too. After `stopping`, the end of the lease is no incident.
    pub(crate) async fn watch(&self, lease: Lease, stopping: CancellationToken) {
        let mut meter = Meter::new(now_ms());
        let mut leaders = LeaderTracker::default();
        let mut leases = LeaseTracker::default();
        let mut before = now_ms();
        loop {
            sleep(PULSE).await;
            let now = now_ms();
            let mut incidents = Vec::new();
            // Check the lease first, because it is soon renewed after a pause.
            if !stopping.is_cancelled() {
                let had_expired = leases.is_expired;
                let from = leases.expired_since(before, now, lease.session().is_some());
                self.metrics.leases_expired.inc_by(u64::from(from.is_some() && !had_expired));
                incidents.extend(from.map(|from| Incident {
                    from,
                    to: now,
                    what: IncidentKind::LeaseExpired,
                }));
            }
            let leadership = *self.handle.leadership().borrow();
            let election = leaders.observe(leadership, self.handle.handed_over_term());
            // Ignore elections and unreachable peers until this peer has had a lease, because both are normal during a start.
            if leases.has_begun {
                if let Some(IncidentKind::Election { is_planned: false, .. }) = election {
                    self.metrics.elections.inc();
                }
                incidents.extend(election.map(|what| Incident { from: now, to: now, what }));
                if !self.handle.can_decide() || leaders.is_leader_missed(leadership) {
                    let what = IncidentKind::Symptom { cause: Cause::Network, ms: 0 };
                    incidents.push(Incident { from: before, to: now, what });
                }
            }
            meter.late += (now - before - millis(PULSE)).max(0);
            if now - meter.since >= MEASURE_EVERY_MS {
                incidents.extend(self.measure(&mut meter, now));
            }
            let mut record = self.record.lock();
            incidents.into_iter().for_each(|incident| record.add(incident));
            before = now;
        }
    }

    fn measure(&self, meter: &mut Meter, now: i64) -> Vec<Incident> {
        let from = std::mem::replace(&mut meter.since, now);
        let waits = meter.kernel.waits();
        let late = std::mem::take(&mut meter.late);
        let sync = self.syncs.as_ref().map_or(0, |syncs| millis(syncs.take_longest()));
        let lost = late.max(waits.cpu);
        // Subtract the time in which the process did not run, because that also makes a sync seem slow. The previous measurement's lost
        // time counts too, because the sync may have begun then.
        let disk = sync - lost - std::mem::replace(&mut meter.lost_before, lost);
        let cause = cause_of_delay(late, waits);
        self.metrics.cpu_wait_ms.inc_by(waits.cpu.unsigned_abs());
        if lost >= SYMPTOM_MS_MIN {
            self.metrics.delayed_ms.inc_by(lost.unsigned_abs());
        }
        self.metrics.slow_syncs.inc_by(u64::from(disk >= SYMPTOM_MS_MIN));
        if lost >= LOGGED_MS_MIN {
            warn!(ms = lost, cause = cause.name(), "this peer did not run for a while");
        }
        let symptoms =
            [(cause, lost), (Cause::Disk, disk)].into_iter().filter(|(_, ms)| *ms >= SYMPTOM_MS_MIN);
        symptoms
            .map(|(cause, ms)| Incident { from, to: now, what: IncidentKind::Symptom { cause, ms } })
            .collect()
    }
}

/// The measurement that is under way.
struct Meter {
    kernel: Kernel,
    since: i64,
    /// The total time by which the loop has woken up late during this measurement.
    late: i64,
    /// The time that was lost in the previous measurement.
    lost_before: i64,
}

impl Meter {
    fn new(now: i64) -> Meter {
        Meter { kernel: Kernel::new(), since: now, late: 0, lost_before: 0 }
    }
}

/// Returns the kind of wait that accounts for at least half of the lost time. `cpu` is checked last, because it may include the other
/// waits.
fn cause_of_delay(late: i64, waits: Waits) -> Cause {
    let candidates = [
        (Cause::CpuLimit, waits.throttled),
        (Cause::Memory, waits.memory),
        (Cause::Steal, waits.stolen),
        (Cause::Cpu, waits.cpu),
    ];
    let found = candidates.into_iter().find(|(_, ms)| ms * 2 >= late.max(waits.cpu));
    found.map_or(Cause::Paused, |(cause, _)| cause)
}

/// Tracks whether this peer holds its lease, to detect when it has expired.
#[derive(Default)]
struct LeaseTracker {
    has_begun: bool,
    is_expired: bool,
}

impl LeaseTracker {
    /// If there was no lease at some time between the previous check and this one, returns when that time began.
    fn expired_since(&mut self, before: i64, now: i64, is_held: bool) -> Option<i64> {
        let usable = millis(rscaler_lease::usable(SESSION_TTL));
        let since = if self.is_expired {
            Some(before)
        } else {
            // If the loop was paused for longer than a lease lasts, the lease has expired, even if it was renewed since.
            (self.has_begun && (!is_held || now - before > usable)).then(|| now.min(before + usable))
        };
        self.has_begun |= is_held;
        self.is_expired = self.has_begun && !is_held;
        since
    }
}

/// Tracks the leader, to detect elections.
#[derive(Default)]
struct LeaderTracker {
    /// The last term that had a leader, and that leader.
    last: Option<(u64, PeerId)>,
}

impl LeaderTracker {
    /// The election since the previous call, if there was one.
    fn observe(&mut self, now: Leadership, handed_over_term: u64) -> Option<IncidentKind> {
        let (term, former) = self.last.replace((now.term, now.leader?))?;
        (now.term > term).then_some(IncidentKind::Election {
            term: now.term,
            former,
            is_planned: handed_over_term >= term,
        })
    }

    /// Returns whether this peer can't reach the leader. During an election there is no leader either, but that case is recognised by its
    /// new term.
    fn is_leader_missed(&self, now: Leadership) -> bool {
        now.leader.is_none() && self.last.is_some_and(|(term, _)| term == now.term)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_blamed_on_what_accounts_for_it() {
        let none = Waits::default();
        for (late, waits, cause) in [
            (5000, Waits { cpu: 400, stolen: 30, ..none }, Cause::Paused),
            (100, Waits { cpu: 600, stolen: 30, ..none }, Cause::Cpu),
            (700, Waits { cpu: 600, throttled: 800, ..none }, Cause::CpuLimit),
            (900, Waits { cpu: 100, stolen: 700, ..none }, Cause::Steal),
            (900, Waits { cpu: 100, memory: 800, ..none }, Cause::Memory),
        ] {
            assert_eq!(cause_of_delay(late, waits), cause, "{late} {waits:?}");
        }
    }

    #[test]
    fn a_lease_expires_only_after_it_was_held_and_also_unseen_in_a_pause() {
        let mut leases = LeaseTracker::default();
        let checks =
            [(0, 100, false), (100, 200, true), (200, 300, false), (300, 400, true), (400, 500, true)];
        let seen = checks.map(|(before, now, is_held)| leases.expired_since(before, now, is_held));
        assert_eq!(seen, [None, None, Some(300), Some(300), None]);
        assert_eq!(leases.expired_since(500, 9000, true), Some(2100));
    }

    #[test]
    fn an_election_is_planned_if_the_former_leader_handed_over() {
        let mut leaders = LeaderTracker::default();
        let mut observe = |term, leader: Option<u64>, handed_over| {
            leaders.observe(Leadership { local: PeerId(1), leader: leader.map(PeerId), term }, handed_over)
        };
        assert_eq!([observe(3, Some(1), 0), observe(3, Some(1), 0), observe(4, None, 3)], [None; 3]);
        assert_eq!(
            observe(5, Some(2), 3),
            Some(IncidentKind::Election { term: 5, former: PeerId(1), is_planned: true })
        );
        assert_eq!(
            observe(6, Some(3), 3),
            Some(IncidentKind::Election { term: 6, former: PeerId(2), is_planned: false })
        );
    }
}
