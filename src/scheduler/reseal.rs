//! Encrypts sealed values again after the current key has changed, because a removed peer may still have the old key.
//!
//! The leader does this in batches of limited size. Objects keep their version, because their content does not change.
//! The values of objects that are kept for an undo are included.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Command, Resealed};
use rscaler_handle::Handle;
use rscaler_model::secrets::{Error, Keyring};
use rscaler_model::{Actor, Kind, Name, Object, Sealed};
use rscaler_state::{Notice, State};
use tokio::sync::broadcast::error::RecvError;
use tokio::time::sleep;
use tracing::{info, warn};

/// The maximum size of the sealed values in one entry. Only a single object can be larger.
const BYTES_MAX: usize = 1 << 20;
/// The pause after a failed proposal.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

type Key = (Kind, Name);

/// A current object or one that is kept for an undo, with its number from [`State::holders_of_sealed_values`].
#[derive(PartialEq, Debug)]
struct Holder {
    kind: Kind,
    name: Name,
    number: u64,
}

/// Checks all objects, and again whenever the keys or an object may have changed. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle) {
    let mut committed = handle.subscribe_to_work();
    let mut found = outdated(&handle, None);
    loop {
        if !found.is_empty() {
            info!(objects = found.len(), "sealing with the key that is in use now");
        }
        reseal(&handle, found).await;
        found = match committed.recv().await {
            Ok(committed) => {
                let is_of_keys = |notice: &Notice| matches!(notice, Notice::Peer(_) | Notice::Everything);
                let changed = committed.notices.iter().filter_map(|notice| match notice {
                    Notice::Object(kind, name) => Some((*kind, name.clone())),
                    _ => None,
                });
                let all = committed.notices.iter().any(is_of_keys);
                outdated(&handle, (!all).then(|| changed.collect()))
            }
            Err(RecvError::Lagged(_)) => outdated(&handle, None),
            Err(RecvError::Closed) => return std::future::pending().await,
        };
    }
}

/// Returns the objects that have a value sealed with an old key. If `among` is given, only those objects are checked.
fn outdated(handle: &Handle, among: Option<BTreeSet<Key>>) -> Vec<Holder> {
    handle.read(|state| {
        let names: BTreeSet<(Kind, &Name)> = match &among {
            Some(among) => among.iter().map(|(kind, name)| (*kind, name)).collect(),
            None => {
                let objects = Kind::ALL
                    .into_iter()
                    .flat_map(|kind| state.objects_of(kind).map(move |(name, _)| (kind, name)));
                objects.chain(state.kept_names()).collect()
            }
        };
        let mut found = Vec::new();
        for (kind, name) in names {
            for (number, object) in state.holders_of_sealed_values(kind, name) {
                if has_old_key(state, name, object) {
                    found.push(Holder { kind, name: name.clone(), number });
                }
            }
        }
        found
    })
}

fn has_old_key(state: &State, name: &Name, object: &Object) -> bool {
    object.spec.sealed(name).iter().any(|(_, sealed)| sealed.key_id != state.keys().current)
}

async fn reseal(handle: &Handle, objects: Vec<Holder>) {
    let mut left = objects.into_iter().peekable();
    while left.peek().is_some() {
        let mut piece = Vec::new();
        let mut bytes = 0;
        while piece.len() < Resealed::OBJECTS_MAX
            && bytes < BYTES_MAX
            && let Some(holder) = left.next()
        {
            match reseal_object(handle, &holder).await {
                Ok(Some(resealed)) => {
                    bytes += resealed.values.iter().map(|value| value.ciphertext.len()).sum::<usize>();
                    piece.push(resealed);
                }
                Ok(None) => {}
                Err(error) => {
                    warn!(kind = %holder.kind, name = %holder.name, %error, "a sealed value stays under an older key")
                }
            }
        }
        if piece.is_empty() {
            continue;
        }
        let command = Command::Reseal(piece);
        // Retrying is safe, because applying this command twice is harmless.
        while let Err(error) = handle.submit(Actor::System, command.clone()).await {
            warn!(%error, "sealed values stay under an older key for now");
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Seals the values of an object with the current key. Returns `None` if they already use that key, or if the object has changed.
async fn reseal_object(handle: &Handle, holder: &Holder) -> Result<Option<Resealed>, Error> {
    let Holder { kind, name, number } = holder;
    let found = handle.read(|state| {
        let (_, object) =
            state.holders_of_sealed_values(*kind, name).find(|(holder_number, _)| holder_number == number)?;
        has_old_key(state, name, object).then(|| (Arc::clone(object), state.keys().current))
    });
    let Some((object, in_use)) = found else { return Ok(None) };
    // The state may have changed before this peer's keyring was updated.
    while handle.keyring().current() != in_use && handle.read(|state| state.keys().current) == in_use {
        sleep(Duration::from_millis(20)).await;
    }
    let keyring = handle.keyring();
    let mut values = Vec::new();
    for (path, sealed) in object.spec.sealed(name) {
        values.push(reseal_value(&keyring, &path, sealed)?);
    }
    Ok(Some(Resealed { kind: *kind, name: name.clone(), version: *number, values }))
}

fn reseal_value(keyring: &Keyring, path: &str, sealed: &Sealed) -> Result<Sealed, Error> {
    keyring.seal(path, &keyring.open(path, sealed)?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Change, Expect};
    use rscaler_handle::in_memory::InMemoryEngine;
    use rscaler_model::{Secret, Spec};

    use super::*;
    use rscaler_model::testing::name;

    #[tokio::test]
    async fn nothing_is_proposed_if_nothing_could_be_resealed() {
        let handle = InMemoryEngine::start().await;
        // Its key is lost.
        let sealed = Sealed { key_id: 9, wrapped_key: Vec::new(), ciphertext: Vec::new() };
        let change = Change::Put {
            name: name("lost"),
            spec: Spec::Secret(Secret { sealed }),
            labels: Default::default(),
            description: String::new(),
            expect: Expect::Absent,
        };
        handle.submit(Actor::System, Command::Configure(vec![change])).await.unwrap();
        let found = outdated(&handle, None);
        assert_eq!(found, [Holder { kind: Kind::Secret, name: name("lost"), number: 1 }]);
        let before = handle.applied();
        reseal(&handle, found).await;
        assert_eq!(handle.applied(), before);
    }
}
