//! Applies the entries that were only in the log of the first release, at most those of its last 30 seconds.
//!
//! Today's state applies them, but each must have the outcome that it had then: clients got that outcome, and later entries
//! name the runs, tasks and series that earlier ones have created. So if today's rules differ, those of that release decide:
//!
//! - which peer collects a node, and so which samples came too late, is kept in a [`Ledger`];
//! - no task is given to a peer, because no session has room. A peer's first report shows that it had the task;
//! - an object that breaks only a newer rule is accepted.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tracing::warn;

use super::command as old;
use super::keys::Keys;
use super::model::JoinToken;
use super::objects::{Converter, files_of, profiles};
use crate::peer::Error;
use rscaler_command::{
    Change, CheckBatch, Command, Ending, FieldError, Outcome, Progress, Proposal, RejectionKind, Reply,
    RetryRun, RowSeries, SampleBatch, SampleRow, SampleSource, StartRun, StartStep, TaskReport, What,
};
use rscaler_decide::spread;
use rscaler_decide::spread::Group;
use rscaler_model::level;
use rscaler_model::{
    ActionKind, Actor, Arguments, Assignment, Capabilities, Credential, Elapsed, Kind, Name, OnFailure,
    PeerId, RequestId, Spec, Target,
};
use rscaler_series::SeriesKey;
use rscaler_state::State;

const JOIN_TOKEN_TTL_MAX: Duration = Duration::from_secs(3600);
/// How long the first release remembered a request of a peer, to recognise a repetition. `NAMED_REQUEST_TTL` is the same for a request
/// whose id a client had chosen.
const PASSING_REQUEST_TTL: Duration = Duration::from_secs(300);
const NAMED_REQUEST_TTL: Duration = Duration::from_secs(24 * 3600);

/// Data that the first release needed to decide the outcome of entries, and that today's state does not keep in the same form.
#[derive(Default)]
pub(super) struct Ledger {
    pub(super) assignments: BTreeMap<Name, Assignment>,
    pub(super) last_assignment: u64,
    /// For each recent request, the time until which a repetition of it is not applied again.
    pub(super) requests: BTreeMap<RequestId, Elapsed>,
    pub(super) join_tokens: BTreeMap<[u8; 32], JoinToken>,
}

pub(super) struct Replay {
    state: State,
    objects: Converter,
    ledger: Ledger,
}

/// Returns the same capabilities with `tasks_max` set to 0, so that the peer gets no tasks. The peer's next session can take tasks again.
pub(super) fn without_room(capabilities: Capabilities) -> Capabilities {
    Capabilities { tasks_max: 0, ..capabilities }
}

/// The error for an entry whose outcome can't be reproduced.
fn unrepeatable(index: u64, why: impl std::fmt::Display) -> Error {
    Error::Conversion(format!(
        "entry {index} is only in the log, and this version can't repeat it: {why}. Start all peers once more with the earlier \
         release, and stop them with SIGTERM, so that they save their state. Then start this version again"
    ))
}

impl Replay {
    pub(super) fn new(state: State, objects: Converter, ledger: Ledger) -> Replay {
        Replay { state, objects, ledger }
    }

    /// Ends the replay, and returns the state ready to be used.
    pub(super) fn finish(mut self) -> Result<State, Error> {
        self.objects.seal_files(&mut self.state)?;
        self.state.finish_import();
        Ok(self.state)
    }

