//! The hosts, groups and variables of an inventory, whatever its format.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::error::InventoryError;
use crate::address;
use crate::error::Error;
use crate::host::check_count;

/// The group that contains all others.
pub(super) const ALL: &str = "all";
/// The group of the hosts that are in no other.
pub(super) const UNGROUPED: &str = "ungrouped";
/// Limit (Inventories): The depth to which Ansible groups may be nested.
const DEPTH_MAX: usize = 32;
/// One host may be in at most this many groups, including their parents.
const GROUPS_MAX: usize = 256;
/// Limits the total number of groups and variables that are assigned to hosts, because one short line with a range can assign many.
const ENTRIES_MAX: usize = 2_000_000;

/// The value of a variable. It has no `Debug`, because it may be a password.
#[derive(Clone)]
pub(super) enum Value {
    Null,
    /// A text, a number or a boolean as it was typed.
    Text(String),
    /// The ciphertext of Ansible Vault.
    Encrypted(String),
    /// A list or a map.
    Structure,
}

pub(super) struct Variable {
    pub(super) value: Value,
    /// The file and the line that set it.
    pub(super) place: String,
}

pub(super) type Variables = BTreeMap<Rc<str>, Rc<Variable>>;

#[derive(Default)]
pub(super) struct Inventory {
    /// The hosts, in the order in which the files list them.
    pub(super) hosts: Vec<Member>,
    groups: BTreeMap<Rc<str>, Group>,
    positions: BTreeMap<String, usize>,
    entries: usize,
}

/// A host of the inventory.
pub(super) struct Member {
    pub(super) name: String,
    /// The groups that list it, in the order of the files.
    groups: Vec<Rc<str>>,
    pub(super) variables: Variables,
}

#[derive(Default)]
struct Group {
    parents: BTreeSet<Rc<str>>,
    variables: Variables,
    priority: Option<i64>,
    is_defined: bool,
    /// The file and line that first name the group.
    place: String,
}

/// The groups of a host.
pub(super) struct Membership<'a> {
    /// All groups with their variables. Those of a later group override those of an earlier one.
    pub(super) groups: Vec<(&'a str, &'a Variables)>,
    /// The host's groups that are not a parent of another of its groups, in the order of the files.
    pub(super) innermost: Vec<&'a str>,
}

impl Inventory {
    pub(super) fn new() -> Inventory {
        let mut inventory = Inventory::default();
        inventory.define_group(ALL, "");
        inventory.define_group(UNGROUPED, "");
        inventory
    }

    pub(super) fn define_group(&mut self, name: &str, place: &str) {
        self.group(name, place).is_defined = true;
    }

    pub(super) fn add_child(&mut self, parent: &str, child: &str, place: &str) {
        self.group(child, place).parents.insert(parent.into());
    }

    pub(super) fn set_group_variable(
        &mut self,
        group: &str,
        name: &str,
        variable: Variable,
    ) -> Result<(), Error> {
        let place = &variable.place;
        let group = self.group(group, place);
        if name == "ansible_group_priority" {
            let priority = if let Value::Text(text) = &variable.value { text.parse().ok() } else { None };
            group.priority = Some(priority.ok_or_else(|| InventoryError::InvalidPriority.at(place))?);
        } else {
            group.variables.insert(name.into(), Rc::new(variable));
        }
        Ok(())
    }

