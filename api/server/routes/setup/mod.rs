//! The routes that the command line and the web UI use to set up monitoring. Each of them saves ordinary objects.

mod add_service;
mod find_services;
mod jvm_search;
mod jvms;
mod ssh_key;

use super::endpoint::Endpoint;

pub(super) fn endpoints() -> Vec<Endpoint> {
    [find_services::endpoints(), jvms::endpoints(), add_service::endpoints(), ssh_key::endpoints()]
        .into_iter()
        .flatten()
        .collect()
}
