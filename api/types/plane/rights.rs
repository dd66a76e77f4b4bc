//! Roles and rights, as users, tokens and groups have them.

use std::fmt;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{FieldError, Labels};

/// What a user or token may do:
///
/// - `push`: only push samples.
/// - `query`: only query series.
/// - `viewer`: read and query everything except credentials and the content of files.
/// - `operator`: also read files, run and cancel commands, actions and triggers, scale, mute triggers, browse JVMs, and push samples.
/// - `admin`: everything.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Read and query everything except credentials and the content of files.
    Viewer,
    /// Also read files, run and cancel commands, actions and triggers, scale, mute triggers, browse JVMs, and push samples.
    Operator,
    /// Also change the configuration and manage the control plane.
    Admin,
    /// Only push samples.
    Push,
    /// Only query series.
    Query,
}

same_variants! { Role { Viewer, Operator, Admin, Push, Query } }

impl Role {
    /// The role as it is written in documents.
    pub fn as_str(self) -> &'static str {
        match self {
            Role::Viewer => "viewer",
            Role::Operator => "operator",
            Role::Admin => "admin",
            Role::Push => "push",
            Role::Query => "query",
        }
    }
}

/// A role for only some clusters, labels or jobs. If several of these are given, all must match.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Grant {
    /// The role there.
    pub role: Role,
    /// The role applies to these clusters, with their hosts, triggers, schedules and runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub clusters: Vec<Name>,
    /// The role applies to clusters and hosts with these labels, such as `team=shop,zone=b`. Hosts also have the labels of their
    /// cluster.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String, example = "team=shop")]
    pub labels: Labels,
    /// The role applies only to these jobs and their runs. An operator can start, follow and cancel them, but approve no step and run
    /// nothing else.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "some_jobs")]
    #[schema(value_type = Vec<String>)]
    pub jobs: Vec<Name>,
    /// Whether terminals may be opened and replayed there. Default: yes for operators and admins.
    pub terminals: Option<bool>,
    /// Whether the secrets of these clusters or with these labels may be set, and given to scripts. Default: yes for admins.
    pub secrets: Option<bool>,
}

/// Reads the field `jobs`, and refuses an empty list. A user who removes the last job from a grant wants to allow less, but
/// a grant without jobs allows all that its role can do.
fn some_jobs<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<Name>, D::Error> {
    let jobs = Vec::deserialize(deserializer)?;
    let message = "name at least one job, or remove the grant: without `jobs` it allows much more";
    if jobs.is_empty() { Err(serde::de::Error::custom(message)) } else { Ok(jobs) }
}

impl From<Role> for Grant {
    fn from(role: Role) -> Grant {
        Grant {
            role,
            clusters: Vec::new(),
            labels: Labels::default(),
            jobs: Vec::new(),
            terminals: None,
            secrets: None,
        }
    }
}

impl From<Grant> for rscaler_model::Grant {
    fn from(grant: Grant) -> rscaler_model::Grant {
        let usual = rscaler_model::Grant::from(rscaler_model::Role::from(grant.role));
        rscaler_model::Grant {
            role: usual.role,
            terminals: grant.terminals.unwrap_or(usual.terminals),
            secrets: grant.secrets.unwrap_or(usual.secrets),
            clusters: grant.clusters,
            labels: grant.labels.0.without_patterns(),
            jobs: grant.jobs,
        }
    }
}

/// Leaves out the rights that are the default for the role, so that they change with the role if the document is edited.
impl From<&rscaler_model::Grant> for Grant {
    fn from(grant: &rscaler_model::Grant) -> Grant {
        let usual = rscaler_model::Grant::from(grant.role);
        Grant {
            role: grant.role.into(),
            clusters: grant.clusters.clone(),
            labels: Labels(grant.labels.clone()),
            jobs: grant.jobs.clone(),
            terminals: Some(grant.terminals).filter(|has| *has != usual.terminals),
            secrets: Some(grant.secrets).filter(|has| *has != usual.secrets),
        }
    }
}

/// Such as `operator of web, without terminals`.
impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.role.as_str())?;
        if !self.clusters.is_empty() {
            write!(f, " of {}", self.clusters.iter().map(Name::as_str).collect::<Vec<_>>().join(","))?;
        }
        if !self.labels.is_empty() {
            write!(f, " where {}", self.labels.0)?;
        }
        if !self.jobs.is_empty() {
            write!(f, " for job {}", self.jobs.iter().map(Name::as_str).collect::<Vec<_>>().join(","))?;
        }
        for (right, has) in [("terminals", self.terminals), ("secrets", self.secrets)] {
            if let Some(has) = has {
                write!(f, ", {} {right}", if has { "with" } else { "without" })?;
            }
        }
        Ok(())
    }
}

/// The fields about rights in the document of a user, token or group.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[allow(missing_docs, reason = "the documents describe them")]
pub struct GivenRights {
    pub role: Option<Role>,
    pub terminals: Option<bool>,
    pub secrets: Option<bool>,
    pub grants: Vec<Grant>,
    pub groups: Vec<Name>,
}

impl GivenRights {
    /// The rights as they are stored, or the field that is wrong.
    pub fn convert(self) -> Result<rscaler_model::Rights, FieldError> {
        let GivenRights { role, terminals, secrets, grants, groups } = self;
        if role.is_none() && grants.is_empty() && groups.is_empty() {
            return Err(FieldError::new(
                "/role",
                "give a `role` for the whole control plane, or `grants` for parts of it",
            ));
        }
        if let (None, Some(right)) = (role, terminals.map(|_| "/terminals").or(secrets.map(|_| "/secrets"))) {
            return Err(FieldError::new(
                right,
                "this goes with `role`; for one of the `grants`, write it there",
            ));
        }
        Ok(rscaler_model::Rights {
            everywhere: role.map(|role| Grant { terminals, secrets, ..role.into() }.into()),
            limited: grants.into_iter().map(Into::into).collect(),
            groups,
        })
    }
}

impl From<&rscaler_model::Rights> for GivenRights {
    fn from(rights: &rscaler_model::Rights) -> GivenRights {
        let everywhere = rights.everywhere.as_ref().map(Grant::from);
        GivenRights {
            role: everywhere.as_ref().map(|grant| grant.role),
            terminals: everywhere.as_ref().and_then(|grant| grant.terminals),
            secrets: everywhere.and_then(|grant| grant.secrets),
            grants: rights.limited.iter().map(Into::into).collect(),
            groups: rights.groups.clone(),
        }
    }
}

/// Such as `viewer; operator of web; group ops`.
impl fmt::Display for GivenRights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let everywhere =
            self.role.map(|role| Grant { terminals: self.terminals, secrets: self.secrets, ..role.into() });
        let grants = everywhere.iter().chain(&self.grants).map(Grant::to_string);
        let parts: Vec<String> =
            grants.chain(self.groups.iter().map(|group| format!("group {group}"))).collect();
        f.write_str(&parts.join("; "))
    }
}

/// Whether these rights pass the filter `role` of a list.
pub(crate) fn has_role(rights: &rscaler_model::Rights, role: &str) -> bool {
    rights.role().is_some_and(|own| Role::from(own).as_str() == role)
}
