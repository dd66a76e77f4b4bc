//! Reads the values of many MBeans, as `Scrape` in Java does over RMI.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rscaler_mbeans::{Answer, Mbean, Request, ValueKind};
use serde_json::{Value, json};

use super::names::is_pattern;
use super::values::error_in;
use super::{Jolokia, content};
use crate::error::{Fault, FaultKind};

const THREADING: &str = "java.lang:type=Threading";
/// All names and values of an answer together may have at most this many bytes.
const BYTES_MAX: usize = 6 << 20;
const TEXT_BYTES_MAX: usize = 1024;

/// An answer that is being gathered.
#[derive(Default)]
pub(super) struct Gathered {
    answer: Answer,
    bytes: usize,
}

impl Jolokia {
    /// Reads the values that a request selects. Either all of its selections must name their attributes, or none.
    pub(crate) async fn scrape(&self, request: &Request, limit: Duration) -> Result<Answer, Fault> {
        let deadline = Instant::now() + limit;
        let mut gathered = Gathered::default();
        if request.selections.iter().any(|selection| selection.attributes.is_empty()) {
            self.read_whole(request, deadline, &mut gathered).await?;
        } else {
            self.read_named(request, deadline, &mut gathered).await?;
        }
        Ok(gathered.answer)
    }

    /// Reads the attributes that the selections name. This takes one POST, and a second one for the states of threads.
    async fn read_named(
        &self,
        request: &Request,
        deadline: Instant,
        out: &mut Gathered,
    ) -> Result<(), Fault> {
        let mut requests: Vec<_> = request
            .selections
            .iter()
            .map(|selection| read(&selection.pattern, json!(selection.attributes)))
            .collect();
        if request.finds_deadlocks {
            requests.extend(
                ["findDeadlockedThreads", "findMonitorDeadlockedThreads"]
                    .map(|operation| call(operation, json!([]))),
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
}

fn read(mbean: &str, attributes: Value) -> Value {
    json!({"type": "read", "mbean": mbean, "attribute": attributes})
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
    pub(super) fn note(&mut self, why: String) {
        self.answer.problem.get_or_insert(why);
    }

    /// Adds the answer for named attributes of a name or a pattern.
    fn add(&mut self, selection: usize, pattern: &str, answer: &Value) {
        match content(answer) {
            Ok(Value::Object(mbeans)) if is_pattern(pattern) => {
                mbeans.iter().for_each(|(name, values)| self.add_mbean(selection, name, values));
            }
            Ok(values) => self.add_mbean(selection, pattern, values),
            Err(fault) if fault.kind == FaultKind::Missing => {}
            Err(fault) => self.note(format!("`{pattern}`: {fault}")),
        }
    }

    pub(super) fn add_mbean(&mut self, selection: usize, name: &str, values: &Value) {
        let mut mbean = Mbean { selection, name: name.to_string(), values: Vec::new() };
        for (attribute, value) in values.as_object().into_iter().flatten() {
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
            // The agent writes `Unsupported` if a getter throws UnsupportedOperationException.
            Value::String(text) if text.len() > TEXT_BYTES_MAX || text == "Unsupported" => return,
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
        let row = Vec::new();
        let path = path.clone();
        let name = name.to_string();
        mbean.values.push(rscaler_mbeans::Value { row, path, name, text, kind });
    }
}
