//! Lists MBeans and their current values.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
use serde_json::{Value, json};

use super::parts::{Part, shown_form};
use super::values::error_in;
use super::{Jolokia, POSTS_AT_ONCE, content, escaped, may_be_caused_by_one_request};
use crate::error::{Fault, FaultKind};
use crate::wire::MbeanList;

/// How many MBeans are described by one POST.
const MBEANS_AT_ONCE: usize = 50;
const NOT_READ: &str = "not read: the agent would call the getters of this object";

/// The values of attributes or their errors, by the position of the MBean and the name of the attribute.
type Values = HashMap<(usize, String), Result<Value, Fault>>;

impl Jolokia {
    pub(crate) async fn browse(&self, list: &MbeanList, limit: Duration) -> Result<Value, Fault> {
        let began = Instant::now();
        let search = json!({"type": "search", "mbean": list.pattern});
        let found = self.post(&[search], limit / 2).await?.pop().unwrap_or_default();
        let mut names: Vec<&str> =
            content(&found)?.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        names.sort_unstable();
        let matched = names.len();
        names.retain(|name| *name > list.after.as_str());
        let mut mbeans = Vec::new();
        let mut listed = 0;
        let wanted = names.len().min(list.limit as usize);
        for some in names[..wanted].chunks(MBEANS_AT_ONCE) {
            if listed > 0 && began.elapsed() > limit / 2 {
                break;
            }
            let described = self.descriptions(some, limit / 8).await?;
            let known: Vec<(&str, &Value)> = some
                .iter()
                .zip(&described)
                .filter_map(|(name, info)| Some((*name, info.as_ref()?)))
                .collect();
            let values = match list.values {
                true => Some(self.values(parts(&known), limit / 8).await),
                false => None,
            };
            let each = known.iter().enumerate();
            mbeans.extend(each.map(|(position, (name, info))| shown(position, name, info, values.as_ref())));
            listed += some.len();
        }
        let has_more = listed < names.len();
        let next = if has_more { names[..listed].last() } else { None };
        Ok(json!({"matched": matched, "mbeans": mbeans, "next": next}))
    }

    /// Returns the descriptions of MBeans, with `None` for those that are gone. If one MBean may have made the whole POST fail, each is
    /// requested alone.
    pub(super) async fn descriptions(
        &self,
        names: &[&str],
        limit: Duration,
    ) -> Result<Vec<Option<Value>>, Fault> {
        let requests: Vec<Value> = names.iter().map(|name| described(name)).collect();
        let answers: Vec<Result<Value, Fault>> = match self.post(&requests, limit).await {
            Ok(answers) => answers.iter().map(|answer| content(answer).cloned()).collect(),
            Err(fault) if may_be_caused_by_one_request(&fault) => {
                let each: Vec<_> = requests.into_iter().map(|request| self.ask(request, limit)).collect();
                stream::iter(each).buffered(POSTS_AT_ONCE).collect().await
            }
            Err(fault) => return Err(fault),
        };
        Ok(answers.into_iter().map(description).collect())
    }

    /// Reads all parts with one POST. If that fails, each part is read alone, and if that fails, each of its attributes. Each POST
    /// has `limit`, so an attribute that hangs costs only its own value. Boxed, because it is recursive.
    fn values<'a>(&'a self, parts: Vec<Part<'a>>, limit: Duration) -> BoxFuture<'a, Values> {
        let read = async move {
            if parts.is_empty() {
                return Values::new();
            }
            let requests: Vec<_> = parts.iter().map(Part::request).collect();
            let answers = match self.post(&requests, limit).await {
                Ok(answers) => answers,
                Err(fault) if may_be_caused_by_one_request(&fault) && parts.len() > 1 => {
                    return self.values_apart(parts, limit).await;
                }
                Err(fault) if may_be_caused_by_one_request(&fault) && parts[0].attributes.len() > 1 => {
                    return self.values_apart(parts[0].each(), limit).await;
                }
                Err(fault) => return parts.iter().flat_map(|part| failed(part, &fault)).collect(),
            };
            let mut values = Values::new();
            let mut later = Vec::new();
            for (part, answer) in parts.iter().zip(&answers) {
                match content(answer) {
                    Ok(answer) => {
                        let (plain, again) = part.values(answer);
                        for (name, value) in plain.as_object().into_iter().flatten() {
                            let value = error_in(value).map_or_else(|| Ok(value.clone()), Err);
                            values.insert((part.position, name.clone()), value);
                        }
                        later.extend(again);
                    }
                    Err(_) if part.attributes.len() > 1 => later.extend(part.each()),
                    Err(fault) => values.extend(failed(part, &fault)),
                }
            }
            values.extend(self.values(later, limit).await);
            values
        };
        read.boxed()
    }

    async fn values_apart<'a>(&'a self, parts: Vec<Part<'a>>, limit: Duration) -> Values {
        let each: Vec<_> = parts.into_iter().map(|part| self.values(vec![part], limit)).collect();
        stream::iter(each).buffer_unordered(POSTS_AT_ONCE).concat().await
    }

    async fn ask(&self, request: Value, limit: Duration) -> Result<Value, Fault> {
        let answers = self.post(&[request], limit).await?;
        content(answers.first().unwrap_or(&Value::Null)).cloned()
    }
}

