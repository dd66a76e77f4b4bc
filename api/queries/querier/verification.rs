//! Decides whether a `verify` step passes on one host. The caller supplies the time, and enforces the timeout.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::holds::words;
use rscaler_model::{Name, Timestamp, VerifyAction};

use crate::condition::{self, Finding};
use crate::traffic::{self, Traffic};

/// The reason to wait until there are readings from after the step's start.
pub const NO_READING: &str = "the host has had no new reading";

/// The progress of a verification.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Status {
    /// The period of `for` has not begun yet, for this reason.
    Waiting(String),
    /// The condition has held for this long, which is not enough.
    Holding(Duration),
    /// The condition has held long enough, but the expression `requests` does not hold, for this reason.
    LacksRequests(String),
    /// The step succeeds.
    Passed,
    /// A strict step fails, for this reason.
    Failed(String),
}

/// One attempt of a `verify` step on one host.
#[derive(Clone)]
pub struct Verification {
    verify: VerifyAction,
    host: Name,
    /// Since when the host may have had requests. A strict step sees no earlier sample.
    exposed_since: Timestamp,
    /// The time since which all balancers of the host have sent it requests. Only later readings can pass the step.
    serving_since: Timestamp,
    /// The first and the last of the readings for which the condition has held without a break.
    streak: Option<(Timestamp, Timestamp)>,
}

impl Verification {
    /// The expressions of `verify` must have their measures and parameters filled in.
    pub fn new(verify: VerifyAction, host: Name, now: Timestamp) -> Verification {
        Verification { verify, host, exposed_since: now, serving_since: now, streak: None }
    }

    /// Evaluates the step at `now`. It blocks.
    pub fn advance(&mut self, handle: &Handle, now: Timestamp) -> Status {
        let traffic = handle.read(|state| {
            rscaler_state::traffic::of(state, &self.host).map_or(Traffic::Withheld, traffic::of)
        });
        let host = self.host.clone();
        let since = self.verify.is_strict.then_some(self.exposed_since);
        self.decide(traffic, now, &|expression| condition::check(handle, expression, &host, since, now))
    }

    /// Whether the host's readings until `at` have violated the condition. It blocks.
    pub fn was_false_at(&self, handle: &Handle, at: Timestamp) -> bool {
        matches!(condition::check(handle, &self.verify.expression, &self.host, None, at), Finding::Fails(_))
    }

    fn decide(&mut self, traffic: Traffic, now: Timestamp, check: &dyn Fn(&str) -> Finding) -> Status {
        if let Traffic::Pending(why) | Traffic::Partial(why) = traffic {
            if matches!(traffic, Traffic::Pending(_)) {
                self.exposed_since = now;
            } else if self.verify.is_strict
                && let Finding::Fails(why) = check(&self.verify.expression)
            {
                return Status::Failed(why);
            }
            self.serving_since = now;
            return self.start_over(format!("the host is not back in service: {}", words::not_back(why)));
        }
        let read = match check(&self.verify.expression) {
            Finding::Fails(why) if self.verify.is_strict => return Status::Failed(why),
            Finding::Fails(why) | Finding::Unknown(why) => return self.start_over(why),
            Finding::Holds(read) if read > self.serving_since => read,
            Finding::Holds(_) | Finding::TooEarly => {
                return match self.streak {
                    Some((first, last)) => Status::Holding(last.since(first)),
                    None => Status::Waiting(NO_READING.to_string()),
                };
            }
        };
        let first = self.streak.map_or(read, |(first, _)| first);
        self.streak = Some((first, read));
        if read.since(first) < self.verify.hold {
            return Status::Holding(read.since(first));
        }
        if traffic == Traffic::Withheld {
            return Status::Passed;
        }
        match self.verify.requests.as_deref().map(check) {
            None | Some(Finding::Holds(_)) => Status::Passed,
            Some(Finding::Fails(why) | Finding::Unknown(why)) => Status::LacksRequests(why),
            Some(Finding::TooEarly) => Status::LacksRequests(NO_READING.to_string()),
        }
    }

    fn start_over(&mut self, why: String) -> Status {
        self.streak = None;
        Status::Waiting(why)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::holds::NotBack::Unlisted;

    use super::Traffic::{Full, Partial, Pending, Withheld};
    use super::*;

    /// Evaluates a step with `for: 10s` every ten seconds. Each row has what its condition and its `requests` find.
    fn play(is_strict: bool, rows: &[(Traffic, &str, &str)]) -> String {
        let requests = is_strict.then(|| "requests".to_string());
        let expression = "up".to_string();
        let hold = Duration::from_secs(10);
        let verify = VerifyAction { expression, hold, is_strict, requests, ..VerifyAction::default() };
        let mut verification = Verification::new(verify, Name::new("web01").unwrap(), Timestamp(0));
        let mut statuses = Vec::new();
        for (round, (traffic, condition, requests)) in (1..).zip(rows) {
            let now = Timestamp(round * 10_000);
            let check = |expression: &str| match if expression == "up" { *condition } else { *requests } {
                "holds" => Finding::Holds(now),
                "old" => Finding::Holds(Timestamp(now.0 - 10_000)),
                "fails" => Finding::Fails(String::new()),
                "early" => Finding::TooEarly,
                _ => Finding::Unknown(String::new()),
            };
            statuses.push(match verification.decide(*traffic, now, &check) {
                Status::Waiting(_) => "waiting",
                Status::Holding(_) => "holding",
                Status::LacksRequests(_) => "idle",
                Status::Passed => "passed",
                Status::Failed(_) => "failed",
            });
        }
        statuses.join(" ")
    }

    #[test]
    fn only_new_readings_without_a_break_add_up() {
        let rows = ["old", "holds", "old", "fails", "holds", "unknown", "holds", "holds"]
            .map(|outcome| (Full, outcome, ""));
        assert_eq!(play(false, &rows), "waiting holding holding waiting holding waiting holding passed");
    }

    #[test]
    fn a_strict_step_can_fail_once_any_balancer_sends_and_pass_once_all_do() {
        let rows = [(Pending(Unlisted), "fails", ""), (Partial(Unlisted), "fails", "")];
        assert_eq!(play(true, &rows), "waiting failed");
        assert_eq!(play(false, &rows), "waiting waiting");
        let rows =
            [(Partial(Unlisted), "holds", ""), (Full, "old", ""), (Full, "holds", ""), (Full, "fails", "")];
        assert_eq!(play(true, &rows), "waiting waiting holding failed");
    }

    #[test]
    fn a_step_waits_for_requests_unless_an_order_keeps_them_from_the_host() {
        let rows = [
            (Full, "holds", "holds"),
            (Full, "holds", "fails"),
            (Full, "early", "holds"),
            (Full, "holds", "holds"),
        ];
        assert_eq!(play(true, &rows), "holding idle holding passed");
        assert_eq!(play(true, &[(Withheld, "holds", "fails"); 2]), "holding passed");
    }
}
