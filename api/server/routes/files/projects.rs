//! Additional routes of projects: their versions and files, and how they get new ones.

use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{
    Change, Command, Effect, Expect, NewVersion, ProjectChange, Reply, StartRun, StartStep,
};
use rscaler_model::{
    ActionKind, Capabilities, Digest, File, Kind, Name, OnFailure, Piece, Scope, Spec, SyncProjectAction,
    Target,
};
use rscaler_state::State;
use warp::http::{HeaderValue, header};

use super::project_scripts;
use crate::blocking;
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::runs::act;
use crate::routes::{ask, reply};
use rscaler_access::{Access, On};
use rscaler_archive::{Entry, EntryKind};
use rscaler_types::Problem;
use rscaler_types::{
    FabricTasks, List, ListedTasks, ProjectFile, ProjectFiles, ProjectPush, ProjectPushed, ProjectState,
    RunStarted, Subject,
};

/// How long a peer may take to unpack a project and parse a script.
const LISTING_MAX: Duration = Duration::from_secs(25);
const VERSION: &str = "The number of a stored version. Default: the newest one.";

type Pieces = Vec<Arc<[u8]>>;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let viewer = Access::VIEWER.on(On::Seen(Kind::Project));
    vec![
        Endpoint::get("/api/v1/project-states", Access::VIEWER.somewhere(), "Lists the versions of all projects", states)
            .pages()
            .answers::<List<ProjectState>>(200, "Sorted by name."),
        Endpoint::get("/api/v1/projects/{name}/state", viewer, "Shows the versions of a project", state)
            .answers::<ProjectState>(200, "Its versions, and how it was last fetched."),
        Endpoint::get("/api/v1/projects/{name}/files", viewer, "Lists the files of a project", files)
            .query("version", VERSION)
            .answers::<ProjectFiles>(200, "Sorted by path."),
        Endpoint::get("/api/v1/projects/{name}/content", Access::OPERATOR.on(On::Content(Kind::Project)), "Returns the files of a project, or one of them", content)
            .query("version", VERSION)
            .query("path", "One file of up to 8 MiB. Default: all of them, as a `tar.gz` archive.")
            .answers_as(200, "The content.", "application/octet-stream"),
        Endpoint::get("/api/v1/projects/{name}/tasks", viewer, "Lists the tasks of a Fabric script in a project", tasks)
            .describe("The script is parsed, not run. Tasks that it makes while it runs are missing.")
            .query("path", "The script. Default: `fabfile.py` or `fabfile`.")
            .answers::<FabricTasks>(200, "Sorted by name."),
        Endpoint::post("/api/v1/projects/{name}/versions", Access::ADMIN, "Adds a version to a project", push)
            .describe(
                "The answer names the pieces that are not stored yet: send each to `POST /api/v1/projects/{name}/pieces`, and \
                 repeat this request. If the project does not exist, it is created with its first version.",
            )
            .body::<ProjectPush>()
            .answers::<ProjectPushed>(200, "The version, or the pieces that are missing."),
        Endpoint::post("/api/v1/projects/{name}/pieces", Access::ADMIN, "Stores a piece of a new version", add_piece)
            .describe("The body is the piece, at most 2 MiB. It is deleted after an hour unless a version uses it.")
            .takes("application/octet-stream")
            .answers_nothing(204, "The piece is stored."),
        Endpoint::post("/api/v1/projects/{name}/sync", Access::OPERATOR, "Fetches the repository of a project", sync)
            .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
    ]
}

fn state_of(state: &State, name: &Name) -> ProjectState {
    let history = state.project_history(name).cloned().unwrap_or_default();
    let (synced, sync_failure) =
        history.last_sync.clone().map_or((None, None), |(at, why)| (Some(at.into()), why));
    let versions = history.versions.iter().rev().map(Into::into).collect();
    ProjectState { project: name.clone(), versions, synced, sync_failure }
}

async fn states(request: Request) -> Answer {
    let caller = request.caller()?;
    let states: Vec<ProjectState> = request.ctx.handle().read(|state| {
        let is_seen = caller.name_filter(state, Kind::Project);
        let names = state.objects_of(Kind::Project).map(|(name, _)| name);
        names.filter(|name| is_seen(name)).map(|name| state_of(state, name)).collect()
    });
    reply::paged(request.query()?, states)
}

async fn state(request: Request) -> Answer {
    let name = request.name(0, Kind::Project)?;
    request.query()?.finish()?;
    let found = request.ctx.handle().read(|state| state.project(&name).map(|_| state_of(state, &name)));
    reply::ok(&found.ok_or_else(|| missing(Kind::Project, &name))?)
}

/// The number and the pieces of a version, or of the newest one.
fn stored(request: &Request, wanted: Option<u64>) -> Result<(u64, Pieces), Problem> {
    let name = request.name(0, Kind::Project)?;
    request.ctx.handle().read(|state| {
        state.project(&name).ok_or_else(|| missing(Kind::Project, &name))?;
        let mut versions = state.project_history(&name).into_iter().flat_map(|history| &history.versions);
        let version = versions.rfind(|version| wanted.is_none_or(|wanted| version.number == wanted));
        let found =
            version.and_then(|version| Some((version.number, state.project_pieces(&version.content)?)));
        found.ok_or_else(|| match wanted {
            Some(wanted) => Problem::not_found("kept version", format!("{wanted}` of project `{name}")),
            None => Problem::not_found("version of project", &name),
        })
    })
}

