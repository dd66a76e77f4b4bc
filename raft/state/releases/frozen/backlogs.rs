//! `apply` lets the nodes catch up that lack a release.

use std::time::Duration;

use rscaler_model::holds::StepWait;
use rscaler_model::{Actor, FactCause, FactType, Name, ReplaceReason, RunState, Scaling};
use rscaler_util::backoff;

use crate::State;
use crate::history::NewFact;
use crate::releases::Release;
use crate::releases::catch_up::CatchUp;
use crate::target_groups::{must_leave_first, serves_between_tries};
use crate::task_facts::has_failed_to_connect;
use crate::text::shorten;

/// The pause before a node that is out of service tries again. It doubles each time, but less far if the node did not answer.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(900);
const AWAY_PAUSE_MAX: Duration = Duration::from_secs(120);

impl State {
    /// Lets the nodes catch up that a release has missed: one at a time, so that the others serve.
    pub(super) fn catch_up_in_service(&mut self) {
        for cluster in self.releases.by_cluster.iter().map(|(cluster, _)| cluster.clone()).collect::<Vec<_>>()
        {
            let behind = self
                .nodes_of(&cluster)
                .filter(|node| self.is_set_up(node) && self.may_catch_up(node, &cluster));
            let first = behind.min_by_key(|node| self.application(node).catch_up.is_none());
            let Some(node) = first.cloned() else { continue };
            let may_begin = self.open_releases(&cluster).next().is_none();
            let tasks =
                self.application(&node).catch_up.map(|(run, _)| self.tasks_of(run)).unwrap_or_default();
            let was_away = self.has_rotation()
                && tasks.iter().filter_map(|id| self.task(*id)).any(|task| has_failed_to_connect(self, task));
            match self.advance_catch_up(&node, &cluster, may_begin) {
                CatchUp::Failed(why) => self.catching_up_failed(&node, &cluster, &why, was_away),
                CatchUp::Done => self.caught_up(&node, &cluster),
                CatchUp::Running(_) => {}
            }
        }
    }

    fn may_catch_up(&self, node: &Name, cluster: &Name) -> bool {
        let backlog = self.balancing.host(node).backlog.as_ref();
        let is_behind = match self.machine(node) {
            Some(machine) if machine.replace.is_some() => return false,
            Some(_) => backlog.is_some() || self.next_release(node, cluster).is_some(),
            None => backlog.is_some(),
        };
        let must_wait = || {
            self.cordon(node).is_some()
                || self.turn_of(node).is_some()
                || self.has_rotation() && self.reachability(node).is_silent()
                || backlog.is_some_and(|it| it.not_before > self.globals.clock.elapsed)
                || backlog.is_some() && must_leave_first(self, cluster, node)
        };
        is_behind && (self.application(node).catch_up.is_some() || !must_wait())
    }

    fn catching_up_failed(&mut self, node: &Name, cluster: &Name, why: &str, was_away: bool) {
        let now = self.globals.clock.elapsed;
        if self.balancing.host(node).backlog.is_some() || was_away {
            self.change_service_row(node, |host| {
                let backlog = host.backlog.get_or_insert_default();
                backlog.failure = Some(shorten(why, Scaling::REASON_BYTES_MAX));
                backlog.failures = backlog.failures.saturating_add(1);
                backlog.not_before = now
                    + backoff::pause(
                        backlog.failures,
                        PAUSE,
                        if was_away { AWAY_PAUSE_MAX } else { PAUSE_MAX },
                    );
            });
            // Each further try costs a drain.
            if serves_between_tries(self, node) {
                self.balancing.change_host(node, |host| {
                    host.backlog.get_or_insert_default().not_before = now + PAUSE_MAX
                });
            }
        } else {
            // Another try would probably fail again, and keep the others waiting.
            let count = self.releases.by_cluster.get(cluster).map_or(0, |row| row.count);
            self.change_application(node, |application| application.release = count);
        }
        let is_kept = self.machine(node).is_none() || self.is_protected(node) || self.cordon(node).is_some();
        if self.acting_policy(cluster).is_ok() && !is_kept && !was_away {
            let fact = NewFact::new(FactType::ReplacementStarted).cause(FactCause::Outdated).reason(why);
            self.replace(node, ReplaceReason::Outdated, fact);
        } else {
            self.record(Actor::System, NewFact::new(FactType::HostOutdated).host(node).reason(why));
        }
    }

    fn next_release(&self, node: &Name, cluster: &Name) -> Option<&Release> {
        let has = self.application(node).release;
        self.releases_of(cluster).iter().find(|release| release.number > has)
    }

    /// Takes the result of the machine's last run, and begins the next one if it lacks a further release.
    pub(super) fn advance_catch_up(&mut self, node: &Name, cluster: &Name, may_begin: bool) -> CatchUp {
        loop {
            if let Some((run, number)) = self.application(node).catch_up {
                let state = self.run(run).map(|run| run.state);
                if state == Some(RunState::Running) {
                    return CatchUp::Running(StepWait::MachineCatchingUp(run));
                }
                self.change_application(node, |application| application.catch_up = None);
                let has_run = self
                    .tasks_of(run)
                    .iter()
                    .filter_map(|id| self.task(*id))
                    .any(|it| it.has_begun() && !has_failed_to_connect(self, it));
                if let Some(release) =
                    self.releases_of(cluster).iter().find(|it| it.number == number && has_run).cloned()
                {
                    self.note_release(node, &release, state == Some(RunState::Succeeded));
                }
                if state != Some(RunState::Succeeded) {
                    return CatchUp::Failed(format!(
                        "it did not get the release in run {run}: {}",
                        self.failure_of(run)
                    ));
                }
                self.change_application(node, |application| application.release = number);
            }
            let Some(release) = self.next_release(node, cluster).cloned() else { return CatchUp::Done };
            if !may_begin {
                return CatchUp::Running(StepWait::OpenRelease(None));
            }
            match self.begin_catch_up(node, cluster, &release) {
                Ok(Some(run)) => {
                    self.change_application(node, |it| it.catch_up = Some((run, release.number)))
                }
                Ok(None) => self.change_application(node, |it| it.release = release.number),
                Err(refused) => {
                    return CatchUp::Failed(format!(
                        "job `{}` could not begin: {}",
                        release.job, refused.message
                    ));
                }
            }
        }
    }
}
