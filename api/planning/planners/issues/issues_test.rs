#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::RuleHealth;
use rscaler_command::plans::{Operation, Premise, SampleLoss};
use rscaler_model::{PeerId, Phase, RuleInput, ScalingFailure, Times, Want, key_for};

use super::alerts::{Baseline, REASON, StoredAlert, plan};
use super::finders::backups::{BackupPlan, Backups, RecoveryKey};
use super::finders::scaling::{Cluster, Policy, Service};
use super::finders::triggers::{FailingReceiver, Rule, Triggers};
use super::wording::{Audience, message};
use super::*;

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn hour(hours: i64) -> Timestamp {
    Timestamp(hours * 3_600_000)
}

/// Each cause, with the trigger that it would fire.
fn outline(issues: &[Issue]) -> String {
    let parts = issues.iter().map(|issue| match issue.trigger {
        Some(trigger) if !issue.is_inhibited => format!("{} fires {trigger:?}", issue.cause.reason()),
        _ => issue.cause.reason().to_string(),
    });
    Vec::from_iter(parts).join(", ")
}

#[test]
fn a_nightly_backup_alerts_if_it_fails_is_late_or_warns() {
    for (hours, warning, failure, expected) in [
        (26, None, None, ""),
        (27, None, None, "BackupLate fires BackupOld"),
        (1, Some("deleted early"), None, "BackupWarns fires BackupOld"),
        (27, Some("deleted early"), Some("no space"), "BackupFails fires BackupOld"),
    ] {
        let plan = BackupPlan {
            name: name("nightly"),
            times: Times::Cron { cron: "0 0 * * *".to_string(), time_zone: "UTC".to_string() },
            edited: hour(0),
            last: Some(hour(0)),
            warning: warning.map(str::to_string),
            failure: failure.map(str::to_string),
        };
        let mut observed = Backups { plans: vec![plan], ..Backups::default() };
        assert_eq!(outline(&backups::find(&observed, hour(hours))), expected);
        observed.is_paused = true;
        assert_eq!(outline(&backups::find(&observed, hour(hours))), "PausedAfterRecovery fires NeedsCare");
        observed.is_isolated = true;
        assert_eq!(outline(&backups::find(&observed, hour(hours))), "Paused");
    }
}

#[test]
fn the_warning_of_a_backup_plan_does_not_hide_its_failure() {
    let mut baseline = without_alerts();
    baseline.alerts.insert(BuiltIn::BackupOld, BTreeMap::new());
    baseline.uids.insert((Kind::BackupPlan, name("nightly")), 1);
    let mut both = found(Issue::new(Cause::BackupWarns { plan: name("nightly"), why: String::new() }));
    both.issues.push(Issue::new(Cause::BackupFails { plan: name("nightly"), why: String::new() }));
    assert_eq!(plan(&baseline, &both, 1).len(), 2);
}

#[test]
fn a_manual_backup_lasts_eight_days() {
    for (last, expected) in [(None, "NoBackup"), (Some(1), ""), (Some(0), "ManualBackupOld fires BackupOld")]
    {
        let observed = Backups { last: last.map(hour), saved_key: Some(0), ..Backups::default() };
        assert_eq!(outline(&backups::find(&observed, hour(8 * 24))), expected);
    }
}

#[test]
fn a_confirmed_key_must_open_the_newest_backup() {
    let key = |is_confirmed, has_backup| Some(RecoveryKey { is_confirmed, has_backup });
    for (what, recovery_key, saved_key, expected) in [
        ("nothing is confirmed", None, None, Some("NoConfirmedKey")),
        ("an outdated keyring", None, Some(1), Some("KeyringOutdated")),
        ("a current keyring", None, Some(2), None),
        ("an unconfirmed key", key(false, true), None, Some("NoConfirmedKey")),
        ("an unconfirmed key and a current keyring", key(false, true), Some(2), None),
        ("a key that is newer than the backup", key(true, false), None, Some("BackupPredatesKey")),
        ("a confirmed key and an outdated keyring", key(true, true), Some(1), None),
    ] {
        let observed =
            Backups { last: Some(hour(0)), recovery_key, key_in_use: 2, saved_key, ..Backups::default() };
        assert_eq!(backups::missing_key(&observed).map(|cause| cause.reason()), expected, "{what}");
    }
}

#[test]
fn a_receiver_alerts_after_five_minutes_or_a_lost_message() {
    for (seconds, has_run_failed, is_inhibited) in [(299, false, true), (300, false, false), (1, true, false)]
    {
        let receiver = FailingReceiver {
            name: name("chat"),
            since: hour(0),
            why: String::new(),
            run: None,
            has_run_failed,
            waiting: 1,
        };
        let observed = Triggers { receivers: vec![receiver], ..Triggers::default() };
        assert_eq!(
            triggers::find(&observed, Timestamp(seconds * 1000))[0].is_inhibited,
            is_inhibited,
            "{seconds}"
        );
    }
}

