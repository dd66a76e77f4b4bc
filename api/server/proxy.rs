//! Reads the headers of a reverse proxy: the client's address, and the path under which the proxy offers this API.

use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;

use ipnet::IpNet;
use rscaler_types::Problem;
use warp::http::uri::Authority;
use warp::http::{HeaderMap, HeaderValue, Request, Uri, Version, header};

const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED_HOST: &str = "x-forwarded-host";
pub(crate) const FORWARDED_PREFIX: &str = "x-forwarded-prefix";
/// A request with one of these headers has come through a proxy.
const PROXY_HEADERS: [&str; 6] =
    [FORWARDED_FOR, FORWARDED_HOST, "x-forwarded-proto", "x-real-ip", "forwarded", "via"];
/// A proxy's sub-path may not begin with one of these folders, because requests with and without the sub-path would look the same.
const OWN_FOLDERS: [&str; 3] = ["api", "assets", "prometheus"];
const PREFIX_BYTES_MAX: usize = 200;

/// The proxies whose header `X-Forwarded-For` is believed.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies(Arc<[IpNet]>);

impl FromStr for TrustedProxies {
    type Err = String;

    /// Reads addresses and networks, separated by commas.
    fn from_str(text: &str) -> Result<TrustedProxies, String> {
        text.split(',').map(str::trim).map(parse_network).collect::<Result<_, _>>().map(TrustedProxies)
    }
}

fn parse_network(word: &str) -> Result<IpNet, String> {
    let network = word.parse().or_else(|_| word.parse::<IpAddr>().map(IpNet::from));
    match network {
        Ok(network) if network.prefix_len() > 0 => Ok(network),
        Ok(_) => Err(format!("with `{word}`, every client could claim any address: name the proxies")),
        Err(_) => Err(format!("`{word}` is neither an address nor a network such as 10.0.0.0/24")),
    }
}

impl TrustedProxies {
    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(&address.to_canonical()))
    }

    /// Returns the client's address: the last hop that is not a trusted proxy. Earlier hops in the header may be forged by the client.
    pub(crate) fn client_address(&self, connected: SocketAddr, headers: &HeaderMap) -> SocketAddr {
        let lines = headers.get_all(FORWARDED_FOR).into_iter().rev();
        let hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut hops = hops.map(<[u8]>::trim_ascii).filter(|hop| !hop.is_empty()).map(parse_hop);
        let mut client = connected;
        while self.contains(client.ip())
            && let Some(Some(earlier)) = hops.next()
        {
            client = earlier;
        }
        client
    }
}

/// Some load balancers add the client's port.
fn parse_hop(hop: &[u8]) -> Option<SocketAddr> {
    let hop = str::from_utf8(hop).ok()?;
    hop.parse().ok().or_else(|| Some(SocketAddr::new(hop.trim_matches(['[', ']']).parse().ok()?, 0)))
}

/// Returns the sub-path under which the client sees this API, such as `/rscaler`. It is empty if there is none.
///
/// Any client may set the sub-path, because it changes only the answer to that client's own request.
pub(crate) fn base_path(headers: &HeaderMap) -> &str {
    checked_base_path(headers).unwrap_or_default()
}

/// Returns the base path, or an error if it is invalid. The path is written into pages and cookies, so it must not have characters with a
/// special meaning there.
pub(crate) fn checked_base_path(headers: &HeaderMap) -> Result<&str, Problem> {
    let Some(value) = headers.get(FORWARDED_PREFIX) else { return Ok("") };
    if headers.get_all(FORWARDED_PREFIX).iter().any(|other| other != value) {
        return Err(Problem::malformed(
            "X-Forwarded-Prefix came twice: let one proxy name the whole sub-path",
        ));
    }
    value.to_str().ok().and_then(plain_path).ok_or_else(|| {
        Problem::malformed(
            "X-Forwarded-Prefix must be a path such as /rscaler, made of letters, digits and - . _ ~",
        )
    })
}

