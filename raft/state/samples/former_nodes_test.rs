#![allow(clippy::unwrap_used)]

use proptest::prelude::*;

use crate::testing::*;
use rscaler_command::{Command, RejectionKind, Reply, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_decide::replay::{Stay, replay};
use rscaler_decide::watch::Sample;
use rscaler_model::*;
use rscaler_series::{Agg, BlockId, BlockSource, Limits, Query, Quotas, Selector};

struct NoBlocks;

impl BlockSource for NoBlocks {
    fn get(&self, _: &BlockId) -> Result<Option<std::sync::Arc<[u8]>>, rscaler_series::Error> {
        Ok(None)
    }
}

fn query(places: Vec<String>, from: i64, to: i64) -> Query {
    let selector = Selector { counter: "load1".to_string(), nodes: Some(places), ..Selector::default() };
    Query {
        selector,
        from: (BEGIN + from) * 1000,
        to: (BEGIN + to) * 1000,
        step: None,
        agg: Agg::Avg,
        across: None,
    }
}

/// The values of each series that a cluster has or had, by its place.
fn graph(driver: &Driver, cluster: &str) -> Vec<(String, Vec<f64>)> {
    let state = &driver.state;
    let cluster = name(cluster);
    let former = state.former_nodes_of(&cluster, Timestamp(0)).map(|former| former.place());
    let places = state.nodes_of(&cluster).map(Name::to_string).chain(former).collect();
    let plan = state.series().plan(&query(places, -BEGIN, 1 << 30), &Limits::default()).unwrap();
    let rows = rscaler_series::execute(&plan, &NoBlocks).unwrap().rows.into_iter();
    rows.map(|row| (row.key.unwrap().node.to_string(), row.points.iter().map(|point| point.1).collect()))
        .collect()
}

fn line(place: &str, values: &[f64]) -> (String, Vec<f64>) {
    (place.to_string(), values.to_vec())
}

fn begin(nodes: &[&str]) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(nodes);
    driver.put("db", cluster());
    let everywhere =
        Counter { clusters: vec![ClusterSelector::All], ..counter(10).get::<Counter>().unwrap().clone() };
    driver.put("load1", Spec::Counter(everywhere.into()));
    driver
}

fn settle(driver: &mut Driver) {
    while driver.state.has_work_left() {
        driver.pass(100);
        driver.restart();
    }
}

fn fired(driver: &Driver) -> usize {
    driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len()
}

#[test]
fn samples_stay_with_the_cluster_that_a_node_has_left() {
    let mut driver = begin(&["web01", "web02"]);
    driver.push(&[("web01", 0, 1.0), ("web02", 0, 2.0)]);
    let on_its_way = driver.state.series().of_node("web02")[0];
    driver.configure(vec![delete(Kind::Node, "web01"), put("web02", node("db"))]).unwrap();
    assert_eq!(driver.push(&[("web01", 1, 9.0), ("web01~1", 1, 9.0)]), 0);
    driver.restart();
    driver.put("web01", node("web"));
    // The time of the old node's sample is free for the new one.
    assert_eq!(driver.push(&[("web01", 0, 3.0)]), 1);
    let rows = vec![SampleRow { series: RowSeries::Known(on_its_way), at: BEGIN * 1000 + 1, value: 4.0 }];
    driver
        .apply(Command::Samples(SampleBatch { source: SampleSource::Push, keys: Vec::new(), rows }))
        .unwrap();
    for _ in 0..2 {
        let web = [line("web01~1", &[1.0]), line("web02~2", &[2.0]), line("web01", &[3.0])];
        assert_eq!((graph(&driver, "web"), graph(&driver, "db")), (web.into(), vec![line("web02", &[4.0])]));
        settle(&mut driver);
    }
}

