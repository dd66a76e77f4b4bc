//! Decides which nodes an inventory adds, changes and deletes. Nothing here reads the state or waits.
//!
//! Only nodes with the label [`FollowedInventory::HOST`] belong to the inventory. All other nodes stay as they are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_command::{Change, Expect};
use rscaler_host_lists::followed::{Answer, Listed};
use rscaler_host_lists::{GROUP_LABEL, LABELS_MAX, Notes};
use rscaler_model::{
    Elapsed, FollowReport, FollowedInventory, Kind, Meta, Name, Node, Object, Spec, SshProfile, Timestamp,
};
use rscaler_state::{State, identity};
use rscaler_types::lowercase_without_accents;

use super::renames::{self, Step};
use super::sizes::Sizes;
use super::{jvms_of, one_group_each};

/// A person sets the label to this value to hand a node over to the inventory.
const HANDED_OVER: &str = "true";
const SSH_PORT: u16 = 22;
/// A report lists at most this many missing nodes, which is as many as one command can delete.
const MISSING_MAX: usize = 10_000;
const LABEL_KEYS_MAX: usize = 1024;
const LAUNCHED_MAX: usize = 1000;

/// What the comparison needs of the state.
pub(super) struct Fleet {
    cluster: Name,
    nodes: BTreeMap<Name, Arc<Object>>,
    /// The nodes that were removed from an inventory less than a day ago, by their names in the inventory, oldest first.
    gone: BTreeMap<String, Vec<(Name, Arc<Object>)>>,
    /// The nodes whose machines the control plane has made, or is making.
    machines: BTreeMap<Name, Launch>,
    ssh_profiles: BTreeMap<Name, Arc<Object>>,
    jvm_profiles: BTreeMap<Name, Arc<Object>>,
    jvms: BTreeSet<Name>,
    /// The nodes of the cluster that are in a batch, or catch up with a release.
    worked_on: BTreeSet<Name>,
    now: Elapsed,
}

/// For which cluster, and when, a machine was ordered.
struct Launch {
    cluster: Name,
    at: Timestamp,
}

/// The changes that make a cluster match an inventory's answer.
pub(super) struct Plan {
    pub(super) deletions: Vec<Change>,
    /// Each group is one change, or the changes of a rename.
    pub(super) others: Vec<Vec<Change>>,
    pub(super) report: FollowReport,
}

/// The address of a node. Nodes with the same address are the same machine.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Address {
    hostname: String,
    /// `None` if the inventory has no ports.
    port: Option<u16>,
    jump: Option<Name>,
}

#[derive(Clone, Copy)]
struct Member<'a> {
    name: &'a Name,
    object: &'a Object,
    node: &'a Node,
}

impl Fleet {
    pub(super) fn of(state: &State, cluster: &Name) -> Fleet {
        let mut gone: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for (name, object, _) in state.deleted_objects(Kind::Node) {
            if let Some(key) = object.meta.labels.get(FollowedInventory::HOST) {
                gone.entry(key.to_lowercase()).or_default().push((name.clone(), Arc::clone(object)));
            }
        }
        let launches = state.machines().map(|(name, machine)| {
            (name.clone(), Launch { cluster: machine.cluster.clone(), at: machine.created })
        });
        Fleet {
            cluster: cluster.clone(),
            gone,
            nodes: objects_by_name(state, Kind::Node),
            machines: launches.collect(),
            ssh_profiles: objects_by_name(state, Kind::SshProfile),
            jvm_profiles: objects_by_name(state, Kind::JvmProfile),
            jvms: jvms_of(state, cluster),
            worked_on: state
                .nodes_of(cluster)
                .filter(|node| identity::is_worked_on(state, node))
                .cloned()
                .collect(),
            now: state.clock().elapsed,
        }
    }

    pub(super) fn jump_of(&self, profile: Option<&Name>) -> Option<&Name> {
        self.ssh_profile(profile)?.jump.as_ref()
    }

