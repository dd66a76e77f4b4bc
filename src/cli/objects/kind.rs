//! Kinds of configuration objects: their names on the command line, the columns of their tables, and their documents.

use rscaler_types::{HostRelease, Kind};
use serde_json::Value;

use super::live;
use crate::monitoring::triggers;
use crate::output::{Column, ago, cell, coloured, field, moment, printable, shortened};
use crate::runs;

/// The table of nodes shows at most this many characters of a reason.
const REASON_SHOWN_MAX: usize = 48;

/// How many digits of a commit's hash are shown in tables.
pub(super) const HASH_SHOWN: usize = 12;

/// A table shows at most this many characters of a condition, a query or a failure.
const SOURCE_SHOWN_MAX: usize = 60;

/// The fields that the control plane sets.
pub(crate) const COMPUTED: [&str; 5] = ["bytes", "sha256", "version", "created", "updated"];

/// The names for the kind `node`. The command line prefers "host", while documents use `node`.
const HOST: [&str; 2] = ["host", "hosts"];

/// A mute is stored as a maintenance window.
const MUTE: [&str; 3] = ["mute", "mutes", "silences"];

/// Other names for a job, which gh calls a workflow.
const WORKFLOW: [&str; 2] = ["workflow", "workflows"];

/// The names of a kind on the command line: the singular, the plural, and then all others.
pub(crate) fn names(kind: Kind) -> Vec<&'static str> {
    match kind {
        Kind::Node => [&HOST[..], kind.info().names].concat(),
        Kind::MaintenanceWindow => [kind.info().names, &MUTE[..]].concat(),
        Kind::Job => [kind.info().names, &WORKFLOW[..]].concat(),
        _ => kind.info().names.to_vec(),
    }
}

pub(crate) fn singular(kind: Kind) -> &'static str {
    names(kind)[0]
}

pub(crate) fn plural(kind: Kind) -> &'static str {
    names(kind)[1]
}

/// The kind with this name, if there is one. Case and separators don't matter.
pub(crate) fn of(word: &str) -> Option<Kind> {
    match word {
        _ if word.starts_with('-') => None,
        _ if HOST.iter().any(|host| host.eq_ignore_ascii_case(word)) => Some(Kind::Node),
        _ if MUTE.contains(&word) => Some(Kind::MaintenanceWindow),
        _ if WORKFLOW.contains(&word) => Some(Kind::Job),
        _ => Kind::meant_by(word),
    }
}

