#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_labels::STALE;

use super::*;
use crate::{
    At, BlockId, BlockMeta, BlockSource, Error, QuotaExceeded, Quotas, Resolution, Retention, Rules,
    SEAL_SAMPLES, SERIES_MAX, SERIES_PER_NODE,
};

const DAY_MS: i64 = 24 * 3_600_000;

#[derive(Default)]
struct Blocks(BTreeMap<BlockId, (BlockMeta, Arc<[u8]>)>);

impl BlockSource for Blocks {
    fn get(&self, id: &BlockId) -> Result<Option<Arc<[u8]>>, Error> {
        Ok(self.0.get(id).map(|(_, bytes)| Arc::clone(bytes)))
    }
}

fn key(node: &str, metric: &str, cpu: &str) -> SeriesKey {
    let mut target = String::new();
    let mut set = String::new();
    write_target(&mut [("job", "linux"), ("instance", node)], &mut target);
    write_set(metric, &mut [("cpu", cpu)], &mut set);
    SeriesKey {
        counter: "linux".into(),
        node: node.into(),
        target_labels: Some(target.into()),
        own_labels: Some(set.into()),
    }
}

fn at(now_ms: i64) -> At {
    At { index: 1, now_ms }
}

fn run_jobs(store: &mut SeriesStore, blocks: &mut Blocks) {
    store.checkpointed(1);
    while let Some(job) = store.take_jobs(1).pop() {
        let made = job.run(blocks).unwrap();
        store.confirm(&job, &made.iter().map(|block| block.meta).collect::<Vec<_>>());
        blocks.0.extend(made.into_iter().map(|block| (block.meta.id, (block.meta, block.bytes))));
    }
}

fn bits(store: &SeriesStore, blocks: &Blocks, id: SeriesId) -> Vec<u64> {
    let mut times = Vec::new();
    let mut values = Vec::new();
    store.plan_raw(id, 0, i64::MAX).read(blocks, &mut Vec::new(), &mut times, &mut values).unwrap();
    assert!(times.is_sorted_by(|one, next| one < next));
    values.into_iter().map(f64::to_bits).collect()
}

#[test]
fn every_value_comes_back_from_heads_merged_blocks_and_a_restart() {
    let odd = [f64::NAN, STALE, f64::INFINITY, f64::NEG_INFINITY, -0.0, f64::MAX];
    let values: Vec<f64> =
        (0..10_000).map(|i| if i % 97 == 0 { odd[i / 97 % odd.len()] } else { i as f64 * 0.25 }).collect();
    let mut store = SeriesStore::new();
    let mut blocks = Blocks::default();
    let id = store.intern(at(0), key("web01", "up", "0").parts()).unwrap();
    for (t, value) in (0..).step_by(10_000).zip(&values) {
        store.push(at(t), id, t, *value).unwrap();
    }
    let expected: Vec<u64> = values.iter().map(|value| value.to_bits()).collect();
    assert_eq!(bits(&store, &blocks, id), expected, "before the blocks are stored");
    run_jobs(&mut store, &mut blocks);
    assert!(blocks.0.keys().any(|block| block.tier == 1));
    assert!(blocks.0.keys().all(|block| block.resolution == Resolution::Raw));
    let rows = store.drain().rows.into_iter().filter_map(|row| Some((row.key, row.value?())));
    let loaded = SeriesStore::load(rows, blocks.0.values().map(|(meta, _)| *meta), 1).unwrap();
    assert_eq!(bits(&loaded, &blocks, id), expected);
    assert!(loaded.is_labelled(id) && loaded.digest() == store.digest());
}

#[test]
fn series_that_begin_together_are_sealed_apart() {
    for interval_ms in [15_000, 60_000] {
        let mut store = SeriesStore::new();
        let make = |cpu: u32| store.intern(at(0), key("web01", "up", &cpu.to_string()).parts()).unwrap();
        let ids: Vec<SeriesId> = (0..720).map(make).collect();
        let mut most = 0;
        let mut all = 0;
        for t in (0..=i64::from(SEAL_SAMPLES)).map(|round| round * interval_ms) {
            ids.iter().for_each(|id| store.push(at(t), *id, t, 1.0).unwrap());
            let sealed = store.take_jobs(usize::MAX).len();
            (most, all) = (most.max(sealed), all + sealed);
        }
        assert!(all >= ids.len() && most <= 8, "{most} of {all} in one round");
    }
}

