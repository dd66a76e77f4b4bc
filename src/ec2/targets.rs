//! Reads what [`rscaler_planners::target_groups`] needs. A failed read affects only the hosts that depend on it.

use std::collections::{BTreeMap, BTreeSet};

use aws_sdk_autoscaling::types::AutoScalingGroup;
use aws_sdk_ec2::types::InstanceStateName;
use futures::future::join_all;
use rscaler_cloud::ProviderError;
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Balancer, Registration};
use rscaler_planners::target_groups::{
    Departed, Host, Instance, Lifecycle, Listing, Membership, Observed, ReadError, Source, TargetState,
};
use tracing::warn;

use super::auto_scaling::{GROUP_TAG, balancers_of, describe_member, in_service, lifecycle, sizes};
use super::balancers::TargetKind;
use super::health::Ports;
use super::reads::IDS_MAX;
use super::{Ec2, tag, tags};

/// What EC2 says about instances, by their ids.
type Described = BTreeMap<String, aws_sdk_ec2::types::Instance>;

/// A host in one load balancer.
struct Member<'a> {
    host: &'a Host,
    membership: &'a Membership,
}

impl Ec2 {
    pub(super) async fn observe(&self, hosts: &[Host], withdrawals: &Withdrawals) -> Observed {
        let mut observed = Observed::default();
        let described = self.read_instances(hosts, &mut observed).await;
        let mut of_clusters = BTreeMap::<&String, Vec<Member<'_>>>::new();
        let mut of_profile = BTreeMap::<&Balancer, Vec<Member<'_>>>::new();
        for host in hosts {
            for membership in &host.memberships {
                let members = match &membership.balancer {
                    Balancer::TargetGroup(arn)
                        if membership.source == Source::Cluster || !host.is_machine =>
                    {
                        of_clusters.entry(arn).or_default()
                    }
                    balancer => of_profile.entry(balancer).or_default(),
                };
                members.push(Member { host, membership });
            }
        }
        for (arn, members) in &of_clusters {
            if let Err(error) = self.read_all_ports(arn, members, &described, &mut observed).await {
                fail_all(&mut observed, members, &error);
            }
        }
        for (balancer, members) in &of_profile {
            for members in members.chunks(IDS_MAX) {
                if let Err(error) = self.read_own_port(balancer, members, &mut observed).await {
                    fail_all(&mut observed, members, &error);
                }
            }
        }
        // The Auto Scaling groups are read last. Otherwise an instance whose termination begins between the reads would seem deregistered
        // by hand.
        self.read_groups(withdrawals, &described, &mut observed).await;
        let remembered =
            BTreeSet::from_iter(withdrawals.instances.keys().chain(withdrawals.addresses.keys()));
        let departed =
            Vec::from_iter(remembered.into_iter().filter(|id| !observed.instances.contains_key(*id)));
        for id in departed {
            match self.read_departed(id, withdrawals, &mut observed).await {
                Ok(found) => _ = observed.departed.insert(id.clone(), found),
                Err(error) => {
                    warn!(instance = id, %error, "the instance of a deleted host could not be read")
                }
            }
        }
        observed
    }

    async fn read_departed(
        &self,
        id: &str,
        withdrawals: &Withdrawals,
        observed: &mut Observed,
    ) -> Result<Departed, ProviderError> {
        let mut is_in_standby = false;
        if let Some(name) =
            withdrawals.instances.get(id).and_then(|withdrawal| withdrawal.standby_in.as_ref())
            && let Some(group) = self.auto_scaling_group(name).await?
        {
            is_in_standby = matches!(lifecycle(&group, id), Lifecycle::EnteringStandby | Lifecycle::Standby);
            observed.groups.entry(name.clone()).or_insert(Some(sizes(&group)));
        }
        // EC2 is asked too, because an Auto Scaling group does not notice that an instance in standby has ended.
        let is_alive = self.instance(id).await?.is_some_and(|instance| {
            !matches!(
                state_of(&instance),
                Some(InstanceStateName::ShuttingDown | InstanceStateName::Terminated)
            )
        });
        if is_alive {
            return Ok(if is_in_standby { Departed::InStandby } else { Departed::Alive });
        }
        let mut registered = Vec::new();
        for (registration, port) in withdrawals.addresses.get(id).into_iter().flatten() {
            let Balancer::TargetGroup(arn) = &registration.balancer else { continue };
            let listed = self.targets_by_port(arn).await?.unwrap_or_default();
            let state = listed.get(&registration.target).and_then(|ports| ports.states.get(port));
            if state.is_some_and(TargetState::is_registered) {
                registered.push((registration.clone(), *port));
            }
        }
        Ok(Departed::Terminated(registered))
    }

