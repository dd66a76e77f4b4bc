use serde_json::json;

use super::Home;

/// It names no host that needs a look-up, and runs no command.
const CONFIG: &str = r#"
# The first value wins.
Include conf.d/*.conf
Host web01 web02 "web03"   # a comment
    HostName=%h.Example.org
    port = 2201
Host web02
    Port 9
    User deploy
Host web* !web03
    User www
    IdentityFile "~/.ssh/web key"
Host Upper
    HostName 10.0.0.7
Host upper2
    HostName fd00::7
Host db01
    Include db/only
    User after-include
Host db02
    HostName db02.internal
Match host *.internal !originalhost db01 user *
    Port 2300
Match originalhost db0? user dba
    IdentityFile ~/.ssh/dba
Match final host web03.example.org
    User last
Host db02.internal
    User by-hostname
Host * !web03 !db02
	User ops
Host *
    IdentityFile ~/.ssh/general
    ForwardAgent yes
"#;

#[test]
#[ignore = "needs sshd"]
fn hosts_get_the_values_that_openssh_gives_them() {
    let home = Home::new();
    home.write(".ssh/config", CONFIG)
        .write(".ssh/conf.d/20.conf", "Host early\r\n Port 20\r\n User twenty\r\n")
        .write(".ssh/conf.d/10.conf", "Host early\n Port 10\n")
        .write(".ssh/conf.d/.hidden.conf", "Port 1\n")
        .write(".ssh/db/only", "User dba\nHost *\n Port 5022\nHost db02\n Port 1\n");
    // OpenSSH refuses included files that the group can write.
    assert!(home.command("chmod").args(["-R", "go-w", ".ssh"]).status().unwrap().success());
    let imported = home.import("ssh-config");
    let aliases = ["early", "web01", "web02", "web03", "Upper", "upper2", "db01", "db02"];
    assert_eq!(imported.names("node"), aliases.map(str::to_lowercase));
    for alias in aliases {
        let output = home.command("ssh").args(["-G", "-F", ".ssh/config", alias]).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let options = String::from_utf8(output.stdout).unwrap();
        let get =
            |option: &str| options.lines().find_map(|line| line.strip_prefix(&format!("{option} "))).unwrap();
        let node = alias.to_lowercase();
        assert_eq!(
            imported.route(&node),
            format!("{}@{}:{}", get("user"), get("hostname"), get("port")),
            "{alias}"
        );
        assert_eq!(
            imported.source(&node, "key").replace('\'', ""),
            format!("< {}", get("identityfile")),
            "{alias}"
        );
    }
    assert_eq!(imported.route("db01"), "dba@db01:5022");
    assert_eq!(imported.route("db02"), "by-hostname@db02.internal:2300");
    imported.assert_printed(&[
        "web*: a pattern names no host",
        "ForwardAgent: this option is not imported",
        "it has several keys",
    ]);
}

#[test]
fn jump_hosts_become_nodes() {
    let home = Home::new();
    home.write(
        ".ssh/config",
        "Host app\n ProxyJump gate
         Host deep\n ProxyJump gate,admin@inner:2200
         Host old\n ProxyCommand ssh -q -W %h:%p b\n ProxyJump ignored
         Host older\n ProxyCommand ssh gate nc %h %p
         Host windows\n ProxyCommand C:\\Windows\\System32\\OpenSSH\\ssh.exe -W %h:%p gate
         Host direct\n ProxyJump none
         Host socks\n ProxyCommand nc -X 5 -P user:hunter2 -x proxy %h %p
         Host behind-socks\n ProxyJump socks
         Host loop\n ProxyJump loop
         Host gate b\n HostName 10.0.0.1\n Port 2022
         Host direct inner\n ProxyJump elsewhere
         Host *\n User ops\n",
    );
    let imported = home.import("ssh-config");
    let gate = "ops@10.0.0.1:2022";
    assert_eq!(imported.route("app"), format!("ops@app:22 via {gate}"));
    assert_eq!(imported.route("deep"), format!("ops@deep:22 via admin@inner:2200 via {gate}"));
    assert_eq!(imported.route("inner"), "ops@inner:22 via ops@elsewhere:22");
    assert_eq!(imported.route("direct"), "ops@direct:22");
    for node in ["app", "old", "older", "windows"] {
        assert_eq!(imported.get("node", node)["ssh_profile"], "ops-via-gate");
    }
    assert_eq!(imported.names("node")[..2], ["gate", "app"], "each document follows those that it refers to");
    imported.assert_printed(&[
        "b: it is another name of gate",
        "behind-socks, socks: its ProxyCommand is not a plain `ssh",
        "loop: its jump hosts form a loop",
        "elsewhere, inner: it is imported because other hosts are reached through it",
    ]);
    imported.assert_hides("hunter2");
}

#[test]
fn logins_keep_their_keys_certificates_and_old_algorithms() {
    let home = Home::new();
    home.write(".ssh/signed-cert.pub", "").write(".ssh/present", "").write(
        ".ssh/config",
        "Host tokens\n HostName t.example.org\n IdentityFile ~/.ssh/%r@%h-%p-%n%%
         Host signed\n IdentityFile ~/.ssh/signed.pub\n StrictHostKeyChecking yes
         Host switch\n KexAlgorithms +diffie-hellman-group1-sha1\n Ciphers -aes128-cbc\n PubkeyAuthentication no
         Host pool\n IdentityFile ~/.ssh/gone\n IdentityFile ~/.ssh/present\n PubkeyAcceptedKeyTypes +ssh-rsa
         Host github.com\n User git
         Host *\n User ops\n",
    );
    let imported = home.import("ssh-config");
    assert_eq!(imported.source("tokens", "key").replace('\'', ""), "< ~/.ssh/ops@t.example.org-22-tokens%");
    assert_eq!(imported.source("signed", "certificate"), "< ~/.ssh/signed-cert.pub");
    assert_eq!(imported.profile_of("signed")["host_key"], "strict");
    assert_eq!(imported.profile_of("switch")["legacy_algorithms"], json!(["diffie-hellman-group1-sha1"]));
    assert_eq!(imported.source("switch", "password"), "# asks for the password of ops on switch");
    assert_eq!(imported.source("pool", "key"), "< ~/.ssh/present");
    assert_eq!(imported.profile_of("pool")["legacy_algorithms"], json!(["ssh-rsa"]));
    imported.assert_printed(&["github.com: a Git server runs no commands"]);
}

#[test]
fn no_command_of_the_configuration_runs() {
    let home = Home::new();
    home.write(
        ".ssh/config",
        "Match originalhost a exec \"touch ran\"\n Port 1\nHost a b\n User ops\nHost c\n ProxyCommand touch ran\nInclude gone\n",
    );
    let imported = home.import("ssh-config");
    assert_eq!(imported.route("a"), "ops@a:22");
    imported.assert_printed(&[
        "  a: `Match exec` at ",
        "config:1 is not evaluated",
        "config:7: no file matches ~/.ssh/gone",
    ]);
    assert!(!home.path("ran").exists());
}

#[test]
fn mistakes_are_named_with_their_line() {
    let home = Home::new();
    for (config, why) in [
        ("Host a\n Port many\n", "config:2: the port is not a number"),
        ("Host a\n User \"ops\n", "config:2: a quote is not closed"),
        ("Host a\n HostName a b\n", "config:2: this option takes one value"),
        ("Host\n", "config:1: a line has an option and its value"),
        ("Match hots a\n", "config:1: Match takes criteria"),
        ("Include config\n", "config:1: files include each other in a loop"),
    ] {
        let printed = home.write(".ssh/config", config).refusal("ssh-config");
        assert!(printed.contains(why), "{config}: {printed}");
    }
}
