//! Checks out a repository with the `git` program, confined. It gets the project's own secret, and nothing else of this peer.

use std::io::{self, Read};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use rscaler_archive::EntryKind;
use rscaler_handle::Handle;
use rscaler_inventory::ValueError;
use rscaler_model::{Commit, GitSource, Name, Value};
use tokio::process::Command;

use crate::download::{Download, DownloadError};
use crate::{OutputSink, temporary};
use rscaler_archive::pack;

const SCRIPT: &str = include_str!("fetch.sh");
/// How many characters of a commit's subject are kept.
const SUBJECT_CHARS_MAX: usize = 120;
/// The user for a token if the URL names none. GitHub, GitLab and Gitea accept any.
const TOKEN_USER: &str = "x-access-token";

/// Why a repository can't be fetched.
#[derive(Debug, thiserror::Error)]
pub(super) enum FetchError {
    #[error("this peer can't confine git: see `rscaler doctor`")]
    NoSandbox,
    #[error(transparent)]
    Value(#[from] ValueError),
    #[error("a temporary directory can't be written: {0}")]
    Directory(io::Error),
    #[error(
        "over HTTP, the project's `secret` is a token in one line. A key needs an SSH address in `repository`"
    )]
    KeyOverHttp,
    #[error(
        "the server's SSH key is not the one that is known: check it, and give it in the project's `known_hosts`"
    )]
    WrongHostKey,
    #[error(
        "the server's certificate is not trusted: if it is from your own authority, name that in the project's `ca`. {0}"
    )]
    UntrustedCertificate(DownloadError),
    #[error("the server refused the login: check the project's `secret`. {0}")]
    LoginRefused(DownloadError),
    #[error(transparent)]
    Git(DownloadError),
}

/// The files of a commit. They are deleted when this is dropped.
pub(super) struct Checkout {
    directory: temporary::Directory,
    pub commit: Commit,
}

/// Returns `None` if the repository is still at the `stored` commit. The keys of SSH servers that were seen for the first time are
/// put into `new_known_hosts`.
pub(super) async fn fetch(
    handle: &Handle,
    project: &Name,
    git: &GitSource,
    stored: Option<&Commit>,
    new_known_hosts: &mut String,
    output: &OutputSink,
) -> Result<Option<Checkout>, FetchError> {
    if !rscaler_sandbox::is_allowed() {
        return Err(FetchError::NoSandbox);
    }
    let secret = git.secret.clone().map(|name| resolve(handle, &Value::Secret(name), output)).transpose()?;
    let ca = git.ca.clone().map(|name| resolve(handle, &Value::File(name), output)).transpose()?;
    let known_hosts =
        git.known_hosts.clone().or_else(|| recorded_known_hosts(handle, project)).unwrap_or_default();

    let directory = temporary::create().map_err(FetchError::Directory)?;
    let work = directory.path().join("work");
    std::fs::set_permissions(directory.path(), PermissionsExt::from_mode(0o711))
        .map_err(FetchError::Directory)?;
    std::fs::create_dir(&work).map_err(FetchError::Directory)?;
    let mut download = Download::new("/bin/sh".as_ref(), &work, Vec::new());
    let command = download.command();
    command.args(["-c", SCRIPT, "sh", &git.repository, git.reference.as_deref().unwrap_or_default()]);
    command.arg(stored.map_or("", |commit| commit.hash.as_str()));
    set_environment(command, git, &work);
    match secret {
        Some(key) if git.is_ssh() => _ = command.env("SSH_KEY", key),
        Some(token) if token.trim().contains('\n') => return Err(FetchError::KeyOverHttp),
        Some(token) => _ = command.env("TOKEN", token.trim()).envs(credential_helper(&git.repository)),
        None => {}
    }
    if let Some(ca) = ca {
        download.command().env("GIT_SSL_CAINFO", work.join("ca.pem"));
        download.give("ca.pem", ca.as_bytes()).map_err(FetchError::Directory)?;
    }
    download.give("known_hosts", known_hosts.as_bytes()).map_err(FetchError::Directory)?;
    download.run().await.map_err(classify)?;

    let now_known = read(&work.join("known_hosts")).map_err(FetchError::Directory)?;
    *new_known_hosts = now_known.strip_prefix(&known_hosts).unwrap_or_default().to_string();
    let line = read(&work.join("commit")).map_err(FetchError::Directory)?;
    let (hash, subject) = line.trim_end().split_once(' ').unwrap_or((line.trim_end(), ""));
    if stored.is_some_and(|commit| commit.hash == hash) {
        return Ok(None);
    }
    let subject = subject.chars().filter(|c| !c.is_control()).take(SUBJECT_CHARS_MAX).collect();
    let repository = git.repository.clone();
    let reference = git.reference.clone();
    let commit = Commit { repository, reference, hash: hash.to_string(), subject };
    Ok(Some(Checkout { directory, commit }))
}