    pub(super) fn apply(&mut self, index: u64, proposal: old::Proposal, keys: &Keys) -> Result<(), Error> {
        let old::Proposal { request, actor, command } = proposal;
        if let Some(request) = request {
            let now = self.state.clock().elapsed;
            if self.ledger.requests.get(&request).is_some_and(|expires| *expires > now) {
                return Ok(());
            }
            let is_passing = request.is_passing() || matches!(actor, Actor::Peer(_));
            let ttl = if is_passing { PASSING_REQUEST_TTL } else { NAMED_REQUEST_TTL };
            self.ledger.requests.insert(request, now + ttl);
        }
        let moves_nodes = matches!(
            command,
            old::Command::Tick { .. }
                | old::Command::Configure(_)
                | old::Command::OpenSession { .. }
                | old::Command::CloseSession { .. }
                | old::Command::RemovePeer(_)
        );
        let is_client = actor.is_client();
        let rejections = match self.apply_command(index, actor, command, keys)? {
            Ok(Reply::Files(puts)) => puts.into_iter().filter_map(Result::err).collect(),
            outcome => Vec::from_iter(outcome.err()),
        };
        if is_client {
            for rejection in rejections {
                // Stops the conversion if a limit refused the request. That release had fewer limits, so it may have
                // accepted it.
                if let RejectionKind::TooMany | RejectionKind::TooLarge | RejectionKind::Later { .. } =
                    rejection.kind
                {
                    return Err(unrepeatable(index, rejection));
                }
                warn!(index, %rejection, "a request in the log stays refused");
            }
        }
        self.state.settle_import();
        if moves_nodes {
            self.assign_nodes();
        }
        Ok(())
    }

    fn apply_command(
        &mut self,
        index: u64,
        actor: Actor,
        command: old::Command,
        keys: &Keys,
    ) -> Result<Outcome, Error> {
        let clock = self.state.clock();
        let nothing = Ok(Ok(Reply::Done));
        let command = match command {
            old::Command::Tick { term, first, delta_ms, wall } => {
                Command::Tick { term, first, delta_ms, wall }
            }
            old::Command::Configure(changes) => return self.configure(index, actor, changes),
            old::Command::Samples(batch) => return self.take_samples(index, batch).and(nothing),
            old::Command::Checks(batch) => match self.epoch_today(&batch.node, batch.epoch) {
                Some(epoch) => Command::Checks(CheckBatch { epoch, ..batch }),
                None => return nothing,
            },
            old::Command::OpenSession { peer, boot, capabilities, api_url } => {
                let capabilities = without_room(capabilities);
                Command::OpenSession { peer, boot, capabilities, api_url, wall: clock.wall }
            }
            old::Command::RenewSession { peer, epoch } => {
                Command::RenewSession { peer, epoch, wall: clock.wall }
            }
            old::Command::CloseSession { peer, epoch, draining } => {
                Command::CloseSession { peer, epoch, draining }
            }
            old::Command::StartRun { scope, steps } => {
                Command::StartRun(StartRun { scope, steps: steps.into_iter().map(start_step).collect() })
            }
            old::Command::ExecuteTrigger { trigger, node } => {
                return Ok(self.state.import_execution(actor.into(), trigger, node));
            }
            old::Command::CancelRun(run) => Command::CancelRun(run),
            old::Command::CancelTask(task) => Command::CancelTask(task),
            old::Command::RetryRun(run) => {
                Command::RetryRun(RetryRun { run, failed_only: false, with: Arguments::new() })
            }
            old::Command::TaskReports(reports) => {
                return reports
                    .into_iter()
                    .try_for_each(|report| self.take_report(index, report))
                    .and(nothing);
            }
            old::Command::RecordHostKey { node, key } => match self.state.host_path(&node) {
                Some(path) => Command::RecordHostKey { node, path, key },
                None => return nothing,
            },
            old::Command::SetHostKeys { node, keys } => Command::SetHostKeys { node, keys },
            old::Command::CreateJoinToken { hash, ttl_ms, role } => {
                let expires = clock.elapsed + Duration::from_millis(ttl_ms.into()).min(JOIN_TOKEN_TTL_MAX);
                self.ledger.join_tokens.insert(hash, JoinToken { expires, role });
                return nothing;
            }
            old::Command::AdmitPeer { token, name, peer_addr, api_url } => {
                let known = token.and_then(|hash| Some((hash, self.ledger.join_tokens.get(&hash)?)));
                if let Some((hash, token)) = known.filter(|(_, token)| token.expires > clock.elapsed) {
                    self.state.import_join_token(hash, token.role);
                }
                let key = keys.fingerprint(PeerId(self.state.last_peer().0 + 1))?;
                let admit =
                    Command::AdmitPeer { token, name, peer_addr, api_url, key, feature_level: level::FIRST };
                let outcome = self.apply_today(index, actor, admit);
                if let (Ok(_), Some(hash)) = (&outcome, token) {
                    self.ledger.join_tokens.remove(&hash);
                }
                return Ok(outcome);
            }
            old::Command::SetPeerRole { peer, role } => Command::SetPeerRole { peer, role },
            old::Command::RemovePeer(peer) => Command::RemovePeer(peer),
            old::Command::MovePeer { peer, peer_addr } => {
                Command::AnnouncePeer { peer, peer_addr, feature_level: level::FIRST }
            }
            old::Command::ChangeSettings(settings) => {
                Command::ChangeSettings { settings: settings.into(), version: None }
            }
            old::Command::PutFiles(puts) => Command::PutFiles(puts),
            old::Command::RecordCertificate { .. } | old::Command::VerifyDigest { .. } => return nothing,
        };
        Ok(self.apply_today(index, actor, command))
    }

