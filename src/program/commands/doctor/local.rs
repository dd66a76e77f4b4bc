//! Examines this machine if no peer answers: the service, the settings, and everything that a running peer would check itself.

use std::path::Path;

use rscaler_replication::engine::identity::is_taken;
use rscaler_types::DiagnosisFinding as Finding;

use crate::commands::setup::{DATA_LOST, MARK_FILE, SETTINGS_FILE, service};
use crate::config::Config;
use crate::diagnosis::Machine;

/// Runs the local checks. `given` names the settings file of a peer that was not installed from the package.
///
/// - `settings` fails: No peer answers, and the settings of the peer on this machine are invalid.
/// - `settings` fails: No peer answers, and the data directory on this machine has no data of a peer.
/// - `settings` warns: No peer answers, and this machine's setting `log` has an unknown level, or `api_url` or `peer_advertise` is a
///   wildcard address.
pub(super) async fn check(given: Option<&Path>) -> Vec<Finding> {
    let file = given.unwrap_or(Path::new(SETTINGS_FILE));
    let mut findings =
        vec![check_clock().await, Finding::ok("versions", format!("this program is {}", crate::VERSION))];
    if given.is_none() && !file.exists() {
        let skipped =
            Finding::skipped("settings", format!("no peer is installed here: there is no {SETTINGS_FILE}"));
        findings.push(
            skipped.advise("if a peer of this machine has its settings elsewhere, name them with --config"),
        );
        return findings;
    }
    if given.is_none() {
        findings.push(check_service().await);
    }
    let config = match Config::of_file(file) {
        Ok(config) => config,
        Err(errors) => {
            let advice = format!("correct {}, and restart the peer", file.display());
            findings.extend(errors.0.iter().map(|error| Finding::failed("settings", error, &advice)));
            return findings;
        }
    };
    let advice = format!("correct {}, and restart the peer", file.display());
    findings
        .extend(config.warnings().into_iter().map(|warning| Finding::warning("settings", warning, &advice)));
    let is_hidden =
        config.data_dir.read_dir().is_err_and(|error| error.kind() == std::io::ErrorKind::PermissionDenied);
    findings.push(if is_hidden || is_taken(&config.data_dir) {
        Finding::ok("settings", format!("{} is valid", file.display()))
    } else {
        let message = format!("{} has no data of a peer", config.data_dir.display());
        let advice = match given {
            _ if config.peers.is_some() => {
                "start it and all others of `peers`: its log says what it waits for"
            }
            Some(_) => "correct `data_dir`. A new peer needs `bootstrap` or `join`",
            None if Path::new(MARK_FILE).exists() => DATA_LOST,
            None => "run `sudo rscaler init` on the first machine, `sudo rscaler join` on others",
        };
        Finding::failed("settings", message, advice)
    });
    findings.extend(Machine::new(&config).diagnose().await.findings);
    findings
}

/// Asks systemd whether the peer's service runs.
///
/// - `service` fails: No peer answers, and `rscaler.service` is not active on this machine. The message shows the end of its log.
async fn check_service() -> Finding {
    const CHECK: &str = "service";
    let (state, status) =
        match tokio::try_join!(service::property("ActiveState"), service::property("StatusText")) {
            Ok(answers) => answers,
            Err(why) => return Finding::skipped(CHECK, format!("not checked: {why:#}")),
        };
    if state == "active" {
        return Finding::ok(CHECK, format!("rscaler.service runs: {status}"));
    }
    let message = format!("rscaler.service is {state}\n{}", service::last_log_lines().await);
    Finding::failed(
        CHECK,
        message,
        "`sudo systemctl start rscaler` starts it, `sudo journalctl -u rscaler` shows its log",
    )
}

/// Asks systemd whether this machine's clock is synchronised.
///
/// - `clocks` warns: No peer answers, and this machine's clock is not synchronised.
async fn check_clock() -> Finding {
    const CHECK: &str = "clocks";
    match service::run("timedatectl", &["show", "--property=NTPSynchronized", "--value"]).await {
        Ok(answer) if answer == "yes" => Finding::ok(CHECK, "this machine's clock is synchronised"),
        Ok(_) => Finding::warning(
            CHECK,
            "this machine's clock is not synchronised",
            "`sudo timedatectl set-ntp true`",
        ),
        Err(why) => Finding::skipped(CHECK, format!("not checked: {why:#}")),
    }
}
