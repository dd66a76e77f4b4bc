//! Finds the runs that a request to a webhook asks for: whether it is selected, its values, and what identifies it.

use std::time::Duration;

use rscaler_command::Delivery;
use rscaler_model::secrets::sha256;
use rscaler_model::{DAY, Job, JobChoices, JobWebhook, matches_any};
use rscaler_types::{Argument, Arguments, Problem};
use serde_json::Value;
use warp::http::HeaderMap;

use super::sender::header;
use crate::request::json_of;

/// The headers in which senders identify a delivery, with the same value in each repetition. The first is signed.
const ID_HEADERS: [&str; 4] = ["webhook-id", "x-github-delivery", "idempotency-key", "x-gitlab-event-uuid"];
/// How long the id of a delivery is remembered. GitHub lets people deliver a request again for three days.
const ID_KEPT: Duration = Duration::from_secs(7 * DAY.as_secs());
/// If a request has no id, the same body counts as a repetition for this long. After that, it counts as a new request.
const BODY_KEPT: Duration = Duration::from_secs(600);
/// The longest text that is compared with patterns.
const COMPARED_BYTES_MAX: usize = 4096;
/// A large body may have at most this many values. An object or a list counts as several, because it takes more memory.
const VALUES_MAX: usize = 2_000_000;
const VALUES_PER_CONTAINER: usize = 20;

/// A request to a webhook.
pub(super) struct Payload {
    body: Value,
    /// The type of event that GitHub or GitLab reports.
    event: Option<String>,
    delivery: Delivery,
}

/// A run that a request asks for.
pub(super) struct RequestedRun {
    pub(super) with: Arguments,
    pub(super) choices: JobChoices,
    pub(super) delivery: Delivery,
}

/// Why a valid request starts no run. The sender gets this reason in a successful response.
#[derive(Debug, thiserror::Error)]
pub(super) enum Ignored {
    #[error("a ping starts no run; the secret is right")]
    Ping,
    #[error("the webhook takes only these events: {}", .accepted.join(", "))]
    OtherEvent { accepted: Vec<String> },
    #[error("a deleted ref starts no run, unless `match` has `deleted: \"true\"`")]
    DeletedRef,
    #[error("no alert fires")]
    NoFiringAlert,
    #[error("the body has no field `{path}`")]
    MissingField { path: String },
    #[error("`{path}` is not {}", .patterns.join(" or "))]
    NoMatch { path: String, patterns: Vec<String> },
}

/// A run, or why the webhook does not select it. An error if it is selected, but lacks a value.
type Selection = Result<Result<RequestedRun, Ignored>, Problem>;

impl Payload {
    pub(super) fn read(headers: &HeaderMap, bytes: &[u8]) -> Result<Payload, Problem> {
        // By default, GitHub sends a form with the JSON in one field.
        let field = bytes.starts_with(b"payload=").then(|| form_urlencoded::parse(bytes).next()).flatten();
        let body = match field {
            Some((_, json)) => parse(json.as_bytes())?,
            None if bytes.is_empty() => Value::Null,
            None => parse(bytes)?,
        };
        let delivery = match ID_HEADERS.iter().find_map(|name| header(headers, name)) {
            Some(id) => Delivery { ids: vec![id_of(&[b"id/", id.as_bytes()])], kept_for: ID_KEPT },
            None => Delivery { ids: vec![id_of(&[b"body/", bytes])], kept_for: BODY_KEPT },
        };
        let event =
            header(headers, "x-github-event").or(header(headers, "x-gitlab-event")).map(str::to_string);
        Ok(Payload { body, event, delivery })
    }

    /// Whether the request comes from Alertmanager.
    pub(super) fn has_alerts(&self) -> bool {
        self.body["groupKey"].is_string() && self.body["alerts"].is_array()
    }

    pub(super) fn select(&self, job: &Job) -> Vec<Selection> {
        let Some(webhook) = &job.webhook else { return Vec::new() };
        match self.event.as_deref() {
            Some("ping") => return ignored(Ignored::Ping),
            _ if webhook.events.is_empty() => {}
            Some(event) if is_among(&webhook.events, event) => {}
            _ => return ignored(Ignored::OtherEvent { accepted: webhook.events.clone() }),
        }
        let is_deletion = self.event.as_deref() == Some("delete") || deletes_ref(&self.body) == Some(true);
        if is_deletion && !asks_for_deletions(webhook, self.event.as_deref()) {
            return ignored(Ignored::DeletedRef);
        }
        if !self.has_alerts() {
            return vec![Fields { body: &self.body, alert: None }.select(
                job,
                webhook,
                self.delivery.clone(),
            )];
        }
        self.select_alerts(job, webhook)
    }

