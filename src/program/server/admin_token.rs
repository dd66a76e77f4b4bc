//! The admin token in the data directory. A new control plane gets one, and any user who may write to the directory can ask
//! for another: that user has the keyring and all data anyway.

use std::fs::OpenOptions;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, Name, Role, Spec, Token, secrets};
use rscaler_util::durable;
use tokio::time::sleep;
use tracing::warn;

/// The name of the file that contains the token.
pub(crate) const FILE: &str = "admin.token";
/// The name of an empty file that requests a new token. The peer deletes it after it has written the token to [`FILE`].
pub(crate) const REQUEST_FILE: &str = "admin.token.wanted";
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The control plane's first token. The file is written before the token's hash is proposed, so that a crash in between locks
/// nobody out.
pub(super) fn first(handle: &Handle, name: Name, data_dir: &Path) -> anyhow::Result<Change> {
    let path = data_dir.join(FILE);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text.trim().to_string(),
        Err(_) => {
            let text = secrets::random_token()?;
            durable::write(&path, format!("{text}\n").as_bytes())?;
            text
        }
    };
    let description = "the first token, made when this control plane began".to_string();
    Ok(put(handle, name, &text, description, Expect::Absent))
}

/// Asks the peer of this directory for a new token, now or at its next start.
pub(crate) fn request(data_dir: &Path) -> io::Result<()> {
    // `create_new` does not follow links. That matters if root creates the file in another user's directory.
    match OpenOptions::new().write(true).create_new(true).open(data_dir.join(REQUEST_FILE)) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Makes a token whenever one is requested. Never returns; cancel safe.
pub(super) async fn grant_requests(handle: Handle, data_dir: PathBuf, peer_name: String) {
    loop {
        if data_dir.join(REQUEST_FILE).exists()
            && let Err(error) = grant(&handle, &data_dir, &peer_name).await
        {
            warn!("the requested admin token could not be made yet: {error:#}");
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn grant(handle: &Handle, data_dir: &Path, peer_name: &str) -> anyhow::Result<()> {
    let name = Name::new(&format!("admin-of-peer-{}", handle.local()))?;
    let text = secrets::random_token()?;
    let description = format!("requested with access to the data directory of peer {peer_name}");
    // Submit the change as a client, so that it appears in the audit trail.
    let mut changes = vec![put(handle, name.clone(), &text, description, Expect::Any)];
    for earlier in tokens_on_disk(handle).into_iter().filter(|earlier| *earlier != name) {
        changes.push(Change::Delete { kind: Kind::Token, name: earlier, expect: Expect::Any });
    }
    handle.submit(Actor::Token(name.clone()), Command::Configure(changes)).await?;
    durable::write(&data_dir.join(FILE), format!("{text}\n").as_bytes())?;
    std::fs::remove_file(data_dir.join(REQUEST_FILE))?;
    warn!(token = %name, "a new admin token was requested on this machine, and is in {FILE}");
    Ok(())
}

/// The tokens that this peer has written to [`FILE`]. On the first peer, that includes the control plane's first token.
fn tokens_on_disk(handle: &Handle) -> Vec<Name> {
    let peer = handle.local().0.to_string();
    handle.read(|state| {
        let tokens = state.objects_of(Kind::Token);
        let own = tokens.filter(|(_, token)| token.meta.labels.get(Token::PEER_LABEL) == Some(&peer));
        own.map(|(name, _)| name.clone()).collect()
    })
}

fn put(handle: &Handle, name: Name, text: &str, description: String, expect: Expect) -> Change {
    let spec = Spec::Token(Box::new(Token::new(Role::Admin, handle.keyring().token_hash(text), None)));
    let labels = [(Token::PEER_LABEL.to_string(), handle.local().0.to_string())].into();
    Change::Put { name, spec, labels, description, expect }
}
