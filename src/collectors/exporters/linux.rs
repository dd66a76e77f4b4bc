//! Counters of type `linux`.

use std::sync::Arc;
use std::time::Instant;

use rscaler_labels::Labels;
use rscaler_linux::{Options, Plan};
use rscaler_model::{FailureKind, LinuxCounter, MetricFilter};
use rscaler_ssh::CheckEnd;

use super::labelling::Keys;
use super::{Exposed, result_of_host};
use crate::plan::Job;
use crate::read_result::{Failure, ReadResult};
use crate::round::Earlier;
use crate::ssh::{LARGE_BYTES, Visit, quote};

/// The groups that start a program on the host, with their metrics. They are not read if a counter drops them all.
const COSTLY: [(&str, [&str; 3]); 2] = [
    ("systemd", ["node_systemd_unit_state", "node_systemd_units", "node_systemd_service_restart_total"]),
    ("timex", ["node_timex_sync_status", "node_timex_offset_seconds", "node_timex_maxerror_seconds"]),
];

/// A counter, ready to be read.
#[derive(Debug)]
pub(crate) struct Linux {
    script: String,
    plan: Arc<Plan>,
    filter: MetricFilter,
}

impl Linux {
    /// `is_early` says that the counter was made by a release that could not leave out containers.
    pub(crate) fn new(counter: &LinuxCounter, is_early: bool) -> Linux {
        let given = counter.options().clone();
        let filter = counter.filter.clone();
        let unwanted = COSTLY.iter().filter(|(_, metrics)| !metrics.iter().any(|it| filter.accepts(it)));
        let plan = Plan::new(Options {
            collect: counter.collect.clone(),
            without: unwanted.map(|(group, _)| *group).collect(),
            units: given.units,
            processes: given.processes,
            textfile_directory: given.textfile_directory,
            exclude_devices: given.exclude_devices,
            exclude_mounts: given.exclude_mounts,
            excludes_containers: !given.containers.unwrap_or(is_early),
        });
        Linux { script: plan.script(), plan: Arc::new(plan), filter }
    }

    /// `None` if the peer is shutting down.
    pub(crate) async fn read(&self, visit: &Visit<'_>, job: &Job, earlier: &Earlier) -> Option<ReadResult> {
        let began = Instant::now();
        let mut secrets = visit.secrets();
        let read = match visit.run_script(job, &self.script, rscaler_linux::OUTPUT_BYTES_MAX + 1).await {
            Ok(output) if output.end == CheckEnd::TimedOut => Err(Failure::new(
                FailureKind::TimedOut,
                format!("reading the node took longer than {:?}", job.timeout),
            )),
            Ok(output) => {
                let plan = Arc::clone(&self.plan);
                let is_large = output.stdout.len() > LARGE_BYTES;
                let parse = move || plan.parse(&output.stdout);
                match if is_large { tokio::task::spawn_blocking(parse).await.ok()? } else { parse() } {
                    Ok(mut reading) => {
                        let stored = |labels: &Labels| last_stored(visit, job, labels);
                        earlier.cpu_times.lock().hide_steps_back(&mut reading.samples, stored);
                        earlier.process_times.lock().accumulate(&mut reading, stored);
                        let mut exposed = Exposed::filtered(reading.samples, reading.trouble, &self.filter);
                        reading.metadata.retain(|it| self.filter.accepts(&it.metric));
                        exposed.scraped.metadata = reading.metadata;
                        Ok(exposed)
                    }
                    Err(why) => Err(Failure::new(
                        FailureKind::Parse,
                        format!("{why}{}", quote(&output.stderr, &mut secrets)),
                    )),
                }
            }
            Err(failure) => Err(failure?),
        };
        Some(result_of_host(visit, job, began, read, &mut secrets))
    }
}

/// The newest value that the counter has stored with these labels.
fn last_stored(visit: &Visit<'_>, job: &Job, labels: &Labels) -> Option<f64> {
    let counter = job.counter.as_str();
    let node = visit.node.as_str();
    let measured = Keys::new(&job.counter, node).measured(labels, 0.0, None)?;
    let key = measured.key(counter, node);
    visit.reader.handle.read(|state| Some(state.series().latest(state.series().id(key)?)?.1))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rscaler_model::LinuxOptions;

    use super::*;

    #[test]
    fn documents_may_name_exactly_the_groups_that_are_read() {
        let read: BTreeSet<_> =
            rscaler_linux::DEFAULT_GROUPS.iter().chain(rscaler_linux::EXTRA_GROUPS).copied().collect();
        assert_eq!(rscaler_types::LINUX_GROUPS.split(' ').collect::<BTreeSet<_>>(), read);
    }

    #[test]
    fn only_early_counters_read_containers_unless_they_say_otherwise() {
        let reads_pods = |containers, is_early| {
            let counter = LinuxCounter { collect: Vec::new(), filter: MetricFilter::default() };
            let counter = counter.with_options(LinuxOptions { containers, ..LinuxOptions::default() });
            !Linux::new(&counter, is_early).script.contains("kubelet")
        };
        assert!(reads_pods(None, true) && reads_pods(Some(true), false));
        assert!(!reads_pods(None, false) && !reads_pods(Some(false), true));
    }
}