/// Sets the variables that keep git and ssh from prompting, from waiting for ever, and from reading this machine's settings.
fn set_environment(command: &mut Command, git: &GitSource, work: &Path) {
    command.envs([
        ("GIT_TERMINAL_PROMPT", "0"),
        ("GIT_ALLOW_PROTOCOL", "https:http:ssh:git"),
        ("LC_ALL", "C"),
    ]);
    command.envs([
        ("GIT_CONFIG_NOSYSTEM", "1"),
        ("GIT_HTTP_LOW_SPEED_LIMIT", "1"),
        ("GIT_HTTP_LOW_SPEED_TIME", "60"),
    ]);
    let checking = if git.known_hosts.is_some() { "yes" } else { "accept-new" };
    let ssh = format!(
        "ssh -F /dev/null -o BatchMode=yes -o ConnectTimeout=15 -o LogLevel=ERROR -o HashKnownHosts=no -o UpdateHostKeys=no \
         -o ServerAliveInterval=15 -o CheckHostIP=no -o StrictHostKeyChecking={checking} -o 'UserKnownHostsFile=\"{}/known_hosts\"'",
        work.display()
    );
    command.env("GIT_SSH_COMMAND", ssh);
}

fn recorded_known_hosts(handle: &Handle, project: &Name) -> Option<String> {
    handle.read(|state| Some(state.project_history(project)?.known_hosts.clone()))
}

/// Resolves a value. If it is a secret, it is masked in `output` from now on.
fn resolve(handle: &Handle, value: &Value, output: &OutputSink) -> Result<String, ValueError> {
    rscaler_inventory::text(handle, value, |secret| output.hide(secret))
}

/// Variables that make git send `$TOKEN` to the server of the repository, and not to those of submodules.
fn credential_helper(repository: &str) -> [(&'static str, String); 3] {
    let (scheme, rest) = repository.split_once("://").unwrap_or_default();
    let server = rest.split('/').next().unwrap_or_default();
    let (user, server) = match server.rsplit_once('@') {
        Some((_, server)) => (String::new(), server),
        None => (format!("echo username={TOKEN_USER};"), server),
    };
    [
        ("GIT_CONFIG_COUNT", "1".to_string()),
        ("GIT_CONFIG_KEY_0", format!("credential.{scheme}://{server}.helper")),
        ("GIT_CONFIG_VALUE_0", format!("!answer() {{ {user} printf 'password=%s\\n' \"$TOKEN\"; }}; answer")),
    ]
}

/// Recognizes the errors of git that do not explain themselves, so that their messages can give advice.
fn classify(error: DownloadError) -> FetchError {
    const CERTIFICATE_ERRORS: [&str; 2] = ["certificate verification failed", "SSL certificate problem"];
    const LOGIN_ERRORS: [&str; 5] = [
        "could not read Username",
        "could not read Password",
        "Authentication failed",
        "Permission denied (",
        "returned error: 403",
    ];
    let message = error.to_string();
    if message.contains("Host key verification failed") {
        FetchError::WrongHostKey
    } else if CERTIFICATE_ERRORS.iter().any(|words| message.contains(words)) {
        FetchError::UntrustedCertificate(error)
    } else if LOGIN_ERRORS.iter().any(|words| message.contains(words)) {
        FetchError::LoginRefused(error)
    } else {
        FetchError::Git(error)
    }
}

/// Reads a small file that a confined program has written.
fn read(path: &Path) -> io::Result<String> {
    let file =
        std::fs::File::options().read(true).custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK).open(path)?;
    let mut content = Vec::new();
    file.take(2 * GitSource::KNOWN_HOSTS_BYTES_MAX as u64).read_to_end(&mut content)?;
    Ok(String::from_utf8_lossy(&content).into_owned())
}

impl Checkout {
    /// The pieces of its archive, and the number and size of its files. It includes `.git`, for scripts that call git.
    ///
    /// # Errors
    /// It is too large for a project.
    pub(super) fn pack(&self, output: &OutputSink) -> io::Result<(Vec<Vec<u8>>, (u32, u64))> {
        let tree = self.directory.path().join("work/tree");
        if tree.is_symlink() {
            return Err(io::Error::other("git has left no checkout"));
        }
        let mut entries = pack::list(&tree, |_| Ok(false))?;
        // Links that point outside the repository are left out, because their targets are not part of the checkout.
        let outside: Vec<_> = rscaler_archive::links_to_outside(&entries).into_iter().cloned().collect();
        for link in &outside {
            if let EntryKind::Link(target) = &link.kind {
                let path = link.path.display();
                let target = target.display();
                output.note(&format!(
                    "{path} is left out: it links to {target}, which is outside of the repository"
                ));
            }
        }
        entries.retain(|entry| outside.binary_search_by(|link| link.path.cmp(&entry.path)).is_err());
        Ok((pack::pack(&tree, &entries)?, rscaler_archive::totals(&entries)))
    }
}
