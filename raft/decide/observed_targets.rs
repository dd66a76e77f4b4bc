//! A host as the planner of AWS's target groups sees it. `rscaler-state` fills these types. They are not stored.

use rscaler_command::Attachment;
use rscaler_model::{Balancer, Name, Registration};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    pub name: Name,
    pub instance: String,
    /// Whether rscaler has launched the host's machine. Such a machine is in no Auto Scaling group.
    pub is_machine: bool,
    /// The key and the value of the EC2 tag that its cluster follows.
    pub followed_tag: Option<(String, String)>,
    pub want: Want,
    /// The state of the host's registration after the planner's last round.
    pub attachment: Attachment,
    pub memberships: Vec<Membership>,
}

impl Host {
    /// Whether the planner's last round has left nothing to do for this host.
    pub fn is_settled(&self) -> bool {
        match self.want {
            Want::Unchanged => true,
            Want::Serving => matches!(self.attachment, Attachment::Attached | Attachment::Withheld(_)),
            Want::Cordoned | Want::Drained => self.attachment == Attachment::Detached,
            Want::Unhealthy => matches!(self.attachment, Attachment::Detached | Attachment::Withheld(None)),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Want {
    Serving,
    /// A person has cordoned the host, so it is taken out even if no other host serves.
    Cordoned,
    /// The host is out of service for a job or a release.
    Drained,
    Unhealthy,
    /// rscaler neither registers nor deregisters the host.
    Unchanged,
}

impl Want {
    pub fn is_out(self) -> bool {
        matches!(self, Want::Cordoned | Want::Drained | Want::Unhealthy)
    }
}

/// A load balancer that a host belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Membership {
    pub balancer: Balancer,
    /// The instance id or the address under which the host is registered, if that is stored.
    pub target: Option<String>,
    pub source: Source,
}

impl Membership {
    pub fn registration(&self) -> Option<Registration> {
        Some(Registration { balancer: self.balancer.clone(), target: self.target.clone()? })
    }
}

/// Which document names a load balancer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Source {
    /// The cluster names the load balancer. rscaler corrects changes that others make to the registration.
    Cluster,
    /// The profile names the load balancer. rscaler registers only a machine that is new, or that it has taken out itself.
    Profile,
    /// No document names the load balancer any more, so people may empty or delete it.
    Former,
}
