//! Thousands of running instances. moto would need minutes for them, so the proxy answers by itself.

use super::xml::{Answer, Parameters, listed, refusal, zone_failure};
use hyper::StatusCode;

/// Instances of the profile `web-ec2` of the control plane `plane-1`, each with its zone. The token of each is its id.
#[derive(Default)]
pub(super) struct Crowd(pub(super) Vec<(String, String)>);

impl Crowd {
    pub(super) fn new(size: usize) -> Crowd {
        let instance =
            |number: usize| (format!("i-{number:017x}"), format!("eu-west-1{}", ["a", "b", "c"][number % 3]));
        Crowd((0..size).map(instance).collect())
    }

    /// The answer to a request that reads instances or their health; `None` for other requests, and without a crowd.
    pub(super) fn answer(&self, asked: &Parameters, dead_zone: Option<&str>) -> Option<Answer> {
        if self.0.is_empty() {
            return None;
        }
        let action = asked["Action"].as_str();
        let ids = [listed(asked, "InstanceId.", ""), listed(asked, "Targets.", ".Id")].concat();
        let chosen: Vec<_> = self.0.iter().filter(|(id, _)| ids.is_empty() || ids.contains(id)).collect();
        let is_dead = chosen.iter().any(|(_, zone)| Some(zone.as_str()) == dead_zone);
        let number = |name: &str| asked.get(name).map(|text| text.parse::<usize>().unwrap());
        let from = number("NextToken").unwrap_or(0);
        let to = chosen.len().min(from + number("MaxResults").unwrap_or(chosen.len()));
        let next = if to < chosen.len() { format!("<nextToken>{to}</nextToken>") } else { String::new() };
        let each = |item: fn(&str, &str) -> String| -> String {
            chosen[from..to].iter().map(|(id, zone)| item(id, zone)).collect()
        };
        let content = match action {
            "DescribeInstances" | "DescribeInstanceStatus" if is_dead => return Some(zone_failure()),
            "DescribeInstanceStatus" if ids.len() > 100 => {
                return Some(refusal(
                    400,
                    "InvalidParameterValue",
                    "The maximum number of instance IDs is 100",
                ));
            }
            "DescribeInstances" => format!("<reservationSet>{}</reservationSet>{next}", each(reservation)),
            "DescribeInstanceStatus" => {
                format!("<instanceStatusSet>{}</instanceStatusSet>{next}", each(status))
            }
            "DescribeTargetHealth" => {
                format!(
                    "<{action}Result><TargetHealthDescriptions>{}</TargetHealthDescriptions></{action}Result>",
                    each(health)
                )
            }
            _ => return None,
        };
        Some((StatusCode::OK, format!("<{action}Response>{content}</{action}Response>").into()))
    }
}

fn reservation(id: &str, zone: &str) -> String {
    let tags = [("control-plane", "plane-1"), ("profile", "web-ec2"), ("token", id), ("node", id)];
    let tags = tags
        .map(|(key, value)| format!("<item><key>rscaler:{key}</key><value>{value}</value></item>"))
        .concat();
    format!(
        "<item><instancesSet><item><instanceId>{id}</instanceId><instanceState><name>running</name></instanceState>\
         <privateIpAddress>127.0.9.1</privateIpAddress><placement><availabilityZone>{zone}</availabilityZone></placement>\
         <tagSet>{tags}</tagSet></item></instancesSet></item>"
    )
}

fn status(id: &str, _: &str) -> String {
    format!("<item><instanceId>{id}</instanceId><systemStatus><status>ok</status></systemStatus></item>")
}

fn health(id: &str, _: &str) -> String {
    format!(
        "<member><Target><Id>{id}</Id></Target><TargetHealth><State>healthy</State></TargetHealth></member>"
    )
}
