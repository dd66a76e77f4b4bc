//! Configuration objects: what users write.
//!
//! Each kind of object has its own file or folder here, which implements [`ObjectContent`]. To add a kind, add such a file,
//! a line in `kinds!`, and a variant of [`Spec`].

pub(crate) mod action;
mod backup_plan;
mod cluster;
mod counter;
mod dashboard;
mod ec2_options;
mod ec2_profile;
mod file;
mod group;
mod identity_provider;
mod inventory;
mod job;
mod jvm_profile;
mod machine_profile;
mod maintenance_window;
mod named_server;
mod node;
mod project;
mod remote_store;
mod rule;
mod scaling_policy;
mod schedule;
mod secret;
mod ssh_profile;
mod token;
mod trigger;
mod user;

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub(crate) use self::action::EncodedActionKind;
pub use self::action::*;
pub use self::backup_plan::{BackupBucket, BackupDestination, BackupPlan};
pub use self::cluster::{Cluster, FollowedTag};
pub use self::counter::exporters::{LinuxCounter, RemoteWriteCounter, ScrapeCounter, Via};
pub use self::counter::filter::MetricFilter;
pub use self::counter::jvm::{JvmCounter, JvmRule, JvmRuleType};
pub use self::counter::logs::WatchedLog;
pub use self::counter::metadata::MetricMetadata;
pub use self::counter::options::{LinuxOptions, ScrapeOptions};
pub use self::counter::query::{QueryCounter, QueryScope};
pub use self::counter::relabel::{Relabel, RelabelAction, Relabelling};
pub use self::counter::{ClusterSelector, Counter, CounterSource, JmxCounter, Parse, SshCounter};
pub use self::dashboard::Dashboard;
pub use self::ec2_options::{Ec2DiskOptions, Ec2Options};
pub use self::ec2_profile::{Ec2Address, Ec2Disk, Ec2Profile};
pub use self::file::File;
pub use self::group::Group;
pub use self::identity_provider::IdentityProvider;
pub use self::inventory::{FollowReport, FollowedInventory, InventorySource};
pub(crate) use self::job::check_job;
pub use self::job::{Job, JobCall, JobWebhook, check_job_values, matches_any};
pub use self::jvm_profile::{JvmProfile, JvmTransport};
pub use self::machine_profile::{MachineProfile, Supply};
pub use self::maintenance_window::{MaintenanceWindow, Recurrence, WindowPart, WindowScope};
pub use self::named_server::NamedServer;
pub use self::node::Node;
pub use self::project::{GitSource, Project, SyncPolicy};
pub use self::remote_store::RemoteStore;
pub use self::rule::{RecordCounter, Rule, StoredRule};
pub(crate) use self::scaling_policy::measure::ScalingMeasureFields;
pub use self::scaling_policy::measure::{
    HostMeasure, MeasureSource, Measured, Purpose, ScalingMeasure, is_share,
};
pub use self::scaling_policy::{ScalingChange, ScalingPolicy, ScalingRule};
pub use self::schedule::{Missed, Overlap, Schedule, Times};
pub use self::secret::Secret;
pub use self::ssh_profile::{HostKeyPolicy, SshOptions, SshProfile};
pub use self::token::{FederatedLogin, Token, TokenHash};
pub use self::trigger::conditions::{Aggregate, Condition, Conditions, Matching, NoData, Operator};
pub(crate) use self::trigger::{EncodedTrigger, TriggerFields};
pub use self::trigger::{Expression, GiveUp, Per, Trigger, TriggerSource};
pub use self::user::{PasswordHash, PasswordMark, User};
use super::{
    Actor, Credential, Name, References, Step, Timestamp, ValidationErrors, level, old_forms, stored,
};

/// 1,024 bytes.
pub const KIB: usize = 1 << 10;
/// 1,024 KiB.
pub const MIB: usize = 1 << 20;

