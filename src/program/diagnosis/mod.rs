//! Examines the machine of a peer for `rscaler doctor`: its disk, its memory, its certificate, Java, Python and the confinement of scripts.
//!
//! A peer that runs does this itself, because only it has its own user and its own sandbox. If none answers, the command line
//! does it. Nothing is changed, and no other machine is contacted.

mod declared;
mod disk_trend;
mod memory;
mod own_report;
mod programs;
mod storage;

use std::path::{Path, PathBuf};

use rscaler_model::Timestamp;
use rscaler_server::server::{Certificate, server_config};
use rscaler_types::{Diagnosis, DiagnosisFinding as Finding, Time};
use tokio::sync::watch;

pub(crate) use self::disk_trend::DiskTrend;
pub(crate) use self::memory::Demand as MemoryDemand;
pub(crate) use self::own_report::report_own_machine;
pub(crate) use self::storage::free_bytes;
use crate::config::{Config, TlsFiles};
use crate::server::rivals::Rivals;
use rscaler_jvm::JavaChoice;
use rscaler_sandbox::python;
use rscaler_sandbox::python::PythonChoice;

/// A certificate that expires within this number of days is reported.
const EXPIRY_DAYS_NEAR: i64 = 30;

/// The settings and the state of a machine that the checks examine.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    pub data_dir: PathBuf,
    api_tls: Option<TlsFiles>,
    java: JavaChoice,
    python: PythonChoice,
    allow_unconfined: bool,
    /// The addresses in the setting `peers`.
    declared: Vec<String>,
    /// The other control planes that were found. This is `None` unless the running peer examines its own machine.
    rivals: Option<watch::Receiver<Rivals>>,
    /// Whether Java was found at the start. The next field says the same of Python. A peer looks for them only when it starts.
    had_java: bool,
    had_python: bool,
    /// The trend of the disk's free space. It is empty unless the running peer examines its own machine.
    trend: DiskTrend,
}

impl Machine {
    pub(crate) fn new(config: &Config) -> Machine {
        Machine {
            data_dir: config.data_dir.clone(),
            api_tls: config.api_tls.clone(),
            java: config.java.clone(),
            python: config.python.clone(),
            allow_unconfined: config.allow_unconfined,
            declared: config.peers.iter().flat_map(|peers| peers.addrs.clone()).collect(),
            rivals: None,
            had_java: rscaler_jvm::libjvm(&config.java).is_some(),
            had_python: python::find(&config.python).is_some(),
            trend: DiskTrend::default(),
        }
    }

    pub(crate) fn with_trend(self, trend: DiskTrend) -> Machine {
        Machine { trend, ..self }
    }

    pub(crate) fn with_rivals(self, rivals: watch::Receiver<Rivals>) -> Machine {
        Machine { rivals: Some(rivals), ..self }
    }

    /// Runs the checks of this machine. This takes about as long as Java needs to start.
    pub(crate) async fn diagnose(&self) -> Diagnosis {
        let machine = self.clone();
        let of_files = tokio::task::spawn_blocking(move || {
            let mut findings = storage::check(&machine.data_dir, &machine.trend);
            findings.extend(storage::check_open_files());
            findings.extend(machine.api_tls.as_ref().map(check_certificate_files));
            (findings, programs::check_confinement(&machine))
        });
        let (java, python, of_files) =
            tokio::join!(programs::check_java(self), programs::check_python(self), of_files);
        let (mut findings, (confinement, may_run_scripts)) = of_files.unwrap_or_else(|error| {
            (Vec::new(), (Finding::skipped("confinement", format!("the check broke off: {error}")), false))
        });
        findings.extend([java, python, confinement]);
        Diagnosis {
            build: crate::VERSION.to_string(),
            time: Time(Timestamp(jiff::Timestamp::now().as_millisecond())),
            runs_scripts: self.had_python && may_run_scripts,
            findings,
        }
    }
}

/// Whether the next start would succeed with the files as they are now.
///
/// - `certificates` fails: A peer's next start would fail because of its `api_cert` or `api_key`.
fn check_certificate_files(files: &TlsFiles) -> Finding {
    match usable_certificate(files) {
        Ok(certificate) => check_expiry(&files.cert.display().to_string(), &certificate),
        Err(error) => Finding::failed(
            "certificates",
            format!("the peer can't start with `api_cert` and `api_key`: {error}"),
            "give it a certificate with its key, both as PEM, and readable by the peer's user",
        ),
    }
}

fn usable_certificate(files: &TlsFiles) -> anyhow::Result<Certificate> {
    let certificate = Certificate { certificate_pem: read_pem(&files.cert)?, key_pem: read_pem(&files.key)? };
    server_config(&certificate)?;
    Ok(certificate)
}

fn read_pem(path: &Path) -> anyhow::Result<String> {
    rscaler_util::text::read_file(path).map_err(|error| anyhow::anyhow!("{}: {error}", path.display()))
}

/// Checks how long a certificate is still valid. `what` names the certificate in the finding.
///
/// - `certificates` fails: A certificate that you gave a peer can't be parsed.
/// - `certificates` fails: A certificate that you gave a peer has expired.
/// - `certificates` warns: A certificate that you gave a peer expires within 30 days.
pub(crate) fn check_expiry(what: &str, certificate: &Certificate) -> Finding {
    let renew = "renew it if it is your own, and reload the peer (`systemctl reload rscaler`, or SIGHUP)";
    let ends = match certificate.ends() {
        Ok(ends) => ends,
        Err(error) => return Finding::failed("certificates", format!("{what}: {error}"), renew),
    };
    let left = ends.duration_since(jiff::Timestamp::now());
    let day = ends.strftime("%Y-%m-%d");
    if left.is_negative() {
        Finding::failed("certificates", format!("{what} expired on {day}"), renew)
    } else if left.as_hours() / 24 < EXPIRY_DAYS_NEAR {
        Finding::warning("certificates", format!("{what} expires on {day}"), renew)
    } else {
        Finding::ok("certificates", format!("{what} is valid until {day}"))
    }
}

fn size(bytes: u64) -> String {
    if bytes < 10 << 30 { format!("{} MiB", bytes >> 20) } else { format!("{} GiB", bytes >> 30) }
}
