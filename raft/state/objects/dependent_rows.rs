//! When a change removes data that belongs to an object, this module keeps the data for a day, so that
//! [`rscaler_command::Command::Undo`] can restore it. Another object that gets the same name inherits nothing.
//!
//! This applies if a change deletes an object, gives a host another cluster or address, unmarks a job as a release, removes a password, or
//! overwrites a secret.
//!
//! The leader also sends `Undo` when an inventory lists a removed host again. That host gets its keys and releases back only after
//! [`crate::identity`] has checked its SSH key, because no person has confirmed that it is the same machine and was not reinstalled.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::sealed_values::{self, Loss};
use crate::history::NewFact;
use crate::limits::{DEPENDENT_ROWS_BYTES, KEPT_FOR};
use crate::preview::Preview;
use crate::runs::deliveries::Taken;
use crate::scaling::dependent_rows::{OfCluster, OfPolicy, OfProfile, Stay};
use crate::triggers::cooldowns::{KeptRateLimits, RATE_LIMIT_ROWS_MAX};
use crate::{BackupProgress, Notice, State};
use rscaler_command::{Outcome, Reply};
use rscaler_model::{
    Elapsed, FactType, Kind, Meta, Name, Node, Object, Origin, ProjectHistory, RecordedKeys, RunId, Spec,
    Timestamp, stored,
};

/// One log entry deletes at most this many expired rows.
const EXPIRED_MAX: usize = 256;

/// An object as it was before a change removed its related data.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Kept {
    pub(crate) name: Name,
    /// The object itself. Its sealed values are empty, unless the change has removed some of them.
    pub(crate) object: Arc<Object>,
    pub(crate) is_deleted: bool,
    /// Whether another object has had the name since.
    pub(crate) was_name_taken: bool,
    /// The time of the change's event.
    pub(crate) at: Timestamp,
    pub(crate) until: Elapsed,
    pub(crate) dependent_rows: DependentRows,
}

/// The rows that an object had in other tables. Each kind has only some of these. Releases belong to both a job and a cluster, so they are
/// kept separately, in `releases::deleted`.
#[stored(fields = 11)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DependentRows {
    pub(crate) host_keys: Option<RecordedKeys>,
    /// The departure numbers under which a host's samples are stored.
    pub(crate) departures: Vec<u64>,
    pub(crate) stay: Option<Box<Stay>>,
    pub(crate) of_cluster: Option<Box<OfCluster>>,
    pub(crate) of_policy: Option<Box<OfPolicy>>,
    pub(crate) of_profile: Option<Box<OfProfile>>,
    pub(crate) deliveries: Option<Arc<Vec<Taken>>>,
    pub(crate) versions: Option<Arc<ProjectHistory>>,
    pub(crate) rate_limits: Option<Box<KeptRateLimits>>,
    /// The last run of a schedule.
    pub(crate) last_run: Option<RunId>,
    pub(crate) backups: Option<Arc<BackupProgress>>,
}

/// A row that an undo has taken out of the table.
pub(super) struct Returning {
    kept: Kept,
    /// Whether a host joins a cluster. False if it only gets its address back.
    joins: bool,
    /// Whether a person has requested the undo, and so confirms that the host is still the same machine.
    is_vouched_for: bool,
}

impl State {
    /// The whole object whose deletion was recorded at this time. The audit trail lacks the content of large ones.
    pub fn deleted_object(&self, kind: Kind, name: &Name, at: Timestamp) -> Option<&Arc<Object>> {
        let found = self.kept_under(kind, name).find(|(_, kept)| kept.is_deleted && kept.at == at);
        found.map(|(_, kept)| &kept.object)
    }

    /// The deleted objects of a kind that are kept, oldest first, with the times of their deletions. Their names may have been taken again.
    pub fn deleted_objects(&self, kind: Kind) -> impl Iterator<Item = (&Name, &Arc<Object>, Timestamp)> {
        let all = self.objects.kept.iter().map(|(_, kept)| kept);
        let deleted = all.filter(move |kept| kept.is_deleted && kept.object.spec.kind() == kind);
        deleted.map(|kept| (&kept.name, &kept.object, kept.at))
    }

