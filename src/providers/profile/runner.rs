//! Runs a script of a machine profile or an inventory: over SSH on its node, or else confined on this peer.

use std::fmt::{Display, Write as _};
use std::io;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use ring::digest::{SHA256, digest};
use rscaler_handle::Handle;
use rscaler_model::{MIB, MachineProfile, Name, Value};
use rscaler_state::State;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};

use super::listing::Listed;
use super::shared::Shared;
use crate::known::OwnerIds;
use rscaler_cloud::ProviderError;
use rscaler_inventory::{TargetError, Targets, ValueError};
use rscaler_sandbox::{Confinement, Process, Script};
use rscaler_ssh::exec::{CommandEnd, Fence, Request, Sudo};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Pool, Probe, shell_word};

/// Limit (Machine scripts): The size of the output of one run of a script. A script that prints more fails.
///
/// That is enough for a list of 10,000 machines.
///
/// Limit (Inventories): The size of an inventory that a script prints.
const OUTPUT_BYTES_MAX: usize = 8 * MIB;
/// Limit (Machine scripts): The number of characters at the end of standard error that the message of a failed script quotes.
const REASON_CHARS_MAX: usize = 300;

/// What the scripts of all profiles need.
pub(crate) struct Runner {
    pub(super) handle: Handle,
    control_plane: String,
    owner_ids: OwnerIds,
    targets: Arc<Targets>,
    pool: Pool,
    pub(super) lists: Shared<Result<Vec<Listed>, ProviderError>>,
}

/// One run of a script.
pub(super) struct Call<'a> {
    /// The name of the profile's field that contains the script.
    pub(super) field: &'static str,
    pub(super) script: &'a Value,
    /// One of [`Runner::owners`].
    pub(super) owner: &'a str,
    pub(super) variables: Vec<(&'static str, String)>,
    /// If this token is set, the script runs only once on its node, whichever peer asks. This matters because a script on a node outlives
    /// its peer.
    pub(super) once: Option<&'a str>,
}

/// Why a script has not succeeded.
pub(super) struct ScriptFailure {
    /// The exit code. `None` if it is unknown how far the script got.
    pub(super) code: Option<i32>,
    pub(super) why: String,
}

impl ScriptFailure {
    /// Starts the message with the profile and the field that contain the script.
    fn new(profile: &Name, field: &str, code: Option<i32>, reason: impl Display) -> ScriptFailure {
        ScriptFailure { code, why: format!("`{field}` of machine-profile `{profile}`: {reason}") }
    }
}

/// The result of a script that has exited.
pub(crate) struct ScriptOutput {
    pub(crate) code: i32,
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: Vec<u8>,
}

/// Why a script has no exit code.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ScriptError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error("host `{node}`: {error}")]
    StartOnNode { node: Name, error: Box<rscaler_ssh::Error> },
    #[error(transparent)]
    Ssh(#[from] rscaler_ssh::Error),
    #[error("an earlier attempt still runs")]
    EarlierAttemptRunning,
    #[error("this peer can't confine scripts: name a `node` for it")]
    NoSandbox,
    #[error("it can't be started: {0}")]
    StartInSandbox(io::Error),
    #[error("it has no pipes")]
    NoPipes,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it took longer than its `timeout` of {} s", .0.as_secs())]
    TimedOut(Duration),
    #[error("it has printed more than {} MiB", OUTPUT_BYTES_MAX / MIB)]
    TooMuchOutput,
    #[error("it was ended by {signal}")]
    Signalled { signal: String },
    #[error("it was killed")]
    Killed,
    #[error("it was cancelled")]
    Cancelled,
}

impl ScriptError {
    fn start_on_node(node: &Name, error: rscaler_ssh::Error) -> ScriptError {
        ScriptError::StartOnNode { node: node.clone(), error: Box::new(error) }
    }
}

impl Runner {
    pub(crate) fn new(
        handle: Handle,
        control_plane: String,
        (targets, pool): (Arc<Targets>, Pool),
    ) -> Runner {
        Runner {
            handle,
            control_plane,
            owner_ids: State::machine_owners,
            targets,
            pool,
            lists: Shared::default(),
        }
    }

