//! `status`: the state of the control plane, on one screen.

use rscaler_client::{CheckFilter, Client, EventFilter, RunFilter};
use rscaler_types::{
    BackupStatus, Counts, DiagnosisStatus, Event, EventType, Issue, Peer, PeerRole, Standing, Steadiness,
    TriggerState, Usage,
};
use serde_json::json;

use super::peers;
use crate::connection;
use crate::context::Where;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, ago, cell};

/// The command counts at most this many failing checks.
const FAILING_MAX: usize = 1000;
/// The command counts at most this many running runs.
const RUNNING_MAX: usize = 100;
/// The command reads this many events, and shows only the newest notable ones.
const EVENTS_READ: usize = 50;
const EVENTS_SHOWN: usize = 10;
const ISSUES_SHOWN: usize = 20;

/// Runs `rscaler status`. It fails if there is no leader.
pub(crate) async fn show(at: &Where, format: Format) -> Done {
    let client = connection::open(at)?;
    let peers = client.peers().await?;
    let shown = describe(at, &client, format, &peers).await;
    // A missing leader takes precedence over the output's result, so it is reported even if the pipe is closed, as in `rscaler status |
    // head`.
    check_leader(&peers).and(shown)
}

async fn describe(at: &Where, client: &Client, format: Format, peers: &[Peer]) -> Done {
    let Counts { clusters, nodes } = client.counts().await?;
    let events = notable_events(client.events(&EventFilter::default(), EVENTS_READ).await?);
    let failing = CheckFilter { failing: true, ..CheckFilter::default() };
    // These two requests run concurrently, because they take the longest in a large fleet.
    let (failing, samples) = tokio::join!(client.search_checks(&failing, FAILING_MAX), client.sample_usage());
    let failing = failing?.len();
    let failing = (failing + client.cluster_failures().await.map_or(0, |all| all.len())).min(FAILING_MAX);
    let running = RunFilter { state: Some("running".to_string()), ..RunFilter::default() };
    let running = client.runs(&running, RUNNING_MAX).await?;
    let usage = client.usage().await?;
    // Errors are ignored here: the caller may lack a right, and the rest is still worth showing.
    let steadiness = client.steadiness().await.ok();
    let samples = samples.ok();
    let issues = client.delivery_issues().await.ok();
    let backups = client.backup_status().await.ok();
    let list = client.issues().await.unwrap_or_default();
    let list: Vec<Issue> =
        list.into_iter().filter(|issue| issue.status >= DiagnosisStatus::Warning).collect();
    let incidents = client.incidents(&json!({})).await.unwrap_or_default();
    let triggers = client.trigger_states().await?;
    let failed: Vec<String> = triggers.iter().filter_map(last_run_failed).collect();
    // An incident that flaps stays open for a while after its last alert.
    let with_incident = Vec::from_iter(
        incidents
            .iter()
            .filter(|incident| incident.calm_since.is_none())
            .map(|incident| &incident.trigger)
            .filter(|name| !is_disabled(&triggers, name)),
    );
    let firing: Vec<TriggerState> =
        triggers.into_iter().filter(|trigger| trigger.state == Standing::Firing).collect();
    if format != Format::Table {
        let all = json!({
            "peers": peers, "clusters": clusters, "nodes": nodes,
            "failing_checks": failing, "runs": running, "firing": firing, "events": events,
            "usage": usage, "samples": samples, "steadiness": steadiness, "delivery_troubles": issues,
            "backups": backups, "troubles": list, "open_incidents": incidents.len(),
        });
        return output::object(format, &all);
    }
    peers::print_table(peers)?;
    for peer in peers {
        let name = cell(&peer.name);
        if !peer.alive
            && let Some(why) = connection::why_not_ready(at, &peer.api).await
        {
            output::print_line(&format!("\nPeer {name} is {why}\n"))?;
        }
        if let Some(why) = &peer.refuses {
            output::print_line(&format!("\nPeer {name} takes no writes: {why}\n"))?;
        }
    }
    if let Some(text) = steadiness.as_ref().and_then(disturbances) {
        output::print_line(&format!("\n{text}"))?;
    }
    // Add the triggers that have an open incident, because the built-in triggers have no state of their own.
    let names = firing.iter().map(|state| &state.trigger).chain(with_incident);
    let names = Vec::from_iter(names.map(|name| name.as_str()).collect::<std::collections::BTreeSet<_>>());
    let firing = if names.is_empty() { "none".to_string() } else { names.join(", ") };
    output::print_line(&format!(
        "\n{}, {}, {} in progress, triggers firing: {firing}\n",
        output::counted(clusters, "cluster"),
        output::counted(nodes, "host"),
        output::counted(running.len(), "run")
    ))?;
    if !failed.is_empty() {
        output::print_line(&format!("triggers whose last run failed: {}\n", failed.join(", ")))?;
    }
    if !incidents.is_empty() {
        output::print_line(&format!(
            "{}: `rscaler incidents` lists them\n",
            output::counted(incidents.len(), "open incident")
        ))?;
    }
    for Issue { message, advice, .. } in list.iter().filter(|issue| is_shown(issue)).take(ISSUES_SHOWN) {
        output::print_line(&format!(
            "{}\n  -> {}\n",
            output::coloured(&output::printable(message), 33),
            output::printable(advice)
        ))?;
    }
    let waited = peers::without_keys(peers);
    if !waited.is_empty() {
        output::print_line(&format!("keys are being replaced: waiting for {}\n", waited.join(", ")))?;
    }
    if let Some(notice) = peers::upgrade_notice(peers) {
        output::print_line(&format!("{notice}\n"))?;
    }
    if failing > 0 {
        let most = if failing == FAILING_MAX { " or more" } else { "" };
        output::print_line(&format!("{failing}{most} readings fail: `rscaler checks --failing` says why\n"))?;
    }
    if let Some(backups) = &backups {
        output::print_line(&(last_backup(backups) + "\n"))?;
    }
    let kept: Vec<String> = usage.iter().map(kept).collect();
    let samples =
        samples.map(|usage| crate::monitoring::samples::usage_text(&usage) + "\n").unwrap_or_default();
    output::print_line(&format!("storage used: {}\n{samples}", kept.join(", ")))?;
    let columns: &[Column<Event>] =
        &[("age", |event| ago(&event.at)), ("event", |event| cell(&event.message))];
    output::items(format, &events, columns)
}

