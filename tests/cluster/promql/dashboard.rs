//! The same samples go to a peer and to the real Prometheus, and both must give the same answers to what Grafana asks.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{
    Api, Dashboard, SCRAPE_MS, STALE, Series, Server, metrics_in, remote_write,
};

/// Grafana's step for an hour, in seconds: it is never shorter than the time between scrapes.
const STEP: i64 = SCRAPE_MS / 1000;
/// An hour. The next constants count scrapes, too, and tell what happens to all series of the first host.
const SCRAPES: i64 = 240;
/// Not right after a gap, where Prometheus 2 and 3 extrapolate a counter near zero differently.
const RESET: i64 = 40;
const NAN: i64 = 70;
/// Longer than the five minutes for which a sample counts.
const GAP: std::ops::Range<i64> = 100..128;
/// It begins with a stale marker.
const DOWN: std::ops::Range<i64> = 170..178;

/// A peer and Prometheus that have the same samples of two hosts.
struct ComparedServers {
    _plane: Plane,
    ours: Api,
    theirs: Server,
    /// In seconds.
    start: i64,
    differences: Vec<String>,
}

/// How many answers were not empty, and the points in all of them.
#[derive(Default, Debug)]
struct Compared {
    ranges: usize,
    instants: usize,
    points: usize,
    nans: usize,
}

impl ComparedServers {
    async fn with(metrics: &BTreeSet<String>) -> Option<ComparedServers> {
        let (theirs, plane) = tokio::join!(Server::prometheus(), Plane::start(1));
        let Some(theirs) = theirs else {
            eprintln!("skipped: prometheus is not installed");
            return None;
        };
        let counter = json!([{"kind": "counter", "name": "agents", "type": "remote-write"}]);
        plane.post("apply", counter).await.unwrap();
        let ours = Api::of_peer(&plane, 0);
        let start = (jiff::Timestamp::now().as_second() / STEP - SCRAPES - 1) * STEP;
        // In two halves, because Prometheus refuses samples that are an hour older than its newest.
        let mut hosts = [0, 1].map(|host| Series::of_host(host, 2, metrics));
        for half in [0..SCRAPES / 2, SCRAPES / 2..SCRAPES] {
            for (host, all) in hosts.iter_mut().enumerate() {
                let bodies = remote_write(all, |series| {
                    half.clone().filter_map(|scrape| sample(series, host == 0, start, scrape)).collect()
                });
                tokio::join!(ours.write(&bodies), theirs.api.write(&bodies));
            }
        }
        Some(ComparedServers { _plane: plane, ours, theirs, start, differences: Vec::new() })
    }

    /// Asks each query over the whole hour, at its end, and just after one of the incidents in turn.
    async fn compare_queries(&mut self, queries: &[String]) -> Compared {
        let start = self.start;
        let end = self.start + SCRAPES * STEP;
        let incidents =
            [RESET, NAN, GAP.start + 2, GAP.end, DOWN.start].map(|scrape| start + (scrape + 1) * STEP);
        let mut compared = Compared::default();
        for (query, incident) in queries.iter().zip(incidents.into_iter().cycle()) {
            let range = self.compare(query, async |api| api.range(query, start, end, STEP).await).await;
            let last = self.compare(query, async |api| api.instant(query, end).await).await;
            let odd = self.compare(query, async |api| api.instant(query, incident).await).await;
            compared.ranges += usize::from(!range.is_empty());
            compared.instants += usize::from(!last.is_empty());
            for (_, value) in [range, last, odd].iter().flat_map(BTreeMap::values).flatten() {
                compared.points += 1;
                compared.nans += usize::from(value.is_nan());
            }
        }
        compared
    }

    /// Notes a difference between the two answers, and returns that of Prometheus.
    async fn compare(&mut self, query: &str, ask: impl AsyncFn(&Api) -> Result<String, String>) -> Points {
        let (ours, theirs) = tokio::join!(ask(&self.ours), ask(&self.theirs.api));
        let (our_type, ours) = points(query, ours);
        let (their_type, theirs) = points(query, theirs);
        assert_eq!(our_type, their_type, "{query}");
        self.differences.extend(
            difference(&ours, &theirs).map(|difference| format!("{query} as {our_type}: {difference}")),
        );
        theirs
    }

    /// Asks for the values of a variable in both ways that Grafana knows, and returns them.
    async fn compare_variable(&self, selector: &str, label: &str) -> Vec<String> {
        let start = self.start.to_string();
        let end = (self.start + SCRAPES * STEP).to_string();
        let parameters = [("match[]", selector.to_string()), ("start", start), ("end", end)];
        let lists = async |api: &Api| {
            let answers = [
                api.get(&format!("/api/v1/label/{label}/values"), &parameters).await,
                api.post("/api/v1/series", &parameters).await,
                api.post("/api/v1/labels", &parameters).await,
            ];
            answers.map(|answer| sorted(&data(selector, answer)))
        };
        let (ours, theirs) = tokio::join!(lists(&self.ours), lists(&self.theirs.api));
        assert_eq!(ours, theirs, "{label} of {selector}");
        let [values, ..] = theirs;
        values.iter().map(|value| value.as_str().unwrap().to_string()).collect()
    }

    fn assert_alike(&self) {
        assert!(self.differences.is_empty(), "{}", self.differences.join("\n"));
    }
}