    /// A runner for the machines of other owners. It shares no list with this one.
    pub(crate) fn with_owners(&self, owner_ids: OwnerIds) -> Runner {
        let ssh = (Arc::clone(&self.targets), self.pool.clone());
        Runner { owner_ids, ..Runner::new(self.handle.clone(), self.control_plane.clone(), ssh) }
    }

    /// Opens a new connection to a node, and closes it. Does nothing if this peer must not connect to the node.
    pub(crate) async fn connect_once(&self, node: &Name) {
        if self.targets.unsuited(node).is_none()
            && let Ok(endpoint) = self.targets.endpoint(node)
            && let Err(error) = self.pool.dedicated(&endpoint).await
        {
            tracing::debug!(%node, %error, "the connection to identify a host has failed");
        }
    }

    /// Returns what the script has printed.
    pub(super) async fn run(
        &self,
        (name, profile): (&Name, &MachineProfile),
        call: Call<'_>,
    ) -> Result<Vec<u8>, ScriptFailure> {
        let field = call.field;
        let mut secrets = Secrets::default();
        let request = self.request(profile, call, &mut secrets);
        let request = request.map_err(|error| ScriptFailure::new(name, field, None, error))?;
        let output = self.execute(request, profile.node.as_ref(), profile.sudo).await;
        let ScriptOutput { code, stdout, stderr } =
            output.map_err(|error| ScriptFailure::new(name, field, None, error))?;
        if code == 0 {
            return Ok(stdout);
        }
        let printed =
            secrets.clean_text(&String::from_utf8_lossy(if stderr.is_empty() { &stdout } else { &stderr }));
        Err(ScriptFailure::new(name, field, Some(code), Runner::reason(code, &printed)))
    }

    /// Builds the request for a call. The secrets that it contains are added to `secrets`, so that they can be masked in the output.
    fn request(
        &self,
        profile: &MachineProfile,
        call: Call<'_>,
        secrets: &mut Secrets,
    ) -> Result<Request, ValueError> {
        let mut text = |value| rscaler_inventory::text(&self.handle, value, |secret| secrets.add(secret));
        let mut request = Request::new(text(call.script)?);
        for (variable, value) in &profile.env {
            request.env.push((variable.clone(), text(value)?));
        }
        let variables = call.variables.into_iter().chain([("RSCALER_OWNER", call.owner.to_string())]);
        request.env.extend(variables.map(|(variable, value)| (variable.to_string(), value)));
        request.timeout = profile.timeout;
        request.fence =
            call.once.map(|token| Fence { token: format!("machines/{token}"), epoch: 1, known: None });
        Ok(request)
    }

    /// Runs any script.
    pub(crate) async fn execute(
        &self,
        mut request: Request,
        node: Option<&Name>,
        sudo: bool,
    ) -> Result<ScriptOutput, ScriptError> {
        request.output_bytes_max = OUTPUT_BYTES_MAX as u64;
        match node {
            Some(node) => self.on_node(node, sudo, request).await,
            None => confined(&request).await,
        }
    }

    /// Formats an exit code and the end of the script's output as one line.
    pub(crate) fn reason(code: i32, output: &str) -> String {
        let output: Vec<char> = output.split_whitespace().collect::<Vec<_>>().join(" ").chars().collect();
        let end: String = output[output.len().saturating_sub(REASON_CHARS_MAX)..].iter().collect();
        if end.is_empty() { format!("exit code {code}") } else { format!("exit code {code}: {end}") }
    }

    /// Returns the owner ids that distinguish this profile's machines from those of other profiles and control planes. There are
    /// several only after a restore. New machines get the first.
    pub(super) fn owners(&self, profile: &Name) -> Vec<String> {
        self.handle
            .read(|state| (self.owner_ids)(state, &self.control_plane))
            .iter()
            .map(|id| owner_hash(id, profile))
            .collect()
    }

