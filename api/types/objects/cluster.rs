use rscaler_model::{Kind, Purpose, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::scaling_policy::mistake;
use crate::documents::read::null_as_empty;
use crate::{Document, FieldError, Fields, Follow, Span, Step};

/// A named group of hosts that do the same work.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Add and remove hosts automatically, following an inventory or the EC2 instances that have a tag.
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

impl Document for Cluster {
    const KIND: Kind = Kind::Cluster;
    type Content = rscaler_model::Cluster;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let mut tag = None;
        if let Some(follow) = &self.follow {
            tag = follow.check().and_then(|()| follow.tag()).map_err(|error| vec![error])?;
        }
        let balancers = convert_balancers(self.balancers)?;
        if let Some(error) = self.unhealthy.as_ref().and_then(|text| mistake(Purpose::Unhealthy, text)) {
            return Err(vec![error]);
        }
        let cluster = rscaler_model::Cluster {
            follow: tag,
            balancers,
            unhealthy: self.unhealthy,
            unhealthy_for: self.unhealthy_for.map(Into::into),
            inventory: None,
        };
        let Some(follow) = self.follow.filter(|_| cluster.follow.is_none()) else {
            return Ok(Fields::Ready(Spec::Cluster(cluster)));
        };
        Ok(Fields::Credentials(Box::new(move |seal| {
            let inventory = follow.inventory(seal)?.map(Box::new);
            Ok(Spec::Cluster(rscaler_model::Cluster { inventory, ..cluster }))
        })))
    }

    fn show(cluster: &rscaler_model::Cluster) -> Self {
        let of_inventory = cluster.inventory.as_deref().map(Follow::of_inventory);
        let follow = of_inventory.or_else(|| cluster.follow.as_ref().map(Follow::of_tag));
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
