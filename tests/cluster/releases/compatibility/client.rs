//! A program that uses the Rust client by the names that releases have exported.
#![allow(deprecated)]

use futures::TryStreamExt as _;
use reqwest::Method;
use rscaler_api::client::json::{Body, path};
use rscaler_api::client::{Client, Listing, RunFilter, Written};
use rscaler_api::types::{ActionType, ApplyOptions, CounterType, Kind, RunRequest, SshProfile};
use serde_json::json;

use rscaler_test_support::plane::Plane;

/// It compiles as long as every name exists.
#[allow(unused_imports)]
mod of_a0cde41 {
    use rscaler_api::client::{
        Builder, ByteStream, Client, Error, FollowedOutput, Listing, RunFilter, TaskFilter, Trust,
        WatchEvent, WatchStream, Written, fingerprint_text, parse_fingerprint,
    };
    use rscaler_api::context::{Backup, Context, CopyStream, Hooks, Limits, Readiness};
    use rscaler_api::error::Problem;
    use rscaler_api::hash_password;
    use rscaler_api::metrics::Metrics;
    use rscaler_api::openapi::describe;
    use rscaler_api::server::{Certificate, Server, TlsError, server_config};
    use rscaler_api::types::{
        Action, ActionType, Agg, Aggregate, Applied, ApplyAnswer, ApplyOptions, Attempt, Cause, Change,
        Changes, Check, CheckFailure, CheckOutput, Cluster, Condition, Counter, CounterType, Difference,
        Document, Draft, Event, Evidence, ExecuteTrigger, ExecutorLoss, Expiry, FieldError, File,
        FileVersion, HostKeyPolicy, HostKeys, Identity, InvalidSpan, Invoke, IssuedToken, JoinToken,
        JvmAnswer, JvmProfile, JvmQuestion, JvmTransport, Kind, List, Login, LoginAnswer, MaintenanceWindow,
        Match, Mbean, MbeanArgument, MbeanAttribute, MbeanOperation, Mbeans, Name, NewLeader, NewSession,
        NoData, Node, OnFailure, Operator, Output, OutputChunk, Parse, Peer, PeerRole, Per, Percent, Pushed,
        Resource, Retry, RetryOn, Role, Run, RunRequest, RunStarted, RunState, RunStep, Sample, SampleQuery,
        SamplesAnswer, SamplesPushed, Secret, SeriesInfo, SeriesPoints, Session, Settings, Span, SshProfile,
        Step, StepState, Stream, Target, Task, TaskOutput, TaskState, TestFiring, TestTrigger, Text, Time,
        Token, Trigger, TriggerFiring, TriggerState, TriggerSubject, TriggerTest, User, read_document,
    };
}

#[allow(unused_imports)]
mod added_by_5917102 {
    use rscaler_api::client::{CheckFilter, EventFilter, ITEMS_MAX};
    use rscaler_api::server::answer_not_ready;
    use rscaler_api::types::{
        Acknowledge, Acknowledgement, ActionKind, ActionOptions, AddNodeAction, Amount, AnsibleAction,
        Approval, Argument, Arguments, AuditLink, Choose, ClusterScaling, CommandAction, ConnectionQuestion,
        ConnectionStage, ConnectionStep, ConnectionTest, CopyAction, CounterOptions, CounterSource, Counts,
        Credential, Decision, DeployNodeAction, Desired, Ec2Address, Ec2Check, Ec2Checked, Ec2Disk,
        Ec2Finding, Ec2Instance, Ec2Instances, Ec2Profile, Ec2Running, EmailAction, Escalation, EventType,
        FabricAction, FabricArgument, FabricTask, FabricTasks, Fields, Filter, Forecast, GivenAnswer,
        GivenRights, Grant, Group, IdentityProvider, Input, JmxCounter, JmxInvokeAction, Labels, LastRun,
        ListedTasks, LoginProvider, LoginProviders, Machine, MachineStage, Missed, NodeState, NodeStep,
        OneOrMore, OutputGroup, Overlap, Parameter, PauseAction, PeerQuestion, Preset, Provider,
        ProviderAnswer, PuppetAction, PushCounter, Question, Redirect, RemoveNodeAction, Renewal,
        RenewalRequest, RenewalStep, ReplaceReason, RetryRequest, RolledUp, RuleWant, RunOutput,
        ScalingDecision, ScalingPolicy, ScalingRule, ScalingTest, Schedule, ScheduleState, Seal, Selected,
        Selector, SmtpSecurity, SshCounter, Standing, Subject, TaskFile, TaskInput, TerminalAction,
        TerminalEnd, TerminalMessage, TerminalSession, TerminalSize, TestAction, TestScaling, TestedSize,
        Transcript, Typed, UniqueFields, Usage, WebhookAction, When,
    };
}

