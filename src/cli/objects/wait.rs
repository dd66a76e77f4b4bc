//! `wait`: returns when objects are in a state, when a cluster has its size, or when the newest run of a job has ended.

use std::collections::HashMap;
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{ClusterScaling, Kind, Name};
use serde_json::Value;

use super::describe::newest_runs;
use super::selection::{Selection, Subject, SubjectParser};
use super::{explain, kind, live};
use crate::failure::{Done, Failure};
use crate::filter::jsonpath::Path;
use crate::output::{self, Format, field, printable};
use crate::runs::run::Timeout;
use crate::{complete, runs, suggest};

const INTERVAL: Duration = Duration::from_secs(1);
/// The default limit for a condition. A run has timeouts of its own, but a condition may never hold.
const CONDITION_TIMEOUT: Duration = Duration::from_mins(10);

#[derive(Args, Debug)]
#[command(mut_arg("timeout", |arg| arg.help("Stop waiting after this time, and exit with status 1. Default: 10m, and no limit for a run")))]
pub struct WaitArgs {
    /// The kind of the objects, or KIND/NAME. `wait run/12` waits for a run
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the objects. Default: all objects of the kind
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// FIELD=VALUE, `create` or `delete`. Default: state=ok; for a cluster, the size that its scaling policy wants; for a
    /// job or a schedule, the end of its newest run
    #[arg(long = "for", value_name = "CONDITION", value_parser = Condition::parse)]
    condition: Option<Condition>,
    // This flag has no effect, because it is the default. It is accepted because kubectl requires it.
    #[arg(long = "all", hide = true, conflicts_with = "names")]
    _all: bool,
    #[command(flatten)]
    timeout: Timeout,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Clone, Debug)]
enum Condition {
    Created,
    Deleted,
    Field { name: String, path: Path, value: String },
}

impl Condition {
    fn parse(text: &str) -> anyhow::Result<Condition> {
        let text = match text {
            "create" => return Ok(Condition::Created),
            "delete" => return Ok(Condition::Deleted),
            // Translate the conditions that are spelled as in kubectl.
            _ if text.eq_ignore_ascii_case("condition=ready") => "state=ok".to_string(),
            _ => text.trim_start_matches("jsonpath=").replacen("condition=", "state=", 1),
        };
        let (name, value) =
            text.rsplit_once('=').context("it takes FIELD=VALUE such as state=ok, `create` or `delete`")?;
        Ok(Condition::Field { name: name.to_string(), path: Path::parse(name)?, value: value.to_string() })
    }

    /// Returns why the condition does not hold yet, or `None` if it holds. `object` is `None` if the object does not exist.
    fn why_not(&self, object: Option<&Value>) -> Option<String> {
        match (self, object) {
            (Condition::Created, Some(_)) | (Condition::Deleted, None) => None,
            (Condition::Deleted, Some(_)) => Some("still exists".to_string()),
            (_, None) => Some("does not exist".to_string()),
            (Condition::Field { name, path, value }, Some(object)) => match path.text(object) {
                // `ok` also requires the host to be in service, because a host already answers before it is set up, and still does while it
                // is drained.
                found if found == *value && found == "ok" => {
                    live::transition(&object["status"]["stage"]).map(|transition| format!("is {transition}"))
                }
                found if found == *value => None,
                found if found.is_empty() => Some(format!("has no field {name}")),
                found => Some(format!("has {name}={found}")),
            },
        }
    }
}

pub(crate) async fn wait(client: &Client, format: Format, args: WaitArgs) -> Done {
    let objects = args.selection.objects(client, &args.kind, &args.names).await?;
    let kind = args.kind.kind();
    if objects.is_empty() {
        let is_met = matches!(args.condition, Some(Condition::Deleted));
        return if is_met { Ok(()) } else { Err(Failure::Status(1)) };
    }
    if objects.iter().any(|(other, _)| *other != kind) {
        return Err(Failure::Usage("wait for objects of one kind at a time".to_string()));
    }
    let names: Vec<Name> = objects.into_iter().map(|(_, name)| name).collect();
    let timeout = args.timeout.or(CONDITION_TIMEOUT);
    match (args.condition, kind) {
        (Some(condition), _) => timeout.limit(holds(client, kind, &names, &condition)).await?,
        (None, Kind::Job | Kind::Schedule) => {
            return args.timeout.limit(newest_runs_end(client, format, kind, &names)).await;
        }
        (None, Kind::Cluster | Kind::ScalingPolicy) => {
            timeout.limit(have_their_size(client, kind, &names)).await?
        }
        (None, Kind::Node | Kind::Trigger) => {
            let condition = Condition::parse("state=ok").map_err(Failure::usage)?;
            timeout.limit(holds(client, kind, &names, &condition)).await?;
        }
        (None, _) => return Err(Failure::Usage(format!("{} have no state: give --for", kind::plural(kind)))),
    }
    if format != Format::Table {
        return output::items(format, &names, &[]);
    }
    names.iter().try_for_each(|name| output::print_line(&format!("{kind}/{name} condition met")))
}

async fn newest_runs_end(client: &Client, format: Format, kind: Kind, names: &[Name]) -> Done {
    let mut ids = Vec::new();
    for name in names {
        client.get::<Value>(kind, name.as_str()).await?;
        let newest = newest_runs(client, kind, name, 1).await?.unwrap_or_default().pop();
        let id = newest.ok_or_else(|| Failure::Failed(format!("{kind}/{name} has no run to wait for")))?.id;
        eprintln!("run {id}");
        ids.push(id);
    }
    runs::attach(client, format, &ids, runs::printer::Streams::default()).await
}

