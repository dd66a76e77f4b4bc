//! Reports the differences between this peer's state and another one's, to help to find the cause. Secrets are included
//! in the same sealed form as in the state.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use tokio::time::Instant;

use crate::engine::consensus::engine::RaftEngine;
use crate::engine::consensus::wire::{AskRows, Rows};
use crate::engine::network::client::{CallError, Lane};
use crate::engine::network::frame::GROUP;
use crate::engine::network::message::{Failure, FailureCode};
use rscaler_model::PeerId;

/// How many hashes of rows are sent at once.
const HASHES_MAX: usize = 8192;
/// The report shows at most this many rows. `VALUE_BYTES_MAX` limits the bytes that are shown of each row.
const SHOWN_MAX: usize = 200;
const VALUE_BYTES_MAX: usize = 4096;

type Hashes = BTreeMap<Vec<u8>, u128>;

impl RaftEngine {
    /// Lists the rows that differed between this peer and the leader after entry `index` was applied. If the leader no longer has the data
    /// for that entry, another peer is asked.
    pub async fn differences(&self, index: u64, deadline: Instant) -> String {
        let Some(ours) = self.own_hashes(index) else {
            return format!("this peer no longer has the hashes of its rows after entry {index}\n");
        };
        let leader = self.leadership.borrow().leader;
        let mut others: Vec<PeerId> = self.member_ids().into_iter().filter(|id| *id != self.local).collect();
        others.sort_by_key(|id| Some(*id) != leader);
        let mut text = String::new();
        for other in others {
            match self.compare_with(other, &ours, index, deadline).await {
                Ok(found) => return text + &found,
                Err(error) => {
                    let _ = writeln!(text, "not compared with peer {other}: {error}");
                }
            }
        }
        text + "no other peer could send its rows\n"
    }

    fn own_hashes(&self, index: u64) -> Option<Hashes> {
        let mut hashes = Hashes::new();
        loop {
            let after = hashes.last_key_value().map(|(key, _)| key.clone()).unwrap_or_default();
            let page = self.comparison.rows(index, &after, HASHES_MAX)?;
            let is_last = page.len() < HASHES_MAX;
            hashes.extend(page);
            if is_last {
                return Some(hashes);
            }
        }
    }

    async fn compare_with(
        &self,
        other: PeerId,
        ours: &Hashes,
        index: u64,
        deadline: Instant,
    ) -> Result<String, CallError> {
        let link = self
            .link(other, Lane::Bulk)
            .ok_or_else(|| CallError::Unreachable("its address is not known".into()))?;
        let mut theirs = Hashes::new();
        loop {
            let after = theirs.last_key_value().map(|(key, _)| key.clone()).unwrap_or_default();
            let Rows::Hashes(page) = link.call(GROUP, &AskRows::Hashes { index, after }, deadline).await?
            else {
                return Err(CallError::Lost("it sent an unexpected answer".into()));
            };
            let is_last = page.len() < HASHES_MAX;
            theirs.extend(page);
            if is_last {
                break;
            }
        }
        let differing: Vec<Vec<u8>> = differing(ours, &theirs);
        let shown: Vec<Vec<u8>> = differing.iter().take(SHOWN_MAX).cloned().collect();
        let values = link.call(GROUP, &AskRows::Values { keys: shown.clone() }, deadline).await?;
        let Rows::Values { applied, values } = values else {
            return Err(CallError::Lost("it sent an unexpected answer".into()));
        };
        let Rows::Values { applied: applied_here, values: values_here } = self.row_values(&shown) else {
            return Err(CallError::Lost("rows could not be read".into()));
        };
        let mut text = format!(
            "After entry {index} peer {} has {} rows and peer {other} has {}; {} differ.\n\
             Keys begin with the byte of their table. Values are as of entry {applied_here} here and {applied} there, \
             at most {VALUE_BYTES_MAX} bytes of each.\n\n",
            self.local,
            ours.len(),
            theirs.len(),
            differing.len(),
        );
        for (at, key) in shown.iter().enumerate() {
            let _ = writeln!(text, "{}", key.escape_ascii());
            let _ = writeln!(text, "  here:  {}", describe_row(ours, key, values_here.get(at)));
            let _ = writeln!(text, "  there: {}", describe_row(&theirs, key, values.get(at)));
        }
        Ok(text)
    }

    /// Returns the hashes or the values of the rows that another peer asks for.
    pub(crate) fn answer_rows(&self, ask: &AskRows) -> Result<Rows, Failure> {
        match ask {
            AskRows::Hashes { index, after } => match self.comparison.rows(*index, after, HASHES_MAX) {
                Some(rows) => Ok(Rows::Hashes(rows)),
                None => {
                    let why = format!("this peer no longer has the hashes of its rows after entry {index}");
                    Err(Failure::new(FailureCode::Unavailable, why))
                }
            },
            AskRows::Values { keys } if keys.len() <= SHOWN_MAX => Ok(self.row_values(keys)),
            AskRows::Values { .. } => Err(Failure::new(FailureCode::Refused, "too many rows at once")),
        }
    }

    fn row_values(&self, keys: &[Vec<u8>]) -> Rows {
        let values =
            self.replica.read(|state| keys.iter().map(|key| state.row(key).map(truncated)).collect());
        Rows::Values { applied: self.replica.applied(), values }
    }
}

fn truncated(mut value: Vec<u8>) -> Vec<u8> {
    value.truncate(VALUE_BYTES_MAX);
    value
}

/// Describes a row as one of the two peers has it. `value` is what that peer returned for the key.
fn describe_row(hashes: &Hashes, key: &[u8], value: Option<&Option<Vec<u8>>>) -> String {
    match (hashes.contains_key(key), value) {
        (false, _) => "no such row".to_string(),
        (true, Some(Some(value))) => value.escape_ascii().to_string(),
        (true, _) => "not a stored row, or deleted since then".to_string(),
    }
}

/// Returns the keys that exist on one side only or have different values.
fn differing(ours: &Hashes, theirs: &Hashes) -> Vec<Vec<u8>> {
    let mut keys: Vec<Vec<u8>> = ours
        .iter()
        .filter(|(key, hash)| theirs.get(*key) != Some(hash))
        .map(|(key, _)| key.clone())
        .collect();
    keys.extend(theirs.keys().filter(|key| !ours.contains_key(*key)).cloned());
    keys.sort();
    keys
}
