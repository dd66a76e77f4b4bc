//! The counters and triggers that the page and `rscaler nodes add` offer for new hosts.

use rscaler_access::{ADMINISTER, Access};
use rscaler_model::{Counter, CounterSource, Kind, Name};
use rscaler_state::State;
use rscaler_types::{List, ResourceRef, Suggestion};
use serde_json::{Value, json};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// The label by which a suggested trigger is found again, whatever was changed in it.
const LABEL: &str = "suggestion";

/// A trigger with the query counter that it reads.
struct Alert {
    id: &'static str,
    title: &'static str,
    description: &'static str,
    counter: &'static str,
    /// `$job` stands for the name of the counter of type `linux` or `jvm`.
    query: &'static str,
    /// The value of a series that has ended. Without it, the trigger would go on firing for a JVM that was removed.
    default: Option<f64>,
    unit: &'static str,
    above: f64,
    recover: f64,
    hold: &'static str,
}

const ALERTS: [Alert; 3] = [
    Alert {
        id: "host-down",
        title: "Host down",
        description: "A host has not answered over SSH for 2 minutes.",
        counter: "down",
        query: r#"1 - max by (node) (up{job="$job"})"#,
        default: None,
        unit: "",
        above: 0.0,
        recover: 0.0,
        hold: "2m",
    },
    Alert {
        id: "disk-filling",
        title: "Disk filling",
        description: "A file system that can be written has been more than 90 % full for 5 minutes.",
        counter: "disk_used",
        // As `df` computes it. One value for each host, so that the trigger recovers if a full disk is unmounted.
        query: "100 * max by (node) ((node_filesystem_size_bytes - node_filesystem_free_bytes) / (node_filesystem_size_bytes \
                - node_filesystem_free_bytes + node_filesystem_avail_bytes > 0) unless node_filesystem_readonly == 1)",
        default: None,
        unit: "%",
        above: 90.0,
        recover: 85.0,
        hold: "5m",
    },
    Alert {
        id: "memory",
        title: "Memory running out",
        description: "More than 90 % of a host's memory has been in use for 5 minutes.",
        counter: "memory_used",
        query: "100 * max by (node) (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)",
        default: None,
        unit: "%",
        above: 90.0,
        recover: 85.0,
        hold: "5m",
    },
];

