//! Checks the current rights of the person or program that started a run, while the run is in progress.

use rscaler_model::{Actor, Grant, Kind, Name, Origin, Place, Right, Role, RunId, User};
use rscaler_state::State;

use super::caller;
use super::places;
use rscaler_types::ResourceRef;

/// Whether the sender of a request may currently run commands on `node`. Within a run, a grant for the run's job also counts.
/// The control plane itself may run them on any host.
pub fn may_operate(state: &State, origin: &Origin, node: &Name, run: Option<RunId>) -> bool {
    if !origin.actor.is_client() {
        return true;
    }
    let about = ResourceRef::Object(Kind::Node, node.clone());
    let Some(mut places) = places::of(state, &about) else { return false };
    if let Some(run) = run {
        places = places::in_job_of(state, run, places);
    }
    // Check the user's rights and not the login's token, because a run continues after the user has logged out.
    let token = match &origin.actor {
        Actor::User(name) => {
            let user = state.spec(Kind::User, name).and_then(|spec| spec.get::<User>());
            return user.is_some_and(|user| {
                user.rights
                    .grants(|group| caller::rights_of_group(state, group))
                    .any(|grant| lets_operate(grant, &places))
            });
        }
        Actor::Token(name) => Some(name),
        _ => origin.token_name(),
    };
    let caller = token.and_then(|token| caller::caller(state, token));
    caller.is_some_and(|caller| caller.grants.iter().any(|grant| lets_operate(grant, &places)))
}

fn lets_operate(grant: &Grant, places: &[Place<'_>]) -> bool {
    grant.gives(Right::Role(Role::Operator)) && places.iter().all(|place| grant.covers(place))
}
