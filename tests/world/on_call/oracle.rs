//! Compares what the pager and the chat have accepted with the fleet's outages.

use std::collections::BTreeMap;

use rscaler_planners::opinions::Answer;

use super::INTERVAL;
use super::fleet::{BASTION, Destination, Disk, Fleet, Plugin};
use super::peers::PEERS;
use crate::Seconds;
use crate::story::is_verbose;

/// These limits are a trigger's `for` and `group_wait`, and the intervals of its reading and its evaluation.
const DEAD_HOST_NOTIFIED_WITHIN: Seconds = 190;
const CHECK_NOTIFIED_WITHIN: Seconds = 300;
const WARNING_NOTIFIED_WITHIN: Seconds = 480;
/// How long the end of an outage may take to reach a receiver.
pub(super) const END_NOTIFIED_WITHIN: Seconds = 150;
/// How soon a pager whose key was corrected is up to date.
const CORRECTED_WITHIN: Seconds = 30;
/// A site that works for its reader is probed by the other peers this often.
const CROSS_CHECK_PAUSE: Seconds = 100;
/// Retries pause for up to twice as long as a receiver has failed, within these bounds.
const RETRY_PAUSE_MIN: Seconds = 60;
const RETRY_PAUSE_MAX: Seconds = 28 * 60;
/// How long the trigger `reboot` fires.
const BOOT_SHOWN_FOR: Seconds = 600;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Outage {
    /// The trigger or the check that should find it.
    watcher: String,
    host: String,
}

impl Outage {
    pub(super) fn new(watcher: &str, host: &str) -> Outage {
        Outage { watcher: watcher.to_string(), host: host.to_string() }
    }
}

/// Who must hear of an outage if it lasts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    /// A message is true, but not required.
    Optional,
    /// Those who have heard of it may go on believing it, but nobody else may hear of it.
    Muted,
    /// The pager, within this time. A chat gets single messages about it.
    Page(Seconds),
    Warning,
    /// The pager and the chat, within this time.
    Critical(Seconds),
}