    /// Adds the hosts of a pattern such as `web[01:20]:2222` to a group.
    pub(super) fn add_hosts(
        &mut self,
        pattern: &str,
        group: &str,
        variables: &Variables,
        place: &str,
    ) -> Result<(), Error> {
        let invalid_address = |error| InventoryError::Address(error).at(place);
        let (pattern, port) = address::split_port(pattern).map_err(invalid_address)?;
        let group: Rc<str> = group.into();
        for name in address::expand(pattern).map_err(invalid_address)? {
            let position = *self.positions.entry(name.clone()).or_insert(self.hosts.len());
            if position == self.hosts.len() {
                check_count(position + 1, place)?;
                // Ansible only takes this port where a host is first listed.
                let port = port
                    .map(|port| Variable { value: Value::Text(port.to_string()), place: place.to_string() });
                let variables = port.map(|port| ("ansible_port".into(), Rc::new(port))).into_iter().collect();
                self.hosts.push(Member { name, groups: Vec::new(), variables });
            }
            let host = &mut self.hosts[position];
            host.groups.push(group.clone());
            host.variables.extend(variables.clone());
            self.entries += 1 + variables.len();
            if self.entries > ENTRIES_MAX {
                return Err(InventoryError::TooManyEntries { max: ENTRIES_MAX }.at(place));
            }
        }
        Ok(())
    }

    /// The names of the variables of all groups and hosts.
    pub(super) fn variable_names(&self) -> BTreeSet<&str> {
        let of_groups = self.groups.values().map(|group| &group.variables);
        let all = of_groups.chain(self.hosts.iter().map(|host| &host.variables));
        all.flat_map(|variables| variables.keys()).map(|name| &**name).collect()
    }

    /// Checks the groups, and returns the groups of each host, in the order of [`Inventory::hosts`].
    pub(super) fn memberships(&self) -> Result<Vec<Membership<'_>>, Error> {
        let mut depths = BTreeMap::from([(ALL, 0)]);
        for (name, Group { is_defined, place, .. }) in &self.groups {
            if !is_defined {
                return Err(InventoryError::UndefinedGroup { group: name.to_string() }.at(place));
            }
            if self.depth(name, DEPTH_MAX, &mut depths).is_none_or(|depth| depth > DEPTH_MAX) {
                return Err(
                    InventoryError::ParentsTooDeep { group: name.to_string(), max: DEPTH_MAX }.at(place)
                );
            }
        }
        self.hosts.iter().map(|host| self.membership(host, &depths)).collect()
    }

    fn group(&mut self, name: &str, place: &str) -> &mut Group {
        self.groups
            .entry(name.into())
            .or_insert_with(|| Group { place: place.to_string(), ..Group::default() })
    }

    /// Returns the length of the longest path from `all` to a group, or `None` if that needs more than `left` levels of recursion.
    fn depth<'a>(
        &'a self,
        name: &'a str,
        left: usize,
        known: &mut BTreeMap<&'a str, usize>,
    ) -> Option<usize> {
        if let Some(depth) = known.get(name) {
            return Some(*depth);
        }
        let left = left.checked_sub(1)?;
        let mut depth = 1;
        for parent in &self.groups[name].parents {
            depth = depth.max(1 + self.depth(parent, left, known)?);
        }
        known.insert(name, depth);
        Some(depth)
    }

    fn membership<'a>(
        &'a self,
        host: &'a Member,
        depths: &BTreeMap<&str, usize>,
    ) -> Result<Membership<'a>, Error> {
        let mut names = BTreeSet::from([ALL, UNGROUPED]);
        let mut innermost: Vec<&str> =
            host.groups.iter().map(|name| &**name).filter(|name| names.insert(*name)).collect();
        let mut parents = BTreeSet::new();
        let mut waiting = innermost.clone();
        while let Some(name) = waiting.pop() {
            for parent in &self.groups[name].parents {
                parents.insert(&**parent);
                if names.insert(&**parent) {
                    waiting.push(&**parent);
                }
            }
            if names.len() > GROUPS_MAX {
                return Err(Error::TooManyGroups { host: host.name.clone(), max: GROUPS_MAX });
            }
        }
        innermost.retain(|name| !parents.contains(name));
        if innermost.is_empty() {
            innermost.push(UNGROUPED);
        } else {
            names.remove(UNGROUPED);
        }
        let mut groups: Vec<_> = names.into_iter().map(|name| (name, &self.groups[name].variables)).collect();
        groups
            .sort_by_cached_key(|(name, _)| (depths[name], self.groups[*name].priority.unwrap_or(1), *name));
        Ok(Membership { groups, innermost })
    }
}
