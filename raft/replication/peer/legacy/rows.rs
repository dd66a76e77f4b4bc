//! Converts the rows of a checkpoint or backup. The keys of the rows do not change.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::model as old;
use super::objects::Converter;
use super::replay::{Ledger, Replay, without_room};
use crate::engine::consensus::read_state;
use crate::engine::store;
use crate::engine::store::{Applied, Changes, Row, Store};
use crate::peer::Error;
use rscaler_codec::decode_plain;
use rscaler_model::level;
use rscaler_model::secrets::Keyring;
use rscaler_model::{
    Action, Arguments, Cause, CheckStatus, Event, Fingerprint, HostPath, Link, Meta, Name, Object, Peer,
    PeerId, Phase, PlanId, RecordedKeys, RequestId, Run, RunStep, Session, StepTasks, SubjectState, Task,
    Watched, When,
};
use rscaler_series::{Drain, RowChange};
use rscaler_state::{ImportedGlobals, State, plan_row};

/// How many bytes of rows are stored at a time.
const BATCH_BYTES: usize = 16 << 20;
/// The prefixes of the tables whose rows need no conversion: versions of files, assignments, output, alarms, and the three tables of
/// samples.
const UNCHANGED: &[u8] = b"FAUBdhi";

/// The rows in today's format, together with the data that only the replay of the log needs.
pub(super) struct Converted {
    rows: Vec<Row>,
    objects: Converter,
    ledger: Ledger,
}

/// The rows that are still to be converted, grouped by table. The prefix byte of the table is removed from their keys.
struct Tables(BTreeMap<u8, BTreeMap<Vec<u8>, Vec<u8>>>);

impl Tables {
    /// Removes a table, and returns its rows in the order of their keys.
    fn take<T: DeserializeOwned>(&mut self, table: u8) -> Result<Vec<(Vec<u8>, T)>, Error> {
        let rows = self.0.remove(&table).unwrap_or_default().into_iter();
        rows.map(|(key, value)| Ok((key, decode_plain(&value).map_err(store::Error::from)?))).collect()
    }
}

fn row(table: u8, key: &[u8], value: &impl Serialize) -> Row {
    ([&[table], key].concat(), rscaler_codec::encode_plain(value))
}

fn damaged(detail: impl Into<String>) -> Error {
    store::Error::corrupt("the state of the earlier release", detail).into()
}

fn name(key: &[u8]) -> Result<Name, Error> {
    Name::new(&String::from_utf8_lossy(key)).map_err(|error| damaged(error.to_string()))
}

fn fixed<const N: usize>(key: &[u8]) -> Result<[u8; N], Error> {
    key.try_into().map_err(|_| damaged("a key has the wrong length"))
}

