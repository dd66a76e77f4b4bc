//! Lists the tasks of a script, without running it.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, anyhow, bail};
use futures::future::BoxFuture;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::timeout;

use super::environments::RUNNER;
use super::script::MODULE;
use crate::{temporary, tree};
use rscaler_sandbox::python::{Python, Runtime};
use rscaler_sandbox::{Confinement, Process, Script};

/// How long a script may take to be parsed.
const LIMIT: Duration = Duration::from_secs(10);
/// The maximum size of a script's task listing.
const LISTED_BYTES_MAX: u64 = 1 << 20;

/// What a script has, as `python/rscaler_fabric/listing.py` describes it: `fabric`, the kind of Fabric that it is for (1, or 3 for
/// Fabric 2 and 3), and `tasks`.
///
/// Reads other files below `directory`, too, because the script may import them.
///
/// # Errors
/// The script has an error, or uses no Fabric.
pub(super) async fn list(python: &Python, directory: &Path, fabfile: &Path) -> anyhow::Result<Value> {
    let runner = RUNNER.prepare(python, |_| ()).await?;
    let Runtime { interpreter, mut read } = python.runtime().await?;
    read.extend([runner.clone(), directory.to_path_buf()]);
    let confinement = Confinement { read, write: Vec::new(), offline: true };
    let mut parser = Script::new(&confinement, &interpreter);
    parser.command.arg("-uB").arg(runner.join(MODULE)).arg("list").arg(fabfile);
    parser.command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let Process { supervisor: mut process, input: _input, .. } =
        parser.start().context("Python can't be started")?;
    let output = async { tokio::try_join!(read_all(process.stdout.take()), read_all(process.stderr.take())) };
    let (stdout, stderr) =
        timeout(LIMIT, output).await.map_err(|_| anyhow!("the script takes too long to parse"))??;
    let listed: Value = serde_json::from_slice(&stdout).map_err(|_| {
        let errors = String::from_utf8_lossy(&stderr);
        anyhow!("the script can't be parsed: {}", errors.trim().lines().last().unwrap_or("no result"))
    })?;
    match (listed["error"].as_str(), listed["line"].as_u64()) {
        (Some(error), Some(line)) => Err(anyhow!("line {line}: {error}")),
        (Some(error), None) => Err(anyhow!("{error}")),
        (None, _) => Ok(listed),
    }
}

/// Reads what the parser writes.
async fn read_all(pipe: Option<impl AsyncRead + Unpin>) -> anyhow::Result<Vec<u8>> {
    let mut read = Vec::new();
    let pipe = pipe.context("Python has no pipes")?;
    pipe.take(LISTED_BYTES_MAX + 1).read_to_end(&mut read).await?;
    if read.len() as u64 > LISTED_BYTES_MAX {
        bail!("the names, arguments and descriptions of the script's tasks are longer than 1 MiB");
    }
    Ok(read)
}

/// Lists the tasks of a script that is given as text and named `name`.
///
/// # Errors
/// Like [`list`].
pub fn list_text<'a>(
    python: &'a Python,
    name: &'a str,
    script: &'a [u8],
) -> BoxFuture<'a, anyhow::Result<Value>> {
    Box::pin(async move {
        let (directory, file) = write_temporary(name, script)?;
        list(python, directory.path(), &super::package::unpacked(&file).await?).await
    })
}

/// Writes a script into a new temporary directory. Every user can read it, because the process that lists it may have another user.
fn write_temporary(name: &str, script: &[u8]) -> std::io::Result<(temporary::Directory, PathBuf)> {
    let directory = temporary::create()?;
    let file = directory.path().join(name);
    std::fs::write(&file, script)?;
    for (path, mode) in [(directory.path(), 0o755), (&*file, 0o644)] {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode))?;
    }
    Ok((directory, file))
}

/// Lists the tasks of the script at `path` in a project's archive. Without a path, it uses the script that `fab` finds in the root.
///
/// # Errors
/// Like [`list`].
pub fn list_in_project<'a>(
    python: &'a Python,
    pieces: Vec<Arc<[u8]>>,
    path: &'a str,
) -> BoxFuture<'a, anyhow::Result<Value>> {
    Box::pin(async move {
        let unpacking = tokio::task::spawn_blocking(move || {
            let directory = temporary::create()?;
            std::fs::set_permissions(directory.path(), std::fs::Permissions::from_mode(0o755))?;
            tree::unpack(&pieces, directory.path(), SystemTime::now()).map(|_| directory)
        });
        // The message leaves out the causes of an error in the archive.
        let directory = unpacking.await?.map_err(|error| anyhow!("{error}"))?;
        let paths = if path.is_empty() { vec!["fabfile.py", "fabfile"] } else { vec![path] };
        let script = paths.iter().map(|path| directory.path().join(path)).find(|script| script.exists());
        let script = script.with_context(|| format!("the project has no `{}`", paths[0]))?;
        list(python, directory.path(), &script).await
    })
}
