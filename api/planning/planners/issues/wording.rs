//! Writes the messages and the advice for issues. They are only for people; no rule depends on their text.

use std::fmt;
use std::time::Duration;

use rscaler_model::balancers::BalancerId;
use rscaler_model::{DAY, FailureKind, Name, Purpose, RunId, Target};
use rscaler_types::{PackObject, PackStanding, Span};

use super::finders::objects::Unfollowed;
use super::finders::readings::DAYS_LEFT;
use super::finders::scaling::{ReleaseSplit, UnconfirmedRelease};
use super::{Cause, Check, Hosts, Issue};
use crate::clusters::ReasonKind;

const NAMES_SHOWN_MAX: usize = 5;
const RELEASES_SHOWN_MAX: usize = 4;

/// Who reads a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// A viewer of the issue's host, cluster or object.
    Restricted,
    /// A viewer of all clusters.
    Global,
}

/// The names that an issue's sentences mention. A missing name is an empty string.
struct Names<'a> {
    node: &'a str,
    cluster: &'a str,
    peer: &'a str,
    kind: &'a str,
    name: &'a str,
}

fn names(issue: &Issue) -> Names<'_> {
    Names {
        node: issue.node.as_ref().map_or("", Name::as_str),
        cluster: issue.cluster.as_ref().map_or("", Name::as_str),
        peer: issue.peer.as_deref().unwrap_or_default(),
        kind: issue.object.as_ref().map_or("", |(kind, _)| kind.as_str()),
        name: issue.object.as_ref().map_or("", |(_, name)| name.as_str()),
    }
}

/// The issue's line in the list: its place, and its [`detail`].
pub fn message(issue: &Issue, audience: Audience) -> String {
    let Names { node, cluster, peer, kind, name } = names(issue);
    let detail = detail(issue, audience);
    match (&issue.cause, issue.cause.check()) {
        (Cause::ReadingFails { .. } | Cause::ServerFails { .. }, _) => format!("{name} on {node}: {detail}"),
        (Cause::ClusterReadingFails { .. } | Cause::QueryFails { .. }, _) => {
            format!("{name} for {cluster}: {detail}")
        }
        (Cause::PeerUnwell { .. } | Cause::SamplesLost { .. }, _) => format!("peer {peer}: {detail}"),
        (
            Cause::ExpressionFails { .. }
            | Cause::PartialRange { .. }
            | Cause::UnmatchedSinceEdit { .. }
            | Cause::LastMessageFailed { .. }
            | Cause::LastMessageDelivered { .. }
            | Cause::NoRecentMessage,
            _,
        ) => format!("{name} {detail}"),
        (Cause::Disowned { .. } | Cause::LimitNotRestored { .. }, _) => detail,
        (_, Check::Scaling | Check::Inventories) => format!("cluster {cluster}: {detail}"),
        (_, Check::Scripts) => format!("{kind} `{name}`: {detail}"),
        _ => detail,
    }
}