    fn apply_today(&mut self, index: u64, actor: Actor, command: Command) -> Outcome {
        self.state.apply(index, &Proposal { request: None, origin: actor.into(), command })
    }

    fn configure(&mut self, index: u64, actor: Actor, all: Vec<old::Change>) -> Result<Outcome, Error> {
        let mut changes = Vec::new();
        for change in all {
            changes.push(match change {
                old::Change::Put { name, spec, mut labels, description, expect } => {
                    let spec = self.objects.spec(&name, spec)?;
                    self.objects.relabel(&mut labels);
                    Change::Put { name, spec, labels, description, expect }
                }
                old::Change::Delete { kind, name, expect } => Change::Delete { kind, name, expect },
            });
        }
        if !self.keeps_files_of_credentials(&changes) {
            return Ok(Ok(Reply::Done));
        }
        Ok(self.state.import_changes(index, &actor.into(), &changes, &breaks_only_newer_rule))
    }

    /// Whether every file that holds a credential still exists after these changes. Today's validation does not check these references.
    fn keeps_files_of_credentials(&self, changes: &[Change]) -> bool {
        let changed: BTreeMap<(Kind, &Name), Option<&Spec>> = changes
            .iter()
            .map(|change| match change {
                Change::Put { name, spec, .. } => ((spec.kind(), name), Some(spec)),
                Change::Delete { kind, name, .. } => ((*kind, name), None),
            })
            .collect();
        let kept = profiles(&self.state).filter(|(name, spec)| !changed.contains_key(&(spec.kind(), *name)));
        let put = changed.iter().filter_map(|((_, name), spec)| Some((*name, (*spec)?)));
        let files: BTreeSet<Name> = kept.chain(put).flat_map(|(name, spec)| files_of(name, spec)).collect();
        files.iter().all(|file| match changed.get(&(Kind::File, file)) {
            Some(after) => after.is_some(),
            None => self.state.object(Kind::File, file).is_some(),
        })
    }

    fn take_samples(&mut self, index: u64, batch: SampleBatch) -> Result<(), Error> {
        let SampleBatch { source, keys, rows } = batch;
        let source = match source {
            SampleSource::Push | SampleSource::Backlog => source,
            SampleSource::Collector { node, epoch } => match self.epoch_today(&node, epoch) {
                Some(epoch) => SampleSource::Collector { node, epoch },
                None => return Ok(()),
            },
        };
        // The first release allowed batches twice as large as today's. So the series of a batch are created first, and then its samples
        // are applied in parts. The series count for no client's quota, because clients had no quotas.
        for keys in keys.chunks(SampleBatch::ROWS_MAX) {
            self.apply_samples(index, &source, keys, &[])?;
        }
        let rows: Vec<SampleRow> =
            rows.into_iter().filter_map(|row| self.with_series_id(row, &keys)).collect();
        rows.chunks(SampleBatch::ROWS_MAX).try_for_each(|rows| self.apply_samples(index, &source, &[], rows))
    }

