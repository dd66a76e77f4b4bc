//! Finds out which control plane the peer at a listed address belongs to. After a restore, there may be two.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::timeout;

use super::Declaration;
use super::newcomer::is_refusal;
use crate::engine::identity::ControlPlaneId;
use crate::engine::network::join;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::secrets::sha256;

const TIMEOUT: Duration = Duration::from_secs(5);

/// What a peer with data and the common secret has proved about itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Probed {
    /// Whether it belongs to another control plane.
    pub is_foreign: bool,
    /// Whether a backup was restored on this very peer.
    pub is_restored: bool,
}

impl Declaration {
    /// Asks the process at `addr`. `None` if it does not answer, has no data, or has another secret.
    pub fn probe<'a>(&'a self, addr: &'a str, own: ControlPlaneId) -> BoxFuture<'a, Option<Probed>> {
        let asked = async move {
            proves(addr, self.member_token()).await.filter(|is_member| *is_member)?;
            let is_foreign = !proves(addr, self.plane_token(own)).await?;
            let is_restored = proves(addr, self.restored_token()).await?;
            Some(Probed { is_foreign, is_restored })
        };
        Box::pin(async move { timeout(TIMEOUT, asked).await.ok().flatten() })
    }

    /// Returns the tokens that a probe asks about. The flag says whether this peer may prove that it knows the token.
    pub(in crate::peer) fn claims(&self, own: ControlPlaneId) -> [(JoinToken, bool); 3] {
        [
            (self.member_token(), true),
            (self.plane_token(own), true),
            (self.restored_token(), self.is_restored),
        ]
    }

    fn plane_token(&self, control_plane: ControlPlaneId) -> JoinToken {
        JoinToken::of(sha256(&[b"rscaler declared plane", &self.secret, &control_plane.0.to_le_bytes()]))
    }

    fn restored_token(&self) -> JoinToken {
        JoinToken::of(sha256(&[b"rscaler declared restored", &self.secret]))
    }
}

/// Returns whether the process at `addr` proves that it knows `token`. Returns `None` if the answer is neither a proof nor a refusal.
async fn proves(addr: &str, token: JoinToken) -> Option<bool> {
    match join::challenge(addr, &token).await {
        Ok(_) => Some(true),
        Err(error) => is_refusal(&error).then_some(false),
    }
}
