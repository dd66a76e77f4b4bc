//! Why a run or a task waits.

use rscaler_model::holds::{Busy, NotBack, StepWait, StepWaitReport, TaskWait, words};
use rscaler_model::{Name, RunId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::old_wording;
use crate::{Hold, Span};

/// Why the next step or batch of a run has not begun, or why a task is queued.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Wait {
    /// The cause.
    #[serde(rename = "type")]
    pub kind: WaitType,
    /// The cause for people, such as "the step waits because the run is paused". The wording may change.
    pub text: String,
    /// The host that the cause is about.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The other run that has to get further first.
    pub run: Option<u64>,
    /// With `shared-script`: the task that runs the script.
    pub task: Option<u64>,
    /// With `earlier-run`: the job.
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// With `held`: the window, cordon or drain.
    pub hold: Option<Hold>,
    /// With `batch-pause` and `retry-pause`: the rest of the pause.
    pub remaining: Option<Span>,
    /// With `no-matching-peer`: the labels that a peer needs.
    pub labels: Option<Vec<String>>,
}

/// The cause of a wait. Later releases may add causes.
///
/// - `paused`: a person has paused the run.
/// - `parallelism`: other runs or tasks use up the action's `parallelism` or `batch`.
/// - `held`: the repairs of the run's trigger are held back.
/// - `second-opinion`: the other peers have not confirmed the failed reading that the run would repair.
/// - `earlier-run`: an earlier run of the job has not ended.
/// - `throttled`: many other tasks have just begun.
/// - `other-batch`: the host is in the present batch of another run.
/// - `leaving-balancers`, `joining-balancers`: a balancer still lists the host, or does not list it yet.
/// - `health-check`: the host has had no healthy reading since it was drained.
/// - `setting-up`: another run still sets up the host.
/// - `catching-up`: the host gets a release that it has missed.
/// - `release`: a release of the host's cluster has not ended.
/// - `cordoned`: the host is to be removed, but is cordoned.
/// - `busy`, `maybe-busy`: the host is to be removed, but is busy, or no sample shows it idle.
/// - `restored`: the host is to be removed, but its restored cluster does not know yet which hosts serve.
/// - `shared-script`: another task runs the script for all hosts.
/// - `batch-pause`, `retry-pause`: the pause before the task's batch or next attempt has not passed.
/// - `host-full`, `peers-full`: the host, or each suitable peer, has reached its limit of tasks.
/// - `no-peer`, `no-matching-peer`: no peer takes work, or none with the needed labels does.
/// - `share-used`: the caller or trigger has used up its share of the peers.
/// - `ready`: the task is about to begin.
/// - `other`: see `text`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs)]
pub enum WaitType {
    Paused,
    Parallelism,
    Held,
    SecondOpinion,
    EarlierRun,
    Throttled,
    OtherBatch,
    LeavingBalancers,
    JoiningBalancers,
    HealthCheck,
    SettingUp,
    CatchingUp,
    Release,
    Cordoned,
    Busy,
    MaybeBusy,
    Restored,
    SharedScript,
    BatchPause,
    RetryPause,
    HostFull,
    PeersFull,
    NoPeer,
    NoMatchingPeer,
    ShareUsed,
    Ready,
    #[default]
    #[serde(other)]
    Other,
}

impl Wait {
    fn of(kind: WaitType) -> Wait {
        Wait { kind, ..Wait::default() }
    }

    fn on(self, node: Name) -> Wait {
        Wait { node: Some(node), ..self }
    }

    fn behind(self, run: RunId) -> Wait {
        Wait { run: Some(run.0), ..self }
    }
}

