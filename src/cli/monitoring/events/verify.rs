//! Checks the chain of hashes of the audit trail.

use std::collections::BTreeMap;
use std::io::BufRead;
use std::path::Path;

use rscaler_client::{Client, EventFilter};
use rscaler_types::{AuditLink, Event};
use serde_json::{Value, json};

use crate::failure::{Done, Failure};
use crate::output;

/// At most this many findings are printed.
const SHOWN_MAX: usize = 50;

/// Verifies an exported file, or else the audit trail of the control plane. If both are given, they must agree. This comparison also
/// detects a file in which all hashes were recomputed.
pub(super) async fn verify(client: Option<&Client>, file: Option<&Path>) -> Done {
    let mut kept = Vec::new();
    if let Some(client) = client {
        super::export(client, &EventFilter::default(), &mut kept).await?;
    }
    let mut chain = Chain { is_of_file: file.is_some(), ..Chain::default() };
    match file {
        None => chain.read(&rscaler_util::text::decode_lossy(&kept)),
        Some(file) => {
            let events = kept.lines().filter_map(|line| serde_json::from_str::<Event>(&line.ok()?).ok());
            chain.known = events.filter_map(|event| Some((event.audit.as_ref()?.number, event))).collect();
            let cannot_read = |error| Failure::Failed(format!("cannot read {}: {error}", file.display()));
            chain.read(&rscaler_util::text::read_file(file).map_err(cannot_read)?);
        }
    }
    if let (Some(last), Some((newest, _))) = (&chain.last, chain.known.last_key_value())
        && last.number > *newest
    {
        chain
            .findings
            .push(format!("the control plane has nothing after number {newest}: was a backup restored?"));
    }
    chain.report()
}

/// Returns whether an exported event matches the stored one. Some differences are allowed: the control plane may have deleted the changed
/// fields since the export, exports from before 0.4.0 have no fact, each version writes its own text and severity,
/// and the two readers may see different values.
fn agrees(known: &Event, exported: &Event) -> bool {
    let mut changes = if known.changes.is_empty() { Vec::new() } else { exported.changes.clone() };
    for (exported, known) in changes.iter_mut().zip(&known.changes) {
        for (exported, known) in [(&mut exported.before, &known.before), (&mut exported.after, &known.after)]
        {
            if exported
                .as_ref()
                .zip(known.as_ref())
                .is_some_and(|(one, other)| differ_only_in_masks(one, other))
            {
                exported.clone_from(known);
            }
        }
    }
    let fact = if exported.fact.kind.is_empty() { known.fact.clone() } else { exported.fact.clone() };
    let comparable =
        Event { changes, fact, text: known.text.clone(), severity: known.severity, ..exported.clone() };
    is_same(&json!(known), &json!(comparable))
}

/// Whether two values are the same, apart from the parts that were masked for the reader of one of them.
fn differ_only_in_masks(one: &Value, other: &Value) -> bool {
    let masks = |one: &Value, other: &Value| {
        let start = one.as_str().and_then(|text| text.strip_suffix(rscaler_types::masks::MASK));
        start.is_some_and(|start| other.as_str().unwrap_or_default().starts_with(start.trim_end_matches('/')))
    };
    match (one, other) {
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len()
                && one.iter().zip(other).all(|(one, other)| differ_only_in_masks(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            one.len() == other.len()
                && one
                    .iter()
                    .all(|(key, one)| other.get(key).is_some_and(|other| differ_only_in_masks(one, other)))
        }
        _ => is_same(one, other) || masks(one, other) || masks(other, one),
    }
}

/// Compares JSON values, with numbers compared as floats, because tools such as jq write 4.0 as 4.
fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => one.as_f64() == other.as_f64(),
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            one.len() == other.len()
                && one.iter().all(|(key, one)| other.get(key).is_some_and(|other| is_same(one, other)))
        }
        _ => one == other,
    }
}

#[derive(Default)]
struct Chain {
    /// The events as the control plane has them, by their numbers.
    known: BTreeMap<u64, Event>,
    /// How many exported events were compared with those in `known`.
    compared: usize,
    first: Option<u64>,
    last: Option<AuditLink>,
    findings: Vec<String>,
    is_of_file: bool,
}

impl Chain {
    fn read(&mut self, text: &str) {
        for (line, number) in text.lines().zip(1..) {
            match serde_json::from_str::<Event>(line) {
                Ok(event) if event.audit.is_some() => self.add(&event),
                _ => self.findings.push(format!("line {number} is not an event of the audit trail")),
            }
        }
    }

    fn add(&mut self, event: &Event) {
        let Some(link) = &event.audit else { return };
        let number = link.number;
        self.first.get_or_insert(number);
        let known = self.known.get(&number);
        self.compared += usize::from(known.is_some());
        if !event.fits_its_hash() {
            self.findings.push(format!("number {number} was changed: it does not fit its hash"));
        } else if known.is_some_and(|known| !agrees(known, event)) {
            self.findings.push(format!("number {number} differs from what the control plane has"));
        }
        let Some(last) = self.last.replace(link.clone()) else { return };
        self.findings.extend(match number.saturating_sub(last.number) {
            0 => Some(format!("number {number} comes after {}", last.number)),
            1 if link.previous == last.hash => None,
            1 => Some(format!("number {number} does not continue {}: one of them was replaced", last.number)),
            2 => Some(format!("number {} is missing", number - 1)),
            _ => Some(format!("numbers {} to {} are missing", last.number + 1, number - 1)),
        });
    }

    fn report(&self) -> Done {
        for finding in self.findings.iter().take(SHOWN_MAX) {
            output::print_line(finding)?;
        }
        if !self.findings.is_empty() {
            return Err(Failure::Failed(format!(
                "the audit trail is not whole; findings: {}",
                self.findings.len()
            )));
        }
        let Some((first, last)) = self.first.zip(self.last.as_ref()) else {
            return Err(Failure::Failed("there are no events to check".to_string()));
        };
        output::print_line(&format!(
            "numbers {first} to {} are whole; the last hash is {}",
            last.number, last.hash
        ))?;
        match self.known.last_key_value() {
            Some((newest, _)) => output::print_line(&format!(
                "{} of them were compared with the control plane, whose last number is {newest}",
                self.compared
            )),
            None if self.is_of_file => {
                output::print_line("`fact` and `changes` were not checked: that needs the control plane")
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_export_may_lack_the_fact_but_not_have_another() {
        let line = json!({"id": 1, "at": "2026-02-03T04:05:06Z", "actor": "user/ada", "type": "machine", "message": "words"});
        let old: Event = serde_json::from_value(line).expect("0.3.0 exported such lines");
        let mut known = Event { text: "other words".to_string(), ..old.clone() };
        known.fact.kind = "host-cordoned".to_string();
        assert!(agrees(&known, &old));
        let mut forged = known.clone();
        forged.fact.kind = "host-uncordoned".to_string();
        assert!(!agrees(&known, &forged));
    }
}
