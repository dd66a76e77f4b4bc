//! The work of the control plane: whether its messages arrive, its counters are read, and its peers can do what is configured.

use std::collections::BTreeMap;

use rscaler_client::{CheckFilter, Client, Error, ITEMS_MAX, TaskFilter};
use rscaler_types::{Check, DiagnosisFinding as Finding, Kind, Name, TaskState};
use serde_json::Value;

use super::peers::Abilities;
use super::unanswered;
use rscaler_cli::output::{ago, field, shortened};

/// The most failing readings that are looked at.
const FAILING_MAX: usize = 1000;
/// How many of a receiver's newest messages are searched for one that was tried.
const MESSAGES_MAX: usize = 20;
const NAMES_SHOWN: usize = 5;
const REASON_CHARS_MAX: usize = 200;
/// From this share of its budget, the size of the configuration is reported.
const BUDGET_PERCENT_NEAR: u64 = 90;

pub(super) async fn check(client: &Client, abilities: Abilities) -> Vec<Finding> {
    if !abilities.has_leader {
        return ["receivers", "checks"]
            .map(|check| Finding::skipped(check, "not checked: there is no leader"))
            .into();
    }
    let results = [
        ("receivers", check_receivers(client).await),
        ("triggers", check_triggers(client).await),
        ("checks", check_readings(client).await),
        ("scaling", check_scaling(client).await),
        ("java", check_need_for_java(client, abilities).await),
        ("python", check_need_for_python(client, abilities).await),
        ("backups", check_backups(client).await),
        ("disks", check_budget(client).await),
        ("disks", check_coming_deletions(client).await),
    ];
    let found = results.map(|(check, result)| result.unwrap_or_else(|error| vec![unanswered(check, &error)]));
    found.concat()
}

async fn check_scaling(client: &Client) -> Result<Vec<Finding>, Error> {
    let mut findings = Vec::new();
    for policy in client.list::<Value>(Kind::ScalingPolicy, None, ITEMS_MAX).await? {
        let cluster = field(&policy, "cluster");
        let scaling = client.scaling(&cluster).await?;
        let failure = scaling.failed_run.map(|run| format!("Its last new machine failed in run {run}."));
        for warning in scaling.warnings.into_iter().chain(failure) {
            let advice = format!("see `rscaler scale explain {cluster}`");
            findings.push(Finding::warning("scaling", format!("cluster {cluster}: {warning}"), &advice));
        }
    }
    Ok(findings)
}