/// What is wrong, for a reader who already knows the place.
pub fn detail(issue: &Issue, audience: Audience) -> String {
    let Names { cluster, peer, name, .. } = names(issue);
    let is_global = audience == Audience::Global;
    match &issue.cause {
        Cause::ReadingFails { why, .. }
        | Cause::ServerFails { why, .. }
        | Cause::ClusterReadingFails { why, .. }
        | Cause::QueryFails { why, .. } => why.clone(),
        Cause::SiteFailsForSome { site, statuses } => {
            let errors = Vec::from_iter(statuses.iter().map(|(peer, status)| format!("HTTP {status} to peer {peer}")));
            format!("the probe {name} works for other peers, but {site} gives a wrong answer with {}", errors.join(", and "))
        }
        Cause::ServerUnfollowed { pack, server, why } => {
            let why = match why {
                Unfollowed::NoCounter => "no counter of that pack covers the cluster".to_string(),
                Unfollowed::NoHost(host) => format!("the cluster has no host `{host}` with an SSH profile"),
                Unfollowed::Script(counter) => format!("the script of `{counter}` knows no named servers"),
            };
            format!("the entry for {pack}:{server} in `services` has no effect: {why}")
        }
        Cause::SamplesLost { loss } => {
            let effect = if loss.is_unwanted { "nothing is stored" } else { "samples are lost" };
            format!("{effect} of what {} sends by remote write: {}", loss.sender, loss.why)
        }
        Cause::LogMissing { log, file } => format!("no host has the file {file} of the log `{log}`"),
        Cause::UnitMissing { unit } => {
            format!("no host has the unit `{unit}` that the counter `{name}` watches")
        }
        Cause::CertificateEnds { site, days_left } => {
            format!("the certificate of {site} {}", expiry(*days_left))
        }

        Cause::ReceiverFails { failing_for, why, run, waiting } => {
            let ago = Span::secs(failing_for.as_secs());
            format!("messages of {name} don't get through, first {ago} ago{}: {why}", backlog(*run, *waiting))
        }
        Cause::NoRoute { incident } => {
            format!("nobody is notified of incident {incident}: no route takes the alerts of {name}")
        }
        Cause::LastMessageFailed { run, why } => {
            let why = why.as_deref().unwrap_or("no reason is known");
            format!("did not take the message of run {run}: {why:.200}")
        }
        Cause::LastMessageDelivered { ago } => {
            format!("took its last message, {} ago", Span::secs(ago.as_secs()))
        }
        Cause::NoRecentMessage => "has delivered no recent message".into(),
        Cause::NoReceivers => "there are none".into(),
        Cause::NoHeartbeat => "there is no heartbeat, so nobody is notified if all peers stop".into(),
        Cause::NoDefaultReceiver => {
            "no notification is sent for a lost peer, a filling disk or a failed backup".into()
        }
        Cause::SilentTriggers { triggers } => {
            format!("no notification is sent when these triggers fire: {}", some_of(triggers))
        }
        Cause::RouteLooksLikePattern { receiver, route } => {
            format!("the route of {receiver} compares with an exact text that looks like a pattern: {route}")
        }

        Cause::ExpressionFails { why } => format!("may miss alerts: its expression fails: {why}"),
        Cause::RecordingFails { why } => {
            // Only a viewer of all clusters sees the error, because it may quote the series of any cluster.
            let why = if is_global { format!(": {why}") } else { String::new() };
            format!("counter {name} records nothing, because its expression fails{why}")
        }
        Cause::PartialRange { why } => {
            format!("may miss alerts: its expression sees only a part of its range: {why}")
        }
        Cause::UnmatchedSinceEdit { selector: None } => {
            "may miss alerts: since it was changed, its conditions match no series".into()
        }
        Cause::UnmatchedSinceEdit { selector: Some(selector) } => {
            format!("may miss alerts: its expression matches no stored series: there is no {selector}")
        }
        Cause::UnmatchedTriggers { triggers } => {
            format!("the expressions of these triggers match no stored series: {}", some_of(triggers))
        }
        Cause::HostsWithheld { hosts } => {
            let hosts = if is_global { format!(": {}", some_of(hosts)) } else { String::new() };
            format!(
                "alerts of {name} depend on series of another cluster, \
                 so no step runs on the hosts that they name{hosts}"
            )
        }
        Cause::ClusterUnwatched => format!("no trigger watches cluster {cluster}"),

        Cause::LaunchFails { failure } => match failure.run {
            Some(run) => format!("Its last new machine failed in run {run}."),
            None => format!("It gets no new hosts: {}.", failure.reason),
        },
        Cause::RuleWithoutData { position, is_empty, .. } => {
            let effect = if *is_empty {
                "no rule can add its first host: give it `min: 1`"
            } else {
                "the cluster does not follow its load"
            };
            format!("While rule {} has no data, {effect}.", position + 1)
        }
        Cause::RuleAwaitsData { position, .. } => {
            format!("Rule {} has no data while the hosts warm up.", position + 1)
        }
        Cause::MachinesFail { hosts } => {
            let verb = if hosts.more == 0 { "does" } else { "do" };
            format!("Host {hosts} {verb} not work or can't be reached.")
        }
        Cause::PolicyExpressionFails { purpose, why } => format!("{} fails: {why}.", field(*purpose)),
        Cause::PolicyExpressionUnmatched { purpose, metric } => {
            let hint =
                if metric.starts_with("node_") { ": does it have a counter of type linux?" } else { "." };
            format!("{} finds no series of `{metric}` in this cluster{hint}", field(*purpose))
        }
        Cause::ProviderFails { why } => {
            format!("rscaler can't check whether its machines still exist: {why}.")
        }
        Cause::AdditionWaits { host, why } => {
            format!("It can't add host `{host}`: {}.", why.trim_end_matches('.'))
        }
        Cause::DeletionWaits { host, why } => format!(
            "Host `{host}` is not deleted, because {}. If it is idle, run `rscaler scale replace {cluster} --host {host}`.",
            why.trim_end_matches('.')
        ),
        Cause::DeletionFails { host, why } => {
            format!("Host `{host}` can't be deleted: {}.", why.trim_end_matches('.'))
        }
        Cause::MachineKept { hosts, why } => format!(
            "Host {hosts} stays out of service: {}. Save what you need, and delete the machine with `rscaler scale replace {cluster} --host {}`.",
            why.trim_end_matches('.'),
            hosts.first
        ),
        Cause::HostWithoutValues { host } => {
            format!("It does not shrink while host `{host}` has no values: fix its readings, or cordon it.")
        }
        Cause::IdlenessUnknown { host } => {
            format!("Host `{host}` can't be removed, because no sample shows that it is idle.")
        }
        Cause::AtMaximum { wanted, max } => {
            format!("Its rules want {wanted} hosts, but its maximum is {max}.")
        }
        Cause::BalancersFail { balancers, failure } => {
            let run = failure.run.map(|run| format!(" in run {run}")).unwrap_or_default();
            format!(
                "{} did not take the list of members{run} ({}); this is repeated.",
                its_balancers(balancers),
                failure.reason
            )
        }
        Cause::BalancersLag { balancers, run } => {
            format!("{} did not confirm the list of members yet: see run {run}.", its_balancers(balancers))
        }
        Cause::BalancersDiffer { balancers } => format!(
            "{} reported other members again after a correction: find out what else changes that list.",
            its_balancers(balancers)
        ),
        Cause::AttachmentFails { host, why } => {
            format!("Host `{host}` can't join or leave its load balancers ({why}).")
        }
        Cause::Stranded { hosts, run, job } => format!(
            "Run {run} has left host {hosts} broken and out of service: run job `{job}` there again, \
             or repair the host and run `rscaler uncordon {}`.",
            hosts.first
        ),
        Cause::Unhealthy { hosts, is_kept } => {
            let note = if *is_kept { " rscaler replaces only machines that it has made." } else { "" };
            format!("The health check fails on host {hosts}.{note}")
        }
        Cause::HealthUnconfirmed { hosts } => {
            format!("Only a healthy reading brings host {hosts} back into service.")
        }
        Cause::AllUnhealthy => {
            "All its hosts are unhealthy, so they stay in the balancers: the cause is probably something that they share. \
             A scaling policy tries at most one new machine."
                .into()
        }
        Cause::RemovalStalls { hosts } => {
            format!("The removal of host {hosts} waits for other hosts to work, and no new host is coming.")
        }
        Cause::Unsettled { reason } => reason.to_string(),
        Cause::ServesAsFallback { host } => {
            format!("Too few hosts are known to be healthy, so its balancers get host `{host}` all the same.")
        }
        Cause::Outdated { hosts, why } => {
            let why = why.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
            format!("The last release has not reached host {hosts}{why}, so it does not serve.")
        }
        Cause::ReleasesDiffer { split } => differing_releases(split),
        Cause::ReleaseUnconfirmed { release: UnconfirmedRelease { job, hosts, why } } => format!(
            "The release of job `{job}` on host {hosts} is unconfirmed, because {why}: run the job with the version that you want."
        ),
        Cause::JoinedAfterRelease { hosts, job } => format!(
            "Host {hosts} came after the last run of job `{job}`, and may lack its release: run the job again."
        ),
        Cause::Disowned { hosts } => format!(
            "cluster `{cluster}` neither removes nor replaces {}: their machines belong to the control plane that was backed up",
            some_of(hosts)
        ),
        Cause::AwaitsProvider { provider: Some(source) } => {
            format!("{RESTORED} {} has listed its machines.", provider(source))
        }
        Cause::AwaitsProvider { provider: None } => {
            format!("{RESTORED} its hosts match the inventory or the tag that it follows.")
        }
        Cause::ProviderUnanswered { provider: source, why } => {
            format!("{RESTORED} {} has listed its machines, or you confirm its hosts with `rscaler resume`. The listing fails: {why}", provider(source))
        }
        Cause::HostsUnconfirmed => format!(
            "{RESTORED} you confirm its hosts with `rscaler resume`: new readings don't show that these are still the ones that serve."
        ),
        Cause::LimitNotRestored { group, limit, size, why } => format!(
            "The {limit} size of Auto Scaling group `{group}` can't be set back to {size} ({why}); rscaler keeps trying."
        ),
        Cause::AwaitsFirstReadings => format!("{RESTORED} its hosts have been checked again."),
        Cause::ReachabilityUnmeasured => {
            "`replace_unreachable` has no effect until the cluster has a counter of type ssh.".into()
        }
        Cause::CannotGrowFromZero => "With `min: 0` it can shrink to nothing and never return, \
             because its rules measure only its own hosts."
            .into(),

        Cause::Paused => {
            "this control plane is paused after a restore: it reads, runs, sends and backs up nothing by itself".into()
        }
        Cause::PausedAfterRecovery => {
            "this control plane is paused after a recovery: it watches, but repairs, schedules and scales nothing".into()
        }
        Cause::KeyNotSaved => "nobody has saved the recovery key, so the plans' backups can't be restored if the peers are lost".into(),
        Cause::SamplesFill => {
            "the samples have nearly filled their share of the disks: beyond it, the oldest are deleted before their time".into()
        }
        Cause::NoBackup => "no backup is known, and none is planned".into(),
        Cause::BackupFails { plan, why } => format!("plan `{plan}` has failed {why}"),
        Cause::BackupLate { plan, .. } => format!("the backup of plan `{plan}` is more than 2 hours late"),
        Cause::BackupWarns { plan, why } => format!("plan `{plan}`: {why}"),
        Cause::ManualBackupOld { age } => {
            format!("the last backup is {} days old, and none is planned", age.as_secs() / DAY.as_secs())
        }
        Cause::BackupPredatesKey => {
            "the recovery key does not open the newest backup, which was made before it".into()
        }
        Cause::KeyringOutdated { .. } => {
            "the saved keyring does not open new backups: the keys were replaced".into()
        }
        Cause::NoConfirmedKey { .. } => {
            "a backup can't be restored without a recovery key or a keyring, and nobody has confirmed one"
                .into()
        }

        Cause::PeerLost { working, all } => format!(
            "peer {peer} does not answer; {working} of {all} peers work, and still watch everything"
        ),
        Cause::PeerUnwell { fault } => fault.message.clone(),
        Cause::PeerCutOff { targets } => {
            let targets = if is_global { format!(": {}", some_of(targets)) } else { String::new() };
            format!("peer {peer} can't reach hosts or sites that other peers reach{targets}")
        }
        Cause::ClockWrong { ahead_ms } => {
            let side = if *ahead_ms > 0 { "ahead of" } else { "behind" };
            let error = Span::secs(ahead_ms.unsigned_abs() / 1000);
            format!("the clock of peer {peer} is {error} {side} the control plane's")
        }
        Cause::DiskFills { left } => format!(
            "the disk of peer {peer} will be full in about {}: enlarge it, or lower `keep_bytes`",
            rounded(*left)
        ),
        Cause::ConfigurationFull { bytes, bytes_max } => {
            format!("the configuration takes {} of {} MiB", bytes >> 20, bytes_max >> 20)
        }

        Cause::ScheduleBlocked { run } => {
            format!("schedule {name} misses its times, because run {run} has not ended")
        }
        Cause::ScheduleTooLate => {
            format!("schedule {name} has skipped its last run, which would have been over an hour late")
        }
        Cause::InventoryFails { why, full_why } => {
            let why = if is_global { full_why } else { why };
            format!("its inventory can't be read, so its hosts stay as they are: {why}")
        }
        Cause::InventoryRefused { why, full_why } => {
            let why = if is_global { full_why } else { why };
            format!("not all hosts can follow its inventory: {why}")
        }
        Cause::InventoryShrinks { missing, why } => {
            format!("its inventory lacks {}, but no host is deleted, because {why}", some_of(missing))
        }
        Cause::InventoryEmpty { why } => format!("its inventory was read, but {why}"),
        Cause::PackOutdated { comparison } => outdated_object(comparison),
        Cause::DeletionPending { warning }
        | Cause::DefaultOverridden { warning, .. }
        | Cause::ResultMissing { warning, .. } => warning.clone(),
    }
}

