//! Plans how a machine joins its load balancers at its launch, or leaves them at its removal. The run of that launch or removal executes
//! these rounds. The leader handles only machines in service.

use rscaler_command::Attachment;
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Name, Registration};

use super::target_state::JoinStatus;
use super::{Call, Host, Instance, Membership, Observed, Source, Want, plan};

pub struct Transition {
    host: Host,
}

impl Transition {
    pub fn joining(name: &Name, instance: &str, at: &[Registration]) -> Transition {
        Transition::new(name, instance, at, Want::Serving)
    }

    /// Creates the transition for a removal. The machine leaves as for a cordon, because the cluster's planner or a person has already
    /// decided that it is not needed.
    pub fn leaving(name: &Name, instance: &str, at: &[Registration]) -> Transition {
        Transition::new(name, instance, at, Want::Cordoned)
    }

    fn new(name: &Name, instance: &str, at: &[Registration], want: Want) -> Transition {
        let memberships = at.iter().map(|registration| Membership {
            balancer: registration.balancer.clone(),
            target: Some(registration.target.clone()),
            source: Source::Profile,
        });
        let host = Host {
            name: name.clone(),
            instance: instance.to_string(),
            is_machine: true,
            followed_tag: None,
            want,
            attachment: Attachment::Changing(None),
            memberships: memberships.collect(),
        };
        Transition { host }
    }

    pub fn host(&self) -> &Host {
        &self.host
    }

    pub fn is_leaving(&self) -> bool {
        self.host.want.is_out()
    }

    /// The calls that are due. Before the first read, pass [`Instance::default`].
    pub fn calls(&self, instance: Instance) -> Vec<Call> {
        let instances = [(self.host.instance.clone(), instance)].into();
        let observed = Observed { instances, ..Observed::default() };
        let planned = plan(std::slice::from_ref(&self.host), &Withdrawals::default(), &observed);
        planned.hosts.into_values().flat_map(|host| host.calls).collect()
    }

    /// Why the machine has not joined or left yet. `None` once it has.
    ///
    /// # Errors
    /// The reason why it can't join unless a person changes a load balancer.
    pub fn why_unfinished(&self, instance: &Instance) -> Result<Option<String>, String> {
        let mut first = None;
        for listing in &instance.listings {
            let balancer = &listing.registration.balancer;
            for state in listing.ports.values() {
                let why = if self.is_leaving() {
                    state.why_not_left(balancer)
                } else {
                    match state.join_status(balancer) {
                        JoinStatus::Impossible(why) => return Err(why),
                        status => status.into_reason(),
                    }
                };
                first = first.or(why);
            }
        }
        Ok(first)
    }
}
