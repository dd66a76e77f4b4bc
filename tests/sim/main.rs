//! Simulates whole control planes in one process, with simulated time, network and disks. The same seed always leads to
//! the same run.
//!
//! Most of the code is the real one: Raft, the adapters for log and state, apply, forwarding, sessions, leases, tasks. The
//! simulated parts replace interfaces of the program: `store::Log` and `store::volume` (disks), `network::client::Wire` (the
//! network), and the clocks of `lease` and `scheduler`.
//!
//! A peer is a [`peer::Host`]; all peers and the network are a [`world::World`]. [`nemesis`] causes faults, [`clients`] work,
//! [`checks`] verify the state after every step, and [`scenario`] combines all of this.
//!
//! ```text
//! cargo nextest run --test sim                 the short runs
//! cargo test --test sim -- run --seed 7        repeats one run exactly; SIM_TRACE=1 prints its events,
//!                                              SIM_LOG=debug the peers' logs
//! scripts/torture --simulation --minutes 60     many runs
//! scripts/torture --simulation --stalls         many runs whose only faults are stalls and starvation
//! ```
#![allow(clippy::unwrap_used)]

mod asking;
mod bugs;
mod simulated;
// The checkers for the clients' observations are shared with `tests/torture`.
mod checks;
mod clients;
mod declared;
mod harness;
mod jobs;
mod late;
mod members;
mod nemesis;
mod objects;
mod peer;
mod progress;
mod scenario;
mod spikes;
mod stalls;
mod tests;
mod torture;
mod trace;
mod work;
mod world;

fn main() -> std::process::ExitCode {
    harness::main(tests::ALL)
}
