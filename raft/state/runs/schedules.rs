//! Starts the runs of schedules. The leader computes their times and enters them into the log. Each schedule remembers the last
//! time that was applied, so a new leader continues there: no time is lost, and none gets two runs.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{DueTimes, Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    Actor, Cause, FactDetail, FactType, Kind, Missed, Name, Object, Origin, Overlap, RunId, Schedule, Scope,
    Timestamp, stored,
};

/// One tick starts at most this many scheduled runs.
const BEGUN_MAX: usize = if cfg!(test) { 32 } else { 500 };
/// If the clock is set back by more than this, scheduled times are repeated, as in cron. Otherwise a schedule might not run for weeks.
const CORRECTION: Duration = Duration::from_secs(3 * 3600);

/// How far a schedule has come.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ScheduleProgress {
    /// All scheduled times up to this one were applied, or are from before the schedule existed.
    pub applied: Timestamp,
    /// Times whose run waits for an earlier run or for room, oldest first.
    pub waiting: VecDeque<Timestamp>,
    /// The newest run, which may have ended.
    pub run: Option<RunId>,
}

impl State {
    /// How far a schedule has come; `None` if there is none of this name.
    pub fn schedule_progress(&self, name: &Name) -> Option<&Arc<ScheduleProgress>> {
        self.runs.schedules.get(name)
    }

    fn schedule(&self, name: &Name) -> Option<&Schedule> {
        self.spec(Kind::Schedule, name)?.get()
    }

    pub(crate) fn schedule_changed(
        &mut self,
        name: &Name,
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let old_times = enabled_schedule(before).map(|schedule| &schedule.times);
        let new_times = enabled_schedule(after).map(|schedule| &schedule.times);
        if after.is_none() {
            self.runs.schedules.remove(name);
        } else if before.is_none() || old_times != new_times {
            let old = self.runs.schedules.get(name);
            let applied = old.map_or(Timestamp(0), |old| old.applied).max(self.globals.clock.wall);
            let run = old.and_then(|old| old.run);
            let dropped = old.map_or(0, |old| old.waiting.len());
            self.runs
                .schedules
                .insert(name.clone(), ScheduleProgress { applied, waiting: VecDeque::new(), run });
            if dropped > 0 {
                self.record_skipped(name, dropped, "it was disabled, or its times were changed");
            }
        } else {
            return;
        }
        self.runs.waiting_schedules.remove(name);
    }

