//! moto behind a proxy that adds what makes the real EC2 difficult: client tokens, refusals, lost answers, and lists that are
//! not up to date.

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

use super::moto::{Moto, values};

type Parameters = BTreeMap<String, String>;
type Answer = (StatusCode, Bytes);

/// A cloud for one test.
pub(crate) struct Cloud {
    /// The `endpoint_url` of profiles.
    pub(crate) url: String,
    api: Arc<Api>,
}

/// What goes wrong from now on.
#[derive(Clone, Default)]
pub(crate) struct Faults {
    /// How many launches are refused because there are too many requests.
    pub(crate) throttled: u32,
    /// Instance types without capacity.
    pub(crate) full: BTreeSet<&'static str>,
    /// How many launches are carried out without an answer: the connection breaks.
    pub(crate) unanswered: u32,
    /// Whether such a connection stays open, so that the client has to wait until its own timeout.
    pub(crate) silent: bool,
    /// For how long EC2 does not know a new instance, except by its client token.
    pub(crate) hidden: Duration,
    /// Actions without permission, such as `RunInstances`.
    pub(crate) forbidden: BTreeSet<&'static str>,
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
    /// How often each action was requested.
    requests: BTreeMap<String, usize>,
    terminated: BTreeSet<String>,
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
}

impl Cloud {
    /// Starts a cloud without faults.
    pub(crate) async fn start() -> Cloud {
        let api = Api { moto: Moto::start(), launching: Default::default(), state: Default::default() };
        let api = Arc::new(api);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let cloud = Cloud { url, api: Arc::clone(&api) };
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
    pub(crate) fn set(&self, faults: Faults) {
        self.api.state().faults = faults;
    }

    /// Holds up the next request for this action, before it is carried out or before it is answered. The first channel tells when it
    /// has arrived, and the second lets it go on.
    pub(crate) fn stop_at(
        &self,
        action: &'static str,
        is_carried_out: bool,
    ) -> (oneshot::Receiver<()>, oneshot::Sender<()>) {
        let ((arrived, has_arrived), (lets_go, go_on)) = (oneshot::channel(), oneshot::channel());
        self.api.state().stop = Some(Stop { action, is_carried_out, arrived, go_on });
        (has_arrived, lets_go)
    }

    /// Lets all instances print this on their consoles.
    pub(crate) fn set_console(&self, text: &str) {
        self.api.state().console = Some(BASE64_STANDARD.encode(text));
    }

    /// How many instances the clients have launched, including those that are terminated.
    pub(crate) fn launched(&self) -> usize {
        self.api.state().launched.len()
    }

    /// How often the clients have requested this action.
    pub(crate) fn requests(&self, action: &str) -> usize {
        self.api.state().requests.get(action).copied().unwrap_or_default()
    }

    /// Calls an action of a service without the faults, and returns the XML of the answer.
    pub(crate) async fn call(&self, service: &str, parameters: &[(&str, &str)]) -> String {
        self.api.moto.call(service, parameters).await
    }

    /// The ids of the instances with this tag that are not terminated.
    pub(crate) async fn instances(&self, tag: &str, value: &str) -> Vec<String> {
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

    /// Creates the classic load balancer `old` and a target group. Returns the ARN of the group.
    pub(crate) async fn balancers(&self) -> String {
        let vpc = values(&self.call("ec2", &[("Action", "DescribeVpcs")]).await, "vpcId").remove(0);
        let classic = [
            ("Action", "CreateLoadBalancer"),
            ("Version", "2012-06-01"),
            ("LoadBalancerName", "old"),
            ("AvailabilityZones.member.1", "eu-west-1a"),
            ("Listeners.member.1.Protocol", "http"),
            ("Listeners.member.1.LoadBalancerPort", "80"),
            ("Listeners.member.1.InstancePort", "80"),
        ];
        self.call("elasticloadbalancing", &classic).await;
        let targets = [
            ("Action", "CreateTargetGroup"),
            ("Version", "2015-12-01"),
            ("Name", "new"),
            ("Protocol", "HTTP"),
            ("Port", "80"),
            ("VpcId", &vpc),
        ];
        let targets = self.call("elasticloadbalancing", &targets).await;
        values(&targets, "TargetGroupArn").remove(0)
    }

    /// Creates a subnet of the loopback network, and returns its id. Its instances have the addresses 127.0.8.4, 127.0.8.5 and
    /// so on, at which a test can start an SSH server.
    pub(crate) async fn loopback_subnet(&self) -> String {
        let vpc = self.call("ec2", &[("Action", "CreateVpc"), ("CidrBlock", "127.0.0.0/16")]).await;
        let vpc = &values(&vpc, "vpcId")[0];
        let parameters = [("Action", "CreateSubnet"), ("VpcId", vpc), ("CidrBlock", "127.0.8.0/24")];
        values(&self.call("ec2", &parameters).await, "subnetId").remove(0)
    }
}

impl Api {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    async fn answer(&self, request: Request<Incoming>) -> io::Result<Response<Full<Bytes>>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        let asked = parameters(&body);
        let request = Request::from_parts(head, Full::from(body));
        let action = asked["Action"].clone();
        // If the client dies meanwhile, this function does not go on.
        self.hold_up(&action, false).await;
        let (status, answer) = match self.refuse(&asked) {
            Some(refusal) => refusal,
            None => match asked["Action"].as_str() {
                "RunInstances" if !asked.contains_key("DryRun") => self.launch(request, asked).await?,
                "DescribeInstances" => self.list(request).await,
                "GetConsoleOutput" => self.console(request).await,
                _ => self.moto.send(request).await,
            },
        };
        self.hold_up(&action, true).await;
        let mut response = Response::new(Full::from(answer));
        *response.status_mut() = status;
        Ok(response)
    }

    async fn hold_up(&self, action: &str, is_carried_out: bool) {
        let stop =
            self.state().stop.take_if(|stop| stop.action == action && stop.is_carried_out == is_carried_out);
        if let Some(stop) = stop {
            let _ = stop.arrived.send(());
            let _ = stop.go_on.await;
        }
    }

    /// Counts the request, and refuses forbidden actions and those on instances that EC2 does not know yet.
    fn refuse(&self, asked: &Parameters) -> Option<Answer> {
        let mut state = self.state();
        let action = asked["Action"].as_str();
        *state.requests.entry(action.to_string()).or_default() += 1;
        if state.faults.forbidden.contains(action) {
            // Load balancers have their own form of errors.
            if asked["Version"] != "2016-11-15" {
                let error = format!(
                    "<Code>AccessDenied</Code><Message>not authorized to perform: {action}</Message>"
                );
                let xml = format!("<ErrorResponse><Error>{error}</Error></ErrorResponse>");
                return Some((StatusCode::FORBIDDEN, xml.into()));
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
        let turn = self.launching.lock().await;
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
        drop(turn);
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
            refusal(500, "InsufficientInstanceCapacity", &text)
        } else {
            self.moto.send(request).await
        };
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

    async fn list(&self, request: Request<Full<Bytes>>) -> Answer {
        let (status, answer) = self.moto.send(request).await;
        let hidden = self.state().hidden();
        (status, without(&String::from_utf8_lossy(&answer), &hidden).into())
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

fn parameters(form: &[u8]) -> Parameters {
    let url = format!("http://moto/?{}", String::from_utf8_lossy(form));
    reqwest::Url::parse(&url).unwrap().query_pairs().into_owned().collect()
}

fn refusal(status: u16, code: &str, text: &str) -> Answer {
    let error = format!("<Error><Code>{code}</Code><Message>{text}</Message></Error>");
    let xml = format!("<Response><Errors>{error}</Errors><RequestID>proxy</RequestID></Response>");
    (StatusCode::from_u16(status).unwrap(), xml.into())
}

/// Removes the outermost `<item>` elements that contain one of these ids: the reservations of these instances.
fn without(xml: &str, ids: &[String]) -> String {
    let opened = xml.match_indices("<item>").map(|(at, _)| (at, true));
    let closed = xml.match_indices("</item>").map(|(at, tag)| (at + tag.len(), false));
    let mut tags: Vec<(usize, bool)> = opened.chain(closed).collect();
    tags.sort_unstable();
    let (mut kept, mut from, mut depth) = (String::new(), 0, 0);
    for (at, opens) in tags {
        if !opens {
            depth -= 1;
        }
        if depth == 0 {
            let part = &xml[from..at];
            if opens || !ids.iter().any(|id| part.contains(id)) {
                kept += part;
            }
            from = at;
        }
        if opens {
            depth += 1;
        }
    }
    kept + &xml[from..]
}
