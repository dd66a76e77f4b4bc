//! All JVMs that this peer talks to. Each JVM has its own queue: everything that waits is combined into one request, and a slow
//! JVM does not delay others.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use rscaler_mbeans::{Answer, Request};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, sleep, timeout};

use super::address::{Address, Agent, Route};
use super::error::{Fault, FaultKind};
use super::hsperfdata::Hsperfdata;
use super::java::Java;
use super::jolokia::{Jolokia, is_pattern};
use super::target::Target;
use super::thread_dump;
use super::tunnel::{Tunnels, Way};
use super::wire::{self, Browsed, Group, Invocation, MbeanList, Spec, Wanted};
use rscaler_ssh::Pool;
use rscaler_ssh::mask::Secrets;

/// The first reading waits this long for others to share its request, because the readings of a node are due at the same moment.
const LINGER: Duration = Duration::from_millis(4);
/// How long it may take to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// A JVM that is not used for this long is forgotten.
const IDLE: Duration = Duration::from_secs(15 * 60);
/// How many browse requests run at once. Each may need a hundred megabytes of memory while its answer is converted.
const BROWSING_MAX: usize = 2;
/// How many bytes of an attribute's text are shown.
const TEXT_BYTES_MAX: usize = 4096;
/// The maximum number of values in one request.
const WANTED_MAX: usize = 2000;

/// A value from a JVM.
#[derive(Clone, PartialEq, Debug)]
pub struct Reading {
    /// The MBean, if the name was a pattern.
    pub instance: Option<String>,
    /// A number; 1 or 0 for a boolean.
    pub value: f64,
    /// When it was read.
    pub at: Instant,
}

/// The values that match a name or a pattern, and the errors.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Readings {
    /// The values that were read. There is at least one if there are no errors.
    pub values: Vec<Reading>,
    /// The first error of an MBean without a value, and the number of such errors.
    pub faults: Option<(Fault, usize)>,
    /// The number of matching MBeans that were not read.
    pub beyond: u32,
}

/// All JVMs of this peer.
pub struct Jvms {
    java: Java,
    pool: Pool,
    tunnels: Tunnels,
    known: Mutex<HashMap<(String, String), Arc<Jvm>>>,
    browsing: Semaphore,
}

struct Jvm {
    address: Arc<Address>,
    line: Line,
    /// Secrets to mask in everything that the JVM sends.
    secrets: Mutex<Secrets>,
    queue: Mutex<Queue>,
}

/// How to talk to a JVM.
enum Line {
    Java {
        java: Java,
        target: Arc<Target>,
        /// A separate connection for the requests of users, which may take long.
        aside: Arc<Target>,
        /// A separate connection for counters that read many MBeans. They must neither delay other counters nor wait for users.
        bulk: Arc<Target>,
        _way: Option<Arc<Way>>,
    },
    Jolokia(Box<Jolokia>),
    Hsperfdata(Hsperfdata),
    /// The JVM can't be reached, for this reason.
    None(Fault),
}

#[derive(Default)]
struct Queue {
    waiting: Vec<Item>,
    is_asking: bool,
    /// Whether the last request was answered, so that the next one need not connect first.
    is_connected: bool,
    used: Option<Instant>,
}

struct Item {
    mbean: String,
    wanted: Wanted,
    limit: Duration,
    answer: oneshot::Sender<Result<Readings, Fault>>,
}

impl Jvms {
    /// Uses `java` for RMI and the connections of `pool` for all that goes through SSH.
    pub fn new(java: Java, pool: Pool) -> Jvms {
        let browsing = Semaphore::new(BROWSING_MAX);
        Jvms { java, tunnels: Tunnels::new(pool.clone()), pool, known: Mutex::default(), browsing }
    }

    /// Creates a `Jvms` that shares only the Java child with `self`, so that a test neither uses nor disturbs the connections of counters.
    pub fn apart(&self, pool: Pool) -> Jvms {
        Jvms::new(self.java.clone(), pool)
    }

    /// Ends the backoff for `node`, so that the next readings and thread dumps retry the commands that it has refused.
    pub fn end_pauses(&self, node: &str) {
        self.pool.refusals().forget(node);
    }

