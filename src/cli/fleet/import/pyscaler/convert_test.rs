#![allow(clippy::unwrap_used)]
use serde_json::{Value, json};

use super::actions::Mail;
use super::convert::convert;
use super::fixture::Fixture;
use crate::fleet::import::documents::Import;
use crate::output;

const DUMP: &str = include_str!("../../../../../tests/fixtures/pyscaler/dump.json");

fn import(dump: &str) -> Import {
    let mail = Mail { host: None, from: "pyscaler@localhost" };
    convert(&Fixture::read(dump).unwrap(), &mail, &|path| Ok(format!("content of {path}\n").into_bytes()))
}

/// The document of this kind and name, without these.
fn document(import: &Import, kind: &str, name: &str) -> Value {
    let documents = output::value(&import.documents).unwrap();
    let found = documents.as_array().unwrap().iter().find(|one| one["kind"] == kind && one["name"] == name);
    let mut document = found.unwrap_or_else(|| panic!("no {kind} {name}: {documents:#}")).clone();
    document.as_object_mut().unwrap().retain(|field, _| field != "kind" && field != "name");
    document
}

#[test]
fn each_kind_of_object_becomes_a_document() {
    let import = import(DUMP);
    for (kind, name, expected) in [
        ("cluster", "shop", json!({})),
        ("ssh-profile", "ops", json!({"user": "ops", "key": {"secret": "id_rsa"}})),
        ("jvm-profile", "tomcat", json!({"port": 18000, "user": "monitor", "password": "jmx-password"})),
        ("jvm-profile", "solr", json!({"port": 18001})),
        (
            "node",
            "shop01",
            json!({"cluster": "shop", "hostname": "10.0.1.11", "ssh_profile": "ops", "jvms": ["tomcat", "solr"]}),
        ),
        (
            "counter",
            "getload",
            json!({"type": "ssh", "script": "cut -d' ' -f1 /proc/loadavg", "interval": "1m", "timeout": "30s",
                "clusters": ["batch", "shop"]}),
        ),
        (
            "counter",
            "heapused",
            json!({"type": "jmx", "mbean": "java.lang:type=Memory", "attribute": "HeapMemoryUsage", "key": "used",
                "interval": "1m", "clusters": ["shop"]}),
        ),
        (
            "action",
            "clearcache",
            json!({"type": "command", "script": "#!/bin/bash -l\nrm -rf /var/cache/shop/*\n", "timeout": "1m", "strict": false,
                "parallelism": 1, "max_failures": "0%"}),
        ),
        (
            "action",
            "deployshop",
            json!({"type": "fabric", "fabfile": {"file": "deploy.py"}, "tasks": ["fetch:version=2.5 beta", "restart"],
                "timeout": "10m", "parallelism": 1, "max_failures": "0%"}),
        ),
        (
            "action",
            "tellops",
            json!({"type": "email", "host": "localhost", "security": "none", "from": "pyscaler@localhost",
                "to": ["ops@example.org"], "subject": "The shop is busy", "body": "Please look."}),
        ),
        ("file", "deploy.py", json!({"content": "content of /opt/django/pyscaler/fabfiles/deploy.py\n"})),
        (
            "ec2-profile",
            "shopnode",
            json!({
                "region": "eu-west-1",
                "image_id": "ami-00000001",
                "instance_type": "m1.small",
                "key_name": "shop",
                "load_balancers": ["shop-lb"],
            }),
        ),
        (
            "action",
            "startnode",
            json!({
                "type": "deploy-node",
                "ec2_profile": "shopnode",
                "ssh_profile": "ops",
                "jvms": ["tomcat"],
                "timeout": "15m",
            }),
        ),
        (
            "action",
            "basesystem",
            json!({"type": "puppet", "manifest": {"file": "shop.pp"}, "timeout": "15m", "parallelism": 1}),
        ),
    ] {
        assert_eq!(document(&import, kind, name), expected, "{kind} {name}");
    }
    assert_eq!(import.passwords, 1);
    assert_eq!(import.commands, ["rscaler secret set id_rsa < /home/pyscaler/.ssh/id_rsa"]);
}

