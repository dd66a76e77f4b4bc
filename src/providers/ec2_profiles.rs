//! Opens the EC2 profiles of the state.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_inventory::ValueError;
use rscaler_model::{
    ActionKind, Balancer, Cluster, Credential, Ec2Profile, FollowedTag, HostKeyPolicy, Kind, MachineSource,
    Name, Value,
};
use rscaler_state::{State, ownership, target_groups};
use rscaler_types::{Ec2Finding, Ec2Policy};

use crate::known::{AccessError, OwnerIds};
use rscaler_cloud::Provider;
use rscaler_ec2::policy::{ClusterUse, InUse, policy};
use rscaler_ec2::{Ec2, GROUP_TAG, Texts};

/// The providers of all profiles that were used. Each is kept until its profile, its credentials, its user data or the
/// owners of its machines change.
pub(crate) struct Profiles {
    handle: Handle,
    control_plane: String,
    owner_ids: OwnerIds,
    open: Mutex<HashMap<Name, (Origin, Arc<Ec2>)>>,
}

/// What a provider was made from.
#[derive(PartialEq)]
struct Origin {
    /// The uid and the version of each object.
    versions: Vec<(u64, u64)>,
    owners: Vec<String>,
}

impl Profiles {
    /// Reads the state of `handle`. `control_plane` marks instances as those of this control plane.
    pub(crate) fn new(handle: Handle, control_plane: String) -> Profiles {
        Profiles { handle, control_plane, owner_ids: State::machine_owners, open: Mutex::default() }
    }

    /// Returns a `Profiles` for the same profiles, whose providers see the instances of other owners.
    pub(crate) fn with_owners(&self, owner_ids: OwnerIds) -> Profiles {
        Profiles { owner_ids, ..Profiles::new(self.handle.clone(), self.control_plane.clone()) }
    }

    /// The provider of a profile.
    ///
    /// # Errors
    /// There is no such profile, or one of its values can't be read.
    pub(crate) async fn open(&self, name: &Name) -> Result<Arc<dyn Provider>, AccessError> {
        Ok(self.get(name).await? as Arc<dyn Provider>)
    }

    /// The IAM policy that a profile needs. This takes no credentials.
    ///
    /// # Errors
    /// There is no such profile.
    pub(crate) fn policy(&self, name: &Name) -> Result<Ec2Policy, AccessError> {
        let profile = self.handle.read(|state| state.ec2_profile(name).cloned());
        let profile = profile.ok_or_else(|| AccessError::NoEc2Profile(name.clone()))?;
        let source = MachineSource::Ec2(name.clone());
        let mut in_use = self.handle.read(|state| {
            let machines = state.machines().filter(|(_, machine)| machine.source == source);
            InUse::of(machines.filter_map(|(node, _)| state.machine_facts(node)).map(Arc::as_ref))
        });
        let owners = self.handle.read(|state| state.machine_owners(&self.control_plane));
        in_use.clusters = self.handle.read(|state| cluster_use(state, name));
        Ok(policy(name, &profile, &in_use, &owners))
    }

    /// Checks a profile, and what clusters need of it.
    pub(crate) async fn check(&self, name: &Name) -> Result<Vec<Ec2Finding>, AccessError> {
        let ec2 = self.get(name).await?;
        let used = self.handle.read(|state| cluster_use(state, name));
        if used.is_only_use {
            return Ok(rscaler_ec2::check_clusters(&ec2, &used).await);
        }
        let (mut findings, of_clusters) =
            tokio::join!(rscaler_ec2::check(&ec2), rscaler_ec2::check_clusters(&ec2, &used));
        findings.extend(of_clusters);
        Ok(findings)
    }

    /// Works like [`Profiles::open`], but returns the concrete type, which has the functions that only EC2 offers.
    ///
    /// # Errors
    /// As for [`Profiles::open`].
    pub(crate) async fn get(&self, name: &Name) -> Result<Arc<Ec2>, AccessError> {
        let found = self.handle.read(|state| {
            let profile = state.ec2_profile(name)?.clone();
            let objects = [Some((Kind::Ec2Profile, name.clone())), secret_of(&profile), file_of(&profile)];
            let versions = objects
                .into_iter()
                .flatten()
                .map(|(kind, name)| uid_and_version(state, kind, &name))
                .collect();
            Some((profile, Origin { versions, owners: (self.owner_ids)(state, &self.control_plane) }))
        });
        let (profile, origin) = found.ok_or_else(|| AccessError::NoEc2Profile(name.clone()))?;
        if let Some((from, provider)) = self.open.lock().get(name)
            && *from == origin
        {
            return Ok(Arc::clone(provider));
        }
        let texts = self
            .read_texts(name, &profile)
            .map_err(|error| AccessError::UnreadableValue(name.clone(), error))?;
        let provider = Ec2::new(name.clone(), profile, texts, origin.owners.clone()).await;
        let provider =
            Arc::new(provider.map_err(|error| AccessError::UnusableCredentials(name.clone(), error))?);
        self.open.lock().insert(name.clone(), (origin, Arc::clone(&provider)));
        Ok(provider)
    }

