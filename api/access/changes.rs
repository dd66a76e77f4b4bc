//! Decides which objects a caller may change if the caller is not an admin of the whole control plane.

use std::sync::Arc;

use rscaler_command::{Change, Expect};
use rscaler_model::target_template::{self, TargetTemplate, TargetValues, Variable};
use rscaler_model::{
    Arguments, Cluster, Counter, CounterSource, FollowedTag, Job, Kind, Meta, Name, Node, Object, QueryScope,
    Right, Spec, Step, Target, Via,
};
use rscaler_state::{State, target_groups};

use super::{ADMINISTER, Access, OPERATE, On};
use crate::caller::Caller;
use crate::places;
use rscaler_types::Problem;
use rscaler_types::ResourceRef;

/// Who may create, change and delete objects of a kind.
pub fn right_to_change(kind: Kind) -> Access {
    let is_shared = !places::is_of_clusters(kind) && !matches!(kind, Kind::Counter | Kind::Secret);
    Access::Needs(right(kind), if is_shared { On::Everything } else { On::Anywhere })
}

fn right(kind: Kind) -> Right {
    match kind {
        Kind::Secret => Right::Secrets,
        // Operators may change maintenance windows, because the people who get an alert must be able to mute it.
        Kind::MaintenanceWindow => OPERATE,
        _ => ADMINISTER,
    }
}

/// Whether a step's target could choose this host in a run for any cluster. A host name that is built from variables may name a host that
/// does not exist yet, which a fixed name can't.
fn can_attract(
    state: &State,
    job: &Job,
    given: &Arguments,
    template: &TargetTemplate,
    host: &Name,
    meta: &Meta,
) -> bool {
    if template.cluster.is_some() {
        return false;
    }
    let with = job.values(given);
    let mut clusters = state
        .objects_of(Kind::Cluster)
        .filter(|(name, _)| job.cluster.as_ref().is_none_or(|own| own == *name));
    clusters.any(|(name, object)| {
        let cluster = (name, &object.meta.labels);
        if template.node.is_none() {
            return target_template::can_choose(template, cluster, host, &meta.labels, job);
        }
        // A person who types the name of a host at the start has chosen that host.
        let values = TargetValues { with: &with, cluster: Some(cluster) };
        target_template::resolve(template, &values) == Ok(Target::Named(host.clone()))
    })
}

impl Caller {
    /// Checks that the caller may change the stored object. Call this before comparing a document with the object, because the comparison
    /// would reveal whether a password is right.
    pub fn may_touch(&self, state: &State, kind: Kind, name: &Name) -> Result<(), Problem> {
        if right_to_change(kind) == Access::ADMIN {
            return self.need(ADMINISTER);
        }
        state.object(kind, name).map_or(Ok(()), |object| self.may_own(state, name, object))
    }

    /// Checks that the caller may make a change. The change then applies only to the version of the object that was checked.
    pub fn may_change(&self, state: &State, change: &mut Change) -> Result<(), Problem> {
        let (kind, name, after, expect) = match change {
            Change::Put { name, spec, labels, expect, .. } => {
                let meta = Meta { labels: labels.clone(), ..Meta::default() };
                (spec.kind(), &*name, Some(Object { meta, spec: spec.clone() }), expect)
            }
            Change::Delete { kind, name, expect } => (*kind, &*name, None, expect),
        };
        if self.has(right(kind)) {
            return Ok(());
        }
        self.may_touch(state, kind, name)?;
        let before = state.object(kind, name);
        if let Some(after) = &after {
            self.may_own(state, name, after)?;
            if kind != Kind::MaintenanceWindow && before.is_none_or(|before| before.spec != after.spec) {
                self.may_refer(state, before.map(|object| &object.spec), &after.spec)?;
                self.may_reach(&after.spec)?;
            }
            self.may_change_targets(state, name, before, after)?;
            match kind {
                Kind::Node => {
                    self.may_attract(state, name, before.map(|object| &object.meta), &after.meta)?
                }
                // Only an admin of the whole control plane may create a cluster, because secrets, profiles and old runs may still name a
                // deleted cluster of that name.
                Kind::Cluster if before.is_none() => self.need(ADMINISTER)?,
                Kind::Cluster => {
                    self.may_follow(before, after)?;
                    before
                        .map_or(Ok(()), |before| self.may_redirect(state, name, &before.meta, &after.meta))?;
                }
                _ => {}
            }
        }
        *expect = match (*expect, before) {
            (Expect::Absent, _) | (Expect::Any, None) => Expect::Absent,
            (_, None) => return Err(Problem::not_found(kind.noun(), name)),
            (Expect::Version(version), _) => Expect::Version(version),
            (_, Some(before)) => Expect::Version(before.meta.version),
        };
        Ok(())
    }

