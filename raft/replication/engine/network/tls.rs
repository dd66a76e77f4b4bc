//! TLS 1.3 between peers, and for clients that want to join.
//!
//! The client selects what it wants with ALPN: `rscaler-peer/1` requires the key of a known peer ([`super::known_peers`]),
//! `rscaler-join/1` only allows joining. Sessions are never resumed, so each connection is verified again, and a
//! removed peer can't reconnect.

mod verify;

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::server::NoServerSessionStorage;
use rustls::{ClientConfig, ConnectionCommon, ServerConfig};

use self::verify::{AnyCertificate, AnyPeerCertificate, Dialled};
use super::certificate;
use super::known_peers::KnownPeers;
use crate::engine::identity::ControlPlaneId;
use rscaler_model::PeerId;

/// The ALPN protocol of peers.
pub const PEER_PROTOCOL: &[u8] = b"rscaler-peer/1";
/// The ALPN protocol of clients that want to join.
pub const JOIN_PROTOCOL: &[u8] = b"rscaler-join/1";

/// Why TLS can't be set up.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The key can't be used.
    #[error("could not set up TLS")]
    Config(#[from] rustls::Error),
    /// A key or certificate can't be read or created.
    #[error(transparent)]
    Certificate(#[from] certificate::Error),
}

/// The TLS configuration of this peer.
pub struct Tls {
    control_plane: ControlPlaneId,
    peer: PeerId,
    known: Arc<KnownPeers>,
    peers: Arc<ServerConfig>,
    joiners: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

impl Tls {
    /// Sets up TLS for a peer with this key.
    ///
    /// # Errors
    /// [`Error`] if the key can't be used.
    pub fn new(
        control_plane: ControlPlaneId,
        peer: PeerId,
        key: &[u8],
        known: Arc<KnownPeers>,
    ) -> Result<Tls, Error> {
        let certificate = certificate::self_signed(key, certificate::subject(control_plane, peer))?;
        let chain = vec![CertificateDer::from(certificate)];
        let private = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.to_vec()));
        let mut peers = server_builder()?
            .with_client_cert_verifier(Arc::new(AnyPeerCertificate))
            .with_single_cert(chain.clone(), private.clone_key())?;
        finish_server(&mut peers, PEER_PROTOCOL);

        let mut joiners =
            server_builder()?.with_no_client_auth().with_single_cert(chain.clone(), private.clone_key())?;
        finish_server(&mut joiners, JOIN_PROTOCOL);

        let mut client = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Dialled { known: Arc::clone(&known) }))
            .with_client_auth_cert(chain, private)?;
        finish_client(&mut client, PEER_PROTOCOL);

        Ok(Tls {
            control_plane,
            peer,
            known,
            peers: Arc::new(peers),
            joiners: Arc::new(joiners),
            client: Arc::new(client),
        })
    }

    /// Returns the configuration for incoming connections of peers. The server checks a peer's identity later, when the peer sends its
    /// greeting.
    pub fn peers(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.peers)
    }

    /// Returns the configuration for incoming connections of clients that want to join.
    pub fn joiners(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.joiners)
    }

    /// Returns the configuration for connections to other peers. Use [`Tls::name_of`] as the server name.
    pub fn client(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.client)
    }

    /// The name that the certificate of `peer` must have.
    pub fn name_of(&self, peer: PeerId) -> ServerName<'static> {
        ServerName::try_from(certificate::subject(self.control_plane, peer))
            .expect("letters, digits, dots and dashes, in labels of at most 32, are a DNS name")
    }

    /// The control plane of this peer.
    pub fn control_plane(&self) -> ControlPlaneId {
        self.control_plane
    }

    /// The number of this peer.
    pub fn peer(&self) -> PeerId {
        self.peer
    }

    /// The keys of all peers.
    pub fn known(&self) -> &Arc<KnownPeers> {
        &self.known
    }
}

/// The configuration for a connection to join. It does not authenticate the server: that is done with a proof bound to
/// the connection, see [`binding`].
///
/// # Errors
/// [`Error::Config`].
pub fn join_config() -> Result<Arc<ClientConfig>, Error> {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AnyCertificate))
        .with_no_client_auth();
    finish_client(&mut config, JOIN_PROTOCOL);
    Ok(Arc::new(config))
}

/// Returns a value that identifies a connection. It is the same at both ends, and different for every connection. So a
/// proof that is bound to it is of no use to a man in the middle.
///
/// # Errors
/// [`rustls::Error`] if the handshake is not complete.
pub fn binding<D>(connection: &ConnectionCommon<D>) -> Result<[u8; 32], rustls::Error> {
    connection.export_keying_material([0; 32], b"EXPORTER-rscaler-join", None)
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

fn server_builder() -> Result<rustls::ConfigBuilder<ServerConfig, rustls::WantsVerifier>, Error> {
    Ok(ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&rustls::version::TLS13])?)
}

fn finish_server(config: &mut ServerConfig, protocol: &[u8]) {
    config.alpn_protocols = vec![protocol.to_vec()];
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
}

fn finish_client(config: &mut ClientConfig, protocol: &[u8]) {
    config.alpn_protocols = vec![protocol.to_vec()];
    config.resumption = Resumption::disabled();
    config.enable_sni = false;
}
