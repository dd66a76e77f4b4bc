//! Runs, tasks and their output.

use reqwest::header::ACCEPT;
use serde::Serialize;
use serde_json::json;

use super::objects::object_path;
use super::segment;
use crate::{Call, Client, Error, ITEMS_MAX};
use rscaler_types::{
    Decision, Input, JobPlan, JobRequest, JobState, Kind, Name, Output, RetryRequest, Run, RunOutput,
    RunRequest, RunStarted, ScheduleState, Selected, Selector, Stream, Task, TaskFile, TerminalSession, Time,
};

/// Which runs are listed.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct RunFilter {
    /// Only runs in this state.
    pub state: Option<String>,
    /// Only runs that were started for this cluster.
    pub cluster: Option<String>,
    /// Only runs on this host.
    pub node: Option<Name>,
    /// Only runs that this trigger started.
    pub trigger: Option<Name>,
    /// Only runs that this schedule started.
    pub schedule: Option<Name>,
    /// Only runs that send a message about this trigger, schedule or cluster.
    pub messages_of: Option<Name>,
    /// Only runs of this job.
    pub job: Option<Name>,
    /// Only runs with one of these causes, with commas between them.
    pub cause: Option<String>,
    /// Only runs with a step of this action.
    pub action: Option<Name>,
    /// Only runs that the user or the token of this name started.
    pub by: Option<String>,
    /// Only runs with this text in a name, the reason or a script.
    pub text: Option<String>,
    /// Only runs that began at this time or later.
    pub from: Option<Time>,
    /// Only runs that began before this time.
    pub to: Option<Time>,
}

/// Which tasks are listed.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct TaskFilter {
    /// Only tasks of this run.
    pub run: Option<u64>,
    /// Only tasks in this state; `open` stands for all that have not ended.
    pub state: Option<String>,
    /// Only tasks on this host.
    pub node: Option<Name>,
    /// Only tasks that this peer runs or ran last.
    pub peer: Option<u64>,
    /// Only tasks of this action.
    pub action: Option<Name>,
}

impl TaskFilter {
    /// Chooses the tasks of one run.
    pub fn of_run(id: u64) -> TaskFilter {
        TaskFilter { run: Some(id), ..TaskFilter::default() }
    }
}

impl Client {
    /// Runs a command or an action on every host of a cluster.
    pub async fn run_on_cluster(&self, cluster: &str, request: &RunRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/run", object_path(Kind::Cluster, cluster))).json(request)?).await
    }

    /// Runs a command or an action on a host.
    pub async fn run_on_node(&self, node: &str, request: &RunRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/run", object_path(Kind::Node, node))).json(request)?).await
    }

    /// Returns at most `most` runs, newest first.
    pub async fn runs(&self, filter: &RunFilter, most: usize) -> Result<Vec<Run>, Error> {
        self.read_list(Call::get("/api/v1/runs").filter(filter)?, most).await
    }

    /// Returns a run with the details of its steps.
    pub async fn run(&self, id: u64) -> Result<Run, Error> {
        self.fetch(Call::get(format!("/api/v1/runs/{id}"))).await
    }

    /// Asks a run and its tasks to end. The error has status 409 if the run has ended already.
    pub async fn cancel_run(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/runs/{id}/cancel"))).await
    }

    /// Starts a new run with the same steps, and returns it with the peer's warnings. The error has status 409 if the old run has not ended.
    pub async fn retry_run(
        &self,
        id: u64,
        request: &RetryRequest,
    ) -> Result<(RunStarted, Vec<String>), Error> {
        let answer = self.read(Call::post(format!("/api/v1/runs/{id}/retry")).json(request)?).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// Pauses a run, so that none of its tasks begins until it is resumed.
    pub async fn pause_run(&self, id: u64) -> Result<Run, Error> {
        self.fetch(Call::post(format!("/api/v1/runs/{id}/pause"))).await
    }

    /// Continues a paused run.
    pub async fn resume_run(&self, id: u64) -> Result<Run, Error> {
        self.fetch(Call::post(format!("/api/v1/runs/{id}/resume"))).await
    }

    /// Approves the step with this index, so that it can begin. The error has status 409 if the step does not wait for approval.
    pub async fn approve_step(&self, run: u64, step: u32) -> Result<Run, Error> {
        self.fetch(Call::post(format!("/api/v1/runs/{run}/approve")).json(&Decision { step: Some(step) })?)
            .await
    }

    /// Rejects the step with this index, so that it fails. The error has status 409 if the step does not wait for approval.
    pub async fn reject_step(&self, run: u64, step: u32) -> Result<Run, Error> {
        self.fetch(Call::post(format!("/api/v1/runs/{run}/reject")).json(&Decision { step: Some(step) })?)
            .await
    }

    /// The output of a run, in groups of tasks that printed the same. With `search`, only the lines that contain it.
    pub async fn run_output(&self, id: u64, search: Option<&str>) -> Result<RunOutput, Error> {
        self.fetch(Call::get(format!("/api/v1/runs/{id}/output")).filter(&json!({"search": search}))?).await
    }

    /// Runs a command or an action on the hosts that the request chooses.
    pub async fn run_on_nodes(&self, request: &RunRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post("/api/v1/nodes/run").json(request)?).await
    }

