//! What one peer has noticed in the last hour. It is kept in memory, and sent to other peers as JSON.

use std::time::Duration;

use rscaler_model::PeerId;
use serde::{Deserialize, Serialize};

use rscaler_lease::Moment;

/// How long incidents are kept.
pub(super) const KEPT_MS: i64 = 3_600_000;
/// At most this many incidents are kept. If there are more, the oldest are dropped.
const INCIDENTS_MAX: usize = 2000;
/// Symptoms of the same cause that follow each other are one incident, of at most this length.
const MERGED_MS_MAX: i64 = 10_000;

/// In two records of the same process, the converted times of its start differ by less than this.
const SAME_START_MS: i64 = 1000;

/// The current time in ms, on a clock that also advances while the process is stopped.
pub(super) fn now_ms() -> i64 {
    millis(Moment::now().since(Moment::default()))
}

pub(super) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// Why a peer was late or absent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Cause {
    /// The peer's process did not run, and did not wait for a CPU either.
    Paused,
    /// The peer's threads waited for a CPU.
    Cpu,
    /// The peer's control group had used up its CPU time.
    CpuLimit,
    /// The hypervisor ran other machines.
    Steal,
    /// The peer waited for memory.
    Memory,
    /// A sync of the peer's log was slow.
    Disk,
    /// The peer could not reach the leader or a majority.
    Network,
    /// The peer has not answered since the disturbance.
    Silent,
    /// The peer's process ended without an orderly stop.
    Crash,
    /// No cause was found, or a newer peer has sent a cause that this version does not know.
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub(super) enum IncidentKind {
    /// A leader was elected for `term`. The election is planned if the `former` leader had handed over its leadership.
    Election { term: u64, former: PeerId, is_planned: bool },
    /// This peer had no valid lease.
    LeaseExpired,
    /// This peer was delayed. `ms` is the longest delay in one measurement.
    Symptom { cause: Cause, ms: i64 },
    /// An earlier process of this peer started and began to record incidents.
    Started,
    /// A newer peer has sent a kind of incident that this version does not know.
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Incident {
    pub from: i64,
    pub to: i64,
    pub what: IncidentKind,
}

/// The incidents of one peer, the oldest first. All times are those of [`now_ms`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    /// When the peer's process began to record incidents.
    pub(super) since: i64,
    /// Up to when the record is complete.
    pub(super) until: i64,
    pub(super) incidents: Vec<Incident>,
}

impl Record {
    pub(super) fn new(now: i64) -> Record {
        Record { since: now, until: now, incidents: Vec::new() }
    }

    /// Adds an incident, or extends the one that it continues.
    pub(super) fn add(&mut self, new: Incident) {
        let mut touched = self.incidents.iter_mut().rev().take(16).filter(|old| old.to >= new.from);
        let is_merged = touched.any(|old| {
            match (&mut old.what, new.what) {
                (IncidentKind::LeaseExpired, IncidentKind::LeaseExpired) => {}
                (
                    IncidentKind::Symptom { cause, ms },
                    IncidentKind::Symptom { cause: new_cause, ms: new_ms },
                ) if *cause == new_cause && new.to - old.from <= MERGED_MS_MAX => {
                    *ms = new_ms.max(*ms);
                }
                _ => return false,
            }
            old.to = new.to;
            true
        });
        if !is_merged {
            self.incidents.push(new);
            self.trim(new.to);
        }
    }

    /// Converts the times of another peer, which has just sent this record, to the clock of this one.
    pub(super) fn shift_to(&mut self, now: i64) {
        let by = now.saturating_sub(self.until);
        let times = self.incidents.iter_mut().flat_map(|incident| [&mut incident.from, &mut incident.to]);
        for time in times.chain([&mut self.since, &mut self.until]) {
            *time = time.saturating_add(by);
        }
    }

    /// When the processes of this peer began, as far as that is known.
    pub(super) fn starts(&self) -> impl Iterator<Item = i64> {
        let earlier = self.incidents.iter().filter(|incident| incident.what == IncidentKind::Started);
        earlier.map(|incident| incident.from).chain([self.since])
    }

    /// Adds the incidents from the record of an earlier process of the same peer, because the restarted peer no longer has them.
    pub(super) fn continue_from(&mut self, earlier: &Record) {
        let mut forgotten: Vec<Incident> =
            earlier.incidents.iter().filter(|incident| incident.to < self.since).copied().collect();
        if self.since - earlier.since > SAME_START_MS {
            forgotten.push(Incident { from: earlier.since, to: earlier.since, what: IncidentKind::Started });
        }
        self.incidents.splice(..0, forgotten);
        self.trim(self.until);
    }

    fn trim(&mut self, now: i64) {
        self.incidents.retain(|incident| now - incident.to < KEPT_MS);
        let surplus = self.incidents.len().saturating_sub(INCIDENTS_MAX);
        self.incidents.drain(..surplus);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_continuing_incident_is_merged_and_the_record_is_bounded() {
        let mut record = Record::new(0);
        for (from, ms) in [(0, 200), (1000, 700), (2000, 300)] {
            record.add(Incident {
                from,
                to: from + 1000,
                what: IncidentKind::Symptom { cause: Cause::Cpu, ms },
            });
            record.add(Incident { from, to: from + 1000, what: IncidentKind::LeaseExpired });
        }
        let whole = |what| Incident { from: 0, to: 3000, what };
        assert_eq!(
            record.incidents,
            [IncidentKind::Symptom { cause: Cause::Cpu, ms: 700 }, IncidentKind::LeaseExpired].map(whole)
        );
        for at in 4000..7000 {
            record.add(Incident { from: at, to: at, what: IncidentKind::LeaseExpired });
        }
        assert_eq!((record.incidents.len(), record.incidents[0].from), (INCIDENTS_MAX, 5000));
        record.add(Incident { from: 2 * KEPT_MS, to: 2 * KEPT_MS, what: IncidentKind::LeaseExpired });
        assert_eq!(record.incidents.len(), 1);
    }

    #[test]
    fn the_record_of_another_peer_gets_this_clock_and_outlives_its_restart() {
        let sent = r#"{"since": 100, "until": 900, "incidents": [
            {"from": 200, "to": 300, "what": {"type": "symptom", "cause": "sunspots", "ms": 100}},
            {"from": 400, "to": 400, "what": {"type": "earthquake", "magnitude": 3}}]}"#;
        let mut earlier: Record = serde_json::from_str(sent).unwrap();
        earlier.shift_to(10_900);
        let mut restarted = Record::new(20_000);
        restarted.continue_from(&earlier);
        let kept: Vec<_> = restarted.incidents.iter().map(|one| (one.from, one.what)).collect();
        let symptom = IncidentKind::Symptom { cause: Cause::Unknown, ms: 100 };
        assert_eq!(
            kept,
            [(10_200, symptom), (10_400, IncidentKind::Unknown), (10_100, IncidentKind::Started)]
        );
        let mut again = Record::new(20_030);
        again.continue_from(&restarted);
        assert_eq!(again.incidents, restarted.incidents);
    }
}
