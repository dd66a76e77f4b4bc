//! With a cordon, a person takes a host out of service. The host is then not repaired, replaced or deleted, and runs on its cluster skip
//! it.

use std::time::Duration;

use super::HealthGate;
use crate::State;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Actor, Cordon, FactCause, FactDetail, FactType, MachineStage, Name, Origin, Timestamp};

const READING_WAIT_MAX: Duration = Duration::from_secs(60);
const EVALUATION_WAIT: Duration = Duration::from_secs(20);
/// One tick ends at most this many expired cordons.
const EXPIRED_MAX: usize = 100;

impl State {
    /// Returns the cordon of a host, or `None` if it is not cordoned.
    pub fn cordon(&self, node: &Name) -> Option<&Cordon> {
        self.balancing.cordons.get(node).map(|cordon| &**cordon).filter(|cordon| !cordon.is_over)
    }

    /// Whether triggers must not run steps for a host. After a cordon ends, they still wait for new readings, because a person may have
    /// fixed the host.
    pub(crate) fn cordon_holds_steps(&self, node: &Name) -> bool {
        self.balancing.cordons.contains(node)
    }

    /// When triggers may run steps for a cordoned node again. `None` if the cordon lasts until a person ends it.
    pub(crate) fn cordon_holds_steps_until(&self, node: &Name) -> Option<Timestamp> {
        let cordon = self.balancing.cordons.get(node)?;
        let until = cordon.until?;
        Some(if cordon.is_over { until } else { until + self.time_for_new_readings(node) })
    }

    pub(crate) fn has_cordons(&self) -> bool {
        !self.balancing.cordons.is_empty()
    }

    pub(crate) fn cordon_node(
        &mut self,
        origin: &Origin,
        node: &Name,
        reason: &str,
        length: Option<Duration>,
    ) -> Outcome {
        let cluster = self.node(node).ok_or_else(|| Rejection::not_found("host", node))?.cluster.clone();
        let now = self.globals.clock.wall;
        let cordon = Cordon {
            by: origin.actor.clone(),
            since: self.cordon(node).map_or(now, |earlier| earlier.since),
            until: length.map(|length| now + length),
            is_over: false,
            reason: match self.cordon(node) {
                Some(earlier) if reason.is_empty() => earlier.reason.clone(),
                _ => shorten(reason, Cordon::REASON_BYTES_MAX),
            },
        };
        let new_reason = (!reason.is_empty()).then(|| FactDetail::Reason(cordon.reason.clone()));
        let fact = NewFact::new(FactType::HostCordoned).host(node).lasting(length, now).with(new_reason);
        self.record(origin.clone(), fact);
        self.change_service(node, |state| {
            state.balancing.cordons.insert(node.clone(), cordon);
            state.balancing.change_host(node, |host| host.health_gate = None);
            state.change_application(node, |application| {
                (application.failing_since, application.is_unhealthy) = (None, false)
            });
        });
        if self
            .machine(node)
            .is_some_and(|machine| machine.stage == MachineStage::InService && machine.replace.is_some())
        {
            self.change_machine(node, |machine| machine.replace = None);
        }
        self.leave_out_waiting_tasks(node);
        self.scale(&cluster);
        self.dispatch();
        Ok(Reply::Done)
    }

    pub(crate) fn uncordon_node(&mut self, origin: &Origin, node: &Name) -> Outcome {
        let cluster = self.node(node).ok_or_else(|| Rejection::not_found("host", node))?.cluster.clone();
        let is_out = self.cordon(node).is_some() || self.balancing.host(node).stranding.is_some();
        if self.cordon(node).is_some() {
            self.end_cordon(origin.clone(), node, None);
        }
        self.end_stranding(origin.clone(), node);
        if is_out {
            self.scale(&cluster);
            self.dispatch();
        }
        Ok(Reply::Done)
    }

    pub(crate) fn expire_cordons(&mut self) {
        let now = self.globals.clock.wall;
        let over = self
            .balancing
            .cordons
            .iter()
            .filter(|(_, cordon)| cordon.until.is_some_and(|until| until <= now));
        for node in over.take(EXPIRED_MAX).map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            if self.cordon(&node).is_some() {
                self.end_cordon(Actor::System.into(), &node, Some(FactCause::Expired));
            } else {
                self.balancing.cordons.remove(&node);
                self.release_held_steps();
            }
        }
    }

    fn end_cordon(&mut self, origin: Origin, node: &Name, cause: Option<FactCause>) {
        let now = self.globals.clock.wall;
        self.record(origin, NewFact::new(FactType::HostUncordoned).host(node).cause(cause));
        self.forget_failures_of_machine(node);
        let is_tested =
            self.node(node).is_some_and(|host| self.acts_on_health(&host.cluster)) && self.is_set_up(node);
        let until = now + self.time_for_new_readings(node);
        self.change_service(node, |state| {
            if let Some(cordon) = state.balancing.cordons.get_mut(node) {
                (cordon.is_over, cordon.until) = (true, Some(until));
            }
            state.balancing.change_host(node, |host| {
                host.health_gate = is_tested.then_some((HealthGate::Returning, now))
            });
        });
    }

    /// Clears the failures that were found while a person or a job worked on a machine, because they are no reason to replace it.
    pub(super) fn forget_failures_of_machine(&mut self, node: &Name) {
        let now = self.globals.clock.wall;
        if self.machine(node).is_some_and(|machine| machine.stage == MachineStage::InService) {
            self.change_machine(node, |machine| {
                (machine.impaired, machine.unreachable) = (false, machine.unreachable.map(|_| now))
            });
            self.change_facts(node, |facts| facts.unhealthy = false);
        }
    }

    /// Returns how long it takes to read each counter of a node again, and to evaluate the triggers with the new samples.
    pub(super) fn time_for_new_readings(&self, node: &Name) -> Duration {
        let intervals = self.checks_of(node).filter_map(|(counter, _)| Some(self.counter(counter)?.interval));
        intervals.max().unwrap_or_default().min(READING_WAIT_MAX) + EVALUATION_WAIT
    }
}
