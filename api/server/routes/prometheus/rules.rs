//! Rules and alerts as Prometheus lists them.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::RuleHealth;
use rscaler_labels::Matcher;
use rscaler_model::{Kind, Name, Phase, StoredRule, Timestamp};
use rscaler_state::ActiveAlert;
use rscaler_types::{ResourceRef, Time};
use serde_json::{Value, json};

use super::form::{self, Form};
use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::reply;
use crate::routes::triggers::alerts::{of_each_trigger, visible};

/// The file name that is reported for all rules. Rules are not stored in files, but clients require this field.
const FILE: &str = "rscaler";

pub(super) async fn alerts(request: Request) -> Answer {
    let caller = request.caller()?;
    let alerts: Vec<Value> = of_each_trigger(&request, |state, trigger| visible(state, caller, trigger))
        .iter()
        .map(alert)
        .collect();
    reply::ok(&json!({"status": "success", "data": {"alerts": alerts}}))
}

pub(super) async fn rules(mut request: Request) -> Answer {
    let form = Form::of(&mut request).await?;
    let kinds: &[Kind] = match form.text("type").map(str::to_lowercase).as_deref() {
        None | Some("") => &[Kind::Counter, Kind::Trigger],
        Some("alert") => &[Kind::Trigger],
        Some("record") => &[Kind::Counter],
        Some(_) => return Err(form::invalid("type", "give `alert` or `record`")),
    };
    let selectors: Result<Vec<_>, _> = form.all("match[]").map(rscaler_promql::parse_selector).collect();
    let selectors = selectors.map_err(|error| form::invalid("match[]", error.to_string()))?;
    let caller = request.caller()?;
    let handle = request.ctx.handle();
    let objects: Vec<_> = handle.read(|state| {
        let all = kinds.iter().flat_map(|kind| {
            state.objects_of(*kind).map(|(name, object)| (*kind, name.clone(), Arc::clone(object)))
        });
        all.filter(|(kind, name, _)| {
            caller.has_for(state, rscaler_access::QUERY, &ResourceRef::Object(*kind, name.clone()))
        })
        .collect()
    });
    let now = request.ctx.now();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (kind, name, object) in &objects {
        let Some(rule) = StoredRule::of(name, object) else { continue };
        let group = rule.rule.group.as_deref().unwrap_or(name.as_str());
        let labels = rule.series_labels();
        let is_selected =
            selectors.is_empty() || selectors.iter().any(|matchers| matches_all(matchers, &labels));
        if is_selected
            && is_asked(&form, "rule_name[]", rule.name)
            && is_asked(&form, "rule_group[]", group)
            && is_asked(&form, "file[]", FILE)
        {
            let shown = show(&request, *kind, name, &rule, form.text("exclude_alerts") == Some("true"), now);
            groups.entry((group, rule.interval)).or_default().push((
                rule.rule.position,
                rule.rule.limit,
                shown?,
            ));
        }
    }
    let groups = groups.into_iter().map(|((name, interval), mut rules)| {
        rules.sort_by_key(|(position, ..)| *position);
        let limit = rules.iter().filter_map(|(_, limit, _)| *limit).max().unwrap_or(0);
        let rules: Vec<_> = rules.into_iter().map(|(.., rule)| rule).collect();
        json!({"name": name, "file": FILE, "rules": rules, "interval": interval.as_secs(), "limit": limit,
            "evaluationTime": 0, "lastEvaluation": Time(now)})
    });
    reply::ok(&json!({"status": "success", "data": {"groups": Vec::from_iter(groups)}}))
}

/// Whether the parameter `key` has this name among its values, or is not given.
fn is_asked(form: &Form, key: &str, name: &str) -> bool {
    form.all(key).next().is_none() || form.all(key).any(|asked| asked == name)
}

fn matches_all(matchers: &[Matcher], labels: &BTreeMap<String, String>) -> bool {
    matchers.iter().all(|matcher| matcher.matches(labels.get(matcher.name()).map_or("", String::as_str)))
}

/// Converts a rule to Prometheus's format. The time and duration of its last evaluation are unknown, because an evaluation that changes
/// nothing is not recorded.
fn show(
    request: &Request,
    kind: Kind,
    name: &Name,
    rule: &StoredRule<'_>,
    excludes_alerts: bool,
    now: Timestamp,
) -> Result<Value, rscaler_types::Problem> {
    let caller = request.caller()?;
    let (progress, alerts) = request.ctx.handle().read(|state| {
        (
            state.rule_progress(kind, name).cloned(),
            rule.trigger.map(|_| visible(state, caller, name)).unwrap_or_default(),
        )
    });
    let mut labels = rule.series_labels();
    labels.retain(|name, _| name != rscaler_model::ALERT_NAME || rule.trigger.is_none());
    let mut shown = json!({"name": rule.name, "query": rule.rule.expr, "labels": labels, "type": "recording", "health": "ok",
        "evaluationTime": 0, "lastEvaluation": Time(now)});
    match progress.as_ref().map(|progress| &progress.health) {
        None => shown["health"] = "unknown".into(),
        Some(RuleHealth::Failed(why)) => {
            (shown["health"], shown["lastError"]) = ("err".into(), why.as_str().into())
        }
        Some(RuleHealth::Ok | RuleHealth::Unmatched(_) | RuleHealth::Partial(_)) => {}
    }
    let Some((trigger, expression)) = rule.trigger else { return Ok(shown) };
    let worst = alerts.iter().map(|active| active.phase).max_by_key(|phase| phase.is_active());
    shown["type"] = "alerting".into();
    shown["state"] = worst.map_or("inactive", state).into();
    shown["duration"] = trigger.hold.as_secs().into();
    shown["keepFiringFor"] = expression.keep_firing.as_secs().into();
    shown["annotations"] = json!(expression.annotations);
    shown["alerts"] = if excludes_alerts { json!([]) } else { alerts.iter().map(alert).collect() };
    Ok(shown)
}

fn state(phase: Phase) -> &'static str {
    if phase.is_active() { "firing" } else { "pending" }
}

fn alert(ActiveAlert { phase, alert, .. }: &ActiveAlert) -> Value {
    let active_at = match *phase {
        Phase::Firing { held_since, .. } | Phase::Recovering { held_since, .. } => held_since,
        pending => pending.since().unwrap_or_default(),
    };
    let mut shown = json!({"labels": alert.labels, "annotations": alert.annotations, "state": state(*phase),
        "activeAt": Time(active_at), "value": with_exponent(alert.value().unwrap_or(f64::NAN))});
    if let Phase::Recovering { from, .. } = phase {
        shown["keepFiringSince"] = json!(Time(*from));
    }
    shown
}

/// Formats a number with a signed exponent of at least two digits, such as `9.3e+01`.
fn with_exponent(value: f64) -> String {
    let text = format!("{value:e}");
    match text.split_once('e').and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?))) {
        Some((digits, exponent)) => format!("{digits}e{exponent:+03}"),
        None if value.is_nan() => text,
        None => if value > 0.0 { "+Inf" } else { "-Inf" }.to_string(),
    }
}
