//! The released items of `rscaler-state`.

use std::any::{Any, TypeId};
use std::collections::{BTreeMap, HashMap};
use std::ops::DerefMut;
use std::sync::Arc;

use parking_lot::Mutex;
use ref_cast::{RefCastCustom, ref_cast_custom};
use rscaler_command::{Changed, FieldError, Outcome, Rejection};
use rscaler_model::{
    Actor, Ec2Profile, EventId, Kind, Name, ObjectContent, Origin, Parameter, PeerId, RuleInput, RunId,
    TaskId, TokenHash,
};
use rscaler_series::BlockMeta;
use rscaler_state as current;

use crate::command::{Change, Proposal};
use crate::convert::{Released, wraps};
use crate::decide::scale::Verdict;
use crate::model::{
    Action, Event, JvmProfile, Link, Machine, MaintenanceWindow, Object, PlanId, Run, Scaling,
    ScalingMeasure, ScalingPolicy, Settings, Spec, Token, Trigger,
};

pub use rscaler_state::{
    ACTUAL, Announcement, ClusterSize, DESIRED, DeliveryTrouble, FileVersion, ImportedGlobals, LoadError,
    Notice, SCALING_COUNTER, SESSION_TTL, STALL_GRACE, SampleRoom, ScheduleProgress, StateDigest, Table,
    Undigested, Usage, View, digests_differ, is_measurement, scaling_place,
};

pub type Before = Option<Arc<Object>>;
pub type After = Option<Arc<Object>>;

#[derive(Clone, PartialEq, Debug)]
pub struct Preview {
    pub changed: Vec<Changed>,
    pub objects: Vec<(Before, After)>,
}

#[derive(Clone, Debug)]
pub struct Resending {
    pub action: Arc<Action>,
    pub announcements: Vec<Arc<Announcement>>,
}

pub fn measure_instance(measure: &ScalingMeasure) -> String {
    current::measure_instance(&measure.to_current())
}

pub fn plan_row(action: &Action) -> (Vec<u8>, Vec<u8>) {
    current::plan_row(&action.to_current())
}

/// Leaves out what has a later variant.
#[derive(Default, RefCastCustom)]
#[repr(transparent)]
pub struct State(pub(crate) current::State);

wraps!(State: current::State);

impl DerefMut for State {
    fn deref_mut(&mut self) -> &mut current::State {
        self.0.clear_memo();
        &mut self.0
    }
}

/// Converted values. They are only added, so a reference to one stays valid.
#[derive(Default)]
struct Copies {
    values: boxcar::Vec<Box<dyn Any + Send + Sync>>,
    /// By their type and the address of their original, which stays until the state changes.
    positions: Mutex<HashMap<(TypeId, usize), usize>>,
}

impl State {
    #[ref_cast_custom]
    pub(crate) fn of(state: &current::State) -> &State;

    #[ref_cast_custom]
    pub(crate) fn of_mut(state: &mut current::State) -> &mut State;

