//! The leader's loop that gives the objects of earlier releases today's defaults, after an upgrade or a restore.
//!
//! After the upgrade, no document can store the earlier forms, so each update is needed only once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{
    Actor, Cluster, Counter, CounterSource, EventKind, FollowedInventory, Kind, LabelSelector, Name, Object,
    ScrapeCounter, ScrapeOptions, Spec, Token, level,
};
use rscaler_state::State;
use serde_json::{Value, json};
use tokio::time::sleep;
use tracing::{info, warn};

use super::convert::{Detail, render};
use super::token::creator_behind;
use crate::context::Context;

const POLL: Duration = Duration::from_secs(1);
const KINDS: [Kind; 7] =
    [Kind::Cluster, Kind::Counter, Kind::Token, Kind::Action, Kind::Job, Kind::Schedule, Kind::Trigger];
/// An inventory may list at most this many labels.
const LABELS_MAX: usize = 64;
/// The fields that hold selectors of labels.
const SELECTORS: [&str; 4] = ["labels", "node_labels", "alert_labels", "routes"];
/// The fields whose words say nothing about labels. A script may well name a variable that holds a password.
const PROSE: [&str; 8] =
    ["name", "description", "script", "health", "fabfile", "playbook", "manifest", "user_data"];

/// Runs until the server closes.
pub(crate) async fn run(ctx: &Context) {
    let handle = ctx.handle();
    let updating = async {
        loop {
            sleep(POLL).await;
            let leads = handle.leadership().borrow().is_local();
            if leads
                && handle.read(|state| state.level_in_log() >= level::NARROW_ROLES)
                && update_all(handle).await
            {
                return;
            }
        }
    };
    ctx.closing().run_until_cancelled(updating).await;
}

/// Submits all updates, and returns whether none needs another try.
async fn update_all(handle: &Handle) -> bool {
    let mut is_done = true;
    for (name, object, spec) in handle.read(updates) {
        let kind = spec.kind();
        let (labels, description) = (object.meta.labels.clone(), object.meta.description.clone());
        let change = Change::Put {
            name: name.clone(),
            spec,
            labels,
            description,
            expect: Expect::Version(object.meta.version),
        };
        match handle.submit(Actor::Peer(handle.local()), Command::Configure(vec![change])).await {
            Ok(_) => info!(%kind, %name, "updated to the defaults of this version"),
            Err(SubmitError::Rejected(rejection)) => {
                // Somebody may have edited it meanwhile.
                is_done &= handle.read(|state| {
                    state.object(kind, &name).is_none_or(|now| now.meta.version == object.meta.version)
                });
                warn!(%kind, %name, ?rejection, "could not get the defaults of this version")
            }
            Err(_) => is_done = false,
        }
    }
    is_done
}

/// The objects that need an update, each with its new content.
fn updates(state: &State) -> Vec<(Name, Arc<Object>, Spec)> {
    let uses = std::cell::LazyCell::new(|| Uses::of(state));
    let creators = creators(state);
    let mut all = Vec::new();
    for (name, object) in KINDS.into_iter().flat_map(|kind| state.objects_of(kind)) {
        let spec = match &object.spec {
            Spec::Cluster(cluster)
                if cluster.inventory.as_ref().is_some_and(|inventory| inventory.keep_labels.is_empty()) =>
            {
                let mut cluster = Cluster::clone(cluster);
                cluster
                    .inventory
                    .iter_mut()
                    .for_each(|inventory| inventory.keep_labels = uses.labels_of(state, name));
                Spec::Cluster(cluster)
            }
            Spec::Counter(counter) => match &counter.source {
                CounterSource::Scrape(probe)
                    if let (None, Some(instance)) = (
                        &probe.options().instance,
                        ScrapeCounter::instance_without_query(&probe.url, probe.probe),
                    ) && !uses.has_query_of(&probe.url) =>
                {
                    let options =
                        ScrapeOptions { instance: Some(instance.to_string()), ..probe.options().clone() };
                    let source =
                        CounterSource::Scrape(ScrapeCounter::clone(probe).with_options(options).into());
                    Spec::Counter(Counter { source, ..Counter::clone(counter) }.into())
                }
                _ => continue,
            },
            Spec::Token(token) if let (None, Some(creator)) = (&token.creator, creators.get(name)) => {
                Spec::Token(Token { creator: Some(creator.clone()), ..Token::clone(token) }.into())
            }
            spec if let Some(updated) = super::job_review::upgrade::updated(state, name, spec) => updated,
            _ => continue,
        };
        all.push((name.clone(), Arc::clone(object), spec));
    }
    all
}

