//! The build script: tells the compiler which commit is built, for `rscaler --version`.
//!
//! Whenever this script runs, cargo compiles the whole package again. So only release builds watch git. Other builds watch only the
//! sources, because a change there causes a rebuild anyway. They report the commit at which they were last compiled.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// This environment variable sets the commit, for sources that are not in a repository.
const VARIABLE: &str = "RSCALER_COMMIT";
const DIGITS: usize = 8;

fn main() {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    for sources in ["src", "api", "raft"] {
        watch_sources(Path::new(sources));
    }
    // Without this check, git would answer for any repository that the sources were unpacked in.
    let is_repository = Path::new(".git").exists();
    if is_repository && env::var("PROFILE").is_ok_and(|profile| profile == "release") {
        watch_git();
    }
    let given = env::var(VARIABLE).ok().filter(|commit| !commit.is_empty());
    let commit = given.or_else(|| is_repository.then(|| ask_git().or_else(read_head)).flatten());
    println!("cargo::rustc-env=RSCALER_BUILT_FROM={}", commit.as_deref().unwrap_or("unknown commit"));
}

/// Tells cargo to watch the Rust files that are not tests. A new file is noticed too, because an existing file has to declare it.
fn watch_sources(directory: &Path) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        if path.is_dir() {
            if name != "tests" {
                watch_sources(&path);
            }
        } else if name.ends_with(".rs") && !name.ends_with("_test.rs") && name != "tests.rs" {
            watch(&path);
        }
    }
}

fn watch_git() {
    // A change of any file that is built in makes the commit `-dirty`.
    let built_in = git(&["ls-files", "Cargo.*", "src", "api", "raft", "ui"]).unwrap_or_default();
    built_in.lines().for_each(|file| watch(Path::new(file)));
    let branch = git(&["symbolic-ref", "HEAD"]);
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        if let Some(path) = git(&["rev-parse", "--git-path", name]) {
            watch(Path::new(&path));
        }
    }
}

fn watch(path: &Path) {
    // A missing file is not watched, because cargo would treat it as changed in every build.
    if path.exists() {
        println!("cargo::rerun-if-changed={}", path.display());
    }
}

/// The commit, with `-dirty` if tracked files differ from it.
fn ask_git() -> Option<String> {
    let commit = git(&["rev-parse", "HEAD"])?;
    let changes = git(&["status", "--porcelain", "--untracked-files=no"])?;
    Some(format!("{}{}", commit.get(..DIGITS)?, if changes.is_empty() { "" } else { "-dirty" }))
}

/// Reads the commit directly from `.git`, because `cargo install --git` also works on machines that don't have git.
fn read_head() -> Option<String> {
    let head = fs::read_to_string(".git/HEAD").ok()?;
    let commit = match head.trim().strip_prefix("ref: ") {
        Some(branch) => fs::read_to_string(Path::new(".git").join(branch)).ok()?,
        None => head,
    };
    commit.get(..DIGITS).map(str::to_string)
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").arg("--no-optional-locks").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
}
