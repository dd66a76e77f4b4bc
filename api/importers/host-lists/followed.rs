//! Reads the inventory that a cluster follows. No person looks at it first, and a host that it lacks is deleted. So a text that
//! may be an error message is refused, and the answer says what could not be read.
//!
//! One rule holds for all formats: a skipped entry deletes no host. If its name can be read, it is in [`Answer::unusable`], which
//! protects that host. Otherwise it sets [`Answer::is_partial`], which protects all hosts.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use crate::discovery;
use crate::error::Error;
use crate::files::File;
use crate::host::{GROUP_LABEL, Host, LABEL_VALUE_BYTES_MAX, LABELS_MAX};
use crate::notes::{Notes, SubjectKind};
use crate::pasted::{Listing, Wanted, check_hostname, read_any_format};

/// What scripts print for a missing value. These are valid host names, so only a whole address is compared with them.
const MISSING_VALUES: [&str; 3] = ["none", "null", "undefined"];

/// Selects the hosts and labels that a cluster takes from its inventory.
#[derive(Default)]
pub struct Choice {
    /// If this is set, only the hosts of this group are taken.
    pub group: Option<String>,
    /// Only these labels are taken, in addition to the labels for groups. If the list is empty, all labels are taken.
    pub labels: Vec<String>,
    /// Whether the SSH profile of the hosts has a jump host.
    pub has_jump_host: bool,
}

/// The result of reading an inventory.
#[derive(Default, Debug)]
pub struct Answer {
    /// The hosts, keyed by their names in the inventory, in lower case.
    pub hosts: BTreeMap<String, Listed>,
    /// The names of hosts that are listed, but can't be used as they are listed now.
    pub unusable: BTreeSet<String>,
    /// Whether the format gives SSH ports. The ports of Prometheus's targets belong to exporters, so they do not count.
    pub has_ports: bool,
    /// Whether some lines could not be read. Such a line may list any host.
    pub is_partial: bool,
    /// What was left out, with one line for each reason. It names no host outside of the chosen group.
    pub remarks: Vec<String>,
}

/// A host of an inventory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listed {
    /// A host name or an IP address.
    pub hostname: String,
    /// The port of SSH.
    pub port: Option<u16>,
    /// The host's labels. There are fewer than `LABELS_MAX`, so that the caller can add one.
    pub labels: BTreeMap<String, String>,
}

