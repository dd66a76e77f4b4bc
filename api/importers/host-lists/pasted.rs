//! Reads hosts from a text of unknown format. Peers will connect to these hosts, so any uncertain entry is left out and reported.

use std::net::IpAddr;

use crate::address::is_ip;
use crate::error::Error;
use crate::files::File;
use crate::host::{Host, Login};
use crate::notes::{Notes, SubjectKind};
use crate::{ansible, list, proxy, ssh_config, table};

/// Limit (Inventories): The number of hosts in a list that you paste on the web page.
const HOSTS_MAX: usize = 500;
/// Limit (Inventories): The size of a list that you paste on the web page.
const TEXT_BYTES_MAX: usize = 200_000;
const HOSTNAME_BYTES_MAX: usize = 253;
/// The prefixes by which a pasted key is recognized and refused. Its Base64 lines would otherwise be taken for host names.
const KEY_STARTS: [&str; 4] = ["-----BEGIN ", "PuTTY-User-Key-File", "ssh-rsa ", "ssh-ed25519 "];
/// Titles of columns that are also common names of hosts.
const LIKELY_HOSTS: [&str; 4] = ["server", "node", "machine", "computer"];

/// Says which details of the hosts to read from a text.
#[derive(Clone, Copy)]
pub(super) enum Wanted<'a> {
    /// Read addresses and users, for a person who has pasted the text into the web page.
    Addresses,
    /// Read addresses and labels, for a cluster that follows the text. The list names the variables that become labels. If it is empty,
    /// all do.
    Labels(&'a [String]),
}

/// The hosts of a text that are reached without a jump host. No file and no environment variable is read.
///
/// # Errors
/// No part of the text can be used.
pub fn read(text: &str, notes: &mut Notes) -> Result<Vec<Host>, Error> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(Error::PastedTextTooLong);
    }
    let listed = read_any_format(&File::pasted(text), Wanted::Addresses, notes)?.hosts;
    check_count(listed.len())?;
    let mut hosts = Vec::new();
    for (place, host) in listed {
        match check(&host) {
            Ok(()) => hosts.push(host),
            Err(why) => notes.leave_out(&place, why),
        }
    }
    Ok(hosts)
}

/// The hosts that were parsed from a pasted text.
pub(super) struct Listing {
    /// Each host is paired with its name or its line, which messages use to refer to it.
    pub(super) hosts: Vec<(String, Host)>,
    /// Whether notes identify these hosts by name or by line.
    pub(super) known_by: SubjectKind,
}

impl Listing {
    pub(super) fn by_name(hosts: Vec<Host>) -> Listing {
        let hosts = hosts.into_iter().map(|host| (host.name.clone(), host)).collect();
        Listing { hosts, known_by: SubjectKind::Name }
    }

    fn by_line(hosts: Vec<(String, Host)>) -> Listing {
        Listing { hosts, known_by: SubjectKind::Line }
    }
}

pub(super) fn read_any_format(file: &File, wanted: Wanted<'_>, notes: &mut Notes) -> Result<Listing, Error> {
    if has_line(file, |line| KEY_STARTS.iter().any(|start| line.starts_with(start))) {
        return Err(Error::PastedKey);
    }
    if ansible::begins_like_yaml(file) || has_line(file, ansible::is_section) {
        return ansible::read_pasted(file, wanted, notes).map(Listing::by_name);
    }
    let listing = if has_line(file, begins_ssh_block) {
        Listing::by_name(ssh_config::read_pasted(file, notes)?)
    } else if content(file).next().is_some_and(|(_, line)| !LIKELY_HOSTS.contains(&line))
        && let Some(hosts) = table::read(file, None, notes)?
    {
        Listing::by_line(hosts)
    } else if has_line(file, |line| line.split_whitespace().skip(1).any(|word| word.contains('='))) {
        return ansible::read_pasted(file, wanted, notes).map(Listing::by_name);
    } else {
        Listing::by_line(read_list(file, wanted, notes)?)
    };
    if matches!(wanted, Wanted::Addresses) {
        listing.hosts.iter().for_each(|(_, host)| note_unused(host, notes));
    }
    Ok(listing)
}

fn has_line(file: &File, is_wanted: fn(&str) -> bool) -> bool {
    content(file).any(|(_, line)| is_wanted(line))
}

/// The lines of a text without its comments.
pub(super) fn content(file: &File) -> impl Iterator<Item = (String, &str)> {
    let lines = file.lines().filter(|(_, line)| !line.starts_with(['#', ';']));
    lines.map(|(place, line)| (place, line.split('#').next().unwrap_or_default().trim_end()))
}

