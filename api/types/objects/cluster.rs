use rscaler_model::target_groups::{TargetGroup, pointer_in_balancers};
use rscaler_model::{Kind, Purpose, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::health;
use super::scaling_policy::mistake;
use crate::documents::read::null_as_empty;
use crate::{Document, FieldError, Fields, Follow, NamedServer, Span, Step};

/// A named group of hosts that do the same work.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Add and remove hosts automatically, following an inventory or the EC2 instances that have a tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow: Option<Follow>,
    /// Steps that update load balancers after each change, and are retried until they succeed. `$RSCALER_MEMBERS` lists the hosts in
    /// service. An entry with `target_group` keeps those hosts registered in a target group of AWS instead.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "null_as_empty")]
    #[schema(default = json!([]))]
    pub balancers: Vec<Step>,
    /// The health check as a URL, which must answer with a status from 200 to 299. `{host}` stands for each host. An address with
    /// `localhost` is read on the host through SSH, and one with `tcp://` only has to accept a connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "http://{host}:8080/health")]
    pub health: Option<String>,
    /// A health check in PromQL, which returns the failing hosts. They are out of service until a reading shows them healthy, and a
    /// scaling policy replaces them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "probe_success == 0")]
    pub unhealthy: Option<String>,
    /// How long a host must fail the health check. Default: 1m.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unhealthy_for: Option<Span>,
    /// Servers that a pack reads at an address or with a password, and those that it ignores. Packs find the others by themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "null_as_empty")]
    #[schema(default = json!([]))]
    pub services: Vec<NamedServer>,
}

impl Document for Cluster {
    const KIND: Kind = Kind::Cluster;
    type Content = rscaler_model::Cluster;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let mut tag = None;
        if let Some(follow) = &self.follow {
            tag = follow.check().and_then(|()| follow.tag()).map_err(|error| vec![error])?;
        }
        let (steps, target_groups) = split_balancers(self.balancers)?;
        let balancers = convert_balancers(steps, &target_groups)?;
        if let Some(error) = self.unhealthy.as_ref().and_then(|text| mistake(Purpose::Unhealthy, text)) {
            return Err(vec![error]);
        }
        if let Some(url) = &self.health {
            health::probe(url).map_err(|detail| vec![FieldError::new("/health", detail)])?;
        }
        let cluster = rscaler_model::Cluster {
            follow: tag,
            balancers,
            unhealthy: health::with_probe(self.health.is_some(), self.unhealthy),
            health: self.health,
            unhealthy_for: self.unhealthy_for.map(Into::into),
            inventory: None,
            target_groups,
            services: NamedServer::convert_all(self.services).map_err(|error| vec![error])?,
        };
        let follow = match self.follow {
            Some(follow) if cluster.follow.is_none() => follow,
            _ => return Ok(Fields::Ready(Spec::Cluster(cluster))),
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
            balancers: show_balancers(cluster),
            health: cluster.health.clone(),
            unhealthy: health::own_unhealthy(cluster).map(str::to_string),
            unhealthy_for: cluster.unhealthy_for.map(Into::into),
            services: cluster.services.iter().map(NamedServer::show).collect(),
        }
    }
}

pub(super) fn convert_balancers(
    steps: Vec<Step>,
    groups: &[TargetGroup],
) -> Result<Vec<rscaler_model::Step>, Vec<FieldError>> {
    let mut steps = Step::convert_all(steps)
        .map_err(|errors| Vec::from_iter(errors.into_iter().map(|error| in_balancers(groups, error))))?;
    // The selector of a load balancer matches in all clusters.
    steps.iter_mut().for_each(|step| step.options.is_confined = false);
    Ok(steps)
}

fn in_balancers(groups: &[TargetGroup], error: FieldError) -> FieldError {
    FieldError::new(pointer_in_balancers(groups, &error.pointer), error.detail)
}

fn split_balancers(entries: Vec<Step>) -> Result<(Vec<Step>, Vec<TargetGroup>), Vec<FieldError>> {
    let mut steps = Vec::new();
    let mut groups = Vec::new();
    for (mut entry, position) in entries.into_iter().zip(0..) {
        let Some(arn) = entry.target_group.take() else {
            steps.push(entry);
            continue;
        };
        groups.push(TargetGroup { arn, ec2_profile: entry.ec2_profile.take(), position });
        if entry != Step::default() {
            let detail = "only `ec2_profile` goes with this: give a step an entry of its own";
            return Err(vec![FieldError::new(format!("/balancers/{position}/target_group"), detail)]);
        }
    }
    Ok((steps, groups))
}

fn show_balancers(cluster: &rscaler_model::Cluster) -> Vec<Step> {
    let mut entries = Step::show_all(&cluster.balancers);
    for TargetGroup { arn, ec2_profile, position } in cluster.target_groups.iter().cloned() {
        let entry = Step { target_group: Some(arn), ec2_profile, ..Step::default() };
        entries.insert(entries.len().min(position as usize), entry);
    }
    entries
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;

    fn cluster(second: Value) -> Cluster {
        serde_json::from_value(json!({"balancers": [{"target_group": "a"}, second, {"target_group": "b"}]}))
            .unwrap()
    }

    #[test]
    fn target_groups_and_steps_keep_their_places() {
        let written = cluster(json!({"action": "tell", "target": {"node": "lb"}}));
        let Ok(Fields::Ready(Spec::Cluster(stored))) = written.clone().convert() else {
            panic!("it is refused")
        };
        assert_eq!(Cluster::show(&stored), written);
        for (second, pointer) in [
            (json!({"action": "tell", "ec2_profile": "aws"}), "/balancers/1/ec2_profile"),
            (json!({"action": "tell", "target_group": "c"}), "/balancers/1/target_group"),
        ] {
            assert_eq!(cluster(second).convert().err().unwrap()[0].pointer, pointer);
        }
    }
}
