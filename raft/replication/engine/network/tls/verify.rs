//! Verifies certificates. There is no certificate authority: a peer is recognised by its key.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, SignatureScheme};

use super::provider;
use crate::engine::network::certificate;
use crate::engine::network::certificate::PeerCertificate;
use crate::engine::network::known_peers::KnownPeers;

/// The methods that both verifier traits of rustls have in common. Only signatures of TLS 1.3 are accepted.
macro_rules! only_tls13_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            _: &[u8],
            _: &CertificateDer<'_>,
            _: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            Err(rustls::Error::General("only TLS 1.3 is spoken".to_string()))
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            cert: &CertificateDer<'_>,
            dss: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, rustls::Error> {
            let algorithms = provider().signature_verification_algorithms;
            rustls::crypto::verify_tls13_signature(message, cert, dss, &algorithms)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            provider().signature_verification_algorithms.supported_schemes()
        }
    };
}

fn refused(why: CertificateError) -> rustls::Error {
    rustls::Error::InvalidCertificate(why)
}

/// The server's verifier. It accepts any certificate that has the form of a peer's certificate. The server checks the key later, when the
/// peer sends its greeting, so that it can give a reason if it refuses.
#[derive(Debug)]
pub(super) struct AnyPeerCertificate;

impl ClientCertVerifier for AnyPeerCertificate {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        match PeerCertificate::read(end_entity) {
            Ok(_) => Ok(ClientCertVerified::assertion()),
            Err(_) => Err(refused(CertificateError::ApplicationVerificationFailure)),
        }
    }

    only_tls13_signatures!();
}

/// The client's verifier. It accepts only the peer that the client wants to connect to, which it recognises by its recorded key.
#[derive(Debug)]
pub(super) struct Dialled {
    pub(super) known: Arc<KnownPeers>,
}

impl ServerCertVerifier for Dialled {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let shown = PeerCertificate::read(end_entity)
            .map_err(|_| refused(CertificateError::ApplicationVerificationFailure))?;
        if certificate::subject(shown.control_plane, shown.peer) != server_name.to_str() {
            return Err(refused(CertificateError::NotValidForName));
        }
        if !self.known.standing(&shown).is_trusted() {
            return Err(refused(CertificateError::UnknownIssuer));
        }
        Ok(ServerCertVerified::assertion())
    }

    only_tls13_signatures!();
}

/// The verifier of a client that wants to join. It accepts any certificate. The client then asks for a proof that the server knows the
/// join token.
#[derive(Debug)]
pub(super) struct AnyCertificate;

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    only_tls13_signatures!();
}
