//! Configuration objects. A command changes all of its objects or none, and never leaves a reference to an object that does
//! not exist.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use super::{validate, versioned};
use crate::history::NewFact;
use crate::preview::{After, Before, Preview};
use crate::{State, limits, samples};
use rscaler_command::{
    Change, Changed, Effect, Expect, FieldError, Outcome, Rejection, RejectionKind, Reply,
};
use rscaler_model::{
    Actor, Conditions, Counter, Ec2Profile, FactType, Group, Job, JvmProfile, Kind, MaintenanceWindow, Meta,
    Name, Node, Object, Origin, PlanId, Revision, Role, ScalingPolicy, Spec, SshProfile, Token, TokenHash,
    Trigger,
};

/// Limit (Documents): The number of objects that one request may change. This includes the hosts that are deleted with a cluster's
/// inventory, so delete some hosts of a larger cluster first.
const CHANGES_MAX: usize = 10_000;

/// The objects as they would be after the changes so far.
pub(crate) struct Draft<'a> {
    state: &'a State,
    changed: BTreeMap<(Kind, Name), Option<Arc<Object>>>,
}

impl Draft<'_> {
    pub(crate) fn get(&self, kind: Kind, name: &Name) -> Option<&Arc<Object>> {
        match self.changed.get(&(kind, name.clone())) {
            Some(changed) => changed.as_ref(),
            None => self.state.objects.by_name.get(&(kind, name.clone())),
        }
    }

    pub(crate) fn spec(&self, kind: Kind, name: &Name) -> Option<&Spec> {
        self.get(kind, name).map(|object| &object.spec)
    }

    /// The state before the changes.
    pub(crate) fn state(&self) -> &State {
        self.state
    }

    pub(crate) fn of_kind(&self, kind: Kind) -> impl Iterator<Item = (&Name, &Arc<Object>)> {
        let kept = self.state.objects_of(kind);
        let kept = kept.filter(move |(name, _)| !self.changed.contains_key(&(kind, (*name).clone())));
        let changed = self.changed.range(all_of(kind));
        kept.chain(changed.filter_map(|((_, name), object)| Some((name, object.as_ref()?))))
    }

    fn has_admin(&self) -> bool {
        let group = |name: &Name| Some(&self.spec(Kind::Group, name)?.get::<Group>()?.rights);
        let all = self.of_kind(Kind::User).chain(self.of_kind(Kind::Token));
        let lasting = all.filter_map(|(_, object)| match &object.spec {
            Spec::User(user) => Some(&user.rights),
            Spec::Token(token) if token.expires.is_none() => Some(&token.rights),
            _ => None,
        });
        lasting
            .flat_map(|rights| rights.grants(group))
            .any(|grant| grant.role == Role::Admin && !grant.is_limited())
    }
}

impl State {
    pub(crate) fn configure(&mut self, index: u64, origin: &Origin, changes: &[Change]) -> Outcome {
        self.configure_back(index, origin, changes, &[])
    }

    /// Like [`State::configure`], for [`rscaler_command::Command::Undo`].
    pub(crate) fn configure_back(
        &mut self,
        index: u64,
        origin: &Origin,
        changes: &[Change],
        uids: &[Option<u64>],
    ) -> Outcome {
        self.check_machines(changes)?;
        let (mut preview, keys) = self.draft(index, changes)?;
        let returning = self.take_returning(&mut preview, uids, origin.actor.is_client());
        versioned::record_changes(self, origin, &preview);
        let departures = self.keep_samples_of_leavers(&preview, &keys);
        let hosts = versioned::keep_dependent_rows(self, origin, &preview, departures);
        versioned::keep_secrets(self, &preview);
        self.count_nodes_of_people(&preview, &keys);
        self.put_objects(&preview, &keys);
        self.give_back(returning);
        hosts.hand_over(self, index);
        Ok(self.follow_objects(preview, &keys))
    }

