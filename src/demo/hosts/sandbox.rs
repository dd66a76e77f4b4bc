//! A host's directory, with the files for its scripts and its load target.

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::figures::Figures;
use super::model::Version;
use super::{BAD_VERSION, Error, kernel, services};

/// The load of a new host.
const LOAD_DEFAULT: f64 = 0.15;

const LOAD_TARGET: &str = "load.target";
const PORT: &str = ".port";

/// The programs in `bin/`. They only need `/bin/sh`.
const PROGRAMS: [(&str, &str); 7] = [
    ("switch-version", include_str!("bin/switch-version")),
    ("top", include_str!("bin/top")),
    ("shed-load", include_str!("bin/shed-load")),
    ("check_load", include_str!("bin/check_load")),
    ("free", include_str!("bin/free")),
    ("uptime", include_str!("bin/uptime")),
    ("nproc", include_str!("bin/nproc")),
];

/// The directory of one host. Files that the user's scripts create there are kept.
#[derive(Debug)]
pub(super) struct Sandbox {
    home: PathBuf,
    /// The Unix time at which the host was started.
    booted: i64,
}

impl Sandbox {
    fn at(home: PathBuf) -> Self {
        Self { home, booted: jiff::Timestamp::now().as_second() }
    }

    /// Creates the directory of host `name` below `dir` with all its files, or updates an existing one.
    pub(super) fn create(dir: &Path, name: &str) -> Result<Self, Error> {
        let path = path_of(dir, name);
        let fail = |source| Error::Directory { path: path.clone(), source };
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&path).map_err(fail)?;
        // The path must be absolute, because it is the HOME of scripts.
        let sandbox = Self::at(fs::canonicalize(&path).map_err(fail)?);
        for part in
            ["bin", "proc/net", "proc/pressure", "proc/self", "proc/sys/fs", "proc/sys/kernel", "www", "tmp"]
        {
            fs::create_dir_all(sandbox.home.join(part)).map_err(fail)?;
        }
        for folder in services::folders() {
            fs::create_dir_all(sandbox.home.join(folder)).map_err(fail)?;
        }
        for (program, text) in PROGRAMS {
            let file = sandbox.replace(&format!("bin/{program}"), text)?;
            fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).map_err(fail)?;
        }
        for (file, text) in kernel::fixed_files(name) {
            sandbox.replace(file, &text)?;
        }
        if !sandbox.home.join(LOAD_TARGET).exists() {
            sandbox.set_load_target(LOAD_DEFAULT)?;
        }
        Ok(sandbox)
    }

    /// Opens the directory of an existing host.
    pub(super) fn open(dir: &Path, name: &str) -> Result<Self, Error> {
        let home = path_of(dir, name);
        if home.join(LOAD_TARGET).exists() { Ok(Self::at(home)) } else { Err(Error::NoHost(name.to_owned())) }
    }

    /// The absolute path of the directory.
    pub(super) fn home(&self) -> &Path {
        &self.home
    }

    /// The load per core that the host approaches, 0.0 to 1.0. `None` if the file contains no valid number, for example while a
    /// script writes it.
    pub(super) fn load_target(&self) -> Option<f64> {
        let text = fs::read_to_string(self.home.join(LOAD_TARGET)).ok()?;
        text.trim().parse::<f64>().ok().filter(|load| (0.0..=1.0).contains(load))
    }

    /// The version that a script has last given to the web service.
    pub(super) fn version(&self) -> Version {
        let is_bad = fs::read_to_string(self.home.join("www/version"))
            .is_ok_and(|version| version.trim() == BAD_VERSION);
        if is_bad { Version::Bad } else { Version::Good }
    }

    /// Changes the value of [`Self::load_target`].
    pub(super) fn set_load_target(&self, load: f64) -> Result<(), Error> {
        self.replace(LOAD_TARGET, &format!("{load}\n")).map(drop)
    }

    /// The port on which the host listened last; 0 if it is not known.
    pub(super) fn port(&self) -> u16 {
        fs::read_to_string(self.home.join(PORT)).ok().and_then(|text| text.parse().ok()).unwrap_or(0)
    }

    pub(super) fn set_port(&self, port: u16) -> Result<(), Error> {
        self.replace(PORT, &port.to_string()).map(drop)
    }

    /// Writes new values to the files for scripts.
    pub(super) fn write(&self, figures: &Figures) -> Result<(), Error> {
        self.replace("proc/top", &services::top(figures))?;
        for (name, text) in services::files(figures) {
            self.replace(&name, &text)?;
        }
        for (name, text) in figures.files().into_iter().chain(kernel::files(figures, self.booted)) {
            self.replace(name, &text)?;
        }
        Ok(())
    }

    /// Replaces a file atomically, so that a script never reads a partial file.
    fn replace(&self, name: &str, text: &str) -> Result<PathBuf, Error> {
        let path = self.home.join(name);
        let new = path.with_added_extension("new");
        let result: io::Result<()> = fs::write(&new, text).and_then(|()| fs::rename(&new, &path));
        match result {
            Ok(()) => Ok(path),
            Err(source) => Err(Error::Directory { path, source }),
        }
    }
}

fn path_of(dir: &Path, name: &str) -> PathBuf {
    dir.join("hosts").join(name)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_load_target_is_kept_and_checked() {
        let dir = tempfile::tempdir().unwrap();
        assert!(matches!(Sandbox::open(dir.path(), "web01"), Err(Error::NoHost(_))));
        let sandbox = Sandbox::create(dir.path(), "web01").unwrap();
        assert_eq!(sandbox.load_target(), Some(LOAD_DEFAULT));
        Sandbox::open(dir.path(), "web01").unwrap().set_load_target(0.75).unwrap();
        assert_eq!(Sandbox::create(dir.path(), "web01").unwrap().load_target(), Some(0.75));
        for text in ["", "\n", "much", "-0.1", "1.1", "NaN", "inf"] {
            fs::write(sandbox.home().join(LOAD_TARGET), text).unwrap();
            assert_eq!(sandbox.load_target(), None, "{text:?}");
        }
    }

    #[test]
    fn a_second_start_keeps_what_scripts_left() {
        let dir = tempfile::tempdir().unwrap();
        let home = Sandbox::create(dir.path(), "web01").unwrap().home().to_owned();
        fs::write(home.join("app.conf"), "x").unwrap();
        Sandbox::create(dir.path(), "web01").unwrap();
        assert_eq!(fs::read(home.join("app.conf")).unwrap(), b"x");
        assert!(home.is_absolute());
    }
}
