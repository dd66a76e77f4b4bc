use super::super::config::Draft;
use rscaler_model::{Kind, MachineProfile, MachineSource, Name, Node, Spec, ValidationErrors};

/// Checks that a machine profile's scripts can run, and that the machines that it has made can still be deleted.
pub(super) fn check(draft: &Draft<'_>, name: &Name, profile: &MachineProfile, errors: &mut ValidationErrors) {
    let state = draft.state();
    if let Some(node) = &profile.node {
        let found = draft.spec(Kind::Node, node).and_then(Spec::get::<Node>);
        errors.require(found.is_none_or(Node::runs_scripts), "/node", "this host has no `ssh_profile`");
        errors.require(
            state.machine(node).is_none(),
            "/node",
            "rscaler may delete this host: name one that stays",
        );
    }
    let source = MachineSource::Profile(name.clone());
    if state.machine_profile(name).is_some_and(|before| before.is_pool() != profile.is_pool())
        && let Some((node, _)) = state.machines().find(|(_, machine)| machine.source == source)
    {
        errors.fail(
            "/pool",
            format!("host `{node}` has a machine of this profile as it was: create another profile"),
        );
    }
}
