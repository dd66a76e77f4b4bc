//! Machines that the control plane orders from the demo: further simulated hosts. They share the traffic of an online shop, which
//! rises and falls by itself, so that their cluster grows and shrinks.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::control::{self, Answer, Request};
use super::directory::{Directory, Machine};
use super::hosts::Fleet;

/// How often the traffic changes.
const PERIOD: Duration = Duration::from_secs(2);
/// The traffic over time: seconds since the start, and how many hosts it would keep busy. It repeats after the last point.
const TRAFFIC: [(f64, f64); 6] =
    [(0.0, 0.3), (30.0, 0.3), (60.0, 1.9), (150.0, 1.9), (170.0, 0.3), (300.0, 0.3)];
/// The load per core of a host without traffic.
const IDLE: f64 = 0.03;

/// What the control plane asks about a machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Order {
    /// Start a host for this node. If a host was already started with the same token, that host is returned instead.
    Launch {
        node: String,
        /// Identifies the order.
        token: String,
    },
    /// Find the machine with this id or token.
    Find(String),
    /// Set whether the machine with this id gets traffic.
    Serve(String, bool),
    /// Delete the machine with this id.
    Terminate(String),
    List,
}

/// A machine, as the demo describes it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Described {
    /// What was ordered.
    pub(crate) machine: Machine,
    /// The port of its SSH server on 127.0.0.1.
    pub(crate) port: u16,
}

/// Asks the demo at this socket. Returns the machines that the answer is about.
///
/// # Errors
/// If the demo does not answer, or can't do it.
pub(crate) async fn order(socket: &Path, order: Order) -> anyhow::Result<Vec<Described>> {
    match control::ask_at(socket, &Request::Machine(order)).await? {
        Answer::Machines(machines) => Ok(machines),
        Answer::Failed { message } => bail!(message),
        _ => bail!("the demo sent an unexpected answer"),
    }
}

/// The machines of a running demo.
pub(super) struct Machines {
    all: Vec<Machine>,
    begun: Instant,
    ticks: tokio::time::Interval,
}

impl Machines {
    /// Starts the hosts of machines that an earlier demo in the same directory had.
    pub(super) async fn start(all: Vec<Machine>, fleet: &mut Fleet) -> anyhow::Result<Machines> {
        for machine in &all {
            fleet.add(&machine.node).await?;
        }
        let mut ticks = interval(PERIOD);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ok(Machines { all, begun: Instant::now(), ticks })
    }

    pub(super) fn all(&self) -> &[Machine] {
        &self.all
    }

    /// Waits until the traffic should change. Cancel safe.
    pub(super) async fn tick(&mut self) {
        self.ticks.tick().await;
    }

    /// Spreads the traffic over the hosts that get any.
    pub(super) fn spread(&self, fleet: &Fleet) {
        let serving = self.all.iter().filter(|machine| machine.serves).count();
        let share = traffic(self.begun.elapsed().as_secs_f64()) / serving.max(1) as f64;
        for machine in &self.all {
            let load = if machine.serves { share.clamp(IDLE, 1.0) } else { IDLE };
            // Ignore an error, which means that the demo's directory may have been deleted. The hosts report that themselves.
            let _ = fleet.set_load(&machine.node, load);
        }
    }

    /// Carries out an order. Afterwards the record of the demo has to be written.
    pub(super) async fn carry_out(
        &mut self,
        order: Order,
        fleet: &mut Fleet,
    ) -> anyhow::Result<Vec<Described>> {
        let found = match order {
            Order::List => self.all.clone(),
            Order::Launch { node, token } => vec![self.launch(node, token, fleet).await?],
            Order::Find(wanted) => self.find(&wanted).map(|at| self.all[at].clone()).into_iter().collect(),
            Order::Serve(id, serves) => {
                let at = self.find(&id).with_context(|| format!("there is no machine {id}"))?;
                self.all[at].serves = serves;
                vec![self.all[at].clone()]
            }
            Order::Terminate(id) => {
                if let Some(at) = self.find(&id) {
                    fleet.remove(&self.all.remove(at).node);
                }
                Vec::new()
            }
        };
        self.spread(fleet);
        let described = found
            .into_iter()
            .filter_map(|machine| Some(Described { port: port_of(fleet, &machine.node)?, machine }));
        Ok(described.collect())
    }

