//! Tests the connection to a node step by step, over a new connection that is closed afterwards. Changes and records nothing.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_types::{
    ConnectionQuestion, ConnectionStage as Stage, ConnectionStep, OfferedHostKey, ReportedStep,
};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::Targets;
use rscaler_ssh::exec::{CommandEnd, Request, Sudo};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{
    CheckEnd, CheckLimits, Connection, Endpoint, Error, HostKeyError, HostKeys, HostKeysUnavailable,
    HostPath, Options, Pool, Secret, Urgency,
};

/// How long one script on the node may take.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(10);
/// How many bytes of the node's output are shown.
const QUOTE_BYTES_MAX: usize = 200;

/// Each step has a time limit that is shorter than the limit for the whole test, so that the result tells which step failed.
fn options() -> Options {
    let login_timeout = Duration::from_secs(6);
    Options { login_timeout, dial_timeout: Duration::from_secs(15), ..Options::default() }
}

struct AcceptedKey {
    host: HostPath,
    description: String,
    fingerprint: String,
}

/// A host key store that reads the recorded keys and remembers the offered key, but records nothing.
struct ReadOnlyKeys {
    record: Arc<dyn HostKeys>,
    accepted: Mutex<Option<AcceptedKey>>,
    refused: Mutex<Option<(HostPath, OfferedHostKey)>>,
}

impl ReadOnlyKeys {
    fn new(record: Arc<dyn HostKeys>) -> Arc<ReadOnlyKeys> {
        Arc::new(ReadOnlyKeys { record, accepted: Mutex::default(), refused: Mutex::default() })
    }
}

/// A pool for one test, which records no host key.
pub(super) fn test_pool(record: Arc<dyn HostKeys>) -> Pool {
    Pool::new(options(), ReadOnlyKeys::new(record))
}

#[async_trait]
impl HostKeys for ReadOnlyKeys {
    async fn recorded(&self, host: &HostPath) -> Result<Vec<String>, HostKeysUnavailable> {
        self.record.recorded(host).await
    }

    async fn record_first(&self, _: &HostPath, key: &str) -> Result<Vec<String>, HostKeysUnavailable> {
        Ok(vec![key.to_owned()])
    }

    fn expected(&self, host: &HostPath) -> Vec<String> {
        self.record.expected(host)
    }

    async fn identify(&self, host: &HostPath, key: &str) -> Option<Vec<String>> {
        let expected = self.expected(host);
        let recorded = self.recorded(host).await.ok()?;
        let is_recognised = recorded.is_empty() && expected.iter().any(|known| known == key);
        Some(if is_recognised { expected } else { recorded })
    }

    fn node(&self, host: &HostPath) -> Option<String> {
        self.record.node(host)
    }

    fn accepted(&self, host: &HostPath, description: &str, fingerprint: &str) {
        *self.accepted.lock() = Some(AcceptedKey {
            host: host.clone(),
            description: description.to_owned(),
            fingerprint: fingerprint.to_owned(),
        });
    }

    fn refused(&self, host: &HostPath, key: &str, fingerprint: &str) {
        let offered =
            OfferedHostKey { key: key.to_owned(), fingerprint: fingerprint.to_owned(), changed: false };
        *self.refused.lock() = Some((host.clone(), offered));
    }
}

/// The results so far.
struct Trial {
    steps: Vec<ReportedStep>,
    stage: Stage,
    secrets: Secrets,
}

/// The test ended because a step failed. Its reason is in [`Trial::steps`].
struct Stopped;

impl Trial {
    fn record_step(&mut self, stage: Stage, ok: bool, detail: &str) {
        let shown =
            ConnectionStep { step: stage, ok, detail: self.secrets.clean_text(detail), host_key: None };
        self.steps.push(ReportedStep { shown, fingerprint: None });
    }

    /// Records a successful step and begins the next one.
    fn passed(&mut self, stage: Stage, detail: &str, next: Stage) {
        self.record_step(stage, true, detail);
        self.stage = next;
    }

    fn stop(&mut self, stage: Stage, why: impl std::fmt::Display) -> Stopped {
        self.record_step(stage, false, &why.to_string());
        Stopped
    }
}

/// Runs the test. Takes at most the limit in the question, and a few seconds to close the connection.
pub async fn run(
    targets: &Targets,
    record: Arc<dyn HostKeys>,
    question: &ConnectionQuestion,
) -> Vec<ReportedStep> {
    let mut trial = Trial { steps: Vec::new(), stage: Stage::Credentials, secrets: Secrets::default() };
    let (endpoint, sudo) = match targets.draft(&question.node, &question.document.clone().into()) {
        Ok(found) => found,
        Err(error) => {
            trial.stop(Stage::Credentials, error);
            return trial.steps;
        }
    };
    trial.secrets = endpoint.secrets().into_iter().chain(&sudo).collect();
    let host_keys = ReadOnlyKeys::new(record);
    let pool = Pool::new(options(), Arc::clone(&host_keys) as Arc<dyn HostKeys>);
    let limit = Duration::from_millis(u64::from(question.limit_ms)).min(Duration::from_secs(60));
    let tried = timeout(limit, trial.go(&pool, &host_keys, &endpoint, sudo)).await;
    if tried.is_err() {
        let stage = trial.stage;
        trial.stop(stage, format_args!("no answer within {limit:?}"));
    }
    pool.shutdown().await;
    trial.steps
}