    /// Whether this peer has Java.
    pub fn has_java(&self) -> bool {
        self.java.has_java()
    }

    /// Forwards connections to nodes, and forgets unused JVMs. Never returns.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let forget = async {
                loop {
                    sleep(IDLE / 4).await;
                    let now = Instant::now();
                    self.known.lock().retain(|_, jvm| {
                        let queue = jvm.queue.lock();
                        queue.is_asking || queue.used.is_none_or(|used| now.duration_since(used) < IDLE)
                    });
                }
            };
            tokio::join!(self.tunnels.run(), forget);
        })
    }

    /// The JVM `jvm` of `node`. If the address has changed, this is a new [`Jvm`].
    fn jvm(&self, node: &str, jvm: &str, address: &Arc<Address>) -> Arc<Jvm> {
        let mut known = self.known.lock();
        let key = (node.to_string(), jvm.to_string());
        if let Some(found) = known.get(&key)
            && Arc::ptr_eq(&found.address, address)
        {
            found.queue.lock().used = Some(Instant::now());
            return Arc::clone(found);
        }
        let queue = Queue { used: Some(Instant::now()), ..Queue::default() };
        let made = Arc::new(Jvm {
            address: Arc::clone(address),
            line: self.line(address),
            secrets: Mutex::new(address.secrets()),
            queue: Mutex::new(queue),
        });
        known.insert(key, Arc::clone(&made));
        made
    }

    fn line(&self, address: &Address) -> Line {
        if address.route.needs_java() && !self.java.has_java() {
            return Line::None(no_java());
        }
        let made = match &address.route {
            Route::Jolokia(url) | Route::JolokiaOverSsh(_, url) => {
                let through = address.route.ssh().map(|host| (self.pool.clone(), Arc::clone(host)));
                Jolokia::new(url, address, through).map(|agent| Line::Jolokia(Box::new(agent)))
            }
            Route::Rmi(agent) => Ok(self.by_java(address, agent, None)),
            Route::RmiOverSsh(host, agent) => {
                self.tunnels.way(host, &agent.host).map(|way| self.by_java(address, agent, Some(way)))
            }
            Route::Hsperfdata(host, process) => {
                Ok(Line::Hsperfdata(Hsperfdata::new(self.pool.clone(), host, process)))
            }
        };
        made.unwrap_or_else(Line::None)
    }

    fn by_java(&self, address: &Address, agent: &Agent, way: Option<(u16, Arc<Way>)>) -> Line {
        let spec = Spec {
            host: &agent.host,
            port: agent.port,
            name: &agent.name,
            credentials: address.credentials.as_ref().map(|(user, password)| (user.as_str(), password)),
            tls: address.tls,
            trust_store: &address.trust_store,
            server_name: &address.server_name,
            tunnel: way.as_ref().map(|(port, way)| (*port, way.token())),
            connect_ms: u32::try_from(CONNECT_TIMEOUT.as_millis()).unwrap_or(u32::MAX),
        };
        let aside = Arc::new(Target::new(spec.encode()));
        let bulk = Arc::new(Target::new(spec.encode()));
        let target = Arc::new(Target::new(spec.encode()));
        Line::Java { java: self.java.clone(), target, aside, bulk, _way: way.map(|(_, way)| way) }
    }

    /// Reads an attribute, or a part of it, from one MBean or from all that match a pattern. Takes at most
    /// `limit`. Cancel safe.
    ///
    /// # Errors
    /// [`Fault`], also if MBeans match the pattern but none of them has a value.
    pub fn read<'a>(
        &'a self,
        (node, jvm): (&'a str, &'a str),
        address: &'a Arc<Address>,
        mbean: &'a str,
        (attribute, key): (&'a str, &'a str),
        limit: Duration,
    ) -> BoxFuture<'a, Result<Readings, Fault>> {
        Box::pin(async move {
            let jvm = self.jvm(node, jvm, address);
            if let Line::None(fault) = &jvm.line {
                return Err(fault.clone());
            }
            let (answer, answered) = oneshot::channel();
            let wanted = Wanted { attribute: attribute.to_string(), key: key.to_string() };
            let begins = {
                let mut queue = jvm.queue.lock();
                queue.waiting.push(Item { mbean: mbean.to_string(), wanted, limit, answer });
                !std::mem::replace(&mut queue.is_asking, true)
            };
            if begins {
                tokio::spawn(jvm.ask_all());
            }
            match timeout(limit, answered).await {
                Ok(Ok(result)) => result,
                Ok(Err(_)) => Err(Fault::unavailable("the question was dropped")),
                Err(_) => Err(Fault::new(FaultKind::TimedOut, format!("no answer within {limit:?}"))),
            }
        })
    }

    /// Reads the values of many MBeans. Takes at most `limit`. Cancel safe.
    ///
    /// # Errors
    /// [`Fault`], if the JVM has reported nothing.
    pub fn scrape<'a>(
        &'a self,
        (node, jvm): (&'a str, &'a str),
        address: &'a Arc<Address>,
        request: &'a Request,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Answer, Fault>> {
        Box::pin(async move {
            let jvm = self.jvm(node, jvm, address);
            let answer = match &jvm.line {
                Line::None(fault) => Err(fault.clone()),
                Line::Hsperfdata(file) => file.scrape(request, limit).await,
                Line::Jolokia(agent) => agent.scrape(request, limit).await,
                Line::Java { java, bulk, .. } => {
                    let answer = ask_twice(java, bulk, |limit| wire::scrape(request, limit), limit).await;
                    answer.and_then(|answer| wire::scraped(&answer))
                }
            };
            let mut secrets = jvm.secrets.lock();
            answer
                .map(|answer| clean_answer(&mut secrets, answer))
                .map_err(|fault| fault.cleaned(&mut secrets))
        })
    }

    /// Lists MBeans.
    ///
    /// # Errors
    /// [`Fault`].
    pub fn browse<'a>(
        &'a self,
        (node, jvm): (&'a str, &'a str),
        address: &'a Arc<Address>,
        list: &'a MbeanList,
        limit: Duration,
    ) -> BoxFuture<'a, Result<Browsed, Fault>> {
        Box::pin(async move {
            let jvm = self.jvm(node, jvm, address);
            let Ok(Ok(_permit)) = timeout(limit, self.browsing.acquire()).await else {
                return Err(Fault::unavailable("this peer was busy with other requests to browse"));
            };
            let browsed = match &jvm.line {
                Line::None(fault) => Err(fault.clone()),
                Line::Hsperfdata(_) => Err(Fault::no_jmx()),
                Line::Jolokia(agent) => agent.browse(list, limit).await,
                Line::Java { java, aside, .. } => {
                    let answer = java.ask(aside, wire::browse(list, limit), limit).await;
                    answer.and_then(|answer| wire::text(&answer)).and_then(|text| {
                        serde_json::from_str(&text).map_err(|error| {
                            Fault::unavailable(format!("Java's answer is not JSON: {error}"))
                        })
                    })
                }
            };
            let mut secrets = jvm.secrets.lock();
            browsed
                .map(|browsed| clean_json(&mut secrets, browsed, false))
                .map_err(|fault| fault.cleaned(&mut secrets))
        })
    }

    /// Invokes an operation and returns its result as text.
    ///
    /// # Errors
    /// [`Fault`]. After [`FaultKind::TimedOut`] and [`FaultKind::Unavailable`] the operation may have been invoked.
    pub fn invoke<'a>(
        &'a self,
        (node, jvm): (&'a str, &'a str),
        address: &'a Arc<Address>,
        invocation: &'a Invocation,
        limit: Duration,
    ) -> BoxFuture<'a, Result<String, Fault>> {
        Box::pin(async move {
            let jvm = self.jvm(node, jvm, address);
            let result = match thread_dump::is_asked_by(invocation) {
                true => jvm.line.dump_threads(limit).await,
                false => jvm.line.invoke(invocation, limit).await,
            };
            let mut secrets = jvm.secrets.lock();
            result.map(|text| secrets.clean_text(&text)).map_err(|fault| fault.cleaned(&mut secrets))
        })
    }
}

