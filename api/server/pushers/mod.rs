//! Remembers the tokens that push samples although they may also run commands. An agent keeps its token on every host.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_access::OPERATE;
use rscaler_access::caller::{Caller, caller};
use rscaler_model::Name;
use rscaler_state::State;
use rscaler_types::DiagnosisFinding;

/// The names of the operators' tokens that have pushed to this peer since it started. Cheap to clone.
#[derive(Clone, Default)]
pub struct Pushers(Arc<Mutex<BTreeSet<Name>>>);

impl Pushers {
    /// Notes a caller who has pushed samples. A person's login is no agent.
    pub(crate) fn note(&self, caller: &Caller) {
        if !caller.login && caller.has_somewhere(OPERATE) {
            self.0.lock().insert(caller.token.clone());
        }
    }

    /// Returns a finding for each of these tokens that can still run commands.
    ///
    /// - `tokens` warns: A token that can run commands is used to push samples.
    pub fn findings(&self, state: &State) -> Vec<DiagnosisFinding> {
        let mut tokens = self.0.lock();
        tokens.retain(|token| caller(state, token).is_some_and(|caller| caller.has_somewhere(OPERATE)));
        let finding = |token| {
            DiagnosisFinding::warning(
                "tokens",
                format!("token `{token}` pushes samples, but can also run commands"),
                format!(
                    "if an agent holds it, give it the role `push` with `rscaler edit token {token}`; its text stays valid"
                ),
            )
        };
        tokens.iter().map(finding).collect()
    }
}
