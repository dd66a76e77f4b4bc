//! The counters, triggers and packs that the page and `rscaler nodes add` offer for new hosts.

use std::sync::LazyLock;

use rscaler_access::{ADMINISTER, Access};
use rscaler_documents::packs::{self, Pack};
use rscaler_model::{Counter, CounterSource, Dashboard, Kind, Name, Spec, Trigger};
use rscaler_state::State;
use rscaler_types::{List, ResourceRef, Suggestion};
use serde_json::{Value, json};

use super::offered_triggers::{HOST_DOWN, OF_HOSTS, OF_JVMS, Offer, fill, with_thread_dump};
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// The label by which a suggested trigger is found again, whatever was changed in it.
const LABEL: &str = "suggestion";

/// Each pack with its documents for all clusters.
static PACKS: LazyLock<Vec<(&Pack, Vec<Value>)>> =
    LazyLock::new(|| packs::ALL.iter().map(|pack| (pack, pack.documents())).collect());

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/suggestions", Access::VIEWER.somewhere(), "Suggests counters, triggers and packs", list)
            .describe("The triggers read what the suggestions `linux` and `jvm` collect. They notify the receivers of the settings. For an admin of \
                 everything they watch all clusters. If you apply `host-down` with others, put its name into their `depends_on`. \
                 Apply a pack only if a trial of its counter finds its service on a host.")
            .query("cluster", "The cluster to watch, which need not exist yet. Without it, only `peers` is suggested.")
            .query("packs", "With `true`, the packs are listed too.")
            .pages()
            .answers::<List<Suggestion>>(200, "One page of the list."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let cluster = query.value::<Name>("cluster")?;
    let packs = if query.flag("packs")? { PACKS.as_slice() } else { &[] };
    let caller = request.caller()?;
    let items = request.ctx.handle().read(|state| {
        let mut items = Vec::new();
        if let Some(cluster) = &cluster {
            caller.need_to_see(state, &ResourceRef::Object(Kind::Cluster, cluster.clone()))?;
            // Others' clusters must not begin to be read because somebody adds a host.
            let is_alone = state.objects_of(Kind::Cluster).all(|(name, _)| name == cluster);
            items = Suggester {
                state,
                cluster,
                covers_all: is_alone && caller.has(ADMINISTER),
                is_admin: caller.has(ADMINISTER),
            }
            .all(packs);
        }
        items.push(peers(state));
        Ok::<_, rscaler_types::Problem>(items)
    })?;
    reply::paged(query, items)
}

fn peers(state: &State) -> Suggestion {
    let is_missing =
        find_counter(state, |counter| matches!(counter.source, CounterSource::Peers(_))).is_none();
    let name = free_name(state, Kind::Counter, "peers");
    let document =
        is_missing.then(|| json!({"kind": "counter", "name": name, "type": "peers", "interval": "15s"}));
    suggestion(
        "peers",
        "The control plane's metrics",
        "Leaders, requests, samples and memory of the peers.",
        document,
    )
}

struct Suggester<'a> {
    state: &'a State,
    cluster: &'a Name,
    /// Whether new counters are for all clusters, also later ones.
    covers_all: bool,
    /// Whether new triggers can be.
    is_admin: bool,
}

