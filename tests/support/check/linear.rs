//! Checks linearizability: is there an order of all operations in which each takes effect between its call and its return, and
//! has the result that its client saw?
//!
//! The search is that of Wing and Gong, with Lowe's cache of visited states. Three facts keep it short for long histories:
//!
//! - An operation that changes nothing and is possible now can be taken at once. Taking it later would not allow more orders.
//! - An operation without a known result may have happened at any time after its call, or not at all. It only needs to be tried
//!   if the next operation sees its effect.
//! - Operations with a result are tried before those, because most operations without a result did not happen.

use std::collections::HashSet;
use std::fmt::Debug;
use std::hash::Hash;

/// One operation of a client. All times are from one clock, in any unit.
#[derive(Clone, Debug)]
pub struct Operation<I, O> {
    /// The time of the call.
    pub called: u64,
    /// The time and the result. `None` if it is unknown whether the operation happened.
    pub returned: Option<(u64, O)>,
    /// The request.
    pub input: I,
}

/// The sequential behaviour of an object: what it does if one operation runs at a time.
pub trait Spec {
    /// The state of the object.
    type State: Clone + Eq + Hash + Debug;
    /// A request.
    type Input: Clone + Debug;
    /// A result.
    type Output: Clone + Eq + Debug;

    /// The initial state.
    fn initial() -> Self::State;
    /// The new state after an operation, and its result.
    fn apply(state: &Self::State, input: &Self::Input) -> (Self::State, Self::Output);
    /// Whether the result depends on the state.
    fn observes(input: &Self::Input) -> bool;
}

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// There is a valid order.
    Linearizable,
    /// There is no valid order. Contains how many operations the best attempt could explain, and the first one that
    /// did not fit.
    Violated { explained: usize, of: usize, stuck: String },
    /// The search took too long.
    Undecided,
}

/// The search is given up after this many states.
const STATES_MAX: usize = 2_000_000;

/// Checks a history.
pub fn check<S: Spec>(history: &[Operation<S::Input, S::Output>]) -> Verdict {
    let mut order: Vec<&Operation<S::Input, S::Output>> = history.iter().collect();
    order.sort_by_key(|operation| operation.called);
    Search::<S>::new(order).run()
}

/// A state of the search: which operations were taken, and the resulting state of the object.
#[derive(Clone)]
struct Place<State> {
    taken: Box<[u64]>,
    /// How many of the taken operations have a result.
    explained: usize,
    state: State,
    /// Whether the last taken operation has no known result. Then the next one must see its effect.
    must_be_seen: bool,
}

struct Search<'a, S: Spec> {
    operations: Vec<&'a Operation<S::Input, S::Output>>,
    returned: usize,
    seen: HashSet<(Box<[u64]>, S::State, bool)>,
    best: Option<Place<S::State>>,
}

/// The first operation from `from` on that is not taken. It may lie beyond the history.
fn first_remaining(taken: &[u64], from: usize) -> usize {
    let mut at = from;
    while at / 64 < taken.len() {
        let remaining = !taken[at / 64] >> (at % 64);
        if remaining != 0 {
            return at + remaining.trailing_zeros() as usize;
        }
        at += 64 - at % 64;
    }
    at
}

impl<'a, S: Spec> Search<'a, S> {
    fn new(operations: Vec<&'a Operation<S::Input, S::Output>>) -> Self {
        let returned = operations.iter().filter(|operation| operation.returned.is_some()).count();
        Search { operations, returned, seen: HashSet::new(), best: None }
    }

    fn run(mut self) -> Verdict {
        let begin = Place {
            taken: vec![0; self.operations.len().div_ceil(64).max(1)].into(),
            explained: 0,
            state: S::initial(),
            must_be_seen: false,
        };
        let mut open = vec![begin];
        while let Some(mut place) = open.pop() {
            let candidates = self.take_what_changes_nothing(&mut place);
            if place.explained == self.returned {
                return Verdict::Linearizable;
            }
            if !self.seen.insert((place.taken.clone(), place.state.clone(), place.must_be_seen)) {
                continue;
            }
            if self.seen.len() > STATES_MAX {
                return Verdict::Undecided;
            }
            self.next_of(&place, &candidates, &mut open);
            if self.best.as_ref().is_none_or(|best| best.explained < place.explained) {
                self.best = Some(place);
            }
        }
        self.violated()
    }

    /// The operations that can be next: they were called before any remaining operation returned.
    fn may_come(&self, place: &Place<S::State>) -> Vec<usize> {
        let mut first_return = u64::MAX;
        let mut found = Vec::new();
        let mut at = first_remaining(&place.taken, 0);
        // Operations are ordered by their calls, so none returns before an earlier one was called.
        while at < self.operations.len() && self.operations[at].called <= first_return {
            found.push(at);
            if let Some((returned, _)) = &self.operations[at].returned {
                first_return = first_return.min(*returned);
            }
            at = first_remaining(&place.taken, at + 1);
        }
        found
    }

    /// Returns the operations that can be next after that.
    fn take_what_changes_nothing(&self, place: &mut Place<S::State>) -> Vec<usize> {
        loop {
            let before = place.explained;
            let candidates = self.may_come(place);
            for &at in &candidates {
                let operation = self.operations[at];
                let Some((_, output)) = &operation.returned else { continue };
                let (state, answer) = S::apply(&place.state, &operation.input);
                if S::observes(&operation.input) && state == place.state && answer == *output {
                    place.taken[at / 64] |= 1 << (at % 64);
                    place.explained += 1;
                    place.must_be_seen = false;
                }
            }
            if place.explained == before {
                return candidates;
            }
        }
    }

    fn next_of(&self, place: &Place<S::State>, candidates: &[usize], open: &mut Vec<Place<S::State>>) {
        // The last one pushed is tried first.
        for with_return in [false, true] {
            for &at in candidates.iter().rev() {
                let operation = self.operations[at];
                if operation.returned.is_some() != with_return
                    || (place.must_be_seen && !S::observes(&operation.input))
                {
                    continue;
                }
                let (state, answer) = S::apply(&place.state, &operation.input);
                let fits = match &operation.returned {
                    Some((_, output)) => *output == answer,
                    None => state != place.state,
                };
                if fits {
                    let mut next = place.clone();
                    next.taken[at / 64] |= 1 << (at % 64);
                    next.explained += usize::from(with_return);
                    next.state = state;
                    next.must_be_seen = !with_return;
                    open.push(next);
                }
            }
        }
    }

    fn violated(&self) -> Verdict {
        let Some(best) = &self.best else {
            return Verdict::Undecided;
        };
        let stuck = self.may_come(best).into_iter().take(12).map(|at| format!("{:?}", self.operations[at]));
        let stuck = format!("with {:?}: {}", best.state, stuck.collect::<Vec<_>>().join("; "));
        Verdict::Violated { explained: best.explained, of: self.returned, stuck }
    }
}
