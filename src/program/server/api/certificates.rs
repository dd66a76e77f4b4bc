//! The certificate of a peer that was given none, and its files in the data directory.
//!
//! ```text
//! DIR/ca.crt   what clients trust: the control plane's authority
//! DIR/api.crt  this peer's certificate, followed by the authority's, so that clients can trust this file as well
//! DIR/api.key  its private key
//! ```
//!
//! Earlier releases wrote a self-signed `api.crt`. Clients with a copy of it accept no other certificate, and a server can't tell
//! them from other clients. So the peer shows it until somebody deletes it, and sends the authority's certificate for the same key
//! behind it, which our own client accepts.

use std::path::Path;

use anyhow::Context as _;
use rscaler_model::secrets::Keyring;
use rscaler_server::server::{Authority, Certificate, Issuer, server_config};
use rscaler_util::durable;
use tracing::{info, warn};

const AUTHORITY_FILE: &str = "ca.crt";
const CERTIFICATE_FILE: &str = "api.crt";
const KEY_FILE: &str = "api.key";

/// The host names and IP addresses of a peer.
pub(super) struct Names {
    /// The host name or address that is used in the URL for clients.
    pub host: String,
    /// All names and addresses, including `host`.
    pub all: Vec<String>,
}

pub(super) fn read(cert: &Path, key: &Path) -> anyhow::Result<Certificate> {
    Ok(Certificate { certificate_pem: read_pem(cert)?, key_pem: read_pem(key)? })
}

fn read_pem(path: &Path) -> anyhow::Result<String> {
    rscaler_util::text::read_file(path).with_context(|| format!("cannot read {}", path.display()))
}

/// Returns the certificate to serve while the peer starts. It writes nothing, because the directory is not locked yet.
pub(super) fn provisional(dir: &Path, names: &Names) -> anyhow::Result<Certificate> {
    let stored = stored(dir).unwrap_or_default();
    let keyring = std::fs::read(dir.join("keyring")).ok().and_then(|bytes| Keyring::decode(&bytes).ok());
    match (keyring, stored) {
        (Some(keyring), stored) => shown(&Authority::of(&keyring)?, names, stored.as_ref()),
        (None, Some((certificate, _))) => Ok(certificate),
        // A new peer has no keyring yet, so it uses a self-signed certificate. Until it has started, it only answers that it is not ready.
        (None, None) => Ok(Certificate::self_signed(&names.all)?),
    }
}

/// Returns the certificate to serve from now on, and updates the files.
pub(super) fn install(dir: &Path, names: &Names, keyring: &Keyring) -> anyhow::Result<Certificate> {
    let file = dir.join(CERTIFICATE_FILE);
    let trusted = dir.join(AUTHORITY_FILE);
    let stored = stored(dir).unwrap_or_else(|error| {
        warn!(%error, certificate = %file.display(), "the API's own certificate is damaged");
        None
    });
    let authority = Authority::of(keyring)?;
    let shown = shown(&authority, names, stored.as_ref())?;
    match stored {
        None | Some((_, Issuer::Authority)) => {
            update(&dir.join(KEY_FILE), &shown.key_pem)?;
            update(&file, &shown.certificate_pem)?;
            update(&trusted, &authority.certificate_pem())?;
            info!("clients trust the API with --ca {}", trusted.display());
        }
        Some((kept, issuer)) => {
            if issuer == Issuer::Itself {
                // `ca.crt` gets both certificates, so that a client can switch to this file before the old certificate is deleted.
                update(&trusted, &(authority.certificate_pem() + &kept.certificate_pem))?;
                info!(
                    "the API keeps its self-signed certificate for the clients that trust it: give them {}, then delete {} and \
                     start again",
                    trusted.display(),
                    file.display()
                );
            }
            if !kept.is_for(&names.host) {
                warn!(
                    missing = names.host,
                    certificate = %file.display(),
                    "the API's own certificate was made for other addresses: to have another one made, delete it and start again"
                );
            }
        }
    }
    Ok(shown)
}

