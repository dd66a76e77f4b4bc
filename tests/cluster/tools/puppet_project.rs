//! A control repository does the same through rscaler as with `puppet apply` alone.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use crate::first_path::nodes;
use crate::tools::alone::{checkout, ssh_options, succeed, take_arrived};
use crate::tools::ansible_project::run_cli;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

/// Makes the modules `forged` and `cloned`, and publishes the first as the Forge does and the second with Git. The tag is not
/// on the newest commit.
const PUBLISH: &str = r#"
mkdir -p modules/forged/files modules/cloned/files public/v3/releases public/v3/files
echo 'from the Forge' >modules/forged/files/origin
echo '{"name": "acme-forged", "version": "1.2.0", "author": "acme", "license": "MIT", "source": "", "dependencies": []}' \
    >modules/forged/metadata.json
tar -czf public/v3/files/forged.tar.gz -C modules forged
echo '{"file_uri": "/v3/files/forged.tar.gz"}' >public/v3/releases/acme-forged-1.2.0
echo 'from Git' >modules/cloned/files/origin
cp -r modules/cloned work && cd work
export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@example.com GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@example.com
git init -q && git add . && git commit -qm first && git tag v1
echo later >files/origin && git commit -qam second
git update-server-info && mv .git ../public/cloned.git
"#;

/// Serves the files below a directory until the test ends. Returns the address.
fn serve(root: PathBuf) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let head: Vec<_> = BufReader::new(&client)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .collect();
            let Some(path) = head.first().and_then(|line| line.split([' ', '?']).nth(1)) else { continue };
            let (status, body) =
                fs::read(root.join(&path[1..])).map_or((404, Vec::new()), |body| (200, body));
            let head =
                format!("HTTP/1.1 {status} -\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
            let _ = client.write_all(&[head.as_bytes(), &body].concat());
        }
    });
    address
}

fn apply_alone(plane: &Plane, host: &Host, control: &Path) {
    let environments = plane.path("environments");
    fs::create_dir(&environments).unwrap();
    let production = environments.join("production");
    succeed(Command::new("cp").arg("-r").arg(control).arg(&production));
    fs::rename(plane.path("modules"), production.join("modules")).unwrap();
    let own = plane.path("puppet");
    let environments = environments.display();
    let directories =
        ["conf", "code", "var", "run", "log", "public"].map(|name| format!("--{name}dir {}", own.display()));
    let apply = format!(
        "FACTER_role=front puppet apply {} --environmentpath {environments} {environments}/production/manifests",
        directories.join(" ")
    );
    let port = host.port().to_string();
    succeed(Command::new("ssh").args(ssh_options(plane, host)).args(["-p", &port, host.address(), &apply]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_control_repository_does_what_it_does_alone() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let control = checkout(&plane, "puppet/control");
    succeed(Command::new("sh").args(["-ec", PUBLISH]).current_dir(plane.path("")));
    // What was installed for another run of this test must not count.
    let server = serve(plane.path(""));
    let unique = format!("forge-{}", rand::random::<u64>());
    std::os::unix::fs::symlink("public", plane.path(&unique)).unwrap();
    let puppetfile = format!(
        "forge '{server}/{unique}'\n\nmod 'acme/forged', '1.2.0' # exactly\nmod 'cloned',\n  :git => \"{server}/public/cloned.git\",\n  tag: 'v1'\n"
    );
    fs::write(control.join("Puppetfile"), &puppetfile).unwrap();
    let push = || plane.cli_ok(&["projects", "push", "control", control.to_str().unwrap()]);
    push();
    let action = json!({"kind": "action", "name": "site", "type": "puppet", "project": "control", "path": "manifests",
                        "facts": {"role": "front"}, "sudo": false});
    plane.apply(&action.to_string());

    let (is_ok, output) = run_cli(&plane, &["run", "--cluster", "web", "--action", "site"]);
    assert!(is_ok && output.contains("installing Puppetfile"), "{output}");
    let ours = take_arrived(&hosts[0]);
    assert!(
        ours["shop.conf"].contains("port = 8080\ncolour = green") && ours["cloned"].ends_with("from Git\n"),
        "{ours:?}"
    );
    apply_alone(&plane, &hosts[0], &control);
    assert_eq!(ours, take_arrived(&hosts[0]));

    // As an archive it has its modules in it, and counts for the action's own manifest.
    let packed = Command::new("tar")
        .args(["-cz", "production"])
        .current_dir(plane.path("environments"))
        .output()
        .unwrap();
    let documents = json!([
        {"kind": "file", "name": "control.tar.gz", "content_base64": STANDARD.encode(packed.stdout)},
        {"kind": "action", "name": "packed", "type": "puppet", "manifest": "File { mode => '0640' }\ninclude profile::shop",
         "modules": ["control.tar.gz"], "facts": {"role": "front"}, "sudo": false},
    ]);
    plane.post("apply", documents).await.unwrap();
    let (is_ok, output) = run_cli(&plane, &["run", "--cluster", "web", "--action", "packed"]);
    assert!(is_ok, "{output}");
    assert_eq!(ours, take_arrived(&hosts[0]));

    // The modules are not downloaded again for the next version.
    fs::remove_dir_all(plane.path("public")).unwrap();
    fs::write(control.join("site-modules/profile/templates/shop.conf.epp"), "\nport = <%= $port + %>\n")
        .unwrap();
    push();
    let (is_ok, output) = run_cli(&plane, &["actions", "test", "site"]);
    assert!(
        !is_ok && output.contains("failed: site-modules/profile/templates/shop.conf.epp:2: "),
        "{output}"
    );

    fs::write(control.join("Puppetfile"), puppetfile + "mod 'acme/more', ENV['VERSION']\n").unwrap();
    push();
    let (is_ok, output) = run_cli(&plane, &["run", "--cluster", "web", "--action", "site"]);
    assert!(!is_ok && output.contains("Puppetfile:7: `ENV` is Ruby"), "{output}");
}