    /// Returns whether the related data of the object with this uid has expired, so that an undo to `spec` can no longer restore it.
    pub fn has_lost_dependent_rows(&self, name: &Name, uid: u64, spec: &Spec) -> bool {
        let present = self.object(spec.kind(), name);
        present.is_none_or(|present| leaves_something(spec, &present.spec))
            && self.find_kept(name, uid, spec).is_none()
    }

    /// The rows with this name, newest first.
    pub(super) fn kept_under(
        &self,
        kind: Kind,
        name: &Name,
    ) -> impl Iterator<Item = (u64, &Arc<Kept>)> + use<'_> {
        let numbers =
            self.objects.kept_by_name.range((kind, name.clone(), 0)..=(kind, name.clone(), u64::MAX));
        numbers.rev().filter_map(|(_, _, number)| Some((*number, self.objects.kept.get(number)?)))
    }

    fn find_kept(&self, name: &Name, uid: u64, spec: &Spec) -> Option<u64> {
        let present = self.object(spec.kind(), name).map(|object| &**object);
        let mut rows = self.kept_under(spec.kind(), name);
        let (number, _) =
            rows.find(|(_, kept)| kept.object.meta.uid == uid && can_return(kept, spec, present))?;
        Some(number)
    }

    /// Takes the rows of the objects that an undo brings back, and gives each deleted object its identity again.
    pub(super) fn take_returning(
        &mut self,
        preview: &mut Preview,
        uids: &[Option<u64>],
        is_vouched_for: bool,
    ) -> Vec<Returning> {
        let mut all = Vec::new();
        for ((changed, (before, after)), uid) in
            preview.changed.iter_mut().zip(&mut preview.objects).zip(uids)
        {
            let (Some(uid), Some(after)) = (uid, after) else { continue };
            let number = self.find_kept(&changed.name, *uid, &after.spec);
            let Some(mut kept) = number.and_then(|number| self.remove_kept(number)) else { continue };
            if !is_vouched_for {
                kept.dependent_rows.host_keys = None;
            }
            if kept.is_deleted {
                let Meta { version, created, .. } = kept.object.meta;
                let meta = &mut Arc::make_mut(after).meta;
                meta.uid = *uid;
                // Use a new version, because peers cache what they derive from an object under its uid and version.
                meta.version = version + 1;
                changed.version = meta.version;
                // Restore the creation time, because users who can see an object see the events of its name from that time on.
                if !kept.was_name_taken {
                    meta.created = created;
                }
            }
            let joins =
                before.as_ref().and_then(|object| cluster_of(&object.spec)) != cluster_of(&after.spec);
            all.push(Returning { kept, joins, is_vouched_for });
        }
        all
    }

    /// Collects the related data that an object loses only if it is deleted.
    fn dependent_rows_of(&self, kind: Kind, name: &Name, rate_limit_rows: &mut usize) -> DependentRows {
        let mut all = DependentRows::default();
        match kind {
            Kind::Cluster => all.of_cluster = Some(Box::new(self.dependent_rows_of_cluster(name))),
            Kind::ScalingPolicy => all.of_policy = self.dependent_rows_of_policy(name).map(Box::new),
            Kind::MachineProfile => all.of_profile = Some(Box::new(self.dependent_rows_of_profile(name))),
            Kind::Job => all.deliveries = self.runs.deliveries_of(name),
            Kind::Project => all.versions = self.project_history(name).cloned(),
            Kind::Trigger => all.rate_limits = Some(Box::new(self.rate_limits_of(name, rate_limit_rows))),
            Kind::Schedule => all.last_run = self.schedule_progress(name).and_then(|progress| progress.run),
            Kind::BackupPlan => all.backups = self.backups.progress_of(name),
            _ => {}
        }
        all
    }

    /// Restores the related data of the objects that an undo brings back. Must be called after all changes are made, because that data
    /// refers to other objects.
    pub(super) fn give_back(&mut self, all: Vec<Returning>) {
        if all.is_empty() {
            return;
        }
        for Returning { kept, joins, .. } in &all {
            self.give_back_own(kept);
            if *joins {
                self.return_samples(&kept.name, &kept.dependent_rows.departures);
            }
        }
        // Restore releases after clusters and before hosts. A release needs its cluster's count, and a host is compared with the releases.
        for Returning { kept, .. } in &all {
            self.restore_deleted_releases(kept.object.spec.kind(), &kept.name);
        }
        for Returning { kept, joins, is_vouched_for } in &all {
            if let Some(stay) = &kept.dependent_rows.stay
                && *joins
            {
                self.continue_stay(&kept.name, stay, kept.is_deleted, *is_vouched_for);
            }
        }
        // Restore policies last, because a policy counts the hosts that are in service.
        for Returning { kept, .. } in &all {
            if let Some(of_policy) = &kept.dependent_rows.of_policy
                && self.is_as_kept(kept)
            {
                self.give_back_to_policy(&kept.name, of_policy);
            }
        }
        self.maintain_former_nodes();
    }

    fn give_back_own(&mut self, kept: &Kept) {
        let name = &kept.name;
        let all = &kept.dependent_rows;
        // Keys that were recorded meanwhile, through another node of the same host, are newer.
        if let Some(RecordedKeys { path, keys }) = &all.host_keys
            && self.host_path(name).as_ref() == Some(path)
            && self.host_keys_at(path).is_empty()
        {
            self.put_host_keys(name, path.clone(), keys.clone());
            self.notify(Notice::HostKeys(name.clone()));
        }
        if let Some(of_cluster) = &all.of_cluster {
            self.give_back_to_cluster(name, of_cluster);
        }
        if let Some(of_profile) = &all.of_profile {
            self.give_back_to_profile(name, of_profile);
        }
        if let Some(deliveries) = &all.deliveries {
            self.runs.put_deliveries(name, Arc::clone(deliveries));
        }
        if let Some(versions) = &all.versions {
            self.give_back_to_project(name, versions);
        }
        if let Some(rate_limits) = &all.rate_limits {
            self.put_rate_limits(name, rate_limits);
        }
        if let Some(run) = all.last_run {
            self.runs.put_last_run(name, run);
        }
        if let Some(progress) = &all.backups
            && self.is_as_kept(kept)
        {
            self.backups.put_progress(name, progress);
        }
    }

    /// Whether the current object has the same content as the kept one. False if an older version was restored.
    fn is_as_kept(&self, kept: &Kept) -> bool {
        self.spec(kept.object.spec.kind(), &kept.name) == Some(&kept.object.spec)
    }

    /// Returns the row of the last deleted object with this name, unless another object has had the name since. Older rows need no check:
    /// they were marked when that object was created.
    fn last_deletion(&self, kind: Kind, name: &Name) -> Option<u64> {
        let (number, kept) = self.kept_under(kind, name).find(|(_, kept)| kept.is_deleted)?;
        (!kept.was_name_taken).then_some(number)
    }

    /// Whether the series of a deleted cluster are still kept for an undo. They are stored under its name, so they are deleted once another
    /// cluster takes that name.
    pub(crate) fn keeps_series_of_cluster(&self, cluster: &Name) -> bool {
        self.last_deletion(Kind::Cluster, cluster).is_some()
    }

    /// Removes the cordon and the stranding from the newest row of a node. They now follow its machine, which may get another name.
    pub(crate) fn forget_kept_orders(&mut self, node: &Name) {
        let newest = self.kept_under(Kind::Node, node).next().map(|(number, _)| number);
        let kept = newest.and_then(|number| self.objects.kept.get_mut(&number));
        if let Some(stay) = kept.and_then(|kept| kept.dependent_rows.stay.as_mut()) {
            stay.cordon = None;
            stay.stranding = None;
        }
    }

    /// Marks the kept row of a deleted object when a new object takes its name. Called when an object is created.
    pub(super) fn note_name_taken(&mut self, kind: Kind, name: &Name) {
        let Some(kept) = self.last_deletion(kind, name).and_then(|number| self.objects.kept.get_mut(&number))
        else {
            return;
        };
        kept.was_name_taken = true;
        if kind == Kind::Cluster {
            self.forget_cluster_readings(name);
        }
    }

    /// Deletes the rows that are a day old, and the oldest ones if their budget is exceeded. It is called at the end of every log entry.
    pub(super) fn trim_dependent_rows(&mut self) {
        let now = self.globals.clock.elapsed;
        let mut over = now;
        let mut expired = 0;
        loop {
            let deleted = self.expire_deleted_releases(over);
            let is_full = self.objects.kept.settle() + deleted > DEPENDENT_ROWS_BYTES;
            let oldest = self.objects.kept.iter().next().map(|(number, kept)| (*number, kept.until));
            let Some((number, until)) = oldest else { break };
            if !is_full && (until > now || expired >= EXPIRED_MAX) {
                break;
            }
            if let Some(kept) =
                self.remove_kept(number).filter(|kept| kept.is_deleted && !kept.was_name_taken)
                && kept.object.spec.kind() == Kind::Cluster
            {
                self.forget_cluster_readings(&kept.name);
            }
            over = over.max(until);
            expired += 1;
        }
    }

    /// Applies [`rscaler_command::Command::EraseSecret`].
    pub(crate) fn erase_secret(&mut self, origin: &Origin, name: &Name) -> Outcome {
        for number in Vec::from_iter(self.kept_under(Kind::Secret, name).map(|(number, _)| number)) {
            self.remove_kept(number);
        }
        self.record(origin.clone(), NewFact::new(FactType::SecretErased).object(Kind::Secret, name));
        Ok(Reply::Done)
    }

    /// Deletes the kept files of the project that was deleted first. Returns false if none are kept.
    pub(crate) fn forget_deleted_project(&mut self) -> bool {
        let from = self.objects.kept_by_name.range((Kind::Project, Name::first(), 0)..);
        let oldest = from.take_while(|(kind, ..)| *kind == Kind::Project).map(|(.., number)| *number).min();
        oldest.and_then(|number| self.remove_kept(number)).is_some()
    }

    fn remove_kept(&mut self, number: u64) -> Option<Kept> {
        let kept = Arc::unwrap_or_clone(self.objects.kept.remove(&number)?);
        self.objects.kept_by_name.remove(&(kept.object.spec.kind(), kept.name.clone(), number));
        for version in kept.dependent_rows.versions.iter().flat_map(|history| &history.versions) {
            self.release_project_content(version);
        }
        Some(kept)
    }

    fn index_kept_row(&mut self, number: u64, kept: &Kept) {
        self.objects.kept_by_name.insert((kept.object.spec.kind(), kept.name.clone(), number));
        for version in kept.dependent_rows.versions.iter().flat_map(|history| &history.versions) {
            self.hold_project_content(version);
        }
    }

    /// Rebuilds the indexes of the kept rows. It is called once, after the state was loaded and its projects were indexed.
    pub(crate) fn index_dependent_rows(&mut self) {
        let all: Vec<_> =
            self.objects.kept.iter().map(|(number, kept)| (*number, Arc::clone(kept))).collect();
        for (number, kept) in all {
            self.index_kept_row(number, &kept);
        }
    }
}

