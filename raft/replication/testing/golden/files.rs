//! The contents of data directories and backups, without the rows of the state.

use std::collections::BTreeMap;

use crate::engine::backup::Piece;
use crate::engine::identity::{ControlPlaneId, IDENTITY_SCHEMA, Identity, Origin};
use crate::engine::store::{Applied, Manifest, MembershipRecord, Section, SectionKind, StoredMembership};
use rscaler_codec::FormatKind;
use rscaler_codec::golden::{Entry, entries, entry, raw, variants};
use rscaler_model::secrets::Keyring;
use rscaler_model::{LogPosition, PeerId};

variants!(origins: Origin {
    Origin::Bootstrap => Origin::Bootstrap,
    Origin::Join => Origin::Join,
    Origin::Restore => Origin::Restore,
});
variants!(section_kinds: SectionKind {
    SectionKind::Rows => SectionKind::Rows,
    SectionKind::Blocks => SectionKind::Blocks,
});
variants!(format_kinds: FormatKind {
    FormatKind::Proposal => FormatKind::Proposal,
    FormatKind::Outcome => FormatKind::Outcome,
    FormatKind::Log => FormatKind::Log,
    FormatKind::Checkpoint => FormatKind::Checkpoint,
    FormatKind::Block => FormatKind::Block,
    FormatKind::Snapshot => FormatKind::Snapshot,
    FormatKind::Frame => FormatKind::Frame,
    FormatKind::Backup => FormatKind::Backup,
    FormatKind::Identity => FormatKind::Identity,
    FormatKind::Segments => FormatKind::Segments,
});
variants!(pieces: Piece {
    Piece::Header { .. } => Piece::Header { control_plane: ControlPlaneId(1 << 77), manifest: vec![1, 2, 3] },
    Piece::Section { .. } => Piece::Section { offset: 300, bytes: b"section".to_vec() },
    Piece::Block { .. } => Piece::Block { key: [7; 11], bytes: b"block".to_vec() },
    Piece::End { .. } => Piece::End { pieces: 3 },
});

pub(crate) fn membership() -> MembershipRecord {
    let peers = [(1, "a:1"), (2, "b:1"), (3, "c:1")].map(|(id, addr)| (id, addr.to_string()));
    MembershipRecord { voters: vec![[1, 2].into(), [2, 3].into()], peers: BTreeMap::from(peers) }
}

pub(crate) fn applied() -> Applied {
    let membership =
        StoredMembership { position: Some(LogPosition { term: 1, index: 7 }), membership: membership() };
    Applied { position: Some(LogPosition { term: 3, index: 300 }), membership }
}

fn manifest() -> Manifest {
    Manifest {
        applied: applied(),
        feature_level: 1,
        parts: 400,
        blocks: 2,
        sections: (1..).zip(section_kinds()).map(|(crc, kind)| Section { kind, len: 4096, crc }).collect(),
    }
}

/// An entry for a value in an envelope.
fn sealed<T: serde::Serialize + serde::de::DeserializeOwned>(
    name: &str,
    kind: FormatKind,
    schema: u16,
    value: &T,
) -> Entry {
    raw(name, rscaler_codec::encode(kind, schema, value).unwrap(), move |bytes| {
        let read: T = rscaler_codec::decode(kind, schema, bytes).map_err(|error| error.to_string())?;
        Ok(rscaler_codec::encode(kind, schema, &read).unwrap())
    })
}

pub(super) fn family() -> Vec<Entry> {
    let identity = |origin| Identity {
        control_plane: ControlPlaneId(1 << 77),
        peer: PeerId(3),
        name: "p3".to_string(),
        origin,
    };
    let mut all: Vec<Entry> = format_kinds()
        .into_iter()
        .map(|kind| {
            raw(format!("envelope-{kind:?}"), rscaler_codec::seal(kind, 1, &[0xaa]).unwrap(), move |bytes| {
                let body = rscaler_codec::open(kind, 1, bytes).map_err(|error| error.to_string())?;
                Ok(rscaler_codec::seal(kind, 1, body).unwrap())
            })
        })
        .collect();
    all.push(sealed("membership-in-the-log", FormatKind::Log, 1, &membership()));
    all.push(raw("manifest", manifest().encode().unwrap(), |bytes| {
        let read = Manifest::decode(bytes).map_err(|error| error.to_string())?;
        Ok(read.encode().unwrap())
    }));
    all.extend(entries("piece", pieces()));
    all.push(sealed("identity", FormatKind::Identity, IDENTITY_SCHEMA, &identity(Origin::Join)));
    all.extend(entries("origin", origins()));
    all.push(entry("neighbours", &vec![super::wire::neighbour()]));
    let mut keyring = Keyring::generate().unwrap();
    keyring.fix_keys(&[7; 32]);
    all.push(raw("keyring", keyring.encode().unwrap().to_vec(), |bytes| {
        let read = Keyring::decode(bytes).map_err(|error| error.to_string())?;
        Ok(read.encode().unwrap().to_vec())
    }));
    all.extend(crate::engine::store::golden::family(&applied()));
    all
}
