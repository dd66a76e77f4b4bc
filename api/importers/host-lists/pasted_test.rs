#![allow(clippy::unwrap_used)]

use crate::{Host, Notes, pasted};

/// The hosts of a text, and what was left out.
fn read(text: &str) -> (Vec<String>, Vec<String>) {
    let mut notes = Notes::default();
    match pasted::read(text, &mut notes) {
        Ok(hosts) => (hosts.iter().map(describe).collect(), notes.left_out()),
        Err(why) => (Vec::new(), vec![why.to_string()]),
    }
}

fn describe(host: &Host) -> String {
    let user = host.login.user.as_ref().map(|user| format!("{user}@")).unwrap_or_default();
    let address = match (&host.hostname, host.port) {
        (name, None) => format!("{user}{name}"),
        (name, Some(port)) if name.contains(':') => format!("{user}[{name}]:{port}"),
        (name, Some(port)) => format!("{user}{name}:{port}"),
    };
    let words: Vec<&str> = host.alias().into_iter().chain([&*address]).chain(host.groups()).collect();
    words.join(" ")
}

#[track_caller]
fn assert_hosts(text: &str, expected: &[&str]) {
    let (hosts, left_out) = read(text);
    assert_eq!(hosts, expected, "{left_out:?}");
}

#[test]
fn lists_are_read() {
    assert_hosts("ops@10.0.0.1:2222 # web\r\nssh://db.example.org", &["ops@10.0.0.1:2222", "db.example.org"]);
    assert_hosts("2001:db8::1\nops@[2001:db8::2]:22\n[::1]", &["2001:db8::1", "ops@[2001:db8::2]:22", "::1"]);
    assert_hosts("10.0.0.1 10.0.0.2\nweb1, web2", &["10.0.0.1", "10.0.0.2", "web1", "web2"]);
    let ranges = ["web09-a", "web09-b", "web10-a", "web10-b", "10.0.0.1", "10.0.0.3"];
    assert_hosts("web[09:10]-[a:b]\n10.0.0.[1:3:2]", &ranges);
    assert_hosts("db-[A:B]\nw[:1]", &["db-A", "db-B", "w0", "w1"]);
    let etc_hosts = "127.0.0.1\tlocalhost\n127.0.1.1 me\nff02::1 ip6-allnodes\n10.0.0.5\tdb.example.org db";
    assert_hosts(etc_hosts, &["db.example.org 10.0.0.5"]);
    assert_hosts("server\nweb", &["server", "web"]);
    assert_hosts("2001:db8::\nweb", &["2001:db8::", "web"]);
}

#[test]
fn a_text_without_usable_hosts_says_why() {
    for (text, why) in [
        ("10.0.0.0/24", "Line 1: this is neither"),
        ("10.0.0.1-20", "write a range of addresses"),
        ("010.0.0.1", "neither"),
        ("web:70000", "the port is not"),
        ("ops:secret@web", "contains a password"),
        ("-ops@web", "user's name"),
        ("web01 10.0.0.1", "one host on a line"),
        ("ssh -p 22 web01", "one host on a line"),
        ("web[1:999999999]", "the range has more than 15000"),
        ("web[1:501]", "at most 500"),
        ("a[1:300]\nb[1:300]", "at most 500"),
        ("-----BEGIN OPENSSH PRIVATE KEY-----\nabcd", "This is a key"),
        ("web ansible_host='{{ ip }}'", "web: ansible_host of Line 1: it has a template"),
        ("win ansible_connection=winrm", "not SSH"),
        ("[a]\nweb\n[all:vars]\nansible_ssh_common_args='-J gate'", "jump host"),
        ("web ansible_ssh_args='-F other'", "needs options of ssh"),
        ("Host web\n  ProxyJump gate", "jump host"),
        ("[a]\nweb\n[a:children]\na", "form a loop"),
        ("plugin: aws_ec2", "a dynamic inventory is not run"),
        ("all:\n  hosts: [", "line "),
        // The host below a wrong header must not get into the group above it.
        ("[a]\nw1\n[my group]\nw2", "Line 3"),
        ("[a]\nw1\n[b\nw2", "Line 3"),
        ("[a]\nw1\n[b:Vars]\nw2", "Line 3"),
    ] {
        let (hosts, left_out) = read(text);
        assert!(hosts.is_empty(), "{text}: {hosts:?}");
        assert!(matches!(&left_out[..], [only] if only.contains(why)), "{text}: {left_out:?}");
    }
}

