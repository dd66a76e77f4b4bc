//! Inventories in Ansible's YAML format, and the JSON of dynamic inventories.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::error::InventoryError;
use super::inventory::{Inventory, Value, Variable, Variables};
use super::tree::{self, Entry, Node};
use crate::error::Error;
use crate::files::{File, FileError, Origin};
use crate::notes::Notes;

/// Why an inventory that is a program, or the settings of one, is left out.
pub(super) const DYNAMIC: &str =
    "a dynamic inventory is not run; import what `ansible-inventory -i FILE --list --yaml` prints";
/// How deep groups may be nested in a file. With aliases, that can be deeper than the text is.
const DEPTH_MAX: usize = 32;

pub(super) fn read(file: &File, inventory: &mut Inventory, notes: &mut Notes) -> Result<(), Error> {
    let groups = tree::parse(file, notes)?;
    if groups
        .iter()
        .any(|entry| &*entry.key == "plugin" && matches!(*entry.value, Node::Scalar(Value::Text(_))))
    {
        notes.leave_out(&file.name, DYNAMIC);
        return Ok(());
    }
    let meta = child(&groups, "_meta");
    if meta.is_some() && file.origin == Origin::Local {
        return Err(FileError::DynamicInventory { name: file.name.clone() }.into());
    }
    let mut reader = GroupReader { file, inventory, notes };
    for group in groups.iter().filter(|group| &*group.key != "_meta") {
        reader.group(group, 0)?;
    }
    // `ansible-inventory --list` prints the variables of all hosts in one place.
    let of_hosts = meta.and_then(|meta| child(meta, "hostvars")).unwrap_or_default();
    let of_hosts: BTreeMap<&str, &Node> = of_hosts.iter().map(|entry| (&*entry.key, &*entry.value)).collect();
    for host in &mut inventory.hosts {
        let own = of_hosts.get(host.name.as_str()).and_then(|node| entries(node));
        host.variables.extend(variables(file, own.unwrap_or_default()));
    }
    Ok(())
}

/// The entries of the map under a key.
fn child<'a>(map: &'a [Entry], key: &str) -> Option<&'a [Entry]> {
    entries(&map.iter().find(|entry| &*entry.key == key)?.value)
}

/// The entries of a map as variables.
pub(super) fn variables(file: &File, entries: &[Entry]) -> Variables {
    entries.iter().map(|entry| (entry.key.clone(), Rc::new(variable(file, entry)))).collect()
}

fn variable(file: &File, entry: &Entry) -> Variable {
    let value = if let Node::Scalar(value) = &*entry.value { value.clone() } else { Value::Structure };
    Variable { value, place: file.place(entry.line) }
}

struct GroupReader<'a> {
    file: &'a File,
    inventory: &'a mut Inventory,
    notes: &'a mut Notes,
}

impl GroupReader<'_> {
    fn group(&mut self, group: &Entry, depth: usize) -> Result<(), Error> {
        let name = &*group.key;
        let place = self.file.place(group.line);
        if depth > DEPTH_MAX {
            return Err(InventoryError::GroupsTooDeep { max: DEPTH_MAX }.at(&place));
        }
        self.inventory.define_group(name, &place);
        // A dynamic inventory may give a group as the list of its hosts.
        let only_hosts = [Entry { key: "hosts".into(), ..group.clone() }];
        let is_list = matches!(*group.value, Node::List(_)) && self.file.origin == Origin::Pasted;
        let sections = if is_list { Some(&only_hosts[..]) } else { entries(&group.value) };
        let Some(sections) = sections else {
            self.notes
                .leave_out_line(&place, "a group has `hosts`, `children` and `vars`; Ansible skips this too");
            return Ok(());
        };
        for section in sections {
            let place = self.file.place(section.line);
            if !["hosts", "children", "vars"].contains(&&*section.key) {
                self.notes.leave_out_line(
                    &place,
                    "a group has `hosts`, `children` and `vars`; Ansible skips this too",
                );
                continue;
            }
            let items: Option<Vec<Entry>> = match &*section.value {
                Node::Scalar(Value::Text(_)) => bare_name(&section.value, section.line).map(|one| vec![one]),
                Node::List(names) if self.file.origin == Origin::Pasted => {
                    names.iter().map(|name| bare_name(name, section.line)).collect()
                }
                other => entries(other).map(<[Entry]>::to_vec),
            };
            let items = items.ok_or_else(|| InventoryError::EntriesNotAMap.at(&place))?;
            for item in &items {
                let place = self.file.place(item.line);
                match &*section.key {
                    "vars" => {
                        self.inventory.set_group_variable(name, &item.key, variable(self.file, item))?
                    }
                    "children" => {
                        self.group(item, depth + 1)?;
                        self.inventory.add_child(name, &item.key, &place);
                    }
                    _ => {
                        let own = entries(&item.value)
                            .ok_or_else(|| InventoryError::HostVariablesNotAMap.at(&place))?;
                        self.inventory.add_hosts(&item.key, name, &variables(self.file, own), &place)?;
                    }
                }
            }
        }
        Ok(())
    }
}

/// Reads a name without a `:` as an entry without a value.
fn bare_name(node: &Node, line: usize) -> Option<Entry> {
    let Node::Scalar(Value::Text(name)) = node else { return None };
    let value = Rc::new(Node::Scalar(Value::Null));
    Some(Entry { key: name.as_str().into(), line, value })
}

/// Returns the entries of a map. Null and an empty text count as an empty map, and any other value gives `None`.
fn entries(node: &Node) -> Option<&[Entry]> {
    match node {
        Node::Map(entries) => Some(entries),
        Node::Scalar(Value::Null) => Some(&[]),
        Node::Scalar(Value::Text(text)) if text.is_empty() => Some(&[]),
        Node::Scalar(_) | Node::List(_) => None,
    }
}
