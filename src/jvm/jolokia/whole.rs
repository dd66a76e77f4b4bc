//! Reads all plain attributes of MBeans.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_mbeans::Request;
use serde_json::{Value, json};
use tokio::time::timeout_at;

use super::names::is_pattern;
use super::parts::{Form, Part, form};
use super::scrape::Gathered;
use super::{Jolokia, content, may_be_caused_by_one_request};
use crate::error::{Fault, FaultKind};

const MBEANS_MAX: usize = 20_000;
/// One POST has at most this many requests.
const AT_ONCE: usize = 500;
const REMEMBERED: Duration = Duration::from_secs(600);

/// What is known of the MBeans of a JVM.
#[derive(Default)]
pub(super) struct Described {
    by_name: HashMap<String, Arc<Attributes>>,
    /// Each distinct list of attributes is stored once, because many MBeans have the same.
    distinct: HashSet<Arc<Attributes>>,
    until: Option<Instant>,
}

type Attributes = Vec<(String, Form)>;

/// The attributes to read from an MBean, without those that the JMX exporter leaves out for their size.
fn attributes(mbean: &str, description: &Value) -> Attributes {
    let all = description["attr"]
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| name.len() < 256 && !is_large(mbean, name));
    all.filter_map(|(name, about)| Some((name.clone(), form(about["type"].as_str()?)?))).take(1000).collect()
}

fn is_large(mbean: &str, attribute: &str) -> bool {
    mbean == "java.lang:type=Runtime" && (attribute == "SystemProperties" || attribute.ends_with("Path"))
}

impl Jolokia {
    pub(super) async fn read_whole(
        &self,
        request: &Request,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let patterns =
            request.excluded.iter().chain(request.selections.iter().map(|selection| &selection.pattern));
        let searches: Vec<_> = patterns.map(|pattern| json!({"type": "search", "mbean": pattern})).collect();
        let found = self.post_until(&searches, deadline).await?;
        let mut seen = BTreeSet::new();
        let mut names = Vec::new();
        for (position, answer) in found.iter().enumerate() {
            let matching = content(answer)?.as_array().into_iter().flatten().filter_map(Value::as_str);
            let new = matching.filter(|mbean| {
                !is_pattern(mbean) && !mbean.starts_with("jdk.management.jfr:") && seen.insert(*mbean)
            });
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
            // An MBean that can't be described is skipped, and requested again next time.
            let Some(description) = description
                .filter(|description| !description["attr"].is_null() || !description["class"].is_null())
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
        for &(position, mbean) in names {
            parts.extend(Part::all(
                position,
                mbean,
                known.by_name.get(mbean).map_or(&[], |all| all.as_slice()),
            ));
        }
        parts
    }

    /// Reads the parts. A failed POST is retried in halves, and a failed request is retried one attribute at a time.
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
                                out.add_mbean(part.position, part.mbean, &plain);
                                later.extend(again);
                            }
                            Err(fault) if fault.kind != FaultKind::Missing && part.attributes.len() > 1 => {
                                later.extend(part.each())
                            }
                            // The error is ignored, as over RMI, because many MBeans have attributes that always throw.
                            Err(_) => {}
                        }
                    }
                    while !later.is_empty() {
                        posts.push(later.split_off(later.len().saturating_sub(AT_ONCE)));
                    }
                }
                Err(fault) if fault.kind == FaultKind::TimedOut || !may_be_caused_by_one_request(&fault) => {
                    return Err(fault);
                }
                Err(_) if post.len() > 1 => posts.extend([post.split_off(post.len() / 2), post]),
                Err(_) if post[0].attributes.len() > 1 => posts.push(post[0].each()),
                Err(fault) => out.note(format!("`{}`: {fault}", post[0].mbean)),
            }
        }
        Ok(())
    }
}
