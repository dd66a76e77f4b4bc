//! The released items of `rscaler-types`.

pub use rscaler_types::{
    APPLIED, Acknowledge, Acknowledgement, Action, ActionKind, ActionOptions, ActionState, ActionType,
    AddNodeAction, Agg, Aggregate, Amount, AnsibleAction, Applied, ApplyAnswer, ApplyOptions, Approval,
    Argument, Arguments, Attempt, AuditLink, Cause, Change, Changes, Check, CheckFailure, CheckOutput,
    Choose, Cluster, ClusterFailure, ClusterScaling, CommandAction, Condition, ConnectionQuestion,
    ConnectionStage, ConnectionStep, ConnectionTest, CopyAction, Counter, CounterOptions, CounterQuestion,
    CounterSource, CounterTrial, CounterType, Counts, Credential, Dashboard, DashboardRow, DashboardVariable,
    Decision, DeleteSamples, DeliveryTrouble, DeployNodeAction, Desired, Diagnosis, DiagnosisFinding,
    DiagnosisStatus, Difference, Document, Draft, Ec2Address, Ec2Check, Ec2Checked, Ec2Disk, Ec2Finding,
    Ec2Instance, Ec2Instances, Ec2Policy, Ec2Profile, Ec2Running, EmailAction, Escalation, Event, EventType,
    Evidence, ExecuteTrigger, ExecutorLoss, Expiry, FabricAction, FabricArgument, FabricTask, FabricTasks,
    FieldError, Fields, File, FileVersion, Filter, Forecast, FormerNode, GivenAnswer, GivenRights,
    GrafanaImport, Grant, Group, HostKeyPolicy, HostKeys, Identity, IdentityProvider, Input, InvalidSize,
    InvalidSpan, Invoke, IssuedToken, JmxCounter, JmxInvokeAction, JoinToken, JvmAnswer, JvmProfile,
    JvmQuestion, JvmTransport, Kind, LINUX_GROUPS, Labels, LastRun, LeftOut, LikelyCause, LinuxCounter, List,
    ListedTasks, Login, LoginAnswer, LoginProvider, LoginProviders, Machine, MachineStage, MachineWait,
    MaintenanceWindow, Match, Mbean, MbeanArgument, MbeanAttribute, MbeanOperation, Mbeans, Missed,
    NAME_PATTERN, Name, NewLeader, NewSession, NoData, Node, NodeState, NodeStep, OfferedHostKey, OnFailure,
    OneOrMore, Operator, Output, OutputChunk, OutputGroup, Overlap, Panel, PanelPosition, PanelQuery,
    PanelThreshold, PanelType, Parameter, Parse, PasswordChange, Patch, PauseAction, Peer, PeerQuestion,
    PeerRole, PeersCounter, Per, Percent, PluginAlert, Preset, Problem, Project, ProjectFile, ProjectFiles,
    ProjectPush, ProjectPushed, ProjectState, ProjectVersion, PromqlAnswer, PromqlPoint, PromqlResult,
    PromqlSeries, PromqlValue, Provider, ProviderAnswer, PuppetAction, PushCounter, Pushed, QueryCounter,
    QueryScope, Question, Redirect, Reduction, RemoteStore, RemoteWriteCounter, RemoveNodeAction, Renewal,
    RenewalRequest, RenewalStep, ReplaceReason, Resource, ResourceRef, Retry, RetryOn, RetryRequest, Role,
    RolledUp, RuleWant, Run, RunOutput, RunRequest, RunStarted, RunState, RunStep, Sample, SampleQuery,
    SampleUsage, SamplesAnswer, SamplesDeleted, SamplesPushed, ScalingDecision, ScalingPolicy, ScalingRule,
    ScalingTest, Schedule, SchedulePreview, ScheduleState, ScheduleTimes, ScrapeCounter, Seal, Secret,
    Selected, Selector, SeriesInfo, SeriesPoints, SeriesStyle, Session, Settings, Size, SmtpSecurity, Span,
    SshCounter, SshProfile, Stacking, Standing, Steadiness, Step, StepState, Stream, Subject, Suggestion,
    SyncPolicy, SyncProjectAction, Target, Task, TaskFile, TaskInput, TaskOutput, TaskState, TerminalAction,
    TerminalEnd, TerminalMessage, TerminalSession, TerminalSize, TestAction, TestFiring, TestScaling,
    TestTrigger, TestedSize, Text, Time, TimeZones, Token, Transcript, TriedSample, Trigger, TriggerFiring,
    TriggerState, TriggerSubject, TriggerTest, TryCounter, Typed, UniqueFields, Usage, UsedProject, User,
    Via, WebhookAction, When, WindowPart, explain_scaling, is_protected, read, read_document, read_order,
    sha256_hex, show_arguments,
};

pub mod cron {
    pub use rscaler_types::cron::{Calendar, Cron};
}
