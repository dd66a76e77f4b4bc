//! `ec2 launch`, against an EC2 API whose instances are a real sshd.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use super::World;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn one_command_launches_a_machine_and_says_how_to_end_the_wait_for_its_key() {
    let world = World::start(1).await;
    world.plane.cli_ok(&["patch", "ssh-profile", "ops", "host_key=strict"]);
    let mut launch = world.plane.cli_command(&["ec2", "launch", "web", "--timeout", "3m"]);
    let mut launch = launch.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(launch.stdout.take().unwrap()).lines().map_while(Result::ok);
    let advice =
        tokio::task::block_in_place(|| lines.find(|line| line.contains("more for the keys"))).unwrap();

    let command = advice.split('`').rfind(|part| part.starts_with("rscaler ")).unwrap();
    world.plane.cli_ok(&Vec::from_iter(command.split(' ').skip(1)));
    let rest = tokio::task::block_in_place(|| Vec::from_iter(lines));
    let ended = launch.wait_with_output().unwrap();
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(ended.status.success(), "{rest:?}\n{output}");
    assert!(output.contains("`rscaler label host web-1 protected=true`"), "{output}");
    assert!(output.ends_with("host `web-1` is now in cluster `web`\n"), "{output}");
    assert_eq!(world.plane.cli_ok(&["run", "--host", "web-1", "--", "echo here"]), "here\n");
    let (running, balanced) = world.instances().await;
    assert_eq!((running.len(), &balanced), (1, &running));
    assert_eq!(world.plane.get("actions").await.unwrap()["items"], serde_json::json!([]));
}
