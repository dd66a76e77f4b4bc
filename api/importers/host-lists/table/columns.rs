//! What the title of a column means. Case, blanks and punctuation don't matter: `IP-Address` is `ipaddress`.

/// Titles for the name of a host, the best first.
const NAMES: [&str; 13] = [
    "name",
    "nodename",
    "node",
    "alias",
    "servername",
    "computername",
    "computer",
    "machine",
    "server",
    "host",
    "hostname",
    "fqdn",
    "dnsname",
];
/// Titles for the address of a host, the best first.
const ADDRESSES: [&str; 29] = [
    "ansiblehost",
    "hostname",
    "fqdn",
    "dnsname",
    "dnshostname",
    "ip",
    "ipaddress",
    "ipaddr",
    "ipadresse",
    "adresseip",
    "hostnameip",
    "hostip",
    "serverip",
    "primaryip",
    "primaryipv4",
    "ipv4",
    "ipv4address",
    "privateip",
    "privateipaddress",
    "privateipv4address",
    "internalip",
    "publicip",
    "publicipaddress",
    "publicipv4address",
    "externalip",
    "ipv6",
    "address",
    "host",
    "server",
];

/// The meaning of a column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    /// The column has a host's name or its address. The other columns decide which of the two it is.
    Host,
    Port,
    User,
    Cluster,
    Profile,
    Key,
    Passphrase,
    Password,
    SudoPassword,
    Jump,
    Description,
    /// Several labels, such as `role=db,zone=a`.
    Labels,
    /// Any other column is one label.
    Label,
}

impl Column {
    pub(super) fn of(title: &str) -> Column {
        match plain(title).as_str() {
            "port" | "sshport" => Column::Port,
            "user" | "username" | "sshuser" | "login" => Column::User,
            "cluster" | "group" => Column::Cluster,
            "sshprofile" => Column::Profile,
            "key" | "keyfile" | "sshkey" | "privatekey" | "identityfile" => Column::Key,
            "passphrase" => Column::Passphrase,
            "password" | "sshpassword" => Column::Password,
            "sudopassword" => Column::SudoPassword,
            "jump" | "jumphost" | "proxyjump" | "bastion" => Column::Jump,
            "description" | "comment" | "comments" | "note" | "notes" => Column::Description,
            "labels" | "tags" => Column::Labels,
            _ if names_host(title) => Column::Host,
            _ => Column::Label,
        }
    }
}

/// Whether a column with this title has the names or the addresses of hosts.
pub(super) fn names_host(title: &str) -> bool {
    NAMES.contains(&plain(title).as_str()) || is_address(title)
}

pub(super) fn is_address(title: &str) -> bool {
    ADDRESSES.contains(&plain(title).as_str())
}

/// The position of the column with the names.
pub(super) fn name_column(titles: &[String]) -> Option<usize> {
    ranked(titles, &NAMES).first().copied()
}

/// The positions of the columns with addresses, the best first.
pub(super) fn address_columns(titles: &[String]) -> Vec<usize> {
    ranked(titles, &ADDRESSES)
}

/// The key of the label for a column: `Rack No.` is `rack-no`.
pub(super) fn label_key(title: &str) -> String {
    let lower = title.to_lowercase();
    let words = lower.split(|c: char| !c.is_alphanumeric() && !"._/".contains(c));
    let words: Vec<&str> = words.map(|word| word.trim_matches('.')).filter(|word| !word.is_empty()).collect();
    words.join("-")
}

fn ranked(titles: &[String], known: &[&str]) -> Vec<usize> {
    known.iter().filter_map(|known| titles.iter().position(|title| plain(title) == *known)).collect()
}

/// The letters and digits of a title, without a remark in parentheses. It is empty if the title is several cells that were
/// split at the wrong separator.
pub(super) fn plain(title: &str) -> String {
    if title.contains([',', ';', '\t', '|']) {
        return String::new();
    }
    let title = title.split('(').next().unwrap_or_default();
    title.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect()
}
