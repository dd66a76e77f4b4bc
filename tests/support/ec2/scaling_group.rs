//! An Auto Scaling group with a target group. moto has no delays, so this follows the states, limits and
//! default delays in AWS's documents. It was never compared with AWS itself. Its time passes only when a test says so.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;

use super::xml::{Answer, Parameters, balancer_refusal, listed, parameters};

const DEREGISTRATION_DELAY_SECS: u32 = 300;
const HEALTH_CHECK_INTERVAL_SECS: u32 = 30;

/// The API of one group, which is called `web`.
pub struct ScalingGroup {
    /// The `endpoint_url` of profiles.
    pub url: String,
    state: Arc<Mutex<GroupState>>,
}

/// What is true at the stand-in. A test may change it, as a person would.
#[derive(Debug, Default)]
pub struct GroupState {
    /// `MinSize`.
    pub min: usize,
    /// `DesiredCapacity`.
    pub desired: usize,
    /// `MaxSize`.
    pub max: usize,
    /// The lifecycle state of each instance. One that is `Detached` has lost its tag, and one that is `Warmed:Stopped` does not run.
    pub lifecycles: BTreeMap<String, &'static str>,
    /// The state of each target, and the seconds until the next one.
    pub targets: BTreeMap<String, (&'static str, u32)>,
    /// Instances that fail the target group's check.
    pub broken: BTreeSet<&'static str>,
    /// Whether the group ignores that check, as with the `HealthCheckType` `EC2`.
    pub ignores_targets: bool,
    /// The state and the description of each instance in a Classic Load Balancer. The group has one only if this is not empty.
    pub classic: BTreeMap<&'static str, (&'static str, &'static str)>,
    /// The tags of the group.
    pub tags: BTreeMap<String, String>,
    /// Actions without permission.
    pub forbidden: BTreeSet<&'static str>,
}

impl ScalingGroup {
    /// The ARN of its target group.
    pub const TARGET_GROUP: &str = "arn:aws:elasticloadbalancing:eu-west-1:123456789012:targetgroup/web/01";

    /// Starts a group of a fixed size whose instances are healthy.
    pub async fn start(instances: &[&str]) -> ScalingGroup {
        let size = instances.len();
        let mut state = GroupState { min: size, desired: size, max: size, ..GroupState::default() };
        for id in instances {
            state.lifecycles.insert(id.to_string(), "InService");
            state.targets.insert(id.to_string(), ("healthy", 0));
        }
        let state = Arc::new(Mutex::new(state));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let group = ScalingGroup {
            url: format!("http://{}", listener.local_addr().unwrap()),
            state: Arc::clone(&state),
        };
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let state = Arc::clone(&state);
                let service = service_fn(move |request| serve(Arc::clone(&state), request));
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        group
    }

    /// Locks the state.
    pub fn state(&self) -> MutexGuard<'_, GroupState> {
        self.state.lock().unwrap()
    }

    /// Lets time pass. With ELB checks, the group terminates each instance in service that is unhealthy or not registered.
    pub fn pass(&self, seconds: u32) {
        let state = &mut *self.state();
        for (id, target) in &mut state.targets {
            target.1 = target.1.saturating_sub(seconds);
            if *target == ("initial", 0) || matches!(target.0, "healthy" | "unhealthy") {
                target.0 = if state.broken.contains(id.as_str()) { "unhealthy" } else { "healthy" };
            }
        }
        state.targets.retain(|_, target| *target != ("draining", 0));
        for (id, lifecycle) in &mut state.lifecycles {
            *lifecycle = match (*lifecycle, state.targets.get(id).map(|target| target.0)) {
                ("EnteringStandby", None) => "Standby",
                ("InService", None | Some("unhealthy")) if !state.ignores_targets => "Terminating",
                ("Pending", _) => {
                    state.targets.insert(id.clone(), ("initial", HEALTH_CHECK_INTERVAL_SECS));
                    "InService"
                }
                (same, _) => same,
            };
        }
        state.meet_desired_capacity();
    }
}

