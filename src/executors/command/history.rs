//! Decides what earlier attempts at a task mean for the next one. Pure.
//!
//! A script may have changed its host. So a new attempt may start only if the results of all earlier ones are known. The
//! control plane knows most of them. If an executor died, or reported nothing until the task's deadline, the markers on the
//! node show what happened.

use rscaler_model::{Action, ActionKind, Attempt, OnExecutorLoss, RetryOn, Task, TaskState};

use rscaler_ssh::Probe;
use rscaler_ssh::exec::Fence;

/// Each attempt has this many marker numbers (epochs), because it may need several starts until its script runs.
const STARTS: u64 = 16;

/// Markers of tasks that were created in the same period of this length are in one directory.
const PLACE_MS: i64 = 3_600_000;

/// The exit code of the scripts that copy files and run Puppet if their input was cut off. They have changed nothing then.
const INPUT_CUT_OFF: i32 = 75;

/// What the control plane knows about the attempts at a task.
pub(super) struct History {
    token: String,
    attempt: u64,
    /// Markers up to this number don't prevent a start: their results are known or can be ignored.
    known: Option<u64>,
    attempts: Vec<Attempt>,
    /// Whether the action may be repeated if the result of an attempt is unknown.
    may_repeat: bool,
    /// Whether the script checks that its input is complete, and exits with [`INPUT_CUT_OFF`] if not.
    checks_input: bool,
}

/// What to do about a marker that prevented the start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    /// Start, and ignore that marker.
    Start,
    /// Its script still runs: check again later.
    Wait,
    /// Its script ended with this exit code, which the control plane does not know yet. Use it as the result of the task.
    Adopt(i32),
    /// The result is unknown, and the script must not run twice.
    GiveUp,
}

impl History {
    pub(super) fn new(task: &Task, action: &Action) -> History {
        let created = task.created.as_millis();
        History {
            // The time of creation distinguishes this task from one with the same id in another control plane.
            token: format!("{}/task-{}-{created}", created / PLACE_MS, task.id),
            attempt: u64::from(task.attempt),
            known: last_settled(&task.history).map(|attempt| last_of(u64::from(attempt))),
            attempts: task.history.clone(),
            may_repeat: action.on_executor_loss == OnExecutorLoss::Retry
                || action.retry.on.contains(&RetryOn::Lost),
            // Of the tools of a project, only Puppet runs as a command.
            checks_input: matches!(
                action.kind,
                ActionKind::Copy(_) | ActionKind::Puppet(_) | ActionKind::InProject(_)
            ),
        }
    }

    /// The name of the task's markers. It depends only on the task, so that every later attempt finds them.
    pub(super) fn token(&self) -> &str {
        &self.token
    }

    pub(super) fn may_repeat(&self) -> bool {
        self.may_repeat
    }

    /// Whether a script with this exit code has done nothing, because the connection was lost while its input was sent.
    pub(super) fn lacked_input(&self, code: i32) -> bool {
        self.checks_input && code == INPUT_CUT_OFF
    }

    /// The marker number of this attempt's start number `start`. Starts are counted from 0.
    pub(super) fn epoch(&self, start: u64) -> u64 {
        self.attempt * STARTS + start.min(STARTS - 1)
    }

    pub(super) fn fence(&self, start: u64) -> Fence {
        Fence { token: self.token.clone(), epoch: self.epoch(start), known: self.known }
    }

    /// Decides what to do after a marker has prevented a start. `probe` is what the markers on the node say.
    pub(super) fn after_fence(&mut self, probe: Probe) -> Next {
        match probe {
            Probe::NeverStarted => Next::Start,
            Probe::Running { .. } => Next::Wait,
            Probe::Finished { epoch, code } => {
                let is_counted =
                    Some(epoch) <= self.known || epoch / STARTS < self.attempt && !self.is_lost(epoch);
                if is_counted || self.lacked_input(code) || (self.may_repeat && was_ended(code)) {
                    return self.pass(epoch);
                }
                Next::Adopt(code)
            }
            Probe::Unknown { epoch } if self.may_repeat || !self.is_lost(epoch) => self.pass(epoch),
            Probe::Unknown { .. } => Next::GiveUp,
        }
    }

    fn pass(&mut self, epoch: u64) -> Next {
        self.known = self.known.max(Some(epoch));
        Next::Start
    }

