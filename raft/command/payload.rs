//! Encoded proposals, as stored in the log.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Command, Proposal};
use rscaler_codec::FormatKind;
use rscaler_model::level::FEATURE_LEVEL;

/// The [`Command::level`] and the [`Proposal`], encoded in an envelope ([`rscaler_codec`]). The bytes are shared, so that
/// log, replication and apply do not copy them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload(pub Arc<[u8]>);

impl Payload {
    /// The schema of [`Proposal`] that this version reads and writes.
    pub const SCHEMA: u16 = 6;

    /// Encodes a proposal.
    ///
    /// # Errors
    /// [`rscaler_codec::Error::TooLarge`].
    pub fn encode(proposal: &Proposal) -> Result<Payload, rscaler_codec::Error> {
        Self::encode_at(proposal.command.level(), proposal)
    }

    /// Encodes a proposal with another feature level than its own, as a later version would. For tests of upgrades.
    ///
    /// # Errors
    /// [`rscaler_codec::Error::TooLarge`].
    pub fn encode_at(level: u16, proposal: &Proposal) -> Result<Payload, rscaler_codec::Error> {
        Ok(Payload(rscaler_codec::encode(FormatKind::Proposal, Self::SCHEMA, &(level, proposal))?.into()))
    }

    /// The feature level that a peer must support to read the proposal. A peer that does not support it can still read the
    /// level, since it always comes first.
    ///
    /// # Errors
    /// [`rscaler_codec::Error::Corrupt`].
    pub fn level(&self) -> Result<u16, rscaler_codec::Error> {
        rscaler_codec::decode_first(self.0.get(rscaler_codec::HEADER_BYTES..).unwrap_or_default())
    }

    /// Reads the proposal.
    ///
    /// # Errors
    /// [`rscaler_codec::Error`]. On an unknown schema or level the peer has to stop, because it can't apply the entry.
    pub fn decode(&self) -> Result<Proposal, rscaler_codec::Error> {
        let body = rscaler_codec::open(FormatKind::Proposal, Self::SCHEMA, &self.0)?;
        let too_new = |found| rscaler_codec::Error::UnknownSchema {
            what: "Proposal".to_string(),
            found,
            known: FEATURE_LEVEL,
        };
        match rscaler_codec::decode_plain::<(u16, Proposal)>(body) {
            // This version can decode the command, but does not support the feature level that it activates.
            Ok((_, Proposal { command: Command::UseLevel(level), .. })) if level > FEATURE_LEVEL => {
                Err(too_new(level))
            }
            Ok((_, proposal)) => Ok(proposal),
            Err(error) => {
                Err(self.level().ok().filter(|level| *level > FEATURE_LEVEL).map_or(error, too_new))
            }
        }
    }
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Payload({} bytes)", self.0.len())
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
