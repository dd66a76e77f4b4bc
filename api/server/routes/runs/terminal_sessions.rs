//! Lists what people did in terminals, and returns the recordings.

use std::sync::Arc;

use rscaler_model::{ActionKind, Cause, Name, RunId, Stream};
use rscaler_state::State;

use super::page;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{List, TerminalSession};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/terminal-sessions",
            Access::VIEWER.somewhere(),
            "Lists what people did in terminals, newest first",
            list,
        )
        .pages()
        .query("node", "Only sessions on this host.")
        .answers::<List<TerminalSession>>(
            200,
            "One page. It may have fewer than `limit` items although `next` is not `null`.",
        ),
        Endpoint::get(
            "/api/v1/terminal-sessions/{id}/recording",
            Access::TERMINALS.on(On::Run),
            "Returns the recording of a session",
            recording,
        )
        .describe("In the format of asciinema (asciicast v2). Long recordings are cut in the middle. What was typed is not recorded.")
        .answers_as(200, "The recording.", "application/x-asciicast"),
    ]
}

/// Converts a run to a terminal session. Returns `None` if the run is not a terminal.
fn session(state: &State, run: &rscaler_model::Run) -> Option<TerminalSession> {
    let [step] = &run.steps[..] else { return None };
    let plan = state.plan(&step.plan)?;
    let (ActionKind::Terminal(terminal), Cause::Person(origin)) = (&plan.kind, &run.cause) else {
        return None;
    };
    let task = state.task(step.tasks.first)?;
    Some(TerminalSession {
        id: run.id.0,
        node: run.scope.node.clone()?,
        by: origin.actor.to_string(),
        from: origin.address.map(|address| address.to_string()),
        command: terminal.command.clone(),
        started: run.created.into(),
        ended: run.finished.map(Into::into),
        exit_code: task.exit_code,
        reason: task.reason.clone(),
        bytes: task.output.head_bytes + task.output.tail_bytes,
        peer: task.peer().and_then(|peer| state.peer(peer)).map(|peer| peer.name.clone()),
    })
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<u64>(&mut query)?.map(RunId);
    let node = query.value::<Name>("node")?;
    query.finish()?;
    let caller = request.caller()?;
    let page = request.ctx.handle().read(|state| {
        let runs = state.runs_before(before).map(|run| {
            let is_wanted = node.is_none() || run.scope.node == node;
            let found = if is_wanted { session(state, run) } else { None };
            match found {
                Some(found) if caller.sees(state, &ResourceRef::Run(run.id)) => (run.id.0, Some(found)),
                _ => (run.id.0, None),
            }
        });
        page(runs, limit, Option::is_some)
    });
    let items = page.found.into_iter().flatten().collect();
    reply::ok(&List { items, next: page.next.map(|id| id.to_string()) })
}

async fn recording(request: Request) -> Answer {
    let id: RunId = request.id(0, "session")?;
    request.query()?.finish()?;
    let chunks = request.ctx.handle().read(|state| {
        let run = state.run(id).filter(|run| session(state, run).is_some())?;
        let chunks = state.output(run.steps.first()?.tasks.first, 0).map(|(_, chunk)| Arc::clone(chunk));
        Some(chunks.filter(|chunk| chunk.stream == Stream::Recording).collect::<Vec<_>>())
    });
    let chunks = chunks.ok_or_else(|| Problem::not_found("session", id))?;
    let text: Vec<u8> = chunks.iter().flat_map(|chunk| chunk.bytes.iter().copied()).collect();
    reply::text("application/x-asciicast", whole_lines(&text))
}

/// Drops the incomplete lines that were left when the middle of the recording was removed.
fn whole_lines(text: &[u8]) -> Vec<u8> {
    text.split_inclusive(|byte| *byte == b'\n').filter(|line| is_json(line)).flatten().copied().collect()
}

fn is_json(line: &[u8]) -> bool {
    serde_json::from_slice::<serde::de::IgnoredAny>(line).is_ok()
}

#[cfg(test)]
mod tests {
    use super::whole_lines;

    #[test]
    fn what_is_left_of_cut_lines_is_dropped() {
        let text = b"{\"version\": 2}\n[0.5, \"o\", \"a\"]\n[0.7, \"o, \"o\", \"b\"]\n[9, \"o\", \"c\"]\n[10";
        assert_eq!(whole_lines(text), b"{\"version\": 2}\n[0.5, \"o\", \"a\"]\n[9, \"o\", \"c\"]\n");
    }
}
