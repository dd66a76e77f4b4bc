//! `get all -o yaml` exports the whole configuration as documents for `apply`.
//!
//! The API never returns secret values, so an export lacks them. If such a document is applied to the control plane that it came from, the
//! stored value is kept. Any other control plane refuses the document until the value is given.

use std::collections::BTreeSet;

use rscaler_client::Client;
use rscaler_model::{Cluster, FollowedInventory};
use rscaler_types::{Kind, Time};
use serde_json::{Value, json};

use super::kind::{self, document};
use super::{live, with_kind};
use crate::failure::Done;
use crate::output;
use crate::output::{Format, field};

/// The prefix of the labels that only the control plane may set.
const OWN_LABELS: &str = "rscaler/";

/// Prints the objects of these lists as YAML or JSON, and says on standard error what is missing.
pub(crate) async fn print(
    client: &Client,
    format: Format,
    lists: Vec<(Kind, Vec<Value>)>,
    omits_launched: bool,
) -> Done {
    let followed = if omits_launched { followed_hosts(&lists) } else { BTreeSet::new() };
    let mut objects = Vec::new();
    for (kind, items) in lists {
        let launched = if kind == Kind::Node && omits_launched {
            live::launched_hosts(client).await?
        } else {
            BTreeSet::new()
        };
        for mut object in items {
            let name = field(&object, "name");
            let is_derived = kind == Kind::Counter && name.starts_with(Cluster::HEALTH_COUNTERS);
            if is_derived || kind == Kind::Token && is_made_by_rscaler(&object) {
                continue;
            }
            if kind == Kind::Token && has_expired(&object) {
                eprintln!("left out: token/{name}, which has expired");
                continue;
            }
            if launched.contains(&name) || kind == Kind::Node && followed.contains(&name) {
                continue;
            }
            if kind::is_shortened_in_lists(kind) {
                object = client.get(kind, &name).await?;
            }
            // Remove the computed fields. With its `version`, a document could not undo later changes, and would conflict in another
            // control plane.
            if let Some(fields) = object.as_object_mut() {
                fields.retain(|name, _| !kind::COMPUTED.contains(&name.as_str()));
            }
            if let Some(missing) = missing(kind, &object) {
                eprintln!("not exported: {kind}/{name}: {missing}");
            }
            objects.push((kind, object));
        }
    }
    eprintln!(
        "not exported: settings (`rscaler settings show`), logins, samples and history; `rscaler backup` saves everything"
    );
    if format == Format::Json {
        let objects: Vec<Value> = objects.into_iter().map(|(kind, object)| with_kind(kind, object)).collect();
        return output::items(format, &objects, &[]);
    }
    for (kind, object) in &objects {
        let note = missing(*kind, object).map(|missing| format!("# Not exported: {missing}.\n"));
        let text = output::yaml(&document(*kind, object))?;
        // Strip only one line break. Any further ones at the end are part of the last field's value.
        output::print_line(&format!(
            "---\n{}{}",
            note.unwrap_or_default(),
            text.strip_suffix('\n').unwrap_or(&text)
        ))?;
    }
    Ok(())
}

/// Returns the hosts that the clusters in these lists add and remove automatically, because they follow an inventory.
fn followed_hosts(lists: &[(Kind, Vec<Value>)]) -> BTreeSet<String> {
    let clusters: BTreeSet<String> = of_kind(lists, Kind::Cluster)
        .filter(|cluster| has_inventory(cluster))
        .map(|cluster| field(cluster, "name"))
        .collect();
    of_kind(lists, Kind::Node)
        .filter(|host| is_followed(host, &clusters))
        .map(|host| field(host, "name"))
        .collect()
}

fn of_kind(lists: &[(Kind, Vec<Value>)], wanted: Kind) -> impl Iterator<Item = &Value> {
    lists.iter().filter(move |(kind, _)| *kind == wanted).flat_map(|(_, items)| items)
}

fn has_inventory(cluster: &Value) -> bool {
    ["url", "script"].iter().any(|source| !cluster["follow"][source].is_null())
}

fn is_followed(host: &Value, clusters: &BTreeSet<String>) -> bool {
    host["labels"][FollowedInventory::HOST].is_string() && clusters.contains(&field(host, "cluster"))
}

/// Describes what an exported document lacks, and what must be supplied before another control plane accepts it.
fn missing(kind: Kind, object: &Value) -> Option<String> {
    let name = field(object, "name");
    match kind {
        Kind::Secret => {
            Some(format!("its value; in another control plane, run `rscaler secret set {name}` first"))
        }
        Kind::User => Some("the password; for another control plane, add `password`".to_string()),
        Kind::Token => Some("its text; another control plane makes a new one".to_string()),
        _ => {
            let own = object.as_object()?.iter().map(|(name, value)| (format!("`{name}`"), value));
            let of_follow = object["follow"].as_object().into_iter().flatten();
            let all = own.chain(of_follow.map(|(name, value)| (format!("`follow.{name}`"), value)));
            let sealed = all.filter(|(_, value)| **value == json!({"set": true}));
            let fields = sealed.map(|(name, _)| name).collect::<Vec<_>>().join(", ");
            (!fields.is_empty()).then(|| {
                format!("{fields}; for another control plane, replace `set: true` by `secret: NAME`")
            })
        }
    }
}

/// Whether a token belongs to a login or to a peer.
fn is_made_by_rscaler(token: &Value) -> bool {
    token["labels"].as_object().is_some_and(|labels| labels.keys().any(|key| key.starts_with(OWN_LABELS)))
}

fn has_expired(token: &Value) -> bool {
    let expires = token["expires"].as_str().and_then(|time| time.parse::<Time>().ok());
    expires.is_some_and(|time| time.to_jiff() <= jiff::Timestamp::now())
}
