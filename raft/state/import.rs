//! Lets a conversion import data and decisions of an earlier rscaler release. No log entry calls these functions: a conversion happens
//! before the first entry, and other peers get its result as a snapshot.

use super::{Globals, State, prefix};
use rscaler_command::{Change, FieldError, Outcome, Rejection, Reply};
use rscaler_model::{
    Action, Cause, Clock, Elapsed, Executor, JoinToken, Kind, Link, Name, Origin, PeerClocks, PeerRole,
    PlanId, Scope, Sealed, Settings, Spec, TaskId, TaskState, Timestamp,
};

/// The clocks, the settings, and the last number given to each kind of row.
pub struct ImportedGlobals {
    pub elapsed: Elapsed,
    pub wall: Timestamp,
    pub tick_term: u64,
    pub last_peer: u64,
    pub last_session: u64,
    pub last_assignment: u64,
    pub last_run: u64,
    pub last_task: u64,
    pub last_event: u64,
    pub last_link: Link,
    pub expired_at: Elapsed,
    pub resumed: Timestamp,
    pub settings: Settings,
}

impl ImportedGlobals {
    /// Returns the encoded key and value of the row that stores the globals.
    pub fn row(self) -> (Vec<u8>, Vec<u8>) {
        let globals = Globals {
            clock: Clock { elapsed: self.elapsed, wall: self.wall, expiry: self.wall },
            tick_term: self.tick_term,
            next_peer: self.last_peer,
            next_session: self.last_session,
            next_assignment: self.last_assignment,
            next_run: self.last_run,
            next_task: self.last_task,
            next_event: self.last_event,
            last_link: self.last_link,
            expired_at: self.expired_at,
            resumed: self.resumed,
            settings: self.settings,
            ..Globals::default()
        };
        (vec![prefix::GLOBALS], rscaler_codec::encode_plain(&globals))
    }
}

/// The key and the value of the row of a plan.
pub fn plan_row(action: &Action) -> (Vec<u8>, Vec<u8>) {
    ([&[prefix::PLANS][..], &PlanId::of(action).0].concat(), rscaler_codec::encode_plain(action))
}

impl State {
    /// Applies changes like [`rscaler_command::Command::Configure`], but enforces no size limits, and ignores the errors that `excused`
    /// accepts.
    pub fn import_changes(
        &mut self,
        index: u64,
        origin: &Origin,
        changes: &[Change],
        excused: &dyn Fn(&Spec, &FieldError) -> bool,
    ) -> Outcome {
        (self.tasks_made, self.changes_made) = (0, 0);
        let (draft, preview, keys) = self.draft_unchecked(index, changes)?;
        self.check_draft(&draft, &keys, excused)?;
        for (changed, objects) in preview.changed.iter().zip(&preview.objects) {
            self.record_change(origin, changed, objects);
        }
        Ok(self.put_drafted(preview, keys))
    }

    /// Replaces the sealed values of an object, in the order of [`Spec::sealed`]. Its version stays.
    pub fn import_sealed(&mut self, kind: Kind, name: Name, values: Vec<Sealed>) {
        self.objects.replace_sealed(&(kind, name), values);
    }

    /// Like [`rscaler_command::Command::ExecuteTrigger`], but the run is created even if its node does not fit the steps.
    pub fn import_execution(&mut self, origin: Origin, name: Name, node: Option<Name>) -> Outcome {
        self.tasks_made = 0;
        let trigger = self.trigger(&name).ok_or_else(|| Rejection::not_found("trigger", &name))?;
        let scope = self.checked_scope(Scope { cluster: trigger.only_cluster().cloned(), node })?;
        let steps = self.plan_steps(&trigger.steps, trigger.job.as_ref())?;
        self.create_run(Cause::Execute { trigger: name, origin }, scope, steps, None).map(Reply::Run)
    }

    /// The id of the newest task.
    pub fn last_task(&self) -> TaskId {
        TaskId(self.globals.next_task)
    }

    /// Assigns a queued task to a live session, with this attempt number. Does nothing if the task has already reached that attempt.
    pub fn import_attempt(&mut self, id: TaskId, attempt: u32, session: u64) {
        let Some((peer, _)) = self.sessions().find(|(_, live)| live.epoch == session) else { return };
        if self
            .tasks
            .by_id()
            .get(&id)
            .is_some_and(|task| task.state == TaskState::Queued && task.attempt < attempt)
        {
            self.unqueue(id);
            self.assign(id, Executor { peer, session });
            self.tasks.import_attempt(id, attempt);
        }
    }

    /// Lets the present entry admit a peer with this token. [`State::settle_import`] deletes it.
    pub fn import_join_token(&mut self, hash: [u8; 32], role: PeerRole) {
        let proof = Sealed { key_id: 0, wrapped_key: Vec::new(), ciphertext: Vec::new() };
        let expires = self.globals.clock.elapsed;
        self.peers.import_join_token(hash, JoinToken { expires, role, proof, used: None });
    }

    /// Finishes an imported entry. The objects that it has deleted are gone at once, and only ticks set the time.
    pub fn settle_import(&mut self) {
        self.changes_made = 0;
        while !self.objects.pending_deletions().is_empty() {
            self.delete_some();
        }
        self.forget_join_tokens();
        self.globals.clocks = PeerClocks::default();
        self.notices.clear();
    }

    /// Ends the import. The log that follows counts its terms from 1.
    pub fn finish_import(&mut self) {
        self.globals.tick_term = 0;
        self.globals_changed.set();
    }
}
