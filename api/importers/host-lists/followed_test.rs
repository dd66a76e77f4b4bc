#![allow(clippy::unwrap_used)]

use crate::followed::{Answer, Choice, read};

fn answer(text: &str) -> Answer {
    read(text.as_bytes(), &Choice::default()).unwrap()
}

/// Each host as `name address[:port] key=value ...`.
fn lines(answer: &Answer) -> Vec<String> {
    let hosts = answer.hosts.iter().map(|(name, host)| {
        let port = host.port.map(|port| format!(":{port}")).unwrap_or_default();
        let labels: Vec<String> = host.labels.iter().map(|(key, value)| format!(" {key}={value}")).collect();
        format!("{name} {}{port}{}", host.hostname, labels.concat())
    });
    hosts.collect()
}

const DYNAMIC: &str = r#"{
    "web": {"hosts": ["Web01", {"__ansible_unsafe": "web02"}], "vars": {"env": "prod", "db_password": "x"}},
    "db": ["db01"],
    "shop": {"children": ["web", "empty"]},
    "_meta": {"profile": "inventory_legacy", "hostvars": {
        "Web01": {"ansible_host": "10.0.0.1", "ansible_port": 2222, "env": "test", "mood": "\ud83d\ude00"},
        "web02": {"ansible_host": {"__ansible_unsafe": "10.0.0.2"}, "note": {"__ansible_vault": "$ANSIBLE_VAULT;1.1"}},
        "db01": {"version": 1.10, "disks": ["a"]}
    }}
}"#;

#[test]
fn a_dynamic_inventory_gives_addresses_groups_and_variables_but_no_secrets() {
    let answer = answer(DYNAMIC);
    let expected = [
        "db01 db01 group.db=true version=1.10",
        "web01 10.0.0.1:2222 env=test group.shop=true group.web=true mood=\u{1f600}",
        "web02 10.0.0.2 env=prod group.shop=true group.web=true",
    ];
    assert_eq!(lines(&answer), expected);
    assert!(!answer.is_partial);
    assert!(answer.remarks.concat().contains("label db_password: it may be a secret"), "{answer:?}");
}

#[test]
fn a_cluster_chooses_a_group_and_labels() {
    let choice =
        Choice { group: Some("shop".to_string()), labels: vec!["mood".to_string()], ..Choice::default() };
    let expected = [
        "web01 10.0.0.1:2222 group.shop=true group.web=true mood=\u{1f600}",
        "web02 10.0.0.2 group.shop=true group.web=true",
    ];
    assert_eq!(lines(&read(DYNAMIC.as_bytes(), &choice).unwrap()), expected);
}

#[test]
fn a_capital_letter_in_its_group_deletes_no_host() {
    let choice = Choice { group: Some("web".to_string()), ..Choice::default() };
    let answer =
        read(b"name,hostname,group\na,10.0.0.1,web\nb,10.0.0.2,Web\nc,10.0.0.3,db\n", &choice).unwrap();
    assert_eq!(Vec::from_iter(&answer.unusable), ["b"]);
    assert!(answer.remarks.concat().contains("upper and lower case"), "{answer:?}");
}

#[test]
fn the_targets_of_one_host_are_one_host_in_any_order() {
    let groups = [
        r#"{"targets": ["10.0.0.1:9100", "[fd00::1]:9100"], "labels": {"job": "node", "__meta_site": "a", "__scheme__": "https"}}"#,
        r#"{"targets": ["10.0.0.1:9104"], "labels": {"job": "mysql", "__meta_env": "x", "env": "prod", "rack": ""}}"#,
        r#"{"targets": ["Web03.example.org", "https://example.org/health"]}"#,
        r#"{"targets": null}"#,
    ];
    let expected = [
        "10.0.0.1 10.0.0.1 env=prod site=a",
        "fd00::1 fd00::1 job=node site=a",
        "web03.example.org web03.example.org",
    ];
    for order in [[0, 1, 2, 3], [3, 2, 1, 0]] {
        assert_eq!(lines(&answer(&format!("[\n{}\n]", order.map(|at| groups[at]).join(",\n")))), expected);
    }
}

