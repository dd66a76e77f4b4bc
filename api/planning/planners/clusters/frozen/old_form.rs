//! Feature level 12 has no records, so the planner's memory is in each host's notes until the last peer is upgraded.

use rscaler_model::health::HealthNotes;

use crate::clusters::memory::Memory;

pub(in crate::clusters) fn memory_in_notes(notes: HealthNotes) -> Memory {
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
    }
}

pub(in crate::clusters) fn notes_with_memory(notes: HealthNotes, memory: Memory) -> HealthNotes {
    HealthNotes {
        left_at: memory.out_since,
        joined_at: memory.recovered_at,
        overloaded_at: if notes.is_needed { memory.spare_since } else { memory.silent_since },
        relapses: memory.failures,
        is_recalled: memory.recalls > 0,
        ..notes
    }
}
