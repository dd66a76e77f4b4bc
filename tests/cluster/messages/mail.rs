//! Trouble with one recipient of a mail costs the others nothing.

use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{ChildStdout, Command};

use crate::messages::notifications::{push, watch};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

async fn next(lines: &mut Lines<BufReader<ChildStdout>>) -> Value {
    let line = tokio::time::timeout(STARTING, lines.next_line()).await.expect("a line from the server");
    serde_json::from_str(&line.unwrap().unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs mail-server"]
async fn each_recipient_gets_each_mail_once_and_as_soon_as_the_server_takes_it() {
    let dir = tempfile::tempdir().unwrap();
    let plane = Plane::start(1).await;
    let emptied = dir.path().join("emptied");
    let mut command = Command::new("/usr/bin/python3");
    command.args(["-c", include_str!("mail_server.py")]).arg(&emptied);
    let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
    let port = next(&mut lines).await;
    let mail = |to: &[&str]| {
        json!({"kind": "action", "name": "mail", "type": "email", "host": "127.0.0.1", "port": port, "security": "none",
            "from": "rscaler@example.com", "to": to, "retry": {"attempts": 10, "backoff": "1s"}})
    };
    let (_, refused) = plane.post("actions", mail(&["Ada ada@example.com"])).await.unwrap_err();
    assert_eq!(refused["errors"][0]["pointer"], "/to", "{refused}");

    let to = ["gone@x.org", "Ops, Team <bob@x.org>", "rude@x.org", "full@x.org", "carl@x.org"];
    watch(&plane, 1, &json!({"notify": ["mail"], "group_wait": "0s"}), vec![mail(&to)]).await;
    let subjects = ["hot fires on web00", "hot has recovered on web00"];
    for (value, subject) in [9.0, 1.0].into_iter().zip(subjects) {
        push(&plane, 1, value).await;
        let mail = next(&mut lines).await;
        assert_eq!((&mail["subject"], &mail["to"]), (&json!(subject), &json!(["bob@x.org", "carl@x.org"])));
        let hello = mail["hello"].as_str().unwrap();
        assert!(hello.contains('.') && !hello.starts_with('['), "{hello}");
    }
    let status = String::from_utf8(plane.cli(&["status"]).stdout).unwrap();
    assert!(status.contains("full@x.org: "), "{status}");

    std::fs::write(emptied, "").unwrap();
    let mut late = [next(&mut lines).await, next(&mut lines).await];
    late.sort_by_key(|mail| mail["subject"].to_string());
    for (mail, subject) in late.iter().zip(subjects) {
        assert_eq!((&mail["subject"], &mail["to"]), (&json!(subject), &json!(["full@x.org"])));
    }
    until("status to name the address that no longer exists", STARTING, || async {
        let status = String::from_utf8(plane.cli(&["status"]).stdout).unwrap();
        if status.contains("gone@x.org: ") && !status.contains("full@x.org: ") { Ok(()) } else { Err(status) }
    })
    .await;
    push(&plane, 1, 9.0).await;
    assert_eq!(next(&mut lines).await["to"], json!(["bob@x.org", "full@x.org", "carl@x.org"]));
}
