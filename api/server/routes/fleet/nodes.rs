//! Additional routes of nodes: host keys, and the results of the last readings.

use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Command, Reply};
use rscaler_model::{CheckStatus, CounterSource, Kind, Name, SeriesId, Timestamp};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{Target, UP};
use rscaler_state::State;

use crate::request::{Request, missing};
use crate::routes::ask::ask;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use crate::routes::samples::is_in_cluster;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{Check, FieldError, HostKeys, List, PluginAlert, Subject, Time};

/// Maximum number of readings that a search looks at for one page.
const SEARCHED_MAX: usize = 50_000;
/// To find the newest sample of a counter on a node, this many of its oldest series and of its newest series are examined. All active
/// series are written together, but the oldest or the newest ones may have ended.
const SERIES_EXAMINED: usize = 16;
/// How many readings are looked at before the lock of the state is released for a moment.
const SCANNED_AT_ONCE: usize = 10_000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/nodes/{name}/host-keys", Access::VIEWER.of(Kind::Node), "Shows the recorded SSH keys of a host", host_keys)
            .answers::<HostKeys>(200, "The recorded keys."),
        Endpoint::put("/api/v1/nodes/{name}/host-keys", Access::ADMIN, "Sets the SSH keys of a host", set_host_keys)
            .body::<HostKeys>()
            .answers::<HostKeys>(200, "The keys after the change."),
        Endpoint::delete("/api/v1/nodes/{name}/host-keys", Access::ADMIN, "Deletes the recorded SSH keys of a host", forget_host_keys)
            .describe("Do this after a host was reinstalled. With `host_key: accept-new`, its next key is then recorded.")
            .answers_nothing(204, "No key is recorded any more."),
        Endpoint::get("/api/v1/nodes/{name}/checks", Access::VIEWER.of(Kind::Node), "Shows the results of the last readings on a host", checks)
            .describe("One for each counter that is read on the host: whether it produced samples, why not, and the output of its script.")
            .pages()
            .answers::<List<Check>>(200, "Sorted by counter."),
        Endpoint::post("/api/v1/nodes/{name}/read-now", Access::OPERATOR.of(Kind::Node), "Reads the counters of a host now", read_now)
            .describe("The results are stored like those of regular readings. The answer does not wait for them.")
            .query("counter", "Only this counter.")
            .answers_nothing(204, "The readings begin."),
        Endpoint::get("/api/v1/checks", Access::VIEWER.somewhere(), "Searches the last readings of all hosts", search)
            .pages()
            .query("search", "Only readings whose output or failure message contains this text.")
            .query("failing", "`true`: only readings that failed, and Nagios plugins that report a problem.")
            .query("cluster", "Only on hosts of this cluster.")
            .query("node", "Only on this host.")
            .query("counter", "Only of this counter.")
            .answers::<List<Check>>(200, "Sorted by host and counter. A page may have fewer than `limit` items although `next` is not `null`."),
    ]
}

fn node_exists(request: &Request) -> Result<Name, Problem> {
    let name = request.name(0, Kind::Node)?;
    let there = request.ctx.handle().read(|state| state.node(&name).is_some());
    if there { Ok(name) } else { Err(missing(Kind::Node, &name)) }
}

async fn host_keys(request: Request) -> Answer {
    let name = node_exists(&request)?;
    request.query()?.finish()?;
    reply::ok(&HostKeys { keys: request.ctx.handle().read(|state| state.host_keys(&name)) })
}

async fn set_host_keys(mut request: Request) -> Answer {
    let name = node_exists(&request)?;
    request.query()?.finish()?;
    let body: HostKeys = request.json().await?;
    let mut errors = Vec::new();
    let mut keys = Vec::new();
    for (position, key) in body.keys.iter().enumerate() {
        match public_key(key) {
            Some(key) => keys.push(key),
            None => errors.push(FieldError::new(
                format!("/keys/{position}"),
                "a key as in a .pub file: `ssh-ed25519 AAAA...`",
            )),
        }
    }
    if keys.is_empty() && errors.is_empty() {
        errors.push(FieldError::new("/keys", "at least one; to forget them all, DELETE"));
    }
    if !errors.is_empty() {
        return Err(Problem::invalid(errors));
    }
    match request.submit(0, Command::SetHostKeys { node: name, keys }).await? {
        Reply::HostKeys(keys) => reply::ok(&HostKeys { keys }),
        other => Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
    }
}

/// Returns the type and the key of a public key line, without its comment.
fn public_key(text: &str) -> Option<String> {
    let mut words = text.split_whitespace();
    let kind = words.next()?;
    let key = words.next()?;
    let kind_fits = kind.starts_with("ssh-") || kind.starts_with("ecdsa-") || kind.starts_with("sk-");
    let key_fits = key.len() > 16 && key.bytes().all(|b| b.is_ascii_alphanumeric() || b"+/=".contains(&b));
    (kind_fits && key_fits).then(|| format!("{kind} {key}"))
}

