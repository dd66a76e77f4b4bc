//! The machines of machine profiles, and the tokens of launch requests that are no longer wanted.

use std::collections::BTreeSet;

use crate::State;
use rscaler_command::Rejection;
use rscaler_model::{Kind, Machine, MachineProfile, MachineSource, Name};

/// How many retired tokens are kept for each profile. This is enough, because a machine that appears late does so within minutes.
const RETIRED_MAX: usize = 256;

impl State {
    /// The machine profile with this name.
    pub fn machine_profile(&self, name: &Name) -> Option<&MachineProfile> {
        self.spec(Kind::MachineProfile, name)?.get()
    }

    pub(super) fn machine_profile_of(&self, machine: &Machine) -> Option<&MachineProfile> {
        if let MachineSource::Profile(name) = &machine.source { self.machine_profile(name) } else { None }
    }

    /// Refuses to delete a profile with which machines were made: they could not be deleted any more.
    pub(crate) fn check_profiles_of_machines(&self, gone: &BTreeSet<&(Kind, Name)>) -> Result<(), Rejection> {
        for (node, machine) in self.machines() {
            if let Some((kind, profile)) = machine.source.profile()
                && gone.contains(&(kind, profile.clone()))
            {
                return Err(Rejection::conflict(format!(
                    "the machine of host `{node}` was made with {kind} `{profile}`, which is needed to delete it: remove the host first"
                )));
            }
        }
        Ok(())
    }

    /// Records that the launch token of this machine is no longer wanted. If a machine with that token appears later, it may be deleted.
    pub(super) fn retire_token(&mut self, node: &Name, machine: &Machine) {
        let (MachineSource::Profile(profile), Some(token)) = (&machine.source, &machine.token) else {
            return;
        };
        if self.machine_profile(profile).is_none_or(MachineProfile::is_pool) {
            return;
        }
        let mut tokens =
            self.scaling.retired_tokens.get(profile).map(|row| (**row).clone()).unwrap_or_default();
        tokens.truncate(RETIRED_MAX - 1);
        tokens.push_front((token.clone(), node.clone()));
        self.scaling.retired_tokens.insert(profile.clone(), tokens);
    }

    /// The node for which a profile's machine with this token was ordered, if that order is known.
    pub fn node_of_token(&self, profile: &Name, token: &str) -> Option<&Name> {
        if let Some((node, _)) = self.machines().find(|(_, machine)| machine.token.as_deref() == Some(token))
        {
            return Some(node);
        }
        let (_, node) =
            self.scaling.retired_tokens.get(profile)?.iter().find(|(retired, _)| retired == token)?;
        Some(node)
    }
}
