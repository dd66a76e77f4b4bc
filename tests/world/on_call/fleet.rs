//! The truth: web hosts behind a bastion, a probed shop, a database with a queue before it, a scheduled script, and each peer's routes.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::PeerId;
use rscaler_planners::opinions::Answer;

use super::INTERVAL;
use super::peers::PEERS;
use crate::Seconds;

pub(super) const BASTION: &str = "bastion";
/// By this much, the metric of the database is late in showing a failure, and that of the queue in showing its end.
const DATABASE_LAG: Seconds = 40;

/// The end of a peer's route.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Destination {
    /// All hosts, and the shop.
    Fleet,
    Pager,
    Chat,
}

/// The state of a Nagios plugin, which is also its exit code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Plugin {
    #[default]
    Ok,
    Warning,
    Critical,
}

/// An event applies to all hosts whose names begin with its text. People's orders name one host.
#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    Die(&'static str),
    Return(&'static str),
    Boot(&'static str),
    Raid(&'static str, Plugin),
    FillDisk(&'static str),
    HangDisk(&'static str),
    UnmountDisk(&'static str),
    BreakTextFile(&'static str),
    /// The shop fails this many probes in ten.
    ShopFails(u32),
    /// The shop answers these peers, and no others, with an error.
    ShopErrs(&'static [PeerId]),
    /// The queue grows at once, but the database's own metric shows the failure only later.
    DatabaseFails,
    /// The queue takes a moment to empty.
    DatabaseReturns,
    /// From now on, a schedule runs a script on all web hosts every minute.
    AddSchedule,
    /// Whether that script ends with an error.
    ScriptFails(bool),
    /// The pager refuses all messages, because its key is no longer valid.
    RevokeKey,
    CorrectKey,
    Cut(&'static [PeerId], Destination),
    Reconnect(Destination),
    Mute(&'static str),
    Unmute(&'static str),
    Cordon(&'static str),
    Uncordon(&'static str),
    Delete(&'static str),
    /// A job drains and reboots all web hosts.
    StartRestarts,
    /// A job runs `reboot` on all web hosts, and drains none.
    StartReboots,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Disk {
    #[default]
    Unmounted,
    Full,
    /// It is still full.
    Hanging,
}

#[derive(Default)]
pub(super) struct Host {
    pub(super) is_dead: bool,
    pub(super) is_muted: bool,
    is_cordoned: bool,
    /// When a job has told it to reboot, until the task has ended.
    pub(super) restarting_since: Option<Seconds>,
    pub(super) booted: Option<Seconds>,
    /// Its last boot that nobody had planned.
    pub(super) crashed: Option<Seconds>,
    pub(super) raid: Plugin,
    pub(super) disk: Disk,
    pub(super) has_invalid_text_file: bool,
}

impl Host {
    fn is_in_maintenance(&self) -> bool {
        self.is_muted || self.restarting_since.is_some()
    }

    pub(super) fn boot(&mut self, now: Seconds) {
        self.is_dead = false;
        self.booted = Some(now);
        self.crashed = (!self.is_in_maintenance() && !self.is_cordoned).then_some(now);
    }
}

#[derive(Default)]
pub(super) struct Fleet {
    pub(super) now: Seconds,
    pub(super) hosts: BTreeMap<String, Host>,
    pub(super) failed_probes_in_ten: u32,
    pub(super) peers_with_errors: &'static [PeerId],
    pub(super) database_failed: Option<Seconds>,
    database_returned: Option<Seconds>,
    pub(super) has_schedule: bool,
    pub(super) is_script_broken: bool,
    pub(super) is_key_wrong: bool,
    cut_routes: BTreeSet<(PeerId, Destination)>,
}

impl Fleet {
    pub(super) fn new(web_hosts: usize) -> Fleet {
        let names = (1..=web_hosts).map(|number| format!("web{number:02}")).chain([BASTION.to_string()]);
        let hosts = names.map(|name| (name, Host::default())).collect();
        Fleet { hosts, ..Fleet::default() }
    }

    pub(super) fn change(&mut self, event: Event) {
        let now = self.now;
        match event {
            Event::Die(hosts) => self.change_hosts(hosts, |host| host.is_dead = true),
            Event::Return(hosts) => self.change_hosts(hosts, |host| host.is_dead = false),
            Event::Boot(hosts) => self.change_hosts(hosts, |host| host.boot(now)),
            Event::Raid(hosts, state) => self.change_hosts(hosts, |host| host.raid = state),
            Event::FillDisk(hosts) => self.change_hosts(hosts, |host| host.disk = Disk::Full),
            Event::HangDisk(hosts) => self.change_hosts(hosts, |host| host.disk = Disk::Hanging),
            Event::UnmountDisk(hosts) => self.change_hosts(hosts, |host| host.disk = Disk::Unmounted),
            Event::BreakTextFile(hosts) => self.change_hosts(hosts, |host| host.has_invalid_text_file = true),
            Event::ShopFails(probes) => self.failed_probes_in_ten = probes,
            Event::ShopErrs(peers) => self.peers_with_errors = peers,
            Event::DatabaseFails => self.database_failed = Some(now),
            Event::DatabaseReturns => self.database_returned = self.database_failed.take().map(|_| now),
            Event::AddSchedule => self.has_schedule = true,
            Event::ScriptFails(fails) => self.is_script_broken = fails,
            Event::RevokeKey => self.is_key_wrong = true,
            Event::CorrectKey => self.is_key_wrong = false,
            Event::Cut(peers, to) => self.cut_routes.extend(peers.iter().map(|peer| (*peer, to))),
            Event::Reconnect(to) => self.cut_routes.retain(|(_, cut)| *cut != to),
            Event::Mute(host) => self.change_hosts(host, |host| host.is_muted = true),
            Event::Unmute(host) => self.change_hosts(host, |host| host.is_muted = false),
            Event::Delete(host) => self.hosts.retain(|name, _| name != host),
            Event::Cordon(host) => self.change_hosts(host, |host| host.is_cordoned = true),
            Event::Uncordon(host) => self.change_hosts(host, |host| host.is_cordoned = false),
            Event::StartRestarts | Event::StartReboots => {}
        }
    }

    fn change_hosts(&mut self, prefix: &str, change: impl Fn(&mut Host)) {
        for (_, host) in self.hosts.iter_mut().filter(|(name, _)| name.starts_with(prefix)) {
            change(host);
        }
    }

    pub(super) fn has_route(&self, peer: PeerId, to: Destination) -> bool {
        !self.cut_routes.contains(&(peer, to))
    }

    pub(super) fn routes_to(&self, to: Destination) -> usize {
        PEERS.iter().filter(|peer| self.has_route(**peer, to)).count()
    }

    pub(super) fn reaches_host(&self, peer: PeerId, host: &str) -> bool {
        let is_alive =
            [BASTION, host].iter().all(|name| self.hosts.get(*name).is_some_and(|host| !host.is_dead));
        is_alive && self.has_route(peer, Destination::Fleet)
    }

    pub(super) fn ask_shop(&self, peer: PeerId) -> Answer {
        if !self.has_route(peer, Destination::Fleet) || self.now / INTERVAL % 10 < self.failed_probes_in_ten {
            Answer::Failure
        } else if self.peers_with_errors.contains(&peer) {
            Answer::Error(502)
        } else {
            Answer::Success
        }
    }

    pub(super) fn shows_database_down(&self) -> bool {
        self.database_failed.is_some_and(|at| self.now - at >= DATABASE_LAG)
    }

    pub(super) fn is_queue_long(&self) -> bool {
        self.database_failed.is_some()
            || self.database_returned.is_some_and(|at| self.now - at < DATABASE_LAG)
    }
}
