//! Which series the quotas refuse.
#![allow(clippy::unwrap_used)]
use super::super::{At, KeyRef};
use super::*;

const QUOTAS: Quotas = Quotas { all: 60, node: 22, counter: 30, pushed: 24, client: 10 };
const NOW: i64 = 1_700_000_000_000;

fn store() -> SeriesStore {
    SeriesStore { quotas: Some(QUOTAS), ..SeriesStore::new() }
}

/// Creates series until a quota is full. Returns their number and the quota.
fn fill(store: &mut SeriesStore, counter: &str, node: &str, client: Option<&str>) -> (usize, QuotaExceeded) {
    for count in 0.. {
        let instance = format!("{counter}-{node}-{client:?}-{count}");
        let key = KeyRef { counter, node, target_labels: None, own_labels: Some(&instance) };
        if let Err(full) = store.make(At { index: 1, now_ms: NOW }, key, client) {
            return (count, full);
        }
    }
    unreachable!()
}

#[test]
fn reasons_name_the_quotas() {
    let Quotas { node, counter, pushed, client, .. } = Quotas::default();
    for (full, max) in [
        (QuotaExceeded::All, SERIES_MAX),
        (QuotaExceeded::Node, node),
        (QuotaExceeded::Counter, counter),
        (QuotaExceeded::Pushed, pushed),
        (QuotaExceeded::Client, client),
        (QuotaExceeded::Memory, (MEMORY_MAX >> 30) as usize),
        (QuotaExceeded::Memory, (INDEX_MAX >> 30) as usize),
    ] {
        assert!(full.to_string().contains(&format!(" {max}")), "{full}");
    }
}

#[test]
fn each_quota_is_the_reason_when_it_is_full() {
    let mut store = store();
    assert_eq!(fill(&mut store, "a", "n1", None), (11, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "a", "n2", None), (11, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "a", "n3", None), (8, QuotaExceeded::Counter));
    assert_eq!(fill(&mut store, "b", "n4", Some("token/ci")), (6, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "b", "n5", Some("token/ci")), (4, QuotaExceeded::Client));
    assert_eq!(fill(&mut store, "c", "n6", None), (11, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "c", "n7", None), (9, QuotaExceeded::All));
}

#[test]
fn clients_never_take_the_last_series_from_others() {
    let mut store = store();
    // Each further client still gets some series, and so do the peers.
    let clients: Vec<String> = (0..4).map(|client| format!("user/{client}")).collect();
    let mut had = Vec::new();
    for (number, client) in clients.iter().enumerate() {
        let mut on =
            |node| fill(&mut store, &format!("c{number}"), &format!("{node}{number}"), Some(client)).0;
        had.push(on("a") + on("b"));
    }
    assert_eq!(had, [10, 7, 4, 2]);
    assert_eq!(fill(&mut store, "collected", "n9", None), (11, QuotaExceeded::Node));
}

#[test]
fn clients_leave_half_of_a_node_to_what_is_collected() {
    let mut store = store();
    assert_eq!(fill(&mut store, "pushed", "n1", Some("user/ada")), (6, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "pushed", "n1", Some("user/bob")), (3, QuotaExceeded::Node));
    assert_eq!(fill(&mut store, "chatty", "n1", None), (7, QuotaExceeded::Node));
    assert_eq!(
        fill(&mut store, "other", "n1", None),
        (3, QuotaExceeded::Node),
        "however much a script prints"
    );
}

#[test]
fn series_that_a_wrong_clock_has_set_aside_leave_their_room_to_their_successors() {
    let mut store = store();
    let key = KeyRef { counter: "a", node: "n1", target_labels: None, own_labels: None };
    let ahead = At { index: 1, now_ms: NOW + 100 * SILENT_MS };
    let client = |instance| (instance < 6).then_some("token/ci");
    for instance in 0..14 {
        let text = instance.to_string();
        let key = KeyRef { own_labels: Some(&text), ..key };
        let id = store.make(ahead, key, client(instance)).unwrap();
        store.push(ahead, id, ahead.now_ms, 1.0).unwrap();
    }
    let now = At { index: 2, now_ms: NOW };
    let full = [store.make(now, key, None), store.make(now, key, client(0))];
    assert_eq!(full, [Err(QuotaExceeded::Node); 2]);
    let aside = store.set_future_aside(now, SeriesId(0)).0;
    assert!(aside.len() == 14 && aside.iter().all(|one| one.successor.is_some()));
    assert_eq!([store.make(now, key, None), store.make(now, key, client(0))], full);
    // The old series are not removed as silent, although the new ones fill the quota.
    let later = At { index: 3, now_ms: NOW + 2 * SILENT_MS };
    for one in &aside {
        store.push(later, one.successor.unwrap(), later.now_ms, 1.0).unwrap();
    }
    assert_eq!(store.expire(later, &Retention::default(), SeriesId(0)).series, []);
}

