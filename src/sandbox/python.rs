//! Finds Python, and prepares environments with the packages that a program needs.
//!
//! An environment is made once for each peer, when the first task needs it. Its directory is named after everything that is in
//! it, so a new version of rscaler makes a new one, and several peers of one machine share it. The packages are pinned, and pip
//! verifies their hashes. If the operator has named an interpreter that has the tool already, nothing is installed.

use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ring::digest::{Context, SHA256};
use serde::Deserialize;
use tokio::process::Command;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::timeout;

/// How long the installation of packages may take.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(600);
/// How many bytes of an error message of pip are shown.
const QUOTED_BYTES_MAX: usize = 600;
/// The system's interpreters, which confined programs can read. An interpreter in a home directory may be unreadable for them.
const INTERPRETERS: [&str; 2] = ["/usr/bin/python3", "/usr/local/bin/python3"];

/// Prints [`Facts`].
const DESCRIBE: &str = "
import json, os, sys
names = [name for path in sys.path if os.path.isdir(path) for name in os.listdir(path)]
print(json.dumps({
    'executable': sys.executable,
    'version': sys.version_info[:2],
    'prefixes': sorted({sys.prefix, sys.exec_prefix, sys.base_prefix, sys.base_exec_prefix}),
    'packages': [name.split('-')[0].lower() for name in names if name.endswith(('.dist-info', '.egg-info'))],
}))";
/// The entries that an interpreter needs below its prefixes. The whole prefix is not exposed, because one such as `/opt/rscaler` may also
/// contain the peer's data.
const IN_PREFIX: [&str; 4] = ["bin", "lib", "lib64", "pyvenv.cfg"];

/// Why an interpreter can't be used, or an environment can't be prepared.
#[derive(Debug, thiserror::Error)]
pub enum PythonError {
    #[error("{} does not work as Python 3: {error}", .program.display())]
    Broken { program: PathBuf, error: ProgramError },
    #[error(
        "{tool} needs Python {major}.{minor} or newer, which {} is not: set this peer's `python`, or choose other peers with `peer_labels`",
        .program.display()
    )]
    TooOld { program: PathBuf, tool: String, major: u8, minor: u8 },
    #[error("{} can't be written: {error}", .directory.display())]
    Unwritable { directory: PathBuf, error: io::Error },
    #[error("{} can't create an environment (Debian: apt install python3-venv): {error}", .program.display())]
    NoVenv { program: PathBuf, error: ProgramError },
    #[error("pip can't install the packages: {0}")]
    Pip(ProgramError),
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Why a call of Python, pip or another program has failed.
#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    /// The program can't be started.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The program was killed at its time limit.
    #[error("it took too long")]
    TimedOut,
    /// The program has failed. This is the end of its output.
    #[error("{0}")]
    Failed(String),
    /// The program has not printed the JSON that was expected.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
}

/// Which Python interpreter to use.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum PythonChoice {
    /// Use the system's interpreter, or else the first `python3` on the path.
    #[default]
    Any,
    /// This interpreter.
    Program(PathBuf),
    /// Use no interpreter, even if one is installed.
    None,
}

/// The Python interpreter of this peer, if there is one. Only checks files; starts no program.
pub fn find(choice: &PythonChoice) -> Option<Python> {
    let program = match choice {
        PythonChoice::None => None,
        PythonChoice::Program(program) => Some(program.clone()).filter(|program| program.is_file()),
        PythonChoice::Any => {
            let path = std::env::var_os("PATH").unwrap_or_default();
            let on_path: Vec<PathBuf> = std::env::split_paths(&path).map(|dir| dir.join("python3")).collect();
            INTERPRETERS.iter().map(PathBuf::from).chain(on_path).find(|program| program.is_file())
        }
    };
    Some(Python { program: program?, is_named: *choice != PythonChoice::Any, facts: Arc::default() })
}

/// The Python interpreter of a peer.
#[derive(Clone, Debug)]
pub struct Python {
    program: PathBuf,
    /// Whether the operator chose it. Only then are its own packages used.
    is_named: bool,
    facts: Arc<OnceCell<Facts>>,
}

/// What an interpreter says about itself.
#[derive(Debug, Deserialize)]
struct Facts {
    executable: PathBuf,
    version: (u8, u8),
    prefixes: Vec<PathBuf>,
    packages: Vec<String>,
}

impl Facts {
    fn has_fabric_or_ansible(&self) -> bool {
        self.packages
            .iter()
            .any(|package| ["fabric", "fab_classic", "ansible_core"].contains(&package.as_str()))
    }
}

/// An interpreter for a confined script.
pub struct Runtime {
    /// The program to start.
    pub interpreter: PathBuf,
    /// The files and directories that it must be able to read.
    pub read: Vec<PathBuf>,
}