async fn forget_host_keys(request: Request) -> Answer {
    let name = node_exists(&request)?;
    request.query()?.finish()?;
    request.submit(0, Command::SetHostKeys { node: name, keys: Vec::new() }).await?;
    reply::no_content()
}

fn collector(state: &State, node: &Name) -> Option<u64> {
    state.assignment(node).map(|assignment| assignment.peer.0)
}

async fn checks(request: Request) -> Answer {
    let name = node_exists(&request)?;
    let query = request.query()?;
    let items: Vec<Check> = request.ctx.handle().read(|state| {
        let Some(node) = state.node(&name) else { return Vec::new() };
        let collector = collector(state, &name);
        let mut checks: std::collections::BTreeMap<Name, Check> = state
            .counters_of(&node.cluster)
            .filter(|(_, counter)| counter.is_read_on(node))
            .map(|(counter, _)| (counter.clone(), Check::unknown(name.clone(), counter.clone(), collector)))
            .collect();
        for (counter, status) in state.checks_of(&name) {
            checks.insert(counter.clone(), shown(state, name.clone(), counter.clone(), status));
        }
        checks.into_values().collect()
    });
    reply::paged(query, items)
}

async fn read_now(request: Request) -> Answer {
    let node = node_exists(&request)?;
    let mut query = request.query()?;
    let counter = query.value::<Name>("counter")?;
    query.finish()?;
    let handle = request.ctx.handle();
    if let Some(counter) = &counter
        && !handle.read(|state| is_read(state, &node, counter))
    {
        return Err(Problem::conflict(format!("no counter `{counter}` is read on host `{node}`")));
    }
    let Some(assignment) = handle.read(|state| state.assignment(&node)) else {
        return Err(Problem::conflict(format!("no peer reads host `{node}`")));
    };
    ask::<()>(&request, Some(assignment.peer), Subject::ReadNow { node, counter }, Duration::ZERO).await?;
    reply::no_content()
}

fn is_read(state: &State, node: &Name, counter: &Name) -> bool {
    let both = state.node(node).zip(state.counter(counter));
    both.is_some_and(|(node, counter)| counter.is_read_on(node) && state.measures(counter, node))
}

/// Converts the result of a reading. Successful readings are reported only once a minute, but their samples are written
/// at once, so the newest sample shows more exactly when the last reading was.
fn shown(state: &State, node: Name, counter: Name, status: &CheckStatus) -> Check {
    let newest = newest_sample(state, &counter, &node).map(Time);
    let collector = collector(state, &node);
    let definition = state.counter(&counter);
    let mut check = Check::new(node, counter, status, definition, state.clock().wall, collector);
    if check.ok {
        check.last = check.last.max(newest);
    }
    check
}

/// The time of the newest sample of a counter on a node.
pub(crate) fn newest_sample(state: &State, counter: &Name, node: &Name) -> Option<Timestamp> {
    if let Some(definition) = state.counter(counter).filter(|definition| definition.is_labelled()) {
        return newest_of_targets(
            state,
            counter,
            node,
            matches!(definition.source, CounterSource::RemoteWrite(_)),
        );
    }
    let series = state.series().of_counter_on(counter.as_str(), node.as_str());
    let (oldest, rest) = series.split_at(series.len().min(SERIES_EXAMINED));
    let ends = oldest.iter().chain(rest.iter().rev().take(SERIES_EXAMINED));
    let newest = ends.filter_map(|id| state.series().latest(*id));
    newest.map(|(at, _)| Timestamp(at)).max()
}

/// Returns the time of the newest sample of a counter with labels. Only some series are examined, because a host may have thousands.
fn newest_of_targets(state: &State, counter: &Name, node: &Name, is_sent: bool) -> Option<Timestamp> {
    const TARGETS_MAX: usize = 256;
    let place = Arc::clone(node.as_arc());
    let counter = Arc::clone(counter.as_arc());
    let store = state.series();
    let first = Target { place, counter, text: Arc::default() };
    let targets = store
        .targets_from(&first)
        .take_while(|target| target.place == first.place && target.counter == first.counter);
    // For samples from an agent, also examine a spread of other series. The agent may send no `up`, and any single series may have ended.
    let sent = if is_sent { store.of_counter_on(&first.counter, &first.place) } else { Vec::new() };
    let spread = sent.iter().rev().step_by(sent.len().div_ceil(SERIES_EXAMINED * 2).max(1)).copied();
    targets
        .take(TARGETS_MAX)
        .filter_map(|target| store.target_series(KeyRef::of_target(target)).id(UP))
        .chain(spread)
        .filter_map(|id| last_answered_at(state, id))
        .max()
}