/// The certificate in the data directory, if there is one. An error means that it is damaged.
fn stored(dir: &Path) -> anyhow::Result<Option<(Certificate, Issuer)>> {
    let cert = dir.join(CERTIFICATE_FILE);
    let key = dir.join(KEY_FILE);
    if !cert.exists() || !key.exists() {
        return Ok(None);
    }
    let certificate = read(&cert, &key)?;
    server_config(&certificate)?;
    let issuer = certificate.issuer()?;
    Ok(Some((certificate, issuer)))
}

fn shown(
    authority: &Authority,
    names: &Names,
    stored: Option<&(Certificate, Issuer)>,
) -> anyhow::Result<Certificate> {
    Ok(match stored {
        None => authority.issue(&names.all, None)?,
        Some((own, Issuer::Authority)) => authority.issue(&names.all, Some(&own.key_pem))?,
        Some((own, Issuer::Itself)) => {
            let issued = authority.issue(&names.all, Some(&own.key_pem))?;
            let certificate_pem = format!("{}\n{}", own.certificate_pem, issued.certificate_pem);
            Certificate { certificate_pem, ..issued }
        }
        // An operator has replaced our certificate with their own, so it is served unchanged.
        Some((theirs, Issuer::Other)) => theirs.clone(),
    })
}

/// Writes a file only if it differs, so that a start needs no room on the disk.
fn update(path: &Path, text: &str) -> anyhow::Result<()> {
    if std::fs::read(path).is_ok_and(|present| present == text.as_bytes()) {
        return Ok(());
    }
    durable::write(path, text.as_bytes()).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn names(host: &str) -> Names {
        Names { host: host.to_string(), all: vec!["localhost".to_string(), host.to_string()] }
    }

    #[test]
    fn a_certificate_of_its_own_is_kept_and_made_again_where_a_crash_left_it_in_pieces() {
        let dir = tempfile::tempdir().unwrap();
        let keyring = Keyring::generate().unwrap();
        let make = || install(dir.path(), &names("10.0.0.1"), &keyring).unwrap().certificate_pem;
        let first = make();
        assert_eq!(make(), first);
        for file in [CERTIFICATE_FILE, KEY_FILE] {
            for left in [0, 100] {
                let before = make();
                let whole = std::fs::read(dir.path().join(file)).unwrap();
                std::fs::write(dir.path().join(file), &whole[..left]).unwrap();
                let again = make();
                assert_ne!(again, before, "{file} of {left} bytes");
                assert_eq!(make(), again);
            }
        }
    }

    #[test]
    fn a_peer_with_another_address_gets_a_certificate_for_it() {
        let dir = tempfile::tempdir().unwrap();
        let keyring = Keyring::generate().unwrap();
        install(dir.path(), &names("10.0.0.1"), &keyring).unwrap();
        let moved = install(dir.path(), &names("10.0.0.2"), &keyring).unwrap();
        assert!(moved.is_for("10.0.0.2") && !moved.is_for("10.0.0.1"));
    }

    #[test]
    fn a_peer_that_still_starts_shows_the_same_certificate() {
        let dir = tempfile::tempdir().unwrap();
        let keyring = Keyring::generate().unwrap();
        let old = Certificate::self_signed(&names("10.0.0.1").all).unwrap();
        std::fs::write(dir.path().join(CERTIFICATE_FILE), &old.certificate_pem).unwrap();
        std::fs::write(dir.path().join(KEY_FILE), &old.key_pem).unwrap();
        std::fs::write(dir.path().join("keyring"), &*keyring.encode().unwrap()).unwrap();
        let starting = provisional(dir.path(), &names("10.0.0.1")).unwrap().certificate_pem;
        assert_eq!(starting, install(dir.path(), &names("10.0.0.1"), &keyring).unwrap().certificate_pem);
    }

    #[test]
    fn a_certificate_that_somebody_put_there_is_shown_as_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let keyring = Keyring::generate().unwrap();
        let theirs = rcgen::generate_simple_self_signed(["p1.example.org".to_string()]).unwrap();
        std::fs::write(dir.path().join(CERTIFICATE_FILE), theirs.cert.pem()).unwrap();
        std::fs::write(dir.path().join(KEY_FILE), theirs.signing_key.serialize_pem()).unwrap();
        let shown = install(dir.path(), &names("p1.example.org"), &keyring).unwrap();
        assert_eq!(shown.certificate_pem, theirs.cert.pem());
        assert!(!dir.path().join(AUTHORITY_FILE).exists());
    }
}
