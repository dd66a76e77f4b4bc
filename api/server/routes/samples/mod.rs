//! Lists series and reads their samples. [`push`] and [`remote_write`] take them from clients.

pub(super) mod push;
pub(super) mod remote_write;
pub(super) mod stored_samples;
pub(super) mod write;

use std::str::FromStr;
use std::sync::Arc;

use rscaler_model::{FormerNode, Kind, Name, SeriesId, SeriesKey, Timestamp, cluster_place};
use rscaler_series::{Limits, Query as SeriesQuery, Selector, execute};
use rscaler_state::{SCALING_COUNTER, State, scaling_place};

use super::endpoint::{Answer, Endpoint};
use super::reply;
use crate::blocking;
use crate::context::Context;
use crate::limits::fair::FairPermit;
use crate::request::{Query, Request, missing};
use rscaler_access::{Access, On, VIEW};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{
    Agg, List, Pushed, RolledUp, SamplesAnswer, SamplesPushed, SeriesInfo, SeriesPoints, Span, Time,
};

/// The limits of one query.
const LIMITS: Limits = Limits { series: 10_000, points: 250_000, samples: 50_000_000 };
/// How often a query is planned again if stored blocks were merged before it could read them.
const PLANS_MAX: usize = 5;
const HOUR_MS: i64 = 3_600_000;
/// The samples of a former node may be a little later than its departure, in ms.
const AFTER_LEAVING_MS: i64 = 2 * rscaler_series::FUTURE_MS;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/series", Access::VIEWER.somewhere(), "Lists series, sorted by host", list)
            .pages()
            .query("cluster", "Only series on hosts of this cluster.")
            .query("node", "Only series on this host.")
            .query("jvm", "Only series of this JVM.")
            .query("counter", "Only series of this counter.")
            .answers::<List<SeriesInfo>>(200, "One page of the list."),
        samples_endpoint(
            "/api/v1/clusters/{name}/counters/{counter}/samples", On::Anywhere,
            "Returns the samples of a counter on all hosts of a cluster",
            |request| Box::pin(of_cluster(request)),
        )
        .describe(
            "These include the hosts that it had in the time range, and that were removed or have moved since. Their series have \
             `former`. That holds for a deleted cluster, too. A series of the whole cluster has no `node`.",
        ),
        samples_endpoint(
            "/api/v1/clusters/{name}/scaling/samples", On::Object(Kind::Cluster),
            "Returns the recorded sizes of a cluster, and what the rules of its scaling policy measured",
            |request| Box::pin(of_scaling(request)),
        )
        .describe(
            "They are recorded every ten seconds, and stay when hosts are removed. The series have the instances `actual` (hosts in \
             service), `desired`, and one for each measure, such as `avg(load1)`.",
        ),
        samples_endpoint(
            "/api/v1/nodes/{name}/counters/{counter}/samples", On::Anywhere,
            "Returns the samples of a counter on a host",
            |request| Box::pin(of_node(request)),
        )
        .describe(
            "The samples of removed hosts of this name, and those from before the host moved to its cluster, are series of their own. \
             They have `former`, and need the right for the cluster in which they were measured.",
        ),
        samples_endpoint(
            "/api/v1/nodes/{name}/jvms/{jvm}/counters/{counter}/samples", On::Anywhere,
            "Returns the samples of a counter from a JVM of a host",
            |request| Box::pin(of_jvm(request)),
        ),
        Endpoint::post(
            "/api/v1/samples",
            Access::PUSHER.somewhere(),
            "Stores samples of push counters",
            push::push,
        )
        .describe(
            "Send 1 to 2048 samples. Their counters must have type `push` and cover their cluster. Triggers use the \
             samples of a request in the order of their times, but only those that are newer than all earlier ones of their \
             series. Older samples are stored as well, if they are at most 6 hours late and their series has not been \
             compressed beyond that time, which happens after every 361 to 720 samples. Duplicates, and samples more than 10 s ahead of \
             the control plane's clock, are dropped. The answer says how many samples were dropped, and why.",
        )
        .body::<Pushed>()
        .answers::<SamplesPushed>(200, "How many samples were stored."),
    ]
}

type Handler = fn(Request) -> futures::future::BoxFuture<'static, Answer>;

