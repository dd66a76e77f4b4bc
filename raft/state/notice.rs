//! Notices tell the executors, collectors and clients that wait on this peer what an entry has changed.

use rscaler_model::{EventId, Kind, Name, PeerId, RunId, TaskId};

/// Something that changed. Notices are neither stored nor sent: each peer creates its own when it applies an entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Notice {
    /// A configuration object was created, changed or deleted.
    Object(Kind, Name),
    /// A run has changed.
    Run(RunId),
    /// A task was assigned, has started or ended, or is to be cancelled.
    Task(TaskId),
    /// A task printed something.
    Output(TaskId),
    /// Another peer collects a node now, or none does.
    Assignment(Name),
    /// A node's host keys changed.
    HostKeys(Name),
    /// A session began or ended.
    Session(PeerId),
    /// A peer was admitted, changed or removed.
    Peer(PeerId),
    /// Samples of a node arrived.
    Samples(Name),
    /// The status of a counter on a node changed: (node, counter).
    Check(Name, Name),
    /// A trigger's state changed.
    Trigger(Name),
    /// The machine of a node has made progress, or was deleted.
    Machine(Name),
    /// The scaling state of a cluster changed.
    Scaling(Name),
    /// A schedule has become due, or its run has begun.
    Schedule(Name),
    /// There is a new event.
    Event(EventId),
    /// Everything may have changed: a snapshot was installed.
    Everything,
}

impl Notice {
    /// Returns whether this notice may change what peers have to do: which nodes to collect, which tasks to run, or which peers belong to
    /// the control plane. This is false for the frequent changes: samples, output, events and the contents of files.
    pub fn is_of_work(&self) -> bool {
        match self {
            Notice::Object(kind, _) => *kind != Kind::File,
            Notice::Task(_)
            | Notice::Assignment(_)
            | Notice::HostKeys(_)
            | Notice::Session(_)
            | Notice::Peer(_)
            | Notice::Everything => true,
            Notice::Run(_)
            | Notice::Output(_)
            | Notice::Samples(_)
            | Notice::Check(..)
            | Notice::Trigger(_)
            | Notice::Machine(_)
            | Notice::Scaling(_)
            | Notice::Schedule(_)
            | Notice::Event(_) => false,
        }
    }
}
