//! Decides on requests to join. Any peer can do this.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;
use tracing::{info, warn};

use super::declared::Declaration;
use super::submit;
use crate::engine::consensus::{Admission, RaftEngine};
use crate::engine::identity::ControlPlaneId;
use crate::engine::network::message::{Failure, FailureCode, Join, Joined};
use rscaler_command::{Command, Outcome, RejectionKind, Reply};
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Engine, EngineError};
use rscaler_model::secrets::join_token;
use rscaler_model::secrets::{SecretBytes, SharedKeyring};
use rscaler_model::{JoinToken, Neighbour, PeerId, PeerRole};
use rscaler_state::State;

const TIMEOUT: Duration = Duration::from_secs(10);
/// The token with which a declared peer is admitted is valid for this many ms. It is used immediately.
const DECLARED_TOKEN_MS: u32 = 30_000;

/// Admits peers that have a valid join token, or the secret of the declared peers.
pub(super) struct Admitter {
    pub(super) consensus: Arc<RaftEngine>,
    pub(super) replica: Arc<SharedState>,
    pub(super) keyring: Arc<SharedKeyring>,
    pub(super) control_plane: ControlPlaneId,
    pub(super) declaration: Option<Arc<Declaration>>,
}

fn refused(why: impl Into<String>) -> Failure {
    Failure::new(FailureCode::Refused, why)
}

fn not_yet(why: impl Into<String>) -> Failure {
    Failure::new(FailureCode::Unavailable, why)
}

impl From<EngineError> for Failure {
    fn from(error: EngineError) -> Failure {
        let code = match error {
            EngineError::Unavailable(_) => FailureCode::Unavailable,
            EngineError::Unknown(_) => FailureCode::Unknown,
            EngineError::Refused(_) => FailureCode::Refused,
        };
        Failure::new(code, error.to_string())
    }
}

impl Admission for Admitter {
    fn prove(
        self: Arc<Self>,
        token: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>> {
        async move {
            let claims = self.declaration.as_ref().map(|declaration| declaration.claims(self.control_plane));
            let asked = claims.into_iter().flatten().find(|(claim, _)| claim.hash() == token);
            if let Some((claim, is_true)) = asked {
                return if is_true {
                    Ok(claim.prove(&binding))
                } else {
                    Err(refused("this peer was not restored"))
                };
            }
            let sealed = self.look_up(&token).await?.proof.clone();
            join_token::prove(&self.keyring.now(), &token, &sealed, &binding)
                .map_err(|error| refused(error.to_string()))
        }
        .boxed()
    }

    fn keyring(&self) -> Result<SecretBytes, Failure> {
        Ok(self.keyring.now().encode()?)
    }

    fn admit(self: Arc<Self>, join: Join) -> BoxFuture<'static, Result<Joined, Failure>> {
        async move {
            let name = join.name.clone();
            let joined = self.decide(join).await;
            match &joined {
                Ok(joined) => info!(peer = %joined.peer, name, "a peer has joined"),
                Err(failure) => warn!(name, reason = failure.message, "refused a request to join"),
            }
            joined
        }
        .boxed()
    }
}

impl Admitter {
    async fn decide(&self, join: Join) -> Result<Joined, Failure> {
        let token = join_token::hash_secret(&join.secret);
        let peer = match self.declaration_of(&token) {
            Some(declaration) => self.admit_declared(declaration, &join).await?,
            None => {
                self.look_up(&token).await?;
                admitted(self.commit(admit(token, &join)).await?)?
            }
        };
        self.catch_up().await?;
        Ok(Joined {
            peer,
            control_plane: self.control_plane,
            keyring: self.keyring.now().encode()?,
            members: self.members(peer),
        })
    }

    /// Returns the declaration if `token` is the hash of the declaration's member token.
    fn declaration_of(&self, token: &[u8; 32]) -> Option<&Declaration> {
        self.declaration.as_deref().filter(|declaration| declaration.member_token().hash() == *token)
    }

