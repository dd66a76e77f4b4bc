//! The time from a keystroke to its echo by the terminal of a host: through `rscaler ssh`, which records it, and with `ssh` alone.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::Asked;
use crate::process::load_average;
use crate::table::{Table, median};
use crate::tasks::fleet;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, binary};

const KEYSTROKES: usize = 300;
/// The time between keystrokes, in which all processes fall asleep, as they do when a person types.
const PAUSE: Duration = Duration::from_millis(15);
/// Prints `%` when it is ready, and ends after one line.
const PROGRAM: &str = "'echo %; read line'";

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let hosts = [Host::start()];
    let plane = Plane::start(3).await;
    fleet(&plane, &hosts, 1).await;
    let (host, key) = (&hosts[0], plane.path("key"));
    fs::write(&key, host.private_key()).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let options = "-qt -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
    let clients = [
        format!("{} ssh -t n000 -- {PROGRAM}", binary().display()),
        format!("ssh {options} -i {} -p {} {} {PROGRAM}", key.display(), host.port(), host.address()),
    ];
    let (mut ours, mut alone) = (Vec::new(), Vec::new());
    for _ in 0..asked.runs {
        let mut terminals = clients.each_ref().map(|client| Terminal::open(&plane, client));
        let times: Vec<_> = (0..KEYSTROKES).map(|_| terminals.each_mut().map(Terminal::echo_ms)).collect();
        for (side, medians) in [&mut ours, &mut alone].into_iter().enumerate() {
            medians.push(median(&times.iter().map(|pair| pair[side]).collect::<Vec<_>>()));
        }
        terminals.into_iter().for_each(Terminal::close);
    }
    let added: Vec<f64> = ours.iter().zip(&alone).map(|(ours, alone)| ours - alone).collect();
    table.note("terminal", "keystroke to echo, `rscaler ssh`", &ours, "ms");
    table.note("terminal", "keystroke to echo, `ssh` alone", &alone, "ms");
    table.at_most("terminal", "keystroke to echo, more than `ssh` alone", &added, "ms", 1.0);
    println!("   load average {}", load_average());
}

/// An SSH client in a terminal that `script` provides.
struct Terminal(Child);

impl Terminal {
    fn open(plane: &Plane, client: &str) -> Terminal {
        let cli = plane.cli_command(&[]);
        let mut script = Command::new("script");
        script.envs(cli.get_envs().filter_map(|(name, value)| Some((name, value?))));
        script.args(["-qec", client, "/dev/null"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut terminal = Terminal(script.spawn().unwrap());
        // By then the client has switched off the echo of its own terminal.
        terminal.wait_for(b'%');
        terminal
    }

    fn echo_ms(&mut self) -> f64 {
        std::thread::sleep(PAUSE);
        let began = Instant::now();
        self.press(b'x');
        self.wait_for(b'x');
        began.elapsed().as_secs_f64() * 1000.0
    }

    fn close(mut self) {
        self.press(b'\r');
        assert!(self.0.wait().unwrap().success());
    }

    fn press(&mut self, key: u8) {
        self.0.stdin.as_mut().unwrap().write_all(&[key]).unwrap();
    }

    fn wait_for(&mut self, wanted: u8) {
        let mut shown = [0];
        while shown != [wanted] {
            self.0.stdout.as_mut().unwrap().read_exact(&mut shown).unwrap();
        }
    }
}
