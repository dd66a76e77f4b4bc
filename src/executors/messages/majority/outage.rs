//! What a peer knows about a time without a majority, and which messages follow from that. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_model::{ALERT_NAME, Clock, Name, Severity, Timestamp};
use rscaler_types::{Span, Time};
use serde::{Deserialize, Serialize};

use crate::messages::message::{AlertFacts, Message};

/// A shorter loss of the majority is not reported.
pub(super) const GRACE: Duration = Duration::from_secs(120);
/// If the control plane's clock was stopped for less than this, other peers have kept the control plane running.
const STANDSTILL_MIN: Duration = Duration::from_secs(60);
const NAME: &str = "rscaler.majority-lost";
const TIME: &str = "%b %d %H:%M:%S UTC";

/// A period without a majority. Peers exchange and store this as JSON, so a new field needs a default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Outage {
    /// The last replicated time that this peer saw before the outage.
    pub(super) began: Clock,
    /// The replicated time soon after the majority was back.
    pub(super) ended: Option<Clock>,
    /// The receivers that have accepted the message about the loss.
    pub(super) opened: BTreeSet<Name>,
    /// The receivers that have accepted the message about the end.
    pub(super) closed: BTreeSet<Name>,
}

impl Outage {
    /// Takes over what another peer has sent about the same outage. Returns false if `other` is an earlier outage.
    pub(super) fn merge(&mut self, other: &Outage) -> bool {
        if other.ended.is_some_and(|ended| ended.elapsed <= self.began.elapsed) {
            return false;
        }
        self.opened.extend(other.opened.iter().cloned());
        self.closed.extend(other.closed.iter().cloned());
        true
    }

    /// Returns how long the control plane was stopped. Its monotonic clock advances only while it works.
    fn standstill(&self) -> Option<Duration> {
        let ended = self.ended?;
        let stood = ended.wall.since(self.began.wall).saturating_sub(ended.elapsed.since(self.began.elapsed));
        (stood >= STANDSTILL_MIN).then_some(stood)
    }

    /// Returns the receivers that have not yet accepted the current message.
    pub(super) fn not_notified(&self, defaults: &BTreeSet<Name>) -> BTreeSet<Name> {
        if self.ended.is_none() {
            defaults - &self.opened
        } else if self.standstill().is_some() {
            &(defaults | &self.opened) - &self.closed
        } else {
            &self.opened - &self.closed
        }
    }

    pub(super) fn note_notified(&mut self, receiver: Name) {
        let notified = if self.ended.is_some() { &mut self.closed } else { &mut self.opened };
        notified.insert(receiver);
    }

    /// The message of `peer`, which gets no answer from the peers in `silent`.
    pub(super) fn message(&self, peer: &str, silent: &[String], now: Timestamp) -> Message {
        let since = Time::from(self.began.wall);
        let last = since.to_jiff().strftime(TIME).to_string();
        let (title, text) = if self.ended.is_none() {
            let silent = if silent.is_empty() {
                String::new()
            } else {
                format!(" No answer from: {}.", silent.join(", "))
            };
            let text = format!(
                "Peer {peer} last saw the control plane work at {last}.{silent}\n\
                 Unless the other peers still work together, nothing is watched, and no alerts are sent.\n\
                 Run `sudo rscaler doctor` on the machines of the peers."
            );
            (format!("rscaler: peer {peer} has lost the majority of the peers"), text)
        } else if let Some(stood) = self.standstill() {
            let stood = Span::secs(stood.as_secs());
            let text = format!("Nothing was read, and no alert could fire, for {stood} after {last}.");
            (format!("rscaler has a majority again: nothing was watched for {stood}"), text)
        } else {
            let text = format!("Peer {peer} was cut off after {last}. The other peers kept watching.");
            (format!("rscaler: peer {peer} reaches the majority again"), text)
        };
        let status = if self.ended.is_some() { "recovered" } else { "firing" };
        let incident = format!("majority-{}", self.began.wall.0);
        Message {
            id: format!("{incident}-{status}"),
            incident,
            // Peers that can't reach each other all send, and must share one alert in a pager.
            key: "rscaler-majority".to_string(),
            status,
            occasion: "change",
            title,
            text,
            at: now.into(),
            trigger: Name::new(NAME).ok(),
            labels: labels(),
            severity: Some(Severity::Critical),
            alert: AlertFacts { since, labels: labels(), ..AlertFacts::default() },
            ..Message::default()
        }
    }
}

/// The labels that the setting `routes` matches.
pub(super) fn labels() -> BTreeMap<String, String> {
    [(ALERT_NAME, NAME), ("severity", "critical")]
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .into()
}

#[cfg(test)]
mod tests {
    use rscaler_model::Elapsed;
    use rscaler_state::testing::name;

    use super::*;

    fn clock(wall_secs: i64, elapsed_secs: u64) -> Clock {
        let elapsed = Elapsed(0) + Duration::from_secs(elapsed_secs);
        Clock { wall: Timestamp(wall_secs * 1000), elapsed, ..Clock::default() }
    }

    #[test]
    fn survivors_notify_each_receiver_once_in_each_outage() {
        let defaults = BTreeSet::from([name("chat"), name("pager")]);
        let mut first = Outage::default();
        first.note_notified(name("chat"));
        let mut second = Outage::default();
        assert!(second.merge(&first));
        assert_eq!(second.not_notified(&defaults), BTreeSet::from([name("pager")]));

        first.ended = Some(clock(310, 10));
        let mut next = Outage { began: clock(400, 100), ..Outage::default() };
        assert!(!next.merge(&first));
        assert_eq!(next.not_notified(&defaults), defaults);
    }

    #[test]
    fn the_last_message_claims_a_gap_only_if_the_control_plane_has_stood() {
        let defaults = BTreeSet::from([name("chat"), name("pager")]);
        for (elapsed_secs, words, receivers) in
            [(10, "nothing was watched for 5m", 2), (309, "p3 reaches the majority", 1)]
        {
            let mut outage = Outage::default();
            let first = outage.message("p3", &[], Timestamp(0));
            outage.note_notified(name("pager"));
            outage.ended = Some(clock(310, elapsed_secs));
            let last = outage.message("p3", &[], Timestamp(0));
            assert!(last.title.contains(words), "{}", last.title);
            assert_eq!((first.status, last.status), ("firing", "recovered"));
            assert_eq!(first.key, last.key);
            assert_eq!(outage.not_notified(&defaults).len(), receivers);
        }
    }
}
