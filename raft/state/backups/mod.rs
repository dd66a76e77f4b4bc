//! Tracks the progress of backup plans. Only the leader decides that a plan is due, because peers may have different time zone rules.
//! The backup then belongs to that peer's session, even if another peer becomes the leader, so only one peer makes it.

mod frozen;
mod pause;
mod recovery_key;
mod tables;
mod versioned;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use recovery_key::RecoveryKey;
pub(super) use tables::Tables;

use crate::State;
use crate::history::NewFact;
use rscaler_command::{BackupChange, BackupRetention, Outcome, Rejection, Reply, StoredBackup};
use rscaler_model::level::{BACKUP_EXPIRY, EVIDENCE};
use rscaler_model::{
    BackupPlan, Executor, FactDetail, FactType, Kind, Name, Object, Origin, PeerId, Times, Timestamp, stored,
};

/// A backup's location, warning or failure reason is truncated to this many bytes.
const TEXT_BYTES_MAX: usize = 2048;
/// At most this many earlier versions of a plan are remembered, so that their backups are kept.
const EARLIER_PLANS_MAX: usize = 32;

/// The progress of a backup plan: its last backup, its failures, and the backup that is running.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BackupProgress {
    /// The last good backup.
    pub last: Option<GoodBackup>,
    /// When the last try failed, and why, unless a good backup has followed.
    pub failure: Option<(Timestamp, String)>,
    /// The session that began an unfinished backup, and when it did. That session may have ended since.
    pub begun: Option<(Executor, Timestamp)>,
    /// True if no backup has begun since the destination or the recovery key changed, or since a failing plan was edited.
    pub is_untried: bool,
    /// How many tries in a row have failed after the first.
    #[since(EVIDENCE)]
    pub further_failures: u32,
    /// The plan's earlier versions, oldest first. Only backups made by 0.3.0 need them, so they are cleared when `retention` is first
    /// stored.
    #[since(EVIDENCE)]
    pub earlier: Vec<EarlierPlan>,
    /// When the plan's backups expire. This is kept if the plan's destination changes or the plan is deleted, because the plan may
    /// later use the same files again.
    #[since(BACKUP_EXPIRY)]
    pub retention: BackupRetention,
}

/// A plan as it was before an edit. Its backups are kept as long as that version would have kept them, so that a mistaken edit deletes
/// none.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EarlierPlan {
    /// The times at which this version of the plan made backups.
    pub times: Times,
    /// How many of the newest backups the plan kept.
    pub keep: u32,
    /// When the last backup before the edit began.
    pub last_backup: Timestamp,
    /// When this version of the plan was replaced by an edit.
    pub edited: Timestamp,
}

/// A backup that was stored and read back.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GoodBackup {
    /// When the backup began. It contains every change that was acknowledged before then.
    pub at: Timestamp,
    /// The name of the peer that made it.
    pub peer: String,
    /// The location at which the backup is stored.
    pub stored: StoredBackup,
}

impl State {
    /// All backup plans, by name.
    pub fn backup_plans(&self) -> impl Iterator<Item = (&Name, &BackupPlan)> {
        self.objects_of(Kind::BackupPlan).filter_map(|(name, object)| Some((name, object.spec.get()?)))
    }

    /// Returns the progress of a plan. An unfinished backup is left out if the session that began it has ended.
    pub fn backup_progress(&self, plan: &Name) -> BackupProgress {
        let mut progress = self.backups.by_plan.get(plan).map(|row| (**row).clone()).unwrap_or_default();
        progress.begun.take_if(|(maker, _)| !self.has_session(maker.peer, maker.session));
        progress
    }

    /// When the newest backup was stored, by a plan or by hand.
    pub fn last_backup(&self) -> Option<Timestamp> {
        let planned = self.backups.by_plan.iter().filter_map(|(_, row)| Some(row.last.as_ref()?.at));
        planned.chain(self.globals.backup_downloaded).max()
    }

    /// When a client last wrote a whole backup.
    pub fn last_downloaded_backup(&self) -> Option<Timestamp> {
        self.globals.backup_downloaded
    }

    /// Returns the id of the newest key in a confirmed copy of the keyring.
    pub fn saved_key(&self) -> Option<u32> {
        self.globals.saved_key
    }

