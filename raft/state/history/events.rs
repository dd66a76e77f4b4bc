//! Records events for people to look up later. The events of clients are chained, and form the audit trail.

use std::ops::{Bound, RangeInclusive};
use std::sync::Arc;
use std::time::Duration;

use super::{NewFact, subjects};
use crate::{Notice, State};
use rscaler_command::{Activity, Outcome, Refusals, Rejection, Reply};
use rscaler_model::facts::{self, released};
use rscaler_model::{
    Event, EventId, EventKind, Evidence, Fact, FactCause, FactDetail, FactType, Leveled, Link, Name, Origin,
    Revision, level,
};

impl State {
    /// Records an event, unless its type is too new for the level in the log: older peers would not record it.
    pub(crate) fn record(&mut self, origin: impl Into<Origin>, new: NewFact) {
        if Leveled::feature_level(&new.fact.kind) > self.level_in_log().max(level::FIRST) {
            return;
        }
        let (event, fact) = self.new_event(origin.into(), new);
        self.add_event(event, fact);
    }

    /// Records a change. `revision` is called only for an audited one; it returns `None` if there is too much to keep.
    pub(crate) fn record_revision(
        &mut self,
        origin: &Origin,
        new: NewFact,
        revision: impl FnOnce() -> Option<Revision>,
    ) {
        let (mut event, mut fact) = self.new_event(origin.clone(), new);
        if event.is_audited() {
            event.revision = revision();
            if event.revision.is_none() {
                fact.details.push(FactDetail::ChangesOmitted);
            }
        } else if matches!(event.kind, rscaler_model::EventKind::Updated(rscaler_model::Kind::Node, _)) {
            // An inventory or a tag has changed the host.
            event.revision = revision();
        }
        self.add_event(event, fact);
    }

    /// Notes that the events which `record` records come from one request, so that they can be undone together.
    pub(crate) fn record_batch(&mut self, origin: &Origin, record: impl FnOnce(&mut State)) {
        let first = self.globals.next_event + 1;
        record(self);
        let last = self.globals.next_event;
        if last > first && origin.actor.is_client() {
            self.history.batches.insert(EventId(last), EventId(first));
        }
    }

    /// Returns the ids of all events of the request that changed objects and caused the event `id`. Some of these events may have been
    /// deleted since.
    pub fn batch_of(&self, id: EventId) -> RangeInclusive<EventId> {
        let next = self.history.batches.range(id..).next();
        next.map(|(last, first)| **first..=*last).filter(|batch| batch.contains(&id)).unwrap_or(id..=id)
    }

    /// Builds the next event, without its message.
    fn new_event(&mut self, origin: Origin, NewFact { mut fact, evidence, at }: NewFact) -> (Event, Fact) {
        self.globals.next_event += 1;
        self.globals_changed.set();
        let event = Event {
            id: EventId(self.globals.next_event),
            at: at.unwrap_or(self.globals.clock.wall),
            origin,
            kind: kind_or_fallback(&mut fact, evidence),
            message: String::new(),
            revision: None,
            link: None,
            fact: None,
        };
        (event, fact)
    }

    fn add_event(&mut self, mut event: Event, mut fact: Fact) {
        if let Some(peer) = fact.peer.and_then(|id| self.peer(id)) {
            fact.details.push(FactDetail::PeerName(peer.name.clone()));
        }
        // Write the message first, because it must use the fact before its texts are truncated and its subjects are added.
        event.message = message_or_fallback(&mut fact, &event.origin);
        // An incomplete fact is a bug. It fails a test, but must neither stop all peers nor lose the event.
        debug_assert_ne!(fact.cause, Some(FactCause::Unknown), "a field is missing in {fact:?}");
        if self.level_in_log() >= level::FACTS {
            subjects::complete(self, &event.kind, &mut fact);
            facts::truncate(&mut fact);
            event.fact = Some(Box::new(fact));
        } else if !event.is_audited() {
            event.revision = None;
        }
        if event.is_audited() {
            self.globals.last_link = self.globals.last_link.next(&event);
            event.link = Some(Box::new(self.globals.last_link));
        }
        self.keep_event(&event);
        self.notify(Notice::Event(event.id));
        self.history.events.insert(event.id, event);
    }