/// Returns whether the line begins a `Host` block of `ssh_config`, and is not a table header that begins with `Host`.
fn begins_ssh_block(line: &str) -> bool {
    let (keyword, rest) = proxy::split_keyword(line);
    let is_header = rest.contains([',', ';', '|']) || line.split('\t').skip(1).any(table::is_known_title);
    keyword.eq_ignore_ascii_case("host") && !rest.is_empty() && !rest.contains('=') && !is_header
}

fn read_list(file: &File, wanted: Wanted<'_>, notes: &mut Notes) -> Result<Vec<(String, Host)>, Error> {
    let mut hosts = Vec::new();
    for (place, line) in content(file) {
        let entries = entries(line).map_err(|why| notes.leave_out_line(&place, why));
        for entry in entries.unwrap_or_default() {
            match list::hosts_of(entry) {
                Ok(found) => hosts.extend(found.into_iter().map(|host| (place.clone(), host))),
                Err(why) => notes.leave_out_line(&place, &why.to_string()),
            }
            match wanted {
                Wanted::Addresses => check_count(hosts.len())?,
                Wanted::Labels(_) => crate::host::check_count(hosts.len(), &place)?,
            }
        }
    }
    // A list of only bare words is refused, because it may be an error message. `Unauthorized` is a valid host name, and nobody reviews
    // these hosts before they are added.
    if matches!(wanted, Wanted::Labels(_))
        && !hosts.is_empty()
        && hosts.iter().all(|(_, host)| is_bare_word(&host.hostname))
    {
        return Err(Error::OnlyBareWords);
    }
    Ok(hosts)
}

fn is_bare_word(hostname: &str) -> bool {
    hostname.chars().all(|c| c.is_alphabetic() || "-_".contains(c))
}

/// Splits a line that has several hosts. A line of `/etc/hosts` stays whole.
fn entries(line: &str) -> Result<Vec<&str>, &'static str> {
    let words: Vec<&str> = line.split(',').flat_map(str::split_whitespace).collect();
    if words.len() > 1
        && let Ok(ip) = words[0].parse::<IpAddr>()
        && !line.contains(',')
        && !words[1..].iter().copied().any(looks_like_address)
    {
        let is_machine = !ip.is_loopback() && !ip.is_multicast();
        return if is_machine { Ok(vec![line]) } else { Err("this address is not that of another machine") };
    }
    // `web01 10.0.0.1` may be one host or two, and `ssh web01` is a command.
    if words.len() > 1
        && !words.iter().copied().all(looks_like_name)
        && !words.iter().copied().all(looks_like_address)
    {
        return Err("write one host on a line, or an IP address and then its name");
    }
    Ok(words)
}

fn looks_like_address(word: &str) -> bool {
    is_ip(word) || word.contains(['@', ':'])
}

fn looks_like_name(word: &str) -> bool {
    !looks_like_address(word) && word.contains(|c: char| c.is_ascii_digit() || c == '.')
}

fn note_unused(host: &Host, notes: &mut Notes) {
    if (Login { user: None, jump: None, ..host.login.clone() }) != Login::default() {
        notes.leave_out("Keys, passwords and other settings of the log-in", "only the user is read");
    }
    if host.cluster.is_some() || host.description.is_some() || !host.labels.is_empty() {
        notes.leave_out("Other columns", "only name, address, port and user are read");
    }
}

fn check_count(hosts: usize) -> Result<(), Error> {
    if hosts > HOSTS_MAX {
        return Err(Error::TooManyPastedHosts { max: HOSTS_MAX });
    }
    Ok(())
}

pub(super) fn check_hostname(text: &str) -> Result<(), &'static str> {
    let hostname = text.strip_suffix('.').unwrap_or(text);
    // A name needs a letter, because resolvers read `010.0.0.1` as an address in octal.
    let is_name = hostname.len() <= HOSTNAME_BYTES_MAX
        && hostname.split('.').all(|label| is_word(label, "-"))
        && hostname.contains(char::is_alphabetic);
    if is_name || is_ip(text) { Ok(()) } else { Err("this is neither a host name nor an IP address") }
}

fn check(host: &Host) -> Result<(), &'static str> {
    check_hostname(&host.hostname)?;
    if host.login.user.as_ref().is_some_and(|user| !is_word(user, ".@\\$-")) {
        Err("the user's name is not valid")
    } else if host.login.jump.is_some() {
        Err("it needs a jump host")
    } else {
        Ok(())
    }
}

/// Returns whether the text consists of letters, digits and `_`. After the first character, those in `punctuation` are allowed too.
fn is_word(text: &str, punctuation: &str) -> bool {
    text.starts_with(is_word_char) && text.chars().all(|c| is_word_char(c) || punctuation.contains(c))
}

fn is_word_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}
