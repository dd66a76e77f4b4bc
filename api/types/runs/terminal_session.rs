use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// What a person did on a host with `rscaler ssh`, `rscaler cp` or a terminal on the page.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TerminalSession {
    /// The number of the session. It is also the number of a run: cancel that to end the session.
    pub id: u64,
    /// The name of the host that the person connected to.
    #[schema(value_type = String)]
    pub node: Name,
    /// Who opened it, such as `user/ana`.
    pub by: String,
    /// The address of the person's computer.
    pub from: Option<String>,
    /// The command; absent for a shell.
    pub command: Option<String>,
    /// When it was opened.
    pub started: Time,
    /// When it ended; absent while it is open.
    pub ended: Option<Time>,
    /// The exit code of the shell or command.
    pub exit_code: Option<i32>,
    /// Why it ended, if that was not the person's own decision.
    pub reason: Option<String>,
    /// The size of its recording. 0 if there is none, because the command had no terminal.
    pub bytes: u64,
    /// The name of the peer through which it was connected.
    pub peer: Option<String>,
}

/// A file that a task has left behind, such as one that a script fetched from its host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TaskFile {
    /// The file's name, or its path in the task's directory.
    pub name: String,
    /// The size of the file in bytes, at most 8 MiB.
    pub bytes: u64,
}