    /// Selects the runs for a body that has alerts: one for each alert if the webhook reads `alert`, otherwise one for all.
    fn select_alerts(&self, job: &Job, webhook: &JobWebhook) -> Vec<Selection> {
        let mut paths = webhook.conditions.keys().chain(webhook.with.values()).chain(&webhook.reference);
        let is_for_each = paths.any(|path| parts(path)[0] == "alert");
        let asks_for_status = webhook
            .conditions
            .keys()
            .any(|path| matches!(parts(path).join(".").as_str(), "status" | "alert.status"));
        let alerts = self.body["alerts"].as_array().into_iter().flatten();
        let is_chosen = |alert: &&Value| match (is_for_each, asks_for_status) {
            (true, true) => true,
            (false, true) => alert["status"] == self.body["status"],
            (_, false) => alert["status"] == "firing",
        };
        let alerts: Vec<&Value> = alerts.filter(is_chosen).collect();
        // Keep only the chosen alerts in the body, so that `alerts.0` does not refer to a resolved alert.
        let mut body = self.body.clone();
        body["alerts"] = alerts.iter().copied().cloned().collect();
        let select = |alerts: &[&Value], alert| {
            Fields { body: &body, alert }.select(job, webhook, delivery_of(alerts))
        };
        match alerts.len() {
            0 => ignored(Ignored::NoFiringAlert),
            count if count > Delivery::IDS_MAX => {
                vec![Err(Problem::too_large(format!(
                    "at most {} alerts at once: set `max_alerts`",
                    Delivery::IDS_MAX
                )))]
            }
            _ if is_for_each => alerts.iter().map(|alert| select(&[alert], Some(*alert))).collect(),
            _ => vec![select(&alerts, None)],
        }
    }
}

fn ignored(reason: Ignored) -> Vec<Selection> {
    vec![Ok(Err(reason))]
}

/// Parses a body. It is refused if the parsed values would take many times as much memory as its text.
fn parse(json: &[u8]) -> Result<Value, Problem> {
    if json.len() > super::USUAL_BYTES_MAX && json.iter().copied().map(values_for).sum::<usize>() > VALUES_MAX
    {
        return Err(Problem::too_large("the body has too many values: send fewer, or at most 1 MiB"));
    }
    json_of(json)
}

/// How many values a byte of JSON counts as.
fn values_for(byte: u8) -> usize {
    match byte {
        b'{' | b'[' => VALUES_PER_CONTAINER,
        b',' => 1,
        _ => 0,
    }
}

/// Whether a push deletes its ref. `None` if it is no push. GitHub says so, while GitLab and Gitea send a commit of zeros.
fn deletes_ref(body: &Value) -> Option<bool> {
    body["ref"].as_str()?;
    body["deleted"].as_bool().or_else(|| body["after"].as_str().map(is_null_commit))
}

fn is_null_commit(commit: &str) -> bool {
    commit.len() >= 40 && commit.bytes().all(|digit| digit == b'0')
}

/// Whether a webhook is configured to handle the deletion of refs. If so, its filters decide whether a deletion starts a run.
fn asks_for_deletions(webhook: &JobWebhook, event: Option<&str>) -> bool {
    let names_field =
        webhook.conditions.keys().chain(webhook.with.values()).any(|path| is_field(path, "deleted"));
    let mut commits =
        webhook.conditions.iter().filter(|(path, _)| is_field(path, "after")).flat_map(|(_, all)| all);
    let names_event = event == Some("delete") && webhook.events.iter().any(|event| event == "delete");
    names_field || names_event || commits.any(|pattern| pattern.starts_with('0'))
}

fn is_field(path: &str, field: &str) -> bool {
    parts(path) == [field]
}

/// Identifies a delivery by its alerts, because Alertmanager sends no ids. It sends the same alerts again at each interval, from each of
/// its peers, and whenever their group changes.
fn delivery_of(alerts: &[&Value]) -> Delivery {
    Delivery { ids: alerts.iter().map(|alert| id_of_alert(alert)).collect(), kept_for: ID_KEPT }
}