impl Trial {
    async fn go(
        &mut self,
        pool: &Pool,
        host_keys: &ReadOnlyKeys,
        endpoint: &Arc<Endpoint>,
        sudo: Option<Secret>,
    ) -> Result<(), Stopped> {
        self.find(pool, endpoint).await?;
        let connection = self.log_in(pool, host_keys, endpoint).await?;
        self.run_script(&connection).await?;
        match sudo {
            Some(password) => self.become_root(&connection, password).await,
            None => Ok(()),
        }
    }

    /// Connects to the jump host, if there is one. Otherwise resolves the node's name.
    async fn find(&mut self, pool: &Pool, endpoint: &Arc<Endpoint>) -> Result<(), Stopped> {
        if let Some(jump) = &endpoint.jump {
            self.stage = Stage::JumpHost;
            return match pool.connection("jump host", jump, Urgency::Now).await {
                Ok(_) => {
                    self.passed(Stage::JumpHost, &jump.address(), Stage::Connect);
                    Ok(())
                }
                Err(error) => Err(self.stop(Stage::JumpHost, error)),
            };
        }
        self.stage = Stage::Connect;
        if endpoint.host.parse::<IpAddr>().is_ok() {
            return Ok(());
        }
        self.stage = Stage::Name;
        match lookup_host((endpoint.host.as_str(), endpoint.port)).await {
            Ok(found) => {
                let found: Vec<String> = found.map(|address| address.ip().to_string()).collect();
                self.passed(Stage::Name, &found.join(", "), Stage::Connect);
                Ok(())
            }
            Err(error) => {
                Err(self.stop(Stage::Name, format_args!("`{}` has no address: {error}", endpoint.host)))
            }
        }
    }

    async fn log_in(
        &mut self,
        pool: &Pool,
        host_keys: &ReadOnlyKeys,
        endpoint: &Arc<Endpoint>,
    ) -> Result<Connection, Stopped> {
        let connected = pool.connection("node", endpoint, Urgency::Now).await;
        let accepted = host_keys.accepted.lock().take().filter(|key| key.host == endpoint.path());
        if let Some(key) = accepted {
            self.passed(Stage::Connect, &endpoint.address(), Stage::HostKey);
            self.passed(Stage::HostKey, &key.description, Stage::Login);
            if let Some(step) = self.steps.last_mut() {
                step.fingerprint = Some(key.fingerprint);
            }
        }
        match connected {
            Ok(connection) => {
                self.passed(Stage::Login, &endpoint.user, Stage::Shell);
                Ok(connection)
            }
            Err(Error::HostKey(error)) => {
                self.passed(Stage::Connect, &endpoint.address(), Stage::HostKey);
                let changed = matches!(error, HostKeyError::Changed { .. });
                let would_help = changed || matches!(error, HostKeyError::Unknown { .. });
                let offered = host_keys
                    .refused
                    .lock()
                    .take()
                    .filter(|(host, _)| would_help && *host == endpoint.path());
                let host_key = offered.map(|(_, key)| OfferedHostKey { changed, ..key });
                let detail = self.secrets.clean_text(&error.to_string());
                let shown = ConnectionStep { step: Stage::HostKey, ok: false, detail, host_key };
                self.steps.push(ReportedStep { shown, fingerprint: None });
                Err(Stopped)
            }
            Err(Error::Invalid(why)) => Err(self.stop(Stage::Credentials, why)),
            Err(error) => Err(self.stop(self.stage, error)),
        }
    }

    async fn run_script(&mut self, connection: &Connection) -> Result<(), Stopped> {
        let ran = connection.run_check("echo ready", SCRIPT_TIMEOUT, CheckLimits::default()).await;
        let output = ran.map_err(|error| self.stop(Stage::Shell, error))?;
        if output.end == CheckEnd::Exited(0) && output.stdout.trim_ascii() == b"ready" {
            self.passed(Stage::Shell, "it runs scripts", Stage::Sudo);
            return Ok(());
        }
        let printed = if output.stdout.is_empty() { &output.stderr } else { &output.stdout };
        let printed = self.secrets.quote(printed.trim_ascii(), QUOTE_BYTES_MAX);
        Err(self.stop(Stage::Shell, format_args!("it did not run `echo ready`; it printed: {printed}")))
    }

    async fn become_root(&mut self, connection: &Connection, password: Secret) -> Result<(), Stopped> {
        let sudo = Some(Sudo::root(Some(password)));
        let request = Request { sudo, timeout: SCRIPT_TIMEOUT, ..Request::new("id -u") };
        let ran = async { connection.exec(request).await?.collect(QUOTE_BYTES_MAX).await };
        match ran.await {
            Ok((finished, user, _))
                if finished.outcome == CommandEnd::Exited(0) && user.trim_ascii() == b"0" =>
            {
                self.record_step(Stage::Sudo, true, "root");
                Ok(())
            }
            Ok((finished, ..)) => {
                Err(self.stop(Stage::Sudo, format_args!("`id -u` ended with {:?}", finished.outcome)))
            }
            Err(error) => Err(self.stop(Stage::Sudo, error)),
        }
    }
}
