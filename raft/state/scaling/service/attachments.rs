//! Whether the load balancers of a provider should know a machine that stays. The leader carries that out, and notes how far it has come.

use super::Absence;
use crate::tasks::shorten;
use crate::{Notice, State};
use rscaler_command::{Attachment, Outcome, Rejection, Reply};
use rscaler_model::{MachineStage, Name, Scaling};

impl State {
    /// The machines of a cluster whose registration has to change, each with what it should become.
    pub fn wanted_attachments(&self, cluster: &Name) -> Vec<(&Name, Attachment)> {
        let machines = self
            .machines_of(cluster)
            .filter(|(node, machine)| machine.stage == MachineStage::InService && self.may_drain(node));
        let members = std::cell::LazyCell::new(|| self.members_of(cluster));
        // A load balancer goes on checking a target that it has rejected, and has found a new one healthy itself.
        let is_out = |node: &Name| {
            self.absences(node).iter().any(|it| !matches!(it, Absence::Failed | Absence::Untried))
                && !members.contains(node)
        };
        let wanted = machines
            .map(|(node, _)| (node, if is_out(node) { Attachment::Detached } else { Attachment::Attached }));
        wanted.filter(|(node, wanted)| self.attachment(node) != wanted).collect()
    }

    /// How far the load balancers of its provider have followed the service of a machine.
    pub fn attachment(&self, node: &Name) -> &Attachment {
        &self.scaling.host(node).attachment
    }

    pub(crate) fn note_attachment(
        &mut self,
        node: &Name,
        instance: &str,
        attachment: &Attachment,
    ) -> Outcome {
        let is_it = |machine: &&std::sync::Arc<rscaler_model::Machine>| {
            machine.stage == MachineStage::InService && machine.instance.as_deref() == Some(instance)
        };
        let machine = self
            .machine(node)
            .filter(is_it)
            .ok_or_else(|| Rejection::stale("the machine is leaving or gone"))?;
        self.notify(Notice::Scaling(machine.cluster.clone()));
        let attachment = match attachment {
            Attachment::Changing(Some(why)) => {
                Attachment::Changing(Some(shorten(why, Scaling::REASON_BYTES_MAX)))
            }
            other => other.clone(),
        };
        self.scaling.change_host(node, |host| host.attachment = attachment);
        Ok(Reply::Done)
    }
}
