//! Takes samples for counters of type `push`, as JSON.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use foldhash::fast::RandomState;
use rscaler_command::SampleBatch;
use rscaler_labels::Labels;
use rscaler_model::{Counter, CounterSource, Kind, Name, cluster_place};
use rscaler_series::labelled::is_target;
use rscaler_series::{KeyRef, write_instance};
use rscaler_state::State;

use super::write::{Row, Sender, write};
use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::reply;
use rscaler_access::PUSH;
use rscaler_types::{FieldError, Problem, Pushed, ResourceRef, Sample};

/// Limit (Counters): The size of one request that pushes samples as JSON.
///
/// It is enough for a full batch with long names.
const BATCH_BYTES_MAX: usize = 4 << 20;
const INSTANCE_BYTES_MAX: usize = 200;
/// Maximum number of errors that are reported for one batch.
const ERRORS_MAX: usize = 100;

/// Handles `POST /api/v1/samples`.
pub(crate) async fn push(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body = request.json_bytes(BATCH_BYTES_MAX).await?;
    // Deserialize without copying the texts. If that fails, deserialize again in the usual way, which reports where the
    // mistake is.
    match serde_json::from_slice::<Borrowed<'_>>(&body) {
        Ok(pushed) => store(&request, pushed.samples).await,
        Err(_) => {
            let pushed: Pushed = crate::request::read_as(crate::request::json_of(&body)?)?;
            store(&request, pushed.samples.iter().map(PushedSample::from).collect()).await
        }
    }
}

async fn store(request: &Request, mut samples: Vec<PushedSample<'_>>) -> Answer {
    if samples.is_empty() || samples.len() > SampleBatch::ROWS_MAX {
        let detail = format!("1 to {} samples at once, not {}", SampleBatch::ROWS_MAX, samples.len());
        return Err(Problem::field("/samples", detail));
    }
    authorize(request, &samples)?;
    request.ctx.pushers().note(request.caller()?);
    request.referred(|state| check(state, &samples)).await.map_err(Problem::invalid)?;
    samples.iter_mut().for_each(PushedSample::move_into_key);
    let now = request.ctx.now_exactly().0;
    let rows: Vec<_> = samples
        .iter()
        .enumerate()
        .map(|(series, sample)| Row { series, at: sample.t.unwrap_or(now), value: sample.v })
        .collect();
    let keys: Vec<_> = samples.iter().map(PushedSample::key).collect();
    reply::ok(&write(request, &keys, rows, Sender::Json).await?.total)
}

fn authorize(request: &Request, samples: &[PushedSample<'_>]) -> Result<(), Problem> {
    let caller = request.caller()?;
    if caller.has(PUSH) {
        return Ok(());
    }
    let owners: BTreeSet<_> = samples.iter().map(PushedSample::owner).collect();
    let mut owners =
        owners.into_iter().filter_map(|(kind, name)| Some(ResourceRef::Object(kind, Name::new(name).ok()?)));
    request.ctx.handle().read(|state| owners.try_for_each(|owner| caller.need_for(state, PUSH, &owner)))
}

/// Like [`Pushed`], but the texts are borrowed from the body.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Borrowed<'a> {
    #[serde(borrow)]
    samples: Vec<PushedSample<'a>>,
}

/// Like [`Sample`], but with borrowed texts.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PushedSample<'a> {
    #[serde(borrow)]
    counter: Cow<'a, str>,
    #[serde(borrow, default)]
    node: Cow<'a, str>,
    cluster: Option<Cow<'a, str>>,
    jvm: Option<Cow<'a, str>>,
    instance: Option<Cow<'a, str>>,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    t: Option<i64>,
    v: f64,
}

impl<'a> From<&'a Sample> for PushedSample<'a> {
    fn from(sample: &'a Sample) -> PushedSample<'a> {
        PushedSample {
            counter: Cow::Borrowed(&sample.counter),
            node: Cow::Borrowed(&sample.node),
            cluster: sample.cluster.as_deref().map(Cow::Borrowed),
            jvm: sample.jvm.as_deref().map(Cow::Borrowed),
            instance: sample.instance.as_deref().map(Cow::Borrowed),
            labels: sample.labels.clone(),
            t: sample.t,
            v: sample.v,
        }
    }
}

/// The field that is wrong, and why.
type Refused = (&'static str, String);

impl PushedSample<'_> {
    fn owner(&self) -> (Kind, &str) {
        self.cluster.as_deref().map_or((Kind::Node, &self.node), |cluster| (Kind::Cluster, cluster))
    }

    /// Returns the sample's labels without the `jvm` label. If the `instance` field is set, it is added as a label.
    fn own_labels(&self) -> Labels {
        let labels = self.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        Labels::new(
            labels
                .filter(|(name, _)| *name != "jvm")
                .chain(self.instance.as_deref().map(|instance| ("instance", instance))),
        )
    }

    /// Validates all fields of the sample except its counter and its owner.
    fn check(&self) -> Result<(), Refused> {
        let label = |name: &str| self.labels.get(name).map(String::as_str).filter(|value| !value.is_empty());
        for (field, text) in [("instance", &self.instance), ("jvm", &self.jvm)] {
            if text.is_some() && label(field).is_some() {
                return Err(("labels", format!("`{field}` is given twice: as a field and as a label")));
            }
            if text
                .as_deref()
                .or(label(field))
                .is_some_and(|given| !has_valid_length(given) || field == "jvm" && is_target(given))
            {
                return Err((field, format!("1 to {INSTANCE_BYTES_MAX} bytes")));
            }
        }
        if self.labels.is_empty() {
            return Ok(());
        }
        if let Some(name) = self.labels.keys().find(|name| is_reserved_label(name)) {
            let remedy = "the fields `counter`, `node` and `cluster` give the name and the place";
            return Err(("labels", format!("`{name:.80}` can't be a label: {remedy}")));
        }
        if !has_valid_length(&self.own_labels().to_string()) {
            return Err((
                "labels",
                format!("written like {{shop=\"eu\"}}, they may take {INSTANCE_BYTES_MAX} bytes"),
            ));
        }
        Ok(())
    }

    /// Puts the cluster and the labels where [`PushedSample::key`] has them.
    fn move_into_key(&mut self) {
        if let Some(cluster) = self.cluster.take() {
            self.node = cluster_place(&cluster).into();
        }
        if !self.labels.is_empty() {
            let labels = self.own_labels();
            self.jvm =
                self.jvm.take().or(self.labels.remove("jvm").filter(|jvm| !jvm.is_empty()).map(Cow::Owned));
            self.instance = match labels.iter().collect::<Vec<_>>()[..] {
                [] => None,
                [("instance", alone)] => Some(alone.to_string().into()),
                _ => Some(write_instance(&labels).into()),
            };
        }
    }

    fn key(&self) -> KeyRef<'_> {
        KeyRef {
            counter: &self.counter,
            node: &self.node,
            target_labels: self.jvm.as_deref(),
            own_labels: self.instance.as_deref(),
        }
    }
}

