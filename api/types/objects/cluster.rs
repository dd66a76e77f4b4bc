use rscaler_model::{Kind, Name, Purpose, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::scaling_policy::mistake;
use crate::documents::read::null_as_empty;
use crate::{Document, FieldError, Fields, Span, Step};

/// A named group of hosts that do the same work.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Add and remove hosts automatically, following the EC2 instances that have a tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow: Option<Follow>,
    /// Steps that get all hosts in service in `$RSCALER_MEMBERS` after each change. They are repeated until they succeed.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "null_as_empty")]
    #[schema(default = json!([]))]
    pub balancers: Vec<Step>,
    /// PromQL whose results are the hosts that don't work. They are out of service until a reading shows them healthy, and a scaling
    /// policy replaces them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "probe_success == 0")]
    pub unhealthy: Option<String>,
    /// How long a host must be among those results. Default: 1m.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unhealthy_for: Option<Span>,
}

/// Running instances with a tag become hosts of the cluster within a minute, and their hosts are deleted when they are terminated.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Follow {
    /// The EC2 profile with the region, the credentials and the kind of address.
    #[schema(value_type = String)]
    pub ec2_profile: Name,
    /// The tag with its value.
    #[schema(example = "role=web")]
    pub tag: String,
    /// The SSH profile of the hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
}

impl Document for Cluster {
    const KIND: Kind = Kind::Cluster;
    type Content = rscaler_model::Cluster;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let follow = match self.follow {
            None => None,
            Some(Follow { ec2_profile, tag, ssh_profile }) => {
                let (key, value) = tag.split_once('=').ok_or_else(|| {
                    vec![FieldError::new("/follow/tag", "give the tag with its value, such as `role=web`")]
                })?;
                let key = key.to_string();
                let value = value.to_string();
                Some(rscaler_model::FollowedTag { ec2_profile, key, value, ssh_profile })
            }
        };
        let balancers = convert_balancers(self.balancers)?;
        if let Some(error) = self.unhealthy.as_ref().and_then(|text| mistake(Purpose::Unhealthy, text)) {
            return Err(vec![error]);
        }
        let unhealthy_for = self.unhealthy_for.map(Into::into);
        Ok(Fields::Ready(Spec::Cluster(rscaler_model::Cluster {
            follow,
            balancers,
            unhealthy: self.unhealthy,
            unhealthy_for,
        })))
    }

    fn show(cluster: &rscaler_model::Cluster) -> Self {
        let follow = cluster.follow.clone().map(|follow| Follow {
            tag: format!("{}={}", follow.key, follow.value),
            ec2_profile: follow.ec2_profile,
            ssh_profile: follow.ssh_profile,
        });
        Cluster {
            follow,
            balancers: Step::show_all(&cluster.balancers),
            unhealthy: cluster.unhealthy.clone(),
            unhealthy_for: cluster.unhealthy_for.map(Into::into),
        }
    }
}

pub(super) fn convert_balancers(steps: Vec<Step>) -> Result<Vec<rscaler_model::Step>, Vec<FieldError>> {
    let in_balancers =
        |error: FieldError| FieldError::new(error.pointer.replacen("/steps", "/balancers", 1), error.detail);
    Step::convert_all(steps).map_err(|errors| errors.into_iter().map(in_balancers).collect())
}