    /// Reports the hosts that people add or delete to scaling, so that it keeps the added ones and does not replace the deleted ones.
    fn count_nodes_of_people(&mut self, preview: &Preview, keys: &[(Kind, Name)]) {
        for ((_, name), (before, after)) in keys.iter().zip(&preview.objects) {
            let before = cluster_of_host(before.as_deref());
            let after = cluster_of_host(after.as_deref());
            if before == after || self.machine(name).is_some() {
                continue;
            }
            for (cluster, by) in [(before, -1), (after, 1)] {
                if let Some(cluster) = cluster {
                    self.record_manual_resize(&cluster, by);
                }
            }
        }
    }

    /// Like [`State::configure`], but records no events.
    pub(crate) fn configure_without_events(&mut self, index: u64, changes: &[Change]) -> Outcome {
        let (preview, keys) = self.draft(index, changes)?;
        Ok(self.put_drafted(preview, keys))
    }

    /// Applies a change that moves a maintenance window along with its host. Does nothing if the stored window is not what the change
    /// expects. No validation is needed, because the window was checked before, and no object refers to a window.
    pub(crate) fn change_window(&mut self, index: u64, change: Change) {
        let Ok((_, preview, keys)) = self.draft_unchecked(index, &[change]) else { return };
        record_each_change(self, &Actor::System.into(), &preview);
        self.put_objects(&preview, &keys);
    }

    /// Refuses to create, move or delete nodes whose machine the control plane makes or has made.
    fn check_machines(&self, changes: &[Change]) -> Result<(), Rejection> {
        for change in changes {
            match change {
                Change::Put { name, spec: Spec::Node(_), .. }
                    if self.node(name).is_none() && self.machine(name).is_some() =>
                {
                    return Err(Rejection::conflict(format!(
                        "the name `{name}` is reserved for a host that is being deployed"
                    )));
                }
                Change::Put { name, spec: Spec::Node(node), .. }
                    if self.machine(name).is_some_and(|machine| machine.cluster != node.cluster) =>
                {
                    return Err(Rejection::conflict(format!(
                        "host `{name}` was deployed for its cluster, and can't move to `{}`: deploy another one there",
                        node.cluster
                    )));
                }
                Change::Delete { kind: Kind::Node, name, .. } if self.machine(name).is_some() => {
                    return Err(Rejection::conflict(format!(
                        "host `{name}` has a machine that rscaler has made: remove both with `rscaler run --node {name} --action ACTION`, where ACTION is of type remove-node"
                    )));
                }
                _ => {}
            }
        }
        Ok(())
    }

    pub(crate) fn record_change(
        &mut self,
        origin: &Origin,
        changed: &Changed,
        (before, after): &(Before, After),
    ) {
        let Changed { kind, name, effect, .. } = changed;
        let fact_type = match effect {
            Effect::Unchanged => return,
            Effect::Created => FactType::ObjectCreated,
            Effect::Updated => FactType::ObjectUpdated,
            Effect::Deleted => FactType::ObjectDeleted,
        };
        // Take the cluster from the change, because the object may not be in the state yet, or may already be deleted.
        let spec = after.as_ref().or(before.as_ref()).map(|object| &object.spec);
        let of_host = spec.and_then(|spec| spec.get::<Node>()).map(|host| &host.cluster);
        let of_trigger = spec.and_then(|spec| spec.get::<rscaler_model::Trigger>()?.only_cluster());
        let fact = NewFact::new(fact_type).cluster(of_host.or(of_trigger)).object(*kind, name);
        self.record_revision(origin, fact, || Revision::of_object(before.as_ref(), after.as_ref()));
    }

    pub(crate) fn put_drafted(&mut self, preview: Preview, keys: Vec<(Kind, Name)>) -> Reply {
        self.keep_samples_of_leavers(&preview, &keys);
        self.put_objects(&preview, &keys);
        self.follow_objects(preview, &keys)
    }

    fn keep_samples_of_leavers(
        &mut self,
        preview: &Preview,
        keys: &[(Kind, Name)],
    ) -> BTreeMap<Name, Vec<u64>> {
        samples::versioned::keep_former_nodes(self, preview, keys)
    }

