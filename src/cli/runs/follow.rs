//! Prints the output of a run's tasks, as it is written or afterwards.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use rscaler_client::{Client, Error, ITEMS_MAX, TaskFilter};
use rscaler_types::{Output, Run, RunState, StepState, Stream, Task, TaskOutput, TaskState, Transcript};
use serde_json::Value;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::questions::Questions;
use crate::failure::{Done, Failure};
use crate::output::{self, printable, printable_with_colours, value};

/// How often to check whether more tasks have begun, or the run has ended. Most commands are short, so the first checks follow
/// each other quickly.
const LOOK_INTERVAL: Duration = Duration::from_millis(300);
const LOOK_FIRST: Duration = Duration::from_millis(20);
/// The most tasks whose output is followed at once, because a peer limits the open streams of a caller. The output of
/// more tasks is printed when others have ended.
const FOLLOWED_MAX: usize = 64;
/// How long to wait if a peer refuses another stream. No output is lost meanwhile, because peers keep it.
const FULL_PAUSE: Duration = Duration::from_secs(2);

/// The pauses between these checks.
fn pauses() -> impl Iterator<Item = Duration> {
    std::iter::successors(Some(LOOK_FIRST), |pause| Some((*pause * 3 / 2).min(LOOK_INTERVAL)))
}

/// Prints the output of a run as it is written, until the run ends. With `names_nodes`, each line begins with its host.
/// Returns the run.
pub(crate) async fn run(client: &Client, id: u64, names_nodes: bool) -> Result<Run, Failure> {
    let mut followed = BTreeSet::new();
    let mut readers: JoinSet<Done> = JoinSet::new();
    let places = Arc::new(Semaphore::new(FOLLOWED_MAX));
    // The first error. The output of the other tasks is printed nevertheless.
    let mut read = Ok(());
    let mut pauses = pauses();
    let mut questions = Questions::new(client);
    let mut held = None;
    let mut shown_step = None;
    loop {
        let run = client.run(id).await?;
        if std::mem::replace(&mut held, why_held(&run)) != held {
            held.iter().for_each(|why| eprintln!("{why}"));
        }
        let over = run.state != RunState::Running;
        let tasks = client.tasks(&TaskFilter::of_run(id), ITEMS_MAX).await?;
        questions.look(&tasks);
        // Tasks come newest first. What the steps have printed is shown in their order.
        for task in tasks.into_iter().rev() {
            if task.started.is_some() && run.steps.len() > 1 && shown_step < Some(task.step) {
                read = read.and(join(&mut readers, true).await?);
                shown_step = Some(task.step);
                eprintln!(
                    "step {} of {}: {}",
                    task.step + 1,
                    run.steps.len(),
                    super::summary(&task.action, &task.summary)
                );
            }
            let begun = !matches!(task.state, TaskState::Queued | TaskState::Assigned);
            if begun && followed.insert(task.id) {
                let prefix = task.node.as_ref().filter(|_| names_nodes).map(ToString::to_string);
                let client = client.clone();
                let places = Arc::clone(&places);
                readers.spawn(async move {
                    let _place = places.acquire_owned().await;
                    follow_task(&client, task.id, prefix.as_deref()).await
                });
            }
        }
        read = read.and(join(&mut readers, over).await?);
        if over {
            return read.map(|()| run);
        }
        tokio::time::sleep(pauses.next().unwrap_or(LOOK_INTERVAL)).await;
    }
}

/// Collects the readers that have ended, or waits for all. Returns their first error, and fails if standard output was closed.
async fn join(readers: &mut JoinSet<Done>, waits: bool) -> Result<Done, Failure> {
    let mut read = Ok(());
    while let Some(reader) = if waits { readers.join_next().await } else { readers.try_join_next() } {
        match reader.map_err(|error| Failure::Failed(error.to_string()))? {
            Err(Failure::Status(status)) => return Err(Failure::Status(status)),
            done => read = read.and(done),
        }
    }
    Ok(read)
}

/// How messages name a task: by its host, if it has a single one. That of a playbook has many.
pub(crate) fn subject(task: &Task) -> String {
    task.node.as_ref().map_or_else(|| format!("task {}", task.id), ToString::to_string)
}

