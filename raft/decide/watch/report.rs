//! Reports on the state of a trigger, for people.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::super::hold;
use super::{Environment, Mode, Subject, Watch, bits, to_u8};
use rscaler_model::{
    AlarmReport, Data, Matching, Per, Phase, Standing, SubjectReport, SubjectState, Timestamp, TriggerReport,
};

impl Watch {
    /// The state of the trigger now. Looks at everything that is watched, and is not for use in apply.
    pub fn report(&self, env: &impl Environment) -> TriggerReport {
        self.report_of(self.subjects(), TriggerReport::SUBJECTS_MAX, env)
    }

    /// The state of the trigger now, with only those subjects that are not ok.
    pub fn summary(&self, env: &impl Environment) -> TriggerReport {
        let subjects =
            self.tracked.keys().filter(|subject| !matches!(self.phase(subject), Phase::Ok)).cloned();
        self.report_of(subjects.collect(), TriggerReport::SUMMARY_SUBJECTS_MAX, env)
    }

    fn report_of(
        &self,
        mut subjects: BTreeSet<Subject>,
        max: usize,
        env: &impl Environment,
    ) -> TriggerReport {
        let wall = env.wall();
        let without_data = self.without_data(env);
        // A subject that fires continues to fire if there is no data.
        let data = |subject: &Subject| match self.phase(subject) {
            Phase::Firing { .. } => Data::Known,
            _ => without_data.get(subject).copied().unwrap_or_default(),
        };
        subjects.extend(without_data.keys().cloned());
        let mut subjects: Vec<Subject> = subjects.into_iter().collect();
        let total = subjects.len();
        // Subjects that are not ok come first, because people look for them. Among those, the one that has been not ok for longest comes
        // first.
        subjects.sort_by_key(|subject| {
            let phase = self.phase(subject);
            (std::cmp::Reverse(rank(phase, data(subject))), phase.since())
        });
        let mut more_nodes = BTreeMap::new();
        for subject in subjects.drain(max.min(total)..) {
            let standing = Standing::new(self.phase(&subject), data(&subject));
            if !matches!(standing, Standing::Ok | Standing::Waiting)
                && let Some(node) = self.node_of(&subject)
            {
                more_nodes.entry(node.clone()).or_insert(standing);
            }
        }
        let first = subjects.first();
        let mut alarms: Vec<_> = self.alarms.iter().collect();
        if alarms.len() > max {
            // Keeps the alarms that have fired last.
            alarms.select_nth_unstable_by_key(max, |(_, alarm)| std::cmp::Reverse(alarm.fired));
            alarms.truncate(max);
            alarms.sort_unstable_by_key(|(node, _)| *node);
        }
        let alarms = alarms.into_iter().map(|(node, alarm)| {
            let until = alarm.fired.map(|fired| fired + self.plan.cooldown);
            let cooldown_until = until.filter(|until| *until > wall);
            let node = match self.plan.per {
                Per::Series => self.active_of(node).next().and_then(|subject| self.node_of(subject)),
                _ => node.as_ref(),
            };
            AlarmReport { node: node.cloned(), alarm: alarm.clone(), cooldown_until }
        });
        TriggerReport {
            enabled: true,
            phase: first.map_or(Phase::Ok, |subject| self.phase(subject)),
            data: first.map(data).unwrap_or_default(),
            from: Some(self.row.from),
            alarms: alarms.collect(),
            more: total - subjects.len(),
            more_nodes,
            subjects: subjects
                .into_iter()
                .map(|subject| SubjectReport { data: data(&subject), ..self.subject_report(subject) })
                .collect(),
        }
    }

    fn phase(&self, subject: &Subject) -> Phase {
        self.tracked.get(subject).map_or(Phase::Ok, |tracked| tracked.phase)
    }

    fn subjects(&self) -> BTreeSet<Subject> {
        let mut subjects: BTreeSet<Subject> = match self.plan.mode {
            Mode::Single => self
                .members
                .iter()
                .flat_map(|(id, member)| {
                    bits(member.conditions)
                        .map(|position| Subject::Series { condition: to_u8(position), series: *id })
                })
                .collect(),
            Mode::Places => self.nodes.keys().flat_map(|node| self.places_of(node)).collect(),
            Mode::Cluster => self.over_cluster().into_iter().collect(),
            Mode::Results => self.tracked.keys().cloned().collect(),
        };
        // Subjects for missing data are listed only while data is missing.
        let silent = self.tracked.keys().filter(|subject| matches!(subject, Subject::Silence { .. }));
        subjects.extend(silent.cloned());
        subjects
    }

    /// The subjects of a trigger whose `aggregate` is over the cluster.
    pub(super) fn over_cluster(&self) -> Vec<Subject> {
        let count = self.plan.conditions.len();
        if self.plan.matching == Matching::All && count > 1 {
            vec![Subject::Cluster { condition: None }]
        } else {
            (0..count).map(|p| Subject::Cluster { condition: Some(to_u8(p)) }).collect()
        }
    }

    fn subject_report(&self, subject: Subject) -> SubjectReport {
        let phase = self.phase(&subject);
        let at = self.measured_at(&subject).filter(|at| *at > Timestamp(0));
        let value = match &subject {
            Subject::Series { series, .. } => {
                self.members.get(series).and_then(|member| member.latest).map(|sample| sample.value)
            }
            Subject::Cluster { condition: Some(position) } => {
                self.measures()[usize::from(*position)].map(super::Measure::shown)
            }
            _ => None,
        };
        let mut samples = self.samples_of(&subject);
        samples.truncate(SubjectReport::SAMPLES_MAX);
        let series = match &subject {
            Subject::Series { series, .. } => self.members.get(series).map(|member| (*member.key).clone()),
            _ => None,
        };
        SubjectReport {
            series,
            node: self.node_of(&subject).cloned(),
            held: self.held(&subject, at),
            subject,
            phase,
            data: Data::Known,
            value,
            at,
            samples,
        }
    }

    fn held(&self, subject: &Subject, at: Option<Timestamp>) -> Duration {
        let Some(SubjectState { phase, .. }) = self.tracked.get(subject) else { return Duration::ZERO };
        match (phase, at) {
            (Phase::Pending { since, gaps }, Some(at)) => hold::held(*since, *gaps, at).min(self.plan.hold),
            (Phase::Firing { .. } | Phase::Recovering { .. }, _) => self.plan.hold,
            _ => Duration::ZERO,
        }
    }
}

fn rank(phase: Phase, data: Data) -> u8 {
    match (phase, data) {
        (Phase::Firing { .. }, _) => 5,
        (_, Data::Missing) => 4,
        (Phase::Recovering { .. }, _) => 3,
        (Phase::Pending { .. }, _) => 2,
        (Phase::Ok, Data::Awaited) => 1,
        (Phase::Ok, Data::Known) => 0,
    }
}
