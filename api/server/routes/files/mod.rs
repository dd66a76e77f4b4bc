//! Additional routes of files: their plain content and their older versions.

pub(super) mod project_scripts;
pub(crate) mod projects;
pub(super) mod puts;

use std::time::Duration;

use rscaler_command::{Command, Effect, Expect, FilePut, Reply, Stored};
use rscaler_model::{Capabilities, File, Kind, Spec};
use rscaler_state::State;
use warp::http::{HeaderValue, StatusCode, header};
use warp::reply::Reply as _;

use super::ask::ask;
use super::endpoint::{Answer, Endpoint};
use super::reply;
use crate::puts::SMALL_BYTES_MAX;
use crate::request::{Request, missing};
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{FabricTasks, FileVersion, List, ListedTasks, Subject, sha256_hex};

/// How long a peer may take to parse a script. For its first script, the peer also has to prepare the parser.
const LISTING_MAX: Duration = Duration::from_secs(15);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let viewer = Access::VIEWER.on(On::Seen(Kind::File));
    vec![
        Endpoint::get(
            "/api/v1/files/{name}/versions",
            viewer,
            "Lists the stored versions of a file",
            versions,
        )
        .pages()
        .answers::<List<FileVersion>>(200, "Oldest first; at most 10."),
        Endpoint::get("/api/v1/files/{name}/content", Access::OPERATOR.on(On::Content(Kind::File)), "Returns the content of a file", content)
            .query("version", "The number of a stored version. Default: the newest one.")
            .answers_as(200, "The content.", "application/octet-stream"),
        Endpoint::get("/api/v1/files/{name}/tasks", viewer, "Lists the tasks of a Fabric script", tasks)
            .describe("The script is parsed, not run. Tasks that it imports or makes while it runs are missing.")
            .answers::<FabricTasks>(200, "Sorted by name."),
        Endpoint::put("/api/v1/files/{name}/content", Access::ADMIN, "Writes the content of a file", put)
            .describe(
                "The body is the plain content. If the file does not exist, it is created; otherwise its labels and description \
                 do not change. Use this for programs that write often: if a content is replaced after less than a minute, it \
                 is not kept as an older version, and no event is recorded.",
            )
            .guarded()
            .header("If-None-Match", "`*`: only if the file does not exist yet.")
            .takes("application/octet-stream")
            .answers_nothing(201, "The file was created. `Location` is its path.")
            .answers_nothing(204, "The content was replaced, or was the same already. `ETag` is its version."),
    ]
}

async fn tasks(request: Request) -> Answer {
    let name = request.name(0, Kind::File)?;
    request.query()?.finish()?;
    let (is_there, peer) = request.ctx.handle().read(|state| {
        let mut sessions = state.sessions();
        let able = sessions.find(|(_, session)| session.capabilities.takes(Capabilities::PYTHON));
        (state.object(Kind::File, &name).is_some(), able.map(|(peer, _)| peer))
    });
    if !is_there {
        return Err(missing(Kind::File, &name));
    }
    let peer = peer.ok_or_else(|| Problem::unavailable("no peer has Python, which reads the script"))?;
    let listed: ListedTasks = ask(&request, Some(peer), Subject::FabricTasks(name), LISTING_MAX).await?;
    reply::ok(&listed.map_err(|why| Problem::field("/content", why))?)
}

async fn versions(request: Request) -> Answer {
    let name = request.name(0, Kind::File)?;
    let query = request.query()?;
    let kept = request.ctx.handle().read(|state| {
        state.object(Kind::File, &name)?;
        Some(state.file_versions(&name).collect::<Vec<_>>())
    });
    let kept = kept.ok_or_else(|| missing(Kind::File, &name))?;
    let items = kept.into_iter().map(|(version, row)| FileVersion {
        version,
        at: row.at.into(),
        bytes: row.content.len() as u64,
        sha256: sha256_hex(&row.content),
    });
    reply::paged(query, items)
}

async fn put(mut request: Request) -> Answer {
    let name = request.name(0, Kind::File)?;
    request.query()?.finish()?;
    let expect = request.guard()?.expect();
    let content = request.bytes(File::BYTES_MAX).await?;
    let put = FilePut { name: name.clone(), file: File { content: content[..].into() }, expect };
    let Stored { effect, version } =
        store(&request, put).await.map_err(|problem| as_failed_precondition(problem, expect))?;
    // Wait until this peer has applied the change, so that the next read here returns it.
    request
        .ctx
        .wait_for(|state: &State| {
            state.object(Kind::File, &name).filter(|file| file.meta.version >= version).map(drop)
        })
        .await;
    let mut response = reply::tagged(reply::no_content()?, version);
    if effect == Effect::Created {
        *response.status_mut() = StatusCode::CREATED;
        response = reply::located(response, &format!("/api/v1/files/{name}"));
    }
    Ok(response)
}

/// Writes a content. Small ones are batched with others, unless the client sent an `Idempotency-Key`.
async fn store(request: &Request, put: FilePut) -> Result<Stored, Problem> {
    let is_named = request.request_id(0)?.is_some();
    if !is_named && put.file.content.len() <= SMALL_BYTES_MAX {
        let origin = request.origin()?;
        let ctx = &request.ctx;
        return Ok(ctx.puts().put(ctx.handle(), origin, put).await?);
    }
    match request.submit(0, Command::PutFiles(vec![put])).await? {
        Reply::Files(mut stored) if stored.len() == 1 => match stored.remove(0) {
            Ok(stored) => Ok(stored),
            Err(rejection) => Err(rejection.into()),
        },
        other => Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
    }
}

/// If a file exists despite `If-None-Match: *`, HTTP requires status 412 instead of 409.
fn as_failed_precondition(mut problem: Problem, expect: Expect) -> Problem {
    if expect == Expect::Absent && problem.status == 409 && problem.code == "conflict" {
        problem.status = StatusCode::PRECONDITION_FAILED.as_u16();
    }
    problem
}

async fn content(request: Request) -> Answer {
    let name = request.name(0, Kind::File)?;
    let mut query = request.query()?;
    let version = query.value::<u64>("version")?;
    query.finish()?;
    let found = request.ctx.handle().read(|state| match (state.spec(Kind::File, &name), version) {
        (Some(Spec::File(file)), None) => Ok(file.content.clone()),
        (Some(Spec::File(_)), Some(wanted)) => state
            .file_versions(&name)
            .find(|(version, _)| *version == wanted)
            .map(|(_, row)| row.content.clone())
            .ok_or_else(|| Problem::not_found("kept version", format!("{wanted}` of file `{name}"))),
        _ => Err(missing(Kind::File, &name)),
    })?;
    let mut response = found.to_vec().into_response();
    // Set headers that keep a browser from running the content as a page or a script.
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
    headers.insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    Ok(response)
}