/// An endpoint that returns samples, with the parameters that all of them have.
fn samples_endpoint(path: &str, on: On, summary: &str, handler: Handler) -> Endpoint {
    Endpoint::get(path, Access::VIEWER.on(on), summary, handler)
        .query(
            "from",
            "Start of the time range, inclusive: RFC 3339, ms since the Unix epoch, or relative to now, such as \
             `-1h`. Default: an hour before `to`.",
        )
        .query("to", "End of the time range, exclusive. Default: now. With `step`, the range is extended to whole steps.")
        .query("step", "Combine the samples of each step of this length, such as `1m`. Default: return samples as they are stored.")
        .query("agg", "How the samples of a step are combined: avg (default), min, max, sum, count, last, rate.")
        .query("across", "Combine all series into one: avg, min, max, sum, count. Requires `step`.")
        .query("instance", "Only the series of this instance.")
        .answers::<SamplesAnswer>(200, "One item for each series that has samples in the time range.")
}

/// Maximum number of series that are looked at for one page, because the state is locked meanwhile. The page may
/// therefore be short.
const SCANNED_MAX: usize = 10_000;

/// The end of a page of series: the node, and the number of its last series.
#[derive(Clone)]
struct SeriesCursor(Name, u32);

impl FromStr for SeriesCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<SeriesCursor, ()> {
        let (node, id) = text.split_once('/').ok_or(())?;
        Ok(SeriesCursor(Name::new(node).map_err(|_| ())?, id.parse().map_err(|_| ())?))
    }
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = super::resources::cursor::<SeriesCursor>(&mut query)?;
    let cluster = query.value::<Name>("cluster")?;
    let node = query.value::<Name>("node")?;
    let jvm = query.text("jvm");
    let counter = query.value::<Name>("counter")?;
    query.finish()?;
    let caller = request.caller()?;
    let (items, next) = request.ctx.handle().read(|state| {
        let nodes: Vec<Name> = match (&node, &cluster) {
            (Some(node), _) => vec![node.clone()],
            (None, Some(cluster)) => state.nodes_of(cluster).cloned().collect(),
            (None, None) => state.objects_of(Kind::Node).map(|(name, _)| name.clone()).collect(),
        };
        let store = state.series();
        let mut found = Vec::new();
        let mut last: Option<(Name, u32)> = None;
        let mut scanned = 0;
        for name in &nodes {
            if !is_in_cluster(state, name, cluster.as_ref()) || !caller.sees_node(state, name) {
                continue;
            }
            if after.as_ref().is_some_and(|SeriesCursor(node, _)| name < node) {
                continue;
            }
            let ids = match &counter {
                Some(counter) => store.of_counter_on(counter.as_str(), name.as_str()),
                None => store.of_node(name.as_str()),
            };
            for id in ids {
                if after.as_ref().is_some_and(|SeriesCursor(node, after)| name == node && id.0 <= *after) {
                    continue;
                }
                if found.len() == limit || scanned == SCANNED_MAX {
                    return (found, last.map(|(node, id)| format!("{node}/{id}")));
                }
                scanned += 1;
                last = Some((name.clone(), id.0));
                let Some(key) = store.key(id) else { continue };
                if !key.is_labelled() && (jvm.is_none() || jvm.as_deref() == key.target_labels.as_deref()) {
                    found.push(info(state, key, id));
                }
            }
        }
        (found, None)
    });
    reply::ok(&List { items, next })
}

/// Whether a node passes the filter `cluster`. Without that filter, every node passes.
pub(super) fn is_in_cluster(state: &State, node: &Name, cluster: Option<&Name>) -> bool {
    cluster.is_none_or(|cluster| state.node(node).is_some_and(|node| node.cluster == *cluster))
}

fn info(state: &State, key: &SeriesKey, id: SeriesId) -> SeriesInfo {
    SeriesInfo {
        counter: key.counter.to_string(),
        node: key.node.to_string(),
        jvm: key.target_labels.as_deref().map(str::to_string),
        instance: key.parts().instance_text().map(Into::into),
        unit: unit(state, &key.counter),
        last: state.series().latest(id),
    }
}

fn unit(state: &State, counter: &str) -> String {
    let counter = Name::new(counter).ok();
    counter.and_then(|name| state.counter(&name)).map_or_else(String::new, |counter| counter.unit.clone())
}

