//! Stores the registration state of each host in the AWS load balancers, and the changes that the leader has made there.

use std::collections::BTreeMap;

use super::target_groups::{instance_of, is_compared};
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_command::{Attachment, Outcome, Rejection, Reply};
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{MachineStage, Name, Registration, Scaling};

impl State {
    /// The registration state of a host in the AWS load balancers.
    pub fn attachment(&self, node: &Name) -> &Attachment {
        &self.balancing.host(node).attachment
    }

    pub(crate) fn note_attachment(
        &mut self,
        node: &Name,
        instance: &str,
        attachment: &Attachment,
    ) -> Outcome {
        let cluster = self.cluster_of_target(node, instance).ok_or_else(leaving_or_gone)?;
        self.notify(Notice::Scaling(cluster));
        let mut attachment = attachment.clone();
        if let Attachment::Changing(Some(why)) | Attachment::Withheld(Some(why)) = &mut attachment {
            *why = shorten(why, Scaling::REASON_BYTES_MAX);
        }
        self.balancing.change_host(node, |host| host.attachment = attachment);
        Ok(Reply::Done)
    }

    fn cluster_of_target(&self, node: &Name, instance: &str) -> Option<Name> {
        if let Some(machine) = self.machine(node) {
            let is_current =
                machine.stage == MachineStage::InService && machine.instance.as_deref() == Some(instance);
            return is_current.then(|| machine.cluster.clone());
        }
        let cluster = &self.node(node)?.cluster;
        (is_compared(self, node) && instance_of(self, node) == Some(instance)).then(|| cluster.clone())
    }

    pub(crate) fn note_withdrawals(
        &mut self,
        profile: &Name,
        withdrawals: &Withdrawals,
        registrations: &BTreeMap<Name, Vec<Registration>>,
    ) -> Outcome {
        let revision = self.balancing.withdrawals.get(profile).map_or(0, |row| row.revision);
        if self.ec2_profile(profile).is_none() || withdrawals.revision != revision {
            return Err(Rejection::stale("the profile is gone, or another leader came first"));
        }
        if !registrations.keys().all(|node| self.machine(node).is_some() && self.is_set_up(node)) {
            return Err(leaving_or_gone());
        }
        for (node, registrations) in registrations {
            self.add_registrations(node, registrations);
        }
        self.balancing
            .withdrawals
            .insert(profile.clone(), Withdrawals { revision: revision + 1, ..withdrawals.clone() });
        // Delete the rows of deleted profiles. Only this command adds rows, so doing it here limits the size of the table.
        let profiles = self.balancing.withdrawals.iter().map(|(name, _)| name);
        let deleted: Vec<Name> = profiles.filter(|name| self.ec2_profile(name).is_none()).cloned().collect();
        for name in deleted {
            self.balancing.withdrawals.remove(&name);
        }
        Ok(Reply::Done)
    }
}

fn leaving_or_gone() -> Rejection {
    Rejection::stale("the machine is leaving or gone")
}
