//! `import ssh-config`, `import ansible-inventory` and `import hosts`. Each module tests one format; this file tests what they share.

pub(super) mod ansible;
mod lists;
mod ssh_config;

use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, binary};

/// A home directory, in which the commands also run.
struct Home(tempfile::TempDir);

impl Home {
    fn new() -> Home {
        Home(tempfile::tempdir().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> &Home {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
        self
    }

    fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.0.path()).env("HOME", self.0.path()).stdin(Stdio::null());
        command
    }

    /// Runs `rscaler import` with these arguments. Returns its exit status, its output and its errors.
    fn run(&self, arguments: &str) -> (Option<i32>, String, String) {
        let output = self.command(binary()).arg("import").args(arguments.split(' ')).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (output.status.code(), text(output.stdout), text(output.stderr))
    }

    #[track_caller]
    fn import(&self, arguments: &str) -> Imported {
        let (status, documents, printed) = self.run(&format!("{arguments} -o json"));
        assert_eq!(status, Some(0), "{printed}");
        Imported { documents: serde_json::from_str(&documents).unwrap(), printed }
    }

    /// What an import says that must fail.
    #[track_caller]
    fn refusal(&self, arguments: &str) -> String {
        let (status, documents, printed) = self.run(arguments);
        assert_eq!((status, documents.as_str()), (Some(1), ""), "{printed}");
        printed
    }
}

struct Imported {
    documents: Vec<Value>,
    printed: String,
}

impl Imported {
    fn names(&self, kind: &str) -> Vec<&str> {
        let documents = self.documents.iter().filter(|document| document["kind"] == kind);
        documents.map(|document| document["name"].as_str().unwrap()).collect()
    }

    #[track_caller]
    fn get(&self, kind: &str, name: &str) -> &Value {
        let found =
            self.documents.iter().find(|document| document["kind"] == kind && document["name"] == name);
        found.unwrap_or_else(|| panic!("no {kind} {name} among {:?}\n{}", self.names(kind), self.printed))
    }

    #[track_caller]
    fn profile_of(&self, node: &str) -> &Value {
        self.get("ssh-profile", self.get("node", node)["ssh_profile"].as_str().unwrap())
    }

    /// `user@hostname:port` of a node, and of the jump hosts that lead to it.
    #[track_caller]
    fn route(&self, name: &str) -> String {
        let node = self.get("node", name);
        let profile = self.profile_of(name);
        let user = profile["user"].as_str().unwrap();
        let hostname = node["hostname"].as_str().unwrap();
        let via = profile["jump"].as_str().map(|jump| format!(" via {}", self.route(jump)));
        format!("{user}@{hostname}:{}{}", node["port"].as_u64().unwrap_or(22), via.unwrap_or_default())
    }

    /// The rest of the command that stores a secret of a node's profile.
    #[track_caller]
    fn source(&self, node: &str, field: &str) -> &str {
        let start =
            format!("  rscaler secret set {} ", self.profile_of(node)[field]["secret"].as_str().unwrap());
        self.printed.lines().find_map(|line| line.strip_prefix(&start)).unwrap().trim()
    }

    #[track_caller]
    fn assert_printed(&self, parts: &[&str]) {
        for part in parts {
            assert!(self.printed.contains(part), "`{part}` is not in:\n{}", self.printed);
        }
    }