    fn put_objects(&mut self, preview: &Preview, keys: &[(Kind, Name)]) {
        let mut left_host_keys = Vec::new();
        for ((key, changed), (before, after)) in keys.iter().zip(&preview.changed).zip(&preview.objects) {
            if changed.effect != Effect::Unchanged {
                self.changes_made += 1;
                self.put_object(key, before.as_ref(), after.as_ref());
            }
            if changed.effect == Effect::Created {
                self.note_name_taken(key.0, &key.1);
            }
            if changed.effect == Effect::Deleted && key.0 == Kind::Node {
                left_host_keys.extend(self.take_host_keys_of(&key.1));
            }
        }
        // The keys move to other nodes of the same hosts. Which node is which host is known only after all changes.
        self.pass_on_host_keys(left_host_keys);
    }

    /// Updates triggers, collection and tasks after objects were stored.
    fn follow_objects(&mut self, preview: Preview, keys: &[(Kind, Name)]) -> Reply {
        let objects = preview.objects.iter().flat_map(|(before, after)| [before, after]).flatten();
        let moves_work = keys.iter().any(|(kind, _)| matches!(kind, Kind::Node | Kind::JvmProfile))
            || objects.filter_map(|object| object.spec.get::<Counter>()).any(Counter::needs_only_hostname);
        self.delete_some();
        self.settle_triggers();
        if moves_work {
            self.rebalance();
            self.reconsider_needs(&preview);
        }
        self.dispatch();
        Reply::Configured(preview.changed)
    }

    /// What `changes` would do if they were committed now.
    ///
    /// # Errors
    /// The [`Rejection`] with which they would be refused.
    pub fn preview(&self, changes: &[Change]) -> Result<Preview, Rejection> {
        limits::check_changes(changes)?;
        self.draft(0, changes).map(|(preview, _)| preview)
    }

    fn draft(&self, index: u64, changes: &[Change]) -> Result<(Preview, Vec<(Kind, Name)>), Rejection> {
        let (draft, preview, keys) = self.draft_unchecked(index, changes)?;
        self.check_draft(&draft, &keys, &|_, _| false)?;
        self.check_config_size(&preview.objects)?;
        let created =
            keys.iter().zip(&preview.changed).filter(|(_, changed)| changed.effect == Effect::Created);
        self.check_pending_deletions(created.map(|(key, _)| key))?;
        Ok((preview, keys))
    }

    /// Returns the objects as they would be after the changes. It checks only that each change finds the stored object that it expects.
    pub(crate) fn draft_unchecked(
        &self,
        index: u64,
        changes: &[Change],
    ) -> Result<(Draft<'_>, Preview, Vec<(Kind, Name)>), Rejection> {
        if changes.len() > CHANGES_MAX {
            return Err(State::too_many(format!("at most {CHANGES_MAX} objects can be changed at once")));
        }
        let mut draft = Draft { state: self, changed: BTreeMap::new() };
        let mut preview = Preview { changed: Vec::new(), objects: Vec::new() };
        let mut keys = Vec::new();
        for change in changes {
            let (key, expect) = match change {
                Change::Put { name, spec, expect, .. } => ((spec.kind(), name.clone()), *expect),
                Change::Delete { kind, name, expect } => ((*kind, name.clone()), *expect),
            };
            if draft.changed.contains_key(&key) {
                return Err(Rejection::conflict(format!(
                    "{} `{}` is changed twice in one request",
                    self.noun(key.0),
                    key.1
                )));
            }
            let before = self.objects.by_name.get(&key).map(Arc::clone);
            check_expectation(self.noun(key.0), &key.1, before.as_deref(), expect)?;
            let (after, effect) = match change {
                Change::Put { spec, labels, description, .. } => {
                    let meta =
                        Meta { labels: labels.clone(), description: description.clone(), ..Meta::default() };
                    self.draft_put(index, before.as_ref(), meta, spec)
                }
                Change::Delete { kind, name, .. } => {
                    if before.is_none() {
                        return Err(Rejection::not_found(self.noun(*kind), name));
                    }
                    (None, Effect::Deleted)
                }
            };
            let version = after.as_ref().or(before.as_ref()).map_or(0, |object| object.meta.version);
            preview.changed.push(Changed { kind: key.0, name: key.1.clone(), effect, version });
            preview.objects.push((before, after.clone()));
            draft.changed.insert(key.clone(), after);
            keys.push(key);
        }
        Ok((draft, preview, keys))
    }