    pub(super) fn change_backups(&mut self, origin: &Origin, change: &BackupChange) -> Outcome {
        match change {
            BackupChange::Begin { plan, maker, after } => self.begin_backup(plan, *maker, *after)?,
            BackupChange::End { plan, maker, result } => self.end_backup(plan, *maker, result)?,
            BackupChange::Retain { plan, maker, retention } => {
                self.retain_backups(plan, *maker, retention)?
            }
            BackupChange::Downloaded => {
                self.globals.backup_downloaded = Some(self.globals.clock.wall);
                self.globals_changed.set();
                self.recovery_key_has_backup();
            }
            BackupChange::KeyringSaved(key) => {
                self.globals.saved_key = self.globals.saved_key.max(Some(*key));
                self.globals_changed.set();
                self.record(
                    origin.clone(),
                    NewFact::new(FactType::KeyringConfirmed).with(FactDetail::Version(u64::from(*key))),
                );
            }
            BackupChange::SetRecoveryKey { public, may_replace } => {
                if !may_replace {
                    self.check_no_other_recovery_key(public)?;
                }
                self.set_recovery_key(origin, *public);
            }
            BackupChange::HoldRecoveryKey { public, secret } => {
                self.check_no_other_recovery_key(public)?;
                self.set_recovery_key(origin, *public);
                self.globals.held_recovery_key = Some(secret.clone());
            }
            BackupChange::RecoveryKeySaved(public) => self.confirm_recovery_key(origin, public)?,
        }
        Ok(Reply::Done)
    }

    fn begin_backup(
        &mut self,
        plan: &Name,
        maker: Executor,
        after: Option<Timestamp>,
    ) -> Result<(), Rejection> {
        self.check_not_isolated()?;
        if self.object(Kind::BackupPlan, plan).is_none() {
            return Err(Rejection::not_found("backup-plan", plan));
        }
        if !self.has_session(maker.peer, maker.session) {
            return Err(Rejection::stale("the session is over".to_string()));
        }
        let mut progress = self.backup_progress(plan);
        if progress.begun.is_some_and(|(other, _)| other != maker) {
            return Err(Rejection::conflict("another peer makes this backup".to_string()));
        }
        if progress.last.as_ref().map(|last| last.at) != after {
            return Err(Rejection::stale("this backup was made meanwhile".to_string()));
        }
        progress.begun = Some((maker, self.globals.clock.wall));
        progress.is_untried = false;
        self.backups.by_plan.insert(plan.clone(), progress);
        Ok(())
    }

    fn retain_backups(
        &mut self,
        plan: &Name,
        maker: Executor,
        retention: &BackupRetention,
    ) -> Result<(), Rejection> {
        let mut progress = self.backup_progress(plan);
        if progress.begun.is_none_or(|(begun_by, _)| begun_by != maker) {
            return Err(Rejection::stale("this session makes no backup of this plan".to_string()));
        }
        if retention.expiries.len().max(retention.unverified.len()) > BackupRetention::ENTRIES_MAX {
            return Err(Rejection::conflict("the plan has too many expiries".to_string()));
        }
        progress.retention = retention.clone();
        progress.earlier.clear();
        self.backups.by_plan.insert(plan.clone(), progress);
        Ok(())
    }

    fn end_backup(
        &mut self,
        plan: &Name,
        maker: Executor,
        result: &Result<StoredBackup, String>,
    ) -> Result<(), Rejection> {
        let mut progress = self.backup_progress(plan);
        let Some((_, at)) = progress.begun.take().filter(|(begun_by, _)| *begun_by == maker) else {
            return Err(Rejection::stale("this session makes no backup of this plan".to_string()));
        };
        let peer = self.peer(maker.peer).map(|peer| peer.name.clone()).unwrap_or_default();
        match result {
            Ok(StoredBackup { location, bytes, warning }) => {
                let location = truncated(location);
                let warning = warning.as_deref().map(truncated);
                let stored = StoredBackup { location, bytes: *bytes, warning };
                progress.last = Some(GoodBackup { at, peer, stored });
                progress.retention.unverified.remove(&at);
                progress.failure = None;
                progress.further_failures = 0;
                // If `is_untried` is set, the backup may have begun before the recovery key was set, so it does not count for that key.
                if !progress.is_untried {
                    self.recovery_key_has_backup();
                }
            }
            Err(why) => {
                versioned::count_failure(self, &mut progress);
                progress.failure =
                    Some((self.globals.clock.wall, truncated(&format!("on peer {peer}: {why}"))));
            }
        }
        self.backups.by_plan.insert(plan.clone(), progress);
        Ok(())
    }

