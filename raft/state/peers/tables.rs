//! The tables and indexes of peers. Only this folder can change them.

use rscaler_command::opinions::Route;
use rscaler_model::{Assignment, JoinToken, LogPosition, Name, Peer, PeerId, Session, Timestamp};

use super::opinions::Opinions;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_id: Table<PeerId, Peer> = Table::new(prefix::PEERS),
        /// Drained peers, which get no new work, and since when.
        drained: Table<PeerId, Timestamp> = Table::new(prefix::DRAINED),
        /// The last committed entry that each peer is known to have on its disk. If a peer comes back with less, its disk was
        /// replaced by an older copy.
        acknowledged: Table<PeerId, LogPosition> = Table::new(prefix::ACKNOWLEDGED),
        join_tokens: Table<[u8; 32], JoinToken> = Table::new(prefix::JOIN_TOKENS),
        sessions: Table<PeerId, Session> = Table::new(prefix::SESSIONS),
        /// The sessions that were not renewed in time. A peer's session is either here or in the table of live sessions, never in both.
        stalled: Table<PeerId, Session> = Table::new(prefix::STALLED),
        assignments: Table<Name, Assignment> = Table::new(prefix::ASSIGNMENTS),
        /// Only routes that fail, or that some peer is cut off from, have a row.
        opinions: Table<Route, Opinions> = Table::new(prefix::OPINIONS),
    }
}

impl Tables {
    pub(crate) fn by_id(&self) -> &Table<PeerId, Peer> {
        &self.by_id
    }

    pub(crate) fn sessions(&self) -> &Table<PeerId, Session> {
        &self.sessions
    }

    pub(crate) fn stalled(&self) -> &Table<PeerId, Session> {
        &self.stalled
    }

    pub(crate) fn assignments(&self) -> &Table<Name, Assignment> {
        &self.assignments
    }

    pub(crate) fn import_join_token(&mut self, hash: [u8; 32], token: JoinToken) {
        self.join_tokens.insert(hash, token);
    }
}
