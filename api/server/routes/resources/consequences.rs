//! Warns of what changes do to other objects and to hosts, which a document alone does not show.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::Change;
use rscaler_model::{
    Aggregate, Cluster, Counter, CounterSource, Kind, LabelSelector, Name, NamedServer, Node, QueryScope,
    ScalingPolicy, ScalingRule, Service, Spec, Trigger, WindowScope, is_share,
};
use rscaler_promql::Query;
use rscaler_state::State;

use super::metric_warnings::MetricCheck;
use crate::routes::reply::and_more;

/// A warning names at most this many clusters.
const NAMED_MAX: usize = 5;

/// The objects as they will be after some changes.
pub(super) struct Future<'a> {
    pub(super) state: &'a State,
    changed: BTreeMap<(Kind, &'a Name), Option<&'a Spec>>,
    new_labels: BTreeMap<(Kind, &'a Name), &'a BTreeMap<String, String>>,
}

/// The warnings for each change.
pub(super) fn warnings(state: &State, changes: &[Change]) -> Vec<Vec<String>> {
    let future = Future::after(state, changes);
    let metrics = MetricCheck::new(&future);
    changes.iter().map(|change| warnings_of_change(&future, &metrics, change)).collect()
}

fn warnings_of_change<'a>(future: &Future<'a>, metrics: &MetricCheck<'a>, change: &'a Change) -> Vec<String> {
    let state = future.state;
    let ((kind, name), after) = parts(change);
    let before = state.spec(kind, name);
    if before == after {
        return Vec::new();
    }
    let of_edit = before.and_then(|before| warning_of_edit(future, name, before, after));
    let guess = after.and_then(Spec::get).and_then(|policy| future.guess(policy));
    let of_deleted_job = match (before, after) {
        (None, Some(spec)) => release_of_deleted_job(state, name, spec),
        _ => None,
    };
    let of_servers = before.and_then(Spec::get).zip(after.and_then(Spec::get)).and_then(dropped_servers);
    let clusters = before.and_then(Spec::get).zip(after.and_then(Spec::get));
    let of_labels =
        clusters.and_then(|(before, after)| super::new_defaults::dropped_labels(state, before, after));
    let of_deleted_user = (kind == Kind::User && after.is_none()).then(|| super::token::left_by(state, name));
    let all = [
        of_edit,
        of_deleted_user.flatten(),
        of_labels,
        of_servers,
        of_deleted_job,
        guess,
        after.and_then(pattern_in_selector),
        after.and_then(hostless_test),
    ];
    let of_steps = match after {
        Some(Spec::Job(job)) => future.of_job(job, before.and_then(Spec::get)),
        Some(Spec::Action(action)) => future.of_action(name, action),
        Some(spec @ (Spec::Schedule(_) | Spec::Trigger(_))) => future.of_own_steps(spec.steps().0),
        _ => Vec::new(),
    };
    all.into_iter()
        .flatten()
        .chain(of_steps)
        .chain(super::target_group_warnings::warnings(future, name, before, after))
        .chain(metrics.warning(name, before, after))
        .map(|warning| format!("{} `{name}`: {warning}", kind.noun()))
        .collect()
}

/// The warning for editing or deleting an object that exists.
fn warning_of_edit<'a>(
    future: &Future<'a>,
    name: &'a Name,
    before: &'a Spec,
    after: Option<&'a Spec>,
) -> Option<String> {
    let state = future.state;
    match (before, after) {
        (Spec::Counter(counter), _) => future.unread(counter, after.and_then(Spec::get)),
        (Spec::Trigger(trigger), _) => future.unwatched(trigger, after.and_then(Spec::get)),
        (Spec::Cluster(cluster), Some(Spec::Cluster(after))) => {
            future.dropped_service_fields(name, cluster.service(), after.service())
        }
        (Spec::ScalingPolicy(policy), None) => {
            future.dropped_service_fields(&policy.cluster, policy.service(), Service::default())
        }
        (Spec::Node(node), Some(Spec::Node(after))) => future.unmonitored_host(node, after),
        (Spec::Job(job), _) if job.is_release => future.forgotten_release(name),
        (Spec::ScalingPolicy(policy), Some(Spec::ScalingPolicy(after))) => overridden(state, policy, after)
            .or_else(|| future.dropped_service_fields(&policy.cluster, policy.service(), after.service())),
        _ => None,
    }
}