    fn draft_put(
        &self,
        index: u64,
        before: Option<&Arc<Object>>,
        given: Meta,
        spec: &Spec,
    ) -> (Option<Arc<Object>>, Effect) {
        let now = self.globals.clock.wall;
        match before {
            Some(object)
                if object.spec == *spec
                    && object.meta.labels == given.labels
                    && object.meta.description == given.description =>
            {
                (Some(Arc::clone(object)), Effect::Unchanged)
            }
            Some(object) => {
                let meta = Meta {
                    version: object.meta.version + 1,
                    uid: object.meta.uid,
                    created: object.meta.created,
                    updated: now,
                    ..given
                };
                (Some(Arc::new(Object { meta, spec: spec.clone() })), Effect::Updated)
            }
            None => {
                let meta = Meta { version: 1, uid: index, created: now, updated: now, ..given };
                (Some(Arc::new(Object { meta, spec: spec.clone() })), Effect::Created)
            }
        }
    }

    /// Checks the fields and references of changed objects, and that no object refers to a deleted one.
    pub(crate) fn check_draft(
        &self,
        draft: &Draft<'_>,
        keys: &[(Kind, Name)],
        excused: &dyn Fn(&Spec, &FieldError) -> bool,
    ) -> Result<(), Rejection> {
        let mut errors: Vec<FieldError> = Vec::new();
        for (position, key) in keys.iter().enumerate() {
            if let Some(object) = draft.get(key.0, &key.1) {
                let document = u32::try_from(position).unwrap_or(u32::MAX);
                let mut found = Vec::new();
                validate::object(draft, &key.1, object, document, &mut found);
                errors.extend(found.into_iter().filter(|error| !excused(&object.spec, error)));
            }
        }
        if !errors.is_empty() {
            let first = &errors[0];
            let (kind, name) = &keys[first.document as usize];
            let kind = self.noun(*kind);
            let more =
                if errors.len() > 1 { format!(" (and {} more)", errors.len() - 1) } else { String::new() };
            return Err(Rejection {
                kind: RejectionKind::Invalid,
                message: format!("{kind} `{name}`: {}: {}{more}", first.pointer, first.detail),
                fields: errors,
            });
        }
        self.check_referrers(draft, keys)?;
        validate::steps_of_others(draft, keys)?;
        validate::receivers::check_default(draft)?;
        self.check_admin_left(draft, keys)
    }

