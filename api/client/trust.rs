//! Which certificates of peers are trusted.

use rustls::ClientConfig;

use super::Error;

/// Which certificates of peers are trusted.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Trust {
    /// Certificates that the system trusts.
    #[default]
    System,
    /// Certificates that one of these authorities signed, and these certificates themselves. One or more, in PEM.
    Authority(Vec<u8>),
    /// Trusts every certificate. Anybody on the network path to the peer can then read and change all traffic.
    Insecure,
}

impl Trust {
    /// The settings of a TLS client that trusts these certificates.
    ///
    /// # Errors
    /// [`Error::Config`] if the PEM text has no certificate, or a wrong one.
    pub fn client_config(&self) -> Result<ClientConfig, Error> {
        let config = match self {
            Trust::System => rscaler_trust::named(None),
            Trust::Authority(pem) => rscaler_trust::authority(pem),
            Trust::Insecure => rscaler_trust::anybody(),
        };
        config.map_err(|error| Error::Config(error.to_string()))
    }
}
