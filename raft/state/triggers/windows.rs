//! Finds the maintenance window, cordon or drain that holds back a firing, its steps or its messages.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::versioned;
use super::window_names::window_name;
use crate::{Notice, State};
use rscaler_command::{Outcome, Reply};
use rscaler_model::holds::TriggerHold;
use rscaler_model::{
    Alert, Cause, Kind, MaintenanceWindow, Name, Object, Run, Spec, Subject, Timestamp, WindowPart,
    WindowScope,
};

/// The maintenance windows that are open at the replicated wall clock.
pub(crate) struct OpenWindows<'a> {
    state: &'a State,
    open: Vec<(&'a Name, &'a MaintenanceWindow)>,
    /// When the next window opens or closes.
    pub(crate) change: Timestamp,
}

/// The properties of a firing that decide whether a maintenance window applies to it.
#[derive(Clone, Copy, Default)]
pub(crate) struct WindowTarget<'a> {
    pub(crate) trigger: Option<&'a Name>,
    pub(crate) cluster: Option<&'a Name>,
    pub(crate) node: Option<&'a Name>,
    pub(crate) alert: Option<&'a Alert>,
}

impl<'a> WindowTarget<'a> {
    pub(crate) fn of_alert(trigger: &'a Name, alert: &'a Alert) -> WindowTarget<'a> {
        let cluster = alert.cluster.as_ref();
        let node = alert.node.as_ref();
        WindowTarget { trigger: Some(trigger), cluster, node, alert: Some(alert) }
    }
}

impl<'a> OpenWindows<'a> {
    pub(crate) fn new(state: &'a State) -> OpenWindows<'a> {
        let now = state.globals.clock.wall;
        let mut open = Vec::new();
        let mut change = Timestamp(i64::MAX);
        for (name, object) in state.objects_of(Kind::MaintenanceWindow) {
            let Some((from, to)) = state.opening_of(name, object).filter(|(_, to)| now < *to) else {
                continue;
            };
            if from <= now {
                open.extend(object.spec.get().map(|window| (name, window)));
                change = change.min(to);
            } else {
                change = change.min(from);
            }
        }
        OpenWindows { state, open, change }
    }

    /// Returns the window or drain that holds back the whole firing, if there is one.
    pub(crate) fn of_firing(&self, about: WindowTarget<'_>) -> Option<TriggerHold> {
        self.find(about, |only| only.is_none()).or_else(|| self.of_service(None, about.trigger, about.node))
    }

    /// Returns the hold on `part`. It may apply to that part alone or to the whole firing.
    pub(crate) fn of_part(&self, part: WindowPart, about: WindowTarget<'_>) -> Option<TriggerHold> {
        self.find(about, |only| only.is_none_or(|only| only == part))
            .or_else(|| self.of_service(Some(part), about.trigger, about.node))
    }

    /// The hold on `part` for a subject of a trigger. If `part` is `None`, the hold on the subject's whole firing.
    pub(crate) fn of_subject(
        &self,
        part: Option<WindowPart>,
        trigger: &Name,
        subject: &Subject,
    ) -> Option<TriggerHold> {
        // Return early, without looking up the labels. Most of the time there is no open window, cordon or drain.
        if self.open.is_empty() && !self.state.has_cordons() && !self.state.has_quiet_nodes() {
            return None;
        }
        let alert = self.state.identify(trigger, subject)?;
        let window =
            self.find(WindowTarget::of_alert(trigger, &alert), |only| only.is_none() || only == part);
        window.or_else(|| self.of_service(part, Some(trigger), alert.node.as_ref()))
    }

    /// Returns the hold that a cordon or a drain causes. A cordon holds back the steps of triggers, unless they only collect evidence. A
    /// job that drains a node holds back the whole firing.
    fn of_service(
        &self,
        part: Option<WindowPart>,
        trigger: Option<&Name>,
        node: Option<&Name>,
    ) -> Option<TriggerHold> {
        let node = node?;
        let is_held = part == Some(WindowPart::Steps)
            && self.state.cordon_holds_steps(node)
            && !self.only_collects_evidence(trigger);
        if is_held {
            return Some(TriggerHold::Cordon);
        }
        self.state.is_quiet(node).then_some(TriggerHold::Drain)
    }

    fn only_collects_evidence(&self, trigger: Option<&Name>) -> bool {
        let trigger = trigger.and_then(|name| self.state.trigger(name));
        trigger.is_some_and(|trigger| trigger.has_steps() && !trigger.has_repair())
    }

    /// Whether a window holds back the messages, and lets the steps run.
    pub(crate) fn holds_only_messages(&self, about: WindowTarget<'_>) -> bool {
        self.find(about, |only| only == Some(WindowPart::Messages)).is_some()
    }

    fn find(
        &self,
        about: WindowTarget<'_>,
        counts: impl Fn(Option<WindowPart>) -> bool,
    ) -> Option<TriggerHold> {
        let of_alert = LazyCell::new(|| about.alert.map(|alert| self.state.matched_labels(alert)));
        let covers = |window: &MaintenanceWindow| match &window.scope {
            WindowScope::Cluster(name) => Some(name) == about.cluster,
            WindowScope::Node(name) => Some(name) == about.node,
            WindowScope::Trigger(name) => Some(name) == about.trigger,
            WindowScope::Labels(labels) => {
                let node = about.node.and_then(|node| self.state.object(Kind::Node, node));
                node.is_some_and(|node| labels.matches(&node.meta.labels))
            }
            WindowScope::Alerts(labels) => {
                of_alert.as_ref().is_some_and(|alert_labels| labels.matches(alert_labels))
            }
        };
        let (name, _) = self.open.iter().find(|(_, window)| counts(window.only) && covers(window))?;
        Some(versioned::hold_of_window(self.state, name))
    }
}

impl State {
    /// Returns when a window opens and closes. For a recurring window, this is its current or next occurrence, if that has been planned
    /// yet.
    pub fn opening_of(&self, name: &Name, object: &Object) -> Option<(Timestamp, Timestamp)> {
        match &object.spec {
            Spec::MaintenanceWindow(window) if window.recurrence.is_none() => Some((window.from, window.to)),
            _ => self.triggers.openings.get(name).map(|times| **times),
        }
    }