    pub(crate) fn run_schedules(&mut self, due: &[DueTimes]) -> Outcome {
        if due.len() > DueTimes::SCHEDULES_MAX
            || due.iter().any(|due| due.times.len() > Schedule::WAITING_MAX)
        {
            return Err(State::too_many("these are too many times of schedules at once".to_string()));
        }
        for DueTimes { schedule, version, times } in due {
            let object = self.object(Kind::Schedule, schedule);
            if object.is_some_and(|object| (object.meta.uid, object.meta.version) == *version) {
                self.take_times(schedule, times);
                self.begin_scheduled_run(schedule);
            }
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Starts a schedule's run on request. It counts as the schedule's last run, so `overlap` also applies between it and the scheduled
    /// runs.
    pub(crate) fn execute_schedule(&mut self, origin: &Origin, name: &Name) -> Outcome {
        let schedule = self.schedule(name).ok_or_else(|| Rejection::not_found("schedule", name))?;
        let last = self.runs.schedules.get(name).and_then(|progress| progress.run);
        if let Some(open) = last.filter(|run| self.runs.open.contains(run))
            && schedule.overlap != Overlap::Allow
        {
            return Err(Rejection::conflict(format!(
                "run {open} of schedule `{name}` has not ended: wait for it, cancel it, or set `overlap: allow`"
            )));
        }
        let scope = Scope { cluster: schedule.cluster.clone(), node: None };
        let steps = self.plan_steps_in(&scope, &schedule.steps, schedule.job.as_ref())?;
        let cause = Cause::ExecuteSchedule { schedule: name.clone(), origin: origin.clone() };
        let run = self.create_run(cause, scope, steps, None)?;
        if let Some(progress) = self.runs.schedules.get_mut(name) {
            progress.run = Some(run);
        }
        self.notify(Notice::Schedule(name.clone()));
        self.dispatch();
        Ok(Reply::Run(run))
    }

    fn take_times(&mut self, name: &Name, times: &[Timestamp]) {
        let now = self.globals.clock.wall;
        let Some((schedule, progress)) =
            self.schedule(name).filter(|one| one.enabled).zip(self.runs.schedules.get(name))
        else {
            return;
        };
        let new: BTreeSet<Timestamp> =
            times.iter().copied().filter(|at| progress.applied < *at && *at <= now).collect();
        let Some(newest) = new.last().copied() else { return };
        let is_late = |at: &Timestamp| now.since(*at) > Schedule::LATE;
        // After a long outage, the times that are due in its last minute must not all start runs at once.
        let takes_one = schedule.overlap == Overlap::Skip || new.first().is_some_and(is_late);
        let (missed, on_time): (Vec<_>, Vec<_>) =
            new.into_iter().partition(|at| is_late(at) || takes_one && *at != newest);
        let kept = match schedule.missed {
            Missed::All => missed.len(),
            // The missed times get one run only if no time is on schedule, because a run that is on time also covers the missed ones.
            rule => usize::from(on_time.is_empty() && rule.runs_once_after(now.since(newest))),
        };
        let mut skipped =
            vec![(missed.len() - kept, "the control plane could not start runs then".to_string())];
        let mut wanted = [&missed[missed.len() - kept..], &on_time[..]].concat();
        let open = progress.run.filter(|run| self.runs.open.contains(run));
        if schedule.overlap == Overlap::Skip && (open.is_some() || !progress.waiting.is_empty()) {
            let why = open
                .map_or("an earlier run has not begun".to_string(), |run| format!("run {run} has not ended"));
            skipped.push((std::mem::take(&mut wanted).len(), why));
        }
        let room = Schedule::WAITING_MAX.saturating_sub(progress.waiting.len());
        skipped.push((
            wanted.len().saturating_sub(room),
            format!("{} runs are waiting already", Schedule::WAITING_MAX),
        ));
        if let Some(progress) = self.runs.schedules.get_mut(name) {
            progress.applied = newest;
            progress.waiting.extend(wanted.into_iter().take(room));
            if !progress.waiting.is_empty() {
                self.runs.waiting_schedules.insert(name.clone());
            }
        }
        for (count, why) in skipped.into_iter().filter(|(count, _)| *count > 0) {
            self.record_skipped(name, count, &why);
        }
        self.notify(Notice::Schedule(name.clone()));
    }

    fn record_skipped(&mut self, name: &Name, count: usize, why: &str) {
        let fact = NewFact::new(FactType::ScheduleSkipped).object(Kind::Schedule, name);
        self.record(Actor::System, fact.with(FactDetail::Count(count as u64)).reason(why));
    }

    /// Begins the runs that wait, the oldest time first.
    pub(crate) fn begin_scheduled_runs(&mut self) {
        let mut next: BTreeSet<_> =
            self.runs.waiting_schedules.iter().filter_map(|name| self.next_scheduled_start(name)).collect();
        for _ in 0..BEGUN_MAX {
            let Some((_, name)) = next.pop_first() else { break };
            if self.begin_scheduled_run(&name) {
                next.extend(self.next_scheduled_start(&name));
            }
        }
    }

    fn next_scheduled_start(&self, name: &Name) -> Option<(Timestamp, Name)> {
        Some((self.startable_time(name)?, name.clone()))
    }

    /// Returns the oldest waiting time of a schedule, unless its run must wait for the end of an earlier run.
    fn startable_time(&self, name: &Name) -> Option<Timestamp> {
        let progress = self.runs.schedules.get(name)?;
        let is_running = progress.run.is_some_and(|run| self.runs.open.contains(&run));
        let oldest = *progress.waiting.front()?;
        let may_start =
            !is_running || self.schedule(name).is_some_and(|schedule| schedule.overlap == Overlap::Allow);
        may_start.then_some(oldest)
    }

    /// Starts the run for the oldest waiting time of a schedule. Returns whether that time was removed from the queue.
    fn begin_scheduled_run(&mut self, name: &Name) -> bool {
        let Some((at, schedule)) = self.startable_time(name).zip(self.schedule(name)) else { return false };
        let scope = Scope { cluster: schedule.cluster.clone(), node: None };
        let cause = Cause::Schedule { schedule: name.clone(), at };
        let run = self
            .plan_steps_in(&scope, &schedule.steps, schedule.job.as_ref())
            .and_then(|steps| self.create_run(cause, scope, steps, None));
        match &run {
            Err(why) if why.kind == RejectionKind::TooMany => return false,
            Err(why) => self.record_skipped(name, 1, &why.message),
            Ok(_) => {}
        }
        if let Some(progress) = self.runs.schedules.get_mut(name) {
            progress.waiting.pop_front();
            progress.run = run.ok().or(progress.run);
            if progress.waiting.is_empty() {
                self.runs.waiting_schedules.remove(name);
            }
        }
        self.notify(Notice::Schedule(name.clone()));
        true
    }

    pub(crate) fn turn_schedules_back(&mut self) {
        let now = self.globals.clock.wall;
        let ahead =
            self.runs.schedules.iter().filter(|(_, progress)| progress.applied.since(now) > CORRECTION);
        for name in ahead.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            if let Some(progress) = self.runs.schedules.get_mut(&name) {
                progress.applied = now;
            }
        }
    }

    pub(crate) fn index_schedules(&mut self) {
        let waiting = self.runs.schedules.iter().filter(|(_, progress)| !progress.waiting.is_empty());
        self.runs.waiting_schedules = waiting.map(|(name, _)| name.clone()).collect();
    }
}

fn enabled_schedule(object: Option<&Arc<Object>>) -> Option<&Schedule> {
    object?.spec.get::<Schedule>().filter(|schedule| schedule.enabled)
}
