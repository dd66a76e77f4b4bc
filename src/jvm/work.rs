//! Decides which request a thread of the child handles next. Each target has one running request at a time.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

/// The maximum number of threads.
pub(super) const THREADS_MAX: usize = 64;
/// How many threads may handle targets whose last answer was late. If many targets hang together, the others still get threads.
const LATE_MAX: usize = THREADS_MAX / 2;

pub(super) struct Job {
    pub(super) id: u64,
    pub(super) target: u64,
    pub(super) limit: Duration,
    pub(super) deadline: Instant,
    pub(super) question: Vec<u8>,
}

/// A request that a thread is handling.
pub(super) struct Running {
    pub(super) target: u64,
    pub(super) deadline: Instant,
    /// When its connections were last closed because it takes too long.
    pub(super) closed: Option<Instant>,
    was_late: bool,
}

#[derive(Default)]
pub(super) struct Work {
    pub(super) waiting: VecDeque<Job>,
    /// The running requests, by request id.
    pub(super) running: HashMap<u64, Running>,
    busy: HashSet<u64>,
    /// Targets whose last answer came too late.
    late: HashSet<u64>,
    late_running: usize,
}

impl Work {
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.running.is_empty()
    }

    /// Takes the first request whose target can be asked now. It counts as running until [`Work::end`].
    pub(super) fn begin(&mut self) -> Option<Job> {
        let place = self.waiting.iter().position(|job| self.may_begin(job))?;
        let job = self.waiting.remove(place)?;
        let was_late = self.late.contains(&job.target);
        self.late_running += usize::from(was_late);
        self.busy.insert(job.target);
        let running = Running { target: job.target, deadline: job.deadline, closed: None, was_late };
        self.running.insert(job.id, running);
        Some(job)
    }

    fn may_begin(&self, job: &Job) -> bool {
        !self.busy.contains(&job.target) && (self.late_running < LATE_MAX || !self.late.contains(&job.target))
    }

    pub(super) fn end(&mut self, job: &Job, now: Instant) {
        if self.running.remove(&job.id).is_some_and(|running| running.was_late) {
            self.late_running -= 1;
        }
        self.busy.remove(&job.target);
        if now >= job.deadline {
            self.late.insert(job.target);
        } else {
            self.late.remove(&job.target);
        }
    }

    pub(super) fn forget(&mut self, target: u64) {
        self.waiting.retain(|job| job.target != target);
        self.late.remove(&target);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_that_hang_leave_threads_to_the_others() {
        let mut work = Work::default();
        let began = Instant::now();
        let limit = Duration::from_secs(5);
        let late = began + limit;
        let mut id = 0;
        let mut ask = |work: &mut Work, target| {
            id += 1;
            work.waiting.push_back(Job { id, target, limit, deadline: late, question: Vec::new() });
        };
        let hanging = 0..100;
        for target in hanging.clone() {
            ask(&mut work, target);
        }
        while let Some(job) = work.begin() {
            work.end(&job, late);
        }
        for target in hanging {
            ask(&mut work, target);
        }
        ask(&mut work, 1000);
        let running: Vec<Job> = std::iter::from_fn(|| work.begin()).collect();
        assert_eq!(running.len(), LATE_MAX + 1);
        assert!(running.iter().any(|job| job.target == 1000), "it need not wait for those that hang");
        // A target that answers in time again is treated like the others.
        work.end(&running[0], began);
        ask(&mut work, running[0].target);
        let next: Vec<u64> = std::iter::from_fn(|| work.begin()).map(|job| job.target).collect();
        assert!(next.contains(&running[0].target), "{next:?}");
    }
}
