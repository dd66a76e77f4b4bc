//! Lets the evidence scripts of packs run as root, with the sudo password of the host's profile.

use rscaler_inventory::Targets;
use rscaler_model::Name;
use rscaler_ssh::Secret;
use rscaler_ssh::exec::Request;

/// A script contains this line to ask to run as root. `evidence/sudo.sh` of the packs has it.
const SUDO_REQUEST: &str = ": as root if the profile has a sudo_password";
/// The environment variable that holds the label `file` of an alert about a log file.
const FILE: &str = "RSCALER_LABEL_file";

/// Returns the sudo password if the script asks to run as root. If sudo refuses, the script runs as the login user.
pub(super) fn sudo_password(targets: &Targets, node: &Name, request: &Request) -> Option<Secret> {
    let is_wished = request.sudo.is_none() && request.script.lines().any(|line| line == SUDO_REQUEST);
    // A script about a log file does not run as root. The login user has counted the file's lines, and root would also follow a link that
    // the file's owner has put in its place.
    let names_file = request.env.iter().any(|(name, value)| name == FILE && !value.is_empty());
    if !is_wished || names_file || targets.endpoint(node).ok()?.user == "root" {
        return None;
    }
    targets.sudo_password(node).ok()?
}
