//! A fleet that three peers watch, with a pager and a chat. The oracle sees only the fleet and the accepted messages.
//!
//! ```text
//! events --> fleet --readings, by each peer's route--> peers --messages, by each peer's route--> receivers
//!              +-------------------------------- outages --> oracle <-- beliefs --------------------+
//! ```

mod collectors;
mod documents;
mod executors;
mod fleet;
mod oracle;
mod peers;
mod tests;

use rscaler_command::{Command, DueTimes};
use rscaler_model::{Kind, Secret, Spec, WindowScope};
use rscaler_state::testing::{delete, name, put, sealed, start_job, window};

use self::fleet::{Event, Fleet};
use self::oracle::{Oracle, Violation};
use self::peers::Peers;
use crate::Seconds;
use crate::plane::wall;

/// The interval of readings, and of the planner for issues.
const INTERVAL: Seconds = 10;
const SCHEDULE_PERIOD: Seconds = 60;

struct Shift {
    fleet: Fleet,
    peers: Peers,
    oracle: Oracle,
}

/// Plays the events on a fleet with this many web hosts. Returns how many alerts were opened in the pager.
fn play(hosts: usize, events: &[(Seconds, Event)], length: Seconds) -> Result<usize, Violation> {
    let mut shift = Shift { fleet: Fleet::new(hosts), peers: Peers::found(), oracle: Oracle::default() };
    shift.configure();
    for now in 1..=length {
        shift.fleet.now = now;
        shift.peers.tick(now);
        for (_, event) in events.iter().filter(|(at, _)| *at == now) {
            shift.happen(*event);
        }
        if shift.fleet.has_schedule && now.is_multiple_of(SCHEDULE_PERIOD) {
            shift.start_schedule();
        }
        if now.is_multiple_of(INTERVAL) {
            shift.collect();
            shift.peers.plan_issues(u64::from(now / INTERVAL));
            shift.peers.plan("clusters", shift.peers.read(rscaler_observe::clusters::plan));
            shift.oracle.watch(&shift.fleet)?;
        }
        shift.peers.evaluate(now);
        shift.peers.plan("deliveries", shift.peers.read(rscaler_observe::deliveries::plan));
        shift.execute()?;
    }
    Ok(shift.oracle.pages)
}

impl Shift {
    fn start_schedule(&self) {
        let schedule = name("sync");
        let meta = self.peers.read(|state| state.object(Kind::Schedule, &schedule).unwrap().meta.clone());
        let due = DueTimes { schedule, version: (meta.uid, meta.version), times: vec![wall(self.fleet.now)] };
        self.peers.apply(Command::RunSchedules(vec![due]));
    }

    fn happen(&mut self, event: Event) {
        self.fleet.change(event);
        let order = match event {
            Event::Mute(host) => {
                let mute = window(WindowScope::Node(name(host)), self.fleet.now.into(), 86_400);
                Command::Configure(vec![put(host, mute)])
            }
            Event::Unmute(host) => Command::Configure(vec![delete(Kind::MaintenanceWindow, host)]),
            Event::Delete(host) => Command::Configure(vec![delete(Kind::Node, host)]),
            Event::CorrectKey => {
                let mut key = sealed();
                key.ciphertext.push(0);
                Command::Configure(vec![put("key", Spec::Secret(Secret { sealed: key }))])
            }
            Event::StartRestarts => start_job("restart", |_| ()),
            Event::StartReboots => start_job("reboot", |_| ()),
            Event::Cordon(host) => Command::Cordon { node: name(host), reason: String::new(), length: None },
            Event::Uncordon(host) => Command::Uncordon(name(host)),
            _ => return,
        };
        self.peers.apply(order);
    }
}