fn cluster_of(spec: &Spec) -> Option<&Name> {
    spec.get::<Node>().map(|node| &node.cluster)
}

/// Whether an edit takes something away from an object that the opposite edit would not bring back.
fn leaves_something(before: &Spec, after: &Spec) -> bool {
    match (before, after) {
        (Spec::Node(before), Spec::Node(after)) => {
            before.cluster != after.cluster
                || before.hostname != after.hostname
                || before.port != after.port
                || before.ssh_profile != after.ssh_profile
        }
        (Spec::Job(before), Spec::Job(after)) => before.is_release && !after.is_release,
        _ => false,
    }
}

/// Saves the related data that these changes take away, for an undo. Must be called before the changes are made. `departures` has the
/// departure numbers of the hosts that leave their clusters.
pub(super) fn keep_dependent_rows(
    state: &mut State,
    preview: &Preview,
    mut departures: BTreeMap<Name, Vec<u64>>,
) {
    let until = state.globals.clock.elapsed + KEPT_FOR;
    let mut rate_limit_rows = RATE_LIMIT_ROWS_MAX;
    for (changed, (before, after)) in preview.changed.iter().zip(&preview.objects) {
        let name = &changed.name;
        let Some(object) = before else { continue };
        // An undo must never restore revoked access. Secrets are left to `keep_secrets`.
        if changed.kind.is_of_access() || changed.kind == Kind::Secret {
            continue;
        }
        let edited = after.as_ref().map(|after| &after.spec);
        let loss = edited.map_or(Loss::Removed, |spec| sealed_values::loss(name, &object.spec, spec));
        if loss == Loss::Overwritten {
            state.erase_kept_values(name, object);
        }
        let keeps_values = loss == Loss::Removed;
        if edited.is_none_or(|edited| leaves_something(&object.spec, edited)) {
            state.keep_deleted_releases(changed.kind, name, until);
        } else if !keeps_values {
            continue;
        }
        let mut dependent_rows = match after {
            None => state.dependent_rows_of(changed.kind, name, &mut rate_limit_rows),
            Some(_) => DependentRows::default(),
        };
        if changed.kind == Kind::Node {
            let keys = state.host_keys(name);
            let path = if keys.is_empty() { None } else { state.host_path(name) };
            dependent_rows.host_keys = path.map(|path| RecordedKeys { path, keys });
            dependent_rows.departures = departures.remove(name).unwrap_or_default();
            dependent_rows.stay = state.stay_of(name).map(Box::new);
        }
        let object = if keeps_values { Arc::clone(object) } else { sealed_values::erased(name, object) };
        keep(state, name, object, after.is_none(), dependent_rows);
    }
}

