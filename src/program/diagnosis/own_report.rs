//! A peer looks at its own machine once a minute, so that what `doctor` would find there becomes an alert.

use std::sync::Arc;
use std::time::Duration;

use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_types::{DiagnosisFinding, DiagnosisStatus};
use tokio::time::sleep;

use super::{Machine, check_certificate_files, storage};
use crate::steadiness::Observer;

const EVERY: Duration = Duration::from_secs(60);

/// Runs until it is dropped. Java, Python and limits are standing advice, and a disk that only fills up has an alert of its own.
pub(crate) async fn report_own_machine(
    handle: Handle,
    machine: Machine,
    forwarder: Forwarder,
    observer: Arc<Observer>,
) {
    loop {
        sleep(EVERY).await;
        let of_list = handle.read(|state| machine.check_declared(state)).filter(|_| is_first(&handle));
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

/// What all peers know of, only the first that works reports. The leader may be another one each time.
fn is_first(handle: &Handle) -> bool {
    handle.read(|state| state.sessions().next().map(|(peer, _)| peer)) == Some(handle.local())
}

async fn unsteadiness(handle: &Handle, observer: &Observer) -> Option<DiagnosisFinding> {
    if !is_first(handle) {
        return None;
    }
    let steadiness = Some(observer.judge().await).filter(|it| it.unsteady)?;
    let cause = steadiness.causes.first()?;
    let message =
        format!("the control plane is unsteady: {}; likely cause: {}", steadiness.message, cause.message);
    Some(DiagnosisFinding::warning("steadiness", message, &cause.advice))
}
