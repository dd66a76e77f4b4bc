//! Keeps the CPU times of a host from decreasing.
//!
//! The kernel estimates idle and iowait time, and corrects it later. `rate` treats every decrease as a restart from zero, so a decrease of
//! 10 ms would look like an increase by the host's whole uptime.

use rscaler_labels::Labels;

/// If a processor's idle time drops by this many seconds, the host was restarted or the processor was plugged in again.
/// node_exporter has the same rule.
const RESTART_SECONDS: f64 = 3.0;

/// The times that the last reading of a host has reported, in its order.
#[derive(Default, Debug)]
pub struct CpuTimes(Vec<f64>);

impl CpuTimes {
    /// Raises each CPU time that has decreased to its previous value. If the previous reading is not in memory, `stored` supplies that
    /// value.
    pub fn hide_steps_back(
        &mut self,
        samples: &mut [(Labels, f64)],
        stored: impl Fn(&Labels) -> Option<f64>,
    ) {
        let first = samples.iter().position(|(labels, _)| is_cpu_time(labels)).unwrap_or(samples.len());
        let count = samples[first..].iter().take_while(|(labels, _)| is_cpu_time(labels)).count();
        let times = &mut samples[first..first + count];
        if self.0.len() != count {
            self.0 = times
                .iter()
                .map(|(labels, _)| stored(labels).filter(|seconds| seconds.is_finite()).unwrap_or(0.0))
                .collect();
        }
        let mut earlier = self.0.as_mut_slice();
        for cpu in times.chunk_by_mut(|(one, _), (next, _)| one.get("cpu") == next.get("cpu")) {
            let before = earlier.split_off_mut(..cpu.len()).unwrap_or_default();
            let is_restarted = cpu.iter().zip(&*before).any(|((labels, now), before)| {
                before - now >= RESTART_SECONDS && labels.get("mode") == "idle"
            });
            for ((_, now), before) in cpu.iter_mut().zip(before) {
                *now = if is_restarted { *now } else { now.max(*before) };
                *before = *now;
            }
        }
    }
}

fn is_cpu_time(labels: &Labels) -> bool {
    matches!(labels.name(), "node_cpu_seconds_total" | "node_cpu_guest_seconds_total")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// The idle and iowait times of two processors, as they are reported.
    fn read(times: &mut CpuTimes, ticks: [u32; 4], stored: Option<f64>) -> Vec<f64> {
        let [a, b, c, d] = ticks;
        let stat = format!("cpu0 1 0 0 {a} {b}\ncpu1 1 0 0 {c} {d}");
        let output = format!("\n==> system <==\nLinux\n==> proc/stat <==\n{stat}\n==> statfs <==\n//end\n");
        let mut samples = crate::parse(output.as_bytes(), &[]).unwrap().samples;
        times.hide_steps_back(
            &mut samples,
            |labels| if labels.get("mode") == "iowait" { stored } else { None },
        );
        samples
            .iter()
            .filter(|(labels, _)| ["idle", "iowait"].contains(&labels.get("mode")))
            .map(|sample| sample.1)
            .collect()
    }

    #[test]
    fn small_steps_back_are_hidden_and_a_restart_is_not() {
        let mut times = CpuTimes::default();
        assert_eq!(read(&mut times, [1000, 500, 1000, 500], None), [10.0, 5.0, 10.0, 5.0]);
        assert_eq!(read(&mut times, [999, 100, 1100, 499], None), [10.0, 5.0, 11.0, 5.0]);
        assert_eq!(read(&mut times, [1200, 600, 100, 0], None), [12.0, 6.0, 1.0, 0.0]);
    }

    #[test]
    fn a_peer_that_takes_a_host_over_goes_on_from_what_is_stored() {
        assert_eq!(read(&mut CpuTimes::default(), [1000, 499, 1000, 600], Some(5.0)), [10.0, 5.0, 10.0, 6.0]);
        let marker = Some(rscaler_labels::STALE);
        assert_eq!(read(&mut CpuTimes::default(), [1000, 400, 1000, 600], marker), [10.0, 4.0, 10.0, 6.0]);
    }
}