/// Removes the trailing slash of a path. Returns `None` if the path is not valid as a base path.
fn plain_path(path: &str) -> Option<&str> {
    let path = path.strip_suffix('/').unwrap_or(path);
    let mut segments = path.split('/');
    (path.len() <= PREFIX_BYTES_MAX && segments.next() == Some("") && segments.all(is_plain_segment))
        .then_some(path)
}

fn is_plain_segment(segment: &str) -> bool {
    !["", ".", ".."].contains(&segment)
        && segment.chars().all(|c| c.is_ascii_alphanumeric() || "-._~".contains(c))
}

/// Returns a value for `X-Forwarded-Prefix` if the proxy has not sent that header. The value is the path of the setting `public_url`.
/// Returns `None` for a request that has not come through that proxy. `own_url` is the address of this peer.
pub(crate) fn forgotten_prefix<B>(
    request: &Request<B>,
    public_url: &str,
    own_url: &str,
) -> Option<HeaderValue> {
    let public: Uri = public_url.parse().ok()?;
    let base = plain_path(public.path())?;
    base.split('/').nth(1).filter(|first| !OWN_FOLDERS.contains(first))?;
    let headers = request.headers();
    let host = headers.get(FORWARDED_HOST).or(headers.get(header::HOST));
    let host = host.and_then(|host| host.to_str().ok()?.split(',').next()?.trim().parse::<Authority>().ok());
    let host = host.or_else(|| request.uri().authority().cloned());
    let is_public = host.is_some_and(|host| {
        // Accept a host without a port, because nginx's `$host` leaves the port out.
        let is_same_port = host.port_u16().is_none_or(|port| port == port_of(&public));
        let is_own =
            own_url.parse::<Uri>().is_ok_and(|own| own.authority() == Some(&host) && own.path() == "/");
        public.host().is_some_and(|name| name.eq_ignore_ascii_case(host.host())) && is_same_port && !is_own
    });
    // By default, nginx sends none of these headers, but speaks HTTP/1.0.
    let is_forwarded =
        request.version() == Version::HTTP_10 || PROXY_HEADERS.iter().any(|name| headers.contains_key(*name));
    let has_base = strip_base_path(request.uri(), base).is_some();
    let came_through_proxy = is_public || is_forwarded && has_base;
    if came_through_proxy { HeaderValue::from_str(base).ok() } else { None }
}

fn port_of(url: &Uri) -> u16 {
    url.port_u16().unwrap_or(if url.scheme_str() == Some("http") { 80 } else { 443 })
}

/// The address without the base path. `None` if it has none, because the proxy has removed it.
pub(crate) fn strip_base_path(uri: &Uri, base: &str) -> Option<Uri> {
    if base.is_empty() {
        return None;
    }
    let rest = uri.path_and_query()?.as_str().strip_prefix(base)?;
    match rest.as_bytes().first() {
        Some(b'/') => rest.parse().ok(),
        Some(b'?') | None => format!("/{rest}").parse().ok(),
        Some(_) => None,
    }
}

