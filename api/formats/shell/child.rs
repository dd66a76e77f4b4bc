//! Runs the parser in a child process, and remembers its results.
//!
//! A single line can make the parser panic, overflow its stack, backtrack for hours or allocate without end, and it can't be
//! interrupted. Only the limits of a process bound all of that.

use std::io;
use std::process::{ExitCode, Stdio};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use quick_cache::Weighter;
use quick_cache::sync::Cache;
use ring::digest::{SHA256, digest};
use rustix::process::{Resource, Rlimit, setrlimit};
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;

use crate::flow::{self, Usages};

/// The hidden command of the child process.
pub const COMMAND: &str = "parse-script";
const MEMORY_BYTES_MAX: u64 = 128 << 20;
const STACK_BYTES_MAX: u64 = 8 << 20;
const CPU_SECONDS_MAX: u64 = 2;
/// The time limit for one analysis, including the wait for a permit to start a child process.
const TIMEOUT: Duration = Duration::from_secs(30);
const CHILDREN_MAX: usize = 2;
const CACHE_BYTES_MAX: u64 = 8 << 20;
const SCRIPTS_EXPECTED: usize = 256;

type ScriptHash = Vec<u8>;
/// The analysis is `None` if the script can't be parsed within the limits.
type Analysis = Option<Arc<Usages>>;

static PROGRAM: OnceLock<&'static str> = OnceLock::new();
static CHILD_PERMITS: Semaphore = Semaphore::const_new(CHILDREN_MAX);
/// Caches analyses by the hash of the script, because the tasks of a step share one script and the web page polls the list of issues.
static CACHE: LazyLock<Cache<ScriptHash, Analysis, ByBytes>> =
    LazyLock::new(|| Cache::with_weighter(SCRIPTS_EXPECTED, CACHE_BYTES_MAX, ByBytes));

#[derive(Clone)]
struct ByBytes;

impl Weighter<ScriptHash, Analysis> for ByBytes {
    fn weight(&self, _: &ScriptHash, analysis: &Analysis) -> u64 {
        const SCRIPT_BYTES: u64 = 512;
        const VARIABLE_BYTES: u64 = 64;
        let names = analysis.iter().flat_map(|usages| usages.keys());
        SCRIPT_BYTES + names.map(|name| VARIABLE_BYTES + name.len() as u64).sum::<u64>()
    }
}

/// Sets the program that is started as the child process. It must call [`run`] for [`COMMAND`]. If no program is set, as in a test,
/// scripts are parsed on a thread, without limits.
pub fn use_program(path: &'static str) {
    PROGRAM.get_or_init(|| path);
}

/// The child process: reads a script from its standard input, and prints the analysis.
pub fn run() -> ExitCode {
    for (resource, limit) in [
        (Resource::Data, MEMORY_BYTES_MAX),
        (Resource::Stack, STACK_BYTES_MAX),
        (Resource::Cpu, CPU_SECONDS_MAX),
        (Resource::Core, 0),
    ] {
        // The error is ignored, because the call fails if the limit is already lower.
        let _ = setrlimit(resource, Rlimit { current: Some(limit), maximum: Some(limit) });
    }
    let Ok(script) = io::read_to_string(io::stdin()) else { return ExitCode::FAILURE };
    serde_json::to_writer(io::stdout(), &flow::analyse(&script))
        .map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

/// Returns the cached analysis of a script, or analyses it. Failures that the script did not cause, such as an I/O error, are not
/// cached.
pub(crate) async fn analyse(script: &str) -> Analysis {
    let hash = digest(&SHA256, script.as_bytes()).as_ref().to_vec();
    if let Some(analysis) = CACHE.get(&hash) {
        return analysis;
    }
    let script = script.to_string();
    // The spawned task continues if the caller stops waiting. Otherwise a busy peer might never finish a slow script.
    let parsing = tokio::spawn(async move {
        tokio::time::timeout(TIMEOUT, CACHE.get_or_insert_async(&hash, analyse_anew(script))).await?
    });
    let analysis: io::Result<Analysis> = parsing.await.unwrap_or_else(|error| Err(error.into()));
    analysis.unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot run the parser for scripts");
        None
    })
}

async fn analyse_anew(script: String) -> io::Result<Analysis> {
    let _permit = CHILD_PERMITS.acquire().await.map_err(io::Error::other)?;
    let Some(program) = PROGRAM.get() else {
        return Ok(tokio::task::spawn_blocking(move || flow::analyse(&script)).await?.map(Arc::new));
    };
    let mut command = tokio::process::Command::new(program);
    command.arg(COMMAND).env_clear().stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.kill_on_drop(true).spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(script.as_bytes()).await?;
    }
    let output = child.wait_with_output().await?;
    // A child that has reached a limit prints nothing.
    Ok(serde_json::from_slice(&output.stdout).unwrap_or(None))
}