/// Declares [`Kind`]. Each is named like the type of its content, and like its variant of [`Spec`].
macro_rules! kinds {
    ($($kind:ident,)+) => {
        /// A kind of configuration object.
        #[stored]
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        pub enum Kind {
            $(#[since($kind::info().level)] $kind,)+
        }

        impl Kind {
            /// All kinds, in the order of the variants.
            pub const ALL: [Kind; [$(Kind::$kind),+].len()] = [$(Kind::$kind),+];

            /// Returns the properties that all objects of this kind share.
            pub fn info(self) -> KindInfo {
                match self {
                    $(Kind::$kind => $kind::info(),)+
                }
            }
        }

        impl Spec {
            fn definition(&self) -> (Kind, &dyn ObjectContent) {
                match self {
                    $(Spec::$kind(content) => (Kind::$kind, content as &$kind),)+
                }
            }
        }
    };
}

// The order of both lists is part of the stored format: only append.
kinds! {
    Cluster,
    Node,
    SshProfile,
    Counter,
    Trigger,
    Action,
    File,
    Secret,
    User,
    Token,
    MaintenanceWindow,
    JvmProfile,
    Ec2Profile,
    ScalingPolicy,
    Schedule,
    Group,
    IdentityProvider,
    Project,
    Dashboard,
    RemoteStore,
    BackupPlan,
    Job,
    MachineProfile,
}

/// The content of an object, by kind. Large ones are boxed, or shared so that writes and runs don't copy their scripts.
#[stored(variants = 17)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Spec {
    Cluster(Cluster),
    Node(Node),
    SshProfile(Box<SshProfile>),
    Counter(Arc<Counter>),
    #[since(level::FIRST, old_form)]
    FirstTrigger(Box<old_forms::Trigger>),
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
    #[since(level::PROJECTS)]
    Project(Box<Project>),
    #[since(level::DASHBOARDS)]
    Dashboard(Arc<Dashboard>),
    #[since(level::REMOTE_STORES)]
    RemoteStore(Arc<RemoteStore>),
    #[since(level::BACKUPS)]
    BackupPlan(Box<BackupPlan>),
    Trigger(Box<Trigger>),
    #[since(level::ALERTS, old_form)]
    RecurringWindow(Box<old_forms::RecurringWindow>),
    #[since(level::JOBS)]
    Job(Box<Job>),
    #[since(level::SCALING)]
    MachineProfile(Box<MachineProfile>),
    #[since(level::SCALING, old_form)]
    ExtendedPolicy(Box<old_forms::ExtendedPolicy>),
}

impl Kind {
    /// Whether objects of this kind decide who may do what.
    pub fn is_of_access(self) -> bool {
        matches!(self, Kind::User | Kind::Token | Kind::Group | Kind::IdentityProvider)
    }

    /// The name in documents, such as `ssh-profile`.
    pub fn as_str(self) -> &'static str {
        self.info().names[0]
    }

    /// The word for this kind in a sentence: "host" for `node`, and otherwise its name in documents.
    pub fn noun(self) -> &'static str {
        if self == Kind::Node { "host" } else { self.as_str() }
    }

    /// The name in URLs, such as `ssh-profiles`.
    pub fn plural(self) -> &'static str {
        self.info().names[1]
    }

    /// Finds a kind by any of its names. Case, plural and separators don't matter: `Node`, `nodes`, `SSHProfile`.
    pub fn meant_by(word: &str) -> Option<Kind> {
        let meant = normalized(word);
        Kind::ALL.into_iter().find(|kind| kind.info().names.iter().any(|name| normalized(name) == meant))
    }
}

/// A name in lower case and without separators.
fn normalized(name: &str) -> String {
    name.replace(['-', '_', ' '], "").to_lowercase()
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The properties that all objects of a kind share.
pub struct KindInfo {
    /// The name in documents, such as `ssh-profile`, the name in URLs, such as `ssh-profiles`, and if there is one, a short
    /// name for the command line, such as `ssh`.
    pub names: &'static [&'static str],
    /// The feature level that a peer must support for it. A new kind gets the newest level.
    pub level: u16,
    /// The encoded content may have at most this many bytes. Labels and description take up to 25 KiB more.
    pub bytes_max: usize,
    /// Whether such objects can refer to others. If not, they are skipped in the search for objects that refer to a deleted one.
    pub refers: bool,
}

/// The behavior that the content of each kind of object must define. Other code uses this trait, so that it does not depend on the
/// individual kinds.
pub trait ObjectContent: Any {
    /// Returns the properties that all objects of this kind share.
    fn info() -> KindInfo
    where
        Self: Sized;

