use super::super::config::Draft;
use super::follow_jumps;
use rscaler_model::{Kind, Name, Node, Spec, ValidationErrors};
use rscaler_util::encodings::Missing;

/// Limit (Services and JVMs): The number of entries in a host's `jvms`.
const JVMS_MAX: usize = 64;

/// Checks the JVMs and the jump hosts of a host.
pub(super) fn check(draft: &Draft<'_>, name: &Name, node: &Node, errors: &mut ValidationErrors) {
    check_jvms(draft, node, errors);
    if let Some(profile) = &node.ssh_profile
        && let Err(error) = follow_jumps(draft, Some(name), profile)
    {
        errors.fail("/ssh_profile", error.to_string());
    }
}

/// Checks the JVMs of a node. References to them are checked here and not with all others: entries from before there were
/// JVM profiles must be refused with the same errors in the same order when they are applied again.
fn check_jvms(draft: &Draft<'_>, node: &Node, errors: &mut ValidationErrors) {
    for (position, jvm) in node.jvms.iter().enumerate() {
        let pointer = format!("/jvms/{position}");
        if draft.get(Kind::JvmProfile, jvm).is_none() {
            errors.fail(&pointer, Missing { kind: "jvm-profile", name: jvm }.to_string());
        } else if is_out_of_reach(draft, node, jvm) {
            let host = draft.state().noun(Kind::Node);
            errors.fail(&pointer, format!("it is reached over SSH, and the {host} has no ssh_profile"));
        }
        errors.require(!node.jvms[..position].contains(jvm), &pointer, "it is listed twice");
    }
    errors.require(node.jvms.len() <= JVMS_MAX, "/jvms", "at most 64");
}

/// The first JVM of a node that can't be reached, because it needs SSH and the node has no SSH profile.
pub(crate) fn jvm_out_of_reach<'n>(draft: &Draft<'_>, node: &'n Node) -> Option<&'n Name> {
    node.jvms.iter().find(|jvm| is_out_of_reach(draft, node, jvm))
}

fn is_out_of_reach(draft: &Draft<'_>, node: &Node, jvm: &Name) -> bool {
    node.ssh_profile.is_none()
        && matches!(draft.spec(Kind::JvmProfile, jvm), Some(Spec::JvmProfile(profile)) if profile.transport.uses_ssh())
}
