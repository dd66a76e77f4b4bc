//! Talks to the program that runs a script for a task. The program gets its job, asks people through its peer, reports results, and
//! says how it ended.
//!
//! Each message is a line of JSON on the control stream of the task's gateway; `src/gateway/python` is the other side.

pub(super) mod missed_hosts;

use std::io;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Ending, EndingResult};
use rscaler_model::{Name, TaskCheckpoint};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt};
use tokio_util::sync::CancellationToken;

use super::{Work, ending};
use rscaler_gateway::{Address, Control, Gateway};
use rscaler_inventory::Targets;
use rscaler_ssh::Pool;

/// The longest line that a program may send: a question with its default answer, or a result.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// How long before its timeout a task stops to wait for an answer, so that it can say so.
const ANSWER_MARGIN: Duration = Duration::from_secs(1);

/// What a program sends.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Ask { number: u32, text: String, default: Option<String>, secret: bool },
    Result(Value),
    Withdraw { number: u32 },
    End { succeeded: bool, exit_code: i32, reason: Option<String> },
}

/// Opens the gateway of a script, with its socket in `directory`. It leads to the nodes that its task may reach, and has their
/// passwords for sudo.
pub(super) fn open_gateway(
    directory: &Path,
    targets: &Arc<Targets>,
    pool: &Pool,
    work: &Work,
) -> io::Result<Gateway> {
    let find = {
        let targets = Arc::clone(targets);
        let task = Arc::clone(&work.task);
        move |address: &Address| targets.find(&task, address)
    };
    let password = {
        let targets = Arc::clone(targets);
        let output = work.output.clone();
        move |node: &str| {
            let password = targets.sudo_password(&Name::new(node).ok()?).ok()??;
            output.hide(password.expose().as_bytes());
            Some(password)
        }
    };
    let targets = Arc::clone(targets);
    let options = rscaler_gateway::Options {
        directory: directory.to_path_buf(),
        pool: pool.clone(),
        endpoint: Arc::new(move |node: &str| targets.endpoint_of(node)),
        allows_tcp: false,
    };
    let gateway = Gateway::open_with(options, Arc::new(find))?;
    gateway.offer_passwords(password);
    Ok(gateway)
}

/// Closes the gateway of a script that has this result. If the script was interrupted, its commands at the nodes are ended first,
/// and the reason says at which nodes that failed.
pub(super) async fn close_gateway(gateway: Gateway, targets: &Targets, result: Option<&mut Ending>) {
    if let Some(ended) = result
        && matches!(ended.result, EndingResult::Cancelled | EndingResult::TimedOut)
    {
        let failed = gateway.end_programs(|node| targets.sudo_password(&Name::new(node).ok()?).ok()?).await;
        if let [first, others @ ..] = &failed[..] {
            let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
            *ended.reason.get_or_insert_default() +=
                &format!("; its commands may still run on {first}{more}");
        }
    }
    gateway.close().await;
}

/// Withdraws the failed or missed hosts that an earlier attempt has listed, because this attempt may end differently.
pub(super) async fn forget_failed_nodes(work: &Work) {
    if work.task.stage.is_some() {
        work.reports.reached(TaskCheckpoint::Restarted).await;
    }
}

/// Sends the job, answers questions, passes results to `take`, and returns how the job ended. `None` if the stream ends before that.
pub(super) async fn talk(
    gateway: &Gateway,
    job: &Value,
    work: &Work,
    mut take: impl FnMut(Value) + Send,
) -> Option<Ending> {
    gateway.require(work.permit.clone());
    let mut control = gateway.control().await?;
    send(&mut control, job).await?;
    let mut line = Vec::new();
    loop {
        match receive(&mut control, &mut line).await? {
            Message::Ask { number, text, default, secret } => {
                let withdrawn = CancellationToken::new();
                let mut asking = pin!(ask(work, text, default, secret, &withdrawn));
                let answer = loop {
                    tokio::select! {
                        biased;
                        answer = &mut asking => break answer,
                        message = receive(&mut control, &mut line) => match message {
                            Some(Message::Result(result)) => take(result),
                            Some(Message::Withdraw { number: own }) if own == number => withdrawn.cancel(),
                            Some(Message::Withdraw { .. }) => {}
                            other => {
                                withdrawn.cancel();
                                let _ = asking.await;
                                return other?.into_ending();
                            }
                        },
                    }
                };
                let reply = match answer {
                    Ok(text) => json!({"answer": {"number": number, "text": text}}),
                    Err(error) => json!({"no_answer": {"number": number, "reason": error.to_string()}}),
                };
                send(&mut control, &reply).await?;
            }
            Message::Result(result) => take(result),
            // A withdrawal is ignored here, because the answer was already on its way.
            Message::Withdraw { .. } => {}
            end @ Message::End { .. } => return end.into_ending(),
        }
    }
}

impl Message {
    fn into_ending(self) -> Option<Ending> {
        let Message::End { succeeded, exit_code, reason } = self else { return None };
        let result = if succeeded { EndingResult::Succeeded } else { EndingResult::Failed };
        Some(ending(result, Some(exit_code), reason.unwrap_or_default()))
    }
}

/// Reads the next message. Cancel safe: `line` keeps what has been read of it.
async fn receive(control: &mut Control, line: &mut Vec<u8>) -> Option<Message> {
    let left = LINE_BYTES_MAX.saturating_sub(line.len() as u64);
    control.take(left).read_until(b'\n', line).await.ok()?;
    serde_json::from_slice(&std::mem::take(line)).ok()
}

#[derive(Debug, thiserror::Error)]
#[error("nobody answered in time: {question}")]
struct NoAnswer {
    question: String,
}

/// Asks a person, and returns the answer. Secrets in the question are masked.
async fn ask(
    work: &Work,
    text: String,
    default: Option<String>,
    is_secret: bool,
    withdrawn: &CancellationToken,
) -> Result<String, NoAnswer> {
    let text = work.output.cleaned(&text);
    let default = default.filter(|default| work.output.cleaned(default) == *default);
    let until = work.deadline - ANSWER_MARGIN;
    let answer = work.asker.ask_unless(text.clone(), default, is_secret, until, withdrawn).await;
    let Some(answer) = answer else { return Err(NoAnswer { question: text }) };
    let typed = answer.text.expose();
    if is_secret {
        work.output.hide(typed.as_bytes());
    }
    work.output.note(&format!("{text} - answered by {}", answer.by));
    Ok(typed.to_string())
}

async fn send(control: &mut Control, message: &Value) -> Option<()> {
    control.write_all(format!("{message}\n").as_bytes()).await.ok()
}
