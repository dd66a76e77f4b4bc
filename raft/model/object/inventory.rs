//! The inventory that a cluster follows, and what its last reading has found.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Kind;
use super::action::is_free_variable;
use super::counter::options::check_header;
use crate::{Credential, DAY, Elapsed, Name, References, ValidationErrors, Value, level, stored};

/// An inventory may have at most this many headers, environment variables and entries of `keep_labels`.
const PARTS_MAX: usize = 64;

/// A list of hosts that is kept elsewhere.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FollowedInventory {
    /// Where the list comes from.
    pub source: InventorySource,
    /// Only the hosts of this group become nodes.
    pub group: Option<String>,
    /// The inventory's variables that become labels of the nodes. The list is empty only in objects of 0.5.0 and earlier,
    /// where all variables do until the upgrade has listed them.
    pub keep_labels: Vec<String>,
    /// The SSH profile of the nodes.
    pub ssh_profile: Option<Name>,
    /// The time between two readings.
    pub interval: Duration,
    /// How long one reading may take.
    pub timeout: Duration,
}

/// How the leader gets the text of an inventory.
#[stored(variants = 2, fields = 9)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum InventorySource {
    /// The inventory is the response to an HTTP GET request.
    Url {
        /// The URL, which starts with `http://` or `https://`.
        url: String,
        /// The user for basic authentication.
        username: Option<String>,
        /// That user's password.
        password: Option<Credential>,
        /// A bearer token.
        token: Option<Credential>,
        /// Further headers of the request.
        headers: BTreeMap<String, Value>,
        /// The certificates to trust instead of the system's, in PEM.
        ca: Option<Value>,
    },
    /// A script prints it.
    Script {
        /// The script. It is called with the argument `--list`, as Ansible would call it.
        script: Value,
        /// Its environment variables.
        env: BTreeMap<String, Value>,
        /// The node on which the script runs. With `None`, it runs in a sandbox on the leader.
        node: Option<Name>,
    },
}

impl FollowedInventory {
    /// The label of a node that belongs to the inventory. Its value is the host's name there.
    pub const HOST: &str = "inventory-host";
    /// The only entry of `keep_labels` if no variable becomes a label. The labels of groups are always kept.
    pub const ONLY_GROUPS: &str = "group.*";
    /// The field of the password in documents.
    pub const PASSWORD: &str = "follow/password";
    /// The field of the token in documents.
    pub const TOKEN: &str = "follow/token";

    pub(super) fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        let InventorySource::Url { password, token, .. } = &self.source else { return Vec::new() };
        vec![(Self::PASSWORD, password.as_ref()), (Self::TOKEN, token.as_ref())]
    }

    /// Returns the credentials, in the order of [`FollowedInventory::credentials`].
    pub(super) fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        let InventorySource::Url { password, token, .. } = &mut self.source else { return Vec::new() };
        vec![password, token]
    }

    pub(super) fn refer(&self, references: &mut References) {
        if let Some(profile) = &self.ssh_profile {
            references.add("/follow/ssh_profile", Kind::SshProfile, profile);
        }
        match &self.source {
            InventorySource::Url { headers, ca, .. } => {
                for (name, value) in headers {
                    references.value(format!("/follow/headers/{name}"), value);
                }
                if let Some(ca) = ca {
                    references.value("/follow/ca", ca);
                }
            }
            InventorySource::Script { script, env, node } => {
                references.value("/follow/script", script);
                for (name, value) in env {
                    references.value(format!("/follow/env/{name}"), value);
                }
                if let Some(node) = node {
                    references.add("/follow/node", Kind::Node, node);
                }
            }
        }
    }

    pub(super) fn check(&self, all: &mut ValidationErrors) {
        let mut errors = ValidationErrors::default();
        self.source.check(&mut errors);
        if let Some(group) = &self.group {
            errors.word("/group", group);
        }
        errors.require(self.keep_labels.len() <= PARTS_MAX, "/keep_labels", "at most 64 names");
        errors.duration("/interval", self.interval, Duration::from_secs(1), DAY);
        errors.duration("/timeout", self.timeout, Duration::from_secs(1), Duration::from_secs(600));
        for (pointer, detail) in errors.found {
            all.fail(&format!("/follow{pointer}"), detail);
        }
    }
}

impl InventorySource {
    fn check(&self, errors: &mut ValidationErrors) {
        match self {
            InventorySource::Url { url, username, password, token, headers, .. } => {
                errors.http_url(url, "https://cmdb.example.org/hosts.json");
                if let Some(username) = username {
                    errors.word("/username", username);
                }
                errors.require(
                    username.is_some() || password.is_none(),
                    "/username",
                    "a password needs this",
                );
                errors.require(username.is_none() || token.is_none(), "/token", "give this or `username`");
                errors.require(headers.len() <= PARTS_MAX, "/headers", "at most 64");
                for (name, value) in headers.iter().take(PARTS_MAX) {
                    check_header(errors, name, value);
                    let is_twice =
                        name.eq_ignore_ascii_case("authorization") && (username.is_some() || token.is_some());
                    errors.require(!is_twice, "/headers", "`token` and `username` set `Authorization`");
                }
            }
            InventorySource::Script { script, env, .. } => {
                errors.script("/script", script);
                errors.require(env.len() <= PARTS_MAX, "/env", "at most 64 variables");
                for name in env.keys().filter(|name| *name != "PATH" && !is_free_variable(name)) {
                    let name = name.escape_debug();
                    errors.fail("/env", format!("`{name}` can't be the name of a variable here"));
                }
            }
        }
    }
}

/// The result of the leader's last comparison of a cluster with the tag or inventory that the cluster follows.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FollowReport {
    /// The number of hosts in the last answer that could be read. It is `None` until there is such an answer.
    pub listed: Option<u32>,
    /// Why the last reading has failed.
    pub failure: Option<String>,
    /// Why the inventory's answer is not trusted. No host is deleted because of such an answer.
    pub doubt: Option<String>,
    /// The nodes that are missing from the untrusted answer. A person can delete them.
    pub missing: Vec<Name>,
    /// Why some nodes could not be created, changed or deleted.
    pub refused: Vec<String>,
    /// The hosts and labels of the answer that were left out, with the reasons.
    pub remarks: Vec<String>,
    /// The keys of the labels that the inventory has set. It removes only these labels, and never those that people have set.
    pub label_keys: BTreeSet<String>,
    /// The SSH profile that was given to the nodes. If the cluster later names a new profile, nodes that have a different one than this
    /// keep theirs.
    pub ssh_profile: Option<Name>,
    /// The number of hosts that the inventory had before each recent decrease, with the time of that decrease.
    #[since(level::INVENTORIES)]
    pub earlier_sizes: Vec<(Elapsed, u32)>,
    /// The names in the inventory of machines that scaling has launched. They stay here for as long as they are listed.
    #[since(level::INVENTORIES)]
    pub launched: BTreeSet<String>,
}

impl FollowReport {
    /// A report may have at most this many bytes. This is enough for the names of 10,000 missing nodes.
    pub const BYTES_MAX: usize = crate::MIB;
}
