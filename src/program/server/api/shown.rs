//! The certificate that the API presents to clients. It can be replaced while the API runs.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use parking_lot::RwLock;
use rscaler_model::secrets::Keyring;
use rscaler_server::server::server_config;
use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use super::certificates::{self, Names};
use super::configured;
use crate::config::TlsFiles;

pub(in crate::server) struct ShownCertificate {
    data_dir: PathBuf,
    names: Names,
    /// `None` if the API runs without TLS.
    resolver: Option<Arc<Resolver>>,
}

#[derive(Debug)]
struct Resolver(RwLock<Arc<dyn ResolvesServerCert>>);

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.0.read().resolve(hello)
    }
}

impl ShownCertificate {
    /// Makes the certificate of `tls` replaceable.
    pub(super) fn of(
        tls: Option<&mut Arc<ServerConfig>>,
        data_dir: PathBuf,
        names: Names,
    ) -> ShownCertificate {
        let resolver = tls.map(|tls| {
            let resolver = Arc::new(Resolver(RwLock::new(Arc::clone(&tls.cert_resolver))));
            Arc::make_mut(tls).cert_resolver = resolver.clone();
            resolver
        });
        ShownCertificate { data_dir, names, resolver }
    }

    /// Reloads the certificate for new connections from `files`, or from the data directory if `files` is not given.
    pub(in crate::server) fn read_again(
        &self,
        files: Option<&TlsFiles>,
        keyring: &Keyring,
    ) -> anyhow::Result<()> {
        if self.resolver.is_none() && files.is_none() {
            return Ok(());
        }
        let resolver = self
            .resolver
            .as_ref()
            .context("the API was started without TLS, so `api_cert` needs a restart")?;
        let tls = match files {
            Some(files) => configured(files)?,
            None => server_config(&certificates::install(&self.data_dir, &self.names, keyring)?)?,
        };
        *resolver.0.write() = Arc::clone(&tls.cert_resolver);
        Ok(())
    }
}
