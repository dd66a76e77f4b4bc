//! Applies an entry of the log. Each request is applied only once, by the module that handles its command.

use super::State;
use crate::{identity, limits};
use rscaler_command::{Command, Outcome, Proposal, Readings, Rejection, Reply};
use rscaler_model::EventId;
use rscaler_util::planted::{Bug, is_planted};

impl State {
    /// Applies the entry at `index`. Pure: the same state and the same entry give the same state and outcome.
    pub fn apply(&mut self, index: u64, proposal: &Proposal) -> Outcome {
        self.remember_level(proposal.command.level());
        self.follow_series_rules();
        if let Some(request) = proposal.request
            && let Some(remembered) = self.requests.by_id().get(&request)
            && !is_planted(Bug::NotDeduplicated)
        {
            return remembered.outcome.clone();
        }
        if let Some(request) = proposal.request {
            self.check_key_reuse(request)?;
            self.make_room(request, &proposal.origin.actor)?;
        }
        let last_event = EventId(self.globals.next_event);
        let outcome = limits::check(&proposal.command).and_then(|()| self.apply_command(index, proposal));
        let outcome = outcome.map_err(Rejection::bounded);
        self.settle_former_nodes();
        self.link_incidents(last_event);
        self.record_incident_events(last_event);
        self.trim_history();
        if let Some(request) = proposal.request {
            self.remember(request, proposal, outcome.clone());
        }
        outcome
    }