impl Python {
    /// The interpreter itself, without further packages.
    ///
    /// # Errors
    /// It does not work.
    pub async fn runtime(&self) -> Result<Runtime, PythonError> {
        let facts = self.facts().await?;
        let read = facts.prefixes.iter().flat_map(|prefix| IN_PREFIX.map(|name| prefix.join(name)));
        Ok(Runtime { interpreter: facts.executable.clone(), read: read.collect() })
    }

    /// An interpreter that has the packages of `tool`.
    ///
    /// # Errors
    /// Like [`Environment::prepare`].
    pub async fn runtime_with(
        &self,
        tool: &Environment,
        note: impl FnOnce(&str),
    ) -> Result<Runtime, PythonError> {
        let mut runtime = self.runtime().await?;
        let packages = &self.facts().await?.packages;
        if self.is_named && packages.iter().any(|package| tool.package == Some(package.as_str())) {
            return Ok(runtime);
        }
        let directory = tool.prepare(self, note).await?;
        runtime.interpreter = interpreter(&directory);
        runtime.read.push(directory);
        Ok(runtime)
    }

    /// Makes sure that the interpreter is new enough for a `tool`.
    ///
    /// # Errors
    /// The interpreter is too old, or does not work.
    pub async fn check_version(&self, (major, minor): (u8, u8), tool: &str) -> Result<(), PythonError> {
        if self.facts().await?.version >= (major, minor) {
            return Ok(());
        }
        Err(PythonError::TooOld { program: self.program.clone(), tool: tool.to_string(), major, minor })
    }

    /// The major and the minor version.
    ///
    /// # Errors
    /// The interpreter does not work.
    pub async fn version(&self) -> Result<(u8, u8), PythonError> {
        Ok(self.facts().await?.version)
    }

    /// Whether the interpreter can provide Fabric or Ansible. It needs either one of them, or the modules that install them.
    pub async fn can_prepare_environments(&self) -> bool {
        let has_own_tool = self.is_named && self.facts().await.is_ok_and(Facts::has_fabric_or_ansible);
        has_own_tool || run(Command::new(&self.program).args(["-Ic", "import ensurepip, venv"])).await.is_ok()
    }

    async fn facts(&self) -> Result<&Facts, PythonError> {
        let facts = self.facts.get_or_try_init(|| async {
            let printed = run(Command::new(&self.program).args(["-Ic", DESCRIBE])).await?;
            serde_json::from_slice::<Facts>(&printed).map_err(ProgramError::Json)
        });
        facts.await.map_err(|error| PythonError::Broken { program: self.program.clone(), error })
    }
}

/// Packages or modules that programs share.
pub struct Environment {
    /// The first part of its directory's name.
    pub name: &'static str,
    /// A requirements file of pip, with versions and hashes. If it is not empty, there is an interpreter with these packages:
    /// [`interpreter`].
    pub requirements: &'static str,
    /// The package that needs the other requirements, spelled as in the name of its wheel.
    pub package: Option<&'static str>,
    /// Modules of rscaler: path and content.
    pub modules: &'static [(&'static str, &'static str)],
    /// This lock makes sure that only one task at a time prepares the environment.
    pub preparing: Mutex<()>,
}

impl Environment {
    /// Returns the directory of the environment, and creates it if it does not exist yet. `note` is called before that, because
    /// it may take a minute.
    ///
    /// # Errors
    /// The interpreter does not work, the cache can't be written, or the packages can't be installed.
    pub async fn prepare(&self, python: &Python, note: impl FnOnce(&str)) -> Result<PathBuf, PythonError> {
        // The path is made canonical, because an environment links to the path that it was made with. So all names of the interpreter
        // share one environment.
        let python = &python.facts().await?.executable.canonicalize()?;
        let _guard = self.preparing.lock().await;
        let home = home()?;
        let directory = home.join(format!("{}-{}", self.name, self.hash(python)));
        if directory.is_dir() {
            return Ok(directory);
        }
        if !self.requirements.is_empty() {
            note(&format!("preparing the packages of {} on this peer, once", self.name));
        }
        let unwritable = |error: io::Error| PythonError::Unwritable { directory: home.clone(), error };
        create_readable(&home).map_err(unwritable)?;
        // Other peers may prepare the same environment. The first one that is complete is used.
        let new = tempfile::Builder::new().prefix(".new-").tempdir_in(&home).map_err(unwritable)?;
        self.install(python, new.path()).await?;
        relocate(new.path(), &directory).map_err(unwritable)?;
        match std::fs::rename(new.path(), &directory) {
            Err(error) if !directory.is_dir() => Err(unwritable(error)),
            _ => Ok(directory),
        }
    }

    fn hash(&self, python: &Path) -> String {
        let mut context = Context::new(&SHA256);
        let modules = self.modules.iter().flat_map(|(path, content)| [*path, *content]);
        context.update(python.as_os_str().as_encoded_bytes());
        for part in modules.chain([self.requirements]) {
            context.update(&(part.len() as u64).to_le_bytes());
            context.update(part.as_bytes());
        }
        hex::encode(&context.finish().as_ref()[..8])
    }