/// The person behind each token, as far as the audit trail knows her.
fn creators(state: &State) -> BTreeMap<Name, String> {
    let mut creators = BTreeMap::<Name, String>::new();
    for event in state.events_after(rscaler_model::EventId(0)) {
        let EventKind::Created(Kind::Token, name) = &event.kind else { continue };
        let creator = match &event.origin.actor {
            Actor::Token(parent) => creators.get(parent).cloned(),
            actor => creator_behind(state, actor),
        };
        creators.remove(name);
        creators.extend(creator.map(|creator| (name.clone(), creator)));
    }
    creators.retain(|name, _| {
        state.object(Kind::Token, name).is_some_and(|token| !rscaler_access::caller::is_login(token))
    });
    creators
}

/// Lets an inventory keep all its labels through an edit during the upgrade, because those in use are only listed afterwards.
pub(super) fn keep_until_upgraded(before: &Spec, after: &mut Spec) {
    let old = before.get::<Cluster>().and_then(|cluster| cluster.inventory.as_ref());
    if old.is_some_and(|inventory| inventory.keep_labels.is_empty())
        && let Spec::Cluster(Cluster { inventory: Some(inventory), .. }) = after
    {
        inventory.keep_labels.retain(|label| label != FollowedInventory::ONLY_GROUPS);
    }
}

/// Warns if an edit of `keep_labels` takes labels from the hosts that selectors, grants or routes use.
pub(super) fn dropped_labels(state: &State, before: &Cluster, after: &Cluster) -> Option<String> {
    let (before, after) = before.inventory.as_ref().zip(after.inventory.as_ref())?;
    let mut dropped = before.keep_labels.clone();
    dropped.retain(|label| !after.keep_labels.contains(label));
    if !dropped.is_empty() {
        let selected = Uses::of(state).selected;
        dropped.retain(|label| selected.contains(label));
    }
    (!dropped.is_empty()).then(|| {
        format!(
            "its hosts lose labels by which they are selected: add them to `follow.keep_labels`: {}",
            dropped.join(", ")
        )
    })
}

/// What the selectors, grants, routes and queries of the configuration mention.
#[derive(Default)]
struct Uses {
    /// The labels that selectors name.
    selected: BTreeSet<String>,
    /// All other texts that may name a label or its value.
    texts: Vec<String>,
}

impl Uses {
    fn of(state: &State) -> Uses {
        let mut uses = Uses::default();
        let kinds =
            Kind::ALL.into_iter().filter(|kind| !matches!(kind, Kind::Node | Kind::File | Kind::Secret));
        for (name, object) in kinds.flat_map(|kind| state.objects_of(kind)) {
            render(name, object, Detail::Whole).iter().for_each(|document| uses.add("", document));
        }
        uses.add("", &json!(rscaler_types::Settings::of(state.settings(), 0)));
        uses
    }

    fn add(&mut self, field: &str, value: &Value) {
        match value {
            _ if PROSE.contains(&field) || field == "url" || field == "instance" => {}
            Value::String(text) => {
                if SELECTORS.contains(&field) {
                    let conditions = text.parse::<LabelSelector>().unwrap_or_default().0;
                    self.selected.extend(conditions.into_iter().map(|(key, _)| key));
                }
                self.texts.push(text.clone());
            }
            Value::Array(items) => items.iter().for_each(|item| self.add(field, item)),
            Value::Object(fields) => {
                fields
                    .iter()
                    .for_each(|(key, value)| self.add(if field == "routes" { field } else { key }, value));
            }
            _ => {}
        }
    }

    fn has_query_of(&self, url: &str) -> bool {
        url.split_once('?').is_some_and(|(_, query)| self.texts.iter().any(|text| text.contains(query)))
    }