async fn of_cluster(request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    let counter = request.name(1, Kind::Counter)?;
    let caller = request.caller()?;
    samples(&request, &counter, None, |state, since| {
        let sees = |former: &&Arc<FormerNode>| caller.has_for_former(state, VIEW, former);
        let present = state.object(Kind::Cluster, &cluster).ok_or_else(|| missing(Kind::Cluster, &cluster));
        if let Err(problem) = present
            .and_then(|_| caller.need_to_see(state, &ResourceRef::Object(Kind::Cluster, cluster.clone())))
        {
            state.former_nodes_of(&cluster, Timestamp(i64::MIN)).find(sees).ok_or(problem)?;
        }
        let present = state.nodes_of(&cluster).filter(|node| caller.sees_node(state, node));
        let former = state.former_nodes_of(&cluster, since).filter(sees);
        let has_own = caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Cluster, cluster.clone()));
        let own = has_own.then(|| cluster_place(cluster.as_str()));
        Ok(present.map(Name::to_string).chain(former.map(|former| former.place())).chain(own).collect())
    })
    .await
}

async fn of_scaling(request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    if !request.ctx.handle().read(|state| state.object(Kind::Cluster, &cluster).is_some()) {
        return Err(missing(Kind::Cluster, &cluster));
    }
    let selector = Selector { counter: SCALING_COUNTER.to_string(), ..Selector::default() };
    let mut answer =
        read(&request, selector, |_, _| Ok((vec![scaling_place(&cluster)], String::new()))).await?;
    for series in &mut answer.series {
        series.counter = "scaling".to_string();
    }
    reply::ok(&answer)
}

async fn of_node(request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    let counter = request.name(1, Kind::Counter)?;
    samples(&request, &counter, None, |state, _| places_with_name(&request, state, &node)).await
}

async fn of_jvm(request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    let jvm = request.name(1, Kind::JvmProfile)?;
    let counter = request.name(2, Kind::Counter)?;
    samples(&request, &counter, Some(jvm.to_string()), |state, _| places_with_name(&request, state, &node))
        .await
}

/// Returns the names under which the series of this host, and of former hosts with its name, are stored. Only hosts that the caller may
/// see are included.
fn places_with_name(request: &Request, state: &State, node: &Name) -> Result<Vec<String>, Problem> {
    let caller = request.caller()?;
    let former = state.former_nodes_named(node).filter(|former| caller.has_for_former(state, VIEW, former));
    let mut places: Vec<String> = former.map(|former| former.place()).collect();
    let present = state.node(node).ok_or_else(|| missing(Kind::Node, node));
    match present.and_then(|_| caller.need_for(state, VIEW, &ResourceRef::Object(Kind::Node, node.clone()))) {
        Ok(()) => places.push(node.to_string()),
        Err(problem) if places.is_empty() => return Err(problem),
        Err(_) => {}
    }
    Ok(places)
}

/// Reads a time parameter: `2026-02-03T04:05:06Z`, ms since the Unix epoch, `-1h`, or `now`.
pub(crate) fn moment(query: &mut Query, key: &'static str, now: i64) -> Result<Option<i64>, Problem> {
    let Some(text) = query.text(key) else { return Ok(None) };
    let Some(ms) = parse_moment(&text, now) else {
        return Err(Problem::malformed(format!(
            "parameter `{key}` must be a time: \"2026-02-03T04:05:06Z\", ms since the epoch, or \"-1h\""
        )));
    };
    Ok(Some(ms))
}

fn parse_moment(text: &str, now: i64) -> Option<i64> {
    if text == "now" {
        return Some(now);
    }
    if let Some(span) = text.strip_prefix('-').and_then(|span| span.parse::<Span>().ok()) {
        let ms = i64::try_from(span.0.as_millis()).ok()?;
        return Some(now.saturating_sub(ms));
    }
    if let Ok(ms) = text.parse::<i64>() {
        return Some(ms);
    }
    text.parse::<Time>().ok().map(|time| time.0.0)
}

