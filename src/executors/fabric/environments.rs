//! The Python packages that scripts need, and the modules that run scripts for a peer.

use tokio::sync::Mutex;

use rscaler_sandbox::python::Environment;

macro_rules! modules {
    ($($name:literal)*) => {
        &[
            ("rscaler_gateway.py", rscaler_gateway::PYTHON_MODULE),
            $((
                concat!("rscaler_fabric/", $name, ".py"),
                include_str!(concat!("python/rscaler_fabric/", $name, ".py")),
            )),*
        ]
    };
}

/// The module that runs scripts.
pub(super) static RUNNER: Environment = Environment {
    name: "fabric-runner",
    requirements: "",
    package: None,
    modules: modules![
        "__main__" "alias" "choice1" "choice3" "fabric1" "fabric3" "hosts" "job" "listing" "logins" "missing" "namespace" "nodes"
        "profile" "results" "serve" "source" "syntax" "traits" "turns" "typist" "watch1" "watch3"
    ],
    preparing: Mutex::const_new(()),
};
/// For scripts of Fabric 1.
pub(super) static FABRIC_1: Environment = Environment {
    name: "fabric1",
    requirements: include_str!("python/requirements-fabric1.txt"),
    package: Some("fab_classic"),
    modules: &[],
    preparing: Mutex::const_new(()),
};
/// For scripts of Fabric 2 and 3.
pub(super) static FABRIC_3: Environment = Environment {
    name: "fabric3",
    requirements: include_str!("python/requirements-fabric3.txt"),
    package: Some("fabric"),
    modules: &[],
    preparing: Mutex::const_new(()),
};
