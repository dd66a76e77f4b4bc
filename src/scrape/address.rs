//! URLs, and where a redirect leads.

use std::fmt;
use std::net::IpAddr;

use http::Uri;

use crate::Error;

const URL_BYTES_MAX: usize = 8192;

/// A URL of HTTP or HTTPS.
#[derive(Clone)]
pub(crate) struct Address {
    pub(crate) is_tls: bool,
    /// The host, in lower case and without brackets.
    pub(crate) host: String,
    pub(crate) port: u16,
    /// Host and port as they were written.
    pub(crate) authority: String,
    /// The path, including the query.
    pub(crate) path: String,
}

impl Address {
    fn ip(&self) -> Option<IpAddr> {
        self.host.parse::<IpAddr>().ok().map(|ip| ip.to_canonical())
    }

    pub(crate) fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.ip().is_some_and(|ip| ip.is_loopback() || ip.is_unspecified())
    }

    /// Returns whether the address is a loopback or link-local one, such as that of a cloud's metadata service.
    pub(crate) fn is_local(&self) -> bool {
        self.is_loopback()
            || match self.ip() {
                Some(IpAddr::V4(ip)) => ip.is_link_local(),
                Some(IpAddr::V6(ip)) => ip.is_unicast_link_local(),
                None => false,
            }
    }

    /// Parses a URL. The errors don't quote it, because it may hold a secret.
    pub(crate) fn parse(url: &str) -> Result<Address, Error> {
        if url.len() > URL_BYTES_MAX {
            return Err(invalid_url(&format!("is longer than {URL_BYTES_MAX} bytes")));
        }
        let uri: Uri = url.parse().map_err(|error| {
            invalid_url(&format!("can't be read ({error}): write it like http://127.0.0.1:9100/metrics"))
        })?;
        let (is_tls, default_port) = match uri.scheme_str() {
            Some("http") => (false, 80),
            Some("https") => (true, 443),
            _ => return Err(invalid_url("must start with http:// or https://")),
        };
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        if authority.contains('@') {
            return Err(invalid_url("must not hold a user or a password: give them as credentials"));
        }
        let written = uri.host().unwrap_or_default();
        let host = written.trim_matches(['[', ']']).to_ascii_lowercase();
        if host.is_empty() {
            return Err(invalid_url("has no host: write it like http://127.0.0.1:9100/metrics"));
        }
        let port = match uri.port_u16() {
            None if authority == written => default_port,
            Some(port @ 1..) => port,
            _ => return Err(invalid_url("must have a port from 1 to 65535, or none")),
        };
        let path =
            uri.query().map_or_else(|| uri.path().to_string(), |query| format!("{}?{query}", uri.path()));
        Ok(Address { is_tls, host, port, authority: authority.to_string(), path })
    }

    /// Resolves the header `Location` relative to this address (RFC 3986, section 5.2).
    pub(crate) fn join(&self, location: &str) -> Result<Address, Error> {
        let location = before(location, &['#']).replace(' ', "%20");
        let scheme = if self.is_tls { "https" } else { "http" };
        let origin = format!("{scheme}://{}", self.authority);
        let path = before(&self.path, &['?']);
        let mut next = Address::parse(&match location.as_bytes() {
            [] => format!("{origin}{}", self.path),
            [b'/', b'/', ..] => format!("{scheme}:{location}"),
            [b'/', ..] => format!("{origin}{location}"),
            [b'?', ..] => format!("{origin}{path}{location}"),
            _ if before(&location, &['/', '?']).contains(':') => location,
            _ => format!("{origin}{}/{location}", path.rsplit_once('/').unwrap_or_default().0),
        })?;
        next.path = without_dots(&next.path);
        Ok(next)
    }

    /// Whether scheme, host and port are the same.
    pub(crate) fn has_origin_of(&self, other: &Address) -> bool {
        (self.is_tls, &self.host, self.port) == (other.is_tls, &other.host, other.port)
    }
}

fn invalid_url(why: &str) -> Error {
    Error::Url(format!("the URL {why}"))
}

/// Shows only the host and the port, because a path may hold a secret.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

fn before<'a>(text: &'a str, ends: &[char]) -> &'a str {
    text.split(ends).next().unwrap_or(text)
}

/// Resolves the segments `.` and `..`.
fn without_dots(path: &str) -> String {
    let (path, query) = path.split_at(before(path, &['?']).len());
    let mut segments = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => segments.truncate(segments.len().saturating_sub(1)),
            _ => segments.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        segments.push("");
    }
    format!("/{}{query}", segments.join("/"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_url_has_a_host_a_port_and_a_path() {
        for (url, expected) in [
            ("http://LocalHost", "localhost:80 /"),
            ("HTTPS://[::1]?a=1#b", "[::1]:443 /?a=1"),
            ("http://[::1]:9100/metrics", "[::1]:9100 /metrics"),
        ] {
            let address = Address::parse(url).unwrap();
            assert_eq!(format!("{address} {}", address.path), expected);
        }
    }

    #[test]
    fn a_wrong_url_is_refused_and_not_quoted() {
        for (url, expected) in [
            ("localhost:9100", "must start with http://"),
            ("ftp://localhost/secret", "must start with http://"),
            ("http://me:secret@localhost/", "as credentials"),
            ("http://localhost:65536/secret", "65535"),
            ("http://localhost:0/", "65535"),
            ("http://:80/", "no host"),
            ("http://localhost/a secret", "write it like"),
        ] {
            let message = Address::parse(url).err().unwrap().to_string();
            assert!(message.contains(expected) && !message.contains("secret"), "{url}: {message}");
        }
    }

    #[test]
    fn a_location_may_be_relative() {
        let base = Address::parse("https://localhost:1/a/b?c=/d").unwrap();
        for (location, expected) in [
            ("#x", "localhost:1/a/b?c=/d"),
            ("?e", "localhost:1/a/b?e"),
            ("e f?g=http://h/..", "localhost:1/a/e%20f?g=http://h/.."),
            ("../../e/.", "localhost:1/e/"),
            ("/e", "localhost:1/e"),
            ("//127.0.0.1/e", "127.0.0.1:443/e"),
            ("http://localhost", "localhost:80/"),
        ] {
            let next = base.join(location).unwrap();
            assert_eq!(format!("{next}{}", next.path), expected);
        }
    }
}