fn sample(series: &mut Series, has_incidents: bool, start: i64, scrape: i64) -> Option<(i64, f64)> {
    if has_incidents && scrape == RESET {
        series.reset();
    }
    let (at, value) = series.scrape(start * 1000 + scrape * SCRAPE_MS);
    match scrape {
        _ if !has_incidents => Some((at, value)),
        NAN => Some((at, f64::NAN)),
        _ if scrape == DOWN.start => Some((at, STALE)),
        _ => (!GAP.contains(&scrape) && !DOWN.contains(&scrape)).then_some((at, value)),
    }
}

/// Times and values by the labels of their series.
type Points = BTreeMap<String, Vec<(f64, f64)>>;

fn data(query: &str, answer: Result<String, String>) -> Value {
    let answer = answer.unwrap_or_else(|why| panic!("{query}: {why}"));
    let mut answer: Value = serde_json::from_str(&answer).unwrap();
    assert_eq!(answer["status"], "success", "{query}");
    answer["data"].take()
}

/// A text that is the same for equal values, whatever the order of their keys.
fn canonical(value: &Value) -> String {
    let mut value = value.clone();
    value.sort_all_objects();
    value.to_string()
}

fn sorted(list: &Value) -> Vec<Value> {
    let mut list = list.as_array().unwrap().clone();
    list.sort_by_cached_key(canonical);
    list
}

/// The type of a result, which is a matrix or a vector, and its points.
fn points(query: &str, answer: Result<String, String>) -> (Value, Points) {
    let mut data = data(query, answer);
    let point = |point: &Value| (point[0].as_f64().unwrap(), point[1].as_str().unwrap().parse().unwrap());
    let mut all = Points::new();
    for series in data["result"].as_array().unwrap() {
        let points = match series["values"].as_array() {
            Some(values) => values.iter().map(point).collect(),
            None => vec![point(&series["value"])],
        };
        assert!(all.insert(canonical(&series["metric"]), points).is_none(), "{query}: a series twice");
    }
    (data["resultType"].take(), all)
}

/// The first difference. Sums may differ in their last digits, because Prometheus 3 compensates for rounding.
fn difference(ours: &Points, theirs: &Points) -> Option<String> {
    if !ours.keys().eq(theirs.keys()) {
        return Some(format!("the series {:?}, Prometheus {:?}", ours.keys(), theirs.keys()));
    }
    let is_close = |a: f64, b: f64| {
        a == b || a.is_nan() && b.is_nan() || (a - b).abs() <= 1e-12 * a.abs().min(b.abs()).max(1.0)
    };
    ours.iter().zip(theirs.values()).find_map(|((labels, ours), theirs)| {
        let mut pairs = (0..ours.len().max(theirs.len())).map(|at| (ours.get(at), theirs.get(at)));
        let (a, b) =
            pairs.find(|(a, b)| !a.zip(*b).is_some_and(|(a, b)| a.0 == b.0 && is_close(a.1, b.1)))?;
        Some(format!("{labels} has {a:?}, in Prometheus {b:?}"))
    })
}

#[tokio::test]
#[ignore = "slow, needs prometheus"]
async fn node_exporter_full_shows_what_it_shows_with_prometheus() {
    let dashboard = match Dashboard::read() {
        Ok(dashboard) => dashboard,
        Err(why) => return eprintln!("skipped: {why}"),
    };
    let Some(mut both) = ComparedServers::with(&dashboard.metrics()).await else { return };
    let mut variables = Vec::new();
    for (selector, label) in dashboard.variables(0) {
        variables.push(both.compare_variable(&selector, &label).await.join(" "));
    }
    assert_eq!(variables, ["node", "h0000 h0001", "h0000:9100"]);

    let queries: BTreeSet<_> = dashboard.targets(0, STEP).into_iter().map(|target| target.query).collect();
    let queries = Vec::from_iter(queries);
    let compared = both.compare_queries(&queries).await;
    both.assert_alike();
    println!("{} metrics, {compared:?}", dashboard.metrics().len());
    assert_eq!([queries.len(), compared.ranges, compared.instants], [276; 3]);
    assert!(compared.points > 80_000 && compared.nans > 500, "{compared:?}");
}

#[tokio::test]
#[ignore = "slow, needs prometheus"]
async fn queries_about_hosts_answer_as_in_prometheus() {
    let queries = [
        r#"node_load1{instance="h0000:9100"}"#,
        "sum by (mode) (rate(node_cpu_seconds_total[5m]))",
        r#"max by (instance, cpu) (irate(node_cpu_seconds_total{mode=~"user|system"}[1m]))"#,
        r#"increase(node_network_receive_bytes_total{device!="lo"}[2m])"#,
        "node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.9",
        "avg_over_time(node_load1[3m]) * on (instance) group_left (nodename) node_uname_info",
        "node_load1 - node_load1 offset 10m",
        "count(node_load1) + scalar(sum(resets(node_forks_total[10m])))",
    ]
    .map(String::from);
    let Some(mut both) = ComparedServers::with(&metrics_in(&queries)).await else { return };
    assert_eq!(both.compare_variable("node_uname_info", "nodename").await, ["h0000", "h0001"]);
    assert_eq!(both.compare_variable(r#"{mode="idle",instance=~"h0001.*"}"#, "cpu").await, ["0", "1"]);

    let compared = both.compare_queries(&queries).await;
    both.assert_alike();
    assert_eq!([compared.ranges, compared.instants], [queries.len(); 2]);
    assert!(compared.points > 5000 && compared.nans > 0, "{compared:?}");
}
