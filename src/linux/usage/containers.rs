//! Distinguishes the cgroup of a container from that of a unit, and knows the names of containers.

use std::collections::BTreeMap;

use crate::history::MINUTE_MS;
use crate::output::quote;

/// A container without a name is asked about again after this time.
const ASK_AGAIN_MS: i64 = 10 * MINUTE_MS;
const SHORT_ID: usize = 12;

/// What a cgroup belongs to.
#[derive(PartialEq, Debug)]
pub(super) enum Owner<'a> {
    Unit(&'a str),
    /// A container whose name is in the path of the cgroup.
    Named(&'a str),
    /// A container whose id is in the path of the cgroup.
    Id(&'a str),
}

impl Owner<'_> {
    /// Returns the owner of the cgroup at this path. Returns `None` for a container's helper process, and for a path of an unknown form.
    pub(super) fn of(path: &str) -> Option<Owner<'_>> {
        let (parent, folder) = path.rsplit_once('/').unwrap_or(("", path));
        let stem = folder.strip_suffix(".scope").unwrap_or(folder);
        let id = stem.rsplit('-').next().filter(|suffix| is_id(suffix));
        let is_unit = [".service", ".scope", ".slice"].iter().any(|suffix| folder.ends_with(suffix));
        match (id, folder.strip_prefix("lxc.payload.")) {
            (Some(_), _) if stem.contains("conmon-") => None,
            // The health checks of Podman are services that are named after their containers.
            (Some(id), _) if !folder.ends_with(".service") => Some(Owner::Id(id)),
            (_, Some(name)) => Some(Owner::Named(name)),
            _ if ["lxc", "lxc.payload", "default"].contains(&parent) => Some(Owner::Named(folder)),
            _ => is_unit.then_some(Owner::Unit(folder)),
        }
    }
}

fn is_id(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The names of the containers that run.
#[derive(Default, Debug)]
pub(super) struct ContainerNames {
    /// The names by short container id. The id is also used as the name if the container has no other.
    names: BTreeMap<String, String>,
    asked_ms: Option<i64>,
    pub(super) has_new: bool,
}

impl ContainerNames {
    pub(super) fn are_due(&self, now_ms: i64) -> bool {
        self.has_new || self.asked_ms.is_none_or(|at| now_ms - at >= ASK_AGAIN_MS && self.lacks_a_name())
    }

    fn lacks_a_name(&self) -> bool {
        self.names.iter().any(|(id, name)| id == name)
    }

    /// Updates the names from the output of `names.sh` and the ids of the running containers.
    pub(super) fn learn<'a>(&mut self, text: &str, running: impl Iterator<Item = &'a str>, now_ms: i64) {
        let listed: BTreeMap<_, _> = text.lines().filter_map(id_and_name).collect();
        let mut before = std::mem::take(&mut self.names);
        for id in running {
            let short = &id[..SHORT_ID];
            let name = listed.get(id).map(|name| quote(name)).or_else(|| before.remove(short));
            self.names.insert(short.to_string(), name.unwrap_or_else(|| short.to_string()));
        }
        self.asked_ms = Some(now_ms);
        self.has_new = false;
    }

    /// Returns the name of a container. Returns `None` until the host has been asked for it, so that a series does not begin under the id
    /// and continue under the name.
    pub(super) fn of(&mut self, id: &str) -> Option<&str> {
        let name = self.names.get(&id[..SHORT_ID]);
        self.has_new |= name.is_none();
        name.map(String::as_str)
    }
}

fn id_and_name(line: &str) -> Option<(&str, String)> {
    let (id, name) = if let Some(podman) = line.strip_prefix(r#""id":""#) {
        podman.split_once(r#"","names":[""#).map(|(id, name)| (id, name.to_string()))?
    } else if let Some(link) = line.strip_prefix("var/log/containers/") {
        // The kubelet names its log links POD_NAMESPACE_CONTAINER-ID.log.
        let (names, id) = link.strip_suffix(".log")?.rsplit_once('-')?;
        (id, format!("{}/{}", names.split('_').next()?, names.rsplit('_').next()?))
    } else {
        // Docker lists legacy links as further names, which contain a `/`.
        let (id, names) = line.split_once(' ')?;
        (id, names.split(',').find(|name| !name.contains('/'))?.to_string())
    };
    (is_id(id) && !name.is_empty()).then_some((id, name))
}
