//! The alerts of triggers. Each subject that is not ok has one, whether it compares samples or is the result of an expression.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{firing, versioned};
use crate::State;
use rscaler_model::{ALERT_NAME, Alert, Kind, Name, Phase, SeriesId, SeriesKey, Subject, Trigger};

/// An alert that is pending or fires.
#[derive(Clone, PartialEq, Debug)]
pub struct ActiveAlert {
    /// Identifies the alert within its trigger.
    pub subject: Subject,
    /// The alert's phase, which is never [`Phase::Ok`].
    pub phase: Phase,
    /// The alert, with its current value.
    pub alert: Arc<Alert>,
}

impl State {
    /// The stored or built-in trigger of this name.
    pub fn trigger(&self, name: &Name) -> Option<&Trigger> {
        match self.spec(Kind::Trigger, name) {
            Some(spec) => spec.get(),
            None => versioned::built_in_trigger(self, name),
        }
    }

    /// The enabled triggers, and the built-in ones that have ever had an alert.
    pub fn watching_triggers(&self) -> impl Iterator<Item = &Name> {
        self.triggers.watched.iter().map(|(name, _)| name)
    }

    /// The alerts of a trigger, in the order of their subjects.
    pub fn alerts_of<'a>(&'a self, trigger: &'a Name) -> impl Iterator<Item = ActiveAlert> + 'a {
        let watched = self.phases_of(trigger).filter_map(move |(subject, phase)| {
            Some(ActiveAlert { subject: subject.clone(), phase, alert: self.alert_of(trigger, subject)? })
        });
        watched
            .chain(self.kept_phases_of(trigger).filter_map(|(subject, _)| self.kept_alert(trigger, subject)))
    }

    /// Returns the alert of one subject, or `None` if the subject is ok.
    pub fn active_alert(&self, trigger: &Name, subject: &Subject) -> Option<ActiveAlert> {
        match self.phase_of(trigger, subject) {
            Phase::Ok => self.kept_alert(trigger, subject),
            phase => {
                Some(ActiveAlert { subject: subject.clone(), phase, alert: self.alert_of(trigger, subject)? })
            }
        }
    }

    /// Returns the subject and the phase of each alert in [`State::alerts_of`].
    pub fn alert_phases_of(&self, trigger: &Name) -> impl Iterator<Item = (&Subject, Phase)> + use<'_> {
        self.phases_of(trigger).chain(self.kept_phases_of(trigger))
    }

    /// The subjects of a trigger that are not ok.
    pub fn phases_of(&self, trigger: &Name) -> impl Iterator<Item = (&Subject, Phase)> + use<'_> {
        let first = Subject::Series { condition: 0, series: SeriesId(0) };
        self.tracked_of(trigger, first).map(|(subject, tracked)| (subject, tracked.phase))
    }

    pub(crate) fn phase_of(&self, trigger: &Name, subject: &Subject) -> Phase {
        self.triggers
            .tracked
            .get(&(trigger.clone(), subject.clone()))
            .map_or(Phase::Ok, |tracked| tracked.phase)
    }

    /// The node that a subject is about.
    pub fn node_of_subject(&self, subject: &Subject) -> Option<Name> {
        Name::new(self.node_name_of(subject)?).ok()
    }

    pub(super) fn node_name_of<'a>(&'a self, subject: &'a Subject) -> Option<&'a str> {
        match subject {
            Subject::Series { series, .. } => self.series.node(*series).map(|node| &**node),
            Subject::Place { node, .. } => Some(node.as_str()),
            Subject::Silence { node, .. } | Subject::Result { node, .. } => node.as_ref().map(Name::as_str),
            Subject::Cluster { .. } => None,
        }
    }

    /// The labels and the place of a subject's alert. Unlike [`State::alert_of`], this works while watches are updated.
    pub(crate) fn identify(&self, name: &Name, subject: &Subject) -> Option<Arc<Alert>> {
        if let Subject::Result { id, .. } = subject {
            return self.triggers.results.get(&(name.clone(), *id)).cloned();
        }
        let object = self.object(Kind::Trigger, name)?;
        let trigger = self.conditions_of(name)?;
        let node = self.node_of_subject(subject);
        let counter = |condition: u8| Some(trigger.when.get(usize::from(condition))?.counter.as_str());
        let key = match subject {
            Subject::Series { series, .. } => self.series.key(*series).map(SeriesKey::shown),
            _ => None,
        };
        let (counter, jvm, instance) = match (subject, &key) {
            (_, Some(key)) => (Some(&*key.counter), key.target_labels.as_deref(), key.own_labels.as_deref()),
            (Subject::Place { jvm, instance, .. }, _) => (None, jvm.as_deref(), instance.as_deref()),
            (Subject::Silence { condition, .. } | Subject::Cluster { condition: Some(condition) }, _) => {
                (counter(*condition), None, None)
            }
            _ => (None, None, None),
        };
        let own = [
            (ALERT_NAME, Some(name.as_str())),
            ("cluster", Some(trigger.cluster.as_str())),
            ("node", node.as_ref().map(Name::as_str)),
            ("counter", counter),
            ("jvm", jvm),
            ("instance", instance),
            ("no_data", matches!(subject, Subject::Silence { .. }).then_some("true")),
        ];
        let mut labels: BTreeMap<_, _> = rscaler_model::pack_labels::without(&object.meta.labels);
        labels
            .extend(own.into_iter().filter_map(|(name, value)| Some((name.to_string(), value?.to_string()))));
        let mut alert = Alert::new(labels, None);
        alert.node = node;
        alert.cluster = Some(trigger.cluster.clone());
        Some(Arc::new(alert))
    }

    /// The alert of a subject, with its present value.
    pub(crate) fn alert_of(&self, name: &Name, subject: &Subject) -> Option<Arc<Alert>> {
        let identity = self.identify(name, subject)?;
        let Some((trigger, watch)) = self.conditions_of(name).zip(self.triggers.watching.watches.get(name))
        else {
            return Some(identity);
        };
        let evidence = watch.present_evidence(subject);
        let value = firing::compared(trigger, &evidence).first().and_then(|(sample, _)| sample.value);
        let identity = Arc::unwrap_or_clone(identity);
        let summary = firing::why(trigger, identity.node.as_ref(), &evidence, Some(self))
            + &versioned::words_of_plugins(self, name, identity.node.as_ref());
        let mut alert = Alert::new(identity.labels, value);
        alert.unmeasured_since = versioned::unmeasured_since(self, name, subject);
        alert.annotations.insert("summary".to_string(), summary);
        alert.node = identity.node;
        alert.cluster = identity.cluster;
        Some(Arc::new(alert))
    }

    /// The series whose graph a message shows for a subject.
    pub(crate) fn series_of_subject(&self, name: &Name, subject: &Subject) -> Option<SeriesKey> {
        let evidence = self.triggers.watching.watches.get(name)?.present_evidence(subject);
        evidence.into_iter().next().map(|sample| sample.series)
    }
}