/// The summary of the issue's alert. It is read without the list around it, so some causes say more than in their [`message`].
pub(super) fn summary(issue: &Issue) -> String {
    let Names { cluster, name, .. } = names(issue);
    match &issue.cause {
        Cause::ExpressionFails { why } => {
            format!("trigger {name} finds no alerts, because its expression fails: {why}")
        }
        // This alert has no cluster, so only viewers of all clusters see it.
        Cause::RecordingFails { .. } => message(issue, Audience::Global),
        Cause::QueryFails { why, reader } => {
            format!("trigger {reader} may miss alerts, because counter {name} has a problem: {why}")
        }
        Cause::ReceiverFails { why, .. } => {
            format!("messages to {name} don't get through: {why}. Try it with `rscaler actions test {name}`")
        }
        Cause::BackupFails { plan, why } => format!("backup plan {plan} fails: {why}"),
        Cause::BackupLate { plan, age } => format!("plan {plan} has made no backup for {}", rounded(*age)),
        Cause::BackupWarns { plan, why } => format!("backup plan {plan}: {why}"),
        Cause::LaunchFails { failure } => format!("cluster {cluster} gets no new hosts: {}", failure.reason),
        Cause::RuleWithoutData { rule, .. } | Cause::RuleAwaitsData { rule, .. } => {
            format!("cluster {cluster} does not follow its load, because a rule has no data: {rule}")
        }
        _ => message(issue, Audience::Restricted),
    }
}