#[test]
fn a_rule_fails_until_an_evaluation_succeeds() {
    for (kind, health, is_current, expected) in [
        (Kind::Trigger, RuleHealth::Failed(String::new()), false, "ExpressionFails fires RuleFails"),
        (Kind::Counter, RuleHealth::Failed(String::new()), true, "RecordingFails fires RuleFails"),
        (Kind::Trigger, RuleHealth::Unmatched(String::new()), true, "UnmatchedTriggers"),
        (Kind::Trigger, RuleHealth::Unmatched(String::new()), false, ""),
        (Kind::Trigger, RuleHealth::Ok, true, ""),
    ] {
        let rule = Rule {
            kind,
            name: name("ratio"),
            edited: hour(0),
            is_current,
            health,
            health_since: hour(0),
            has_open_incident: false,
        };
        let observed = Triggers { rules: vec![rule], ..Triggers::default() };
        assert_eq!(outline(&triggers::find(&observed, hour(1))), expected);
    }
}

#[test]
fn only_a_global_viewer_reads_the_error_of_a_recording_rule() {
    let issue = Issue::new(Cause::RecordingFails { why: "db01".to_string() });
    assert!(message(&issue, Audience::Global).contains("db01"));
    assert!(!message(&issue, Audience::Restricted).contains("db01"));
}

fn policy(want: Want) -> Policy {
    let rules = vec![RuleInput { rule: "cpu".to_string(), value: None, want }];
    Policy { rules, max: 4, desired: 2, staying: 2, has_hosts: true, ..Policy::default() }
}

fn after_failed_launches(launch_failures_in_row: u32, want: Want) -> Policy {
    let launch_failure = Some(ScalingFailure { run: None, reason: String::new() });
    Policy { launch_failure, launch_failures_in_row, ..policy(want) }
}

#[test]
fn old_launch_failures_and_a_relapse_affect_only_what_they_are_about() {
    use crate::clusters::{Reason, ReasonKind};
    let mut cluster = Cluster {
        name: name("web"),
        hosts: Vec::new(),
        machines: Vec::new(),
        service: Service { serving: 2, ..Service::default() },
        policy: Some(after_failed_launches(2, Want::Nothing)),
    };
    assert_eq!(outline(&scaling::find(&cluster)), "");
    cluster.policy = None;
    cluster.hosts.push(scaling::Host {
        name: name("a"),
        should_serve: true,
        is_cordoned: false,
        is_in_service: false,
        has_machine: false,
        has_failing_reading: false,
        is_named_unhealthy: true,
        awaits_healthy_reading: true,
        stranded_by: None,
        is_outdated: false,
        release_failure: None,
    });
    for (relapsed, is_inhibited) in [("a", true), ("b", false)] {
        let hosts = Hosts { first: name(relapsed), more: 0 };
        cluster.service.reasons = vec![Reason { kind: ReasonKind::Relapsed, hosts }];
        assert_eq!(scaling::find(&cluster)[0].is_inhibited, is_inhibited, "{relapsed}");
    }
}

#[test]
fn a_moved_size_limit_alerts_only_after_a_failure() {
    use super::finders::objects::{Objects, find};
    use rscaler_model::target_groups::{MovedLimit, Withdrawals};
    for (limit_failure, expected) in
        [(None, ""), (Some("denied".to_string()), "LimitNotRestored fires NeedsCare")]
    {
        let minimums = [("web".to_string(), MovedLimit { original: 3, furthest: 2 })].into();
        let row = Withdrawals { minimums, limit_failure, ..Withdrawals::default() };
        let observed = Objects { withdrawals: [(name("aws"), row)].into(), ..Objects::default() };
        assert_eq!(outline(&find(&observed)), expected);
    }
}

#[test]
fn a_removal_that_waits_alerts_unless_a_successor_is_coming_or_another_alert_fires() {
    use crate::clusters::{Reason, ReasonKind};
    use rscaler_model::MachineStage::{InService, Started};
    for (kind, stage, seconds, want, expected) in [
        (ReasonKind::AwaitsSuccessor, InService, 600, Want::Nothing, "RemovalStalls fires ScalingBlocked"),
        (ReasonKind::KeptForWorse, InService, 600, Want::Nothing, "RemovalStalls fires ScalingBlocked"),
        (ReasonKind::AwaitsSuccessor, InService, 10, Want::Nothing, ""),
        (ReasonKind::AwaitsSuccessor, Started, 600, Want::Nothing, ""),
        (ReasonKind::KeptForWorse, InService, 600, Want::NoData, "RuleWithoutData fires ScalingFails"),
    ] {
        let successor = scaling::Machine {
            host: name("b"),
            stage,
            age: Duration::from_secs(seconds),
            has_instance: true,
            failures: 0,
            is_failing: false,
            is_unreachable: false,
            is_kept: false,
            is_set_up: true,
            should_serve: true,
            is_cordoned: false,
            is_in_service: true,
            is_load_unknown: false,
            wait: None,
        };
        let reasons = vec![Reason { kind, hosts: Hosts { first: name("a"), more: 0 } }];
        let cluster = Cluster {
            name: name("web"),
            hosts: Vec::new(),
            machines: vec![successor],
            service: Service { reasons, ..Service::default() },
            policy: Some(policy(want)),
        };
        assert_eq!(outline(&scaling::find(&cluster)), expected, "{kind:?}, {stage:?} for {seconds} s");
    }
}

