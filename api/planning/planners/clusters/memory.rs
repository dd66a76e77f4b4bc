//! What the planner remembers about a host. The state stores it as bytes that `apply` never decodes.
//!
//! So a change of this format needs no feature level, but it may only append fields: during an upgrade, an older leader reads the
//! fields that it knows, and writes the remaining bytes back unchanged.

use rscaler_decide::observed::Host;
use rscaler_model::Timestamp;
use serde::{Deserialize, Serialize};

use super::frozen::old_form;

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
}

impl Memory {
    pub(super) fn of(host: &Host) -> Memory {
        match host.record.as_deref() {
            None | Some([]) => old_form::memory_in_notes(host.health.notes),
            Some(record) => rscaler_codec::decode_first(record).unwrap_or_default(),
        }
    }

    /// Encodes the record that replaces `before`, and keeps any fields that a later version has appended to it.
    pub(super) fn encode(self, before: &[u8]) -> Vec<u8> {
        let known = rscaler_codec::decode_first::<Memory>(before).ok();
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
    fn a_host_without_a_past_has_an_empty_record() {
        let before = Memory { failures: 2, ..Memory::default() }.encode(&[]);
        assert!(Memory::default().encode(&before).is_empty());
    }
}