    /// The hosts that a selector chooses now.
    pub async fn selected_nodes(
        &self,
        Selector { cluster, nodes, labels }: &Selector,
    ) -> Result<Selected, Error> {
        let nodes = (!nodes.is_empty()).then(|| nodes.join(","));
        self.fetch(
            Call::get("/api/v1/selected-nodes")
                .filter(&json!({"cluster": cluster, "nodes": nodes, "labels": labels}))?,
        )
        .await
    }

    /// Runs an action without a target.
    pub async fn run_action(&self, name: &str, with: &rscaler_types::Arguments) -> Result<RunStarted, Error> {
        self.fetch(
            Call::post(format!("{}/run", object_path(Kind::Action, name))).json(&json!({"with": with}))?,
        )
        .await
    }

    /// Starts a job.
    pub async fn run_job(&self, name: &str, request: &JobRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/run", object_path(Kind::Job, name))).json(request)?).await
    }

    /// Returns what a job would do, without starting it.
    pub async fn plan_job(&self, name: &str, request: &JobRequest) -> Result<JobPlan, Error> {
        self.fetch(Call::post(format!("{}/plan", object_path(Kind::Job, name))).json(request)?).await
    }

    /// The last runs of all jobs.
    pub async fn job_states(&self) -> Result<Vec<JobState>, Error> {
        self.read_list(Call::get("/api/v1/job-states"), ITEMS_MAX).await
    }

    /// Runs the steps of a schedule now.
    pub async fn run_schedule(&self, name: &str) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/run", object_path(Kind::Schedule, name)))).await
    }

    /// The next times and the last run of a schedule.
    pub async fn schedule_state(&self, name: &str) -> Result<ScheduleState, Error> {
        self.fetch(Call::get(format!("{}/next", object_path(Kind::Schedule, name)))).await
    }

    /// Returns the next times and the last run of every schedule.
    pub async fn schedule_states(&self) -> Result<Vec<ScheduleState>, Error> {
        self.read_list(Call::get("/api/v1/schedule-states"), ITEMS_MAX).await
    }

    /// Returns at most `most` tasks, newest first.
    pub async fn tasks(&self, filter: &TaskFilter, most: usize) -> Result<Vec<Task>, Error> {
        self.read_list(Call::get("/api/v1/tasks").filter(filter)?, most).await
    }

    pub async fn task(&self, id: u64) -> Result<Task, Error> {
        self.fetch(Call::get(format!("/api/v1/tasks/{id}"))).await
    }

    /// Asks a task to end. The error has status 409 if it has ended already.
    pub async fn cancel_task(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/tasks/{id}/cancel"))).await
    }

    /// Answers the question of a task. The error has status 409 if the task does not ask it any more.
    pub async fn answer_task(&self, id: u64, input: &Input) -> Result<Task, Error> {
        self.fetch(Call::post(format!("/api/v1/tasks/{id}/input")).json(input)?).await
    }

    /// The files that a task has left behind.
    pub async fn task_files(&self, id: u64) -> Result<Vec<TaskFile>, Error> {
        self.read_list(Call::get(format!("/api/v1/tasks/{id}/files")), ITEMS_MAX).await
    }

    /// The content of a file that a task has left behind.
    pub async fn task_file(&self, id: u64, name: &str) -> Result<Vec<u8>, Error> {
        Ok(self.read(Call::get(format!("/api/v1/tasks/{id}/files/{}", segment(name)))).await?.body)
    }

    /// Returns at most `most` terminal sessions, newest first.
    pub async fn terminal_sessions(
        &self,
        node: Option<&Name>,
        most: usize,
    ) -> Result<Vec<TerminalSession>, Error> {
        self.read_list(Call::get("/api/v1/terminal-sessions").filter(&json!({"node": node}))?, most).await
    }

    /// The recording of a terminal, in the format of asciinema. Empty if there is none.
    pub async fn terminal_recording(&self, id: u64) -> Result<String, Error> {
        let call = Call::get(format!("/api/v1/terminal-sessions/{id}/recording"));
        Ok(String::from_utf8_lossy(&self.read(call).await?.body).into_owned())
    }

    /// The output of a task as text, of one stream or of all. The text says where output is missing.
    pub async fn output_text(&self, task: u64, stream: Option<Stream>) -> Result<Vec<u8>, Error> {
        Ok(self.read(output_call(task).filter(&json!({"stream": stream}))?).await?.body)
    }

    /// The output of a task from sequence number `from` on, in chunks.
    pub async fn output(&self, task: u64, from: u64) -> Result<Output, Error> {
        self.fetch(output_call(task).query("from", from).header(ACCEPT, "application/json")).await
    }
}

fn output_call(task: u64) -> Call {
    Call::get(format!("/api/v1/tasks/{task}/output"))
}