#[test]
fn a_policy_alerts_once_for_what_blocks_it() {
    for (what, policy, expected) in [
        ("at its maximum", policy(Want::Nodes(4)), ""),
        ("above it", policy(Want::Nodes(5)), "AtMaximum fires ScalingBlocked"),
        ("held by a person", Policy { is_held: true, ..policy(Want::Nodes(5)) }, ""),
        ("no data", policy(Want::NoData), "RuleWithoutData fires ScalingFails"),
        ("a dry run", Policy { is_dry_run: true, ..policy(Want::NoData) }, "RuleWithoutData"),
        ("no hosts", Policy { has_hosts: false, ..policy(Want::NoData) }, "RuleWithoutData"),
        ("a first retry", after_failed_launches(1, Want::Nothing), ""),
        (
            "a second retry",
            after_failed_launches(2, Want::NoData),
            "RuleWithoutData, LaunchFails fires ScalingFails",
        ),
    ] {
        let cluster = Cluster {
            name: name("web"),
            hosts: Vec::new(),
            machines: Vec::new(),
            service: Service::default(),
            policy: Some(policy),
        };
        assert_eq!(outline(&scaling::find(&cluster)), expected, "{what}");
    }
}

fn failing(why: &str) -> Issue {
    let cause = Cause::ReadingFails {
        code: "exit".to_string(),
        kind: None,
        why: why.to_string(),
        is_critical: false,
    };
    Issue {
        node: Some(name("web01")),
        ..Issue::new(cause).in_cluster(&name("web")).about(Kind::Counter, &name("load"))
    }
}

fn found(issue: Issue) -> Found {
    Found { issues: vec![issue], incomplete: Vec::new() }
}

fn without_alerts() -> Baseline {
    let objects = [(Kind::Node, "web01"), (Kind::Cluster, "web"), (Kind::Counter, "load")];
    Baseline {
        now: hour(1),
        alerts: [(BuiltIn::CheckFails, BTreeMap::new())].into(),
        uids: objects.map(|(kind, object)| ((kind, name(object)), 7)).into(),
        peers: BTreeMap::new(),
    }
}

/// Has the alert of `failing("old")`.
fn with_alert(phase: Phase, reason: &str) -> Baseline {
    let mut baseline = without_alerts();
    let raised = plan(&baseline, &found(failing("old")), 1).remove(0).operation;
    let Operation::RaiseAlert { id, mut alert, .. } = raised else { panic!("{raised:?}") };
    Arc::make_mut(&mut alert).annotations.insert(REASON.to_string(), reason.to_string());
    baseline
        .alerts
        .insert(BuiltIn::CheckFails, [(id, StoredAlert { phase, alert, next_reading: None })].into());
    baseline
}

#[test]
fn a_plan_has_only_the_difference_and_ends_only_alerts_whose_end_is_known() {
    let none = without_alerts();
    let pending = with_alert(Phase::Pending { since: hour(1), gaps: Duration::ZERO }, "ReadingFails");
    let due = with_alert(Phase::Pending { since: hour(0), gaps: Duration::ZERO }, "ReadingFails");
    let fires = Phase::Firing { held_since: hour(0), since: hour(0) };
    let firing = with_alert(fires, "ReadingFails");
    let unknown = with_alert(fires, "OfALaterVersion");
    let inhibited = Issue { is_inhibited: true, ..failing("old") };
    let deferred = Issue { is_deferred: true, ..failing("old") };
    let cut_off = Found { incomplete: vec![BuiltIn::CheckFails], ..Found::default() };
    for (what, baseline, found, round, expected) in [
        ("new", &none, found(failing("old")), 1, "raise"),
        (
            "on a host that is newer than the round",
            &none,
            found(Issue { node: Some(name("web02")), ..failing("old") }),
            1,
            "",
        ),
        ("pending", &pending, found(failing("old")), 1, ""),
        ("has lasted", &due, found(failing("old")), 1, "raise"),
        ("unchanged", &firing, found(failing("old")), 12, ""),
        ("another text", &firing, found(failing("new")), 11, ""),
        ("another text, a minute later", &firing, found(failing("new")), 12, "raise"),
        ("inhibited from the start", &none, found(inhibited.clone()), 1, ""),
        ("inhibited before it fires", &due, found(inhibited.clone()), 1, "end"),
        ("inhibited after it has fired", &firing, found(inhibited), 1, ""),
        ("begins while its cause is pending", &none, found(deferred.clone()), 1, "raise"),
        ("has lasted while its cause is pending", &due, found(deferred), 1, ""),
        ("gone", &firing, Found::default(), 1, "end"),
        ("not in a list that is cut off", &firing, cut_off, 1, ""),
        ("of an unknown cause", &unknown, Found::default(), 1, ""),
    ] {
        let planned = plan(baseline, &found, round).into_iter().map(|change| match change.operation {
            Operation::RaiseAlert { .. } => "raise",
            Operation::EndAlert { .. } => "end",
            _ => "other",
        });
        assert_eq!(String::from_iter(planned), expected, "{what}");
    }
}

