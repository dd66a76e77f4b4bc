//! Reads all plain attributes of MBeans.
//!
//! The agent writes any other object by calling its getters, and such a getter may take a connection from a pool or change a
//! count. So attributes are chosen by the types that their MBean declares.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_mbeans::Request;
use serde_json::{Value, json};
use tokio::time::timeout_at;

use super::names::is_pattern;
use super::scrape::Gathered;
use super::{Jolokia, content, is_spoilt};
use crate::error::{Fault, FaultKind};

const MBEANS_MAX: usize = 20_000;
/// How many requests one POST has.
const AT_ONCE: usize = 500;
const REMEMBERED: Duration = Duration::from_secs(600);

/// What is known of the MBeans of a JVM.
#[derive(Default)]
pub(super) struct Described {
    by_name: HashMap<String, Arc<Attributes>>,
    /// Many MBeans have the same attributes.
    distinct: HashSet<Arc<Attributes>>,
    until: Option<Instant>,
}

type Attributes = Vec<(String, Form)>;

/// How an attribute is read.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Form {
    /// It has only numbers and texts, at any depth.
    Open,
    /// Its type is `Object`, as that of the gauges of Kafka and Cassandra. It is read as text, which calls no getter.
    Undeclared,
    /// By the one getter that leaves it alone.
    Atomic,
}

/// One request.
struct Part<'a> {
    selection: usize,
    mbean: &'a str,
    form: Form,
    attributes: Vec<String>,
}

fn form(declared: &str) -> Option<Form> {
    let primitive = ["boolean", "byte", "short", "int", "long", "float", "double"];
    let boxed = ["Boolean", "Byte", "Short", "Integer", "Long", "Float", "Double", "String", "Number"];
    match declared.rsplit_once('.') {
        None if primitive.contains(&declared) => Some(Form::Open),
        Some(("java.lang", name)) if boxed.contains(&name) => Some(Form::Open),
        Some(
            ("javax.management.openmbean", _) | ("java.util", "Date") | ("java.util.concurrent", "TimeUnit"),
        ) => Some(Form::Open),
        Some(("java.lang", "Object")) => Some(Form::Undeclared),
        Some(("java.util.concurrent.atomic", "AtomicLong" | "AtomicInteger" | "AtomicBoolean")) => {
            Some(Form::Atomic)
        }
        _ => None,
    }
}

/// Without those that the JMX exporter leaves out for their size.
fn attributes(mbean: &str, description: &Value) -> Attributes {
    let is_large =
        |it: &str| mbean == "java.lang:type=Runtime" && (it == "SystemProperties" || it.ends_with("Path"));
    let all = description["attr"]
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| name.len() < 256 && !is_large(name));
    all.filter_map(|(name, about)| Some((name.clone(), form(about["type"].as_str()?)?))).take(1000).collect()
}

/// Whether Java's `toString` has made a text of composite data, a table or a date.
fn is_of_open_data(text: &str) -> bool {
    let words: Vec<_> = text.splitn(7, ' ').collect();
    let is_date =
        matches!(words[..], [_, _, _, time, _, _] if time.len() == 8 && time.matches(':').count() == 2);
    is_date || text.starts_with("javax.management.openmbean.")
}

/// The number or the flag that a text stands for, or else the text.
fn value_of(text: &str) -> Value {
    serde_json::from_str(text)
        .ok()
        .filter(|it: &Value| it.is_number() || it.is_boolean())
        .unwrap_or_else(|| text.into())
}

impl Part<'_> {
    fn request(&self) -> Value {
        let mbean = self.mbean;
        let attributes = &self.attributes;
        match self.form {
            Form::Open => json!({"type": "read", "mbean": mbean, "attribute": attributes}),
            Form::Undeclared => {
                json!({"type": "read", "mbean": mbean, "attribute": attributes, "config": {"maxDepth": 1}})
            }
            Form::Atomic => {
                json!({"type": "read", "mbean": mbean, "attribute": attributes.first(), "path": "plain"})
            }
        }
    }

    /// The values of an answer by their attributes, and a request for those whose text shows that they can be read as they are.
    fn values(&self, answer: &Value) -> (Value, Option<Self>) {
        match self.form {
            Form::Open => (answer.clone(), None),
            Form::Atomic => (json!({&self.attributes[0]: answer}), None),
            Form::Undeclared => {
                let texts = answer.as_object().into_iter().flatten();
                let texts = texts.filter_map(|(name, value)| Some((name.clone(), value.as_str()?)));
                let (open, plain): (Vec<_>, Vec<_>) = texts.partition(|(_, text)| is_of_open_data(text));
                let attributes: Vec<_> = open.into_iter().map(|(name, _)| name).collect();
                let again =
                    (!attributes.is_empty()).then_some(Part { form: Form::Open, attributes, ..*self });
                (plain.into_iter().map(|(name, text)| (name, value_of(text))).collect(), again)
            }
        }
    }

    fn each(&self) -> Vec<Self> {
        self.attributes.iter().map(|one| Part { attributes: vec![one.clone()], ..*self }).collect()
    }
}

