//! How the hosts of a cluster differ from the releases that it wants. This is a part of [`crate::observed::Cluster`].

use rscaler_model::{Elapsed, Name};

#[derive(Clone, Debug, Default)]
pub struct Releases {
    /// Whether the run of a release is active in the cluster. A run that only waits does not count.
    pub has_open_run: bool,
    pub incomplete: Vec<IncompleteRelease>,
    /// The hosts that lag behind the wanted releases, sorted by name.
    pub hosts: Vec<LaggingHost>,
    pub rekeyed: Vec<RekeyedHost>,
}

/// A host that has releases, and whose SSH keys have all been replaced. Either the keys were rotated, or the host is now another machine.
#[derive(Clone, Debug)]
pub struct RekeyedHost {
    pub name: Name,
    /// Whether the last reading with the old keys has succeeded.
    pub was_reached: bool,
    /// The uptime from the last reading with the old keys.
    pub before: Option<Uptime>,
    /// The uptime from the last reading with the new keys.
    pub after: Option<Uptime>,
    pub is_unhealthy: bool,
    pub is_in_service: bool,
    /// Whether another host of the cluster is in service.
    pub has_other_member: bool,
}

/// The readings that are reset when a host is replaced by a new machine.
#[derive(Clone, Copy, Debug)]
pub struct Uptime {
    /// When the host booted, by its own clock.
    pub boot_time_seconds: u64,
    /// The bytes sent by the host's busiest network device. A new container has the boot time of the old one, but new devices.
    pub sent_bytes: u64,
}

/// The newest release of a job, if it has failed on some hosts.
#[derive(Clone, Copy, Debug)]
pub struct IncompleteRelease {
    pub number: u64,
    /// Whether the release's job has begun to roll it back.
    pub is_rolled_back: bool,
    /// Whether the release is missing on a host that is neither dead nor cordoned, and that the release did not leave out.
    pub is_lacking_on_live_host: bool,
    /// Whether some host serves with this release.
    pub has_healthy_host: bool,
}

/// A host that lacks a wanted release, or has not returned to service after getting it.
#[derive(Clone, Debug)]
pub struct LaggingHost {
    pub name: Name,
    /// The number of the first release that the host lacks.
    pub next: Option<u64>,
    /// Whether the host may have a later release, which the restored backup does not know.
    pub may_be_ahead: bool,
    pub is_installing: bool,
    /// Whether a release is running, or has begun to change this host and will continue there.
    pub is_in_release: bool,
    /// Whether the host is out of service until it has all releases.
    pub is_outdated: bool,
    pub is_stranded: bool,
    pub is_silent: bool,
    /// Whether the next release was installed with `drain`.
    pub needs_drain: bool,
    /// Whether the host still has to leave its target groups or, with `drain`, its balancers.
    pub must_leave_first: bool,
    /// Whether the set-up of a new machine waits for nothing but its releases.
    pub is_ready_for_service: bool,
    /// A failed installation that no plan has handled yet.
    pub failure: Option<FailedInstall>,
    /// The next installation on this host must not begin before this time.
    pub not_before: Elapsed,
}

#[derive(Clone, Copy, Debug)]
pub struct FailedInstall {
    pub was_unreachable: bool,
    /// How many attempts in a row have failed, including this one.
    pub count: u32,
    /// Whether the host returns to its target groups between attempts.
    pub serves_until_retry: bool,
}