    /// Admits a declared peer in the same way as an operator would. It removes the peer that had this address and has lost its data, and
    /// admits the new peer with a new token. The new peer gets a new number, because it has forgotten its votes. It may repeat its request
    /// after any step.
    async fn admit_declared(&self, declaration: &Declaration, join: &Join) -> Result<PeerId, Failure> {
        let addr = &join.peer_addr;
        if !declaration.others().any(|other| other == addr) {
            return Err(not_yet(format!(
                "its setting `peers` does not list {addr}: restart it with the new list first"
            )));
        }
        self.catch_up().await.map_err(|failure| {
            not_yet(format!(
                "it reaches no majority ({failure}). If most disks are lost, see `rscaler recover`"
            ))
        })?;
        let peers: Vec<_> =
            self.replica.read(|state| state.peers().map(|(id, peer)| (id, Arc::clone(peer))).collect());
        if peers.is_empty() {
            return Err(not_yet("it is still creating the control plane"));
        }
        if let Some((id, _)) = peers.iter().find(|(_, peer)| peer.key == join.key) {
            return Ok(*id);
        }
        if let Some((_, same_name)) =
            peers.iter().find(|(_, peer)| peer.name == join.name && peer.peer_addr != *addr)
        {
            return Err(refused(format!(
                "the peer at {} is called `{}` already: choose another name, or remove that peer first",
                same_name.peer_addr, join.name
            )));
        }
        let former = peers.iter().find(|(_, peer)| peer.peer_addr == *addr);
        if let Some((id, _)) = former {
            self.remove_former(*id, addr).await?;
        }
        let role = former.map_or(PeerRole::Voter, |(_, peer)| peer.role);
        let token = self.create_token(role).await?;
        match self.commit(admit(token, join)).await? {
            // The new peer may try again: the removal of some peer has deleted the token in the meantime.
            Err(rejection) if rejection.kind == RejectionKind::NotFound => Err(not_yet(rejection.message)),
            outcome => admitted(outcome),
        }
    }

    async fn remove_former(&self, peer: PeerId, addr: &str) -> Result<(), Failure> {
        if self.consensus.members().await.iter().any(|member| member.peer == peer && member.answers) {
            return Err(not_yet(format!("peer {peer} has the address {addr}, and still answers")));
        }
        self.commit(Command::RemovePeer(peer)).await?.map_err(|rejection| not_yet(rejection.message))?;
        warn!(%peer, addr, "removed a declared peer that has lost its data, so that it can join again");
        Ok(())
    }

    /// Creates a join token and returns its hash. The token's secret is not given to anybody.
    async fn create_token(&self, role: PeerRole) -> Result<[u8; 32], Failure> {
        let token = join_token::JoinToken::generate().map_err(|error| not_yet(error.to_string()))?;
        let proof = token.seal_proof(&self.keyring.now()).map_err(|error| not_yet(error.to_string()))?;
        let create = Command::CreateJoinToken { hash: token.hash(), ttl_ms: DECLARED_TOKEN_MS, role, proof };
        self.commit(create).await?.map_err(|rejection| refused(rejection.message))?;
        Ok(token.hash())
    }

    /// Looks up a token without writing to the log, so that clients without a token can't fill the log.
    async fn look_up(&self, token: &[u8; 32]) -> Result<Arc<JoinToken>, Failure> {
        if let Some(known) = self.known_token(token) {
            return Ok(known);
        }
        self.catch_up().await?;
        self.known_token(token).ok_or_else(|| {
            refused(
                "the join token is not valid: it has expired, a peer was removed after it was made, or it belongs to \
                 another control plane. Make a new one with `rscaler peers token`",
            )
        })
    }

    fn known_token(&self, token: &[u8; 32]) -> Option<Arc<JoinToken>> {
        self.replica.read(|state| state.join_token(token).cloned())
    }

    async fn catch_up(&self) -> Result<(), Failure> {
        let index = self.consensus.read_index(Instant::now() + TIMEOUT).await?;
        if self.replica.wait_applied(index, TIMEOUT).await {
            return Ok(());
        }
        Err(not_yet("this peer lags behind: ask another one"))
    }

    async fn commit(&self, command: Command) -> Result<Outcome, Failure> {
        Ok(submit(&self.consensus, None, command, Instant::now() + TIMEOUT).await?)
    }

    fn members(&self, except: PeerId) -> Vec<Neighbour> {
        let mut members = self.replica.read(State::neighbours);
        members.retain(|member| member.peer != except);
        members
    }
}

/// Builds the command that admits a peer. The command needs no request id, because applying it twice gives the same answer.
fn admit(token: [u8; 32], join: &Join) -> Command {
    Command::AdmitPeer {
        token: Some(token),
        name: join.name.clone(),
        peer_addr: join.peer_addr.clone(),
        api_url: join.api_url.clone(),
        key: join.key,
        feature_level: join.feature_level,
    }
}

fn admitted(outcome: Outcome) -> Result<PeerId, Failure> {
    match outcome.map_err(|rejection| refused(rejection.message))? {
        Reply::Peer(peer) => Ok(peer),
        _ => Err(refused("the control plane assigned no peer number")),
    }
}
