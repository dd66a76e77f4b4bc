//! The queries of Prometheus's HTTP API, so that Grafana and other clients work unchanged.

mod form;
mod json;
mod rules;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{Kind, MetricMetadata, Name, Timestamp};
use rscaler_promql::{Error, GraphQuery, Query, Storage, StorageError};
use rscaler_querier::{Owner, Querier};
use rscaler_state::State;
use serde_json::json;
use warp::http::StatusCode;

use self::form::Form;
use super::endpoint::{Answer, Endpoint};
use super::reply;
use crate::blocking;
use crate::request::Request;
use rscaler_access::caller::Caller;
use rscaler_access::{Access, QUERY};
use rscaler_types::{Problem, ResourceRef, Time};

/// Limit (Queries): The time that one query may take, including the time that it waits for other queries.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_secs(30);
/// A range query may have at most this many steps, as in Prometheus.
const STEPS_MAX: i64 = 11_000;
/// Limit (Queries): The number of items that the endpoints `series`, `labels` and `label/NAME/values` return.
const LISTED_MAX: usize = 200_000;
/// The version of Prometheus whose PromQL and API this server implements. Clients use it to decide which requests they send.
const PROMETHEUS_VERSION: &str = "3.14.0";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    type Handler = fn(Request) -> futures::future::BoxFuture<'static, Answer>;
    type Parameters<'a> = &'a [(&'a str, &'a str)];
    let expression = ("query", "The expression.");
    let timeout = ("timeout", "How long the query may take: at most 30s, which is the default.");
    let start = ("start", "Start of the time range, inclusive: RFC 3339, or seconds since the Unix epoch.");
    let end = ("end", "End of the time range, inclusive.");
    let selector = ("match[]", "Only the series of this selector. May be given several times.");
    let time =
        ("time", "The time of the evaluation: RFC 3339, or seconds since the Unix epoch. Default: now.");
    let step = ("step", "The time between two evaluations: a duration such as `1m`, or seconds.");
    let all: [(&str, &str, Parameters<'_>, Handler); 11] = [
        ("query", "Evaluates a PromQL expression at one time", &[expression, time, timeout], |request| {
            Box::pin(instant(request))
        }),
        (
            "query_range",
            "Evaluates a PromQL expression at each step of a time range",
            &[expression, start, end, step, timeout],
            |request| Box::pin(range(request)),
        ),
        (
            "query_graph",
            "Evaluates a PromQL expression for a graph: fills in `$__rate_interval`, and adds the extremes between the steps",
            &[expression, start, end, step, ("extremes", "`false` leaves out the extremes."), timeout],
            |request| Box::pin(graph(request)),
        ),
        ("series", "Lists the labels of series", &[selector, start, end], |request| {
            Box::pin(series(request))
        }),
        ("labels", "Lists the names of labels", &[selector, start, end], |request| {
            Box::pin(label_texts(request, None))
        }),
        ("label/{label}/values", "Lists the values of a label", &[selector, start, end], |request| {
            let label = form::label_name(request.param(0));
            Box::pin(label_texts(request, Some(label)))
        }),
        (
            "metadata",
            "Lists the types and descriptions of metrics",
            &[("metric", "Only this metric.")],
            |request| Box::pin(metadata(request)),
        ),
        ("status/buildinfo", "Shows which version of Prometheus's API this is", &[], |request| {
            Box::pin(build_info(request))
        }),
        (
            "rules",
            "Lists the triggers with an expression and the recording rules, by group",
            &[
                ("type", "Only `alert` or `record`."),
                ("rule_name[]", "Only rules of this name. May be given several times."),
                ("rule_group[]", "Only this group. May be given several times."),
                ("exclude_alerts", "`true` leaves out the alerts of each rule."),
            ],
            |request| Box::pin(rules::rules(request)),
        ),
        ("alerts", "Lists the alerts that fire or are pending", &[], |request| {
            Box::pin(rules::alerts(request))
        }),
        ("query_exemplars", "Returns an empty list, because rscaler stores no exemplars", &[], |_| {
            Box::pin(nothing(json!([])))
        }),
    ];
    let mut endpoints = Vec::new();
    for (path, summary, parameters, handler) in all {
        let path = format!("/prometheus/api/v1/{path}");
        let access = Access::QUERIER.somewhere();
        let post = Endpoint::post(&path, access, summary, handler).describe(
            "Like GET, but the parameters may be in the body, as `application/x-www-form-urlencoded`.",
        );
        for mut endpoint in [Endpoint::get(&path, access, summary, handler), post] {
            for (name, text) in parameters {
                endpoint = endpoint.query(name, text);
            }
            endpoints.push(endpoint.of_prometheus().answers_as(
                200,
                "The answer, as Prometheus gives it.",
                "application/json",
            ));
        }
    }
    endpoints
}

