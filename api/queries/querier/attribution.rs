//! Decides which host the result of a trigger is about, and so where its steps run.
//!
//! Any series may have any `instance`: the web hosts may well probe a database. A series is *foreign* if it names a host outside of its
//! [`scope`]. It is stored, and raises alerts, but these alerts are not attributed to that host.
//!
//! If a result has the label `cluster`, that shows its scope. Any other result is traced back to the stored series, also through recording
//! rules and `ALERTS`. If some of these are foreign, the expression is evaluated again without them, and a result that is still there
//! keeps its host. This happens at each evaluation, so it does not matter how or when a series was written.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::ControlFlow;
use std::sync::Arc;

use rscaler_labels::{Labels, NAME, is_stale};
use rscaler_model::{Alert, ClusterSelector, CounterSource, Kind, Name, SeriesId, StoredRule, Via};
use rscaler_promql::{Input, Inputs, Need, Query, StorageError};
use rscaler_series::Owner;
use rscaler_state::State;

pub use crate::evaluated::Evaluated;
use crate::measured::reach_ms;
use crate::read::Part;
use crate::results::{host_of_instance, locate, nodes_named};
use crate::select::Selection;
use crate::{AT_ONCE, Querier, bounds, scope};

/// A series is traced back through at most this many rules. If the chain is longer, the series counts as foreign.
const DEPTH_MAX: usize = 64;
/// At most this many evaluations of another rule are repeated. If more are needed, any foreign series among its inputs makes the result
/// foreign.
const STEPS_MAX: i64 = 1000;

/// The node and the cluster of a result.
pub type Location = (Option<Name>, Option<Name>);

/// A host that a result names.
struct Claim {
    result: usize,
    node: Name,
    hostname: String,
    cluster: Name,
}

/// A result of an expression, with the position of the claim that depends on it.
type Traced = (usize, Labels);

/// A stored series that may have given a result the name of its host.
struct Lead {
    /// The position among the traced results.
    result: usize,
    claim: usize,
    labels: Labels,
    part: Part,
}

/// Whether a series may be attributed to the host that it names.
enum Source {
    Entitled,
    Foreign,
    /// The rule has not read this series.
    Unread,
    /// This counter has computed the series, so the answer depends on the series that the counter has read.
    Computed(Arc<str>),
}

/// The series and results of one expression that concern the hosts of one cluster.
#[derive(Default)]
struct ForeignSeries {
    foreign: BTreeSet<SeriesId>,
    results: BTreeSet<usize>,
}

struct Tracer<'a> {
    querier: &'a Querier,
    claims: &'a [Claim],
    /// The counters of the rules that are being traced, outermost first.
    path: Vec<Arc<str>>,
    /// The rules that read their own results. Their evaluations are not repeated, because the results would confirm themselves.
    circular: BTreeSet<Arc<str>>,
    /// Whether a series of such a rule is foreign to a claim. It is traced only once.
    verdicts: BTreeMap<(usize, SeriesId), bool>,
    /// Caches the scope of each counter.
    scopes: HashMap<Arc<str>, Vec<ClusterSelector>>,
}

/// The location of each result.
///
/// # Errors
/// The store fails, or the time is up.
pub fn attribute(
    querier: &Querier,
    evaluated: &Evaluated,
    results: &[&Labels],
) -> Result<Vec<Location>, StorageError> {
    let mut claims = Vec::new();
    let numbered = Vec::from_iter(results.iter().copied().enumerate());
    for some in numbered.chunks(AT_ONCE) {
        querier.step(|state| {
            claims.extend(some.iter().flat_map(|(at, labels)| claims_of(state, *at, labels)))
        })?;
    }
    let traced = Vec::from_iter(claims.iter().map(|claim| results[claim.result].clone()).enumerate());
    let mut tracer = Tracer {
        querier,
        claims: &claims,
        path: Vec::new(),
        circular: BTreeSet::new(),
        verdicts: BTreeMap::new(),
        scopes: HashMap::new(),
    };
    let refused: BTreeSet<(usize, Name)> = tracer
        .foreign_results(evaluated, &traced)?
        .into_iter()
        .map(|at| (claims[at].result, claims[at].cluster.clone()))
        .collect();
    let mut locations = Vec::with_capacity(results.len());
    for some in numbered.chunks(AT_ONCE) {
        querier.step(|state| {
            for (at, labels) in some {
                locations.push(locate(state, labels, |cluster| {
                    scope::covers(&evaluated.clusters, cluster) && !refused.contains(&(*at, cluster.clone()))
                }));
            }
        })?;
    }
    Ok(locations)
}

