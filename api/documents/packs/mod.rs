//! The packs: the documents that come with the program. Each pack is a YAML file that begins with its counter.
//!
//! Four kinds of lines in these files are not meant literally:
//!
//! - `#include FILE...` in a script stands for these [`SCRIPTS`].
//! - An expression that begins with a named measure, such as `$cpu`, gets its formula.
//! - `x-title` and `x-needs` describe a trigger that is offered by itself. They are no fields of it.
//! - `x-measures: TITLE | UNIT; TITLE` heads the graphs of a trigger: one for each measure that its expression compares.
//!
//! [`follow`] keeps the objects that were made from these documents up to date.

#[cfg(all(test, target_os = "linux"))]
mod containers_test;
#[cfg(all(test, target_os = "linux"))]
mod evidence_test;
pub mod follow;
pub mod grants;

use std::sync::OnceLock;

use rscaler_model::pack_labels::REFERENCE;
use serde_json::Value;

/// The objects of a service's pack have this label. Its value is the name of the pack.
pub const LABEL: &str = "pack";

/// The label of each shipped trigger. Its value is the trigger's name in its pack.
pub const TRIGGER_LABEL: &str = "suggestion";

/// How the script of each service's pack begins.
pub const FIRST_LINE: &str = "# Finds a service on this host, and measures it.";

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A set of documents that monitors one kind of system, such as Linux or a database.
pub struct Pack {
    /// The name of the pack, which is also the name of its counter and its dashboard.
    pub name: &'static str,
    /// The name that is displayed to users.
    pub title: &'static str,
    yaml: &'static str,
    members: OnceLock<Vec<Member>>,
}

/// One document of a pack.
pub struct Member {
    /// The document, which applies to all clusters.
    pub document: Value,
    /// The title of a trigger that is offered by itself.
    pub title: Option<String>,
    /// The group of metrics that the trigger needs, if that is not collected by default.
    pub needs: Option<String>,
    /// The graph headings, one for each measure that the trigger's expression compares.
    pub measures: Vec<MeasureHeading>,
}

/// The title and the unit of a measure's graph.
pub struct MeasureHeading {
    /// The short title of the graph.
    pub title: String,
    /// The unit of the values. It is empty for a count.
    pub unit: String,
}

macro_rules! pack {
    ($name:literal, $title:literal) => {
        Pack {
            name: $name,
            title: $title,
            yaml: include_str!(concat!($name, ".yaml")),
            members: OnceLock::new(),
        }
    };
}

macro_rules! files {
    ($($path:literal,)+) => { &[$(($path, include_str!($path))),+] };
}

/// The packs of services. Each is a script, its triggers and a dashboard.
pub static ALL: &[Pack] = &SERVICES;
static SERVICES: [Pack; 9] = [
    pack!("postgresql", "PostgreSQL"),
    pack!("mysql", "MariaDB and MySQL"),
    pack!("redis", "Redis"),
    pack!("nginx", "nginx"),
    pack!("haproxy", "HAProxy"),
    pack!("spring-boot", "Spring Boot"),
    pack!("containers", "Containers"),
    pack!("certificates", "Certificates"),
    pack!("updates", "Updates"),
];
/// The counter and the triggers for every host.
pub static LINUX: Pack = pack!("linux", "Linux metrics");
/// The counter and the triggers for every JVM.
pub static JVM: Pack = pack!("jvm", "JVM metrics");

/// The files that scripts can include. The scripts that collect evidence change nothing on the host, and end within 20 seconds.
const SCRIPTS: &[(&str, &str)] = files![
    "certificates.sh",
    "containers.sh",
    "evidence/container.sh",
    "evidence/disk.sh",
    "evidence/journal.sh",
    "evidence/log.sh",
    "evidence/oom.sh",
    "evidence/options.sh",
    "evidence/programs.sh",
    "evidence/server.sh",
    "evidence/sudo.sh",
    "evidence/unit.sh",
    "haproxy.sh",
    "http.sh",
    "mysql.sh",
    "nginx.sh",
    "postgresql.sh",
    "redis.sh",
    "servers/aliases.sh",
    "servers/containers.sh",
    "servers/find.sh",
    "servers/host.sh",
    "servers/main.sh",
    "servers/memory.sh",
    "servers/named.sh",
    "servers/report.sh",
    "servers/sockets.sh",
    "servers/tls.sh",
    "spring-boot.sh",
    "updates.sh",
];

/// The packs of hosts, of JVMs and of services.
pub fn shipped() -> impl Iterator<Item = &'static Pack> {
    [&LINUX, &JVM].into_iter().chain(ALL)
}

/// The pack of this name.
pub fn named(name: &str) -> Option<&'static Pack> {
    shipped().find(|pack| pack.name == name)
}

