//! What comparisons with Prometheus need: the real program, a client for remote write and queries, the queries of the dashboard
//! "Node Exporter Full", and samples like those of node_exporter.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use prost::encoding;
use regex::Regex;
use reqwest::{RequestBuilder, Url};
use serde_json::Value;

use crate::fleet_data::Random;
use crate::plane::{Plane, STARTING, free_address};
use crate::wait::until;

/// The time between two samples of a series, which is also what Grafana assumes by default.
pub const SCRAPE_MS: i64 = 15_000;
/// The label `job` of all series.
pub const JOB: &str = "node";
/// The NaN that marks the end of a series.
pub const STALE: f64 = f64::from_bits(0x7ff0_0000_0000_0002);
const SAMPLES_A_REQUEST: usize = 10_000;

/// A client of Prometheus's HTTP API.
pub struct Api {
    base: String,
    token: String,
    http: reqwest::Client,
}

impl Api {
    fn new(base: String, token: &str) -> Api {
        let http = crate::plane::http_client().no_proxy().timeout(Duration::from_secs(120)).build().unwrap();
        Api { base, token: token.to_string(), http }
    }

    /// The API of the peer at this index.
    pub fn of_peer(plane: &Plane, place: usize) -> Api {
        Api::new(format!("http://{}/prometheus", plane.peers[place].api), &plane.token)
    }

    /// Sends requests of remote write one after the other. No sample may be left out.
    pub async fn write(&self, bodies: &[Vec<u8>]) {
        for body in bodies {
            let request = self.http.post(format!("{}/api/v1/write", self.base)).body(body.clone());
            let request =
                request.header("content-type", "application/x-protobuf").header("content-encoding", "snappy");
            let answer = self.send(request).await.unwrap();
            // Only rscaler answers with a body.
            if !answer.is_empty() {
                assert_eq!(serde_json::from_str::<Value>(&answer).unwrap()["dropped"], 0, "{answer}");
            }
        }
    }

    /// Sends the parameters in the URL. An error has the status and the body.
    pub async fn get(&self, path: &str, parameters: &[(&str, String)]) -> Result<String, String> {
        self.send(self.http.get(format!("{}{path}", self.base)).query(parameters)).await
    }

    /// Sends the parameters as a form, as Grafana does with queries.
    pub async fn post(&self, path: &str, parameters: &[(&str, String)]) -> Result<String, String> {
        let encoded = Url::parse_with_params(&self.base, parameters).unwrap();
        let request = self.http.post(format!("{}{path}", self.base));
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        self.send(request.body(encoded.query().unwrap_or_default().to_string())).await
    }

    /// Evaluates an expression at one time. All times of queries are in seconds.
    pub async fn instant(&self, query: &str, at: i64) -> Result<String, String> {
        self.post("/api/v1/query", &[("query", query.to_string()), ("time", at.to_string())]).await
    }

    /// Waits until an expression has a result.
    pub async fn until_found(&self, query: &str) {
        until(query, Duration::from_secs(60), || async {
            let answer =
                self.instant(query, std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() as i64).await?;
            if answer.contains("\"metric\"") { Ok(()) } else { Err(answer) }
        })
        .await;
    }

    /// Evaluates an expression at each step.
    pub async fn range(&self, query: &str, start: i64, end: i64, step: i64) -> Result<String, String> {
        let [start, end, step] = [start, end, step].map(|seconds| seconds.to_string());
        let form = [("query", query.to_string()), ("start", start), ("end", end), ("step", step)];
        self.post("/api/v1/query_range", &form).await
    }

    async fn send(&self, request: RequestBuilder) -> Result<String, String> {
        // Compression would count as the cost of a query.
        let request = request.bearer_auth(&self.token).header("accept-encoding", "identity");
        let answer = request.send().await.map_err(|error| format!("{error:?}"))?;
        let status = answer.status();
        let body = answer.text().await.map_err(|error| format!("{error:?}"))?;
        if status.is_success() { Ok(body) } else { Err(format!("{status}: {body}")) }
    }
}