async fn instant(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    let at = form.time("time")?.unwrap_or_else(|| request.ctx.now_exactly().0);
    evaluate(&request, form, move |query, querier, options| query.instant(querier, at, options)).await
}

async fn range(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    let Steps { start, end, step } = steps_of(&form)?;
    evaluate(&request, form, move |query, querier, options| query.range(querier, start, end, step, options))
        .await
}

/// Answers a query for a graph. This route is an extension that Prometheus does not have.
async fn graph(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    let steps = steps_of(&form)?;
    let has_extremes = form.text("extremes").unwrap_or("true").parse();
    let has_extremes = has_extremes.map_err(|_| form::invalid("extremes", "give `true` or `false`"))?;
    with_querier(&request, form, move |querier, form| {
        let query = GraphQuery {
            text: form.text("query").unwrap_or_default(),
            start_ms: steps.start,
            end_ms: steps.end,
            step_ms: steps.step,
            series_max: form.limit()?,
            has_extremes,
        };
        let mut graph = query.evaluate(querier, &querier.options()).map_err(problem_of_query)?;
        graph.answer.warnings.extend(gone_samples(querier));
        json::graph(graph, query.series_max)
    })
    .await
}

/// The times of a range query, in ms.
struct Steps {
    start: i64,
    end: i64,
    step: i64,
}

fn steps_of(form: &Form) -> Result<Steps, Problem> {
    let start = needed("start", form.time("start")?)?;
    let end = needed("end", form.time("end")?)?;
    let step = needed("step", form.duration("step")?)?;
    if end < start {
        return Err(form::invalid("end", "the end must not be before the start"));
    }
    if (end - start) / step > STEPS_MAX {
        return Err(Problem::malformed("a series can have at most 11,000 points: choose a longer `step`"));
    }
    Ok(Steps { start, end, step })
}

fn needed(key: &str, value: Option<i64>) -> Result<i64, Problem> {
    value.ok_or_else(|| form::invalid(key, "it is needed"))
}

/// A warning if a query has asked for samples that are no longer kept.
fn gone_samples(querier: &Querier) -> Option<String> {
    let (kept, setting) = querier.missed_before()?;
    Some(format!("samples before {} are gone: see `{setting}`", Time(Timestamp(kept))))
}

async fn evaluate(
    request: &Request,
    form: Form,
    run: impl FnOnce(&Query, &Querier, &rscaler_promql::Options) -> Result<rscaler_promql::Answer, Error>
    + Send
    + 'static,
) -> Answer {
    let lookback_ms = form.duration("lookback_delta")?;
    let limit = form.limit()?;
    with_querier(request, form, move |querier, form| {
        let query = Query::parse(form.text("query").unwrap_or_default()).map_err(problem_of_query)?;
        let mut options = querier.options();
        options.lookback_ms = lookback_ms.unwrap_or(options.lookback_ms);
        let mut answer = run(&query, querier, &options).map_err(problem_of_query)?;
        answer.warnings.extend(gone_samples(querier));
        json::answer(answer, limit)
    })
    .await
}