#[test]
fn each_format_of_the_page_is_read() {
    for (text, expected) in [
        ("[web]\nweb01 ansible_host=10.0.0.1 env=a\n", "web01 10.0.0.1 env=a group.web=true"),
        ("all:\n  hosts:\n    web01:\n      env: a\n", "web01 web01 env=a"),
        ("Name,IP,Env\n# a comment,,\nweb01,10.0.0.1,a\n", "web01 10.0.0.1 env=a"),
        ("ops@web01:2222\n", "web01 web01:2222"),
        ("[fd00::1]:22\n", "fd00::1 fd00::1:22"),
        ("Host web01\n  HostName 10.0.0.1\n", "web01 10.0.0.1"),
        ("---\n- targets: [web01:9100]\n  labels: {env: a}\n", "web01 web01 env=a"),
    ] {
        let answer = answer(text);
        assert_eq!(lines(&answer), [expected], "{text}");
        assert!(!answer.is_partial, "{text}");
    }
    assert_eq!(answer("web[0001:2000].example.org").hosts.len(), 2000);
}

#[test]
fn a_message_or_a_cut_answer_is_no_inventory() {
    for text in [
        "<html><body>Log in</body></html>",
        "Unauthorized",
        "502 Bad Gateway",
        "404",
        "null",
        "Error: the token has expired",
        r#"{"detail": "Invalid token"}"#,
        r#"{"error": {"code": 500, "message": "failed"}}"#,
        r#"{"errors": ["not allowed"]}"#,
        r#"[{"name": "web01"}]"#,
        r#"[{"targets": "web01:9100"}]"#,
        r#"[{"targets": ["web01:9100"]}, {"targ"#,
        "plugin: amazon.aws.aws_ec2",
        &DYNAMIC[..DYNAMIC.len() / 2],
    ] {
        let read = read(text.as_bytes(), &Choice::default());
        assert!(read.is_err(), "{text}: {read:?}");
    }
    for text in
        ["", "[]", "[ ]\n", "{}", r#"{"_meta": {"hostvars": {}}, "all": {"children": ["ungrouped"]}}"#]
    {
        assert!(answer(text).hosts.is_empty(), "{text}");
    }
}

#[test]
fn a_host_that_can_not_be_used_is_not_taken_for_gone() {
    let text =
        "[all]\nweb01\nWeb02 ansible_host='{{ lookup(1) }}'\nweb03 ansible_ssh_common_args='-J gate'\n";
    let named = answer(text);
    assert_eq!(lines(&named), ["web01 web01"]);
    assert_eq!(Vec::from_iter(&named.unusable), ["web02", "web03"]);
    assert!(!named.is_partial);
    let behind_gate = read(text.as_bytes(), &Choice { has_jump_host: true, ..Choice::default() }).unwrap();
    assert_eq!(behind_gate.hosts.len(), 2);
    assert!(answer("[all]\nweb01\nweb02 env='a\nweb03\n").is_partial);
}

#[test]
fn the_remarks_for_a_group_name_nothing_of_other_groups() {
    let ini = "[web]\nweb01\nweb02 ansible_host='{{ a }}'\n[db]\ndb01 ansible_host='{{ a }}'\ndb02 ansible_host=1.2\n";
    let yaml = "web:\n  hosts:\n    web01:\ndb:\n  hosts:\n    db01:\n    db01:\n";
    let choice = Choice { group: Some("web".to_string()), ..Choice::default() };
    for (text, expected) in [(ini, "web02: "), (yaml, "Line 6: ")] {
        assert!(answer(text).remarks.concat().contains("db01"), "{text}");
        let remarks = read(text.as_bytes(), &choice).unwrap().remarks.concat();
        assert!(remarks.starts_with(expected) && !remarks.contains("db0"), "{remarks}");
    }
}

/// Whether the answer makes its cluster keep the host with this name.
fn keeps(answer: &Answer, name: &str) -> bool {
    answer.hosts.contains_key(name) || answer.unusable.contains(name) || answer.is_partial
}

#[test]
fn an_entry_that_can_not_be_read_deletes_no_host_in_any_format() {
    let formats = [
        r#"[{"targets": ["web01:9100", "web02:9100", "web03:9100", "ENTRY"]}]"#,
        "- targets: [web01, web02, web03]\n- targets: ['ENTRY']\n",
        "[web]\nweb01\nweb02\nweb03\nENTRY\n",
        "web:\n  hosts:\n    web01:\n    web02:\n    web03:\n    'ENTRY':\n",
        r#"{"web": {"hosts": ["web01", "web02", "web03", "ENTRY"]}}"#,
        "Host web01\nHost web02\nHost web03\nHost ENTRY\n",
        "hostname,rack\nweb01,a\nweb02,a\nweb03,a\n\"ENTRY\",a\n",
        "web01\nweb02\nweb03\nENTRY\n",
    ];
    let entries = [
        "web04:None",
        "web04:",
        "web04:99999",
        "web04/metrics",
        "web04;",
        "web04]",
        "web04,web05",
        "http://web04/",
        "None",
    ];
    let mut deleting = Vec::new();
    for format in formats {
        assert!(!keeps(&answer(&format.replace("ENTRY", "web05")), "web04"), "{format}");
        for entry in entries {
            let text = format.replace("ENTRY", entry);
            // An answer that is refused as a whole changes nothing.
            let Ok(answer) = read(text.as_bytes(), &Choice::default()) else { continue };
            let is_reported = answer.hosts.contains_key("web04") || !answer.remarks.is_empty();
            if !keeps(&answer, "web04") || !is_reported {
                deleting.push(text);
            }
        }
    }
    assert!(deleting.is_empty(), "{deleting:#?}");
}

#[test]
fn a_damaged_keyword_row_or_group_deletes_no_host() {
    for (text, group) in [
        ("Host web01\nHost web02\nHots web04\n  HostName 10.0.0.4\n", None),
        ("name,ip\nweb01,10.0.0.1\nweb02,10.0.0.2\n#REF!,10.0.0.4\n", None),
        ("web04,web04.example.org\nname,fqdn\nweb01,web01.example.org\n", None),
        ("name,ip,group\nweb01,10.0.0.1,web\nweb04,10.0.0.4,#N/A\n", Some("web")),
        ("name,ip,group\nweb01,10.0.0.1,web\nweb04,10.0.0.4\n", Some("web")),
        ("[web]\nweb01\n[db]\ndb01\nweb]\nweb04\n", Some("web")),
    ] {
        let choice = Choice { group: group.map(String::from), ..Choice::default() };
        let answer = read(text.as_bytes(), &choice).unwrap();
        assert!(keeps(&answer, "web04") && !answer.remarks.is_empty(), "{text}: {answer:?}");
    }
}

#[test]
fn what_is_skipped_on_purpose_holds_back_no_deletion() {
    for (text, group) in [
        (r#"[{"targets": ["web01:9100", "https://example.org/health"]}]"#, None),
        ("[all]\nweb01\n'Mail server' ansible_host=10.0.0.9 ansible_connection=winrm\n", None),
        ("Host *.example.org\n  ForwardAgent no\nHost web01\n", None),
        ("Our servers,2026\nname,ip\nweb01,10.0.0.1\n#web04,10.0.0.4\n", None),
        ("name,ip,group\nweb01,10.0.0.1,web\nweb04,10.0.0.4,\n", Some("web")),
    ] {
        let choice = Choice { group: group.map(String::from), ..Choice::default() };
        let answer = read(text.as_bytes(), &choice).unwrap();
        assert!(!keeps(&answer, "web04"), "{text}: {answer:?}");
    }
}

#[test]
fn a_garbled_name_in_another_group_is_reported_but_not_quoted() {
    let choice = Choice { group: Some("web".to_string()), ..Choice::default() };
    let answer = read(b"[web]\nweb01\nweb02\n[db]\ndb01:None\n", &choice).unwrap();
    assert_eq!(answer.remarks, ["An entry: it can't be read, and may belong to another group"]);
}