/// Returns when the condition holds for all objects at once. Meanwhile it prints the first object that it waits for.
async fn holds(client: &Client, kind: Kind, names: &[Name], condition: &Condition) -> Done {
    check(client, kind, condition).await?;
    let mut last_printed = String::new();
    loop {
        let mut objects: Vec<Value> = client.list(kind, None, ITEMS_MAX).await?;
        live::add(client, kind, &mut objects).await?;
        let objects: HashMap<String, &Value> =
            objects.iter().map(|object| (field(object, "name"), object)).collect();
        if let Condition::Field { .. } = condition {
            // Fail if an object does not exist, so that a mistyped name is not waited for.
            for missing in names.iter().filter(|name| !objects.contains_key(name.as_str())) {
                client.get::<Value>(kind, missing.as_str()).await?;
            }
        }
        let unmet = names
            .iter()
            .find_map(|name| Some((name, condition.why_not(objects.get(name.as_str()).copied())?)));
        let Some((name, why)) = unmet else { return Ok(()) };
        pause(format!("waiting: {kind}/{name} {why}"), &mut last_printed).await;
    }
}

/// Waits until each of the clusters, or the cluster of each policy, has reached its desired number of hosts in service.
async fn have_their_size(client: &Client, kind: Kind, names: &[Name]) -> Done {
    let mut last_printed = String::new();
    for name in names {
        let object: Value = client.get(kind, name.as_str()).await?;
        let cluster = object["cluster"].as_str().unwrap_or(name.as_str());
        let mut scaling = client.scaling(cluster).await?;
        while let Some(why) = why_not_at_size(&scaling)? {
            pause(why, &mut last_printed).await;
            scaling = client.scaling(cluster).await?;
        }
        // These reasons are only warnings and are not waited for. One may last forever although the site works, for example if only an
        // exporter is broken.
        for reason in &scaling.reasons {
            eprintln!("warning: cluster/{cluster}: {}", printable(&reason.detail));
        }
    }
    Ok(())
}

fn why_not_at_size(scaling: &ClusterScaling) -> Result<Option<String>, Failure> {
    let ClusterScaling { cluster, actual, explanation, .. } = scaling;
    let desired = if scaling.dry_run { None } else { scaling.desired };
    let Some(desired) = desired else {
        return Err(Failure::Usage(format!(
            "no scaling policy sets the size of cluster `{cluster}`. To wait for its hosts, use `rscaler wait hosts --cluster {cluster}`"
        )));
    };
    if let Some(run) = scaling.failed_run {
        return Err(Failure::Failed(format!(
            "a new host of cluster `{cluster}` has failed: `rscaler logs {run} --failed` shows why. The policy tries again"
        )));
    }
    // A policy that was just saved has not applied its bounds yet.
    let desired = desired.max(scaling.min.unwrap_or(0)).min(scaling.max.unwrap_or(u32::MAX));
    let is_degraded = scaling.reasons.iter().any(|reason| reason.degraded);
    let is_settled =
        *actual == desired && !is_degraded && scaling.in_flight == 0 && scaling.renewal.is_none();
    let held = scaling
        .machines
        .iter()
        .find_map(|machine| Some(format!("{}: {}", machine.node, machine.waiting.as_ref()?.reason)));
    let why = held.as_ref().unwrap_or(explanation);
    Ok((!is_settled)
        .then(|| format!("waiting: cluster/{cluster} has {actual} of {desired} hosts in service. {why}")))
}

/// Prints the reason for the wait if it has changed, and sleeps until the next poll.
async fn pause(why: String, last_printed: &mut String) {
    if why != *last_printed {
        eprintln!("{}", printable(&why));
        *last_printed = why;
    }
    tokio::time::sleep(INTERVAL).await;
}

/// Fails if the condition names an unknown state or field, because it could then never hold.
async fn check(client: &Client, kind: Kind, condition: &Condition) -> Done {
    let Condition::Field { name, value, .. } = condition else { return Ok(()) };
    match name.trim_start_matches(['{', '.']).split(['.', '[', '}']).next().unwrap_or_default() {
        "state" => live::check_state(kind, value)?,
        field => {
            let api = client.openapi().await?;
            let mut known = explain::field_names(&api, kind);
            known.extend(live::FIELDS);
            if !known.contains(&field) {
                let kinds = kind::plural(kind);
                let advice = suggest::did_you_mean(field, known);
                let advice = advice.unwrap_or_else(|| format!("`rscaler explain {kinds}` lists the fields"));
                return Err(Failure::Usage(format!("{kinds} have no field `{field}`; {advice}")));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn a_cluster_has_its_size_only_without_a_degraded_host_or_a_change() {
        for (actual, in_flight, degraded, expected) in [
            (2, 0, false, None),
            (2, 0, true, Some("waiting: cluster/web has 2 of 2 hosts in service. Why.")),
            (2, 1, false, Some("waiting: cluster/web has 2 of 2 hosts in service. Why.")),
            (1, 0, false, Some("waiting: cluster/web has 1 of 2 hosts in service. Why.")),
        ] {
            let reason = json!({"reason": "of-a-later-release", "host": "a", "count": 1, "degraded": degraded, "detail": ""});
            let scaling: ClusterScaling = serde_json::from_value(json!({
                "cluster": "web", "desired": 2, "actual": actual, "coming": 0, "leaving": in_flight, "in_flight": in_flight,
                "explanation": "Why.", "dry_run": false, "reasons": [reason],
                "rules": [], "forecast": [], "decisions": [], "machines": [],
            }))
            .unwrap();
            assert_eq!(why_not_at_size(&scaling).unwrap().as_deref(), expected);
        }
    }
}
