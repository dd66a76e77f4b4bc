//! Series with labels, and series of whole clusters.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::scaling::scaling_test::{deploy, policy};
use crate::testing::*;
use rscaler_command::{Command, Reply};
use rscaler_model::*;
use rscaler_series::labelled::{write_set, write_target};

fn of_type(source: CounterSource, clusters: ClusterSelector) -> Spec {
    let Spec::Counter(usual) = counter(10) else { panic!("it is one") };
    Spec::Counter(Arc::new(Counter { source, clusters: vec![clusters], ..Counter::clone(&usual) }))
}

fn agents(clusters: ClusterSelector) -> Spec {
    of_type(CounterSource::RemoteWrite(RemoteWriteCounter { filter: MetricFilter::default() }), clusters)
}

/// A fleet whose counter `load1` is a query.
fn queried(nodes: &[&str]) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(nodes);
    let query = QueryCounter { query: "sum(up)".to_string(), scope: QueryScope::Cluster, default: None };
    driver.put("load1", of_type(CounterSource::Query(query), ClusterSelector::All));
    driver
}

fn alarm(change: impl FnOnce(&mut Trigger)) -> Spec {
    trigger(|trigger| {
        trigger.steps[0].target = Target::Cluster;
        change(trigger);
    })
}

fn now(driver: &mut Driver, at: i64, place: &str, value: f64) {
    driver.until(at);
    assert_eq!(driver.push(&[(place, at, value)]), 1);
}

fn standing(driver: &Driver) -> (&'static str, Data) {
    let report = driver.state.trigger_state(&name("busy")).unwrap();
    (report.phase.as_str(), report.data)
}

fn write(driver: &mut Driver, counter: &str, place: &str, value: f64) -> bool {
    let mut target = String::new();
    let mut set = String::new();
    write_target(&mut [("job", "node")], &mut target);
    write_set("up", &mut [], &mut set);
    let mut command = pushed(&[(place, 0, value)]);
    let Command::Samples(batch) = &mut command else { panic!("it is one") };
    let key = &mut batch.keys[0];
    (key.counter, key.target_labels, key.own_labels) =
        (counter.into(), Some(target.into()), Some(set.into()));
    matches!(driver.apply(command), Ok(Reply::Samples { accepted: 1, .. }))
}

#[test]
fn a_series_of_the_cluster_fires_and_recovers_across_restarts() {
    for (aggregate, per) in
        [(Aggregate::Each, Per::Trigger), (Aggregate::Each, Per::Node), (Aggregate::Sum, Per::Trigger)]
    {
        for nodes in [&["web01", "web02"][..], &[]] {
            let mut driver = queried(nodes);
            driver.put(
                "busy",
                alarm(|trigger| {
                    (trigger.conditions_mut().aggregate, trigger.per, trigger.hold) =
                        (aggregate, per, secs(20))
                }),
            );
            for at in [10, 20, 30, 40, 50, 60] {
                now(&mut driver, at, "~web", 5.0);
                driver.restart();
            }
            assert_eq!(standing(&driver), ("firing", Data::Known), "{aggregate:?} {per:?}");
            (70..=100).step_by(10).for_each(|at| now(&mut driver, at, "~web", 1.0));
            assert_eq!(standing(&driver), ("ok", Data::Known));
            assert_eq!(driver.state.runs_before(None).count(), 1);
            driver.until(200);
            assert_eq!(standing(&driver), ("ok", Data::Missing));
            driver.restart();
        }
    }
}

#[test]
fn a_series_of_the_cluster_counts_for_every_node() {
    let mut driver = queried(&["web01", "web02"]);
    driver.put("own", counter(10));
    driver.put(
        "busy",
        alarm(|trigger| {
            let second = Condition { counter: name("own"), ..trigger.when()[0].clone() };
            trigger.conditions_mut().when.push(second);
            (trigger.conditions_mut().matching, trigger.conditions_mut().no_data) =
                (Matching::All, NoData::FireAfter(secs(60)));
        }),
    );
    let round = |driver: &mut Driver, at, of_cluster: Option<f64>| {
        driver.until(at);
        let mut command = pushed(&[("web01", at, 9.0), ("web02", at, 1.0)]);
        let Command::Samples(batch) = &mut command else { panic!("it is one") };
        batch.keys.iter_mut().for_each(|key| key.counter = "own".into());
        driver.apply(command).unwrap();
        of_cluster.into_iter().for_each(|value| now(driver, at, "~web", value));
        driver.until(at + 5);
        standing(driver).0
    };
    assert!((10..=100).step_by(10).all(|at| round(&mut driver, at, Some(1.0)) == "ok"));
    assert_eq!(round(&mut driver, 110, Some(9.0)), "firing");
    assert_eq!(round(&mut driver, 120, Some(1.0)), "ok");
    assert_eq!(
        (130..=200).step_by(10).map(|at| round(&mut driver, at, None)).collect::<Vec<_>>()[7],
        "firing"
    );
    assert_eq!(round(&mut driver, 210, Some(1.0)), "ok");
}

#[test]
fn a_policy_reads_the_series_of_its_cluster_also_without_nodes() {
    let mut driver = queried(&[]);
    driver.put("add", deploy(&[]));
    driver.put("scale", policy(|policy| (policy.min, policy.dry_run) = (0, true)));
    now(&mut driver, 10, "~web", 7.0);
    let (_, inputs) = driver.state.scaling_verdict(&name("web")).unwrap();
    assert_eq!(inputs[0].value, Some(7.0));
}

