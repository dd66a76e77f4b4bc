//! Runs jobs of docs/guides/jobs.md and docs/guides/releases.md on real hosts. Each has its own `/opt`, `/run` and
//! boot id, and stand-ins for the programs that the jobs call. These write to one log.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::page::Page;
use crate::first_path::nodes;
use crate::tools::fabric_alone::text;
use rscaler_test_support::hosts::{Host, counter};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

/// Each with what it does after it has logged its call.
const PROGRAMS: [(&str, &str); 9] = [
    ("opt/db/migrate", ""),
    ("opt/db/add-key", "tee /opt/db/key"),
    ("opt/db/drop-old-keys", ""),
    ("opt/app/install", r#"[ "$1 $host" != "bad web01" ]"#),
    ("opt/app/restart", ""),
    ("bin/apt-get", r#"[ "$host" != web00 ] || touch /run/reboot-required"#),
    ("bin/reboot", r#"(sleep 1; echo "$host down" >>"$log"; echo second >/opt/boot_id) >/dev/null 2>&1 &"#),
    ("bin/pg_dump", "id -un; [ ! -e /opt/db/broken ]"),
    ("bin/systemctl", ""),
];

fn start_host(root: &Path, name: &str) -> Host {
    let own = root.join(name);
    for (program, then) in PROGRAMS {
        let path = own.join(program);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        let log = format!(
            "host={name} log={}/log\n[ \"$1\" = is-system-running ] || echo $host ${{0##*/}} $1 >>$log",
            root.display()
        );
        fs::write(&path, format!("#!/bin/sh\n{log}\n{then}\n")).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mounts = format!(
        r#"cd {}; echo first >opt/boot_id; mkdir -p -m 777 backups/postgresql
        {{ grep -v ^postgres: /etc/passwd; echo postgres:x:54322:54322::/:/bin/sh; }} >passwd
        mount --bind opt /opt; mount --bind bin /usr/local/bin; mount --bind bin /usr/local/sbin; mount --bind backups /var/backups
        mount --bind passwd /etc/passwd; mount --bind opt/boot_id /proc/sys/kernel/random/boot_id
        mount -t tmpfs tmpfs /boot; mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/sshd
        [ ! -d /lib/modules ] || mount -t tmpfs tmpfs /lib/modules
        exec "$@""#,
        own.display()
    );
    let wrapper =
        ["unshare", "-m", "--propagation", "private", "sh", "-ec", &mounts, "sh"].map(String::from).into();
    let config = vec![format!("SetEnv HOME={} PATH=/usr/local/bin:/usr/bin:/bin", own.display())];
    Host::start_as(Setup { wrapper, config, ..Setup::default() })
}

/// The examples of docs/guides/jobs.md that the test runs.
const RECIPES: [&str; 4] = ["patch", "nightly-dump", "restart", "rotate-key"];

/// The job with a `verify` in the chapter on releases, with the migration that the chapter adds as its first step.
fn release_with_migration() -> String {
    let page = Page::read("docs/guides/releases.md");
    let job = page.blocks_in("yaml").find(|block| block.text.contains("verify:")).unwrap();
    let migration = page.blocks_in("text").find(|block| block.text.contains("/opt/db/migrate")).unwrap();
    job.text.replace("steps:\n", &format!("steps:\n{}", migration.text))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd, sudo"]
async fn each_recipe_is_one_short_document_and_does_what_the_page_says() {
    if !rustix::process::geteuid().is_root() {
        return println!("skipped: it takes root");
    }
    let root = tempfile::tempdir().unwrap();
    let log = root.path().join("log");
    fs::write(&log, "").unwrap();
    for path in [root.path(), &log] {
        fs::set_permissions(path, fs::Permissions::from_mode(0o777)).unwrap();
    }
    let hosts = ["web00", "web01", "db"].map(|name| start_host(root.path(), name));
    let plane = Plane::start(1).await;
    let database = format!(
        "---\n{{kind: cluster, name: db}}\n---\n{{kind: node, name: db, cluster: db, hostname: {}, port: {}, ssh_profile: ops, labels: {{role: db}}}}\n",
        hosts[2].address(),
        hosts[2].port()
    );
    let counters = counter("http_errors_total", "echo 7") + &counter("http_requests_total", "echo 7");
    plane.apply(&(nodes(&hosts[..2]) + &counters + &database));
    plane.apply(&release_with_migration().replace("for: 2m", "for: 1s"));
    let page = Page::read("docs/guides/jobs.md");
    for name in RECIPES {
        let line = format!("\nname: {name}\n");
        let recipe = page.blocks_in("yaml").find(|block| block.text.contains(&line)).unwrap();
        assert!(recipe.text.lines().count() <= 15 && !recipe.text.contains("---"), "{}", recipe.place);
        plane.apply(&recipe.text);
    }
    let run = |line: &str, succeeds: bool, expected: &str| {
        let output = plane.cli(&Vec::from_iter(line.split(' ')));
        let logged = fs::read_to_string(&log).unwrap().lines().collect::<Vec<_>>().join(", ");
        fs::write(&log, "").unwrap();
        assert_eq!(
            (output.status.success(), logged.as_str()),
            (succeeds, expected),
            "{line}: {}",
            text(&output)
        );
        text(&output)
    };

    plane.cli_ok(&["label", "cluster", "web", "database=db"]);
    // The hosts get no requests. The cluster keeps `min_requests` for the second release.
    run(
        "jobs run release --cluster web --with version=1.4 --with min_requests=0",
        true,
        "db migrate, web00 install 1.4, web01 install 1.4",
    );
    let rolled_back =
        "db migrate, web00 install bad, web01 install bad, web01 install 1.4, web00 install 1.4";
    run("jobs run release --cluster web --with version=bad", false, rolled_back);

    let patched = "web00 apt-get update, web00 apt-get upgrade, web00 reboot, web00 down, web01 apt-get update, web01 apt-get upgrade";
    run("jobs run patch", true, patched);

    let dumps =
        || fs::read_dir(root.path().join("db/backups/postgresql")).unwrap().map(|file| file.unwrap().path());
    let broken = root.path().join("db/opt/db/broken");
    fs::write(&broken, "").unwrap();
    run("run schedule nightly-dump --wait", false, "db pg_dump shop");
    assert!(dumps().all(|path| path.ends_with("shop.part")));
    fs::remove_file(broken).unwrap();
    run("run schedule nightly-dump --wait", true, "db pg_dump shop");
    assert_eq!(std::process::Command::new("zcat").args(dumps()).output().unwrap().stdout, b"postgres\n");

    let token = plane.cli_json(&["tokens", "create", "helpdesk", "--job", "restart"])["token"].clone();
    let as_colleague = |line: &str| {
        plane
            .cli_command(&Vec::from_iter(line.split(' ')))
            .env("RSCALER_TOKEN", token.as_str().unwrap())
            .output()
            .unwrap()
    };
    assert!(!as_colleague("jobs run patch").status.success());
    assert!(as_colleague("jobs run restart --with service=app --host web01").status.success());
    assert!(
        run(
            "jobs run restart --with service=sshd",
            false,
            "web01 systemctl restart, web01 systemctl is-active"
        )
        .contains("app, nginx")
    );

    let printed =
        run("jobs run rotate-key", true, "db add-key, web00 restart, web01 restart, db drop-old-keys");
    let keys = ["db/opt/db/key", "web00/opt/app/key", "web01/opt/app/key"]
        .map(|path| fs::read_to_string(root.path().join(path)).unwrap());
    assert!(keys.iter().all(|key| key.len() == 65 && *key == keys[0]), "{keys:?}");
    assert!(!printed.contains(keys[0].trim()), "{printed}");
}
