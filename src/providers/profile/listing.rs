//! Parses the output of the script `list`, as leniently as a document. The output may contain secrets, so messages quote only ids and
//! state names.

use std::collections::BTreeSet;

use rscaler_model::{MachineProfile, Name, Node, ObjectContent, ValidationErrors};
use serde_json::{Deserializer, Map, Value};

use rscaler_cloud::InstanceState;

/// Limit (Machine scripts): The length of a machine's `id`.
const ID_BYTES_MAX: usize = 200;
const STATE_BYTES_MAX: usize = 32;
/// Limit (Machine scripts): The number of lines of other text that `list` may print before the list.
const TEXT_LINES_MAX: usize = 100;

/// The words of common providers for each state.
const STATES: [(ListedState, &[&str]); 4] = [
    (ListedState::Running, &["running", "active", "up", "on", "online", "ready", "started"]),
    (
        ListedState::Starting,
        &[
            "starting",
            "pending",
            "new",
            "creating",
            "build",
            "building",
            "provisioning",
            "initializing",
            "staging",
            "booting",
            "rebooting",
            "reboot",
            "restarting",
            "migrating",
            "rebuilding",
            "resizing",
            "locked",
            "unknown",
        ],
    ),
    (
        ListedState::Stopped,
        &[
            "stopped",
            "stopping",
            "off",
            "offline",
            "shutoff",
            "shut off",
            "halted",
            "paused",
            "suspended",
            "frozen",
            "error",
            "failed",
            "crashed",
        ],
    ),
    (
        ListedState::Deleted,
        &["deleted", "deleting", "destroyed", "terminated", "terminating", "shutting-down"],
    ),
];

/// Why the output of `list` can't be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum ListingError {
    #[error("`list` has printed nothing: print `[]` if there are no machines")]
    NoOutput,
    #[error(
        "`list` must print a JSON or YAML list of objects with `id`, `token`, `address` and `state`: {0}"
    )]
    Syntax(SyntaxError),
    /// The first entry has the number 1.
    #[error("entry {number} of `list`: {error}")]
    Entry { number: usize, error: EntryError },
}

