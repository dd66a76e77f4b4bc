//! Reads what a test of a trigger is about. The same rules apply to its documents as if they were saved.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::{Change, Expect};
use rscaler_model::{Counter, CounterSource, Kind, Name, Spec, Trigger};
use rscaler_types::{Document, Draft, FieldError, Problem, TestTrigger, read_document};
use serde_json::Value;

use crate::request::{Request, missing};

const COUNTERS_MAX: usize = 16;

pub(super) struct Tested {
    pub(super) trigger: Trigger,
    /// The counters of the request that the trigger reads.
    pub(super) computed: BTreeMap<Name, Arc<Counter>>,
}

impl Tested {
    pub(super) fn read(request: &Request, name: &Name, body: TestTrigger) -> Result<Tested, Problem> {
        if body.counters.len() > COUNTERS_MAX {
            return Err(Problem::field("/counters", "at most 16"));
        }
        let mut computed = BTreeMap::new();
        let mut changes = Vec::new();
        for (position, document) in body.counters.iter().enumerate() {
            let at = format!("/counters/{position}");
            let Draft { name, labels, description, spec } = draft::<rscaler_types::Counter>(document, &at)?;
            let name = name.ok_or_else(|| Problem::field(format!("{at}/name"), "this field is needed"))?;
            let counter = Arc::new(Counter::try_from(spec).map_err(|errors| under(&at, errors))?);
            if !matches!(counter.source, CounterSource::Query(_)) {
                return Err(Problem::field(
                    format!("{at}/type"),
                    "only the past of the type `query` can be computed",
                ));
            }
            computed.insert(name.clone(), Arc::clone(&counter));
            changes.push(Change::Put {
                name,
                spec: Spec::Counter(counter),
                labels,
                description,
                expect: Expect::Any,
            });
        }
        let trigger = if let Some(document) = &body.trigger {
            let Draft { labels, description, spec, .. } =
                draft::<rscaler_types::Trigger>(document, "/trigger")?;
            let trigger = Trigger::try_from(spec).map_err(|errors| under("/trigger", errors))?;
            let spec = Spec::Trigger(Box::new(trigger.clone()));
            changes.push(Change::Put { name: name.clone(), spec, labels, description, expect: Expect::Any });
            trigger
        } else {
            request
                .ctx
                .handle()
                .read(|state| state.spec(Kind::Trigger, name)?.get().cloned())
                .ok_or_else(|| missing(Kind::Trigger, name))?
        };
        if !changes.is_empty() {
            check(request, &changes, body.counters.len())?;
        }
        computed.retain(|name, _| trigger.when().iter().any(|condition| condition.counter == *name));
        Ok(Tested { trigger, computed })
    }
}

/// Validates the changes as if they were saved. The first `counters` changes are those of counters.
fn check(request: &Request, changes: &[Change], counters: usize) -> Result<(), Problem> {
    let Err(rejection) = request.ctx.handle().read(|state| state.preview(changes)) else { return Ok(()) };
    if rejection.fields.is_empty() {
        return Err(rejection.into());
    }
    let placed = rejection.fields.into_iter().map(|error| {
        let position = error.document as usize;
        let at = if position < counters { format!("/counters/{position}") } else { "/trigger".to_string() };
        FieldError::new(at + &error.pointer, error.detail)
    });
    Err(Problem::invalid(placed.collect()))
}

fn draft<T: Document>(document: &Value, at: &str) -> Result<Draft<T>, Problem> {
    let document = rscaler_documents::parse_json_body(document.to_string().as_bytes())?;
    read_document::<T>(document.to_document_of(T::KIND)).map_err(|errors| under(at, errors))
}

fn under(at: &str, errors: Vec<FieldError>) -> Problem {
    Problem::invalid(
        errors
            .into_iter()
            .map(|error| FieldError::new(format!("{at}{}", error.pointer), error.detail))
            .collect(),
    )
}