#[test]
fn a_trigger_keeps_its_conditions_time_and_order_of_steps() {
    let import = import(DUMP);
    let busy = json!({
        "cluster": "shop",
        "when": [{"counter": "getload", "op": ">", "threshold": 8}, {"counter": "freememory", "op": "<", "threshold": 200}],
        "for": "5m",
        "enabled": false,
        "steps": [
            {"action": "clearcache", "target": "cluster", "on_failure": "continue"},
            {"action": "deployshop", "target": "last-node", "on_failure": "continue"},
            {"action": "tellops", "on_failure": "continue"},
        ],
    });
    assert_eq!(document(&import, "trigger", "shopbusy"), busy);
    let disabled = document(&import, "trigger", "noworkers");
    assert_eq!((&disabled["for"], &disabled["enabled"]), (&json!("0s"), &json!(false)));
    assert_eq!(disabled["when"][0], json!({"counter": "workers", "op": "==", "threshold": 0}));
    let manual = document(&import, "trigger", "addshopnode");
    assert_eq!((&manual["when"][0]["counter"], &manual["enabled"]), (&json!("by-hand"), &json!(false)));
    let steps = json!([
        {"action": "startnode", "target": "cluster", "on_failure": "continue"},
        {"action": "basesystem", "target": "last-node", "on_failure": "continue"},
    ]);
    assert_eq!(manual["steps"], steps);
    let without_actions = document(&import, "trigger", "heapfull");
    assert_eq!(without_actions["steps"], json!([{"action": "record"}]));
    assert_eq!(document(&import, "action", "record"), json!({"type": "pause"}));
}

#[test]
fn what_is_left_out_is_listed_with_its_reason() {
    let left_out = import(DUMP).left_out;
    let expected = [
        "ec2-profile ShopNode: its security groups shop: add their ids as `security_groups`",
        "users (1): create them with `rscaler user create NAME`",
        "sites.site: these belong to Django and its other apps",
    ];
    assert_eq!(left_out, expected);
}

#[test]
fn objects_whose_parts_are_missing_are_left_out_and_the_others_stay() {
    let dump = json!([
        {"pk": 1, "model": "control.cluster", "fields": {"name": "shop"}},
        {"pk": 1, "model": "control.node", "fields": {"name": "a", "hostname": "a", "cluster": 9, "sshprofile": 1}},
        {"pk": 2, "model": "control.node", "fields": {"name": "b", "hostname": "b", "cluster": 1, "sshprofile": 1}},
        {"pk": 1, "model": "control.sshprofile", "fields": {"name": "ops", "user": "ops", "keyfile": ""}},
        {"pk": 1, "model": "monitoring.counter", "fields": {"name": "c", "comparison": ">", "threshold": 1}},
        {"pk": 1, "model": "control.trigger",
            "fields": {"name": "t", "counters": [1], "timing": 1, "cluster": 1, "enabled": true}},
        {"pk": 1, "model": "actions.action", "fields": {"name": "fab"}},
        {"pk": 1, "model": "actions.distributedscript", "fields": {"fabfile": "f.py", "commandLine": "--set a=b go"}},
    ]);
    let import = import(&dump.to_string());
    let names: Vec<Value> = import.documents.iter().map(|one| output::value(&one["name"]).unwrap()).collect();
    assert_eq!(names, ["shop", "b"]);
    for (place, message_part) in [
        "ssh-profile ops: key: give `key`",
        "node a: its cluster is missing",
        "node b: its SSH profile was left out",
        "counter c: the dump does not say what it reads",
        "action fab: rscaler gives `fab` no options such as `--set`",
        "trigger t: its condition for c, which was left out",
        "trigger t: none of its counters is left",
    ]
    .into_iter()
    .enumerate()
    {
        assert!(import.left_out[place].starts_with(message_part), "{message_part}: {:#?}", import.left_out);
    }
}