#[derive(Debug, thiserror::Error)]
pub(super) enum SyntaxError {
    /// Holds only the position, because the parser's message may quote a secret.
    #[error("see line {line}, column {column}")]
    Json { line: usize, column: usize },
    #[error(transparent)]
    Yaml(#[from] rscaler_documents::Error),
    #[error("it has printed only text")]
    OnlyText,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum EntryError {
    #[error("it must be an object")]
    NotAnObject,
    #[error("it needs an `id` of 1 to {ID_BYTES_MAX} bytes")]
    InvalidId,
    #[error("each machine needs an `id` of its own")]
    DuplicateId,
    #[error("the field `token` is missing: give `null` for a machine that has none")]
    MissingToken,
    #[error("`port` must be a number up to 65535")]
    InvalidPort,
    #[error("`host_keys` must be a list of texts")]
    InvalidHostKeys,
    #[error("`{field}` must be a text or a number")]
    NotAScalar { field: &'static str },
}

/// One machine. Further fields are allowed, so that a script can pass on what its tool prints.
#[derive(Clone)]
pub(super) struct Listed {
    pub(super) id: String,
    /// Empty for a machine that rscaler has not ordered.
    pub(super) token: String,
    /// The `RSCALER_OWNER` with which `list` has printed it.
    pub(super) owner: String,
    /// The `RSCALER_MACHINE` of its order, if `list` prints that.
    pub(super) name: Option<Name>,
    state: Option<ListedState>,
    /// The value of the field `state`, if it is none of [`STATES`].
    unknown_state: Option<String>,
    address: Option<String>,
    port: Option<u16>,
    host_keys: Option<Vec<String>>,
    is_standby: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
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
            owner: String::new(),
            name: None,
            state: None,
            unknown_state: None,
            address: Some(address.to_string()),
            port,
            host_keys: None,
            is_standby: true,
        }
    }

    /// Returns rscaler's id of the machine. It includes a part of the token, because a provider may give the id of a deleted machine to
    /// the next one.
    pub(super) fn instance(&self) -> String {
        if self.is_standby {
            self.id.clone()
        } else {
            format!("{}/{}", self.id, self.token.chars().take(8).collect::<String>())
        }
    }

    /// Returns the id to pass to the script `delete`. Stored machines keep the id as it was printed.
    pub(super) fn bare_id(&self) -> &str {
        bare(&self.id)
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.state == Some(ListedState::Deleted)
    }

    /// Returns a message if the machine's state is an unknown word. Such a word does not show whether the machine runs.
    pub(super) fn unknown_state_message(&self) -> Option<String> {
        let word = self.unknown_state.as_ref()?;
        let is_word = word.len() <= STATE_BYTES_MAX
            && word.chars().all(|c| c.is_alphabetic() || matches!(c, ' ' | '-' | '_'));
        let state =
            if is_word { format!("the unknown state `{word}`") } else { "an unknown state".to_string() };
        let id = self.bare_id();
        Some(format!("`list` gives machine {id} {state}: print starting, running, stopped or deleted"))
    }

    pub(super) fn state(&self) -> InstanceState {
        match (
            self.state.unwrap_or(ListedState::Running),
            self.address.clone().filter(|address| !address.is_empty()),
        ) {
            (ListedState::Running, Some(hostname)) if !is_address(&hostname) => {
                InstanceState::Stopped(format!(
                    "`list` gives machine {} an `address` that is neither a host name nor an IP address",
                    self.bare_id()
                ))
            }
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

/// Whether a text has the form of the tokens that rscaler makes.
pub(crate) fn is_token(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Parses the output of `list`.
///
/// # Errors
/// The output is not a list of machines. Empty output is an error, too, because a pipeline such as `tool | jq` prints nothing if the
/// tool fails.
pub(super) fn read(printed: &[u8]) -> Result<Vec<Listed>, ListingError> {
    let printed = rscaler_util::text::decode_lossy(printed);
    if printed.trim_ascii().is_empty() {
        return Err(ListingError::NoOutput);
    }
    let entries = entries(&printed).map_err(ListingError::Syntax)?;
    let mut ids = BTreeSet::new();
    let mut machines = Vec::new();
    for (entry, number) in entries.into_iter().zip(1_usize..) {
        let machine = machine(&entry).map_err(|error| ListingError::Entry { number, error })?;
        if !ids.insert(machine.id.clone()) {
            return Err(ListingError::Entry { number, error: EntryError::DuplicateId });
        }
        machines.push(machine);
    }
    Ok(machines)
}

/// The items of a list, or the objects that follow each other, in JSON or YAML. A tool may print a notice first.
fn entries(printed: &str) -> Result<Vec<Value>, SyntaxError> {
    let values = match skip_notice(printed, begins_json) {
        Some(json) => json_values(&json).or_else(|json_error| yaml_values(&json).map_err(|_| json_error)),
        None => yaml_values(printed).or_else(|error| {
            skip_notice(printed, |line| line.starts_with('-')).map_or(Err(error), |yaml| yaml_values(&yaml))
        }),
    };
    Ok(values?.into_iter().flat_map(items).collect())
}

fn begins_json(line: &str) -> bool {
    match line.trim().strip_prefix('[') {
        Some(rest) => rest.trim_start().is_empty() || rest.trim_start().starts_with(['{', ']']),
        None => line.trim_start().starts_with('{') || line.trim() == "null",
    }
}

/// Returns the text from the first line for which `is_start` is true. Earlier lines are blanked, so that errors have the right line
/// numbers. Returns `None` if those lines may be a part of the list, because their machines would then seem to be gone.
fn skip_notice(printed: &str, is_start: impl Fn(&str) -> bool) -> Option<String> {
    let lines: Vec<&str> = printed.split_inclusive('\n').collect();
    let start = lines.iter().take(TEXT_LINES_MAX + 1).position(|line| is_start(line))?;
    (!lines[..start].iter().any(|line| has_id_key(line)))
        .then(|| "\n".repeat(start) + &lines[start..].concat())
}

fn has_id_key(line: &str) -> bool {
    let key = line.trim_start_matches([' ', '-', '{']).split_once(':');
    key.is_some_and(|(key, _)| bare(key).eq_ignore_ascii_case("id"))
}

fn json_values(json: &str) -> Result<Vec<Value>, SyntaxError> {
    let values = Deserializer::from_str(json).into_iter().collect::<Result<_, _>>();
    values.map_err(|error| SyntaxError::Json { line: error.line(), column: error.column() })
}

/// Scalars stay as they were printed, so an id such as `007` keeps its form.
fn yaml_values(yaml: &str) -> Result<Vec<Value>, SyntaxError> {
    let documents = rscaler_documents::parse(yaml)?;
    let values: Vec<Value> = documents.iter().map(rscaler_documents::Node::to_texts).collect();
    // Comments alone, or the start of a document, must not pass for an empty list.
    let has_list = values.iter().any(Value::is_object) || yaml.lines().any(|line| line.trim() == "--- []");
    if has_list { Ok(values) } else { Err(SyntaxError::OnlyText) }
}

/// The machines in one value: an array of them, a single one, or an object around the array, as in `{"servers": [...]}`.
fn items(value: Value) -> Vec<Value> {
    let inner = value.as_object().filter(|fields| field(fields, &["id"]).is_none()).and_then(|fields| {
        let mut arrays = fields.values().filter_map(Value::as_array);
        // An empty list of errors must not be mistaken for an empty list of machines.
        let is_plain = fields.keys().all(|key| !key.to_lowercase().contains("error"));
        match (arrays.next(), arrays.next()) {
            (Some(only), None) if is_plain => Some(only.clone()),
            _ => None,
        }
    });
    match value {
        Value::Array(entries) => entries,
        Value::Null => Vec::new(),
        one => inner.unwrap_or_else(|| vec![one]),
    }
}

fn machine(entry: &Value) -> Result<Listed, EntryError> {
    let fields = entry.as_object().ok_or(EntryError::NotAnObject)?;
    let id = text(fields, "id")?
        .filter(|id| (1..=ID_BYTES_MAX).contains(&id.len()))
        .ok_or(EntryError::InvalidId)?;
    field(fields, &["token"]).ok_or(EntryError::MissingToken)?;
    let state_word = word(fields, "state")?;
    let state = state_word.as_deref().and_then(state_named);
    let unknown_state = if state.is_none() { state_word } else { None };
    let port =
        word(fields, "port")?.map(|port| port.parse().map_err(|_| EntryError::InvalidPort)).transpose()?;
    // Earlier releases ignored fields with other names, so a wrong value in such a field is not an error.
    let status = word(fields, "status").ok().flatten().and_then(|status| state_named(&status));
    let state = state.or(status.filter(|status| *status != ListedState::Starting && unknown_state.is_none()));
    let address = word(fields, "address")?.or_else(|| {
        let other = field(fields, &["ip", "ip_address", "ipv4"])?;
        Some(bare(other.get(0).unwrap_or(other).as_str()?).to_string())
    });
    let address = address
        .as_deref()
        .map(|address| MachineProfile::address(address.split('/').next().unwrap_or_default()));
    let host_keys = match field(fields, &["host_keys"]) {
        None | Some(Value::Null) => None,
        Some(Value::String(lines)) => Some(vec![lines.trim().to_string()]),
        Some(list) => Some(serde_json::from_value(list.clone()).map_err(|_| EntryError::InvalidHostKeys)?),
    };
    Ok(Listed {
        id,
        token: word(fields, "token")?.unwrap_or_default().to_lowercase(),
        owner: String::new(),
        name: word(fields, "name").ok().flatten().and_then(|name| Name::new(&name).ok()),
        state,
        unknown_state,
        address: address.map(|(hostname, _)| hostname.to_string()),
        port: port.or(address.and_then(|(_, port)| port)),
        host_keys,
        is_standby: false,
    })
}

/// The text of a field without surrounding white space and quotes, or `None` if the field has no value.
fn word(fields: &Map<String, Value>, name: &'static str) -> Result<Option<String>, EntryError> {
    // The word `None` counts as no value. Python prints it for a missing value, and YAML reads it as a string.
    Ok(text(fields, name)?
        .map(|raw| bare(&raw).to_string())
        .filter(|word| !word.is_empty() && word != "None"))
}

fn state_named(word: &str) -> Option<ListedState> {
    STATES.iter().find(|(_, words)| words.contains(&word.to_lowercase().as_str())).map(|(state, _)| *state)
}

/// Returns the field with the first of these names that exists, ignoring case.
fn field<'a>(fields: &'a Map<String, Value>, names: &[&str]) -> Option<&'a Value> {
    names.iter().find_map(|name| fields.get(*name).or_else(|| field_in_any_case(fields, name)))
}

fn field_in_any_case<'a>(fields: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    fields.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

fn text(fields: &Map<String, Value>, name: &'static str) -> Result<Option<String>, EntryError> {
    match field(fields, &[name]) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text.clone())),
        Some(Value::Number(number)) => Ok(Some(number.to_string())),
        Some(_) => Err(EntryError::NotAScalar { field: name }),
    }
}