fn is_disabled(triggers: &[TriggerState], name: &rscaler_types::Name) -> bool {
    triggers.iter().any(|state| state.trigger == *name && !state.enabled)
}

/// Whether `status` prints this issue. It counts failing readings in a separate line, and leaves most advice to `doctor`.
fn is_shown(issue: &Issue) -> bool {
    (issue.trigger.is_some() || issue.check == "backups")
        && !(issue.check == "checks" && issue.cluster.is_some())
}

/// Formats the line about the last backup, such as `last good backup: 3h ago, /mnt/daily.backup by peer p1`.
pub fn last_backup(status: &BackupStatus) -> String {
    let Some(last) = status.last else { return "last good backup: none".to_string() };
    let made = status.plans.iter().filter_map(|plan| plan.last.as_ref()).find(|made| made.at == last);
    let place = made.map(|made| format!("{} by peer {}", cell(&made.location), cell(&made.peer)));
    format!("last good backup: {} ago, {}", ago(&last), place.as_deref().unwrap_or("by hand"))
}

/// Returns a warning with causes and advice if the control plane is unstable. If it only had some disturbances, it returns a single line.
fn disturbances(steadiness: &Steadiness) -> Option<String> {
    let what = format!("{}, last {} ago", steadiness.message, ago(&steadiness.last?));
    if !steadiness.unsteady {
        let cause = steadiness.causes.first().map(|cause| format!(": {}", cause.message));
        return Some(format!("{what}{}", cause.unwrap_or_default()));
    }
    let mut text = format!("{} {what}", output::coloured("The control plane is unsteady:", 33));
    for (position, cause) in steadiness.causes.iter().enumerate() {
        let rank = if position == 0 { "likely cause" } else { "also" };
        text += &format!("\n  {rank}: {}\n    -> {}", cause.message, cause.advice);
    }
    Some(text)
}

