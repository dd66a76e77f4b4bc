//! Configuration objects: what users write.
//!
//! Each kind of object has its own file or folder here, which implements [`ObjectContent`]. To add a kind, add such a file,
//! and a line in `kinds!` and in `specs!`.

mod action;
mod backup_plan;
mod cluster;
mod counter;
mod dashboard;
mod ec2_options;
mod ec2_profile;
mod extended_policy;
mod extended_trigger;
mod file;
mod group;
mod identity_provider;
mod job;
mod jvm_profile;
mod machine_profile;
mod maintenance_window;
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

pub use self::action::*;
pub use self::backup_plan::{BackupBucket, BackupDestination, BackupPlan};
pub use self::cluster::{Cluster, FollowedTag};
pub use self::counter::exporters::{LinuxCounter, RemoteWriteCounter, ScrapeCounter, Via};
pub use self::counter::filter::MetricFilter;
pub use self::counter::jvm::{JvmCounter, JvmRule, JvmRuleType};
pub use self::counter::metadata::MetricMetadata;
pub use self::counter::options::{LinuxOptions, ScrapeOptions};
pub use self::counter::query::{QueryCounter, QueryScope};
pub use self::counter::relabel::{Relabel, RelabelAction, Relabelling};
pub use self::counter::{ClusterSelector, Counter, CounterSource, JmxCounter, Parse, SshCounter};
pub use self::dashboard::Dashboard;
pub use self::ec2_options::{Ec2DiskOptions, Ec2Options};
pub use self::ec2_profile::{Ec2Address, Ec2Disk, Ec2Profile};
pub use self::extended_policy::{ExtendedPolicy, Measured, PolicyOptions, Purpose, is_share};
pub use self::extended_trigger::{
    Brakes, ExpressionTrigger, ExtendedTrigger, GiveUp, TriggerSource, TriggerView,
};
pub use self::file::File;
pub use self::group::Group;
pub use self::identity_provider::IdentityProvider;
pub use self::job::{Job, JobWebhook, matches_any};
pub use self::jvm_profile::{JvmProfile, JvmTransport};
pub use self::machine_profile::{MachineProfile, Supply};
pub use self::maintenance_window::{MaintenanceWindow, RecurringWindow, WindowPart, WindowScope};
pub use self::node::Node;
pub use self::project::{GitSource, Project, SyncPolicy};
pub use self::remote_store::RemoteStore;
pub use self::rule::{RecordCounter, Rule, StoredRule};
pub use self::scaling_policy::{ScalingChange, ScalingMeasure, ScalingPolicy, ScalingRule};
pub use self::schedule::{Missed, Overlap, Schedule, Times};
pub use self::secret::Secret;
pub use self::ssh_profile::{HostKeyPolicy, SshOptions, SshProfile};
pub use self::token::{FederatedLogin, Token, TokenHash};
pub use self::trigger::{Aggregate, Condition, Matching, NoData, Operator, Per, Trigger};
pub use self::user::{PasswordHash, PasswordMark, User};
use super::{Actor, Credential, Name, References, Timestamp, ValidationErrors, stored};

/// 1,024 bytes.
pub const KIB: usize = 1 << 10;
/// 1,024 KiB.
pub const MIB: usize = 1 << 20;

/// Declares [`Kind`]. Each is named like the type of its content.
macro_rules! kinds {
    ($($kind:ident,)+) => {
        /// A kind of configuration object.
        #[stored]
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[allow(missing_docs, reason = "the names say it all")]
        pub enum Kind {
            $(#[since($kind::info().level)] $kind,)+
        }

        impl Kind {
            /// All kinds, in the order of the variants.
            pub const ALL: [Kind; [$(Kind::$kind),+].len()] = [$(Kind::$kind),+];

            /// What all objects of this kind have in common.
            pub fn info(self) -> KindInfo {
                match self {
                    $(Kind::$kind => $kind::info(),)+
                }
            }
        }
    };
}

/// Declares [`Spec`]. Each line names the type of a content, and how a `Spec` holds it. A later form of a kind also names that.
macro_rules! specs {
    ($($form:ident($held:ty) $(of $kind:ident)?,)+) => {
        /// The content of an object, by kind.
        #[stored]
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        #[allow(missing_docs, reason = "the names say it all")]
        pub enum Spec {
            $(#[since($form::info().level)] $form($held),)+
        }

        impl Spec {
            fn definition(&self) -> (Kind, &dyn ObjectContent) {
                match self {
                    $(Spec::$form(content) => (specs!(@kind $($kind)? $form), content as &$form),)+
                }
            }
        }
    };
    (@kind $kind:ident $($form:ident)?) => { Kind::$kind };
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

// Large contents are boxed, or shared so that writes and runs don't copy their scripts.
specs! {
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
    ExtendedTrigger(Box<ExtendedTrigger>) of Trigger,
    RecurringWindow(Box<RecurringWindow>) of MaintenanceWindow,
    Job(Box<Job>),
    MachineProfile(Box<MachineProfile>),
    ExtendedPolicy(Box<ExtendedPolicy>) of ScalingPolicy,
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

    /// The name in URLs, such as `ssh-profiles`.
    pub fn plural(self) -> &'static str {
        self.info().names[1]
    }

    /// Finds a kind by any of its names. Case, plural and separators don't matter: `Node`, `nodes`, `SSHProfile`.
    pub fn meant_by(word: &str) -> Option<Kind> {
        let plain = |name: &str| name.replace(['-', '_', ' '], "").to_lowercase();
        let meant = plain(word);
        Kind::ALL.into_iter().find(|kind| kind.info().names.iter().any(|name| plain(name) == meant))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// What all objects of a kind have in common.
pub struct KindInfo {
    /// The name in documents, such as `ssh-profile`, the name in URLs, such as `ssh-profiles`, and if there is one, a short
    /// name for the command line, such as `ssh`.
    pub names: &'static [&'static str],
    /// The feature level that a peer must support for it. A new kind gets the newest level.
    pub level: u16,
    /// The largest encoded content. Labels and description take up to 25 KiB more.
    pub bytes_max: usize,
    /// Whether such objects can refer to others. If not, they are skipped in the search for objects that refer to a deleted one.
    pub refers: bool,
}

/// What the content of a kind of object has to define. Other code uses this trait, so that it does not depend on the kinds.
pub trait ObjectContent: Any {
    /// What all objects of this kind have in common.
    fn info() -> KindInfo
    where
        Self: Sized;

    /// The passwords and keys, each with the name of its field in documents. They are sealed, hidden from readers, and sealed
    /// again when the keyring gets a new key.
    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        Vec::new()
    }

    /// For a later form of a kind: the part of it that the first form holds. [`Spec::get`] finds that, too.
    #[doc(hidden)]
    fn first_form(&self) -> Option<&dyn ObjectContent> {
        None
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
        let content = self.content();
        (content as &dyn Any).downcast_ref().or_else(|| (content.first_form()? as &dyn Any).downcast_ref())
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
        let is_first_form = |spec: &&Spec| {
            !matches!(spec, Spec::ExtendedTrigger(_) | Spec::RecurringWindow(_) | Spec::ExtendedPolicy(_))
        };
        let kinds: Vec<Kind> = crate::testing::specs().iter().filter(is_first_form).map(Spec::kind).collect();
        assert_eq!(kinds, Kind::ALL);
        assert!(Kind::ALL.is_sorted());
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
