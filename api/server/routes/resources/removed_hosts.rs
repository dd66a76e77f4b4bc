//! Skips the documents of hosts that scaling or an inventory has removed since they were exported. Applying them would create hosts without
//! a machine. A document with `version: 0` is not an export: it asks for a new host, as `rscaler create` does.

use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_model::{Cluster, FollowedInventory, Kind, Name, Node, Spec};
use rscaler_state::State;
use rscaler_types::{Applied, Fields, Problem, ResourceRef};

use super::convert;
use super::documents::Wanted;
use crate::request::Request;

/// The skipped documents, each with its position in the request and the reason.
pub(super) struct RemovedHosts(Vec<(usize, &'static str, Name)>);

impl RemovedHosts {
    pub(super) fn take_from(request: &Request, documents: &mut Vec<Wanted>) -> Result<RemovedHosts, Problem> {
        let caller = request.caller()?;
        let removed: Vec<_> = documents
            .iter()
            .enumerate()
            .filter_map(|(at, document)| {
                Some((at, why_removed(request, caller, document)?, document.name.clone()))
            })
            .collect();
        removed.iter().rev().for_each(|(at, ..)| drop(documents.remove(*at)));
        Ok(RemovedHosts(removed))
    }

    /// Inserts the skipped documents into the result, so that all positions match those in the request.
    pub(super) fn put_back(self, result: Result<Vec<Applied>, Problem>) -> Result<Vec<Applied>, Problem> {
        let mut applied = result.map_err(|mut problem| {
            problem.errors.iter_mut().for_each(|error| error.pointer = self.pointer(&error.pointer));
            problem
        })?;
        for (at, why, name) in self.0 {
            let warning =
                format!("host `{name}` is left out, because {why}. If you do want it, use `rscaler create`");
            let passed = Applied {
                kind: Kind::Node.as_str().to_string(),
                name: name.to_string(),
                effect: "unchanged".to_string(),
                version: 0,
                diff: Vec::new(),
                token: None,
                warnings: vec![warning],
            };
            applied.insert(at.min(applied.len()), passed);
        }
        Ok(applied)
    }

    fn pointer(&self, pointer: &str) -> String {
        let first = pointer.split('/').nth(1).unwrap_or_default();
        let Ok(position) = first.parse::<usize>() else { return pointer.to_string() };
        let position =
            self.0.iter().fold(position, |position, (at, ..)| position + usize::from(*at <= position));
        format!("/{position}{}", &pointer[1 + first.len()..])
    }
}

/// Why the host of a document no longer exists. `None` for other documents, and if the caller may not see the host's cluster.
fn why_removed(request: &Request, caller: &Caller, document: &Wanted) -> Option<&'static str> {
    let Wanted { kind, name, body } = document;
    // The label value `true` does not count. A person writes it to hand a host over to the inventory.
    let key = body["labels"][FollowedInventory::HOST].as_str();
    let was_listed = key.is_some_and(|key| key != "true");
    // Launched machines are named after their cluster. Checking the name first avoids reading all other documents twice.
    let was_launched =
        body["cluster"].as_str().is_some_and(|cluster| name.as_str().starts_with(&format!("{cluster}-")));
    let may_be_removed = *kind == Kind::Node && body["version"] != 0 && (was_listed || was_launched);
    if !may_be_removed {
        return None;
    }
    let draft = convert::read(*kind, body.clone()).ok()?;
    let Fields::Ready(Spec::Node(node)) = draft.spec else { return None };
    let cluster = ResourceRef::Object(Kind::Cluster, node.cluster.clone());
    request.ctx.handle().read(|state| {
        let spec = state.spec(Kind::Cluster, &node.cluster).and_then(Spec::get::<Cluster>);
        let follows = spec.is_some_and(|cluster| cluster.inventory.is_some());
        let why = if was_removed(state, name, &node) {
            "scaling has removed it"
        } else if was_listed && follows && state.node(name).is_none() {
            "its cluster's inventory decides whether it exists"
        } else {
            return None;
        };
        caller.has_for(state, VIEW, &cluster).then_some(why)
    })
}

/// Whether this host was deleted together with its machine, and has not been added again.
fn was_removed(state: &State, name: &Name, node: &Node) -> bool {
    let is_other = |present: &Node| state.machine(name).is_some() && present.hostname != node.hostname;
    state.node(name).is_none_or(is_other)
        && state.removed_hosts(&node.cluster).any(|(old, hostname)| old == name && *hostname == node.hostname)
}
