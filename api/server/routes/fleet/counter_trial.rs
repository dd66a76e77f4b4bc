//! Reads a counter once, before or after it is saved.

use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Activity, Change, Expect};
use rscaler_model::{CounterSource, Kind, Name, Needs, Spec, Value};
use rscaler_state::State;

use crate::request::{Request, missing};
use crate::routes::ask::{ask, peer_with, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::check_parse;
use rscaler_access::Access;
use rscaler_types::{
    Counter, CounterQuestion, CounterTrial, Document, FieldError, Problem, Subject, TryCounter, read_document,
};

/// How long the reading may take.
const LIMIT: Duration = Duration::from_secs(30);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/counters/try", Access::ADMIN.somewhere(), "Shows what a counter would yield", try_counter)
            .describe(
                "Reads the counter once, on one host or for one cluster, and stores no sample. It needs the rights to save the \
                 counter. A script really runs, so the audit trail records the trial.",
            )
            .body::<TryCounter>()
            .answers::<CounterTrial>(200, "The samples, or why there are none."),
    ]
}

async fn try_counter(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let asked: TryCounter = request.json().await?;
    let (name, counter) = definition(&request, &asked)?;
    if matches!(counter.source, CounterSource::Push | CounterSource::RemoteWrite(_)) {
        return Err(Problem::conflict(format!(
            "counter `{name}` reads nothing: clients send its samples, and `rscaler query` shows what has come"
        )));
    }
    if matches!(counter.source, CounterSource::Peers(_)) {
        return Err(Problem::conflict(format!(
            "counter `{name}` needs no trial: it stores what `/metrics` shows"
        )));
    }
    let (cluster, node) = request.ctx.handle().read(|state| place(state, &name, &counter, &asked))?;
    let trial =
        Activity::CounterTrial { counter: name.clone(), what: in_words(&counter, &cluster, node.as_ref()) };
    request.record_at(trial, &cluster, node.as_ref()).await?;
    let worker = request.ctx.handle().read(|state| match &node {
        Some(node) if reads_jvms(&counter) => {
            let jvms = state.node(node).into_iter().flat_map(|node| &node.jvms);
            worker_of(state, node, &jvms.flat_map(|jvm| state.needs_of_jvm(jvm)).collect())
        }
        Some(node) => worker_of(state, node, &Needs::new()),
        None => peer_with(state, &Needs::new()),
    });
    let document =
        serde_json::to_value(Counter::show(&counter)).map_err(|error| Problem::internal(&error))?;
    let question = CounterQuestion { name, document, cluster, node };
    reply::ok(&ask::<CounterTrial>(&request, worker, Subject::CounterTrial(question), LIMIT).await?)
}

/// Returns the counter to try. The caller must have the right to save it.
fn definition(request: &Request, asked: &TryCounter) -> Result<(Name, rscaler_model::Counter), Problem> {
    let (name, counter) = match (&asked.counter, &asked.name) {
        (Some(document), None) => {
            let document = rscaler_documents::parse_json_body(document.to_string().as_bytes())?;
            let draft =
                read_document::<Counter>(document.to_document_of(Kind::Counter)).map_err(invalid_counter)?;
            let name = draft.name.ok_or_else(|| Problem::field("/counter/name", "this field is needed"))?;
            (name, draft.spec.try_into().map_err(invalid_counter)?)
        }
        (None, Some(name)) => {
            let saved = request.ctx.handle().read(|state| state.counter(name).cloned());
            (name.clone(), saved.ok_or_else(|| missing(Kind::Counter, name))?)
        }
        _ => return Err(Problem::field("/counter", "give this or `name`")),
    };
    let spec = Spec::Counter(Arc::new(counter.clone()));
    let mut changes = [Change::Put {
        name: name.clone(),
        spec: spec.clone(),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    }];
    request.authorize(&mut changes)?;
    let stored = request.ctx.handle().read(|state| state.object(Kind::Counter, &name).cloned());
    check_parse(&spec, stored.as_deref()).map_err(|refusal| invalid_counter(refusal.errors))?;
    match request.ctx.handle().read(|state| state.preview(&changes)) {
        Ok(_) => Ok((name, counter)),
        Err(rejection) if rejection.fields.is_empty() => Err(rejection.into()),
        Err(rejection) => Err(invalid_counter(rejection.fields.into_iter().map(Into::into).collect())),
    }
}

/// Reports the errors of a document with pointers below the field `counter` of the request.
fn invalid_counter(errors: Vec<FieldError>) -> Problem {
    let errors =
        errors.into_iter().map(|error| FieldError::new(format!("/counter{}", error.pointer), error.detail));
    Problem::invalid(errors.collect())
}

/// The cluster for which the counter is read, and the node, unless it is read for the whole cluster.
fn place(
    state: &State,
    name: &Name,
    counter: &rscaler_model::Counter,
    asked: &TryCounter,
) -> Result<(Name, Option<Name>), Problem> {
    let is_candidate = |cluster: &Name| {
        counter.covers(cluster) && asked.cluster.as_ref().is_none_or(|wanted| wanted == cluster)
    };
    let mut clusters =
        state.objects_of(Kind::Cluster).map(|(cluster, _)| cluster).filter(|cluster| is_candidate(cluster));
    if let Some(cluster) = asked
        .cluster
        .as_ref()
        .filter(|cluster| !is_candidate(cluster) || state.object(Kind::Cluster, cluster).is_none())
    {
        return Err(Problem::field("/cluster", format!("counter `{name}` covers no cluster `{cluster}`")));
    }
    if counter.is_read_on_clusters() {
        if asked.node.is_some() {
            return Err(Problem::field(
                "/node",
                format!(
                    "counter `{name}` is read once for a whole cluster: name a cluster instead of a host"
                ),
            ));
        }
        let cluster = clusters
            .next()
            .ok_or_else(|| Problem::field("/cluster", format!("counter `{name}` covers no such cluster")))?;
        return Ok((cluster.clone(), None));
    }
    let readable = |node: &Name| {
        let found =
            state.node(node).filter(|host| is_candidate(&host.cluster) && counter.is_read_on(host))?;
        Some((found.cluster.clone(), Some(node.clone())))
    };
    let needs = if reads_jvms(counter) { "a JVM" } else { "an ssh_profile" };
    match &asked.node {
        Some(node) => readable(node).ok_or_else(|| {
            Problem::field(
                "/node",
                format!("the clusters of counter `{name}` have no host `{node}` with {needs}"),
            )
        }),
        None => clusters.flat_map(|cluster| state.nodes_of(cluster)).find_map(readable).ok_or_else(|| {
            Problem::conflict(format!("the clusters of counter `{name}` have no host with {needs}"))
        }),
    }
}

fn reads_jvms(counter: &rscaler_model::Counter) -> bool {
    matches!(counter.source, CounterSource::Jmx(_) | CounterSource::Jvm(_))
}

/// Describes the trial reading for the audit trail.
fn in_words(counter: &rscaler_model::Counter, cluster: &Name, node: Option<&Name>) -> String {
    let place = node.map_or_else(|| format!("for cluster `{cluster}`"), |node| format!("on host `{node}`"));
    let what = match &counter.source {
        CounterSource::Ssh(ssh) => match &ssh.script {
            Value::Inline(script) => script,
            Value::File(name) | Value::Secret(name) => return format!("{place}: file `{name}`"),
        },
        CounterSource::Jmx(jmx) => &jmx.mbean,
        CounterSource::Scrape(scrape) => &scrape.url,
        CounterSource::Query(query) => &query.query,
        _ => return place,
    };
    format!("{place}: {}", what[..what.floor_char_boundary(900)].trim())
}