fn no_java() -> Fault {
    Fault::new(
        FaultKind::NoJava,
        "the peer that collects this host has no Java runtime: install one (Debian: default-jre-headless), or use \
         transport jolokia",
    )
}

impl Line {
    async fn invoke(&self, invocation: &Invocation, limit: Duration) -> Result<String, Fault> {
        match self {
            Line::None(fault) => Err(fault.clone()),
            Line::Hsperfdata(_) => Err(Fault::no_jmx()),
            Line::Jolokia(agent) => agent.invoke(invocation, limit).await,
            Line::Java { java, aside, .. } => {
                wire::text(&java.ask(aside, wire::invoke(invocation), limit).await?)
            }
        }
    }

    /// Takes two thread dumps, whose difference shows which threads are busy now. The second is skipped if the JVM was slow to answer.
    async fn dump_threads(&self, limit: Duration) -> Result<String, Fault> {
        let began = Instant::now();
        let first = self.threads(limit).await?;
        let taken = Instant::now();
        if began.elapsed() + thread_dump::PAUSE < limit / 3 {
            sleep(thread_dump::PAUSE).await;
            if let Ok(second) = self.threads(limit / 2).await {
                return Ok(thread_dump::ordered(&second, Some((&first, taken.elapsed()))));
            }
        }
        Ok(thread_dump::ordered(&first, None))
    }

