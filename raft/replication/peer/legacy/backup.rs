//! Reads a backup of the first release. Its pieces have the same format as today, but their envelopes have schema 1.

use std::collections::BTreeMap;
use std::io::Read;

use super::directory::{BlockCopy, SCHEMA};
use super::{blocking, first_key, rows};
use crate::engine::backup;
use crate::engine::backup::{Piece, Reader};
use crate::engine::store::{
    Applied, BlockKey, Blocks, Joiner, Manifest, NewBlock, Row, SectionKind, Store, read_infos, read_parts,
};
use crate::peer::Error;
use rscaler_codec::FormatKind;
use rscaler_model::secrets::Keyring;
use rscaler_model::{Fingerprint, Kind};
use rscaler_state::State;

/// Whether a file that begins with these bytes is a backup of the first release.
pub(in crate::peer) fn is_backup(beginning: &[u8]) -> bool {
    // The length of the first piece and the magic of its envelope come first.
    let kind_and_schema = [(FormatKind::Backup as u16).to_le_bytes(), SCHEMA.to_le_bytes()].concat();
    beginning.get(6..10) == Some(&kind_and_schema[..])
}

/// Stores the content of the backup, converted, and returns its state.
pub(in crate::peer) async fn receive(
    store: &Store,
    keyring: &Keyring,
    source: Box<dyn Read + Send>,
) -> Result<State, Error> {
    let blocks = store.blocks().clone();
    let first = first_key(keyring)?;
    let (converted, applied) = blocking(move || {
        let (rows, applied) = read(source, &blocks)?;
        // A restore removes the peers of the backup, so they need no keys.
        Ok((rows::convert(rows, &first, |_| Ok(Fingerprint([0; 32])))?, applied))
    })
    .await?;
    let state = converted.store(store, &applied).await?.finish()?;
    // The first release encrypted only secrets, so only they can show whether this is the right keyring.
    crate::peer::restore::opens_secrets(keyring, &state, &[Kind::Secret])?;
    Ok(state)
}

/// Stores the blocks, and returns the rows.
fn read(source: impl Read, blocks: &Blocks) -> Result<(Vec<Row>, Applied), Error> {
    let (mut reader, _, manifest) = Reader::begin_with_schema(source, SCHEMA)?;
    let manifest: Manifest =
        rscaler_codec::decode(FormatKind::Snapshot, SCHEMA, &manifest).map_err(backup::Error::from)?;
    let mut rows = Vec::new();
    let mut joiner = Joiner::default();
    let mut infos = BTreeMap::new();
    for (position, section) in manifest.offsets() {
        let bytes = match reader.next_part()? {
            Some(Piece::Section { offset, bytes })
                if offset == position && crc32fast::hash(&bytes) == section.crc =>
            {
                bytes
            }
            _ => return Err(broken("a section is missing")),
        };
        match section.kind {
            SectionKind::Rows => {
                for part in read_parts(&bytes)? {
                    rows.extend(joiner.add(part)?);
                }
            }
            SectionKind::Blocks => infos.extend(read_infos(&bytes)?.into_iter().map(|info| (info.key, info))),
        }
    }
    joiner.finish()?;
    let mut copy = BlockCopy::new(blocks);
    while let Some(piece) = reader.next_part()? {
        let Piece::Block { key, bytes } = piece else { return Err(broken("its pieces are out of order")) };
        let info = infos.remove(&BlockKey(key)).ok_or_else(|| broken("it has a block that is not listed"))?;
        copy.add(NewBlock { info, bytes: bytes.into() })?;
    }
    copy.finish()?;
    if infos.is_empty() { Ok((rows, manifest.applied)) } else { Err(broken("blocks are missing")) }
}

fn broken(why: &'static str) -> Error {
    Error::Backup(backup::Error::Broken(why))
}
