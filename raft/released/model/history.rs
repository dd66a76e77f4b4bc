//! Runs, events and settings as they were released.

use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{
    self as current, Arguments, Cause, ChainHash, EventId, EventKind, EventSource, Name, OnFailure, Origin,
    RunId, RunState, Scope, StepApproval, StepState, StepTasks, Target, Timestamp, When,
};
use serde::{Deserialize, Serialize};

use super::{Action, Object};
use crate::convert::{Released, same_bytes};

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Run {
    pub id: RunId,
    pub cause: Cause,
    pub scope: Scope,
    pub steps: Vec<RunStep>,
    pub current: u32,
    pub state: RunState,
    pub reason: Option<String>,
    pub cancel_requested: bool,
    pub is_paused: bool,
    pub retry_of: Option<RunId>,
    pub created: Timestamp,
    pub finished: Option<Timestamp>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RunStep {
    pub action: Option<Name>,
    pub plan: PlanId,
    pub target: Target,
    pub on_failure: OnFailure,
    pub state: StepState,
    pub tasks: StepTasks,
    pub released: u32,
    pub ended: u32,
    pub failed: u32,
    pub unbegun: u32,
    pub is_inner: bool,
    pub with: Arguments,
    pub when: When,
    pub approval: Option<StepApproval>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct PlanId(pub [u8; 32]);

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Event {
    pub id: EventId,
    pub at: Timestamp,
    pub origin: Origin,
    pub kind: EventKind,
    pub message: String,
    pub revision: Option<Revision>,
    pub link: Option<Box<Link>>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Revision {
    Object(Option<Arc<Object>>, Option<Arc<Object>>),
    Settings(Arc<(Settings, Settings)>),
    Steps(Vec<StartedStep>),
    PlaneSettings(Arc<(PlaneSettings, PlaneSettings)>),
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StartedStep {
    pub inline: Option<Arc<Action>>,
    pub with: Arguments,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Link {
    pub number: u64,
    pub previous: ChainHash,
    pub details: ChainHash,
    pub hash: ChainHash,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Settings {
    pub keep_raw: Duration,
    pub keep_five_minutes: Duration,
    pub keep_hours: Duration,
    pub keep_audit: Duration,
    pub notify: Vec<Name>,
    pub public_url: Option<String>,
}

same_bytes!(current: Run, RunStep, PlanId, Event, Revision, Link);

impl Released for Settings {
    type Current = current::Settings;

    fn from_current(settings: &current::Settings) -> Option<Settings> {
        let current::Settings {
            keep_raw, keep_five_minutes, keep_hours, keep_audit, notify, public_url, ..
        } = settings.clone();
        Some(Settings { keep_raw, keep_five_minutes, keep_hours, keep_audit, notify, public_url })
    }
}

/// All settings. Release 0.2.0 did not offer their type, but two variants hold it.
pub(crate) type PlaneSettings = current::Settings;

impl From<Settings> for PlaneSettings {
    fn from(settings: Settings) -> PlaneSettings {
        settings.to_current()
    }
}

impl Default for Settings {
    fn default() -> Settings {
        Settings::back(&current::Settings::default())
    }
}

impl PlanId {
    pub fn of(action: &Action) -> PlanId {
        PlanId::back(&current::PlanId::of(&action.to_current()))
    }
}

impl Event {
    pub const KEPT_MAX: usize = current::Event::KEPT_MAX;

    pub fn is_audited(&self) -> bool {
        self.to_current().is_audited()
    }

    pub fn source(&self) -> EventSource {
        self.to_current().source()
    }
}

impl Revision {
    pub fn of_steps<'a>(steps: impl Iterator<Item = (&'a RunStep, &'a Arc<Action>)>) -> Option<Revision> {
        let steps =
            Vec::from_iter(steps.map(|(step, action)| (step.to_current(), Arc::new(action.to_current()))));
        Revision::from_current(&current::Revision::of_steps(
            steps.iter().map(|(step, action)| (step, action)),
        )?)
    }

    pub fn of_object(before: Option<&Arc<Object>>, after: Option<&Arc<Object>>) -> Option<Revision> {
        let [before, after] = [before, after].map(|object| Some(Arc::new(object?.to_current())));
        Revision::from_current(&current::Revision::of_object(before.as_ref(), after.as_ref())?)
    }
}

impl Link {
    pub fn next(&self, event: &Event) -> Link {
        Link::back(&self.to_current().next(&event.to_current()))
    }
}