/// A process that has Prometheus's API, with an empty directory. It is killed when this is dropped.
pub struct Server {
    command: tokio::process::Command,
    ready: String,
    process: tokio::process::Child,
    pub dir: tempfile::TempDir,
    pub addr: String,
    pub api: Api,
}

impl Server {
    /// Starts Prometheus, which scrapes nothing and takes remote write. `None` if it is not installed.
    pub async fn prometheus() -> Option<Server> {
        let arguments = "--storage.tsdb.path={dir} --web.listen-address={addr} --config.file=/dev/null \
                         --web.enable-remote-write-receiver";
        Server::start("prometheus", arguments, "/-/ready").await
    }

    /// Starts the VictoriaMetrics that `scripts/test tools` has unpacked. It shows also the newest samples.
    pub async fn victoria_metrics() -> Option<Server> {
        let arguments =
            "-storageDataPath={dir} -httpListenAddr={addr} -search.disableCache -search.latencyOffset=1s";
        Server::start("victoria-metrics", arguments, "/health").await
    }

    /// Starts a program with `{dir}` and `{addr}` filled in, and waits until the path `ready` answers. `None` if it is not installed.
    pub async fn start(program: &str, arguments: &str, ready: &str) -> Option<Server> {
        let dir = tempfile::tempdir().unwrap();
        let addr = free_address();
        let fill = |word: &str| word.replace("{dir}", dir.path().to_str().unwrap()).replace("{addr}", &addr);
        let mut command = tokio::process::Command::new(crate::tools::program(program));
        command.args(arguments.split(' ').map(fill)).stderr(Stdio::null()).kill_on_drop(true);
        let process = command.spawn().ok()?;
        let api = Api::new(format!("http://{addr}"), "");
        until(&format!("{program} to be ready"), STARTING, || api.get(ready, &[])).await;
        Some(Server { command, ready: ready.to_string(), process, dir, addr, api })
    }

    /// Ends it in order, so that it keeps what it has taken.
    pub async fn stop(&mut self) {
        crate::sshd::send_signal(self.pid(), "TERM");
        tokio::time::timeout(STARTING, self.process.wait()).await.unwrap().unwrap();
    }

    /// Starts it again, with its data and its address.
    pub async fn restart(&mut self) {
        self.process = self.command.spawn().unwrap();
        until("the store to be ready again", STARTING, || self.api.get(&self.ready, &[])).await;
    }

    pub fn pid(&self) -> u32 {
        self.process.id().unwrap()
    }
}

/// The dashboard "Node Exporter Full".
pub struct Dashboard(Value);

/// A query of a panel.
pub struct Target {
    pub query: String,
    /// Whether the panel asks only for the end of the time range.
    pub is_instant: bool,
    /// Grafana sends a hidden query only after somebody has turned it on.
    pub is_hidden: bool,
}

