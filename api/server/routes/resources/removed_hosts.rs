//! An old export has hosts that scaling has removed since. Applied again, they would be members without a machine.
//! A document with `version: 0` is no export: it asks for a new host, as `rscaler create` does.

use rscaler_access::VIEW;
use rscaler_model::{Kind, Name, Spec};
use rscaler_types::{Applied, Fields, Problem, ResourceRef};

use super::convert;
use super::documents::Wanted;
use crate::request::Request;

/// The documents that are passed over, each with its position among all.
pub(super) struct RemovedHosts(Vec<(usize, Name)>);

impl RemovedHosts {
    pub(super) fn take_from(request: &Request, documents: &mut Vec<Wanted>) -> Result<RemovedHosts, Problem> {
        let caller = request.caller()?;
        let is_removed = |Wanted { kind, name, body }: &Wanted| {
            // Machines are named after their cluster. Other documents need not be read twice.
            let may_be = *kind == Kind::Node
                && body["version"] != 0
                && body["cluster"].as_str().is_some_and(|it| name.as_str().starts_with(&format!("{it}-")));
            let draft = may_be.then(|| convert::read(*kind, body.clone()).ok()).flatten();
            let Some(Fields::Ready(Spec::Node(node))) = draft.map(|draft| draft.spec) else { return false };
            let cluster = ResourceRef::Object(Kind::Cluster, node.cluster.clone());
            request
                .ctx
                .handle()
                .read(|state| state.was_removed(name, &node) && caller.has_for(state, VIEW, &cluster))
        };
        let removed: Vec<_> = documents
            .iter()
            .enumerate()
            .filter(|(_, it)| is_removed(it))
            .map(|(at, it)| (at, it.name.clone()))
            .collect();
        removed.iter().rev().for_each(|(at, _)| drop(documents.remove(*at)));
        Ok(RemovedHosts(removed))
    }

    /// Gives the result for the other documents their positions among all.
    pub(super) fn put_back(self, result: Result<Vec<Applied>, Problem>) -> Result<Vec<Applied>, Problem> {
        let mut applied = result.map_err(|mut problem| {
            problem.errors.iter_mut().for_each(|error| error.pointer = self.pointer(&error.pointer));
            problem
        })?;
        for (at, name) in self.0 {
            let warning = format!(
                "host `{name}` is left out, because scaling has removed it. If you do want it, use `rscaler create`"
            );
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
            self.0.iter().fold(position, |position, (at, _)| position + usize::from(*at <= position));
        format!("/{position}{}", &pointer[1 + first.len()..])
    }
}
