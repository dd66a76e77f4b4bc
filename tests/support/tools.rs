//! Finds the outside programs that tests start. `scripts/tools.sh` puts the missing ones into a cache.

use std::env;
use std::path::PathBuf;

/// The directory that holds the unpacked tools.
pub fn cache() -> PathBuf {
    let configured = env::var_os("XDG_CACHE_HOME").filter(|path| !path.is_empty());
    configured.map_or_else(|| env::home_dir().unwrap().join(".cache"), PathBuf::from).join("rscaler")
}

/// The path of a program in the cache or on this machine. Only its name if it is missing.
pub fn program(name: &str) -> PathBuf {
    let mut directories = vec![cache().join("bin")];
    directories.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    directories.push("/usr/sbin".into());
    let found = directories.iter().map(|directory| directory.join(name)).find(|path| path.is_file());
    found.unwrap_or_else(|| name.into())
}
