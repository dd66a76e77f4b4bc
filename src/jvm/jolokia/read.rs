//! Reads attributes, so that one that makes a request fail loses only its own samples.
//!
//! An agent fails a whole POST if one name in it is malformed, or if one value hangs, is too large or can't be written as JSON.
//! It does not say which. So everything in such a POST becomes a suspect, and a suspect is read alone until that succeeds.
//! For a pattern this means that its MBeans are read by their names.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
use serde_json::{Value, json};

use super::names::{instance, is_pattern};
use super::values::{exact_path, pick};
use super::{Jolokia, POSTS_AT_ONCE, content, may_be_caused_by_one_request};
use crate::error::{Fault, FaultKind};
use crate::wire::{Group, GroupAnswer, Instance, Wanted};

/// The maximum number of MBeans for one pattern.
const INSTANCES_MAX: usize = 1000;
/// An attribute that hangs or is too large is not read for this long.
const REFUSED_FOR: Duration = Duration::from_secs(60);
/// If there are more suspects than this, they are forgotten: their counters may have been deleted.
const SUSPECTS_MAX: usize = 10_000;

/// The suspects, by MBean and attributes. A suspect that is currently not read has the reason and the time until which it is skipped.
pub(super) type Suspects = HashMap<String, Option<(Fault, Instant)>>;

/// The answers for some groups, each with the group's position.
type Answers = Vec<(usize, GroupAnswer)>;

impl Jolokia {
    /// Returns an answer for each group. A group is read as a whole, so it should have one attribute.
    pub(crate) async fn read(&self, groups: &[Group], limit: Duration) -> Vec<GroupAnswer> {
        let began = Instant::now();
        let mut trusted = Vec::new();
        let mut suspected = Vec::new();
        let mut answers = Answers::new();
        {
            let mut suspects = self.suspects.lock();
            if suspects.len() > SUSPECTS_MAX {
                suspects.clear();
            }
            for (at, group) in groups.iter().enumerate() {
                match suspects.get(&key(group)) {
                    None => trusted.push(at),
                    Some(Some((fault, until))) if began < *until => answers.push((at, Err(fault.clone()))),
                    Some(_) => suspected.push(at),
                }
            }
        }
        // Suspects get an earlier deadline, so that the other answers are returned before their callers stop waiting.
        let deadline = began + limit * 3 / 4;
        let together = async {
            let fault = match self.post_groups(groups, &trusted, began + limit).await {
                Ok(answers) => return answers,
                Err(fault) => fault,
            };
            if may_be_caused_by_one_request(&fault) {
                self.suspects.lock().extend(trusted.iter().map(|at| (key(&groups[*at]), None)));
                if Instant::now() < deadline {
                    return self.read_apart(groups, &trusted, deadline, limit / 2).await;
                }
            }
            trusted.iter().map(|at| (*at, Err(fault.clone()))).collect::<Answers>()
        };
        let (together, apart) =
            tokio::join!(together, self.read_apart(groups, &suspected, deadline, limit / 2));
        for (at, answer) in &together {
            // A pattern that has thrown becomes a suspect, because an agent fails a whole pattern if one MBean can't be described.
            if is_pattern(&groups[*at].0)
                && answer.as_ref().is_err_and(|fault| fault.kind == FaultKind::Threw)
            {
                self.suspects.lock().entry(key(&groups[*at])).or_default();
            }
        }
        answers.extend(together.into_iter().chain(apart));
        answers.sort_by_key(|(at, _)| *at);
        answers.into_iter().map(|(_, answer)| answer).collect()
    }