    /// Checks that all objects which refer to changed or deleted ones are still valid.
    fn check_referrers(&self, draft: &Draft<'_>, keys: &[(Kind, Name)]) -> Result<(), Rejection> {
        let gone: BTreeSet<&(Kind, Name)> =
            keys.iter().filter(|key| draft.get(key.0, &key.1).is_none()).collect();
        let counters: BTreeSet<&Name> =
            keys.iter().filter(|key| key.0 == Kind::Counter).map(|key| &key.1).collect();
        // Nodes without an SSH profile. Peers can't log in to them, so no SSH profile may use them as a jump host.
        let bare: BTreeSet<&Name> = keys
            .iter()
            .filter(|key| matches!(draft.spec(key.0, &key.1), Some(Spec::Node(n)) if n.ssh_profile.is_none()))
            .map(|key| &key.1)
            .collect();
        let jvms = keys.iter().any(|key| key.0 == Kind::JvmProfile);
        if gone.is_empty() && counters.is_empty() && bare.is_empty() && !jvms {
            return Ok(());
        }
        self.check_profiles_of_machines(&gone)?;
        let mut users: BTreeMap<(Kind, Name), Vec<String>> = BTreeMap::new();
        let referring = Kind::ALL.into_iter().filter(|kind| kind.info().refers);
        let all =
            referring.flat_map(|kind| draft.of_kind(kind).map(move |(name, object)| (kind, name, object)));
        for (kind, name, object) in all {
            for (referred, _) in object.spec.references() {
                if gone.contains(&referred) && !versioned::goes_with_host(self, &object.spec) {
                    users.entry(referred).or_default().push(format!("{} `{name}`", self.noun(kind)));
                }
            }
            if let Spec::Node(node) = &object.spec
                && jvms
                && let Some(jvm) = validate::jvm_out_of_reach(draft, node)
            {
                return Err(Rejection::conflict(format!(
                    "jvm-profile `{jvm}` goes over SSH, and host `{name}`, which has such a JVM, has no ssh_profile"
                )));
            }
            if let Spec::SshProfile(profile) = &object.spec
                && let Some(jump) = profile.jump.as_ref().filter(|jump| bare.contains(jump))
            {
                return Err(Rejection::conflict(format!(
                    "ssh-profile `{name}` jumps through host `{jump}`, which needs an ssh_profile for that"
                )));
            }
            if let Spec::RemoteStore(store) = &object.spec
                && let Some(counter) = store
                    .counters
                    .iter()
                    .find(|counter| counters.contains(counter) && !validate::can_be_forwarded(draft, counter))
            {
                return Err(Rejection::conflict(format!(
                    "remote-store `{name}` gets counter `{counter}`, whose new type can't be forwarded"
                )));
            }
            if let Some(conditions) = object.spec.get::<Trigger>().and_then(Trigger::conditions)
                && let Some(why) =
                    (conditions.when.iter().filter(|condition| counters.contains(&condition.counter)))
                        .find_map(|condition| {
                            validate::why_unreadable(draft, &condition.counter, &conditions.cluster)
                        })
            {
                return Err(Rejection::conflict(format!("trigger `{name}` would have no data: {why}")));
            }
        }
        for (needed, cluster, job) in self.needed_by_releases().filter(|(needed, ..)| gone.contains(needed)) {
            if draft.spec(Kind::Job, job).and_then(Spec::get::<Job>).is_some_and(|job| job.is_release) {
                let user = format!("the last release of job `{job}` to cluster `{cluster}`");
                users.entry(needed).or_default().push(user);
            }
        }
        let Some(((kind, name), by)) = users.into_iter().next() else { return Ok(()) };
        let kind = self.noun(kind);
        let shown: Vec<&str> = by.iter().take(10).map(String::as_str).collect();
        let more = if by.len() > shown.len() {
            format!(" and {} more", by.len() - shown.len())
        } else {
            String::new()
        };
        Err(Rejection::conflict(format!(
            "{kind} `{name}` is in use by {}{more}: change or delete them first, or in the same apply",
            shown.join(", ")
        )))
    }

    /// Refuses to delete or demote the last administrator: a user with the role admin, or such a token that does not expire. People
    /// who log in at an identity provider do not count, because it may be down.
    fn check_admin_left(&self, draft: &Draft<'_>, keys: &[(Kind, Name)]) -> Result<(), Rejection> {
        if !keys.iter().any(|key| key.0.is_of_access()) {
            return Ok(());
        }
        let unchanged = Draft { state: self, changed: BTreeMap::new() };
        let before = unchanged.has_admin();
        let after = draft.has_admin();
        if before && !after {
            return Err(Rejection::conflict(
                "no user or lasting token with role admin would be left: nobody could manage this control plane",
            ));
        }
        Ok(())
    }

    pub(crate) fn index_object(&mut self, name: &Name, object: &Object) {
        match &object.spec {
            Spec::Node(node) => {
                self.objects.nodes.entry(node.cluster.clone()).or_default().insert(name.clone());
                let by_age = self.objects.nodes_by_age.entry(node.cluster.clone()).or_default();
                by_age.insert((object.meta.uid, name.clone()));
                let address = (node.hostname.clone(), node.port);
                self.objects.nodes_at.entry(address).or_default().insert(name.clone());
            }
            Spec::Token(token) => {
                self.objects.tokens.insert(token.hash, name.clone());
            }
            Spec::Action(action) => {
                self.objects.plans_of_actions.insert(name.clone(), PlanId::of(action));
            }
            Spec::Trigger(trigger) if let Some(conditions) = trigger.conditions() => {
                let of_cluster = self.objects.triggers_of.entry(conditions.cluster.clone()).or_default();
                of_cluster.insert(name.clone());
                for condition in &conditions.when {
                    let readers = self.objects.triggers_reading.entry(condition.counter.clone()).or_default();
                    readers.insert(name.clone());
                }
            }
            _ => {}
        }
    }

