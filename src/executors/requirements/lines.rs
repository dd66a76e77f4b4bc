//! Reads a pip requirements file and the files that it includes, and merges them into one text that says what to install.

use std::io;
use std::path::{Path, PathBuf};

/// The packages that rscaler's own code depends on. They stay at the versions that rscaler is tested with.
pub(super) const OWN: [&str; 9] = [
    "fabric",
    "fabric2",
    "fabric3",
    "fab-classic",
    "invoke",
    "paramiko",
    "paramiko-ng",
    "ansible-core",
    "ansible-base",
];
/// All requirements files together may have at most this many bytes, because the merged text must fit into an environment variable.
const BYTES_MAX: usize = 120 << 10;
const FILES_MAX: usize = 32;
/// Where `install.py` puts its copy of the project. pip expands the variable.
const COPY: &str = "${HOME}/project";

/// Why the requirements can't be read. Each `file` is relative to the project's root.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequirementsError {
    #[error("the project has no {}", .file.display())]
    Missing { file: PathBuf },
    #[error("{} is too large, or includes itself", .file.display())]
    FileTooLarge { file: PathBuf },
    #[error("{} can't be read: {error}", .file.display())]
    Unreadable { file: PathBuf, error: io::Error },
    #[error("the requirements take more than {} KiB", BYTES_MAX >> 10)]
    TooLarge,
}

#[derive(Default, PartialEq, Debug)]
pub(super) struct Requirements {
    /// Lines for `--requirement`, with the options among them.
    pub packages: Vec<String>,
    /// Lines for `--constraint`.
    pub constraints: Vec<String>,
    /// The requested packages that are skipped because they are in [`OWN`].
    pub left_out: Vec<String>,
    /// Whether a line names files of the project. The installation then depends on all files of the project.
    pub has_paths: bool,
    files: usize,
}

impl Requirements {
    /// # Errors
    /// A file is missing, is not below `root`, or is too large.
    pub(super) fn read(root: &Path, file: &Path) -> Result<Requirements, RequirementsError> {
        let mut all = Requirements::default();
        all.add(root, file, false)?;
        if all.packages.iter().chain(&all.constraints).map(|line| line.len() + 1).sum::<usize>() > BYTES_MAX {
            return Err(RequirementsError::TooLarge);
        }
        Ok(all)
    }

    pub(super) fn has_packages(&self) -> bool {
        self.packages.iter().any(|line| !line.starts_with('-'))
    }

    fn add(&mut self, root: &Path, file: &Path, is_constraint: bool) -> Result<(), RequirementsError> {
        let shown = file.strip_prefix(root).unwrap_or(file);
        let real = file
            .canonicalize()
            .ok()
            .filter(|real| root.canonicalize().is_ok_and(|root| real.starts_with(root)));
        let real = real.ok_or_else(|| RequirementsError::Missing { file: shown.into() })?;
        self.files += 1;
        if self.files > FILES_MAX
            || real.metadata().is_ok_and(|metadata| metadata.len() > 8 * BYTES_MAX as u64)
        {
            return Err(RequirementsError::FileTooLarge { file: shown.into() });
        }
        let text = rscaler_util::text::read_file(real)
            .map_err(|error| RequirementsError::Unreadable { file: shown.into(), error })?;
        for line in text.replace("\r\n", "\n").replace("\\\n", "").lines() {
            let words: Vec<&str> =
                line.split_whitespace().take_while(|word| !word.starts_with('#')).collect();
            let line = words.join(" ");
            if let Some(other) = option(&line, "-r", "--requirement").filter(|path| !path.contains("://")) {
                self.add(root, &file.with_file_name(other), is_constraint)?;
            } else if let Some(other) =
                option(&line, "-c", "--constraint").filter(|path| !path.contains("://"))
            {
                self.add(root, &file.with_file_name(other), true)?;
            } else if let Some(links) =
                option(&line, "-f", "--find-links").map(|links| file.with_file_name(links))
                && let Ok(inside) = links.strip_prefix(root)
                && links.exists()
            {
                // The path is rewritten, because pip looks for it next to the requirements file first, and it gets these lines in a
                // different file.
                self.add_line(&format!("--find-links '{COPY}/{}'", inside.display()), is_constraint);
            } else if !line.is_empty() {
                // The `-e` option is dropped. An editable package is only linked, so it would disappear with the copy that it was
                // installed from.
                self.add_line(option(&line, "-e", "--editable").unwrap_or(&line), is_constraint);
            }
        }
        Ok(())
    }

