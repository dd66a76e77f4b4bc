//! Checks the programs that a peer starts, and their confinement. Each program is started, because a file that exists may still fail to
//! run.

use std::time::Duration;

use rscaler_types::DiagnosisFinding as Finding;
use tokio::time::timeout;

use super::Machine;
use rscaler_jvm::JavaChoice;
use rscaler_sandbox::Level;
use rscaler_sandbox::python;
use rscaler_sandbox::python::{Python, PythonChoice};

/// How long Java and Python may take to answer.
const START_TIMEOUT: Duration = Duration::from_secs(30);
const RESTART: &str = "restart the peer: `sudo systemctl restart rscaler`";

/// Starts the peer's Java.
///
/// - `java` fails: Java was removed or replaced after the peer started.
/// - `java` fails: Java does not start on a peer.
/// - `java` warns: Java was installed after the peer started.
pub(super) async fn check_java(machine: &Machine) -> Finding {
    const CHECK: &str = "java";
    let options = rscaler_jvm::Options::new(&machine.java);
    let Some(libjvm) = &options.libjvm else {
        return match machine.java {
            _ if machine.had_java => Finding::failed(CHECK, "Java was removed or replaced", RESTART),
            JavaChoice::None => Finding::ok(CHECK, "turned off by `java_home: none`"),
            _ => Finding::ok(CHECK, "not installed; only JMX over RMI needs it"),
        };
    };
    if !machine.had_java {
        return Finding::warning(CHECK, "Java was installed after the peer had started", RESTART);
    }
    let started = timeout(START_TIMEOUT, async {
        rscaler_jvm::probe(&options.program, libjvm).await.map_err(|error| error.to_string())
    })
    .await;
    match started.unwrap_or_else(|_| Err("it takes too long".to_string())) {
        Ok(version) => Finding::ok(CHECK, format!("Java {version} starts")),
        Err(why) => Finding::failed(
            CHECK,
            format!("Java ({}) does not start: {why}", libjvm.display()),
            "install it again (Debian: `apt install default-jre-headless`), or set `java_home`; then restart the peer",
        ),
    }
}

/// Starts the peer's Python.
///
/// - `python` fails: Python was removed or replaced after the peer started.
/// - `python` fails: Python does not start on a peer.
/// - `python` warns: Python was installed after the peer started.
pub(super) async fn check_python(machine: &Machine) -> Finding {
    const CHECK: &str = "python";
    let Some(python) = python::find(&machine.python) else {
        return match machine.python {
            _ if machine.had_python => Finding::failed(CHECK, "Python was removed or replaced", RESTART),
            PythonChoice::None => Finding::ok(CHECK, "turned off by `python: none`"),
            _ => Finding::ok(CHECK, "not installed; only Fabric and Ansible need it"),
        };
    };
    if !machine.had_python {
        return Finding::warning(CHECK, "Python was installed after the peer had started", RESTART);
    }
    let tried = timeout(START_TIMEOUT, try_python(&python)).await;
    tried.unwrap_or_else(|_| Err("Python takes too long to start".to_string())).unwrap_or_else(|why| {
        Finding::failed(CHECK, why, "install Python 3.11 or newer, or set `python`; then restart the peer")
    })
}

/// Checks that Python has what Fabric and Ansible need.
///
/// - `python` warns: Python is older than 3.11, which Ansible needs. Fabric needs 3.9.
/// - `python` warns: Python lacks the module `ensurepip` (on Debian, `python3-venv`), so it can't install Fabric and Ansible.
/// - `python` warns: The OpenSSH client, which Ansible needs, is missing.
async fn try_python(python: &Python) -> Result<Finding, String> {
    const CHECK: &str = "python";
    let version = python.version().await.map_err(|error| error.to_string())?;
    let name = format!("Python {}.{}", version.0, version.1);
    Ok(if version < (3, 11) {
        let tools = if version < (3, 9) { "Fabric and Ansible" } else { "Ansible" };
        let advice = "install Python 3.11 or newer, and name it in the setting `python`";
        Finding::warning(CHECK, format!("{name} is too old for {tools}"), advice)
    } else if !python.can_prepare_environments().await {
        let advice = "install its module `ensurepip` (Debian: `apt install python3-venv`)";
        Finding::warning(CHECK, format!("{name} can't install Fabric and Ansible"), advice)
    } else if !has_ssh_client() {
        let advice = "install it (Debian: `apt install openssh-client`)";
        Finding::warning(CHECK, format!("{name} works, but Ansible also needs OpenSSH's client"), advice)
    } else {
        Finding::ok(CHECK, format!("{name} works"))
    })
}

fn has_ssh_client() -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|dir| dir.join("ssh").is_file())
}

/// Checks how scripts are confined, and also returns whether they may run. The first call starts processes and waits for them.
///
/// - `confinement` warns: A peer's sandbox can use Landlock, but no Linux namespaces.
pub(super) fn check_confinement(machine: &Machine) -> (Finding, bool) {
    const CHECK: &str = "confinement";
    if rscaler_sandbox::is_exposed(&machine.data_dir) {
        return unconfined(
            machine,
            "the data directory is among the system's files",
            "move it, for example to /var/lib/rscaler",
        );
    }
    match rscaler_sandbox::best_level() {
        (Level::Namespaces, _) => (Finding::ok(CHECK, "scripts get Landlock and their own namespaces"), true),
        (Level::Landlock, why) => {
            let advice = "allow unprivileged user namespaces (sysctl `user.max_user_namespaces`; on Ubuntu, an AppArmor profile \
                          with `userns`), and hide no part of /proc from the peer";
            (Finding::warning(CHECK, format!("scripts get Landlock, but no namespaces: {why}"), advice), true)
        }
        (Level::Partial, why) => {
            unconfined(machine, why, "use Linux 5.13 or newer, with `landlock` among its security modules")
        }
    }
}

/// The warning that scripts can't be confined, and whether this peer runs them anyway.
///
/// - `confinement` warns: A peer has no sandbox. It refuses Fabric and Ansible tasks, or runs them unconfined if `allow_unconfined` is set.
fn unconfined(machine: &Machine, why: &str, advice: &str) -> (Finding, bool) {
    let effect = if machine.allow_unconfined {
        "scripts run unconfined and can read this peer's keys"
    } else {
        "this peer takes no Fabric and Ansible tasks"
    };
    (Finding::warning("confinement", format!("{effect}: {why}"), advice), machine.allow_unconfined)
}