    pub(super) fn unindex_object(&mut self, name: &Name, object: &Object) {
        match &object.spec {
            Spec::Node(node) => {
                if let Some(nodes) = self.objects.nodes.get_mut(&node.cluster) {
                    nodes.remove(name);
                    if nodes.is_empty() {
                        self.objects.nodes.remove(&node.cluster);
                    }
                }
                if let Some(nodes) = self.objects.nodes_by_age.get_mut(&node.cluster) {
                    nodes.remove(&(object.meta.uid, name.clone()));
                    if nodes.is_empty() {
                        self.objects.nodes_by_age.remove(&node.cluster);
                    }
                }
                let address = (node.hostname.clone(), node.port);
                if let Some(nodes) = self.objects.nodes_at.get_mut(&address) {
                    nodes.remove(name);
                    if nodes.is_empty() {
                        self.objects.nodes_at.remove(&address);
                    }
                }
            }
            Spec::Token(token) => {
                self.objects.tokens.remove(&token.hash);
            }
            Spec::Action(_) => {
                self.objects.plans_of_actions.remove(name);
            }
            Spec::Trigger(trigger) if let Some(conditions) = trigger.conditions() => {
                if let Some(of_cluster) = self.objects.triggers_of.get_mut(&conditions.cluster) {
                    of_cluster.remove(name);
                    if of_cluster.is_empty() {
                        self.objects.triggers_of.remove(&conditions.cluster);
                    }
                }
                for condition in &conditions.when {
                    if let Some(readers) = self.objects.triggers_reading.get_mut(&condition.counter) {
                        readers.remove(name);
                    }
                }
            }
            _ => {}
        }
    }

    /// The object of this kind and name.
    pub fn object(&self, kind: Kind, name: &Name) -> Option<&Arc<Object>> {
        self.objects.by_name.get(&(kind, name.clone()))
    }

    /// Objects of a kind, in name order.
    pub fn objects_of(&self, kind: Kind) -> impl DoubleEndedIterator<Item = (&Name, &Arc<Object>)> {
        self.objects.by_name.range(all_of(kind)).map(|((_, name), object)| (name, object))
    }

    /// The content of the object of this kind and name.
    pub fn spec(&self, kind: Kind, name: &Name) -> Option<&Spec> {
        self.object(kind, name).map(|object| &object.spec)
    }

    /// The node of this name, without its metadata; `None` if there is none.
    pub fn node(&self, name: &Name) -> Option<&Node> {
        self.spec(Kind::Node, name)?.get()
    }

    /// The counter of this name, without its metadata; `None` if there is none.
    pub fn counter(&self, name: &Name) -> Option<&Counter> {
        self.spec(Kind::Counter, name)?.get()
    }

    /// The conditions of the trigger of this name. `None` if there is none, or if it has an expression.
    pub(crate) fn conditions_of(&self, name: &Name) -> Option<&Conditions> {
        self.spec(Kind::Trigger, name)?.get::<Trigger>()?.conditions()
    }

    /// The SSH profile of this name, without its metadata; `None` if there is none.
    pub fn ssh_profile(&self, name: &Name) -> Option<&SshProfile> {
        self.spec(Kind::SshProfile, name)?.get()
    }

    /// The scaling policy of this name. [`State::policy_of`] finds a policy by its cluster.
    pub fn scaling_policy(&self, name: &Name) -> Option<&ScalingPolicy> {
        self.spec(Kind::ScalingPolicy, name)?.get()
    }

    /// The EC2 profile of this name, without its metadata; `None` if there is none.
    pub fn ec2_profile(&self, name: &Name) -> Option<&Ec2Profile> {
        self.spec(Kind::Ec2Profile, name)?.get()
    }

    /// The JVM profile of this name, without its metadata; `None` if there is none.
    pub fn jvm_profile(&self, name: &Name) -> Option<&JvmProfile> {
        self.spec(Kind::JvmProfile, name)?.get()
    }

