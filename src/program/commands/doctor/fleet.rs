//! Checks the work of the control plane: whether its messages arrive, its counters are read, and its peers can do what is configured.

use std::collections::BTreeMap;

use rscaler_client::{Client, Error, ITEMS_MAX};
use rscaler_types::{DiagnosisFinding as Finding, Issue, Kind};
use serde_json::Value;

use super::peers::Abilities;
use super::unanswered;
use rscaler_cli::output::{field, shortened};

const NAMES_SHOWN: usize = 5;
const REASON_CHARS_MAX: usize = 300;

pub(super) async fn check(client: &Client, abilities: Abilities) -> Vec<Finding> {
    if !abilities.has_leader {
        return ["receivers", "checks"]
            .map(|check| Finding::skipped(check, "not checked: there is no leader"))
            .into();
    }
    let results = [
        ("checks", check_issues(client).await),
        ("java", check_need_for_java(client, abilities).await),
        ("python", check_need_for_python(client, abilities).await),
        ("backups", check_backups(client).await),
    ];
    let found = results.map(|(check, result)| result.unwrap_or_else(|error| vec![unanswered(check, &error)]));
    found.concat()
}

/// Whether the checks of the peers have already found an issue.
fn is_in_diagnosis(issue: &Issue) -> bool {
    issue.peer.is_some() && issue.check != "checks" && issue.cause != "cut-off"
}

/// Turns the control plane's issues into findings, except those that the peers' own diagnoses have already reported.
async fn check_issues(client: &Client) -> Result<Vec<Finding>, Error> {
    let mut issues = client.issues().await?;
    issues.retain(|issue| !is_in_diagnosis(issue));
    merge_unwatched(&mut issues);
    let mut findings = Vec::new();
    let mut failed_readings: BTreeMap<&str, Vec<&Issue>> = BTreeMap::new();
    for issue in &issues {
        let is_failed_reading = issue.check == "checks" && issue.cluster.is_some();
        if is_failed_reading {
            failed_readings.entry(&issue.cause).or_default().push(issue);
        } else {
            findings.push(finding_of(issue));
        }
    }
    for (cause, issues) in failed_readings {
        findings.push(summary_of_failed_readings(cause, &issues));
    }
    let ok_messages = [
        ("triggers", "every monitored cluster has triggers, and their expressions work"),
        ("checks", "no reading of a counter fails"),
    ];
    for (check, message) in ok_messages {
        if findings.iter().all(|finding| finding.check != check) {
            findings.push(Finding::ok(check, message));
        }
    }
    Ok(findings)
}

/// Replaces the issues of all clusters that no trigger watches by one that names these clusters.
fn merge_unwatched(issues: &mut Vec<Issue>) {
    let unwatched: Vec<Issue> = issues.extract_if(.., |issue| issue.cause == "unwatched").collect();
    let clusters: Vec<String> =
        unwatched.iter().filter_map(|issue| Some(issue.cluster.as_ref()?.to_string())).collect();
    let message = format!("no trigger watches these clusters: {}", some_of(&clusters));
    issues.extend(unwatched.into_iter().next().map(|first| Issue { message, ..first }));
}

fn finding_of(issue: &Issue) -> Finding {
    Finding {
        check: issue.check.clone(),
        status: issue.status,
        peer: None,
        message: issue.message.clone(),
        advice: Some(issue.advice.clone()).filter(|advice| !advice.is_empty()),
    }
}

/// Summarizes the failed readings that have the same cause. `issues` must not be empty: the first one serves as the example.
fn summary_of_failed_readings(cause: &str, issues: &[&Issue]) -> Finding {
    let example = issues[0];
    let how = if cause == "cluster" { "for a cluster".to_string() } else { format!("({cause})") };
    let reason = shortened(&example.message, REASON_CHARS_MAX);
    let message = format!("{} failing {how}, such as {reason}", issues.len());
    Finding::warning("checks", message, &example.advice)
}

/// Reports when the last backup was made. Problems with backups are reported by `check_issues` instead.
async fn check_backups(client: &Client) -> Result<Vec<Finding>, Error> {
    let status = client.backup_status().await?;
    let has_reported_problem = status.needs_key || status.last.is_none() && !status.problems.is_empty();
    Ok(Vec::from_iter(
        (!has_reported_problem)
            .then(|| Finding::ok("backups", rscaler_cli::plane::status::last_backup(&status))),
    ))
}

/// The names of the objects of a kind that are `wanted`.
async fn names(client: &Client, kind: Kind, wanted: impl Fn(&Value) -> bool) -> Result<Vec<String>, Error> {
    let objects: Vec<Value> = client.list(kind, None, ITEMS_MAX).await?;
    Ok(objects.iter().filter(|object| wanted(object)).map(|object| field(object, "name")).collect())
}

fn some_of(names: &[String]) -> String {
    match names.split_at_checked(NAMES_SHOWN) {
        Some((shown, rest)) if !rest.is_empty() => format!("{} and {} more", shown.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// Checks that some peer has Java, if the configuration needs it.
///
/// - `java` fails: A JVM profile connects over RMI, and no live peer has Java.
async fn check_need_for_java(client: &Client, abilities: Abilities) -> Result<Vec<Finding>, Error> {
    if abilities.java {
        return Ok(Vec::new());
    }
    let profiles = names(client, Kind::JvmProfile, uses_rmi).await?;
    let message = format!("no live peer has Java, which these JVM profiles need: {}", some_of(&profiles));
    let advice = "install it on a peer (Debian: `apt install default-jre-headless`), and restart that peer";
    Ok(Vec::from_iter((!profiles.is_empty()).then(|| Finding::failed("java", message, advice))))
}

fn uses_rmi(profile: &Value) -> bool {
    profile["transport"] == "rmi" || profile["transport"] == "rmi-over-ssh"
}

/// Checks that some peer can run Python, if the configuration needs it.
///
/// - `python` fails: There are Fabric or Ansible actions, and no live peer has both Python and a sandbox to run them in.
async fn check_need_for_python(client: &Client, abilities: Abilities) -> Result<Vec<Finding>, Error> {
    if abilities.scripts != Some(false) {
        return Ok(Vec::new());
    }
    let actions =
        names(client, Kind::Action, |action| action["type"] == "fabric" || action["type"] == "ansible")
            .await?;
    let message = format!(
        "no live peer has Python and can confine it, which these actions need: {}",
        some_of(&actions)
    );
    let advice = "install it on a peer (Debian: `apt install python3-venv`), and restart that peer";
    Ok(Vec::from_iter((!actions.is_empty()).then(|| Finding::failed("python", message, advice))))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_list_of_issues_knows_that_a_peer_is_cut_off() {
        let found = ["peers", "cut-off"].map(|cause| {
            let issue = json!({
                "check": "peers", "status": "warning", "message": "", "advice": "", "peer": "p1", "cause": cause,
            });
            is_in_diagnosis(&serde_json::from_value::<Issue>(issue).unwrap())
        });
        assert_eq!(found, [true, false]);
    }
}