/// What to do about the issue.
pub fn advice(issue: &Issue) -> String {
    let Names { node, cluster, kind, name, .. } = names(issue);
    match &issue.cause {
        Cause::ReadingFails { kind: failure, .. } => match failure {
            Some(FailureKind::Unreachable | FailureKind::Authentication) => {
                format!("`rscaler test-connection {node}` shows which step fails")
            }
            Some(FailureKind::HostKey) => {
                format!("if the host was reinstalled: `rscaler host-keys forget {node}`")
            }
            Some(FailureKind::TimedOut) => {
                format!("speed up the script, or raise `timeout`: `rscaler edit counter {name}`")
            }
            _ => format!("`rscaler checks --failing --counter {name} -o yaml` shows the details"),
        },
        Cause::ServerFails { has_grant: true, .. } => {
            format!("`rscaler services grant {node}` shows what root has to allow, and offers to do it")
        }
        Cause::ServerFails { .. } => {
            format!("`rscaler services --host {node}` lists its servers, and `rscaler services ignore` stops watching one")
        }
        Cause::ServerUnfollowed { pack, why, .. } => match why {
            Unfollowed::NoCounter => format!("`rscaler packs add {pack} --cluster {cluster}`"),
            Unfollowed::NoHost(_) => format!("name another host: `rscaler edit cluster {cluster}`"),
            Unfollowed::Script(counter) => format!("`rscaler packs update counter/{counter} --edits replace`"),
        },
        Cause::SiteFailsForSome { .. } => {
            "check each server behind the site's balancer, and any rule on the addresses of clients".into()
        }
        Cause::ClusterReadingFails { .. } | Cause::QueryFails { .. } => {
            format!("`rscaler counters try {name} --cluster {cluster}` reads it now")
        }
        Cause::SamplesLost { loss } if loss.is_unwanted => {
            "let a counter of type remote-write cover its hosts. If there is none: \
             `echo '{kind: counter, name: agents, type: remote-write}' | rscaler apply -f -`".into()
        }
        Cause::SamplesLost { .. } => {
            "correct what the reason names: the sender, a counter or a limit".into()
        }
        Cause::LogMissing { .. } | Cause::UnitMissing { .. } => {
            format!("if it is misspelt: `rscaler edit counter {name}`")
        }
        Cause::CertificateEnds { .. } => format!(
            "renew it. If it is meant to be short-lived, add `{DAYS_LEFT}` to `drop` in counter {name}"
        ),

        Cause::ReceiverFails { .. } | Cause::LastMessageFailed { .. } => {
            format!("correct the action or its receiver, then try `rscaler actions test {name}`")
        }
        Cause::NoRoute { .. } => "widen a route in `rscaler settings`, \
             or give the trigger `notify: []` if it is meant to be silent"
            .into(),
        Cause::NoRecentMessage => format!("send one: `rscaler actions test {name}`"),
        Cause::NoHeartbeat => "`rscaler settings set heartbeat=WEBHOOK`".into(),
        Cause::NoDefaultReceiver => "`rscaler settings set notify=ACTION`".into(),
        Cause::SilentTriggers { .. } => {
            "give them `notify`, or name an action of type email or webhook for all: \
             `rscaler settings set notify=ACTION`"
                .into()
        }
        Cause::RouteLooksLikePattern { .. } => {
            "set it again, with a valid regular expression after `=~`".into()
        }

        Cause::RecordingFails { .. } => format!("correct it: `rscaler edit counter {name}`"),
        Cause::UnmatchedTriggers { .. } => "`rscaler trigger list` says why".into(),
        Cause::HostsWithheld { .. } => "select only the series of the host's cluster, or trust the others: \
             give the trigger the host's `cluster` as a label"
            .into(),
        Cause::ClusterUnwatched => "`rscaler hosts add HOST --cluster NAME --triggers` \
             adds the usual triggers, even for a known host"
            .into(),
        Cause::AwaitsProvider { provider: None } => {
            "this ends with a good reading. If the readings fail, `rscaler resume` goes on with the present hosts".into()
        }
        Cause::AwaitsProvider { .. } | Cause::AwaitsFirstReadings => {
            "this ends by itself, unless the control plane is paused".into()
        }
        Cause::ProviderUnanswered { .. } => {
            "fix that, or compare the hosts with the balancer and run `rscaler resume`".into()
        }
        Cause::LimitNotRestored { .. } => {
            format!("`rscaler ec2 check {name}` names missing rights; or set the size at AWS yourself")
        }
        Cause::HostsUnconfirmed => {
            "look at the balancer: add or uncordon the hosts that only it has, and cordon those that it lacks. \
             Then run `rscaler resume`"
                .into()
        }
        Cause::Disowned { .. } => {
            "if that one no longer runs, take them back with `rscaler machines reclaim`; \
             in a copy, add `--forget`"
                .into()
        }

        Cause::Paused => "if it is to replace the original, stop that, and run `rscaler resume`".into(),
        Cause::PausedAfterRecovery => "repeat the changes that were lost, and run `rscaler resume`".into(),
        Cause::KeyNotSaved => {
            "get it with `rscaler recovery-key create`, save it, and run `rscaler recovery-key confirm`. \
             A copy of a peer's file `keyring` serves as well: confirm it with `rscaler backup --confirm-keyring COPY`"
                .into()
        }
        Cause::SamplesFill => {
            "enlarge the disks, shorten the retention, or choose a limit: `rscaler settings set keep_bytes=SIZE`".into()
        }
        Cause::NoBackup | Cause::ManualBackupOld { .. } => {
            "add a plan: `echo '{kind: backup-plan, name: daily, every: 1d}' | rscaler apply -f -`".into()
        }
        Cause::BackupFails { .. } => "fix the cause. The backup is tried again by the plan's next time, \
             or at once if the plan is changed"
            .into(),
        Cause::BackupLate { .. } => "unless it is very large, read the log of the leader".into(),
        Cause::BackupWarns { .. } => "remove the cause, or change the plan".into(),
        Cause::BackupPredatesKey => {
            "plans make another one at once; without a plan, run `rscaler backup FILE`".into()
        }
        Cause::KeyringOutdated { has_recovery_key: true }
        | Cause::NoConfirmedKey { has_recovery_key: true } => {
            "run `rscaler recovery-key confirm`, and paste your saved key. \
             If it is lost: `rscaler recovery-key create --replace`"
                .into()
        }
        Cause::KeyringOutdated { .. } | Cause::NoConfirmedKey { .. } => {
            "make a key with `rscaler recovery-key create`, or confirm a copy of a peer's file \
             `keyring` with `rscaler backup --confirm-keyring COPY`"
                .into()
        }

        Cause::PeerLost { .. } => "run `sudo rscaler doctor` on its machine".into(),
        Cause::PeerUnwell { fault } => fault.advice.clone(),
        Cause::PeerCutOff { .. } => "check its routes, firewall and DNS, or give the hosts `peer_labels`".into(),
        Cause::ClockWrong { .. } => "synchronise its clock: `sudo timedatectl set-ntp true`".into(),
        Cause::DiskFills { .. } => "enlarge it, or lower `keep_bytes`".into(),
        Cause::ConfigurationFull { .. } => {
            "delete large files that are not needed: `rscaler get files`".into()
        }
        Cause::DeletionPending { .. } => {
            "if that is a mistake, correct it with `rscaler settings set`".into()
        }

        Cause::ScheduleTooLate => {
            "make up for it with `rscaler schedules run`, or wait for its next time. With `missed: once`, it runs however late".into()
        }
        Cause::ScheduleBlocked { run } => format!(
            "`rscaler runs show {run}` says what it waits for, and `rscaler runs cancel {run}` ends it"
        ),
        Cause::InventoryShrinks { .. } => {
            format!("fix the inventory; if these hosts are really gone, run `rscaler hosts prune {cluster}`")
        }
        Cause::PackOutdated { comparison } => {
            let is_pinned = comparison.standing == PackStanding::Pinned;
            let target = if is_pinned { format!(" {kind}/{name}") } else { String::new() };
            format!("`rscaler packs update{target}` shows the difference, and asks")
        }
        Cause::AllUnhealthy => format!(
            "check what the hosts share: their load, their last release, a database, or the expression `unhealthy`; \
             see `rscaler scale explain {cluster}`"
        ),
        Cause::RemovalStalls { .. } => {
            format!(
                "repair or remove the hosts that fail or get no requests; see `rscaler scale explain {cluster}`"
            )
        }
        Cause::Unsettled { reason } => {
            let host = &reason.hosts.first;
            match reason.kind {
                ReasonKind::Overloaded => {
                    format!("add hosts to cluster {cluster} or raise its `max`, or lower its load")
                }
                ReasonKind::BalancerCordoned => format!("stop its load balancer, or run `rscaler uncordon {host}`"),
                ReasonKind::ListKept => format!("repair the other hosts; see `rscaler scale explain {cluster}`"),
                ReasonKind::MachineLimit => {
                    format!(
                        "repair the failed hosts, or raise `max`; `rscaler describe host {host}` shows the fault"
                    )
                }
                _ => format!("add hosts if it fails under load; to repair it, run `rscaler cordon {host}`"),
            }
        }
        Cause::DefaultOverridden { advice, .. } | Cause::ResultMissing { advice, .. } => advice.clone(),
        other => match other.check() {
            Check::Triggers => format!("`rscaler triggers show {name}`"),
            Check::Scaling => format!("see `rscaler scale explain {cluster}`"),
            Check::Inventories => format!("`rscaler describe cluster {cluster}` shows what it follows"),
            _ => String::new(),
        },
    }
}