#[test]
fn a_former_node_is_forgotten_when_the_retention_of_its_samples_ends() {
    let mut driver = begin(&["web01"]);
    driver.push(&[("web01", 0, 1.0)]);
    driver.try_delete(Kind::Node, "web01").unwrap();
    let hour = secs(3600);
    let settings =
        Settings { keep_raw: hour, keep_five_minutes: hour, keep_hours: hour, ..Settings::default() };
    driver.apply(Command::ChangeSettings { settings, version: None }).unwrap();
    driver.until(3580);
    assert_eq!(driver.state.former_node_count(), 1);
    driver.until(3620);
    assert_eq!((driver.state.former_node_count(), driver.state.series().former_count()), (0, 0));
    driver.restart();
}

#[test]
fn triggers_neither_miss_a_removed_node_nor_take_a_new_one_of_its_name_for_it() {
    let mut driver = begin(&["web01", "web02"]);
    driver.put("hot", trigger(|trigger| trigger.hold = secs(15)));
    driver.put(
        "silent",
        trigger(|trigger| {
            (trigger.conditions_mut().no_data, trigger.conditions_mut().when[0].threshold) =
                (NoData::FireAfter(secs(40)), 99.0)
        }),
    );
    for at in [0, 10] {
        driver.until(at);
        driver.push(&[("web01", at, 9.0), ("web02", at, 1.0)]);
    }
    driver.configure(vec![delete(Kind::Node, "web01"), delete(Kind::Node, "web02")]).unwrap();
    driver.put("web01", node("web"));
    driver.restart();
    for (at, firings) in [(20, 0), (30, 0), (40, 1), (70, 1)] {
        driver.until(at);
        driver.push(&[("web01", at, 9.0)]);
        assert_eq!(fired(&driver), firings, "at {at}");
    }
}

