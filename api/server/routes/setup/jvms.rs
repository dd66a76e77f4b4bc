//! Finds the JVMs of a host, and gives the host the first profile that reads one of them.

use std::time::Duration;

use rscaler_access::Access;
use rscaler_command::Activity;
use rscaler_model::{Kind, Name, Needs};
use rscaler_types::{
    CounterQuestion, CounterTrial, Document, Fields, FoundJvms, JvmProfile, JvmTest, Problem, Subject,
    WatchJvm, WatchedJvm, read_document,
};
use serde_json::{Value, json};

use super::jvm_search::{Jvm, SEARCH, parse_all};
use crate::request::Request;
use crate::routes::ask::{ask, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::fleet::connection_check::{saved_node, test_jvms};
use crate::routes::reply;
use crate::routes::resources::{TRIES_MAX, apply_derived, stored_document};

/// How long the search may take, including the login to the host.
const LIMIT: Duration = Duration::from_secs(30);
/// Two profiles read the same JVM if they agree in these fields.
const IDENTIFYING_FIELDS: [&str; 5] = ["transport", "port", "url", "process", "user"];

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/nodes/{name}/find-jvms", Access::ADMIN.of(Kind::Node), "Looks for JVMs on a host", find)
            .describe(
                "Reads `/proc` over SSH. It connects to no JVM, and sets up nothing. The audit trail records it as a trial of the \
                 counter `find-jvms`.",
            )
            .answers::<FoundJvms>(200, "The JVMs that run there."),
        Endpoint::post("/api/v1/nodes/{name}/watch-jvm", Access::ADMIN, "Adds a JVM that a search has found to its host", watch)
            .describe(
                "Tries each way to read the JVM, and saves the first that works as a profile in the host's `jvms`. It changes no \
                 profile that exists. The counter and the triggers for JVMs are among the suggestions.",
            )
            .body::<WatchJvm>()
            .answers::<WatchedJvm>(200, "The profile, or why the JVM can't be read."),
    ]
}

async fn find(request: Request) -> Answer {
    request.query()?.finish()?;
    let (name, node) = saved_node(&request)?;
    let jvms = match search(&request, &name, &node.cluster).await? {
        Ok(jvms) => jvms,
        Err(failure) => return reply::ok(&FoundJvms { jvms: Vec::new(), failure: Some(failure) }),
    };
    let shown = jvms.iter().map(|jvm| jvm.show(reader_of(&request, jvm, &node.jvms)));
    reply::ok(&FoundJvms { jvms: shown.collect(), failure: None })
}

async fn watch(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let WatchJvm { pid } = request.json().await?;
    let (name, node) = saved_node(&request)?;
    let jvms = search(&request, &name, &node.cluster).await?.map_err(Problem::conflict)?;
    let jvm = jvms.into_iter().find(|jvm| jvm.pid == pid);
    let jvm = jvm.ok_or_else(|| {
        Problem::conflict(format!("process {pid} is no JVM on `{name}` any more: look again"))
    })?;
    let mut watched = WatchedJvm { profile: reader_of(&request, &jvm, &node.jvms), ..WatchedJvm::default() };
    if watched.profile.is_some() {
        return reply::ok(&watched);
    }
    for fields in jvm.profiles() {
        let transport = fields["transport"].as_str().unwrap_or_default();
        let tested = test(&request, &jvm, &fields).await.map_err(|problem| problem.detail);
        match tested {
            Ok(JvmTest { ok: true, warning, .. }) => {
                watched.notes.extend(warning.map(|warning| format!("{transport}: {warning}")));
                let (profile, created) = save(&request, &name, &jvm.name(), &fields).await?;
                let transport = Some(transport.to_string());
                return reply::ok(&WatchedJvm { profile: Some(profile), transport, created, ..watched });
            }
            Ok(JvmTest { detail, .. }) | Err(detail) => watched.notes.push(format!("{transport}: {detail}")),
        }
    }
    if watched.notes.is_empty() {
        watched.notes.push(jvm.status());
    }
    reply::ok(&watched)
}

