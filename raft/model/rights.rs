//! Rights: what a user, token or group may do, and where.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{
    Kind, LabelCondition, LabelSelector, Name, References, ValidationErrors, level, old_forms, stored,
};

/// Rights may have at most this many grants and groups, and a grant at most this many clusters and label conditions.
const PARTS_MAX: usize = 32;

/// A set of rights. [`Role::includes`] says which role contains which.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Serialize, Deserialize)]
pub enum Role {
    /// Read everything but secrets.
    Viewer,
    /// Also start and cancel runs, scale, mute triggers, push samples, test connections and browse JVMs.
    Operator,
    /// Also change the configuration and manage the control plane.
    Admin,
    /// Only push samples.
    #[since(level::NARROW_ROLES)]
    Push,
    /// Only query series.
    #[since(level::NARROW_ROLES)]
    Query,
}

impl Role {
    /// Whether this role has all rights of the other one.
    pub fn includes(self, other: Role) -> bool {
        match self {
            Role::Admin => true,
            Role::Operator => other != Role::Admin,
            Role::Viewer => matches!(other, Role::Viewer | Role::Query),
            Role::Push | Role::Query => other == self,
        }
    }

    /// A number by which roles can be sorted, so that each comes after those that it includes.
    pub fn rank(self) -> u8 {
        match self {
            Role::Query => 0,
            Role::Push => 1,
            Role::Viewer => 2,
            Role::Operator => 3,
            Role::Admin => 4,
        }
    }
}

/// A permission that a request needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Right {
    /// To ask for one's own identity, and to end one's login. Every grant gives this.
    Identity,
    /// This role, or one that includes it.
    Role(Role),
    /// To open terminals, copy files and replay recordings.
    Terminals,
    /// To set and delete secrets, and to give them to scripts.
    Secrets,
}

/// All that a user, token or group was given. Rights add up: no grant takes away what another one gives.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Rights {
    /// The grant that applies to the whole control plane, without limits.
    pub everywhere: Option<Grant>,
    /// The grants that apply only to some clusters or labels.
    pub limited: Vec<Grant>,
    /// The grants of these groups also apply. For the rights of a group, the list is empty.
    pub groups: Vec<Name>,
}

/// A role and additional rights, with the places where they apply.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Grant {
    /// The highest role that it gives.
    pub role: Role,
    /// Whether it gives [`Right::Terminals`].
    pub terminals: bool,
    /// Whether it gives [`Right::Secrets`].
    pub secrets: bool,
    /// The grant applies in each of these clusters. If the list is empty, it applies in all clusters and outside them.
    pub clusters: Vec<Name>,
    /// The grant applies to objects that have these labels. Negations are not allowed, so a grant that covers a cluster covers everything
    /// in it.
    pub labels: LabelSelector,
    /// The grant applies only to these jobs and their runs. An empty list sets no such limit. Every peer can read the list, but on a peer
    /// that does not support jobs, such a grant covers nothing.
    #[since(level::FIRST, within = labels as old_forms::LabelsAndJobs)]
    pub jobs: Vec<Name>,
}

/// The cluster, labels and job of an object, which decide whether a grant covers it. The default stands for the whole control plane, which
/// only grants without limits cover.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Place<'a> {
    /// The cluster that it belongs to.
    pub cluster: Option<&'a str>,
    /// Its own labels and those of its cluster. A key may come twice.
    pub labels: Vec<(&'a str, &'a str)>,
    /// The job, if the object is a job or belongs to a run of one.
    pub job: Option<&'a Name>,
}