/// Returns the newest events that are worth showing. Each peer reports after every start that it takes work again. That event is shown
/// only if the peer was lost or drained before.
fn notable_events(events: Vec<Event>) -> Vec<Event> {
    let notable = events.iter().enumerate().filter(|(position, event)| {
        event.kind != EventType::PeerStarted || was_away(event.peer, &events[position + 1..])
    });
    notable.map(|(_, event)| event.clone()).take(EVENTS_SHOWN).collect()
}

fn was_away(peer: Option<u64>, older: &[Event]) -> bool {
    let before = older.iter().find(|event| event.peer == peer);
    before.is_some_and(|event| matches!(event.kind, EventType::PeerLost | EventType::PeerChanged))
}

/// Returns a text such as `web-busy (run 7)` if the run that followed the trigger's last firing has failed.
fn last_run_failed(state: &TriggerState) -> Option<String> {
    let firing = crate::monitoring::triggers::failed_run(state)?;
    Some(format!("{} (run {})", state.trigger, cell(&firing.run)))
}

/// Fails if there is no leader, because the data that was shown may then be out of date.
pub fn check_leader(peers: &[Peer]) -> Done {
    if peers.iter().any(|peer| peer.role == PeerRole::Leader) {
        return Ok(());
    }
    let voters: Vec<&Peer> = peers.iter().filter(|peer| peer.role == PeerRole::Voter).collect();
    let answering = voters.iter().filter(|peer| peer.alive).count();
    let answer = if answering == 1 { "answers" } else { "answer" };
    let voters = voters.len();
    let as_of = peers.iter().find_map(|peer| peer.as_of);
    let old = as_of.map_or_else(String::new, |at| format!(", and what is shown is as of {at}"));
    Err(Failure::Failed(format!(
        "no leader: {answering} of {voters} voters {answer}; nothing can change{old}"
    )))
}

/// Formats the storage that one kind of data uses, such as `runs 12 of 192 MiB`.
fn kept(usage: &Usage) -> String {
    format!("{} {} of {} MiB", cell(&usage.what), mebibytes(usage.bytes), mebibytes(usage.bytes_max))
}

fn mebibytes(bytes: u64) -> u64 {
    bytes.div_ceil(1 << 20)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plane::peers::tests::peer;

    #[test]
    fn without_a_leader_the_age_of_the_data_is_shown() {
        let mut peers = [true, false, false].map(|alive| Peer { alive, ..peer(1) });
        peers[0].as_of = Some("2026-12-19T12:03:10Z".parse().unwrap());
        let failure = check_leader(&peers).unwrap_err();
        assert_eq!(
            failure.message().unwrap(),
            "no leader: 1 of 3 voters answers; nothing can change, and what is shown is as of 2026-12-19T12:03:10Z"
        );
        peers[1].role = PeerRole::Leader;
        assert!(check_leader(&peers).is_ok());
    }

    #[test]
    fn a_peer_that_takes_work_is_mentioned_only_if_it_was_away() {
        let event = |kind: &str, peer: u64| -> Event {
            let at = "2026-12-19T12:03:10Z";
            let event =
                json!({"id": 1, "at": at, "actor": "system", "type": kind, "message": "", "peer": peer});
            serde_json::from_value(event).unwrap()
        };
        let events = [
            event("peer-started", 1),
            event("peer-started", 2),
            event("peer-lost", 2),
            event("peer-started", 2),
            event("peer-joined", 2),
        ];
        assert_eq!(
            notable_events(events.to_vec()),
            [events[1].clone(), events[2].clone(), events[4].clone()]
        );
    }
}
