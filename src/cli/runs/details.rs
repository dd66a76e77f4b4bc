//! What the steps of a run do, for `runs show`.

use rscaler_types::{Action, Argument, Run, Target, When};
use serde_json::Value;

use super::plan;
use crate::failure::Failure;
use crate::output::{self, cell, printable};

pub(super) fn text(run: &Run) -> Result<String, Failure> {
    let mut text = String::new();
    for used in &run.projects {
        if used.version == 0 && used.commit.is_none() {
            text += "\nits files were sent with it\n";
            continue;
        }
        let commit =
            used.commit.as_ref().map(|hash| format!(", commit {}", printable(hash))).unwrap_or_default();
        let stale = used
            .sync_failure
            .as_ref()
            .map(|why| format!(", because it could not be fetched: {}", printable(why)));
        let version = if used.version == 0 {
            "the ref of its start".to_string()
        } else {
            format!("version {}", used.version)
        };
        text += &format!("\nproject {}, {version}{commit}{}\n", used.project, stale.unwrap_or_default());
    }
    for (step, number) in run.steps.iter().zip(1..) {
        let name = step.action.as_ref().map(|name| format!(", {name}")).unwrap_or_default();
        let target = match &step.target {
            Some(Target::Named(node)) => format!(", on {node}"),
            Some(Target::Selected(selector)) => {
                format!(", on {}", selected_hosts(&selector.clone().into()))
            }
            Some(target) => format!(", on {}", cell(target)),
            None => String::new(),
        };
        let batch_position = run
            .rollout
            .as_ref()
            .map_or("", |rollout| plan::batch_position(&rollout.steps, number as u32 - 1));
        text += &format!("\nstep {number}{name}{}{batch_position}:\n", printable(&target));
        if step.when != When::Succeeded {
            text += &format!("  # when: {}\n", cell(&step.when));
        }
        for (name, argument) in &step.with {
            let value = if let Argument::Text(text) = argument { printable(text) } else { "***".to_string() };
            text += &format!("  # with {name}={value}\n");
        }
        if let Some((by, approved)) =
            step.approval.as_ref().and_then(|approval| approval.by.as_ref().zip(approval.approved))
        {
            text += &format!("  # {} by {by}\n", if approved { "approved" } else { "rejected" });
        }
        let document = match &step.details {
            Some(action) => {
                let mut fields = without_defaults(output::value(action)?);
                if step.action.is_none()
                    && let Some(fields) = fields.as_object_mut()
                {
                    // Hide the fields that the user did not write: the parameters are those of the job, and one attempt is the default.
                    fields.retain(|name, value| {
                        name != "parameters" && (name != "retry" || value["attempts"] != 1)
                    });
                }
                output::yaml(&fields)?
            }
            // The steps `verify` and `reboot` have no action document, so their summary is shown.
            None => step.summary.clone(),
        };
        for line in document.lines() {
            text += &format!("  {}\n", printable(line));
        }
        if let Some(bytes) = step.stdin_bytes {
            text += &format!("  # and {bytes} bytes on its standard input\n");
        }
    }
    Ok(text)
}

/// Leaves out the fields without which the document of an action means the same.
fn without_defaults(action: Value) -> Value {
    let Value::Object(all) = &action else { return action };
    all.clone().into_iter().filter(|(name, _)| !is_default(&action, all, name)).collect()
}

/// Whether the action is read back the same if one of its fields is left out.
fn is_default(action: &Value, fields: &serde_json::Map<String, Value>, name: &str) -> bool {
    let mut rest = fields.clone();
    rest.remove(name);
    let read = serde_json::from_value::<Action>(rest.into());
    read.is_ok_and(|read| output::value(&read).is_ok_and(|read| read == *action))
}

fn selected_hosts(selector: &rscaler_model::NodeSelector) -> String {
    let mut text = "hosts".to_string();
    if !selector.names.is_empty() {
        text += &format!(" `{}`", selector.names.join(","));
    }
    if let Some(cluster) = &selector.cluster {
        text += &format!(" of cluster `{cluster}`");
    }
    if !selector.labels.0.is_empty() {
        text += &format!(" with `{}`", selector.labels);
    }
    text
}
