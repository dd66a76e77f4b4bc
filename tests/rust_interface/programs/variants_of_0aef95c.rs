//! Matches enums without `_`, so it no longer compiles if one of them gets or loses a variant.

use rscaler_api::types;
use rscaler_raft::{command, model, state};

macro_rules! exhaustive {
    ($($module:ident::$name:ident: $($variant:ident)+;)+) => {$(
        const _: fn(&$module::$name) = |value| match value {
            $($module::$name::$variant { .. })|+ => {}
        };
    )+};
}

exhaustive! {
    types::ActionKind: AddNode Ansible Command Copy DeployNode Email Fabric JmxInvoke Pause Puppet RemoveNode
        SyncProject Terminal Webhook;
    types::ActionType: Command JmxInvoke Pause;
    types::Agg: Avg Count Last Max Min Rate Sum;
    types::Aggregate: Avg Count Each Max Min Sum;
    types::Amount: Nodes Percent;
    types::Argument: Hidden Secret Text;
    types::Choose: BillingHour Lowest Newest Oldest;
    types::ConnectionStage: Connect Credentials HostKey JumpHost Login Name Shell Sudo;
    types::CounterSource: Jmx Later Linux Peers Push Query RemoteWrite Scrape Ssh;
    types::CounterType: Jmx Push Ssh;
    types::Credential: File Secret Set Text;
    types::DiagnosisStatus: Failed Ok Skipped Warning;
    types::Ec2Address: PrivateDns PrivateIp PublicDns PublicIp;
    types::EventType: BackupTaken ClockSetBack ClusterReading CounterTried Created Deleted HostKey
        JoinTokenCreated KeysChanged LoggedIn LoggedOut LoginFailed Machine NodeReachability
        NotificationDropped PeerChanged PeerClock PeerJoined PeerLost PeerRemoved PeerStarted Refused
        RunChanged RunFinished RunStarted SamplesDeleted Scaled ScheduleSkipped SettingsChanged TaskChanged
        TaskLost TerminalOpened TriggerAcknowledged TriggerFired TriggerRecovered TriggerSilenced Updated;
    types::ExecutorLoss: Fail Retry;
    types::Expiry: After At;
    types::Fields: Credentials Ready Secret Token User;
    types::HostKeyPolicy: AcceptNew Pinned Strict;
    types::JvmAnswer: Fault Mbeans;
    types::JvmTransport: Jolokia Rmi RmiOverSsh;
    types::MachineStage: Configured InService Leaving Reachable Requested Reserved Started;
    types::Match: All Any;
    types::Missed: All Once Skip;
    types::NoData: FireAfter Ignore;
    types::OnFailure: Continue Stop;
    types::Operator: Equal Greater GreaterOrEqual Less LessOrEqual NotEqual;
    types::Overlap: Allow Queue Skip;
    types::PanelType: Bars Gauge Graph Number Table Text;
    types::Parse: Json Metrics Nagios Number Pairs Prometheus Regex;
    types::PeerRole: Leader Learner Voter;
    types::Per: Node Series Trigger;
    types::Preset: Alertmanager Mattermost Opsgenie Pagerduty Slack Teams Telegram;
    types::PromqlResult: Matrix Scalar String Vector;
    types::Provider: Demo;
    types::QueryScope: All Cluster;
    types::Reduction: First Last Max Mean Min Sum;
    types::RenewalStep: Cancel Pause Resume Start Undo;
    types::ReplaceReason: Impaired Interrupted Outdated Renewed Requested Surplus Unhealthy Unreachable;
    types::ResourceRef: Object Run Task;
    types::RetryOn: Failed Lost TimedOut;
    types::Role: Admin Operator Viewer;
    types::RunState: Cancelled Failed Running Succeeded;
    types::ScalingRule: Forecast Schedule Step Target;
    types::SmtpSecurity: None Starttls Tls;
    types::Stacking: Normal Percent;
    types::Standing: Firing NoData Ok Pending Recovering Waiting;
    types::StepState: Cancelled Failed NeedsApproval Running Skipped Succeeded Waiting;
    types::Stream: Note Recording Results Stderr Stdout;
    types::Subject: Connection CounterTrial Diagnosis Ec2Check Ec2Instances Ec2Policy FabricTasks Incidents
        Input JvmTest Mbeans ProjectTasks Reconnect Steadiness;
    types::SyncPolicy: EachRun EachRunOrFail OnRequest;
    types::Target: Cluster FiringNode LastNode Named Node OtherNodes Selected;
    types::TaskState: Assigned Cancelled Failed Lost Queued Running Succeeded TimedOut;
    types::TerminalEnd: ExitCode Reason;
    types::TerminalMessage: End Resize;
    types::Text: File Inline Secret;
    types::Via: Peer Ssh;
    types::When: Always Cancelled Failed Finally Firing Succeeded;
    types::WindowPart: Messages Steps;
    command::Activity: Answer Backup CounterTrial DiskFilling LeaderTransfer;
    command::Change: Delete Put;
    command::Command: Acknowledge AdmitPeer AnnouncePeer Backup CancelRun CancelTask ChangeLogins
        ChangeSettings ChangeSettingsAndLimit Checks CloseSession ClusterReading Collected Configure
        CreateJoinToken CutSamples DecideStep DeleteSamples DescribeMetrics DrainPeer EndDeletionDelay
        Evaluated ExecuteSchedule ExecuteTrigger FreeSpace GoOnAlone HoldKey OpenSession OpenTerminal Packed
        PauseRun PlanWindow Project PutFiles PutSettings ReadPolicy RecordAcknowledged RecordActivity
        RecordFailedLogins RecordHostKey RecordRefusals RemovePeer Renew RenewSession ReplaceNode Reseal
        Resent Resume RetryRun RotateKeys RunSchedules Samples ScheduleScaling SeeMachines SetDesired
        SetHostKeys SetPeerRole StartJob StartRun TaskReports Tick UseLevel VerifyDigest;
    command::Effect: Created Deleted Unchanged Updated;
    command::EndingResult: Cancelled Failed Follows HandedBack Postponed Refused Succeeded TimedOut Unknown;
    command::Expect: Absent Any Present Version;
    command::LoginEvent: Continued LoggedIn LoggedOut;
    command::MachineState: Gone Healthy Impaired Interrupted Moved Orphaned Recovered Retiring Unhealthy
        Unseen;
    command::Progress: Asks Finished Leaves Machine Output Reached Started;
    command::ProjectChange: AddPiece AddVersion Synced Use UseRef;
    command::Readings: Collected Samples;
    command::RejectionKind: Conflict Invalid Later NotFound Stale TooLarge TooMany VersionMoved;
    command::RenewalChange: Cancel Pause Resume Start Undo;
    command::Reply: Configured Done Files HostKeys Peer Repeated Reports Run Samples Session Settings;
    command::SampleSource: Backlog Collector Push;
    command::What: Inline Named;
    model::ActionKind: AddNode Ansible Command Copy DeployNode Email Extended Fabric InProject JmxInvoke Pause
        Puppet RemoveNode SyncProject Terminal Webhook;
    model::Actor: Federated Peer System Token User;
    model::Aggregate: Avg Count Each Max Min Sum;
    model::Argument: Erased Hidden Text;
    model::Balancer: Classic TargetGroup;
    model::Cause: Execute ExecuteSchedule Notification Person Scaling Schedule Trigger Webhook;
    model::Choose: BillingHour Lowest Newest Oldest;
    model::ClusterSelector: All Named;
    model::CounterSource: Jmx Jvm Linux Peers Push Query Record RemoteWrite Scrape Ssh;
    model::Credential: Sealed Secret;
    model::Data: Awaited Known Missing;
    model::DeployPart: Check EnterService Launch;
    model::Ec2Address: PrivateDns PrivateIp PublicDns PublicIp;
    model::EventKind: BackupTaken ClockSetBack ClusterReading CounterTried Created Deleted HostKey
        JoinTokenCreated KeysChanged LoggedIn LoggedOut LoginFailed Machine NodeReachability
        NotificationDropped PeerChanged PeerClock PeerJoined PeerLost PeerRemoved PeerStarted Refused
        RunChanged RunFinished RunStarted SamplesDeleted Scaled ScheduleSkipped SettingsChanged TaskChanged
        TaskLost TerminalOpened TriggerAcknowledged TriggerFired TriggerRecovered TriggerSilenced Updated;
    model::EventSource: Actor Runs Scaling Strangers Trigger;
    model::FailureKind: Authentication Configuration Exit HostKey Http Incomplete JvmAuthentication
        JvmUnreachable Missing NoJava Parse Partly Threw TimedOut TooMuchOutput Unreachable;
    model::Held: Cooldown Maintenance;
    model::HostKeyPolicy: AcceptNew Pinned Strict;
    model::JvmTransport: Jolokia Rmi RmiOverSsh;
    model::LabelCondition: Absent Is IsNot Present;
    model::MachineReport: Gone Made Ordering Protected Reached Registering Requested Started Waits;
    model::MachineSource: Demo Ec2 Profile;
    model::MachineStage: Configured InService Leaving Reachable Requested Reserved Started;
    model::Matching: All Any;
    model::Missed: All Once Skip;
    model::Need: Jvm Label;
    model::NoData: FireAfter Ignore;
    model::Occasion: Brief Change Escalation GaveUp Repeat Step Unwatched;
    model::OnExecutorLoss: Fail Retry;
    model::OnFailure: Continue Stop;
    model::Operator: Equal Greater GreaterOrEqual Less LessOrEqual NotEqual;
    model::OrderMiss: Capacity Zone;
    model::Overlap: Allow Queue Skip;
    model::Parse: Json Metrics Nagios Number Pairs Prometheus Regex;
    model::PeerRole: Learner Voter;
    model::Per: Node Series Trigger;
    model::Phase: Firing Ok Pending Recovering;
    model::Preset: Alertmanager Mattermost Opsgenie Pagerduty Slack Teams Telegram;
    model::QueryScope: All Cluster;
    model::RemovePart: LeaveService Terminate;
    model::ReplaceReason: Impaired Interrupted Outdated Renewed Requested Surplus Unhealthy Unreachable;
    model::RetryOn: Failed Lost TimedOut;
    model::Revision: Object PlaneSettings Settings Steps;
    model::Right: Role Secrets Terminals;
    model::Role: Admin Operator Viewer;
    model::RunOwner: Actor Cluster Job Messages Schedule Trigger;
    model::RunState: Cancelled Failed Running Succeeded;
    model::ScalingChange: Add AddPercent Remove RemovePercent;
    model::ScalingRule: Forecast Schedule Step Target;
    model::SmtpSecurity: None Starttls Tls;
    model::Standing: Firing NoData Ok Pending Recovering Waiting;
    model::Status: Failed Firing Recovered Waiting;
    model::StepState: Cancelled Failed NeedsApproval Running Skipped Succeeded Waiting;
    model::Stream: Note Recording Results Stderr Stdout;
    model::Subject: Cluster Place Result Series Silence;
    model::SyncPolicy: EachRun EachRunOrFail OnRequest;
    model::Target: Cluster FiringNode Job LastNode Named Node Nowhere OtherNodes Script Selected These;
    model::TaskState: Assigned Cancelled Failed Lost Queued Running Succeeded TimedOut;
    model::Times: Cron Every;
    model::Tool: Ansible Fabric Puppet;
    model::Value: File Inline Secret;
    model::Via: Peer Ssh;
    model::Want: Advice NoData Nodes Nothing;
    model::When: Always Cancelled Failed Finally Firing Succeeded;
    model::WindowPart: Messages Steps;
    model::WindowScope: Alerts Cluster Labels Node Trigger;
    state::LoadError: Row Series;
    state::Notice: Assignment Check Event Everything HostKeys Machine Object Output Peer Run Samples Scaling
        Schedule Session Task Trigger;
    model::Kind: Cluster Node SshProfile Counter Trigger Action File Secret User Token MaintenanceWindow
        JvmProfile Ec2Profile ScalingPolicy Schedule Group IdentityProvider Project Dashboard RemoteStore
        BackupPlan Job MachineProfile;
    model::Spec: Cluster Node SshProfile Counter Trigger Action File Secret User Token MaintenanceWindow
        JvmProfile Ec2Profile ScalingPolicy Schedule Group IdentityProvider Project Dashboard RemoteStore
        BackupPlan ExtendedTrigger RecurringWindow Job MachineProfile ExtendedPolicy;
}
