//! Second opinions: what a peer does about a host or a site whose readings fail. Each peer runs these rules for itself.
//!
//! ```text
//! a reading fails --> the other peers try --+-- all fail ------> it is down
//!                                           +-- one reaches it --> the reader tries again --+-- succeeds --> it has returned
//!                                                                                           +-- fails -----> the reader is cut off
//! ```
//!
//! The failed reading is stored without waiting for any of this, so `for` runs meanwhile. Another peer's success holds the alert back.
//!
//! One good answer proves that a host lives, but not that a site works for all its visitors. So while any peer's probe gets an
//! error, all peers ask, and the readings move to a peer that agrees with the majority (`rscaler_state::opinions::vote`).

use std::time::Duration;

use rscaler_command::opinions::{Opinion, Route};
use rscaler_model::{CheckStatus, Counter, CounterSource, FailureKind, Name, Node, Via};

use crate::issues::finders::readings::is_probe;

/// If a counter's interval is longer than this, the reading peer does not wait for the next reading to notice that a host has returned.
const SLOW_INTERVAL: Duration = Duration::from_secs(60);

/// The other peers probe a healthy site once in this many intervals, and no more often than after this pause.
const CROSS_CHECK_INTERVALS: u32 = 10;
const CROSS_CHECK_PAUSE_MIN: Duration = Duration::from_secs(30);

/// What the stored readings say about a route. If there are several readings, the greatest status applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Status {
    /// Nothing is read through the route, or the reading fails for a reason that no other peer could avoid.
    #[default]
    Unknown,
    Works,
    Fails {
        is_slow: bool,
    },
}

/// What one peer knows about one route.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct View {
    pub status: Status,
    /// The opinion that this peer has stored.
    pub own: Option<Opinion>,
    /// Whether this peer makes the regular readings.
    pub is_reader: bool,
    /// Whether this peer is the reader, and another peer has succeeded.
    pub is_contradicted: bool,
    /// Whether this is a login, and this peer is already cut off from some host.
    pub is_cut_off_elsewhere: bool,
    /// Whether a receiver fails too. If one network outage causes both failures, the host's return must be noticed quickly. Otherwise
    /// the delayed message would page somebody for an outage that is over.
    pub is_urgent: bool,
    /// Whether some peer gets an error from this site, so that all answers are counted.
    pub is_voted_on: bool,
    /// The pause between cross-checks of the site, if it has any; see [`cross_check_pause`].
    pub cross_check_pause: Option<Duration>,
}

/// What a peer does next about a route.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Duty {
    /// Does nothing.
    Rest,
    /// Stores this opinion without an attempt. `None` withdraws the peer's opinion.
    Report(Option<Opinion>),
    /// Makes an attempt now, and further ones after pauses.
    Try,
    /// Like `Try`, but begins with a pause, because this peer's own reading has just failed.
    Retry,
    /// Probes a healthy site after each such pause, because it may work only for its reader.
    CrossCheck(Duration),
}

impl Duty {
    pub fn is_cross_check(self) -> bool {
        matches!(self, Duty::CrossCheck(_))
    }
}

/// The result of an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    Success,
    Failure,
    /// A probe has got an answer with this HTTP status, but not the expected answer.
    Error(u16),
    /// This peer could not do the work, but the host may be up. A refused login is an example.
    Unclear,
}

/// Decides what a peer does next about a route. The first matching rule applies.
pub fn duty(view: &View) -> Duty {
    match (view.status, view.own) {
        (Status::Unknown, None) => Duty::Rest,
        (Status::Unknown, Some(_)) => Duty::Report(None),
        _ if view.is_voted_on => Duty::Try,
        (Status::Works, None) if !view.is_reader => {
            view.cross_check_pause.map_or(Duty::Rest, Duty::CrossCheck)
        }
        (Status::Works, None) => Duty::Rest,
        (Status::Works, Some(Opinion::Reaches)) => Duty::Report(None),
        (Status::Works, Some(_)) | (_, Some(Opinion::CutOff)) => Duty::Try,
        _ if !view.is_reader => Duty::Try,
        // Report without an attempt. If a whole network is lost, waiting for a timeout of each host would take minutes.
        (_, None) if view.is_contradicted && view.is_cut_off_elsewhere => Duty::Report(Some(Opinion::CutOff)),
        _ if view.is_contradicted => Duty::Try,
        (_, Some(Opinion::Reaches)) => Duty::Report(None),
        (Status::Fails { is_slow: true }, _) => Duty::Retry,
        _ if view.is_urgent => Duty::Retry,
        _ => Duty::Rest,
    }
}

/// The opinion after an attempt that began under `view`.
pub fn conclude(view: &View, answer: Answer) -> Option<Opinion> {
    let works = view.status == Status::Works;
    match answer {
        Answer::Error(status) if view.is_voted_on || view.is_contradicted || !view.is_reader => {
            Some(Opinion::Error(status))
        }
        Answer::Error(_) => view.own,
        Answer::Success if view.is_voted_on => Some(Opinion::Reaches),
        _ if view.is_voted_on => {
            Some(view.own.filter(|own| *own == Opinion::CutOff).unwrap_or(Opinion::Fails))
        }
        // Report nothing, because a cross-check looks only for errors. A peer does not have to reach a site that another peer reads.
        _ if works && view.own.is_none() => None,
        Answer::Success if !works && !view.is_reader => Some(Opinion::Reaches),
        Answer::Success | Answer::Unclear => None,
        Answer::Failure if view.is_contradicted => Some(Opinion::CutOff),
        Answer::Failure if view.is_reader => view.own,
        Answer::Failure if works || view.own == Some(Opinion::CutOff) => Some(Opinion::CutOff),
        Answer::Failure => Some(Opinion::Fails),
    }
}

