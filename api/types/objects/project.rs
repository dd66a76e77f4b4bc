use rscaler_model::{Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{Document, FieldError, Fields, Time};

/// A tree of files that Fabric, Ansible and Puppet actions run in. Upload a directory with `rscaler projects push`, or name a git
/// repository.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Project {
    /// The URL of a git repository, on HTTPS or SSH. Empty: the files are pushed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "git@git.example.com:ops/shop.git")]
    pub repository: Option<String>,
    /// A branch, a tag or a commit hash. Empty: the repository's default branch.
    #[serde(rename = "ref", default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "main")]
    pub reference: Option<String>,
    /// The name of a secret: the private key for SSH, or the token for HTTPS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub secret: Option<Name>,
    /// When the repository is fetched. Empty: `each-release`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sync: Option<SyncPolicy>,
    /// The keys of the SSH server, as `ssh-keyscan` prints them. Empty: the first key that is seen is recorded, and has to stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_hosts: Option<String>,
    /// The name of a file with the certificates (PEM) that are trusted for HTTPS. Empty: those of the peer's system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub ca: Option<Name>,
}

/// When the repository of a project is fetched:
///
/// - `on-request`: by `rscaler projects sync`, and by actions of type `sync-project`.
/// - `each-release`: also by each release, which fails if that does.
/// - `each-run`: also by each run. If that fails, the run uses the last version, and says so.
/// - `each-run-or-fail`: also by each run, which fails if that does.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SyncPolicy {
    /// By `rscaler projects sync`, and by actions of type `sync-project`.
    OnRequest,
    /// Also by each run. If that fails, the run uses the last version.
    EachRun,
    /// Also by each run, which fails if that does.
    EachRunOrFail,
    /// Also by each release, which fails if that does.
    EachRelease,
}

same_variants! {
    SyncPolicy { OnRequest, EachRun, EachRunOrFail, EachRelease }
}

impl Document for Project {
    const KIND: Kind = Kind::Project;
    type Content = rscaler_model::Project;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let Project { repository, reference, secret, sync, known_hosts, ca } = self;
        let given = [
            ("/ref", reference.is_some()),
            ("/secret", secret.is_some()),
            ("/sync", sync.is_some()),
            ("/known_hosts", known_hosts.is_some()),
            ("/ca", ca.is_some()),
        ];
        if let Some((field, _)) = given.into_iter().find(|(_, is_given)| *is_given && repository.is_none()) {
            return Err(vec![FieldError::new(field, "this goes with `repository`")]);
        }
        let sync = sync.unwrap_or(SyncPolicy::EachRelease).into();
        if repository.as_ref().is_some_and(|url| url.starts_with("http") && url.contains('?')) {
            let detail = "git can't use a URL with a query. If that is a token, store it as a secret, and name it in `secret`";
            return Err(vec![FieldError::new("/repository", detail)]);
        }
        let git = repository.map(|repository| rscaler_model::GitSource {
            repository,
            reference,
            secret,
            known_hosts,
            ca,
            sync,
        });
        Ok(Fields::Ready(Spec::Project(Box::new(rscaler_model::Project { git }))))
    }

    fn show(project: &rscaler_model::Project) -> Self {
        let Some(git) = project.git.clone() else { return Project::default() };
        let rscaler_model::GitSource { repository, reference, secret, known_hosts, ca, sync } = git;
        Project { repository: Some(repository), reference, secret, sync: Some(sync.into()), known_hosts, ca }
    }
}

/// The files of a project at one time.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ProjectVersion {
    /// Its number. Later versions have greater ones.
    pub version: u64,
    /// When it was stored.
    pub at: Time,
    /// Who has pushed it, or the peer that has fetched it.
    pub by: String,
    /// How many files and links it has.
    pub files: u32,
    /// The size of these files.
    pub bytes: u64,
    /// The hash of the commit; absent if it was pushed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The first line of the commit's message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The branch or tag that was fetched; absent for the default branch.
    #[serde(rename = "ref", default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}

impl From<&rscaler_model::ProjectVersion> for ProjectVersion {
    fn from(version: &rscaler_model::ProjectVersion) -> Self {
        let commit = version.commit.as_ref();
        ProjectVersion {
            version: version.number,
            at: version.at.into(),
            by: version.by.to_string(),
            files: version.files,
            bytes: version.bytes,
            commit: commit.map(|commit| commit.hash.clone()),
            subject: commit.map(|commit| commit.subject.clone()),
            reference: commit.and_then(|commit| commit.reference.clone()),
        }
    }
}

/// The versions of a project, and how it was last fetched.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ProjectState {
    /// The name of the project.
    #[schema(value_type = String)]
    pub project: Name,
    /// The versions that are kept, newest first; at most 10.
    pub versions: Vec<ProjectVersion>,
    /// When its repository was last fetched, or when that failed.
    pub synced: Option<Time>,
    /// Why it failed then.
    pub sync_failure: Option<String>,
}

/// The version of a project that a run uses.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct UsedProject {
    /// The name of the project.
    #[schema(value_type = String)]
    pub project: Name,
    /// The number of the version. 0 stands for files that serve only this run: those of a ref, or those that were sent with it.
    pub version: u64,
    /// The hash of its commit; absent if it was pushed.
    pub commit: Option<String>,
    /// Why the repository could not be fetched for this run, which then used the last version.
    pub sync_failure: Option<String>,
}

impl UsedProject {
    /// The version of `project` that a run uses.
    pub fn new(project: Name, used: &rscaler_model::UsedVersion) -> UsedProject {
        let commit = used.version.commit.as_ref().map(|commit| commit.hash.clone());
        UsedProject { project, version: used.version.number, commit, sync_failure: used.stale.clone() }
    }
}

/// The files of one version of a project.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ProjectFiles {
    /// The number of the version.
    pub version: u64,
    /// Its files and links, without those below `.git`.
    pub files: Vec<ProjectFile>,
}

/// A file or a symbolic link of a project.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ProjectFile {
    /// From the project's root.
    pub path: String,
    /// Its size; 0 for a link.
    pub bytes: u64,
    /// Its permissions in octal digits, such as `755`.
    pub mode: String,
    /// The target, if it is a link.
    pub link: Option<String>,
    /// `fabric`, `ansible` or `puppet`, if it looks like a script that such an action could run.
    pub tool: Option<String>,
}

/// A new version of a project: a `tar.gz` archive that is cut into pieces of at most 2 MiB.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ProjectPush {
    /// The SHA-256 hash of each piece in hexadecimal digits, in order.
    pub pieces: Vec<String>,
}

/// What has become of a new version.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ProjectPushed {
    /// The pieces that have to be sent before the request is repeated. Empty if the version is stored.
    pub missing: Vec<String>,
    /// The number of the version, if it is stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// False if the newest version already has the same content.
    pub changed: bool,
}