    /// Reads each of these groups with its own POST. A timeout is blamed on a group only if the group had at least `time_min` for its
    /// read.
    async fn read_apart(
        &self,
        groups: &[Group],
        some: &[usize],
        deadline: Instant,
        time_min: Duration,
    ) -> Answers {
        let each: Vec<_> = some.iter().map(|at| self.read_alone(groups, *at, deadline, time_min)).collect();
        let results: Vec<_> = stream::iter(each).buffer_unordered(POSTS_AT_ONCE).collect().await;
        // A timeout counts against an attribute only if the agent still answers. If the whole JVM is paused, all attributes must be
        // read again as soon as it resumes.
        let blames =
            results.iter().any(|(_, had_time, result)| *had_time && result.as_ref().is_err_and(is_late))
                && self.post(&[json!({"type": "version"})], time_min / 4).await.is_ok();
        let mut suspects = self.suspects.lock();
        let mut answers = Answers::new();
        for (at, had_time, result) in results {
            match result {
                Ok(answer) => {
                    // A pattern stays a suspect, because an MBean that can be read by its name may still make a read of the pattern
                    // fail.
                    if !is_pattern(&groups[at].0) {
                        suspects.remove(&key(&groups[at]));
                    }
                    answers.extend(answer);
                }
                Err(fault) => {
                    if (is_late(&fault) && had_time && blames) || fault.kind == FaultKind::TooLarge {
                        suspects
                            .insert(key(&groups[at]), Some((fault.clone(), Instant::now() + REFUSED_FOR)));
                    }
                    answers.push((at, Err(fault)));
                }
            }
        }
        answers
    }

    /// Reads one group. Returns its position, whether at least `time_min` was left when the read began, and the result.
    async fn read_alone(
        &self,
        groups: &[Group],
        at: usize,
        deadline: Instant,
        time_min: Duration,
    ) -> (usize, bool, Result<Answers, Fault>) {
        let had_time = Instant::now() + time_min <= deadline;
        let result = match is_pattern(&groups[at].0) {
            true => self.read_members(&groups[at], deadline).await.map(|answer| vec![(at, answer)]),
            false => self.post_groups(groups, &[at], deadline).await,
        };
        (at, had_time, result)
    }

    /// Reads the MBeans of a pattern by their names. Boxed, because it is recursive.
    fn read_members<'a>(
        &'a self,
        group: &'a Group,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<GroupAnswer, Fault>> {
        let (pattern, wanted) = group;
        let read = async move {
            let search = json!({"type": "search", "mbean": pattern});
            let found = self.post_until(&[search], deadline).await?.pop().unwrap_or_default();
            let names = content(&found)?.as_array().into_iter().flatten().filter_map(Value::as_str);
            let names: BTreeSet<&str> = names.filter(|name| !is_pattern(name)).collect();
            if names.is_empty() {
                return Ok(Err(no_match(pattern)));
            }
            let members: Vec<Group> =
                names.iter().take(INSTANCES_MAX).map(|name| (name.to_string(), wanted.clone())).collect();
            let answers = self.read(&members, deadline.saturating_duration_since(Instant::now())).await;
            let mut instances = Vec::new();
            for ((name, _), answer) in members.iter().zip(answers) {
                let values = match answer {
                    Ok((_, one)) => one.into_iter().flat_map(|(_, values)| values).collect(),
                    Err(fault) => vec![Err(fault); wanted.len()],
                };
                instances.push((instance(pattern, name), values));
            }
            Ok(Ok((u32::try_from(names.len()).unwrap_or(u32::MAX), instances)))
        };
        read.boxed()
    }

    /// Reads these groups with one POST, and with a second one if some values must be asked for more exactly.
    async fn post_groups(
        &self,
        groups: &[Group],
        some: &[usize],
        deadline: Instant,
    ) -> Result<Answers, Fault> {
        let requests: Vec<Value> = some.iter().map(|at| request(&groups[*at])).collect();
        let mut answers = self.post_until(&requests, deadline).await?;
        let mut places = Vec::new();
        let mut requests = Vec::new();
        for (position, (at, answer)) in some.iter().zip(&answers).enumerate() {
            for (pointer, request) in exact_requests(&groups[*at], answer) {
                places.push((position, pointer));
                requests.push(request);
            }
        }
        for ((position, pointer), exact) in places.iter().zip(self.post_until(&requests, deadline).await?) {
            // If the text only looks like a date, this request fails, and the value stays a text.
            if let Ok(number @ (Value::Number(_) | Value::Bool(_))) = content(&exact)
                && let Some(place) = answers[*position].pointer_mut(pointer)
            {
                *place = number.clone();
            }
        }
        Ok(some.iter().zip(&answers).map(|(at, answer)| (*at, values(&groups[*at], answer))).collect())
    }

    pub(super) async fn post_until(
        &self,
        requests: &[Value],
        deadline: Instant,
    ) -> Result<Vec<Value>, Fault> {
        match deadline.checked_duration_since(Instant::now()) {
            _ if requests.is_empty() => Ok(Vec::new()),
            Some(left) => self.post(requests, left).await,
            None => Err(Fault::new(FaultKind::TimedOut, "what was read before it took all the time")),
        }
    }
}