/// Converts all rows. `key_of` gives the fingerprint that a peer has from now on.
pub(super) fn convert(
    all: Vec<Row>,
    keyring: &Keyring,
    key_of: impl Fn(PeerId) -> Result<Fingerprint, Error>,
) -> Result<Converted, Error> {
    let mut rows = Vec::new();
    let mut tables = Tables(BTreeMap::new());
    let mut ledger = Ledger::default();
    for (key, value) in all {
        let (table, rest) = key.split_first().ok_or_else(|| damaged("a key is empty"))?;
        if *table == b'A' {
            ledger.assignments.insert(name(rest)?, decode_plain(&value).map_err(store::Error::from)?);
        }
        if *table == b'Q' {
            let expires = rscaler_codec::decode_first(&value).map_err(store::Error::from)?;
            ledger.requests.insert(RequestId(u128::from_be_bytes(fixed(rest)?)), expires);
        } else if UNCHANGED.contains(table) {
            rows.push((key, value));
        } else {
            tables.0.entry(*table).or_default().insert(rest.to_vec(), value);
        }
    }
    for (hash, token) in tables.take(b'J')? {
        ledger.join_tokens.insert(fixed(&hash)?, token);
    }

    let mut objects = Converter::new(keyring.clone());
    let object_rows = convert_objects(tables.take(b'O')?, &mut objects)?;
    rows.extend(host_keys(tables.take(b'K')?, &object_rows)?);
    rows.extend(object_rows);
    rows.extend(runs(tables.take(b'R')?));
    for (key, task) in tables.take::<old::Task>(b'T')? {
        rows.push(row(b'T', &key, &Task::from(task)));
    }
    let last_link = events(tables.take(b'E')?, &mut rows);
    for (key, peer) in tables.take(b'P')? {
        let old::Peer { name, peer_addr, api_url, role, joined, .. } = peer;
        let fingerprint = key_of(PeerId(u64::from_be_bytes(fixed(&key)?)))?;
        let feature_level = level::FIRST;
        let peer =
            Peer { name, peer_addr, api_url, role, key: fingerprint, joined, newest_key: 1, feature_level };
        rows.push(row(b'P', &key, &peer));
    }
    for (key, session) in tables.take::<Session>(b'S')? {
        rows.push(row(b'S', &key, &Session { capabilities: without_room(session.capabilities), ..session }));
    }
    for (key, old::CheckStatus { last, failure, failures_in_row, failures_total, output }) in
        tables.take(b'C')?
    {
        let status = CheckStatus {
            last,
            failure,
            failures_in_row,
            failures_total,
            output,
            full: None,
            facts: Default::default(),
        };
        rows.push(row(b'C', &key, &status));
    }
    for (key, old::Watched { from, clock, open, not_before }) in tables.take(b'G')? {
        rows.push(row(b'G', &key, &Watched { from, clock, open, not_before, waits: false }));
    }
    for (key, old::Tracked { phase, seen }) in tables.take(b'V')? {
        rows.push(row(b'V', &key, &SubjectState { phase: phase.into(), seen }));
    }
    let globals: old::Globals = tables.take(b'g')?.pop().map(|(_, globals)| globals).unwrap_or_default();
    ledger.last_assignment = globals.next_assignment;
    rows.push(convert_globals(globals, last_link));
    match tables.0.keys().next() {
        None => Ok(Converted { rows, objects, ledger }),
        Some(table) => Err(damaged(format!("it has an unknown table `{}`", table.escape_ascii()))),
    }
}

fn convert_objects(all: Vec<(Vec<u8>, old::Object)>, converter: &mut Converter) -> Result<Vec<Row>, Error> {
    let mut objects = Vec::new();
    for (key, old::Object { version, uid, created, updated, labels, description, spec }) in all {
        let spec = converter.spec(&name(key.get(1..).unwrap_or_default())?, spec)?;
        let meta = Meta { version, uid, created, updated, labels, description, put_by: None };
        objects.push((key, Object { meta, spec }));
    }
    // Labels are converted only now, because they may refer to any of the tokens.
    let mut rows = Vec::with_capacity(objects.len());
    for (key, mut object) in objects {
        converter.relabel(&mut object.meta.labels);
        rows.push(row(b'O', &key, &object));
    }
    Ok(rows)
}

/// Converts the SSH host keys. The first release recorded them for each node. Today they are recorded once for each host, which several
/// nodes may share.
fn host_keys(all: Vec<(Vec<u8>, Vec<String>)>, objects: &[Row]) -> Result<Vec<Row>, Error> {
    let state = State::load(objects.iter().cloned(), [], 0).map_err(|error| damaged(error.to_string()))?;
    let mut hosts: BTreeMap<HostPath, (Vec<u8>, Vec<String>)> = BTreeMap::new();
    for (node, keys) in all {
        let Some(path) = state.host_path(&name(&node)?) else { continue };
        let (_, known) = hosts.entry(path).or_insert((node, Vec::new()));
        let new: Vec<String> = keys.into_iter().filter(|key| !known.contains(key)).collect();
        known.extend(new);
    }
    Ok(hosts.into_iter().map(|(path, (node, keys))| row(b'K', &node, &RecordedKeys { path, keys })).collect())
}

/// The rows of runs and their plans.
fn runs(all: Vec<(Vec<u8>, old::Run)>) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut plans = BTreeMap::new();
    for (key, run) in all {
        let old::Run {
            id,
            cause,
            scope,
            steps,
            current,
            state,
            reason,
            cancel_requested,
            retry_of,
            created,
            finished,
        } = run;
        let cause = match cause {
            old::Cause::Person(actor) => Cause::Person(actor.into()),
            old::Cause::Trigger { trigger, evidence } => Cause::Trigger { trigger, evidence },
            old::Cause::Execute { trigger, actor } => Cause::Execute { trigger, origin: actor.into() },
        };
        let steps = steps.into_iter().map(|step| run_step(step, &mut plans)).collect();
        let new = Run::new(id, cause, scope, created);
        let run = Run { steps, current, state, reason, cancel_requested, retry_of, finished, ..new };
        rows.push(row(b'R', &key, &run));
    }
    rows.extend(plans.values().map(plan_row));
    rows
}

