//! The tables of load balancing. Only this folder can change them. Releases and scaling keep their data about a host in its row here,
//! and change it with [`Tables::change_host`].

use std::sync::LazyLock;

use rscaler_model::balancers::BalancerRecord;
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Cordon, Name, Timestamp};

use super::balancers::frozen::Balancing;
use super::host::Host;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// The service state of each host. A host whose state is the default has no row.
        hosts: Table<Name, Host> = Table::new(prefix::HOSTS),
        cordons: Table<Name, Cordon> = Table::new(prefix::CORDONS),
        /// The hosts whose alerts are suppressed because of a job, and until when.
        quiet: Table<Name, Timestamp> = Table::new(prefix::QUIET_HOSTS),
        /// The record of each balancer, by cluster and a hash of the balancer's id.
        balancers: Table<(Name, u64), BalancerRecord> = Table::new(prefix::BALANCERS),
        /// What earlier rscaler releases have sent to all balancers of a cluster. The first plan replaces it with rows in `balancers`.
        old_sendings: Table<Name, Balancing> = Table::new(prefix::BALANCING),
        /// The changes at AWS that rscaler has yet to undo, by the name of the EC2 profile.
        withdrawals: Table<Name, Withdrawals> = Table::new(prefix::WITHDRAWALS),
    }
}

impl Tables {
    pub(crate) fn hosts(&self) -> &Table<Name, Host> {
        &self.hosts
    }

    pub(crate) fn host(&self, node: &Name) -> &Host {
        static UNKNOWN: LazyLock<Host> = LazyLock::new(Host::default);
        self.hosts.get(node).map_or(&UNKNOWN, |row| row)
    }

    /// Changes the row of a host. Below [`rscaler_model::level::ROTATION`], `change` must leave the row as it is.
    pub(crate) fn change_host(&mut self, node: &Name, change: impl FnOnce(&mut Host)) {
        let mut host = self.host(node).clone();
        change(&mut host);
        if host == Host::default() {
            self.hosts.remove(node);
        } else if host != *self.host(node) {
            self.hosts.insert(node.clone(), host);
        }
    }

    pub(crate) fn put_cordon(&mut self, node: &Name, cordon: Cordon) {
        self.cordons.insert(node.clone(), cordon);
    }

    pub(crate) fn remove_cordon(&mut self, node: &Name) {
        self.cordons.remove(node);
    }
}
