//! Measures the cost of rscaler: control planes of three real peers, with fsync, under the load of `scripts/bench`.
//!
//! Each row of the table is a module here. CPU figures are the user and system time of all three peers. They are valid even on
//! a busy machine; durations are only valid together with the load average, which is shown with them. Nothing is asserted
//! except that answers are correct.
#![allow(clippy::unwrap_used)]

mod command;
mod failover;
mod http;
mod idle;
mod incidents;
mod jvm;
mod light_hosts;
mod planning;
mod process;
mod promql;
mod rivals;
mod series;
mod stream;
mod table;
mod traffic;
mod whole;
mod writes;

use rscaler_test_support::plane::binary;
use table::Table;

pub(crate) const HOUR_MS: i64 = 3_600_000;

/// All measurements, in the order of the table.
const ROWS: [(&str, &str); 15] = [
    ("A", "small replicated writes"),
    ("failover", "kill -9 of the leader to the next acknowledged write"),
    ("month", "availability, filling disks and facts of 2,000 hosts with a month of history"),
    ("linux", "the counter `linux` on many hosts, 10 minutes"),
    (
        "small",
        "traffic, writes and CPU of a day with 20 real sshd hosts and the offered triggers: 10 minutes",
    ),
    ("retention", "memory, disk and restart of a peer with 15 days of `linux`: 10 minutes for each size"),
    ("rules", "500 rules over 1,000 hosts, and 10,000 alerts at once: 10 minutes"),
    ("incidents", "10,000 incidents at once, with a pager and a chat that fail at first"),
    ("promql", "a dashboard for one host, and a sum of rates over 1,000"),
    ("host", "what a reading of `linux` costs the host, beside a node exporter"),
    ("jvm", "the counter `jvm` on 100 JVMs"),
    ("plan", "one round of the planner for a cluster of 5,000 machines"),
    ("J", "three idle peers"),
    ("K", "one command on one host, and with OpenSSH"),
    ("W", "the whole product: many hosts with ten counters over SSH, 10 minutes for each size"),
];

/// The options of a run.
pub(crate) struct CommandLine {
    rows: Vec<String>,
    /// How often each load is repeated.
    pub(crate) runs: usize,
    /// Whether other programs are measured, too.
    pub(crate) compare: bool,
    /// The numbers of clients for row A.
    pub(crate) clients: Vec<usize>,
    /// For row `promql`: the hours of the sum of rates. The dashboard shows four times as many.
    pub(crate) hours: u64,
    /// The number of hosts for the rows `promql` and `rules`.
    pub(crate) exporters: usize,
    /// The sizes of the fleet for row W. Rows `linux` and `month` take the first, and row `incidents` the last.
    pub(crate) hosts: Vec<usize>,
    has_given_hosts: bool,
    /// How many minutes the rows `linux`, `small`, `retention`, `rules` and W last.
    pub(crate) minutes: u64,
}

impl CommandLine {
    fn read(arguments: impl Iterator<Item = String>) -> Result<CommandLine, String> {
        let mut asked = CommandLine {
            rows: Vec::new(),
            runs: 3,
            compare: false,
            clients: vec![1, 16, 64, 256],
            hours: 6,
            exporters: 1000,
            hosts: vec![2000, 10_000],
            has_given_hosts: false,
            minutes: 10,
        };
        let mut arguments = arguments;
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().ok_or(format!("{argument} takes a value"));
            match argument.as_str() {
                // Added by cargo.
                "--bench" => {}
                "--compare" => asked.compare = true,
                "--runs" => asked.runs = number(&value()?)?,
                "--clients" => {
                    asked.clients = value()?.split(',').map(number).collect::<Result<_, _>>()?;
                }
                "--hosts" => {
                    asked.hosts = value()?.split(',').map(number).collect::<Result<_, _>>()?;
                    asked.has_given_hosts = true;
                }
                "--minutes" => asked.minutes = number(&value()?)? as u64,
                "--hours" => asked.hours = number(&value()?)? as u64,
                "--exporters" => asked.exporters = number(&value()?)?,
                row if ROWS.iter().any(|(name, _)| name.eq_ignore_ascii_case(row)) => {
                    asked.rows.push(row.to_ascii_lowercase());
                }
                other => {
                    let rows: Vec<String> =
                        ROWS.iter().map(|(name, what)| format!("  {name:<9} {what}")).collect();
                    return Err(format!(
                        "`{other}` is no row. Rows:\n{}\nOptions: --runs N, --compare, --clients N,N, --hours N, --exporters N, --hosts N,N, --minutes N",
                        rows.join("\n")
                    ));
                }
            }
        }
        Ok(asked)
    }

    /// The sizes of the fleet, for a row with its own default.
    pub(crate) fn hosts_or<'a>(&'a self, default: &'a [usize]) -> &'a [usize] {
        if self.has_given_hosts { &self.hosts } else { default }
    }

    fn wants(&self, row: &str) -> bool {
        self.rows.is_empty() || self.rows.contains(&row.to_ascii_lowercase())
    }
}

fn number(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|number| *number > 0).ok_or(format!("`{text}` is no number above 0"))
}

#[tokio::main]
async fn main() {
    let asked = match CommandLine::read(std::env::args().skip(1)) {
        Ok(asked) => asked,
        Err(why) => {
            eprintln!("{why}");
            std::process::exit(2);
        }
    };
    if std::env::var_os("RSCALER_SERVER_REQUESTS_PER_SECOND").is_none() {
        eprintln!("one token may not make so many requests: scripts/bench raises that bound");
        std::process::exit(2);
    }
    let mut table = Table::default();
    if asked.wants("A") {
        writes::measure(&asked, &mut table).await;
    }
    if asked.wants("failover") {
        failover::measure(&asked, &mut table).await;
    }
    if asked.wants("month") {
        series::month::measure(&asked, &mut table).await;
    }
    if asked.wants("linux") {
        series::linux::measure(&asked, &mut table).await;
    }
    if asked.wants("small") {
        series::small::measure(&asked, &mut table).await;
    }
    if asked.wants("retention") {
        series::retention::measure(&asked, &mut table).await;
    }
    if asked.wants("rules") {
        series::rules::measure(&asked, &mut table).await;
    }
    if asked.wants("incidents") {
        incidents::measure(&asked, &mut table).await;
    }
    if asked.wants("promql") {
        promql::measure(&asked, &mut table).await;
    }
    if asked.wants("host") {
        series::host::measure(&asked, &mut table).await;
    }
    if asked.wants("jvm") {
        jvm::measure(&asked, &mut table).await;
    }
    if asked.wants("plan") {
        planning::measure(&asked, &mut table);
    }
    if asked.wants("J") {
        idle::measure(&asked, &mut table).await;
    }
    if asked.wants("K") {
        command::measure(&asked, &mut table).await;
    }
    if asked.wants("W") {
        whole::measure(&asked, &mut table).await;
    }
    let load = if cfg!(debug_assertions) { "a test build" } else { "a release build" };
    println!("\nThe peers are {}, and the load comes from {load}.", binary().display());
    println!("\n{table}");
}
