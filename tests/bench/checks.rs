//! Measures the cost of a check over SSH: the CPU time of this process and of the host, with kept and with new connections.
//!
//! There are twenty sshd on loopback addresses. A check runs `cat /proc/loadavg` and reads five fields. `kept`: connections and
//! shells are opened beforehand, and each host runs one check at a time. `fresh`: each check opens a connection, and ten checks
//! run at once. The host's CPU time includes sshd and all its descendants, also those that have ended. The time of the script
//! alone is shown for comparison.
//!
//! Nothing is asserted except that answers are correct, because the figures depend on the machine and its load.
#![allow(clippy::unwrap_used)]

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{env, fs};

use rscaler_ssh::{
    Auth, CheckEnd, CheckLimits, CheckOutput, Endpoint, HostKeyPolicy, MemoryHostKeys, Options, Pool, Urgency,
};
use rscaler_test_support::sshd::{Setup, Sshd, user_name};

/// The options on the command line.
struct CommandLine {
    kept: bool,
    fresh: bool,
    hosts: usize,
    runs: usize,
    checks: usize,
    script: String,
    sh: Option<&'static str>,
}

impl CommandLine {
    fn read(arguments: impl Iterator<Item = String>) -> Result<CommandLine, String> {
        let mut asked = CommandLine {
            kept: false,
            fresh: false,
            hosts: 20,
            runs: 3,
            checks: 6000,
            script: "cat /proc/loadavg".into(),
            sh: None,
        };
        let mut arguments = arguments;
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().ok_or(format!("{argument} takes a value"));
            match argument.as_str() {
                // Added by cargo.
                "--bench" => {}
                "kept" => asked.kept = true,
                "fresh" => asked.fresh = true,
                "--hosts" => asked.hosts = number(&value()?)?,
                "--runs" => asked.runs = number(&value()?)?,
                "--checks" => asked.checks = number(&value()?)?,
                "--script" => asked.script = value()?,
                "--bash" => asked.sh = Some("/bin/bash"),
                other => {
                    return Err(format!(
                        "`{other}`? There are: kept, fresh, --hosts N, --runs N, --checks N, --script TEXT, --bash"
                    ));
                }
            }
        }
        if !asked.kept && !asked.fresh {
            (asked.kept, asked.fresh) = (true, true);
        }
        Ok(asked)
    }
}

fn number(text: &str) -> Result<usize, String> {
    text.parse().map_err(|_| format!("`{text}` is no number"))
}

fn main() {
    let asked = match CommandLine::read(env::args().skip(1)) {
        Ok(asked) => asked,
        Err(why) => {
            eprintln!("{why}");
            std::process::exit(2);
        }
    };
    let setup = Setup { sh: asked.sh, ..Setup::default() };
    let hosts: Vec<Sshd> = (0..asked.hosts).map(|_| Sshd::start(setup.clone())).collect();
    let sh = asked.sh.unwrap_or("sh");
    println!("{} hosts, `{}` in {sh}", hosts.len(), asked.script);
    println!(
        "{:<8}{:>9}{:>11}{:>13}{:>14}{:>16}   load",
        "", "checks", "checks/s", "ours, ms", "host's, ms", "script's, ms"
    );
    // The same kind of runtime as in a peer.
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    for (name, wanted, in_flight) in [("kept", asked.kept, hosts.len()), ("fresh", asked.fresh, 10)] {
        if !wanted {
            continue;
        }
        let mut rows: Vec<Row> = (0..asked.runs)
            .map(|_| {
                let alone = script_alone(sh, &asked.script);
                let row = runtime.block_on(measure(&hosts, &asked, name == "kept", in_flight));
                Row { alone, ..row }
            })
            .collect();
        rows.iter().for_each(|row| row.print(name));
        rows.sort_by(|a, b| a.ours.total_cmp(&b.ours));
        let ours = rows[rows.len() / 2].ours;
        rows.sort_by(|a, b| a.theirs.total_cmp(&b.theirs));
        println!("{name:<8} median: ours {ours:.3} ms, the host's {:.3} ms", rows[rows.len() / 2].theirs);
    }
}

/// The result of a measurement. CPU times are in milliseconds per check.
struct Row {
    checks: usize,
    rate: f64,
    ours: f64,
    theirs: f64,
    alone: f64,
}

impl Row {
    fn print(&self, name: &str) {
        println!(
            "{name:<8}{:>9}{:>11.0}{:>13.3}{:>14.3}{:>16.3}   {}",
            self.checks,
            self.rate,
            self.ours,
            self.theirs,
            self.alone,
            fs::read_to_string("/proc/loadavg").unwrap_or_default().trim(),
        );
    }
}

