//! Addresses as people write them: `ops@web01:2222`, `[fd00::1]:22`, `web[01:20].example.org`.
//!
//! No error quotes the text, because it may contain a password.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::host::HOSTS_MAX;

/// A host name with ranges may have at most this many bytes.
const PATTERN_BYTES_MAX: usize = 512;
/// The order of letters in a range, as in Ansible.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// The services on whose ports people run SSH. `/etc/services` is not read, because a pasted text reads no file of the peer.
const SERVICES: &[(&str, u16)] = &[
    ("ftp", 21),
    ("ssh", 22),
    ("telnet", 23),
    ("smtp", 25),
    ("domain", 53),
    ("http", 80),
    ("www", 80),
    ("https", 443),
    ("imaps", 993),
    ("pop3s", 995),
    ("http-alt", 8080),
];

/// Why a text is not an address, a port or a range of hosts.
#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    #[error("write an address like `web01`, `ops@10.0.0.1:2222` or `[fd00::1]:22`")]
    Malformed,
    #[error("only URLs with `ssh://` name a host")]
    UnsupportedScheme,
    #[error("the address contains a password: write `user@host`")]
    ContainsPassword,
    #[error("the port is not a number from 1 to 65535")]
    InvalidPort,
    #[error("the name of a host is longer than {PATTERN_BYTES_MAX} bytes")]
    TooLong,
    #[error("write a range like `[01:20]`, `[a:f]` or, with a step, `[0:20:5]`")]
    MalformedRange,
    #[error("write a range of addresses like `10.0.0.[1:20]`")]
    RangeWithDash,
    #[error("a range with leading zeros needs as many digits at both ends: `[001:100]`")]
    UnequalRangeDigits,
    #[error("the range ends before it begins")]
    EmptyRange,
    #[error("the range has more than {HOSTS_MAX} hosts")]
    RangeTooLarge,
}

/// A host, and the user and the port that were written with it.
#[derive(Clone)]
pub struct Address {
    pub user: Option<String>,
    /// The host name or address, which may contain ranges.
    pub host: String,
    pub port: Option<u16>,
}

/// Reads `[ssh://][user@]host[:port]`.
pub fn parse(text: &str) -> Result<Address, AddressError> {
    let text = match text.split_once("://") {
        None => text,
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case("ssh") => rest.trim_end_matches('/'),
        Some(_) => return Err(AddressError::UnsupportedScheme),
    };
    let (user, rest) = text.rsplit_once('@').map_or((None, text), |(user, rest)| (Some(user), rest));
    if user.is_some_and(|user| user.contains(':')) {
        return Err(AddressError::ContainsPassword);
    }
    let (host, port) = split_port(rest)?;
    if host.is_empty() || has_bare_colon(host) && !is_ip(host) && !host.contains('[') {
        return Err(AddressError::Malformed);
    }
    // `10.0.0.1-20` is meant as a range. It is refused here, because it would otherwise be taken for a name.
    if host.split_once('-').is_some_and(|(first, last)| is_ip(first) && last.parse::<u8>().is_ok()) {
        return Err(AddressError::RangeWithDash);
    }
    Ok(Address { user: user.map(str::to_string), host: host.to_string(), port })
}

/// Removes the prefix length from the address of an interface: `10.0.0.1/24` becomes `10.0.0.1`. The address of a whole network, such
/// as `10.0.0.0/24`, is not a host and is returned unchanged.
pub(super) fn without_prefix_length(text: &str) -> &str {
    let Some((ip, length)) = text.split_once('/') else { return text };
    let (bits, zeros) = match (ip.parse::<Ipv4Addr>(), ip.parse::<Ipv6Addr>()) {
        (Ok(ip), _) => (Ipv4Addr::BITS, ip.to_bits().trailing_zeros()),
        (_, Ok(ip)) => (Ipv6Addr::BITS, ip.to_bits().trailing_zeros()),
        _ => return text,
    };
    match length.parse().ok().and_then(|length: u32| bits.checked_sub(length)) {
        Some(host_bits) if host_bits <= 1 || zeros < host_bits => ip,
        _ => text,
    }
}

