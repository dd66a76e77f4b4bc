//! Installs the Python packages that a project asks for, on top of those of Fabric or Ansible.

mod lines;

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use rscaler_model::Tool;

use self::lines::Requirements;
use super::OutputSink;
use super::installs::{InUse, Install};
use super::workspace::Workspace;
use rscaler_sandbox::python;
use rscaler_sandbox::python::Runtime;

const INSTALL: &str = include_str!("install.py");
const DEFAULT: &str = "requirements.txt";
/// The settings of pip for the whole machine.
const PIP_SETTINGS: &str = "/etc/pip.conf";

impl Workspace {
    /// An interpreter that also has the packages of the project's requirements. `runtime` itself if there are none.
    ///
    /// # Errors
    /// They can't be read or installed.
    pub(super) async fn with_requirements(
        &self,
        runtime: Runtime,
        output: &OutputSink,
    ) -> anyhow::Result<Runtime> {
        let Some((action, version)) = &self.project else { return Ok(runtime) };
        let root = self.files();
        let file = match action.requirements.as_deref() {
            Some("") => None,
            Some(path) => Some(root.join(path)),
            None => [self.directory(), root.clone()]
                .into_iter()
                .map(|directory| directory.join(DEFAULT))
                .find(|path| path.is_file()),
        };
        let Some(file) = file else { return Ok(runtime) };
        // Paths such as `-e .` are relative to the directory in which a person would start pip, not to the requirements file.
        let start =
            Path::new(if file.starts_with(self.directory()) { action.directory.as_str() } else { "" });
        let shown = file.strip_prefix(&root).unwrap_or(&file).display().to_string();
        let wanted = Requirements::read(&root, &file).map_err(with_advice)?;
        if !wanted.left_out.is_empty() {
            output.note(&format!("this peer's own versions are used for: {}", wanted.left_out.join(", ")));
        }
        if !wanted.has_packages() {
            return Ok(runtime);
        }
        let packages = wanted.packages.join("\n");
        let constraints = wanted.constraints.join("\n");
        let of_project = wanted.has_paths.then_some((version.content, start));
        let key = format!("{:?}", (INSTALL, &runtime.interpreter, &packages, &constraints, of_project))
            .into_bytes();
        let read =
            runtime.read.iter().cloned().chain(pip_files()).chain(wanted.has_paths.then(|| root.clone()));
        let install = Install { name: DEFAULT, key, read: read.collect() };
        let installed = install.run_for(&shown, output, &runtime.interpreter, |command, _| {
            command.args(["-Ic", INSTALL]).env("REQUIREMENTS", &packages).env("CONSTRAINTS", &constraints);
            command.env("OWN", lines::OWN.join(" "));
            if wanted.has_paths {
                command.env("PROJECT", &root).env("START", start);
            }
        });
        let directory = installed.await.map_err(with_advice)?;
        let _ = self.packages.set(InUse::of(&directory).map_err(with_advice)?);
        let interpreter = python::interpreter(&directory);
        Ok(Runtime { interpreter, read: runtime.read.into_iter().chain([directory]).collect() })
    }

    /// Returns a note for the user if the project lists its packages only in a file that rscaler does not install from.
    pub(super) fn note_on_other_list(&self) -> Option<String> {
        let (action, _) = self.project.as_ref()?;
        let places = [self.directory(), self.files()];
        let has_list =
            action.requirements.is_some() || places.iter().any(|directory| directory.join(DEFAULT).is_file());
        if has_list || matches!(action.tool, Tool::Puppet(_)) {
            return None;
        }
        let other = places.iter().find_map(|directory| other_list(directory))?;
        Some(format!(
            "the packages of {other} are not installed. List those that the script needs in a file for pip, and name that or `none` in the action's `requirements`"
        ))
    }

    /// Whether a process that was started [with the requirements](Workspace::with_requirements) still has them.
    pub(super) fn has_its_packages(&self) -> bool {
        self.packages.get().is_none_or(InUse::renew)
    }
}

fn with_advice(error: impl Into<anyhow::Error>) -> anyhow::Error {
    let message = format!("{:#}", error.into());
    let why = message.trim_end_matches('.');
    anyhow!("{why}. If the script needs other packages or none, say so in the action's `requirements`")
}

/// A file in `directory` that lists packages in a format that `pip install -r` does not read.
fn other_list(directory: &Path) -> Option<&'static str> {
    let lists = [("pyproject.toml", "dependencies"), ("Pipfile", "packages]")];
    lists.into_iter().find(|(name, mark)| file_contains(&directory.join(name), mark)).map(|(name, _)| name)
}

fn file_contains(path: &Path, mark: &str) -> bool {
    std::fs::read(path).is_ok_and(|bytes| rscaler_util::text::decode_lossy(&bytes).contains(mark))
}

/// Returns the paths of pip's settings on this machine, and of the certificates and package directories that those settings name.
pub(super) fn pip_files() -> Vec<PathBuf> {
    let own = std::env::var("PIP_CONFIG_FILE").ok();
    let mut values: Vec<String> = own.into_iter().chain([PIP_SETTINGS.to_string()]).collect();
    let settings: Vec<String> = values.iter().filter_map(|file| std::fs::read_to_string(file).ok()).collect();
    let pairs = settings.iter().flat_map(|text| text.lines()).filter_map(|line| line.split_once('='));
    let named = pairs.filter(|(name, _)| ["cert", "find-links", "index-url"].contains(&name.trim()));
    values.extend(named.map(|(_, value)| value.to_string()));
    let variables = ["PIP_CERT", "PIP_FIND_LINKS", "PIP_INDEX_URL", "PIP_CONSTRAINT"];
    values.extend(variables.into_iter().filter_map(|name| std::env::var(name).ok()));
    let words = values.iter().flat_map(|value| value.split_whitespace());
    let paths = words.map(|word| Path::new(word.strip_prefix("file://").unwrap_or(word)));
    paths.filter(|path| path.is_absolute()).map(Path::to_path_buf).collect()
}