impl Dashboard {
    /// Reads it from the public data.
    pub fn read() -> Result<Dashboard, &'static str> {
        let data = std::env::var_os("RSCALER_TEST_PROMETHEUS_DATA");
        let data = PathBuf::from(data.ok_or("RSCALER_TEST_PROMETHEUS_DATA is not set")?);
        let text = std::fs::read_to_string(data.join("dashboards/node-exporter-full.json")).unwrap();
        Ok(Dashboard(serde_json::from_str(&text).unwrap()))
    }

    /// The queries of all panels, also of those in collapsed rows, for a host and a step in seconds.
    pub fn targets(&self, host: usize, step: i64) -> Vec<Target> {
        let list = |value: &Value, key: &str| value[key].as_array().cloned().unwrap_or_default();
        let mut panels = list(&self.0, "panels");
        panels.extend(panels.clone().iter().flat_map(|row| list(row, "panels")));
        let scrape = SCRAPE_MS / 1000;
        let rate_interval = format!("{}s", (step + scrape).max(4 * scrape));
        let target = |target: Value| Target {
            query: fill(target["expr"].as_str().unwrap(), host).replace("$__rate_interval", &rate_interval),
            is_instant: target["instant"] == true,
            is_hidden: target["hide"] == true,
        };
        panels.iter().flat_map(|panel| list(panel, "targets")).map(target).collect()
    }

    /// For each variable that lists the values of a label: the selector and the label.
    pub fn variables(&self, host: usize) -> Vec<(String, String)> {
        let variable = |variable: &Value| {
            let arguments = variable["query"]["query"].as_str()?.strip_prefix("label_values(")?;
            let (selector, label) = arguments.strip_suffix(')')?.rsplit_once(',')?;
            Some((fill(selector, host), label.trim().to_string()))
        };
        self.0["templating"]["list"].as_array().unwrap().iter().filter_map(variable).collect()
    }

    /// The metrics that panels and variables ask for.
    pub fn metrics(&self) -> BTreeSet<String> {
        let panels = self.targets(0, 1).into_iter().map(|target| target.query);
        let queries: Vec<_> =
            panels.chain(self.variables(0).into_iter().map(|variable| variable.0)).collect();
        metrics_in(&queries)
    }
}

/// The names of node_exporter's metrics in these queries.
pub fn metrics_in(queries: &[String]) -> BTreeSet<String> {
    let name = Regex::new(r"\b(node|process)_\w+").unwrap();
    queries.iter().flat_map(|query| name.find_iter(query)).map(|found| found.as_str().to_string()).collect()
}

fn fill(query: &str, host: usize) -> String {
    let name = format!("h{host:04}");
    query.replace("$job", JOB).replace("$nodename", &name).replace("$node", &format!("{name}:9100"))
}

/// For the metrics that begin with a prefix, the labels of their series: the first match counts. `|` separates alternatives,
/// and there is a series for each combination of the words. `cpu=*` stands for each core.
const LABELS: [(&str, &str); 22] = [
    ("node_cpu_seconds", "cpu=* mode=idle|iowait|irq|nice|softirq|steal|system|user"),
    ("node_cpu_guest", "cpu=* mode=nice|user"),
    ("node_cpu_", "cpu=*"),
    ("node_schedstat_", "cpu=*"),
    ("node_softnet_", "cpu=*"),
    ("node_interrupts_", "cpu=* type=LOC|NMI|RES|TLB"),
    ("node_filesystem_", "device=/dev/sda1 fstype=ext4 mountpoint=/|/boot|/var/lib"),
    ("node_disk_", "device=dm-0|nvme0n1|sda"),
    ("node_network_up", "device=eth0 operstate=up"),
    ("node_network_", "device=eth0|lo"),
    ("node_arp_", "device=eth0"),
    ("node_hwmon_chip_names", "chip=platform_coretemp_0 chip_name=coretemp"),
    ("node_hwmon_", "chip=platform_coretemp_0 sensor=temp1|temp2"),
    ("node_cooling_", "name=0|1 type=Processor"),
    ("node_power_supply_", "power_supply=AC"),
    ("node_processes_state", "state=D|I|R|S"),
    ("node_systemd_units", "state=activating|active|deactivating|failed|inactive"),
    ("node_systemd_socket_", "name=dbus.socket|ssh.socket"),
    ("node_udp_queues", "ip=v4|v6 queue=rx|tx"),
    (
        "node_tcp_connection_states",
        "state=close|close_wait|closing|established|fin_wait1|fin_wait2|last_ack|listen|rx_queued_bytes|syn_recv|syn_sent|\
         time_wait|tx_queued_bytes",
    ),
    ("node_scrape_collector_", "collector=cpu|diskstats|filesystem|loadavg|meminfo|netdev|stat|vmstat"),
    ("node_uname_info", "machine=x86_64 nodename=$nodename release=6.1.0-18-amd64 sysname=Linux"),
];

