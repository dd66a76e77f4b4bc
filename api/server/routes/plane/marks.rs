//! Marks: the firings, releases and scaling that dashboards draw above their graphs.

use std::collections::BTreeSet;

use rscaler_access::Access;
use rscaler_model::{
    Argument, Event, EventId, EventKind, Evidence, FactType, Name, Run, cluster_of_place, facts,
};
use rscaler_state::{OldEvents, State};
use rscaler_types::{List, Mark, MarkType, Problem};

use super::events::newest_matches;
use crate::request::{Query, Request};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use crate::routes::samples::moment;

/// A release names at most this many characters of its values.
const VALUES_CHARS_MAX: usize = 200;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let summary = "Lists firings, releases and scaling, newest first";
    vec![
        Endpoint::get("/api/v1/marks", Access::VIEWER.somewhere(), summary, list)
            .describe("Marks are made from the events and runs that are still kept, as far as the caller may see them.")
            .pages()
            .query("type", "Only these types, with commas between them: `firing`, `release`, `scaling`.")
            .query("cluster", "Only marks of these clusters and their hosts, with commas between the names.")
            .query(
                "node",
                "Only marks of these hosts and of their clusters as a whole, with commas between the names or hostnames.",
            )
            .query("from", "Only marks since this time: RFC 3339, ms since the Unix epoch, or relative to now, such as `-1h`.")
            .query("to", "Only marks before this time.")
            .answers::<List<Mark>>(200, "One page of the list."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let now = request.ctx.now().0;
    let limit = query.limit()?;
    let before = cursor::<EventId>(&mut query)?;
    let from = moment(&mut query, "from", now)?.unwrap_or(i64::MIN);
    let to = moment(&mut query, "to", now)?.unwrap_or(i64::MAX);
    let types = types(&mut query)?;
    let clusters = query.text("cluster");
    let nodes = query.text("node");
    query.finish()?;

    let handle = request.ctx.handle();
    let scope = handle.read(|state| Scope::resolve(state, clusters.as_deref(), nodes.as_deref()));
    let events = newest_matches(&request, before, limit + 1, |state, event| {
        (from..to).contains(&event.at.0)
            && mark_of(state, event, &scope).is_some_and(|mark| types.contains(&mark.kind))
    })
    .await?;
    let old_events = OldEvents::default();
    let marks: Vec<Mark> = handle.read(|state| {
        let mut marks = Vec::new();
        for event in &events {
            let Some(mut mark) = mark_of(state, event, &scope) else { continue };
            if mark.kind == MarkType::Firing {
                mark.incident = facts::of(&old_events.complete(state, event)).incident;
            }
            marks.push(mark);
        }
        marks
    });
    reply::page(marks, limit, |mark| mark.id.to_string())
}

fn types(query: &mut Query) -> Result<Vec<MarkType>, Problem> {
    let text = query.text("type").unwrap_or_else(|| "firing,release,scaling".to_string());
    text.split(',').map(parse_type).collect()
}

fn parse_type(word: &str) -> Result<MarkType, Problem> {
    serde_json::from_value(word.into()).map_err(|_| {
        Problem::malformed("parameter `type` is `firing`, `release` or `scaling`, or several with commas")
    })
}

/// The clusters and nodes whose marks are wanted. `None` stands for all.
struct Scope {
    clusters: Option<BTreeSet<Name>>,
    nodes: Option<BTreeSet<Name>>,
}

impl Scope {
    /// Finds the clusters and hosts that these label values name. A value that names neither gets no marks.
    fn resolve(state: &State, clusters: Option<&str>, nodes: Option<&str>) -> Scope {
        let nodes: Option<BTreeSet<Name>> =
            nodes.map(|list| list.split(',').flat_map(|text| nodes_called(state, text)).collect());
        let clusters = match (clusters, &nodes) {
            (Some(list), _) => Some(list.split(',').filter_map(|text| Name::new(text).ok()).collect()),
            (None, Some(nodes)) => {
                Some(nodes.iter().filter_map(|node| cluster_of(state, node)).cloned().collect())
            }
            (None, None) => None,
        };
        Scope { clusters, nodes }
    }

    fn has_cluster(&self, is_meant: impl Fn(&Name) -> bool) -> bool {
        self.clusters.as_ref().is_none_or(|clusters| clusters.iter().any(is_meant))
    }

    fn has_firing(&self, state: &State, event: &Event, trigger: &Name, evidence: &[Evidence]) -> bool {
        if let Some(node) = event.node_of_trigger() {
            return match &self.nodes {
                Some(nodes) => nodes.contains(&node),
                None => {
                    let only_cluster =
                        state.trigger(trigger).and_then(|definition| definition.only_cluster());
                    let own = only_cluster.or_else(|| cluster_of(state, &node));
                    self.has_cluster(|cluster| own == Some(cluster))
                }
            };
        }
        let recorded = event.fact.as_ref().and_then(|fact| fact.cluster.as_ref()).map(Name::as_str);
        match recorded.or_else(|| cluster_of_place(&evidence.first()?.series.node)) {
            Some(own) => self.has_cluster(|cluster| cluster.as_str() == own),
            None => self.has_cluster(|cluster| {
                state.trigger(trigger).is_some_and(|definition| definition.covers(cluster))
            }),
        }
    }
}

/// The host with this name, or else the hosts with this hostname.
fn nodes_called(state: &State, text: &str) -> Vec<Name> {
    match Name::new(text).ok().filter(|name| cluster_of(state, name).is_some()) {
        Some(name) => vec![name],
        None => state.nodes_at_host(text).cloned().collect(),
    }
}

/// The cluster that a node is in, or that it has left.
fn cluster_of<'a>(state: &'a State, node: &Name) -> Option<&'a Name> {
    match state.node(node) {
        Some(present) => Some(&present.cluster),
        None => state.former_nodes_named(node).next_back().map(|former| &former.cluster),
    }
}

