//! Triggers with an expression, and what a peer would report of them.

use std::collections::BTreeMap;

use super::*;
use rscaler_command::{Evaluation, RuleHealth};

/// Watches all clusters every ten seconds, and has neither steps nor receivers.
pub fn expression(change: impl FnOnce(&mut Trigger)) -> Spec {
    let source = TriggerSource::Expression(Expression {
        rule: Rule { expr: "disk > 90".to_string(), ..Rule::default() },
        clusters: vec![ClusterSelector::All],
        interval: secs(10),
        keep_firing: Duration::ZERO,
        annotations: BTreeMap::new(),
    });
    let mut trigger = Trigger { per: Per::Series, ..Trigger::new(source) };
    change(&mut trigger);
    Spec::Trigger(Box::new(trigger))
}

/// A receiver that keeps an alert for each key. It needs the secret `key`.
pub fn pager() -> Spec {
    let Spec::Action(mut action) = webhook() else { panic!("it is an action") };
    let ActionKind::Webhook(webhook) = &mut Arc::make_mut(&mut action).kind else {
        panic!("it is a webhook")
    };
    webhook.preset = Some(Preset::Pagerduty);
    webhook.token = Some(Value::Secret(name("key")));
    Spec::Action(action)
}

/// The same trigger with limits on its runs.
pub fn rate_limited(trigger: Spec, at_once: Option<u32>, give_up: Option<GiveUp>) -> Spec {
    let Spec::Trigger(trigger) = trigger else { panic!("{trigger:?} is no trigger") };
    Spec::Trigger(Box::new(Trigger { at_once, give_up, ..*trigger }))
}

pub fn built_in_triggers() -> impl Iterator<Item = &'static Name> {
    crate::triggers::built_in::TRIGGERS.keys()
}

impl Driver {
    /// The evaluation of a trigger that has these results now. Labels are written as `node=web01 mountpoint=/var`.
    pub fn evaluation(&self, trigger: &str, results: &[(&str, f64)]) -> Evaluation {
        let trigger = name(trigger);
        let result = |(text, value): &(&str, f64)| {
            let pairs = text.split_whitespace().filter_map(|pair| pair.split_once('='));
            let mut alert =
                Alert::new(pairs.map(|(name, value)| (name.into(), value.into())).collect(), Some(*value));
            alert.node = Name::new(alert.label("node")).ok().filter(|node| self.state.node(node).is_some());
            alert.cluster = alert.node.as_ref().map(|node| self.state.node(node).unwrap().cluster.clone());
            (u64::from_be_bytes(*rscaler_codec::fingerprint(text).first_chunk().unwrap()), Arc::new(alert))
        };
        let present: Vec<_> = results.iter().map(result).collect();
        let known = self.state.phases_of(&trigger).filter_map(|(subject, _)| match subject {
            Subject::Result { id, .. } => Some(*id),
            _ => None,
        });
        let absent = known.filter(|id| present.iter().all(|(other, _)| other != id)).collect();
        let meta = &self.state.object(Kind::Trigger, &trigger).unwrap().meta;
        let version = (meta.uid, meta.version);
        let at = self.state.clock().wall;
        Evaluation { rule: (Kind::Trigger, trigger), version, at, health: RuleHealth::Ok, present, absent }
    }

    /// Lets a second pass, and applies that evaluation.
    pub fn evaluate(&mut self, trigger: &str, results: &[(&str, f64)]) {
        self.pass(1000);
        self.apply(Command::Evaluated(vec![self.evaluation(trigger, results)])).unwrap();
    }

    /// The same for an evaluation that fails.
    pub fn fail_evaluation(&mut self, trigger: &str) {
        self.pass(1000);
        let health = RuleHealth::Failed("two series match".to_string());
        let failed = Evaluation { health, absent: Vec::new(), ..self.evaluation(trigger, &[]) };
        self.apply(Command::Evaluated(vec![failed])).unwrap();
    }

    /// Pushes samples of `load1` for now: node, instance, value.
    pub fn push_instances(&mut self, samples: &[(&str, &str, f64)]) {
        let at = self.state.clock().wall.0;
        let key = |(node, instance, _): &(&str, &str, f64)| SeriesKey {
            counter: "load1".into(),
            node: (*node).into(),
            target_labels: None,
            own_labels: Some((*instance).into()),
        };
        let rows = samples.iter().zip(0..).map(|(sample, key)| SampleRow {
            series: RowSeries::New(key),
            at,
            value: sample.2,
        });
        let batch = SampleBatch {
            source: SampleSource::Push,
            keys: samples.iter().map(key).collect(),
            rows: rows.collect(),
        };
        self.apply(Command::Samples(batch)).unwrap();
    }

    /// Lets time pass, and delivers the messages that are due. Returns each with its receiver and its run.
    pub fn deliver(&mut self, seconds: u64) -> Vec<(Name, Arc<Notification>, RunId)> {
        let mut all = Vec::new();
        for _ in 0..seconds {
            self.pass(1000);
            let message = |task: &Arc<Task>| {
                let run = self.state.run(task.run)?;
                let Cause::Notification(message) = &run.cause else { return None };
                Some((task.id.0, (run.steps[0].action.clone()?, Arc::clone(message), run.id)))
            };
            let assigned = self.state.open_tasks().filter(|task| task.executor.is_some());
            for (task, message) in assigned.filter_map(message).collect::<Vec<_>>() {
                self.carry_out(task, EndingResult::Succeeded);
                all.push(message);
            }
        }
        all
    }

    /// Delivers messages like [`Self::deliver`], and returns each as `receiver: title: details`.
    pub fn deliver_as_text(&mut self, seconds: u64) -> Vec<String> {
        let text = |(to, message, _): (Name, Arc<Notification>, _)| {
            let details: Vec<_> = message.details.iter().map(|detail| detail.text.as_str()).collect();
            format!("{to}: {}: {}", message.title(), details.join(" | "))
        };
        self.deliver(seconds).into_iter().map(text).collect()
    }

    pub fn change_settings(&mut self, change: impl FnOnce(&mut Settings)) -> Outcome {
        let mut settings = Box::new(self.state.settings().clone());
        change(&mut settings);
        self.apply(Command::PutSettings { settings, version: None })
    }
}
