//! Reports the faults that only this peer can see. The leader's planner turns them into alerts.

use std::time::Duration;

use rscaler_command::plans::{MachineFault, PeerReport};
use rscaler_handle::Handle;
use rscaler_model::{CounterSource, Name};
use rscaler_observe::issues::peers::report;
use rscaler_types::{DiagnosisFinding, DiagnosisStatus};
use tokio::time::sleep;

use crate::context::Context;

const EVERY: Duration = Duration::from_secs(5);

/// Reports lost samples until the server closes.
pub(crate) async fn run(ctx: &Context) {
    let reporting = async {
        loop {
            sleep(EVERY).await;
            report(ctx.handle(), lost_samples(ctx)).await;
        }
    };
    ctx.closing().run_until_cancelled(reporting).await;
}

pub(super) fn lost_samples(ctx: &Context) -> PeerReport {
    PeerReport::LostSamples(ctx.handle().read(|state| {
        let is_push =
            |name: &Name| state.counter(name).is_some_and(|counter| counter.source == CounterSource::Push);
        ctx.lost_samples().present(is_push)
    }))
}

/// Reports what a peer has found on its own machine. This replaces its earlier findings.
pub async fn report_findings(handle: &Handle, mut findings: Vec<DiagnosisFinding>) {
    findings.retain(|finding| finding.status >= DiagnosisStatus::Warning);
    let faults = Vec::from_iter(findings.into_iter().map(|finding| MachineFault {
        check: finding.check,
        is_critical: finding.status == DiagnosisStatus::Failed,
        message: finding.message,
        advice: finding.advice.unwrap_or_default(),
    }));
    report(handle, PeerReport::Machine(faults)).await;
}
