//! Answers "can we reach this host?" from its last readings. [`State::reachability`] returns the facts, and each policy matches on them:
//!
//! | Policy | It acts if |
//! | --- | --- |
//! | a release leaves a host out, or takes it last; a catch-up waits | [`Reachability::is_silent`] |
//! | a host leaves its balancers; a failed removal step does not keep its machine | [`Reachability::is_gone`] |
//! | a host shows that the control plane is not cut off; a machine that its provider omits stays | [`Reachability::is_reached`] |
//! | alerts blame the host or a jump host, and not each check; a machine counts as unreachable | `ssh_fault` is set |
//! | a job's plan warns | [`Reachability::login_fails`] |
//! | a host is shown as `unreachable` | its login fails, and its application does not answer |
//!
//! `apply` relies on these facts, so a change needs a feature level.

use rscaler_model::{CheckStatus, CounterSource, FailureKind, Name, ScrapeCounter, Timestamp, Via};

use super::versioned;
use crate::State;
use crate::limits::JUMPS_MAX;

/// The failed jump host is taken from the newest of at most this many failed checks.
pub(crate) const COMPARED_MAX: usize = 4;

/// How the newest reading that had to log in has ended. Older ones are ignored, because the failure of a slow counter says nothing
/// about the present.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Login {
    /// No counter has tried.
    Untried,
    Succeeded,
    /// The host has refused the credentials, or its key is not trusted.
    Refused,
    Unanswered,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reachability<'a> {
    pub login: Login,
    /// Why SSH has failed in the last reading of any counter. It outlasts a newer login, until that counter is read again.
    pub ssh_fault: Option<FailureKind>,
    /// Since when there is an `ssh_fault`.
    pub since: Option<Timestamp>,
    /// The jump host at which the connection has failed. It needs no counter of its own.
    pub failed_hop: Option<&'a Name>,
    /// Whether the newest reading of the host's own exporters, sites and JVMs has succeeded.
    pub application_answers: bool,
    /// Whether the last reading of any counter has got an answer, even a wrong one.
    has_answer: bool,
}

impl Reachability<'_> {
    /// Whether the newest login got no answer.
    pub fn is_silent(self) -> bool {
        self.login == Login::Unanswered
    }

    /// Whether neither SSH nor the application answers.
    pub fn is_gone(self) -> bool {
        self.is_silent() && !self.application_answers
    }

    /// Whether a command would not get through now.
    pub fn login_fails(self) -> bool {
        self.ssh_fault.is_some() && self.login != Login::Succeeded
    }

    /// Whether the host answers, and no reading says otherwise.
    pub fn is_reached(self) -> bool {
        self.ssh_fault.is_none() && self.has_answer
    }
}

impl State {
    /// What the last readings say about the way to a host. This reads all its checks.
    pub fn reachability(&self, host: &Name) -> Reachability<'_> {
        let (mut login, mut application) = (None, None);
        let mut has_answer = false;
        let mut failed = Vec::new();
        for (counter, check) in self.checks_of(host) {
            let source = self.counter(counter).map(|counter| &counter.source);
            let check: &CheckStatus = check;
            login = newest(login.into_iter().chain(source.is_some_and(logs_in).then_some(check)));
            application =
                newest(application.into_iter().chain(source.is_some_and(reads_application).then_some(check)));
            has_answer |= is_answer(check.failure_kind());
            failed.extend(check.failure_kind().is_some_and(FailureKind::is_of_ssh).then_some(check));
        }
        let newest_failure = newest(failed.iter().copied().take(COMPARED_MAX));
        Reachability {
            login: login.map_or(Login::Untried, login_of),
            ssh_fault: failed.first().and_then(|check| check.failure_kind()),
            since: self.samples.ssh_outages.get(host).map(|outage| outage.since),
            failed_hop: newest_failure.and_then(|check| versioned::failed_hop(self, host, check)),
            application_answers: application.is_some_and(|check| check.failure.is_none()),
            has_answer,
        }
    }

    /// The newest reading that had to log in to a host, with its counter.
    pub(crate) fn last_login(&self, host: &Name) -> Option<(&Name, &CheckStatus)> {
        let logins = self
            .checks_of(host)
            .filter(|(name, _)| self.counter(name).is_some_and(|counter| logs_in(&counter.source)));
        logins.map(|(name, check)| (name, &**check)).max_by_key(|(_, check)| check.last)
    }

    /// The jump hosts of a host, the nearest first.
    pub(crate) fn jumps<'a>(&'a self, host: &Name) -> impl Iterator<Item = &'a Name> + use<'a> {
        let jump_of = |host: &Name| self.ssh_profile(self.node(host)?.ssh_profile.as_ref()?)?.jump.as_ref();
        std::iter::successors(jump_of(host), move |jump| jump_of(jump)).take(JUMPS_MAX)
    }
}

pub(super) fn failed_hop<'a>(state: &'a State, host: &Name, check: &CheckStatus) -> Option<&'a Name> {
    state.jumps(host).nth(check.facts.failed_jump?.into())
}

fn newest<'a>(checks: impl Iterator<Item = &'a CheckStatus>) -> Option<&'a CheckStatus> {
    checks.max_by_key(|check| check.last)
}

fn login_of(check: &CheckStatus) -> Login {
    match check.failure_kind() {
        Some(FailureKind::Unreachable) => Login::Unanswered,
        Some(FailureKind::HostKey | FailureKind::Authentication) => Login::Refused,
        _ => Login::Succeeded,
    }
}

fn logs_in(source: &CounterSource) -> bool {
    match source {
        CounterSource::Scrape(scrape) => scrape.via == Via::Ssh,
        other => matches!(other, CounterSource::Ssh(_) | CounterSource::Linux(_)),
    }
}

fn reads_application(source: &CounterSource) -> bool {
    match source {
        CounterSource::Scrape(scrape) => {
            scrape.url.split("://").skip(1).any(|rest| rest.starts_with(ScrapeCounter::HOST))
        }
        other => matches!(other, CounterSource::Jmx(_) | CounterSource::Jvm(_)),
    }
}

/// Whether this result of a check shows that the host answered. A refused login counts as an answer: the SSH profile is probably wrong, and
/// a new machine would not help.
pub(crate) fn is_answer(failure: Option<FailureKind>) -> bool {
    use FailureKind::{Authentication, Exit, HostKey, Incomplete, Parse, Partly, TooMuchOutput};
    matches!(
        failure,
        None | Some(Authentication | HostKey | Exit | Parse | Partly | Incomplete | TooMuchOutput)
    )
}
