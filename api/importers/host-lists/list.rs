//! Lists with a host on each line, and files like `/etc/hosts`.

use std::net::IpAddr;
use std::path::Path;

use super::address::{self, Address, AddressError, is_ip};
use super::error::Error;
use super::files::{File, Reader};
use super::host::{Host, check_count, link_jumps, without_repeated};
use super::notes::Notes;
use super::table;

/// The names that `/etc/hosts` has on every machine.
const OWN_NAMES: [&str; 3] = ["localhost", "ip6-", "broadcasthost"];

/// Why a line of a list is left out.
#[derive(Debug, thiserror::Error)]
pub(super) enum LineError {
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("a line has one address, or an IP address and a name as in /etc/hosts")]
    Malformed,
    #[error("this name stands for the local machine")]
    LocalMachine,
    #[error("the address {ip} only blocks a name, and is not a host")]
    UnspecifiedAddress { ip: String },
}

/// The hosts of a list or a CSV file. `columns` are the titles of a file without a header.
pub fn read(path: &Path, columns: Option<&[String]>, notes: &mut Notes) -> Result<Vec<Host>, Error> {
    let file = Reader::default().read(path)?;
    let hosts = match table::read(&file, columns, notes)? {
        Some(hosts) => hosts,
        None => read_lines(&file, notes)?,
    };
    Ok(link_jumps(&without_repeated(hosts, notes), notes))
}

/// Reads the hosts of a list. Each is paired with its location in the file.
fn read_lines(file: &File, notes: &mut Notes) -> Result<Vec<(String, Host)>, Error> {
    let mut hosts = Vec::new();
    for (place, line) in file.lines() {
        // A spreadsheet fills short rows with separators, and may quote every cell.
        let line = line.trim_end_matches([',', ';']).trim_matches('"').split('#').next().unwrap_or_default();
        if line.starts_with(';') {
            notes.leave_out_comment(&place, "it begins with `;`");
            continue;
        }
        if line.contains([',', ';', '|']) {
            return Err(Error::MissingHeader { place });
        }
        match hosts_of(line) {
            Ok(found) => hosts.extend(found.into_iter().map(|host| (place.clone(), host))),
            Err(why) => notes.leave_out_line(&place, &why.to_string()),
        }
        check_count(hosts.len(), &place)?;
    }
    Ok(hosts)
}

pub(super) fn hosts_of(line: &str) -> Result<Vec<Host>, LineError> {
    let (name, ip) = match line.split_whitespace().collect::<Vec<_>>()[..] {
        [] => return Ok(Vec::new()),
        [one] => {
            let address = address::parse(address::without_prefix_length(one))?;
            let hosts = address::expand(&address.host)?.into_iter();
            return Ok(hosts.map(|host| Address { host, ..address.clone() }.into()).collect());
        }
        [ip, name, ..] | [name, ip] if is_ip(ip) && !is_ip(name) => (name, ip),
        _ => return Err(LineError::Malformed),
    };
    if OWN_NAMES.iter().any(|own| name.starts_with(own)) {
        return Err(LineError::LocalMachine);
    }
    // A connection to this address reaches the peer's own machine.
    if ip.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified()) {
        return Err(LineError::UnspecifiedAddress { ip: ip.to_string() });
    }
    Ok(vec![Host { name: name.to_string(), hostname: ip.to_string(), ..Host::default() }])
}