    /// Whether these changes must be postponed, because they rename a host that a job is working on. A later reading makes the rename.
    fn postpones(&self, group: &[Change]) -> bool {
        let mut names = group.iter().map(|(Change::Put { name, .. } | Change::Delete { name, .. })| name);
        group.len() > 1 && names.any(|name| self.worked_on.contains(name))
    }

    fn is_taken(&self, name: &Name) -> bool {
        self.nodes.contains_key(name) || self.machines.contains_key(name)
    }

    fn is_in_cluster(&self, object: &Object) -> bool {
        object.spec.get::<Node>().is_some_and(|node| node.cluster == self.cluster)
    }

    /// Returns the deleted node that a listed host had before, in this cluster or at the same address in another cluster.
    fn earlier(&self, key: &str, host: &Listed) -> Option<&(Name, Arc<Object>)> {
        self.gone
            .get(key)?
            .iter()
            .rfind(|(_, object)| self.is_earlier_node(object, host))
            .filter(|(name, _)| !self.is_taken(name))
    }

    fn is_earlier_node(&self, object: &Object, host: &Listed) -> bool {
        self.is_in_cluster(object)
            || object
                .spec
                .get::<Node>()
                .is_some_and(|node| node.hostname == host.hostname && node.port == host.port)
    }

    fn ssh_profile(&self, name: Option<&Name>) -> Option<&SshProfile> {
        self.ssh_profiles.get(name?)?.spec.get()
    }
}

fn objects_by_name(state: &State, kind: Kind) -> BTreeMap<Name, Arc<Object>> {
    state.objects_of(kind).map(|(name, object)| (name.clone(), Arc::clone(object))).collect()
}

pub(super) fn compare(
    fleet: &Fleet,
    inventory: &FollowedInventory,
    answer: &Answer,
    before: &FollowReport,
) -> Plan {
    let comparison = Comparison { fleet, inventory, answer, before };
    let ClassifiedNodes { listed, missing, had, others } = comparison.classify();
    let mut notes = Notes::default();
    let mut taken = BTreeSet::new();
    let mut created = Vec::new();
    let mut updated = Vec::new();
    let vacated = comparison.vacated(&listed, &missing);
    let (renamed, missing) = comparison.split_renamed(missing, &listed);
    let mut launched = BTreeSet::new();
    let mut duplicates = Vec::new();
    for (key, host) in &answer.hosts {
        let member = listed.get(key.as_str());
        if comparison.is_launched(key, host, member, &others) {
            notes.leave_out(key, "it is, or was, a machine that scaling has launched");
            launched.insert(key.clone());
            duplicates.extend(member.copied());
        } else if let Some(member) = member {
            updated.extend(comparison.update(*member, key, host));
        } else if let Some(why) = comparison.obstacle(key, host, &others) {
            notes.leave_out(key, &why);
        } else if let Some((name, was)) = fleet.earlier(key, host).filter(|(name, _)| !taken.contains(name)) {
            taken.insert(name.clone());
            // The earlier document is reused only if it was in this cluster, because it is unknown which labels another cluster's
            // inventory has set.
            let earlier = fleet.is_in_cluster(was).then_some(&**was);
            created.push(comparison.create(name.clone(), key, host, earlier));
        } else {
            let address = comparison.address_of_listed(host);
            let earlier = renamed.get(&address).map(|member| member.object);
            created.push(comparison.create(comparison.take_name(key, &mut taken), key, host, earlier));
        }
    }
    let sizes = Sizes::new(before, had, fleet.now);
    let left = had - missing.len() - renamed.len() + created.len();
    let why_suspect = comparison.why_suspect(had, missing.len(), left, &sizes);
    if why_suspect.is_some() {
        launched.extend(before.launched.iter().cloned());
    }
    let mut remarks = notes.left_out_briefly();
    remarks.extend(answer.remarks.iter().cloned());
    let mut report = FollowReport {
        listed: u32::try_from(answer.hosts.len()).ok(),
        remarks,
        label_keys: comparison.label_keys(&listed, &missing),
        ssh_profile: inventory.ssh_profile.clone(),
        launched: launched.into_iter().take(LAUNCHED_MAX).collect(),
        ..FollowReport::default()
    };
    if why_suspect.is_none() {
        let changes = renamed.values().map(deletion).chain(created).chain(updated);
        let mut others = renames::groups(changes.map(|change| comparison.step(change)).collect());
        others.retain(|group| !fleet.postpones(group));
        report.earlier_sizes = sizes.after_answer(left);
        return Plan { deletions: missing.iter().chain(&duplicates).map(deletion).collect(), others, report };
    }
    // If the answer lists none of the known nodes, no host is created. A truncated answer may lack the addresses of the hosts that it
    // still lists, and an answer with only new hosts may belong to another fleet.
    if missing.len() == had {
        created.clear();
    }
    // No host is created at an address that an old name still holds. Under a second name, a cordoned machine would serve requests.
    created
        .retain(|change| comparison.address_after(change).is_none_or(|address| !vacated.contains(&address)));
    let names: BTreeSet<&Name> = missing.iter().map(|member| member.name).collect();
    report.missing = names.into_iter().take(MISSING_MAX).cloned().collect();
    report.doubt = why_suspect;
    report.earlier_sizes = sizes.after_suspect_answer();
    report.ssh_profile.clone_from(&before.ssh_profile);
    Plan { deletions: Vec::new(), others: one_group_each(created), report }
}

