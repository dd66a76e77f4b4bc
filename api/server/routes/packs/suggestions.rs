//! The counters, triggers and packs that the page and `rscaler nodes add` offer for new hosts.

use rscaler_access::caller::Caller;
use rscaler_access::{ADMINISTER, Access};
use rscaler_documents::packs::{self, JVM, LINUX, Member, Pack, TRIGGER_LABEL};
use rscaler_model::{ActionKind, Counter, CounterSource, Dashboard, Kind, Name, Spec, Trigger};
use rscaler_state::State;
use rscaler_types::{List, ResourceRef, Suggestion};
use serde_json::{Value, json};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// The trigger on which the others depend, so that a host that is down sends one message.
const HOST_DOWN: &str = "host-down";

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
    let packs = if query.flag("packs")? { packs::ALL } else { &[] };
    let mut items = match &cluster {
        Some(cluster) => for_cluster(&request, cluster, packs)?,
        None => Vec::new(),
    };
    items.push(request.ctx.handle().read(peers));
    reply::paged(query, items)
}

/// The suggestions for a cluster that the caller sees, including these packs.
pub(in crate::routes) fn for_cluster(
    request: &Request,
    cluster: &Name,
    packs: &[Pack],
) -> Result<Vec<Suggestion>, rscaler_types::Problem> {
    let caller = request.caller()?;
    request.ctx.handle().read(|state| {
        caller.need_to_see(state, &ResourceRef::Object(Kind::Cluster, cluster.clone()))?;
        Ok(suggest(state, caller, cluster, packs))
    })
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
    /// Whether new counters cover all clusters, including those that are created later.
    covers_all: bool,
    /// Whether the caller is an admin, which allows new triggers to cover all clusters.
    is_admin: bool,
}