async fn serve(
    state: Arc<Mutex<GroupState>>,
    request: Request<Incoming>,
) -> hyper::Result<Response<Full<Bytes>>> {
    let asked = parameters(&request.into_body().collect().await?.to_bytes());
    let (status, body) = state.lock().unwrap().answer(&asked);
    Ok(Response::builder().status(status).body(Full::new(body)).unwrap())
}

impl GroupState {
    /// Launches instances, or terminates the first ones whatever their health.
    fn meet_desired_capacity(&mut self) {
        let active =
            self.lifecycles.iter().filter(|(_, lifecycle)| matches!(**lifecycle, "InService" | "Pending"));
        let active = Vec::from_iter(active.map(|(id, _)| id.clone()));
        for _ in active.len()..self.desired {
            self.lifecycles.insert(format!("i-{}", self.lifecycles.len() + 1), "Pending");
        }
        for id in active.into_iter().rev().skip(self.desired) {
            self.drain(&id);
            self.lifecycles.insert(id, "Terminating");
        }
    }

    fn answer(&mut self, asked: &Parameters) -> Answer {
        let action = asked["Action"].as_str();
        if self.forbidden.contains(action) {
            return balancer_refusal(403, "AccessDenied", &format!("no policy allows {action}"));
        }
        let result = match action {
            "DescribeInstances" => return (StatusCode::OK, self.instances(asked).into()),
            "DescribeAutoScalingGroups" => self.group(),
            "DescribeTargetHealth" => self.target_health(),
            "DescribeInstanceHealth" => self.instance_health(),
            "DescribeTargetGroups" => "<TargetGroups><member><TargetType>instance</TargetType>\
                 <LoadBalancerArns><member>web</member></LoadBalancerArns></member></TargetGroups>"
                .to_string(),
            "DescribeAutoScalingInstances" => self.memberships(),
            _ => match self.change(action, asked) {
                Ok(()) => String::new(),
                Err(why) => return balancer_refusal(400, "ValidationError", why),
            },
        };
        let xml = format!("<{action}Response><{action}Result>{result}</{action}Result></{action}Response>");
        (StatusCode::OK, xml.into())
    }

