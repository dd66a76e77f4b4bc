//! Builds the request for a node from an action. Secrets and files are read here, right before they are used.

use std::collections::BTreeMap;

use bytes::Bytes;
use rscaler_handle::Handle;
use rscaler_model::{CommandAction, Name};

use crate::Work;
use rscaler_inventory::{TargetError, Targets, ValueError};
use rscaler_ssh::exec::{Request, Sudo};

/// Tells a script how many bytes its stdin has. Without that, a lost connection looks like the end of the input.
const STDIN_BYTES: &str = "RSCALER_STDIN_BYTES";

/// Why the request could not be built.
#[derive(Debug, thiserror::Error)]
pub(super) enum ResolveError {
    /// A value is missing.
    #[error(transparent)]
    Value(#[from] ValueError),
    /// The sudo password is missing.
    #[error(transparent)]
    Target(#[from] TargetError),
}

/// Sets the standard input of a script, and tells the script how long it is.
pub(super) fn give_input(request: &mut Request, input: Vec<u8>) {
    request.stdin = Bytes::from(input);
    request.env.push((STDIN_BYTES.to_string(), request.stdin.len().to_string()));
}

/// Builds the request for `action` on `node`, without time limits and marker. `variables` come from its run; the
/// action's own `env` replaces them. The secrets in the request are registered with `output`, which masks them.
pub(super) fn request(
    handle: &Handle,
    targets: &Targets,
    node: &Name,
    action: &CommandAction,
    variables: BTreeMap<String, String>,
    work: &Work,
) -> Result<Request, ResolveError> {
    let Work { output, task, .. } = work;
    // Only the secrets of the run are masked in the output. Output that could be the beginning of a secret is held back for a
    // moment. If all secrets were masked, the author of a script could find out how they begin.
    let text = |value| rscaler_inventory::text_in(handle, task.run, value, |secret| output.hide(secret));
    let mut request = Request::new(text(&action.script)?);
    for arg in &action.args {
        request.args.push(text(arg)?);
    }
    request.env = variables.into_iter().filter(|(name, _)| !action.env.contains_key(name)).collect();
    for (name, value) in &action.env {
        request.env.push((name.clone(), text(value)?));
    }
    if let Some(stdin) = &action.stdin {
        give_input(
            &mut request,
            rscaler_inventory::bytes_in(handle, task.run, stdin, |secret| output.hide(secret))?,
        );
    }
    if action.sudo {
        request.sudo = Some(Sudo::root(targets.sudo_password(node)?));
    }
    Ok(request)
}