#[test]
fn variables_of_a_host_win_over_those_of_its_group_and_these_over_the_parents() {
    let text = r#"[app]
        a ansible_host=10.0.0.1 note="x # y" ansible_user=me # first
        b:2200
        [prod:children]
        app
        [app:vars]
        ansible_user = deploy
        [prod:vars]
        ansible_user=ops
        [all:vars]
        ansible_port=2222
        ansible_password=hunter2"#;
    assert_hosts(text, &["a me@10.0.0.1:2222 app prod", "deploy@b:2200 app prod"]);
    assert_eq!(read(text).1, ["Variables: ansible_password, note"]);
}

#[test]
fn inventories_in_ini_are_read() {
    assert_hosts("[a:vars]\nansible_user=ops\n[a]\nw1\n[büro]\nw2", &["ops@w1 a", "w2 büro"]);
    assert_hosts("[a]\nw1:2222\nw1:2223\nme@w2", &["w1:2222 a", "me@w2 a"]);
    let in_brackets = ["2001:db8::1 a", "[2001:db8::2]:22 a", "a.org a", "b.org a"];
    assert_hosts("[a]\n[2001:db8::1]\n[2001:db8::2]:22\n[a:b].org", &in_brackets);
    assert_hosts("w1 ansible_ssh_common_args='-o ConnectTimeout=10'", &["w1"]);
}

#[test]
fn a_malformed_line_of_an_inventory_is_left_out_and_named() {
    let (hosts, left_out) = read("[a]\nw1\nw2 oops\nw3\n[a:vars]\nansible_user\n[b:children]\nc d");
    assert_eq!(hosts, ["w1 a", "w3 a"]);
    let places: Vec<&str> = left_out.iter().filter_map(|line| line.split(':').next()).collect();
    assert_eq!(places, ["Line 3", "Line 6", "Line 8"]);
    assert_hosts("[a]\nw1:70000\nw2", &["w2 a"]);
}

#[test]
fn inventories_in_yaml_and_json_are_read() {
    let merged = r#"all:
      vars: {ansible_user: ops}
      children:
        db:
          hosts:
            db1:
            db2: &odd {ansible_port: 2200}
            db3: {<<: *odd, ansible_host: "2001:db8::3"}"#;
    assert_hosts(merged, &["ops@db1 db", "ops@db2:2200 db", "db3 ops@[2001:db8::3]:2200 db"]);
    let nulls = "all:\n hosts:\n  w1: {ansible_host: null, ansible_user: ~}\n  w2: {ansible_user: 'null'}";
    assert_hosts(nulls, &["w1", "null@w2"]);
    let printed = r#"{"_meta": {"hostvars": {"w1": {"ansible_port": 2200}}},
        "all": {"children": ["a"]}, "a": {"hosts": ["w1", "w2"]}}"#;
    assert_hosts(printed, &["w1:2200 a", "w2 a"]);
}

#[test]
fn tables_and_ssh_configurations_are_read() {
    assert_hosts("Name;IP\nweb01;10.0.0.1", &["web01 10.0.0.1"]);
    assert_hosts("Host\tIP\tUser\nweb01\t10.0.0.1\tops", &["web01 ops@10.0.0.1"]);
    assert_hosts("Host web\n  HostName 10.0.0.1\nHost *\n  User ops\n  Port 23", &["web ops@10.0.0.1:23"]);
    let (_, left_out) = read("name,password,rack\nweb01,hunter2,7");
    assert_eq!(left_out.len(), 2);
    assert!(!left_out.concat().contains("hunter2"));
}

#[test]
fn a_port_may_be_the_name_of_a_service() {
    assert_hosts("Host web\n  HostName 10.0.0.1\n  User ops\n  Port ssh", &["web ops@10.0.0.1:22"]);
    assert_hosts("Host web\n  HostName 10.0.0.1\n  User ops\n  Port https", &["web ops@10.0.0.1:443"]);
}

#[test]
fn a_text_reads_nothing_of_this_machine() {
    let (hosts, left_out) = read(concat!("Include ", env!("CARGO_MANIFEST_DIR"), "/Cargo.toml\nHost web"));
    assert_eq!(hosts, ["web"]);
    assert_eq!(left_out, ["Line 1: included files are not read; paste them too"]);
    for option in ["HostName ${CARGO_PKG_NAME}", "User ${PATH}", "User %d", "User %i", "User %u"] {
        let (hosts, left_out) = read(&format!("Host web\n{option}"));
        assert!(hosts.is_empty(), "{option}");
        assert!(left_out.first().unwrap().ends_with("can't be replaced"), "{left_out:?}");
    }
}