    /// The passwords and keys, each with the name of its field in documents. They are sealed, hidden from readers, and sealed
    /// again when the keyring gets a new key.
    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        Vec::new()
    }

    /// Adds the objects that its fields refer to, except for the secrets of credentials.
    fn refer(&self, _references: &mut References) {}

    /// Validates its fields and adds the errors. `state/validate` validates what depends on other objects.
    fn check(&self, _mistakes: &mut ValidationErrors) {}
}

impl Spec {
    /// The kind of object that has this content.
    pub fn kind(&self) -> Kind {
        self.definition().0
    }

    /// The content, for code that does not depend on the kind.
    pub fn content(&self) -> &dyn ObjectContent {
        self.definition().1
    }

    /// The content as its own type. `None` if it is of another kind.
    pub fn get<T: ObjectContent>(&self) -> Option<&T> {
        (self.content() as &dyn Any).downcast_ref()
    }

    /// Returns the steps of a trigger, a schedule or a job, or the balancers of a cluster or a policy. The second value is the job that
    /// the object runs instead of steps, if it has one.
    pub fn steps(&self) -> (&[Step], Option<&JobCall>) {
        match self {
            Spec::Trigger(trigger) => (&trigger.steps, trigger.job.as_ref()),
            Spec::Schedule(schedule) => (&schedule.steps, schedule.job.as_ref()),
            Spec::Job(job) => (&job.steps, None),
            Spec::Cluster(cluster) => (&cluster.balancers, None),
            Spec::ScalingPolicy(policy) => (&policy.balancers, None),
            _ => (&[], None),
        }
    }

    /// The objects that it refers to, each with the pointer of the field.
    pub fn references(&self) -> Vec<((Kind, Name), String)> {
        let mut references = References::default();
        for (field, credential) in self.credentials() {
            if let Credential::Secret(name) = credential {
                references.add(format!("/{field}"), Kind::Secret, name);
            }
        }
        self.content().refer(&mut references);
        references.found
    }
}

/// Metadata that every object has in addition to its content.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Meta {
    /// Starts at 1 and increases with each change. Also the object's ETag.
    pub version: u64,
    /// Index of the log entry that created it. Distinguishes the object from a later one with the same name.
    pub uid: u64,
    /// When it was created, on the replicated wall clock.
    pub created: Timestamp,
    /// When it was last changed, on the replicated wall clock.
    pub updated: Timestamp,
    /// At most 64 labels. Keys have 1 to 63 bytes, values up to 255.
    pub labels: BTreeMap<String, String>,
    /// Free text, at most 4 KiB.
    pub description: String,
    /// For a file: who has put its present content, if that was done with `rscaler_command::FilePut`.
    pub put_by: Option<Box<Actor>>,
}

/// A stored configuration object. Its name is not part of it, but of the key under which it is stored.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Object {
    /// The fields that objects of all kinds have.
    pub meta: Meta,
    /// The fields of its kind. The variant determines the kind.
    pub spec: Spec,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_kinds_are_listed_in_the_order_of_their_variants() {
        let mut kinds: Vec<Kind> = crate::testing::specs().iter().map(Spec::kind).collect();
        let mut seen = std::collections::BTreeSet::new();
        kinds.retain(|kind| seen.insert(*kind));
        assert_eq!(kinds, Kind::ALL);
        assert!(Kind::ALL.is_sorted());
    }

    #[test]
    fn a_variant_of_spec_has_the_level_of_its_kind() {
        for spec in crate::testing::specs() {
            assert!(crate::Leveled::feature_level(&spec) >= spec.kind().info().level, "{}", spec.kind());
        }
    }

    /// Otherwise an object could be deleted although others refer to it.
    #[test]
    fn kinds_with_references_say_so() {
        for spec in crate::testing::specs() {
            assert_eq!(spec.kind().info().refers, !spec.references().is_empty(), "{}", spec.kind());
        }
    }

    #[test]
    fn a_kind_is_known_however_people_write_it() {
        for (word, kind) in [
            ("Node", Some(Kind::Node)),
            ("clusters", Some(Kind::Cluster)),
            ("SSHProfile", Some(Kind::SshProfile)),
            ("ssh_profile", Some(Kind::SshProfile)),
            ("mw", Some(Kind::MaintenanceWindow)),
            ("pod", None),
        ] {
            assert_eq!(Kind::meant_by(word), kind, "{word}");
        }
    }
}
