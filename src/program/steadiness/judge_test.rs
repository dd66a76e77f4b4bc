use super::*;
use crate::steadiness::words::describe;

const NOW: i64 = 300_000;

/// Three peers that have run since time 0.
struct Plane(Peers);

impl Plane {
    fn new() -> Plane {
        let known = |id| {
            let record = Some(Record { since: 0, until: NOW, incidents: Vec::new() });
            (
                PeerId(id),
                PeerHistory {
                    name: format!("p{id}"),
                    record,
                    sessions_opened: vec![500],
                    ..PeerHistory::default()
                },
            )
        };
        Plane([1, 2, 3].map(known).into())
    }

    fn peer(&mut self, id: u64) -> &mut PeerHistory {
        self.0.get_mut(&PeerId(id)).unwrap()
    }

    fn note(&mut self, id: u64, from: i64, to: i64, what: IncidentKind) {
        self.peer(id).record.as_mut().unwrap().incidents.push(Incident { from, to, what });
    }

    fn pause(&mut self, id: u64, at: i64, ms: i64) {
        self.note(id, at, at + ms, IncidentKind::Symptom { cause: Cause::Paused, ms });
        self.note(id, at + 1600, at + ms + 200, IncidentKind::LeaseExpired);
    }

    /// All peers see an election.
    fn elect(&mut self, at: i64, former: u64, is_planned: bool) {
        for id in 1..=3 {
            self.note(
                id,
                at,
                at,
                IncidentKind::Election { term: at.unsigned_abs(), former: PeerId(former), is_planned },
            );
        }
    }

    fn is_unsteady(&self) -> bool {
        judge(&self.0, NOW).is_unsteady
    }

    /// The causes, each with its peers.
    fn causes(&self) -> Vec<String> {
        let described = describe(&judge(&self.0, NOW), &self.0);
        described.causes.iter().map(|cause| format!("{} {}", cause.cause, cause.peers.join(" "))).collect()
    }
}

#[test]
fn one_stall_of_all_peers_is_no_warning_and_a_second_is_until_it_is_calm() {
    let mut plane = Plane::new();
    (1..=3).for_each(|id| plane.pause(id, 10_000, 5000));
    plane.elect(15_100, 1, false);
    assert!(!plane.is_unsteady());
    plane.pause(2, 17_000, 30_000);
    let described = describe(&judge(&plane.0, NOW), &plane.0);
    assert!(described.unsteady);
    assert_eq!(described.message, "1 unplanned election and 4 expired leases in the last hour");
    assert_eq!(described.causes[0].message, "p1, p2 and p3 did not run for up to 30 s");
    assert_eq!((described.causes.len(), described.causes[0].explains), (1, 5));

    let calm = judge(&plane.0, 48_000 + CALM_MS);
    assert_eq!((calm.is_unsteady, calm.leases_expired), (false, 4));
    assert_eq!(judge(&plane.0, 48_000 + KEPT_MS).last, None);
}

#[test]
fn handovers_do_not_count_even_if_a_peer_has_missed_them() {
    let mut plane = Plane::new();
    for at in [10_000, 20_000, 30_000] {
        plane.elect(at, 1, true);
        plane.note(
            3,
            at,
            at,
            IncidentKind::Election { term: at.unsigned_abs(), former: PeerId(1), is_planned: false },
        );
    }
    assert_eq!(judge(&plane.0, NOW).elections, 0);
}

#[test]
fn elections_are_blamed_on_the_former_leader_before_others() {
    let mut plane = Plane::new();
    for at in [10_000, 20_000, 30_000] {
        assert!(!plane.is_unsteady());
        plane.note(1, at - 900, at + 100, IncidentKind::Symptom { cause: Cause::Cpu, ms: 400 });
        plane.note(2, at - 900, at + 100, IncidentKind::Symptom { cause: Cause::Disk, ms: 600 });
        plane.elect(at, 1, false);
    }
    plane.elect(90_000, 3, false);
    assert!(plane.is_unsteady());
    assert_eq!(plane.causes(), ["cpu p1", "unknown p3"]);
    plane.0.remove(&PeerId(1));
    assert!(!plane.is_unsteady(), "the peer that caused it was removed");
}

#[test]
fn the_network_is_blamed_only_if_the_others_ran() {
    let cut_off = || {
        let mut plane = Plane::new();
        plane.note(1, 11_600, 20_000, IncidentKind::LeaseExpired);
        plane.note(1, 12_500, 20_000, IncidentKind::Symptom { cause: Cause::Network, ms: 0 });
        plane.note(1, 11_000, 12_000, IncidentKind::Symptom { cause: Cause::Cpu, ms: 200 });
        plane
    };
    assert_eq!(cut_off().causes(), ["network p1"]);
    let mut plane = cut_off();
    plane.pause(2, 10_000, 10_000);
    assert_eq!(plane.causes(), ["paused p2"]);
    let mut plane = cut_off();
    plane.peer(2).record.as_mut().unwrap().since = 19_000;
    assert_eq!(plane.causes(), ["crash p2"]);
}

#[test]
fn one_death_is_no_warning_but_a_second_is() {
    let mut plane = Plane::new();
    plane.elect(10_200, 1, false);
    let p1 = plane.peer(1);
    (p1.record, p1.is_silent, p1.sessions_lost) = (None, true, vec![12_000]);
    assert_eq!((plane.is_unsteady(), plane.causes()), (false, vec!["silent p1".to_string()]));
    let mut record = Record::new(60_000);
    record.continue_from(&Record::new(30_000));
    let p1 = plane.peer(1);
    (p1.record, p1.is_silent) = (Some(record), false);
    (p1.sessions_lost, p1.sessions_opened) = (vec![12_000, 61_000], vec![30_400, 61_000]);
    assert_eq!((plane.is_unsteady(), plane.causes()), (true, vec!["crash p1".to_string()]));
}

#[test]
fn one_long_stall_is_a_warning_and_a_later_restart_does_not_make_it_a_crash() {
    let mut plane = Plane::new();
    plane.pause(2, 10_000, 60_000);
    let p2 = plane.peer(2);
    (p2.sessions_lost, p2.sessions_opened) = (vec![57_000], vec![70_200]);
    assert_eq!((plane.is_unsteady(), plane.causes()), (true, vec!["paused p2".to_string()]));
    plane.peer(2).record = Some(Record::new(200_000));
    assert_eq!(plane.causes(), ["unknown p2"]);
}

#[test]
fn a_restart_of_all_loses_no_session_but_crashes_of_a_single_peer_do() {
    let mut plane = Plane::new();
    for (id, started) in [(1, 100_000), (2, 130_000), (3, 131_000)] {
        let peer = plane.peer(id);
        peer.record = Some(Record::new(started));
        peer.sessions_lost = vec![20_000, started.max(130_000) + 500];
        peer.sessions_opened.clone_from(&peer.sessions_lost);
    }
    assert_eq!(judge(&plane.0, NOW).sessions_lost, 0);
    plane.0.retain(|id, _| *id == PeerId(3));
    assert_eq!((plane.is_unsteady(), plane.causes()), (true, vec!["crash p3".to_string()]));
}