    /// Whether the control plane lost the attempt with this marker, and so does not know its result.
    fn is_lost(&self, epoch: u64) -> bool {
        let attempt = epoch / STARTS;
        // An attempt that is no longer in the history counts as lost, to be safe.
        let remembered = self.attempts.iter().find(|a| u64::from(a.attempt) == attempt);
        remembered.is_none_or(|attempt| attempt.state == TaskState::Lost)
    }
}

/// The last attempt for which this is true: neither it nor any earlier one can still be running or have an unknown result. An
/// attempt that ran its script settles all earlier ones, because it checked their markers first. An attempt that never
/// started settles nothing.
fn last_settled(attempts: &[Attempt]) -> Option<u32> {
    // Nothing is known about attempts that are no longer in the history.
    let mut settled = None;
    let mut is_open = attempts.first().is_some_and(|first| first.attempt > 1);
    for one in attempts {
        is_open = one.exit_code.is_none() && (is_open || !one.ran_nothing());
        if !is_open {
            settled = Some(one.attempt);
        }
    }
    settled
}

/// Whether this exit code means that the script was ended from outside: by its peer, by the node's time
/// limit, or by SIGPIPE or SIGHUP when it went on printing after the connection was lost. Such a script did not finish, so its
/// exit code is not a result.
fn was_ended(code: i32) -> bool {
    matches!(code, 124 | 129 | 137 | 141 | 143)
}

