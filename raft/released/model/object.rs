//! Objects as they were released. A trigger, a window and a policy have a second variant for their later fields.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{
    self as current, Aggregate, Approval, Arguments, BackupPlan, ClusterSelector, Condition, Counter,
    Credential, Dashboard, Ec2Profile, File, FollowedTag, GiveUp, IdentityProvider, Job, Kind, KindInfo,
    Leveled, MachineProfile, Matching, Meta, Missed, Name, NoData, Node, Notify, ObjectContent, OnFailure,
    Overlap, Per, Project, Purpose, References, RemoteStore, Retry, Rule, Sealed, Secret, SshProfile, Target,
    Times, Timestamp, ValidationErrors, When, WindowPart, WindowScope,
};
use serde::{Deserialize, Serialize};

use super::{Action, Group, JvmProfile, ScalingPolicy, Token, User};
use crate::convert::{Released, same_bytes};

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Object {
    pub meta: Meta,
    pub spec: Spec,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Spec {
    Cluster(Cluster),
    Node(Node),
    SshProfile(Box<SshProfile>),
    Counter(Arc<Counter>),
    Trigger(Box<Trigger>),
    Action(Arc<Action>),
    File(File),
    Secret(Secret),
    User(Box<User>),
    Token(Box<Token>),
    MaintenanceWindow(MaintenanceWindow),
    JvmProfile(Box<JvmProfile>),
    Ec2Profile(Box<Ec2Profile>),
    ScalingPolicy(Box<ScalingPolicy>),
    Schedule(Box<Schedule>),
    Group(Box<Group>),
    IdentityProvider(Box<IdentityProvider>),
    Project(Box<Project>),
    Dashboard(Arc<Dashboard>),
    RemoteStore(Arc<RemoteStore>),
    BackupPlan(Box<BackupPlan>),
    ExtendedTrigger(Box<ExtendedTrigger>),
    RecurringWindow(Box<RecurringWindow>),
    Job(Box<Job>),
    MachineProfile(Box<MachineProfile>),
    ExtendedPolicy(Box<ExtendedPolicy>),
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Cluster {
    pub follow: Option<FollowedTag>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    pub action: Name,
    pub target: Target,
    pub on_failure: OnFailure,
    pub options: StepOptions,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepOptions {
    pub with: Arguments,
    pub when: When,
    pub approval: Option<Approval>,
    pub timeout: Option<Duration>,
    pub retry: Option<Retry>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trigger {
    pub cluster: Name,
    pub conditions: Vec<Condition>,
    pub matching: Matching,
    pub hold: Duration,
    pub aggregate: Aggregate,
    pub per: Per,
    pub cooldown: Duration,
    pub no_data: NoData,
    pub enabled: bool,
    pub steps: Vec<Step>,
    pub notify: Notify,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExtendedTrigger {
    pub source: TriggerSource,
    pub brakes: Brakes,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum TriggerSource {
    Conditions(Trigger),
    Expression(ExpressionTrigger),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Brakes {
    pub at_once: Option<u32>,
    pub give_up: Option<GiveUp>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpressionTrigger {
    pub rule: Rule,
    pub clusters: Vec<ClusterSelector>,
    pub interval: Duration,
    pub hold: Duration,
    pub keep_firing: Duration,
    pub annotations: BTreeMap<String, String>,
    pub per: Per,
    pub cooldown: Duration,
    pub enabled: bool,
    pub steps: Vec<Step>,
    pub notify: Notify,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "current::MaintenanceWindow", into = "current::MaintenanceWindow")]
pub struct MaintenanceWindow {
    pub scope: WindowScope,
    pub from: Timestamp,
    pub to: Timestamp,
    pub reason: String,
    pub only: Option<WindowPart>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RecurringWindow {
    pub window: MaintenanceWindow,
    pub times: Times,
    pub length: Duration,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExtendedPolicy {
    pub policy: ScalingPolicy,
    pub options: PolicyOptions,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PolicyOptions {
    pub expressions: BTreeMap<Purpose, String>,
    pub interval: Option<Duration>,
    pub unhealthy_for: Option<Duration>,
    pub balancers: Vec<Step>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Schedule {
    pub times: Times,
    pub cluster: Option<Name>,
    pub steps: Vec<Step>,
    pub missed: Missed,
    pub overlap: Overlap,
    pub enabled: bool,
    pub notify: Option<Vec<Name>>,
}

same_bytes!(current: Cluster, Object, Spec, MaintenanceWindow, Schedule, Step);

impl Spec {
    pub fn kind(&self) -> Kind {
        self.definition().0
    }

    pub fn content(&self) -> &dyn ObjectContent {
        self.definition().1
    }

    fn definition(&self) -> (Kind, &dyn ObjectContent) {
        match self {
            Spec::Cluster(content) => (Kind::Cluster, content),
            Spec::Node(content) => (Kind::Node, content),
            Spec::SshProfile(content) => (Kind::SshProfile, &**content),
            Spec::Counter(content) => (Kind::Counter, &**content),
            Spec::Trigger(content) => (Kind::Trigger, &**content),
            Spec::Action(content) => (Kind::Action, &**content),
            Spec::File(content) => (Kind::File, content),
            Spec::Secret(content) => (Kind::Secret, content),
            Spec::User(content) => (Kind::User, &**content),
            Spec::Token(content) => (Kind::Token, &**content),
            Spec::MaintenanceWindow(content) => (Kind::MaintenanceWindow, content),
            Spec::JvmProfile(content) => (Kind::JvmProfile, &**content),
            Spec::Ec2Profile(content) => (Kind::Ec2Profile, &**content),
            Spec::ScalingPolicy(content) => (Kind::ScalingPolicy, &**content),
            Spec::Schedule(content) => (Kind::Schedule, &**content),
            Spec::Group(content) => (Kind::Group, &**content),
            Spec::IdentityProvider(content) => (Kind::IdentityProvider, &**content),
            Spec::Project(content) => (Kind::Project, &**content),
            Spec::Dashboard(content) => (Kind::Dashboard, &**content),
            Spec::RemoteStore(content) => (Kind::RemoteStore, &**content),
            Spec::BackupPlan(content) => (Kind::BackupPlan, &**content),
            Spec::ExtendedTrigger(content) => (Kind::Trigger, &**content),
            Spec::RecurringWindow(content) => (Kind::MaintenanceWindow, &**content),
            Spec::Job(content) => (Kind::Job, &**content),
            Spec::MachineProfile(content) => (Kind::MachineProfile, &**content),
            Spec::ExtendedPolicy(content) => (Kind::ScalingPolicy, &**content),
        }
    }

    /// Also finds the first form within a second variant.
    pub fn get<T: ObjectContent>(&self) -> Option<&T> {
        let first_form: &dyn Any = match self {
            Spec::ExtendedTrigger(extended) => match &extended.source {
                TriggerSource::Conditions(trigger) => trigger,
                TriggerSource::Expression(_) => return None,
            },
            Spec::RecurringWindow(recurring) => &recurring.window,
            Spec::ExtendedPolicy(extended) => &extended.policy,
            _ => self.content(),
        };
        first_form.downcast_ref()
    }

    pub fn references(&self) -> Vec<((Kind, Name), String)> {
        self.to_current().references()
    }

    pub fn credentials(&self) -> Vec<(&'static str, &Credential)> {
        let all = self.content().credentials().into_iter();
        all.filter_map(|(field, credential)| Some((field, credential?))).collect()
    }

    pub fn credential_path(kind: Kind, name: &Name, field: &str) -> String {
        current::Spec::credential_path(kind, name, field)
    }

    pub fn sealed(&self, name: &Name) -> Vec<(String, &Sealed)> {
        match self {
            Spec::Secret(secret) => vec![(Secret::path(name), &secret.sealed)],
            Spec::User(user) => vec![(User::password_path(name), &user.password.hash)],
            _ => Vec::from_iter(self.credentials().into_iter().filter_map(|(field, credential)| {
                match credential {
                    Credential::Sealed(sealed) => {
                        Some((Spec::credential_path(self.kind(), name, field), sealed))
                    }
                    Credential::Secret(_) => None,
                }
            })),
        }
    }

    pub fn sealed_mut(&mut self) -> Vec<&mut Sealed> {
        let credentials = match self {
            Spec::Secret(secret) => return vec![&mut secret.sealed],
            Spec::User(user) => return vec![&mut user.password.hash],
            Spec::SshProfile(profile) => profile.credentials_mut(),
            Spec::JvmProfile(profile) => vec![&mut profile.password, &mut profile.trust_store_password],
            Spec::Ec2Profile(profile) => profile.credentials_mut(),
            Spec::BackupPlan(plan) => plan.credentials_mut(),
            Spec::Job(job) => job.credentials_mut(),
            Spec::IdentityProvider(provider) => vec![&mut provider.client_secret],
            _ => Vec::new(),
        };
        let sealed = credentials.into_iter().flatten().filter_map(|credential| match credential {
            Credential::Sealed(sealed) => Some(sealed),
            Credential::Secret(_) => None,
        });
        sealed.collect()
    }
}

impl Trigger {
    pub const STEPS_NEEDED: &str = current::Trigger::STEPS_NEEDED;
}

impl Schedule {
    pub const LATE: Duration = current::Schedule::LATE;
    pub const WAITING_MAX: usize = current::Schedule::WAITING_MAX;
}

impl MaintenanceWindow {
    pub fn level(&self) -> u16 {
        current::MaintenanceWindow::from(self.clone()).feature_level()
    }
}

impl From<current::MaintenanceWindow> for MaintenanceWindow {
    fn from(
        current::MaintenanceWindow { scope, from, to, reason, only, .. }: current::MaintenanceWindow,
    ) -> Self {
        MaintenanceWindow { scope, from, to, reason, only }
    }
}

impl From<MaintenanceWindow> for current::MaintenanceWindow {
    fn from(MaintenanceWindow { scope, from, to, reason, only }: MaintenanceWindow) -> Self {
        current::MaintenanceWindow { scope, from, to, reason, only, recurrence: None }
    }
}

impl Released for Trigger {
    type Current = current::Trigger;

    fn to_current(&self) -> current::Trigger {
        let spec = Spec::Trigger(Box::new(self.clone())).to_current();
        spec.get().cloned().expect("a trigger stays a trigger")
    }

    fn from_current(trigger: &current::Trigger) -> Option<Trigger> {
        Spec::from_current(&current::Spec::Trigger(Box::new(trigger.clone())))?.get().cloned()
    }
}

/// Checks a copy as today's object is checked.
macro_rules! object_content {
    ($($name:ident of $kind:ident),+) => {
        $(impl ObjectContent for $name {
            fn info() -> KindInfo {
                Kind::$kind.info()
            }

            fn refer(&self, references: &mut References) {
                Spec::$name(self.clone().into()).to_current().content().refer(references);
            }

            fn check(&self, errors: &mut ValidationErrors) {
                Spec::$name(self.clone().into()).to_current().content().check(errors);
            }
        })+
    };
}

object_content! {
    Action of Action, Cluster of Cluster, Group of Group, Schedule of Schedule, Token of Token, User of User,
    Trigger of Trigger, ExtendedTrigger of Trigger,
    MaintenanceWindow of MaintenanceWindow, RecurringWindow of MaintenanceWindow,
    ScalingPolicy of ScalingPolicy, ExtendedPolicy of ScalingPolicy
}
