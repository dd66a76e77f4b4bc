//! Static inventories of Ansible. The rules are those of ansible-core 2.19: its inventory plugins `ini` and `yaml`, and its
//! vars plugin `host_group_vars`.

mod connection;
mod error;
mod ini;
mod inventory;
mod scope;
mod sources;
mod tree;
mod yaml;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;

pub(crate) use self::error::InventoryError;
pub(crate) use self::ini::is_section;
use self::inventory::{ALL, Inventory, Member, Membership, UNGROUPED};
use self::scope::Scope;
pub(crate) use self::sources::begins_like_yaml;
use self::sources::{Found, Sources};
use super::error::Error;
use super::files::{File, FileError, Origin};
use super::host::{GROUP_LABEL, Host, link_jumps};
use super::notes::{Notes, SubjectKind};
use super::pasted::{Wanted, check_hostname};

/// At most this many variables become labels of a cluster that was stored without `keep_labels` by an earlier release.
const LABEL_VARIABLES_MAX: usize = 256;

/// Reads the hosts of inventories. `labels` names the variables that become labels.
pub fn read(
    paths: &[PathBuf],
    playbook_dir: Option<&Path>,
    labels: Option<&[String]>,
    notes: &mut Notes,
) -> Result<Vec<Host>, Error> {
    if let Some(directory) = playbook_dir.filter(|directory| !directory.is_dir()) {
        return Err(FileError::NotADirectory { name: directory.display().to_string() }.into());
    }
    let mut sources = Sources::default();
    let mut inventory = Inventory::new();
    for path in paths {
        sources.read(path, 0, &mut inventory, notes)?;
    }
    let files = paths.iter().filter(|path| path.as_os_str() != "-");
    let beside = files.filter_map(|path| if path.is_dir() { Some(path.as_path()) } else { path.parent() });
    let directories: Vec<&Path> = beside.chain(playbook_dir).collect();
    let labels =
        labels.unwrap_or_default().iter().map(|name| name.trim()).filter(|name| !name.is_empty()).collect();
    let mut importer = Importer {
        sources,
        group_vars: existing_subdirectories(&directories, "group_vars"),
        host_vars: existing_subdirectories(&directories, "host_vars"),
        labels,
        ..Importer::new(Origin::Local, notes)
    };
    let hosts = importer.hosts(&inventory)?;
    importer.note_unused();
    Ok(link_jumps(&hosts, notes))
}

fn existing_subdirectories(directories: &[&Path], name: &str) -> Vec<PathBuf> {
    directories.iter().map(|directory| directory.join(name)).filter(|path| path.is_dir()).collect()
}

/// Reads the hosts of an inventory that is a text, and not a file on this machine. Their groups always become labels.
pub(super) fn read_pasted(file: &File, wanted: Wanted<'_>, notes: &mut Notes) -> Result<Vec<Host>, Error> {
    let mut inventory = Inventory::new();
    if begins_like_yaml(file) {
        yaml::read(file, &mut inventory, notes)?;
    } else {
        ini::read(file, &mut inventory, notes)?;
    }
    if let Wanted::Labels(names) = wanted {
        let labels = if names.is_empty() {
            usual_labels(&inventory)
        } else {
            names.iter().map(String::as_str).collect()
        };
        return Importer { labels, ..Importer::new(Origin::Pasted, notes) }.hosts(&inventory);
    }
    let hosts = Importer::new(Origin::Pasted, notes).hosts(&inventory)?;
    // The note has only the names of the unused variables, because their values may be passwords.
    let unused: Vec<&str> =
        inventory.variable_names().into_iter().filter(|name| !connection::is_of_address(name)).collect();
    if !unused.is_empty() {
        notes.leave_out("Variables", &unused.join(", "));
    }
    Ok(hosts)
}

fn usual_labels(inventory: &Inventory) -> BTreeSet<&str> {
    let names = inventory.variable_names().into_iter();
    names.filter(|name| !is_setting(name)).take(LABEL_VARIABLES_MAX).collect()
}

/// Returns whether a variable is meant for Ansible itself. This includes such a name in capitals, which Ansible ignores, but which should
/// not become a label.
fn is_setting(name: &str) -> bool {
    name.to_lowercase().starts_with("ansible_")
}

struct Importer<'a> {
    origin: Origin,
    sources: Sources,
    group_vars: Vec<PathBuf>,
    host_vars: Vec<PathBuf>,
    /// The variables that become labels.
    labels: BTreeSet<&'a str>,
    /// The groups whose variable names have already been added to `names`.
    seen: BTreeSet<String>,
    /// The names of all variables that at least one host has.
    names: BTreeSet<Rc<str>>,
    notes: &'a mut Notes,
}

