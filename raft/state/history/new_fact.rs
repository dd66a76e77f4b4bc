//! Builds the fact of an event that is about to be recorded.

use std::time::Duration;

use rscaler_model::holds::{Busy, NotBack, StepWait, TriggerHold};
use rscaler_model::{
    Evidence, Fact, FactCause, FactDetail, FactType, Kind, Name, PeerId, RunId, TaskId, Timestamp, facts,
};

/// The fact of an event that is not stored yet. The caller sets the fields that the [message](facts::released::FORMS) of its type names.
/// The fields that follow from these, such as the cluster of a host, are [added](super::subjects) when the event is stored.
#[must_use]
pub(crate) struct NewFact {
    pub(super) fact: Fact,
    pub(super) evidence: Vec<Evidence>,
    /// When the event happened. `None` means the current time.
    pub(super) at: Option<Timestamp>,
}

impl NewFact {
    pub(crate) fn new(kind: FactType) -> NewFact {
        NewFact { fact: Fact { kind, ..Fact::default() }, evidence: Vec::new(), at: None }
    }

    pub(crate) fn cause(mut self, cause: impl Into<Option<FactCause>>) -> NewFact {
        self.fact.cause = cause.into();
        self
    }

    pub(crate) fn held_by(self, hold: &TriggerHold) -> NewFact {
        match hold {
            TriggerHold::Window(window) => {
                self.cause(FactCause::Window).with(FactDetail::Window(window.clone()))
            }
            TriggerHold::Cordon => self.cause(FactCause::Cordon),
            TriggerHold::Drain => self.cause(FactCause::Drain),
        }
    }

    /// Adds the cause of a step's wait, and the awaited host. `machine` is the host that the step deploys or removes.
    pub(crate) fn waiting_for(self, wait: &StepWait, machine: Option<&Name>) -> NewFact {
        let (cause, host) = match wait {
            StepWait::Held(hold) => return self.held_by(hold),
            StepWait::EarlierRun(job) => return self.cause(FactCause::EarlierRun).job(job),
            StepWait::Parallelism => return self.cause(FactCause::Parallelism),
            StepWait::Untyped(sentence) => return self.reason(sentence),
            StepWait::HostHeld(host, hold) => return self.held_by(hold).host(host),
            StepWait::ClusterRestored | StepWait::SecondOpinion => return self.reason(&wait.to_string()),
            StepWait::Paused => (FactCause::Paused, None),
            StepWait::Throttled => (FactCause::Throttled, None),
            StepWait::OtherDrain(_, host) => (FactCause::OtherBatch, Some(host)),
            StepWait::HostListed(host) | StepWait::LastServingHost(host) => {
                (FactCause::LeavingBalancers, Some(host))
            }
            StepWait::HostNotBack(host, NotBack::NoHealthyReading) => (FactCause::HealthCheck, Some(host)),
            StepWait::HostNotBack(host, NotBack::Unlisted) => (FactCause::JoiningBalancers, Some(host)),
            StepWait::HostSettingUp(host) => (FactCause::SettingUp, Some(host)),
            StepWait::HostCatchingUp(host) => (FactCause::CatchingUp, Some(host)),
            StepWait::MachineCordoned => (FactCause::Cordoned, machine),
            StepWait::OpenRelease(_) | StepWait::MachineInRelease(_) => (FactCause::Release, machine),
            StepWait::MachineCatchingUp(_) => (FactCause::CatchingUp, machine),
            StepWait::MachineListed => (FactCause::LeavingBalancers, machine),
            StepWait::MachineInBatch(_) => (FactCause::OtherBatch, machine),
            StepWait::MachineBusy(Busy::Confirmed) => (FactCause::Busy, machine),
            StepWait::MachineBusy(_) => (FactCause::MaybeBusy, machine),
        };
        self.cause(cause).host(host).reason(&wait.to_string())
    }

    pub(crate) fn host<'a>(mut self, host: impl Into<Option<&'a Name>>) -> NewFact {
        self.fact.host = host.into().cloned();
        self
    }

    pub(crate) fn cluster<'a>(mut self, cluster: impl Into<Option<&'a Name>>) -> NewFact {
        self.fact.cluster = cluster.into().cloned();
        self
    }

    pub(crate) fn job<'a>(mut self, job: impl Into<Option<&'a Name>>) -> NewFact {
        self.fact.job = job.into().cloned();
        self
    }

    pub(crate) fn trigger(mut self, trigger: &Name) -> NewFact {
        self.fact.trigger = Some(trigger.clone());
        self
    }

    pub(crate) fn object(mut self, kind: Kind, name: &Name) -> NewFact {
        facts::set_object(&mut self.fact, kind, name);
        self
    }

    pub(crate) fn run(mut self, run: RunId) -> NewFact {
        self.fact.run = Some(run);
        self
    }

    /// Adds the run and the step that the event is about. `index` counts from 0.
    pub(crate) fn step(self, run: RunId, index: u32) -> NewFact {
        self.run(run).with(FactDetail::Step(u64::from(index) + 1))
    }

    pub(crate) fn task(mut self, task: TaskId) -> NewFact {
        self.fact.task = Some(task);
        self
    }

    pub(crate) fn incident(mut self, incident: u64) -> NewFact {
        self.fact.incident = Some(incident);
        self
    }

    pub(crate) fn peer(mut self, peer: PeerId) -> NewFact {
        self.fact.peer = Some(peer);
        self
    }

    pub(crate) fn with(mut self, detail: impl Into<Option<FactDetail>>) -> NewFact {
        self.fact.details.extend(detail.into());
        self
    }

    /// Adds a text, unless it is empty.
    pub(crate) fn with_text(self, detail: fn(String) -> FactDetail, text: &str) -> NewFact {
        if text.is_empty() { self } else { self.with(detail(text.to_string())) }
    }

    pub(crate) fn reason(self, reason: &str) -> NewFact {
        self.with(FactDetail::Reason(reason.to_string()))
    }

    /// Adds the length and the end of a period that begins `now`, if it has an end.
    pub(crate) fn lasting(self, length: Option<Duration>, now: Timestamp) -> NewFact {
        let Some(length) = length else { return self };
        self.with(FactDetail::Duration(length)).with(FactDetail::Until(now + length))
    }

    pub(crate) fn evidence(self, evidence: Vec<Evidence>) -> NewFact {
        NewFact { evidence, ..self }
    }

    pub(crate) fn at(self, at: Timestamp) -> NewFact {
        NewFact { at: Some(at), ..self }
    }
}