const RESTORED: &str = "It was restored, and sends no list to its balancers and deletes no machine until";

/// The name of a provider in a sentence.
pub fn provider(source: &rscaler_model::MachineSource) -> String {
    source.profile().map_or_else(|| "the demo".to_string(), |(kind, name)| format!("{kind} `{name}`"))
}

/// [`Cause::Disowned`] with its advice, for the explanation of a cluster's size.
pub fn disowned(hosts: &Hosts) -> String {
    format!(
        "It neither removes nor replaces host {hosts}, which the control plane that was backed up has made. If that no \
         longer runs, take its machines back with `rscaler machines reclaim`."
    )
}

impl fmt::Display for Hosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.more {
            0 => write!(f, "`{}`", self.first),
            more => write!(f, "`{}` and {more} more", self.first),
        }
    }
}

/// Formats a list of names as `a, b, c, d, e and 3 more`.
fn some_of(names: &[Name]) -> String {
    let shown: Vec<&str> = names.iter().take(NAMES_SHOWN_MAX).map(Name::as_str).collect();
    match names.len() - shown.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// A duration in one unit, so that the text of an alert seldom changes.
fn rounded(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 0..7_200 => format!("{} minutes", (seconds + 30) / 60),
        seconds @ 7_200..172_800 => format!("{} hours", (seconds + 1_800) / 3_600),
        seconds => format!("{} days", (seconds + 43_200) / 86_400),
    }
}

