//! The released items of `rscaler-state`.

pub use rscaler_state::{
    ACTUAL, After, Announcement, Before, ClusterSize, DESIRED, DeliveryTrouble, FileVersion, ImportedGlobals,
    LoadError, Notice, Preview, Resending, SCALING_COUNTER, SESSION_TTL, STALL_GRACE, SampleRoom,
    ScheduleProgress, State, StateDigest, Table, Undigested, Usage, View, digests_differ, is_measurement,
    measure_instance, plan_row, scaling_place,
};

pub mod limits {
    pub use rscaler_state::limits::{
        ACTION_BYTES_MAX, AUDIT_BYTES, COMMAND_BYTES_MAX, CONFIG_BYTES, DISK_BYTES_MIN, DUE_RUNS_BYTES,
        EVENTS_BYTES, FORMER_NODES_BYTES, LOG_BYTES_KEPT, METADATA_BYTES, OPEN_PLANS_BYTES, OUTPUT_BYTES,
        REQUESTS_BYTES, ROW_BYTES_MAX, RUNS_BYTES, STATE_BYTES, STEPS_MAX, TASK_FILES_BYTES, check,
        size_text, too_large,
    };
}
