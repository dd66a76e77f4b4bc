//! A peer examines its own machine once a minute, so that a problem that `doctor` would find there also causes an alert.

use std::sync::Arc;
use std::time::Duration;

use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_types::{DiagnosisFinding, DiagnosisStatus};
use tokio::time::sleep;

use super::{Machine, check_certificate_files, storage};
use crate::steadiness::Observer;

const EVERY: Duration = Duration::from_secs(60);

/// Reports this machine's problems once a minute, until the future is dropped. Java, Python and the limit for open files are left to
/// `doctor`. Warnings about the disk are left out too, because a disk that is filling up has its own alert.
pub(crate) async fn report_own_machine(
    handle: Handle,
    machine: Machine,
    forwarder: Forwarder,
    observer: Arc<Observer>,
) {
    loop {
        sleep(EVERY).await;
        let of_list = declared_peers_finding(&handle, &machine);
        let machine = machine.clone();
        let of_files = tokio::task::spawn_blocking(move || {
            let mut findings = storage::check(&machine.data_dir, &machine.trend);
            findings.retain(|finding| finding.status == DiagnosisStatus::Failed);
            findings.extend(machine.api_tls.as_ref().map(check_certificate_files));
            findings
        });
        if let Ok(mut findings) = of_files.await {
            findings.extend(forwarder.findings());
            findings.extend(of_list);
            findings.extend(unsteadiness(&handle, &observer).await);
            rscaler_server::report_findings(&handle, findings).await;
        }
    }
}

fn declared_peers_finding(handle: &Handle, machine: &Machine) -> Option<DiagnosisFinding> {
    let finding = handle.read(|state| machine.check_declared(state))?;
    is_first(handle).then_some(finding)
}

/// Whether this is the first peer with a session. Only that peer reports the problems that all peers know of. The leader is not
/// used for this, because it may be another peer each time.
fn is_first(handle: &Handle) -> bool {
    handle.read(|state| state.sessions().next().map(|(peer, _)| peer)) == Some(handle.local())
}

async fn unsteadiness(handle: &Handle, observer: &Observer) -> Option<DiagnosisFinding> {
    if !is_first(handle) {
        return None;
    }
    let steadiness = Some(observer.judge().await).filter(|steadiness| steadiness.unsteady)?;
    let cause = steadiness.causes.first()?;
    let message =
        format!("the control plane is unsteady: {}; likely cause: {}", steadiness.message, cause.message);
    Some(DiagnosisFinding::warning("steadiness", message, &cause.advice))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::path::Path;

    use rscaler_handle::in_memory::InMemoryEngine;
    use rscaler_jvm::JavaChoice;
    use rscaler_model::Name;
    use rscaler_sandbox::python::PythonChoice;

    use super::*;
    use crate::config::TlsFiles;

    fn with_expired_certificate(dir: &Path) -> Machine {
        let key = rcgen::KeyPair::generate().unwrap();
        let mut params = rcgen::CertificateParams::new(vec!["localhost".to_string()]).unwrap();
        params.not_after = rcgen::date_time_ymd(2020, 1, 1);
        let files = TlsFiles { cert: dir.join("own.crt"), key: dir.join("own.key") };
        std::fs::write(&files.cert, params.self_signed(&key).unwrap().pem()).unwrap();
        std::fs::write(&files.key, key.serialize_pem()).unwrap();
        Machine {
            data_dir: dir.to_path_buf(),
            api_tls: Some(files),
            java: JavaChoice::None,
            python: PythonChoice::None,
            allow_unconfined: false,
            declared: Vec::new(),
            rivals: None,
            had_java: false,
            had_python: false,
            trend: Default::default(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_expired_certificate_of_the_api_fires_the_built_in_trigger() {
        let dir = tempfile::tempdir().unwrap();
        let machine = with_expired_certificate(dir.path());
        let handle = InMemoryEngine::start().await;
        let observer = Observer::new(handle.clone(), Arc::default(), None);
        tokio::spawn(report_own_machine(handle.clone(), machine, Forwarder::new(handle.clone()), observer));
        tokio::spawn(rscaler_scheduler::planning::run(handle.clone()));
        let mut rounds = tokio::time::interval(EVERY);
        for _ in 0..10 {
            rounds.tick().await;
            InMemoryEngine::advance(&handle, EVERY).await.unwrap();
        }
        let trigger = Name::new("rscaler.peer-unwell").unwrap();
        let firing: Vec<String> = handle.read(|state| {
            state
                .alerts_of(&trigger)
                .filter(|instance| instance.phase.is_active())
                .map(|instance| instance.alert.summary())
                .collect()
        });
        assert!(
            firing.iter().any(|summary| summary.ends_with("own.crt expired on 2020-01-01")),
            "{firing:?}"
        );
    }
}