/// The JVMs of a host, or why it could not be searched.
async fn search(request: &Request, node: &Name, cluster: &Name) -> Result<Result<Vec<Jvm>, String>, Problem> {
    let name = Name::new("find-jvms").map_err(|error| Problem::internal(&error))?;
    let activity = Activity::CounterTrial { counter: name.clone(), what: format!("on host `{node}`") };
    request.record_at(activity, cluster, Some(node)).await?;
    let document =
        json!({"type": "ssh", "script": SEARCH, "interval": "1m", "timeout": "10s", "clusters": [cluster]});
    let question = CounterQuestion { name, document, cluster: cluster.clone(), node: Some(node.clone()) };
    let worker = request.ctx.handle().read(|state| worker_of(state, node, &Needs::new()));
    let trial: CounterTrial = ask(request, worker, Subject::CounterTrial(question), LIMIT).await?;
    Ok(match trial.output {
        Some(output) if output.exit_code == Some(0) => Ok(parse_all(&output.stdout)),
        _ => Err(trial.failure.unwrap_or_default()),
    })
}

/// The fields of a stored profile.
fn stored_profile(request: &Request, name: &Name) -> Option<Value> {
    let profile = request.ctx.handle().read(|state| state.jvm_profile(name).map(JvmProfile::show))?;
    serde_json::to_value(profile).ok()
}

/// The one among a host's profiles that reads a JVM.
fn reader_of(request: &Request, jvm: &Jvm, profiles: &[Name]) -> Option<Name> {
    profiles
        .iter()
        .find(|name| stored_profile(request, name).is_some_and(|profile| jvm.is_read_by(&profile)))
        .cloned()
}

async fn test(request: &Request, jvm: &Jvm, fields: &Value) -> Result<JvmTest, Problem> {
    let (node_name, node) = saved_node(request)?;
    let name = Name::new(&jvm.name()).map_err(|error| Problem::internal(&error))?;
    let draft = read_document::<JvmProfile>(fields.clone()).map_err(Problem::invalid)?;
    let spec = match draft.spec.convert().map_err(Problem::invalid)? {
        Fields::Ready(spec) => spec,
        // The search finds no passwords, so there is nothing to seal.
        Fields::Credentials(convert) => convert(&mut |_, _| Ok(None))?,
        _ => return Err(Problem::internal(&"this is no profile")),
    };
    let profile =
        spec.get::<rscaler_model::JvmProfile>().ok_or_else(|| Problem::internal(&"this is no profile"))?;
    let mut tests = test_jvms(request, &node_name, &node, vec![(name, profile.clone())]).await?;
    tests.pop().ok_or_else(|| Problem::unavailable("the peer has sent no result"))
}

/// Adds a profile with these fields to a host. Returns its name, and whether it is new.
async fn save(request: &Request, node: &Name, wanted: &str, fields: &Value) -> Result<(Name, bool), Problem> {
    for tried in 0..TRIES_MAX {
        request.ctx.handle().linearize().await?;
        let name =
            profile_name(request, wanted, fields).ok_or_else(|| Problem::internal(&"no name is free"))?;
        let is_new = stored_profile(request, &name).is_none();
        let mut host = stored_document(request, Kind::Node, node)?;
        let mut jvms = host["jvms"].as_array().cloned().unwrap_or_default();
        if !jvms.contains(&json!(name)) {
            jvms.push(json!(name));
        }
        host["jvms"] = jvms.into();
        let mut documents = vec![host];
        if is_new {
            let mut profile = json!({"kind": "jvm-profile", "name": name, "version": 0});
            crate::routes::resources::merge(&mut profile, fields);
            documents.insert(0, profile);
        }
        if apply_derived(request, documents, tried).await?.is_some() {
            return Ok((name, is_new));
        }
    }
    Err(Problem::conflict(format!("others keep changing host `{node}`: try again")))
}

/// The first name that is free, or whose profile has these fields. So equal JVMs of several hosts share a profile.
fn profile_name(request: &Request, wanted: &str, fields: &Value) -> Option<Name> {
    let with_port =
        fields["port"].as_u64().map_or_else(|| wanted.to_string(), |port| format!("{wanted}-{port}"));
    let numbered = (2..u32::MAX).map(|number| format!("{with_port}-{number}"));
    let names = [wanted.to_string(), with_port.clone()].into_iter().chain(numbered);
    names.map_while(|name| Name::new(&name).ok()).find(|name| {
        stored_profile(request, name).is_none_or(|stored| {
            IDENTIFYING_FIELDS.iter().all(|field| stored[field] == fields[field]) && stored["tls"] != true
        })
    })
}