/// A request for the description of an MBean.
fn described(name: &str) -> Value {
    let (domain, keys) = name.split_once(':').unwrap_or((name, ""));
    json!({"type": "list", "path": format!("{}/{}", escaped(domain), escaped(keys))})
}

/// The requests for the values of MBeans with these descriptions.
fn parts<'a>(mbeans: &[(&'a str, &Value)]) -> Vec<Part<'a>> {
    let mut parts = Vec::new();
    for (position, (mbean, info)) in mbeans.iter().enumerate() {
        let all = info["attr"].as_object().into_iter().flatten();
        let read: Vec<_> = all
            .filter_map(|(name, about)| Some((name.clone(), shown_form(about["type"].as_str()?)?)))
            .collect();
        parts.extend(Part::all(position, mbean, &read));
    }
    parts
}

fn failed(part: &Part<'_>, fault: &Fault) -> Values {
    part.attributes.iter().map(|name| ((part.position, name.clone()), Err(fault.clone()))).collect()
}

/// Returns `None` if the MBean is gone. Any other fault becomes the text of the description.
fn description(answer: Result<Value, Fault>) -> Option<Value> {
    match answer {
        Ok(info) => Some(info),
        Err(fault) if fault.kind == FaultKind::Missing => None,
        Err(fault) => Some(json!({"desc": format!("it can't be described: {fault}")})),
    }
}

fn shown(position: usize, name: &str, info: &Value, values: Option<&Values>) -> Value {
    let mut attributes = Vec::new();
    for (attribute, about) in info["attr"].as_object().into_iter().flatten() {
        attributes.push(shown_attribute(position, attribute, about, values));
    }
    let mut operations = Vec::new();
    for (operation, about) in info["op"].as_object().into_iter().flatten() {
        match about {
            // An overloaded operation has one entry for each signature.
            Value::Array(signatures) => {
                operations.extend(signatures.iter().map(|signature| shown_operation(operation, signature)))
            }
            signature => operations.push(shown_operation(operation, signature)),
        }
    }
    json!({
        "name": name,
        "domain": name.split(':').next().unwrap_or_default(),
        "class": text(info, "class"),
        "description": text(info, "desc"),
        "attributes": attributes,
        "operations": operations,
    })
}

fn shown_attribute(position: usize, name: &str, about: &Value, values: Option<&Values>) -> Value {
    let mut attribute = json!({
        "name": name,
        "type": text(about, "type"),
        "description": text(about, "desc"),
        "readable": true,
        "writable": about["rw"].as_bool().unwrap_or(false),
    });
    let Some(values) = values else { return attribute };
    match values.get(&(position, name.to_string())) {
        Some(Ok(value)) => attribute["value"] = value.clone(),
        Some(Err(fault)) => attribute["error"] = json!(fault.text),
        None if shown_form(text(about, "type")).is_none() => attribute["error"] = json!(NOT_READ),
        None => {}
    }
    attribute
}

fn shown_operation(name: &str, signature: &Value) -> Value {
    let mut arguments = Vec::new();
    for argument in signature["args"].as_array().into_iter().flatten() {
        arguments.push(json!({"name": text(argument, "name"), "type": text(argument, "type")}));
    }
    json!({
        "name": name,
        "returns": text(signature, "ret"),
        "description": text(signature, "desc"),
        "arguments": arguments,
    })
}

fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object[field].as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use parking_lot::Mutex;

    use super::*;
    use crate::jolokia::testing::agent;

    #[tokio::test]
    async fn browsing_lets_the_agent_call_no_getter_of_a_value() {
        let types = json!({"Size": {"type": "int"}, "Gauge": {"type": "java.lang.Object"},
            "Orders": {"type": "java.util.concurrent.atomic.AtomicLong"}, "Pools": {"type": "java.util.List"},
            "Names": {"type": "[Ljava.lang.String;"}, "Connection": {"type": "java.sql.Connection"}});
        let reads = Arc::new(Mutex::new(Vec::new()));
        let noted = Arc::clone(&reads);
        let answer = move |request: &Value| match request["type"].as_str().unwrap() {
            "search" => json!(["a:b=c"]),
            "list" => json!({"attr": types}),
            _ => {
                noted.lock().push(json!([
                    request["attribute"],
                    request["config"]["maxDepth"],
                    request["path"]
                ]));
                let names = request["attribute"].as_array();
                names.map_or(json!(7), |names| names.iter().map(|name| (name.as_str().unwrap(), 7)).collect())
            }
        };
        let jolokia = agent(move |_, requests| {
            (200, requests.iter().map(|request| json!({"status": 200, "value": answer(request)})).collect())
        })
        .await;

        let list = MbeanList { pattern: "a:*".into(), limit: 1, after: String::new(), values: true };
        let shown = jolokia.browse(&list, Duration::from_secs(600)).await.unwrap();

        for attribute in shown["mbeans"][0]["attributes"].as_array().unwrap() {
            let is_read = attribute["name"] != "Connection";
            assert_eq!(
                (attribute["value"] == 7, attribute["error"] == NOT_READ),
                (is_read, !is_read),
                "{attribute}"
            );
        }
        let reads = reads.lock();
        assert_eq!(reads[0][0].as_array().unwrap().len(), 2, "`Size` and `Names` are read as they are");
        assert_eq!(
            reads[1..],
            [json!([["Gauge"], 1, null]), json!(["Orders", null, "plain"]), json!([["Pools"], 2, null])]
        );
    }
}
