//! The conversation of a trigger: which of its threads have reported a firing, and so still need a recovery.
//!
//! Chat and mail get one thread for the whole trigger. A pager gets one for each group of incidents that began together.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::alerts::Seen;
use crate::{Clock, Notice, State};
use rscaler_model::level::INCIDENTS;
use rscaler_model::{Acknowledgement, Elapsed, Incident, Name, Notify, Occasion, Timestamp, stored};

/// The state of a trigger's messages. Until all peers support incidents, it also tracks the reminders and the acknowledgement.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Conversation {
    pub(crate) id: Timestamp,
    pub(crate) cluster: Option<Name>,
    /// When the conversation began, or when its acknowledgement was last cleared.
    pub(crate) since: Elapsed,
    pub(crate) last_message: Elapsed,
    pub(crate) is_escalated: bool,
    pub(crate) acknowledged: Option<Acknowledgement>,
    /// The receivers whose last message under the trigger's own key said that it fires. They are notified of the end even if the trigger
    /// was changed or deleted.
    pub(crate) receivers: BTreeSet<Name>,
    /// The pagers whose last message under another key said that it fires, each with that key.
    #[since(INCIDENTS)]
    pub(crate) pages: BTreeSet<(Name, u64)>,
}

/// Why a message is due although nothing has changed.
pub(super) struct Reminder {
    pub(super) occasion: Occasion,
    /// The incidents that the reminder is about. It is `None` if the reminder is about the whole trigger.
    pub(super) incidents: Option<BTreeSet<u64>>,
}

impl Reminder {
    pub(super) fn is_about(&self, seen: &Seen) -> bool {
        self.incidents.as_ref().is_none_or(|due| seen.incident.is_some_and(|id| due.contains(&id)))
    }
}

impl Conversation {
    pub(super) fn new(cluster: Option<Name>, clock: Clock) -> Conversation {
        Conversation {
            id: clock.wall,
            cluster,
            since: clock.elapsed,
            last_message: clock.elapsed,
            is_escalated: false,
            acknowledged: None,
            receivers: BTreeSet::new(),
            pages: BTreeSet::new(),
        }
    }

    pub(super) fn note_message(&mut self, occasion: Occasion, has_new_alert: bool, now: Elapsed) {
        // A new alert clears the acknowledgement, because the person who acknowledged did not know about it.
        if has_new_alert && self.acknowledged.take().is_some() {
            self.since = now;
        }
        self.last_message = now;
        self.is_escalated |= occasion == Occasion::Escalation;
    }

    /// Returns the receivers whose last message said that something fires.
    pub(super) fn informed(&self) -> BTreeSet<Name> {
        self.receivers.iter().chain(self.pages.iter().map(|(receiver, _)| receiver)).cloned().collect()
    }

    /// Returns the keys for which the last message to a receiver said that something fires.
    pub(super) fn keys_known_to(&self, receiver: &Name) -> BTreeSet<u64> {
        let pages =
            self.pages.range((receiver.clone(), 0)..=(receiver.clone(), u64::MAX)).map(|(_, key)| *key);
        self.receivers.contains(receiver).then_some(0).into_iter().chain(pages).collect()
    }

    /// Records whether the last message in the thread with this receiver and key reported a firing.
    pub(super) fn set_informed(&mut self, receiver: Name, key: u64, fires: bool) {
        match (key, fires) {
            (0, true) => self.receivers.insert(receiver),
            (0, false) => self.receivers.remove(&receiver),
            (_, true) => self.pages.insert((receiver, key)),
            (_, false) => self.pages.remove(&(receiver, key)),
        };
    }

    pub(super) fn retain_receivers(&mut self, exists: impl Fn(&Name) -> bool) {
        self.receivers.retain(&exists);
        self.pages.retain(|(receiver, _)| exists(receiver));
    }

    pub(super) fn reminder(&self, notify: &Notify, now: Elapsed) -> Option<Reminder> {
        if self.acknowledged.is_some() {
            return None;
        }
        let escalates =
            notify.escalate.as_ref().is_some_and(|escalation| now.since(self.since) >= escalation.after);
        let occasion = if escalates && !self.is_escalated {
            Some(Occasion::Escalation)
        } else {
            notify.repeat.filter(|repeat| now.since(self.last_message) >= *repeat).map(|_| Occasion::Repeat)
        };
        occasion.map(|occasion| Reminder { occasion, incidents: None })
    }
}

impl State {
    /// Acknowledges the conversation of a trigger. Returns whether the trigger has reported something that still fires.
    pub(crate) fn acknowledge_conversation(&mut self, name: &Name, acknowledgement: Acknowledgement) -> bool {
        let Some(conversation) =
            self.messages.alerting.get_mut(name).and_then(|row| row.conversation.as_mut())
        else {
            return false;
        };
        conversation.acknowledged = Some(acknowledgement);
        self.notify(Notice::Trigger(name.clone()));
        true
    }

    /// Returns `None` if the trigger has reported nothing that still fires. Otherwise the inner value is the latest acknowledgement, if
    /// everything that fires is acknowledged.
    pub fn acknowledgement(&self, trigger: &Name) -> Option<Option<&Acknowledgement>> {
        let conversation = self.messages.alerting.get(trigger)?.conversation.as_ref()?;
        if !self.has_incidents() {
            return Some(conversation.acknowledged.as_ref());
        }
        let is_reported = !conversation.receivers.is_empty() || !conversation.pages.is_empty();
        is_reported.then(|| self.acknowledgement_among(trigger, |_| true))
    }

    /// Returns the last acknowledgement among those open incidents of a trigger that `count`, if all of them are acknowledged.
    pub fn acknowledgement_among(
        &self,
        trigger: &Name,
        counts: impl Fn(&Incident) -> bool,
    ) -> Option<&Acknowledgement> {
        let open = self
            .current_incidents_of(trigger)
            .filter(|(_, incident)| incident.end.is_none() && counts(incident));
        let all: Option<Vec<_>> = open.map(|(_, incident)| incident.acknowledged.as_ref()).collect();
        all?.into_iter().max_by_key(|acknowledgement| acknowledgement.at)
    }
}