impl Suggester<'_> {
    fn all(&self, packs: &[Pack]) -> Vec<Suggestion> {
        let counter = self.fitting_counter(reads_basic_linux_metrics);
        let mut all = vec![self.counter(&LINUX, counter.is_some())];
        let possible = LINUX
            .members()
            .iter()
            .filter(|member| member.needs.as_deref().is_none_or(|group| self.is_collected(counter, group)));
        all.extend(possible.filter_map(|member| self.trigger(&LINUX, member)));
        all.extend(self.jvm());
        all.extend(packs.iter().map(|pack| self.pack(pack)));
        all
    }

    /// Whether a Linux counter collects this group of metrics. Without such a counter, every group counts as collected.
    fn is_collected(&self, counter: Option<&Name>, group: &str) -> bool {
        match counter.and_then(|name| self.state.counter(name)).map(|counter| &counter.source) {
            Some(CounterSource::Linux(linux)) => {
                linux.collect.iter().any(|collected| collected == group || collected == "all")
            }
            _ => true,
        }
    }

    /// Returns the suggestion for a pack. The pack counts as installed if its counter covers the cluster. Its other objects are then not
    /// offered again, because users may have edited or deleted them.
    fn pack(&self, pack: &Pack) -> Suggestion {
        let mut counters = self.specs_of_pack(pack, Kind::Counter);
        let counter = counters
            .find(|(_, spec)| spec.get::<Counter>().is_some_and(|counter| counter.covers(self.cluster)));
        let counter = counter.map(|(name, _)| name.to_string());
        let missing = if counter.is_some() { Vec::new() } else { pack.documents() };
        let missing = missing.into_iter().filter_map(|document| self.of_pack(pack, document));
        let description = description_of(pack.members().first());
        Suggestion { pack: true, counter, ..suggestion(pack.name, pack.title, description, missing) }
    }

    fn specs_of_pack(&self, pack: &Pack, kind: Kind) -> impl Iterator<Item = (&Name, &Spec)> {
        let labelled = self.state.objects_of(kind);
        let labelled = labelled.filter(|(_, object)| {
            object.meta.labels.get(packs::LABEL).is_some_and(|label| label == pack.name)
        });
        labelled.map(|(name, object)| (name, &object.spec))
    }

    /// A document of a pack as the cluster needs it. `None` if the cluster has it already.
    fn of_pack(&self, pack: &Pack, mut document: Value) -> Option<Value> {
        let id = document["name"].as_str()?.to_string();
        match Kind::meant_by(document["kind"].as_str()?)? {
            Kind::Counter => self.place_counter(&id, &mut document),
            Kind::Trigger => {
                // Triggers do not contact hosts, so one set of them can cover all clusters, even if only some have the counter.
                self.place_trigger(&id, &mut document, self.is_admin)?;
            }
            kind => {
                let mut dashboards =
                    self.specs_of_pack(pack, kind).filter_map(|(_, spec)| spec.get::<Dashboard>());
                if dashboards
                    .any(|dashboard| dashboard.cluster.as_ref().is_none_or(|its| its == self.cluster))
                {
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

    /// Returns the suggestions for JVMs. There are none for a cluster without JVMs.
    fn jvm(&self) -> Vec<Suggestion> {
        let mut nodes = self.state.nodes_of(self.cluster).filter_map(|name| self.state.node(name));
        if nodes.all(|node| node.jvms.is_empty()) {
            return Vec::new();
        }
        let counter = self.counter(&JVM, self.fitting_counter(reads_all_jvms).is_some());
        [counter]
            .into_iter()
            .chain(JVM.members().iter().filter_map(|member| self.trigger(&JVM, member)))
            .collect()
    }

    /// Returns the triggers that were created from a suggestion, each with whether it watches the cluster.
    fn made_of(&self, id: &str) -> impl Iterator<Item = (&Name, bool)> {
        let made = self.state.objects_of(Kind::Trigger).filter(move |(_, object)| {
            object.meta.labels.get(TRIGGER_LABEL).is_some_and(|label| label == id)
        });
        made.map(|(name, object)| {
            (name, object.spec.get::<Trigger>().is_some_and(|trigger| trigger.covers(self.cluster)))
        })
    }

    /// Returns the suggestion for one trigger of a pack. It is `None` unless the member is a trigger that is offered separately.
    fn trigger(&self, pack: &Pack, member: &Member) -> Option<Suggestion> {
        let title = member.title.as_deref()?;
        let mut trigger = member.document.clone();
        let mut documents = Vec::new();
        if let Some(name) = self.place_trigger(member.name(), &mut trigger, self.is_admin) {
            let action = self.place_thread_dump(pack, &name, &mut trigger);
            documents.push(trigger);
            documents.extend(action);
        }
        Some(suggestion(member.name(), title, description_of(Some(member)), documents))
    }

    /// Names the thread dump action of a trigger's step after the trigger. Returns that action, unless it exists already.
    fn place_thread_dump(&self, pack: &Pack, name: &str, trigger: &mut Value) -> Option<Value> {
        let named = trigger.pointer_mut("/steps/0/action")?;
        let mut action = pack.members().iter().find(|member| *named == member.name())?.document.clone();
        let wanted = format!("{name:.44}-thread-dump");
        let stored = Name::new(&wanted).ok().and_then(|name| self.state.action(&name));
        if stored.is_some_and(|stored| matches!(&stored.kind, ActionKind::JmxInvoke(invoke) if action["mbean"] == invoke.mbean.as_str() && invoke.jvm.is_none())) {
            *named = json!(wanted);
            return None;
        }
        *named = json!(free_name(self.state, Kind::Action, &wanted));
        action["name"] = named.clone();
        Some(action)
    }

    /// Sets the name and the clusters of a trigger, and returns the name. Returns `None` if a trigger from the same suggestion already
    /// watches the cluster.
    fn place_trigger(&self, id: &str, trigger: &mut Value, may_cover_all: bool) -> Option<String> {
        if self.made_of(id).any(|(_, covers)| covers) {
            return None;
        }
        // Cover all clusters only if this is the first such trigger. Otherwise clusters that already have one would get each message
        // twice.
        let covers_all = may_cover_all && self.made_of(id).next().is_none();
        let wanted = if covers_all { id.to_string() } else { format!("{id}-{}", self.cluster) };
        let name = free_name(self.state, Kind::Trigger, &wanted);
        packs::rename(trigger, &name);
        trigger["clusters"] = json!([if covers_all { "*" } else { self.cluster.as_str() }]);
        if let Some((host_down, _)) = self.made_of(HOST_DOWN).find(|(_, covers)| *covers) {
            trigger["depends_on"] = json!([host_down]);
        }
        Some(name)
    }

    fn fitting_counter(&self, fits: impl Fn(&CounterSource) -> bool) -> Option<&Name> {
        find_counter(self.state, |counter| counter.covers(self.cluster) && fits(&counter.source))
    }

    /// The counter of a pack whose triggers are offered one by one.
    fn counter(&self, pack: &Pack, is_present: bool) -> Suggestion {
        let member = pack.members().first();
        let mut document = if is_present { None } else { member.map(|member| member.document.clone()) };
        if let Some(document) = &mut document {
            self.place_counter(pack.name, document);
        }
        suggestion(pack.name, pack.title, description_of(member), document)
    }

    /// Gives a counter its name and its clusters.
    fn place_counter(&self, wanted: &str, counter: &mut Value) {
        let wanted = if self.covers_all { wanted.to_string() } else { format!("{wanted}-{}", self.cluster) };
        counter["name"] = json!(free_name(self.state, Kind::Counter, &wanted));
        counter["clusters"] = json!([if self.covers_all { "*" } else { self.cluster.as_str() }]);
    }
}

fn reads_basic_linux_metrics(source: &CounterSource) -> bool {
    // The counter must keep all of these metrics, because the most important triggers would never fire without them.
    let needed = [
        "node_filesystem_size_bytes",
        "node_filesystem_free_bytes",
        "node_filesystem_avail_bytes",
        "node_memory_MemAvailable_bytes",
        "node_memory_MemTotal_bytes",
    ];
    matches!(source, CounterSource::Linux(linux) if needed.iter().all(|metric| linux.filter.accepts(metric)))
}

fn reads_all_jvms(source: &CounterSource) -> bool {
    let CounterSource::Jvm(counter) = source else { return false };
    counter.jvms.is_empty() && counter.filter.accepts("jvm_memory_used_bytes")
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

fn description_of(member: Option<&Member>) -> &str {
    member.and_then(|member| member.document["description"].as_str()).unwrap_or_default()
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

fn suggest(state: &State, caller: &Caller, cluster: &Name, packs: &[Pack]) -> Vec<Suggestion> {
    // New counters cover all clusters only if there is no other cluster. Adding a host must not start readings in other people's clusters.
    let is_alone = state.objects_of(Kind::Cluster).all(|(name, _)| name == cluster);
    Suggester {
        state,
        cluster,
        covers_all: is_alone && caller.has(ADMINISTER),
        is_admin: caller.has(ADMINISTER),
    }
    .all(packs)
}