    pub(crate) fn plan_window(
        &mut self,
        name: &Name,
        version: (u64, u64),
        from: Timestamp,
        to: Timestamp,
    ) -> Outcome {
        if self
            .object(Kind::MaintenanceWindow, name)
            .is_some_and(|object| (object.meta.uid, object.meta.version) == version)
        {
            self.triggers.openings.insert(name.clone(), (from, to));
            self.triggers.watching.windows_changed = true;
            self.notify(Notice::Object(Kind::MaintenanceWindow, name.clone()));
        }
        Ok(Reply::Done)
    }

    /// Lets the triggers begin the steps that nothing holds back any more.
    pub(crate) fn release_held_steps(&mut self) {
        self.triggers.watching.windows_changed = true;
    }

    /// The labels by which windows and routes choose an alert: its own, those of its node, and its place.
    pub fn matched_labels(&self, alert: &Alert) -> BTreeMap<String, String> {
        let node = alert.node.as_ref().and_then(|node| self.object(Kind::Node, node));
        let mut labels = node.map(|node| node.meta.labels.clone()).unwrap_or_default();
        labels.extend(alert.labels.clone());
        // Always overwrite `node` and `cluster` with the alert's own. The permissions for a window depend on them, so no other label may
        // replace them.
        for (name, value) in [("node", &alert.node), ("cluster", &alert.cluster)] {
            labels.extend(value.as_ref().map(|value| (name.to_string(), value.to_string())));
        }
        labels
    }

    /// Returns the properties of a trigger's run that decide whether a maintenance window applies to it.
    pub(crate) fn window_target<'a>(&'a self, run: &'a Run) -> Option<WindowTarget<'a>> {
        let Cause::Trigger { trigger, .. } = &run.cause else { return None };
        let cluster = run.scope.cluster.as_ref();
        let node = run.scope.node.as_ref();
        Some(WindowTarget { trigger: Some(trigger), cluster, node, alert: self.alert_of_run(run.id) })
    }

    /// Whether a window mutes the message about the failure of this trigger's run.
    pub(crate) fn is_failure_muted(&self, run: &Run) -> bool {
        self.window_target(run).is_some_and(|about| OpenWindows::new(self).holds_only_messages(about))
    }
}

/// The window that holds back `part` for a subject or, without a part, its whole firing.
pub(super) fn window_of_subject(
    _: &State,
    open: &OpenWindows<'_>,
    part: Option<WindowPart>,
    about: WindowTarget<'_>,
    subject: &Subject,
) -> Option<Name> {
    match about.trigger {
        Some(trigger) => open.of_subject(part, trigger, subject).as_ref().map(window_name),
        None => window_of_place(open, part, about),
    }
}

/// Like [`window_of_subject`], but ignores the labels of the alert. `None` if the target has no cluster.
pub(super) fn window_of_place(
    open: &OpenWindows<'_>,
    part: Option<WindowPart>,
    about: WindowTarget<'_>,
) -> Option<Name> {
    about.cluster?;
    match part {
        Some(part) => open.of_part(part, about).as_ref().map(window_name),
        None => open.of_firing(about).as_ref().map(window_name),
    }
}