    async fn threads(&self, limit: Duration) -> Result<String, Fault> {
        match self {
            Line::Hsperfdata(process) => process.threads(limit).await,
            _ => self.invoke(&thread_dump::over_jmx(), limit).await,
        }
    }
}

impl Jvm {
    /// Sends requests until the queue is empty.
    async fn ask_all(self: Arc<Self>) {
        sleep(LINGER).await;
        loop {
            let items: Vec<Item> = {
                let mut queue = self.queue.lock();
                // Callers whose time limit has passed no longer wait.
                queue.waiting.retain(|item| !item.answer.is_closed());
                let count = queue.waiting.len().min(WANTED_MAX);
                if count == 0 {
                    queue.is_asking = false;
                    return;
                }
                queue.waiting.drain(..count).collect()
            };
            let limit = items.iter().map(|item| item.limit).max().unwrap_or_default();
            let groups = group(&items, &self.line);
            let began = Instant::now();
            let answered = self.ask(&groups, limit).await;
            // Values get the time at which the request began, unless it had to connect first. Slow MBeans are read last or in parallel,
            // and their delay must not distort the rates of the others.
            let was_connected = std::mem::replace(&mut self.queue.lock().is_connected, answered.is_ok());
            let at = if was_connected { began } else { Instant::now() };
            let answered = clean(&mut self.secrets.lock(), answered);
            hand_out(items, &groups, answered, at);
        }
    }

    async fn ask(&self, groups: &[Group], limit: Duration) -> Result<Vec<wire::GroupAnswer>, Fault> {
        match &self.line {
            Line::None(fault) => Err(fault.clone()),
            Line::Hsperfdata(_) => Err(Fault::no_jmx()),
            Line::Jolokia(agent) => Ok(agent.read(groups, limit).await),
            Line::Java { java, target, .. } => {
                let answer = ask_twice(java, target, |limit| wire::read(groups, limit), limit).await;
                wire::values(&answer?, groups)
            }
        }
    }
}

/// Sends a read, and repeats it once if the child was unavailable and half of the time is left. That is safe, because reads change
/// nothing.
async fn ask_twice(
    java: &Java,
    target: &Arc<Target>,
    question: impl Fn(Duration) -> Vec<u8>,
    limit: Duration,
) -> Result<Vec<u8>, Fault> {
    let began = Instant::now();
    let answer = java.ask(target, question(limit), limit).await;
    let left = limit.saturating_sub(began.elapsed());
    match answer {
        Err(fault) if fault.kind == FaultKind::Unavailable && left > limit / 2 => {
            java.ask(target, question(left), left).await
        }
        answer => answer,
    }
}