/// The columns of a table of objects of this kind. The objects have their [live state](super::live).
pub(crate) fn columns(kind: Kind) -> &'static [Column<Value>] {
    match kind {
        Kind::Cluster => &[("name", name), ("description", |i| field(i, "description")), ("age", age)],
        Kind::Node => &[
            ("name", name),
            ("cluster", |i| field(i, "cluster")),
            ("state", node_state),
            ("last contact", |i| ago(&i["status"]["last_contact"])),
            ("hostname", |i| field(i, "hostname")),
            ("ssh profile", |i| field(i, "ssh_profile")),
            ("jvms", |i| cell(&i["jvms"])),
            ("age", age),
        ],
        Kind::SshProfile => &[
            ("name", name),
            ("user", |i| field(i, "user")),
            ("port", |i| field(i, "port")),
            ("host key", |i| field(i, "host_key")),
            ("jump", |i| field(i, "jump")),
        ],
        Kind::JvmProfile => &[
            ("name", name),
            ("transport", |i| field(i, "transport")),
            ("port", |i| field(i, "port")),
            ("url", |i| field(i, "url")),
            ("user", |i| field(i, "user")),
            ("tls", |i| field(i, "tls")),
            ("process", |i| field(i, "process")),
        ],
        Kind::Counter => &[
            ("name", name),
            ("type", |i| field(i, "type")),
            ("interval", |i| field(i, "interval")),
            ("unit", |i| field(i, "unit")),
            ("clusters", |i| field(i, "clusters")),
            ("parse", |i| field(i, "parse")),
            ("reads", reads),
        ],
        Kind::Trigger => &[
            ("name", name),
            ("cluster", |i| printable(&clusters(i))),
            ("state", |i| triggers::status_cell(i, triggers::state)),
            ("since", |i| ago(&i["status"]["since"])),
            ("last run", |i| triggers::status_cell(i, triggers::last_run)),
            ("when", |i| shortened(&condition(i), SOURCE_SHOWN_MAX)),
        ],
        Kind::Dashboard => {
            &[("name", name), ("title", |i| field(i, "title")), ("cluster", |i| field(i, "cluster"))]
        }
        Kind::RemoteStore => &[
            ("name", name),
            ("url", |i| field(i, "url")),
            ("counters", |i| field(i, "counters")),
            ("keep", |i| field(i, "keep")),
        ],
        Kind::BackupPlan => &[
            ("name", name),
            ("cron", |i| field(i, "cron")),
            ("every", |i| field(i, "every")),
            ("keep", |i| field(i, "keep")),
            ("directory", |i| field(i, "directory")),
            ("bucket", |i| field(i, "bucket")),
        ],
        Kind::Job => &[
            ("name", name),
            ("cluster", |i| field(i, "cluster")),
            ("steps", step_titles),
            ("open runs", |i| cell(&i["status"]["open_runs"])),
            ("last run", |i| cell(&i["status"]["last_run"]["id"])),
            ("state", |i| runs::state(i["status"].get("outcome").unwrap_or(&i["state"]))),
            ("started", |i| ago(&i["status"]["last_run"]["created"])),
        ],
        Kind::Schedule => &[
            ("name", name),
            ("when", |i| {
                i["every"].as_str().map_or_else(|| field(i, "cron"), |interval| format!("every {interval}"))
            }),
            ("next", |i| {
                if i["enabled"] == false { "disabled".to_string() } else { moment(&i["status"]["times"][0]) }
            }),
            ("waiting", |i| cell(&i["status"]["waiting"])),
            ("last run", |i| cell(&i["status"]["last_run"]["id"])),
            ("state", |i| runs::state(&i["state"])),
            ("started", |i| ago(&i["status"]["last_run"]["created"])),
        ],
        Kind::Action => &[
            ("name", name),
            ("type", |i| field(i, "type")),
            ("timeout", |i| field(i, "timeout")),
            ("description", |i| field(i, "description")),
        ],
        Kind::Project => &[
            ("name", name),
            ("version", |i| field(newest_version(i), "version")),
            ("commit", |i| field(newest_version(i), "commit").chars().take(HASH_SHOWN).collect()),
            ("files", |i| field(newest_version(i), "files")),
            ("changed", |i| ago(&newest_version(i)["at"])),
            ("synced", |i| ago(&i["status"]["synced"])),
            ("failure", |i| shortened(&field(&i["status"], "sync_failure"), 80)),
        ],
        Kind::Ec2Profile => &[
            ("name", name),
            ("region", |i| field(i, "region")),
            ("image", |i| field(i, "image_id")),
            ("instance type", |i| cell(&i["instance_type"])),
        ],
        Kind::MachineProfile => &[
            ("name", name),
            ("pool", |i| cell(&i["pool"])),
            ("scripts on", |i| field(i, "node")),
            ("age", age),
        ],
        Kind::ScalingPolicy => &[
            ("name", name),
            ("cluster", |i| field(i, "cluster")),
            ("min", |i| field(i, "min")),
            ("max", |i| field(i, "max")),
            ("deploy", |i| field(i, "deploy")),
        ],
        Kind::IdentityProvider => {
            &[("name", name), ("issuer", |i| field(i, "issuer")), ("client id", |i| field(i, "client_id"))]
        }
        Kind::User | Kind::Group => {
            &[("name", name), ("role", crate::access::credentials::rights), ("age", age)]
        }
        Kind::Token => &[
            ("name", name),
            ("role", crate::access::credentials::rights),
            ("expires", |i| moment(&i["expires"])),
            ("age", age),
        ],
        Kind::MaintenanceWindow => &[
            ("name", name),
            ("cluster", |i| field(i, "cluster")),
            ("host", |i| field(i, "node")),
            ("trigger", |i| field(i, "trigger")),
            ("labels", |i| {
                field(i, if i["alert_labels"].is_null() { "node_labels" } else { "alert_labels" })
            }),
            ("recurs", |i| {
                if i["cron"].is_null() {
                    field(i, "cron")
                } else {
                    format!("{} for {}", field(i, "cron"), field(i, "for"))
                }
            }),
            ("from", |i| moment(&i["from"])),
            ("to", |i| moment(&i["to"])),
            ("holds back", |i| i["only"].as_str().unwrap_or("messages,steps").to_string()),
            ("reason", |i| field(i, "reason")),
        ],
        _ => &[
            ("name", name),
            ("version", |i| field(i, "version")),
            ("changed", |i| ago(&i["updated"])),
            ("age", age),
        ],
    }
}

