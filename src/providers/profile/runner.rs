//! Runs a script of a machine profile or an inventory: over SSH on its node, or else confined on this peer.

use std::fmt::Write as _;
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
use rscaler_inventory::Targets;
use rscaler_sandbox::{Confinement, Process, Script};
use rscaler_ssh::exec::{CommandEnd, Fence, Request, Sudo};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Pool, Probe, shell_word};

/// The most that a script may print. The list of 10,000 machines fits.
const OUTPUT_BYTES_MAX: usize = 8 * MIB;
/// How much of the end of its standard error explains a failure.
const REASON_CHARS_MAX: usize = 300;

/// What the scripts of all profiles need.
pub(crate) struct Runner {
    pub(super) handle: Handle,
    control_plane: String,
    owner_ids: OwnerIds,
    targets: Arc<Targets>,
    pool: Pool,
    pub(super) lists: Shared<Result<Vec<Listed>, String>>,
}

/// One run of a script.
pub(super) struct Call<'a> {
    /// The name of the profile's field that contains the script.
    pub(super) field: &'static str,
    pub(super) script: &'a Value,
    /// One of [`Runner::owners`].
    pub(super) owner: &'a str,
    pub(super) variables: Vec<(&'static str, String)>,
    /// On a node, a script outlives its peer. With a token, it runs only once there, whichever peer asks.
    pub(super) once: Option<&'a str>,
}

/// Why a script has not succeeded.
pub(super) struct Failure {
    /// The exit code. `None` if it is unknown how far the script got.
    pub(super) code: Option<i32>,
    pub(super) why: String,
}

/// The exit code of a script with its standard output and error, or why it has none.
type Ended = Result<(i32, Vec<u8>, Vec<u8>), String>;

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
    pub(crate) async fn connect_anew(&self, node: &Name) {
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
    ) -> Result<Vec<u8>, Failure> {
        let field = call.field;
        let mut secrets = Secrets::default();
        let unknown = |why: String| Failure {
            code: None,
            why: format!("`{field}` of machine-profile `{name}`: {why}"),
        };
        let mut text = |value| rscaler_inventory::text(&self.handle, value, |secret| secrets.add(secret));
        let mut request = Request::new(text(call.script).map_err(|error| unknown(error.to_string()))?);
        for (variable, value) in &profile.env {
            request.env.push((variable.clone(), text(value).map_err(|error| unknown(error.to_string()))?));
        }
        let variables = call.variables.into_iter().chain([("RSCALER_OWNER", call.owner.to_string())]);
        request.env.extend(variables.map(|(variable, value)| (variable.to_string(), value)));
        request.timeout = profile.timeout;
        request.fence =
            call.once.map(|token| Fence { token: format!("machines/{token}"), epoch: 1, known: None });
        let (code, stdout, stderr) =
            self.execute(request, profile.node.as_ref(), profile.sudo).await.map_err(unknown)?;
        if code == 0 {
            return Ok(stdout);
        }
        let printed =
            secrets.clean_text(&String::from_utf8_lossy(if stderr.is_empty() { &stdout } else { &stderr }));
        Err(Failure { code: Some(code), ..unknown(Runner::reason(code, &printed)) })
    }

    /// Runs any script.
    pub(crate) async fn execute(&self, mut request: Request, node: Option<&Name>, sudo: bool) -> Ended {
        request.output_bytes_max = OUTPUT_BYTES_MAX as u64;
        match node {
            Some(node) => self.on_node(node, sudo, request).await,
            None => confined(&request).await,
        }
    }

    /// Formats an exit code and the end of the script's output as one line.
    pub(crate) fn reason(code: i32, said: &str) -> String {
        let said: Vec<char> = said.split_whitespace().collect::<Vec<_>>().join(" ").chars().collect();
        let end: String = said[said.len().saturating_sub(REASON_CHARS_MAX)..].iter().collect();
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

    async fn on_node(&self, node: &Name, sudo: bool, mut request: Request) -> Ended {
        let endpoint = self.targets.endpoint(node).map_err(|error| error.to_string())?;
        if sudo {
            request.sudo =
                Some(Sudo::root(self.targets.sudo_password(node).map_err(|error| error.to_string())?));
        }
        request.patient_bytes = request.output_bytes_max;
        let fence = request.fence.clone();
        let timeout = request.timeout;
        let connection = self.pool.connection(node.as_str(), &endpoint, rscaler_ssh::Urgency::Now).await;
        let connection = connection.map_err(|error| format!("host `{node}`: {error}"))?;
        let running = match (connection.exec(request).await, fence) {
            (Err(rscaler_ssh::Error::Fenced { .. }), Some(fence)) => {
                let earlier = b"an earlier attempt has run it".to_vec();
                return match connection.probe(&fence.token).await.map_err(|error| error.to_string())? {
                    Probe::Finished { code, .. } => Ok((code, Vec::new(), earlier)),
                    Probe::Unknown { .. } => Ok((1, Vec::new(), b"it was interrupted".to_vec())),
                    Probe::Running { .. } | Probe::NeverStarted => {
                        Err("an earlier attempt still runs".to_string())
                    }
                };
            }
            (running, _) => running.map_err(|error| format!("host `{node}`: {error}"))?,
        };
        let (finished, stdout, stderr) =
            running.collect(OUTPUT_BYTES_MAX).await.map_err(|error| error.to_string())?;
        match finished.outcome {
            CommandEnd::Exited(code) => Ok((code, stdout, stderr)),
            CommandEnd::TimedOut => Err(too_slow(timeout)),
            CommandEnd::TooMuchOutput => Err(TOO_MUCH.to_string()),
            CommandEnd::Signalled(signal) => Err(format!("it was ended by {signal}")),
            CommandEnd::Cancelled => Err("it was cancelled".to_string()),
        }
    }
}

