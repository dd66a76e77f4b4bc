//! Answers questions of other peers that only this peer can answer, for example because only it can reach a node or a JVM.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use rscaler_forward::Forwarder;
use rscaler_handle::{Answerer, EngineError, Handle};
use rscaler_model::{Name, TaskId, Value};
use rscaler_types::{
    ConnectionQuestion, GivenAnswer, JvmAnswer, JvmQuestion, ListedTasks, Mbeans, PeerQuestion, ReportedStep,
    Subject, TaskInput,
};
use rscaler_util::erased::Erased;
use serde::Deserialize;
use tokio::runtime::Handle as Runtime;
use tokio::task::JoinHandle;

use crate::diagnosis::{Machine, MemoryDemand};
use crate::steadiness::Observer;
use rscaler_collectors::{ReadRequests, Trials};
use rscaler_executors::messages::majority::MajorityWatch;
use rscaler_executors::{Answer, Prompts, fabric};
use rscaler_inventory::{JvmTargets, ReplicatedHostKeys, Targets, connection_check, jvm_check};
use rscaler_jvm::{Fault, FaultKind, Jvms, MbeanList};
use rscaler_providers::{AccessError, Providers};
use rscaler_sandbox::python::Python;
use rscaler_ssh::{Pool, Secret};

/// How many questions are answered at once.
const ANSWERS_MAX: usize = 8;

/// Answers questions of other peers.
pub(crate) struct PeerAnswerer(Erased<Inner>);

/// The parts of this peer that questions are about.
pub(crate) struct LocalServices {
    /// The machine that `doctor` examines. It is `None` in tests without a data directory.
    pub machine: Option<Machine>,
    pub observer: Arc<Observer>,
    pub forwarder: Forwarder,
    pub pushers: rscaler_server::Pushers,
    pub readings: ReadRequests,
    pub majority: MajorityWatch,
}

struct Inner {
    handle: Handle,
    prompts: Prompts,
    /// This interpreter is used to list the tasks of Fabric scripts. It is `None` if this peer has no Python.
    python: Option<Python>,
    targets: Arc<Targets>,
    pool: Pool,
    jvm_targets: Arc<JvmTargets>,
    jvms: Arc<Jvms>,
    trials: Trials,
    providers: Arc<Providers>,
    local: LocalServices,
    /// Limits the number of questions that are answered at once.
    permits: tokio::sync::Semaphore,
    /// Allows only one script to be parsed at a time.
    parser: tokio::sync::Semaphore,
    /// Answers are computed on this runtime. The threads that receive questions also serve the consensus, and must
    /// not be delayed.
    runtime: Runtime,
}

