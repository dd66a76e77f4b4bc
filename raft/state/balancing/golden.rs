//! The golden bytes of the rows about service and releases.

use std::collections::BTreeMap;

use super::HealthGate;
use super::drains::{BatchMembership, Stranding};
use super::host::{Backlog, Host, HostRelease, Leaving};
use crate::golden::row;
use crate::prefix;
use crate::releases::pins::Pins;
use rscaler_codec::golden::{Entry, entry};
use rscaler_command::testing::policy_readings;
use rscaler_command::{Attachment, CheckReport, PolicyReadings};
use rscaler_model::testing::{file, name};
use rscaler_model::*;

pub(crate) fn rows() -> Vec<Entry> {
    let at = Timestamp(1);
    let host = |(health_gate, attachment)| Host {
        application: Application::default(),
        health_gate: Some((health_gate, at)),
        releases: [(
            name("release"),
            HostRelease { run: RunId(7), values: "v=2".to_string(), is_whole: true, unconfirmed: None },
        )]
        .into(),
        backlog: Some(Backlog { failure: Some("why".to_string()), failures: 2, not_before: Elapsed(300) }),
        attachment,
        notice: Some(at),
        leaving: Leaving { unlisted_at: Some(at), busy_at: Some(at), is_idle: true },
        turn: None,
        stranding: None,
        notes: Default::default(),
        ..Host::default()
    };
    let kinds = [
        (HealthGate::New, Attachment::Attached),
        (HealthGate::Returning, Attachment::Changing(None)),
        (HealthGate::Unhealthy, Attachment::Detached),
        (HealthGate::Silent, Attachment::Detached),
    ];
    let hosts = kinds
        .map(host)
        .into_iter()
        .enumerate()
        .map(|(at, host)| row(&format!("host-{at}"), prefix::HOSTS, name("web01"), host));
    let cordon = Cordon {
        by: Actor::System,
        since: at,
        until: Some(at),
        reason: "new disk".to_string(),
        is_over: false,
    };
    let pins = Pins { files: [(name("app"), file())].into(), ..Pins::default() };
    let keys = RecordedKeys { path: HostPath(vec![("a".to_string(), 22)]), keys: vec!["key".to_string()] };
    let data_statuses = [
        (None, DataStatus::Measured(at)),
        (Some(name("web01")), DataStatus::Stopped(at)),
        (Some(name("web02")), DataStatus::Silent),
    ];
    let readings =
        PolicyReadings { data_statuses: [(Purpose::Busy, data_statuses.into())].into(), ..policy_readings() };
    let turn = Some(BatchMembership { run: RunId(7), is_drained: true, must_return: true });
    let stranding = Some(Stranding { run: RunId(6), job: name("release") });
    let mut rollout = crate::golden::run();
    rollout.rollout = testing::jobs::rollouts().pop().map(Box::new);
    let step = &mut rollout.steps[0];
    step.part = StepPart::Batch;
    step.past =
        PastBatches { tasks: vec![step.tasks], failed: 2, unbegun: 1, state: Some(StepState::Failed) };
    step.excused = 1;
    step.is_evidence = true;
    let notes = health::HealthNotes {
        last_check: Some(health::CheckResult::Unreadable),
        is_dead: true,
        is_recalled: true,
        is_needed: false,
        has_stand_in: true,
        left_at: Some(at),
        joined_at: Some(Timestamp(2)),
        overloaded_at: None,
        relapses: 3,
    };
    let mut templated = crate::golden::run();
    templated.steps[0].target_template = Some(testing::jobs::target_template());
    let others = [
        row("run-with-a-target-template", prefix::RUNS, RunId(7), templated),
        row(
            "host-with-notes",
            prefix::HOSTS,
            name("web01"),
            Host { notes, listed_address: Some("10.0.0.7".to_string()), ..Host::default() },
        ),
        row(
            "host-with-a-record",
            prefix::HOSTS,
            name("web01"),
            Host { record: vec![1, 2], ..Host::default() },
        ),
        row("balancer", prefix::BALANCERS, (name("web"), 7u64), balancer()),
        row("host-in-a-batch", prefix::HOSTS, name("web01"), Host { turn, stranding, ..Host::default() }),
        row(
            "withheld-host",
            prefix::HOSTS,
            name("web01"),
            Host { attachment: Attachment::Withheld(None), ..Host::default() },
        ),
        row("withdrawals", prefix::WITHDRAWALS, name("aws"), testing::machines::withdrawals()),
        row(
            "withdrawals-with-history",
            prefix::WITHDRAWALS,
            name("aws"),
            testing::machines::withdrawals_with_history(),
        ),
        row("quiet-host", prefix::QUIET_HOSTS, name("web01"), at),
        row("run-with-a-rollout", prefix::RUNS, RunId(7), rollout),
        row("cordon", prefix::CORDONS, name("web01"), cordon),
        row("pins", prefix::PINS, RunId(7), pins),
        row("pool-keys", prefix::POOL_KEYS, name("spare"), BTreeMap::from([("a".to_string(), keys)])),
        row(
            "removed-machines",
            prefix::REMOVED_MACHINES,
            name("web"),
            vec![(name("web-1"), "a".to_string())],
        ),
        row("policy-readings-with-signs", prefix::POLICY_READINGS, name("web"), readings),
    ];
    hosts.chain(others).chain(crate::scaling::golden::rows()).chain(of_kept_machines()).collect()
}