fn deletion(member: &Member<'_>) -> Change {
    Change::Delete {
        kind: Kind::Node,
        name: member.name.clone(),
        expect: Expect::Version(member.object.meta.version),
    }
}

struct Comparison<'a> {
    fleet: &'a Fleet,
    inventory: &'a FollowedInventory,
    answer: &'a Answer,
    before: &'a FollowReport,
}

/// All nodes, grouped by their relation to the inventory.
#[derive(Default)]
struct ClassifiedNodes<'a> {
    /// The inventory's nodes that are in the answer, keyed by their names in the answer.
    listed: BTreeMap<&'a str, Member<'a>>,
    /// The inventory's nodes that are not in the answer.
    missing: Vec<Member<'a>>,
    /// The number of the inventory's nodes before this answer is applied.
    had: usize,
    /// The nodes that do not belong to this inventory.
    others: BTreeMap<Address, Member<'a>>,
}

impl<'a> Comparison<'a> {
    fn classify(&self) -> ClassifiedNodes<'a> {
        let fleet = self.fleet;
        let answer = self.answer;
        let nodes = fleet.nodes.iter();
        let mut nodes: Vec<Member<'a>> = nodes
            .filter_map(|(name, object)| Some(Member { name, object, node: object.spec.get()? }))
            .collect();
        // If a node's document was copied, both nodes have the label. The older one then belongs to the inventory.
        nodes.sort_by_key(|member| member.object.meta.uid);
        let mut classified = ClassifiedNodes::default();
        let mut keys = BTreeSet::new();
        let mut handed_over = Vec::new();
        for member in nodes {
            let is_own = member.node.cluster == fleet.cluster && !fleet.machines.contains_key(member.name);
            let key = if is_own { member.object.meta.labels.get(FollowedInventory::HOST) } else { None };
            match key.map(|key| key.to_lowercase()) {
                Some(key) if key == HANDED_OVER => handed_over.push(member),
                Some(key) if !keys.contains(&key) => {
                    match answer.hosts.get_key_value(&key) {
                        Some((key, _)) => _ = classified.listed.insert(key.as_str(), member),
                        None if answer.unusable.contains(&key) => {}
                        None => classified.missing.push(member),
                    }
                    keys.insert(key);
                }
                _ => _ = classified.others.insert(self.address_of(member.node), member),
            }
        }
        classified.had = keys.len() + handed_over.len();
        if !handed_over.is_empty() {
            self.take_over(handed_over, &mut classified);
        }
        classified
    }

    /// Finds nodes in the answer by their names, or else by their addresses.
    fn take_over(&self, members: Vec<Member<'a>>, classified: &mut ClassifiedNodes<'a>) {
        let hosts = &self.answer.hosts;
        let by_name: BTreeMap<Name, &'a str> =
            hosts.keys().map(|key| (node_name(key, 1), key.as_str())).collect();
        let by_address: BTreeMap<Address, &'a str> =
            hosts.iter().map(|(key, host)| (self.address_of_listed(host), key.as_str())).collect();
        for member in members {
            let key = by_name.get(member.name).or_else(|| by_address.get(&self.address_of(member.node)));
            match key.copied() {
                Some(key) if !classified.listed.contains_key(key) => {
                    _ = classified.listed.insert(key, member)
                }
                // A node counts as missing only if all entries are usable, because an unusable entry may have this host's address.
                None if self.answer.unusable.is_empty() => classified.missing.push(member),
                Some(_) | None => {}
            }
        }
    }

    /// The addresses that the answer takes from the inventory's nodes.
    fn vacated(&self, listed: &BTreeMap<&str, Member<'a>>, missing: &[Member<'a>]) -> BTreeSet<Address> {
        let moved = listed.iter().filter(|(key, member)| self.has_moved(member, &self.answer.hosts[**key]));
        moved
            .map(|(_, member)| member)
            .chain(missing)
            .map(|member| self.address_of_own(member.node))
            .collect()
    }

    fn has_moved(&self, member: &Member<'_>, host: &Listed) -> bool {
        self.address_of_own(member.node) != self.address_of_listed(host)
    }

    /// Separates the missing nodes whose addresses the answer gives to other names from those that are really missing.
    fn split_renamed(
        &self,
        missing: Vec<Member<'a>>,
        listed: &BTreeMap<&str, Member<'a>>,
    ) -> (BTreeMap<Address, Member<'a>>, Vec<Member<'a>>) {
        let mut renamed = BTreeMap::new();
        if missing.is_empty() {
            return (renamed, missing);
        }
        let mut taken = BTreeSet::new();
        for (key, host) in &self.answer.hosts {
            if listed.get(key.as_str()).is_none_or(|member| self.has_moved(member, host)) {
                taken.insert(self.address_of_listed(host));
            }
        }
        let mut others = Vec::new();
        for member in missing {
            match taken.take(&self.address_of_own(member.node)) {
                Some(address) => _ = renamed.insert(address, member),
                None => others.push(member),
            }
        }
        (renamed, others)
    }

    fn step(&self, change: Change) -> Step<Change, Address> {
        let (Change::Put { name, .. } | Change::Delete { name, .. }) = &change;
        let present = self.fleet.nodes.get(name).and_then(|object| object.spec.get());
        let frees = present.map(|node| self.address_of_own(node));
        let takes = self.address_after(&change);
        if frees == takes { Step { change, frees: None, takes: None } } else { Step { change, frees, takes } }
    }

    fn address_after(&self, change: &Change) -> Option<Address> {
        let Change::Put { spec: Spec::Node(node), .. } = change else { return None };
        Some(self.address_of_own(node))
    }

    /// The address under which the inventory lists one of its nodes, even if a person has given that another profile.
    fn address_of_own(&self, node: &Node) -> Address {
        self.address(&node.hostname, node.port, self.inventory.ssh_profile.as_ref())
    }

    fn address_of(&self, node: &Node) -> Address {
        self.address(&node.hostname, node.port, node.ssh_profile.as_ref())
    }

    fn address_of_listed(&self, host: &Listed) -> Address {
        self.address(&host.hostname, host.port, self.inventory.ssh_profile.as_ref())
    }

    fn address(&self, hostname: &str, port: Option<u16>, profile: Option<&Name>) -> Address {
        let usual_port = self.fleet.ssh_profile(profile).map_or(SSH_PORT, |profile| profile.port);
        Address {
            hostname: hostname.trim_end_matches('.').to_lowercase(),
            port: self.answer.has_ports.then_some(port.unwrap_or(usual_port)),
            jump: self.fleet.jump_of(profile).cloned(),
        }
    }

    /// Whether a listed host is a machine of scaling, or was one and has been listed ever since. `member` is its node from the inventory.
    fn is_launched(
        &self,
        key: &str,
        host: &Listed,
        member: Option<&Member<'a>>,
        others: &BTreeMap<Address, Member<'a>>,
    ) -> bool {
        let machines = &self.fleet.machines;
        let is_here = |launch: &Launch| launch.cluster == self.fleet.cluster;
        let at_address = others.get(&self.address_of_listed(host)).and_then(|other| machines.get(other.name));
        match member {
            // The inventory has listed the machine before that got its own node.
            Some(member) => {
                at_address.is_some_and(|launch| is_here(launch) && launch.at <= member.object.meta.created)
            }
            None => {
                at_address.is_some()
                    || machines.get(&node_name(key, 1)).is_some_and(is_here)
                    || self.before.launched.contains(key)
            }
        }
    }

    /// Returns the reason why a listed host gets no node of its own, if there is one.
    fn obstacle(&self, key: &str, host: &Listed, others: &BTreeMap<Address, Member<'a>>) -> Option<String> {
        let cluster = &self.fleet.cluster;
        if let Some(other) = others.get(&self.address_of_listed(host)) {
            let of = &other.node.cluster;
            return Some(if of == cluster {
                added_by_hand()
            } else {
                "it is a host of another cluster".to_string()
            });
        }
        let same_name = self.fleet.nodes.get(&node_name(key, 1))?;
        let is_here = same_name.spec.get::<Node>().is_some_and(|node| node.cluster == *cluster);
        (is_here && !same_name.meta.labels.contains_key(FollowedInventory::HOST)).then(added_by_hand)
    }

    fn take_name(&self, key: &str, taken: &mut BTreeSet<Name>) -> Name {
        let mut number = 1;
        let mut name = node_name(key, number);
        while taken.contains(&name) || self.fleet.is_taken(&name) {
            // The number jumps after 10. Names in a non-Latin script all map to the same name, so counting one by one could take long.
            number = if number < 10 { number + 1 } else { number.max(taken.len()) + 1 };
            name = node_name(key, number);
        }
        taken.insert(name.clone());
        name
    }

    /// Returns the change that creates a host. If the host existed before, `earlier` has the settings that users gave it.
    fn create(&self, name: Name, key: &str, host: &Listed, earlier: Option<&Object>) -> Change {
        let fleet = self.fleet;
        let Meta { labels, description, .. } = earlier.map(|object| object.meta.clone()).unwrap_or_default();
        let mut node =
            earlier.and_then(|object| object.spec.get::<Node>()).cloned().unwrap_or_else(|| Node {
                cluster: fleet.cluster.clone(),
                hostname: host.hostname.clone(),
                port: host.port,
                ssh_profile: None,
                jvms: Vec::new(),
                peer_labels: BTreeSet::new(),
            });
        // References to profiles that have been deleted meanwhile are dropped.
        node.ssh_profile.take_if(|profile| !fleet.ssh_profiles.contains_key(&*profile));
        node.jvms.retain(|jvm| fleet.jvm_profiles.contains_key(jvm));
        let spec = Spec::Node(self.as_listed(&node, host));
        let labels = self.labels(&labels, key, host);
        Change::Put { name, spec, labels, description, expect: Expect::Absent }
    }

    /// The node with the fields that the inventory decides.
    fn as_listed(&self, present: &Node, host: &Listed) -> Node {
        let mut node = present.clone();
        node.hostname.clone_from(&host.hostname);
        if self.answer.has_ports {
            node.port = host.port;
        }
        if node.ssh_profile.is_none() || node.ssh_profile == self.before.ssh_profile {
            node.ssh_profile.clone_from(&self.inventory.ssh_profile);
        }
        node.jvms.extend(self.fleet.jvms.iter().filter(|jvm| !present.jvms.contains(jvm)).cloned());
        node
    }

    /// Returns the change that makes the node match the listed host, or `None` if it matches already.
    fn update(&self, member: Member<'_>, key: &str, host: &Listed) -> Option<Change> {
        let meta = &member.object.meta;
        let node = self.as_listed(member.node, host);
        let labels = self.labels(&meta.labels, key, host);
        (node != *member.node || labels != meta.labels).then(|| Change::Put {
            name: member.name.clone(),
            spec: Spec::Node(node),
            labels,
            description: meta.description.clone(),
            expect: Expect::Version(meta.version),
        })
    }

    /// Returns the labels that people have set, and as many of the inventory's labels as fit.
    fn labels(
        &self,
        present: &BTreeMap<String, String>,
        key: &str,
        host: &Listed,
    ) -> BTreeMap<String, String> {
        let mut labels = present.clone();
        labels.retain(|label, _| {
            !label.starts_with(GROUP_LABEL)
                && !self.before.label_keys.contains(label)
                && !host.labels.contains_key(label)
        });
        labels.insert(FollowedInventory::HOST.to_string(), key.to_string());
        for (label, value) in &host.labels {
            if labels.len() < LABELS_MAX {
                labels.entry(label.clone()).or_insert_with(|| value.clone());
            }
        }
        labels
    }

    /// Returns the keys of the labels that the inventory manages: those of this answer, and earlier ones that a node still has. The
    /// earlier ones are kept because the node's change may be refused, or a deleted node may return.
    fn label_keys(&self, listed: &BTreeMap<&str, Member<'_>>, missing: &[Member<'_>]) -> BTreeSet<String> {
        let new = self.answer.hosts.values().flat_map(|host| host.labels.keys());
        let gone = self.fleet.gone.values().flatten().map(|(_, object)| &**object);
        let objects = listed.values().chain(missing).map(|member| member.object);
        let objects = objects.chain(gone.filter(|object| self.fleet.is_in_cluster(object)));
        let present = objects.flat_map(|object| object.meta.labels.keys());
        let old = present.filter(|label| self.before.label_keys.contains(*label));
        let keys: BTreeSet<&String> =
            new.chain(old).filter(|label| !label.starts_with(GROUP_LABEL)).collect();
        keys.into_iter().take(LABEL_KEYS_MAX).cloned().collect()
    }

    /// Returns a reason if the answer is too suspect to delete the hosts that are missing from it.
    fn why_suspect(&self, had: usize, missing: usize, left: usize, sizes: &Sizes) -> Option<String> {
        if self.answer.hosts.is_empty() {
            let of_group = self.inventory.group.as_ref().map(|group| format!(" in group `{group}`"));
            Some(format!("it lists no host{}", of_group.unwrap_or_default()))
        } else if missing > 0 && self.answer.is_partial {
            Some("some of its lines can't be read".to_string())
        } else if missing > 1 && missing == had {
            Some(format!("it lists none of the {had} hosts that it had"))
        } else if missing > 0
            && let Some(largest) = sizes.far_above(left)
        {
            Some(format!("it has shrunk from {largest} hosts to {left}"))
        } else {
            None
        }
    }
}

fn added_by_hand() -> String {
    let label = FollowedInventory::HOST;
    format!("it was added by hand; with the label `{label}={HANDED_OVER}`, it follows the inventory")
}

/// Returns a valid name that is close to `wanted`. If `number` is 2 or more, the name ends with it.
fn node_name(wanted: &str, number: usize) -> Name {
    let valid = lowercase_without_accents(wanted).replace(|c: char| !is_name_character(c), "-");
    let valid = Some(valid.trim_start_matches(['.', '_', '-']))
        .filter(|trimmed| !trimmed.is_empty())
        .unwrap_or("host");
    let suffix = if number == 1 { String::new() } else { format!("-{number}") };
    let length = valid.len().min(Name::BYTES_MAX - suffix.len());
    Name::new(&format!("{}{suffix}", &valid[..length])).expect("it has only valid characters")
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-".contains(c)
}

#[cfg(test)]
impl Fleet {
    /// Lets a node be that of a machine which was ordered before all nodes were added.
    pub(super) fn with_machine(mut self, node: Name) -> Fleet {
        self.machines.insert(node, Launch { cluster: self.cluster.clone(), at: Timestamp(0) });
        self
    }
}