    /// Applies a part of a batch. Fails if one of today's quotas refuses a series.
    fn apply_samples(
        &mut self,
        index: u64,
        source: &SampleSource,
        keys: &[SeriesKey],
        rows: &[SampleRow],
    ) -> Result<(), Error> {
        let batch = SampleBatch { source: source.clone(), keys: keys.to_vec(), rows: rows.to_vec() };
        match self.apply_today(index, Actor::System, Command::Samples(batch)) {
            Ok(Reply::Samples { full: Some(quota), .. }) => Err(unrepeatable(index, quota)),
            _ => Ok(()),
        }
    }

    /// Makes a row refer to its series by id instead of by its position in `keys`. `None` if there is no such series.
    fn with_series_id(&self, row: SampleRow, keys: &[SeriesKey]) -> Option<SampleRow> {
        let id = match row.series {
            RowSeries::Known(id) => id,
            RowSeries::New(position) => self.state.series().id(keys.get(position as usize)?.parts())?,
        };
        Some(SampleRow { series: RowSeries::Known(id), ..row })
    }

    fn take_report(&mut self, index: u64, report: old::TaskReport) -> Result<(), Error> {
        let old::TaskReport { task, attempt, session, progress } = report;
        let progress = match progress {
            old::Progress::Started => Progress::Started,
            old::Progress::Output { chunks, missed_bytes } => Progress::Output { chunks, missed_bytes },
            old::Progress::AwaitingInput { .. } => return Ok(()),
            old::Progress::Finished { result, exit_code, reason } => {
                Progress::Finished(Ending { result, exit_code, reason, added_node: None, failure: None })
            }
        };
        if task > self.state.last_task() {
            return Err(unrepeatable(
                index,
                format_args!("it reports on task {task}, which no entry has created"),
            ));
        }
        self.state.import_attempt(task, attempt, session);
        let report = TaskReport { task, attempt, session, progress };
        // Ignores the outcome, because a report that is refused now was also refused by that release.
        let _ = self.apply_today(index, Actor::System, Command::TaskReports(vec![report]));
        Ok(())
    }

    /// The epoch of a node's assignment in today's state. `None` if `epoch` was no longer the current one.
    fn epoch_today(&self, node: &Name, epoch: u64) -> Option<u64> {
        self.ledger.assignments.get(node).filter(|assignment| assignment.epoch == epoch)?;
        Some(self.state.assignment(node)?.epoch)
    }

    /// Assigns nodes to peers as the first release did: first those that need Java, then the others.
    fn assign_nodes(&mut self) {
        let state = &self.state;
        let assignments = &mut self.ledger.assignments;
        let mut java = group_for(state, Capabilities::JMX);
        let mut others = group_for(state, Capabilities::SSH);
        for (name, object) in state.objects_of(Kind::Node) {
            let Spec::Node(node) = &object.spec else { continue };
            if node.ssh_profile.is_some() || !node.jvms.is_empty() {
                let is_for_java =
                    !java.peers.is_empty() && node.jvms.iter().any(|jvm| needs_java(state, jvm));
                let group = if is_for_java { &mut java } else { &mut others };
                group.nodes.insert(name.clone(), assignments.get(name).map(|assignment| assignment.peer));
            }
        }
        assignments.retain(|node, _| java.nodes.contains_key(node) || others.nodes.contains_key(node));
        for (node, peer) in spread::moves(vec![java, others]) {
            self.ledger.last_assignment += 1;
            match peer {
                Some(peer) => {
                    assignments.insert(node, Assignment { peer, epoch: self.ledger.last_assignment })
                }
                None => assignments.remove(&node),
            };
        }
    }
}

fn start_step((what, target, on_failure): (old::What, Target, OnFailure)) -> StartStep {
    let what = match what {
        old::What::Named(name) => What::Named(name),
        old::What::Inline(action) => What::Inline(std::sync::Arc::new((*action).into())),
    };
    StartStep { what, target, on_failure, with: Arguments::new() }
}