#[test]
fn a_series_that_was_silent_for_a_day_makes_room_and_only_where_room_is_needed() {
    let mut store = store();
    fill(&mut store, "full", "n1", None);
    let key = |counter| KeyRef { counter, node: "n2", target_labels: None, own_labels: None };
    let elsewhere = store.make(At { index: 1, now_ms: NOW }, key("other"), None).unwrap();
    let alive = store.of_node("n1")[0];
    let later = At { index: 2, now_ms: NOW + SILENT_MS + 1 };
    store.push(later, alive, later.now_ms, 1.0).unwrap();
    let gone = store.expire(later, &Retention::default(), SeriesId(0)).series;
    // Only as many as necessary, so that the quota is no longer nearly full.
    assert_eq!((gone.len(), store.count_of_node("n1")), (1, 10));
    assert!(store.key(alive).is_some() && store.key(elsewhere).is_some());
    assert!(store.make(later, key("full"), None).is_ok());
}

fn lending() -> SeriesStore {
    let mut store = SeriesStore { quotas: Some(Quotas { all: 160, ..QUOTAS }), ..SeriesStore::new() };
    store.follow(Rules::Large(Retention::default()));
    store
}

#[test]
fn one_client_may_fill_three_quarters_and_the_others_keep_their_shares() {
    let mut store = lending();
    assert_eq!(fill(&mut store, "agents", "", Some("token/large")), (120, QuotaExceeded::Client));
    assert_eq!(fill(&mut store, "agents", "", Some("token/small")), (7, QuotaExceeded::Client));
    assert_eq!(fill(&mut store, "linux", "", None), (30, QuotaExceeded::Counter));
    assert_eq!(fill(&mut store, "agents", "", Some("token/late")), (0, QuotaExceeded::Pushed));
    assert_eq!(fill(&mut store, "load", "", None), (3, QuotaExceeded::All));
}

#[test]
fn silent_series_above_a_share_stay_while_there_is_room() {
    let mut store = lending();
    let later = At { index: 2, now_ms: NOW + SILENT_MS + 1 };
    fill(&mut store, "agents", "", Some("token/large"));
    store.expire(later, &Retention::default(), SeriesId(0));
    assert_eq!(store.count_of_counter("agents"), 112);
}

#[test]
fn a_full_index_refuses_clients_first_and_deletes_nothing() {
    let mut store = SeriesStore::new();
    let century = std::time::Duration::from_secs(100 * 365 * 86_400);
    let retention = Retention { raw: century, ..Retention::default() };
    store.follow(Rules::Large(retention));
    let [pushed, collected] = [Some("token/ci"), None].map(|client| fill(&mut store, "a", "", client));
    assert_eq!((pushed.1, collected.1), (QuotaExceeded::Memory, QuotaExceeded::Memory));
    assert!(pushed.0.abs_diff(7 * collected.0) < 8, "{pushed:?} {collected:?}");
    let later = At { index: 2, now_ms: NOW + SILENT_MS + 1 };
    assert_eq!(store.expire(later, &retention, SeriesId(0)).series, []);
    store.follow(Rules::Large(Retention::default()));
    assert!(
        store
            .make(later, KeyRef { counter: "b", node: "", target_labels: None, own_labels: None }, None)
            .is_ok()
    );
}

#[test]
fn the_reservation_follows_the_interval_and_is_the_same_after_a_start() {
    let mut store = lending();
    let at = At { index: 1, now_ms: NOW };
    let key = |node| KeyRef { counter: "a", node, target_labels: None, own_labels: None };
    let ids = ["fast", "left", "removed"].map(|node| store.intern(at, key(node)).unwrap());
    let each = store.index_reserved_bytes() / 3;
    for (second, id) in (-800..0).flat_map(|second| ids.map(|id| (second, id))) {
        store.push(at, id, NOW + second * 1000, 1.0).unwrap();
    }
    store.leave(&"left".into(), 1, store.next_id());
    store.rename_some(10);
    store.remove(ids[2]);
    assert_eq!(store.index_reserved_bytes() / each, 3);
    assert_eq!(reserved_after_start(&mut store), store.index_reserved_bytes());
}

#[test]
fn a_series_that_was_set_aside_leaves_its_reservation_to_its_successor() {
    let mut store = lending();
    let ahead = At { index: 1, now_ms: NOW + 100 * SILENT_MS };
    let id = store
        .intern(ahead, KeyRef { counter: "a", node: "n1", target_labels: None, own_labels: None })
        .unwrap();
    store.push(ahead, id, ahead.now_ms, 1.0).unwrap();
    let before = store.index_reserved_bytes();
    assert_eq!(store.set_future_aside(At { index: 2, now_ms: NOW }, id).0.len(), 1);
    assert_eq!([store.index_reserved_bytes(), reserved_after_start(&mut store)], [before; 2]);
    store.remove(id);
    assert_eq!(store.index_reserved_bytes(), before);
}

fn reserved_after_start(store: &mut SeriesStore) -> u64 {
    let rows = store.drain().rows.into_iter().filter_map(|row| Some((row.key, row.value?())));
    let mut loaded = SeriesStore::load(rows, [], 2).unwrap();
    loaded.follow(store.rules);
    loaded.index_reserved_bytes()
}
