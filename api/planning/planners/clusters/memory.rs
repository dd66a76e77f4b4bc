//! What the planner remembers about a host. The state stores it as bytes that `apply` never decodes.
//!
//! So a change of this format needs no feature level, but it may only append fields: during an upgrade, an older leader reads the
//! fields that it knows, and writes the remaining bytes back unchanged.

use rscaler_decide::observed::Host;
use rscaler_model::Timestamp;
use rscaler_model::health::HealthNotes;
use serde::{Deserialize, Serialize};

/// The recent health history of a host. A host that has worked for a while has the default value, which is stored as zero bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Memory {
    /// Since when the host is not in the list for the balancers.
    pub(super) out_since: Option<Timestamp>,
    /// The time since which no balancer has sent requests to the host.
    pub(super) idle_since: Option<Timestamp>,
    /// When the host last began to pass the health check.
    pub(super) recovered_at: Option<Timestamp>,
    /// Since when the host does not answer although other hosts do.
    pub(super) silent_since: Option<Timestamp>,
    /// Since when the guard has not needed this host, although it still keeps it listed.
    pub(super) spare_since: Option<Timestamp>,
    /// Whether the guard has had to keep the host during its present fault.
    pub(super) is_held: bool,
    /// How often in a row the host has become unhealthy.
    pub(super) failures: u32,
    /// How often in a row the host has had to return, because too few hosts were serving without it.
    pub(super) recalls: u32,
    /// Whether the host has failed the health check without requests, and has not passed it since.
    pub(super) is_broken: bool,
}

impl Memory {
    pub(super) fn of(host: &Host) -> Memory {
        if host.record.is_empty() {
            return Memory::in_notes(host.health.notes);
        }
        Memory::decode(&host.record).unwrap_or_default()
    }

    /// Zero bytes stand for the fields that an earlier release has not written.
    fn decode(record: &[u8]) -> Option<Memory> {
        rscaler_codec::decode_first(&[record, &[0; 8]].concat()).ok()
    }

    /// Reads the memory of release 0.4.0, which stored it in the notes of a host's health.
    fn in_notes(notes: HealthNotes) -> Memory {
        // A host waits for one of the two at a time.
        let (silent_since, spare_since) =
            if notes.is_needed { (None, notes.overloaded_at) } else { (notes.overloaded_at, None) };
        Memory {
            out_since: notes.left_at,
            idle_since: notes.left_at,
            recovered_at: notes.joined_at,
            is_held: notes.is_needed,
            silent_since,
            spare_since,
            failures: notes.relapses,
            recalls: notes.is_recalled.into(),
            is_broken: false,
        }
    }

    /// Encodes the record that replaces `before`, and keeps any fields that a later version has appended to it.
    pub(super) fn encode(self, before: &[u8]) -> Vec<u8> {
        let known = Memory::decode(before);
        let later_fields =
            known.and_then(|known| before.get(rscaler_codec::size_plain(&known)..)).unwrap_or_default();
        if self == Memory::default() && later_fields.is_empty() {
            return Vec::new();
        }
        [&rscaler_codec::encode_plain(&self), later_fields].concat()
    }

    /// How often in a row the host has failed again soon after its return.
    pub(super) fn relapses(self) -> u32 {
        self.failures.saturating_sub(1)
    }
}

/// Removes the memory of release 0.4.0 from the notes, once the record has it.
pub(super) fn without_memory(notes: HealthNotes) -> HealthNotes {
    HealthNotes {
        left_at: None,
        joined_at: None,
        overloaded_at: None,
        relapses: 0,
        is_recalled: false,
        ..notes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_of_a_later_release_are_written_back_unchanged() {
        let before = Memory { out_since: Some(Timestamp(7)), ..Memory::default() };
        let after = Memory { failures: 2, ..Memory::default() };
        let record = after.encode(&rscaler_codec::encode_plain(&(before, "later")));
        assert_eq!(
            rscaler_codec::decode_plain::<(Memory, String)>(&record).unwrap(),
            (after, "later".to_string())
        );
    }

    #[test]
    fn a_record_of_an_earlier_release_keeps_its_fields() {
        let memory = Memory { out_since: Some(Timestamp(7)), recalls: 3, ..Memory::default() };
        let record = memory.encode(&[]);
        assert_eq!(Memory::decode(&record[..record.len() - 1]), Some(memory));
    }

    #[test]
    fn a_host_without_a_past_has_an_empty_record() {
        let before = Memory { failures: 2, ..Memory::default() }.encode(&[]);
        assert!(Memory::default().encode(&before).is_empty());
    }
}
