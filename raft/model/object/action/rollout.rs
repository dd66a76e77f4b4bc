//! What the fields of a rollout mean for Fabric and Ansible, which go from host to host by themselves.

use super::{Action, Fab, Spread};

impl Spread {
    /// Whether nodes have to wait for the results of others.
    pub fn is_rolling(&self) -> bool {
        self.canary > 0 || self.batch > 0 || self.health.is_some()
    }

    /// Returns whether the step continues after some failures, but stops if there are too many.
    pub fn tolerates_failures(&self) -> bool {
        (1..100).contains(&self.max_failures_percent)
    }
}

impl Action {
    /// Returns whether one `fab` process serves all nodes of a step, as when a person runs `fab` in a checkout. These nodes then share a
    /// single task.
    pub fn is_one_fab(&self) -> bool {
        if !self.kind.is_fabric() {
            return false;
        }
        match self.kind.fab() {
            Some(fab) => fab == Fab::One,
            None => {
                self.kind.in_project().is_some() && self.spread.parallelism == 0 && !self.spread.is_rolling()
            }
        }
    }

    /// Returns the spread that makes one `fab` per host as safe as one `fab` for all hosts: the hosts run one at a time, and the
    /// first failure ends the step, unless the action says otherwise. Returns `None` if the action's own spread needs no change.
    pub fn careful_spread(&self) -> Option<Spread> {
        let fab = self.kind.fab();
        let mut spread = self.spread.clone();
        if !self.kind.is_fabric() || fab == Some(Fab::One) {
            return None;
        }
        // Without a project or the field `fab`, hosts have always run in parallel, regardless of failures on other hosts.
        let is_independent = fab.is_none() && self.kind.in_project().is_none();
        let counts_failures = spread.tolerates_failures() && !is_independent
            || fab.is_some() && spread.max_failures_percent == 0;
        if spread.parallelism == 0 && (spread.is_rolling() || counts_failures) {
            spread.parallelism = 1;
        }
        let stops =
            spread.is_rolling() || spread.parallelism == 1 || spread.parallelism > 0 && !is_independent;
        if stops && spread.max_failures_percent == 100 {
            spread.max_failures_percent = 0;
        }
        (spread != self.spread).then_some(spread)
    }

    /// Returns a field that has no effect because one process serves all hosts, together with advice on what to do instead.
    pub fn idle_field(&self) -> Option<(&'static str, &'static str)> {
        let is_playbook = self.kind.is_playbook();
        self.idle_field_if(self.spread.batch > 0 && !is_playbook)
            .filter(|(field, _)| !is_playbook || *field != "max_failures")
    }

    pub(crate) fn idle_field_if(&self, has_batch: bool) -> Option<(&'static str, &'static str)> {
        let field = self.field_between_nodes(has_batch)?;
        if self.kind.is_playbook() {
            return Some((field, "Ansible goes from host to host by itself: write `serial` in the play"));
        }
        let advice = "one `fab` for all hosts can't do this: with `fab: each`, the hosts take turns and the field holds";
        (self.kind.fab() == Some(Fab::One)).then_some((field, advice))
    }

    /// Returns a warning about what `batch` means for a playbook.
    pub fn playbook_warning(&self) -> Option<&'static str> {
        (self.kind.is_playbook() && self.spread.batch > 0).then_some(
            "`batch` is the `serial` of each play that has none, so `run_once` tasks run once per batch, and later hosts have no facts yet: to choose otherwise, write `serial` in the play, where 0 means all hosts",
        )
    }

    /// Returns why the action can't run without a target, or `None` if its script may choose the hosts.
    pub fn why_needs_target(&self) -> Option<String> {
        if !self.kind.is_fabric() && !self.kind.is_playbook() {
            return Some("only Fabric scripts and playbooks can choose their own hosts".to_string());
        }
        let each = (self.kind.fab() == Some(Fab::Each)).then_some("fab: each");
        let field = self.field_between_nodes(self.spread.batch > 0).or(each)?;
        Some(format!("for `{field}`, the hosts must be known before the script begins"))
    }

    /// Returns the first field that is set and requires rscaler to decide, after one node, whether to continue with the next.
    fn field_between_nodes(&self, has_batch: bool) -> Option<&'static str> {
        let spread = &self.spread;
        let fields = [
            ("canary", spread.canary > 0),
            ("batch", has_batch),
            ("health", spread.health.is_some()),
            // A limit of 0 means: stop at the first failure. rscaler has to enforce this only for a playbook, because a single
            // `fab` process stops at the first failure by itself.
            (
                "max_failures",
                spread.tolerates_failures() || spread.max_failures_percent == 0 && self.kind.is_playbook(),
            ),
        ];
        fields.into_iter().find_map(|(field, is_set)| is_set.then_some(field))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{action, action_kinds};
    use crate::{ActionKind, ProjectAction, Tool, Value};

    fn fabric(is_project: bool, fab: Option<Fab>, spread: Spread) -> Action {
        let kinds = action_kinds();
        let script = kinds
            .iter()
            .find_map(|kind| if let ActionKind::Fabric(script) = kind { Some(script.clone()) } else { None });
        let script = script.expect("an example");
        let project = kinds.iter().find_map(ActionKind::in_project);
        let script = crate::FabricAction { fab, ..script };
        let kind = match project {
            Some(project) if is_project => ActionKind::InProject(Box::new(ProjectAction {
                tool: Tool::Fabric(script),
                ..project.clone()
            })),
            _ => ActionKind::Fabric(script),
        };
        Action { kind, spread, ..action() }
    }

    #[test]
    fn in_a_rollout_the_nodes_run_in_sequence_and_the_first_failure_ends_it() {
        let plain = Spread::default;
        let health = Some(Value::Inline("true".to_string()));
        for (is_project, fab, spread, careful) in [
            (true, None, plain(), (0, 100)),
            (true, None, Spread { health, ..plain() }, (1, 0)),
            (true, None, Spread { parallelism: 3, ..plain() }, (3, 0)),
            (true, None, Spread { max_failures_percent: 50, ..plain() }, (1, 50)),
            (false, None, plain(), (0, 100)),
            (false, None, Spread { parallelism: 3, ..plain() }, (3, 100)),
            (false, None, Spread { parallelism: 1, ..plain() }, (1, 0)),
            (false, None, Spread { canary: 1, ..plain() }, (1, 0)),
            (false, Some(Fab::Each), plain(), (0, 100)),
            (
                false,
                Some(Fab::Each),
                Spread { batch: 4, parallelism: 2, max_failures_percent: 25, ..plain() },
                (2, 25),
            ),
            (false, Some(Fab::One), Spread { parallelism: 3, ..plain() }, (3, 100)),
        ] {
            let action = fabric(is_project, fab, spread.clone());
            let found = action.careful_spread().unwrap_or(action.spread.clone());
            assert_eq!(
                (found.parallelism, found.max_failures_percent),
                careful,
                "{is_project} {fab:?} {spread:?}"
            );
            assert_eq!(Action { spread: found, ..action }.careful_spread(), None, "a retry changes nothing");
        }
    }
}