/// The names of the packs that read single servers, also at an address.
pub fn with_servers() -> impl Iterator<Item = &'static str> {
    ALL.iter().filter(|pack| pack.yaml.contains("servers/main.sh")).map(|pack| pack.name)
}

/// Gives a pack's document another name. An expression that looks at the trigger's own alerts gets that name too.
pub fn rename(document: &mut Value, name: &str) {
    let own_alerts = format!("alertname={}", document["name"]);
    if let Some(Value::String(expr)) = document.get_mut("expr") {
        *expr = expr.replace(&own_alerts, &format!("alertname=\"{name}\""));
    }
    document["name"] = name.into();
}

impl Pack {
    /// Returns the pack's documents, which apply to all clusters, as a file for `rscaler apply`.
    pub fn text(&self) -> String {
        self.expanded().split_inclusive('\n').filter(|line| !line.starts_with("x-")).collect()
    }

    /// Returns the pack's documents, with the counter first.
    pub fn documents(&self) -> Vec<Value> {
        self.members().iter().map(|member| member.document.clone()).collect()
    }

    /// Returns the pack's documents, each with the details that are needed to offer it to users.
    pub fn members(&self) -> &[Member] {
        self.members.get_or_init(|| {
            crate::parse(&self.expanded()).unwrap_or_default().iter().map(Member::of).collect()
        })
    }

    fn expanded(&self) -> String {
        let mut lines = Vec::new();
        let mut member = "";
        for line in self.yaml.lines() {
            member = line.strip_prefix("name: ").unwrap_or(member);
            if let Some(others) = line.strip_prefix("labels: {") {
                let comma = if others == "}" { "" } else { ", " };
                lines.push(format!("labels: {{{REFERENCE}: {}/{member}@{VERSION}{comma}{others}", self.name));
            } else if let Some((indent, paths)) = line.split_once("#include ") {
                let script = paths.split(' ').flat_map(script_lines);
                lines.extend(script.map(|line| format!("{indent}{line}").trim_end().to_string()));
            } else if line.starts_with("  $") {
                lines.push(rscaler_model::measures::expand(line, "2m").replace('\n', "\n  "));
            } else {
                lines.push(line.to_string());
            }
        }
        lines.join("\n") + "\n"
    }
}

impl Member {
    /// The name of this document in its pack.
    pub fn name(&self) -> &str {
        self.document["name"].as_str().unwrap_or_default()
    }

    fn of(node: &crate::Node) -> Member {
        let mut document = node.to_document();
        if let Some(fields) = document.as_object_mut() {
            fields.retain(|field, _| !field.starts_with("x-"));
        }
        let title = node.text_of("x-title").map(str::to_string);
        let needs = node.text_of("x-needs").map(str::to_string);
        let measures = node.text_of("x-measures").into_iter().flat_map(|line| line.split("; "));
        Member { document, title, needs, measures: measures.map(MeasureHeading::of).collect() }
    }
}

impl MeasureHeading {
    fn of(text: &str) -> MeasureHeading {
        let (title, unit) = text.split_once(" | ").unwrap_or((text, ""));
        MeasureHeading { title: title.to_string(), unit: unit.to_string() }
    }
}

fn script_lines(path: &str) -> impl Iterator<Item = &'static str> + use<> {
    let script = SCRIPTS.iter().find(|(known, _)| *known == path).map_or("", |(_, script)| *script);
    script.lines().filter(|line| !line.trim_start().starts_with("# shellcheck"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_pack_of_a_service_is_a_script_some_triggers_and_a_dashboard() {
        for pack in ALL {
            let documents = pack.documents();
            let [counter, _, .., dashboard] = &documents[..] else { panic!("{}", pack.name) };
            assert!(counter["name"] == pack.name && dashboard["kind"] == "dashboard", "{}", pack.name);
            assert!(counter["script"].as_str().unwrap().starts_with(FIRST_LINE), "{}", pack.name);
            assert!(documents.iter().all(|document| document["labels"][LABEL] == pack.name), "{}", pack.name);
        }
    }

    #[test]
    fn each_included_file_is_known() {
        let lines = shipped().flat_map(|pack| pack.yaml.lines());
        for (_, paths) in lines.filter_map(|line| line.split_once("#include ")) {
            assert!(paths.split(' ').all(|path| script_lines(path).next().is_some()), "{paths}");
        }
    }

    #[test]
    fn the_text_of_a_pack_has_its_documents() {
        for pack in shipped() {
            let read: Vec<_> =
                crate::parse(&pack.text()).unwrap().iter().map(crate::Node::to_document).collect();
            assert_eq!(read, pack.documents());
        }
    }
}
