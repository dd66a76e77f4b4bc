//! Distinguishes the address that a provider has listed for a machine from an address that a person has given its host.

use rscaler_model::{Kind, Name};

use crate::State;

/// Whether a machine's host has the address that its provider listed last. False if a release before 0.4.0 has edited the host.
pub fn has_listed_address(state: &State, host: &Name) -> bool {
    let is_unedited = state.object(Kind::Node, host).is_some_and(|object| object.meta.version == 1);
    let listed = state.balancing.host(host).listed_address.as_ref();
    is_unedited || state.node(host).is_some_and(|node| Some(&node.hostname) == listed)
}

/// Records the address that the provider has listed. It is called before a host is edited. `listed` is the provider's new address, if that
/// is the reason for the edit.
pub(crate) fn note_edit(state: &mut State, host: &Name, listed: Option<&str>) {
    let has_machine = state.machine(host).is_some() || state.scaling.disowned.contains(host);
    let Some(node) = state.node(host) else { return };
    if has_machine && (listed.is_some() || has_listed_address(state, host)) {
        let address = listed.unwrap_or(&node.hostname).to_string();
        state.balancing.change_host(host, |row| row.listed_address = Some(address));
    }
}