/// Splits `host:port`. A colon in an IPv6 address or in a range is not treated as the separator.
pub(super) fn split_port(text: &str) -> Result<(&str, Option<u16>), AddressError> {
    fn inside_brackets(text: &str) -> Option<&str> {
        // In `[a:b]-web[1:3]`, the first bracket and the last one do not belong together.
        let inner = text.strip_prefix('[')?.strip_suffix(']')?;
        (inner.find('[') <= inner.find(']')).then_some(inner)
    }
    if let Some((host, digits)) = text.rsplit_once(':')
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && !digits.is_empty()
        && let Some(host) = inside_brackets(host).or((!has_bare_colon(host)).then_some(host))
    {
        return Ok((host, Some(port(digits)?)));
    }
    Ok((inside_brackets(text).filter(|inner| is_ip(inner)).unwrap_or(text), None))
}

/// Reads a number, or the name of a service as OpenSSH does.
pub(super) fn port(text: &str) -> Result<u16, AddressError> {
    let text = text.trim();
    let service = SERVICES.iter().find(|(name, _)| *name == text).map(|(_, port)| *port);
    let port = text.parse::<u16>().ok().filter(|port| *port != 0).or(service);
    port.ok_or(AddressError::InvalidPort)
}

/// Returns whether the text is an IP address. An IPv6 address may have a zone.
pub(super) fn is_ip(text: &str) -> bool {
    match text.split_once('%') {
        Some((address, _)) => address.parse::<Ipv6Addr>().is_ok(),
        None => text.parse::<IpAddr>().is_ok(),
    }
}

/// Whether there is a colon outside of brackets.
fn has_bare_colon(text: &str) -> bool {
    text.split(']').any(|part| part.split('[').next().is_some_and(|outside| outside.contains(':')))
}

/// All names that a name with Ansible's ranges stands for.
pub fn expand(pattern: &str) -> Result<Vec<String>, AddressError> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(AddressError::TooLong);
    }
    let mut names = vec![String::new()];
    let mut rest = pattern;
    while let Some((head, after)) = rest.split_once('[') {
        let (range, tail) = after.split_once(']').ok_or(AddressError::MalformedRange)?;
        let values = values(range, HOSTS_MAX / names.len())?;
        let longer =
            names.iter().flat_map(|name| values.iter().map(move |value| format!("{name}{head}{value}")));
        names = longer.collect();
        rest = tail;
    }
    Ok(names.into_iter().map(|name| name + rest).collect())
}

/// Expands the range `first:last` or `first:last:step`. The result has at least one value, and at most `max`.
fn values(range: &str, max: usize) -> Result<Vec<String>, AddressError> {
    let (first, last, step) = match range.split(':').collect::<Vec<_>>()[..] {
        [first, last] => (first, last, 1),
        [first, last, step] => (first, last, range_step(step)?),
        _ => return Err(AddressError::MalformedRange),
    };
    let letters = letter_position(first).zip(letter_position(last));
    let values: Vec<String> = if let Some((first, last)) = letters {
        LETTERS.chars().take(last + 1).skip(first).step_by(step).map(String::from).collect()
    } else {
        let width = if first.len() > 1 && first.starts_with('0') { first.len() } else { 0 };
        if width > 0 && last.len() != width {
            return Err(AddressError::UnequalRangeDigits);
        }
        let first = if first.is_empty() { 0 } else { range_end(first)? };
        (first..=range_end(last)?)
            .step_by(step)
            .take(max + 1)
            .map(|value| format!("{value:0width$}"))
            .collect()
    };
    match values.len() {
        0 => Err(AddressError::EmptyRange),
        count if count > max => Err(AddressError::RangeTooLarge),
        _ => Ok(values),
    }
}

fn range_step(text: &str) -> Result<usize, AddressError> {
    text.parse::<usize>().ok().filter(|step| *step > 0).ok_or(AddressError::MalformedRange)
}

fn range_end(text: &str) -> Result<u64, AddressError> {
    text.parse::<u64>().map_err(|_| AddressError::MalformedRange)
}

fn letter_position(text: &str) -> Option<usize> {
    if text.len() == 1 { LETTERS.find(text) } else { None }
}