    #[track_caller]
    fn assert_hides(&self, secret: &str) {
        let all = format!("{}\n{}", json!(self.documents), self.printed);
        assert!(!all.contains(secret), "`{secret}` is in:\n{all}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn imported_hosts_can_be_applied_and_run_commands() {
    let bastion = Host::start();
    let web = Host::start();
    let plane = Plane::start(1).await;
    let home = Home::new();
    let user = web.user();
    let address = web.address();
    let port = web.port();
    let jump = format!("{}:{}", bastion.address(), bastion.port());
    home.write("my keys/ops", web.private_key());
    home.write(".ssh/config", format!("Host by-ssh\n HostName {address}\n Port {port}\n ProxyJump {jump}\nHost *\n IdentityFile \"~/my keys/ops\"\n"));
    home.write("inventory", format!("[web]\nby-ansible ansible_host={address} ansible_port={port} ansible_private_key_file='my keys/ops' version=1.10 id=007 live=yes\n"));
    home.write(
        "hosts.csv",
        format!("Name;IP;Port;User;Key\r\nby-csv;{address};{port};{user};~/my keys/ops\r\n"),
    );

    for (arguments, node) in [
        ("ssh-config", "by-ssh"),
        ("ansible-inventory inventory --label version,id,live", "by-ansible"),
        ("hosts hosts.csv", "by-csv"),
    ] {
        let (status, documents, printed) = home.run(arguments);
        assert_eq!(status, Some(0), "{printed}");
        for line in printed.lines().filter_map(|line| line.strip_prefix("  rscaler ")) {
            let mut shell = home.command("sh");
            shell.envs(
                plane
                    .cli_command(&[])
                    .get_envs()
                    .filter(|(name, _)| *name != "HOME")
                    .filter_map(|(name, value)| Some((name, value?))),
            );
            let stored = shell.arg("-c").arg(format!("\"$0\" {line}")).arg(binary()).output().unwrap();
            assert!(stored.status.success(), "{line}: {stored:?}");
        }
        plane.apply(&documents);
        // The last host has the address of the one before it, whose key is recorded by then.
        assert_eq!(plane.cli(&["run", "--node", node, "--", "true"]).status.success(), node == "by-csv");
        plane.cli_ok(&["host-keys", "scan", "--yes"]);
        assert!(plane.cli_ok(&["run", "--node", node, "--", "echo $((6 * 7))"]).contains("42"), "{node}");
    }
    let labels = &plane.cli_json(&["get", "node", "by-ansible"])["labels"];
    assert_eq!(*labels, json!({"group.web": "true", "version": "1.10", "id": "007", "live": "yes"}));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_thousand_hosts_are_applied_in_two_parts() {
    let home = Home::new();
    let blocks = (0..10_000)
        .map(|number| format!("Host web{number}\n  HostName 127.1.{}.{}\n", number / 250, number % 250));
    home.write(".ssh/config", blocks.collect::<String>() + "Host *\n  User ops\n");
    let all = home.import("ssh-config");
    assert_eq!(all.route("web9999"), "ops@127.1.39.249:22");
    assert!(all.printed.lines().count() < 10, "{}", all.printed);
    all.assert_printed(&["these are 10002", "`--part 1` to `--part 2`"]);

    // These nodes have no profile, so the peer connects to none.
    home.write("list", "127.1.[0:39].[0:249]\n");
    let plane = Plane::start(1).await;
    let applied = [1, 2].map(|part| plane.apply(&home.run(&format!("hosts list --part {part}")).1)).concat();
    let created = applied.lines().filter(|line| line.starts_with("node/") && line.ends_with(" created"));
    assert_eq!(created.count(), 10_000);
}

#[test]
fn options_name_the_cluster_and_the_login() {
    let home = Home::new();
    home.write("list", "web01\nroot@web02\n").write(".ssh/id_ed25519", "");

    let plain = home.import("hosts list");
    assert_eq!(
        *plain.get("node", "web01"),
        json!({"kind": "node", "name": "web01", "cluster": "imported", "hostname": "web01"})
    );
    assert_eq!(plain.source("web02", "key"), "< ~/.ssh/id_ed25519");
    assert_eq!(plain.profile_of("web02")["host_key"], "strict");
    plain.assert_printed(&[
        "web01: no user is named, so there is no SSH profile",
        "web02: after `apply`, check and record the host keys",
    ]);

    let given = home.import("hosts list --cluster web --user ops --key ops.pem --host-key strict");
    assert_eq!([given.route("web01"), given.route("web02")], ["ops@web01:22", "root@web02:22"]);
    assert_eq!((given.names("cluster"), given.source("web01", "key")), (vec!["web"], "< ops.pem"));
    assert_eq!(given.profile_of("web01")["host_key"], "strict");

    let (status, _, printed) = home.run("hosts list --part 2");
    assert!(status == Some(2) && printed.contains("the last one is 1"), "{printed}");

    let existing = home.import("hosts list --ssh-profile ops");
    assert!(existing.names("ssh-profile").is_empty());
    assert_eq!(existing.get("node", "web02")["ssh_profile"], "ops");
    existing.assert_printed(&["web02: ssh-profile ops replaces the user"]);
}

#[test]
fn other_files_are_refused_without_being_quoted() {
    let home = Home::new();
    home.write("key", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaA\n")
        .write("book", b"PK\x03\x04\0")
        .write("empty", "");
    std::fs::File::create(home.path("large")).unwrap().set_len(33 << 20).unwrap();
    for format in ["ssh-config", "ansible-inventory", "hosts"] {
        for (file, why) in [
            ("key", "key is a key, not a file with hosts"),
            ("book", "save the sheet as CSV"),
            ("empty", "there is no host to import"),
            ("large", "at most 32 MiB"),
            ("gone", "cannot read gone"),
        ] {
            let printed = home.refusal(&format!("{format} {file}"));
            assert!(printed.contains(why) && printed.lines().count() == 1, "{format} {file}: {printed}");
        }
    }
}
