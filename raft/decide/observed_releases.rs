//! How the hosts of a cluster differ from the releases that it wants. This is a part of [`crate::observed::Cluster`].

use rscaler_model::{Elapsed, Name};

#[derive(Clone, Debug, Default)]
pub struct Releases {
    /// Whether a release is at work in the cluster. One that only waits does not count.
    pub has_open_run: bool,
    pub incomplete: Vec<IncompleteRelease>,
    /// Sorted by name.
    pub hosts: Vec<LaggingHost>,
    pub rekeyed: Vec<RekeyedHost>,
}

/// A host with releases whose SSH keys have all been replaced. Either they were rotated, or it is another machine.
#[derive(Clone, Debug)]
pub struct RekeyedHost {
    pub name: Name,
    /// Whether the last reading with the old keys has succeeded.
    pub was_reached: bool,
    /// From the last reading with the old keys.
    pub before: Option<Uptime>,
    /// From the last reading with the new keys.
    pub after: Option<Uptime>,
    pub is_unhealthy: bool,
    pub is_in_service: bool,
    /// Whether another host of the cluster is in service.
    pub has_other_member: bool,
}

/// The readings that are reset when a host is replaced by a new machine.
#[derive(Clone, Copy, Debug)]
pub struct Uptime {
    /// By the host's clock.
    pub boot_time_seconds: u64,
    /// The bytes sent by the host's busiest network device. A new container has the boot time of the old one, but new devices.
    pub sent_bytes: u64,
}

/// The newest release of a job, if it has failed on some hosts.
#[derive(Clone, Copy, Debug)]
pub struct IncompleteRelease {
    pub number: u64,
    /// Whether its job has begun to undo it.
    pub is_rolled_back: bool,
    /// Whether a host lacks it that is neither dead nor cordoned, and was not left out.
    pub is_lacking_on_live_host: bool,
    /// Whether a host serves with it.
    pub has_healthy_host: bool,
}

/// A host that lacks a wanted release, or has not returned to service after getting it.
#[derive(Clone, Debug)]
pub struct LaggingHost {
    pub name: Name,
    /// The number of the first release that it lacks.
    pub next: Option<u64>,
    /// Whether it may have a later release, which the restored backup does not know.
    pub may_be_ahead: bool,
    pub is_installing: bool,
    /// Whether a release is at work, or has begun to change this host and will go on there.
    pub is_in_release: bool,
    /// Whether it is out of service until it has all releases.
    pub is_outdated: bool,
    pub is_stranded: bool,
    pub is_silent: bool,
    /// Whether the next release was installed with `drain`.
    pub needs_drain: bool,
    /// Whether it still has to leave its target groups or, with `drain`, its balancers.
    pub must_leave_first: bool,
    /// Whether the set-up of a new machine waits for nothing but its releases.
    pub is_ready_for_service: bool,
    /// A failed installation that no plan has handled yet.
    pub failure: Option<FailedInstall>,
    /// The end of its pause.
    pub not_before: Elapsed,
}

#[derive(Clone, Copy, Debug)]
pub struct FailedInstall {
    pub was_unreachable: bool,
    /// How many tries in a row have failed, with this one.
    pub count: u32,
    /// Whether its target groups get the host back between tries.
    pub serves_until_retry: bool,
}
