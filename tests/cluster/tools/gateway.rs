//! OpenSSH's tools reach nodes through a gateway, without keys and settings of their own.

use std::process::{Command, Output};
use std::sync::Arc;

use rscaler_gateway::{Gateway, Options};
use rscaler_ssh::{Auth, Endpoint, HostKeyPolicy, MemoryHostKeys, Pool};

use rscaler_test_support::hosts::Host;
use rscaler_test_support::sshd::{Setup, user_name};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn ssh_scp_and_rsync_work_through_a_gateway() {
    let config = vec!["Subsystem sftp internal-sftp".into()];
    let host = Host::start_as(Setup { config, ..Setup::default() });
    let endpoint = |port| {
        Arc::new(Endpoint {
            host: host.address().into(),
            port,
            user: user_name(),
            auth: Auth { key_pem: Some(host.client_key().into()), ..Auth::default() },
            host_key: HostKeyPolicy::AcceptNew,
            host_authorities: Vec::new(),
            legacy_algorithms: Vec::new(),
            jump: None,
        })
    };
    let web01 = endpoint(host.port());
    let silent = endpoint(1);
    let directory = tempfile::tempdir().unwrap();
    let gateway = Gateway::open(Options {
        directory: directory.path().into(),
        pool: Pool::new(Default::default(), Arc::new(MemoryHostKeys::default())),
        endpoint: Arc::new(move |node| match node {
            "web01" => Ok(Arc::clone(&web01)),
            "silent" => Ok(Arc::clone(&silent)),
            node => Err(format!("there is no host `{node}`")),
        }),
        allows_tcp: false,
    })
    .unwrap();
    gateway.write_ssh_config("python3".as_ref()).unwrap();
    let run = async |script: &str| -> (Option<i32>, String, String) {
        let mut command = Command::new("bash");
        command.args(["-c", script]).current_dir(directory.path()).envs(gateway.env());
        let Output { status, stdout, stderr } =
            tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (status.code(), text(stdout), text(stderr))
    };

    let printed = run("ssh -F ssh_config web01 'cat; echo problem >&2; exit 7' <<<input").await;
    assert_eq!(printed, (Some(7), "input\n".into(), "problem\n".into()));

    // The program ends when nobody reads its output any more.
    let printed = run("ssh -F ssh_config web01 'cat /dev/zero' | head -c 10 | wc -c").await;
    assert_eq!(printed, (Some(0), "10\n".into(), String::new()));

    // A shared connection is kept. Its client closes a channel as soon as the output has ended.
    let shared = "shared='ssh -F ssh_config -o ControlMaster=auto -o ControlPersist=9 -o ControlPath=./shared web01'
        $shared 'exec >&- 2>&-; sleep 0.3; exit 7' 2>/dev/null; code=$?; $shared -O exit 2>/dev/null; exit $code";
    assert_eq!(run(shared).await, (Some(7), String::new(), String::new()));

    // Over SFTP to the node, and over a program's stdout back. The client exchanges keys again after each 20 MB.
    let files = "set -e; head -c 60M /dev/urandom >big; scp='scp -q -o RekeyLimit=20M -F ssh_config'
        $scp big web01:$PWD/there; $scp -O web01:$PWD/there back; cmp big back";
    assert_eq!(run(files).await, (Some(0), String::new(), String::new()));

    let rsync = "set -e; mkdir site; head -c 1M big >site/page; export RSYNC_RSH='ssh -F ssh_config'
        rsync -a site/ web01:$PWD/copy; echo more >>site/page; rsync -a site/ web01:$PWD/copy
        rsync -a web01:$PWD/copy/ fetched; diff -r site fetched";
    assert_eq!(run(rsync).await, (Some(0), String::new(), String::new()));

    for (target, why) in [
        ("web02", "rscaler: there is no host `web02`"),
        ("deploy@web01", &*format!("rscaler: web01 is reached as `{}`, not as `deploy`", user_name())),
        ("silent", "unreachable"),
    ] {
        let (code, _, printed) = run(&format!("ssh -F ssh_config {target} true")).await;
        assert!(code == Some(255) && printed.contains(why), "{target}: {code:?} {printed}");
    }
    assert!(gateway.why_unreached("silent").is_some_and(|why| gateway.is_connection_error("silent", &why)));
    assert!(!gateway.is_connection_error("web01", "web01:22: unreachable: says a script"));
    assert_eq!(gateway.why_unreached("web01"), None);
    gateway.close().await;
}