fn id_of_alert(alert: &Value) -> u128 {
    let fields = [&alert["fingerprint"], &alert["labels"], &alert["startsAt"], &alert["status"]];
    id_of(&[b"alert/", serde_json::json!(fields).to_string().as_bytes()])
}

fn id_of(parts: &[&[u8]]) -> u128 {
    sha256(parts).into_iter().take(16).fold(0, |id, byte| id << 8 | u128::from(byte))
}

fn is_among(patterns: &[String], text: &str) -> bool {
    text.len() <= COMPARED_BYTES_MAX && matches_any(patterns, text)
}

/// The keys of a path. One that begins with `/` is a JSON pointer, for keys that have dots.
fn parts(path: &str) -> Vec<String> {
    match path.strip_prefix('/') {
        Some(pointer) => pointer.split('/').map(|key| key.replace("~1", "/").replace("~0", "~")).collect(),
        None => path.split('.').map(str::to_string).collect(),
    }
}

/// The parts of a request that the paths in a webhook's definition can refer to.
struct Fields<'a> {
    body: &'a Value,
    /// The alert that the run is for.
    alert: Option<&'a Value>,
}

impl Fields<'_> {
    fn select(&self, job: &Job, webhook: &JobWebhook, delivery: Delivery) -> Selection {
        for (path, patterns) in &webhook.conditions {
            let Some(text) = self.text(path)? else {
                return Ok(Err(Ignored::MissingField { path: path.clone() }));
            };
            if !is_among(patterns, &text) {
                return Ok(Err(Ignored::NoMatch { path: path.clone(), patterns: patterns.clone() }));
            }
        }
        let mut with = Arguments::new();
        for (name, path) in &webhook.with {
            match self.text(path)? {
                Some(text) => _ = with.insert(name.clone(), Argument::Text(text)),
                None if job
                    .parameters
                    .iter()
                    .any(|parameter| parameter.name == *name && parameter.default.is_some()) => {}
                None => return Err(missing_field(path, &format!("the value of `{name}`"))),
            }
        }
        let reference = webhook
            .reference
            .as_ref()
            .map(|path| self.text(path)?.ok_or_else(|| missing_field(path, "the ref")));
        let choices = JobChoices { reference: reference.transpose()?, ..JobChoices::default() };
        Ok(Ok(RequestedRun { with, choices, delivery }))
    }

    /// Returns the field at `path` as text, or `None` if the field is missing or `null`.
    fn text(&self, path: &str) -> Result<Option<String>, Problem> {
        let parts = parts(path);
        let (root, keys) = match self.alert {
            Some(alert) if parts[0] == "alert" => (alert, &parts[1..]),
            _ => (self.body, &parts[..]),
        };
        let found = keys.iter().try_fold(root, |value, key| match value {
            Value::Array(items) => items.get(key.parse::<usize>().ok()?),
            other => other.get(key),
        });
        match found {
            None if path == "ref_name" => Ok(self.body["ref"].as_str().map(short_ref)),
            None if parts == ["deleted"] => {
                Ok(deletes_ref(self.body).map(|is_deleted| is_deleted.to_string()))
            }
            None | Some(Value::Null) => Ok(None),
            Some(Value::String(text)) => Ok(Some(text.clone())),
            // Refuse fractions, because parsing the JSON has already changed them: the version 1.10 has become 1.1.
            Some(Value::Number(number)) if number.is_f64() => Err(Problem::field(
                "",
                format!("`{path}` is a number with a fraction: send it in quotes, so that it stays as it is"),
            )),
            Some(plain @ (Value::Bool(_) | Value::Number(_))) => Ok(Some(plain.to_string())),
            Some(_) => Err(Problem::field(
                "",
                format!("`{path}` has several values: name one of them in the job's webhook"),
            )),
        }
    }
}

fn missing_field(path: &str, purpose: &str) -> Problem {
    Problem::field("", format!("the body has no field `{path}`, which is {purpose}"))
}