    /// All stored maintenance windows in name order, whether or not they are in effect.
    pub fn maintenance_windows(&self) -> impl Iterator<Item = (&Name, &MaintenanceWindow)> {
        let windows = self.objects_of(Kind::MaintenanceWindow);
        windows.filter_map(|(name, object)| Some((name, object.spec.get()?)))
    }

    /// The node of a cluster that was created last.
    pub(crate) fn newest_node_of(&self, cluster: &Name) -> Option<&Name> {
        self.objects.nodes_by_age.get(cluster)?.last().map(|(_, name)| name)
    }

    /// A cluster's nodes, in name order.
    pub fn nodes_of(&self, cluster: &Name) -> impl Iterator<Item = &Name> {
        self.objects.nodes.get(cluster).into_iter().flatten()
    }

    /// The nodes that have this host name or address, whatever their port.
    pub fn nodes_at_host(&self, hostname: &str) -> impl Iterator<Item = &Name> {
        let ports = (hostname.to_string(), None)..=(hostname.to_string(), Some(u16::MAX));
        self.objects.nodes_at.range(ports).flat_map(|(_, nodes)| nodes)
    }

    /// The counters collected on a cluster, in name order.
    pub fn counters_of(&self, cluster: &Name) -> impl Iterator<Item = (&Name, &Counter)> {
        self.objects_of(Kind::Counter).filter_map(move |(name, object)| match &object.spec {
            Spec::Counter(counter) if counter.covers(cluster) => Some((name, &**counter)),
            _ => None,
        })
    }

    /// The triggers that read a counter.
    pub fn triggers_on(&self, counter: &Name) -> impl Iterator<Item = &Name> {
        self.objects.triggers_reading.get(counter).into_iter().flatten()
    }

    /// The token with this hash, if it has not expired.
    pub fn token_by_hash(&self, hash: &TokenHash) -> Option<(&Name, &Token)> {
        let name = self.objects.tokens.get(hash)?;
        Some((name, self.valid_token(name)?))
    }

    /// The token of this name, if it has not expired.
    pub fn valid_token(&self, name: &Name) -> Option<&Token> {
        let Some(Spec::Token(token)) = self.spec(Kind::Token, name) else { return None };
        token.expires.is_none_or(|at| at > self.globals.clock.wall).then_some(&**token)
    }
}

/// The keys of all objects of a kind.
fn all_of(kind: Kind) -> (Bound<(Kind, Name)>, Bound<(Kind, Name)>) {
    let next = Kind::ALL.get(kind as usize + 1);
    let end = next.map_or(Bound::Unbounded, |next| Bound::Excluded((*next, Name::first())));
    (Bound::Included((kind, Name::first())), end)
}

pub(crate) fn check_expectation(
    kind: &str,
    name: &Name,
    before: Option<&Object>,
    expect: Expect,
) -> Result<(), Rejection> {
    match (expect, before) {
        (Expect::Any, _) | (Expect::Absent, None) | (Expect::Present, Some(_)) => Ok(()),
        (Expect::Absent, Some(_)) => Err(Rejection::conflict(format!("there is a {kind} `{name}` already"))),
        (Expect::Present | Expect::Version(_), None) => Err(Rejection::not_found(kind, name)),
        (Expect::Version(version), Some(object)) if object.meta.version == version => Ok(()),
        (Expect::Version(version), Some(object)) => Err(Rejection::new(
            RejectionKind::VersionMoved,
            format!(
                "{kind} `{name}` is at version {} by now, not {version}: read it again, then change it",
                object.meta.version
            ),
        )),
    }
}

/// Records the events of one request as a batch, so that they can be undone together.
pub(super) fn record_changes(state: &mut State, origin: &Origin, preview: &Preview) {
    state.record_batch(origin, |state| record_each_change(state, origin, preview));
}

pub(super) fn record_each_change(state: &mut State, origin: &Origin, preview: &Preview) {
    for (changed, objects) in preview.changed.iter().zip(&preview.objects) {
        state.record_change(origin, changed, objects);
    }
}

fn cluster_of_host(object: Option<&Object>) -> Option<Name> {
    Some(object?.spec.get::<Node>()?.cluster.clone())
}