    pub(crate) fn record_refusals(&mut self, all: &[Refusals]) -> Outcome {
        for Refusals { origin, count, text } in all.iter().take(Refusals::ITEMS_MAX) {
            let text = text.as_ref().map(|text| &text[..text.floor_char_boundary(Refusals::TEXT_BYTES_MAX)]);
            let reason = text.map(|text| FactDetail::Reason(text.to_string()));
            self.record(
                origin.clone(),
                NewFact::new(FactType::RequestRefused)
                    .with(FactDetail::Count(u64::from(*count)))
                    .with(reason),
            );
        }
        Ok(Reply::Done)
    }

    pub(crate) fn record_activity(
        &mut self,
        origin: &Origin,
        activity: &Activity,
        cluster: Option<&Name>,
        host: Option<&Name>,
    ) -> Outcome {
        let fact = match activity {
            Activity::Answer(id) => {
                let question = self.task(*id).and_then(|task| task.question.as_ref());
                let question = question.ok_or_else(|| {
                    Rejection::conflict(format!("task {id} does not ask this, or no longer"))
                })?;
                let text = &question.text[..question.text.floor_char_boundary(200)];
                NewFact::new(FactType::TaskAnswered)
                    .task(*id)
                    .with(FactDetail::Summary(text.trim().to_string()))
            }
            Activity::CounterTrial { counter, what } => {
                let what = &what[..what.floor_char_boundary(1024)];
                NewFact::new(FactType::CounterTried)
                    .with(FactDetail::Counter(counter.clone()))
                    .with(FactDetail::Summary(what.to_string()))
            }
            Activity::DiskFilling { peer, seconds_left: u32::MAX } => {
                self.note_filling_disk(*peer, None);
                NewFact::new(FactType::PeerDiskRecovered).peer(*peer)
            }
            Activity::DiskFilling { peer, seconds_left } => {
                self.note_filling_disk(*peer, Some(Duration::from_secs(u64::from(*seconds_left))));
                NewFact::new(FactType::PeerDiskFilling)
                    .peer(*peer)
                    .with(FactDetail::Duration(Duration::from_secs(u64::from(*seconds_left))))
            }
            Activity::RecoveryKey => NewFact::new(FactType::RecoveryKeyFetched),
            Activity::Backup => NewFact::new(FactType::BackupRequested),
            Activity::LeaderTransfer(peer) => NewFact::new(FactType::LeaderTransferRequested).peer(*peer),
        };
        self.record(origin.clone(), fact.cluster(cluster).host(host));
        Ok(Reply::Done)
    }

    /// Events before `before`, or all if that is `None`; newest first.
    pub fn events_before(&self, before: Option<EventId>) -> impl Iterator<Item = &Arc<Event>> {
        let end = before.map_or(Bound::Unbounded, Bound::Excluded);
        self.history.events.range((Bound::Unbounded, end)).rev().map(|(_, event)| event)
    }

    /// Events after `after`, oldest first.
    pub fn events_after(&self, after: EventId) -> impl Iterator<Item = &Arc<Event>> {
        self.history.events.range((Bound::Excluded(after), Bound::Unbounded)).map(|(_, event)| event)
    }

    /// The event with this id, unless it was deleted.
    pub fn event(&self, id: EventId) -> Option<&Arc<Event>> {
        self.history.events.get(&id)
    }

    /// Returns the last link in the chain of the audit trail.
    pub fn last_link(&self) -> Link {
        self.globals.last_link
    }
}

/// Marks an incomplete fact with the cause `Unknown`. Its kind is then `Refused`, which needs no subject.
pub(super) fn kind_or_fallback(fact: &mut Fact, evidence: Vec<Evidence>) -> EventKind {
    released::kind_of(fact, evidence).unwrap_or_else(|| {
        fact.cause = Some(FactCause::Unknown);
        EventKind::Refused
    })
}

/// Marks an incomplete fact with the cause `Unknown`. Its message then names only its type.
pub(super) fn message_or_fallback(fact: &mut Fact, origin: &Origin) -> String {
    released::message_of(fact, origin).unwrap_or_else(|| {
        fact.cause = Some(FactCause::Unknown);
        format!("an event of type {:?} lacks a field: this is a bug in rscaler", fact.kind)
    })
}
