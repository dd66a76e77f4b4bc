//! moto behind a proxy that adds what makes the real EC2 difficult: client tokens, refusals, lost answers, lists that are
//! not up to date, and zones that fail.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use super::balancers::{Changes, targets};
use super::buckets::Buckets;
use super::crowd::Crowd;
use super::moto::{Moto, values};
use super::rules;
use super::xml::{
    Answer, EC2, Parameters, balancer_refusal, listed, parameters, refusal, without, zone_failure,
};

/// A cloud for one test.
pub struct Cloud {
    /// The `endpoint_url` of profiles.
    pub url: String,
    api: Arc<Api>,
    /// The newest VPC of the loopback network, and its subnets.
    pub(super) loopback: Mutex<Option<(String, Vec<String>)>>,
}

/// What goes wrong from now on.
#[derive(Clone, Default)]
pub struct Faults {
    /// How many launches are refused because there are too many requests.
    pub throttled: u32,
    /// Instance types without capacity.
    pub full: BTreeSet<&'static str>,
    /// How many launches are accepted, and their instances then terminated for want of capacity.
    pub given_up: u32,
    /// The status and the code with which those are refused, instead of `InsufficientInstanceCapacity`.
    pub full_with: Option<(u16, &'static str)>,
    /// Actions that are carried out although they are dry runs, as by some imitations of EC2.
    pub ignores_dry_run: BTreeSet<&'static str>,
    /// How long the credentials of an assumed role last, instead of an hour.
    pub roles_last: Option<Duration>,
    /// How many launches are carried out without an answer: the connection breaks.
    pub unanswered: u32,
    /// Whether such a connection stays open, so that the client has to wait until its own timeout.
    pub silent: bool,
    /// For how long EC2 does not know a new instance, except by its client token.
    pub hidden: Duration,
    /// Actions without permission, such as `RunInstances`.
    pub forbidden: BTreeSet<&'static str>,
    /// How many reads of a target's health still show the old state after it was registered or deregistered.
    pub stale: u32,
    /// How many reads after those say that its health is unavailable.
    pub unavailable: u32,
    /// How many reads after those say that a deregistered target is draining.
    pub draining: u32,
    /// The registered targets that fail their health checks.
    pub unhealthy: BTreeSet<String>,
    /// Whether registered targets are in a zone that their load balancer does not use.
    pub not_in_use: bool,
    /// Whether requests are limited to the rates of an account.
    pub buckets: bool,
    /// An instance about which each request is refused because there are too many.
    pub throttled_about: Option<String>,
    /// A zone in which nothing is launched. Reads of instances fail, unless they name only instances of other zones.
    pub dead_zone: Option<&'static str>,
    /// Spot instances that have got their interruption notice.
    pub interrupted: BTreeSet<String>,
    /// XML that is added to the status of an instance, such as its `eventsSet`.
    pub status: BTreeMap<String, String>,
}

/// A request of a client.
#[derive(Clone, Debug)]
pub struct Call {
    /// As IAM names it, such as `ec2:RunInstances`.
    pub action: String,
    pub parameters: BTreeMap<String, String>,
    /// The id of the access key with which it was signed.
    pub key: String,
    /// Whether it was refused because its bucket was empty.
    pub is_throttled: bool,
}

struct Api {
    moto: Moto,
    /// Held during a launch, because EC2 carries out requests with the same client token one after the other.
    launching: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    faults: Faults,
    /// The first request with each client token, and the answer if it was successful. EC2 also remembers the parameters of
    /// requests that it refused for want of capacity.
    tokens: HashMap<String, (Parameters, Option<Answer>)>,
    launched: Vec<(String, Instant)>,
    calls: Vec<Call>,
    buckets: Buckets,
    changes: Changes,
    crowd: Crowd,
    terminated: BTreeSet<String>,
    given_up: Vec<String>,
    stop: Option<Stop>,
    /// What instances print on their consoles instead of moto's fixed text.
    console: Option<String>,
}

/// Holds up a request until the test lets it go on.
struct Stop {
    action: &'static str,
    is_carried_out: bool,
    arrived: oneshot::Sender<()>,
    go_on: oneshot::Receiver<()>,
    /// The targets that were registered or deregistered since the stop was set.
    changed: Vec<String>,
}

impl Stop {
    /// The leader keeps reading the health of the machines in service. Only a read of a changed target is that of a run.
    fn matches(&self, action: &str, named: &[String]) -> bool {
        self.action == action
            && (!action.ends_with("Health") || named.iter().any(|id| self.changed.contains(id)))
    }
}

impl Cloud {
    /// Starts a cloud without faults.
    pub async fn start() -> Cloud {
        let api = Api { moto: Moto::start(), launching: Default::default(), state: Default::default() };
        let api = Arc::new(api);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let cloud = Cloud { url, api: Arc::clone(&api), loopback: Mutex::default() };
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let api = Arc::clone(&api);
                let service = service_fn(move |request| {
                    let api = Arc::clone(&api);
                    async move { api.answer(request).await }
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        // The first request takes seconds, because moto then loads its images.
        cloud.call("ec2", &[("Action", "DescribeSubnets")]).await;
        cloud
    }

    /// Replaces the present faults.
    pub fn set(&self, faults: Faults) {
        self.api.state().faults = faults;
    }

    /// Holds up the next request for this action, before it is carried out or before it is answered. The first channel tells when it
    /// has arrived, and the second lets it go on.
    pub fn stop_at(
        &self,
        action: &'static str,
        is_carried_out: bool,
    ) -> (oneshot::Receiver<()>, oneshot::Sender<()>) {
        let (arrived, has_arrived) = oneshot::channel();
        let (lets_go, go_on) = oneshot::channel();
        self.api.state().stop = Some(Stop { action, is_carried_out, arrived, go_on, changed: Vec::new() });
        (has_arrived, lets_go)
    }

    /// Lets all instances print this on their consoles.
    pub fn set_console(&self, text: &str) {
        self.api.state().console = Some(BASE64_STANDARD.encode(text));
    }

    /// How many instances the clients have launched, including those that are terminated.
    pub fn launched(&self) -> usize {
        self.api.state().launched.len()
    }

    /// How often the clients have requested this action.
    pub fn requests(&self, action: &str) -> usize {
        self.api.state().calls.iter().filter(|call| call.parameters["Action"] == action).count()
    }

    /// All requests of the clients, oldest first.
    pub fn calls(&self) -> Vec<Call> {
        self.api.state().calls.clone()
    }

    /// Replaces moto's instances in all reads by so many running ones. Returns the id and the zone of each.
    pub fn crowd(&self, size: usize) -> Vec<(String, String)> {
        let mut state = self.api.state();
        state.crowd = Crowd::new(size);
        state.crowd.0.clone()
    }

    /// Calls an action of a service without the faults, and returns the XML of the answer.
    pub async fn call(&self, service: &str, parameters: &[(&str, &str)]) -> String {
        self.api.moto.call(service, parameters).await
    }

    /// The ids of the instances with this tag that are not terminated.
    pub async fn instances(&self, tag: &str, value: &str) -> Vec<String> {
        let parameters = [
            ("Action", "DescribeInstances"),
            ("Filter.1.Name", &format!("tag:{tag}")),
            ("Filter.1.Value.1", value),
            ("Filter.2.Name", "instance-state-name"),
            ("Filter.2.Value.1", "pending"),
            ("Filter.2.Value.2", "running"),
        ];
        values(&self.call("ec2", &parameters).await, "instanceId")
    }
}

impl Api {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    async fn answer(&self, request: Request<Incoming>) -> io::Result<Response<Full<Bytes>>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let mut asked = parameters(&body);
        let mut request = Request::from_parts(head, Full::from(body));
        let action = asked["Action"].clone();
        if self.state().faults.ignores_dry_run.contains(action.as_str()) {
            request = rules::without_dry_run(request, &mut asked);
        }
        let named = targets(&asked);
        // If the client dies meanwhile, this function does not go on.
        self.hold_up(&action, &named, false).await;
        let mut refused = self.refuse(&asked, rules::access_key(&request));
        if refused.is_none() {
            refused = rules::invalid_launch(&self.moto, &asked).await;
        }
        let (status, answer) = match refused.or_else(|| self.answer_for_crowd(&asked)) {
            Some(answer) => answer,
            None if self.launches_in_dead_zone(&asked).await => zone_failure(),
            None => match asked["Action"].as_str() {
                "RunInstances" if !asked.contains_key("DryRun") => self.launch(request, asked).await?,
                "DescribeInstances" | "DescribeInstanceStatus" => self.list(request, &asked).await,
                "DescribeSpotInstanceRequests" => self.notices(&asked),
                "DescribeTargetHealth" | "DescribeInstanceHealth" => self.health(request, &asked).await,
                change if change.to_lowercase().contains("register") => self.register(request, &asked).await,
                "GetConsoleOutput" => self.console(request).await,
                "AssumeRole" => {
                    let time = self.state().faults.roles_last.unwrap_or(Duration::from_secs(3600));
                    rules::expiring(self.moto.send(request).await, time)
                }
                _ => self.moto.send(request).await,
            },
        };
        self.hold_up(&action, &named, true).await;
        let mut response = Response::new(Full::from(answer));
        *response.status_mut() = status;
        Ok(response)
    }

    async fn hold_up(&self, action: &str, named: &[String], is_carried_out: bool) {
        let stop = self
            .state()
            .stop
            .take_if(|stop| stop.matches(action, named) && stop.is_carried_out == is_carried_out);
        if let Some(stop) = stop {
            let _ = stop.arrived.send(());
            let _ = stop.go_on.await;
        }
    }

    /// Records the request, and refuses throttled and forbidden ones, and those on instances that EC2 does not know yet.
    fn refuse(&self, asked: &Parameters, key: String) -> Option<Answer> {
        let mut state = self.state();
        let action = asked["Action"].as_str();
        let version = asked["Version"].as_str();
        let service = match version {
            EC2 => "ec2",
            "2011-06-15" => "sts",
            "2010-05-08" => "iam",
            _ => "elasticloadbalancing",
        };
        let is_named = asked.values().any(|value| Some(value) == state.faults.throttled_about.as_ref());
        let is_throttled = is_named || state.faults.buckets && !state.buckets.take(version, action);
        state.calls.push(Call {
            action: format!("{service}:{action}"),
            parameters: asked.clone(),
            key,
            is_throttled,
        });
        if is_throttled {
            return Some(match version {
                EC2 => refusal(503, "RequestLimitExceeded", "Request limit exceeded."),
                _ => balancer_refusal(400, "ThrottlingException", "Rate exceeded"),
            });
        }
        if state.faults.forbidden.contains(action) {
            if version != EC2 {
                return Some(balancer_refusal(
                    403,
                    "AccessDenied",
                    &format!("not authorized to perform: {action}"),
                ));
            }
            let text = format!(
                "You are not authorized to perform this operation. User: arn:aws:iam::123456789012:user/x is not \
                 authorized to perform: ec2:{action} on resource: * because no identity-based policy allows the \
                 ec2:{action} action. Encoded authorization failure message: bm90aGluZw"
            );
            return Some(refusal(403, "UnauthorizedOperation", &text));
        }
        if let Some(id) = state.hidden().into_iter().find(|id| asked.values().any(|value| value == id)) {
            let text = format!("The instance ID '{id}' does not exist");
            return Some(refusal(400, "InvalidInstanceID.NotFound", &text));
        }
        if action == "TerminateInstances" {
            state.terminated.extend(asked.values().filter(|value| value.starts_with("i-")).cloned());
        }
        None
    }

    /// An error breaks the connection.
    async fn launch(&self, request: Request<Full<Bytes>>, mut asked: Parameters) -> io::Result<Answer> {
        let launch_permit = self.launching.lock().await;
        if take(&mut self.state().faults.throttled) {
            return Ok(refusal(503, "RequestLimitExceeded", "Request limit exceeded."));
        }
        let token = asked.remove("ClientToken").expect("the SDK always sends a client token");
        let known = self.state().tokens.get(&token).cloned();
        let answer = match known {
            Some((before, _)) if before != asked => {
                let text = "Arguments on this idempotent request are inconsistent with arguments used in previous request(s).";
                refusal(400, "IdempotentParameterMismatch", text)
            }
            Some((_, Some((_, xml)))) if self.is_terminated(&xml) => {
                let text = "The client token you have provided is associated with a terminated instance.";
                refusal(400, "IdempotentInstanceTerminated", text)
            }
            Some((_, Some(answer))) => answer,
            _ => self.launch_new(request, token, asked).await,
        };
        drop(launch_permit);
        if answer.0.is_success() && take(&mut self.state().faults.unanswered) {
            if self.state().faults.silent {
                std::future::pending::<()>().await;
            }
            return Err(io::Error::other("the answer is lost"));
        }
        Ok(answer)
    }

    async fn launch_new(&self, request: Request<Full<Bytes>>, token: String, asked: Parameters) -> Answer {
        let instance_type = asked.get("InstanceType").cloned().unwrap_or_default();
        let is_full = self.state().faults.full.contains(instance_type.as_str());
        let answer = if is_full {
            let text = format!("We currently do not have sufficient {instance_type} capacity in this zone.");
            let (status, code) =
                self.state().faults.full_with.unwrap_or((500, "InsufficientInstanceCapacity"));
            refusal(status, code, &text)
        } else {
            self.moto.send(request).await
        };
        if answer.0.is_success() && take(&mut self.state().faults.given_up) {
            let id = values(&String::from_utf8_lossy(&answer.1), "instanceId").remove(0);
            self.moto.call("ec2", &[("Action", "TerminateInstances"), ("InstanceId.1", &id)]).await;
            self.state().given_up.push(id);
        }
        let mut state = self.state();
        if answer.0.is_success() {
            let ids = values(&String::from_utf8_lossy(&answer.1), "instanceId");
            state.launched.extend(ids.into_iter().map(|id| (id, Instant::now())));
            state.tokens.insert(token, (asked, Some(answer.clone())));
        } else if is_full {
            state.tokens.insert(token, (asked, None));
        }
        answer
    }

    fn is_terminated(&self, launch: &[u8]) -> bool {
        let terminated = &self.state().terminated;
        values(&String::from_utf8_lossy(launch), "instanceId").iter().any(|id| terminated.contains(id))
    }

    async fn console(&self, request: Request<Full<Bytes>>) -> Answer {
        let (status, answer) = self.moto.send(request).await;
        let xml = String::from_utf8_lossy(&answer);
        match (values(&xml, "output").first(), &self.state().console) {
            (Some(fixed), Some(own)) => (status, xml.replace(fixed, own).into()),
            _ => (status, answer.clone()),
        }
    }

    async fn list(&self, request: Request<Full<Bytes>>, asked: &Parameters) -> Answer {
        let (status, answer) = self.moto.send(request).await;
        let state = self.state();
        let mut xml = without(&String::from_utf8_lossy(&answer), &state.hidden());
        if state.given_up.iter().any(|id| asked.get("InstanceId.1") == Some(id)) {
            xml = xml.replace("Client.UserInitiatedShutdown", "Server.InsufficientInstanceCapacity");
        }
        if let Some(zone) = state.faults.dead_zone
            && (listed(asked, "InstanceId.", "").is_empty() || xml.contains(&format!(">{zone}<")))
        {
            return zone_failure();
        }
        if asked["Action"] == "DescribeInstanceStatus" {
            for (id, more) in &state.faults.status {
                let id = format!("<instanceId>{id}</instanceId>");
                xml = xml.replace(&id, &format!("{id}{more}"));
            }
        }
        (status, xml.into())
    }

    fn answer_for_crowd(&self, asked: &Parameters) -> Option<Answer> {
        let state = self.state();
        state.crowd.answer(asked, state.faults.dead_zone)
    }

    async fn launches_in_dead_zone(&self, asked: &Parameters) -> bool {
        let Some(zone) = self.state().faults.dead_zone else { return false };
        if asked["Action"] != "RunInstances" {
            return false;
        }
        let Some(subnet) = listed(asked, "", "SubnetId").pop() else { return false };
        let subnet = self.moto.call("ec2", &[("Action", "DescribeSubnets"), ("SubnetId.1", &subnet)]).await;
        values(&subnet, "availabilityZone") == [zone]
    }

    /// The spot requests of interrupted instances. moto has no requests for instances that RunInstances has made.
    fn notices(&self, asked: &Parameters) -> Answer {
        const CODE: &str = "marked-for-termination";
        let is_asked = listed(asked, "Filter.", "").iter().any(|value| value == CODE);
        let status = format!(
            "<status><code>{CODE}</code><message>Spot Instance is marked for termination.</message></status>"
        );
        let item = |id: &String| format!("<item><instanceId>{id}</instanceId>{status}</item>");
        let items: String =
            if is_asked { self.state().faults.interrupted.iter().map(item).collect() } else { String::new() };
        let name = "DescribeSpotInstanceRequestsResponse";
        (
            StatusCode::OK,
            format!("<{name}><spotInstanceRequestSet>{items}</spotInstanceRequestSet></{name}>").into(),
        )
    }

    async fn register(&self, request: Request<Full<Bytes>>, asked: &Parameters) -> Answer {
        let answer = self.moto.send(request).await;
        if answer.0.is_success() {
            let mut state = self.state();
            state.changes.note(asked);
            if let Some(stop) = &mut state.stop {
                stop.changed.extend(targets(asked));
            }
        }
        answer
    }

    async fn health(&self, request: Request<Full<Bytes>>, asked: &Parameters) -> Answer {
        let (status, answer) = self.moto.send(request).await;
        if !status.is_success() {
            return (status, answer);
        }
        let State { changes, faults, .. } = &mut *self.state();
        (status, changes.answer(asked, &String::from_utf8_lossy(&answer), faults).into())
    }
}

impl State {
    /// The instances that EC2 does not know yet.
    fn hidden(&self) -> Vec<String> {
        let hidden = self.launched.iter().filter(|(_, since)| since.elapsed() < self.faults.hidden);
        hidden.map(|(id, _)| id.clone()).collect()
    }
}

/// Counts down. Returns false if there was nothing left.
fn take(left: &mut u32) -> bool {
    let is_left = *left > 0;
    *left = left.saturating_sub(1);
    is_left
}