#[test]
fn until_all_peers_know_rollups_series_end_with_their_raw_samples() {
    let retention = Retention { raw: Duration::from_millis(DAY_MS as u64), ..Retention::default() };
    let mut store = SeriesStore::new();
    let mut blocks = Blocks::default();
    let id = store.intern(at(0), key("web01", "up", "0").parts()).unwrap();
    (0..DAY_MS / 2).step_by(10_000).for_each(|t| store.push(at(t), id, t, 1.0).unwrap());
    run_jobs(&mut store, &mut blocks);
    let halfway = store.expire(at(DAY_MS + DAY_MS / 4), &retention, id);
    assert!(halfway.blocks > 0 && halfway.series.is_empty());
    assert_eq!(bits(&store, &blocks, id).len() as i64, DAY_MS / 4 / 10_000);
    assert_eq!(store.expire(at(2 * DAY_MS), &retention, id).series.len(), 1);
    assert_eq!(store.targets_from(&Target::default()).count(), 0);
}

/// A store with three days of one series, whose blocks were merged before there were rollups.
fn upgraded(raw_only: &[&str]) -> (SeriesStore, Blocks, SeriesId) {
    let mut store = SeriesStore::new();
    let mut blocks = Blocks::default();
    store.follow(Rules::Large(Retention::default()));
    let id = store.intern(at(0), key("web01", "up", "0").parts()).unwrap();
    (0..3 * DAY_MS).step_by(10_000).for_each(|t| store.push(at(t), id, t, 1.0).unwrap());
    run_jobs(&mut store, &mut blocks);
    store.roll_up_all(raw_only.iter().copied());
    store.limit_live_series(SERIES_MAX, SERIES_PER_NODE);
    for _ in 0..3 {
        store.expire(at(30 * DAY_MS), &Retention::default(), id);
        run_jobs(&mut store, &mut blocks);
    }
    (store, blocks, id)
}

fn rolled_up_samples(store: &SeriesStore, blocks: &Blocks, id: SeriesId) -> i64 {
    let mut count = 0;
    let plan = store.plan_with_rollups(id, 0, i64::MAX, 0);
    plan.read_rollups(blocks, &mut |rollup, edges, _| count += edges.map_or(0, |_| rollup.count)).unwrap();
    count.into()
}

#[test]
fn samples_from_before_the_upgrade_get_rollups_unless_their_counter_opts_out() {
    for (raw_only, expected) in [(&[][..], 3 * DAY_MS / 10_000), (&["linux"], 0)] {
        let (store, blocks, id) = upgraded(raw_only);
        assert_eq!(store.series(id).unwrap().blocks.summary(Resolution::Raw).blocks, 0);
        assert_eq!(rolled_up_samples(&store, &blocks, id), expected);
        assert_eq!(store.may_have_samples(id, 0, DAY_MS), expected > 0);
    }
}

#[test]
fn a_series_without_a_block_is_found_while_its_expired_samples_wait_for_rollups() {
    const HOUR_MS: i64 = DAY_MS / 24;
    // After two hours its head is still open, and after a day it is sealed.
    for (now, raw_only) in [(2 * HOUR_MS, None), (DAY_MS, None), (DAY_MS, Some("linux"))] {
        let mut store = SeriesStore::new();
        store.follow(Rules::Large(Retention::default()));
        store.roll_up_all(raw_only.into_iter());
        store.limit_live_series(SERIES_MAX, SERIES_PER_NODE);
        let id = store.intern(at(0), key("web01", "up", "0").parts()).unwrap();
        store.push(at(1000), id, 1000, 1.0).unwrap();
        store.expire(at(now), &Retention { raw: Duration::from_secs(3600), ..Retention::default() }, id);
        assert_eq!(store.may_have_samples(id, 0, 2000), raw_only.is_none(), "{now} {raw_only:?}");
    }
}

#[test]
fn the_rollups_of_ended_series_give_way_before_live_ones_are_refused() {
    let (mut store, _, id) = upgraded(&[]);
    store.set_quotas(Quotas { all: 64, ..Quotas::default() });
    for cpu in 1..53 {
        assert!(store.expire(at(30 * DAY_MS), &Retention::default(), id).series.is_empty() || cpu == 52);
        store.intern(at(30 * DAY_MS), key("web01", "up", &cpu.to_string()).parts()).unwrap();
    }
    assert!(store.key(id).is_none());
    assert_eq!(store.take_former_changes().given_way, 1, "people are told");
}

#[test]
fn a_node_may_have_many_series_while_there_is_room_and_always_its_up() {
    let mut store = SeriesStore::new();
    store.follow(Rules::Large(Retention::default()));
    store.limit_live_series(SERIES_MAX, SERIES_PER_NODE);
    for cpu in 0..20_000 {
        store.make(at(0), key("web01", "cpu", &cpu.to_string()).parts(), Some("agent")).unwrap();
    }
    store.set_quotas(Quotas::default());
    assert_eq!(store.intern(at(0), key("web01", "load", "").parts()), Err(QuotaExceeded::Node));
    assert_eq!(store.make(at(0), key("web01", "up", "").parts(), Some("agent")), Err(QuotaExceeded::Node));
    store.intern(at(0), key("web01", "up", "").parts()).unwrap();
}

