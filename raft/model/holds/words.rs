//! Turns holds and waits into sentences.
//!
//! `apply` stores the sentences for [`TriggerHold`] and [`StepWait`] in events and messages, so changing them needs a new feature level.

use std::fmt;

use super::{Busy, NotBack, StepWait, TaskWait, TriggerHold};

impl fmt::Display for TriggerHold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TriggerHold::Window(window) => write!(f, "maintenance window `{window}`"),
            TriggerHold::Cordon => f.write_str("the host's cordon"),
            TriggerHold::Drain => f.write_str("a job that drains the host"),
        }
    }
}

/// The note on a firing whose steps are held back.
pub fn steps_held(hold: &TriggerHold) -> String {
    format!("{hold} holds back its steps")
}

/// The rest of a sentence about a step: "waits for ..." or "waits because ...".
pub fn waits(wait: &StepWait) -> String {
    match wait {
        StepWait::Held(_) | StepWait::Parallelism | StepWait::EarlierRun(_) => format!("waits for {wait}"),
        _ => format!("waits because {wait}"),
    }
}

impl fmt::Display for StepWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepWait::Held(hold) => write!(f, "the end of {hold}"),
            StepWait::Parallelism => {
                f.write_str("other runs of its trigger, because of the action's `parallelism` or `batch`")
            }
            StepWait::EarlierRun(job) => write!(f, "an earlier run of job `{job}`"),
            StepWait::Paused => f.write_str("the run is paused"),
            StepWait::Throttled => f.write_str("many other tasks have just begun"),
            StepWait::OtherDrain(run, node) => write!(f, "run {run} takes `{node}` out of service"),
            StepWait::LastServingHost(node) => write!(
                f,
                "`{node}` stays in the balancers until another host serves; to drain it anyway, cordon the others"
            ),
            StepWait::HostHeld(node, TriggerHold::Window(window)) => {
                write!(f, "the mute `{window}` covers `{node}`")
            }
            StepWait::HostHeld(node, _) => {
                write!(f, "`{node}` is cordoned, or has had no new readings since its cordon")
            }
            StepWait::SecondOpinion => f.write_str("the other peers have not confirmed the failed reading"),
            StepWait::HostListed(node) => write!(f, "the balancers still have `{node}`"),
            StepWait::HostNotBack(node, why) => {
                write!(f, "`{node}` is not back in service: {}", not_back(*why))
            }
            StepWait::HostSettingUp(node) => write!(f, "`{node}` is still being set up"),
            StepWait::HostCatchingUp(node) => write!(f, "`{node}` still gets an earlier release"),
            StepWait::MachineCordoned => f.write_str("it is cordoned"),
            StepWait::OpenRelease(Some(run)) => write!(f, "the release in run {run} has not ended"),
            StepWait::OpenRelease(None) => f.write_str("a release of its cluster has not ended"),
            StepWait::MachineCatchingUp(run) => write!(f, "it gets the release of its cluster in run {run}"),
            StepWait::MachineListed => f.write_str("its balancers may still send it requests"),
            StepWait::MachineInBatch(run) => write!(f, "it is in a batch of run {run}"),
            StepWait::MachineInRelease(run) => {
                write!(f, "the release in run {run} has not finished its step there")
            }
            StepWait::MachineBusy(why) => f.write_str(busy(*why)),
            StepWait::ClusterRestored => {
                f.write_str("its cluster was restored, and does not know yet which hosts serve")
            }
            StepWait::Untyped(sentence) => f.write_str(sentence),
        }
    }
}

/// Returns a clause that says why a host is not back in service.
pub fn not_back(why: NotBack) -> &'static str {
    match why {
        NotBack::NoHealthyReading => "it has had no healthy reading",
        NotBack::Unlisted => "its balancers have not taken it",
    }
}

fn busy(why: Busy) -> &'static str {
    match why {
        Busy::Confirmed => "it is busy",
        Busy::NoSeries => "it may be busy: the policy's `busy` finds no series",
        Busy::QueryFailed => "it may be busy: the policy's `busy` fails",
        Busy::NotEvaluated => "it may be busy: the policy's `busy` has not been evaluated yet",
        Busy::StaleSample => "it may be busy: its next sample has not come yet",
        Busy::NoSample => "it may be busy: the policy's `busy` has no sample of it",
    }
}

impl fmt::Display for TaskWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TaskWait::SharedScript(task) => {
                write!(f, "the script runs for all hosts in task {task}, whose result it will get")
            }
            TaskWait::Paused => f.write_str("its run is paused"),
            TaskWait::BatchPause(left) => write!(f, "its batch begins in {} s", left.as_secs() + 1),
            TaskWait::RetryPause(left) => write!(f, "it is tried again in {} s", left.as_secs() + 1),
            TaskWait::Parallelism => f.write_str(
                "other tasks of its step come first, because of the action's `parallelism` or `batch`",
            ),
            TaskWait::HostFull(node, limit) => write!(
                f,
                "`{node}` has as many tasks as it may have at once: {limit} in all, and one less of a single caller or trigger"
            ),
            TaskWait::NoPeer => f.write_str("no peer takes work"),
            TaskWait::NoMatchingPeer(labels) => {
                write!(f, "no peer that takes work has the label `{}`", labels.join("`, `"))
            }
            TaskWait::PeersFull => {
                f.write_str("all peers that can do it have as many tasks as they take at once")
            }
            TaskWait::ShareUsed => {
                f.write_str("its caller or trigger has used up its share of what the peers can do at once")
            }
            TaskWait::Ready => f.write_str("it is about to begin"),
        }
    }
}