fn last_of(attempt: u64) -> u64 {
    attempt * STARTS + STARTS - 1
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rscaler_model::{
        CommandAction, CopyAction, Elapsed, OutputTotals, PeerId, Retry, RunId, Spread, TaskId, Timestamp,
        Value,
    };

    use super::*;

    fn action(on_executor_loss: OnExecutorLoss) -> Action {
        let script = Value::Inline("true".to_string());
        let command =
            CommandAction { script, args: Vec::new(), env: Default::default(), stdin: None, sudo: false };
        Action {
            kind: ActionKind::Command(command),
            timeout: Duration::from_secs(60),
            retry: Retry { attempts: 3, backoff: Duration::from_secs(1), on: vec![RetryOn::Failed] },
            on_executor_loss,
            spread: Spread::default(),
            result: None,
            peer_labels: Default::default(),
            parameters: Vec::new(),
            ssh_profile: None,
            script: Default::default(),
        }
    }

    fn task(history: &[(u32, TaskState, bool)]) -> Task {
        let past = |(attempt, state, began): &(u32, TaskState, bool)| Attempt {
            attempt: *attempt,
            peer: PeerId(1),
            started: began.then_some(Timestamp(1)),
            finished: Timestamp(2),
            state: *state,
            exit_code: (*began && *state == TaskState::Failed).then_some(1),
            reason: None,
        };
        Task {
            id: TaskId(7),
            run: RunId(1),
            step: 0,
            node: None,
            state: TaskState::Assigned,
            executor: None,
            attempt: history.len() as u32 + 1,
            tries: 0,
            losses: 0,
            not_before: Elapsed(0),
            deadline: None,
            cancel_requested: false,
            question: None,
            stage: None,
            added_node: None,
            exit_code: None,
            reason: None,
            history: history.iter().map(past).collect(),
            output: OutputTotals::default(),
            created: Timestamp(1234),
            started: None,
            finished: None,
        }
    }

    #[test]
    fn the_token_is_the_tasks_and_numbers_grow_with_attempts_and_starts() {
        let first = History::new(&task(&[]), &action(OnExecutorLoss::Fail));
        let second = History::new(&task(&[(1, TaskState::Failed, true)]), &action(OnExecutorLoss::Fail));
        assert_eq!(first.token(), "0/task-7-1234");
        assert_eq!(first.token(), second.token());
        assert!(first.epoch(0) < first.epoch(1) && first.epoch(99) < second.epoch(0));
    }

    #[test]
    fn attempts_whose_end_is_known_are_passed_over_and_others_are_not() {
        let known = |history: &[(u32, TaskState, bool)]| {
            History::new(&task(history), &action(OnExecutorLoss::Fail)).fence(0).known
        };
        assert_eq!(known(&[]), None);
        assert_eq!(known(&[(1, TaskState::Failed, true)]), Some(31));
        assert_eq!(known(&[(1, TaskState::Queued, false)]), Some(31), "handed back");
        assert_eq!(known(&[(1, TaskState::Lost, true)]), None);
        assert_eq!(known(&[(1, TaskState::TimedOut, true)]), None, "perhaps by a silent executor");
        let lost = (1, TaskState::Lost, true);
        assert_eq!(
            known(&[lost, (2, TaskState::Failed, true)]),
            Some(47),
            "it ran, once the first had ended"
        );
        for never_began in
            [(2, TaskState::Failed, false), (2, TaskState::Queued, false), (2, TaskState::Lost, false)]
        {
            assert_eq!(known(&[lost, never_began]), None, "{never_began:?} says nothing of the first");
        }
        let all =
            [(1, TaskState::Failed, false), (2, TaskState::Queued, false), (3, TaskState::Failed, true)];
        assert_eq!((known(&all[..2]), known(&all)), (Some(47), Some(63)));
        assert_eq!(known(&[(9, TaskState::Failed, false)]), None, "the first may be going on");
    }

    #[test]
    fn a_result_is_adopted_only_once() {
        let past = [(1, TaskState::Lost, true), (2, TaskState::Failed, true), (3, TaskState::Lost, true)];
        let mut history = History::new(&task(&past), &action(OnExecutorLoss::Fail));
        assert_eq!(history.after_fence(Probe::Finished { epoch: 16, code: 1 }), Next::Start);
    }

    #[test]
    fn a_copy_whose_input_was_cut_off_starts_again_but_a_users_script_does_not() {
        let lost = task(&[(1, TaskState::Lost, true)]);
        let command = action(OnExecutorLoss::Fail);
        let file = rscaler_state::testing::name("motd");
        let copy = CopyAction {
            file,
            to: "/etc/motd".into(),
            mode: "644".into(),
            owner: None,
            sudo: false,
            keeps_mode: false,
            is_secret: false,
        };
        let copy = Action { kind: ActionKind::Copy(copy), ..command.clone() };
        for (action, code, expected) in [
            (&copy, INPUT_CUT_OFF, Next::Start),
            (&copy, 1, Next::Adopt(1)),
            (&command, INPUT_CUT_OFF, Next::Adopt(INPUT_CUT_OFF)),
        ] {
            assert_eq!(
                History::new(&lost, action).after_fence(Probe::Finished { epoch: 16, code }),
                expected
            );
        }
    }

    #[test]
    fn a_marker_in_the_way_is_waited_for_adopted_or_passed() {
        let lost = [(1, TaskState::Lost, true)];
        let timed_out = [(1, TaskState::TimedOut, true)];
        let retry = OnExecutorLoss::Retry;
        let fail = OnExecutorLoss::Fail;
        type Row<'a> = (&'a str, &'a [(u32, TaskState, bool)], OnExecutorLoss, Probe, Next);
        let table: [Row<'_>; 10] = [
            ("runs", &lost, retry, Probe::Running { epoch: 16, group: None }, Next::Wait),
            ("ran, not counted", &lost, retry, Probe::Finished { epoch: 16, code: 3 }, Next::Adopt(3)),
            ("ended by us, may repeat", &lost, retry, Probe::Finished { epoch: 16, code: 143 }, Next::Start),
            ("ended by us, may not", &lost, fail, Probe::Finished { epoch: 16, code: 143 }, Next::Adopt(143)),
            (
                "ran, counted as timed out",
                &timed_out,
                fail,
                Probe::Finished { epoch: 16, code: 124 },
                Next::Start,
            ),
            ("broke off, may repeat", &lost, retry, Probe::Unknown { epoch: 16 }, Next::Start),
            ("broke off, may not", &lost, fail, Probe::Unknown { epoch: 16 }, Next::GiveUp),
            ("broke off, timed out", &timed_out, fail, Probe::Unknown { epoch: 16 }, Next::Start),
            ("never began", &lost, fail, Probe::NeverStarted, Next::Start),
            ("this attempt's own", &lost, fail, Probe::Finished { epoch: 32, code: 0 }, Next::Adopt(0)),
        ];
        for (name, past, on_loss, probe, expected) in table {
            let mut history = History::new(&task(past), &action(on_loss));
            assert_eq!(history.after_fence(probe), expected, "{name}");
            if expected == Next::Start && probe != Probe::NeverStarted {
                assert_eq!(history.fence(1).known, probe.epoch(), "{name}");
            }
        }
    }
}
