//! Reads the values of many MBeans, as `Scrape` in Java does over RMI.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use rscaler_mbeans::{Answer, Mbean, Request, ValueKind};
use serde_json::{Value, json};
use tokio::time::timeout_at;

use super::names::is_pattern;
use super::values::error_in;
use super::{Jolokia, content, is_spoilt};
use crate::error::{Fault, FaultKind};

const THREADING: &str = "java.lang:type=Threading";
const MBEANS_MAX: usize = 20_000;
/// How many whole MBeans one POST reads. One that the agent can't write spoils its POST.
const MBEANS_AT_ONCE: usize = 500;
/// The most bytes in all names and values of an answer.
const BYTES_MAX: usize = 6 << 20;
const TEXT_BYTES_MAX: usize = 1024;
/// The agent follows the getters of any object, and an attribute may lead to the whole application.
const DEPTH_MAX: usize = 4;

/// An answer that is being gathered.
#[derive(Default)]
struct Gathered {
    answer: Answer,
    bytes: usize,
}

impl Jolokia {
    /// The selections of a request either all name their attributes, or none does.
    pub(crate) async fn scrape(&self, request: &Request, limit: Duration) -> Result<Answer, Fault> {
        let (deadline, mut gathered) = (Instant::now() + limit, Gathered::default());
        if request.selections.iter().any(|selection| selection.attributes.is_empty()) {
            self.read_whole(request, deadline, &mut gathered).await?;
        } else {
            self.read_named(request, deadline, &mut gathered).await?;
        }
        Ok(gathered.answer)
    }

    /// Takes one POST, and a second one for the states of threads.
    async fn read_named(
        &self,
        request: &Request,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let read =
            |mbean: &str, attributes: Value| json!({"type": "read", "mbean": mbean, "attribute": attributes});
        let mut requests: Vec<_> =
            request.selections.iter().map(|it| read(&it.pattern, json!(it.attributes))).collect();
        if request.finds_deadlocks {
            requests.extend(
                ["findDeadlockedThreads", "findMonitorDeadlockedThreads"].map(|it| call(it, json!([]))),
            );
        }
        requests.extend(request.counts_states.then(|| read(THREADING, json!("AllThreadIds"))));
        let mut answers = self.post_until(&requests, deadline).await?.into_iter();
        for ((position, selection), answer) in request.selections.iter().enumerate().zip(&mut answers) {
            out.add(position, &selection.pattern, &answer);
        }
        if request.finds_deadlocks {
            let [all, monitors] = [(); 2].map(|()| {
                content(&answers.next().unwrap_or_default())
                    .map(|ids| ids.as_array().map_or(0, Vec::len) as u32)
            });
            match all.and_then(|all| Ok([all, monitors?])) {
                Ok(counts) => out.answer.deadlocked = Some(counts),
                Err(fault) => out.note(unwatched("deadlocks", &fault)),
            }
        }
        if let Some(ids) = answers.next() {
            match self.states(&ids, deadline).await {
                Ok(states) => out.answer.states = states,
                Err(fault) => out.note(unwatched("the states of threads", &fault)),
            }
        }
        Ok(())
    }

    async fn states(&self, ids: &Value, deadline: Instant) -> Result<BTreeMap<String, u32>, Fault> {
        let request = call("getThreadInfo([J)", json!([content(ids)?]));
        let answer = self.post_until(&[request], deadline).await?.pop().unwrap_or_default();
        let mut states = BTreeMap::new();
        for thread in content(&answer)?.as_array().into_iter().flatten() {
            if let Some(state) = thread["threadState"].as_str() {
                *states.entry(state.to_string()).or_default() += 1;
            }
        }
        Ok(states)
    }

    async fn read_whole(
        &self,
        request: &Request,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let patterns = request.excluded.iter().chain(request.selections.iter().map(|it| &it.pattern));
        let searches: Vec<_> = patterns.map(|pattern| json!({"type": "search", "mbean": pattern})).collect();
        let found = self.post_until(&searches, deadline).await?;
        let (mut seen, mut names) = (BTreeSet::new(), Vec::new());
        for (position, answer) in found.iter().enumerate() {
            let matching = content(answer)?.as_array().into_iter().flatten().filter_map(Value::as_str);
            for name in matching.filter(|name| !is_pattern(name) && !name.starts_with("jdk.management.jfr:"))
            {
                let selection = position.checked_sub(request.excluded.len());
                names.extend(selection.filter(|_| !seen.contains(name)).map(|selection| (selection, name)));
                seen.insert(name);
            }
        }
        if names.len() > MBEANS_MAX {
            out.note(format!("of {} MBeans that match, {MBEANS_MAX} are read", names.len()));
            names.truncate(MBEANS_MAX);
        }
        let read = timeout_at(deadline.into(), self.read_mbeans(&names, deadline, out)).await;
        match read {
            Ok(Err(fault)) if fault.kind != FaultKind::TimedOut => return Err(fault),
            Ok(Ok(())) => {}
            _ => out.note(
                "there was no time for all MBeans: raise `timeout`, or narrow `includeObjectNames`".into(),
            ),
        }
        Ok(())
    }

