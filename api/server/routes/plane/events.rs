//! Events: a history of what users, triggers and peers did, and the export of the audit trail.

use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream;
use rscaler_handle::Handle;
use rscaler_model::{Actor, EventId, EventSource, FactType, Kind, Name, RunId, Target, facts};
use rscaler_state::{OldEvents, State};
use warp::http::{HeaderValue, header};

use crate::request::{Query, Request};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::{PAGE_BYTES_MAX, cursor, revised_fields, weight};
use crate::routes::runs::is_about;
use crate::routes::samples::moment;
use crate::routes::stream::{Form, StreamError, reserve};
use rscaler_access::caller::Caller;
use rscaler_access::{Access, redact_event};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{Event, EventType, List};

/// How many events are looked at while the state is locked.
const SCANNED_AT_ONCE: usize = 2_000;
/// How many events an export renders at once. Each may have two objects of 128 KiB.
const EXPORTED_AT_ONCE: usize = 32;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        with_filters(Endpoint::get("/api/v1/events", Access::VIEWER.somewhere(), "Lists events, newest first", list))
            .pages()
            .query("audit", "`true`: only the audit trail, which has what people and their programs did.")
            .answers::<List<Event>>(200, "One page of the list."),
        with_filters(Endpoint::get("/api/v1/events/export", Access::VIEWER, "Exports the audit trail, oldest first", export))
            .describe("One event on each line, up to the newest one at the time of the request. The hash chain is complete only if you give no filters.")
            .query("after", "Only events whose `audit.number` is greater, to continue an earlier export.")
            .answers_as(200, "JSON lines.", "application/x-ndjson"),
    ]
}

fn with_filters(endpoint: Endpoint) -> Endpoint {
    endpoint
        .query("fact", "Only events whose `fact.type` is one of these, with commas between them, such as `incident-closed`.")
        .query("host", "Only events whose fact names this host.")
        .query("cluster", "Only events of this cluster and its hosts.")
        .query("run", "Only events whose fact names this run.")
        .query("incident", "Only events of this incident.")
        .query("type", "Only events of this type.")
        .query("actor", "Only what this actor did: `user/NAME`, `token/NAME`, `oidc/PROVIDER/NAME`, `peer/ID`, `system`.")
        .query("address", "Only events that were caused from this IP address.")
        .query("token", "Only what was requested with the token, login or browser session of this name.")
        .query("object", "Only events about this kind of object, such as `node`.")
        .query(
            "name",
            "Only events about the object with this name. With `object`, also those of the kept runs that were started for this host \
             or cluster, or with this action.",
        )
        .query(
            "from",
            "Only events since this time: RFC 3339, ms since the Unix epoch, or relative to now, such as `-1h`.",
        )
        .query("to", "Only events before this time.")
}

/// The parameters that select by an event's fact.
#[derive(Default, PartialEq)]
struct FactFilter {
    types: Option<Vec<FactType>>,
    host: Option<Name>,
    cluster: Option<Name>,
    run: Option<RunId>,
    incident: Option<u64>,
}

impl FactFilter {
    fn read(query: &mut Query) -> Result<FactFilter, Problem> {
        Ok(FactFilter {
            types: query.text("fact").map(|list| list.split(',').map(fact_type).collect()).transpose()?,
            host: query.value("host")?,
            cluster: query.value("cluster")?,
            run: query.value("run")?,
            incident: query.value("incident")?,
        })
    }

    fn is_empty(&self) -> bool {
        *self == FactFilter::default()
    }

    fn passes(&self, event: &rscaler_model::Event) -> bool {
        let fact = facts::of(event);
        self.types.as_ref().is_none_or(|types| types.contains(&fact.kind))
            && (self.host.is_none() || self.host == fact.host)
            && (self.cluster.is_none() || self.cluster == fact.cluster)
            && (self.run.is_none() || self.run == fact.run)
            && self.incident.is_none_or(|incident| facts::has_incident(&fact, incident))
    }
}

fn fact_type(word: &str) -> Result<FactType, Problem> {
    serde_json::from_value(word.into()).map_err(|_| {
        Problem::malformed("parameter `fact` takes types such as `incident-closed`, with commas")
    })
}

struct Filter {
    fact: FactFilter,
    old_events: OldEvents,
    kind: Option<EventType>,
    actor: Option<String>,
    address: Option<IpAddr>,
    token: Option<Name>,
    object: Option<Kind>,
    name: Option<Name>,
    times: Range<i64>,
}