    async fn launch(&mut self, node: String, token: String, fleet: &mut Fleet) -> anyhow::Result<Machine> {
        if let Some(at) = self.find(&token) {
            return Ok(self.all[at].clone());
        }
        fleet.add(&node).await?;
        let id = format!("d-{:06x}", rand::random::<u32>() & 0xff_ffff);
        let machine = Machine { id, token, node, serves: false };
        self.all.push(machine.clone());
        Ok(machine)
    }

    fn find(&self, wanted: &str) -> Option<usize> {
        self.all.iter().position(|machine| machine.id == wanted || machine.token == wanted)
    }
}

fn port_of(fleet: &Fleet, node: &str) -> Option<u16> {
    fleet.hosts().iter().find(|host| host.name == node).map(|host| host.addr.port())
}

/// How many hosts the traffic would keep busy, `seconds` after the start.
fn traffic(seconds: f64) -> f64 {
    let last = TRAFFIC[TRAFFIC.len() - 1].0;
    let at = seconds % last;
    let next = TRAFFIC.iter().position(|(from, _)| *from > at).unwrap_or(TRAFFIC.len() - 1).max(1);
    let (from, low) = TRAFFIC[next - 1];
    let (to, high) = TRAFFIC[next];
    low + (high - low) * (at - from) / (to - from)
}

/// Writes the machines into the demo's record.
pub(super) fn save(
    machines: &Machines,
    record: &mut super::directory::Record,
    directory: &Directory,
) -> anyhow::Result<()> {
    if record.machines != machines.all {
        record.machines = machines.all.clone();
        directory.write_record(record)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_traffic_rises_falls_and_repeats() {
        for (seconds, hosts) in
            [(0.0, 0.3), (45.0, 1.1), (100.0, 1.9), (160.0, 1.1), (299.0, 0.3), (345.0, 1.1)]
        {
            assert!((traffic(seconds) - hosts).abs() < 1e-9, "{seconds}: {}", traffic(seconds));
        }
    }

    #[tokio::test]
    async fn the_same_order_makes_one_machine_and_serving_ones_share_the_traffic() {
        let dir = tempfile::tempdir().unwrap();
        let (directory, _) = Directory::open(Some(dir.path())).unwrap();
        let key = directory.key().unwrap();
        let mut fleet = Fleet::start(dir.path(), &[], key.public_key()).await.unwrap();
        let mut machines = Machines::start(Vec::new(), &mut fleet).await.unwrap();
        let launch = |node: &str| Order::Launch { node: node.into(), token: format!("t-{node}") };
        let first = machines.carry_out(launch("shop-1"), &mut fleet).await.unwrap();
        assert_eq!(machines.carry_out(launch("shop-1"), &mut fleet).await.unwrap(), first);
        let second = machines.carry_out(launch("shop-2"), &mut fleet).await.unwrap();
        let id = first[0].machine.id.clone();
        let load = |node: &str| {
            std::fs::read_to_string(dir.path().join("hosts").join(node).join("load.target")).unwrap()
        };
        machines.carry_out(Order::Serve(id.clone(), true), &mut fleet).await.unwrap();
        assert_eq!((load("shop-1").trim(), load("shop-2").trim()), ("0.3", "0.03"));
        machines.carry_out(Order::Serve(second[0].machine.id.clone(), true), &mut fleet).await.unwrap();
        assert_eq!((load("shop-1").trim(), load("shop-2").trim()), ("0.15", "0.15"));
        machines.carry_out(Order::Terminate(id.clone()), &mut fleet).await.unwrap();
        assert_eq!(machines.carry_out(Order::Find(id), &mut fleet).await.unwrap(), []);
        assert_eq!(fleet.hosts().len(), 1);
        fleet.stop().await;
    }
}
