//! The issues below [`level::PLANS`]: `apply` finds those of six built-in triggers, and peers report the other nine as
//! evaluations. Old logs replay through this code, so its behaviour must never change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::State;
use crate::text::in_words;
use crate::triggers::built_in::{RECEIVER_LABEL, TRIGGER_LABEL};
use rscaler_command::built_in::BuiltIn;
use rscaler_command::{Evaluation, RuleHealth};
use rscaler_model::{
    ALERT_NAME, Alert, CounterSource, DAY, Kind, Name, PeerId, Phase, RunState, Subject, Times, Timestamp,
    Want, level,
};

const HOUR: Duration = Duration::from_secs(3600);
/// A receiver that has taken nothing for this long counts as down, although its message is still tried.
const REFUSED_MAX: Duration = Duration::from_secs(300);
/// The most alerts of each built-in trigger.
const ISSUES_MAX: usize = Evaluation::ROWS_MAX;

/// One thing that is wrong.
struct Issue {
    labels: Vec<(&'static str, String)>,
    summary: String,
}

struct Check {
    name: &'static str,
    severity: &'static str,
    find: fn(&State) -> Vec<Issue>,
}

const CHECKS: [Check; 6] = [
    Check { name: "rscaler.rule-fails", severity: "warning", find: failing_rules },
    Check { name: "rscaler.receiver-fails", severity: "warning", find: failing_receivers },
    Check { name: "rscaler.peer-lost", severity: "critical", find: lost_peers },
    Check { name: "rscaler.disk-fills", severity: "warning", find: filling_disks },
    Check { name: "rscaler.backup-old", severity: "warning", find: old_backups },
    Check { name: "rscaler.scaling-fails", severity: "warning", find: failing_scaling },
];

pub(super) fn is_reported(name: &Name) -> bool {
    BuiltIn::named(name).is_some_and(|it| !it.is_core())
}

impl State {
    pub(super) fn check_own_health(&mut self) {
        if !(level::ALERTS..level::PLANS).contains(&self.level_in_log()) {
            return;
        }
        for check in &CHECKS {
            if let Some(name) = Name::new(check.name).ok().filter(|name| self.is_built_in(name)) {
                self.take_issues(&name, check);
            }
        }
    }

    fn take_issues(&mut self, name: &Name, check: &Check) {
        let now = self.globals.clock.wall;
        let issues = (check.find)(self).into_iter().take(ISSUES_MAX);
        let mut present: BTreeMap<u64, Arc<Alert>> = issues.map(|issue| alert(check, issue)).collect();
        if !present.is_empty() {
            self.watch_built_in(name, now);
        }
        let mut absent = Vec::new();
        for known in self.alerts_of(name) {
            let Subject::Result { id, .. } = known.subject else { continue };
            match present.get(&id) {
                None => absent.push(id),
                Some(alert) if *alert == known.alert && matches!(known.phase, Phase::Firing { .. }) => {
                    present.remove(&id);
                }
                Some(_) => {}
            }
        }
        if present.len() + absent.len() > 0 && self.working_watch(name).is_some() {
            self.take_results(name, now, &Vec::from_iter(present), &absent);
        }
    }

