//! Checks the memory of a peer. Series keep growing for weeks after they are admitted. All peers hold the same series, so they would all
//! run out of memory at the same time.

use rscaler_state::State;
use rscaler_types::DiagnosisFinding as Finding;
use rscaler_util::memory;

use super::size;

const CHECK: &str = "memory";
/// The bytes that a trigger keeps in memory for each series that it reads.
const WATCHED_BYTES: u64 = 256;

/// The memory that the series need, in bytes.
#[derive(Clone, Copy)]
pub(crate) struct Demand {
    heads: u64,
    index: u64,
    /// The part of the index that no quota counts.
    rollups: u64,
    triggers: u64,
    /// The quotas for `heads` and for `index`.
    quotas: (u64, u64),
}

impl Demand {
    pub(crate) fn of(state: &State) -> Demand {
        Demand {
            heads: state.series().memory_bytes(),
            index: state.series().index_reserved_bytes(),
            rollups: state.series().index_unreserved_bytes(),
            triggers: state.watched_series() as u64 * WATCHED_BYTES,
            quotas: (state.series().memory_max(), state.series().index_max()),
        }
    }

    pub(crate) fn check(self) -> Finding {
        match memory::resident().zip(memory::of_machine()) {
            Some((resident, machine)) => self.judge(resident, machine),
            None => Finding::skipped(CHECK, "not checked: /proc can't be read"),
        }
    }

    /// Compares the demand with its quotas, and with the memory of the machine.
    ///
    /// - `memory` fails: The series have reached their memory quota, so new series are refused.
    /// - `memory` warns: A peer uses more than three quarters of its machine's memory, or its series will once the retention is full.
    fn judge(self, resident: u64, machine: u64) -> Finding {
        let series = self.heads + self.index + self.rollups + self.triggers;
        let message = format!(
            "the peer takes {} of {}; its series will take about {} once the retention is full",
            size(resident),
            size(machine),
            size(series)
        );
        let fewer =
            "drop metrics, lower `keep_raw` with `rscaler settings set`, or forward series to a remote store";
        if self.heads >= self.quotas.0 || self.index >= self.quotas.1 {
            Finding::failed(
                CHECK,
                format!("{message}. That is their quota, so new series are refused"),
                fewer,
            )
        } else if resident.max(series) > machine / 4 * 3 {
            Finding::warning(CHECK, message, format!("give all peers more memory. Otherwise {fewer}"))
        } else {
            Finding::ok(CHECK, message)
        }
    }
}

#[cfg(test)]
mod tests {
    use rscaler_types::DiagnosisStatus::{Failed, Ok, Warning};

    use super::*;

    #[test]
    fn memory_is_reported_before_the_history_has_filled_it() {
        let status = |index: u64, resident: u64, machine: u64| {
            let demand = Demand {
                heads: 800 << 20,
                index: index << 20,
                rollups: 0,
                triggers: 0,
                quotas: (2 << 30, 3 << 30),
            };
            demand.judge(resident << 20, machine << 20).status
        };
        assert_eq!(status(1000, 900, 4096), Ok);
        assert_eq!(status(1000, 900, 2048), Warning, "it fits only for now");
        assert_eq!(status(1000, 3500, 4096), Warning, "noisy values take more than is estimated");
        assert_eq!(status(8000, 900, 65_536), Failed, "they are read more often than was assumed");
    }
}
