//! Files that tasks have left behind.

use rscaler_model::TaskId;
use warp::http::{HeaderValue, header};
use warp::reply::Reply as _;

use super::find_task;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{List, TaskFile};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/tasks/{id}/files",
            Access::VIEWER.on(On::Task),
            "Lists the files that a task has left behind",
            list,
        )
        .describe(
            "For example those that a Fabric script fetched from its host. They are deleted with the run.",
        )
        .pages()
        .answers::<List<TaskFile>>(200, "One page."),
        Endpoint::get(
            "/api/v1/tasks/{id}/files/{name}",
            Access::OPERATOR.on(On::Task),
            "Returns a file that a task has left behind",
            content,
        )
        .describe("Secrets in files are not masked, so viewers can't read them.")
        .answers_as(200, "The content.", "application/octet-stream"),
    ]
}

async fn list(request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    let query = request.query()?;
    find_task(&request, id)?;
    let files: Vec<TaskFile> = request.ctx.handle().read(|state| {
        let files = state.files_of(id).filter(|(_, file)| file.name != rscaler_state::RESULT_FILE);
        files
            .map(|(_, file)| TaskFile { name: file.name.clone(), bytes: file.content.len() as u64 })
            .collect()
    });
    reply::paged(query, files)
}

async fn content(request: Request) -> Answer {
    let id: TaskId = request.id(0, "task")?;
    let name = request.param(1).to_string();
    request.query()?.finish()?;
    let content = request.ctx.handle().read(|state| {
        let mut files = state.files_of(id);
        files.find(|(_, file)| file.name == name).map(|(_, file)| file.content.clone())
    });
    let content = content.ok_or_else(|| Problem::not_found("file", name))?;
    let mut response = content.to_vec().into_response();
    // Set headers that keep a browser from running the content as a page or a script.
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers.insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    Ok(response)
}
