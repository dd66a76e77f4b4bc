//! Checks the host name of a node. People write addresses in many forms, and often add what belongs in other fields.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::Node;

/// Why the host name of a node is invalid. Each message says how to correct it.
#[derive(PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum HostNameError {
    #[error("write the host name alone, without `{scheme}://`")]
    HasScheme { scheme: String },
    #[error("write `{host}` here, and `{user}` into the `user` of the ssh-profile")]
    HasUser { user: String, host: String },
    #[error("write `{host}` here, and {port} into `port`")]
    HasPort { host: String, port: String },
    #[error("write the address without brackets: `{address}`")]
    HasBrackets { address: String },
    #[error("{}", Node::HOSTNAME_NEEDED)]
    Malformed,
}

/// Accepts a host name or an IP address, without any other part of a URL.
pub(crate) fn check(host: &str) -> Result<(), HostNameError> {
    if let Some((scheme, _)) = host.split_once("://") {
        return Err(HostNameError::HasScheme { scheme: scheme.to_string() });
    }
    if let Some((user, host)) = host.split_once('@') {
        return Err(HostNameError::HasUser { user: user.to_string(), host: host.to_string() });
    }
    if let Some((name, port)) = host.rsplit_once(':')
        && (!name.contains(':') || name.ends_with(']'))
        && port.parse::<u16>().is_ok()
    {
        let name = name.trim_matches(['[', ']']);
        return Err(HostNameError::HasPort { host: name.to_string(), port: port.to_string() });
    }
    if let Some(inner) = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return Err(HostNameError::HasBrackets { address: inner.to_string() });
    }
    let is_right = if host.contains(':') {
        let (address, zone) = host.split_once('%').unwrap_or((host, "0"));
        address.parse::<Ipv6Addr>().is_ok() && is_name(zone)
    } else if last_label(host).bytes().all(|b| b.is_ascii_digit()) {
        host.parse::<Ipv4Addr>().is_ok()
    } else {
        is_name(host)
    };
    if is_right { Ok(()) } else { Err(HostNameError::Malformed) }
}

/// A name may end with a dot, which keeps the resolver from trying its search domains.
fn last_label(host: &str) -> &str {
    host.strip_suffix('.').unwrap_or(host).rsplit('.').next().unwrap_or_default()
}

fn is_name(text: &str) -> bool {
    (1..=255).contains(&text.len())
        && !text.starts_with(['-', '.'])
        && text.bytes().all(|b| b.is_ascii_alphanumeric() || b".-_".contains(&b))
}

#[cfg(test)]
mod tests {
    use super::check;

    #[test]
    fn the_error_names_the_field_that_a_misplaced_part_belongs_in() {
        for host in
            ["web01", "web-01.example.org", "web_01", "10.0.0.1", "::1", "fd00::1", "fe80::1%eth0", "1a.b"]
        {
            assert_eq!(check(host), Ok(()), "{host}");
        }
        for (host, expected) in [
            ("10.0.0.1:22", "write `10.0.0.1` here, and 22 into `port`"),
            ("web01:2222", "write `web01` here, and 2222 into `port`"),
            ("[fd00::1]:22", "write `fd00::1` here, and 22 into `port`"),
            ("[fd00::1]", "without brackets: `fd00::1`"),
            ("ops@web01", "write `web01` here, and `ops` into the `user` of the ssh-profile"),
            ("ssh://web01", "without `ssh://`"),
            ("", "a host name or an IP address is needed"),
            ("a b", "a host name or an IP address is needed"),
            ("10.0.0.256", "a host name or an IP address is needed"),
            ("10.0.0.1.", "a host name or an IP address is needed"),
            ("web01..", "a host name or an IP address is needed"),
            ("fd00::x", "a host name or an IP address is needed"),
            ("-v", "a host name or an IP address is needed"),
            ("größe", "a host name or an IP address is needed"),
        ] {
            let message = check(host).unwrap_err().to_string();
            assert!(message.contains(expected), "{host}: {message}");
        }
    }
}
