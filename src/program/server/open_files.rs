//! Raises the limit for open files of this process, and keeps a part of them for storage.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::{info, warn};

/// If the limit is lower, the log contains a warning: each node, client and peer needs an open connection.
pub(crate) const ENOUGH: u64 = 4096;

/// Raises the limit as far as the system allows, and returns it. Many systems start processes with a limit of 1024, for old
/// programs that can't handle more.
pub(super) fn raise() -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let most = maximum.unwrap_or(u64::MAX);
    let before = current.unwrap_or(u64::MAX);
    let now = match setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        Ok(()) => most,
        Err(error) => {
            warn!(%error, "the bound of open files could not be raised");
            before
        }
    };
    rscaler_sockets::set_limit(now);
    if now < ENOUGH {
        warn!(open_files_max = now, "few files may be open: large fleets need more (ulimit -n, LimitNOFILE)");
    } else {
        info!(open_files_max = now, "open files");
    }
    now
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bound_is_what_the_system_allows() {
        let raised = raise();
        assert_eq!(getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX), raised);
    }
}
