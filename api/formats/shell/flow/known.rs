//! Holds the facts about variables that are true at one place of a script, on all paths that lead there.

use std::collections::BTreeMap;

/// What is certain about a variable. Each variant makes more reads safe than the one before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum Fact {
    #[default]
    Unknown,
    /// The variable is set, but may be empty.
    Set,
    NotEmpty,
    /// The script has chosen the value itself.
    Assigned,
}

#[derive(Clone, Default)]
pub(super) struct Known {
    facts: BTreeMap<String, Fact>,
    is_unreachable: bool,
    /// Whether `set -e` is in effect.
    pub(super) exits_on_error: bool,
    /// Whether `set +u` is in effect.
    pub(super) allows_unset: bool,
}

impl Known {
    /// Returns the state of code that cannot be reached, such as the code after `exit`.
    pub(super) fn unreachable() -> Known {
        Known { is_unreachable: true, ..Known::default() }
    }

    pub(super) fn fact(&self, name: &str) -> Fact {
        if self.is_unreachable { Fact::Assigned } else { self.facts.get(name).copied().unwrap_or_default() }
    }

    pub(super) fn learn(&mut self, name: &str, fact: Fact) {
        self.reset(name, fact.max(self.fact(name)));
    }

    pub(super) fn reset(&mut self, name: &str, fact: Fact) {
        self.facts.insert(name.to_string(), fact);
    }

    /// Keeps only the facts that also hold in `other`, which is another path to the same place.
    pub(super) fn merge(&mut self, other: Known) {
        if self.is_unreachable {
            *self = other;
        } else if !other.is_unreachable {
            self.facts.retain(|name, fact| {
                *fact = other.fact(name).min(*fact);
                *fact != Fact::Unknown
            });
            self.exits_on_error &= other.exits_on_error;
            self.allows_unset &= other.allows_unset;
        }
    }
}

/// The facts that hold after a command, separately for its success and its failure.
pub(super) struct Outcome {
    pub(super) success: Known,
    pub(super) failure: Known,
}

impl Outcome {
    pub(super) fn any(known: Known) -> Outcome {
        Outcome { success: known.clone(), failure: known }
    }

    pub(super) fn succeeded(known: Known) -> Outcome {
        Outcome { success: known, failure: Known::unreachable() }
    }

    pub(super) fn unreachable() -> Outcome {
        Outcome::any(Known::unreachable())
    }

    pub(super) fn negated(self) -> Outcome {
        Outcome { success: self.failure, failure: self.success }
    }

    /// Returns the facts that hold both after success and after failure.
    pub(super) fn either(mut self) -> Known {
        self.success.merge(self.failure);
        self.success
    }

    pub(super) fn merge(&mut self, other: Outcome) {
        self.success.merge(other.success);
        self.failure.merge(other.failure);
    }

    /// Returns the outcome of `self && next`.
    pub(super) fn and(self, next: impl FnOnce(Known) -> Outcome) -> Outcome {
        let mut outcome = next(self.success);
        outcome.failure.merge(self.failure);
        outcome
    }

    /// Returns the outcome of `self || next`.
    pub(super) fn or(self, next: impl FnOnce(Known) -> Outcome) -> Outcome {
        let mut outcome = next(self.failure);
        outcome.success.merge(self.success);
        outcome
    }
}
