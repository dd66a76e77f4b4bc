//! Feature levels: numbers that say which commands a version of rscaler can apply.
//!
//! A control plane is upgraded one peer after the other, and a peer that can't read an entry of the log has to stop. So a
//! new kind of entry gets the next level, and is refused until every peer supports that level
//! ([`crate::state::State::check_level`]).

/// The highest level that this version supports. Increase it by one in each release that puts something new into the log.
pub const FEATURE_LEVEL: u16 = FINAL_DOT;
/// The level that every version supports.
pub(crate) const FIRST: u16 = 1;
/// Samples may be compressed, and proposals may wait at the leader for its next write.
pub(crate) const COMPACT: u16 = 2;
/// The host name of a node may end with a dot. Older peers can read such an entry, but refuse it.
pub(crate) const FINAL_DOT: u16 = 3;
/// An SSH profile may have a certificate, host authorities and old algorithms.
pub(crate) const SSH_OPTIONS: u16 = 3;