/// Returns the samples of the hosts that `places` finds. `places` may leave out hosts that left before the time that it is given.
async fn samples(
    request: &Request,
    counter: &Name,
    jvm: Option<String>,
    places: impl Fn(&State, Timestamp) -> Result<Vec<String>, Problem>,
) -> Answer {
    let selector = Selector { counter: counter.to_string(), nodes: None, jvm, instance: None };
    let find = |state: &State, since| Ok((places(state, since)?, unit_of(state, counter)?));
    reply::ok(&read(request, selector, find).await?)
}

/// The unit of a counter. Refuses a counter with many metrics, because only PromQL can read those.
fn unit_of(state: &State, counter: &Name) -> Result<String, Problem> {
    let definition = state.counter(counter).ok_or_else(|| missing(Kind::Counter, counter))?;
    // A counter whose type was changed still has its earlier series.
    if definition.is_labelled()
        && state
            .series()
            .some_of_counter(counter.as_str(), 1)
            .iter()
            .all(|id| state.series().is_labelled(*id))
    {
        return Err(Problem::conflict(format!(
            "counter `{counter}` has many metrics: read them with PromQL, such as `rscaler query '{{job=\"{counter}\"}}'`"
        )));
    }
    Ok(definition.unit.clone())
}

/// Reads samples as the parameters of the request say. `find` returns the nodes, as in [`samples`], and the unit.
async fn read(
    request: &Request,
    selector: Selector,
    find: impl Fn(&State, Timestamp) -> Result<(Vec<String>, String), Problem>,
) -> Result<SamplesAnswer, Problem> {
    let ctx = &request.ctx;
    let now = ctx.now().0;
    let mut query = request.query()?;
    // The newest sample may have the present time, and the end of the range is exclusive.
    let to = moment(&mut query, "to", now)?.unwrap_or(now.saturating_add(1000));
    let from = moment(&mut query, "from", now)?.unwrap_or(to.saturating_sub(HOUR_MS));
    let step = query.value::<Span>("step")?;
    let agg = query.word::<Agg>("agg")?.unwrap_or_default();
    let across = query.word::<Agg>("across")?;
    let instance = query.text("instance");
    query.finish()?;
    let counter = selector.counter.clone();
    let step = match step {
        None => None,
        Some(Span(step)) if step.is_zero() => {
            return Err(Problem::malformed("parameter `step` must be longer than zero"));
        }
        Some(Span(step)) => Some(i64::try_from(step.as_millis()).unwrap_or(i64::MAX)),
    };
    let place = Arc::new(ctx.queries().acquire(&request.caller()?.actor).await?);
    // Look up the hosts only after the wait, because a name may meanwhile pass to a host that the caller may not see.
    let since = Timestamp(from.saturating_sub(step.unwrap_or(0)).saturating_sub(AFTER_LEAVING_MS));
    let (nodes, unit) = ctx.handle().read(|state| find(state, since))?;
    let selector = Selector { nodes: Some(nodes), instance, ..selector };
    let asked = SeriesQuery { selector, from, to, step, agg: agg_of(agg), across: across.map(agg_of) };
    let result = run(ctx, &place, asked, LIMITS).await?;
    let mut series: Vec<SeriesPoints> = ctx.handle().read(|state| {
        result.rows.into_iter().filter_map(|row| points(state, row, &counter, &unit)).collect()
    });
    series.sort_by_key(|series| series.former.is_some());
    let rolled_up = ctx.handle().read(|state| state.series().rolled_up());
    let rolled_up = rolled_up.into_iter().filter(|(before, _)| *before > from);
    let rolled_up = rolled_up.map(|(before, every)| RolledUp { before, every }).collect();
    Ok(SamplesAnswer { series, rolled_up })
}

/// Converts a row of samples for the API. Returns `None` if the row belongs to a former host whose samples were deleted after they were
/// read.
fn points(state: &State, row: rscaler_series::Row, counter: &str, unit: &str) -> Option<SeriesPoints> {
    let key = row.key.as_deref();
    let former = match key.filter(|key| key.is_former()) {
        Some(key) => Some(state.former_node(&key.node)?.as_ref().into()),
        None => None,
    };
    Some(SeriesPoints {
        counter: counter.to_string(),
        node: key.and_then(|key| key.parts().owner().node()).map(str::to_string),
        jvm: key.and_then(|key| key.target_labels.as_deref().map(str::to_string)),
        instance: key.and_then(|key| key.own_labels.as_deref().map(str::to_string)),
        unit: unit.to_string(),
        points: row.points,
        former,
    })
}

