//! Decides from a target's state whether it has joined or left its load balancer.

use rscaler_model::Balancer;

/// What a load balancer says about a target. The texts are its reasons.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TargetState {
    /// The target gets requests.
    Healthy,
    /// The target fails its health checks. A classic load balancer then sends it no requests, but other kinds may still do so.
    Failing {
        why: String,
        is_out: bool,
    },
    Draining,
    /// The target is not registered.
    Absent,
    /// The load balancer does not exist.
    Deleted,
    /// The target gets no requests now, for example because it is stopped.
    Out(String),
    /// The target will get no requests unless somebody changes the load balancer.
    Unusable(String),
    /// The target's first health checks are running, or the load balancer does not know its state.
    Undecided(String),
}

/// Whether a target has joined its load balancer. The texts are reasons for people.
pub(super) enum JoinStatus {
    /// The target gets requests.
    Joined,
    NotYet(String),
    /// The target will get no requests unless a person changes the load balancer.
    Impossible(String),
}

impl JoinStatus {
    /// Why the target has not joined. `None` if it has.
    pub(super) fn into_reason(self) -> Option<String> {
        match self {
            JoinStatus::Joined => None,
            JoinStatus::NotYet(why) | JoinStatus::Impossible(why) => Some(why),
        }
    }
}

impl TargetState {
    pub(super) fn join_status(&self, balancer: &Balancer) -> JoinStatus {
        let why = match self {
            TargetState::Healthy => return JoinStatus::Joined,
            TargetState::Deleted => {
                return JoinStatus::Impossible(format!("{} does not exist", called(balancer)));
            }
            TargetState::Unusable(why) => {
                return JoinStatus::Impossible(format!(
                    "{} will send it no requests: {why}. A load balancer must use the group, and have the \
                     zones of all `subnets` enabled",
                    called(balancer)
                ));
            }
            TargetState::Absent => "the instance is not registered yet",
            TargetState::Draining => "it is still draining",
            TargetState::Failing { why, .. } | TargetState::Out(why) | TargetState::Undecided(why) => why,
        };
        JoinStatus::NotYet(format!("{}: {why}", called(balancer)))
    }

    /// Returns why the target has not left yet, or `None` if it has no requests any more. It is not enough that the target is not
    /// draining, because a read may not show the deregistration yet.
    pub fn why_not_left(&self, balancer: &Balancer) -> Option<String> {
        let balancer = called(balancer);
        match self {
            TargetState::Absent
            | TargetState::Deleted
            | TargetState::Unusable(_)
            | TargetState::Out(_)
            | TargetState::Failing { is_out: true, .. } => None,
            TargetState::Draining => Some(format!("{balancer} waits until connections end")),
            TargetState::Healthy | TargetState::Failing { .. } => Some(format!("{balancer} still lists it")),
            TargetState::Undecided(why) => Some(format!("{balancer} has not let it go yet: {why}")),
        }
    }

    /// Whether it is in its load balancer, and is not leaving.
    pub fn is_registered(&self) -> bool {
        !matches!(self, TargetState::Absent | TargetState::Deleted | TargetState::Draining)
    }
}

/// The name of a load balancer in messages, such as `target group web`.
pub fn called(balancer: &Balancer) -> String {
    match balancer {
        Balancer::Classic(name) => format!("load balancer {name}"),
        // An ARN is `arn:...:targetgroup/NAME/ID`.
        Balancer::TargetGroup(arn) => format!("target group {}", arn.split('/').nth(1).unwrap_or(arn)),
    }
}