/// The columns that `-o wide` adds.
pub(crate) fn wide_columns(kind: Kind) -> impl Iterator<Item = Column<Value>> {
    const OF_ALL: &[Column<Value>] = &[("age", age), ("description", |i| field(i, "description"))];
    let own: &[Column<Value>] = match kind {
        Kind::Node => &[("port", |i| field(i, "port")), ("release", releases)],
        Kind::Trigger => &[("enabled", |i| field(i, "enabled")), ("notify", |i| field(i, "notify"))],
        Kind::Schedule => &[("time zone", |i| field(i, "time_zone")), ("job", |i| field(i, "job"))],
        Kind::Project => &[
            ("repository", |i| field(i, "repository")),
            ("ref", |i| field(i, "ref")),
            ("sync", |i| field(i, "sync")),
        ],
        _ => &[],
    };
    own.iter().chain(OF_ALL).copied().filter(move |(title, _)| !has_column(kind, title))
}

fn has_column(kind: Kind, title: &str) -> bool {
    columns(kind).iter().any(|(other, _)| *other == title)
}

fn releases(host: &Value) -> String {
    let all: Vec<HostRelease> =
        serde_json::from_value(host["status"]["releases"].clone()).unwrap_or_default();
    cell(&(!all.is_empty()).then(|| Vec::from_iter(all.iter().map(crate::fleet::cordon::release))))
}

/// Joins the titles of a job's steps.
fn step_titles(job: &Value) -> String {
    let titles = Vec::from_iter(job["status"]["step_titles"].as_array().into_iter().flatten().map(cell));
    titles.join(" > ")
}

fn newest_version(project: &Value) -> &Value {
    &project["status"]["versions"][0]
}

fn name(item: &Value) -> String {
    field(item, "name")
}

/// The labels of an object: `app=web,zone=b`.
pub(crate) fn labels(item: &Value) -> String {
    let labels = item["labels"].as_object().into_iter().flatten();
    let labels: Vec<String> =
        labels.map(|(key, value)| format!("{}={}", printable(key), cell(value))).collect();
    if labels.is_empty() { "-".to_string() } else { labels.join(",") }
}

/// The state of a host with the reason, if it has one: `unreachable: no route to host`.
fn node_state(node: &Value) -> String {
    let state = field(node, "state");
    let shown = match state.as_str() {
        "ok" => coloured(&state, 32),
        "unreachable" => coloured(&state, 31),
        "failing" => coloured(&state, 33),
        _ => state,
    };
    let shown = shown + &live::remark(&node["status"]);
    match node["status"]["failure"]["detail"].as_str() {
        // The reason is shortened here. `rscaler checks` shows all of it.
        Some(why) => format!("{shown}: {}", shortened(&printable(why), REASON_SHOWN_MAX)),
        None => shown,
    }
}

