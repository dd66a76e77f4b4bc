//! Reads instances by their ids, many in one request.

use std::collections::BTreeMap;
use std::sync::Arc;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_ec2::types::{Instance, InstanceStatus};
use parking_lot::Mutex;
use rscaler_model::Balancer;

use super::Ec2;
use super::auto_scaling::service_times::ServiceTimes;
use super::balancers::TargetKinds;
use super::batch::Batch;
use super::error::{NOT_FOUND, failure};
use super::health::Standings;
use rscaler_cloud::ProviderError;

/// One request has at most this many ids, which is the limit of DescribeInstanceStatus.
pub(super) const IDS_MAX: usize = 100;

/// The batches through which the callers of one profile share their requests.
#[derive(Default)]
pub(super) struct Reads {
    instances: Batch<Result<BTreeMap<String, Instance>, ReadFailure>>,
    pub(super) health: Mutex<BTreeMap<Balancer, Arc<Batch<Standings>>>>,
    pub(super) target_kinds: TargetKinds,
    pub(super) service_times: ServiceTimes,
}

/// Why instances were not read.
pub(super) struct ReadFailure {
    pub(super) error: ProviderError,
    pub(super) is_throttled: bool,
}

impl Ec2 {
    /// Reads one instance, in a request that is shared with other callers. Returns `None` if EC2 does not know the instance.
    pub(super) async fn instance(&self, id: &str) -> Result<Option<Instance>, ProviderError> {
        let (shared, is_shared) = self.reads.instances.read(id, |ids| self.instances_by_id(ids)).await;
        match &*shared {
            Ok(found) => Ok(found.get(id).cloned()),
            // The instance is read again alone, because one instance in a failing zone makes the whole shared request fail.
            Err(read_failure) if is_shared && !read_failure.is_throttled => {
                let alone = self.instances_by_id(vec![id.to_string()]).await;
                alone.map(|mut found| found.remove(id)).map_err(|read_failure| read_failure.error)
            }
            Err(read_failure) => Err(read_failure.error.clone()),
        }
    }

    /// Reads these instances. The result leaves out any that EC2 does not know.
    pub(super) async fn instances_by_id(
        &self,
        ids: Vec<String>,
    ) -> Result<BTreeMap<String, Instance>, ReadFailure> {
        let send = |ids| self.clients.ec2.describe_instances().set_instance_ids(Some(ids)).send();
        let answers = send_for_known_ids("describe", ids, send).await?;
        let reservations = answers.into_iter().flat_map(|answer| answer.reservations.unwrap_or_default());
        let instances = reservations.flat_map(|reservation| reservation.instances.unwrap_or_default());
        Ok(instances.filter_map(|instance| Some((instance.instance_id.clone()?, instance))).collect())
    }

    /// Reads the results of EC2's status checks. Only running instances have them.
    pub(super) async fn statuses(
        &self,
        ids: Vec<String>,
    ) -> Result<BTreeMap<String, InstanceStatus>, ReadFailure> {
        let send = |ids| self.clients.ec2.describe_instance_status().set_instance_ids(Some(ids)).send();
        let answers = send_for_known_ids("describe the status of", ids, send).await?;
        let statuses = answers.into_iter().flat_map(|answer| answer.instance_statuses.unwrap_or_default());
        Ok(statuses.filter_map(|status| Some((status.instance_id.clone()?, status))).collect())
    }
}

/// Sends requests for all ids that EC2 knows. EC2 refuses a whole request if one id is unknown. Such a request is repeated without the ids
/// that the refusal names, or in two halves if it names none.
async fn send_for_known_ids<A, E, F>(
    verb: &str,
    ids: Vec<String>,
    send: impl Fn(Vec<String>) -> F,
) -> Result<Vec<A>, ReadFailure>
where
    F: Future<Output = Result<A, SdkError<E>>>,
    E: ProvideErrorMetadata + std::error::Error + 'static,
{
    let mut parts: Vec<Vec<String>> = ids.chunks(IDS_MAX).map(<[String]>::to_vec).collect();
    let mut answers = Vec::new();
    while let Some(mut part) = parts.pop() {
        let error = match send(part.clone()).await {
            Ok(answer) => {
                answers.push(answer);
                continue;
            }
            Err(error) => error,
        };
        if !matches!(error.code(), Some(NOT_FOUND | "InvalidInstanceID.Malformed")) {
            let is_throttled = error.code() == Some("RequestLimitExceeded");
            let which = if let [id] = &part[..] { id.clone() } else { format!("{} instances", part.len()) };
            return Err(ReadFailure { error: failure(&format!("{verb} {which}"), error), is_throttled });
        }
        let asked = part.len();
        let message = error.message().unwrap_or_default();
        let named: Vec<&str> = message.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').collect();
        part.retain(|id| asked > 1 && !named.contains(&id.as_str()));
        if part.len() == asked {
            parts.push(part.split_off(asked / 2));
        }
        // An empty part is skipped, because a request without ids would list all instances.
        if !part.is_empty() {
            parts.push(part);
        }
    }
    Ok(answers)
}