/// Saves the secrets that these changes delete or overwrite, for an undo. Must be called before the changes are made.
pub(super) fn keep_secrets(state: &mut State, preview: &Preview) {
    for (changed, (before, after)) in preview.changed.iter().zip(&preview.objects) {
        let is_lost = |old: &&Arc<Object>| {
            matches!(old.spec, Spec::Secret(_)) && after.as_ref().map(|new| &new.spec) != Some(&old.spec)
        };
        for old in before.iter().filter(is_lost) {
            keep(state, &changed.name, Arc::clone(old), after.is_none(), DependentRows::default());
        }
    }
}

fn keep(
    state: &mut State,
    name: &Name,
    object: Arc<Object>,
    is_deleted: bool,
    dependent_rows: DependentRows,
) {
    let now = state.globals.clock;
    let (at, until) = (now.wall, now.elapsed + KEPT_FOR);
    let kept =
        Kept { name: name.clone(), object, is_deleted, was_name_taken: false, at, until, dependent_rows };
    let number = state.objects.kept.iter().next_back().map_or(0, |(last, _)| last + 1);
    state.index_kept_row(number, &kept);
    state.objects.kept.insert(number, kept);
}

/// Whether a kept object can return as `spec`. `present` is the object that has its name now.
fn can_return(kept: &Kept, spec: &Spec, present: Option<&Object>) -> bool {
    let Some(present) = present else { return kept.is_deleted };
    let is_its_place = spec.kind() != Kind::Node || kept.object.spec == *spec;
    present.meta.uid == kept.object.meta.uid && is_its_place && leaves_something(spec, &present.spec)
}
