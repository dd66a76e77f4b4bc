use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::TaskState;

/// The output of all tasks of a run. Output that is the same on several hosts is there once.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RunOutput {
    /// In the order of the steps; within a step, failures first, and then the smallest group. At most 200.
    pub groups: Vec<OutputGroup>,
    /// How many more groups there are.
    pub more: usize,
}

/// Tasks of one step that have the same state, exit code and output.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct OutputGroup {
    /// The index of the step, counted from 0.
    pub step: u32,
    /// Their hosts, in the order of the tasks.
    #[schema(value_type = Vec<String>)]
    pub nodes: Vec<Name>,
    /// The number of the first task, which has the whole output.
    pub task: u64,
    /// The state of all of them.
    pub state: TaskState,
    /// Absent if they have none.
    pub exit_code: Option<i32>,
    /// Standard output, then standard error, of the last attempt; with `search`, the lines that match. At most 16 KiB.
    pub text: String,
    /// Whether a part of the text is missing.
    pub is_cut: bool,
}
