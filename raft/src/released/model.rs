//! The released items of `rscaler-model`.

pub use rscaler_model::{
    ACTION_BYTES_MAX, Acknowledgement, Action, ActionContent, ActionKind, Actor, AddNodeAction, Aggregate,
    Alarm, AlarmReport, AnsibleAction, Approval, Argument, Arguments, Assignment, Attempt, Balancer,
    Capabilities, Cause, ChainHash, ChainedFields, CheckOutput, CheckStatus, Choose, Clock, Cluster,
    ClusterSelector, CommandAction, Commit, Condition, CopyAction, Counter, CounterSource, Credential, DAY,
    Dashboard, Data, Demand, DeployNodeAction, DeployPart, Detail, Digest, Ec2Address, Ec2Disk,
    Ec2DiskOptions, Ec2Options, Ec2Profile, Elapsed, EmailAction, Escalation, Event, EventId, EventKind,
    EventSource, Evidence, Executor, FabricAction, FailedSubnet, FailureKind, FederatedLogin, File,
    Fingerprint, FollowedTag, FormerNode, GitSource, Grant, Group, Held, HostKeyPolicy, HostPath,
    IdentityProvider, InvalidName, JmxCounter, JmxInvokeAction, JoinToken, JvmProfile, JvmTransport, KIB,
    KeyInUse, Kind, KindInfo, LabelCondition, LabelSelector, Link, LinuxCounter, LogPosition, MIB, Machine,
    MachineChoice, MachineFacts, MachineReport, MachineSource, MachineStage, MachineWait, MaintenanceWindow,
    Matching, Meta, MetricFilter, MetricMetadata, Missed, Name, Named, Need, Needs, Neighbour, NoData, Node,
    NodeSelector, Notification, Notify, Object, ObjectContent, Occasion, OnExecutorLoss, OnFailure, Operator,
    Order, OrderMiss, Origin, OutputChunk, OutputTotals, Overlap, Parameter, Parse, PasswordHash,
    PasswordMark, PauseAction, Peer, PeerClock, PeerClocks, PeerId, PeerRole, Per, Phase, Piece, Place,
    PlanId, Preset, Project, ProjectAction, ProjectHistory, ProjectVersion, PuppetAction, QueryCounter,
    QueryScope, Question, RecordedKeys, References, Registration, RemoteStore, RemoteWriteCounter,
    RemoveNodeAction, RemovePart, Renewal, ReplaceReason, RequestId, Retry, RetryOn, Revision, Right, Rights,
    Role, RuleInput, Run, RunId, RunOwner, RunState, RunStep, STEPS_MAX, Scaling, ScalingChange,
    ScalingDecision, ScalingFailure, ScalingMeasure, ScalingPolicy, ScalingRule, Schedule, Scope,
    ScrapeCounter, Sealed, Secret, SeriesId, SeriesKey, ServiceUrl, Session, Settings, SmtpSecurity, Spec,
    Spread, SshCounter, SshOptions, SshProfile, Standing, StartedStep, Status, Step, StepApproval,
    StepOptions, StepState, StepTasks, Stream, Subject, SubjectReport, SubjectState, Summary, SyncPolicy,
    SyncProjectAction, Target, Task, TaskFile, TaskId, TaskState, TerminalAction, Times, Timestamp, Token,
    TokenHash, Tool, Trigger, TriggerReport, UsedVersion, User, ValidationErrors, Value, Via, Want, Watched,
    WebhookAction, When, WindowPart, WindowScope, cluster_of_place, cluster_place, misleads,
};

pub mod level {
    pub use rscaler_model::level::{
        BARE_TRIGGERS, COMPACT, DASHBOARDS, DELIVERIES, FEATURE_LEVEL, FINAL_DOT, FIRST, FOLLOWERS, LABELS,
        MACHINE_FACTS, MANY_SERIES, PAST, PROJECT_ROOM, PROJECTS, REMOTE_STORES, SCHEDULES_BY_HAND,
        SCRIPT_TESTS, STALLS, STEADINESS, WINDOW_PARTS,
    };
}

pub mod secrets {
    pub use rscaler_model::secrets::{
        Error, Keyring, Purpose, SecretBytes, SharedKeyring, random, random_token, sha256,
    };

    pub mod join_token {
        pub use rscaler_model::secrets::join_token::{
            InvalidToken, JoinToken, TOKEN_LIFE_MAX, hash_secret, prove,
        };
    }
}

pub mod wall_clock {
    pub use rscaler_model::wall_clock::{BELIEVED_AFTER, News, SETTLES_AFTER, TOLERANCE, expiry};
}