fn is_late(fault: &Fault) -> bool {
    fault.kind == FaultKind::TimedOut
}

fn no_match(pattern: &str) -> Fault {
    Fault::new(FaultKind::Missing, format!("no MBean matches `{pattern}`"))
}

fn key(group: &Group) -> String {
    request(group).to_string()
}

fn request((mbean, wanted): &Group) -> Value {
    let attributes: BTreeSet<&str> = wanted.iter().map(|one| one.attribute.as_str()).collect();
    json!({"type": "read", "mbean": mbean, "attribute": attributes})
}

/// The MBeans in the value of an answer, by name, each with its attributes.
fn mbeans<'v>(mbean: &'v str, value: &'v Value) -> Vec<(&'v str, &'v Value)> {
    if !is_pattern(mbean) {
        return vec![(mbean, value)];
    }
    let found = value.as_object().into_iter().flatten().map(|(name, values)| (name.as_str(), values));
    found.collect::<BTreeMap<_, _>>().into_iter().take(INSTANCES_MAX).collect()
}

/// The requests for values that [`exact_path`] names, each with the JSON pointer to the value in `answer`.
fn exact_requests((mbean, wanted): &Group, answer: &Value) -> Vec<(String, Value)> {
    let mut requests = Vec::new();
    for (name, values) in mbeans(mbean, &answer["value"]) {
        for Wanted { attribute, key } in wanted {
            let Some((parts, last)) = exact_path(&values[attribute], key) else { continue };
            let outer =
                ["value"].into_iter().chain(is_pattern(mbean).then_some(name)).chain([attribute.as_str()]);
            let mut pointer = String::new();
            for part in outer.chain(parts.iter().copied()) {
                pointer.push('/');
                pointer.push_str(&part.replace('~', "~0").replace('/', "~1"));
            }
            let path: Vec<String> = parts.into_iter().chain([last]).map(super::escaped).collect();
            let request =
                json!({"type": "read", "mbean": name, "attribute": attribute, "path": path.join("/")});
            requests.push((pointer, request));
        }
    }
    requests
}

fn values((mbean, wanted): &Group, answer: &Value) -> GroupAnswer {
    let value = content(answer)?;
    if !is_pattern(mbean) {
        return Ok((1, vec![(String::new(), pick_all(value, wanted))]));
    }
    let found = value.as_object().filter(|found| !found.is_empty()).ok_or_else(|| no_match(mbean))?;
    let count = u32::try_from(found.len()).unwrap_or(u32::MAX);
    let mut instances: Vec<Instance> = Vec::new();
    for (name, values) in mbeans(mbean, value) {
        instances.push((instance(mbean, name), pick_all(values, wanted)));
    }
    Ok((count, instances))
}

fn pick_all(values: &Value, wanted: &[Wanted]) -> Vec<Result<f64, Fault>> {
    wanted.iter().map(|attribute| pick(values, attribute)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_names_and_answers_are_read(pattern: String, name: String, text: String, status in 0u16..600) {
            let _ = instance(&pattern, &name);
            let group = (pattern, vec![Wanted { attribute: name.clone(), key: text.clone() }]);
            let answer = json!({"status": status, "value": {text: {name: 1}}});
            let _ = (values(&group, &answer), exact_requests(&group, &answer));
        }
    }
}