/// The query, the URL or the MBean of a counter, on one line.
fn reads(counter: &Value) -> String {
    let text =
        ["query", "expr", "url", "mbean"].iter().find_map(|name| counter[name].as_str()).unwrap_or("-");
    shortened(&printable(&text.split_whitespace().collect::<Vec<_>>().join(" ")), SOURCE_SHOWN_MAX)
}

fn age(item: &Value) -> String {
    ago(&item["created"])
}

/// The clusters of a trigger, with commas between them.
pub(crate) fn clusters(trigger: &Value) -> String {
    let names = trigger["clusters"].as_array().into_iter().flatten().chain([&trigger["cluster"]]);
    names.filter_map(Value::as_str).collect::<Vec<_>>().join(",")
}

/// The condition of a trigger: `load1 > 4 for 5m, or no data for 30s`.
pub(crate) fn condition(trigger: &Value) -> String {
    let word = |name: &str| trigger[name].as_str().unwrap_or_default();
    let all: Vec<String> = trigger["when"].as_array().into_iter().flatten().map(comparison).collect();
    let mut text = all.join(if word("match") == "all" { " and " } else { " or " });
    text += &printable(&word("expr").split_whitespace().collect::<Vec<_>>().join(" "));
    if !matches!(word("aggregate"), "" | "each") {
        text = format!("{} of {text}", word("aggregate"));
    }
    if !matches!(word("for"), "" | "0s") {
        text += &format!(" for {}", word("for"));
    }
    if let Some(after) = trigger["no_data"]["fire_after"].as_str() {
        text += &format!(", or no data for {after}");
    }
    text
}

fn comparison(condition: &Value) -> String {
    let instance = condition["instance"].as_str().map(|name| format!("{{{}}}", printable(name)));
    let threshold = condition["threshold"].as_f64().unwrap_or_default();
    let counter = field(condition, "counter");
    let op = field(condition, "op");
    format!("{counter}{} {op} {threshold}", instance.unwrap_or_default())
}

/// The document of an object: its kind, then its fields in the order in which people write them.
pub(crate) fn document(kind: Kind, object: &Value) -> serde_norway::Mapping {
    const FIRST: [&str; 3] = ["name", "description", "labels"];
    let mut document = serde_norway::Mapping::new();
    document.insert("kind".into(), kind.as_str().into());
    let Some(fields) = object.as_object() else { return document };
    let between =
        fields.keys().map(String::as_str).filter(|key| !FIRST.contains(key) && !COMPUTED.contains(key));
    for key in FIRST.into_iter().chain(between).chain(COMPUTED) {
        if let Some(value) = fields.get(key)
            && let Ok(value) = serde_norway::to_value(value)
        {
            document.insert(key.into(), value);
        }
    }
    document
}

/// Whether lists leave out a part of this kind's objects: the contents of files, and the rows of dashboards.
pub(crate) fn is_shortened_in_lists(kind: Kind) -> bool {
    matches!(kind, Kind::File | Kind::Dashboard)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_document_begins_with_kind_and_name() {
        let object = json!({"cluster": "web", "name": "web01", "version": 3, "hostname": "h"});
        let keys: Vec<String> =
            document(Kind::Node, &object).keys().filter_map(|key| key.as_str().map(str::to_string)).collect();
        assert_eq!(keys, ["kind", "name", "cluster", "hostname", "version"]);
    }

    #[test]
    fn a_condition_is_shown_with_what_missing_data_does() {
        let when = json!([{"counter": "load1", "op": ">", "threshold": 4.0}, {"counter": "df", "instance": "/", "op": "<", "threshold": 2.5}]);
        let trigger = json!({"when": when, "aggregate": "each", "for": "0s", "no_data": "ignore"});
        assert_eq!(condition(&trigger), "load1 > 4 or df{/} < 2.5");
        let when = json!([{"counter": "load1", "op": ">", "threshold": 4.0}]);
        let trigger =
            json!({"when": when, "aggregate": "avg", "for": "5m", "no_data": {"fire_after": "30s"}});
        assert_eq!(condition(&trigger), "avg of load1 > 4 for 5m, or no data for 30s");
    }
}