    /// Finds the Auto Scaling group of each instance. A machine is read only if its address may be needed.
    async fn read_instances(&self, hosts: &[Host], observed: &mut Observed) -> Described {
        let mut asked = Vec::new();
        let mut reads = Vec::new();
        for host in hosts {
            observed.instances.insert(host.instance.clone(), Instance::default());
            if !host.is_machine || host.memberships.iter().any(|membership| membership.target.is_none()) {
                asked.push(host);
                reads.push(self.known_instance(&host.instance));
            }
        }
        let answers = join_all(reads).await;
        let mut described = Described::new();
        let mut untagged = Vec::new();
        for (host, answer) in asked.into_iter().zip(answers) {
            let instance = instance_of(observed, host);
            let found = match answer {
                Ok(found) => found,
                Err(error) => {
                    set_unknown(instance, &error);
                    continue;
                }
            };
            if state_of(&found) != Some(&InstanceStateName::Running) {
                instance.lifecycle = Lifecycle::Inactive;
            }
            instance.has_followed_tag =
                host.followed_tag.as_ref().map(|(key, value)| has_tag(&found, key, value));
            match tag(&found, GROUP_TAG) {
                _ if host.is_machine => {}
                "" => untagged.push(host.instance.clone()),
                group => instance.group = Some(group.to_string()),
            }
            described.insert(host.instance.clone(), found);
        }
        let groups = self.groups_of_untagged(&untagged).await;
        for id in untagged {
            let instance = observed.instances.entry(id.clone()).or_default();
            match &groups {
                Ok(groups) => instance.group = groups.get(&id).cloned(),
                Err(error) => set_unknown(instance, error),
            }
        }
        described
    }

    async fn known_instance(&self, id: &str) -> Result<aws_sdk_ec2::types::Instance, ProviderError> {
        let found = self.instance(id).await?;
        found.ok_or_else(|| {
            ProviderError::Refused(format!("ec2-profile `{}` finds no instance {id}", self.name))
        })
    }

