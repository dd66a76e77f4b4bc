//! Reads the edit of a maintenance window as a mute or an unmute of one host or cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::facts::released::duration_in_words;
use rscaler_model::{
    Event, Kind, LabelCondition, LabelSelector, MaintenanceWindow, Name, Object, Revision, Timestamp,
    WindowPart, WindowScope,
};
use rscaler_state::State;
use rscaler_types::Time;

/// A mute counts as immediate if its `from` is at most this long after the edit, because the client's clock may be fast.
const CLOCK_MARGIN: Duration = Duration::from_secs(120);

/// A host as it was at the time of an edit, or a cluster.
pub(super) struct Subject<'a> {
    pub(super) cluster: &'a Name,
    /// The name and the labels of the host. It is `None` if the subject is a cluster.
    pub(super) host: Option<(&'a Name, &'a BTreeMap<String, String>)>,
}

pub(super) struct Mute<'a> {
    pub(super) event: &'a Event,
    /// The version of the window that applies to the subject.
    pub(super) version: &'a Object,
    window: &'a MaintenanceWindow,
    is_unmute: bool,
}

impl<'a> Mute<'a> {
    /// Describes an edit of a maintenance window as a mute or an unmute. Returns `None` if the edit changes nothing for the subject, as
    /// when an expired window is deleted.
    pub(super) fn of(state: &'a State, event: &'a Event, subject: &Subject<'_>) -> Option<Mute<'a>> {
        let (before, after) = versions_of(state, event)?;
        if before.map(|object| &object.spec) == after.map(|object| &object.spec) {
            return None;
        }
        for (version, is_unmute) in [(after, false), (before, true)] {
            if let Some(version) = version
                && let Some(window) = version.spec.get::<MaintenanceWindow>()
                && window.to > event.at
                && subject.is_touched_by(state, &window.scope)
            {
                return Some(Mute { event, version, window, is_unmute });
            }
        }
        None
    }

    /// Returns a title such as "muted host `web01` for 2 hours: new disks".
    pub(super) fn title(&self) -> String {
        let MaintenanceWindow { from, to, reason, recurrence, .. } = self.window;
        let muted = what_is_muted(self.window);
        let is_planned = *from > self.event.at + CLOCK_MARGIN;
        if self.is_unmute {
            return match recurrence {
                Some(_) => format!("ended the recurring mute of {muted}"),
                None if is_planned => format!("cancelled the planned mute of {muted}"),
                None => format!("unmuted {muted}"),
            };
        }
        let title = match recurrence {
            Some(recurrence) => {
                format!(
                    "set a recurring mute of {muted}, for {} each time",
                    duration_in_words(recurrence.length)
                )
            }
            None if is_planned => {
                format!("planned a mute of {muted} for {} from {}", length_of(*from, *to), Time::from(*from))
            }
            None => format!("muted {muted} for {}", length_of(self.event.at, *to)),
        };
        if reason.is_empty() { title } else { format!("{title}: {reason}") }
    }
}

/// Formats the length of a mute. It is rounded to whole minutes, because the client computed the end from a slightly earlier time.
fn length_of(from: Timestamp, to: Timestamp) -> String {
    let length = to.since(from);
    match (length.as_secs() + 30) / 60 {
        0 => duration_in_words(length),
        minutes => duration_in_words(Duration::from_secs(minutes * 60)),
    }
}

/// The window before and after an edit.
fn versions_of<'a>(state: &'a State, event: &'a Event) -> Option<(Option<&'a Object>, Option<&'a Object>)> {
    if let Some(Revision::Object(before, after)) = &event.revision {
        return Some((before.as_deref(), after.as_deref()));
    }
    // Fall back to the stored window. The event has no details if rscaler moved a mute to a renamed host, or dropped the details to save
    // space.
    let (_, name) = event.kind.changed_object()?;
    let stored = state.object(Kind::MaintenanceWindow, name)?;
    (stored.meta.updated == event.at).then_some((None, Some(&**stored)))
}

fn what_is_muted(window: &MaintenanceWindow) -> String {
    let scope = match &window.scope {
        WindowScope::Cluster(name) => format!("cluster `{name}`"),
        WindowScope::Node(name) => format!("host `{name}`"),
        WindowScope::Trigger(name) => format!("trigger `{name}`"),
        WindowScope::Labels(selector) => format!("hosts with `{selector}`"),
        WindowScope::Alerts(selector) => format!("alerts with `{selector}`"),
    };
    match window.only {
        None => scope,
        Some(WindowPart::Messages) => format!("{scope} (only notifications)"),
        Some(WindowPart::Steps) => format!("{scope} (only steps)"),
    }
}

impl Subject<'_> {
    /// Whether a window with this scope can mute any alert of the subject.
    fn is_touched_by(&self, state: &State, scope: &WindowScope) -> bool {
        match scope {
            WindowScope::Cluster(name) => name == self.cluster,
            WindowScope::Node(name) => self.host.is_some_and(|(host, _)| host == name),
            WindowScope::Trigger(name) => self.is_watched_by(state, name),
            WindowScope::Labels(selector) => self.host.is_some_and(|(_, labels)| selector.matches(labels)),
            WindowScope::Alerts(selector) => self.may_have_alerts(state, selector),
        }
    }

    fn is_watched_by(&self, state: &State, trigger: &Name) -> bool {
        use BuiltIn::{BackupOld, DiskFills, NeedsCare, PeerLost, PeerUnwell, ReceiverFails};

        let is_about_peers = matches!(
            BuiltIn::named(trigger),
            Some(BackupOld | DiskFills | NeedsCare | PeerLost | PeerUnwell | ReceiverFails)
        );
        !is_about_peers && state.trigger(trigger).is_some_and(|trigger| trigger.covers(self.cluster))
    }

    /// Whether the selector could match an alert of the subject. A label that the subject lacks does not rule out a match, because an
    /// alert may have it.
    fn may_have_alerts(&self, state: &State, selector: &LabelSelector) -> bool {
        let mut labels = self.host.map(|(_, labels)| labels.clone()).unwrap_or_default();
        labels.insert("cluster".to_string(), self.cluster.to_string());
        labels.extend(self.host.map(|(host, _)| ("node".to_string(), host.to_string())));
        let known = selector.0.iter().filter(|(key, _)| key == "node" || labels.contains_key(key));
        let known = LabelSelector(known.cloned().collect());
        if !known.0.is_empty() {
            return known.matches(&labels);
        }
        selector.0.iter().all(|(key, condition)| match condition {
            LabelCondition::Is(name) if key == "alertname" => {
                Name::new(name).map_or(true, |name| self.is_watched_by(state, &name))
            }
            _ => true,
        })
    }
}