/// Makes the header `Location` of an answer lead through the proxy.
pub(crate) fn rebase_location(headers: &mut HeaderMap, base: &str) {
    if let Some(location) = headers.get_mut(header::LOCATION)
        && location.as_bytes().starts_with(b"/")
        && let Ok(rebased) = HeaderValue::from_bytes(&[base.as_bytes(), location.as_bytes()].concat())
    {
        *location = rebased;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn headers(name: &'static str, lines: &[&str]) -> HeaderMap {
        lines.iter().map(|line| (name.parse().unwrap(), line.parse().unwrap())).collect()
    }

    #[test]
    fn only_the_hops_that_trusted_proxies_name_are_believed() {
        let proxies: TrustedProxies = "10.0.0.1, 10.1.0.0/24".parse().unwrap();
        for (connected, lines, client) in [
            ("10.0.0.1:1", &["192.0.2.7"][..], "192.0.2.7"),
            ("[::ffff:10.0.0.1]:1", &["2001:db8::7"], "2001:db8::7"),
            ("10.0.0.1:1", &["198.51.100.1, 192.0.2.7:4711, 10.1.0.9"], "192.0.2.7"),
            ("10.0.0.1:1", &["198.51.100.1", "192.0.2.7"], "192.0.2.7"),
            ("10.0.0.1:1", &["192.0.2.7, unknown"], "10.0.0.1"),
            ("10.0.0.1:1", &["[2001:db8::7],"], "2001:db8::7"),
            ("10.0.0.1:1", &[], "10.0.0.1"),
            ("10.0.0.2:1", &["192.0.2.7"], "10.0.0.2"),
        ] {
            let found = proxies.client_address(connected.parse().unwrap(), &headers(FORWARDED_FOR, lines));
            assert_eq!(found.ip().to_string(), client, "{lines:?}");
        }
    }

    #[test]
    fn proxies_are_named_by_address_and_are_never_everybody() {
        for wrong in ["proxy.example.org", "10.0.0.1:443", "0.0.0.0/0", "::/0", "10.0.0.1,"] {
            assert!(wrong.parse::<TrustedProxies>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_base_path_is_plain() {
        let read = |text| checked_base_path(&headers(FORWARDED_PREFIX, &[text])).ok().map(str::to_string);
        assert_eq!(["/ops/rscaler/", "/", ""].map(|prefix| read(prefix).unwrap()), ["/ops/rscaler", "", ""]);
        assert!(checked_base_path(&headers(FORWARDED_PREFIX, &["/ops", "/rscaler"])).is_err());
        for wrong in ["rscaler", "//example.org", "/a/../b", "/a\"b", "/a;b", "https://example.org/a"] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_path_of_the_public_url_holds_only_for_requests_through_its_proxy() {
        let public = "https://ops.example.org:8443/rscaler/";
        let own = "https://ops.example.org:7700";
        for (public, path, lines, expected) in [
            (public, "/", "host=Ops.example.org:8443", true),
            (public, "/rscaler/hosts", "host=ops.example.org", true),
            (public, "/", "host=10.0.0.1:7700 x-forwarded-host=ops.example.org:8443", true),
            (public, "/rscaler/", "host=10.0.0.1:7700 x-forwarded-for=192.0.2.7", true),
            (public, "/", "host=ops.example.org:7700", false),
            (public, "/rscaler/", "host=10.0.0.1:7700", false),
            (public, "/", "host=other.example.org x-forwarded-for=192.0.2.7", false),
            ("https://ops.example.org:7700/rscaler", "/", "host=ops.example.org:7700", false),
            ("https://ops.example.org/", "/", "host=ops.example.org", false),
            ("https://ops.example.org/api", "/api/v1/nodes", "host=ops.example.org", false),
            ("https://ops.example.org/a%22b", "/", "host=ops.example.org", false),
        ] {
            let lines = lines.split(' ').map(|line| line.split_once('=').unwrap());
            let request =
                lines.fold(Request::get(path), |request, (name, value)| request.header(name, value));
            let found = forgotten_prefix(&request.body(()).unwrap(), public, own);
            assert_eq!(found, expected.then(|| HeaderValue::from_static("/rscaler")), "{public} {path}");
        }
    }

    #[test]
    fn only_whole_segments_are_stripped() {
        let strip = |uri: &str| strip_base_path(&uri.parse().unwrap(), "/ops").map(|uri| uri.to_string());
        assert_eq!(
            ["/ops/a%2Fb?c", "/ops", "/ops?c"].map(|uri| strip(uri).unwrap()),
            ["/a%2Fb?c", "/", "/?c"]
        );
        assert_eq!(["/opsx", "/api/v1"].map(strip), [None, None]);
    }
}