    /// Reads the profile's user data and decrypts its credentials.
    fn read_texts(&self, name: &Name, profile: &Ec2Profile) -> Result<Texts, ValueError> {
        let user_data =
            profile.user_data.as_ref().map(|value| rscaler_inventory::text(&self.handle, value, |_| ()));
        let user_data = user_data.transpose()?;
        let credentials = profile.credentials.as_ref().map(|credential| {
            rscaler_inventory::credential(&self.handle, Kind::Ec2Profile, name, "credentials", credential)
        });
        Ok(Texts { user_data, credentials: credentials.transpose()? })
    }
}

fn uid_and_version(state: &State, kind: Kind, name: &Name) -> (u64, u64) {
    state.object(kind, name).map_or((0, 0), |object| (object.meta.uid, object.meta.version))
}

fn cluster_use(state: &State, profile: &Name) -> ClusterUse {
    let mut used = ClusterUse::default();
    for (name, object) in state.objects_of(Kind::Cluster) {
        let Some(cluster) = object.spec.get::<Cluster>() else { continue };
        if let Some(tag) = cluster.follow.as_ref().filter(|tag| tag.ec2_profile == *profile) {
            used.is_followed = true;
            let ssh_profile = tag.ssh_profile.as_ref().and_then(|name| state.ssh_profile(name));
            if ssh_profile.is_some_and(|profile| profile.host_key == HostKeyPolicy::Strict) {
                used.consoles.insert((tag.key.clone(), tag.value.clone()));
            }
            used.host_keys.extend(host_key_advice(state, tag).map(|advice| (name.clone(), advice)));
        }
        if cluster.target_groups.is_empty()
            || !target_groups::profiles_of(state, name, cluster).contains(profile)
        {
            continue;
        }
        used.target_groups.extend(target_groups::arns_of(state, name));
        used.failures.extend(target_groups::failure(state, name));
        let unlaunched = state.nodes_of(name).filter(|node| state.machine(node).is_none());
        let imported = Vec::from_iter(unlaunched.filter_map(|node| target_groups::instance_of(state, node)));
        if let Some(tag) = cluster.follow.as_ref().filter(|tag| tag.key == GROUP_TAG) {
            used.scaling_groups.insert(tag.value.clone());
        } else if !imported.is_empty() || target_groups::named_profile(cluster).is_some() {
            used.scaling_groups.insert("*".to_string());
            used.instances.extend(imported.into_iter().map(str::to_string));
        }
    }
    // The groups of withdrawn instances count too, because an instance must be able to return after its cluster has stopped naming the
    // group.
    let withdrawn = target_groups::withdrawals(state, profile).instances;
    for withdrawal in withdrawn.into_values() {
        used.scaling_groups.extend(withdrawal.standby_in);
        for target in withdrawal.targets {
            if let Balancer::TargetGroup(arn) = target.registration.balancer {
                used.target_groups.insert(arn);
            }
        }
    }
    used.is_only_use = (used.is_followed || !used.target_groups.is_empty()) && !launches_with(state, profile);
    used
}

/// How the host key of a new instance with the followed tag gets trusted. `None` if its host has no SSH profile.
fn host_key_advice(state: &State, tag: &FollowedTag) -> Option<String> {
    let name = tag.ssh_profile.as_ref()?;
    let ssh_profile = state.ssh_profile(name)?;
    if !ssh_profile.options.host_authorities.is_empty() {
        return Some(format!(
            "a new instance needs a host certificate from the `host_authorities` of ssh-profile `{name}`"
        ));
    }
    Some(match ssh_profile.host_key {
        HostKeyPolicy::AcceptNew => {
            "the key that a new instance shows at the first connection is trusted".to_string()
        }
        HostKeyPolicy::Pinned(_) => format!("a new instance must have a key that ssh-profile `{name}` pins"),
        HostKeyPolicy::Strict => {
            "the keys that cloud-init prints on the console of a new instance are trusted".to_string()
        }
    })
}

fn launches_with(state: &State, profile: &Name) -> bool {
    let source = MachineSource::Ec2(profile.clone());
    let mut actions = state.objects_of(Kind::Action).filter_map(|(name, _)| state.action(name));
    actions.any(|action| matches!(&action.kind, ActionKind::DeployNode(deploy) if deploy.source == source))
        || ownership::known_machines(state).any(|(_, machine)| machine.source == source)
}

fn secret_of(profile: &Ec2Profile) -> Option<(Kind, Name)> {
    match &profile.credentials {
        Some(Credential::Secret(name)) => Some((Kind::Secret, name.clone())),
        _ => None,
    }
}

fn file_of(profile: &Ec2Profile) -> Option<(Kind, Name)> {
    match &profile.user_data {
        Some(Value::File(name)) => Some((Kind::File, name.clone())),
        Some(Value::Secret(name)) => Some((Kind::Secret, name.clone())),
        _ => None,
    }
}
