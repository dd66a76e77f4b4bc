//! Reads the list of issues. This also works with a peer that is not upgraded yet, because `status` and `doctor` are needed most during
//! an upgrade.

use rscaler_client::{CheckFilter, Client, Error};
use rscaler_types::{DiagnosisStatus, Issue, Name};

use crate::output::ago;

const FAILING_MAX: usize = 1000;

/// What is wrong now, standing advice, and what was found to be well.
///
/// # Errors
/// The request has failed.
pub async fn read(client: &Client) -> Result<Vec<Issue>, Error> {
    match client.issues().await {
        Err(error) if error.status() == Some(404) => of_older_peer(client).await,
        issues => issues,
    }
}

fn issue(check: &str, status: DiagnosisStatus, message: String, advice: impl Into<String>) -> Issue {
    let check = check.to_string();
    let advice = advice.into();
    Issue {
        check,
        status,
        message,
        advice,
        trigger: None,
        told_by: None,
        node: None,
        cluster: None,
        peer: None,
        object: None,
        cause: String::new(),
        detail: None,
        jvms: Vec::new(),
        caused_by_host: false,
    }
}

/// Builds the list from other endpoints, for a peer that lacks the one for issues. Even older peers lack some of these too.
async fn of_older_peer(client: &Client) -> Result<Vec<Issue>, Error> {
    let mut all = Vec::new();
    for failing in client.delivery_issues().await.unwrap_or_default() {
        let message = format!(
            "messages of {} don't get through, first {} ago: {}",
            failing.action,
            ago(&failing.since),
            failing.reason
        );
        let advice =
            format!("correct the action or its receiver, then try `rscaler actions test {}`", failing.action);
        all.push(Issue {
            trigger: Name::new("rscaler.receiver-fails").ok(),
            ..issue("receivers", DiagnosisStatus::Failed, message, advice)
        });
    }
    let backups = client.backup_status().await.map(|status| status.problems).unwrap_or_default();
    all.extend(backups.into_iter().map(|problem| {
        issue(&problem.check, problem.status, problem.message, problem.advice.unwrap_or_default())
    }));
    let failing =
        client.search_checks(&CheckFilter { failing: true, ..CheckFilter::default() }, FAILING_MAX).await?;
    if let Some(first) = failing.first() {
        let message = format!("{} failing, such as {} on {}", failing.len(), first.counter, first.node);
        all.push(issue("checks", DiagnosisStatus::Warning, message, "`rscaler checks --failing` says why"));
    }
    for check in ["receivers", "triggers", "scaling"] {
        let message = "not fully checked: the peer is of an earlier release".to_string();
        all.push(issue(check, DiagnosisStatus::Skipped, message, ""));
    }
    Ok(all)
}