/// Warns if the new version of a cluster drops named servers. A document without the field `services` drops those that `rscaler services`
/// has added.
fn dropped_servers((before, after): (&Cluster, &Cluster)) -> Option<String> {
    let dropped =
        before.services.iter().filter(|old| !after.services.iter().any(|new| old.is_about_same(new)));
    let names = Vec::from_iter(dropped.map(quoted_server));
    let first = names.first()?;
    let more = if names.len() > 1 { format!(" and {} more", names.len() - 1) } else { String::new() };
    Some(format!("this drops from `services` the entry for {first}{more}"))
}

fn quoted_server(named: &NamedServer) -> String {
    match &named.server {
        Some(server) => format!("`{}:{server}`", named.pack),
        None => format!("`{}`", named.pack),
    }
}

/// The warning for a new job that has the name of a release which was deleted a short while ago.
fn release_of_deleted_job(state: &State, name: &Name, spec: &Spec) -> Option<String> {
    let Spec::Job(job) = spec else { return None };
    if !job.is_release {
        return None;
    }
    let (cluster, release) = state.deleted_releases(name).last()?;
    Some(format!(
        "new hosts of cluster `{cluster}` get nothing of it until you run it. Only an undo of the deletion brings back the \
         release of run {}: see `rscaler history job {name}`",
        release.run
    ))
}

fn parts(change: &Change) -> ((Kind, &Name), Option<&Spec>) {
    match change {
        Change::Put { name, spec, .. } => ((spec.kind(), name), Some(spec)),
        Change::Delete { kind, name, .. } => ((*kind, name), None),
    }
}