impl Suggester<'_> {
    fn all(&self, packs: &[(&Pack, Vec<Value>)]) -> Vec<Suggestion> {
        // With a counter that drops one of these, the most needed triggers would never fire.
        let read = [
            "node_filesystem_size_bytes",
            "node_filesystem_free_bytes",
            "node_filesystem_avail_bytes",
            "node_memory_MemAvailable_bytes",
            "node_memory_MemTotal_bytes",
        ];
        let is_linux = |source: &CounterSource| matches!(source, CounterSource::Linux(it) if read.iter().all(|metric| it.filter.accepts(metric)));
        let (job, document) = self.counter(
            "linux",
            is_linux,
            json!({"type": "linux", "interval": "10s", "collect": ["vmstat"]}),
        );
        let stored = Name::new(&job).ok().and_then(|name| self.state.counter(&name));
        let is_collected = |group: &str| match stored.map(|it| &it.source) {
            Some(CounterSource::Linux(linux)) => linux.collect.iter().any(|it| it == group || it == "all"),
            _ => true,
        };
        let linux =
            suggestion("linux", "Linux metrics", "CPU, memory, disks and network, read over SSH.", document);
        let offers = OF_HOSTS.iter().filter(|it| it.group.is_none_or(is_collected));
        let packs = packs.iter().map(|(pack, documents)| self.pack(pack, documents));
        [linux].into_iter().chain(offers.map(|it| self.trigger(it))).chain(self.jvm()).chain(packs).collect()
    }

    /// A pack is present if its counter is. Then people may have edited or deleted the rest.
    fn pack(&self, pack: &Pack, documents: &[Value]) -> Suggestion {
        let mut counters = self.specs_of_pack(pack, Kind::Counter);
        let counter = counters.find(|(_, it)| it.get::<Counter>().is_some_and(|it| it.covers(self.cluster)));
        let counter = counter.map(|(name, _)| name.to_string());
        let missing = documents.iter().filter(|_| counter.is_none());
        let missing: Vec<_> = missing.filter_map(|it| self.of_pack(pack, it.clone())).collect();
        let description = documents.first().and_then(|it| it["description"].as_str()).unwrap_or_default();
        Suggestion { pack: true, counter, ..suggestion(pack.name, pack.title, description, missing) }
    }

    fn specs_of_pack(&self, pack: &Pack, kind: Kind) -> impl Iterator<Item = (&Name, &Spec)> {
        let labelled = self.state.objects_of(kind);
        let labelled =
            labelled.filter(|(_, it)| it.meta.labels.get(packs::LABEL).is_some_and(|it| it == pack.name));
        labelled.map(|(name, object)| (name, &object.spec))
    }

    /// A document of a pack as the cluster needs it. `None` if the cluster has it already.
    fn of_pack(&self, pack: &Pack, mut document: Value) -> Option<Value> {
        let id = document["name"].as_str()?.to_string();
        match Kind::meant_by(document["kind"].as_str()?)? {
            Kind::Counter => self.place_counter(&id, &mut document),
            Kind::Trigger => {
                // They cover what the counter covers, so that each team keeps its own edits and receivers.
                self.place_trigger(&id, &mut document, self.covers_all)?;
                if let Some(fields) = document.as_object_mut().filter(|_| !self.state.has_evidence()) {
                    fields.remove("steps");
                }
            }
            kind => {
                let mut dashboards =
                    self.specs_of_pack(pack, kind).filter_map(|(_, it)| it.get::<Dashboard>());
                if dashboards.any(|it| it.cluster.as_ref().is_none_or(|its| its == self.cluster)) {
                    return None;
                }
                let wanted = if self.is_admin { id } else { format!("{id}-{}", self.cluster) };
                document["name"] = json!(free_name(self.state, kind, &wanted));
                if !self.is_admin {
                    document["cluster"] = json!(self.cluster);
                }
            }
        }
        Some(document)
    }

    /// Nothing for a cluster without JVMs.
    fn jvm(&self) -> Vec<Suggestion> {
        let mut nodes = self.state.nodes_of(self.cluster).filter_map(|name| self.state.node(name));
        if nodes.all(|node| node.jvms.is_empty()) {
            return Vec::new();
        }
        let reads_all = |source: &CounterSource| matches!(source, CounterSource::Jvm(it) if it.jvms.is_empty() && it.filter.accepts("jvm_memory_used_bytes"));
        let (_, document) = self.counter("jvm", reads_all, json!({"type": "jvm", "interval": "15s"}));
        let about = "Memory, garbage collection, threads and Tomcat, read over JMX.";
        let triggers = OF_JVMS.iter().map(|it| with_thread_dump(self.state, self.trigger(it)));
        [suggestion("jvm", "JVM metrics", about, document)].into_iter().chain(triggers).collect()
    }

    /// The triggers that were made from an offer, each with whether it watches the cluster.
    fn made_of(&self, id: &str) -> impl Iterator<Item = (&Name, bool)> {
        let made = self
            .state
            .objects_of(Kind::Trigger)
            .filter(move |(_, it)| it.meta.labels.get(LABEL).is_some_and(|it| it == id));
        made.map(|(name, object)| {
            (name, object.spec.get::<Trigger>().is_some_and(|it| it.covers(self.cluster)))
        })
    }

    fn trigger(&self, offer: &Offer) -> Suggestion {
        let mut trigger = json!({
            "kind": "trigger",
            "description": offer.description,
            "labels": {"severity": offer.severity},
            "interval": offer.interval,
            "for": offer.hold,
        });
        let Some(name) = self.place_trigger(offer.id, &mut trigger, self.is_admin) else {
            return suggestion(offer.id, offer.title, offer.description, None);
        };
        trigger["expr"] = json!(fill(offer.expr, &name));
        trigger["annotations"] = json!({"summary": fill(offer.summary, &name)});
        if let Some(mut step) = offer.evidence.filter(|_| self.state.has_evidence()).map(|step| step()) {
            step["evidence"] = json!(true);
            trigger["steps"] = json!([step]);
        }
        suggestion(offer.id, offer.title, offer.description, Some(trigger))
    }

    /// Gives a trigger its name, which it returns, and its clusters. `None` if one of its sort watches the cluster already.
    fn place_trigger(&self, id: &str, trigger: &mut Value, may_cover_all: bool) -> Option<String> {
        if self.made_of(id).any(|(_, covers)| covers) {
            return None;
        }
        // Other clusters may have theirs already, and must not get each message twice.
        let covers_all = may_cover_all && self.made_of(id).next().is_none();
        let wanted = if covers_all { id.to_string() } else { format!("{id}-{}", self.cluster) };
        let name = free_name(self.state, Kind::Trigger, &wanted);
        trigger["name"] = json!(name);
        trigger["labels"][LABEL] = json!(id);
        trigger["clusters"] = json!([if covers_all { "*" } else { self.cluster.as_str() }]);
        if let Some((host_down, _)) = self.made_of(HOST_DOWN).find(|(_, covers)| *covers) {
            trigger["depends_on"] = json!([host_down]);
        }
        Some(name)
    }

    /// The name of a fitting counter on the cluster, and its document if it has to be made.
    fn counter(
        &self,
        wanted: &str,
        fits: impl Fn(&CounterSource) -> bool,
        mut fields: Value,
    ) -> (String, Option<Value>) {
        if let Some(name) =
            find_counter(self.state, |counter| counter.covers(self.cluster) && fits(&counter.source))
        {
            return (name.to_string(), None);
        }
        self.place_counter(wanted, &mut fields);
        (fields["name"].as_str().unwrap_or_default().to_string(), Some(fields))
    }

    /// Gives a counter its name and its clusters.
    fn place_counter(&self, wanted: &str, counter: &mut Value) {
        let wanted = if self.covers_all { wanted.to_string() } else { format!("{wanted}-{}", self.cluster) };
        counter["kind"] = json!("counter");
        counter["name"] = json!(free_name(self.state, Kind::Counter, &wanted));
        counter["clusters"] = json!([if self.covers_all { "*" } else { self.cluster.as_str() }]);
    }
}

fn suggestion(
    id: &str,
    title: &str,
    description: &str,
    documents: impl IntoIterator<Item = Value>,
) -> Suggestion {
    let documents: Vec<_> = documents.into_iter().collect();
    Suggestion {
        id: id.into(),
        title: title.into(),
        description: description.into(),
        pack: false,
        counter: None,
        present: documents.is_empty(),
        documents,
    }
}

fn find_counter(state: &State, fits: impl Fn(&Counter) -> bool) -> Option<&Name> {
    state
        .objects_of(Kind::Counter)
        .find(|(_, object)| object.spec.get().is_some_and(&fits))
        .map(|(name, _)| name)
}

fn free_name(state: &State, kind: Kind, wanted: &str) -> String {
    let numbered = (2..u32::MAX).map(|number| format!("{wanted:.52}-{number}"));
    [wanted.to_string()]
        .into_iter()
        .chain(numbered)
        .find(|name| is_free(state, kind, name))
        .unwrap_or_default()
}

fn is_free(state: &State, kind: Kind, name: &str) -> bool {
    Name::new(name).is_ok_and(|name| state.object(kind, &name).is_none())
}
