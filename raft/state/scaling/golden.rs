//! The golden bytes of the rows that an undo or a person may bring back.

use std::sync::Arc;

use super::dependent_rows::{OfCluster, OfPolicy, OfProfile, Stay};
use super::ownership::inquiries::{Inquiries, Inquiry};
use super::ownership::{Disowned, Owners};
use crate::balancing::drains::Stranding;
use crate::balancing::host::{Backlog, Host, HostRelease, InstallFailure, KeyChange, Unconfirmed};
use crate::golden::row;
use crate::objects::dependent_rows::{DependentRows, Kept};
use crate::releases::deleted::DeletedRelease;
use crate::releases::{HistoryEntry, Release, ReleaseStatus};
use crate::runs::deliveries::Taken;
use crate::triggers::cooldowns::KeptRateLimits;
use crate::{BackupProgress, prefix};
use rscaler_codec::golden::Entry;
use rscaler_model::testing::name;
use rscaler_model::*;

pub(crate) fn rows() -> Vec<Entry> {
    let at = Timestamp(1);
    let until = Elapsed(300);
    let has = HostRelease { run: RunId(7), values: "v=2".to_string(), is_whole: true, unconfirmed: None };
    let release = Release {
        number: 3,
        job: name("release"),
        run: RunId(7),
        at,
        with: Arguments::new(),
        reference: None,
        results: Default::default(),
        steps: Vec::new(),
        is_restored: false,
    };
    let history = history(&release).into_iter().chain(records(&release, &has));
    let doubted = unconfirmed_host(&has);
    let hosts = [(name("web01"), has.clone())].into();
    let deleted =
        DeletedRelease { release, job_uid: 4, cluster: name("web"), cluster_uid: 5, hosts, since: at, until };
    let object = Arc::new(Object { meta: Meta::default(), spec: Spec::File(testing::file()) });
    let dependent_rows = dependent_rows(has);
    let kept = Kept {
        name: name("app"),
        object,
        is_deleted: true,
        was_name_taken: false,
        at,
        until,
        dependent_rows,
    };
    let disowned = Disowned { node_uid: 9, row: testing::machine().into() };
    let owners = Owners {
        disowned: vec!["a".to_string()],
        reclaimed: vec!["b".to_string()],
        has_own_machines: true,
        ..Owners::default()
    };
    let inquiry = Inquiry {
        clusters: [name("web")].into(),
        is_answered: false,
        is_reclaimed: true,
        failure: Some("exit code 1".to_string()),
        going_on: [name("web")].into(),
    };
    let inquiries = Inquiries {
        providers: [(rscaler_model::MachineSource::Profile(name("vm")), inquiry)].into(),
        inventories: [name("db")].into(),
        answered: [name("api")].into(),
        unjudged: [(name("web"), rscaler_model::Timestamp(2))].into(),
        abandoned: vec!["c".to_string()],
        lost_at: rscaler_model::Timestamp(1),
        unconfirmed: [name("edge")].into(),
    };
    [
        row("owners-with-inquiries", prefix::MACHINE_OWNERS, (), Owners { inquiries, ..Owners::default() }),
        row("belongings", prefix::DEPENDENT_ROWS, 3_u64, kept),
        row("shelved-release", prefix::DELETED_RELEASES, RunId(7), deleted),
        row("returning-samples", prefix::RETURNING_SAMPLES, name("web01"), vec![17_u64]),
        row("disowned-machine", prefix::DISOWNED_MACHINES, name("web01"), disowned),
        row("machine-owners", prefix::MACHINE_OWNERS, (), owners),
        row("host-with-unconfirmed-releases", prefix::HOSTS, name("web01"), doubted),
    ]
    .into_iter()
    .chain(history)
    .collect()
}

fn history(release: &Release) -> Vec<Entry> {
    let statuses = [ReleaseStatus::Accepted, ReleaseStatus::Incomplete, ReleaseStatus::Abandoned];
    let mut rows = Vec::new();
    for (at, status) in statuses.into_iter().enumerate() {
        let entry = HistoryEntry {
            release: release.clone(),
            by: Some(Actor::System),
            source: Some(ReleaseSource { cluster: name("web"), number: 2, kind: SourceKind::Rollback }),
            outcome: RunState::Failed,
            status,
            steps: vec![(crate::golden::run().steps[0].clone(), Arc::new(testing::action()))],
            pace: None,
            was_pinned: true,
            owners: (5, 4),
        };
        rows.push(row(
            &format!("release-history-{at}"),
            prefix::RELEASE_HISTORY,
            (name("web"), 3_u64),
            entry,
        ));
    }
    rows
}

