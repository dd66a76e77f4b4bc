//! The rules for the identity of hosts that depend on the feature level. [`super::frozen`] has their earlier versions.

use rscaler_model::{HostPath, Name};

use super::changes::{ArrivedHost, HostChanges};
use super::{Departure, Lookup, arrivals, proof};
use crate::State;

crate::versioned_rules! {
    fn may_have_new_host(state: &State, deleted: &Departure, changes: &HostChanges) -> bool = arrivals::may_have_new_host;
    fn await_proof(state: &mut State, changes: &HostChanges, number: u64, departure: &Departure, new_host: &Name)
        = arrivals::await_proof;
    fn pass_to_copy(state: &mut State, index: u64, number: u64, departure: &Departure, copy: &Name)
        = arrivals::pass_to_copy;
    fn may_be_former_machine(state: &State, changes: &HostChanges, host: &ArrivedHost) -> bool
        = arrivals::may_be_former_machine;
    fn candidates_in(state: &State, cluster: u64) -> Lookup = |_, cluster| Lookup::Cluster(cluster);
    fn identify(state: &mut State, index: u64, host: &Name, path: &HostPath, key: &str) = proof::identify;
    fn note_new_keys(state: &mut State, path: &HostPath, keys: &[String]) = arrivals::note_new_keys;
    fn revoke_keys(state: &mut State, host: &Name) = arrivals::revoke_keys;
}