/// Reads any format. No file and no environment variable is read.
///
/// # Errors
/// The text is not an inventory. The message quotes no value.
pub fn read(bytes: &[u8], choice: &Choice) -> Result<Answer, Error> {
    let file = File::pasted(&rscaler_util::text::decode_lossy(bytes));
    if file.text.trim_start().starts_with('<') {
        return Err(Error::Markup);
    }
    let mut notes = Notes::default();
    let is_discovery = discovery::is_discovery(&file);
    let listing = if is_discovery {
        Listing::by_name(discovery::read(&file, &mut notes)?)
    } else {
        read_any_format(&file, Wanted::Labels(&choice.labels), &mut notes)?
    };
    let mut answer = Answer { has_ports: !is_discovery, ..Answer::default() };
    let mut of_chosen = Notes::default();
    let mut readable = 0;
    for (place, mut host) in listing.hosts {
        if let Err(why) = check_address(&host) {
            let is_garbled = listing.known_by == SubjectKind::Name && is_named_by_address(&host);
            notes.classify(&place, if is_garbled { SubjectKind::GarbledName } else { listing.known_by });
            notes.leave_out_of(host.groups().into_iter().chain(host.cluster.as_deref()), &place, why);
            continue;
        }
        readable += 1;
        if !choice.takes(&host) {
            // Ansible treats names that differ in case as different groups, so the host is not added. But it is not deleted either,
            // because the difference may be a typing error.
            if choice.differs_only_in_case(&host) {
                of_chosen.leave_out(&host.name, "its group differs from `group` in upper and lower case");
            } else if notes.possibly_listed().contains(&host.name.to_lowercase()) {
                of_chosen.leave_out(&place, "its group can't be read");
            }
            continue;
        }
        let name = host.name.to_lowercase();
        if name.len() > LABEL_VALUE_BYTES_MAX {
            notes.classify(&place, listing.known_by);
            of_chosen.leave_out(&place, "its name is too long");
        } else if host.login.jump.is_some() && !choice.has_jump_host {
            of_chosen
                .leave_out(&host.name, "it needs a jump host, and the cluster's `ssh_profile` has no `jump`");
        } else if let Entry::Vacant(entry) = answer.hosts.entry(name) {
            host.labels.retain(|(key, _)| choice.keeps(key));
            let labels = host.safe_labels(LABELS_MAX - 1, &mut of_chosen);
            entry.insert(Listed { hostname: host.hostname, port: host.port, labels });
        } else {
            of_chosen.leave_out(&host.name, "it is listed again, and only the first counts");
        }
    }
    for (subject, why) in of_chosen.subjects_left_out() {
        notes.leave_out_of(choice.group.as_deref(), subject, why);
    }
    answer.unusable.clone_from(notes.possibly_listed());
    let mut unreadable = 0;
    for (subject, _) in notes.subjects_left_out() {
        match notes.kind_of(subject) {
            SubjectKind::Name => {
                answer.unusable.insert(subject.to_lowercase());
            }
            SubjectKind::Line | SubjectKind::GarbledName => unreadable += 1,
            SubjectKind::Comment => {}
        }
    }
    answer.is_partial = unreadable > 0;
    answer.remarks = notes.left_out_briefly();
    if unreadable >= readable && !answer.remarks.is_empty() {
        return Err(Error::MostlyUnreadable { remarks: answer.remarks });
    }
    if let Some(group) = choice.group.as_deref().filter(|group| *group != "all") {
        answer.remarks = remarks_for(group, &notes);
    }
    Ok(answer)
}

/// Returns whether the host has no name other than its address. Case is ignored, because OpenSSH lowercases an address but not a name.
fn is_named_by_address(host: &Host) -> bool {
    host.alias().is_none_or(|alias| alias.eq_ignore_ascii_case(&host.hostname))
}

fn check_address(host: &Host) -> Result<(), &'static str> {
    if is_named_by_address(host) && MISSING_VALUES.iter().any(|word| host.hostname.eq_ignore_ascii_case(word))
    {
        return Err("this word stands for a missing value, not for a host");
    }
    check_hostname(&host.hostname)
}

/// Returns the remarks for one group without naming hosts of other groups. The cluster's viewers read the remarks, and other groups may
/// belong to other people.
fn remarks_for(group: &str, notes: &Notes) -> Vec<String> {
    let mut shown = Notes::default();
    for (subject, why) in notes.subjects_left_out() {
        if notes.concerns(subject, group) {
            shown.leave_out(subject, why);
            continue;
        }
        // An unreadable entry is mentioned, because it blocks deletions. Its reason and a garbled name are not shown, because they may
        // quote the entry.
        let place = match notes.kind_of(subject) {
            SubjectKind::Line => subject,
            SubjectKind::GarbledName => "An entry",
            SubjectKind::Name | SubjectKind::Comment => continue,
        };
        shown.leave_out(place, "it can't be read, and may belong to another group");
    }
    shown.left_out_briefly()
}

impl Choice {
    fn takes(&self, host: &Host) -> bool {
        self.group.as_deref().is_none_or(|group| {
            group == "all" || host.cluster.as_deref() == Some(group) || host.groups().contains(group)
        })
    }

    fn differs_only_in_case(&self, host: &Host) -> bool {
        let Some(wanted) = self.group.as_deref().map(str::to_lowercase) else { return false };
        host.groups().into_iter().chain(host.cluster.as_deref()).any(|group| group.to_lowercase() == wanted)
    }

    fn keeps(&self, label: &str) -> bool {
        self.labels.is_empty()
            || label.starts_with(GROUP_LABEL)
            || self.labels.iter().any(|kept| kept == label)
    }
}
