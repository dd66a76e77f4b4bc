//! Which maintenance window holds back what.

use crate::State;
use rscaler_model::{Cause, Kind, MaintenanceWindow, Name, Run, Timestamp, WindowPart, WindowScope};

/// The maintenance windows that are open at the replicated wall clock.
pub(crate) struct OpenWindows<'a> {
    state: &'a State,
    open: Vec<(&'a Name, &'a MaintenanceWindow)>,
    /// When the next one begins or ends.
    pub(crate) change: Timestamp,
}

/// What a window may apply to: a cluster, and perhaps one of its triggers and one of its nodes.
#[derive(Clone, Copy)]
pub(crate) struct WindowTarget<'a> {
    pub(crate) trigger: Option<&'a Name>,
    pub(crate) cluster: &'a Name,
    pub(crate) node: Option<&'a Name>,
}

impl<'a> OpenWindows<'a> {
    pub(crate) fn new(state: &'a State) -> OpenWindows<'a> {
        let now = state.globals.clock.wall;
        let (mut open, mut change) = (Vec::new(), Timestamp(i64::MAX));
        for (name, window) in state.maintenance_windows().filter(|(_, window)| now < window.to) {
            if window.from <= now {
                open.push((name, window));
                change = change.min(window.to);
            } else {
                change = change.min(window.from);
            }
        }
        OpenWindows { state, open, change }
    }

    /// A window that holds back the whole firing.
    pub(crate) fn of_firing(&self, about: WindowTarget<'_>) -> Option<&'a Name> {
        self.find(about, |only| only.is_none())
    }

    /// A window that holds back `part`, alone or with the whole firing.
    pub(crate) fn of_part(&self, part: WindowPart, about: WindowTarget<'_>) -> Option<&'a Name> {
        self.find(about, |only| only.is_none_or(|only| only == part))
    }

    /// Whether a window holds back the messages, and lets the steps run.
    pub(crate) fn holds_only_messages(&self, about: WindowTarget<'_>) -> bool {
        self.find(about, |only| only == Some(WindowPart::Messages)).is_some()
    }

    fn find(&self, about: WindowTarget<'_>, counts: impl Fn(Option<WindowPart>) -> bool) -> Option<&'a Name> {
        let covers = |window: &MaintenanceWindow| match &window.scope {
            WindowScope::Cluster(name) => name == about.cluster,
            WindowScope::Node(name) => Some(name) == about.node,
            WindowScope::Trigger(name) => Some(name) == about.trigger,
            WindowScope::Labels(labels) => {
                let node = about.node.and_then(|node| self.state.object(Kind::Node, node));
                node.is_some_and(|node| labels.matches(&node.meta.labels))
            }
        };
        self.open.iter().find(|(_, window)| counts(window.only) && covers(window)).map(|(name, _)| *name)
    }
}

impl State {
    /// Whether nobody is to hear that this run of a trigger has failed.
    pub(crate) fn is_failure_muted(&self, run: &Run) -> bool {
        let (Cause::Trigger { trigger, .. }, Some(cluster)) = (&run.cause, &run.scope.cluster) else {
            return false;
        };
        let about = WindowTarget { trigger: Some(trigger), cluster, node: run.scope.node.as_ref() };
        OpenWindows::new(self).holds_only_messages(about)
    }
}