    async fn on_node(
        &self,
        node: &Name,
        sudo: bool,
        mut request: Request,
    ) -> Result<ScriptOutput, ScriptError> {
        let endpoint = self.targets.endpoint(node)?;
        if sudo {
            request.sudo = Some(Sudo::root(self.targets.sudo_password(node)?));
        }
        request.backpressure_bytes = request.output_bytes_max;
        let fence = request.fence.clone();
        let timeout = request.timeout;
        let connection = self.pool.connection(node.as_str(), &endpoint, rscaler_ssh::Urgency::Now).await;
        let connection = connection.map_err(|error| ScriptError::start_on_node(node, error))?;
        let running = match (connection.exec(request).await, fence) {
            (Err(rscaler_ssh::Error::Fenced { .. }), Some(fence)) => {
                return earlier_output(connection.probe(&fence.token).await?);
            }
            (running, _) => running.map_err(|error| ScriptError::start_on_node(node, error))?,
        };
        let (finished, stdout, stderr) = running.collect(OUTPUT_BYTES_MAX).await?;
        match finished.outcome {
            CommandEnd::Exited(code) => Ok(ScriptOutput { code, stdout, stderr }),
            CommandEnd::TimedOut => Err(ScriptError::TimedOut(timeout)),
            CommandEnd::TooMuchOutput => Err(ScriptError::TooMuchOutput),
            CommandEnd::Signalled(signal) => Err(ScriptError::Signalled { signal }),
            CommandEnd::Cancelled => Err(ScriptError::Cancelled),
        }
    }
}

/// The result of a script that an earlier attempt has started. Its output is not available, so a note replaces its standard error.
fn earlier_output(probe: Probe) -> Result<ScriptOutput, ScriptError> {
    let (code, note) = match probe {
        Probe::Finished { code, .. } => (code, "an earlier attempt has run it"),
        Probe::Unknown { .. } => (1, "it was interrupted"),
        Probe::Running { .. } | Probe::NeverStarted => return Err(ScriptError::EarlierAttemptRunning),
    };
    Ok(ScriptOutput { code, stdout: Vec::new(), stderr: note.into() })
}

fn owner_hash(id: &str, profile: &Name) -> String {
    hex::encode(&digest(&SHA256, format!("{id} {profile}").as_bytes()).as_ref()[..16])
}

/// The script and its variables go through standard input. Arguments would show to other users, and variables would also reach the
/// supervisor, which is not confined.
async fn confined(request: &Request) -> Result<ScriptOutput, ScriptError> {
    if !rscaler_sandbox::is_allowed() {
        return Err(ScriptError::NoSandbox);
    }
    let starter = starter(request);
    let mut script = Script::new(&Confinement::default(), "/bin/sh".as_ref());
    script.command.args(["-c", r#"eval "$(head -c "$0")""#]).arg(starter.len().to_string());
    script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
    // All its processes are killed when `input` is dropped.
    let Process { mut supervisor, mut input, .. } = script.start().map_err(ScriptError::StartInSandbox)?;
    let ended = async {
        // A write error is ignored: if the script ends before it has read this, its exit code says why.
        let _ = input.write_all(starter.as_bytes()).await;
        let (stdout, stderr) =
            tokio::try_join!(read_all(supervisor.stdout.take()), read_all(supervisor.stderr.take()))?;
        let status = supervisor.wait().await?;
        Ok(ScriptOutput { code: status.code().ok_or(ScriptError::Killed)?, stdout, stderr })
    };
    tokio::time::timeout(request.timeout, ended).await.map_err(|_| ScriptError::TimedOut(request.timeout))?
}

/// Returns shell code that sets the variables and then executes the script.
fn starter(request: &Request) -> String {
    let mut code = String::new();
    for (name, value) in &request.env {
        let _ = writeln!(code, "export {name}={}", shell_word(value));
    }
    let first_line = request.script.lines().next().and_then(|line| line.strip_prefix("#!"));
    let program =
        first_line.unwrap_or("/bin/sh").split_whitespace().map(shell_word).collect::<Vec<_>>().join(" ");
    let script = shell_word(&request.script);
    let args = request.args.iter().map(|arg| shell_word(arg)).collect::<Vec<_>>().join(" ");
    code + &format!("cd && printf %s {script} >script && exec {program} ./script {args} </dev/null")
}

async fn read_all(pipe: Option<impl AsyncRead + Unpin>) -> Result<Vec<u8>, ScriptError> {
    let mut bytes = Vec::new();
    let mut pipe = pipe.ok_or(ScriptError::NoPipes)?.take(OUTPUT_BYTES_MAX as u64 + 1);
    pipe.read_to_end(&mut bytes).await?;
    if bytes.len() > OUTPUT_BYTES_MAX { Err(ScriptError::TooMuchOutput) } else { Ok(bytes) }
}
