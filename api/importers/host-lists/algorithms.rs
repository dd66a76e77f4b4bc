//! The weak algorithms that options of OpenSSH turn on for old servers.

use rscaler_types::SshProfile;

/// The options of OpenSSH that list algorithms.
pub(super) const OPTIONS: [&str; 5] =
    ["kexalgorithms", "ciphers", "hostkeyalgorithms", "pubkeyacceptedalgorithms", "pubkeyacceptedkeytypes"];

/// The algorithms in the values of [`OPTIONS`] that an SSH profile has to allow. A list that begins with `-` allows none.
pub(super) fn legacy<'a>(get: impl Fn(&str) -> Option<&'a str>) -> Vec<&'static str> {
    let lists = OPTIONS.into_iter().filter_map(get).filter(|list| !list.starts_with('-'));
    let named: Vec<&str> = lists.flat_map(|list| list.trim_start_matches(['+', '^']).split(',')).collect();
    SshProfile::LEGACY_ALGORITHMS.into_iter().filter(|name| named.contains(name)).collect()
}