    /// Lists all targets of the group to find these hosts, because other tools may have registered them with any port.
    async fn read_all_ports(
        &self,
        arn: &str,
        members: &[Member<'_>],
        described: &Described,
        observed: &mut Observed,
    ) -> Result<(), ProviderError> {
        let kind = self.target_kind(arn).await?;
        let listed = self.targets_by_port(arn).await?;
        for Member { host, membership } in members {
            let address =
                described.get(&host.instance).and_then(|instance| instance.private_ip_address.clone());
            // The address is looked for in the list too, because `kind` is only a guess if the credentials may not describe the target
            // group.
            let is_address_listed =
                listed.as_ref().zip(address.as_ref()).is_some_and(|(all, address)| all.contains_key(address));
            let target = match &membership.target {
                Some(stored) if host.is_machine => Some(stored.clone()),
                _ if kind == TargetKind::Address || is_address_listed => address,
                _ => Some(host.instance.clone()),
            };
            // An instance without an address is skipped: it was terminated, and another instance may have its address now.
            let Some(target) = target else { continue };
            let Ports { states: ports, attributes } = match &listed {
                Some(all) => all.get(&target).cloned().unwrap_or_default(),
                None => Ports { states: [(None, TargetState::Deleted)].into(), ..Ports::default() },
            };
            let registration = Registration { balancer: membership.balancer.clone(), target };
            instance_of(observed, host).listings.push(Listing {
                registration,
                source: membership.source,
                ports,
                attributes,
            });
        }
        Ok(())
    }

    /// Reads the targets that launches have registered.
    async fn read_own_port(
        &self,
        balancer: &Balancer,
        members: &[Member<'_>],
        observed: &mut Observed,
    ) -> Result<(), ProviderError> {
        let ids = members.iter().filter_map(|member| member.membership.target.clone()).collect();
        // Many runs may wait for one machine each, and `standing` lets them share requests.
        let states = if members.len() > 1 { self.standings(balancer, ids).await? } else { None };
        for Member { host, membership } in members {
            let Some(registration) = membership.registration() else { continue };
            let state = match &states {
                Some(states) => states.get(&registration.target).cloned().unwrap_or(TargetState::Absent),
                None => self.standing(&registration).await?,
            };
            let ports = [(None, state)].into();
            let attributes = BTreeMap::new();
            instance_of(observed, host).listings.push(Listing {
                registration,
                source: membership.source,
                ports,
                attributes,
            });
        }
        Ok(())
    }

    async fn read_groups(&self, withdrawals: &Withdrawals, described: &Described, observed: &mut Observed) {
        let mut names: BTreeSet<String> =
            observed.instances.values().filter_map(|instance| instance.group.clone()).collect();
        names.extend(withdrawals.minimums.keys().chain(withdrawals.maximums.keys()).cloned());
        names.extend(withdrawals.history.replaceable.keys().cloned());
        for name in names {
            let group = self.auto_scaling_group(&name).await;
            for (id, instance) in members_of(observed, &name) {
                match &group {
                    Ok(Some(group)) => describe_member(group, id, instance),
                    Ok(None) => instance.lifecycle = Lifecycle::Inactive,
                    Err(error) => set_unknown(instance, error),
                }
                instance.is_stopped =
                    described.get(id).and_then(state_of) != Some(&InstanceStateName::Running);
            }
            if let Ok(Some(group)) = &group {
                self.note_ages(&name, group, described, observed);
                self.read_other_balancers(&name, group, observed).await;
            }
            if let Ok(group) = group {
                observed.groups.insert(name, group.as_ref().map(sizes));
            }
        }
    }

    fn note_ages(
        &self,
        name: &str,
        group: &AutoScalingGroup,
        described: &Described,
        observed: &mut Observed,
    ) {
        let times = &self.reads.service_times;
        times.note(name, in_service(group));
        for (id, instance) in members_of(observed, name) {
            instance.age = described.get(id).and_then(|found| times.age(name, found));
        }
    }

    /// Reads the load balancers of a group that its hosts' cluster does not name.
    async fn read_other_balancers(&self, name: &str, group: &AutoScalingGroup, observed: &mut Observed) {
        for balancer in balancers_of(group) {
            let mut members = Vec::from_iter(members_of(observed, name));
            members.retain(|(_, instance)| {
                instance.listings.iter().all(|listing| listing.registration.balancer != balancer)
            });
            if members.is_empty() {
                continue;
            }
            let states = match self.standings(&balancer, Vec::new()).await {
                Ok(states) => states.unwrap_or_default(),
                // A refusal is ignored, because draining must work even if the policy does not allow this read. `ec2 check` names the load
                // balancer.
                Err(ProviderError::Refused(_)) => continue,
                Err(error) => {
                    for (_, instance) in members {
                        instance.error = Some(read_error(&error));
                    }
                    continue;
                }
            };
            for (id, instance) in members {
                let state = states.get(id).cloned().unwrap_or(TargetState::Absent);
                instance.other_balancers.insert(balancer.clone(), state);
            }
        }
    }
}

fn members_of<'a>(
    observed: &'a mut Observed,
    group: &str,
) -> impl Iterator<Item = (&'a String, &'a mut Instance)> {
    observed.instances.iter_mut().filter(move |(_, instance)| instance.group.as_deref() == Some(group))
}

/// The followed value may have the wildcards of EC2's filters. Then only the key is compared.
fn has_tag(instance: &aws_sdk_ec2::types::Instance, key: &str, value: &str) -> bool {
    tags(instance).get(key).is_some_and(|found| found == value || value.contains(['*', '?']))
}

fn state_of(instance: &aws_sdk_ec2::types::Instance) -> Option<&InstanceStateName> {
    instance.state()?.name()
}

fn instance_of<'a>(observed: &'a mut Observed, host: &Host) -> &'a mut Instance {
    observed.instances.entry(host.instance.clone()).or_default()
}

fn set_unknown(instance: &mut Instance, error: &ProviderError) {
    instance.lifecycle = Lifecycle::Unknown;
    instance.error = Some(read_error(error));
}

fn fail_all(observed: &mut Observed, members: &[Member<'_>], error: &ProviderError) {
    for member in members {
        instance_of(observed, member.host).error = Some(read_error(error));
    }
}

fn read_error(error: &ProviderError) -> ReadError {
    ReadError { why: error.to_string(), is_transient: !matches!(error, ProviderError::Refused(_)) }
}