    /// The `keep_labels` for a cluster: the labels of its hosts that are in use, and those that a selector waits for.
    fn labels_of(&self, state: &State, cluster: &Name) -> Vec<String> {
        let as_word = |label: &str| label.replace(|letter: char| !letter.is_alphanumeric(), "_");
        let words: BTreeSet<String> = (self.texts.iter())
            .flat_map(|text| {
                let of_queries = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                of_queries
                    .chain(text.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter)))
            })
            .map(|word| as_word(word.trim_start_matches('-')))
            .collect();
        let hosts = state.nodes_of(cluster).filter_map(|host| state.object(Kind::Node, host));
        let present: BTreeSet<&String> = hosts.flat_map(|host| host.meta.labels.keys()).collect();
        let used = present.iter().copied().filter(|label| {
            let word = as_word(label);
            self.selected.contains(*label)
                || words.contains(&word)
                || words.contains(&format!("label_{word}"))
        });
        let awaited = self.selected.iter().filter(|label| !present.contains(label));
        let is_variable = |label: &&String| !label.starts_with("group.") && *label != FollowedInventory::HOST;
        let labels = Vec::from_iter(used.chain(awaited).filter(is_variable).take(LABELS_MAX).cloned());
        if labels.is_empty() { vec![FollowedInventory::ONLY_GROUPS.to_string()] } else { labels }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_state::testing::{Driver, name};

    use super::super::convert;
    use super::*;

    /// Stores a document as 0.5.0 did: without the defaults for `keep_labels` and `instance`.
    fn put_old(driver: &mut Driver, kind: Kind, object: &str, document: Value) {
        let draft = convert::read(kind, document).unwrap();
        let mut spec = match draft.spec {
            rscaler_types::Fields::Ready(spec) => spec,
            rscaler_types::Fields::Credentials(convert) => convert(&mut |_, _| Ok(None)).unwrap(),
            _ => panic!("not a plain object"),
        };
        if let Spec::Cluster(cluster) = &mut spec {
            cluster.inventory.iter_mut().for_each(|inventory| inventory.keep_labels.clear());
        }
        if let Some(counter @ Counter { source: CounterSource::Scrape(probe), .. }) = spec.get::<Counter>() {
            let options = ScrapeOptions { instance: None, ..probe.options().clone() };
            let source = CounterSource::Scrape(ScrapeCounter::clone(probe).with_options(options).into());
            spec = Spec::Counter(Counter { source, ..counter.clone() }.into());
        }
        let change = Change::Put {
            name: name(object),
            spec,
            labels: draft.labels,
            description: String::new(),
            expect: Expect::Any,
        };
        driver.apply(Command::Configure(vec![change])).unwrap();
    }

    fn updated(driver: &Driver, object: &str) -> Option<Value> {
        let (name, old, spec) =
            updates(&driver.state).into_iter().find(|(name, ..)| name.as_str() == object)?;
        Some(render(&name, &Object { meta: old.meta.clone(), spec }, Detail::Whole).unwrap())
    }

    #[test]
    fn an_inventory_keeps_the_labels_that_selectors_and_queries_use() {
        let mut driver = Driver::with_peers(1);
        put_old(&mut driver, Kind::Cluster, "web", json!({"follow": {"url": "http://127.0.0.1:1/"}}));
        assert_eq!(updated(&driver, "web").unwrap()["follow"].get("keep_labels"), None);
        let labels = json!({"rack": "1", "team": "shop", "mysql_root": "hunter2", "group.web": "true"});
        put_old(
            &mut driver,
            Kind::Node,
            "web01",
            json!({"cluster": "web", "hostname": "a", "labels": labels}),
        );
        put_old(
            &mut driver,
            Kind::Group,
            "shop",
            json!({"grants": [{"role": "viewer", "labels": "team=shop,canary=true"}]}),
        );
        put_old(&mut driver, Kind::Trigger, "racks", json!({"expr": "count by (rack) (up) < 2"}));
        put_old(&mut driver, Kind::Action, "dump", json!({"type": "command", "script": "echo mysql_root"}));
        assert_eq!(
            updated(&driver, "web").unwrap()["follow"]["keep_labels"],
            json!(["rack", "team", "canary"])
        );
    }

    #[test]
    fn a_probe_loses_the_query_in_its_label_unless_something_mentions_it() {
        let mut driver = Driver::with_peers(1);
        for (counter, query) in [("keyed", "key=1"), ("search", "q=shoes")] {
            let probe = json!({"type": "scrape", "probe": true, "clusters": ["*"], "url": format!("http://shop/?{query}")});
            put_old(&mut driver, Kind::Counter, counter, probe);
        }
        put_old(
            &mut driver,
            Kind::Trigger,
            "search",
            json!({"expr": r#"probe_success{instance="http://shop/?q=shoes"} == 0"#}),
        );
        assert_eq!(updated(&driver, "keyed").unwrap().get("instance"), None);
        assert_eq!(updated(&driver, "search"), None);
        let kept = render(
            &name("search"),
            driver.state.object(Kind::Counter, &name("search")).unwrap(),
            Detail::Whole,
        );
        assert_eq!(kept.unwrap()["instance"], "http://shop/?q=shoes");
    }
}
