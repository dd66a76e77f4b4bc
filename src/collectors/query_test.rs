//! Which inputs of a query counter keep an alert on that counter from ending.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_command::{Command, RowSeries, SampleBatch, SampleRow, SampleSource, UNMEASURED};
use rscaler_handle::wall_clock;
use rscaler_inventory::testing::{DEADLINE, World, name};
use rscaler_labels::{Labels, STALE};
use rscaler_model::{
    Actor, ClusterSelector, Counter, CounterSource, Node, Parse, QueryCounter, QueryScope, SeriesKey, Spec,
    Timestamp,
};
use rscaler_promql::Query;
use rscaler_querier::Querier;
use rscaler_querier::measured::Vanished;

/// A host with the script counter `queue`, and the counter `copy` whose query is `queue`. No collector runs.
struct Fixture {
    world: World,
    now: Timestamp,
}

impl Fixture {
    async fn start() -> Fixture {
        let world = World::start().await;
        let profile = rscaler_model::SshProfile {
            user: "ops".to_string(),
            port: 22,
            key: None,
            passphrase: None,
            password: Some(rscaler_model::Credential::Secret(name("password"))),
            host_key: rscaler_model::HostKeyPolicy::AcceptNew,
            jump: None,
            sudo_password: None,
            options: Default::default(),
        };
        world.put_secret("password", "unused").await;
        world.put("ops", Spec::SshProfile(Box::new(profile))).await;
        let node = Node {
            cluster: name("web"),
            hostname: "127.0.0.1".to_string(),
            port: None,
            ssh_profile: Some(name("ops")),
            jvms: Vec::new(),
            peer_labels: Default::default(),
        };
        world.put("web01", Spec::Node(node)).await;
        world.add_counter("queue", "true", Parse::Json).await;
        let query = QueryCounter { query: "queue".to_string(), scope: QueryScope::Cluster, default: None };
        let copy = Counter {
            source: CounterSource::Query(query),
            interval: Duration::from_secs(10),
            timeout: Duration::from_secs(5),
            unit: String::new(),
            clusters: vec![ClusterSelector::All],
        };
        world.put("copy", Spec::Counter(Arc::new(copy))).await;
        Fixture { world, now: wall_clock() }
    }

    fn ago(&self, seconds: i64) -> i64 {
        self.now.0 - seconds * 1000
    }

    /// Stores samples, each with its age in seconds.
    async fn store(&self, counter: &str, instance: &str, samples: &[(i64, f64)]) {
        let instance = Some(instance.into());
        let keys = vec![SeriesKey {
            counter: counter.into(),
            node: "web01".into(),
            target_labels: None,
            own_labels: instance,
        }];
        let row = |&(age, value)| SampleRow { series: RowSeries::New(0), at: self.ago(age), value };
        let batch = SampleBatch { source: SampleSource::Push, keys, rows: samples.iter().map(row).collect() };
        self.world.handle.submit(Actor::System, Command::Samples(batch)).await.unwrap();
    }

    /// Whether the alert of an instance, which was last seen `seen` seconds ago, must keep firing.
    fn is_held(&self, expression: &str, instance: &str, seen: i64) -> bool {
        let querier =
            Querier::new(self.world.handle.clone(), Instant::now() + DEADLINE, Arc::default(), |_, _| true);
        let labels = Labels::new([("instance", instance), ("node", "web01")]);
        let vanished = [Vanished { labels, seen_ms: self.ago(seen) }];
        let inputs = Query::parse(expression).unwrap().inputs();
        querier.find_unmeasured(&inputs, (self.now.0, 0), &vanished).unwrap()[0].is_some()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_without_a_value_holds_only_its_own_alert() {
    let fixture = Fixture::start().await;
    fixture.store("queue", "mail", &[(20, 500.0), (5, 1.0)]).await;
    fixture.store("copy", "mail", &[(18, 500.0), (3, 1.0)]).await;
    fixture.store("queue", "print", &[(20, 500.0), (5, UNMEASURED)]).await;
    fixture.store("copy", "print", &[(18, 500.0), (3, STALE)]).await;
    let held = ["mail", "print"].map(|instance| fixture.is_held("copy > 100", instance, 4));
    assert_eq!(held, [false, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_input_holds_an_alert_that_has_seen_it_late() {
    let fixture = Fixture::start().await;
    // The query has seen the last sample for five minutes, and the alert has seen the query's result a little longer.
    fixture.store("queue", "mail", &[(312, 500.0)]).await;
    fixture.store("copy", "mail", &[(13, 500.0), (3, STALE)]).await;
    assert!(fixture.is_held("copy > 100", "mail", 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_input_without_a_value_holds_an_alert_after_its_range_has_passed() {
    let fixture = Fixture::start().await;
    fixture.store("queue", "mail", &[(610, 500.0), (600, UNMEASURED)]).await;
    fixture.store("copy", "mail", &[(602, 500.0), (592, STALE)]).await;
    assert!(fixture.is_held("max_over_time(copy[10m]) > 100", "mail", 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sum_over_time_waits_for_its_range_to_fill_after_a_long_gap() {
    let fixture = Fixture::start().await;
    let before_gap = [(910, 500.0), (900, UNMEASURED)];
    for (instance, resumed) in [("mail", 20), ("print", 58)] {
        let after_gap = [(resumed, 1.0), (10, 1.0), (1, 1.0)];
        fixture.store("queue", instance, &[&before_gap[..], &after_gap].concat()).await;
    }
    let held =
        ["mail", "print"].map(|instance| fixture.is_held("sum_over_time(queue[1m]) > 100", instance, 860));
    assert_eq!(held, [true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_counter_whose_next_result_is_late_holds_its_alert() {
    let fixture = Fixture::start().await;
    fixture.store("queue", "mail", &[(21, 500.0), (11, 500.0), (1, 500.0)]).await;
    fixture.store("copy", "mail", &[(28, 500.0), (18, 500.0)]).await;
    assert!(fixture.is_held("copy > 100", "mail", 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alert_waits_for_the_first_results_of_an_edited_rule() {
    let fixture = Fixture::start().await;
    fixture.store("queue", "mail", &[(400, 500.0), (200, 500.0), (100, 500.0), (5, 500.0)]).await;
    fixture.store("copy", "mail", &[(320, 500.0), (310, STALE)]).await;
    assert!(!fixture.is_held("copy > 100", "mail", 315));

    let before = fixture.world.handle.read(|state| state.counter(&name("copy")).unwrap().clone());
    let edited = Counter { timeout: Duration::from_secs(6), ..before };
    fixture.world.put("copy", Spec::Counter(Arc::new(edited))).await;
    assert!(fixture.is_held("copy > 100", "mail", 315));
}