fn run_step(step: old::RunStep, plans: &mut BTreeMap<PlanId, Action>) -> RunStep {
    let old::RunStep { action, plan, target, on_failure, state, tasks, released, ended, failed } = step;
    let content = Action::from(plan);
    let plan = PlanId::of(&content);
    plans.entry(plan).or_insert(content);
    RunStep {
        action,
        plan,
        target,
        on_failure,
        state,
        tasks: StepTasks { first: tasks.first().copied().unwrap_or_default(), count: tasks.len() as u32 },
        released,
        ended,
        failed,
        // The first release counted tasks that never began as failed.
        unbegun: 0,
        is_inner: false,
        with: Arguments::new(),
        when: When::Succeeded,
        approval: None,
        part: Default::default(),
        past: Default::default(),
        excused: 0,
        is_evidence: false,
        target_template: None,
        on_rollback: None,
        has_recorded_result: false,
        repairs: false,
    }
}

/// Adds the rows of events. Events that record what people did become the first entries of the audit trail. Returns the last link of that
/// trail.
fn events(all: Vec<(Vec<u8>, old::Event)>, rows: &mut Vec<Row>) -> Link {
    let mut last = Link::default();
    for (key, old::Event { id, at, actor, kind, message }) in all {
        let mut event =
            Event { id, at, origin: actor.into(), kind, message, revision: None, link: None, fact: None };
        if event.is_audited() {
            last = last.next(&event);
            event.link = Some(Box::new(last));
        }
        rows.push(row(b'E', &key, &event));
    }
    last
}

fn convert_globals(globals: old::Globals, last_link: Link) -> Row {
    let old::Globals { elapsed, wall, tick_term, expired_at, resumed, settings, .. } = globals;
    ImportedGlobals {
        elapsed,
        wall,
        tick_term,
        last_peer: globals.next_peer,
        last_session: globals.next_session,
        last_assignment: globals.next_assignment,
        last_run: globals.next_run,
        last_task: globals.next_task,
        last_event: globals.next_event,
        last_link,
        expired_at,
        resumed,
        settings: settings.into(),
    }
    .row()
}

impl From<old::Task> for Task {
    fn from(task: old::Task) -> Task {
        Task {
            id: task.id,
            run: task.run,
            step: task.step,
            node: task.node,
            state: task.state,
            executor: task.executor,
            attempt: task.attempt,
            tries: task.tries,
            losses: task.losses,
            not_before: task.not_before,
            deadline: task.deadline,
            cancel_requested: task.cancel_requested,
            question: None,
            stage: None,
            added_node: None,
            exit_code: task.exit_code,
            reason: task.reason,
            history: task.history,
            output: task.output,
            created: task.created,
            started: task.started,
            finished: task.finished,
        }
    }
}

impl From<old::Phase> for Phase {
    fn from(phase: old::Phase) -> Phase {
        match phase {
            old::Phase::Ok => Phase::Ok,
            old::Phase::Pending { since } => Phase::Pending { since, gaps: Duration::ZERO },
            old::Phase::Firing { held_since, since } => Phase::Firing { held_since, since },
            old::Phase::Recovering { held_since, since, from } => {
                Phase::Recovering { held_since, since, from }
            }
        }
    }
}

impl Converted {
    /// Writes the rows to an empty store that has the blocks, and loads the state from it.
    pub(super) async fn store(self, store: &Store, applied: &Applied) -> Result<Replay, Error> {
        let mut left = self.rows.into_iter().peekable();
        while left.peek().is_some() {
            let mut rows = Vec::new();
            let mut bytes = 0;
            while let Some((key, value)) = left.next_if(|_| bytes < BATCH_BYTES) {
                bytes += key.len() + value.len();
                rows.push(RowChange { key, value: Some(Box::new(move || value)) });
            }
            let drain = Box::new(move || Ok(Drain { rows, deletions: Vec::new() }));
            store.checkpoint(|| Changes { drain, applied: applied.clone(), log_bytes: 0 }).await?;
        }
        Ok(Replay::new(store.load(read_state).await?, self.objects, self.ledger))
    }
}
