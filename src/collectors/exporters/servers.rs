//! The servers of a pack: the input that its script gets about them, and the status that is stored for each.
//!
//! A script that reads [`NAMED`] gets a line `SERVER NUMBER` or `SERVER ignore` there for each named server, and the variables
//! `rscaler_user_NUMBER`, `rscaler_password_NUMBER` and so on for the options of its entry. It prints `# SERVER NAME STATE GRANT REASON` for each
//! server that it sees or misses. `GRANT` is the login for which the pack's grant would help, or `-`.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Kind, Name, NamedServer, SeriesId, Value};
use rscaler_series::labelled::TARGET_LABELS;
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::shell_word;
use rscaler_state::State;
use rscaler_state::servers::{self, Health, NAMED, REMEMBERED, STATUS, Server};

use super::labelling::Keys;
use crate::plan::Job;
use crate::read_result::{Failure, Measured};
use crate::ssh::{Variables, misconfigured};

/// This variable passes the script its last series of the metric [`REMEMBERED`], one on each line.
pub(crate) const SERVICES: &str = "RSCALER_SERVICES";
/// The variable with a line `METRIC VALUE` for each of the script's series without labels. With it, a script can keep a count.
const LAST: &str = "RSCALER_LAST_VALUES";
/// This variable passes the script what the pack `containers` knows about the host. It has a word ` KEY=NAME` for the ID of each container
/// that should run, and for each address that the container publishes.
const CONTAINERS: &str = "RSCALER_CONTAINERS";
const LAST_VALUES_MAX: usize = 100;
/// How far before the end of a series its last value is looked for.
const LAST_VALUE_AGE_MAX_MS: i64 = 3_600_000;
/// The variable with the seconds since the counter has begun to read the host.
const PACK_AGE: &str = "RSCALER_PACK_AGE";
/// The variable with the whole seconds that a named server may take at most.
const SERVER_TIMEOUT: &str = "RSCALER_SERVER_TIMEOUT";
/// This many seconds of a reading's time are reserved, so that one slow server does not make the results of the others time out too.
const RESERVE_SECS: u64 = 5;
const MARK: &[u8] = b"# SERVER ";
/// How long the first good reading after a move may take to come.
const MOVE_MEMORY: Duration = Duration::from_secs(24 * 3600);
const SERVERS_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 256;
pub(super) const REASON_BYTES_MAX: usize = 400;

/// The input that one run of a script receives.
#[derive(Default)]
pub(super) struct ScriptInput {
    pub(super) variables: Variables,
    /// The passwords in the variables that must be masked in the output.
    pub(super) passwords: Vec<String>,
    /// Whether the script reports each of its servers.
    pub(super) has_servers: bool,
    /// Whether it is the stored script, and not a trial of another one.
    pub(super) is_stored: bool,
    /// Whether the pack is ignored on this host, so that the script does not run.
    pub(super) is_pack_ignored: bool,
}

impl ScriptInput {
    pub(super) fn new(handle: &Handle, job: &Job, node: &Name, script: &str) -> Result<ScriptInput, Failure> {
        let mut script_input = ScriptInput { has_servers: script.contains(NAMED), ..ScriptInput::default() };
        let named: Vec<NamedServer> = handle.read(|state| {
            let mut named = servers::named_for(state, node, &job.counter);
            script_input.is_stored =
                state.counter(&job.counter).is_some_and(|stored| stored.source == job.definition.source);
            // A trial of another script under the same name gets no passwords.
            if !script_input.is_stored {
                named.clear();
            }
            script_input.is_pack_ignored = servers::is_ignored(&named, None);
            if script.contains(SERVICES) {
                // A script from an earlier release does not know about ignored servers, and would report them as missing. So their series
                // are not passed to it.
                let hidden = if script_input.has_servers { &[] } else { named.as_slice() };
                script_input.variables.export(SERVICES, &remembered(state, &job.counter, node, hidden));
            }
            if script.contains(LAST) {
                script_input.variables.export(LAST, &last_values(state, &job.counter, node));
            }
            if script_input.has_servers {
                script_input.variables.export("RSCALER_NODE", node.as_str());
                script_input
                    .variables
                    .export(PACK_AGE, &pack_age_secs(state, &job.counter, node).to_string());
                script_input.variables.export(SERVER_TIMEOUT, &server_seconds_max(job).to_string());
            }
            if script.contains(CONTAINERS) {
                script_input.variables.export(CONTAINERS, &containers_on(state, node));
            }
            named.into_iter().cloned().collect()
        });
        if script_input.has_servers {
            script_input.add_named(handle, job, &named)?;
            // Do not mask a password that also occurs in the script or a server name, such as `postgres`. Masking would garble the
            // output and reveal the password.
            script_input.passwords.retain(|password| {
                !script.contains(password.as_str()) && !is_in_server_name(&named, password)
            });
        }
        Ok(script_input)
    }