    /// Updates a plan's progress after the plan was created, edited or deleted. If its backups now go to another location, the progress
    /// is reset, because no backup is there yet.
    pub(crate) fn backup_plan_changed(
        &mut self,
        name: &Name,
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let plans: Option<(&BackupPlan, &BackupPlan)> =
            before.and_then(|object| object.spec.get()).zip(after.and_then(|object| object.spec.get()));
        let Some((before, after)) = plans else {
            return self.keep_only_retention(name);
        };
        let Some(progress) = self.backups.by_plan.get_mut(name) else { return };
        progress.is_untried |= progress.failure.is_some() || before.destination != after.destination;
        versioned::keep_earlier_plan(self, name, before, after);
        if !before.has_place_of(after) {
            self.begin_plan_anew(name.clone());
        }
    }

    /// Forgets all of a plan's progress except its retention. This is called when a plan is created or deleted. If too many deleted
    /// plans are remembered, those whose backups expire first are forgotten.
    fn keep_only_retention(&mut self, plan: &Name) {
        let Some(progress) = self.backups.by_plan.remove(plan) else { return };
        if progress.retention.expiries.is_empty() {
            return;
        }
        let retention = progress.retention.clone();
        self.backups.by_plan.insert(plan.clone(), BackupProgress { retention, ..BackupProgress::default() });
        let mut deleted = Vec::new();
        for (name, progress) in self.backups.by_plan.iter() {
            if self.object(Kind::BackupPlan, name).is_none() {
                deleted.push((progress.retention.expiries.values().max().copied(), name.clone()));
            }
        }
        deleted.sort();
        for (_, name) in deleted.iter().rev().skip(BackupPlan::COUNT_MAX) {
            self.backups.by_plan.remove(name);
        }
    }

    /// Resets a plan's progress, except for `earlier` and `retention`, which keep its existing backups from being deleted early.
    fn begin_plan_anew(&mut self, plan: Name) {
        let Some(before) = self.backups.by_plan.remove(&plan) else { return };
        let earlier = before.earlier.clone();
        let retention = before.retention.clone();
        let progress = BackupProgress { earlier, retention, ..BackupProgress::default() };
        if progress != BackupProgress::default() {
            self.backups.by_plan.insert(plan, progress);
        }
    }

    /// Resets the plans that write to a directory and whose last backup was made by this peer. The peer is being removed, and the
    /// backups may be on its own disk.
    pub(crate) fn forget_backups_of(&mut self, peer: PeerId) {
        let peer_name = self.peer(peer).map(|peer| &peer.name);
        let plans = self
            .backup_plans()
            .filter(|(name, plan)| plan.bucket().is_none() && self.has_last_backup_by(name, peer_name));
        for plan in plans.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.begin_plan_anew(plan);
        }
    }

    fn has_last_backup_by(&self, plan: &Name, peer: Option<&String>) -> bool {
        self.backup_progress(plan).last.is_some_and(|backup| Some(&backup.peer) == peer)
    }

    /// Forgets all backups after a restore, because the restored control plane has made none of its own.
    pub(crate) fn forget_backups(&mut self) {
        for plan in self.backups.by_plan.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.backups.by_plan.remove(&plan);
        }
        self.globals.backup_downloaded = None;
        // The key may have been lost and replaced since the backup was made.
        if let Some(key) = &mut self.globals.recovery_key {
            key.is_confirmed = false;
            key.has_backup = false;
        }
        self.globals_changed.set();
    }
}

/// Counts a failure that follows another one. Must be called before the new failure is stored.
fn count_failure(_: &State, progress: &mut BackupProgress) {
    if progress.failure.is_some() {
        progress.further_failures = progress.further_failures.saturating_add(1);
    }
}

/// Remembers the `times` and `keep` of a plan from before an edit, so that its existing backups don't expire early.
fn keep_earlier_plan(state: &mut State, name: &Name, before: &BackupPlan, after: &BackupPlan) {
    // A new location also counts as a change: it may be the old one spelled differently, or the plan may return to the old one.
    let has_changed = !before.has_place_of(after) || before.times != after.times || before.keep != after.keep;
    let edited = state.globals.clock.wall;
    let Some(progress) = state.backups.by_plan.get_mut(name) else { return };
    if has_changed
        && progress.retention.expiries.is_empty()
        && let Some(last_backup) = progress.last.as_ref().map(|last| last.at)
    {
        let plan = EarlierPlan { times: before.times.clone(), keep: before.keep, last_backup, edited };
        progress.earlier.retain(|earlier| EarlierPlan { edited, ..earlier.clone() } != plan);
        progress.earlier.push(plan);
        progress.earlier.drain(..progress.earlier.len().saturating_sub(EARLIER_PLANS_MAX));
    }
}