impl From<StepWaitReport> for Wait {
    fn from(StepWaitReport { wait, machine, hold }: StepWaitReport) -> Wait {
        let text = old_wording::reason(&format!("the step {}", words::waits(&wait)));
        let shown = match wait {
            StepWait::Held(_) => Wait { hold: hold.map(Into::into), ..Wait::of(WaitType::Held) },
            StepWait::HostHeld(node, _) => {
                Wait { hold: hold.map(Into::into), ..Wait::of(WaitType::Held).on(node) }
            }
            StepWait::SecondOpinion => Wait::of(WaitType::SecondOpinion),
            StepWait::Parallelism => Wait::of(WaitType::Parallelism),
            StepWait::EarlierRun(job) => Wait { job: Some(job), ..Wait::of(WaitType::EarlierRun) },
            StepWait::Paused => Wait::of(WaitType::Paused),
            StepWait::Throttled => Wait::of(WaitType::Throttled),
            StepWait::OtherDrain(run, node) => Wait::of(WaitType::OtherBatch).on(node).behind(run),
            StepWait::HostListed(node) | StepWait::LastServingHost(node) => {
                Wait::of(WaitType::LeavingBalancers).on(node)
            }
            StepWait::HostNotBack(node, NotBack::NoHealthyReading) => {
                Wait::of(WaitType::HealthCheck).on(node)
            }
            StepWait::HostNotBack(node, NotBack::Unlisted) => Wait::of(WaitType::JoiningBalancers).on(node),
            StepWait::HostSettingUp(node) => Wait::of(WaitType::SettingUp).on(node),
            StepWait::HostCatchingUp(node) => Wait::of(WaitType::CatchingUp).on(node),
            StepWait::MachineCordoned => Wait::of(WaitType::Cordoned),
            StepWait::OpenRelease(Some(run)) | StepWait::MachineInRelease(run) => {
                Wait::of(WaitType::Release).behind(run)
            }
            StepWait::OpenRelease(None) => Wait::of(WaitType::Release),
            StepWait::MachineCatchingUp(run) => Wait::of(WaitType::CatchingUp).behind(run),
            StepWait::MachineListed => Wait::of(WaitType::LeavingBalancers),
            StepWait::MachineInBatch(run) => Wait::of(WaitType::OtherBatch).behind(run),
            StepWait::MachineBusy(Busy::Confirmed) => Wait::of(WaitType::Busy),
            StepWait::MachineBusy(_) => Wait::of(WaitType::MaybeBusy),
            StepWait::ClusterRestored => Wait::of(WaitType::Restored),
            StepWait::Untyped(_) => Wait::of(WaitType::Other),
        };
        Wait { text, node: shown.node.or(machine), ..shown }
    }
}

impl From<TaskWait> for Wait {
    fn from(wait: TaskWait) -> Wait {
        let text = wait.to_string();
        let shown = match wait {
            TaskWait::SharedScript(task) => Wait { task: Some(task.0), ..Wait::of(WaitType::SharedScript) },
            TaskWait::Paused => Wait::of(WaitType::Paused),
            TaskWait::BatchPause(left) => {
                Wait { remaining: Some(left.into()), ..Wait::of(WaitType::BatchPause) }
            }
            TaskWait::RetryPause(left) => {
                Wait { remaining: Some(left.into()), ..Wait::of(WaitType::RetryPause) }
            }
            TaskWait::Parallelism => Wait::of(WaitType::Parallelism),
            TaskWait::HostFull(node, _) => Wait::of(WaitType::HostFull).on(node),
            TaskWait::NoPeer => Wait::of(WaitType::NoPeer),
            TaskWait::NoMatchingPeer(labels) => {
                Wait { labels: Some(labels), ..Wait::of(WaitType::NoMatchingPeer) }
            }
            TaskWait::PeersFull => Wait::of(WaitType::PeersFull),
            TaskWait::ShareUsed => Wait::of(WaitType::ShareUsed),
            TaskWait::Ready => Wait::of(WaitType::Ready),
        };
        Wait { text, ..shown }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::HoldType;

    #[test]
    fn waits_and_holds_of_a_later_release_keep_their_text() {
        let hold = json!({"type": "freeze", "text": "a freeze", "ticket": 7});
        let wait = Wait::deserialize(json!({"type": "budget", "text": "no money", "hold": hold})).unwrap();
        assert_eq!(wait.kind, WaitType::Other);
        assert_eq!(wait.text, "no money");
        assert_eq!(wait.hold.unwrap().kind, HoldType::Other);
    }
}