/// How the values of a series change.
#[derive(Clone, Copy)]
enum Shape {
    Constant,
    Clock,
    /// A random walk in multiples of `1 / per_unit`.
    Gauge {
        per_unit: f64,
    },
    /// Grows by about `growth` a sample, in multiples of `1 / per_unit`.
    Counter {
        growth: f64,
        per_unit: f64,
    },
}

impl Shape {
    /// The shape of a series and its first value. `chance` is in 0..1.
    fn of(metric: &str, is_idle: bool, chance: f64) -> (Shape, f64) {
        let has = |parts: &str| parts.split(' ').any(|part| metric.contains(part));
        let counter = |growth: f64, per_unit| (Shape::Counter { growth, per_unit }, 1000.0 + growth * 1e5);
        let is_counter = has("_total _vmstat_ _netstat_") && !has("CurrEstab MaxConn");
        match metric {
            "node_time_seconds" => (Shape::Clock, 0.0),
            "node_boot_time_seconds" => (Shape::Constant, 1.7e9),
            _ if is_counter && is_idle => counter(9.0 + 3.0 * chance, 100.0),
            _ if is_counter && has("seconds") => counter(0.02 + chance * chance, 100.0),
            _ if is_counter && has("err Err drop Drop fifo colls carrier oom Failed") => counter(0.02, 1.0),
            _ if is_counter && has("bytes Octets") => counter(1e5 + 1e7 * chance, 1.0),
            _ if is_counter => counter(10.0 + 5000.0 * chance * chance, 1.0),
            _ if has("_info _names _up _online _success _status") => (Shape::Constant, 1.0),
            _ if has("_error readonly Corrupted alarm") && !has("seconds") => (Shape::Constant, 0.0),
            _ if has("Total _size max Max _min_ imit _speed _mtu _crit") => {
                (Shape::Constant, if has("bytes") { 2f64.powi(34) } else { 4096.0 })
            }
            _ if has("bytes") => (Shape::Gauge { per_unit: 1.0 / 4096.0 }, 1e8 + 2e9 * chance),
            _ if has("load seconds celsius ratio") => (Shape::Gauge { per_unit: 100.0 }, 0.5 + 3.0 * chance),
            _ => (Shape::Gauge { per_unit: 1.0 }, 5.0 + 300.0 * chance),
        }
    }
}

/// A series of node_exporter. Its values depend only on its host and its place among the host's series.
pub struct Series {
    /// The labels as fields of remote write's `TimeSeries`.
    labels: Vec<u8>,
    /// Never a whole second, so that no query asks at the very time of a sample: Prometheus 2 and 3 differ there.
    offset_ms: i64,
    shape: Shape,
    value: f64,
    random: Random,
}

impl Series {
    /// The series of these metrics on a host.
    pub fn of_host(host: usize, cores: usize, metrics: &BTreeSet<String>) -> Vec<Series> {
        let cores: Vec<_> = (0..cores).map(|core| core.to_string()).collect();
        let mut all = Vec::new();
        let mut random = Random(host as u64);
        for metric in metrics {
            let own = LABELS.iter().find(|(prefix, _)| metric.starts_with(prefix)).map_or("", |row| row.1);
            let words = fill(&format!("__name__={metric} instance=$node job=$job {own}"), host);
            let words = words.replace('*', &cores.join("|"));
            for labels in combinations(&words) {
                let (shape, value) = Shape::of(metric, labels.contains(&("mode", "idle")), random.even());
                let offset_ms = host as i64 * 7 % 15 * 1000 + 1 + (host as i64 * 379 + 250) % 999;
                let labels = encode_labels(labels);
                let random = Random(random.next());
                all.push(Series { labels, offset_ms, shape, value, random });
            }
        }
        all
    }