fn records(release: &Release, has: &HostRelease) -> Vec<Entry> {
    let on_rollback = Some(rscaler_model::OnRollback::Skip);
    let step = crate::releases::ReleasedStep {
        name: None,
        action: Arc::new(testing::action()),
        target: rscaler_model::Target::Cluster,
        with: Arguments::new(),
        when: rscaler_model::When::Succeeded,
        on_failure: rscaler_model::OnFailure::Stop,
        on_rollback,
    };
    let restored = Release { steps: vec![step], is_restored: true, ..release.clone() };
    let releases = crate::releases::Releases { count: 3, last: vec![restored], candidate: None };
    let record = crate::releases::pins::Pins { is_record: true, ..Default::default() };
    let doubts = [("a", Unconfirmed::OtherInput(RunId(8))), ("b", Unconfirmed::SkippedStep(RunId(8)))];
    let doubts = doubts.map(|(job, why)| (name(job), HostRelease { unconfirmed: Some(why), ..has.clone() }));
    let mut run = crate::golden::run();
    run.steps[0].on_rollback = on_rollback;
    run.steps[0].has_recorded_result = true;
    let mut repairing = crate::golden::run();
    repairing.steps[0].repairs = true;
    vec![
        row("restored-release", prefix::RELEASES, name("web"), releases),
        row("recorded-inputs", prefix::PINS, RunId(7), record),
        row(
            "host-after-an-inexact-rollback",
            prefix::HOSTS,
            name("web01"),
            Host { releases: doubts.into(), ..Host::default() },
        ),
        row("run-with-a-recorded-result", prefix::RUNS, RunId(7), run),
        row("run-with-a-repair", prefix::RUNS, RunId(7), repairing),
    ]
}

fn unconfirmed_host(has: &HostRelease) -> Host {
    let reasons = [
        ("a", Unconfirmed::Changing(RunId(8))),
        ("b", Unconfirmed::RolledBack(RunId(8))),
        ("c", Unconfirmed::Restored),
        ("d", Unconfirmed::KeyChanged),
        ("e", Unconfirmed::Joined(RunId(8))),
    ];
    Host {
        releases: reasons
            .map(|(job, why)| (name(job), HostRelease { unconfirmed: Some(why), ..has.clone() }))
            .into(),
        install_failure: Some(InstallFailure { reason: "why".to_string(), was_unreachable: true }),
        absent_before: Some(RunId(8)),
        key_change: Some(KeyChange { at: Timestamp(1), was_reached: true, read_until: Some(Timestamp(2)) }),
        forgotten_keys: vec!["key".to_string()],
        ..Host::default()
    }
}

/// No object has all of these at once.
fn dependent_rows(has: HostRelease) -> DependentRows {
    let at = Timestamp(1);
    let keys = RecordedKeys { path: HostPath(vec![("a".to_string(), 22)]), keys: vec!["key".to_string()] };
    let stay = Stay {
        cluster_uid: 5,
        releases: [(name("release"), has)].into(),
        released: 2,
        backlog: Some(Backlog::default()),
        stranding: Some(Stranding { run: RunId(6), job: name("release") }),
        cordon: Some(Cordon {
            by: Actor::System,
            since: at,
            until: None,
            reason: String::new(),
            is_over: false,
        }),
    };
    let of_cluster = OfCluster {
        released: 3,
        failed_subnets: Some(Arc::new([("a".to_string(), FailedSubnet::default())].into())),
        removed: Some(Arc::new([(name("web-1"), "a".to_string())].into())),
    };
    let of_profile = OfProfile {
        pool_keys: Some(Arc::new([("a".to_string(), keys.clone())].into())),
        retired_tokens: Some(Arc::new([("t".to_string(), name("web-1"))].into())),
    };
    let taken = Taken { ids: vec![300], run: RunId(7), at: Elapsed(1), until: Elapsed(2) };
    let rate_limits =
        KeptRateLimits { fired: vec![(None, at)], repairs: vec![(Some(name("web01")), vec![Elapsed(1)])] };
    DependentRows {
        host_keys: Some(keys),
        departures: vec![17],
        stay: Some(Box::new(stay)),
        of_cluster: Some(Box::new(of_cluster)),
        of_policy: Some(Box::new(OfPolicy { scaling: Arc::new(testing::scaling()), nodes: 2 })),
        of_profile: Some(Box::new(of_profile)),
        deliveries: Some(Arc::new(vec![taken])),
        versions: Some(Arc::new(testing::projects::rows().0)),
        rate_limits: Some(Box::new(rate_limits)),
        last_run: Some(RunId(7)),
        backups: Some(Arc::new(BackupProgress::default())),
    }
}
