//! Fabric, Ansible and Puppet: their projects, their sandbox and their way to the hosts.

pub(super) mod alone;
pub(super) mod ansible;
pub(super) mod ansible_programs;
pub(super) mod ansible_project;
mod checks;
pub(super) mod confine;
pub(super) mod dying;
pub(super) mod fabfiles;
pub(super) mod fabric;
pub(super) mod fabric_alone;
pub(super) mod fabric_choice;
pub(super) mod fabric_hosts;
pub(super) mod gateway;
pub(super) mod jobs;
mod local_scripts;
pub(super) mod parameters;
pub(super) mod project_faults;
pub(super) mod projects;
pub(super) mod puppet;
pub(super) mod puppet_project;
pub(super) mod rollouts;
pub(super) mod script_values;
mod secret_values;