async fn series(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    if form.text("match[]").is_none() {
        return Err(form::invalid("match[]", "give at least one selector"));
    }
    with_querier(&request, form, |querier, form| {
        let (from, to) = form.time_range()?;
        let mut found = BTreeSet::<Labels>::new();
        for matchers in selectors(form) {
            let selected =
                querier.select(&matchers?, from, to, LISTED_MAX - found.len()).map_err(unlisted)?;
            found.extend(selected.labels().iter().cloned());
        }
        json::list(found.iter(), form.limit()?, json::labels)
    })
    .await
}

async fn label_texts(mut request: Request, label: Option<String>) -> Answer {
    let form = Form::of(&mut request).await?;
    with_querier(&request, form, move |querier, form| {
        let mut found = BTreeSet::new();
        for matchers in selectors(form) {
            let listed =
                querier.label_texts(&matchers?, form.time_range()?, label.as_deref(), LISTED_MAX, &mut found);
            listed.map_err(unlisted)?;
        }
        json::list(found.iter().map(String::as_str), form.limit()?, json::text)
    })
    .await
}

async fn metadata(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    let handle = request.ctx.handle().clone();
    let caller = request.caller()?.clone();
    let sees_all = caller.has(QUERY);
    with_querier(&request, form, move |querier, form| {
        let mut names = BTreeSet::new();
        if !sees_all {
            querier.label_texts(&[], (0, i64::MAX), Some(NAME), LISTED_MAX, &mut names).map_err(unlisted)?;
        }
        let all = handle.read(|state| visible_metadata(state, &caller));
        let asked = form.text("metric");
        let mut found = BTreeMap::<&str, Vec<_>>::new();
        for metadata in all.iter().filter(|metadata| {
            asked.is_none_or(|asked| asked == metadata.metric)
                && (sees_all || has_series(&names, &metadata.metric))
        }) {
            let described = json!({"type": metadata.kind, "help": metadata.help, "unit": metadata.unit});
            let known = found.entry(&metadata.metric).or_default();
            if !known.contains(&described) {
                known.push(described);
            }
        }
        let found: BTreeMap<_, _> = found.into_iter().take(form.limit()?).collect();
        Ok(json!({"status": "success", "data": found}).to_string())
    })
    .await
}

/// The metadata of the counters that cover a cluster which the caller may see.
fn visible_metadata(state: &State, caller: &Caller) -> Vec<Arc<MetricMetadata>> {
    let sees_all = caller.has(QUERY);
    let clusters: Vec<_> = state
        .objects_of(Kind::Cluster)
        .map(|(name, _)| name)
        .filter(|cluster| {
            let about = ResourceRef::Object(Kind::Cluster, (*cluster).clone());
            caller.has_for(state, QUERY, &about) || caller.sees(state, &about)
        })
        .collect();
    let mut is_visible_by_counter = BTreeMap::new();
    let mut visible = Vec::new();
    for (counter, metadata) in state.metric_metadata() {
        let is_visible = sees_all
            || *is_visible_by_counter.entry(counter).or_insert_with(|| covers_any(state, counter, &clusters));
        if is_visible {
            visible.push(Arc::clone(metadata));
        }
    }
    visible
}

fn covers_any(state: &State, counter: &Name, clusters: &[&Name]) -> bool {
    state.counter(counter).is_some_and(|counter| clusters.iter().any(|cluster| counter.covers(cluster)))
}

/// Whether `names` has the name of a series of this metric. That name may have an ending, such as `_total`.
fn has_series(names: &BTreeSet<String>, metric: &str) -> bool {
    let endings = ["", "_total", "_bucket", "_count", "_info"];
    endings.iter().any(|ending| names.contains(&format!("{metric}{ending}")))
}

async fn build_info(_: Request) -> Answer {
    let revision = concat!("rscaler ", env!("CARGO_PKG_VERSION"));
    let data = json!({"version": PROMETHEUS_VERSION, "revision": revision, "branch": "", "buildUser": "", "buildDate": "", "goVersion": ""});
    reply::ok(&json!({"status": "success", "data": data}))
}

