//! What a request or an event is about.

use std::fmt;

use rscaler_model::{EventKind, Kind, Name, RunId, TaskId};

/// An object, a run or a task.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum About {
    /// A configuration object.
    Object(Kind, Name),
    /// A run.
    Run(RunId),
    /// A task.
    Task(TaskId),
}

impl fmt::Display for About {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            About::Object(kind, name) => write!(f, "{kind} `{name}`"),
            About::Run(id) => write!(f, "all nodes of run {id}"),
            About::Task(id) => write!(f, "task {id}"),
        }
    }
}

impl About {
    /// `None` for events of the control plane itself.
    pub fn of_event(event: &EventKind) -> Option<About> {
        use EventKind as E;
        let object = |kind, name: &Name| Some(About::Object(kind, name.clone()));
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
            E::Scaled(cluster) => object(Kind::Cluster, cluster),
            E::ScheduleSkipped(schedule) => object(Kind::Schedule, schedule),
            E::RunStarted(run) | E::RunFinished(run) | E::RunChanged(run) => Some(About::Run(*run)),
            E::TaskLost(task) | E::TaskChanged(task) => Some(About::Task(*task)),
            _ => None,
        }
    }
}