impl Filter {
    fn read(query: &mut Query, now: i64) -> Result<Filter, Problem> {
        Ok(Filter {
            fact: FactFilter::read(query)?,
            old_events: OldEvents::default(),
            kind: query.word("type")?,
            actor: query.text("actor"),
            address: query.value("address")?,
            token: query.value("token")?,
            object: query.text("object").map(|word| parse_kind(&word)).transpose()?,
            name: query.value("name")?,
            times: moment(query, "from", now)?.unwrap_or(i64::MIN)
                ..moment(query, "to", now)?.unwrap_or(i64::MAX),
        })
    }

    fn passes(&self, caller: &Caller, state: &State, event: &rscaler_model::Event) -> bool {
        self.times.contains(&event.at.0)
            && self.kind.is_none_or(|kind| kind == (&event.kind).into())
            && self.address.is_none_or(|address| event.origin.address == Some(address))
            && self.token.as_ref().is_none_or(|token| event.origin.token_name() == Some(token))
            && self.actor.as_ref().is_none_or(|actor| event.origin.actor.to_string() == *actor)
            && self.fits_object(state, event)
            && self.fits_fact(caller, state, event)
    }

    /// Whether an event's fact passes the filter. The filter sees the redacted fact, so that it can't reveal a field that the caller may
    /// not see.
    fn fits_fact(&self, caller: &Caller, state: &State, event: &rscaler_model::Event) -> bool {
        self.fact.is_empty()
            || self.fact.passes(&redact_event(caller, state, &self.old_events.complete(state, event)))
    }

    fn fits_object(&self, state: &State, event: &rscaler_model::Event) -> bool {
        if self.object.is_none() && self.name.is_none() {
            return true;
        }
        // The kind of an incident's event names its host or cluster, but it is also part of its trigger's history.
        if self.object == Some(Kind::Trigger)
            && let EventSource::Trigger(trigger) = event.source()
        {
            return self.name.as_ref().is_none_or(|wanted| *wanted == trigger);
        }
        let about = match &event.kind {
            rscaler_model::EventKind::LoginFailed(Some(user)) => {
                Some(ResourceRef::Object(Kind::User, user.clone()))
            }
            rscaler_model::EventKind::LoggedIn | rscaler_model::EventKind::LoggedOut => {
                match &event.origin.actor {
                    Actor::User(user) => Some(ResourceRef::Object(Kind::User, user.clone())),
                    _ => None,
                }
            }
            other => ResourceRef::of_event(other),
        };
        match (about, self.object, &self.name) {
            (Some(ResourceRef::Object(kind, name)), object, wanted) => {
                object.is_none_or(|object| object == kind)
                    && wanted.as_ref().is_none_or(|wanted| *wanted == name)
            }
            (Some(ResourceRef::Run(run)), Some(kind), Some(name)) => {
                state.run(run).is_some_and(|run| match kind {
                    Kind::Node => is_about(run, name) || includes(state, run, name),
                    Kind::Cluster => run.scope.cluster.as_ref() == Some(name),
                    Kind::Action => run.steps.iter().any(|step| step.action.as_ref() == Some(name)),
                    _ => false,
                })
            }
            _ => false,
        }
    }
}

fn parse_kind(word: &str) -> Result<Kind, Problem> {
    Kind::meant_by(word)
        .ok_or_else(|| Problem::malformed("parameter `object` must be a kind of object, such as `node`"))
}

/// Whether a step of the run acts on the node's whole cluster, or on labels that the node has now.
fn includes(state: &State, run: &rscaler_model::Run, name: &Name) -> bool {
    let (Some(object), Some(node)) = (state.object(Kind::Node, name), state.node(name)) else { return false };
    object.meta.created <= run.finished.unwrap_or(object.meta.created)
        && run.steps.iter().any(|step| match &step.target {
            Target::Cluster | Target::OtherNodes => run.scope.cluster.as_ref() == Some(&node.cluster),
            Target::Named(named) => named == name,
            Target::Selected(selector) => {
                selector.cluster.as_ref().is_none_or(|cluster| *cluster == node.cluster)
                    && selector.labels.matches(&object.meta.labels)
                    && selector.name_filter()(name)
            }
            _ => false,
        })
}

