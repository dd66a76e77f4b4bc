//! The live state of objects, which their documents don't have. Tables, filters and `wait` see it as two more fields:
//! `state` is one word, and `status` is all that the API reports.

use std::collections::{BTreeSet, HashMap};

use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{Kind, MachineStage};
use serde_json::Value;

use super::kind;
use crate::failure::{Done, Failure};
use crate::output::value;

pub(crate) const FIELDS: [&str; 2] = ["state", "status"];

/// Adds the live state to objects of one kind, if the kind has one.
pub(crate) async fn add(client: &Client, kind: Kind, objects: &mut [Value]) -> Done {
    let (name_field, statuses) = match kind {
        Kind::Node => ("node", value(&client.node_states().await?)?),
        Kind::Trigger => ("trigger", value(&client.trigger_states().await?)?),
        Kind::Job => ("name", value(&client.job_states().await?)?),
        Kind::Schedule => ("name", value(&client.schedule_states().await?)?),
        Kind::Project => ("project", value(&client.project_states(ITEMS_MAX).await?)?),
        _ => return Ok(()),
    };
    let statuses = statuses.as_array().into_iter().flatten();
    let statuses: HashMap<&str, &Value> =
        statuses.filter_map(|status| Some((status[name_field].as_str()?, status))).collect();
    for object in objects {
        let Some(&status) = object["name"].as_str().and_then(|name| statuses.get(name)) else { continue };
        object["state"] = match kind {
            Kind::Trigger if status["enabled"] == false => "disabled".into(),
            Kind::Job | Kind::Schedule => status["last_run"]["state"].clone(),
            _ => status["state"].clone(),
        };
        object["status"] = status.clone();
    }
    Ok(())
}

/// Returns `being added` or `being removed` for the stage of a host's machine, or `None` if it is in service.
pub(crate) fn transition(stage: &Value) -> Option<&'static str> {
    match serde_json::from_value(stage.clone()).ok()? {
        MachineStage::InService => None,
        MachineStage::Leaving => Some("being removed"),
        _ => Some("being added"),
    }
}

/// Why a host with this status is out of service, as an addition to its state.
pub(crate) fn remark(status: &Value) -> String {
    let reasons = status["out_of_service"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|absence| absence["reason"].as_str());
    let reasons = reasons.filter_map(|reason| match reason {
        "setting-up" | "leaving" if transition(&status["stage"]).is_some() => None,
        "setting-up" => Some("being added"),
        other => Some(other),
    });
    let all: Vec<&str> = transition(&status["stage"]).into_iter().chain(reasons).collect();
    if all.is_empty() { String::new() } else { format!(" ({})", all.join(", ")) }
}

/// The hosts whose machines rscaler has made.
pub(crate) async fn launched_hosts(client: &Client) -> Result<BTreeSet<String>, Failure> {
    let states = client.node_states().await?.into_iter();
    Ok(states.filter(|state| state.stage.is_some()).map(|state| state.node.to_string()).collect())
}

/// Removes the live state again, because `apply` would refuse it.
pub(crate) fn remove(objects: &mut [Value]) {
    for fields in objects.iter_mut().filter_map(Value::as_object_mut) {
        fields.retain(|name, _| !FIELDS.contains(&name.as_str()));
    }
}

/// Fails if no object of this kind can ever be in this state.
pub(crate) fn check_state(kind: Kind, state: &str) -> Done {
    let states: &[&str] = match kind {
        Kind::Node => &["ok", "failing", "unreachable", "not-read"],
        Kind::Trigger => &["ok", "pending", "firing", "recovering", "waiting", "no-data", "disabled"],
        Kind::Job | Kind::Schedule => &["running", "succeeded", "failed", "cancelled"],
        _ => return Err(Failure::Usage(format!("{} have no state", kind::plural(kind)))),
    };
    if states.contains(&state) {
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "{} have no state `{state}`: use one of {}",
        kind::plural(kind),
        states.join(", ")
    )))
}
