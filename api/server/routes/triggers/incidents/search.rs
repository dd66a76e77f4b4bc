//! Chooses incidents for the list, and counts them by trigger.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_access::VIEW;
use rscaler_model::{Incident, Name, Timestamp};
use rscaler_state::incidents_kept_since;
use rscaler_types::{IncidentCount, IncidentSummary, Problem};

use crate::request::{Query, Request};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::samples::moment;

const SEARCH_BYTES_MAX: usize = 256;

/// Adds the parameters that [`Search::read`] takes.
pub(super) fn with_filters(endpoint: Endpoint) -> Endpoint {
    endpoint
        .query("from", "Also those that have ended since this time: RFC 3339, ms since the Unix epoch, or relative to now, such as `-12h`.")
        .query("to", "Only those that began before this time.")
        .query("trigger", "Only incidents of this trigger.")
        .query("node", "Only incidents on this host.")
        .query("cluster", "Only incidents of this cluster and its hosts.")
        .query("search", "Only those that have each of these words in their trigger, host, cluster, summary, labels or note. Case does not matter.")
}

pub(super) struct Search {
    now: Timestamp,
    from: Option<Timestamp>,
    to: Option<Timestamp>,
    trigger: Option<Name>,
    node: Option<Name>,
    cluster: Option<Name>,
    /// The words to search for, in lower case.
    words: Vec<String>,
}

impl Search {
    pub(super) fn read(query: &mut Query, now: Timestamp) -> Result<Search, Problem> {
        let text = query.text("search").unwrap_or_default();
        if text.len() > SEARCH_BYTES_MAX {
            return Err(Problem::malformed(format!(
                "parameter `search` has at most {SEARCH_BYTES_MAX} bytes"
            )));
        }
        let from = moment(query, "from", now.0)?.map(Timestamp);
        let to = moment(query, "to", now.0)?.map(Timestamp);
        if from.zip(to).is_some_and(|(from, to)| from >= to) {
            return Err(Problem::malformed("the period must begin before its end"));
        }
        Ok(Search {
            now,
            from,
            to,
            trigger: query.value("trigger")?,
            node: query.value("node")?,
            cluster: query.value("cluster")?,
            words: text.split_whitespace().map(str::to_lowercase).collect(),
        })
    }

    /// The incidents that the caller may see, in no order.
    pub(super) fn find(&self, request: &Request) -> Result<Vec<(u64, Arc<Incident>)>, Problem> {
        let caller = request.caller()?;
        let mut found: Vec<(u64, Arc<Incident>)> = request.ctx.handle().read(|state| {
            let past = self.from.into_iter().flat_map(|from| state.incidents_ended_since(from));
            let all = state.current_incidents().chain(past);
            all.filter(|(_, incident)| {
                self.covers(incident) && caller.has_for_alert(state, VIEW, &incident.trigger, &incident.alert)
            })
            .map(|(id, incident)| (id, Arc::clone(incident)))
            .collect()
        });
        // Texts are searched while the state is not locked.
        if !self.words.is_empty() {
            found.retain(|(_, incident)| {
                let text = searched_text(incident);
                self.words.iter().all(|word| text.contains(word))
            });
        }
        Ok(found)
    }

    fn covers(&self, incident: &Incident) -> bool {
        incident.end.is_none_or(|(ended, _)| self.from.is_some_and(|from| ended >= from))
            && self.to.is_none_or(|to| incident.began < to)
            && passes(&self.trigger, Some(&incident.trigger))
            && passes(&self.node, incident.alert.node.as_ref())
            && passes(&self.cluster, incident.alert.cluster.as_ref())
    }

    /// How much of an incident lies in the period.
    fn ms_of(&self, incident: &Incident) -> u64 {
        let began = self.from.map_or(incident.began, |from| from.max(incident.began));
        let ended = incident.end.map_or(self.now, |(ended, _)| ended);
        self.to.map_or(ended, |to| to.min(ended)).since(began).as_millis() as u64
    }
}

/// Whether a filter is not set, or has this name.
fn passes(asked: &Option<Name>, own: Option<&Name>) -> bool {
    asked.as_ref().is_none_or(|name| Some(name) == own)
}

fn searched_text(Incident { trigger, alert, acknowledged, .. }: &Incident) -> String {
    let mut parts = vec![trigger.to_string(), alert.summary()];
    parts.extend(alert.node.iter().chain(&alert.cluster).map(Name::to_string));
    parts.extend(alert.labels.iter().map(|(name, value)| format!("{name}={value}")));
    parts.extend(acknowledged.iter().map(|acknowledgement| acknowledgement.note.clone()));
    parts.join(" ").to_lowercase()
}

pub(super) async fn count(request: Request) -> Answer {
    let mut query = request.query()?;
    let search = Search::read(&mut query, request.ctx.now())?;
    query.finish()?;
    let mut by_trigger = BTreeMap::<Name, Vec<Arc<Incident>>>::new();
    for (_, incident) in search.find(&request)? {
        by_trigger.entry(incident.trigger.clone()).or_default().push(incident);
    }
    let mut triggers: Vec<IncidentCount> = by_trigger
        .into_iter()
        .map(|(trigger, own)| IncidentCount {
            trigger,
            incidents: own.len() as u32,
            open: own.iter().filter(|incident| incident.end.is_none()).count() as u32,
            hosts: BTreeSet::from_iter(own.iter().filter_map(|incident| incident.alert.node.as_ref())).len()
                as u32,
            seconds: own.iter().map(|incident| search.ms_of(incident)).sum::<u64>() / 1000,
            last: own.iter().map(|incident| incident.began).max().unwrap_or_default().into(),
        })
        .collect();
    triggers.sort_by_key(|summary| Reverse((summary.incidents, summary.seconds)));
    let kept_since = request.ctx.handle().read(incidents_kept_since);
    // Allow a minute of difference between the two clocks, so that `-90d` is not reported as reaching beyond what is kept.
    let is_cut = search.from.is_some_and(|from| kept_since.since(from).as_secs() > 60);
    reply::ok(&IncidentSummary { triggers, kept_since: is_cut.then(|| kept_since.into()) })
}
