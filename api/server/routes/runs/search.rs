//! The filters of the list of runs.

use std::cell::RefCell;
use std::collections::BTreeMap;

use rscaler_model::{
    Action, ActionKind, Actor, Argument, Arguments, Cause, JobRun, Name, PlanId, Run, RunStep, StepState,
    Target, Value,
};
use rscaler_state::State;
use rscaler_types::{Problem, RunState, Time};

use super::is_about;
use crate::request::Query;

const CAUSES: [&str; 7] = ["person", "trigger", "execute", "schedule", "scaling", "notification", "webhook"];
/// How much of a script is searched, because the state is locked meanwhile.
const SCRIPT_BYTES_MAX: usize = 16 << 10;
/// How much of a parameter's value is searched, because the state is locked meanwhile.
const VALUE_BYTES_MAX: usize = 256;

pub(super) struct Search {
    state: Option<RunState>,
    cluster: Option<Name>,
    node: Option<Name>,
    trigger: Option<Name>,
    schedule: Option<Name>,
    job: Option<Name>,
    held: bool,
    messages_of: Option<Name>,
    action: Option<Name>,
    by: Option<String>,
    /// The text to search for, in lower case.
    text: Option<String>,
    from: Option<Time>,
    to: Option<Time>,
    causes: Option<String>,
    /// Caches whether each action contains the text, because thousands of runs may share one action.
    searched: RefCell<BTreeMap<PlanId, bool>>,
}

impl Search {
    pub(super) fn read(query: &mut Query) -> Result<Search, Problem> {
        let causes = query.text("cause");
        if let Some(wrong) =
            causes.iter().flat_map(|list| list.split(',')).find(|cause| !CAUSES.contains(cause))
        {
            return Err(Problem::malformed(format!(
                "parameter `cause`: `{wrong}` is none of {}",
                CAUSES.join(", ")
            )));
        }
        Ok(Search {
            state: query.word("state")?,
            cluster: query.value("cluster")?,
            node: query.value("node")?,
            trigger: query.value("trigger")?,
            schedule: query.value("schedule")?,
            job: query.value("job")?,
            held: query.flag("held")?,
            messages_of: query.value("messages_of")?,
            action: query.value("action")?,
            by: query.text("by"),
            text: query.text("text").map(|text| text.to_lowercase()),
            from: query.value("from")?,
            to: query.value("to")?,
            causes,
            searched: RefCell::default(),
        })
    }

    pub(super) fn finds(&self, state: &State, run: &Run) -> bool {
        let message_source =
            if let Cause::Notification(message) = &run.cause { Some(&message.source.1) } else { None };
        self.state.is_none_or(|state| RunState::from(run.state) == state)
            && passes(&self.cluster, run.scope.cluster.as_ref())
            && passes(&self.trigger, run.cause.trigger())
            && passes(&self.schedule, run.cause.schedule())
            && passes(&self.job, job_of(state, run))
            && passes(&self.messages_of, message_source)
            && (self.action.is_none() || run.steps.iter().any(|step| step.action == self.action))
            && self.from.is_none_or(|from| from.0 <= run.created)
            && self.to.is_none_or(|to| run.created < to.0)
            && self
                .causes
                .as_ref()
                .is_none_or(|causes| causes.split(',').any(|cause| cause == run.cause.as_str()))
            && self.node.as_ref().is_none_or(|wanted| is_about(run, wanted))
            && (!self.held
                || run.is_paused
                || run.steps.iter().any(|step| step.state == StepState::NeedsApproval))
            && self.by.as_ref().is_none_or(|by| is_called(&run.cause.origin().actor, by))
            && self.text.as_ref().is_none_or(|text| self.mentions(state, run, text))
    }

    fn mentions(&self, state: &State, run: &Run, wanted: &str) -> bool {
        let has = |text: &str| contains_in_any_case(text, wanted);
        let names = [
            run.scope.cluster.as_ref(),
            run.scope.node.as_ref(),
            run.cause.trigger(),
            run.cause.schedule(),
            job_of(state, run),
        ];
        names.into_iter().flatten().any(|name| name.as_str().contains(wanted))
            || run.job.as_ref().is_some_and(|job| has(&job_text(job)))
            || run.reason.as_deref().is_some_and(has)
            || matches!(&run.cause, Cause::Scaling { reason, .. } if has(reason))
            || matches!(&run.cause, Cause::Notification(message) if has(&message.title()))
            || run.steps.iter().any(|step| self.step_mentions(state, step, wanted))
    }

    fn step_mentions(&self, state: &State, step: &RunStep, wanted: &str) -> bool {
        let has = |text: &str| contains_in_any_case(text, wanted);
        let nodes = match &step.target {
            Target::These(nodes) => &nodes[..],
            Target::Named(node) => std::slice::from_ref(node),
            _ => &[],
        };
        let reached = step.all_tasks().filter_map(|id| state.task(id)?.node.as_ref());
        if step.action.iter().chain(nodes).chain(reached).any(|name| name.as_str().contains(wanted))
            || plain_values(&step.with).any(|(name, value)| has(&format!("{name}={value}")))
        {
            return true;
        }
        let mut searched = self.searched.borrow_mut();
        *searched.entry(step.plan).or_insert_with(|| {
            state.plan(&step.plan).is_some_and(|plan| has(&plan.summary()) || has(script(plan)))
        })
    }
}

/// Whether a filter is not set, or has the name that was found.
fn passes(wanted: &Option<Name>, found: Option<&Name>) -> bool {
    wanted.is_none() || wanted.as_ref() == found
}

/// Whether `text` contains `wanted`, ignoring case. `wanted` must be in lower case.
fn contains_in_any_case(text: &str, wanted: &str) -> bool {
    text.to_lowercase().contains(wanted)
}

fn plain_values(with: &Arguments) -> impl Iterator<Item = (&String, &str)> {
    with.iter().filter_map(|(name, argument)| match argument {
        Argument::Text(text) => Some((name, &text[..text.floor_char_boundary(VALUE_BYTES_MAX)])),
        Argument::Hidden(_) | Argument::Erased => None,
    })
}

/// The job with its values and its ref, as in a title, and then the values with their names.
fn job_text(job: &JobRun) -> String {
    let mut words = vec![job.name.to_string()];
    words.extend(plain_values(&job.with).map(|(_, value)| value.to_string()));
    words.extend(job.choices.reference.clone());
    words.extend(plain_values(&job.with).map(|(name, value)| format!("{name}={value}")));
    words.join(" ")
}

fn job_of<'a>(state: &'a State, run: &Run) -> Option<&'a Name> {
    state.job_of(run.id).map(|job| &job.name)
}

/// Whether `wanted` is the actor's name, either alone or in the form that the API shows.
fn is_called(actor: &Actor, wanted: &str) -> bool {
    let name = match actor {
        Actor::User(name) | Actor::Token(name) => name.as_str(),
        Actor::Federated(_, name) => name,
        Actor::System | Actor::Peer(_) => return false,
    };
    name.eq_ignore_ascii_case(wanted) || actor.to_string() == wanted
}

fn script(action: &Action) -> &str {
    let ActionKind::Command(command) = &action.kind else { return "" };
    let Value::Inline(script) = &command.script else { return "" };
    &script[..script.floor_char_boundary(SCRIPT_BYTES_MAX)]
}