/// Why a run waits, and what a person can do to continue it.
pub(crate) fn why_held(run: &Run) -> Option<String> {
    let id = run.id;
    if let Some(index) = run.steps.iter().position(|step| step.state == StepState::NeedsApproval) {
        return Some(format!(
            "step {} needs approval: `rscaler runs approve {id}` or `rscaler runs reject {id}`",
            index + 1
        ));
    }
    let waits =
        run.state == RunState::Running && run.steps.get(run.current as usize)?.state == StepState::Waiting;
    let paused = run.paused.then(|| format!("it is paused: `rscaler runs resume {id}`"));
    paused.or_else(|| run.reason.as_deref().filter(|_| waits).map(printable))
}

/// Waits until a run ends, and returns it.
pub(crate) async fn end(client: &Client, id: u64) -> Result<Run, Failure> {
    let mut pauses = pauses();
    let mut questions = Questions::new(client);
    loop {
        let run = client.run(id).await?;
        if run.state != RunState::Running {
            return Ok(run);
        }
        questions.look(&client.tasks(&TaskFilter::of_run(id), ITEMS_MAX).await?);
        tokio::time::sleep(pauses.next().unwrap_or(LOOK_INTERVAL)).await;
    }
}

/// Prints the output of a task as it is written, until the task ends.
pub(crate) async fn follow_task(client: &Client, id: u64, prefix: Option<&str>) -> Done {
    let mut printer = Printer::new(id, prefix);
    let mut outputs = client.follow(id, 0);
    let mut is_told = false;
    while let Some(output) = outputs.next().await {
        match output {
            Ok(output) => printer.print(&output)?,
            Err(Error::Problem(problem)) if problem.code == "too_many_streams" => {
                if !std::mem::replace(&mut is_told, true) {
                    eprintln!("the output of task {id} has to wait: {problem}");
                }
                tokio::time::sleep(FULL_PAUSE).await;
                outputs = client.follow(id, printer.transcript.next());
            }
            Err(error) => return Err(error.into()),
        }
    }
    printer.finish()
}

/// Prints the output that a task has written until now: with `tail`, only so many lines of its end.
pub(crate) async fn print_task(client: &Client, id: u64, prefix: Option<&str>, tail: Option<usize>) -> Done {
    let mut printer = Printer { tail, ..Printer::new(id, prefix) };
    printer.print(&client.output(id, 0).await?)?;
    printer.finish()
}

fn last_lines(text: &[u8], count: usize) -> &[u8] {
    let bytes: usize = text.split_inclusive(|byte| *byte == b'\n').rev().take(count).map(<[u8]>::len).sum();
    &text[text.len() - bytes..]
}

/// The JSON value of a run, with its `tasks` and the `stdout` and `stderr` of each.
pub(crate) async fn with_output(client: &Client, run: &Run) -> Result<Value, Failure> {
    let mut tasks = Vec::new();
    for task in client.tasks(&TaskFilter::of_run(run.id), ITEMS_MAX).await?.iter().rev() {
        let output = client.output(task.id, 0).await?;
        let mut shown = value(task)?;
        for (name, stream) in [("stdout", Stream::Stdout), ("stderr", Stream::Stderr)] {
            let chunks = output.chunks.iter().filter(|chunk| chunk.stream == stream);
            let bytes: Vec<u8> = chunks.flat_map(|chunk| chunk.bytes()).collect();
            shown[name] = String::from_utf8_lossy(&bytes).into();
        }
        warn_of_gaps(&subject(task), output.bytes);
        tasks.push(shown);
    }
    let mut shown = value(run)?;
    shown["tasks"] = tasks.into();
    Ok(shown)
}

/// Warns on standard error if a part of a task's output is missing.
fn warn_of_gaps(who: &str, bytes: TaskOutput) {
    if bytes.cut > 0 {
        eprintln!(
            "{who}: the output is not complete: {} bytes were cut from its middle, because only 4 MiB of a task are kept",
            bytes.cut
        );
    }
    if bytes.missed > 0 {
        eprintln!(
            "{who}: the output is not complete: {} bytes came faster than they could be kept",
            bytes.missed
        );
    }
}

