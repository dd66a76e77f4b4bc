//! What a request or an event is about.

use std::fmt;

use rscaler_model::{EventKind, Kind, Name, RunId, TaskId};

/// An object, a run or a task.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ResourceRef {
    /// A configuration object.
    Object(Kind, Name),
    /// A run.
    Run(RunId),
    /// A task.
    Task(TaskId),
}

impl fmt::Display for ResourceRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ResourceRef::Object(kind, name) => write!(f, "{} `{name}`", kind.noun()),
            ResourceRef::Run(id) => write!(f, "all hosts of run {id}"),
            ResourceRef::Task(id) => write!(f, "task {id}"),
        }
    }
}

impl ResourceRef {
    /// Returns the resource that an event is about, or `None` for an event of the control plane itself.
    pub fn of_event(event: &EventKind) -> Option<ResourceRef> {
        use EventKind as E;
        let object = |kind, name: &Name| Some(ResourceRef::Object(kind, name.clone()));
        match event {
            E::Created(kind, name)
            | E::Updated(kind, name)
            | E::Deleted(kind, name)
            | E::NotificationDropped(kind, name) => object(*kind, name),
            E::TriggerFired { trigger, .. }
            | E::TriggerSilenced(trigger)
            | E::TriggerRecovered(trigger)
            | E::TriggerAcknowledged(trigger) => object(Kind::Trigger, trigger),
            E::HostKey(node) | E::NodeReachability(node) | E::Machine(node) | E::TerminalOpened(node, _) => {
                object(Kind::Node, node)
            }
            E::Scaled(cluster) | E::ClusterReading(cluster) => object(Kind::Cluster, cluster),
            E::ScheduleSkipped(schedule) => object(Kind::Schedule, schedule),
            E::RunStarted(run) | E::RunFinished(run) | E::RunChanged(run) => Some(ResourceRef::Run(*run)),
            E::TaskLost(task) | E::TaskChanged(task) => Some(ResourceRef::Task(*task)),
            _ => None,
        }
    }
}