/// Why this peer does not answer a question. The peer that asked receives only the message.
#[derive(Debug, thiserror::Error)]
enum AnswerError {
    #[error("this peer answers too many questions already: try again in a moment")]
    TooManyQuestions,
    #[error("this peer is reading another script: try again in a moment")]
    ParserBusy,
    #[error("too many readings are requested: try again in a moment")]
    TooManyReadings,
    #[error("this peer has no settings")]
    NoSettings,
    #[error(transparent)]
    CounterTrial(Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    Provider(#[from] AccessError),
    #[error(transparent)]
    Engine(#[from] EngineError),
    #[error(transparent)]
    Encode(#[from] serde_json::Error),
}

/// The answer of the JVM child process.
#[derive(Deserialize)]
struct MbeanPage {
    matched: u64,
    mbeans: Vec<rscaler_types::Mbean>,
    next: Option<String>,
}

impl PeerAnswerer {
    /// Creates an answerer that uses `jvms` and opens its own connections to nodes. Call this within the runtime that should
    /// compute the answers.
    pub(crate) fn new(
        handle: Handle,
        prompts: Prompts,
        python: Option<Python>,
        (targets, pool): (Arc<Targets>, Pool),
        (jvm_targets, jvms): (Arc<JvmTargets>, Arc<Jvms>),
        providers: Arc<Providers>,
        local: LocalServices,
    ) -> Arc<PeerAnswerer> {
        let permits = tokio::sync::Semaphore::new(ANSWERS_MAX);
        let jmx = (Arc::clone(&jvm_targets), Arc::clone(&jvms));
        let inner = Inner {
            trials: Trials::new(handle.clone(), Arc::clone(&targets), pool.clone(), jmx),
            handle,
            prompts,
            python,
            targets,
            pool,
            jvm_targets,
            jvms,
            providers,
            local,
            permits,
            parser: tokio::sync::Semaphore::new(1),
            runtime: Runtime::current(),
        };
        Arc::new(PeerAnswerer(Erased::new(inner)))
    }
}

impl Inner {
    async fn mbeans(&self, question: JvmQuestion) -> Result<Mbeans, Fault> {
        let node = Name::new(&question.node).map_err(invalid_question)?;
        let jvm = Name::new(&question.jvm).map_err(invalid_question)?;
        let address = self.jvm_targets.address(&node, &jvm).map_err(invalid_question)?;
        let list = MbeanList {
            pattern: question.pattern,
            limit: question.limit,
            after: question.after,
            values: question.values,
        };
        let limit = Duration::from_millis(u64::from(question.limit_ms)).min(Duration::from_secs(60));
        let answer = self.jvms.browse((node.as_str(), jvm.as_str()), &address, &list, limit).await?;
        let page: MbeanPage = serde_json::from_value(answer)
            .map_err(|error| Fault::new(FaultKind::Unavailable, format!("invalid answer: {error}")))?;
        Ok(Mbeans { items: page.mbeans, matched: page.matched, next: page.next })
    }
}

fn invalid_question(error: impl ToString) -> Fault {
    Fault::new(FaultKind::Invalid, error.to_string())
}

impl Inner {
    async fn connection(&self, question: &ConnectionQuestion) -> Result<Vec<ReportedStep>, EngineError> {
        // Catch up with the log first, because the profile may have just been saved through another peer.
        self.handle.linearize().await?;
        let record = Arc::new(ReplicatedHostKeys::new(self.handle.clone()));
        Ok(connection_check::run(&self.targets, record, question).await)
    }

    async fn fabric_tasks(&self, file: &Name) -> ListedTasks {
        let python = self.python.as_ref().ok_or("this peer has no Python")?;
        let script = rscaler_inventory::bytes(&self.handle, &Value::File(file.clone()), |_| ());
        let script = script.map_err(|error| error.to_string())?;
        let listed =
            fabric::list_text(python, file.as_str(), &script).await.map_err(|error| format!("{error:#}"))?;
        serde_json::from_value(listed).map_err(|error| error.to_string())
    }

    async fn project_tasks(&self, project: &Name, path: &str) -> ListedTasks {
        let python = self.python.as_ref().ok_or("this peer has no Python")?;
        let pieces = self
            .handle
            .read(|state| state.project_pieces(&state.project_history(project)?.versions.last()?.content));
        let pieces = pieces.ok_or_else(|| format!("project `{project}` has no files yet"))?;
        serde_json::from_value(
            fabric::list_in_project(python, pieces, path).await.map_err(|error| format!("{error:#}"))?,
        )
        .map_err(|error| error.to_string())
    }

    fn pass_on(&self, input: TaskInput) -> GivenAnswer {
        let answer = Answer { text: Secret::new(input.text), by: input.by };
        self.prompts.answer(TaskId(input.task), input.question, answer).map_err(|error| error.to_string())
    }

    async fn answer(&self, about: Subject) -> Result<Vec<u8>, AnswerError> {
        // Fail at once if the parser is busy, so that a waiting question does not hold a permit that other questions need.
        let _parser = if needs_parser(&about) {
            Some(self.parser.try_acquire().map_err(|_| AnswerError::ParserBusy)?)
        } else {
            None
        };
        let _permit = if needs_permit(&about) {
            Some(self.permits.try_acquire().map_err(|_| AnswerError::TooManyQuestions)?)
        } else {
            None
        };
        let answer = match about {
            Subject::Input(input) => serde_json::to_vec(&self.pass_on(input)),
            Subject::Reconnect(node) => {
                self.pool.reconnect(node.as_str());
                serde_json::to_vec(&())
            }
            Subject::Incidents => serde_json::to_vec(&self.local.observer.record()),
            Subject::Outage => serde_json::to_vec(&self.local.majority.last_outage()),
            Subject::Steadiness => serde_json::to_vec(&self.local.observer.judge().await),
            Subject::Mbeans(question) => serde_json::to_vec(&match self.mbeans(question).await {
                Ok(mbeans) => JvmAnswer::Mbeans(mbeans),
                Err(fault) => JvmAnswer::Fault { kind: fault.kind.code().to_string(), text: fault.text },
            }),
            Subject::FabricTasks(file) => {
                // Catch up with the log first, because the file may have just been saved through another peer.
                self.handle.linearize().await?;
                serde_json::to_vec(&self.fabric_tasks(&file).await)
            }
            Subject::ProjectTasks { project, path } => {
                self.handle.linearize().await?;
                serde_json::to_vec(&self.project_tasks(&project, &path).await)
            }
            Subject::Connection(question) => serde_json::to_vec(&self.connection(&question).await?),
            Subject::JvmTest(question) => {
                self.pool.refusals().forget(question.node.as_str());
                self.handle.linearize().await?;
                let record = Arc::new(ReplicatedHostKeys::new(self.handle.clone()));
                serde_json::to_vec(&jvm_check::run(&self.jvm_targets, &self.jvms, record, &question).await)
            }
            Subject::CounterTrial(question) => {
                self.handle.linearize().await?;
                let trial = self.trials.run(question).await;
                serde_json::to_vec(&trial.map_err(|error| AnswerError::CounterTrial(error.into()))?)
            }
            Subject::ReadNow { node, counter } => {
                self.handle.linearize().await?;
                if !self.local.readings.read_now(node, counter) {
                    return Err(AnswerError::TooManyReadings);
                }
                serde_json::to_vec(&())
            }
            Subject::FreeSpace => {
                let machine = self.local.machine.as_ref().ok_or(AnswerError::NoSettings)?;
                serde_json::to_vec(&crate::diagnosis::free_bytes(&machine.data_dir).ok())
            }
            Subject::Diagnosis => {
                let machine = self.local.machine.as_ref().ok_or(AnswerError::NoSettings)?;
                let mut diagnosis = machine.diagnose().await;
                diagnosis.findings.extend(self.handle.read(|state| machine.check_declared(state)));
                diagnosis.findings.push(self.handle.read(MemoryDemand::of).check());
                diagnosis.findings.extend(self.local.forwarder.findings());
                diagnosis.findings.extend(self.handle.read(|state| self.local.pushers.findings(state)));
                serde_json::to_vec(&diagnosis)
            }
            Subject::Ec2Check(profile) => {
                self.handle.linearize().await?;
                serde_json::to_vec(&self.providers.check(&profile).await)
            }
            Subject::Ec2Policy(profile) => {
                self.handle.linearize().await?;
                serde_json::to_vec(&self.providers.policy(&profile)?)
            }
            Subject::Ec2Instances { profile, key, value } => {
                serde_json::to_vec(&self.providers.instances(&profile, &key, &value).await)
            }
        };
        Ok(answer?)
    }
}

fn needs_parser(about: &Subject) -> bool {
    matches!(about, Subject::FabricTasks(_) | Subject::ProjectTasks { .. })
}

/// Whether a question counts against [`ANSWERS_MAX`]. A person's input for a task must not wait for other work. The other exceptions
/// are cheap, and are needed most when the peer is busy.
fn needs_permit(about: &Subject) -> bool {
    !matches!(
        about,
        Subject::Input(_)
            | Subject::Reconnect(_)
            | Subject::ReadNow { .. }
            | Subject::Incidents
            | Subject::Outage
            | Subject::Steadiness
    )
}

#[async_trait]
impl Answerer for PeerAnswerer {
    async fn answer(&self, question: Vec<u8>) -> Result<Vec<u8>, String> {
        let question: PeerQuestion =
            serde_json::from_slice(&question).map_err(|error| format!("invalid question: {error}"))?;
        if question.version != PeerQuestion::VERSION {
            return Err("the question is of a newer version: upgrade this peer".to_string());
        }
        let answer = self.spawn(question.about).await.map_err(|error| error.to_string())?;
        answer.map_err(|error| error.to_string())
    }
}

impl PeerAnswerer {
    /// Computes an answer on the answerer's runtime. This is a separate function because, inside the trait's method, the compiler takes
    /// seconds to prove that the future is `Send`.
    fn spawn(&self, about: Subject) -> JoinHandle<Result<Vec<u8>, AnswerError>> {
        let inner = self.0.clone();
        self.0.runtime.spawn(async move { inner.answer(about).await })
    }
}