/// Runs a query. Only planning it needs the lock of the state; the samples are read on a separate thread.
pub(crate) async fn run(
    ctx: &Context,
    place: &Arc<FairPermit>,
    query: SeriesQuery,
    limits: Limits,
) -> Result<rscaler_series::QueryResult, Problem> {
    for _ in 0..PLANS_MAX {
        let plan = ctx.handle().read(|state| state.series().plan(&query, &limits)).map_err(refused)?;
        let blocks = Arc::clone(ctx.handle().blocks());
        let place = Arc::clone(place);
        let done = blocking::spawn(move || {
            let _place = place;
            execute(&plan, &*blocks)
        });
        match done.await.map_err(|error| Problem::internal(&error))? {
            // The blocks of the plan were merged with others in the meantime: plan again.
            Err(rscaler_series::Error::Gone(_)) => {}
            other => return other.map_err(refused),
        }
    }
    Err(Problem::unavailable("the samples are being reorganised: try again"))
}

fn refused(error: rscaler_series::Error) -> Problem {
    match error {
        rscaler_series::Error::Invalid(_) | rscaler_series::Error::Limit { .. } => {
            Problem::new(warp::http::StatusCode::UNPROCESSABLE_ENTITY, "invalid", error.to_string())
        }
        rscaler_series::Error::Source { .. } => {
            tracing::error!(error = &error as &dyn std::error::Error, "could not read stored samples");
            Problem::unavailable(
                "this peer can't read some stored samples, and asks the others for them: try again, or ask another peer",
            )
        }
        other => Problem::internal(&other),
    }
}

fn agg_of(agg: Agg) -> rscaler_series::Agg {
    match agg {
        Agg::Avg => rscaler_series::Agg::Avg,
        Agg::Min => rscaler_series::Agg::Min,
        Agg::Max => rscaler_series::Agg::Max,
        Agg::Sum => rscaler_series::Agg::Sum,
        Agg::Count => rscaler_series::Agg::Count,
        Agg::Last => rscaler_series::Agg::Last,
        Agg::Rate => rscaler_series::Agg::Rate,
    }
}

/// For `crate::fuzz`: reads a query string in all the ways in which handlers read parameters.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn fuzz_queries(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let ways: [fn(&mut Query) -> bool; 14] = [
        |query| query.limit().is_ok(),
        |query| query.flag("follow").is_ok(),
        |query| super::resources::cursor::<SeriesCursor>(query).is_ok(),
        |query| super::resources::cursor::<Name>(query).is_ok(),
        |query| super::resources::cursor::<rscaler_model::EventId>(query).is_ok(),
        |query| super::resources::cursor::<u64>(query).is_ok(),
        |query| query.value::<rscaler_model::LabelSelector>("selector").is_ok(),
        |query| query.value::<Span>("step").is_ok(),
        |query| query.word::<Agg>("agg").is_ok(),
        |query| query.word::<rscaler_types::TaskState>("state").is_ok(),
        |query| moment(query, "from", 1_700_000_000_000).is_ok(),
        |query| moment(query, "to", i64::MIN).is_ok(),
        |query| moment(query, "at", i64::MAX).is_ok(),
        |query| query.value::<rscaler_model::PeerId>("peer").is_ok(),
    ];
    for way in ways {
        let Ok(mut query) = Query::parse(text) else { return };
        if way(&mut query) {
            let _ = query.finish();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn moments_are_read_as_people_write_them() {
        let read =
            |text: &str| moment(&mut Query::parse(&format!("from={text}")).unwrap(), "from", 7_200_000);
        for (text, ms) in [
            ("-1h", 3_600_000),
            ("now", 7_200_000),
            ("5", 5),
            ("-5", -5),
            ("1970-01-01T00:00:01Z", 1000),
            ("1970-01-01T01:00:01%2B01:00", 1000),
        ] {
            assert_eq!(read(text).unwrap(), Some(ms), "{text}");
        }
        assert!(read("yesterday").unwrap_err().detail.contains("-1h"));
        assert_eq!(moment(&mut Query::parse("").unwrap(), "from", 0).unwrap(), None);
    }
}