fn mark_of(state: &State, event: &Event, scope: &Scope) -> Option<Mark> {
    match &event.kind {
        EventKind::TriggerFired { trigger, evidence, .. }
            if facts::of(event).kind != FactType::IncidentOpened =>
        {
            scope
                .has_firing(state, event, trigger, evidence)
                .then(|| Mark::of(event, MarkType::Firing, trigger))
        }
        EventKind::RunStarted(id) => release(state, event, state.run(*id)?, scope),
        EventKind::Scaled(scaled) if changes_hosts(facts::of(event).kind) => {
            scope.has_cluster(|cluster| cluster == scaled).then(|| Mark::of(event, MarkType::Scaling, scaled))
        }
        _ => None,
    }
}

fn release(state: &State, event: &Event, run: &Run, scope: &Scope) -> Option<Mark> {
    let released = state
        .cluster_released_by(run)
        .filter(|released| scope.has_cluster(|cluster| cluster == *released))?;
    let job = state.job_of(run.id)?;
    let values = job.with.iter().filter_map(|(name, value)| match value {
        Argument::Text(text) => Some(format!(" {name}={text}")),
        Argument::Hidden(_) | Argument::Erased => None,
    });
    let reference = job.choices.reference.iter().map(|reference| format!(" at {reference}"));
    let values: String = values.chain(reference).collect::<String>().chars().take(VALUES_CHARS_MAX).collect();
    let mut mark = Mark::of(event, MarkType::Release, &job.name);
    mark.message = format!("release of `{}`{values} to cluster `{released}`", job.name);
    mark.text = mark.message.clone();
    mark.run = Some(run.id.0);
    mark.state = Some(run.state.into());
    Some(mark)
}

fn changes_hosts(kind: FactType) -> bool {
    use FactType::*;

    matches!(
        kind,
        ClusterScaled
            | RenewalStarted
            | RenewalPaused
            | RenewalResumed
            | RenewalCancelled
            | RenewalFinished
            | RenewalUndoStarted
            | RenewalUndone
    )
}
