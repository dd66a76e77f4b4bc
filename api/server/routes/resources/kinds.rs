//! The list of kinds with their types of documents and their names in the web UI.

use std::borrow::Cow;

use rscaler_model::{Kind, Name, Object};
use serde::Serialize;
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::Detail;
use crate::routes::endpoint::Endpoint;
use rscaler_types::Problem;
use rscaler_types::{
    Action, Cluster, Counter, Document, Draft, Ec2Profile, FieldError, Fields, File, IdentityProvider,
    JvmProfile, MaintenanceWindow, Node, Resource, Schedule, Secret, SshProfile, Token, Trigger, User,
    read_document,
};

/// The functions of a type of [`Document`], for code that only knows the kind.
pub(super) struct DocumentType {
    pub(super) endpoints: fn() -> Vec<Endpoint>,
    pub(super) read: fn(Value) -> Result<Draft<Fields>, Vec<FieldError>>,
    pub(super) render: fn(&Name, &Object, Detail) -> Result<Value, Problem>,
    /// The name of its schema in the OpenAPI description.
    schema: fn() -> Cow<'static, str>,
    group: Group,
    /// The singular name of the kind, as it is used within a sentence.
    one: &'static str,
    /// The heading of a list of objects.
    title: &'static str,
}

/// The heading under which the web UI lists a kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum Group {
    Monitoring,
    Automation,
    Connections,
    Access,
}

impl DocumentType {
    pub(super) fn of(kind: Kind) -> DocumentType {
        use Group::{Access, Automation, Connections, Monitoring};
        match kind {
            Kind::Cluster => Self::new::<Cluster>(Monitoring, "cluster", "Clusters"),
            Kind::Node => Self::new::<Node>(Monitoring, "host", "Hosts"),
            Kind::SshProfile => Self::new::<SshProfile>(Connections, "SSH profile", "SSH profiles"),
            Kind::JvmProfile => Self::new::<JvmProfile>(Connections, "JVM profile", "JVM profiles"),
            Kind::Counter => Self::new::<Counter>(Monitoring, "counter", "Counters"),
            Kind::Trigger => Self::new::<Trigger>(Automation, "trigger", "Triggers"),
            Kind::Schedule => Self::new::<Schedule>(Automation, "schedule", "Schedules"),
            Kind::Job => Self::new::<rscaler_types::Job>(Automation, "job", "Jobs"),
            Kind::Action => Self::new::<Action>(Automation, "action", "Actions"),
            Kind::Project => Self::new::<rscaler_types::Project>(Automation, "project", "Projects"),
            Kind::Dashboard => Self::new::<rscaler_types::Dashboard>(Monitoring, "dashboard", "Dashboards"),
            Kind::RemoteStore => {
                Self::new::<rscaler_types::RemoteStore>(Connections, "remote store", "Remote stores")
            }
            Kind::BackupPlan => {
                Self::new::<rscaler_types::BackupPlan>(Connections, "backup plan", "Backup plans")
            }
            Kind::File => Self::new::<File>(Connections, "file", "Files"),
            Kind::Secret => Self::new::<Secret>(Connections, "secret", "Secrets"),
            Kind::User => Self::new::<User>(Access, "user", "Users"),
            Kind::Token => Self::new::<Token>(Access, "token", "Tokens"),
            Kind::Group => Self::new::<rscaler_types::Group>(Access, "group", "Groups"),
            Kind::IdentityProvider => {
                Self::new::<IdentityProvider>(Access, "identity provider", "Identity providers")
            }
            Kind::MaintenanceWindow => {
                Self::new::<MaintenanceWindow>(Automation, "maintenance window", "Maintenance windows")
            }
            Kind::Ec2Profile => Self::new::<Ec2Profile>(Connections, "EC2 profile", "EC2 profiles"),
            Kind::ScalingPolicy => {
                Self::new::<rscaler_types::ScalingPolicy>(Automation, "scaling policy", "Scaling policies")
            }
            Kind::MachineProfile => {
                Self::new::<rscaler_types::MachineProfile>(Connections, "machine profile", "Machine profiles")
            }
        }
    }

    fn new<T: Document>(group: Group, one: &'static str, title: &'static str) -> DocumentType {
        DocumentType {
            endpoints: super::endpoints_of::<T>,
            read: read::<T>,
            render: render::<T>,
            schema: <T as ToSchema>::name,
            group,
            one,
            title,
        }
    }
}

/// All kinds by group, for `x-kinds` in the OpenAPI description. The web UI generates its table of kinds from this.
pub(crate) fn describe_kinds() -> Value {
    let mut kinds = Kind::ALL;
    kinds.sort_by_key(|kind| DocumentType::of(*kind).group);
    kinds.into_iter().map(describe_kind).collect()
}

fn describe_kind(kind: Kind) -> Value {
    let DocumentType { schema, group, one, title, .. } = DocumentType::of(kind);
    json!({
        "group": group,
        "kind": kind.as_str(),
        "one": one,
        "path": kind.plural(),
        "schema": schema(),
        "title": title,
    })
}

fn read<T: Document>(body: Value) -> Result<Draft<Fields>, Vec<FieldError>> {
    let Draft { name, labels, description, spec } = read_document::<T>(body)?;
    Ok(Draft { name, labels, description, spec: spec.convert()? })
}

fn render<T: Document>(name: &Name, object: &Object, detail: Detail) -> Result<Value, Problem> {
    let show = match detail {
        Detail::Whole => T::show,
        Detail::Summary => T::summarize,
    };
    let shown = object.spec.get().map(show);
    let shown = shown.ok_or_else(|| Problem::internal(&"an object is of another kind than its document"))?;
    serde_json::to_value(Resource::new(name, &object.meta, shown)).map_err(|error| Problem::internal(&error))
}
