//! Executes pauses.

use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_model::PauseAction;
use tokio::time::sleep;

use super::{Executor, Work, ending};

/// Executes [`PauseAction`]s. If the peer dies, another peer starts the pause again.
pub struct PauseExecutor;

#[async_trait]
impl Executor<PauseAction> for PauseExecutor {
    async fn execute(&self, pause: &PauseAction, work: &Work) -> Ending {
        // Most pauses have no duration and only mark a step.
        if pause.time.is_zero() {
            return ending(EndingResult::Succeeded, None, "");
        }
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => ending(EndingResult::Cancelled, None, "it was ended on request"),
            () = sleep(pause.time) => ending(EndingResult::Succeeded, None, ""),
        }
    }
}