/// Returns up to `most` events that pass the filter, and the last event that was examined. Returns `None` if there was no event to
/// examine.
fn next_matches<'a>(
    events: impl Iterator<Item = &'a Arc<rscaler_model::Event>>,
    most: usize,
    passes: impl Fn(&rscaler_model::Event) -> bool,
) -> (Vec<Arc<rscaler_model::Event>>, Option<EventId>) {
    let mut last = None;
    let scanned = events.take(SCANNED_AT_ONCE).inspect(|event| last = Some(event.id));
    let found = scanned.filter(|event| passes(event)).take(most).cloned().collect();
    (found, last)
}

/// The newest `most` events before `before` that pass, and that the caller may see.
pub(crate) async fn newest_matches(
    request: &Request,
    mut before: Option<EventId>,
    most: usize,
    passes: impl Fn(&State, &rscaler_model::Event) -> bool,
) -> Result<Vec<Arc<rscaler_model::Event>>, Problem> {
    let caller = request.caller()?;
    let mut found = Vec::new();
    while found.len() < most {
        let (more, last) = request.ctx.handle().read(|state| {
            next_matches(state.events_before(before), most - found.len(), |event| {
                passes(state, event) && caller.sees_event(state, event)
            })
        });
        found.extend(more);
        let Some(last) = last else { break };
        before = Some(last);
        tokio::task::yield_now().await;
    }
    Ok(found)
}

fn show(handle: &Handle, caller: &Caller, event: &rscaler_model::Event) -> Result<Event, Problem> {
    Ok(Event { changes: revised_fields(handle, caller, event)?, ..Event::from(event) })
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<EventId>(&mut query)?;
    let only_audit = query.flag("audit")?;
    let filter = Filter::read(&mut query, request.ctx.now().0)?;
    query.finish()?;
    let caller = request.caller()?;
    let found = newest_matches(&request, before, limit + 1, |state, event| {
        (!only_audit || event.link.is_some()) && filter.passes(caller, state, event)
    })
    .await?;
    let mut items = Vec::new();
    let mut bytes = 0;
    for event in &found {
        if items.len() == limit || bytes > PAGE_BYTES_MAX {
            break;
        }
        let event = request.ctx.handle().read(|state| {
            redact_event(caller, state, &filter.old_events.complete(state, event)).into_owned()
        });
        let shown = show(request.ctx.handle(), caller, &event)?;
        bytes += shown
            .changes
            .iter()
            .flat_map(|change| change.before.iter().chain(&change.after))
            .map(weight)
            .sum::<usize>();
        items.push(shown);
    }
    let has_more = items.len() < found.len();
    let next = if has_more { items.last().map(|last| last.id.to_string()) } else { None };
    reply::ok(&List { items, next })
}

async fn export(request: Request) -> Answer {
    let mut query = request.query()?;
    let after = query.value::<u64>("after")?.unwrap_or(0);
    let filter = Filter::read(&mut query, request.ctx.now().0)?;
    query.finish()?;
    let stream_permit = reserve(&request)?;
    let handle = request.ctx.handle().clone();
    let last = handle.read(|state| state.last_link().number);
    if after > last {
        return Err(Problem::conflict(format!(
            "the audit trail ends at number {last}, before {after}: after a restore, export it from its beginning"
        )));
    }
    let caller = Caller::clone(request.caller()?);
    let numbers = after + 1..=last;
    let mut from = EventId(0);
    let pieces = std::iter::from_fn(move || {
        let (found, last) = handle.read(|state| {
            next_matches(state.events_after(from), EXPORTED_AT_ONCE, |event| {
                event.link.as_ref().is_some_and(|link| numbers.contains(&link.number))
                    && filter.passes(&caller, state, event)
            })
        });
        from = last?;
        Some(lines(&handle, &caller, &found))
    });
    let mut response = stream_permit.answer(Form::Lines, Box::pin(stream::iter(pieces)));
    let attachment = HeaderValue::from_static("attachment; filename=\"rscaler-audit.jsonl\"");
    response.headers_mut().insert(header::CONTENT_DISPOSITION, attachment);
    Ok(response)
}

/// Formats events as JSON lines. Missing fields of old events are not filled in, because `rscaler events verify` expects the same lines
/// from each export.
fn lines(
    handle: &Handle,
    caller: &Caller,
    events: &[Arc<rscaler_model::Event>],
) -> Result<Bytes, StreamError> {
    let mut text = Vec::new();
    for event in events {
        serde_json::to_writer(&mut text, &show(handle, caller, event)?)?;
        text.push(b'\n');
    }
    Ok(text.into())
}
