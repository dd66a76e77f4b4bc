//! The Python packages of Ansible, and the modules that run playbooks for a peer.

use tokio::sync::Mutex;

use rscaler_sandbox::python::Environment;

macro_rules! modules {
    ($($name:literal)*) => {
        &[
            ("rscaler_gateway.py", rscaler_gateway::PYTHON_MODULE),
            $((
                concat!("rscaler_ansible/", $name, ".py"),
                include_str!(concat!("python/rscaler_ansible/", $name, ".py")),
            )),*
        ]
    };
}

/// The module that runs playbooks.
pub(super) static RUNNER: Environment = Environment {
    name: "ansible-runner",
    requirements: "",
    package: None,
    modules: modules![
        "__init__" "__main__" "bundle" "confinement" "connection" "inventory" "job" "nodes" "outcome" "playbook" "programs" "project"
        "questions" "report" "requirements" "results" "settings" "targets" "templates" "variables" "vault"
    ],
    preparing: Mutex::const_new(()),
};
/// Ansible itself.
pub(super) static ANSIBLE: Environment = Environment {
    name: "ansible",
    requirements: include_str!("python/requirements-ansible.txt"),
    package: Some("ansible_core"),
    modules: &[],
    preparing: Mutex::const_new(()),
};