/// A group without nodes, with the peers that are not draining and take both SSH and this `work`.
fn group_for(state: &State, work: &str) -> Group {
    let sessions = state.sessions().filter(|(_, session)| {
        !session.draining && session.capabilities.takes(Capabilities::SSH) && session.capabilities.takes(work)
    });
    Group { nodes: BTreeMap::new(), peers: sessions.map(|(peer, _)| peer).collect() }
}

fn needs_java(state: &State, jvm: &Name) -> bool {
    state.jvm_profile(jvm).is_some_and(|profile| !profile.transport.needs().is_empty())
}

/// Whether `text` has 1 to `length_max` bytes, each of which is an ASCII letter, a digit or one of `others`.
fn is_word(text: &str, length_max: usize, others: &[u8]) -> bool {
    (1..=length_max).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || others.contains(&byte))
}

/// Whether this validation error comes from a rule that the first release did not have.
fn breaks_only_newer_rule(spec: &Spec, error: &FieldError) -> bool {
    match (spec, error.pointer.as_str()) {
        (Spec::Node(node), "/hostname") => is_word(&node.hostname, 255, b".-_:%[]"),
        (Spec::Action(action), "/env") => matches!(&action.kind, ActionKind::Command(command)
            if command.env.len() <= 256
                && command.env.keys().all(|name| is_word(name, 128, b"_") && !name.starts_with(|c: char| c.is_ascii_digit()))),
        (Spec::Trigger(trigger), pointer) => {
            let mut steps = trigger.steps.iter().enumerate();
            steps.any(|(at, step)| step.target == Target::Node && pointer == format!("/steps/{at}/target"))
        }
        (_, pointer) => spec.credentials().into_iter().any(|(field, credential)| {
            pointer.strip_prefix('/') == Some(field)
                && matches!(credential, Credential::Sealed(sealed) if sealed.ciphertext.len() > 64 << 10)
        }),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use super::super::model;
    use super::*;
    use rscaler_command::{Expect, FilePut};
    use rscaler_model::{File, HostKeyPolicy, Value};

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }

    /// Replays commands of a client on an empty state.
    fn replay(commands: impl IntoIterator<Item = old::Command>) -> Result<State, Error> {
        let keys = Keys::generate().unwrap();
        let mut replay =
            Replay::new(State::default(), Converter::new(keys.keyring().clone()), Ledger::default());
        for (index, command) in (1..).zip(commands) {
            replay.apply(
                index,
                old::Proposal { request: None, actor: Actor::User(name("ada")), command },
                &keys,
            )?;
        }
        replay.finish()
    }

    fn profile(called: &str, user: &str, key: String) -> old::Command {
        let spec = model::Spec::SshProfile(Box::new(model::SshProfile {
            user: user.to_string(),
            port: 22,
            key: Some(Value::Inline(key)),
            passphrase: None,
            password: None,
            host_key: HostKeyPolicy::AcceptNew,
            jump: None,
            sudo_password: None,
        }));
        let (labels, description) = Default::default();
        old::Command::Configure(vec![old::Change::Put {
            name: name(called),
            spec,
            labels,
            description,
            expect: Expect::Any,
        }])
    }

    #[test]
    fn a_credential_beyond_todays_limit_is_kept_and_what_was_refused_stays_refused() {
        let large = || "k".repeat(70_000);
        let state = replay([profile("large", "ops", large()), profile("refused", "", large())]).unwrap();
        let kept: Vec<&str> = profiles(&state).map(|(name, _)| name.as_str()).collect();
        assert_eq!(kept, ["large"]);
    }

    #[test]
    fn files_beyond_todays_budget_stop_the_conversion() {
        let file = File { content: Arc::from(vec![0; File::BYTES_MAX]) };
        let put = |n| FilePut { name: name(&format!("f{n}")), file: file.clone(), expect: Expect::Any };
        let error = replay((0..40).map(|n| old::Command::PutFiles(vec![put(n)]))).err().unwrap();
        assert!(error.to_string().contains("the configuration may take"), "{error}");
    }
}
