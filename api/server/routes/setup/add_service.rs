//! Names a server in the `services` of its cluster, and sets up the pack that reads it.

use rscaler_access::Access;
use rscaler_documents::packs;
use rscaler_model::{Kind, Name};
use rscaler_types::{AddedService, FieldError, NamedServer, Problem, ServiceState, ServiceStatus};
use serde_json::{Value, json};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::fleet::services::of_host;
use crate::routes::packs::suggestions;
use crate::routes::reply;
use crate::routes::resources::{TRIES_MAX, apply_derived, stored_document};
use crate::routes::runs::act::existing;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/clusters/{name}/services", Access::ADMIN.of(Kind::Cluster), "Names a server, and sets up its pack", add)
            .describe("If the cluster has an entry for that server, the options that the request leaves out stay as they are.")
            .body::<NamedServer>()
            .answers::<AddedService>(200, "What was saved. `GET /api/v1/services` will show the first reading."),
    ]
}

async fn add(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let cluster = existing(&request, Kind::Cluster).await?;
    let mut entry: NamedServer = request.json().await?;
    let server = entry.server.as_deref().ok_or_else(|| Problem::field("/server", "this field is needed"))?;
    let server = NamedServer::listed_name(entry.pack.as_str(), server);
    entry.server = Some(server.clone());
    for tried in 0..TRIES_MAX {
        request.ctx.handle().linearize().await?;
        let (document, mut warnings) = cluster_with(&request, &cluster, &entry)?;
        let mut documents = vec![document];
        documents.extend(missing_documents(&request, &cluster, &entry.pack)?);
        let Some(mut created) = apply_derived(&request, documents, tried).await.map_err(at_entry)? else {
            continue;
        };
        let saved = created.remove(0);
        warnings.extend(saved.warnings);
        let updated =
            request.ctx.handle().read(|state| Some(state.object(Kind::Cluster, &cluster)?.meta.updated));
        let changed_at = if saved.effect == "unchanged" { None } else { updated.map(Into::into) };
        return reply::ok(&AddedService { server, changed_at, created, warnings });
    }
    Err(Problem::conflict(format!("others keep changing cluster `{cluster}`: try again")))
}

/// The document of a cluster with the entry in it, and what the caller should know about the other entries.
fn cluster_with(
    request: &Request,
    cluster: &Name,
    entry: &NamedServer,
) -> Result<(Value, Vec<String>), Problem> {
    let mut document = stored_document(request, Kind::Cluster, cluster)?;
    let entries: Option<Vec<NamedServer>> =
        serde_json::from_value(document["services"].take()).map_err(|error| Problem::internal(&error))?;
    let mut entries = entries.unwrap_or_default();
    let mut hosts: Vec<Name> = request.ctx.handle().read(|state| state.nodes_of(cluster).cloned().collect());
    hosts.retain(|host| entry.node.as_ref().is_none_or(|reader| reader == host));
    let mut listed = Vec::new();
    for host in &hosts {
        listed.extend(request.ctx.handle().read(|state| of_host(state, host)));
    }
    let mut warnings = Vec::new();
    if let Some(replaced) = merge(&mut entries, entry, &listed) {
        warnings.push(format!(
            "this replaces the entry for {replaced}, which has the same address and could not be read"
        ));
    }
    if let Some(other) = other_name(&entries, entry) {
        warnings.push(format!(
            "`{other}` is the same address, so the server has two rows until you remove one of the entries"
        ));
    }
    document["services"] = json!(entries);
    Ok((document, warnings))
}

/// The objects of a pack that a cluster lacks.
fn missing_documents(request: &Request, cluster: &Name, pack: &Name) -> Result<Vec<Value>, Problem> {
    let suggestions = suggestions::for_cluster(request, cluster, packs::ALL)?;
    let of_pack =
        suggestions.into_iter().find(|suggestion| suggestion.pack && suggestion.id == pack.as_str());
    let mut documents = of_pack.map(|suggestion| suggestion.documents).unwrap_or_default();
    for document in &mut documents {
        document["version"] = json!(0);
    }
    Ok(documents)
}

/// Points errors at the fields of the request, instead of those of the cluster's document.
fn at_entry(problem: Problem) -> Problem {
    let mut errors = Vec::new();
    for error in &problem.errors {
        let Some(rest) = error.pointer.strip_prefix("/0/services/") else { return problem };
        errors.push(FieldError::new(
            rest.trim_start_matches(|c: char| c.is_ascii_digit()),
            error.detail.clone(),
        ));
    }
    if errors.is_empty() { problem } else { Problem::invalid(errors) }
}