fn limited(all: usize, per_node: usize) -> SeriesStore {
    let mut store = SeriesStore::new();
    store.follow(Rules::Large(Retention::default()));
    store.limit_live_series(all, per_node);
    store
}

/// Creates the series of a container that lives for a minute.
fn come_and_go(store: &mut SeriesStore, now_ms: i64, container: usize) -> Result<SeriesId, QuotaExceeded> {
    let id = store.intern(at(now_ms), key("web01", "cpu", &container.to_string()).parts())?;
    store.push(at(now_ms), id, now_ms - 60_000, 1.0).unwrap();
    store.push(at(now_ms), id, now_ms, STALE).unwrap();
    Ok(id)
}

#[test]
fn ended_series_leave_the_quota_of_their_node_and_keep_their_samples() {
    let mut store = limited(SERIES_MAX, 100);
    let ended: Vec<_> =
        (0..1000).map(|container| come_and_go(&mut store, DAY_MS, container).unwrap()).collect();
    let fill = |store: &mut SeriesStore| {
        (0..)
            .take_while(|disk| {
                store.intern(at(DAY_MS), key("web01", "disk", &disk.to_string()).parts()).is_ok()
            })
            .count()
    };
    let rows = store.drain().rows.into_iter().filter_map(|row| Some((row.key, row.value?())));
    let mut loaded = SeriesStore::load(rows, [], 1).unwrap();
    loaded.follow(store.rules);
    loaded.limit_live_series(SERIES_MAX, 100);
    assert_eq!(loaded.index_reserved_bytes(), store.index_reserved_bytes());
    assert_eq!([fill(&mut store), fill(&mut loaded)], [100; 2]);
    assert_eq!(store.expire(at(10 * DAY_MS), &Retention::default(), ended[0]).series, []);
}

#[test]
fn short_lived_series_give_way_before_those_of_a_host_that_is_down() {
    let mut store = limited(20_000, SERIES_PER_NODE);
    let down = store.intern(at(DAY_MS), key("db01", "load", "").parts()).unwrap();
    store.push(at(DAY_MS), down, DAY_MS, STALE).unwrap();
    for container in 0..30_000 {
        let now_ms = DAY_MS + container as i64 * 1000;
        if container % 300 == 0 {
            store.expire(at(now_ms), &Retention::default(), down);
        }
        come_and_go(&mut store, now_ms, container).unwrap();
    }
    assert!(store.key(down).is_some() && store.take_former_changes().given_way > 10_000);
}

#[test]
fn a_store_full_of_series_that_have_just_ended_takes_up_and_makes_room_at_once() {
    let mut store = limited(2000, SERIES_PER_NODE);
    assert_eq!(
        (0..).take_while(|container| come_and_go(&mut store, DAY_MS, *container).is_ok()).count(),
        2000
    );
    store.intern(at(DAY_MS), key("db01", "up", "").parts()).unwrap();
    store.expire(at(DAY_MS), &Retention::default(), SeriesId(0));
    come_and_go(&mut store, DAY_MS, 2000).unwrap();
}

#[test]
fn series_are_found_by_target_and_metric_and_share_their_label_sets() {
    let mut store = SeriesStore::new();
    let keys = [key("a", "up", "0"), key("a", "up_time", "0"), key("a", "up", "1"), key("b", "up", "0")];
    let ids = keys.map(|key| store.intern(at(0), key.parts()).unwrap());
    let targets: Vec<Target> = store.targets_from(&Target::default()).cloned().collect();
    let of = |at: usize, metric| store.of_target(&targets[at], metric, None).collect::<Vec<_>>();
    assert_eq!(of(0, Some("up")).iter().map(|(_, id)| *id).collect::<Vec<_>>(), [ids[0], ids[2]]);
    assert_eq!(of(0, None).len(), 3);
    assert!(Arc::ptr_eq(of(0, None)[0].0, of(1, None)[0].0));
}

#[test]
fn a_key_that_could_pass_for_another_is_not_well_formed() {
    assert!(is_well_formed(&key("web01", "up", "0")));
    let with_set = |metric, name| {
        let mut set = String::new();
        write_set(metric, &mut [(name, "db")], &mut set);
        is_well_formed(&SeriesKey { own_labels: Some(set.into()), ..key("web01", "up", "0") })
    };
    assert_eq!(
        [with_set("up", "cluster"), with_set("up", NAME), with_set("", "a"), with_set("u\0p", "a")],
        [false; 4]
    );
    let mut target = String::new();
    write_target(&mut [("cluster", "db")], &mut target);
    let claims = |node| SeriesKey { target_labels: Some(target.as_str().into()), ..key(node, "up", "0") };
    assert_eq!([is_well_formed(&claims("web01")), is_well_formed(&claims(""))], [false, true]);
}