    /// Checks that the caller may change an object that has this content, which need not be the stored one.
    pub fn may_own(&self, state: &State, name: &Name, object: &Object) -> Result<(), Problem> {
        let kind = object.spec.kind();
        let mut places = places::of_object(state, name, object);
        let mut what = format!(" for {} `{name}`", kind.noun());
        match &object.spec {
            Spec::Trigger(trigger) => {
                places.extend(places::of_trigger_steps(state, trigger));
                what += " and all hosts that its steps act on";
            }
            Spec::ScalingPolicy(policy) => {
                places.extend(places::of_policy_steps(state, policy));
                what += " and all hosts that its steps act on";
            }
            Spec::Cluster(cluster) if !cluster.balancers.is_empty() => {
                places.extend(places::of_steps(state, Some(name), &cluster.balancers, None));
                what += " and all hosts that its steps act on";
            }
            Spec::Schedule(_) | Spec::Job(_) => what += " and all hosts that its steps act on",
            Spec::Dashboard(_) => {
                what += " (a dashboard belongs to the cluster that its field `cluster` names)"
            }
            Spec::Secret(_) => what += " (a secret belongs to the cluster that its label `cluster` names)",
            _ => {}
        }
        self.need_at(right(kind), &places, &what)
    }

    fn may_refer(&self, state: &State, before: Option<&Spec>, spec: &Spec) -> Result<(), Problem> {
        for ((kind, name), pointer) in spec.references() {
            match kind {
                // Skip the check for a secret in an unchanged `services` entry, so that somebody else's entry does not block every edit of
                // the cluster.
                Kind::Secret
                    if pointer.starts_with("/services/") && has_no_new_service_with(&name, before, spec) => {}
                Kind::Action => self.may_use_stored(state, &name)?,
                Kind::Job => {
                    self.may_use_steps(state, ADMINISTER, state.job(&name).map_or(&[], |job| &job.steps))?
                }
                Kind::File | Kind::Project => self.need_content(state, kind, &name)?,
                Kind::Trigger => self.need_to_see(state, &ResourceRef::Object(kind, name))?,
                // Require the right for the cluster itself, so that a host's labels can't be used to add it to somebody else's cluster.
                Kind::Cluster if matches!(spec, Spec::Node(_)) => {
                    let place = places::of_cluster(state, name.as_str());
                    self.need_at(ADMINISTER, &[place], &format!(" for cluster `{name}`"))?;
                }
                _ => self.may_log_in_with(state, ADMINISTER, kind, name)?,
            }
        }
        Ok(())
    }

    /// Checks counters that reach beyond the clusters that they cover, such as a query with `scope: all`.
    fn may_reach(&self, spec: &Spec) -> Result<(), Problem> {
        let why = match spec.get::<Counter>().map(|counter| &counter.source) {
            Some(CounterSource::Query(query)) if query.scope == QueryScope::All => {
                "`scope: all` reads the series of all clusters"
            }
            Some(CounterSource::Scrape(scrape)) if scrape.via == Via::Peer => {
                "without `via: ssh`, a peer connects to the address"
            }
            _ => return Ok(()),
        };
        Err(self.lacks(ADMINISTER, &format!(" for the whole control plane, because {why}")))
    }

    /// Only an admin of the whole control plane may set a cluster's inventory, as with a machine profile. Others may keep or remove it.
    fn may_follow(&self, before: Option<&Arc<Object>>, after: &Object) -> Result<(), Problem> {
        let before = before.and_then(|object| object.spec.get::<Cluster>()?.inventory.as_ref());
        let after = after.spec.get::<Cluster>().and_then(|cluster| cluster.inventory.as_ref());
        if after.is_none() || after == before {
            return Ok(());
        }
        let place = " for the whole control plane, because a peer runs the `script` or connects to the `url` of `follow`";
        Err(self.lacks(ADMINISTER, place))
    }

    /// Requires the right to use a cluster's EC2 profiles for a change of its target groups, its `follow`, or the instance id of one of
    /// its hosts. These fields decide what rscaler changes with the credentials of the profiles.
    fn may_change_targets(
        &self,
        state: &State,
        name: &Name,
        before: Option<&Arc<Object>>,
        after: &Object,
    ) -> Result<(), Problem> {
        let (name, cluster) = match &after.spec {
            Spec::Cluster(cluster) => {
                let old = before.and_then(|object| object.spec.get::<Cluster>());
                if old.is_some_and(|old| {
                    old.target_groups == cluster.target_groups && old.follow == cluster.follow
                }) {
                    return Ok(());
                }
                (name, Some(cluster))
            }
            Spec::Node(node)
                if instance_in(after).is_some()
                    && instance_in(after) != before.and_then(|spec| instance_in(spec)) =>
            {
                (&node.cluster, state.spec(Kind::Cluster, &node.cluster).and_then(Spec::get::<Cluster>))
            }
            _ => return Ok(()),
        };
        let Some(cluster) = cluster.filter(|cluster| !cluster.target_groups.is_empty()) else {
            return Ok(());
        };
        let profiles = target_groups::profiles_of(state, name, cluster);
        if profiles.is_empty() {
            return Err(self.lacks(
                ADMINISTER,
                " for the whole control plane, because `target_group` has no `ec2_profile`",
            ));
        }
        profiles
            .into_iter()
            .try_for_each(|profile| self.may_log_in_with(state, ADMINISTER, Kind::Ec2Profile, profile))
    }