    fn add_line(&mut self, line: &str, is_constraint: bool) {
        let (name, rest) = line.split_at(line.find(|c| !is_name_character(c)).unwrap_or(line.len()));
        let name =
            if rest.starts_with('/') { String::new() } else { name.to_lowercase().replace(['_', '.'], "-") };
        let first_word = line.split(' ').next().unwrap_or(line);
        let lines = if is_constraint { &mut self.constraints } else { &mut self.packages };
        // The package `ansible` is left out if it has a hash, because pip would then require a fixed version and a hash for all packages.
        if OWN.contains(&name.as_str()) || name == "ansible" && line.contains("--hash") {
            if !is_constraint {
                self.left_out.push(first_word.to_string());
            }
        } else if name == "ansible" {
            // The package `ansible` brings collections. Its version is dropped, so that pip chooses one that fits this peer's Ansible.
            if !is_constraint && !rest.is_empty() {
                self.left_out.push(first_word.to_string());
            }
            lines.push(name);
        } else {
            let links = option(line, "-f", "--find-links");
            self.has_paths |=
                line.split(' ').any(is_path) || links.is_some_and(|place| !place.contains("://"));
            lines.push(line.to_string());
        }
    }
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

fn is_path(word: &str) -> bool {
    word.contains("file:")
        || !word.contains("://")
            && (word.starts_with('.')
                || word.contains('/')
                || [".whl", ".gz", ".zip"].iter().any(|extension| word.ends_with(extension)))
}

/// The value of an option that is alone on its line.
fn option<'a>(line: &'a str, short: &str, long: &str) -> Option<&'a str> {
    let long = line.strip_prefix(long).and_then(|rest| rest.strip_prefix([' ', '=']));
    long.or_else(|| line.strip_prefix(short)).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn included_files_count_and_the_tools_themselves_do_not() {
        let own = tempfile::tempdir().unwrap();
        let root = own.path().join("shop");
        std::fs::create_dir_all(root.join("needs")).unwrap();
        std::fs::write(own.path().join("other.txt"), "boto").unwrap();
        let read = |text: &str| {
            std::fs::write(root.join("requirements.txt"), text).unwrap();
            Requirements::read(&root, &root.join("requirements.txt"))
        };
        std::fs::write(root.join("needs/base.txt"), "Jinja2>=3 # pages\r\n-c pins.txt\nFabric3==1.14\n")
            .unwrap();
        std::fs::write(root.join("needs/pins.txt"), "markupsafe<4\nparamiko==2.0\n").unwrap();
        let all = read("# all\n--requirement=needs/base.txt\nansible==2.9\nrequests \\\n  ==2.32\n").unwrap();
        assert_eq!(all.packages, ["Jinja2>=3", "ansible", "requests ==2.32"]);
        assert_eq!(all.constraints, ["markupsafe<4"]);
        assert_eq!(all.left_out, ["Fabric3==1.14", "ansible==2.9"]);
        assert!(!all.has_paths && !read("git+https://git.example.com/a.git#egg=a").unwrap().has_paths);
        assert!(read("-e .").unwrap().has_paths && !read("fabric\n--pre").unwrap().has_packages());
        assert_eq!(read("ansible==9 --hash=sha256:ab").unwrap().left_out, ["ansible==9"]);
        assert!(!read("ansible==9 --hash=sha256:ab").unwrap().has_packages());

        let of_windows = "\u{feff}-f wheels\r\nsix\r\n".encode_utf16().flat_map(u16::to_le_bytes);
        std::fs::write(root.join("needs/base.txt"), of_windows.collect::<Vec<u8>>()).unwrap();
        std::fs::create_dir(root.join("needs/wheels")).unwrap();
        let all = read("-r needs/base.txt").unwrap();
        assert_eq!(all.packages, ["--find-links '${HOME}/project/needs/wheels'", "six"]);
        assert!(all.has_paths);
        std::fs::write(root.join("needs/base.txt"), b"six\n# a\xf1o").unwrap();
        let error = read("-r needs/base.txt").unwrap_err().to_string();
        assert!(error.contains("base.txt can't be read: line 2 is in another encoding"), "{error}");
        assert!(read("-r ../other.txt").unwrap_err().to_string().contains("has no ../other.txt"));
        assert!(read("-r requirements.txt").unwrap_err().to_string().contains("includes itself"));
    }
}
