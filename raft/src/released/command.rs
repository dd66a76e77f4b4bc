//! The released items of `rscaler-command`.

pub use rscaler_command::{
    Activity, Change, Changed, CheckBatch, CheckReport, Collected, Command, DueTimes, Effect, Ending,
    EndingResult, Expect, FILE_CHURN, FailedLogins, FieldError, FilePut, LoginEvent, MachineSeen,
    MachineState, NewVersion, Outcome, Packed, Progress, ProjectChange, Proposal, Readings, Refusals,
    Rejection, RejectionKind, RenewalChange, Reply, Resealed, RetryRun, RowSeries, SampleBatch, SampleRow,
    SampleSource, StartRun, StartStep, Stored, TaskReport, What,
};

pub mod payload {
    pub use rscaler_command::payload::Payload;
}