/// The host that the labels of an alert name, if [`attribute`] has not given it to the alert.
pub fn withheld_host(state: &State, clusters: &[ClusterSelector], alert: &Alert) -> Option<Name> {
    if alert.node.is_some() {
        return None;
    }
    let labels = Labels::new(["cluster", "instance", "node"].map(|name| (name, alert.label(name))));
    locate(state, &labels, |cluster| scope::covers(clusters, cluster)).0
}

fn claims_of(state: &State, result: usize, labels: &Labels) -> Vec<Claim> {
    if scope::cluster_named(state, labels).is_some() {
        return Vec::new();
    }
    let claims = nodes_named(state, labels).into_iter().filter_map(|node| {
        let host = state.node(&node)?;
        let hostname = host.hostname.clone();
        Some(Claim { result, node, hostname, cluster: host.cluster.clone() })
    });
    claims.collect()
}

impl Tracer<'_> {
    /// The positions of the results that depend on foreign series.
    fn foreign_results(
        &mut self,
        evaluated: &Evaluated,
        results: &[Traced],
    ) -> Result<BTreeSet<usize>, StorageError> {
        if results.is_empty() || self.path.len() > DEPTH_MAX {
            return Ok((0..results.len()).collect());
        }
        let Ok(query) = Query::parse(&evaluated.expr) else { return Ok(BTreeSet::new()) };
        let mut inputs = query.inputs();
        inputs.made_labels.extend(evaluated.rule_labels.iter().cloned());
        let mut by_cluster = BTreeMap::<Name, ForeignSeries>::new();
        let mut unread = BTreeSet::new();
        for input in inputs.selectors.iter().chain(&inputs.pinned) {
            for lead in self.foreign_leads(evaluated, &inputs, input, results, &mut unread)? {
                let foreign_series = by_cluster.entry(self.claims[lead.claim].cluster.clone()).or_default();
                foreign_series.foreign.insert(lead.part.id);
                foreign_series.results.insert(lead.result);
            }
        }
        let can_repeat = self
            .path
            .last()
            .is_none_or(|rule| !self.circular.contains(rule) && evaluated.steps() <= STEPS_MAX);
        if by_cluster.is_empty() || !can_repeat {
            return Ok(by_cluster.into_values().flat_map(|foreign_series| foreign_series.results).collect());
        }
        let all = evaluated.repeat(self.querier, &query, &unread);
        let mut foreign = BTreeSet::new();
        for foreign_series in by_cluster.into_values() {
            let reduced = evaluated.repeat(self.querier, &query, &(&foreign_series.foreign | &unread));
            let unchanged = evaluated.unchanged(&all, &reduced);
            foreign.extend(
                foreign_series
                    .results
                    .into_iter()
                    .filter(|at| !unchanged.contains(&evaluated.key(&results[*at].1))),
            );
        }
        Ok(foreign)
    }

    /// Returns the foreign series of one selector. Series that the querier sees, but the rule does not read, are added to `unread`.
    fn foreign_leads(
        &mut self,
        evaluated: &Evaluated,
        inputs: &Inputs,
        input: &Input,
        results: &[Traced],
        unread: &mut BTreeSet<SeriesId>,
    ) -> Result<Vec<Lead>, StorageError> {
        let querier = self.querier;
        let first_ms = input.at_ms.unwrap_or(evaluated.from_ms) - input.offset_ms - input.kept_ms;
        let from_ms = first_ms - reach_ms(input.need);
        let to_ms = input.at_ms.unwrap_or(evaluated.to_ms) - input.offset_ms;
        let needed_ms = if input.need == Need::Latest { first_ms } else { from_ms };
        let mut foreign = Vec::new();
        let mut by_counter = BTreeMap::<Arc<str>, Vec<Lead>>::new();
        let mut leads = self.leads(inputs, input, results, from_ms, to_ms)?.into_iter().peekable();
        while leads.peek().is_some() {
            querier.step(|state| {
                for lead in
                    leads.by_ref().take(AT_ONCE).filter(|lead| !has_ended_before(state, lead.part, needed_ms))
                {
                    match self.judge(state, &evaluated.clusters, inputs, input, &lead) {
                        None | Some(Source::Entitled) => {}
                        Some(Source::Foreign) => foreign.push(lead),
                        Some(Source::Unread) => _ = unread.insert(lead.part.id),
                        Some(Source::Computed(counter)) => by_counter.entry(counter).or_default().push(lead),
                    }
                }
            })?;
        }
        for (counter, leads) in by_counter {
            foreign.extend(self.foreign_of_rule(&counter, leads, from_ms, to_ms)?);
        }
        Ok(foreign)
    }

    /// Returns the series of a counter that it has computed from foreign series.
    fn foreign_of_rule(
        &mut self,
        counter: &Arc<str>,
        leads: Vec<Lead>,
        from_ms: i64,
        to_ms: i64,
    ) -> Result<Vec<Lead>, StorageError> {
        if let Some(at) = self.path.iter().position(|outer| outer == counter) {
            self.circular.extend(self.path[at..].iter().cloned());
            return Ok(Vec::new());
        }
        let evaluated = self.querier.step(|state| {
            let (name, object) = scope::writer(state, counter)?;
            let latest_ms = state.series().latest(leads[0].part.id).map_or(to_ms, |(at_ms, _)| at_ms);
            let rule = StoredRule::of(&name, object)?;
            Some(Evaluated::of_rule(&rule, from_ms, to_ms, latest_ms))
        })?;
        let Some(evaluated) = evaluated else { return Ok(Vec::new()) };
        let traced = Vec::from_iter(leads.iter().map(|lead| (lead.claim, lead.labels.clone())));
        self.path.push(Arc::clone(counter));
        let foreign = self.foreign_results(&evaluated, &traced)?;
        self.path.pop();
        if self.circular.contains(counter) {
            for (at, lead) in leads.iter().enumerate() {
                self.verdicts.insert((lead.claim, lead.part.id), foreign.contains(&at));
            }
        }
        Ok(leads
            .into_iter()
            .enumerate()
            .filter(|(at, _)| foreign.contains(at))
            .map(|(_, lead)| lead)
            .collect())
    }

    /// The series of one selector that name the host of a result, and are not of its cluster.
    fn leads(
        &self,
        inputs: &Inputs,
        input: &Input,
        results: &[Traced],
        from_ms: i64,
        to_ms: i64,
    ) -> Result<Vec<Lead>, StorageError> {
        /// One selector may have at most this many leads. This limits the memory that their labels take.
        const LEADS_MAX: usize = 1 << 20;
        if !["node", "instance"].iter().any(|label| input.is_tied_by(label) || is_replaced(inputs, label)) {
            return Ok(Vec::new());
        }
        let made = &inputs.made_labels;
        let is_rewritten = made.contains("node") || made.contains("instance");
        let mut by_host: HashMap<&str, Vec<usize>> = HashMap::new();
        for (at, (claim, labels)) in results.iter().enumerate() {
            let claim = &self.claims[*claim];
            // Also search for addresses that contain the host's name, because an outer expression may have extracted the name from these
            // labels.
            let mut names = BTreeSet::from([claim.node.as_str()]);
            names.extend(
                hosts_in(labels)
                    .into_iter()
                    .filter(|host| parts_of(host).any(|part| part == claim.node.as_str())),
            );
            // Match the host's address only if the expression does not set `node` itself. No expression turns an address into a name, and
            // hosts of several clusters may share an address.
            if !made.contains("node") {
                names.insert(claim.hostname.as_str());
            }
            for name in names {
                by_host.entry(name).or_default().push(at);
            }
        }
        let matchers = bounds::in_both_spellings(&input.matchers);
        let selection = Selection::new(self.querier, &matchers, from_ms, to_ms);
        let mut selection = if input.need == Need::Latest { selection.of_latest() } else { selection };
        let mut leads = Vec::new();
        selection.visit_all(&mut |series| {
            let labels = Labels::new(series.labels());
            let mut hosts = BTreeSet::from(hosts_in(&labels));
            if is_rewritten {
                hosts.extend(hosts_in(&labels).into_iter().flat_map(parts_of));
            }
            for &at in hosts.into_iter().filter_map(|host| by_host.get(host)).flatten() {
                let (claim, result) = &results[at];
                let is_own = labels.get("cluster") == self.claims[*claim].cluster.as_str();
                if !is_own && agrees(inputs, input, &labels, result) {
                    leads.push(Lead {
                        result: at,
                        claim: *claim,
                        labels: labels.clone(),
                        part: series.part(),
                    });
                }
            }
            if leads.len() > LEADS_MAX {
                Err(StorageError::TooManySeries)
            } else {
                Ok(ControlFlow::Continue(()))
            }
        })?;
        Ok(leads)
    }

    /// Classifies a series that names a host. `read` has the clusters that the rule reads. Returns `None` if the series or the host is
    /// gone.
    fn judge(
        &mut self,
        state: &State,
        read: &[ClusterSelector],
        inputs: &Inputs,
        input: &Input,
        lead: &Lead,
    ) -> Option<Source> {
        let key = state.series().key(lead.part.id)?;
        let claim = &self.claims[lead.claim];
        let is_owned = key.parts().owner() != Owner::None;
        let cluster = if is_owned {
            Name::new(lead.labels.get("cluster")).ok()
        } else {
            scope::cluster_named(state, &lead.labels)
        };
        let own_scope = match &cluster {
            Some(cluster) => vec![ClusterSelector::Named(cluster.clone())],
            None => {
                let known = self.scopes.entry(Arc::clone(&key.counter));
                known.or_insert_with(|| scope::of_counter(state, &key.counter)).clone()
            }
        };
        if !read.contains(&ClusterSelector::All) && !own_scope.iter().all(|cluster| read.contains(cluster)) {
            return Some(Source::Unread);
        }
        if scope::covers(&own_scope, &claim.cluster) {
            return Some(match self.verdicts.get(&(lead.claim, lead.part.id)) {
                Some(true) => Source::Foreign,
                Some(false) => Source::Entitled,
                None => Source::Computed(Arc::clone(&key.counter)),
            });
        }
        // A series from before the host was moved is accepted, because a move needs an admin of both clusters. A series of a removed host
        // with the same name is foreign.
        let created = state.object(Kind::Node, &claim.node)?.meta.created;
        let has_moved = state
            .former_node(&key.node)
            .is_some_and(|former| former.name == claim.node && created < former.left);
        let is_entitled = has_moved || is_chosen(state, inputs, input, &key.counter);
        Some(if is_entitled { Source::Entitled } else { Source::Foreign })
    }
}