    fn apply_command(&mut self, index: u64, proposal: &Proposal) -> Outcome {
        let origin = &proposal.origin;
        (self.tasks_made, self.changes_made) = (0, 0);
        match &proposal.command {
            Command::Tick { term, first, delta_ms, wall } => {
                self.tick(index, *term, *first, *delta_ms, *wall)
            }
            Command::Configure(changes) => self.configure(index, origin, changes),
            Command::Undo { changes, uids } => self.configure_back(index, origin, changes, uids),
            Command::Samples(batch) => self.take_samples(index, &origin.actor, batch),
            Command::Checks(batch) => self.take_checks(batch),
            Command::Collected(collected) => self.take_collected(index, &origin.actor, collected),
            Command::Packed(packed) => match packed.readings() {
                Readings::Samples(batch) => self.take_samples(index, &origin.actor, batch),
                Readings::Collected(collected) => self.take_collected(index, &origin.actor, collected),
            },
            Command::OpenSession { peer, boot, capabilities, api_url, wall } => {
                self.open_session(*peer, *boot, capabilities, api_url, *wall)
            }
            Command::RenewSession { peer, epoch, wall } => self.renew_session(*peer, *epoch, *wall),
            Command::CloseSession { peer, epoch, draining } => {
                self.close_session(&origin.actor, *peer, *epoch, *draining)
            }
            Command::StartRun(start) => self.start_run(origin, start),
            Command::StartRunWithFiles { start, files } => self.start_run_with_files(origin, start, files),
            Command::StartJob(start) => self.start_job(origin, start),
            Command::ExecuteTrigger { trigger, node } => self.execute_trigger(origin, trigger, node.as_ref()),
            Command::CancelRun(run) => self.cancel_run_for(origin, *run),
            Command::CancelTask(task) => self.cancel_task(origin, *task),
            Command::RetryRun(retry) => self.retry_run(origin, retry),
            Command::DecideStep { run, step, approved } => self.decide_step(origin, *run, *step, *approved),
            Command::PauseRun { run, paused } => self.pause_run(origin, *run, *paused),
            Command::Acknowledge { trigger, note } => self.acknowledge(origin, trigger, note),
            Command::RunSchedules(due) => self.run_schedules(due),
            Command::ExecuteSchedule(schedule) => self.execute_schedule(origin, schedule),
            Command::TaskReports(reports) => self.take_reports(index, reports),
            Command::RecordHostKey { node, path, key } => {
                identity::note_key(self, index, node, path, key);
                self.record_host_key(node, path, key)
            }
            Command::IdentifyHost { node, path, key } => {
                identity::note_key(self, index, node, path, key);
                Ok(Reply::HostKeys(self.host_keys_at(path)))
            }
            Command::SetHostKeys { node, keys } => self.set_host_keys(origin, node, keys),
            Command::CreateJoinToken { hash, ttl_ms, role, proof } => {
                self.create_join_token(origin, *hash, *ttl_ms, *role, proof)
            }
            Command::AdmitPeer { token, name, peer_addr, api_url, key, feature_level } => {
                self.admit_peer(token.as_ref(), name, peer_addr, api_url, *key, *feature_level)
            }
            Command::SetPeerRole { peer, role } => self.set_peer_role(origin, *peer, *role),
            Command::RemovePeer(peer) => self.remove_peer(origin, *peer),
            Command::DrainPeer { peer, drain } => self.drain_peer(origin, *peer, *drain),
            Command::RotateKeys => self.rotate_keys(origin),
            Command::HoldKey { peer, key, digest } => self.hold_key(*peer, *key, *digest),
            Command::Reseal(objects) => self.reseal(objects),
            Command::GoOnAlone { newest_key, wall } => self.go_on_alone(origin, *newest_key, *wall),
            Command::AnnouncePeer { peer, peer_addr, feature_level } => {
                self.announce_peer(*peer, peer_addr, *feature_level)
            }
            Command::RenamePeer { peer, name } => self.rename_peer(origin, *peer, name),
            Command::Resent { action, failure } => {
                self.note_resending(&origin.actor, action, failure.as_deref())
            }
            Command::DescribeMetrics { counter, metrics } => self.describe_metrics(counter, metrics),
            Command::ClusterReading { counter, cluster, failure } => {
                self.note_cluster_reading(counter, cluster, failure.as_deref())
            }
            Command::Project(change) => self.change_project(origin, change),
            Command::PutFiles(puts) => self.put_files(index, origin, puts),
            Command::PutSettings { settings, version } => self.change_settings(origin, settings, *version),
            Command::ChangeSettings { settings, version } => {
                self.change_settings(origin, &self.settings_with(settings, self.keep_bytes()), *version)
            }
            Command::ChangeSettingsAndLimit { settings, keep_bytes, version } => {
                self.change_settings(origin, &self.settings_with(settings, *keep_bytes), *version)
            }
            Command::EndDeletionDelay => self.end_deletion_delay(origin),
            Command::FreeSpace { delta_ms } => self.free_space(index, *delta_ms),
            Command::Backup(change) => self.change_backups(origin, change),
            Command::AcknowledgeIncidents { ids, note } => self.acknowledge_incidents(origin, ids, note),
            Command::CloseIncident { id, note } => self.close_incident(origin, *id, note),
            Command::Evaluated(evaluations) => self.take_evaluations(&origin.actor, evaluations),
            Command::PlanWindow { window, version, from, to } => {
                self.plan_window(window, *version, *from, *to)
            }
            Command::Plan(plan) => self.apply_plan(plan),
            Command::NoteOpinions { peer, opinions } => crate::opinions::note(self, *peer, opinions),
            Command::NotePeer { peer, report } => self.note_peer_report(*peer, report),
            Command::Pause => self.pause_after_recovery(),
            Command::Resume => self.resume_plane(origin),
            Command::DeleteSamples { series, what } => self.delete_samples(origin, series, what),
            Command::CutSamples { before, keep_bytes } => self.cut_samples(*before, *keep_bytes),
            Command::ChangeLogins { event, changes } => self.change_logins(index, origin, *event, changes),
            Command::RecordFailedLogins(failed) => self.record_failed_logins(failed),
            Command::RecordRefusals(refusals) => self.record_refusals(refusals),
            Command::RecordActivity(activity) => self.record_activity(origin, activity, None, None),
            Command::RecordActivityAt { activity, cluster, node } => {
                self.record_activity(origin, activity, Some(cluster), node.as_ref())
            }
            Command::EventsLogged(last) => self.note_events_logged(*last),
            Command::RecordAcknowledged(peers) => self.record_acknowledged(peers),
            Command::OpenTerminal { node, command, peer, session } => {
                self.open_terminal(origin, node, command.as_deref(), *peer, *session)
            }
            Command::SetDesired { cluster, nodes } => self.set_desired(origin, cluster, *nodes, None),
            Command::HoldDesired { cluster, nodes, length } => {
                self.set_desired(origin, cluster, *nodes, Some(*length))
            }
            Command::Cordon { node, reason, length } => self.cordon_node(origin, node, reason, *length),
            Command::Uncordon(node) => self.uncordon_node(origin, node),
            Command::NoteWithdrawals { profile, withdrawals, registrations } => {
                self.note_withdrawals(profile, withdrawals, registrations)
            }
            Command::NoteAttachment { node, instance, attachment } => {
                self.note_attachment(node, instance, attachment)
            }
            Command::NoteFollow { cluster, version, report } => self.note_follow(cluster, *version, report),
            Command::ReadPolicy(readings) => self.take_policy_readings(readings),
            Command::NoteProvider(answer) => crate::ownership::inquiries::note_provider(self, index, answer),
            Command::EraseSecret(name) => self.erase_secret(origin, name),
            Command::ReclaimMachines { forget } => self.reclaim_machines(origin, *forget),
            Command::ReplaceNode(node) => self.replace_by_hand(origin, node),
            Command::Renew { cluster, change } => self.change_renewal(origin, cluster, *change),
            Command::ScheduleScaling { cluster, version, rule, at } => {
                self.apply_schedule(cluster, *version, *rule, *at)
            }
            Command::SeeMachines(seen) => self.see_machines(index, seen),
            // `consensus/machine/mod.rs` compares the digests. The state does not change.
            Command::VerifyDigest { .. } => Ok(Reply::Done),
            // This command has nothing left to do, because the feature level of every command is recorded anyway.
            Command::UseLevel(_) => Ok(Reply::Done),
        }
    }
}
