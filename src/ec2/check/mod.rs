//! Checks a profile and the permissions of its credentials without changing anything.
//!
//! - `machine`: the image, the disks, the key pair and the launch template.
//! - `network`: subnets, security groups and load balancers, and whether they fit together.
//! - `permissions`: dry runs, and requests that can change nothing.
//! - `clusters`: the target groups of clusters, and Auto Scaling.

mod clusters;
mod machine;
mod network;
mod permissions;

use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use futures::future::BoxFuture;
use rscaler_types::Ec2Finding as Finding;

pub use self::clusters::check_clusters;
use super::Ec2;
use super::error::{failure, is_forbidden, reason};
use rscaler_cloud::Provider;

/// The error code with which EC2 answers a dry run that would have succeeded.
const ALLOWED: &str = "DryRunOperation";

/// Checks everything that the profile names, and all permissions that can be tried without effect.
pub fn check(ec2: &Ec2) -> BoxFuture<'_, Vec<Finding>> {
    Box::pin(async move {
        let what = "ec2:DescribeInstances";
        // A dry run of a read shows without risk whether the API supports dry runs. Some imitations of EC2 really execute them.
        let has_dry_runs = match ec2.clients.ec2.describe_instances().dry_run(true).send().await {
            // If EC2 does not answer or does not accept the keys, nothing else can be checked.
            Err(error) if matches!(error.code(), None | Some("AuthFailure" | "RequestExpired")) => {
                let endpoint = ec2.profile.endpoint_url.as_ref().unwrap_or(&ec2.profile.region);
                return vec![finding(
                    what,
                    Err(format!("{} ({endpoint})", failure("list instances", error))),
                )];
            }
            Err(error) => error.code() == Some(ALLOWED) || is_forbidden(&error),
            Ok(_) => false,
        };
        let ours = ec2.own_instances().await.map_err(|error| error.to_string());
        let ours = ours
            .map(|ours| format!("{} instances of this control plane in {}", ours.len(), ec2.profile.region));
        let mut findings = vec![finding(what, ours)];
        let template = ec2.check_template(&mut findings).await;
        let template = template.as_ref();
        findings.extend(ec2.check_machine(template).await);
        findings.extend(ec2.check_network(template).await);
        findings.extend(ec2.check_launches(template, has_dry_runs).await);
        findings.extend(ec2.check_reads().await);
        if has_dry_runs {
            findings.extend(ec2.check_instance_permissions().await);
        }
        findings
    })
}

/// The text of a [`Finding`]: `Ok` describes what a passed check has found, and `Err` describes why the check has failed.
type FindingText = Result<String, String>;

fn finding(what: impl Into<String>, verdict: FindingText) -> Finding {
    Finding { what: what.into(), ok: verdict.is_ok(), detail: verdict.unwrap_or_else(|wrong| wrong) }
}

/// Judges the answer to a question about something that the profile names. `judge` returns `None` if it is not in the answer.
fn named<T, E>(
    field: &str,
    value: &str,
    answer: Result<T, SdkError<E>>,
    judge: impl FnOnce(T) -> Option<FindingText>,
) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let verdict = match answer {
        Ok(answer) => judge(answer).unwrap_or_else(|| Err("does not exist in this region".to_string())),
        // A missing permission to describe it does not fail the check, because launches work without it.
        Err(error) if is_forbidden(&error) => Ok(format!("not checked: {}", reason(&error))),
        Err(error) if error.code().is_some() => Err(reason(&error)),
        Err(error) => Err(failure("describe it", error).to_string()),
    };
    finding(format!("{field} {value}"), verdict)
}

#[cfg(test)]
#[path = "check_test.rs"]
mod tests;