#[derive(Debug)]
pub(super) struct Message {
    pub(super) receiver: Destination,
    /// A later message with the same key replaces this one.
    pub(super) key: String,
    pub(super) firing: Vec<Outage>,
    /// False if it only reports an event, and needs no further message.
    pub(super) is_lasting: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Rule {
    NotifiesEveryOutage,
    ReportsNothingHealthy,
    LastWordIsTrue,
    MuteHolds,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Violation {
    pub(super) rule: Rule,
    at: Seconds,
    receiver: Destination,
    outage: Outage,
}

/// The last unbroken time in which something was seen.
#[derive(Clone, Copy)]
struct Period {
    first: Seconds,
    last: Seconds,
}

impl Period {
    fn extended(earlier: Option<&Period>, now: Seconds) -> Period {
        let unbroken = earlier.filter(|period| now - period.last <= INTERVAL);
        Period { first: unbroken.map_or(now, |period| period.first), last: now }
    }
}

#[derive(Default)]
pub(super) struct Oracle {
    /// How often a message has opened an alert in the pager.
    pub(super) pages: usize,
    /// Whether the pager has refused its last message.
    pub(super) has_pager_refused: bool,
    /// When the pager's key was last seen to be wrong.
    key_wrong_at: Option<Seconds>,
    outages: BTreeMap<Outage, (Urgency, Period)>,
    /// When no peer has reached a receiver.
    downtimes: BTreeMap<Destination, Period>,
    /// What fires according to the last message, by receiver and key.
    beliefs: BTreeMap<(Destination, String), Vec<Outage>>,
}

impl Oracle {
    pub(super) fn accept(&mut self, now: Seconds, message: Message) -> Result<(), Violation> {
        if is_verbose() {
            println!("{now:>5} {message:?}");
        }
        let Message { receiver, key, firing, is_lasting } = message;
        self.has_pager_refused &= receiver != Destination::Pager;
        // A report of an event stays true, however late it comes.
        let is_true = |outage: &Outage| {
            if is_lasting { self.is_recent(outage, now) } else { self.outages.contains_key(outage) }
        };
        if let Some(outage) = firing.iter().find(|outage| !is_true(outage)) {
            return Err(Violation {
                rule: Rule::ReportsNothingHealthy,
                at: now,
                receiver,
                outage: outage.clone(),
            });
        }
        let belief = self.beliefs.entry((receiver, key)).or_default();
        let is_muted =
            |outage: &&Outage| self.outages[*outage].0 == Urgency::Muted && !belief.contains(outage);
        // A message about other hosts may mention a muted one.
        if let Some(outage) = firing.first()
            && firing.iter().all(|outage| is_muted(&outage))
        {
            return Err(Violation { rule: Rule::MuteHolds, at: now, receiver, outage: outage.clone() });
        }
        if receiver == Destination::Pager && belief.is_empty() && !firing.is_empty() {
            self.pages += 1;
        }
        *belief = if is_lasting { firing } else { Vec::new() };
        Ok(())
    }

    pub(super) fn watch(&mut self, fleet: &Fleet) -> Result<(), Violation> {
        let now = fleet.now;
        for (outage, urgency) in outages(fleet) {
            self.note(outage, urgency, now);
        }
        if fleet.is_key_wrong {
            self.key_wrong_at = Some(now);
        }
        if self.has_pager_refused {
            self.note(Outage::new("rscaler.receiver-fails", ""), Urgency::Optional, now);
        }
        for receiver in [Destination::Pager, Destination::Chat] {
            if fleet.routes_to(receiver) == 0 {
                self.downtimes.insert(receiver, Period::extended(self.downtimes.get(&receiver), now));
            }
            if self.awaits_retry(receiver, now) {
                self.note(Outage::new("rscaler.receiver-fails", ""), Urgency::Optional, now);
            } else if let Some((rule, outage)) = self.misinformation(receiver, now) {
                return Err(Violation { rule, at: now, receiver, outage: outage.clone() });
            }
        }
        Ok(())
    }

    fn note(&mut self, outage: Outage, urgency: Urgency, now: Seconds) {
        let earlier = self.outages.get(&outage).filter(|(before, _)| *before == urgency);
        let period = Period::extended(earlier.map(|(_, period)| period), now);
        self.outages.insert(outage, (urgency, period));
    }

    fn is_recent(&self, outage: &Outage, now: Seconds) -> bool {
        self.outages.get(outage).is_some_and(|(_, period)| now - period.last <= END_NOTIFIED_WITHIN)
    }

    fn awaits_retry(&self, receiver: Destination, now: Seconds) -> bool {
        if receiver == Destination::Pager && self.key_wrong_at.is_some_and(|at| now - at <= CORRECTED_WITHIN)
        {
            return true;
        }
        let Some(down) = self.downtimes.get(&receiver) else { return false };
        now - down.last <= (RETRY_PAUSE_MIN + 2 * (down.last - down.first)).min(RETRY_PAUSE_MAX)
    }

    fn misinformation(&self, receiver: Destination, now: Seconds) -> Option<(Rule, &Outage)> {
        let own = self.beliefs.iter().filter(|((of, _), _)| *of == receiver);
        let believed: Vec<&Outage> = own.flat_map(|(_, firing)| firing).collect();
        for (outage, (urgency, period)) in &self.outages {
            let limit = match (*urgency, receiver) {
                (Urgency::Critical(limit), _) | (Urgency::Page(limit), Destination::Pager) => limit,
                (Urgency::Warning, Destination::Chat) => WARNING_NOTIFIED_WITHIN,
                _ => continue,
            };
            if period.last == now && now - period.first >= limit && !believed.contains(&outage) {
                return Some((Rule::NotifiesEveryOutage, outage));
            }
        }
        believed
            .into_iter()
            .find(|outage| !self.is_recent(outage, now))
            .map(|outage| (Rule::LastWordIsTrue, outage))
    }
}

/// A host behind a dead bastion is healthy, and so is one that only some peers can't reach.
fn outages(fleet: &Fleet) -> BTreeMap<Outage, Urgency> {
    let mut all = BTreeMap::new();
    let routes = fleet.routes_to(Destination::Fleet);
    if routes < PEERS.len() {
        let urgency = if routes == 0 { Urgency::Optional } else { Urgency::Warning };
        all.insert(Outage::new("rscaler.needs-care", ""), urgency);
    }
    if fleet.failed_probes_in_ten > 5 {
        all.insert(Outage::new("shop", ""), Urgency::Critical(CHECK_NOTIFIED_WITHIN));
    } else if routes == 0 {
        all.insert(Outage::new("shop", ""), Urgency::Optional);
    }
    let answers = PEERS.iter().map(|peer| fleet.ask_shop(*peer));
    let errors = answers.clone().filter(|answer| matches!(answer, Answer::Error(_))).count();
    if errors > answers.filter(|answer| *answer == Answer::Success).count() {
        all.entry(Outage::new("shop", ""))
            .or_insert(Urgency::Critical(CHECK_NOTIFIED_WITHIN + CROSS_CHECK_PAUSE));
    } else if errors > 0 {
        all.entry(Outage::new("rscaler.needs-care", "")).or_insert(Urgency::Warning);
    }
    if fleet.database_failed.is_some() {
        all.insert(Outage::new("database", BASTION), Urgency::Critical(CHECK_NOTIFIED_WITHIN));
    }
    // It is true, and it is the only alert if the database returns before its own has fired. The count of pages judges the rest.
    if fleet.is_queue_long() {
        all.insert(Outage::new("queue", BASTION), Urgency::Optional);
    }
    // If a host has returned before its alert could fire, nothing else explains the run that has missed it.
    let may_miss_host = routes < PEERS.len() || fleet.hosts.values().any(|host| host.is_dead);
    if fleet.has_schedule && fleet.is_script_broken {
        all.insert(Outage::new("sync", ""), Urgency::Page(DEAD_HOST_NOTIFIED_WITHIN));
    } else if fleet.has_schedule && may_miss_host {
        all.insert(Outage::new("sync", ""), Urgency::Optional);
    }
    for (name, host) in fleet.hosts.iter().filter(|(_, host)| host.restarting_since.is_none()) {
        for (watcher, urgency, applies) in [
            ("host-down", Urgency::Optional, routes == 0),
            ("host-down", Urgency::Critical(DEAD_HOST_NOTIFIED_WITHIN), host.is_dead),
            ("raid", Urgency::Warning, host.raid == Plugin::Warning),
            ("raid", Urgency::Critical(CHECK_NOTIFIED_WITHIN), host.raid == Plugin::Critical),
            ("disk-filling", Urgency::Warning, host.disk != Disk::Unmounted),
            ("linux", Urgency::Optional, host.disk == Disk::Hanging),
            ("linux", Urgency::Warning, host.has_invalid_text_file),
            ("reboot", Urgency::Warning, host.crashed.is_some_and(|at| fleet.now - at < BOOT_SHOWN_FOR)),
        ] {
            if applies {
                all.insert(Outage::new(watcher, name), if host.is_muted { Urgency::Muted } else { urgency });
            }
        }
    }
    all
}