fn short_ref(reference: &str) -> String {
    reference
        .strip_prefix("refs/heads/")
        .or(reference.strip_prefix("refs/tags/"))
        .unwrap_or(reference)
        .to_string()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    /// For each run that the request asks for: its value and its ids, or the reason for none.
    fn selected(
        conditions: &[(&str, &str)],
        path: &str,
        body: &str,
    ) -> Vec<Result<(String, Vec<u128>), String>> {
        let webhook = JobWebhook {
            secret: None,
            events: Vec::new(),
            conditions: conditions
                .iter()
                .map(|(path, pattern)| (path.to_string(), vec![pattern.to_string()]))
                .collect(),
            with: [("value".to_string(), path.to_string())].into(),
            reference: None,
        };
        let rscaler_model::Spec::Job(job) = rscaler_state::testing::job(|job| job.webhook = Some(webhook))
        else {
            panic!()
        };
        let show = |selection: Selection| {
            let selected = selection.map_err(|problem| problem.detail)?;
            let RequestedRun { with, delivery, .. } = selected.map_err(|reason| reason.to_string())?;
            Ok((json!(with["value"]).as_str().unwrap().to_string(), delivery.ids))
        };
        Payload::read(&HeaderMap::new(), body.as_bytes())
            .unwrap()
            .select(&job)
            .into_iter()
            .map(show)
            .collect()
    }

    #[test]
    fn fields_select_and_give_values_as_they_were_sent() {
        let body = r#"{"ref": "refs/tags/v1.10", "deleted": false, "n": 7, "f": 1.10, "a.b": "$(x)", "list": [{"id": "c"}]}"#;
        let value =
            |conditions: &[_], path| selected(conditions, path, body).remove(0).map(|(value, _)| value);
        for (path, expected) in [("ref_name", "v1.10"), ("n", "7"), ("/a.b", "$(x)"), ("list.0.id", "c")] {
            assert_eq!(
                value(&[("ref", "refs/tags/v*"), ("deleted", "false")], path),
                Ok(expected.to_string())
            );
        }
        assert_eq!(value(&[("ref", "refs/heads/*")], "n"), Err("`ref` is not refs/heads/*".to_string()));
        for (path, why) in [("f", "in quotes"), ("list", "several values"), ("missing", "no field `missing`")]
        {
            assert!(value(&[], path).unwrap_err().contains(why), "{path}");
        }
        assert_eq!(selected(&[], "a", "payload=%7B%22a%22%3A%22b+c%22%7D")[0].as_ref().unwrap().0, "b c");
    }

    #[test]
    fn a_deleted_ref_starts_a_run_only_if_the_webhook_asks_for_that() {
        let pushed = json!({"ref": "refs/tags/v1", "after": "1".repeat(40)});
        let of_gitlab = json!({"ref": "refs/tags/v1", "after": "0".repeat(40)});
        let of_github = json!({"ref": "refs/tags/v1", "after": "0".repeat(40), "deleted": true});
        for (condition, expected) in [
            (("ref", "refs/tags/*"), [true, false, false]),
            (("after", "*"), [true, false, false]),
            (("deleted", "false"), [true, false, false]),
            (("deleted", "true"), [false, true, true]),
            (("after", "0000*"), [false, true, true]),
            (("deleted", "*"), [true, true, true]),
        ] {
            let starts = |body: &Value| selected(&[condition], "ref_name", &body.to_string())[0].is_ok();
            assert_eq!([&pushed, &of_gitlab, &of_github].map(starts), expected, "{condition:?}");
        }
    }

    #[test]
    fn a_large_body_of_tiny_objects_is_not_parsed() {
        let body = format!("[{}0]", r#"{"a":0},"#.repeat(200_000));
        assert_eq!(parse(body.as_bytes()).unwrap_err().status, 413);
    }

    #[test]
    fn alerts_are_known_again_in_a_changed_group_and_resolved_ones_start_nothing() {
        let alert = |host: &str, status: &str| json!({"status": status, "labels": {"host": host}, "startsAt": "2026-01-01T00:00:00Z"});
        let group = |status: &str, alerts: &[Value]| {
            json!({"groupKey": "g", "status": status, "alerts": alerts}).to_string()
        };
        let both = group("firing", &[alert("a", "firing"), alert("b", "firing")]);
        let later = group("firing", &[alert("a", "resolved"), alert("b", "firing")]);
        let each = selected(&[], "alert.labels.host", &both);
        assert_eq!(each.iter().map(|run| &run.as_ref().unwrap().0).collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(selected(&[], "alert.labels.host", &later), each[1..]);
        let ids = |body| selected(&[], "groupKey", body).remove(0).unwrap().1;
        assert_eq!(ids(&later), ids(&both)[1..]);
        let over = group("resolved", &[alert("b", "resolved")]);
        assert_eq!(selected(&[], "groupKey", &over), [Err("no alert fires".to_string())]);
        assert!(selected(&[("status", "resolved")], "groupKey", &over)[0].is_ok());
    }
}