    /// The methods return references, so the state has to own what they convert.
    fn copy<'a, T: Released + Send + Sync + 'static>(
        &'a self,
        original: &'a T::Current,
    ) -> Option<&'a Arc<T>> {
        let copies: &Copies = self.0.memo().get_or_init(|| Box::new(Copies::default())).downcast_ref()?;
        let key = (TypeId::of::<T>(), std::ptr::from_ref(original).addr());
        let convert = || copies.values.push(Box::new(T::from_current(original).map(Arc::new)));
        let position = *copies.positions.lock().entry(key).or_insert_with(convert);
        copies.values[position].downcast_ref::<Option<Arc<T>>>()?.as_ref()
    }

    fn content<T: ObjectContent>(&self, kind: Kind, name: &Name) -> Option<&T> {
        self.spec(kind, name)?.get()
    }

    pub fn new() -> State {
        State(current::State::new())
    }

    pub fn load(
        rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
        blocks: impl IntoIterator<Item = BlockMeta>,
        applied: u64,
    ) -> Result<State, LoadError> {
        current::State::load(rows, blocks, applied).map(State)
    }

    pub fn apply(&mut self, index: u64, proposal: &Proposal) -> Outcome {
        self.0.apply(index, &proposal.to_current())
    }

    pub fn import_changes(
        &mut self,
        index: u64,
        origin: &Origin,
        changes: &[Change],
        excused: fn(&Spec, &FieldError) -> bool,
    ) -> Outcome {
        let changes = Vec::from_iter(changes.iter().map(Change::to_current));
        let excused =
            |spec: &_, error: &_| Spec::from_current(spec).is_some_and(|spec| excused(&spec, error));
        self.deref_mut().import_changes(index, origin, &changes, &excused)
    }

    pub fn preview(&self, changes: &[Change]) -> Result<Preview, Rejection> {
        let preview = self.0.preview(&Vec::from_iter(changes.iter().map(Change::to_current)))?;
        let convert = |object: &current::Before| Object::from_current(object.as_ref()?).map(Arc::new);
        let objects =
            preview.objects.iter().map(|(before, after)| (convert(before), convert(after))).collect();
        Ok(Preview { changed: preview.changed, objects })
    }

    pub fn check_removal(&self, actor: &Actor, peer: PeerId) -> Result<Vec<Change>, Rejection> {
        Ok(self.0.check_removal(actor, peer)?.iter().filter_map(Change::from_current).collect())
    }

    pub fn object(&self, kind: Kind, name: &Name) -> Option<&Arc<Object>> {
        self.copy(&**self.0.object(kind, name)?)
    }

    pub fn objects_of(&self, kind: Kind) -> impl DoubleEndedIterator<Item = (&Name, &Arc<Object>)> {
        self.0.objects_of(kind).filter_map(|(name, object)| Some((name, self.copy(&**object)?)))
    }

    pub fn spec(&self, kind: Kind, name: &Name) -> Option<&Spec> {
        Some(&self.object(kind, name)?.spec)
    }

    pub fn trigger(&self, name: &Name) -> Option<&Trigger> {
        self.content(Kind::Trigger, name)
    }

    pub fn jvm_profile(&self, name: &Name) -> Option<&JvmProfile> {
        self.content(Kind::JvmProfile, name)
    }

    pub fn maintenance_windows(&self) -> impl Iterator<Item = (&Name, &MaintenanceWindow)> {
        self.0
            .maintenance_windows()
            .filter_map(|(name, _)| Some((name, self.content(Kind::MaintenanceWindow, name)?)))
    }

    pub fn token_by_hash(&self, hash: &TokenHash) -> Option<(&Name, &Token)> {
        let (name, _) = self.0.token_by_hash(hash)?;
        Some((name, self.content(Kind::Token, name)?))
    }

    pub fn valid_token(&self, name: &Name) -> Option<&Token> {
        self.0.valid_token(name).and(self.content(Kind::Token, name))
    }

    pub fn settings(&self) -> &Settings {
        self.copy::<Settings>(self.0.settings()).expect("settings have no variants")
    }

    pub fn event(&self, id: EventId) -> Option<&Arc<Event>> {
        self.copy(&**self.0.event(id)?)
    }

    pub fn events_after(&self, after: EventId) -> impl Iterator<Item = &Arc<Event>> {
        self.0.events_after(after).filter_map(|event| self.copy(&**event))
    }

    pub fn events_before(&self, before: Option<EventId>) -> impl Iterator<Item = &Arc<Event>> {
        self.0.events_before(before).filter_map(|event| self.copy(&**event))
    }

    pub fn last_link(&self) -> Link {
        Link::back(&self.0.last_link())
    }

    pub fn run(&self, id: RunId) -> Option<&Arc<Run>> {
        self.copy(&**self.0.run(id)?)
    }

    pub fn runs_before(&self, before: Option<RunId>) -> impl Iterator<Item = &Arc<Run>> {
        self.0.runs_before(before).filter_map(|run| self.copy(&**run))
    }

    pub fn plan(&self, id: &PlanId) -> Option<&Arc<Action>> {
        self.copy(&**self.0.plan(&id.to_current())?)
    }

    pub fn action_of(&self, id: TaskId) -> Option<Arc<Action>> {
        Action::from_current(&*self.0.action_of(id)?).map(Arc::new)
    }

    pub fn parameters_of<'a>(&'a self, action: &'a Action) -> Vec<&'a Parameter> {
        action.all_parameters(|name| self.content(Kind::Action, name))
    }

    pub fn resendings(&self, peer: PeerId) -> BTreeMap<Name, Resending> {
        let convert = |(name, current::Resending { action, announcements })| {
            Some((name, Resending { action: Arc::new(Action::from_current(&action)?), announcements }))
        };
        self.0.resendings(peer).into_iter().filter_map(convert).collect()
    }

    pub fn scaling_policy(&self, name: &Name) -> Option<&ScalingPolicy> {
        self.content(Kind::ScalingPolicy, name)
    }

    pub fn policy_of(&self, cluster: &Name) -> Option<(&Name, &ScalingPolicy)> {
        let (name, _) = self.0.policy_of(cluster)?;
        Some((name, self.scaling_policy(name)?))
    }

    pub fn scaling(&self, cluster: &Name) -> Option<&Arc<Scaling>> {
        self.copy(&**self.0.scaling(cluster)?)
    }

    pub fn scaling_verdict(&self, cluster: &Name) -> Option<(Verdict, Vec<RuleInput>)> {
        self.0.scaling_verdict(cluster).map(|(verdict, inputs)| (verdict.into(), inputs))
    }

    pub fn machine(&self, node: &Name) -> Option<&Arc<Machine>> {
        self.copy(&**self.0.machine(node)?)
    }

    pub fn machines(&self) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
        self.0.machines().filter_map(|(node, machine)| Some((node, self.copy(&**machine)?)))
    }

    pub fn machines_of(&self, cluster: &Name) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
        self.0.machines_of(cluster).filter_map(|(node, machine)| Some((node, self.copy(&**machine)?)))
    }

    pub fn profile_of(&self, machine: &Machine) -> Option<&Ec2Profile> {
        self.0.profile_of(&machine.to_current())
    }
}

pub mod limits {
    use crate::command::{Command, Rejection};
    use crate::convert::Released;

    pub use rscaler_state::limits::{
        ACTION_BYTES_MAX, AUDIT_BYTES, COMMAND_BYTES_MAX, CONFIG_BYTES, DISK_BYTES_MIN, DUE_RUNS_BYTES,
        EVENTS_BYTES, FORMER_NODES_BYTES, LOG_BYTES_KEPT, METADATA_BYTES, OPEN_PLANS_BYTES, OUTPUT_BYTES,
        REQUESTS_BYTES, ROW_BYTES_MAX, RUNS_BYTES, STATE_BYTES, STEPS_MAX, TASK_FILES_BYTES, size_text,
        too_large,
    };

    pub fn check(command: &Command) -> Result<(), Rejection> {
        rscaler_state::limits::check(&command.to_current())
    }
}