fn has_valid_length(text: &str) -> bool {
    (1..=INSTANCE_BYTES_MAX).contains(&text.len())
}

fn is_reserved_label(name: &str) -> bool {
    name.is_empty() || name.starts_with("__") || ["node", "cluster"].contains(&name)
}

fn check(state: &State, samples: &[PushedSample<'_>]) -> Result<(), Vec<FieldError>> {
    let mut places = Places { state, counters: HashMap::default(), owner: None };
    let errors = samples.iter().enumerate().filter_map(|(position, sample)| {
        let (field, detail) = places.judge(sample).and_then(|()| sample.check()).err()?;
        Some(FieldError::new(format!("/samples/{position}/{field}"), detail))
    });
    let errors: Vec<_> = errors.take(ERRORS_MAX).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

/// Checks to which counters, nodes and clusters samples may be written. Caches each counter and the last owner.
struct Places<'s, 'a> {
    state: &'s State,
    counters: HashMap<&'a str, &'s Counter, RandomState>,
    /// The last owner that was checked, and its cluster.
    owner: Option<((Kind, &'a str), Name)>,
}

impl<'s, 'a> Places<'s, 'a> {
    fn judge(&mut self, sample: &'a PushedSample<'_>) -> Result<(), Refused> {
        let counter = &*sample.counter;
        let owner @ (kind, name) = sample.owner();
        let definition = self.counter(counter)?;
        check_sample(sample)?;
        let cluster = self.cluster(owner)?;
        if definition.covers(cluster) {
            return Ok(());
        }
        let of_node = if kind == Kind::Node { format!(" of host `{name}`") } else { String::new() };
        Err(("counter", format!("counter `{counter}` does not cover cluster `{cluster}`{of_node}")))
    }

    fn counter(&mut self, text: &'a str) -> Result<&'s Counter, Refused> {
        if let Some(known) = self.counters.get(text) {
            return Ok(known);
        }
        let found = Name::new(text).ok().and_then(|name| self.state.counter(&name));
        let definition = found.ok_or_else(|| ("counter", unknown(Kind::Counter, text)))?;
        if definition.source != CounterSource::Push {
            let detail = format!("counter `{text}` is collected by peers: samples are written for type push");
            return Err(("counter", detail));
        }
        self.counters.insert(text, definition);
        Ok(definition)
    }

    fn cluster(&mut self, owner @ (kind, text): (Kind, &'a str)) -> Result<&Name, Refused> {
        let known = match self.owner.take().filter(|(known, _)| *known == owner) {
            Some(known) => known,
            None => {
                let name = Name::new(text).ok().filter(|name| self.state.object(kind, name).is_some());
                let name = name.ok_or_else(|| {
                    (if kind == Kind::Node { "node" } else { "cluster" }, unknown(kind, text))
                })?;
                let of_node = if kind == Kind::Node { self.state.node(&name) } else { None };
                (owner, of_node.map_or(name, |node| node.cluster.clone()))
            }
        };
        Ok(&self.owner.insert(known).1)
    }
}

fn unknown(kind: Kind, text: &str) -> String {
    format!("there is no {} `{text:.80}`", kind.noun())
}

/// For `crate::fuzz`: deserializing without copying must give the same samples as the usual way.
#[cfg(any(test, feature = "fuzz"))]
#[allow(clippy::unwrap_used)]
pub(crate) fn fuzz_pushed(body: &[u8]) {
    let Ok(short) = serde_json::from_slice::<Borrowed<'_>>(body) else { return };
    let long: Pushed = crate::request::read_as(crate::request::json_of(body).unwrap()).unwrap();
    assert_eq!(short.samples.len(), long.samples.len());
    for (short, long) in short.samples.iter().zip(long.samples.iter().map(PushedSample::from)) {
        assert_eq!((short.key(), short.t, short.v.to_bits()), (long.key(), long.t, long.v.to_bits()));
    }
}

fn check_sample(sample: &PushedSample<'_>) -> Result<(), Refused> {
    if sample.node.is_empty() == sample.cluster.is_none() {
        return Err(("node", "name either a `node` or a `cluster`".to_string()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_value_is_read_to_its_last_bit() {
        let text = r#"{"counter": "queue", "node": "web01", "v": 51.248178375505404}"#;
        assert_eq!(serde_json::from_str::<PushedSample<'_>>(text).unwrap().v, 51.248178375505404);
    }
}