const JVM_ALERTS: [Alert; 2] = [
    Alert {
        id: "jvm-down",
        title: "JVM down",
        description: "A JVM has not answered over JMX for 2 minutes.",
        counter: "jvm_down",
        query: r#"1 - max by (node, instance) (up{job="$job"})"#,
        default: Some(0.0),
        unit: "",
        above: 0.0,
        recover: 0.0,
        hold: "2m",
    },
    Alert {
        id: "jvm-heap",
        title: "Heap running out",
        description: "More than 90 % of a JVM's heap has been in use for 5 minutes.",
        counter: "jvm_heap_used",
        query: r#"100 * max by (node, instance) (jvm_memory_used_bytes{area="heap"} / (jvm_memory_max_bytes{area="heap"} > 0))"#,
        default: Some(0.0),
        unit: "%",
        above: 90.0,
        recover: 85.0,
        hold: "5m",
    },
];

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/suggestions", Access::VIEWER.somewhere(), "Suggests counters and triggers", list)
            .describe("The triggers read what the suggestions `linux` and `jvm` collect. They notify the receivers of the settings.")
            .query("cluster", "The cluster to watch, which need not exist yet. Without it, only `peers` is suggested.")
            .pages()
            .answers::<List<Suggestion>>(200, "One page of the list."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let cluster = query.value::<Name>("cluster")?;
    let caller = request.caller()?;
    let items = request.ctx.handle().read(|state| {
        let mut items = Vec::new();
        if let Some(cluster) = &cluster {
            caller.need_to_see(state, &ResourceRef::Object(Kind::Cluster, cluster.clone()))?;
            // Others' clusters must not begin to be read because somebody adds a host.
            let is_alone = state.objects_of(Kind::Cluster).all(|(name, _)| name == cluster);
            items = Suggester { state, cluster, covers_all: is_alone && caller.has(ADMINISTER) }.all();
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
}

impl Suggester<'_> {
    fn all(&self) -> Vec<Suggestion> {
        // With a counter that drops one of these, a trigger would never fire.
        let words = ALERTS.iter().flat_map(|it| it.query.split(|c: char| !c.is_alphanumeric() && c != '_'));
        let read = words.filter(|word| word.starts_with("node_"));
        let is_linux = |source: &CounterSource| match source {
            CounterSource::Linux(linux) => read.clone().all(|metric| linux.filter.accepts(metric)),
            _ => false,
        };
        let (job, document) = self.counter("linux", is_linux, json!({"type": "linux", "interval": "10s"}));
        let linux =
            suggestion("linux", "Linux metrics", "CPU, memory, disks and network, read over SSH.", document);
        let alerts =
            ALERTS.iter().map(|it| suggestion(it.id, it.title, it.description, self.alert(it, &job)));
        [linux].into_iter().chain(alerts).chain(self.jvm()).collect()
    }

    /// Nothing for a cluster without JVMs.
    fn jvm(&self) -> Vec<Suggestion> {
        let mut nodes = self.state.nodes_of(self.cluster).filter_map(|name| self.state.node(name));
        if nodes.all(|node| node.jvms.is_empty()) {
            return Vec::new();
        }
        let reads_all = |source: &CounterSource| matches!(source, CounterSource::Jvm(it) if it.jvms.is_empty() && it.filter.accepts("jvm_memory_used_bytes"));
        let (job, document) = self.counter("jvm", reads_all, json!({"type": "jvm", "interval": "15s"}));
        let about = "Memory, garbage collection, threads and Tomcat, read over JMX.";
        let alerts =
            JVM_ALERTS.iter().map(|it| suggestion(it.id, it.title, it.description, self.alert(it, &job)));
        [suggestion("jvm", "JVM metrics", about, document)].into_iter().chain(alerts).collect()
    }

    fn alert(&self, alert: &Alert, job: &str) -> Vec<Value> {
        let is_present = self.state.objects_of(Kind::Trigger).any(|(name, object)| {
            object.meta.labels.get(LABEL).is_some_and(|id| id == alert.id)
                && self.state.trigger(name).is_some_and(|trigger| trigger.cluster == *self.cluster)
        });
        if is_present {
            return Vec::new();
        }
        let query = alert.query.replace("$job", job);
        let is_same =
            |source: &CounterSource| matches!(source, CounterSource::Query(it) if it.query == query);
        let mut fields = json!({"type": "query", "query": query, "unit": alert.unit, "interval": "30s"});
        if let Some(default) = alert.default {
            fields["default"] = json!(default);
        }
        let (counter, document) = self.counter(alert.counter, is_same, fields);
        let trigger = json!({
            "kind": "trigger",
            "name": free_name(self.state, Kind::Trigger, &self.own_name(alert.id)),
            "description": alert.description,
            "labels": {LABEL: alert.id},
            "cluster": self.cluster,
            "when": [{"counter": counter, "op": ">", "threshold": alert.above, "recover": alert.recover}],
            "for": alert.hold,
            "per": "node",
        });
        document.into_iter().chain([trigger]).collect()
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
        let name = free_name(self.state, Kind::Counter, &self.own_name(wanted));
        let cluster = if self.covers_all { "*" } else { self.cluster.as_str() };
        (fields["kind"], fields["name"], fields["clusters"]) =
            (json!("counter"), json!(name), json!([cluster]));
        (name, Some(fields))
    }

    fn own_name(&self, wanted: &str) -> String {
        if self.covers_all { wanted.to_string() } else { format!("{wanted}-{}", self.cluster) }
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
