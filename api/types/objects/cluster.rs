use rscaler_model::{Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields};

/// A named group of hosts that do the same work.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Add and remove hosts automatically, following the EC2 instances that have a tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow: Option<Follow>,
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
        Ok(Fields::Ready(Spec::Cluster(rscaler_model::Cluster { follow })))
    }

    fn show(cluster: &rscaler_model::Cluster) -> Self {
        let follow = cluster.follow.clone().map(|follow| Follow {
            tag: format!("{}={}", follow.key, follow.value),
            ec2_profile: follow.ec2_profile,
            ssh_profile: follow.ssh_profile,
        });
        Cluster { follow }
    }
}