/// Reads an archive on a thread of its own, as soon as the caller gets a permit.
async fn run_with_parsing_permit<T: Send + 'static>(
    request: &Request,
    read: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let permit = request.ctx.parsing().acquire(&request.caller()?.actor).await?;
    blocking::spawn(move || (read(), permit).0).await.map_err(|error| Problem::internal(&error))
}

async fn files(request: Request) -> Answer {
    let mut query = request.query()?;
    let (version, pieces) = stored(&request, query.value("version")?)?;
    query.finish()?;
    let files = run_with_parsing_permit(&request, move || list(&pieces))
        .await?
        .map_err(|error| Problem::internal(&error))?;
    reply::ok(&ProjectFiles { version, files })
}

fn list(pieces: &Pieces) -> io::Result<Vec<ProjectFile>> {
    let mut files = Vec::new();
    rscaler_archive::read(pieces, |entry, content| {
        let (bytes, link) = match &entry.kind {
            EntryKind::File(bytes) if entry.is_counted() => (*bytes, None),
            EntryKind::Link(target) if entry.is_counted() => (0, Some(target.display().to_string())),
            _ => return Ok(()),
        };
        let tool = project_scripts::tool_of(&entry.path, content)?.map(String::from);
        let path = entry.path.display().to_string();
        let mode = format!("{:03o}", entry.mode);
        files.push(ProjectFile { path, bytes, mode, link, tool });
        Ok(())
    })?;
    files.sort_by(|a, b| Path::new(&a.path).cmp(Path::new(&b.path)));
    Ok(files)
}

async fn content(request: Request) -> Answer {
    let mut query = request.query()?;
    let (_, pieces) = stored(&request, query.value("version")?)?;
    let path = query.text("path");
    query.finish()?;
    let content = match path {
        Some(path) => run_with_parsing_permit(&request, move || one_file(&pieces, &path)).await??,
        None => pieces.concat(),
    };
    let mut response = reply::text("application/octet-stream", content)?;
    // Send the content as a download, so that a browser never runs it.
    response.headers_mut().insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    Ok(response)
}

fn one_file(pieces: &Pieces, path: &str) -> Result<Vec<u8>, Problem> {
    let mut found = Err(Problem::not_found("file in this project at", path));
    let wanted = Path::new(path).strip_prefix(".").unwrap_or(Path::new(path));
    rscaler_archive::read(pieces, |entry: &Entry, from: &mut dyn Read| -> io::Result<()> {
        // A name that is not UTF-8 is requested in the form in which it is listed.
        if Path::new(&*entry.path.to_string_lossy()) == wanted {
            found = content_of(entry, from, path)?;
        }
        Ok(())
    })
    .map_err(|error| Problem::internal(&error))?;
    found
}

/// Reads an entry of an archive. The inner error says why the entry can't be downloaded as a file.
fn content_of(entry: &Entry, from: &mut dyn Read, path: &str) -> io::Result<Result<Vec<u8>, Problem>> {
    let refusal = match &entry.kind {
        EntryKind::File(bytes) if *bytes <= File::BYTES_MAX as u64 => {
            let mut content = Vec::new();
            from.read_to_end(&mut content)?;
            return Ok(Ok(content));
        }
        EntryKind::File(_) => Problem::too_large("this file has more than 8 MiB: get the whole project"),
        EntryKind::Link(target) => {
            Problem::conflict(format!("`{path}` is a link to `{}`: ask for that", target.display()))
        }
        EntryKind::Directory => Problem::conflict(format!("`{path}` is a directory")),
    };
    Ok(Err(refusal))
}

async fn tasks(request: Request) -> Answer {
    let project = request.name(0, Kind::Project)?;
    let mut query = request.query()?;
    let path = query.text("path").unwrap_or_default();
    query.finish()?;
    if path.starts_with('/') || path.split('/').any(|part| part == "..") {
        return Err(Problem::malformed(
            "parameter `path` must be relative to the project's root, without `..`",
        ));
    }
    stored(&request, None)?;
    let peer =
        request.ctx.handle().read(|state| ask::peer_with(state, &[Capabilities::PYTHON.to_string()].into()));
    let peer = peer.ok_or_else(|| Problem::unavailable("no peer has Python, which reads the script"))?;
    let listed: ListedTasks =
        ask::ask(&request, Some(peer), Subject::ProjectTasks { project, path }, LISTING_MAX).await?;
    reply::ok(&listed.map_err(|why| Problem::field("/path", why))?)
}

async fn add_piece(mut request: Request) -> Answer {
    request.name(0, Kind::Project)?;
    request.query()?.finish()?;
    let content = request.bytes(Piece::BYTES_MAX).await?;
    // Storing a piece twice changes nothing, so no answer has to be remembered.
    let command = Command::Project(ProjectChange::AddPiece(content[..].into()));
    request.ctx.handle().submit(request.origin()?, command).await?;
    reply::no_content()
}