fn of_kept_machines() -> [Entry; 5] {
    let host = Host { catch_up_progress: Some(Elapsed(5)), has_own_keys: true, ..Host::default() };
    let machine = MachineFacts { is_launched_by_person: true, is_kept: true, ..MachineFacts::default() };
    let mut withdrawals = testing::machines::withdrawals();
    withdrawals.instances.values_mut().for_each(|withdrawal| withdrawal.awaits_standby = true);
    let readings = PolicyReadings { without_series: [name("web01")].into(), ..policy_readings() };
    let facts = CheckFacts { failed_jump: Some(1), has_nulls: true };
    let at = Timestamp(1);
    let check = CheckStatus {
        last: at,
        failure: None,
        failures_in_row: 0,
        failures_total: 0,
        output: None,
        full: None,
        facts,
    };
    [
        row("host-that-catches-up", prefix::HOSTS, name("web01"), host),
        row("facts-of-a-kept-machine", prefix::MACHINE_FACTS, name("web01"), machine),
        row("withdrawals-awaiting-standby", prefix::WITHDRAWALS, name("aws"), withdrawals),
        row("policy-readings-without-series", prefix::POLICY_READINGS, name("web"), readings),
        row("check-with-facts", prefix::CHECKS, (name("web01"), name("load1")), check),
    ]
}

fn balancer() -> balancers::BalancerRecord {
    let last = ScalingFailure { run: Some(RunId(6)), reason: "why".to_string() };
    balancers::BalancerRecord {
        sent: [(name("web01"), "10.0.0.1".to_string())].into(),
        run: Some(RunId(7)),
        defers_drain: true,
        failure: Some(balancers::RepeatedFailure { last, at: Elapsed(300), count: 2 }),
        confirmed: Some([name("web02")].into()),
        listed: [name("web03")].into(),
        draining: [(name("web04"), Some(RunId(5)))].into(),
        drain_runs: [RunId(5)].into(),
        ..balancers::BalancerRecord::new(balancers::BalancerId::Host(name("lb")), Timestamp(1))
    }
}

#[test]
fn the_parts_of_checks_are_what_they_were() {
    let (at, facts) = (Timestamp(1), CheckFacts { failed_jump: Some(1), has_nulls: true });
    let report = CheckReport { counter: name("load1"), at, failure: None, failures: 0, output: None, facts };
    let pool_check = DeployNodeAction {
        source: MachineSource::Profile(name("spare")),
        ssh_profile: name("ops"),
        jvms: Vec::new(),
        labels: BTreeMap::new(),
        steps: Vec::new(),
        part: DeployPart::Check,
        pool_host: Some("10.0.0.21".to_string()),
    };
    rscaler_codec::golden::check(
        "checks",
        vec![entry("report-with-facts", &report), entry("of-a-pool-host", &pool_check)],
    );
}
