//! What a task knows about its run: the values of its parameters, and the variables `RSCALER_*`.

use crate::State;
use crate::triggers::firing;
use rscaler_model::{Actor, Alert, Argument, Arguments, Cause, Run, Task};

/// The maximum number of runs that are followed back through a chain of retries to find the original run.
const RETRIES_FOLLOWED: usize = 32;

impl State {
    /// The values of the parameters of a task's action, with their defaults. A parameter without a value is left out,
    /// and so is a default that the result of an earlier step replaces.
    pub fn arguments_of(&self, task: &Task) -> Arguments {
        let step = self.run(task.run).and_then(|run| run.steps.get(task.step as usize));
        let Some((step, action)) = step.and_then(|step| Some((step, self.plan(&step.plan)?))) else {
            return Arguments::new();
        };
        let values = action.parameters.iter().filter_map(|parameter| {
            let mut earlier = self.steps_with_results(task);
            let is_result = earlier
                .any(|(_, step, variable)| step.has_tasks() && *variable == parameter.name)
                || self.run(task.run).is_some_and(|run| run.results.contains_key(&parameter.name));
            let default = if is_result { None } else { parameter.default.as_ref() };
            let given = step.with.get(&parameter.name).cloned();
            let value = given
                .or_else(|| self.secret_result(task, &parameter.name))
                .or_else(|| default.cloned().map(Argument::Text));
            Some((parameter.name.clone(), value?))
        });
        values.collect()
    }

    /// Returns the cause of the original run, because a retry acts for the same reason as the run that it repeats.
    pub(crate) fn first_cause<'a>(&'a self, run: &'a Run) -> &'a Cause {
        &self.first_run(run).cause
    }

    pub(crate) fn first_run<'a>(&'a self, run: &'a Run) -> &'a Run {
        let repeated = std::iter::successors(Some(run), |run| self.run(run.retry_of?).map(|run| &**run));
        repeated.take(RETRIES_FOLLOWED).last().unwrap_or(run)
    }

    /// A variable `RSCALER_LABEL_name` for each label of the alert that a task repairs.
    pub fn labels_for(&self, task: &Task) -> Vec<(String, String)> {
        let alert = self.run(task.run).and_then(|run| self.repaired_by(run));
        alert
            .into_iter()
            .flat_map(|alert| &alert.labels)
            .map(|(name, value)| label_variable(name, value))
            .collect()
    }

    fn repaired_by<'a>(&'a self, run: &'a Run) -> Option<&'a Alert> {
        let first = self.first_run(run);
        first.cause.trigger().and_then(|_| self.alert_of_run(first.id))
    }

    /// The variables that tell a script where and why it runs.
    pub fn context_of(&self, task: &Task) -> Vec<(&'static str, String)> {
        let Some(run) = self.run(task.run) else { return Vec::new() };
        let mut all =
            vec![("RSCALER_RUN", run.id.to_string()), ("RSCALER_CAUSE", run.cause.as_str().to_string())];
        all.extend(task.node.as_ref().map(|node| ("RSCALER_NODE", node.to_string())));
        let own_cluster = task.node.as_ref().and_then(|node| Some(&self.node(node)?.cluster));
        all.extend(
            own_cluster
                .or(run.scope.cluster.as_ref())
                .map(|cluster| ("RSCALER_CLUSTER", cluster.to_string())),
        );
        match run.cause.origin().actor {
            Actor::User(name) | Actor::Token(name) => all.push(("RSCALER_USER", name.to_string())),
            Actor::Federated(_, user) => all.push(("RSCALER_USER", user.to_string())),
            Actor::System | Actor::Peer(_) => {}
        }
        all.extend(self.job_of(run.id).map(|job| ("RSCALER_JOB", job.name.to_string())));
        // A step for the members or a machine of one cluster may run on a node of another.
        all.extend(
            run.scope
                .cluster
                .as_ref()
                .filter(|of_run| own_cluster.is_some_and(|own| own != *of_run))
                .map(|cluster| ("RSCALER_FOR_CLUSTER", cluster.to_string())),
        );
        if let Some(machine) = self.machine_of_step(run, task.step) {
            all.push(("RSCALER_MACHINE", machine.to_string()));
            all.extend(self.node(machine).map(|node| ("RSCALER_MACHINE_ADDRESS", node.hostname.clone())));
        }
        let action = run.steps.get(task.step as usize).and_then(|step| step.action.as_ref());
        all.extend(self.members_for(run, action).map(|members| ("RSCALER_MEMBERS", members)));
        let cause = self.first_cause(run);
        match cause {
            Cause::Schedule { schedule, .. } | Cause::ExecuteSchedule { schedule, .. } => {
                all.push(("RSCALER_SCHEDULE", schedule.to_string()))
            }
            Cause::Trigger { trigger, .. } | Cause::Execute { trigger, .. } => {
                all.push(("RSCALER_TRIGGER", trigger.to_string()));
                all.extend(run.scope.node.as_ref().map(|node| ("RSCALER_FIRING_NODE", node.to_string())));
            }
            Cause::Person(_) | Cause::Scaling { .. } | Cause::Notification(_) | Cause::Webhook { .. } => {}
        }
        let (trigger, evidence) = match cause {
            Cause::Trigger { trigger, evidence } if !evidence.is_empty() => (trigger, evidence),
            _ => {
                let value = self.repaired_by(run).and_then(Alert::value);
                all.extend(value.map(|value| ("RSCALER_VALUE", value.to_string())));
                return all;
            }
        };
        let compared = match self.conditions_of(trigger) {
            Some(trigger) => firing::compared(trigger, evidence).first().copied(),
            None => evidence.last().map(|sample| (sample, None)),
        };
        if let Some((sample, condition)) = compared {
            all.push(("RSCALER_COUNTER", sample.series.counter.to_string()));
            all.extend(
                sample.series.own_labels.as_ref().map(|name| ("RSCALER_INSTANCE", name.replace('\0', ""))),
            );
            all.extend(sample.value.map(|value| ("RSCALER_VALUE", value.to_string())));
            all.extend(condition.map(|condition| ("RSCALER_THRESHOLD", condition.threshold.to_string())));
        }
        all
    }
}

fn label_variable(name: &str, value: &str) -> (String, String) {
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    (format!("RSCALER_LABEL_{name}"), value.replace('\0', ""))
}
