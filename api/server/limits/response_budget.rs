//! Limits the memory for answers that clients have not read yet. A client may read slowly, and until then its answers
//! stay in memory: so there is a limit for each caller and one for all callers together.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_model::Actor;

use super::Limits;
use rscaler_types::Problem;

/// Smaller answers are not counted, because the socket buffers of the operating system take them at once.
const COUNTED_BYTES_MIN: u64 = 64 << 10;

/// How many bytes of answers are waiting to be read.
pub(crate) struct ResponseBudget {
    all_max: u64,
    of_one_max: u64,
    waiting: Mutex<UnreadBytes>,
}

#[derive(Default)]
struct UnreadBytes {
    all: u64,
    by_caller: BTreeMap<Actor, u64>,
}

/// The bytes of one answer. They count until this is dropped.
pub(crate) struct Charge {
    response_budget: Arc<ResponseBudget>,
    actor: Actor,
    bytes: u64,
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut waiting = self.response_budget.waiting.lock();
        waiting.all -= self.bytes;
        if let Some(own) = waiting.by_caller.get_mut(&self.actor) {
            *own -= self.bytes;
            if *own == 0 {
                waiting.by_caller.remove(&self.actor);
            }
        }
    }
}

impl ResponseBudget {
    pub(crate) fn new(limits: &Limits) -> ResponseBudget {
        ResponseBudget {
            all_max: limits.answers_bytes_max,
            of_one_max: limits.answers_bytes_per_caller_max,
            waiting: Mutex::default(),
        }
    }

    /// Counts an answer of `bytes`; returns `None` if it is too small to count. A caller without unread answers may
    /// have one of any size.
    ///
    /// # Errors
    /// 429 if this caller has too many unread bytes, 503 if all callers together have.
    pub(crate) fn charge(
        self: &Arc<Self>,
        actor: &Actor,
        bytes: u64,
    ) -> Result<Option<Arc<Charge>>, Problem> {
        if bytes < COUNTED_BYTES_MIN {
            return Ok(None);
        }
        let mut waiting = self.waiting.lock();
        let own = waiting.by_caller.get(actor).copied().unwrap_or(0);
        if own > 0 && own + bytes > self.of_one_max {
            let whose = actor.to_string();
            return Err(Problem {
                detail: format!(
                    "{whose} has {own} bytes of unread answers, and this one has another {bytes}: read those first"
                ),
                ..Problem::rate_limited(1)
            });
        }
        if own > 0 && waiting.all + bytes > self.all_max {
            return Err(Problem::unavailable(
                "too many answers are waiting to be read by clients: try again",
            ));
        }
        waiting.all += bytes;
        waiting.by_caller.insert(actor.clone(), own + bytes);
        Ok(Some(Arc::new(Charge { response_budget: Arc::clone(self), actor: actor.clone(), bytes })))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::Name;

    use super::*;

    #[test]
    fn who_takes_nothing_gets_no_more_and_others_do() {
        let limits =
            Limits { answers_bytes_max: 5 << 20, answers_bytes_per_caller_max: 3 << 20, ..Limits::default() };
        let response_budget = Arc::new(ResponseBudget::new(&limits));
        let actor = |name: &str| Actor::User(Name::new(name).unwrap());
        let charge =
            |name: &str, bytes| response_budget.charge(&actor(name), bytes).map_err(|problem| problem.status);
        let large = charge("ada", 4 << 20).unwrap().unwrap();
        assert_eq!(charge("ada", 1 << 20).err(), Some(429));
        assert!(charge("ada", 1000).unwrap().is_none(), "small ones are not counted");
        let first = charge("bob", 1 << 20).unwrap().unwrap();
        assert_eq!(charge("bob", 1 << 20).err(), Some(503));
        drop(large);
        let second = charge("bob", 1 << 20).unwrap().unwrap();
        assert_eq!(response_budget.waiting.lock().all, 2 << 20);
        drop((first, second));
        assert!(response_budget.waiting.lock().by_caller.is_empty());
    }
}