/// Masks secrets in all that may become a label. Numbers are kept.
fn clean_answer(secrets: &mut Secrets, mut answer: Answer) -> Answer {
    for mbean in &mut answer.mbeans {
        mbean.name = secrets.clean_text(&mbean.name);
        for value in &mut mbean.values {
            let text = (value.kind == rscaler_mbeans::ValueKind::Text).then_some(&mut value.text);
            let row = value.row.iter_mut().map(|(_, index)| index);
            text.into_iter().chain(row).for_each(|text| *text = secrets.clean_text(text));
        }
    }
    answer.problem = answer.problem.map(|text| Fault::unavailable(text).cleaned(secrets).text);
    answer
}

/// Masks secrets in errors and in the names of instances.
fn clean(
    secrets: &mut Secrets,
    answered: Result<Vec<wire::GroupAnswer>, Fault>,
) -> Result<Vec<wire::GroupAnswer>, Fault> {
    let mut answers = answered.map_err(|fault| fault.cleaned(secrets))?;
    for answer in &mut answers {
        match answer {
            Err(fault) => *fault = fault.cleaned(secrets),
            Ok((_, instances)) => {
                for (name, values) in instances {
                    *name = secrets.clean_text(name);
                    for fault in values.iter_mut().filter_map(|value| value.as_mut().err()) {
                        *fault = fault.cleaned(secrets);
                    }
                }
            }
        }
    }
    Ok(answers)
}

/// Masks secrets in a list of MBeans. `is_value` is true within the value of an attribute: there, the keys come from
/// the JVM, too.
fn clean_json(secrets: &mut Secrets, browsed: Browsed, is_value: bool) -> Browsed {
    match browsed {
        Browsed::String(text) if is_value => Browsed::String(secrets.quote(text.as_bytes(), TEXT_BYTES_MAX)),
        Browsed::String(text) => Browsed::String(secrets.clean_text(&text)),
        Browsed::Array(items) => items.into_iter().map(|item| clean_json(secrets, item, is_value)).collect(),
        Browsed::Object(parts) => parts
            .into_iter()
            .map(|(key, part)| {
                let part = clean_json(secrets, part, is_value || key == "value" || key == "error");
                (if is_value { secrets.clean_text(&key) } else { key }, part)
            })
            .collect(),
        other => other,
    }
}

/// Groups the wanted values by MBean, without duplicates. For Jolokia each attribute is a group, because a group fails as a whole.
fn group(items: &[Item], line: &Line) -> Vec<Group> {
    let mut groups: BTreeMap<(&str, Option<&str>), Vec<Wanted>> = BTreeMap::new();
    for item in items {
        let attribute = matches!(line, Line::Jolokia(_)).then_some(item.wanted.attribute.as_str());
        let wanted = groups.entry((item.mbean.as_str(), attribute)).or_default();
        if !wanted.contains(&item.wanted) {
            wanted.push(item.wanted.clone());
        }
    }
    let mut groups: Vec<Group> =
        groups.into_iter().map(|((mbean, _), wanted)| (mbean.to_string(), wanted)).collect();
    // Patterns may take long, so plain names come first.
    groups.sort_by_key(|(mbean, _)| is_pattern(mbean));
    groups
}

fn hand_out(
    items: Vec<Item>,
    groups: &[Group],
    answered: Result<Vec<wire::GroupAnswer>, Fault>,
    at: Instant,
) {
    for item in items {
        let result = match &answered {
            Err(fault) => Err(fault.clone()),
            Ok(answers) => {
                let mut of_mbean = groups.iter().enumerate().filter(|(_, (mbean, _))| *mbean == item.mbean);
                let place = of_mbean.find_map(|(group, (_, wanted))| {
                    Some((group, wanted.iter().position(|w| *w == item.wanted)?))
                });
                match place.and_then(|(group, wanted)| Some((answers.get(group)?, wanted))) {
                    Some((answer, wanted)) => pick(answer, wanted, at),
                    None => Err(Fault::unavailable("the answer is incomplete")),
                }
            }
        };
        // An error is ignored. It means that the caller no longer waits.
        let _ = item.answer.send(result);
    }
}