    fn add_named(&mut self, handle: &Handle, job: &Job, named: &[NamedServer]) -> Result<(), Failure> {
        let mut lines = String::new();
        for (number, entry) in named.iter().enumerate() {
            let Some(server) = &entry.server else { continue };
            if entry.is_ignored {
                lines += &format!("{server} ignore\n");
                continue;
            }
            lines += &format!("{server} {number}\n");
            self.add_options(handle, job, number, entry)?;
            let Some(secret) = &entry.password else { continue };
            let text = rscaler_inventory::text(handle, &Value::Secret(secret.clone()), |_| ());
            // A secret that was read from a file usually ends with a line break.
            let password = text.map_err(misconfigured)?.trim_end_matches(['\r', '\n']).to_string();
            // The variable is not exported, so that only the client that needs the password gets it.
            self.variables.code += &format!("rscaler_password_{number}={}; ", shell_word(&password));
            self.variables.has_secret = true;
            self.passwords.push(password);
        }
        self.variables.export(NAMED, &lines);
        Ok(())
    }

    fn add_options(
        &mut self,
        handle: &Handle,
        job: &Job,
        number: usize,
        entry: &NamedServer,
    ) -> Result<(), Failure> {
        let mut ca = String::new();
        if let Some(value) = &entry.ca {
            ca = rscaler_inventory::text(handle, value, |_| self.variables.has_secret = true)
                .map_err(misconfigured)?;
        }
        let seconds = entry.timeout.map(|timeout| timeout.as_secs().min(server_seconds_max(job)).to_string());
        for (option, value) in [
            ("user", entry.user.as_deref().unwrap_or_default()),
            ("tls", if entry.tls { "1" } else { "" }),
            ("ca", ca.as_str()),
            ("timeout", seconds.as_deref().unwrap_or_default()),
            ("owner", entry.owner.as_deref().unwrap_or_default()),
        ] {
            self.variables.code += &format!("rscaler_{option}_{number}={}; ", shell_word(value));
        }
        Ok(())
    }
}

fn is_in_server_name(named: &[NamedServer], word: &str) -> bool {
    named.iter().flat_map(|server| &server.server).any(|name| name.contains(word))
}

fn server_seconds_max(job: &Job) -> u64 {
    job.timeout.as_secs().saturating_sub(RESERVE_SECS).max(2)
}

/// The value of [`CONTAINERS`]. Running containers come first, because one of them may have taken over the port of another.
fn containers_on(state: &State, node: &Name) -> String {
    let mut running = String::new();
    let mut stopped = String::new();
    for (counter, _) in state.checks_of(node) {
        if servers::pack_of(state, counter) != Some("containers") {
            continue;
        }
        let series = servers::last_series(state, node, counter, REMEMBERED);
        for key in series.into_iter().take(SERVERS_MAX).filter_map(|id| state.series().key(id)) {
            let labels = Labels::new(key.parts().labels());
            let Some((_engine, name)) = labels.get("server").split_once('/') else { continue };
            let is_running = matches!(labels.get("state"), "" | "signalled");
            let words = if is_running { &mut running } else { &mut stopped };
            for key in labels.get("published").split_whitespace().chain(labels.get("id").split_whitespace()) {
                *words += &format!(" {key}={name}");
            }
        }
    }
    running + &stopped
}

fn remembered(state: &State, counter: &Name, node: &Name, named: &[&NamedServer]) -> String {
    let mut known = servers::last_series(state, node, counter, REMEMBERED);
    if known.is_empty() {
        known = before_move(state, counter, node).unwrap_or_default();
    }
    let lines = known.into_iter().take(SERVERS_MAX).filter_map(|id| remembered_line(state, id, named));
    Vec::from_iter(lines).join("\n")
}

/// The series without its target labels, or `None` if its server is ignored.
fn remembered_line(state: &State, id: SeriesId, named: &[&NamedServer]) -> Option<String> {
    let key = state.series().key(id)?.parts();
    let own = key.labels().filter(|(name, _)| *name == NAME || !TARGET_LABELS.contains(name));
    (!servers::is_ignored(named, servers::of_series(key))).then(|| Labels::new(own).to_string())
}

fn last_values(state: &State, counter: &Name, node: &Name) -> String {
    let store = state.series();
    let all = store.of_counter_on(counter.as_str(), node.as_str());
    all.into_iter()
        .filter(|id| store.is_labelled(*id))
        .filter_map(|id| last_value_line(state, id))
        .take(LAST_VALUES_MAX)
        .collect()
}

