//! Passes a person's answer to the peer whose task has asked.

use std::sync::Arc;
use std::time::Duration;

use rscaler_command::Activity;
use rscaler_model::TaskId;

use crate::request::Request;
use crate::routes::ask::ask;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::{reply, runs};
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{GivenAnswer, Input, Subject, Task, TaskInput};

/// How long the task's peer may take to accept the answer.
const LIMIT: Duration = Duration::from_secs(5);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/tasks/{id}/input", Access::OPERATOR.on(On::Task), "Answers the question of a task", answer)
            .describe(
                "For example a prompt of a Fabric script. The task's `question` says what it asks. If several people answer, \
                 the first answer counts. Answers are not stored.",
            )
            .body::<Input>()
            .answers::<Task>(200, "The task has the answer."),
    ]
}

async fn answer(mut request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    request.query()?.finish()?;
    let input: Input = request.json().await?;
    // Catch up with the leader first, because this peer may not have applied the task's question yet.
    request.ctx.handle().linearize().await?;
    let task = request.ctx.handle().read(|state| state.task(id).map(Arc::clone));
    let task = task.ok_or_else(|| Problem::not_found("task", id))?;
    let asked = task.question.as_ref();
    let asked = asked.filter(|asked| input.question.is_none_or(|number| number == asked.number));
    let asked = asked.ok_or_else(|| {
        Problem::conflict(format!("task {id} is not waiting for an answer to this question"))
    })?;
    let text = if input.text.is_empty() { asked.default.clone().unwrap_or_default() } else { input.text };
    let by = request.caller()?.actor.to_string();
    let answer = TaskInput { task: id.0, question: asked.number, text, by };
    let peer = task.executor.map(|executor| executor.peer);
    request.record(Activity::Answer(id)).await?;
    let given: GivenAnswer = ask(&request, peer, Subject::Input(answer), LIMIT).await?;
    given.map_err(Problem::conflict)?;
    request
        .ctx
        .wait_for(|state| state.task(id).filter(|now| now.question != task.question).map(|_| ()))
        .await;
    reply::ok(&runs::find_task(&request, id)?)
}
