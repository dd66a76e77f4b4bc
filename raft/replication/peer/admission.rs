//! Decides on requests to join. Any peer can do this.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::Instant;
use tracing::{info, warn};

use super::submit;
use crate::engine::consensus::{Admission, RaftEngine};
use crate::engine::identity::ControlPlaneId;
use crate::engine::network::message::{Failure, FailureCode, Join, Joined};
use rscaler_command::{Command, Outcome, Reply};
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Engine, EngineError};
use rscaler_model::secrets::join_token;
use rscaler_model::secrets::{SecretBytes, SharedKeyring};
use rscaler_model::{JoinToken, Neighbour, PeerId};
use rscaler_state::State;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Admits peers that have a valid join token.
pub(super) struct Admitter {
    pub(super) consensus: Arc<RaftEngine>,
    pub(super) replica: Arc<SharedState>,
    pub(super) keyring: Arc<SharedKeyring>,
    pub(super) control_plane: ControlPlaneId,
}

fn refused(why: impl Into<String>) -> Failure {
    Failure::new(FailureCode::Refused, why)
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
        self.look_up(&token).await?;
        // It needs no request id: applying it twice gives the same answer.
        let command = Command::AdmitPeer {
            token: Some(token),
            name: join.name,
            peer_addr: join.peer_addr,
            api_url: join.api_url,
            key: join.key,
            feature_level: join.feature_level,
        };
        let Reply::Peer(peer) =
            self.commit(command).await?.map_err(|rejection| refused(rejection.message))?
        else {
            return Err(refused("the control plane assigned no peer number"));
        };
        self.catch_up().await?;
        Ok(Joined {
            peer,
            control_plane: self.control_plane,
            keyring: self.keyring.now().encode()?,
            members: self.members(peer),
        })
    }

    /// Looks up a token without writing to the log, so that clients without a token can't fill it.
    async fn look_up(&self, token: &[u8; 32]) -> Result<Arc<JoinToken>, Failure> {
        let known = || self.replica.read(|state| state.join_token(token).cloned());
        if let Some(known) = known() {
            return Ok(known);
        }
        self.catch_up().await?;
        known().ok_or_else(|| {
            refused(
                "the join token is not valid: it has expired, a peer was removed after it was made, or it belongs to \
                 another control plane. Make a new one with `rscaler peers token`",
            )
        })
    }

    async fn catch_up(&self) -> Result<(), Failure> {
        let index = self.consensus.read_index(Instant::now() + TIMEOUT).await?;
        if self.replica.wait_applied(index, TIMEOUT).await {
            return Ok(());
        }
        Err(Failure::new(FailureCode::Unavailable, "this peer lags behind: ask another one"))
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