/// Writes the output of a task to standard output. Without a prefix, the bytes are written as they are, as `ssh` does.
/// With several hosts, each line gets its host as a prefix; then whole lines are written, and control characters that
/// could forge the line of another host are escaped on a terminal.
struct Printer<'a> {
    task: u64,
    transcript: Transcript,
    bytes: TaskOutput,
    prefix: Option<&'a str>,
    /// The beginning of a line whose end has not arrived yet.
    pending: Vec<u8>,
    /// Only so many lines at the end of each piece of output are written.
    tail: Option<usize>,
}

impl Printer<'_> {
    fn new(task: u64, prefix: Option<&str>) -> Printer<'_> {
        let transcript = Transcript::new(0, None);
        Printer { task, transcript, bytes: TaskOutput::default(), prefix, pending: Vec::new(), tail: None }
    }

    fn print(&mut self, output: &Output) -> Done {
        self.bytes = output.bytes;
        let text = self.transcript.push(output);
        let text = self.tail.map_or(&text[..], |count| last_lines(&text, count));
        let Some(prefix) = self.prefix else { return output::bytes(text) };
        self.pending.extend_from_slice(text);
        let Some(end) = self.pending.iter().rposition(|byte| *byte == b'\n') else { return Ok(()) };
        let rest = self.pending.split_off(end + 1);
        write_lines(prefix, &std::mem::replace(&mut self.pending, rest))
    }

    fn finish(mut self) -> Done {
        if let Some(prefix) = self.prefix
            && !self.pending.is_empty()
        {
            self.pending.push(b'\n');
            write_lines(prefix, &self.pending)?;
        }
        if self.transcript.has_gaps() {
            warn_of_gaps(
                &self.prefix.map_or_else(|| format!("task {}", self.task), str::to_string),
                self.bytes,
            );
        }
        Ok(())
    }
}

fn write_lines(prefix: &str, lines: &[u8]) -> Done {
    if std::io::stdout().is_terminal() {
        return output::bytes(for_terminal(prefix, lines).as_bytes());
    }
    let mut out = Vec::new();
    for line in lines.split_inclusive(|byte| *byte == b'\n') {
        out.extend_from_slice(format!("{prefix} | ").as_bytes());
        out.extend_from_slice(line);
    }
    output::bytes(&out)
}

/// Adds the prefix to each line, and escapes control characters but those that set colours. Colours end with their line.
fn for_terminal(prefix: &str, lines: &[u8]) -> String {
    let mut shown = String::new();
    for line in String::from_utf8_lossy(lines).lines() {
        // After a carriage return, the terminal would overwrite the prefix. So the text after it, such as a progress
        // bar, gets its own line.
        for part in line.trim_matches('\r').split('\r') {
            let end = if part.contains('\x1b') { "\x1b[0m" } else { "" };
            shown += &format!("{prefix} | {}{end}\n", printable_with_colours(part));
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_counts_with_and_without_its_end() {
        for (text, count, tail) in
            [("a\nb\nc\n", 2, "b\nc\n"), ("a\nb", 1, "b"), ("a\n", 5, "a\n"), ("a\n", 0, "")]
        {
            assert_eq!(last_lines(text.as_bytes(), count), tail.as_bytes());
        }
    }

    #[test]
    fn a_node_cannot_forge_another_nodes_line_on_a_terminal() {
        for (said, shown) in [
            ("fine\r\n\nok\n", "web01 | fine\nweb01 | \nweb01 | ok\n"),
            ("\r10%\r20%\n", "web01 | 10%\nweb01 | 20%\n"),
            ("x\rweb02 | down\n", "web01 | x\nweb01 | web02 | down\n"),
            ("\x1b[A\x1b[31mred\n", "web01 | \\u{1b}[A\x1b[31mred\x1b[0m\n"),
        ] {
            assert_eq!(for_terminal("web01", said.as_bytes()), shown);
        }
        assert_eq!(for_terminal("web01", b"\x9b2A\n"), "web01 | \u{fffd}2A\n");
    }
}