async fn measure(hosts: &[Sshd], asked: &CommandLine, is_kept: bool, in_flight: usize) -> Row {
    let pool = Pool::new(Options::default(), Arc::new(MemoryHostKeys::default()));
    let endpoints: Arc<Vec<Arc<Endpoint>>> = Arc::new(hosts.iter().map(endpoint).map(Arc::new).collect());
    // Before the measurement, record the host keys and open the kept connections.
    for (index, endpoint) in endpoints.iter().enumerate() {
        check(&pool, &format!("host{index}"), endpoint, &asked.script).await;
        if !is_kept {
            pool.close(&format!("host{index}"));
        }
    }
    settled(hosts, if is_kept { hosts.len() } else { 0 }).await;
    let checks = if is_kept { asked.checks } else { asked.checks / 10 };
    let theirs = hosts_cpu(hosts);
    let ours = own_cpu();
    let begun = Instant::now();
    let next = Arc::new(AtomicUsize::new(0));
    let workers: Vec<_> = (0..in_flight)
        .map(|worker| {
            let pool = pool.clone();
            let endpoints = Arc::clone(&endpoints);
            let next = Arc::clone(&next);
            let script = asked.script.clone();
            tokio::spawn(async move {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= checks {
                        return;
                    }
                    if is_kept {
                        let host = worker % endpoints.len();
                        check(&pool, &format!("host{host}"), &endpoints[host], &script).await;
                    } else {
                        // Use a new name for each check, so that none waits for another one's connection.
                        let name = format!("fresh{number}");
                        let host = number % endpoints.len();
                        check(&pool, &name, &endpoints[host], &script).await;
                        pool.close(&name);
                    }
                }
            })
        })
        .collect();
    for worker in workers {
        worker.await.unwrap();
    }
    let elapsed = begun.elapsed();
    // Wait a moment, so that the cost of closing connections is included. Read our CPU time before `settled`, because its
    // search for the hosts' processes must not count.
    tokio::time::sleep(Duration::from_millis(200)).await;
    let ours = own_cpu() - ours;
    settled(hosts, if is_kept { hosts.len() } else { 0 }).await;
    let theirs = hosts_cpu(hosts) - theirs;
    pool.shutdown().await;
    let each = |cpu: f64| cpu * 1000.0 / checks as f64;
    Row {
        checks,
        rate: checks as f64 / elapsed.as_secs_f64(),
        ours: each(ours),
        theirs: each(theirs),
        alone: 0.0,
    }
}

async fn check(pool: &Pool, name: &str, endpoint: &Arc<Endpoint>, script: &str) {
    let connection = pool.connection(name, endpoint, Urgency::Now).await.unwrap();
    let output = connection.run_check(script, Duration::from_secs(30), CheckLimits::default()).await.unwrap();
    verify(&output);
}

fn verify(output: &CheckOutput) {
    assert_eq!(output.end, CheckEnd::Exited(0), "{output:?}");
    let text = std::str::from_utf8(&output.stdout).unwrap();
    let fields: Vec<&str> = text.split_whitespace().collect();
    assert_eq!(fields.len(), 5, "{text}");
    assert!(fields[..3].iter().all(|field| field.parse::<f64>().is_ok()), "{text}");
}

fn endpoint(host: &Sshd) -> Endpoint {
    Endpoint {
        host: host.host.clone(),
        port: host.port,
        user: user_name(),
        auth: Auth { key_pem: Some(host.client_key().into()), ..Auth::default() },
        host_key: HostKeyPolicy::AcceptNew,
        host_authorities: Vec::new(),
        legacy_algorithms: Vec::new(),
        jump: None,
    }
}

/// Waits until only this many connections are left, so that the CPU time of all closed ones is included.
async fn settled(hosts: &[Sshd], connections: usize) {
    let began = Instant::now();
    // For each connection, sshd has one process if root logs in, and two for other users.
    while hosts.iter().map(|host| host.connection_processes().len()).sum::<usize>() > 2 * connections {
        assert!(began.elapsed() < Duration::from_secs(30), "connections do not end");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// The CPU time of this process, in seconds.
fn own_cpu() -> f64 {
    let clock = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    clock.tv_sec as f64 + clock.tv_nsec as f64 / 1e9
}

/// The CPU time of the hosts in seconds: sshd and all its descendants, including those that have ended.
fn hosts_cpu(hosts: &[Sshd]) -> f64 {
    let pids = hosts.iter().flat_map(|host| host.pid().into_iter().chain(host.processes()));
    pids.map(|pid| cpu(Path::new(&format!("/proc/{pid}/stat")))).sum()
}

fn cpu(stat: &Path) -> f64 {
    let stat = fs::read_to_string(stat).unwrap_or_default();
    // The second field is the process's name in parentheses, which may contain spaces.
    let after = stat.rsplit_once(')').map_or("", |(_, after)| after);
    let ticks: u64 =
        after.split_whitespace().skip(11).take(4).filter_map(|text| text.parse::<u64>().ok()).sum();
    ticks as f64 / rustix::param::clock_ticks_per_second() as f64
}

/// The CPU time of the script alone, run in a loop by a shell without sshd: milliseconds per run.
fn script_alone(sh: &str, script: &str) -> f64 {
    const TIMES: u32 = 300;
    let program =
        format!("i=0; while [ $i -lt {TIMES} ]; do {script}; i=$((i+1)); done; exec cat /proc/self/stat");
    let output = Command::new(sh).args(["-c", &program]).stdin(Stdio::null()).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), text.lines().last().unwrap()).unwrap();
    cpu(file.path()) * 1000.0 / f64::from(TIMES)
}
