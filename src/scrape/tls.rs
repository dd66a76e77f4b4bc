//! TLS for targets: which certificates are trusted, the handshake, and when certificates expire.

use std::io;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};

use rustls::client::Resumption;
use rustls::pki_types::{ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig};
use tokio_rustls::TlsConnector;

use crate::address::Address;
use crate::{Error, Stream};

/// Which certificates a target may have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Trust {
    /// Accepts the certificates that the system trusts, if they are valid for the host of the URL.
    System,
    /// Accepts the certificates in this PEM text and those that they have signed, if they are valid for the host of the URL.
    Authority(Vec<u8>),
    /// Accepts any certificate.
    Anybody,
}

/// When the certificates of a server expire, in Unix seconds.
#[derive(Clone, Copy)]
pub(crate) struct Expiry {
    /// The earliest expiry among all certificates that the server sends.
    pub(crate) earliest: i64,
    /// The earliest expiry without the expired certificates that the handshake did not need, such as an old cross-certificate.
    pub(crate) needed: i64,
}

impl Expiry {
    pub(crate) fn min(self, other: Expiry) -> Expiry {
        Expiry { earliest: self.earliest.min(other.earliest), needed: self.needed.min(other.needed) }
    }
}

/// The settings of all targets with the same [`Trust`]. They are made when the first one needs them.
pub(crate) struct Tls {
    trust: Trust,
    config: OnceLock<Result<Arc<ClientConfig>, Error>>,
}

impl Tls {
    pub(crate) fn shared(trust: &Trust) -> Arc<Tls> {
        static IN_USE: Mutex<Vec<Weak<Tls>>> = Mutex::new(Vec::new());
        let mut in_use = IN_USE.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(tls) = in_use.iter().filter_map(Weak::upgrade).find(|tls| tls.trust == *trust) {
            return tls;
        }
        let tls = Arc::new(Tls { trust: trust.clone(), config: OnceLock::new() });
        in_use.retain(|tls| tls.strong_count() > 0);
        in_use.push(Arc::downgrade(&tls));
        tls
    }

    pub(crate) fn config(&self) -> Result<Arc<ClientConfig>, Error> {
        self.config.get_or_init(|| self.build_config()).clone()
    }

    fn build_config(&self) -> Result<Arc<ClientConfig>, Error> {
        let built = match &self.trust {
            Trust::System => rscaler_trust::named(None),
            Trust::Authority(pem) => rscaler_trust::named(Some(pem)),
            Trust::Anybody => rscaler_trust::anybody(),
        };
        let mut config = built.map_err(|error| Error::Tls(error.to_string()))?;
        // Sessions are not resumed, because a resumed one would report an old certificate. Also, through SSH many hosts share the name
        // 127.0.0.1.
        config.resumption = Resumption::disabled();
        Ok(Arc::new(config))
    }

    /// Performs the TLS handshake. Returns the encrypted stream, and when the server's certificates expire.
    pub(crate) async fn handshake(
        &self,
        address: &Address,
        stream: Box<dyn Stream>,
    ) -> Result<(Box<dyn Stream>, Option<Expiry>), Error> {
        let began = UnixTime::now().as_secs().cast_signed();
        let connecting = TlsConnector::from(self.config()?).connect(server_name(address)?, stream);
        let stream = connecting.await.map_err(|error| failed(address, &error))?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let parsed = chain.iter().filter_map(|der| x509_parser::parse_x509_certificate(der).ok());
        let ends: Vec<_> =
            parsed.map(|(_, certificate)| certificate.validity().not_after.timestamp()).collect();
        let is_verified = self.trust != Trust::Anybody;
        let expiry = ends.split_first().map(|(own, issuers)| Expiry {
            earliest: issuers.iter().copied().fold(*own, i64::min),
            needed: issuers.iter().copied().filter(|end| !is_verified || *end >= began).fold(*own, i64::min),
        });
        Ok((Box::new(stream), expiry))
    }
}

pub(crate) fn server_name(address: &Address) -> Result<ServerName<'static>, Error> {
    ServerName::try_from(address.host.clone()).map_err(|_| {
        Error::Url("with https, the host of the URL must be a DNS name or an IP address".to_string())
    })
}

fn failed(address: &Address, error: &io::Error) -> Error {
    use CertificateError::{Expired, ExpiredContext, NotValidForName, NotValidForNameContext, UnknownIssuer};
    let why = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(Expired | ExpiredContext { .. })) => {
            "its certificate has expired, and must be renewed".to_string()
        }
        Some(rustls::Error::InvalidCertificate(UnknownIssuer)) => {
            "its certificate is not trusted: give the authority that signed it".to_string()
        }
        // Use our own message, because the library's would list all names in the certificate, without a length limit.
        Some(rustls::Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. })) => {
            "its certificate is for another host: use a name in the URL that the certificate has".to_string()
        }
        Some(rustls::Error::InvalidMessage(_)) => {
            "the answer is not TLS: if the server speaks plain HTTP, the URL must start with http://"
                .to_string()
        }
        _ => error.to_string(),
    };
    Error::Tls(format!("TLS with {address} failed: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_shared_and_made_only_when_needed() {
        let trust = Trust::Authority(b"shared".to_vec());
        let tls = Tls::shared(&trust);
        assert!(Arc::ptr_eq(&tls, &Tls::shared(&trust)) && tls.config.get().is_none());
        assert!(!Arc::ptr_eq(&tls, &Tls::shared(&Trust::Anybody)));
    }
}