impl<'a> Future<'a> {
    pub(super) fn after(state: &'a State, changes: &'a [Change]) -> Future<'a> {
        let new_labels = changes.iter().filter_map(|change| match change {
            Change::Put { name, spec, labels, .. } => Some(((spec.kind(), name), labels)),
            Change::Delete { .. } => None,
        });
        Future { state, changed: changes.iter().map(parts).collect(), new_labels: new_labels.collect() }
    }

    pub(super) fn labels(&self, kind: Kind, name: &'a Name) -> Option<&'a BTreeMap<String, String>> {
        self.new_labels
            .get(&(kind, name))
            .copied()
            .or_else(|| Some(&self.state.object(kind, name)?.meta.labels))
    }

    pub(super) fn spec(&self, kind: Kind, name: &Name) -> Option<&'a Spec> {
        let changed: &BTreeMap<(Kind, &Name), Option<&'a Spec>> = &self.changed;
        changed.get(&(kind, name)).copied().unwrap_or_else(|| self.state.spec(kind, name))
    }

    pub(super) fn all(&self, kind: Kind) -> impl Iterator<Item = &'a Spec> {
        self.named(kind).map(|(_, spec)| spec)
    }

    pub(super) fn named(&self, kind: Kind) -> impl Iterator<Item = (&'a Name, &'a Spec)> {
        let kept =
            self.state.objects_of(kind).filter(move |(name, _)| !self.changed.contains_key(&(kind, *name)));
        kept.map(|(name, object)| (name, &object.spec)).chain(self.put(kind))
    }

    fn put(&self, kind: Kind) -> impl Iterator<Item = (&'a Name, &'a Spec)> {
        let from = self.changed.iter().skip_while(move |((of, _), _)| *of < kind);
        from.take_while(move |((of, _), _)| *of == kind)
            .filter_map(|((_, name), spec)| Some((*name, (*spec)?)))
    }

    fn forgotten_release(&self, job: &Name) -> Option<String> {
        if matches!(self.spec(Kind::Job, job), Some(Spec::Job(after)) if after.is_release) {
            return None;
        }
        let clusters =
            self.lost(|cluster| self.state.releases_of(cluster).iter().any(|release| release.job == *job))?;
        Some(format!("new hosts of {clusters} no longer get its release"))
    }

    /// Lists, for a message, the clusters that have hosts and for which `is_lost` returns true.
    fn lost(&self, is_lost: impl Fn(&Name) -> bool) -> Option<String> {
        let clusters = self
            .state
            .objects_of(Kind::Cluster)
            .map(|(name, _)| name)
            .filter(|cluster| is_lost(cluster))
            .filter(|cluster| self.keeps_hosts(cluster));
        let lost: BTreeSet<&str> = clusters.map(Name::as_str).collect();
        let more = and_more(lost.len().saturating_sub(NAMED_MAX));
        let named: Vec<&str> = lost.into_iter().take(NAMED_MAX).collect();
        (!named.is_empty()).then(|| named.join(", ") + &more)
    }

    /// Whether the cluster has a host that is not deleted by the changes.
    fn keeps_hosts(&self, cluster: &Name) -> bool {
        self.state.nodes_of(cluster).any(|node| self.spec(Kind::Node, node).is_some())
    }

    fn unread(&self, before: &Counter, after: Option<&Counter>) -> Option<String> {
        let lost =
            self.lost(|cluster| before.covers(cluster) && !self.has_successor(before, after, cluster))?;
        Some(format!(
            "its present series are no longer read on the hosts of these clusters, and their triggers lose them: {lost}"
        ))
    }

    /// Whether the edited counter, or a similar one among the changes, goes on reading the cluster.
    fn has_successor(&self, before: &Counter, after: Option<&Counter>, cluster: &Name) -> bool {
        if after.is_some_and(|after| after.covers(cluster) && (is_linux(after) || !is_linux(before))) {
            return true;
        }
        let mut others = self.put(Kind::Counter).filter_map(|(_, spec)| spec.get::<Counter>());
        others.any(|other| {
            other.covers(cluster) && (other.source == before.source || is_linux(other) && is_linux(before))
        })
    }

    /// Warns of clusters that a trigger no longer watches. If the trigger is turned off or deleted, only clusters that no
    /// other trigger watches count.
    fn unwatched(&self, before: &Trigger, after: Option<&Trigger>) -> Option<String> {
        if let Some(after) = after.filter(|trigger| trigger.enabled) {
            let lost = self.lost(|cluster| watches(before, cluster) && !watches(after, cluster))?;
            return Some(format!("it no longer watches the hosts of these clusters: {lost}"));
        }
        let lost = self.lost(|cluster| watches(before, cluster) && !self.is_watched(cluster))?;
        Some(format!("no trigger watches the hosts of these clusters any more: {lost}"))
    }

    /// Whether a trigger watches the cluster after the changes.
    fn is_watched(&self, cluster: &Name) -> bool {
        self.all(Kind::Trigger).filter_map(Spec::get).any(|trigger| watches(trigger, cluster))
    }

    /// Warns if a new document omits service fields that are set now, because applying it removes them. Fields that move between a cluster
    /// and its policy get no warning.
    fn dropped_service_fields(
        &self,
        cluster: &'a Name,
        before: Service<'_>,
        after: Service<'_>,
    ) -> Option<String> {
        let own = self.spec(Kind::Cluster, cluster)?.get::<Cluster>()?.service();
        let policies = self.all(Kind::ScalingPolicy).filter_map(Spec::get::<ScalingPolicy>);
        let of_policy = policies
            .filter(|policy| policy.cluster == *cluster)
            .map(ScalingPolicy::service)
            .next()
            .unwrap_or_default();
        let is_lost =
            |has: fn(&Service<'_>) -> bool| has(&before) && ![after, own, of_policy].iter().any(has);
        let lost = [
            is_lost(|service| !service.balancers.is_empty())
                .then_some("without `balancers`, the load balancers keep their last list permanently"),
            is_lost(|service| service.unhealthy.is_some())
                .then_some("without `health` or `unhealthy`, hosts that don't work count as in service"),
        ];
        let lost: Vec<&str> = lost.into_iter().flatten().collect();
        (!lost.is_empty()).then(|| lost.join("; "))
    }

    /// Warns if a host is no longer read or watched, because it moves or loses its SSH profile.
    fn unmonitored_host(&self, before: &Node, after: &Node) -> Option<String> {
        let present = |kind| self.state.objects_of(kind).map(|(_, object)| &object.spec);
        if present(Kind::Counter).filter_map(Spec::get).any(|counter| reads(counter, before))
            && !self.all(Kind::Counter).filter_map(Spec::get).any(|counter| reads(counter, after))
        {
            return Some("no counter is read on it any more".to_string());
        }
        let mut counters = self.all(Kind::Counter).filter_map(Spec::get::<Counter>);
        if after.ssh_profile.is_none()
            && before.ssh_profile.is_some()
            && counters.any(|counter| counter.covers(&after.cluster) && is_linux(counter))
        {
            return Some("without an SSH profile, its counter of type linux can't be read".to_string());
        }
        let is_unwatched = before.cluster != after.cluster
            && present(Kind::Trigger).filter_map(Spec::get).any(|trigger| watches(trigger, &before.cluster))
            && !self.is_watched(&after.cluster);
        is_unwatched.then(|| format!("no trigger watches it in cluster `{}`", after.cluster))
    }

    /// Warns if rscaler has to guess whether the value of a target rule is a total or a share. If the rule has one value for the whole
    /// cluster, only the text of its query can show this.
    fn guess(&self, policy: &'a ScalingPolicy) -> Option<String> {
        policy.rules.iter().zip(1..).find_map(|(rule, number)| {
            let ScalingRule::Target { measure, .. } = rule else { return None };
            let counter = measure.source.counter().and_then(|name| self.spec(Kind::Counter, name)?.get::<Counter>());
            let (text, is_foreign) = match counter.map(|counter| &counter.source) {
                Some(CounterSource::Query(query)) => (query.query.as_str(), query.scope == QueryScope::All),
                _ => (measure.source.expression()?, false),
            };
            let has_hosts = Query::parse(text).ok()?.inputs().selectors.iter().any(|selector| selector.is_tied_by("node"));
            let reading = if is_share(text) { "a value for each host" } else { "a total" };
            (measure.aggregate == Aggregate::Avg && (is_foreign || !has_hosts)).then(|| {
                format!(
                    "rule {number} guesses that one value for the whole cluster is {reading}: write `aggregate: sum` for a total, such as the \
                     length of a queue, or `aggregate: max` for a value for each host"
                )
            })
        })
    }
}