fn truncated(text: &str) -> String {
    text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_string()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::{Driver, backup_plan, delete, founder, name};
    use rscaler_command::{Command, RejectionKind};

    fn with_plan() -> Driver {
        let mut driver = Driver::with_peers(3);
        driver.put("daily", backup_plan("/a"));
        driver
    }

    fn maker(driver: &Driver, peer: u64) -> Executor {
        Executor { peer: PeerId(peer), session: driver.alive[&PeerId(peer)] }
    }

    fn begin(driver: &mut Driver, peer: u64, after: Option<Timestamp>) -> Result<(), RejectionKind> {
        let change = BackupChange::Begin { plan: name("daily"), maker: maker(driver, peer), after };
        driver.apply(Command::Backup(change)).map(drop).map_err(|rejection| rejection.kind)
    }

    fn end(driver: &mut Driver, maker: Executor, failure: Option<&str>) -> bool {
        let stored = StoredBackup { location: "/a/1".to_string(), bytes: 9, warning: None };
        let result = failure.map_or(Ok(stored), |why| Err(why.to_string()));
        driver.apply(Command::Backup(BackupChange::End { plan: name("daily"), maker, result })).is_ok()
    }

    #[test]
    fn only_one_peer_makes_a_backup() {
        let mut driver = with_plan();
        let first = maker(&driver, 1);
        let second = maker(&driver, 2);
        let began = driver.state.clock().wall;
        begin(&mut driver, 1, None).unwrap();
        driver.pass(5_000);
        driver.restart();
        assert_eq!(begin(&mut driver, 2, None), Err(RejectionKind::Conflict));
        assert!(!end(&mut driver, second, None));
        assert!(end(&mut driver, first, None));
        assert_eq!(driver.state.last_backup(), Some(began));
        assert_eq!(begin(&mut driver, 2, None), Err(RejectionKind::Stale), "it has not heard of it yet");
        begin(&mut driver, 2, Some(began)).unwrap();
    }

    #[test]
    fn another_peer_makes_the_backup_of_one_that_is_lost() {
        let mut driver = with_plan();
        let lost = maker(&driver, 1);
        begin(&mut driver, 1, None).unwrap();
        driver.alive.remove(&PeerId(1));
        driver.pass(60_000);
        begin(&mut driver, 2, None).unwrap();
        assert!(!end(&mut driver, lost, None));
        assert_eq!(driver.state.last_backup(), None);
    }

    #[test]
    fn a_failure_leaves_the_last_good_backup_and_a_new_place_has_none() {
        let mut driver = with_plan();
        let first = maker(&driver, 1);
        let began = driver.state.clock().wall;
        begin(&mut driver, 1, None).unwrap();
        end(&mut driver, first, None);
        begin(&mut driver, 1, Some(began)).unwrap();
        end(&mut driver, first, Some(&"é".repeat(9_000)));
        let (_, why) = driver.state.backup_progress(&name("daily")).failure.unwrap();
        assert!(why.len() <= TEXT_BYTES_MAX);
        assert_eq!(driver.state.last_backup(), Some(began));
        driver.put("daily", backup_plan("/b"));
        let progress = driver.state.backup_progress(&name("daily"));
        assert_eq!((progress.last, progress.failure), (None, None));
    }

    #[test]
    fn an_edit_is_remembered_with_the_last_backup_and_failures_in_a_row_are_counted() {
        let mut driver = with_plan();
        driver.use_level();
        let first = maker(&driver, 1);
        let began = driver.state.clock().wall;
        for (after, failure) in [(None, None), (Some(began), Some("full")), (Some(began), Some("full"))] {
            begin(&mut driver, 1, after).unwrap();
            end(&mut driver, first, failure);
        }
        let before = driver.state.backup_plans().next().unwrap().1.clone();
        let edited = BackupPlan { keep: before.keep + 1, ..before.clone() };
        driver.put("daily", rscaler_model::Spec::BackupPlan(Box::new(edited)));
        driver.restart();
        let progress = driver.state.backup_progress(&name("daily"));
        assert_eq!(progress.further_failures, 1);
        assert_eq!(
            progress.earlier,
            [EarlierPlan { times: before.times, keep: before.keep, last_backup: began, edited: began }]
        );
    }

    #[test]
    fn the_plan_from_before_a_mistake_outlasts_later_edits_and_a_move() {
        let mut driver = with_plan();
        driver.use_level();
        let plan = driver.state.backup_plans().next().unwrap().1.clone();
        let with_keep = |keep| rscaler_model::Spec::BackupPlan(Box::new(BackupPlan { keep, ..plan.clone() }));
        let first = maker(&driver, 1);
        let mut made = Vec::new();
        for edit in
            [with_keep(plan.keep + 1), with_keep(plan.keep), with_keep(plan.keep + 2), backup_plan("/b")]
        {
            begin(&mut driver, 1, made.last().copied()).unwrap();
            end(&mut driver, first, None);
            made.push(driver.state.clock().wall);
            driver.put("daily", edit);
            driver.pass(1000);
        }
        let progress = driver.state.backup_progress(&name("daily"));
        assert_eq!(Vec::from_iter(progress.earlier.iter().map(|plan| plan.last_backup)), made);
        assert_eq!(progress.last, None);
    }

    /// Makes a good backup of `plan`, which expires at this time.
    fn back_up(driver: &mut Driver, plan: &str, expires: Timestamp) {
        let maker = maker(driver, 1);
        let now = driver.state.clock().wall;
        let retention = BackupRetention { expiries: [(now, expires)].into(), unverified: [now].into() };
        let retain = BackupChange::Retain { plan: name(plan), maker, retention };
        assert!(driver.apply(Command::Backup(retain.clone())).is_err(), "it has not begun");
        let stored = StoredBackup { location: "/a/1".to_string(), bytes: 9, warning: None };
        for change in [
            BackupChange::Begin { plan: name(plan), maker, after: None },
            retain,
            BackupChange::End { plan: name(plan), maker, result: Ok(stored) },
        ] {
            driver.apply(Command::Backup(change)).unwrap();
        }
    }

    #[test]
    fn expiries_replace_the_earlier_plans_and_outlast_a_move_and_a_deletion() {
        let mut driver = with_plan();
        let first = maker(&driver, 1);
        begin(&mut driver, 1, None).unwrap();
        end(&mut driver, first, None);
        driver.put("daily", backup_plan("/b"));
        assert_eq!(driver.state.backup_progress(&name("daily")).earlier.len(), 1);

        back_up(&mut driver, "daily", Timestamp(9));
        let mut expected = BackupProgress::default();
        expected.retention.expiries.insert(driver.state.clock().wall, Timestamp(9));
        driver.put("daily", backup_plan("/c"));
        assert_eq!(driver.state.backup_progress(&name("daily")), expected);
        driver.apply(Command::Configure(vec![delete(Kind::BackupPlan, "daily")])).unwrap();
        driver.restart();
        driver.put("daily", backup_plan("/b"));
        assert_eq!(driver.state.backup_progress(&name("daily")), expected);
    }

    #[test]
    fn of_too_many_deleted_plans_those_that_expire_first_are_forgotten() {
        let mut driver = Driver::with_peers(1);
        for number in 0..20 {
            let plan = format!("plan-{number}");
            driver.put(&plan, backup_plan("/a"));
            back_up(&mut driver, &plan, Timestamp(100 - number));
            driver.apply(Command::Configure(vec![delete(Kind::BackupPlan, &plan)])).unwrap();
        }
        assert_eq!(driver.state.backups.by_plan.iter().count(), BackupPlan::COUNT_MAX);
        assert!(driver.state.backups.progress_of(&name("plan-0")).is_some());
    }

    #[test]
    fn a_backup_no_longer_counts_once_its_peer_is_removed_or_the_state_is_restored() {
        for is_restored in [false, true] {
            let mut driver = with_plan();
            let third = maker(&driver, 3);
            begin(&mut driver, 3, None).unwrap();
            end(&mut driver, third, None);
            if is_restored {
                driver.state.refound(driver.index, founder(1));
            } else {
                driver.apply(Command::RemovePeer(PeerId(3))).unwrap();
            }
            assert_eq!(driver.state.last_backup(), None);
        }
    }
}