    /// Applies what a peer has found for a built-in trigger. Returns false if the evaluation is of another rule.
    pub(crate) fn take_reported(
        &mut self,
        Evaluation { rule: (kind, name), present, absent, .. }: &Evaluation,
    ) -> bool {
        if *kind != Kind::Trigger || !is_reported(name) || !self.is_built_in(name) {
            return false;
        }
        self.change_built_in_alerts(name, present, absent);
        true
    }
}

fn alert(check: &Check, Issue { labels, summary }: Issue) -> (u64, Arc<Alert>) {
    let own = [(ALERT_NAME, check.name.to_string()), ("severity", check.severity.to_string())];
    let labels: BTreeMap<_, _> =
        labels.into_iter().chain(own).map(|(name, it)| (name.to_string(), it)).collect();
    let id = rscaler_codec::fingerprint(&labels).first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
    let mut alert = Alert::new(labels, Some(1.0));
    alert.cluster = Name::new(alert.label("cluster")).ok();
    alert.annotations.insert("summary".to_string(), summary);
    (id, Arc::new(alert))
}

fn failing_rules(state: &State) -> Vec<Issue> {
    let of_rules = state.triggers.rules.iter().filter_map(|((kind, name), progress)| {
        let RuleHealth::Failed(why) = &progress.health else { return None };
        let summary = match kind {
            Kind::Trigger => format!("trigger {name} finds no alerts, because its expression fails: {why}"),
            _ => format!("counter {name} records nothing, because its expression fails: {why}"),
        };
        Some(Issue { labels: vec![(kind.as_str(), name.to_string())], summary })
    });
    let of_queries = state.cluster_reading_failures().filter_map(|(counter, cluster, why)| {
        let is_query = matches!(state.counter(counter)?.source, CounterSource::Query(_));
        let trigger = state
            .triggers_on(counter)
            .find(|it| state.trigger(it).is_some_and(|it| it.enabled && it.covers(cluster)))?;
        let summary =
            format!("trigger {trigger} may miss alerts, because counter {counter} has trouble: {why}");
        let labels = vec![("counter", counter.to_string()), (TRIGGER_LABEL, trigger.to_string())];
        is_query.then_some(Issue { labels, summary })
    });
    of_rules.chain(of_queries).take(ISSUES_MAX).collect()
}

fn failing_receivers(state: &State) -> Vec<Issue> {
    let failing = state.refusals().filter(|(_, refusal)| {
        let has_given_up =
            refusal.run.and_then(|run| state.run(run)).is_some_and(|it| it.state == RunState::Failed);
        has_given_up || state.globals.clock.wall.since(refusal.since) >= REFUSED_MAX
    });
    let issue = |name: &Name, reason: &str| Issue {
        labels: vec![(RECEIVER_LABEL, name.to_string())],
        summary: format!(
            "messages to {name} don't get through: {reason}. Try it with `rscaler actions test {name}`"
        ),
    };
    failing.map(|(name, refusal)| issue(name, &refusal.reason)).collect()
}

fn lost_peers(state: &State) -> Vec<Issue> {
    let lost = state.peers().filter(|(id, _)| state.session(*id).is_none() && !state.is_drained(*id));
    let working = state.sessions().count();
    let all = state.peers().count();
    let issue = |name: &String| Issue {
        labels: vec![("peer", name.clone())],
        summary: format!(
            "peer {name} does not answer; {working} of {all} peers work. Without a majority, nothing is watched"
        ),
    };
    lost.map(|(_, peer)| issue(&peer.name)).collect()
}

/// A peer repeats its report each day.
fn filling_disks(state: &State) -> Vec<Issue> {
    let now = state.globals.clock.wall;
    let issue = |(peer, times): (&PeerId, &Arc<(_, Timestamp)>)| {
        let (reported, full) = **times;
        let name = &state.peer(*peer).filter(|_| now.since(reported) < DAY + HOUR)?.name;
        let left = in_words(full.since(now));
        let summary = format!(
            "the disk of peer {name} will be full in about {left}: enlarge it, or lower `keep_bytes`"
        );
        Some(Issue { labels: vec![("peer", name.clone())], summary })
    };
    state.triggers.filling_disks.iter().filter_map(issue).collect()
}

fn old_backups(state: &State) -> Vec<Issue> {
    let now = state.globals.clock.wall;
    let of_plan = |(name, plan): (&Name, &rscaler_model::BackupPlan)| {
        let progress = state.backup_progress(name);
        let changed = state.object(Kind::BackupPlan, name)?.meta.updated;
        let age = now.since(progress.last.map_or(changed, |last| last.at));
        // Apply knows no calendar, so a `cron` is taken to come at least once a month.
        let usual = if let Times::Every(interval) = plan.times { interval } else { DAY * 31 };
        let summary = match progress.failure {
            Some((_, why)) => format!("backup plan {name} fails: {why}"),
            None if age > usual + HOUR * 2 => format!("plan {name} has made no backup for {}", in_words(age)),
            None => return None,
        };
        Some(Issue { labels: vec![("plan", name.to_string())], summary })
    };
    let age =
        state.last_backup().map(|last| now.since(last)).filter(|_| state.backup_plans().next().is_none());
    let by_hand = age.filter(|age| *age > DAY * 8).map(|age| Issue {
        labels: Vec::new(),
        summary: format!("the last backup is {} old, and none is planned", in_words(age)),
    });
    state.backup_plans().filter_map(of_plan).chain(by_hand).collect()
}

fn failing_scaling(state: &State) -> Vec<Issue> {
    let issue = |cluster: &Name| {
        let scaling = state.scaling(cluster)?;
        let is_short = state.size_of(cluster).staying() < scaling.desired || scaling.failures > 1;
        let summary = if let Some(failure) = scaling.failure.as_ref().filter(|_| is_short) {
            format!("cluster {cluster} gets no new hosts: {}", failure.reason)
        } else {
            state.nodes_of(cluster).next()?;
            let (_, inputs) = state.scaling_verdict(cluster)?;
            let blind = inputs.into_iter().find(|input| input.want == Want::NoData)?;
            format!("cluster {cluster} does not follow its load, because a rule has no data: {}", blind.rule)
        };
        Some(Issue { labels: vec![("cluster", cluster.to_string())], summary })
    };
    let policies = state.objects_of(Kind::ScalingPolicy).filter_map(|(name, _)| state.scaling_policy(name));
    policies.filter(|policy| !policy.dry_run).filter_map(|policy| issue(&policy.cluster)).collect()
}
