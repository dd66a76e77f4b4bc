//! Returns and searches the output of a whole run. Tasks that printed the same output form one group.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_model::secrets::sha256;
use rscaler_model::{OutputChunk, RunId, Stream, Task, TaskState};
use rscaler_state::State;
use tokio::sync::Semaphore;

use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{OutputGroup, RunOutput};

const GROUPS_MAX: usize = 200;
const TEXT_BYTES_MAX: usize = 16 << 10;
/// How many tasks are read while the state is locked.
const TASKS_AT_ONCE: usize = 200;

/// A request may read all output that a peer has, so one is served at a time.
static PERMITS: Semaphore = Semaphore::const_new(1);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/runs/{id}/output", Access::VIEWER.on(On::Run), "Shows the output of a run, grouping the hosts that printed the same", show)
            .query("search", "Only lines that contain this text, in upper or lower case. Tasks without such a line are left out.")
            .answers::<RunOutput>(200, "The output until now."),
    ]
}

async fn show(request: Request) -> Answer {
    let id: RunId = request.id(0, "run")?;
    let mut query = request.query()?;
    let search = query.text("search").map(|text| text.to_lowercase());
    query.finish()?;
    let handle = request.ctx.handle().clone();
    let tasks = handle
        .read(|state| state.run(id).map(|_| state.tasks_of(id)))
        .ok_or_else(|| Problem::not_found("run", id))?;
    let permit = PERMITS.acquire().await;
    let output = blocking::spawn(move || {
        let _permit = permit;
        let with_output = tasks.chunks(TASKS_AT_ONCE).flat_map(|ids| {
            handle.read(|state| {
                ids.iter()
                    .filter_map(|id| state.task(*id))
                    .map(|task| (Arc::clone(task), chunks_of(state, task)))
                    .collect::<Vec<_>>()
            })
        });
        group(with_output, search.as_deref())
    });
    reply::ok(&output.await.map_err(|error| Problem::internal(&error))?)
}

fn chunks_of(state: &State, task: &Task) -> Vec<Arc<OutputChunk>> {
    state.output(task.id, 0).map(|(_, chunk)| Arc::clone(chunk)).collect()
}

fn group(tasks: impl Iterator<Item = (Arc<Task>, Vec<Arc<OutputChunk>>)>, search: Option<&str>) -> RunOutput {
    let mut groups = BTreeMap::new();
    for (task, chunks) in tasks {
        let mut text = text_of(&task, &chunks);
        if let Some(search) = search {
            text = text.split_inclusive('\n').filter(|line| line.to_lowercase().contains(search)).collect();
            if text.is_empty() {
                continue;
            }
        }
        let key = (task.step, task.state, task.exit_code, sha256(&[text.as_bytes()]));
        let group = groups.entry(key).or_insert_with(|| OutputGroup {
            step: task.step,
            nodes: Vec::new(),
            task: task.id.0,
            state: task.state.into(),
            exit_code: task.exit_code,
            text: text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_string(),
            is_cut: text.len() > TEXT_BYTES_MAX,
        });
        group.is_cut |= task.output.cut_bytes + task.output.missed_bytes > 0;
        group.nodes.extend(task.node.clone());
    }
    let mut groups: Vec<OutputGroup> = groups.into_values().collect();
    let succeeded = TaskState::Succeeded.into();
    groups.sort_by_key(|group| (group.step, group.state == succeeded, group.nodes.len(), group.task));
    let more = groups.len().saturating_sub(GROUPS_MAX);
    groups.truncate(GROUPS_MAX);
    RunOutput { groups, more }
}

/// Returns a task's output as one text. The two streams are not interleaved, because the order of their chunks varies randomly.
fn text_of(task: &Task, chunks: &[Arc<OutputChunk>]) -> String {
    let mut bytes = Vec::new();
    for stream in [Stream::Stdout, Stream::Stderr] {
        for chunk in chunks.iter().filter(|chunk| chunk.stream == stream && chunk.attempt == task.attempt) {
            bytes.extend_from_slice(&chunk.bytes);
        }
        if bytes.last().is_some_and(|last| *last != b'\n') {
            bytes.push(b'\n');
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