/// Says whether the control plane has all pieces of an archive that a client has listed.
pub(crate) enum Archive {
    /// All pieces are stored, and they form a valid archive with this many files and bytes.
    Stored { pieces: Vec<Digest>, files: u32, bytes: u64 },
    /// These pieces are not stored.
    Lacks(Vec<String>),
}

pub(crate) async fn read_archive(request: &Request, hashes: &[String]) -> Result<Archive, Problem> {
    let digests: Option<Vec<Digest>> =
        hashes.iter().map(|hash| Digest::try_from(hex::decode(hash).ok()?).ok()).collect();
    let digests = digests.filter(|all| (1..=rscaler_model::ProjectVersion::PIECES_MAX).contains(&all.len()));
    let pieces = digests
        .ok_or_else(|| Problem::field("/pieces", "1 to 4096 SHA-256 hashes, in hexadecimal digits"))?;
    // The pieces may have just been sent to another peer.
    request.ctx.handle().linearize().await?;
    let contents: Vec<_> = request
        .ctx
        .handle()
        .read(|state| pieces.iter().map(|piece| state.project_piece(piece).cloned()).collect());
    let missing = pieces.iter().zip(&contents).filter(|(_, content)| content.is_none());
    let missing: Vec<String> = missing.map(|(piece, _)| hex::encode(piece)).collect();
    if !missing.is_empty() {
        return Ok(Archive::Lacks(missing));
    }
    let contents: Pieces = contents.into_iter().flatten().collect();
    let entries =
        run_with_parsing_permit(request, move || rscaler_archive::read(&contents, |_, _| Ok(()))).await?;
    let entries = entries.map_err(|error| {
        Problem::field("/pieces", format!("this is not an archive of a project: {error}"))
    })?;
    let (files, bytes) = rscaler_archive::totals(&entries);
    Ok(Archive::Stored { pieces, files, bytes })
}

async fn push(mut request: Request) -> Answer {
    let project = request.name(0, Kind::Project)?;
    request.query()?.finish()?;
    let ProjectPush { pieces } = request.json().await?;
    let archive = read_archive(&request, &pieces).await?;
    let known = request.ctx.handle().read(|state| state.project(&project).cloned());
    if known.as_ref().is_some_and(|known| known.git.is_some()) {
        let advice = format!("push there, and run `rscaler projects sync {project}`");
        return Err(Problem::conflict(format!("project `{project}` comes from its repository: {advice}")));
    }
    let (pieces, files, bytes) = match archive {
        Archive::Stored { pieces, files, bytes } => (pieces, files, bytes),
        Archive::Lacks(missing) => return reply::ok(&ProjectPushed { missing, ..ProjectPushed::default() }),
    };
    if known.is_none() {
        let name = project.clone();
        let spec = Spec::Project(Box::default());
        let put = Change::Put {
            name,
            spec,
            labels: Default::default(),
            description: String::new(),
            expect: Expect::Absent,
        };
        request.submit(1, Command::Configure(vec![put])).await?;
    }
    let version = NewVersion { project: project.clone(), pieces, files, bytes, commit: None };
    let reply = request.submit(0, Command::Project(ProjectChange::AddVersion(version))).await?;
    let Some(stored) = (if let Reply::Configured(changed) = &reply { changed.first() } else { None }) else {
        return Err(Problem::internal(&format!("an unexpected reply: {reply:?}")));
    };
    request
        .ctx
        .wait_for(|state| {
            let current = state.current_version(&project)?;
            (current.number >= stored.version).then_some(())
        })
        .await;
    let changed = stored.effect != Effect::Unchanged;
    let pushed = ProjectPushed { missing: Vec::new(), version: Some(stored.version), changed };
    reply::ok(&pushed)
}

async fn sync(request: Request) -> Answer {
    let project = request.name(0, Kind::Project)?;
    request.query()?.finish()?;
    request.referred(|state| check_has_repository(state, &project)).await?;
    let kind = ActionKind::SyncProject(SyncProjectAction { project });
    let timeout: Duration = kind.content().timeout_default();
    let what = act::inline(
        &request,
        kind,
        &rscaler_types::RunRequest { timeout: Some(timeout.into()), ..Default::default() },
    )?;
    let step =
        StartStep { what, target: Target::Nowhere, on_failure: OnFailure::Stop, with: Default::default() };
    let reply =
        request.submit(0, Command::StartRun(StartRun { scope: Scope::default(), steps: vec![step] })).await?;
    act::started(&request, &reply).await
}

fn check_has_repository(state: &State, project: &Name) -> Result<(), Problem> {
    match state.project(project).map(|project| &project.git) {
        Some(Some(_)) => Ok(()),
        Some(None) => Err(Problem::conflict(format!(
            "project `{project}` has no repository: upload its files with `rscaler projects push`"
        ))),
        None => Err(missing(Kind::Project, project)),
    }
}
