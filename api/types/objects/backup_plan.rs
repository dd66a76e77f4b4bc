use rscaler_model::{BackupBucket, BackupDestination, Kind, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Credential, Document, FieldError, Fields, ScheduleTimes, Span, Text};

/// The default region of S3, and of most services that have its API.
const REGION: &str = "us-east-1";

/// Scheduled backups. Give `cron` or `every`, and a `directory` or a `bucket`. With neither, they go to `backups` in the data
/// directory.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupPlan {
    /// The five fields of a crontab, or a nickname such as `@daily`.
    #[schema(example = "0 3 * * *")]
    pub cron: Option<String>,
    /// The time zone of `cron`. Default: `UTC`.
    pub time_zone: Option<String>,
    /// An interval, in place of `cron`: `1h` makes one on each full hour.
    pub every: Option<Span>,
    /// How many backups to keep: 1 to 1000. Each backup is also kept until this many scheduled times have passed.
    #[serde(default = "a_week")]
    #[schema(default = 7)]
    pub keep: u32,
    /// An absolute path on the peer that makes the backup, which may be any of them.
    pub directory: Option<String>,
    /// The name of a bucket of S3, or of a service with the same API.
    pub bucket: Option<String>,
    /// What the key of each backup in the bucket begins with, such as `rscaler/`.
    pub prefix: Option<String>,
    /// The region of the bucket. Default: `us-east-1`.
    pub region: Option<String>,
    /// The URL of the API, if it is not AWS's own.
    pub endpoint_url: Option<String>,
    /// The keys for the bucket as JSON: `{"access_key_id": "...", "secret_access_key": "..."}`. Empty: what the AWS SDK finds on
    /// the peer, such as the role of its own instance.
    pub credentials: Option<Credential>,
    /// The certificates to trust for `endpoint_url` instead of those of the system, in PEM.
    pub ca: Option<Text>,
}

fn a_week() -> u32 {
    7
}

impl BackupPlan {
    /// The fields that would be ignored, or can't be used.
    fn unusable_fields(&self) -> Vec<FieldError> {
        if self.endpoint_url.as_deref().is_some_and(|url| !super::remote_store::is_url(url)) {
            return vec![FieldError::new("/endpoint_url", "an address such as `https://s3.example.com`")];
        }
        if self.bucket.is_some() {
            if self.directory.is_none() {
                return Vec::new();
            }
            let detail = "give `directory` or `bucket`; a second plan can have the other";
            return vec![FieldError::new("/directory", detail)];
        }
        let of_bucket = [
            ("/prefix", self.prefix.is_some()),
            ("/region", self.region.is_some()),
            ("/endpoint_url", self.endpoint_url.is_some()),
            ("/credentials", self.credentials.is_some()),
            ("/ca", self.ca.is_some()),
        ];
        let given = of_bucket.into_iter().filter(|(_, is_given)| *is_given);
        given.map(|(pointer, _)| FieldError::new(pointer, "this goes with `bucket`")).collect()
    }
}

impl Document for BackupPlan {
    const KIND: Kind = Kind::BackupPlan;
    type Content = rscaler_model::BackupPlan;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let unusable_fields = self.unusable_fields();
        let times = ScheduleTimes { cron: self.cron, time_zone: self.time_zone, every: self.every };
        let times = match times.convert() {
            Ok((times, _)) if unusable_fields.is_empty() => times,
            times => return Err(times.err().into_iter().flatten().chain(unusable_fields).collect()),
        };
        Ok(Fields::Credentials(Box::new(move |seal| {
            let destination = match self.bucket {
                None => BackupDestination::Directory(self.directory),
                Some(name) => BackupDestination::Bucket(Box::new(BackupBucket {
                    name,
                    prefix: self.prefix.unwrap_or_default(),
                    region: self.region.unwrap_or_else(|| REGION.to_string()),
                    endpoint_url: self.endpoint_url,
                    credentials: seal("credentials", self.credentials)?,
                    ca: self.ca.map(Into::into),
                })),
            };
            Ok(Spec::BackupPlan(Box::new(rscaler_model::BackupPlan { times, keep: self.keep, destination })))
        })))
    }

    fn show(plan: &rscaler_model::BackupPlan) -> Self {
        let ScheduleTimes { cron, time_zone, every } = ScheduleTimes::of(&plan.times);
        let bucket = plan.bucket();
        let directory = match &plan.destination {
            BackupDestination::Directory(path) => path.clone(),
            BackupDestination::Bucket(_) => None,
        };
        BackupPlan {
            cron,
            time_zone,
            every,
            keep: plan.keep,
            directory,
            bucket: bucket.map(|bucket| bucket.name.clone()),
            prefix: bucket.map(|bucket| bucket.prefix.clone()).filter(|prefix| !prefix.is_empty()),
            region: bucket.map(|bucket| bucket.region.clone()),
            endpoint_url: bucket.and_then(|bucket| bucket.endpoint_url.clone()),
            credentials: bucket.and_then(|bucket| bucket.credentials.as_ref().map(Into::into)),
            ca: bucket.and_then(|bucket| bucket.ca.as_ref().map(Into::into)),
        }
    }
}
