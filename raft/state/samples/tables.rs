//! The tables and indexes of samples. Only this folder can change them.

use std::collections::BTreeSet;

use rscaler_model::{CheckStatus, FormerNode, MetricMetadata, Name, SeriesId, Timestamp};

use super::former_nodes::ByCluster;
use super::sample_room::SampleRoom;
use super::ssh_outages::SshOutage;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        checks: Table<(Name, Name), CheckStatus> = Table::new(prefix::CHECKS),
        /// Nodes that were removed or have moved and still have samples, by name and the number of their departure.
        former_nodes: Table<(Name, u64), FormerNode> = Table::sized(prefix::FORMER_NODES, 256),
        /// The nodes whose departure was undone, each with the numbers of the former nodes that still hold some of its series.
        returning: Table<Name, Vec<u64>> = Table::new(prefix::RETURNING_SAMPLES),
        /// Series that wait to be deleted, in parts.
        deletions: Table<u64, Vec<SeriesId>> = Table::new(prefix::SAMPLE_DELETIONS),
        /// When samples of each counter were last deleted.
        last_deletions: Table<Name, Timestamp> = Table::new(prefix::LAST_DELETIONS),
        room: Table<(), SampleRoom> = Table::new(prefix::SAMPLE_ROOM),
        /// The descriptions of metrics, by counter and metric.
        metadata: Table<(Name, String), MetricMetadata> = Table::sized(prefix::METADATA, 384),
        /// Why counters that are read once for a cluster fail, by counter and cluster.
        failing_readings: Table<(Name, Name), String> = Table::new(prefix::FAILING_READINGS),
        /// The hosts to which SSH fails.
        ssh_outages: Table<Name, SshOutage> = Table::new(prefix::SSH_OUTAGES),
        /// A bitmap of the series whose last marker says that they were not measured; see [`super::markers`].
        unmeasured: Table<u64, u64> = Table::new(prefix::UNMEASURED_SERIES),
    }
    derived {
        former_by_cluster: ByCluster,
        /// The checks that are not [calm](CheckStatus::is_calm). In a large fleet they are few among very many.
        troubled_checks: BTreeSet<(Name, Name)>,
    }
}

impl Tables {
    pub(crate) fn checks(&self) -> &Table<(Name, Name), CheckStatus> {
        &self.checks
    }

    pub(crate) fn put_room(&mut self, room: SampleRoom) {
        self.room.insert((), room);
    }

    pub(super) fn put_check(&mut self, key: (Name, Name), status: CheckStatus) {
        if status.is_calm() {
            self.troubled_checks.remove(&key);
        } else {
            self.troubled_checks.insert(key.clone());
        }
        self.checks.insert(key, status);
    }

    pub(crate) fn forget_check(&mut self, key: &(Name, Name)) {
        self.troubled_checks.remove(key);
        self.checks.remove(key);
        let (node, _) = key;
        if self
            .troubled_checks
            .range((node.clone(), Name::first())..)
            .next()
            .is_none_or(|(next, _)| next != node)
        {
            self.ssh_outages.remove(node);
        }
    }

    pub(crate) fn index_checks(&mut self) {
        let troubled = self.checks.iter().filter(|(_, status)| !status.is_calm());
        self.troubled_checks = troubled.map(|(key, _)| key.clone()).collect();
    }
}