fn owner_hash(id: &str, profile: &Name) -> String {
    hex::encode(&digest(&SHA256, format!("{id} {profile}").as_bytes()).as_ref()[..16])
}

const TOO_MUCH: &str = "it has printed more than 8 MiB";

fn too_slow(timeout: Duration) -> String {
    format!("it took longer than its `timeout` of {} s", timeout.as_secs())
}

/// The script and its variables go through standard input. Arguments would show to other users, and variables would also reach the
/// supervisor, which is not confined.
async fn confined(request: &Request) -> Ended {
    if !rscaler_sandbox::is_allowed() {
        return Err("this peer can't confine scripts: name a `node` for it".to_string());
    }
    let starter = starter(request);
    let mut script = Script::new(&Confinement::default(), "/bin/sh".as_ref());
    script.command.args(["-c", r#"eval "$(head -c "$0")""#]).arg(starter.len().to_string());
    script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
    // All its processes are killed when `input` is dropped.
    let Process { mut supervisor, mut input, .. } =
        script.start().map_err(|error| format!("it can't be started: {error}"))?;
    let ended = async {
        // If it ends before it has read this, its exit code says why.
        let _ = input.write_all(starter.as_bytes()).await;
        let (stdout, stderr) =
            tokio::try_join!(read_all(supervisor.stdout.take()), read_all(supervisor.stderr.take()))?;
        let status = supervisor.wait().await.map_err(|error| error.to_string())?;
        Ok((status.code().ok_or("it was killed")?, stdout, stderr))
    };
    tokio::time::timeout(request.timeout, ended).await.map_err(|_| too_slow(request.timeout))?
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

async fn read_all(pipe: Option<impl AsyncRead + Unpin>) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let mut pipe = pipe.ok_or("it has no pipes")?.take(OUTPUT_BYTES_MAX as u64 + 1);
    pipe.read_to_end(&mut bytes).await.map_err(|error| error.to_string())?;
    if bytes.len() > OUTPUT_BYTES_MAX { Err(TOO_MUCH.to_string()) } else { Ok(bytes) }
}