    fn change(&mut self, action: &str, asked: &Parameters) -> Result<(), &'static str> {
        if asked.get("AutoScalingGroupName").is_some_and(|name| name != "web") {
            return Err("no such group");
        }
        let id = [listed(asked, "InstanceIds.", ""), listed(asked, "Targets.", ".Id")]
            .concat()
            .pop()
            .unwrap_or_default();
        match (action, self.lifecycles.get(&id).copied()) {
            ("RegisterTargets", Some(_)) => {
                _ = self.targets.insert(id, ("initial", HEALTH_CHECK_INTERVAL_SECS))
            }
            ("DeregisterTargets", Some(_)) => self.drain(&id),
            ("EnterStandby", Some("InService")) => {
                let desired = self.desired - usize::from(asked["ShouldDecrementDesiredCapacity"] == "true");
                self.resize(desired)?;
                self.drain(&id);
                self.lifecycles.insert(id, "EnteringStandby");
            }
            ("ExitStandby", Some("Standby")) => {
                self.resize(self.desired + 1)?;
                self.lifecycles.insert(id, "Pending");
            }
            ("CreateOrUpdateTags", _) => {
                self.tags.insert(asked["Tags.member.1.Key"].clone(), asked["Tags.member.1.Value"].clone());
            }
            ("DeleteTags", _) => _ = self.tags.remove(&asked["Tags.member.1.Key"]),
            ("UpdateAutoScalingGroup", _) => {
                self.min = asked.get("MinSize").map_or(self.min, |size| size.parse().unwrap());
                self.max = asked.get("MaxSize").map_or(self.max, |size| size.parse().unwrap());
                self.desired = self.desired.clamp(self.min, self.max);
                self.resize(asked.get("DesiredCapacity").map_or(self.desired, |size| size.parse().unwrap()))?;
            }
            _ => return Err("the action is unknown, or the instance is in the wrong state"),
        }
        Ok(())
    }

    fn resize(&mut self, desired: usize) -> Result<(), &'static str> {
        if !(self.min..=self.max).contains(&desired) {
            return Err("the desired capacity would be outside the group's limits");
        }
        self.desired = desired;
        Ok(())
    }

    fn drain(&mut self, id: &str) {
        if let Some(target) = self.targets.get_mut(id) {
            *target = ("draining", DEREGISTRATION_DELAY_SECS);
        }
    }

    fn instances(&self, asked: &Parameters) -> String {
        let wants_running = asked.values().any(|value| value == "running");
        let mut items = String::new();
        for (number, (id, lifecycle)) in (1..).zip(&self.lifecycles) {
            let state = if *lifecycle == "Warmed:Stopped" { "stopped" } else { "running" };
            if wants_running && state != "running" {
                continue;
            }
            let key = if *lifecycle == "Detached" { "former-group" } else { "aws:autoscaling:groupName" };
            items += &format!(
                "<item><instanceId>{id}</instanceId><instanceState><name>{state}</name></instanceState>\
                 <privateIpAddress>127.0.2.{number}</privateIpAddress>\
                 <tagSet><item><key>{key}</key><value>web</value></item></tagSet></item>"
            );
        }
        format!(
            "<DescribeInstancesResponse><reservationSet><item><instancesSet>{items}</instancesSet></item></reservationSet>\
             </DescribeInstancesResponse>"
        )
    }

    fn memberships(&self) -> String {
        let mut members = String::new();
        for (id, state) in self.lifecycles.iter().filter(|(_, state)| **state != "Detached") {
            members += &format!(
                "<member><InstanceId>{id}</InstanceId><AutoScalingGroupName>web</AutoScalingGroupName>\
                 <LifecycleState>{state}</LifecycleState></member>"
            );
        }
        format!("<AutoScalingInstances>{members}</AutoScalingInstances>")
    }

    fn group(&self) -> String {
        let GroupState { min, desired, max, .. } = self;
        let classic = if self.classic.is_empty() { "" } else { "<member>internal</member>" };
        let checks = if self.ignores_targets { "EC2" } else { "ELB" };
        let arn = ScalingGroup::TARGET_GROUP;
        let mut members = String::new();
        for (id, state) in &self.lifecycles {
            if *state == "Detached" || state.starts_with("Warmed:") {
                continue;
            }
            members += &format!(
                "<member><InstanceId>{id}</InstanceId><LifecycleState>{state}</LifecycleState></member>"
            );
        }
        let mut tags = String::new();
        for (key, value) in &self.tags {
            tags += &format!("<member><Key>{key}</Key><Value>{value}</Value></member>");
        }
        format!(
            "<AutoScalingGroups><member><AutoScalingGroupName>web</AutoScalingGroupName><MinSize>{min}</MinSize>\
             <MaxSize>{max}</MaxSize><DesiredCapacity>{desired}</DesiredCapacity><Instances>{members}</Instances>\
             <HealthCheckType>{checks}</HealthCheckType><TargetGroupARNs><member>{arn}</member></TargetGroupARNs>\
             <LoadBalancerNames>{classic}</LoadBalancerNames>\
             <Tags>{tags}</Tags></member></AutoScalingGroups>"
        )
    }

    fn instance_health(&self) -> String {
        let mut members = String::new();
        for (id, (state, description)) in &self.classic {
            members += &format!(
                "<member><InstanceId>{id}</InstanceId><State>{state}</State><Description>{description}</Description></member>"
            );
        }
        format!("<InstanceStates>{members}</InstanceStates>")
    }

    fn target_health(&self) -> String {
        let mut members = String::new();
        for (id, (state, _)) in &self.targets {
            members += &format!(
                "<member><Target><Id>{id}</Id><Port>80</Port></Target><TargetHealth><State>{state}</State></TargetHealth></member>"
            );
        }
        format!("<TargetHealthDescriptions>{members}</TargetHealthDescriptions>")
    }
}