impl Jolokia {
    pub(super) async fn read_whole(
        &self,
        request: &Request,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let patterns = request.excluded.iter().chain(request.selections.iter().map(|it| &it.pattern));
        let searches: Vec<_> = patterns.map(|pattern| json!({"type": "search", "mbean": pattern})).collect();
        let found = self.post_until(&searches, deadline).await?;
        let mut seen = BTreeSet::new();
        let mut names = Vec::new();
        for (position, answer) in found.iter().enumerate() {
            let matching = content(answer)?.as_array().into_iter().flatten().filter_map(Value::as_str);
            let new = matching
                .filter(|it| !is_pattern(it) && !it.starts_with("jdk.management.jfr:") && seen.insert(*it));
            names.extend(new.filter_map(|name| Some((position.checked_sub(request.excluded.len())?, name))));
        }
        if names.len() > MBEANS_MAX {
            out.note(format!("of {} MBeans that match, {MBEANS_MAX} are read", names.len()));
            names.truncate(MBEANS_MAX);
        }
        let read = async {
            for some in names.chunks(AT_ONCE) {
                self.describe(some, deadline).await?;
                self.read_parts(self.parts(some), deadline, out).await?;
            }
            Ok::<_, Fault>(())
        };
        match timeout_at(deadline.into(), read).await {
            Ok(Err(fault)) if fault.kind != FaultKind::TimedOut => return Err(fault),
            Ok(Ok(())) => {}
            _ => out.note(
                "there was no time for all MBeans: raise `timeout`, or narrow `includeObjectNames`".into(),
            ),
        }
        Ok(())
    }

    /// Learns the attributes of those MBeans that are not known.
    async fn describe(&self, names: &[(usize, &str)], deadline: Instant) -> Result<(), Fault> {
        let now = Instant::now();
        let unknown: Vec<_> = {
            let mut known = self.described.lock();
            if known.until.is_none_or(|until| until < now) || known.by_name.len() > 2 * MBEANS_MAX {
                *known = Described { until: Some(now + REMEMBERED), ..Described::default() };
            }
            names.iter().map(|(_, name)| *name).filter(|name| !known.by_name.contains_key(*name)).collect()
        };
        if unknown.is_empty() {
            return Ok(());
        }
        let descriptions = self.descriptions(&unknown, deadline.saturating_duration_since(now)).await?;
        let mut known = self.described.lock();
        for (name, description) in unknown.into_iter().zip(descriptions) {
            // One that can't be described is asked again the next time.
            let Some(description) = description.filter(|it| !it["attr"].is_null() || !it["class"].is_null())
            else {
                continue;
            };
            let own = Arc::new(attributes(name, &description));
            let shared = known.distinct.get(&own).cloned().unwrap_or(own);
            known.distinct.insert(Arc::clone(&shared));
            known.by_name.insert(name.to_string(), shared);
        }
        Ok(())
    }

    fn parts<'a>(&self, names: &[(usize, &'a str)]) -> Vec<Part<'a>> {
        let known = self.described.lock();
        let mut parts = Vec::new();
        for &(selection, mbean) in names {
            for form in [Form::Open, Form::Undeclared, Form::Atomic] {
                let all = known.by_name.get(mbean).into_iter().flat_map(|all| all.iter());
                let attributes = all.filter(|(_, it)| *it == form).map(|it| it.0.clone()).collect();
                let part = Part { selection, mbean, form, attributes };
                parts.extend(if form == Form::Atomic || part.attributes.is_empty() {
                    part.each()
                } else {
                    vec![part]
                });
            }
        }
        parts
    }

    /// A POST that fails is tried in halves, and a request that fails one attribute at a time.
    async fn read_parts(
        &self,
        parts: Vec<Part<'_>>,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let mut posts = vec![parts];
        while let Some(mut post) = posts.pop() {
            match self.post_until(&post.iter().map(Part::request).collect::<Vec<_>>(), deadline).await {
                Ok(answers) => {
                    let mut later = Vec::new();
                    for (part, answer) in post.iter().zip(&answers) {
                        match content(answer) {
                            Ok(values) => {
                                let (plain, again) = part.values(values);
                                out.add_mbean(part.selection, part.mbean, &plain);
                                later.extend(again);
                            }
                            Err(fault) if fault.kind != FaultKind::Missing && part.attributes.len() > 1 => {
                                later.extend(part.each())
                            }
                            // As over RMI: many MBeans have attributes that always throw.
                            Err(_) => {}
                        }
                    }
                    while !later.is_empty() {
                        posts.push(later.split_off(later.len().saturating_sub(AT_ONCE)));
                    }
                }
                Err(fault) if fault.kind == FaultKind::TimedOut || !is_spoilt(&fault) => return Err(fault),
                Err(_) if post.len() > 1 => posts.extend([post.split_off(post.len() / 2), post]),
                Err(_) if post[0].attributes.len() > 1 => posts.push(post[0].each()),
                Err(fault) => out.note(format!("`{}`: {fault}", post[0].mbean)),
            }
        }
        Ok(())
    }
}