    /// A series whose samples the caller makes up.
    pub fn with_labels(labels: Vec<(&str, &str)>) -> Series {
        let labels = encode_labels(labels);
        Series { labels, offset_ms: 0, shape: Shape::Constant, value: 0.0, random: Random(0) }
    }

    /// The sample of the scrape whose interval begins at `from_ms`.
    pub fn scrape(&mut self, from_ms: i64) -> (i64, f64) {
        let at = from_ms + self.offset_ms;
        let chance = self.random.even();
        let per_unit = match self.shape {
            Shape::Constant => return (at, self.value),
            Shape::Clock => return (at, at as f64 / 1000.0),
            Shape::Gauge { per_unit } => {
                self.value *= 0.99 + 0.02 * chance;
                per_unit
            }
            Shape::Counter { growth, per_unit } => {
                self.value += growth * (0.75 + 0.5 * chance);
                per_unit
            }
        };
        (at, (self.value * per_unit).floor() / per_unit)
    }

    /// Appends the series to a request, with the samples of the scrapes whose intervals begin at these times.
    pub fn write(&mut self, scrapes: impl Iterator<Item = i64>, request: &mut Vec<u8>) {
        let samples: Vec<_> = scrapes.map(|from_ms| self.scrape(from_ms)).collect();
        self.encode(&samples, request);
    }

    fn encode(&self, samples: &[(i64, f64)], request: &mut Vec<u8>) {
        let length =
            |(at, value): &_| encoding::double::encoded_len(1, value) + encoding::int64::encoded_len(2, at);
        let begin = |field, length: usize, request: &mut Vec<u8>| {
            encoding::encode_key(field, encoding::WireType::LengthDelimited, request);
            encoding::encode_varint(length as u64, request);
        };
        begin(1, self.labels.len() + samples.iter().map(|sample| 2 + length(sample)).sum::<usize>(), request);
        request.extend_from_slice(&self.labels);
        for sample in samples {
            begin(2, length(sample), request);
            encoding::double::encode(1, &sample.1, request);
            encoding::int64::encode(2, &sample.0, request);
        }
    }

    /// Lets a counter begin at zero again.
    pub fn reset(&mut self) {
        if matches!(self.shape, Shape::Counter { .. }) {
            self.value = 0.0;
        }
    }
}

fn combinations(words: &str) -> Vec<Vec<(&str, &str)>> {
    words.split_whitespace().fold(vec![Vec::new()], |sets, word| {
        let (name, values) = word.split_once('=').unwrap();
        let with = |value| sets.iter().map(move |set| [set.as_slice(), &[(name, value)]].concat());
        values.split('|').flat_map(with).collect()
    })
}

fn encode_labels(mut labels: Vec<(&str, &str)>) -> Vec<u8> {
    labels.sort_unstable();
    let mut fields = Vec::new();
    for (name, value) in labels {
        let mut label = Vec::new();
        encoding::string::encode(1, &name.to_string(), &mut label);
        encoding::string::encode(2, &value.to_string(), &mut label);
        encoding::bytes::encode(1, &label, &mut fields);
    }
    fields
}

/// The bodies of remote write 1.0 for the samples that `samples` gives for each series.
pub fn remote_write(
    all: &mut [Series],
    mut samples: impl FnMut(&mut Series) -> Vec<(i64, f64)>,
) -> Vec<Vec<u8>> {
    let mut bodies = Vec::new();
    let mut request = Vec::new();
    let mut count = 0;
    let mut rest = all.iter_mut().peekable();
    while let Some(series) = rest.next() {
        let samples = samples(series);
        series.encode(&samples, &mut request);
        count += samples.len();
        if count >= SAMPLES_A_REQUEST || rest.peek().is_none() {
            bodies.push(snap::raw::Encoder::new().compress_vec(&request).unwrap());
            request.clear();
            count = 0;
        }
    }
    bodies
}