fn pick(answer: &wire::GroupAnswer, wanted: usize, at: Instant) -> Result<Readings, Fault> {
    let (all, instances) = answer.as_ref().map_err(Clone::clone)?;
    let mut readings = Readings {
        beyond: all.saturating_sub(u32::try_from(instances.len()).unwrap_or(u32::MAX)),
        ..Readings::default()
    };
    for (name, values) in instances {
        match values.get(wanted) {
            Some(Ok(value)) => readings.values.push(Reading {
                instance: Some(name.clone()).filter(|name| !name.is_empty()),
                value: *value,
                at,
            }),
            Some(Err(fault)) => match &mut readings.faults {
                Some((_, count)) => *count += 1,
                none => {
                    // The message gets the name of the instance, so that the user knows which MBean of the pattern has failed.
                    let is_named = fault.text.contains(&format!("={name}")) || name.is_empty();
                    let text =
                        if is_named { fault.text.clone() } else { format!("{fault} (instance `{name}`)") };
                    *none = Some((Fault { text, ..fault.clone() }, 1));
                }
            },
            None => {}
        }
    }
    match &readings.faults {
        Some((fault, _)) if readings.values.is_empty() => Err(fault.clone()),
        _ => Ok(readings),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::{JavaChoice, Options, java};
    use rscaler_ssh::testing::{pool, quick_options};
    use rscaler_test_support::jolokia::jolokia;

    #[test]
    fn a_fault_among_the_mbeans_of_a_pattern_names_its_instance() {
        let threw = Fault::new(FaultKind::Threw, "`Size` threw");
        let instances = vec![("orders".to_string(), vec![Ok(1.0)]), ("mail".to_string(), vec![Err(threw)])];
        let (fault, _) = pick(&Ok((2, instances)), 0, Instant::now()).unwrap().faults.unwrap();
        assert_eq!(fault.text, "`Size` threw (instance `mail`)");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_login_that_a_jvm_repeats_is_shown_to_nobody() {
        let jvms = Jvms::new(java(Options::new(&JavaChoice::None)).0, pool(quick_options()).0);
        let says = "no: hunter22 as Basic bW9uOmh1bnRlcjIy";
        let fault =
            serde_json::json!([{"status": 500, "error_type": "java.lang.SecurityException", "error": says}]);
        let port = jolokia(move || fault.clone()).await;
        let address = Arc::new(Address {
            route: Route::Jolokia(format!("http://127.0.0.1:{port}/jolokia/")),
            credentials: Some(("mon".to_string(), "hunter22".into())),
            tls: false,
            trust_store: Vec::new(),
            server_name: "127.0.0.1".to_string(),
        });
        let jvm = ("web01", "app");
        let limit = Duration::from_secs(10);
        let read = jvms.read(jvm, &address, "a:type=B", ("C", ""), limit).await.unwrap_err();
        let list = MbeanList { pattern: "a:*".to_string(), limit: 10, after: String::new(), values: true };
        let browsed = jvms.browse(jvm, &address, &list, limit).await.unwrap_err();
        let invocation = Invocation {
            mbean: "a:type=B".to_string(),
            operation: "c".to_string(),
            args: Vec::new(),
            signature: vec!["int".to_string()],
        };
        let invoked = jvms.invoke(jvm, &address, &invocation, limit).await.unwrap_err();
        for fault in [read, browsed, invoked] {
            assert!(fault.text.contains("no: *** as Basic ***"), "{fault}");
        }
    }

    #[test]
    fn browsed_mbeans_have_no_secret_in_values_and_their_keys() {
        let mut secrets: Secrets = [&"mbeans".into(), &"hunter22".into()].into_iter().collect();
        let browsed = serde_json::json!({"mbeans": [{"name": "a:b=hunter22", "value": {"hunter22": ["x hunter22", 1]}}]});
        let clean = serde_json::json!({"mbeans": [{"name": "a:b=***", "value": {"***": ["x ***", 1]}}]});
        assert_eq!(clean_json(&mut secrets, browsed, false), clean);
    }
}