/// The pause between cross-checks, in which the peers that don't read a site probe it too. Returns `None` unless the counter is a
/// probe that peers make without SSH.
pub fn cross_check_pause(counter: &Counter) -> Option<Duration> {
    matches!(&counter.source, CounterSource::Scrape(scrape) if scrape.probe && scrape.via == Via::Peer)
        .then(|| (counter.interval * CROSS_CHECK_INTERVALS).max(CROSS_CHECK_PAUSE_MIN))
}

/// The route by which a counter is read on a host. A counter of JVMs has its own route only if the host has no SSH login that other
/// peers could try instead.
pub fn route_of(host: &Name, node: &Node, name: &Name, counter: &Counter) -> Option<Route> {
    let counter = match &counter.source {
        CounterSource::Scrape(scrape) if scrape.via == Via::Peer => Some(name.clone()),
        CounterSource::Jmx(_) | CounterSource::Jvm(_) if node.ssh_profile.is_none() => Some(name.clone()),
        CounterSource::Ssh(_) | CounterSource::Linux(_) | CounterSource::Scrape(_) => None,
        _ => return None,
    };
    Some(Route { place: host.clone(), counter })
}

/// What one check says about its route. Other peers don't repeat a refused login, because that could lock the account.
pub fn status_of(route: &Route, counter: &Counter, check: &CheckStatus) -> Status {
    use FailureKind::{Authentication, Configuration, HostKey, NoJava, TimedOut, Unreachable};
    let fails = Status::Fails { is_slow: counter.interval > SLOW_INTERVAL };
    match check.failure.as_ref().map(|(kind, _)| *kind) {
        Some(Unreachable) => fails,
        Some(kind) if route.counter.is_some() && is_missed(counter, kind) => fails,
        Some(Authentication | Configuration | HostKey | NoJava | TimedOut) => Status::Unknown,
        _ => Status::Works,
    }
}

/// Whether a reading may have failed only because its host was down.
pub fn is_missed(counter: &Counter, failure: FailureKind) -> bool {
    match failure {
        FailureKind::TimedOut | FailureKind::Http | FailureKind::JvmUnreachable => true,
        FailureKind::Incomplete => is_probe(counter),
        other => other.is_of_ssh(),
    }
}

#[cfg(test)]
mod tests {
    use Opinion::{CutOff, Fails, Reaches};

    use super::*;

    #[test]
    fn a_peer_is_cut_off_only_if_it_fails_after_another_has_succeeded() {
        let witness = View { status: Status::Fails { is_slow: false }, ..View::default() };
        let reader = View { is_reader: true, is_contradicted: true, ..witness };
        let returned = View { status: Status::Works, own: Some(Fails), ..witness };
        for (case, view, after_success, after_failure) in [
            ("a second opinion", witness, Some(Reaches), Some(Fails)),
            ("the reader's second attempt", reader, None, Some(CutOff)),
            ("the readings work again", returned, None, Some(CutOff)),
            ("during the takeover", View { own: Some(CutOff), ..witness }, Some(Reaches), Some(CutOff)),
        ] {
            assert_eq!(duty(&view), Duty::Try, "{case}");
            assert_eq!(conclude(&view, Answer::Success), after_success, "{case}");
            assert_eq!(conclude(&view, Answer::Failure), after_failure, "{case}");
            assert_eq!(conclude(&view, Answer::Unclear), None, "{case}");
        }
    }

    #[test]
    fn all_peers_ask_while_one_gets_an_error() {
        let pause = Duration::from_secs(30);
        let healthy = View { status: Status::Works, cross_check_pause: Some(pause), ..View::default() };
        assert_eq!(duty(&View { is_reader: true, ..healthy }), Duty::Rest);
        assert_eq!(duty(&healthy), Duty::CrossCheck(pause));
        assert_eq!(conclude(&healthy, Answer::Success), None);
        assert_eq!(conclude(&healthy, Answer::Failure), None);
        assert_eq!(conclude(&healthy, Answer::Error(502)), Some(Opinion::Error(502)));
        for is_reader in [false, true] {
            let view = View { is_voted_on: true, is_reader, own: Some(Reaches), ..healthy };
            assert_eq!(duty(&view), Duty::Try);
            assert_eq!(conclude(&view, Answer::Success), Some(Reaches));
            assert_eq!(conclude(&view, Answer::Failure), Some(Fails));
            assert_eq!(conclude(&view, Answer::Error(503)), Some(Opinion::Error(503)));
        }
    }

    #[test]
    fn a_peer_makes_no_needless_attempt() {
        let reader = View { status: Status::Fails { is_slow: false }, is_reader: true, ..View::default() };
        let suspect = View { is_contradicted: true, is_cut_off_elsewhere: true, ..reader };
        for (case, view, expected) in [
            ("a healthy host", View { status: Status::Works, ..View::default() }, Duty::Rest),
            ("a deleted host", View { own: Some(CutOff), ..View::default() }, Duty::Report(None)),
            ("the next reading is soon", reader, Duty::Rest),
            ("a page is stuck", View { is_urgent: true, ..reader }, Duty::Retry),
            ("an hourly check", View { status: Status::Fails { is_slow: true }, ..reader }, Duty::Retry),
            ("a further host of a lost network", suspect, Duty::Report(Some(CutOff))),
        ] {
            assert_eq!(duty(&view), expected, "{case}");
        }
    }
}