fn is_same(one: &NamedServer, other: &NamedServer) -> bool {
    (&one.pack, &one.server, &one.node) == (&other.pack, &other.server, &other.node)
}

fn is_about(entry: &NamedServer, service: &ServiceStatus) -> bool {
    service.pack == entry.pack.as_str() && (entry.server.is_none() || entry.server == service.server)
}

/// The `HOST:PORT` of an address or a URL, and its path.
fn split_address(entry: &NamedServer) -> Option<(String, &str)> {
    let server = entry.server.as_deref()?;
    let without_scheme = server.split_once("://").map_or(server, |(_, rest)| rest);
    let (authority, path) = without_scheme.split_once('/').unwrap_or((without_scheme, ""));
    let (host, port) = authority.rsplit_once(':')?;
    Some((format!("{}:{port}", if host == "localhost" { "127.0.0.1" } else { host }), path))
}

/// Whether `new` is a more exact form of the address in `old`, which no host has been able to read. Two paths may be two servers.
fn corrects(new: &NamedServer, old: &NamedServer, listed: &[ServiceStatus]) -> bool {
    let Some(((new_address, new_path), (old_address, old_path))) = split_address(new).zip(split_address(old))
    else {
        return false;
    };
    let states =
        Vec::from_iter(listed.iter().filter(|service| is_about(old, service)).map(|service| service.state));
    (&new.pack, &new.node, new_address) == (&old.pack, &old.node, old_address)
        && (old_path.is_empty() || old_path == new_path)
        && !states.is_empty()
        && states.iter().all(|state| *state == ServiceState::Unreadable)
}

/// Another spelling of the address of `new`, in an entry for the same host.
fn other_name(entries: &[NamedServer], new: &NamedServer) -> Option<String> {
    let address = split_address(new)?;
    let same = entries.iter().find(|old| {
        let shares_host = old.node.is_none() || new.node.is_none() || old.node == new.node;
        let is_same_address = old.server != new.server && split_address(old).as_ref() == Some(&address);
        old.pack == new.pack && !old.ignore && shares_host && is_same_address
    });
    same?.server.clone()
}

/// Adds an entry, or updates the one for the same server. Returns the earlier name of that server, if it was another one.
fn merge(entries: &mut Vec<NamedServer>, new: &NamedServer, listed: &[ServiceStatus]) -> Option<String> {
    let same = entries.iter().position(|old| is_same(old, new));
    let Some(position) = same.or_else(|| entries.iter().position(|old| corrects(new, old, listed))) else {
        entries.push(new.clone());
        return None;
    };
    let old = entries[position].clone();
    let new = new.clone();
    let replaced = old.server.filter(|server| Some(server) != new.server.as_ref());
    let is_plain_http = new.server.as_deref().is_some_and(|server| server.starts_with("http://"));
    // Keep the options that the request does not give, because a server's failure message suggests only one option at a time.
    entries[position] = NamedServer {
        user: new.user.or(old.user),
        password: new.password.or(old.password),
        tls: new.tls || (old.tls && !is_plain_http),
        ca: new.ca.or(if is_plain_http { None } else { old.ca }),
        timeout: new.timeout.or(old.timeout),
        owner: new.owner.or(old.owner),
        ..new
    };
    replaced
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_more_exact_address_replaces_only_an_entry_that_could_not_be_read() {
        for (old, state, new, entries_left) in [
            ("app:8080", "unreadable", "http://app:8080/manage/prometheus", 1),
            ("localhost:8080", "unreadable", "https://127.0.0.1:8080", 1),
            ("app:8080", "up", "http://app:8080/manage/prometheus", 2),
            ("app:8080", "down", "http://app:8080/manage/prometheus", 2),
            ("http://app:8080/one", "unreadable", "http://app:8080/two", 2),
            ("app:8080", "unreadable", "app:8081", 2),
        ] {
            let entry = |fields| serde_json::from_value::<NamedServer>(fields).unwrap();
            let row =
                json!({"node": "a", "cluster": "web", "pack": "spring-boot", "server": old, "state": state});
            let mut entries = vec![entry(json!({"pack": "spring-boot", "server": old, "user": "monitor"}))];
            let added = entry(json!({"pack": "spring-boot", "server": new}));
            merge(&mut entries, &added, &[serde_json::from_value(row).unwrap()]);
            assert_eq!(entries.len(), entries_left, "{old} is {state}, and {new} is added");
            assert_eq!(entries[0].user.as_deref(), Some("monitor"));
            assert_eq!(entries.last().unwrap().server.as_deref(), Some(new));
        }
    }
}