#[tokio::test(flavor = "multi_thread")]
async fn the_calls_of_a0cde41_still_work() {
    let plane = Plane::start(1).await;
    let builder = Client::builder().endpoint(format!("http://{}", plane.peers[0].api));
    let client = builder.token(&plane.token).build().unwrap();

    let web =
        client.create_value(Kind::Cluster, &json!({"name": "web", "labels": {"app": "shop"}})).await.unwrap();
    assert_eq!(client.get_value(Kind::Cluster, "web").await.unwrap(), web);
    for is_new in [true, false] {
        let Written { created, object } =
            client.put_value(Kind::Cluster, "db", &json!({}), None).await.unwrap();
        assert_eq!((created, &object["name"]), (is_new, &json!("db")));
    }
    let moved = client.put_value(Kind::Cluster, "db", &json!({}), Some(999_999)).await.unwrap_err();
    assert_eq!(moved.status(), Some(412));

    let first =
        client.list_values(Kind::Cluster, &Listing { limit: Some(1), ..Listing::default() }).await.unwrap();
    assert_eq!((first.items.len(), &first.items[0]["name"]), (1, &json!("db")));
    let rest = Listing { cursor: first.next, ..Listing::default() };
    assert_eq!(client.list_all(Kind::Cluster, &rest).await.unwrap(), std::slice::from_ref(&web));
    assert_eq!(client.items(&["clusters"], &[("selector", "app=shop")], 10).await.unwrap(), [web]);

    let notes = path(&["files", "notes"], &[]);
    client.exchange(Method::PUT, &notes, Body::Json(json!({"content": "one"})), None).await.unwrap();
    client.exchange(Method::PATCH, &notes, Body::Patch(json!({"content": "two"})), None).await.unwrap();
    let oldest = client.file_versions("notes").await.unwrap().items[0].version;
    assert_eq!(client.file_content("notes", Some(oldest)).await.unwrap(), b"one");
    let content = client.stream(&path(&["files", "notes", "content"], &[])).await.unwrap();
    assert_eq!(content.try_collect::<Vec<_>>().await.unwrap().concat(), b"two");
    assert!(client.exchange(Method::DELETE, &notes, Body::None, None).await.unwrap().is_null());
    // No part of a path can change its shape.
    assert_eq!(path(&["a/b?c", ".."], &[("label", "a=b&c")]), "/api/v1/a%2Fb%3Fc/%2E%2E?label=a%3Db%26c");

    let documents = "{kind: action, name: wait, type: pause}\n---\n{kind: node, name: db1, cluster: db, hostname: 127.0.0.1}";
    let options = ApplyOptions { dry_run: false, prune: true, selector: Some("app=shop".to_string()) };
    let changes = client.apply(documents, &options).await.unwrap().changes;
    let deleted = changes.iter().filter(|change| change.effect == "deleted");
    assert_eq!(deleted.map(|change| change.name.as_str()).collect::<Vec<_>>(), ["web"]);

    let request = RunRequest { action: Some("wait".parse().unwrap()), ..RunRequest::default() };
    client.run_on_cluster("db", &request).await.unwrap();
    for (cluster, count) in [("db", 1), ("web", 0)] {
        let filter = RunFilter { cluster: Some(cluster.to_string()), ..RunFilter::default() };
        assert_eq!(client.runs(&filter, 10).await.unwrap().len(), count);
    }
    client.follow_text(1, None).await.unwrap().try_collect::<Vec<_>>().await.unwrap();
    let task = client.task(1).await.unwrap();
    assert!(task.finished.is_some() && !task.awaiting_input, "{task:?}");
    assert_eq!(json!(task.kind), json!(ActionType::Pause));
    assert!(client.openapi().await.unwrap()["paths"]["/api/v1/tasks"].is_object());
}

#[test]
fn the_values_of_a0cde41_are_still_written_as_they_were() {
    assert_eq!(json!([ActionType::Command, ActionType::JmxInvoke]), json!(["command", "jmx-invoke"]));
    assert_eq!(json!([CounterType::Ssh, CounterType::Push, CounterType::Jmx]), json!(["ssh", "push", "jmx"]));
    let mut profile: SshProfile =
        serde_json::from_value(json!({"user": "ops", "key": {"file": "id"}})).unwrap();
    profile.password = Some("typed".into());
    let written = json!(profile);
    assert_eq!((&written["key"], &written["password"]), (&json!({"file": "id"}), &json!("typed")));
    assert!(rscaler_api::hash_password("correct horse").unwrap().starts_with("$argon2id$"));
}
