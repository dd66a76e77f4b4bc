//! SSH host keys. They are recorded once for each host, even if several nodes are the same host.
//!
//! A host is identified by its whole path, from the first jump host on ([`HostPath`]). So two nodes with the same address
//! behind different jump hosts are two hosts, each with its own keys. Two nodes with the same path are one host, and share
//! its keys. A node that gets another address is another host, until [`crate::identity`] recognises its key.
//!
//! The keys are stored with one of the host's nodes. If that node is deleted, or gets the keys of another host, they move to
//! another node of the same host. They are deleted only with the host's last node, because the next key that an unknown host
//! shows is trusted.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Actor, FactType, HostPath, Name, Origin, RecordedKeys};

/// Limit (Peers and hosts): The number of SSH host keys that are recorded for one host.
const HOST_KEYS_MAX: usize = 8;
/// The path to a node has at most this many hosts, including the node itself. Validation refuses longer paths and those with a loop.
const HOPS_MAX: usize = 9;
/// The port of a node that has neither a port nor an SSH profile.
const SSH_PORT: u16 = 22;

impl State {
    /// Returns the path that identifies a host: its jump hosts and its own address. `None` if there is no such host.
    pub fn host_path(&self, node: &Name) -> Option<HostPath> {
        let mut hops = Vec::new();
        let mut next = Some(node);
        while let Some(name) = next
            && hops.len() < HOPS_MAX
        {
            let node = self.node(name)?;
            let profile = node.ssh_profile.as_ref().and_then(|name| self.ssh_profile(name));
            let port = node.port.or(profile.map(|profile| profile.port)).unwrap_or(SSH_PORT);
            hops.push((node.hostname.clone(), port));
            next = profile.and_then(|profile| profile.jump.as_ref());
        }
        hops.reverse();
        Some(HostPath(hops))
    }

    /// The keys recorded for a node's host, in OpenSSH's format for public keys.
    pub fn host_keys(&self, node: &Name) -> Vec<String> {
        self.host_path(node).map_or_else(Vec::new, |path| self.host_keys_at(&path))
    }

    /// The keys recorded for a host.
    pub fn host_keys_at(&self, path: &HostPath) -> Vec<String> {
        let recorded = self.objects.known_hosts.get(path).and_then(|node| self.objects.host_keys.get(node));
        recorded.map_or_else(Vec::new, |recorded| recorded.keys.clone())
    }

    pub(crate) fn record_host_key(&mut self, node: &Name, path: &HostPath, key: &str) -> Outcome {
        let now = self.host_path(node).ok_or_else(|| Rejection::not_found("host", node))?;
        if now != *path {
            return Err(Rejection::conflict(format!(
                "host `{node}` has another address or other jump hosts now"
            )));
        }
        let known = self.host_keys_at(path);
        if !known.is_empty() {
            return Ok(Reply::HostKeys(known));
        }
        let keys = vec![key.to_string()];
        crate::releases::versioned::compare_keys(self, node, &keys);
        self.put_host_keys(node, path.clone(), keys.clone());
        self.keep_pool_keys(node);
        self.record(Actor::System, NewFact::new(FactType::HostKeyRecorded).host(node));
        self.notify(Notice::HostKeys(node.clone()));
        Ok(Reply::HostKeys(keys))
    }

    pub(crate) fn set_host_keys(&mut self, origin: &Origin, node: &Name, keys: &[String]) -> Outcome {
        let path = self.host_path(node).ok_or_else(|| Rejection::not_found("host", node))?;
        if keys.len() > HOST_KEYS_MAX || keys.iter().any(|key| key.len() > 4096) {
            return Err(State::too_many(format!("at most {HOST_KEYS_MAX} keys of up to 4096 bytes")));
        }
        crate::releases::versioned::compare_keys(self, node, keys);
        crate::identity::versioned::note_new_keys(self, &path, keys);
        self.forget_host_keys(node);
        let kind = if keys.is_empty() {
            // Revoke the keys for the identity check, too. Otherwise the host could make a revoked key trusted again by presenting it.
            crate::identity::versioned::revoke_keys(self, node);
            FactType::HostKeyForgotten
        } else {
            self.put_host_keys(node, path, keys.to_vec());
            FactType::HostKeySet
        };
        self.keep_pool_keys(node);
        self.record(origin.clone(), NewFact::new(kind).host(node));
        self.notify(Notice::HostKeys(node.clone()));
        Ok(Reply::HostKeys(keys.to_vec()))
    }