    /// Reads all attributes of MBeans, each of which comes with its selection. A POST that fails is tried in halves.
    async fn read_mbeans(
        &self,
        names: &[(usize, &str)],
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let read =
            |(_, name): &(_, &str)| json!({"type": "read", "mbean": name, "config": {"maxDepth": DEPTH_MAX}});
        let (mut parts, mut failed): (Vec<_>, _) = (names.chunks(MBEANS_AT_ONCE).collect(), Vec::new());
        while let Some(part) = parts.pop() {
            match self.post_until(&part.iter().map(read).collect::<Vec<_>>(), deadline).await {
                Ok(answers) => {
                    for (mbean, answer) in part.iter().zip(&answers) {
                        match content(answer) {
                            Ok(values) => out.add_whole(*mbean, values),
                            Err(fault) => failed.extend((fault.kind != FaultKind::Missing).then_some(*mbean)),
                        }
                    }
                }
                Err(fault) if fault.kind == FaultKind::TimedOut || !is_spoilt(&fault) => return Err(fault),
                Err(_) if part.len() > 1 => parts.extend(part.chunks(part.len().div_ceil(2))),
                Err(_) => failed.extend(part),
            }
        }
        for mbean in failed {
            match self.read_each(mbean.1, deadline.saturating_duration_since(Instant::now())).await {
                Ok(values) => out.add_whole(mbean, &values),
                Err(fault) => out.note(format!("`{}`: {fault}", mbean.1)),
            }
        }
        Ok(())
    }
}

fn call(operation: &str, arguments: Value) -> Value {
    json!({"type": "exec", "mbean": THREADING, "operation": operation, "arguments": arguments})
}

fn unwatched(what: &str, fault: &Fault) -> String {
    let remedy = "allow `exec` in Jolokia's policy, or add `drop: [jvm_threads_deadlocked.*, jvm_threads_state]` to the counter";
    format!(
        "{what} are not watched: {}",
        if fault.kind == FaultKind::Authentication { remedy } else { &fault.text }
    )
}

impl Gathered {
    fn note(&mut self, why: String) {
        self.answer.trouble.get_or_insert(why);
    }

    /// Adds the answer for named attributes of a name or a pattern.
    fn add(&mut self, selection: usize, pattern: &str, answer: &Value) {
        match content(answer) {
            Ok(Value::Object(mbeans)) if is_pattern(pattern) => {
                mbeans.iter().for_each(|(name, values)| self.add_mbean(selection, name, values, |_| true));
            }
            Ok(values) => self.add_mbean(selection, pattern, values, |_| true),
            Err(fault) if fault.kind == FaultKind::Missing => {}
            Err(fault) => self.note(format!("`{pattern}`: {fault}")),
        }
    }

    /// Adds all attributes of an MBean, but for those that the JMX exporter leaves out.
    fn add_whole(&mut self, (selection, name): (usize, &str), values: &Value) {
        let is_large =
            |it: &str| name == "java.lang:type=Runtime" && (it == "SystemProperties" || it.ends_with("Path"));
        self.add_mbean(selection, name, values, |attribute| !is_large(attribute));
    }

    fn add_mbean(&mut self, selection: usize, name: &str, values: &Value, is_wanted: impl Fn(&str) -> bool) {
        let mut mbean = Mbean { selection, name: name.to_string(), values: Vec::new() };
        for (attribute, value) in values.as_object().into_iter().flatten().filter(|(it, _)| is_wanted(it)) {
            self.take_apart(&mut Vec::new(), attribute, value, &mut mbean);
        }
        self.answer.mbeans.push(mbean);
    }

    fn take_apart(&mut self, path: &mut Vec<String>, name: &str, value: &Value, mbean: &mut Mbean) {
        let (text, kind) = match value {
            _ if error_in(value).is_some() || name.len() > TEXT_BYTES_MAX => return,
            Value::Null | Value::Array(_) => return,
            Value::Object(parts) => {
                path.push(name.to_string());
                parts.iter().for_each(|(name, part)| self.take_apart(path, name, part, mbean));
                path.pop();
                return;
            }
            Value::Number(number) => (number.to_string(), ValueKind::Number),
            Value::Bool(flag) => (flag.to_string(), ValueKind::Flag),
            Value::String(text) if text.len() > TEXT_BYTES_MAX => return,
            Value::String(text) => match text.parse::<jiff::Timestamp>() {
                Ok(date) => ((date.as_millisecond() as f64 / 1000.0).to_string(), ValueKind::Number),
                Err(_) => (text.clone(), ValueKind::Text),
            },
        };
        self.bytes += path.iter().map(String::len).sum::<usize>() + name.len() + text.len() + 16;
        if self.bytes > BYTES_MAX {
            return self
                .note("the MBeans have more values than are read: narrow `includeObjectNames`".into());
        }
        let (row, path, name) = (Vec::new(), path.clone(), name.to_string());
        mbean.values.push(rscaler_mbeans::Value { row, path, name, text, kind });
    }
}