fn hosts_in(labels: &Labels) -> [&str; 2] {
    [labels.get("node"), host_of_instance(labels.get("instance"))]
}

/// Returns the names that `label_replace` may extract from an address or a URL: each part, with all, some or none of its domain.
fn parts_of(address: &str) -> impl Iterator<Item = &str> {
    address
        .split([':', '/', '@'])
        .flat_map(|part| part.match_indices('.').map(move |(at, _)| &part[..at]).chain([part]))
}

/// Whether a result may have another value in this label than the series that it has come from.
fn is_replaced(inputs: &Inputs, label: &str) -> bool {
    inputs.made_labels.contains(label) || inputs.copied_labels.contains(label)
}

/// Returns whether the result may have come from this series, which is the case if none of its labels contradicts that.
fn agrees(inputs: &Inputs, input: &Input, series: &Labels, result: &Labels) -> bool {
    let mut kept = result
        .iter()
        .filter(|(name, _)| *name != NAME && !is_replaced(inputs, name) && input.is_tied_by(name));
    kept.all(|(name, value)| ["", value].contains(&series.get(name)))
}

/// Returns whether the author of an expression acts across clusters on purpose. That is so if the expression sets `node` itself, from a
/// source to which no third cluster can add series. A scrape by a peer is such a source, because only an admin of everything can configure
/// one.
fn is_chosen(state: &State, inputs: &Inputs, input: &Input, counter: &str) -> bool {
    let names_source = input.matchers.iter().any(|matcher| {
        let kind = match matcher.name() {
            "cluster" => Kind::Cluster,
            "node" => Kind::Node,
            _ => return false,
        };
        matcher
            .exact()
            .and_then(|value| Name::new(value).ok())
            .is_some_and(|name| state.object(kind, &name).is_some())
    });
    let source = Name::new(counter).ok().and_then(|name| state.counter(&name)).map(|counter| &counter.source);
    let is_read_by_peer = matches!(source, Some(CounterSource::Scrape(scrape)) if scrape.via == Via::Peer);
    inputs.made_labels.contains("node") && (names_source || is_read_by_peer)
}

fn has_ended_before(state: &State, part: Part, at_ms: i64) -> bool {
    let marked_ms =
        state.series().latest(part.id).filter(|(_, value)| is_stale(*value)).map(|(at_ms, _)| at_ms);
    marked_ms.or(part.ended_ms).is_some_and(|ended_ms| ended_ms < at_ms)
}
