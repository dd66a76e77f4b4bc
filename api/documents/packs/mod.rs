//! The packs: for each service, the documents of a counter, its triggers and a dashboard.
//!
//! A pack's script is in a file of its own, and takes the place of the word `SCRIPT` in its documents. The scripts of
//! servers end with `servers.sh`, which finds their processes, and decides whether one that has stopped is missed.

use serde_json::Value;

/// The label of a pack's objects. Its value is the name of the pack.
pub const LABEL: &str = "pack";

/// How the script of each pack begins.
pub const FIRST_LINE: &str = "# Finds a service on this host, and measures it.";

/// The documents for one service.
pub struct Pack {
    /// Also the name of its counter and its dashboard.
    pub name: &'static str,
    /// For people.
    pub title: &'static str,
    yaml: &'static str,
    script: &'static [&'static str],
}

macro_rules! pack {
    ($name:literal, $title:literal $(, $shared:expr)?) => {
        Pack {
            name: $name,
            title: $title,
            yaml: include_str!(concat!($name, ".yaml")),
            script: &[include_str!(concat!($name, ".sh")) $(, $shared)?],
        }
    };
}

const SERVERS: &str = include_str!("servers.sh");

/// The packs that come with the program.
pub const ALL: &[Pack] = &[
    pack!("postgresql", "PostgreSQL", SERVERS),
    pack!("mysql", "MariaDB and MySQL", SERVERS),
    pack!("redis", "Redis", SERVERS),
    pack!("nginx", "nginx", SERVERS),
    pack!("haproxy", "HAProxy", SERVERS),
    pack!("certificates", "Certificates"),
    pack!("updates", "Updates"),
];

/// The pack of this name.
pub fn named(name: &str) -> Option<&'static Pack> {
    ALL.iter().find(|pack| pack.name == name)
}

impl Pack {
    /// Its documents for all clusters, as a file for `rscaler apply`.
    pub fn text(&self) -> String {
        let lines = format!("{FIRST_LINE}\n{}", self.script.join("\n"));
        let lines = lines.lines().filter(|line| !line.trim_start().starts_with("# shellcheck"));
        let block: String = lines.map(|line| format!("\n{}", format!("  {line}").trim_end())).collect();
        self.yaml.replacen("SCRIPT", &format!("|{block}"), 1)
    }

    /// The same documents, with the counter first.
    pub fn documents(&self) -> Vec<Value> {
        let nodes = crate::parse(&self.text()).unwrap_or_default();
        nodes.iter().map(crate::Node::to_document).collect()
    }
}

#[cfg(test)]
mod tests {
    use rscaler_types::{Counter, Dashboard, Document, Trigger, read_document};

    use super::*;

    fn check<T: Document>(document: &Value) {
        let errors = read_document::<T>(document.clone()).and_then(|it| it.spec.convert()).err();
        assert_eq!(errors, None, "{}", document["name"]);
    }

    #[test]
    fn each_pack_is_a_counter_some_triggers_and_a_dashboard() {
        for pack in ALL {
            let documents = pack.documents();
            let [counter, triggers @ .., dashboard] = &documents[..] else { panic!("{}", pack.name) };
            check::<Counter>(counter);
            triggers.iter().for_each(check::<Trigger>);
            check::<Dashboard>(dashboard);
            assert!(counter["name"] == pack.name && !triggers.is_empty(), "{}", pack.name);
            assert!(documents.iter().all(|it| it["labels"][LABEL] == pack.name), "{}", pack.name);
        }
    }
}