#[test]
fn a_check_must_pass_for_a_while_to_end_its_alert() {
    let secs = Duration::from_secs;
    let pending = Phase::Pending { since: hour(1) - secs(100), gaps: secs(20) };
    let firing = Phase::Firing { held_since: hour(0), since: hour(0) };
    for (what, phase, next_reading, passing_for, has_relapsed, stays) in [
        ("mostly failing", pending, 20, 29, true, true),
        ("failing half of the time", pending, 20, 30, true, false),
        ("one good reading", firing, 20, 20, false, true),
        ("two good readings", firing, 20, 25, false, false),
        ("two good readings after a relapse", firing, 20, 25, true, true),
        ("calm after a relapse", firing, 20, 80, true, false),
        ("an hourly check", firing, 3600, 0, true, false),
    ] {
        let mut alert = rscaler_model::Alert::default();
        alert.passing_since = Some(hour(1) - secs(passing_for));
        alert.has_relapsed = has_relapsed;
        let stored = StoredAlert { phase, alert: Arc::new(alert), next_reading: Some(secs(next_reading)) };
        assert_eq!(intermittent::awaits_confirmation(&stored, hour(1)), stays, "{what}");
    }
}

#[test]
fn an_alert_relies_on_its_host_cluster_and_object() {
    let baseline = without_alerts();
    let premises = plan(&baseline, &found(failing("old")), 1).remove(0).premises;
    for ((kind, name), uid) in baseline.uids {
        assert!(premises.contains(&Premise::Object { kind, name, uid }), "{kind}");
    }
}

/// Release 0.3.0 hashed the place, the peer, the object and a key.
#[test]
fn alerts_keep_their_released_ids_and_labels() {
    let web = name("web");
    let certificate = Cause::CertificateEnds { site: "shop".to_string(), days_left: 1.0 };
    let loss = SampleLoss { sender: "agent".to_string(), why: String::new(), is_unwanted: false };
    for (issue, hashed, labels) in [
        (
            failing("old"),
            (Ok("web01"), None, Some("counter/load"), ""),
            "cluster=web counter=load node=web01 severity=warning",
        ),
        (
            Issue::new(certificate).in_cluster(&web).about(Kind::Counter, &name("load")),
            (Err(Some("web")), None, Some("counter/load"), "shop"),
            "cluster=web counter=load instance=shop severity=warning",
        ),
        (
            Issue { peer: Some("p1".to_string()), ..Issue::new(Cause::SamplesLost { loss }) },
            (Err(None), Some("p1"), None, "agent"),
            "instance=agent peer=p1 severity=warning",
        ),
        (
            Issue::new(Cause::AllUnhealthy).in_cluster(&web),
            (Err(Some("web")), None, None, "unhealthy"),
            "cause=unhealthy cluster=web severity=warning",
        ),
        (
            Issue::new(Cause::KeyringOutdated { has_recovery_key: false }),
            (Err(None), None, None, "keyring"),
            "cause=keyring severity=critical",
        ),
    ] {
        let trigger = issue.trigger.unwrap();
        let mut baseline = without_alerts();
        baseline.alerts.insert(trigger, BTreeMap::new());
        baseline.peers.insert("p1".to_string(), PeerId(1));
        let raised = plan(&baseline, &found(issue), 1).remove(0).operation;
        let Operation::RaiseAlert { id, alert, .. } = raised else { panic!("{raised:?}") };
        assert_eq!(format!("{id:016x}"), key_for(&hashed).as_str()[..16], "{labels}");
        let pairs = Vec::from_iter(alert.labels.iter().map(|(label, value)| format!("{label}={value}")));
        assert_eq!(pairs.join(" "), format!("alertname={} {labels}", trigger.as_str()));
    }
}