async fn check_backups(client: &Client) -> Result<Vec<Finding>, Error> {
    let status = match client.backup_status().await {
        Err(error) if error.status() == Some(404) => {
            return Ok(vec![Finding::skipped("backups", "not checked: the peer is of an earlier release")]);
        }
        status => status?,
    };
    let is_told = status.last.is_none() && !status.problems.is_empty();
    let last = (!is_told).then(|| Finding::ok("backups", rscaler_cli::plane::status::last_backup(&status)));
    Ok(last.into_iter().chain(status.problems).collect())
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

async fn check_receivers(client: &Client) -> Result<Vec<Finding>, Error> {
    let receivers =
        names(client, Kind::Action, |action| action["type"] == "email" || action["type"] == "webhook")
            .await?;
    let mut findings = Vec::new();
    for receiver in &receivers {
        findings.push(check_receiver(client, receiver).await?);
    }
    if receivers.is_empty() {
        findings.push(Finding::ok("receivers", "there are none"));
    }
    let has_default = !client.settings().await?.notify.is_empty();
    // `notify: []` says that a trigger is meant to be silent.
    let is_silent =
        |trigger: &Value| !has_default && trigger["enabled"] != false && trigger["notify"].is_null();
    let silent = names(client, Kind::Trigger, is_silent).await?;
    if !silent.is_empty() {
        findings.push(Finding::warning(
            "receivers",
            format!("no notification is sent when these triggers fire: {}", some_of(&silent)),
            "give them `notify`, or name an action of type email or webhook for all: `rscaler settings set notify=ACTION`",
        ));
    }
    if !has_default && !receivers.is_empty() {
        let message = "no notification is sent for a lost peer, a filling disk or a failed backup";
        findings.push(Finding::skipped("receivers", message).advise("`rscaler settings set notify=ACTION`"));
    }
    Ok(findings)
}

async fn check_triggers(client: &Client) -> Result<Vec<Finding>, Error> {
    const CHECK: &str = "triggers";
    let triggers: Vec<Value> = client.list(Kind::Trigger, None, ITEMS_MAX).await?;
    let enabled = triggers.iter().filter(|trigger| trigger["enabled"] != false);
    let watched: Vec<&Value> = enabled
        .flat_map(|it| it["clusters"].as_array().into_iter().flatten().chain([&it["cluster"]]))
        .collect();
    let mut unwatched = Vec::new();
    for cluster in
        names(client, Kind::Cluster, |it| !watched.iter().any(|name| *name == "*" || **name == it["name"]))
            .await?
    {
        let filter = CheckFilter { cluster: Name::new(&cluster).ok(), ..CheckFilter::default() };
        unwatched.extend((!client.search_checks(&filter, 1).await?.is_empty()).then_some(cluster));
    }
    let mut findings = Vec::new();
    if !unwatched.is_empty() {
        let advice = "`rscaler hosts add HOST --cluster NAME --triggers` adds the usual triggers, even for a known host";
        findings.push(Finding::warning(
            CHECK,
            format!("no trigger watches these clusters: {}", some_of(&unwatched)),
            advice,
        ));
    }
    let statuses = client.trigger_states().await?;
    let blind: Vec<String> =
        statuses.iter().filter(|it| it.problem.is_some()).map(|it| it.trigger.to_string()).collect();
    if !blind.is_empty() {
        let message =
            format!("the expressions of these triggers fail, or match no stored series: {}", some_of(&blind));
        findings.push(Finding::warning(CHECK, message, "`rscaler trigger list` says why"));
    }
    if findings.is_empty() {
        findings.push(Finding::ok(CHECK, "every monitored cluster has triggers, and their expressions work"));
    }
    Ok(findings)
}

/// Judges a receiver by the last message that was tried.
async fn check_receiver(client: &Client, name: &str) -> Result<Finding, Error> {
    const CHECK: &str = "receivers";
    let action = Name::new(name).map_err(|error| Error::Config(error.to_string()))?;
    let tasks =
        client.tasks(&TaskFilter { action: Some(action), ..TaskFilter::default() }, MESSAGES_MAX).await?;
    let test = format!("`rscaler actions test {name}`");
    for task in tasks.iter().filter(|task| task.state != TaskState::Cancelled) {
        if task.state == TaskState::Succeeded {
            return Ok(Finding::ok(
                CHECK,
                format!("{name} took its last message, {} ago", ago(&task.finished)),
            ));
        }
        let reason = task
            .reason
            .as_ref()
            .or_else(|| task.history.iter().rev().find_map(|attempt| attempt.reason.as_ref()));
        if task.state.is_final() || reason.is_some() {
            let reason = shortened(reason.map_or("no reason is known", String::as_str), REASON_CHARS_MAX);
            let message = format!("{name} did not take the message of run {}: {reason}", task.run);
            return Ok(Finding::failed(
                CHECK,
                message,
                format!("correct the action or its receiver, then try {test}"),
            ));
        }
    }
    Ok(Finding::warning(
        CHECK,
        format!("{name} has delivered no recent message"),
        format!("send one: {test}"),
    ))
}

async fn check_readings(client: &Client) -> Result<Vec<Finding>, Error> {
    let filter = CheckFilter { failing: true, ..CheckFilter::default() };
    let failing = client.search_checks(&filter, FAILING_MAX).await?;
    // An older peer does not know them.
    let of_clusters = client.cluster_failures().await.unwrap_or_default();
    if failing.is_empty() && of_clusters.is_empty() {
        return Ok(vec![Finding::ok("checks", "no reading of a counter fails")]);
    }
    let mut by_cause: BTreeMap<&str, Vec<&Check>> = BTreeMap::new();
    for check in &failing {
        let cause = match (&check.failure, &check.plugin) {
            (Some(failure), _) => failure.code.as_str(),
            (None, Some(plugin)) => plugin.state.as_str(),
            (None, None) => "in part",
        };
        by_cause.entry(cause).or_default().push(check);
    }
    let more = if failing.len() == FAILING_MAX { " or more" } else { "" };
    let finding = |(cause, checks): (&str, Vec<&Check>)| {
        let Check { node, counter, failure, plugin, warning, .. } = checks[0];
        let text = plugin.as_ref().map(|plugin| &plugin.text);
        let detail = failure.as_ref().map(|failure| &failure.detail).or(text).or(warning.as_ref());
        let detail = shortened(detail.map_or("", String::as_str), REASON_CHARS_MAX);
        let advice = match cause {
            "unreachable" | "authentication" => {
                format!("`rscaler test-connection {node}` shows which step fails")
            }
            "host-key" => format!("if the host was reinstalled: `rscaler host-keys forget {node}`"),
            "timed-out" => {
                format!("speed up the script, or raise `timeout`: `rscaler edit counter {counter}`")
            }
            _ => format!("`rscaler checks --failing --counter {counter} -o yaml` shows the details"),
        };
        let message =
            format!("{}{more} failing ({cause}), such as {counter} on {node}: {detail}", checks.len());
        Finding::warning("checks", message, advice)
    };
    let of_cluster = of_clusters.first().map(|rscaler_types::ClusterFailure { counter, cluster, reason }| {
        let reason = shortened(reason, REASON_CHARS_MAX);
        let message =
            format!("{} failing for a cluster, such as {counter} for {cluster}: {reason}", of_clusters.len());
        Finding::warning(
            "checks",
            message,
            format!("`rscaler counters try {counter} --cluster {cluster}` reads it now"),
        )
    });
    Ok(by_cause.into_iter().map(finding).chain(of_cluster).collect())
}

async fn check_need_for_java(client: &Client, abilities: Abilities) -> Result<Vec<Finding>, Error> {
    if abilities.java {
        return Ok(Vec::new());
    }
    let profiles = names(client, Kind::JvmProfile, |profile| profile["transport"] != "jolokia").await?;
    let message = format!("no live peer has Java, which these JVM profiles need: {}", some_of(&profiles));
    let advice = "install it on a peer (Debian: `apt install default-jre-headless`), and restart that peer";
    Ok(Vec::from_iter((!profiles.is_empty()).then(|| Finding::failed("java", message, advice))))
}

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

/// A restored backup brings these along, and the person who restores it may not know.
async fn check_coming_deletions(client: &Client) -> Result<Vec<Finding>, Error> {
    let (_, warnings) = client.settings_with_warnings().await?;
    let advice = "if that is a mistake, correct it with `rscaler settings set`";
    Ok(warnings.into_iter().map(|warning| Finding::warning("disks", warning, advice)).collect())
}

/// Other data makes room by itself, but changes of a full configuration are refused.
async fn check_budget(client: &Client) -> Result<Vec<Finding>, Error> {
    let usage = client.usage().await?.into_iter();
    let full = usage.filter(|usage| {
        usage.what == "configuration" && usage.bytes * 100 >= usage.bytes_max * BUDGET_PERCENT_NEAR
    });
    let finding = |usage: rscaler_types::Usage| {
        let message =
            format!("the configuration takes {} of {} MiB", usage.bytes >> 20, usage.bytes_max >> 20);
        Finding::warning("disks", message, "delete large files that are not needed: `rscaler get files`")
    };
    Ok(full.map(finding).collect())
}
