//! Machine profiles: machines that do not come from EC2.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::action::is_free_variable;
use super::node::host::check as check_host;
use super::{Kind, KindInfo, ObjectContent};
use crate::level::SCALING;
use crate::{KIB, Machine, MachineFacts, Name, References, ValidationErrors, Value, stored};

/// Limit (Machine scripts): The size of one machine profile. A script in a stored file is not counted.
const PROFILE_BYTES_MAX: usize = 256 * KIB;
/// Limit (Machine scripts): The number of a machine profile's environment variables, of its zones, and of its types.
const PARTS_MAX: usize = 64;

/// Where the machines of nodes come from, and where the scripts run that manage them.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineProfile {
    /// The hosts, or the scripts that make them.
    pub supply: Supply,
    /// The node on which the scripts run. `None` runs them confined on a peer.
    pub node: Option<Name>,
    /// Whether they run as root on that node.
    pub sudo: bool,
    /// Environment variables for all scripts.
    pub env: BTreeMap<String, Value>,
    /// How long one script may take.
    pub timeout: Duration,
}

/// How a [`MachineProfile`] gets machines.
#[stored(variants = 2, fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Supply {
    /// Machines come from a pool of standby hosts. Each host is assigned to one node at a time.
    Pool {
        /// The hosts of the pool, each written as `HOST` or `HOST:PORT`.
        hosts: Vec<String>,
        /// This script runs before a host is used.
        start: Option<Value>,
        /// This script runs before a host returns to the pool.
        stop: Option<Value>,
    },
    /// Scripts that manage machines at any provider.
    Scripts {
        /// Orders one machine.
        create: Value,
        /// Prints all machines.
        list: Value,
        /// Deletes one machine.
        delete: Value,
        /// The places over which machines are spread.
        zones: Vec<String>,
        /// The types that are tried, in order.
        types: Vec<String>,
    },
}

impl MachineProfile {
    /// The host name and the SSH port of an entry of a pool.
    pub fn address(host: &str) -> (&str, Option<u16>) {
        let with_port = host.rsplit_once(':').filter(|(name, _)| !name.contains(':') || name.ends_with(']'));
        match with_port.and_then(|(name, port)| Some((name, port.parse().ok().filter(|port| *port > 0)?))) {
            Some((name, port)) => (name.trim_matches(['[', ']']), Some(port)),
            None => (host, None),
        }
    }

    /// Returns whether two addresses may refer to the same host. An address without a port matches any port, because its port comes from
    /// an SSH profile.
    pub fn may_be_same((one, port): (&str, Option<u16>), (other, other_port): (&str, Option<u16>)) -> bool {
        one.trim_end_matches('.').eq_ignore_ascii_case(other.trim_end_matches('.'))
            && port.zip(other_port).is_none_or(|(port, other)| port == other)
    }

    /// Whether its machines are standby hosts.
    pub fn is_pool(&self) -> bool {
        matches!(self.supply, Supply::Pool { .. })
    }

    fn scripts(&self) -> Vec<(&'static str, &Value)> {
        match &self.supply {
            Supply::Pool { start, stop, .. } => {
                let start = start.iter().map(|script| ("/start", script));
                start.chain(stop.iter().map(|script| ("/stop", script))).collect()
            }
            Supply::Scripts { create, list, delete, .. } => {
                vec![("/create", create), ("/list", list), ("/delete", delete)]
            }
        }
    }
}

impl ObjectContent for MachineProfile {
    fn info() -> KindInfo {
        let names = &["machine-profile", "machine-profiles"];
        KindInfo { names, level: SCALING, bytes_max: PROFILE_BYTES_MAX, refers: true }
    }

    fn refer(&self, references: &mut References) {
        if let Some(node) = &self.node {
            references.add("/node", Kind::Node, node);
        }
        for (pointer, script) in self.scripts() {
            references.value(pointer, script);
        }
        for (name, value) in &self.env {
            references.value(format!("/env/{name}"), value);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.scripts().into_iter().for_each(|(pointer, script)| errors.script(pointer, script));
        errors.duration("/timeout", self.timeout, Duration::from_secs(1), Duration::from_secs(3600));
        errors.require(
            !self.sudo || self.node.is_some(),
            "/sudo",
            "a script on a peer is never root: name a `node`",
        );
        errors.require(self.env.len() <= PARTS_MAX, "/env", "at most 64 variables");
        for name in self.env.keys().filter(|name| *name != "PATH" && !is_free_variable(name)) {
            errors.fail("/env", format!("`{}` can't be the name of a variable here", name.escape_debug()));
        }
        match &self.supply {
            Supply::Pool { hosts, .. } => check_pool(hosts, errors),
            Supply::Scripts { zones, types, .. } => {
                for (pointer, names) in [("/zones", zones), ("/types", types)] {
                    let fit = names.len() <= PARTS_MAX && names.iter().all(|name| is_zone_or_type(name));
                    errors.require(fit, pointer, "a list of at most 64 names, each without commas");
                }
            }
        }
    }
}

fn is_zone_or_type(name: &str) -> bool {
    (1..=100).contains(&name.len()) && !name.contains([',', '\0'])
}

fn check_pool(hosts: &[String], errors: &mut ValidationErrors) {
    errors.require((1..=MachineFacts::LIST_MAX).contains(&hosts.len()), "/pool", "give 1 to 256 hosts");
    for (position, host) in hosts.iter().enumerate().take(MachineFacts::LIST_MAX) {
        let at = format!("/pool/{position}");
        let address = MachineProfile::address(host);
        let is_right = host.len() <= Machine::TEXT_BYTES_MAX && check_host(address.0).is_ok();
        errors.require(
            is_right,
            &at,
            "write one host name or address, such as `10.0.0.21` or `10.0.0.21:2222`",
        );
        let is_new = !hosts[..position]
            .iter()
            .any(|earlier| MachineProfile::may_be_same(MachineProfile::address(earlier), address));
        errors.require(
            is_new,
            &at,
            "this host is in the pool already; hosts with one address each need a port",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_of_a_pool_may_have_a_port_and_nothing_else() {
        let hosts = ["a", "a:22", "::1", "[::1]:22", "A:23", "ops@b", "b:0", "b, c"].map(String::from);
        let expected = [("a", None), ("a", Some(22)), ("::1", None), ("::1", Some(22))];
        assert_eq!([0, 1, 2, 3].map(|at| MachineProfile::address(&hosts[at])), expected);
        let mut errors = ValidationErrors::default();
        check_pool(&hosts, &mut errors);
        let wrong: Vec<_> = errors.found.iter().map(|(pointer, _)| pointer.as_str()).collect();
        assert_eq!(wrong, ["/pool/1", "/pool/3", "/pool/4", "/pool/5", "/pool/6", "/pool/7"]);
    }
}