/// Returns a line with the metric and its last value, or `None` if the series has labels of its own.
fn last_value_line(state: &State, id: SeriesId) -> Option<String> {
    let store = state.series();
    let key = store.key(id)?.parts();
    if key.labels().any(|(name, _)| name != NAME && !TARGET_LABELS.contains(&name)) {
        return None;
    }
    let (at, mut value) = store.latest(id)?;
    // A failed reading has ended the series.
    if store.live_at(id).is_none() {
        (_, value) = store.window(id, at - LAST_VALUE_AGE_MAX_MS, at).pop()?;
    }
    Some(format!("{} {value}\n", key.metric()))
}

/// Returns the series from before a host moved to another cluster. The host has new series but the same servers, so its first readings
/// use the old series.
fn before_move(state: &State, counter: &Name, node: &Name) -> Option<Vec<SeriesId>> {
    let store = state.series();
    let created = state.object(Kind::Node, node)?.meta.created;
    let former = state.former_nodes_named(node).next_back().filter(|former| former.left >= created)?;
    if state.clock().wall.since(former.left) > MOVE_MEMORY
        || !servers::of_metric(state, node.as_str(), counter, REMEMBERED).is_empty()
    {
        return None;
    }
    let pack = servers::pack_of(state, counter);
    let mut all = Vec::new();
    for (other, _) in state.objects_of(Kind::Counter) {
        let is_alike = other == counter || pack.is_some() && servers::pack_of(state, other) == pack;
        if is_alike {
            all.extend(servers::of_metric(state, &former.place(), other, REMEMBERED));
        }
    }
    let last_seen = |id: &SeriesId| store.latest(*id).map(|(at, _)| at);
    let last = all.iter().filter_map(last_seen).max();
    all.retain(|id| last_seen(id) == last);
    Some(all)
}

/// Returns the seconds since the counter began to read the host. A process that is at least this old was already running when the pack was
/// added.
fn pack_age_secs(state: &State, counter: &Name, node: &Name) -> u64 {
    if state.checks_of(node).all(|(of, _)| of != counter) {
        return 0;
    }
    let created = [state.object(Kind::Counter, counter), state.object(Kind::Node, node)];
    let added = created.into_iter().flatten().map(|object| object.meta.created).max();
    added.map_or(0, |added| state.clock().wall.since(added).as_secs())
}

/// Parses the servers in a script's output. If several lines are about one server, the worst state counts. The servers in the worst states
/// come first.
pub(super) fn reported(stdout: &[u8], secrets: &mut Secrets) -> Vec<Server> {
    let lines = stdout.split(|byte| *byte == b'\n').filter_map(|line| line.strip_prefix(MARK));
    let mut all = Vec::from_iter(lines.take(10 * SERVERS_MAX).filter_map(|line| parse_server(line, secrets)));
    all.sort_by_key(|server| server.health);
    let mut seen = std::collections::HashSet::new();
    all.retain(|server| seen.insert(server.name.clone()));
    all.truncate(SERVERS_MAX);
    all
}

/// Parses a line with the words `NAME HEALTH GRANT REASON`.
fn parse_server(line: &[u8], secrets: &mut Secrets) -> Option<Server> {
    let line = String::from_utf8_lossy(line);
    let mut words = line.splitn(4, ' ');
    let name = words.next().filter(|name| (1..=NAME_BYTES_MAX).contains(&name.len()))?;
    let health = Health::parse(words.next()?)?;
    let grant =
        words.next().filter(|grant| *grant != "-" && grant.len() <= NAME_BYTES_MAX).unwrap_or_default();
    let reason = secrets.quote(words.next().unwrap_or_default().trim().as_bytes(), REASON_BYTES_MAX);
    let reason = reason.replace(char::is_control, " ");
    Some(Server { name: name.to_string(), health, reason, grant: grant.to_string() })
}

/// The sample of [`STATUS`] for a server that was read at the target `instance`.
pub(super) fn status(counter: &Name, instance: &str, server: &Server) -> Option<Measured> {
    let Server { name, health, reason, grant } = server;
    let labels =
        [(NAME, STATUS), ("server", name), ("state", health.as_str()), ("reason", reason), ("grant", grant)];
    let labels = Labels::new(labels.into_iter().filter(|(_, value)| !value.is_empty()));
    Keys::new(counter, instance).measured(&labels, 1.0, None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_line_about_a_server_counts_and_shows_no_password() {
        let mut secrets = Secrets::default();
        secrets.add(b"hunter2");
        let stdout = "# SERVER a up -\n# SERVER b up -\nb_up 1\n# SERVER b partial ops hides\thunter2\n\
                      # SERVER c down - is not running\n# SERVER d busy -\n# SERVERS e up -\n";
        let servers = reported(stdout.as_bytes(), &mut secrets);
        let found = Vec::from_iter(
            servers.iter().map(|server| (server.name.as_str(), server.health, server.grant.as_str())),
        );
        assert_eq!(found, [("c", Health::Down, ""), ("b", Health::Partial, "ops"), ("a", Health::Up, "")]);
        assert!(servers[1].reason.starts_with("hides ") && !servers[1].reason.contains("hunter2"));
    }
}