    async fn install(&self, python: &Path, directory: &Path) -> Result<(), PythonError> {
        let written = self.modules.iter().try_for_each(|(path, content)| {
            let path = directory.join(path);
            std::fs::create_dir_all(path.parent().unwrap_or(directory))?;
            std::fs::write(path, content)
        });
        written.map_err(|error| PythonError::Unwritable { directory: directory.into(), error })?;
        if self.requirements.is_empty() {
            // The modules are compiled now, because confined programs can't store the compiled files themselves.
            run(Command::new(python).args(["-m", "compileall", "-q"]).arg(directory)).await?;
        } else {
            self.install_packages(python, directory).await?;
        }
        // Everybody may read the files, because confined programs run as another user.
        run(Command::new("chmod").args(["-R", "a+rX"]).arg(directory)).await?;
        Ok(())
    }

    async fn install_packages(&self, python: &Path, directory: &Path) -> Result<(), PythonError> {
        run(Command::new(python).args(["-m", "venv"]).arg(directory))
            .await
            .map_err(|error| PythonError::NoVenv { program: python.into(), error })?;
        let requirements = directory.join("requirements.txt");
        std::fs::write(&requirements, self.requirements)?;
        // Only wheels are installed, because installing a source package would run its code.
        let mut pip = Command::new(interpreter(directory));
        pip.args(["-m", "pip", "install", "--quiet", "--no-input", "--disable-pip-version-check"]);
        pip.args(["--require-hashes", "--only-binary", ":all:", "--requirement"]).arg(&requirements);
        run(&mut pip).await.map(drop).map_err(PythonError::Pip)
    }
}

/// Rewrites the paths in an environment before it is moved, because pip writes the interpreter's path into each program that it installs.
fn relocate(from: &Path, to: &Path) -> io::Result<()> {
    for entry in std::fs::read_dir(from.join("bin")).into_iter().flatten() {
        let path = entry?.path();
        if !path.is_symlink()
            && let Ok(text) = std::fs::read_to_string(&path)
        {
            std::fs::write(&path, text.replace(&*from.to_string_lossy(), &to.to_string_lossy()))?;
        }
    }
    Ok(())
}

/// The interpreter in the directory of an environment with packages.
pub fn interpreter(environment: &Path) -> PathBuf {
    environment.join("bin/python")
}

/// Runs a program to its end, and returns its output.
async fn run(command: &mut Command) -> Result<Vec<u8>, ProgramError> {
    command.env("TMPDIR", tempfile::env::temp_dir());
    let ended =
        timeout(INSTALL_TIMEOUT, command.kill_on_drop(true).stdin(std::process::Stdio::null()).output());
    let output = ended.await.map_err(|_| ProgramError::TimedOut)??;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let printed =
        String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
    let printed = printed.trim();
    let start = printed.len().saturating_sub(QUOTED_BYTES_MAX);
    let start =
        (start..printed.len()).find(|start| printed.is_char_boundary(*start)).unwrap_or(printed.len());
    Err(ProgramError::Failed(printed[start..].to_string()))
}

/// Creates a directory that confined programs can enter, whatever the umask of this peer is.
pub fn create_readable(directory: &Path) -> io::Result<()> {
    if !directory.is_dir() {
        if let Some(parent) = directory.parent() {
            create_readable(parent)?;
        }
        std::fs::create_dir(directory)?;
        std::fs::set_permissions(directory, std::fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

/// The directory for environments. It is not in the data directory, because confined programs must be able to read it.
///
/// # Errors
/// There is no variable that says where it is.
pub fn home() -> io::Result<PathBuf> {
    let directory = match std::env::var_os("CACHE_DIRECTORY") {
        Some(given) => Some(PathBuf::from(given)),
        None if rustix::process::geteuid().is_root() => Some(PathBuf::from("/var/cache/rscaler")),
        None => user_cache().map(|cache| cache.join("rscaler")),
    };
    let missing = "there is no cache directory: set CACHE_DIRECTORY";
    Ok(directory.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, missing))?.join("python"))
}

/// The directory in which the programs of this process's user keep their caches.
fn user_cache() -> Option<PathBuf> {
    match std::env::var_os("XDG_CACHE_HOME") {
        Some(cache) => Some(PathBuf::from(cache)),
        None => std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_programs_of_an_environment_name_its_final_place() -> io::Result<()> {
        let new = tempfile::tempdir()?;
        let program = new.path().join("bin/fab");
        std::fs::create_dir(new.path().join("bin"))?;
        std::fs::write(&program, format!("#!{}\nimport fabric\n", interpreter(new.path()).display()))?;
        relocate(new.path(), "/cache/fabric".as_ref())?;
        assert_eq!(std::fs::read_to_string(program)?, "#!/cache/fabric/bin/python\nimport fabric\n");
        Ok(())
    }
}
