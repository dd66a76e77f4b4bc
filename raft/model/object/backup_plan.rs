use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::BACKUPS;
use crate::{Credential, KIB, References, Times, ValidationErrors, Value, stored};

/// Limit (Backup plans): The length of the `prefix` in a bucket.
const PREFIX_BYTES_MAX: usize = 512;

/// When the peers make backups, where they put them, and how many they keep.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BackupPlan {
    /// When a backup is due.
    pub times: Times,
    /// This many of the newest backups are kept.
    pub keep: u32,
    pub destination: BackupDestination,
}

/// Where backups go.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BackupDestination {
    /// A directory of the peer that makes the backup. `None` is `backups` in its data directory.
    Directory(Option<String>),
    /// A bucket of S3, or of a service with the same API.
    Bucket(Box<BackupBucket>),
}

/// A bucket, and how to reach it.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BackupBucket {
    /// The name of the bucket.
    pub name: String,
    /// What the key of each backup begins with.
    pub prefix: String,
    /// The region, such as `eu-west-1`.
    pub region: String,
    /// The URL of the API, if it is not AWS's own.
    pub endpoint_url: Option<String>,
    /// The keys of an AWS account, as JSON. With `None`, the AWS SDK looks for credentials in the peer's environment.
    pub credentials: Option<Credential>,
    /// The certificates to trust instead of the system's, in PEM.
    pub ca: Option<Value>,
}

impl BackupPlan {
    /// Limit (Backup plans): The number of backup plans. The expiry times of as many deleted plans are also remembered.
    ///
    /// A peer checks each plan every second.
    pub const COUNT_MAX: usize = 16;

    /// The bucket, if the backups go to one.
    pub fn bucket(&self) -> Option<&BackupBucket> {
        match &self.destination {
            BackupDestination::Bucket(bucket) => Some(bucket),
            BackupDestination::Directory(_) => None,
        }
    }

    /// Returns whether both plans store their backups in the same place, even if they access it differently.
    pub fn has_place_of(&self, other: &BackupPlan) -> bool {
        match (self.bucket(), other.bucket()) {
            (Some(own), Some(other)) => {
                own.endpoint_url == other.endpoint_url && own.name == other.name && own.prefix == other.prefix
            }
            _ => self.destination == other.destination,
        }
    }

    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        match &mut self.destination {
            BackupDestination::Bucket(bucket) => vec![&mut bucket.credentials],
            BackupDestination::Directory(_) => Vec::new(),
        }
    }
}

impl ObjectContent for BackupPlan {
    fn info() -> KindInfo {
        KindInfo {
            names: &["backup-plan", "backup-plans"],
            level: BACKUPS,
            bytes_max: 256 * KIB,
            refers: true,
        }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        vec![("credentials", self.bucket().and_then(|bucket| bucket.credentials.as_ref()))]
    }

    fn refer(&self, references: &mut References) {
        if let Some(ca) = self.bucket().and_then(|bucket| bucket.ca.as_ref()) {
            references.value("/ca", ca);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.times.check(errors);
        errors.require((1..=1000).contains(&self.keep), "/keep", "1 to 1000");
        match &self.destination {
            BackupDestination::Directory(None) => {}
            BackupDestination::Directory(Some(path)) => {
                errors.word("/directory", path);
                let detail = "an absolute path, such as `/mnt/backups`. For S3, give `bucket` instead";
                errors.require(path.starts_with('/'), "/directory", detail);
            }
            BackupDestination::Bucket(bucket) => bucket.check(errors),
        }
    }
}

impl BackupBucket {
    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(
            (3..=255).contains(&self.name.len()) && has_only(&self.name, ".-_"),
            "/bucket",
            "only the name, such as `example-backups`. A folder in it goes into `prefix`",
        );
        errors.require(
            (1..=64).contains(&self.region.len()) && has_only(&self.region, "-_"),
            "/region",
            "a region such as `eu-west-1`",
        );
        // Refuse folders that are empty or named `.` or `..`, because a URL can't represent them.
        let has_folders = self.prefix.rsplit('/').skip(1).all(|folder| !matches!(folder, "" | "." | ".."));
        errors.require(
            self.prefix.len() <= PREFIX_BYTES_MAX && has_only(&self.prefix, "./-_=") && has_folders,
            "/prefix",
            "such as `rscaler/`: up to 512 letters, digits and `./-_=`, without `/` at its beginning",
        );
        if let Some(url) = &self.endpoint_url {
            errors.word("/endpoint_url", url);
            let is_http = url.starts_with("http://") || url.starts_with("https://");
            errors.require(
                is_http && !url.contains([' ', '@', '?', '#']),
                "/endpoint_url",
                "an address such as `https://s3.example.com`. Keys go into `credentials`",
            );
        }
    }
}

/// Whether a text has only ASCII letters, digits, and characters of `others`.
fn has_only(text: &str, others: &str) -> bool {
    text.chars().all(|character| character.is_ascii_alphanumeric() || others.contains(character))
}
