//! Which steps callers may start, if they are operators of only some nodes.

use rscaler_raft::command::{StartRun, What};
use rscaler_raft::model::{
    Action, Argument, Cause, Credential, Kind, Name, NodeSelector, ObjectContent, Place, References, Right,
    Run, Target,
};
use rscaler_raft::state::State;

use super::places::{self, NOW, Site};
use super::{About, OPERATE};
use crate::auth::Caller;
use crate::error::Problem;

impl Caller {
    pub(crate) fn may_start(&self, state: &State, start: &StartRun) -> Result<(), Problem> {
        if self.has(OPERATE) {
            return Ok(());
        }
        let site = Site::new(state, &start.scope, NOW);
        for step in &start.steps {
            let action = match &step.what {
                What::Inline(action) => &**action,
                What::Named(name) => {
                    stored(state, name).ok_or_else(|| Problem::not_found(Kind::Action, name))?
                }
            };
            if let Target::These(nodes) = &step.target {
                for node in nodes {
                    self.need_for(state, OPERATE, &About::Object(Kind::Node, node.clone()))?;
                }
            }
            let all =
                if action.kind.changes_nodes() { " for the whole cluster" } else { " for all these nodes" };
            self.need_at(OPERATE, &site.places(Some(action), &step.target), all)?;
            self.may_give_secrets_of(state, action)?;
        }
        Ok(())
    }

    /// A new run acts on the nodes that have the old names today.
    pub(crate) fn may_repeat(&self, state: &State, run: &Run) -> Result<(), Problem> {
        if self.has(OPERATE) {
            return Ok(());
        }
        self.need_at(
            OPERATE,
            &places::of_run(state, run, NOW),
            " for all nodes that the new run would act on",
        )?;
        // If an admin has set up steps for these nodes, they get the secrets again and again anyway.
        for step in run.steps.iter().filter(|_| matches!(run.cause, Cause::Person(_))) {
            state.plan(&step.plan).map_or(Ok(()), |action| self.may_give_secrets_of(state, action))?;
            for argument in step.with.values() {
                if let Argument::Hidden(Credential::Secret(secret)) = argument {
                    self.may_give(state, secret)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn may_execute(&self, state: &State, trigger: &Name) -> Result<(), Problem> {
        let Some(trigger) = state.trigger(trigger).filter(|trigger| !trigger.steps.is_empty()) else {
            return Ok(());
        };
        let places = places::of_steps(state, Some(&trigger.cluster), &trigger.steps);
        self.need_at(OPERATE, &places, " for all nodes that the steps of this trigger act on")
    }

    /// Whether the caller is an operator of every node that a selector can choose, whichever labels change meanwhile.
    pub(crate) fn operates_all(&self, state: &State, selector: &NodeSelector) -> bool {
        let cluster = selector.cluster.as_ref().map(|cluster| places::of_cluster(state, cluster.as_str()));
        self.has_at(OPERATE, &cluster.unwrap_or_default().selected(&selector.labels))
    }

    /// A script can print the secrets that it gets, or send them anywhere.
    pub(crate) fn may_give(&self, state: &State, secret: &Name) -> Result<(), Problem> {
        if self.has_for(state, Right::Secrets, &About::Object(Kind::Secret, secret.clone())) {
            return Ok(());
        }
        let lack = self.lacks(Right::Secrets, " for that secret");
        Err(Problem::forbidden(format!("the script would get secret `{secret}`: {}", lack.detail)))
    }

    /// The operator of a node can read all that is sent there. So the secrets of other clusters must not be.
    pub(super) fn may_give_secrets_of(&self, state: &State, action: &Action) -> Result<(), Problem> {
        let inner = action.kind.content().inner_steps().iter().filter_map(|name| stored(state, name));
        let mut references = References::default();
        for action in inner.chain([action]).filter(|action| !action.kind.content().is_message()) {
            action.refer(&mut references);
        }
        let mut secrets = references.found.iter().filter(|((kind, _), _)| *kind == Kind::Secret);
        secrets.try_for_each(|((_, secret), _)| self.may_give(state, secret))
    }

    pub(super) fn need_at(&self, right: Right, places: &[Place<'_>], what: &str) -> Result<(), Problem> {
        if self.has_at_all(right, places) { Ok(()) } else { Err(self.lacks(right, what)) }
    }
}

pub(super) fn stored<'a>(state: &'a State, name: &Name) -> Option<&'a Action> {
    state.spec(Kind::Action, name)?.get()
}