#[test]
fn a_new_cluster_does_not_inherit_series_or_failures() {
    let mut driver = queried(&[]);
    now(&mut driver, 10, "~web", 7.0);
    let report = |failure: Option<&str>| Command::ClusterReading {
        counter: name("load1"),
        cluster: name("web"),
        failure: failure.map(String::from),
    };
    for failure in [Some("slow"), Some("slower"), None, None, Some("slow")] {
        driver.apply(report(failure)).unwrap();
    }
    assert_eq!(driver.events(|kind| matches!(kind, EventKind::ClusterReading(_))).len(), 3);
    driver.try_delete(Kind::Cluster, "web").unwrap();
    assert_eq!(driver.state.series().count_of_counter("load1"), 1, "the deletion can still be undone");
    driver.put("web", cluster());
    assert_eq!(driver.state.series().count_of_counter("load1"), 0);
    assert_eq!(driver.state.cluster_reading_failure(&name("load1"), &name("web")), None);
}

#[test]
fn in_an_older_log_the_series_of_a_cluster_go_with_it() {
    let mut driver = Driver::at_level(level::BELONGINGS - 1, 1);
    driver.put("web", cluster());
    driver.put("load1", of_type(CounterSource::Push, ClusterSelector::All));
    now(&mut driver, 10, "~web", 7.0);
    driver.try_delete(Kind::Cluster, "web").unwrap();
    assert_eq!(driver.push(&[("~web", 11, 1.0)]), 0);
    assert_eq!(driver.state.series().count_of_counter("load1"), 0);
}

#[test]
fn only_counters_with_labels_take_series_with_labels() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    driver.put("all", agents(ClusterSelector::All));
    driver.put("some", agents(ClusterSelector::Named(name("web"))));
    let places = ["web01", "", "web09", "~web"];
    assert_eq!(places.map(|place| write(&mut driver, "all", place, f64::NAN)), [true, true, false, false]);
    assert_eq!(
        places.map(|place| write(&mut driver, "some", place, f64::INFINITY)),
        [true, false, false, false]
    );
    assert_eq!(places.map(|place| write(&mut driver, "load1", place, 1.0)), [false; 4]);
    assert_eq!(places.map(|place| driver.push(&[(place, 0, 1.0)])), [1, 0, 0, 1]);
    driver.restart();
    let refused =
        driver.refused("busy", trigger(|trigger| trigger.conditions_mut().when[0].counter = name("all")));
    assert!(refused.fields[0].detail.contains("a counter of type query"), "{refused:?}");
}

#[test]
fn the_first_description_of_a_metric_stays_until_its_counter_is_deleted() {
    let mut driver = Driver::with_peers(1);
    driver.put("all", agents(ClusterSelector::All));
    for (counter, help) in [("all", "first"), ("all", "second"), ("none", "third")] {
        let metadata =
            MetricMetadata { metric: "up".to_string(), help: help.to_string(), ..Default::default() };
        driver.apply(Command::DescribeMetrics { counter: name(counter), metrics: vec![metadata] }).unwrap();
    }
    driver.restart();
    assert_eq!(
        driver.state.metric_metadata().map(|(_, metadata)| metadata.help.as_str()).collect::<Vec<_>>(),
        ["first"]
    );
    driver.try_delete(Kind::Counter, "all").unwrap();
    assert_eq!(driver.state.metric_metadata().count(), 0);
}

#[test]
fn a_stale_marker_ends_the_alarm_of_a_query() {
    let mut driver = queried(&["web01"]);
    driver.put("busy", alarm(|_| {}));
    now(&mut driver, 10, "~web", 5.0);
    let fired = driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. }));
    assert!(fired[0].contains("load1 of cluster `web` is 5"), "{fired:?}");
    driver.restart();
    now(&mut driver, 20, "~web", rscaler_labels::STALE);
    assert_eq!(standing(&driver).0, "ok");
    driver.restart();
    now(&mut driver, 30, "~web", 5.0);
    assert_eq!(standing(&driver).0, "firing");
}

#[test]
fn a_late_sample_of_a_former_query_fires_nothing() {
    let mut driver = queried(&["web01"]);
    driver.put("busy", alarm(|trigger| trigger.per = Per::Node));
    now(&mut driver, 10, "~web", 1.0);
    let script = SshCounter { script: Value::Inline("nproc".to_string()), parse: Parse::Number };
    driver.put("load1", of_type(CounterSource::Ssh(script), ClusterSelector::All));
    now(&mut driver, 20, "~web", 5.0);
    assert_eq!(standing(&driver).0, "ok");
}

#[test]
fn triggers_read_what_is_pushed_for_a_cluster_once_all_peers_know_that() {
    let mut driver = Driver::at_level(level::PUSHED_LABELS - 1, 1);
    driver.fleet(&["web01"]);
    driver.put("busy", alarm(|_| {}));
    assert_eq!(driver.push(&[("~web", 0, 5.0)]), 0);
    driver.use_level();
    now(&mut driver, 10, "~web", 5.0);
    assert_eq!(standing(&driver).0, "firing");
    driver.restart();
}

#[test]
fn a_node_with_only_a_hostname_is_assigned_while_it_is_scraped() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&[]);
    driver.put("bare", node_with("web", None));
    let scrape = ScrapeCounter {
        url: "http://{host}/".to_string(),
        via: Via::Peer,
        probe: false,
        filter: MetricFilter::default(),
        username: None,
        password: None,
        token: None,
        ca: None,
        insecure: false,
    };
    driver.put("site", of_type(CounterSource::Scrape(Box::new(scrape)), ClusterSelector::All));
    assert!(driver.state.assignment(&name("bare")).is_some());
    driver.try_delete(Kind::Counter, "site").unwrap();
    assert!(driver.state.assignment(&name("bare")).is_none());
}
