//! A log whose path or unit is wrong does not pass for a quiet one.

use std::time::Duration;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

async fn plane_that_watches(host: &Host, fields: &str) -> Plane {
    let plane = Plane::start(1).await;
    let mut yaml = "{kind: cluster, name: web}\n".to_string() + &secret("key", &host.private_key());
    yaml += &profile("ops", &host.user(), "key: {secret: key}");
    yaml += &node("web01", host, "ops");
    yaml +=
        &format!("---\n{{kind: counter, name: linux, type: linux, interval: 2s, clusters: [web], {fields}}}");
    plane.apply(&yaml);
    plane
}

async fn troubles_when(plane: &Plane, holds: impl Fn(&str) -> bool) -> String {
    until("the list of problems", Duration::from_secs(60), || async {
        let troubles = plane.get("troubles").await.unwrap().to_string();
        if holds(&troubles) { Ok(troubles) } else { Err(troubles) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_file_that_no_host_has_is_listed_until_it_exists() {
    let host = Host::start();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("app.log");
    let logs = format!("logs: [{{name: app, file: {}, match: ERROR}}]", file.display());
    let plane = plane_that_watches(&host, &logs).await;
    troubles_when(&plane, |troubles| troubles.contains("no host has the file")).await;
    std::fs::write(&file, "").unwrap();
    troubles_when(&plane, |troubles| !troubles.contains("no host has the file")).await;
}

/// Runs the login's command on a machine whose systemd has only the unit `cron`.
const LOGIN: &str = r#"
mount -t tmpfs none /run && mkdir -p /run/systemd/system /run/bin || exit
cat >/run/bin/systemctl <<'END'
#!/bin/sh
[ "$1" = show ] || exit 0
shift 4
for unit; do
    [ "$unit" = cron ] && state='loaded active' || state='not-found inactive'
    printf 'Id=%s.service\nLoadState=%s\nActiveState=%s\n\n' "$unit" $state
done
END
chmod +x /run/bin/systemctl
PATH=/run/bin:$PATH exec sh -c "$SSH_ORIGINAL_COMMAND"
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs root"]
async fn units_that_no_host_has_are_listed() {
    if !super::packs::is_root() {
        return;
    }
    let login = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&login, LOGIN).unwrap();
    let config = vec![format!("ForceCommand exec unshare --mount sh {}", login.path().display())];
    let host = Host::start_as(Setup { config, ..Setup::default() });
    let plane =
        plane_that_watches(&host, "units: [cron, ngnix], logs: [{name: app, unit: shpo, match: ERROR}]")
            .await;
    let troubles = troubles_when(&plane, |troubles| {
        troubles.contains("the unit `ngnix`") && troubles.contains("the unit `shpo`")
    })
    .await;
    assert!(!troubles.contains("`cron`"), "{troubles}");
}