fn expiry(days_left: f64) -> String {
    let days = days_left.abs();
    let time = if days < 2.0 { rounded(DAY.mul_f64(days)) } else { format!("{:.0} days", days.floor()) };
    if days_left < 0.0 { format!("ended {time} ago") } else { format!("ends in {time}") }
}

fn backlog(run: Option<RunId>, waiting: u32) -> String {
    match (run, waiting) {
        (None, 0) => String::new(),
        (None, _) => format!(" ({waiting} waiting)"),
        (Some(run), 0) => format!(" (run {run})"),
        (Some(run), _) => format!(" (run {run}, {waiting} waiting)"),
    }
}

fn field(purpose: Purpose) -> String {
    match purpose {
        Purpose::Rule(at) => format!("Rule {}", usize::from(at) + 1),
        _ => format!("`{}`", &purpose.pointer()[1..]),
    }
}

fn differing_releases(ReleaseSplit { job, installed, wanted }: &ReleaseSplit) -> String {
    let mut groups = Vec::new();
    for release in installed.iter().take(RELEASES_SHOWN_MAX) {
        let part = if release.is_whole { "" } else { "a part of " };
        let values = if release.values.is_empty() { String::new() } else { format!(" ({})", release.values) };
        groups.push(format!("{part}run {}{values} on {}", release.run, release.hosts));
    }
    let new = wanted.map_or("none".to_string(), |run| format!("run {run}"));
    format!("Its hosts differ in the release of job `{job}`: {}. New ones get {new}.", groups.join("; "))
}