fn watches(trigger: &Trigger, cluster: &Name) -> bool {
    trigger.enabled && trigger.covers(cluster)
}

fn reads(counter: &Counter, node: &Node) -> bool {
    counter.is_measured_on(node) && !counter.passes_over(node)
}

fn is_linux(counter: &Counter) -> bool {
    matches!(counter.source, CounterSource::Linux(_))
}

/// Warns if the new `min` or `max` has no effect yet, because a person holds the size or a schedule has set that bound.
fn overridden(state: &State, before: &ScalingPolicy, after: &ScalingPolicy) -> Option<String> {
    let row = state.scaling(&after.cluster)?;
    if before.rules != after.rules {
        return None;
    }
    if let Some((nodes, _)) = row.hold.filter(|(nodes, _)| !(after.min..=after.max).contains(nodes)) {
        return Some(format!(
            "the size of {nodes} is held all the same, until its time is over or you run `rscaler scale {} N`",
            after.cluster
        ));
    }
    let bounds = [("min", before.min != after.min, row.min), ("max", before.max != after.max, row.max)];
    for (field, is_edited, set) in bounds {
        if is_edited && let Some(set) = set {
            return Some(format!(
                "the last schedule has set `{field}` to {set}, which holds until the next one: edit the schedule, too"
            ));
        }
    }
    None
}

/// Warns of a health check that aggregates over all hosts, because its result does not identify any host.
fn hostless_test(spec: &Spec) -> Option<String> {
    let service = spec.get().map(Cluster::service).or_else(|| spec.get().map(ScalingPolicy::service))?;
    let inputs = Query::parse(service.unhealthy?).ok()?.inputs();
    let has_hosts = inputs
        .selectors
        .iter()
        .any(|selector| selector.is_tied_by("node") || selector.is_tied_by("instance"));
    (!has_hosts).then(|| {
        "the results of `unhealthy` name no host: keep the label `node`, as in `sum by (node) (...)`"
            .to_string()
    })
}

/// Warns of a pattern in a label selector, in places where nobody would notice that the selector never matches.
fn pattern_in_selector(spec: &Spec) -> Option<String> {
    let selectors: Vec<&LabelSelector> = match spec {
        Spec::MaintenanceWindow(window) => match &window.scope {
            WindowScope::Labels(labels) | WindowScope::Alerts(labels) => vec![labels],
            _ => Vec::new(),
        },
        Spec::User(user) => user.rights.limited.iter().map(|grant| &grant.labels).collect(),
        Spec::Token(token) => token.rights.limited.iter().map(|grant| &grant.labels).collect(),
        Spec::Group(group) => group.rights.limited.iter().map(|grant| &grant.labels).collect(),
        _ => Vec::new(),
    };
    let (key, text) = selectors.into_iter().find_map(LabelSelector::seeming_pattern)?;
    let why = if spec.kind() == Kind::MaintenanceWindow {
        "a pattern must be a valid regular expression"
    } else {
        "a grant takes no pattern"
    };
    Some(format!("`{key}` is compared with the exact text `{text}`: {why}"))
}