impl<'a> Place<'a> {
    /// Returns the place with these labels added.
    pub fn labelled(mut self, labels: &'a BTreeMap<String, String>) -> Place<'a> {
        self.labels.extend(labels.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        self
    }

    /// Returns the place with its job set, for checking access to that job or its runs.
    pub fn of_job(self, job: &'a Name) -> Place<'a> {
        Place { job: Some(job), ..self }
    }

    /// Returns the place with the exact labels that the selector requires. It stands for all nodes that the selector can choose, now or
    /// later.
    pub fn selected(mut self, selector: &'a LabelSelector) -> Place<'a> {
        self.labels.extend(selector.0.iter().filter_map(|(key, condition)| match condition {
            LabelCondition::Is(value) => Some((key.as_str(), value.as_str())),
            _ => None,
        }));
        self
    }
}

impl From<Role> for Grant {
    /// The role with its usual rights, without limits.
    fn from(role: Role) -> Grant {
        Grant {
            role,
            terminals: role.includes(Role::Operator),
            secrets: role == Role::Admin,
            clusters: Vec::new(),
            labels: LabelSelector::default(),
            jobs: Vec::new(),
        }
    }
}

impl Grant {
    /// Whether it gives this right in the places that it covers.
    pub fn gives(&self, right: Right) -> bool {
        match right {
            Right::Identity => true,
            Right::Role(role) => self.role.includes(role),
            Right::Terminals => self.terminals,
            Right::Secrets => self.secrets,
        }
    }

    /// Whether it holds in this place.
    pub fn covers(&self, place: &Place<'_>) -> bool {
        let covers_cluster = self.clusters.is_empty()
            || self.clusters.iter().any(|cluster| place.cluster == Some(cluster.as_str()));
        covers_cluster
            && self.labels.0.iter().all(|(key, condition)| self.is_condition_met(key, condition, place))
            && (self.jobs.is_empty() || place.job.is_some_and(|job| self.jobs.contains(job)))
    }

    fn is_condition_met(&self, key: &str, condition: &LabelCondition, place: &Place<'_>) -> bool {
        match condition {
            // The field `jobs` holds this condition too, and `covers` checks it there.
            LabelCondition::Is(_) if key == crate::old_forms::LabelsAndJobs::JOB => !self.jobs.is_empty(),
            LabelCondition::Is(value) => place.labels.contains(&(key, value)),
            _ => false,
        }
    }

    /// Refuses additions to a role that only pushes or only queries. `at` is the pointer of the grant.
    fn check_narrow_role(&self, at: &str, errors: &mut ValidationErrors) {
        let has_additions = self.terminals || self.secrets || !self.jobs.is_empty();
        let detail = "the roles `push` and `query` take no `terminals`, `secrets` or `jobs`";
        errors.require(self.role.includes(Role::Viewer) || !has_additions, &format!("{at}/role"), detail);
    }

    /// Whether it names clusters, labels or jobs.
    pub fn is_limited(&self) -> bool {
        !self.covers(&Place::default())
    }
}

impl From<Role> for Rights {
    fn from(role: Role) -> Rights {
        Rights { everywhere: Some(role.into()), ..Rights::default() }
    }
}

impl Rights {
    /// The role that holds everywhere, without those of groups.
    pub fn role(&self) -> Option<Role> {
        self.everywhere.as_ref().map(|grant| grant.role)
    }

    /// Its own grants and those of its groups, which `group` finds.
    pub fn grants<'a>(
        &'a self,
        group: impl Fn(&Name) -> Option<&'a Rights>,
    ) -> impl Iterator<Item = &'a Grant> {
        let all = std::iter::once(self).chain(self.groups.iter().filter_map(group));
        all.flat_map(|rights| rights.everywhere.iter().chain(&rights.limited))
    }

    pub(super) fn refer(&self, references: &mut References) {
        references.add_all("/groups", Kind::Group, &self.groups);
        for (position, grant) in self.limited.iter().enumerate() {
            references.add_all(&format!("/grants/{position}/clusters"), Kind::Cluster, &grant.clusters);
            references.add_all(&format!("/grants/{position}/jobs"), Kind::Job, &grant.jobs);
        }
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        if let Some(grant) = self.everywhere.as_ref().filter(|grant| grant.role == Role::Admin) {
            let why = "an admin has this right, because an admin could give it to anybody";
            errors.require(grant.terminals, "/terminals", why);
            errors.require(grant.secrets, "/secrets", why);
        }
        self.everywhere.iter().for_each(|grant| grant.check_narrow_role("", errors));
        errors.require(self.groups.len() <= PARTS_MAX, "/groups", "give at most 32 groups");
        errors.require(self.limited.len() <= PARTS_MAX, "/grants", "give at most 32 grants");
        for (position, grant) in self.limited.iter().enumerate() {
            let at = |field: &str| format!("/grants/{position}/{field}");
            grant.check_narrow_role(&format!("/grants/{position}"), errors);
            let everywhere = "give `clusters` or `labels`; a role that holds everywhere is written as `role`, outside of `grants`";
            errors.require(grant.is_limited(), &at("clusters"), everywhere);
            errors.require(grant.clusters.len() <= PARTS_MAX, &at("clusters"), "give at most 32 clusters");
            let runs_only = grant.role != Role::Admin && !grant.secrets;
            let detail = "a grant with `jobs` is for viewers and operators, without `secrets`: who may change a job can run anything";
            errors.require(runs_only || grant.jobs.is_empty(), &at("role"), detail);
            let conditions = &grant.labels.0;
            let are_equal = conditions
                .iter()
                .all(|(_, one)| matches!(one, LabelCondition::Is(_)) && one.pattern().is_none());
            let only_equal = "give up to 32 conditions of the form `key=value`; a negation would also cover every host that lacks the label";
            errors.require(
                are_equal && conditions.len() + grant.jobs.len() <= PARTS_MAX,
                &at("labels"),
                only_equal,
            );
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn grant(clusters: &[&str], labels: &str) -> Grant {
        let clusters = clusters.iter().map(|name| Name::new(name).unwrap()).collect();
        Grant { clusters, labels: labels.parse().unwrap(), ..Role::Operator.into() }
    }

    #[test]
    fn a_grant_needs_one_of_its_clusters_and_all_of_its_labels() {
        let place = Place {
            cluster: Some("web"),
            labels: vec![("zone", "a"), ("zone", "b"), ("team", "x")],
            job: None,
        };
        for (clusters, labels, is_covered) in [
            (&[][..], "", true),
            (&["db", "web"], "", true),
            (&["db"], "", false),
            (&[], "zone=b,team=x", true),
            (&[], "zone=b,team=y", false),
            (&["db"], "zone=b", false),
            (&[], "zone!=c", false),
        ] {
            assert_eq!(grant(clusters, labels).covers(&place), is_covered, "{clusters:?} {labels}");
        }
    }

    #[test]
    fn a_grant_with_jobs_covers_each_of_them_and_nothing_else() {
        let [release, restart, wipe] = ["release", "restart", "wipe"].map(|job| Name::new(job).unwrap());
        let of_jobs = Grant { jobs: vec![release.clone(), restart.clone()], ..Role::Operator.into() };
        let web = || Place { cluster: Some("web"), ..Place::default() };
        assert!(of_jobs.covers(&web().of_job(&release)) && of_jobs.covers(&web().of_job(&restart)));
        assert!(!of_jobs.covers(&web()) && !of_jobs.covers(&web().of_job(&wipe)));
        assert!(grant(&["web"], "").covers(&web().of_job(&wipe)));
    }

    proptest! {
        /// The rights for a cluster are checked once, not for each node that it has or will have.
        #[test]
        fn more_labels_never_take_a_place_out_of_a_grant(
            selector in "([ab](=|!=)[xy],|!?[ab],){0,3}",
            of_cluster in prop::collection::btree_map("[ab]", "[xy]", 0..3),
            of_node in prop::collection::btree_map("[ab]", "[xy]", 0..3),
        ) {
            let grant = grant(&[], &selector);
            let cluster = Place::default().labelled(&of_cluster);
            prop_assert!(!grant.covers(&cluster) || grant.covers(&cluster.labelled(&of_node)));
        }
    }
}
