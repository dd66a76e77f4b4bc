//! The settings and states that decide which nodes of a cluster get requests.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::target_groups::{TargetGroup, pointer_in_balancers};
use crate::{Actor, DAY, KIB, Kind, References, Step, Target, Timestamp, ValidationErrors, stored};

/// The balancers and the health check, as defined by a cluster or its scaling policy.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct Service<'a> {
    /// The steps that send the cluster's members to its balancers after each change.
    pub balancers: &'a [Step],
    /// The AWS target groups in which the members are registered. Only a cluster can define them, and a policy can't.
    pub target_groups: &'a [TargetGroup],
    /// A PromQL expression that returns the unhealthy nodes.
    pub unhealthy: Option<&'a str>,
    /// How long `unhealthy` must return a node before the node counts as unhealthy. With `None`, the default applies.
    pub unhealthy_for: Option<Duration>,
}

impl Service<'_> {
    /// How long a node must be among the results of `unhealthy` before it leaves service.
    pub fn unhealthy_for(&self) -> Duration {
        self.unhealthy_for.unwrap_or(Duration::from_secs(60))
    }

    /// Runs `check`, which validates steps, and reports its errors under the field `balancers` instead of `steps`.
    pub fn check_as_balancers(
        groups: &[TargetGroup],
        errors: &mut ValidationErrors,
        check: impl FnOnce(&mut ValidationErrors),
    ) {
        let mut of_steps = ValidationErrors::default();
        check(&mut of_steps);
        of_steps
            .found
            .into_iter()
            .for_each(|(pointer, detail)| errors.fail(&pointer_in_balancers(groups, &pointer), detail));
    }

    pub(crate) fn refer(&self, references: &mut References) {
        let mut steps = References::default();
        Step::refer_all(self.balancers, &mut steps);
        references.found.extend(
            steps
                .found
                .into_iter()
                .map(|(object, pointer)| (object, pointer_in_balancers(self.target_groups, &pointer))),
        );
        for group in self.target_groups {
            if let Some(profile) = &group.ec2_profile {
                references.found.push((
                    (Kind::Ec2Profile, profile.clone()),
                    format!("/balancers/{}/ec2_profile", group.position),
                ));
            }
        }
    }

    pub(crate) fn check_health_test(&self, errors: &mut ValidationErrors) {
        errors.require(
            self.unhealthy_for.is_none() || self.unhealthy.is_some(),
            "/unhealthy_for",
            "this needs `unhealthy`",
        );
        errors.duration("/unhealthy_for", self.unhealthy_for(), Duration::ZERO, DAY);
    }

    pub(crate) fn check_balancers(&self, errors: &mut ValidationErrors) {
        Service::check_as_balancers(self.target_groups, errors, |errors| {
            Step::check_all(self.balancers, errors);
            for (position, Step { target, options, .. }) in self.balancers.iter().enumerate() {
                let is_named = !target.needs_run_node() && !matches!(target, Target::LastNode | Target::Job);
                errors.require(
                    is_named,
                    &format!("/steps/{position}/target"),
                    "name the hosts, as in `{node: lb}`",
                );
                let detail = "balancers are told without an approval";
                errors.require(options.approval.is_none(), &format!("/steps/{position}/approve"), detail);
            }
        });
    }
}

pub(crate) fn check_expression(pointer: &str, text: &str, errors: &mut ValidationErrors) {
    errors.require((1..=8 * KIB).contains(&text.len()), pointer, "1 byte to 8 KiB");
}

/// A person has taken a node out of service.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cordon {
    /// The person who has cordoned the host.
    pub by: Actor,
    /// When the host was cordoned.
    pub since: Timestamp,
    /// When it ends by itself.
    pub until: Option<Timestamp>,
    /// The reason, for other users. It has at most [`Cordon::REASON_BYTES_MAX`] bytes.
    pub reason: String,
    /// Whether the cordon has ended. An ended cordon still holds back the steps of triggers until the time in `until`.
    pub is_over: bool,
}

impl Cordon {
    /// The reason of a cordon may have at most this many bytes.
    pub const REASON_BYTES_MAX: usize = 256;
}

/// Says whether the series that an expression reads have data for a host. This is needed because a host's absence from the
/// results proves nothing by itself.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum DataStatus {
    /// The results reflect a reading of this time.
    Measured(Timestamp),
    /// The node answers, but the source of its series has not answered for several readings. All these readings were after this time.
    Stopped(Timestamp),
    /// Its series have no current samples.
    Silent,
}

impl DataStatus {
    /// Combines the freshness of two sources, and returns the weaker one.
    #[must_use]
    pub fn weaker(self, other: DataStatus) -> DataStatus {
        match (self, other) {
            (DataStatus::Silent, _) | (_, DataStatus::Silent) => DataStatus::Silent,
            (DataStatus::Measured(one), DataStatus::Measured(other)) => DataStatus::Measured(one.min(other)),
            (
                DataStatus::Measured(one) | DataStatus::Stopped(one),
                DataStatus::Measured(other) | DataStatus::Stopped(other),
            ) => DataStatus::Stopped(one.min(other)),
        }
    }

    /// The time of the reading, if there is one.
    pub fn measured(self) -> Option<Timestamp> {
        if let DataStatus::Measured(at) = self { Some(at) } else { None }
    }
}
