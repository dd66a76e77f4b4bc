//! Finds the options of a host as OpenSSH does: it goes through all blocks that match, and the first value of an option wins.

use std::collections::{BTreeMap, BTreeSet};

use super::error::HostError;
use super::expand;
use super::parse::{Condition, Config, Criterion};
use crate::address::is_ip;
use crate::error::Error;
use crate::files::Origin;
use crate::notes::Notes;

/// Limits the work for one configuration: the patterns and options of each block, times the hosts that it is tried for.
const COMPARISONS_MAX: usize = 50_000_000;

/// The options of one host.
#[derive(Default)]
pub(super) struct Options {
    values: BTreeMap<&'static str, String>,
    /// Unlike other options, `IdentityFile` may be given several times, and all its values are used.
    pub(super) keys: Vec<String>,
}

impl Options {
    pub(super) fn get(&self, option: &str) -> Option<&str> {
        self.values.get(option).map(String::as_str)
    }

    pub(super) fn set(&mut self, option: &'static str, value: &str) {
        let is_taken = match option {
            "identityfile" => {
                self.keys.push(value.to_string());
                true
            }
            "proxyjump" => self.get("proxycommand").is_some(),
            "proxycommand" => self.get("proxyjump").is_some_and(|jump| !jump.eq_ignore_ascii_case("none")),
            _ => false,
        };
        if !is_taken {
            self.values.entry(option).or_insert_with(|| value.to_string());
        }
    }

    /// Whether OpenSSH would ask DNS for the full name.
    pub(super) fn canonicalizes(&self) -> bool {
        self.get("canonicalizehostname")
            .is_some_and(|value| !["no", "false"].contains(&value.to_lowercase().as_str()))
    }

    fn hostname(&self, alias: &str, origin: Origin) -> Result<String, HostError> {
        let hostname = expand(self.get("hostname").unwrap_or("%h"), &[('h', alias)], origin)?;
        Ok(if is_ip(&hostname) { hostname } else { hostname.to_lowercase() })
    }
}

/// A configuration with an index, so that a host is not compared with the blocks of ten thousand others.
pub(super) struct Lookup<'a> {
    config: &'a Config,
    /// The positions of the blocks that can only match certain names.
    by_name: BTreeMap<&'a str, Vec<usize>>,
    /// The positions of all other blocks.
    general: Vec<usize>,
    /// The user of hosts that name none.
    pub(super) default_user: &'a str,
    pub(super) local_user: &'a str,
    pub(super) origin: Origin,
}

/// One pass through the configuration.
struct Pass<'a> {
    alias: &'a str,
    /// The name that `Host` lines are compared with. It is the alias, or the host name in the final pass.
    name: &'a str,
    is_final: bool,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(
        config: &'a Config,
        default_user: &'a str,
        local_user: &'a str,
        origin: Origin,
    ) -> Result<Self, Error> {
        let mut lookup = Lookup {
            config,
            by_name: BTreeMap::new(),
            general: Vec::new(),
            default_user,
            local_user,
            origin,
        };
        let mut names_of: Vec<Option<&BTreeSet<String>>> = Vec::new();
        let mut comparisons = 0;
        for (position, block) in config.blocks.iter().enumerate() {
            let (own, patterns) = match &block.condition {
                Condition::Always => (None, 1),
                Condition::Host(host) => (
                    host.wildcards.is_empty().then_some(&host.names),
                    1 + host.wildcards.len() + host.negated.len(),
                ),
                Condition::Match { criteria, .. } => (
                    None,
                    criteria
                        .iter()
                        .map(|one| 1 + one.patterns.wildcards.len() + one.patterns.negated.len())
                        .sum(),
                ),
            };
            let names = own.or_else(|| names_of[block.parent?]);
            names_of.push(names);
            comparisons +=
                names.map_or(config.aliases.len(), BTreeSet::len) * (patterns + block.options.len());
            if comparisons > COMPARISONS_MAX {
                return Err(Error::TooManyPatterns);
            }
            match names {
                Some(names) => {
                    names.iter().for_each(|name| lookup.by_name.entry(name).or_default().push(position))
                }
                None => lookup.general.push(position),
            }
        }
        Ok(lookup)
    }

    /// Adds the matching options of the configuration to `options`, which starts with those of a command line. Returns the host name.
    pub(super) fn complete(
        &self,
        alias: &str,
        options: &mut Options,
        notes: &mut Notes,
    ) -> Result<String, HostError> {
        self.apply(&Pass { alias, name: alias, is_final: false }, options, notes)?;
        let hostname = options.hostname(alias, self.origin)?;
        if self.config.has_final || options.canonicalizes() {
            self.apply(&Pass { alias, name: &hostname, is_final: true }, options, notes)?;
        }
        Ok(hostname)
    }

    fn apply(&self, pass: &Pass<'_>, options: &mut Options, notes: &mut Notes) -> Result<(), HostError> {
        let mut positions = self.general.clone();
        positions.extend(self.by_name.get(pass.name).into_iter().flatten());
        positions.sort_unstable();
        let mut applied = Vec::new();
        for position in positions {
            let block = &self.config.blocks[position];
            if block.parent.is_some_and(|parent| applied.binary_search(&parent).is_err()) {
                continue;
            }
            let applies = match &block.condition {
                Condition::Always => true,
                Condition::Host(patterns) => patterns.matches(pass.name),
                Condition::Match { criteria, place } => {
                    let host = if pass.is_final {
                        pass.name.to_string()
                    } else {
                        options.hostname(pass.alias, self.origin)?
                    };
                    let holds = |criterion: &Criterion| self.holds(criterion, pass, &host, options);
                    let may_hold = criteria.iter().all(|criterion| holds(criterion) != Some(false));
                    let unknown = criteria.iter().find(|criterion| holds(criterion).is_none());
                    if may_hold && let Some(Criterion { name, .. }) = unknown {
                        let text = format!(
                            "`Match {name}` at {place} is not evaluated, so its options are not applied"
                        );
                        notes.remark(pass.alias, &text);
                    }
                    may_hold && unknown.is_none()
                }
            };
            if applies {
                applied.push(position);
                block.options.iter().for_each(|(option, value)| options.set(option, value));
            }
        }
        Ok(())
    }

    /// Evaluates a criterion of `Match`. Returns `None` if the result depends on a command or on the circumstances of one connection.
    fn holds(&self, criterion: &Criterion, pass: &Pass<'_>, host: &str, options: &Options) -> Option<bool> {
        let patterns = &criterion.patterns;
        let holds = match criterion.name.as_str() {
            "all" => true,
            "canonical" | "final" => pass.is_final,
            "host" => patterns.matches(host),
            "originalhost" => patterns.matches(&pass.alias.to_lowercase()),
            "user" => patterns.matches(options.get("user").unwrap_or(self.default_user)),
            "localuser" => patterns.matches(self.local_user),
            "tagged" => patterns.matches(options.get("tag").unwrap_or_default()),
            _ => return None,
        };
        Some(holds != criterion.is_negated)
    }
}