    pub(crate) fn forget_host_keys(&mut self, node: &Name) {
        // The keys may be stored with another node of the same host, so delete them there too.
        if let Some(holder) =
            self.host_path(node).and_then(|path| self.objects.known_hosts.get(&path).cloned())
        {
            self.take_host_keys_of(&holder);
        }
    }

    /// The hosts for which this key is recorded. Reads all recorded keys.
    pub(crate) fn paths_with_key(&self, key: &str) -> impl Iterator<Item = &HostPath> {
        let recorded = self.objects.host_keys.iter().map(|(_, recorded)| recorded);
        recorded
            .filter(move |recorded| recorded.keys.iter().any(|known| known == key))
            .map(|recorded| &recorded.path)
    }

    /// Stores keys with a node. A node holds the keys of only one host, so if it had those of another one, they move to
    /// another node.
    pub(crate) fn put_host_keys(&mut self, node: &Name, path: HostPath, keys: Vec<String>) {
        let left = self.hold_host_keys(node, path, keys);
        self.pass_on_host_keys(left);
    }

    /// Stores keys under a host's name, and returns the keys that were stored there before.
    fn hold_host_keys(&mut self, node: &Name, path: HostPath, keys: Vec<String>) -> Option<RecordedKeys> {
        let left = self.take_host_keys_of(node);
        self.objects.known_hosts.insert(path.clone(), node.clone());
        self.objects.host_keys.insert(node.clone(), RecordedKeys { path, keys });
        left
    }

    pub(crate) fn take_host_keys_of(&mut self, node: &Name) -> Option<RecordedKeys> {
        let recorded = self.objects.host_keys.remove(node)?;
        self.objects.known_hosts.remove(&recorded.path);
        Some(RecordedKeys::clone(&recorded))
    }

    /// Gives keys that no node holds any more to other nodes of the same hosts. If a host has no node left, its keys are
    /// deleted.
    ///
    /// Looks once at each node with one of the addresses, however many keys there are. A node that gets keys may still have
    /// held those of the host that it was before. These have to move as well, in the next round. This ends, because each
    /// node that gets keys holds the right ones from then on.
    pub(crate) fn pass_on_host_keys(&mut self, left: impl IntoIterator<Item = RecordedKeys>) {
        let by_path = |recorded: RecordedKeys| (recorded.path, recorded.keys);
        let mut left: BTreeMap<HostPath, Vec<String>> = left.into_iter().map(by_path).collect();
        while !left.is_empty() {
            let mut next = BTreeMap::new();
            for node in self.nodes_with_address_of(left.keys()) {
                if let Some(path) = self.host_path(&node)
                    && let Some(keys) = left.remove(&path)
                {
                    next.extend(self.hold_host_keys(&node, path, keys).map(by_path));
                }
                if left.is_empty() {
                    break;
                }
            }
            left = next;
        }
    }

    /// The nodes whose own address is that of one of these hosts. Their jump hosts are not compared.
    fn nodes_with_address_of<'a>(&self, paths: impl Iterator<Item = &'a HostPath>) -> Vec<Name> {
        let ends = paths.filter_map(|path| path.0.last());
        // The port may be that of the node or that of its SSH profile.
        let addresses: BTreeSet<(String, Option<u16>)> =
            ends.flat_map(|(host, port)| [(host.clone(), Some(*port)), (host.clone(), None)]).collect();
        let nodes = addresses.iter().filter_map(|address| self.objects.nodes_at.get(address));
        nodes.flatten().cloned().collect()
    }

    pub(crate) fn index_host_keys(&mut self) {
        for (node, recorded) in self.objects.host_keys.iter() {
            self.objects.known_hosts.insert(recorded.path.clone(), node.clone());
        }
    }
}
