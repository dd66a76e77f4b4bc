use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::PROJECTS;
use crate::{KIB, Kind, Name, References, ValidationErrors, stored};

const REPOSITORY_BYTES_MAX: usize = 1024;
const REFERENCE_BYTES_MAX: usize = 255;

/// A tree of files that actions run in. This object only says where the files come from; the state keeps their versions
/// ([`crate::ProjectVersion`]).
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Project {
    /// The repository from which the files are fetched. It is `None` if people push the files.
    pub git: Option<GitSource>,
}

/// The git repository of a project.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GitSource {
    /// The URL, as for `git clone`.
    pub repository: String,
    /// A branch, a tag or a whole commit hash. `None` is the repository's default branch.
    pub reference: Option<String>,
    /// The secret with the private key for SSH, or with the token for HTTPS.
    pub secret: Option<Name>,
    /// Lines as in OpenSSH's `known_hosts`. If there are none, the server's key is recorded when it is first seen.
    pub known_hosts: Option<String>,
    /// A file with the authorities that are trusted for HTTPS, in the place of the system's.
    pub ca: Option<Name>,
    /// When it is fetched.
    pub sync: SyncPolicy,
}

/// When the repository of a project is fetched. A run fetches it in any case if the project has no version of it yet.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SyncPolicy {
    /// The repository is fetched only by a [`super::SyncProjectAction`].
    OnRequest,
    /// Each run fetches the repository, too. If the fetch fails, the run uses the newest stored version, and reports this.
    EachRun,
    /// Each run fetches the repository, too. If the fetch fails, the run fails.
    EachRunOrFail,
    /// Each release fetches the repository, too, and fails if the fetch does.
    #[since(crate::level::SAFE_RELEASES)]
    EachRelease,
}

impl SyncPolicy {
    /// Whether a run fetches the repository before it uses the project.
    pub fn fetches(self, is_release: bool) -> bool {
        self != SyncPolicy::OnRequest && (is_release || self != SyncPolicy::EachRelease)
    }
}

fn is_word(text: &str, bytes_max: usize) -> bool {
    (1..=bytes_max).contains(&text.len())
        && !text.starts_with('-')
        && !text.contains(|c: char| c.is_control() || c.is_whitespace())
}

impl GitSource {
    pub(crate) fn is_reference(text: &str) -> bool {
        is_word(text, REFERENCE_BYTES_MAX)
            && !text.starts_with('+')
            && !text.contains([':', '*', '?', '[', '\\', '~', '^'])
    }

    /// `known_hosts` may have at most this many bytes, whether a user gives it or rscaler records it.
    pub const KNOWN_HOSTS_BYTES_MAX: usize = 16 * KIB;

    /// Whether the repository is reached over SSH: `ssh://host/path` or `user@host:path`.
    pub fn is_ssh(&self) -> bool {
        match self.repository.split_once("://") {
            Some((scheme, _)) => scheme == "ssh",
            // The form `name::address` does not count as SSH, because it would make git start a helper program.
            None => self.repository.split_once(':').is_some_and(|(host, path)| {
                !host.is_empty() && !host.contains('/') && !path.is_empty() && !path.starts_with(':')
            }),
        }
    }

    /// Whether the repository is reached over HTTP or HTTPS.
    pub fn is_http(&self) -> bool {
        self.repository.starts_with("https://") || self.repository.starts_with("http://")
    }

    /// Returns the part of the URL before its `@`.
    fn login(&self) -> Option<&str> {
        let server = self.repository.split_once("://")?.1.split('/').next()?;
        Some(server.rsplit_once('@')?.0)
    }
}

impl ObjectContent for Project {
    fn info() -> KindInfo {
        KindInfo { names: &["project", "projects"], level: PROJECTS, bytes_max: 32 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        let Some(git) = &self.git else { return };
        for (pointer, kind, name) in [("/secret", Kind::Secret, &git.secret), ("/ca", Kind::File, &git.ca)] {
            if let Some(name) = name {
                references.add(pointer, kind, name);
            }
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        let Some(git) = &self.git else { return };
        let is_open = git.repository.starts_with("git://");
        errors.require(
            is_word(&git.repository, REPOSITORY_BYTES_MAX) && (git.is_ssh() || git.is_http() || is_open),
            "/repository",
            "a URL that every peer reaches, such as `https://git.example.com/shop.git` or `git@git.example.com:shop.git`; \
             upload a directory with `rscaler projects push`",
        );
        if git.login().is_some_and(|login| login.contains(':')) {
            errors.fail(
                "/repository",
                "every viewer could read this password: store it with `rscaler secret set`, and name it in `secret`",
            );
        } else {
            // Refuse a user name without a secret, because it may be a token: GitHub and other services accept a token as the user name.
            errors.require(
                git.login().is_none() || !git.is_http() || git.secret.is_some(),
                "/repository",
                "remove the part before `@`, or add `secret`. If it is a token, every viewer could read it: store it with \
                 `rscaler secret set`",
            );
        }
        errors.require(
            git.reference.as_deref().is_none_or(GitSource::is_reference),
            "/ref",
            "a branch, a tag or a whole commit hash, such as `main`",
        );
        errors.require(
            git.secret.is_none() || !is_open,
            "/secret",
            "`git://` has no login: use HTTPS or SSH",
        );
        errors.require(git.ca.is_none() || git.is_http(), "/ca", "this goes with a repository on HTTPS");
        if let Some(lines) = &git.known_hosts {
            errors.require(git.is_ssh(), "/known_hosts", "this goes with a repository on SSH");
            errors.require(
                (1..=GitSource::KNOWN_HOSTS_BYTES_MAX).contains(&lines.len()),
                "/known_hosts",
                "up to 16 KiB of lines as `ssh-keyscan` prints them",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repositories_on_the_network_and_without_passwords_are_accepted() {
        for (repository, is_accepted) in [
            ("https://git.example.com/shop.git", true),
            ("https://git.example.com:8443/a@b/shop.git", true),
            ("https://a-token@git.example.com/shop.git", false),
            ("git@git.example.com:team/shop.git", true),
            ("ssh://git@git.example.com:2222/shop", true),
            ("git://git.example.com/shop", true),
            ("https://deploy:word@git.example.com/shop.git", false),
            ("/srv/git/shop", false),
            ("./a:b", false),
            ("file:///srv/git/shop", false),
            ("helper::address", false),
            ("-x:shop", false),
        ] {
            let git = GitSource {
                repository: repository.to_string(),
                reference: Some("release/2.5".to_string()),
                secret: None,
                known_hosts: None,
                ca: None,
                sync: SyncPolicy::OnRequest,
            };
            let mut errors = ValidationErrors::default();
            Project { git: Some(git) }.check(&mut errors);
            assert_eq!(errors.found.is_empty(), is_accepted, "{repository}: {:?}", errors.found);
        }
    }
}
