//! The scripts that root can run on a host to let a login read a server. Each script checks again, as root, that root has set up the
//! server, because any user of the host can start a process whose name and arguments the pack then reports.

use rscaler_types::ServiceGrant;

/// For each pack: what its grant does, and the script, which gets `$server` and `$login`.
const GRANTS: [(&str, &str, &str); 4] = [
    ("postgresql", "a role in pg_monitor, without a password", include_str!("grants/postgresql.sh")),
    ("mysql", "a user that logs in by the socket, and may see replication", include_str!("grants/mysql.sh")),
    ("nginx", "a status page on 127.0.0.1, and a reload", include_str!("grants/nginx.sh")),
    ("haproxy", "a stats socket that can only read, and a reload", include_str!("grants/haproxy.sh")),
];

/// Returns the script that lets `login` read `server`. Returns `None` if the pack has no such script, or if a name that the host has
/// sent is not safe to put into a shell script.
pub fn for_server(pack: &str, server: &str, login: &str) -> Option<ServiceGrant> {
    let (_, title, script) = GRANTS.iter().find(|(known, ..)| *known == pack)?;
    if !is_plain(server, "_./@-") || !is_plain(login, "_.@-") {
        return None;
    }
    let lines = script.lines().filter(|line| !line.trim_start().starts_with("# shellcheck"));
    let script = format!("server={server} login={login}\n{}\n", Vec::from_iter(lines).join("\n"));
    Some(ServiceGrant { title: (*title).to_string(), script })
}

fn is_plain(text: &str, signs: &str) -> bool {
    let has_only_those = text.chars().all(|c| c.is_ascii_alphanumeric() || signs.contains(c));
    has_only_those && !text.is_empty() && !text.starts_with('-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_can_put_no_code_into_a_grant() {
        assert!(for_server("postgresql", "5432", "ops").is_some());
        for (server, login) in
            [("5432;id", "ops"), ("5432", "o'ps"), ("5432", "$(id)"), ("-h", "ops"), ("5432", "")]
        {
            assert_eq!(for_server("postgresql", server, login), None, "{server} {login}");
        }
    }
}