#[test]
fn deleted_samples_go_in_parts_and_are_not_taken_for_silence() {
    let nodes: Vec<String> = (0..40).map(|number| format!("web{number:02}")).collect();
    let mut driver = begin(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
    driver.put("silent", trigger(|trigger| trigger.conditions_mut().no_data = NoData::FireAfter(secs(30))));
    settle(&mut driver);
    for at in [20, 40] {
        driver.until(at);
        driver.push(&nodes.iter().map(|node| (node.as_str(), at, 1.0)).collect::<Vec<_>>());
    }
    driver.try_delete(Kind::Node, "web00").unwrap();
    let series = driver.state.series().of_counter("load1");
    driver.apply(Command::DeleteSamples { series, what: "of counter `load1`".to_string() }).unwrap();
    assert!(driver.state.is_deleting_samples());
    driver.restart();
    settle(&mut driver);
    assert_eq!((graph(&driver, "web"), driver.state.former_node_count()), (Vec::new(), 0));
    let events = driver.events(|kind| *kind == EventKind::SamplesDeleted);
    assert_eq!(events, ["the samples of counter `load1` were deleted (40 series)"]);
    driver.until(65);
    assert_eq!(fired(&driver), 0);
    driver.until(80);
    assert_eq!(fired(&driver), 1, "real silence still counts");
}

#[test]
fn deleting_the_samples_that_made_a_trigger_fire_is_no_recovery() {
    for no_data in [NoData::Ignore, NoData::FireAfter(secs(60))] {
        let mut driver = begin(&["web01"]);
        driver.put("hot", trigger(|trigger| trigger.conditions_mut().no_data = no_data));
        driver.push(&[("web01", 0, 9.0)]);
        let series = driver.state.series().of_node("web01");
        driver.apply(Command::DeleteSamples { series, what: String::new() }).unwrap();
        assert_eq!(graph(&driver, "web"), []);
        driver.restart();
        for (at, value, recoveries) in [(10, 9.0, 0), (20, 1.0, 1)] {
            driver.until(at);
            driver.push(&[("web01", at, value)]);
            let recovered = driver.events(|kind| matches!(kind, EventKind::TriggerRecovered(_)));
            assert_eq!((fired(&driver), recovered.len()), (1, recoveries), "at {at}");
        }
    }
}

#[test]
fn former_nodes_give_way_to_new_series_and_to_their_budget_the_oldest_first() {
    for (all, churned) in [(10, 30), (Quotas::default().all, 600)] {
        let mut driver = begin(&[]);
        driver.state.series_mut().set_quotas(Quotas { all, counter: 3, ..Quotas::default() });
        for number in 0..churned {
            let host = format!("web{number}");
            driver.put(&host, node("web"));
            assert_eq!(driver.push(&[(&host, 0, f64::from(number))]), 1);
            driver.try_delete(Kind::Node, &host).unwrap();
            driver.pass(100);
        }
        let kept: Vec<f64> = graph(&driver, "web").into_iter().flat_map(|(_, values)| values).collect();
        let lost = churned - kept.len() as u32;
        assert!(lost > 0 && kept.len() >= 10, "{lost}");
        assert_eq!(kept, (lost..churned).map(f64::from).collect::<Vec<_>>());
        assert_eq!(driver.state.former_node_count(), kept.len());
        assert_eq!(driver.state.sample_room().given_way, u64::from(lost));
        assert_eq!(driver.events(|kind| *kind == EventKind::SamplesDeleted).len(), 1);
    }
}

#[test]
fn former_nodes_count_for_the_limits_of_a_query_only_in_their_own_time() {
    let mut driver = begin(&[]);
    for number in 0..20 {
        driver.put("web01", node("web"));
        driver.push(&[("web01", (number - 20) * 100, 1.0)]);
        driver.try_delete(Kind::Node, "web01").unwrap();
    }
    let places: Vec<_> =
        driver.state.former_nodes_named(&name("web01")).map(|former| former.place()).collect();
    let asked = Query { step: Some(10_000), ..query(places, -1000, -500) };
    let plan = driver.state.series().plan(&asked, &Limits { series: 5, points: 50, samples: 5 }).unwrap();
    assert_eq!(plan.series(), 5);
}

#[test]
fn the_limit_deletes_the_oldest_samples_but_none_of_the_last_hour() {
    let mut driver = begin(&["web01"]);
    driver.push(&[("web01", -9000, 1.0), ("web01", -5000, 2.0), ("web01", -3000, 3.0)]);
    let limit = |driver: &mut Driver, keep_bytes| {
        driver.apply(Command::ChangeSettingsAndLimit {
            settings: Settings::default(),
            keep_bytes,
            version: None,
        })
    };
    let cut = |driver: &mut Driver, at: i64, keep_bytes| {
        driver.apply(Command::CutSamples { before: Timestamp((BEGIN + at) * 1000), keep_bytes })
    };
    assert_eq!(limit(&mut driver, Some(10)).unwrap_err().fields[0].pointer, "/keep_bytes");
    assert_eq!(limit(&mut driver, Some(1 << 20)), Ok(Reply::Settings { version: 1 }));
    assert_eq!(cut(&mut driver, 0, 1 << 19).unwrap_err().kind, RejectionKind::Stale);
    cut(&mut driver, -8000, 1 << 20).unwrap();
    assert_eq!(graph(&driver, "web"), [line("web01", &[2.0, 3.0])]);
    cut(&mut driver, 0, 1 << 20).unwrap();
    driver.restart();
    assert_eq!(graph(&driver, "web"), [line("web01", &[3.0])]);
    assert_eq!(driver.events(|kind| *kind == EventKind::SamplesDeleted).len(), 1);
    assert!(driver.state.samples_cut_before().is_some());
    limit(&mut driver, None).unwrap();
    assert_eq!(driver.state.samples_cut_before(), None);
}

#[test]
fn a_replay_has_each_node_only_for_its_time() {
    let at = |seconds: i64| Timestamp(seconds * 1000);
    let stay = |place: &str, joined, left: Option<i64>| Stay {
        node: name(place.split('~').next().unwrap()),
        place: place.to_string(),
        joined: at(joined),
        left: left.map(at),
        unmeasured: Default::default(),
    };
    let stays = [stay("a~1", 0, Some(100)), stay("a", 100, None), stay("b~2", 200, Some(300))];
    let series = |place: &str, from: i64, to: i64, hot: std::ops::Range<i64>| {
        let key =
            SeriesKey { counter: "load1".into(), node: place.into(), target_labels: None, own_labels: None };
        let sample = |time| Sample { at: at(time), value: if hot.contains(&time) { 9.0 } else { 1.0 } };
        (key, secs(10), (from..=to).step_by(10).map(sample).collect::<Vec<_>>())
    };
    // The two nodes called `a` are hot for 50 s together, but neither is for 30 s.
    let all =
        [series("a~1", 0, 100, 80..101), series("a", 110, 500, 110..131), series("b~2", 210, 300, 250..301)];
    let spec = trigger(|trigger| {
        (trigger.hold, trigger.per, trigger.conditions_mut().no_data) =
            (secs(30), Per::Node, NoData::FireAfter(secs(40)))
    });
    let firings = replay(spec.get().unwrap(), all, &stays, at(0), at(500));
    let firings: Vec<_> =
        firings.into_iter().map(|firing| (firing.node, firing.at, firing.recovered_at)).collect();
    assert_eq!(firings, [(Some(name("b")), at(280), Some(at(301)))]);
}

/// Nodes are given by their number. The changes of nodes concern all from that number on.
#[derive(Clone, Debug)]
enum Step {
    Tick,
    Restart,
    Push(usize),
    Put(usize, &'static str),
    Delete(usize),
}

const NODES: usize = 24;

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        1 => Just(Step::Tick),
        2 => Just(Step::Restart),
        4 => (0..NODES).prop_map(Step::Push),
        4 => (0..NODES, prop_oneof![Just("web"), Just("db")]).prop_map(|(from, to)| Step::Put(from, to)),
        1 => (0..NODES).prop_map(Step::Delete),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn each_sample_stays_in_the_cluster_where_it_was_measured(steps in prop::collection::vec(step(), 1..25)) {
        let nodes: Vec<String> = (0..NODES).map(|number| format!("n{number:02}")).collect();
        let mut driver = begin(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
        driver.put("hot", trigger(|trigger| trigger.hold = secs(5)));
        let mut measured: Vec<(Name, f64)> = Vec::new();
        for (at, step) in (0..).zip(steps) {
            let exists = |node: &&String| driver.state.node(&name(node)).is_some();
            match step {
                Step::Tick => driver.pass(100),
                Step::Restart => driver.restart(),
                Step::Push(from) => {
                    for node in nodes[from..].iter().filter(exists).collect::<Vec<_>>() {
                        let value = measured.len() as f64;
                        prop_assert_eq!(driver.push(&[(node, at, value)]), 1);
                        measured.push((driver.state.node(&name(node)).unwrap().cluster.clone(), value));
                    }
                }
                Step::Put(from, to) => {
                    driver.configure(nodes[from..].iter().map(|host| put(host, node(to))).collect()).unwrap();
                }
                Step::Delete(from) => {
                    let changes = nodes[from..].iter().filter(exists).map(|host| delete(Kind::Node, host)).collect();
                    driver.configure(changes).unwrap();
                }
            }
            for cluster in ["web", "db"] {
                let mut shown: Vec<f64> = graph(&driver, cluster).into_iter().flat_map(|(_, values)| values).collect();
                shown.sort_by(f64::total_cmp);
                let expected = measured.iter().filter(|(of, _)| of == cluster).map(|(_, value)| *value);
                prop_assert_eq!(shown, expected.collect::<Vec<_>>());
            }
        }
        settle(&mut driver);
        let store = driver.state.series();
        let of_rows = driver.state.former_nodes_from(&Name::first()).map(|former| store.count_of_node(&former.place()));
        prop_assert_eq!(of_rows.sum::<usize>(), store.former_count());
    }
}
