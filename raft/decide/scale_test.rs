#![allow(clippy::unwrap_used)]
use super::*;
use rscaler_model::{MeasureSource, Name, Operator};

const HOUR: Duration = Duration::from_secs(3600);
const NOW: Timestamp = Timestamp(1000 * 3_600_000);

fn measure() -> ScalingMeasure {
    ScalingMeasure {
        source: MeasureSource::Counter { counter: Name::new("queue").unwrap(), instance: None },
        aggregate: Aggregate::Avg,
    }
}

fn target() -> ScalingRule {
    ScalingRule::Target { measure: measure(), value: 2.0 }
}

fn above(threshold: f64, change: ScalingChange) -> ScalingRule {
    ScalingRule::Step { measure: measure(), op: Operator::Greater, threshold, hold: Duration::ZERO, change }
}

fn below(threshold: f64, change: ScalingChange) -> ScalingRule {
    ScalingRule::Step { measure: measure(), op: Operator::Less, threshold, hold: Duration::ZERO, change }
}

fn decided(rules: &[(ScalingRule, Option<f64>)]) -> (Verdict, Option<ScalingDecision>) {
    decided_by(rules, decide)
}

/// Decides for ten nodes, without cooldowns. A week ago, 15 were needed in the next hour.
fn decided_by(
    rules: &[(ScalingRule, Option<f64>)],
    decide: impl Fn(&Situation<'_>) -> Verdict,
) -> (Verdict, Option<ScalingDecision>) {
    let policy = ScalingPolicy {
        cluster: Name::new("web").unwrap(),
        min: 2,
        max: 20,
        deploy: Name::new("add").unwrap(),
        remove: None,
        rules: rules.iter().map(|(rule, _)| rule.clone()).collect(),
        cooldown_out: Duration::ZERO,
        cooldown_in: Duration::ZERO,
        warm_up: Duration::ZERO,
        replace_unreachable: None,
        dry_run: false,
        balancers: Vec::new(),
        unhealthy: None,
        unhealthy_for: None,
        busy: None,
        interval: None,
    };
    let mut row = Scaling { desired: 10, ..Scaling::default() };
    row.demand.record(NOW - HOUR * (7 * 24 - 1), 15);
    let readings = rules.iter().map(|(_, reading)| *reading).collect();
    let situation = Situation {
        policy: &policy,
        row: &row,
        now: NOW,
        serving: 10,
        is_changing: false,
        removable: 10,
        readings,
        sampled: Vec::new(),
        sharing: 0,
    };
    let verdict = decide(&situation);
    let decision = verdict.decision(&situation);
    (verdict, decision)
}

#[test]
fn it_grows_if_any_rule_asks_and_shrinks_only_if_all_agree() {
    use ScalingChange::{Add, AddPercent, Remove, RemovePercent};
    let steps =
        |value| vec![(above(100.0, Add(1)), Some(value)), (above(200.0, AddPercent(45)), Some(value))];
    let fewer = || (below(5.0, Remove(3)), Some(1.0));
    let cases = [
        ("no breach", steps(100.0), 10),
        ("a small breach", steps(101.0), 11),
        ("a large breach", steps(201.0), 15),
        ("not beyond max", vec![(above(1.0, Add(50)), Some(2.0))], 20),
        ("not below min", vec![(below(5.0, RemovePercent(100)), Some(1.0))], 2),
        ("one wants more", vec![fewer(), (target(), Some(3.0))], 15),
        ("one is content", vec![fewer(), (target(), Some(2.0))], 10),
        ("one has no data", vec![fewer(), (target(), None)], 10),
        ("one is not calm yet", vec![(below(5.0, Remove(3)), Some(9.0)), (target(), Some(0.5))], 10),
        ("one of two steps is enough", vec![fewer(), (below(0.5, Remove(5)), Some(1.0))], 7),
        ("both want fewer", vec![fewer(), (target(), Some(0.5))], 7),
    ];
    for (name, rules, expected) in cases {
        assert_eq!(decided(&rules).0.desired, expected, "{name}");
    }
}

#[test]
fn a_calm_queue_does_not_speak_for_another_of_the_same_metric() {
    let idle = |queue: &str| ScalingRule::Step {
        measure: ScalingMeasure {
            source: MeasureSource::Expression(format!("queue_length{{name='{queue}'}}")),
            aggregate: Aggregate::Avg,
        },
        op: Operator::Less,
        threshold: 5.0,
        hold: Duration::ZERO,
        change: ScalingChange::Remove(3),
    };
    let rules = [(idle("mail"), Some(1.0)), (idle("video"), Some(900.0))];
    let desired = |level| decided_by(&rules, |situation| decide_with(situation, &[], level)).0.desired;
    assert_eq!([level::SCALING, level::ROTATION].map(desired), [7, 10]);
}

#[test]
fn a_decision_says_what_each_rule_saw_and_claims_nothing_false() {
    let rules = [(above(100.0, ScalingChange::Add(1)), Some(3.0)), (target(), Some(0.5))];
    let decision = decided(&rules).1.unwrap();
    assert!(decision.reason.contains("is 3, which is not > 100"), "{}", decision.reason);
    let inputs: Vec<_> =
        decision.inputs.iter().map(|input| (&*input.rule, input.value, input.want)).collect();
    assert_eq!(
        inputs,
        [
            ("avg of queue > 100", Some(3.0), Want::Nothing),
            ("avg of queue near 2", Some(0.5), Want::Nodes(3))
        ]
    );
    assert_eq!(decided(&[(target(), None)]).0.held, Some(Held::NoData(0)));
}

#[test]
fn a_forecast_is_advice_unless_it_may_act_and_does_not_learn_from_itself() {
    for (ahead, act, want, desired) in [
        (HOUR, false, Want::Advice(15), 10),
        (HOUR, true, Want::Nodes(15), 15),
        (HOUR / 2, true, Want::Nothing, 10),
    ] {
        let (verdict, _) = decided(&[(ScalingRule::Forecast { ahead, act }, None), (target(), Some(2.0))]);
        assert_eq!((verdict.wants[0], verdict.desired, verdict.needed), (want, desired, Some(10)));
    }
}
