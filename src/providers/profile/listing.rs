//! What the script `list` prints.

use std::collections::BTreeSet;

use rscaler_model::MachineProfile;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use rscaler_cloud::InstanceState;

const ID_BYTES_MAX: usize = 200;

/// One machine. Further fields are allowed, so that a script can pass on what its tool prints.
#[derive(Deserialize)]
pub(super) struct Listed {
    #[serde(deserialize_with = "text_or_number")]
    pub(super) id: String,
    /// Empty for a machine that rscaler has not ordered.
    #[serde(deserialize_with = "text_or_null")]
    pub(super) token: String,
    state: Option<ListedState>,
    address: Option<String>,
    port: Option<u16>,
    host_keys: Option<Vec<String>>,
    #[serde(skip)]
    is_standby: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ListedState {
    Starting,
    Running,
    Stopped,
    Deleted,
}

impl Listed {
    /// A host of a pool.
    pub(super) fn standby(host: &str, token: &str) -> Listed {
        let (address, port) = MachineProfile::address(host);
        Listed {
            id: host.to_string(),
            token: token.to_string(),
            state: None,
            address: Some(address.to_string()),
            port,
            host_keys: None,
            is_standby: true,
        }
    }

    /// What rscaler calls the machine. A provider may give the id of a deleted machine to the next one, so this has a part of the token.
    pub(super) fn instance(&self) -> String {
        if self.is_standby {
            self.id.clone()
        } else {
            format!("{}/{}", self.id, self.token.chars().take(8).collect::<String>())
        }
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.state == Some(ListedState::Deleted)
    }

    pub(super) fn state(&self) -> InstanceState {
        match (self.state.unwrap_or(ListedState::Running), self.address.clone().filter(|it| !it.is_empty())) {
            (ListedState::Running, Some(hostname)) => {
                InstanceState::Running { hostname, port: self.port, impaired: None }
            }
            (ListedState::Running | ListedState::Starting, _) => InstanceState::Starting,
            (ListedState::Stopped, _) => InstanceState::Stopped("`list` says that it is stopped".to_string()),
            (ListedState::Deleted, _) => InstanceState::Gone("`list` says that it is deleted".to_string()),
        }
    }

    /// Its host keys, as cloud-init would print them.
    pub(super) fn console(&self) -> Option<String> {
        let keys = self.host_keys.as_ref()?.join("\n");
        Some(format!("-----BEGIN SSH HOST KEY KEYS-----\n{keys}\n-----END SSH HOST KEY KEYS-----\n"))
    }
}

/// # Errors
/// What is wrong with the output. No output is an error, too: in a pipeline such as `tool | jq`, that is how a failure looks.
pub(super) fn read(printed: &[u8]) -> Result<Vec<Listed>, String> {
    if printed.trim_ascii().is_empty() {
        return Err("`list` has printed nothing: print `[]` if there are no machines".to_string());
    }
    let all: Vec<Listed> = serde_json::from_slice(printed).map_err(|error| {
        // The other errors quote the output, which may have secrets.
        let why = if error.to_string().starts_with("missing field") { error.to_string() } else { format!("see line {}, column {}", error.line(), error.column()) };
        format!(
            "`list` must print one JSON array of objects with `id`, `token`, `address`, and a `state` of starting, running, stopped or deleted: {why}"
        )
    })?;
    let mut ids = BTreeSet::new();
    if all.iter().any(|it| !(1..=ID_BYTES_MAX).contains(&it.id.len()) || !ids.insert(&it.id)) {
        return Err("`list` must give each machine an `id` of its own, of 1 to 200 bytes".to_string());
    }
    Ok(all)
}

fn text_or_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(text) => Ok(text),
        Value::Number(number) => Ok(number.to_string()),
        _ => Err(serde::de::Error::custom("neither a text nor a number")),
    }
}

fn text_or_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_machine_runs_once_it_has_an_address() {
        let printed = br#"[{"id": 7, "token": "a", "address": "10.0.0.7", "zone": "x"}, {"id": "b", "token": null, "address": ""}]"#;
        let states: Vec<_> = read(printed).unwrap().iter().map(|it| (it.id.clone(), it.state())).collect();
        let running = InstanceState::Running { hostname: "10.0.0.7".to_string(), port: None, impaired: None };
        assert_eq!(states, [("7".to_string(), running), ("b".to_string(), InstanceState::Starting)]);
    }

    #[test]
    fn only_an_empty_array_means_no_machines() {
        assert!(read(b" []\n").unwrap().is_empty());
        for (printed, why) in [
            ("\n", "print `[]`"),
            ("null", "one JSON array"),
            (r#"[{"id": 1, "token": "a"}"#, "one JSON array"),
            (r#"[{"id": 1}]"#, "missing field `token`"),
            (r#"[{"id": 1, "token": "a", "state": "hunter2"}]"#, "column 43"),
            (r#"[{"id": 1, "token": "a"}, {"id": "1", "token": "b"}]"#, "of its own"),
        ] {
            let error = read(printed.as_bytes()).err().unwrap();
            assert!(error.contains(why) && !error.contains("hunter2"), "{printed}: {error}");
        }
    }
}