fn outdated_object(object: &PackObject) -> String {
    let PackObject { pack, kind, name, standing, .. } = object;
    let pointers = object.outdated.iter().chain(object.conflicts.iter().map(|conflict| &conflict.pointer));
    let fields: Vec<String> =
        pointers.map(|pointer| pointer.trim_start_matches('/').replace('/', ".")).collect();
    let why = match standing {
        PackStanding::Pinned => "is pinned",
        _ if object.has_own_steps => "has your own steps",
        _ if !object.conflicts.is_empty() => "was edited",
        _ => "is from an earlier release",
    };
    format!("{kind} `{name}` {why}, and lacks changes of the pack `{pack}`: {}", fields.join(", "))
}

/// The subject of a sentence about some balancers of a cluster.
fn its_balancers(balancers: &[BalancerId]) -> String {
    let places = balancers.iter().filter_map(|id| match id {
        BalancerId::Host(host) => Some(format!("on `{host}`")),
        BalancerId::Target(Target::Selected(selector)) => Some(format!("on {selector}")),
        BalancerId::Target(Target::Cluster) => Some("on its own hosts".to_string()),
        BalancerId::Target(Target::Nowhere) => Some("without a target".to_string()),
        BalancerId::Target(_) | BalancerId::All => None,
    });
    let places: Vec<String> = places.collect();
    match places.len() {
        0 => "Its balancers".to_string(),
        1 => format!("Its balancer {}", places[0]),
        2..=NAMES_SHOWN_MAX => format!("Its balancers {}", places.join(" and ")),
        count => format!("Its balancer {} and {} more", places[0], count - 1),
    }
}