/// Returns the time of the newest sample, if it shows that the target answered. A scraper also writes `up` and `scrape_*` for a target that
/// does not answer, so of these only `up` with the value 1 counts.
fn last_answered_at(state: &State, id: SeriesId) -> Option<Timestamp> {
    let (at, value) = state.series().latest(id)?;
    let metric = state.series().key(id)?.parts().metric();
    let has_answered = if metric == "up" { value == 1.0 } else { !metric.starts_with("scrape_") };
    has_answered.then_some(Timestamp(at))
}

type Row = (Name, Name, Arc<CheckStatus>);

/// The filters of a search for checks that need the state.
struct CheckFilter {
    counter: Option<Name>,
    cluster: Option<Name>,
    only_failing: bool,
}

impl CheckFilter {
    fn passes(&self, state: &State, node: &Name, counter: &Name, status: &CheckStatus) -> bool {
        if self.counter.as_ref().is_some_and(|wanted| wanted != counter) {
            return false;
        }
        if self.only_failing && !is_failing(state, counter, status) {
            return false;
        }
        state.is_measured(node, counter) && is_in_cluster(state, node, self.cluster.as_ref())
    }
}

fn is_failing(state: &State, counter: &Name, status: &CheckStatus) -> bool {
    status.has_failed(state.clock().wall) || PluginAlert::of(state.counter(counter), status).is_some()
}

async fn search(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<String>(&mut query)?;
    let text = query.text("search").filter(|text| !text.is_empty());
    let failing = query.flag("failing")?;
    let cluster = query.value::<Name>("cluster")?;
    let only = query.value::<Name>("node")?;
    let counter = query.value::<Name>("counter")?;
    query.finish()?;
    request.ctx.handle().read(|state| {
        check_exists(state, Kind::Cluster, cluster.as_ref())?;
        check_exists(state, Kind::Counter, counter.as_ref())
    })?;
    let after = after.as_deref().map(parse_check_cursor).transpose()?;
    let caller = request.caller()?;
    let filter = CheckFilter { counter, cluster, only_failing: failing };
    // The rows are shared, so collecting them is cheap. Their text is searched later, without holding the lock of the
    // state. While they are collected, the lock is released now and then, because log entries cannot be applied while
    // it is held.
    let mut rows: Vec<Row> = Vec::new();
    let mut from = after;
    loop {
        from = request.ctx.handle().read(|state| {
            let mut last = None::<&(Name, Name)>;
            let checks: Box<dyn Iterator<Item = _>> = if failing {
                Box::new(state.troubled_checks_after(only.as_ref(), from.as_ref()))
            } else {
                Box::new(state.checks_after(only.as_ref(), from.as_ref()))
            };
            for (scanned, (key, status)) in checks.enumerate() {
                if scanned == SCANNED_AT_ONCE || rows.len() > SEARCHED_MAX {
                    return last.cloned();
                }
                if filter.passes(state, &key.0, &key.1, status) && caller.sees_node(state, &key.0) {
                    rows.push((key.0.clone(), key.1.clone(), Arc::clone(status)));
                }
                last = Some(key);
            }
            None
        });
        if from.is_none() || rows.len() > SEARCHED_MAX {
            break;
        }
    }
    let more = rows.len() > SEARCHED_MAX;
    rows.truncate(SEARCHED_MAX);
    let last_row = rows.last().map(|(node, counter, _)| format!("{node}/{counter}"));
    let mut found: Vec<Row> = rows
        .into_iter()
        .filter(|row| text.as_ref().is_none_or(|text| holds(&row.2, text)))
        .take(limit + 1)
        .collect();
    let next = if found.len() > limit {
        found.truncate(limit);
        found.last().map(|(node, counter, _)| format!("{node}/{counter}"))
    } else if more {
        last_row
    } else {
        None
    };
    let items = request.ctx.handle().read(|state| {
        found.into_iter().map(|(node, counter, status)| shown(state, node, counter, &status)).collect()
    });
    reply::ok(&List { items, next })
}

fn check_exists(state: &State, kind: Kind, name: Option<&Name>) -> Result<(), Problem> {
    match name {
        Some(name) if state.object(kind, name).is_none() => Err(missing(kind, name)),
        _ => Ok(()),
    }
}

/// Reads a cursor of the form `HOST/COUNTER`.
fn parse_check_cursor(cursor: &str) -> Result<(Name, Name), Problem> {
    if let Some((node, counter)) = cursor.split_once('/')
        && let Ok(node) = Name::new(node)
        && let Ok(counter) = Name::new(counter)
    {
        return Ok((node, counter));
    }
    Err(Problem::malformed("parameter `cursor` must be the `next` of the previous page"))
}

fn holds(status: &CheckStatus, text: &str) -> bool {
    status.failure.as_ref().is_some_and(|(_, reason)| reason.contains(text))
        || status
            .output
            .as_ref()
            .is_some_and(|output| bytes_contain(&output.stdout, text) || bytes_contain(&output.stderr, text))
}

fn bytes_contain(bytes: &[u8], text: &str) -> bool {
    String::from_utf8_lossy(bytes).contains(text)
}