    fn may_use_stored(&self, state: &State, action: &Name) -> Result<(), Problem> {
        state.action(action).map_or(Ok(()), |action| self.may_use(state, ADMINISTER, action))
    }

    /// If a job's target reads a cluster label, changing that label requires the right to edit the job, because the label decides where
    /// the job's step runs.
    fn may_redirect(
        &self,
        state: &State,
        cluster: &Name,
        before: &Meta,
        after: &Meta,
    ) -> Result<(), Problem> {
        for (key, _) in after.labels.iter().filter(|(key, value)| before.labels.get(*key) != Some(*value)) {
            for (name, object) in state.objects_of(Kind::Job) {
                if let Spec::Job(job) = &object.spec
                    && job.cluster.as_ref().is_none_or(|own| own == cluster)
                    && target_template::is_read_by(job, Variable::ClusterLabel(key))
                {
                    let what = format!(" for job `{name}`, because the label `{key}` decides where it runs");
                    self.need_at(ADMINISTER, &places::of_object(state, name, object), &what)?;
                }
            }
        }
        Ok(())
    }

    /// Checks a change that makes a host match steps which select hosts of all clusters by label or name. Those steps would send their
    /// secrets to the host.
    fn may_attract(
        &self,
        state: &State,
        node: &Name,
        before: Option<&Meta>,
        after: &Meta,
    ) -> Result<(), Problem> {
        for (name, object) in [Kind::Trigger, Kind::Schedule, Kind::Job, Kind::ScalingPolicy, Kind::Cluster]
            .into_iter()
            .flat_map(|kind| state.objects_of(kind))
        {
            let (steps, call) = object.spec.steps();
            let of_job = call.map_or(Ok(()), |call| self.may_pass(state, &call.with));
            let steps = state.steps_behind(steps, call);
            let job = call.and_then(|call| state.job(&call.name)).or(object.spec.get::<Job>());
            let given = call.map(|call| call.with.clone()).unwrap_or_default();
            for (position, step) in steps.iter().enumerate() {
                let Target::Selected(selector) = &step.target else { continue };
                let fits =
                    |meta: &Meta| selector.labels.matches(&meta.labels) && selector.name_filter()(node);
                let template = step.options.target_template.as_deref();
                let is_confined = selector.cluster.is_some()
                    || template.zip(job).is_some_and(|(template, job)| {
                        !can_attract(state, job, &given, template, node, after)
                    });
                // If the target has variables, treat each changed label value as a new match, because a run may ask for exactly that
                // value.
                let keys = template.into_iter().flat_map(|template| &template.labels.0).map(|(key, _)| key);
                let has_fitted = before.is_some_and(|before| {
                    fits(before) && keys.clone().all(|key| before.labels.get(key) == after.labels.get(key))
                });
                if is_confined || !fits(after) || has_fitted {
                    continue;
                }
                let allowed = self
                    .may_use_steps(state, ADMINISTER, std::slice::from_ref(step))
                    .and(of_job.clone())
                    .and_then(|()| self.may_get_results(&steps[..position]));
                allowed.map_err(|problem| {
                    let kind = object.spec.kind();
                    Problem::forbidden(format!(
                        "{kind} `{name}` would then act on host `{node}`, and {}",
                        problem.detail
                    ))
                })?;
            }
        }
        Ok(())
    }

    /// Requires the global right `secrets` if an earlier step has a secret result. Such a result belongs to no cluster, and later steps
    /// send it to their hosts.
    fn may_get_results(&self, earlier: &[Step]) -> Result<(), Problem> {
        let has_secret = earlier.iter().any(|step| step.options.has_secret_result);
        if !has_secret || self.has(Right::Secrets) {
            return Ok(());
        }
        let lack = self.lacks(Right::Secrets, " for the whole control plane");
        Err(Problem::forbidden(format!("this would hand out a secret result: {}", lack.detail)))
    }
}

/// The cluster and the instance id of a host.
fn instance_in(host: &Object) -> Option<(&Name, &String)> {
    Some((&host.spec.get::<Node>()?.cluster, host.meta.labels.get(FollowedTag::INSTANCE)?))
}

/// Returns `true` unless the change adds an entry that uses this secret to the cluster's `services`. Entries that are marked as ignored do
/// not count.
fn has_no_new_service_with(secret: &Name, before: Option<&Spec>, after: &Spec) -> bool {
    let (Some(Spec::Cluster(before)), Spec::Cluster(after)) = (before, after) else { return false };
    let mut entries = after.services.iter().filter(|entry| {
        entry.password.as_ref() == Some(secret)
            || matches!(&entry.ca, Some(rscaler_model::Value::Secret(name)) if name == secret)
    });
    entries.all(|server| server.is_ignored || before.services.contains(server))
}