/// Removes the white space and the quotes that shell scripts leave around a value.
fn bare(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || c == '"' || c == '\'')
}

fn is_address(hostname: &str) -> bool {
    let node = Node {
        cluster: Name::first(),
        hostname: hostname.to_string(),
        port: None,
        ssh_profile: None,
        jvms: Default::default(),
        peer_labels: Default::default(),
    };
    let mut errors = ValidationErrors::default();
    node.check(&mut errors);
    errors.found.is_empty()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_machine_runs_once_it_has_an_address() {
        let printed = br#"[{"id": 7, "token": "a", "address": "10.0.0.7", "zone": "x"}, {"id": "b", "token": null, "address": ""}]"#;
        let states: Vec<_> =
            read(printed).unwrap().iter().map(|machine| (machine.id.clone(), machine.state())).collect();
        let running = InstanceState::Running { hostname: "10.0.0.7".to_string(), port: None, impaired: None };
        assert_eq!(states, [("7".to_string(), running), ("b".to_string(), InstanceState::Starting)]);
    }

    #[test]
    fn the_ordinary_forms_of_scripts_mean_the_same() {
        for printed in [
            r#"[{"id": 7, "token": "ab\n", "address": "10.0.0.7/24", "port": "22", "state": "RUNNING"}]"#,
            r#"[{"ID": "7", "Token": "\"AB\"", "ip": " 10.0.0.7\n", "port": 22, "state": "active"}]"#,
            r#"{"servers": [{"id": 7, "token": "ab", "ipv4": ["10.0.0.7"], "port": 22}], "meta": {"page": 1}}"#,
            r#"[] [{"id": 7, "token": "ab", "address": "10.0.0.7:22"}] [{"id": 8, "token": "c", "state": "terminated"}]"#,
            "- id: 7\n  token: ab\n  address: 10.0.0.7\n  port: 22\n  disks:\n    []\n",
            "Warning: a new version is out\n- {id: 7, token: ab, address: 10.0.0.7, port: 22}\n",
            "---\r\nid: 7\r\ntoken: ab\r\nip: 10.0.0.7:22\r\n---\r\nid: 8\r\ntoken:\r\n",
            "servers:\n  - {id: 7, token: ab, address: 10.0.0.7, port: 22}\n",
            "[{'id': 7, 'token': 'ab', 'address': '10.0.0.7', 'port': 22, 'state': None}]",
            "[WARN] a new version is out\r\n[\r\n{\"id\": 7, \"token\": \"ab\", \"address\": \"10.0.0.7\", \"port\": 22}]\r\n",
            "\u{feff}{\"id\": 7, \"token\": \"ab\", \"address\": \"10.0.0.7\", \"port\": 22, \"state\": null}\n{\"id\": 8, \"token\": null}",
        ] {
            let first = read(printed.as_bytes()).unwrap().remove(0);
            let running =
                InstanceState::Running { hostname: "10.0.0.7".to_string(), port: Some(22), impaired: None };
            assert_eq!((first.instance().as_str(), first.state()), ("7/ab", running), "{printed}");
        }
    }

    #[test]
    fn a_status_counts_like_a_state_and_an_id_is_passed_on_without_its_quotes() {
        let first = read(br#"[{"id": "\"7\"\n", "token": "a", "address": "10.0.0.7", "status": "off"}]"#)
            .unwrap()
            .remove(0);
        assert!(first.bare_id() == "7" && matches!(first.state(), InstanceState::Stopped(_)));
    }

    #[test]
    fn an_unknown_state_is_named_and_neither_stops_nor_deletes_a_machine() {
        let printed =
            br#"[{"id": 1, "token": "a", "address": "10.0.0.1", "state": "Archived", "status": "deleted"},
            {"id": 2, "token": "b", "state": "hunter2"}, {"id": 3, "token": "c", "state": "off"}]"#;
        let all = read(printed).unwrap();
        assert!(all[0].unknown_state_message().unwrap().contains("machine 1 the unknown state `Archived`"));
        assert!(!all[0].is_deleted() && matches!(all[0].state(), InstanceState::Running { .. }));
        assert!(all[1].unknown_state_message().unwrap().contains("machine 2 an unknown state:"));
        assert_eq!((all[1].state(), all[2].unknown_state_message()), (InstanceState::Starting, None));
    }

    #[test]
    fn an_error_names_the_entry_and_the_field_but_no_value() {
        assert!(read(b" []\n").unwrap().is_empty() && read(b"null\n").unwrap().is_empty());
        assert!(read(b"--- []\n").unwrap().is_empty());
        for (printed, why) in [
            ("---\n# hunter2\n", "only text"),
            ("error: hunter2", "needs an `id`"),
            ("id: 1\ntoken: a: hunter2\n---\nid: 2\ntoken: b\n", "line 2"),
            ("\n", "print `[]`"),
            ("wrong password hunter2", "only text"),
            (r#"[{"id": 1, "token": "a"}"#, "line 1, column 24"),
            (r#"{"errors": [], "message": "hunter2"}"#, "needs an `id`"),
            (r#"[{"id": 1}]"#, "entry 1 of `list`: the field `token`"),
            (
                r#"[{"id": 1, "token": "a"}, {"id": 2, "token": "a", "state": ["hunter2"]}]"#,
                "entry 2 of `list`: `state`",
            ),
            (r#"[{"id": 1, "token": "a", "address": ["hunter2"]}]"#, "`address`"),
            (r#"[{"id": 1, "token": "a"}, {"id": "1", "token": "b"}]"#, "of its own"),
        ] {
            let error = read(printed.as_bytes()).err().unwrap().to_string();
            assert!(error.contains(why) && !error.contains("hunter2"), "{printed}: {error}");
        }
    }
}