/// The selectors in `match[]`, or one that matches everything. Each is parsed when it is needed, because its patterns may take
/// megabytes.
fn selectors(form: &Form) -> impl Iterator<Item = Result<Vec<Matcher>, Problem>> {
    let everything = form.all("match[]").next().is_none().then_some(Ok(Vec::new()));
    form.all("match[]").map(parse_selector).chain(everything)
}

fn parse_selector(text: &str) -> Result<Vec<Matcher>, Problem> {
    rscaler_promql::parse_selector(text).map_err(|error| form::invalid("match[]", error))
}

/// Returns a fixed empty answer. Grafana calls these routes, and shows an error if one is missing.
async fn nothing(data: serde_json::Value) -> Answer {
    reply::ok(&json!({"status": "success", "data": data}))
}

/// Ends the work of a request whose client has gone.
pub(crate) struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Waits for a permit, and lets `work` write the body on a thread of its own, with the series that the caller may see.
async fn with_querier(
    request: &Request,
    form: Form,
    work: impl FnOnce(&Querier, &Form) -> Result<String, Problem> + Send + 'static,
) -> Answer {
    let asked = form.duration("timeout")?.map(|ms| Duration::from_millis(ms.unsigned_abs()));
    let deadline = Instant::now() + asked.unwrap_or(TIMEOUT_MAX).min(TIMEOUT_MAX);
    let caller = request.caller()?;
    let permit = tokio::time::timeout_at(deadline.into(), request.ctx.queries().acquire(&caller.actor));
    let permit = permit.await.map_err(|_| timed_out("it has waited too long for other queries"))??;
    let (querier, _cancel) = querier_for(request, deadline)?;
    let done = blocking::spawn(move || (work(&querier, &form), permit).0);
    reply::text("application/json", done.await.map_err(|error| Problem::internal(&error))??)
}

/// Creates a querier that reads only the series that the caller may see.
pub(crate) fn querier_for(request: &Request, deadline: Instant) -> Result<(Querier, CancelOnDrop), Problem> {
    let caller = request.caller()?.clone();
    let cancel = CancelOnDrop(Arc::default());
    let sees_all = caller.has(QUERY);
    let querier =
        Querier::new(request.ctx.handle().clone(), deadline, Arc::clone(&cancel.0), move |state, owner| {
            sees_all
                || match owner {
                    Owner::Node(node, _) => {
                        caller.has_for(state, QUERY, &ResourceRef::Object(Kind::Node, node.clone()))
                    }
                    Owner::Former(former) => caller.has_for_former(state, QUERY, former),
                    Owner::Cluster(name) => {
                        caller.has_for(state, QUERY, &ResourceRef::Object(Kind::Cluster, name.clone()))
                    }
                    Owner::Rule(clusters) => clusters.iter().all(|cluster| {
                        cluster.name().is_some_and(|name| {
                            caller.has_for(state, QUERY, &ResourceRef::Object(Kind::Cluster, name.clone()))
                        })
                    }),
                    Owner::Nobody => false,
                }
        });
    Ok((querier, cancel))
}

/// Like [`problem`], but a mistake in PromQL begins as it does in Prometheus.
fn problem_of_query(error: Error) -> Problem {
    match error {
        Error::BadQuery(_) => form::invalid("query", error),
        _ => problem(error),
    }
}

pub(super) fn problem(error: Error) -> Problem {
    match error {
        Error::BadQuery(_) => Problem::malformed(error.to_string()),
        Error::Execution(_) | Error::Limit(_) => too_much(error.to_string()),
        Error::Timeout | Error::Cancelled => {
            timed_out("ask for fewer series, a shorter range or a longer step")
        }
        Error::Storage(why) => Problem::unavailable(why),
    }
}

fn unlisted(error: StorageError) -> Problem {
    match error {
        StorageError::TooManySeries => {
            too_much("more than 200,000 match: narrow it down with `match[]`".to_string())
        }
        StorageError::Failed(why) => Problem::unavailable(why),
    }
}

fn too_much(detail: String) -> Problem {
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", detail)
}

fn timed_out(hint: &str) -> Problem {
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "timeout", format!("the query timed out: {hint}"))
}
