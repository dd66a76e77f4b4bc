//! The configuration of other tools.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn the_configuration_of_pyscaler_can_be_applied_and_its_fabfile_runs() {
    let plane = Plane::start(1).await;
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/pyscaler");
    let fleet = plane.path("fleet.yaml");
    std::fs::write(&fleet, "").unwrap();
    std::fs::set_permissions(&fleet, std::fs::Permissions::from_mode(0o644)).unwrap();

    let mut command = plane.cli_command(&["import", "pyscaler"]);
    command.arg(fixture.join("dump.json")).arg("--files").arg(&fixture);
    command.env_remove("RSCALER_API").env_remove("RSCALER_TOKEN");
    let output = command.stdout(std::fs::File::create(&fleet).unwrap()).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{printed}");
    let mode = std::fs::metadata(&fleet).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode, 0o600, "it contains passwords");
    assert!(printed.contains("keep them private") && !printed.contains("jmx-password"), "{printed}");
    assert!(printed.contains("rscaler secret set id_rsa < /home/pyscaler/.ssh/id_rsa"), "{printed}");

    plane.apply("{kind: secret, name: id_rsa, value: a key}");
    let applied = plane.cli_ok(&["apply", "-f", fleet.to_str().unwrap()]);
    assert_eq!(applied.lines().filter(|line| line.ends_with(" created")).count(), 29, "{applied}");
    assert!(plane.cli_ok(&["get", "file", "deploy.py"]).contains("def fetch(version):"));

    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) NOPASSWD: ALL") else {
        return;
    };
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("id_rsa", &host.private_key()),
        profile("own", &user.name, "key: {secret: id_rsa}"),
        node("web01", &host, "own"),
    ];
    plane.apply(&documents.concat());
    plane.cli_ok(&["run", "--cluster", "web", "--action", "deployshop"]);
    let read = |file: &str| std::fs::read_to_string(user.home.join("webapps").join(file)).unwrap();
    assert_eq!([read("shop.war"), read("restarted")], ["shop 2.5 beta\n", "root\n"]);
}