impl<'a> Importer<'a> {
    fn new(origin: Origin, notes: &'a mut Notes) -> Self {
        Importer {
            origin,
            sources: Sources::default(),
            group_vars: Vec::new(),
            host_vars: Vec::new(),
            labels: BTreeSet::new(),
            seen: BTreeSet::new(),
            names: BTreeSet::new(),
            notes,
        }
    }

    fn hosts(&mut self, inventory: &Inventory) -> Result<Vec<Host>, Error> {
        let mut hosts = Vec::new();
        for (member, membership) in inventory.hosts.iter().zip(inventory.memberships()?) {
            hosts.extend(self.host(member, &membership)?);
        }
        Ok(hosts)
    }

    /// Builds a host from its variables. Returns `None` if the host is left out.
    fn host(&mut self, member: &Member, membership: &Membership<'_>) -> Result<Option<Host>, Error> {
        let groups = &membership.groups;
        // Ansible reads `all` in all directories before any other group.
        let mut of_groups = Vec::new();
        for some in [&groups[..1], &groups[1..]] {
            for directory in &self.group_vars {
                for (name, _) in some {
                    of_groups.push((*name, self.sources.variables(directory, name, self.notes)?));
                }
            }
        }
        let of_host = self
            .host_vars
            .iter()
            .map(|directory| self.sources.variables(directory, &member.name, self.notes));
        let of_host: Vec<Rc<Found>> = of_host.collect::<Result<_, _>>()?;

        let shared =
            groups.iter().copied().chain(of_groups.iter().map(|(name, found)| (*name, &found.variables)));
        let own = [&member.variables].into_iter().chain(of_host.iter().map(|found| &found.variables));
        let unseen =
            shared.clone().filter(|(name, _)| !self.seen.contains(*name)).map(|(_, variables)| variables);
        self.names.extend(unseen.chain(own.clone()).flat_map(|variables| variables.keys().cloned()));
        self.seen.extend(groups.iter().map(|(name, _)| name.to_string()));

        let found = of_groups.iter().map(|(_, found)| found).chain(&of_host);
        let scope = Scope {
            host: &member.name,
            layers: shared.map(|(_, variables)| variables).chain(own).collect(),
            vaults: found.flat_map(|found| &found.vaults).map(String::as_str).collect(),
        };
        match connection::host(&scope, self.origin, self.notes) {
            Ok(host) => Ok(Some(self.with_groups_and_labels(host, membership, &scope))),
            Err(why) => {
                if !connection::has_address_variable(&scope) && check_hostname(&member.name).is_err() {
                    self.notes.classify(&member.name, SubjectKind::GarbledName);
                }
                self.notes.leave_out_of(groups.iter().map(|(name, _)| *name), &member.name, &why.to_string());
                Ok(None)
            }
        }
    }

    fn with_groups_and_labels(
        &mut self,
        mut host: Host,
        membership: &Membership<'_>,
        scope: &Scope<'_>,
    ) -> Host {
        host.cluster = membership.innermost.first().map(|name| name.to_string());
        if membership.innermost.len() > 1 {
            let text = format!(
                "it is in several groups, and has a label `{GROUP_LABEL}NAME` for each; a host has one cluster"
            );
            self.notes.remark(&host.name, &text);
        }
        let groups = membership.groups.iter().filter(|(name, _)| ![ALL, UNGROUPED].contains(name));
        host.labels.extend(groups.map(|(name, _)| (format!("{GROUP_LABEL}{name}"), "true".to_string())));
        for &name in &self.labels {
            let Some(setting) = scope.get(&[name]) else { continue };
            match setting.label() {
                Ok(value) => host.labels.push((name.to_string(), value)),
                Err(why) => self.notes.leave_out_of(
                    membership.groups.iter().map(|(group, _)| *group),
                    &format!("label {name}"),
                    &why.to_string(),
                ),
            }
        }
        host
    }

    /// Names the variables that had no effect.
    fn note_unused(self) {
        for name in &self.names {
            if self.labels.contains(&**name) || connection::is_read(name) {
                continue;
            }
            let why = if is_setting(name) {
                "this setting of Ansible is not imported"
            } else {
                "this variable is not imported as a label; name it in --labels to import it"
            };
            self.notes.leave_out(name, why);
        }
        for name in self.labels.iter().filter(|name| !self.names.contains(**name)) {
            self.notes.leave_out(&format!("label {name}"), "no host has this variable");
        }
    }
}
