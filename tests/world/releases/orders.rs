//! Turns people's orders into commands.

use rscaler_command::{Command, Reply};
use rscaler_model::{Argument, File, ReleaseSource, SourceKind, Spec};
use rscaler_state::Absence;
use rscaler_state::releases::{self, ReleaseStatus};
use rscaler_state::testing::{name, put, start_job};

use super::{Build, Order, VersionSource};
use crate::people::Release;
use crate::plane::web;
use crate::world::World;

impl World {
    pub(crate) fn give_order(&mut self, order: Order) {
        match order {
            Order::Release(build) => self.start_release("release", build),
            Order::Hotfix => self.start_release("hotfix", Build::Good),
            Order::Cancel => {
                if let Some(run) = self.orders.release.open_run {
                    // The run may have ended in the last second.
                    let _ = self.plane.apply(Command::CancelRun(run));
                }
            }
            Order::RollBack => self.roll_back(),
        }
    }

    pub(crate) fn give_order_if_served(&mut self) {
        if self
            .site
            .machines
            .iter()
            .any(|machine| machine.version == self.orders.release.version && machine.requests > 0.0)
            && let Some(order) = self.orders.once_served.take()
        {
            self.add_to_story(format!("* {order:?}"));
            self.give_order(order);
        }
    }

    pub(crate) fn start_release(&mut self, job: &str, build: Build) {
        let version = self.site.now;
        self.site.builds.insert(version, build);
        if self.setup.verified_job.is_some_and(|job| job.source == VersionSource::File) {
            let file = Spec::File(File { content: version.to_string().as_bytes().into() });
            self.plane.apply(Command::Configure(vec![put("app", file)])).unwrap();
        }
        let with = [("version".to_string(), Argument::Text(version.to_string()))].into();
        self.start(start_job(job, |start| start.with = with), version);
        self.orders.release.is_hotfix = job == "hotfix";
    }

    /// Goes back to the newest accepted release that is older than the last order.
    fn roll_back(&mut self) {
        let history = self.plane.read(|state| releases::history(state, &web()));
        let mut accepted = history.iter().filter(|entry| entry.status == ReleaseStatus::Accepted);
        if let Some(entry) = accepted.find(|entry| version_of(entry) < self.orders.release.version) {
            self.roll_back_to(entry.release.number);
        }
    }

    pub(super) fn roll_back_to(&mut self, number: u64) {
        let entry = self.plane.read(|state| releases::entry(state, &web(), number)).unwrap();
        let command = start_job(entry.release.job.as_str(), |start| {
            start.scope.cluster = Some(web());
            start.choices.source = Some(ReleaseSource { cluster: web(), number, kind: SourceKind::Rollback });
        });
        self.start(command, version_of(&entry));
    }

    /// The site must end with the version of the last order, whatever earlier runs still do.
    fn start(&mut self, command: Command, version: u32) {
        match self.plane.apply(command) {
            Ok(Reply::Run(run)) => {
                self.orders.release = Release { version, open_run: Some(run), ..Release::default() }
            }
            refusal => self.add_to_story(format!("version {version} is refused: {refusal:?}")),
        }
    }

    /// The instances that rscaler still shows as stranded by `release`. It can't know that `hotfix` has replaced the same application.
    pub(crate) fn stranded_despite_hotfix(&self) -> Vec<String> {
        let mut instances = Vec::new();
        for machine in &self.site.machines {
            if machine.application.installed_by == Some(name("hotfix"))
                && let Some(host) = self.plane.host_at(&machine.address)
                && self.plane.read(|state| state.absences(&host).iter().any(is_stranded_by_release))
            {
                instances.push(machine.instance.clone());
            }
        }
        instances
    }

    /// The job for which rscaler shows a host's version as unconfirmed. The manual tells people to run it again.
    pub(crate) fn unconfirmed_job(&self) -> Option<&'static str> {
        self.plane.read(|state| {
            ["release", "hotfix"].into_iter().find(|job| {
                state.nodes_of(&web()).any(|host| {
                    let why_unconfirmed = releases::unconfirmed(state, host, &name(job));
                    why_unconfirmed
                        .is_some_and(|reason| !matches!(reason, releases::Unconfirmed::Changing(_)))
                })
            })
        })
    }
}

fn version_of(entry: &releases::HistoryEntry) -> u32 {
    let Argument::Text(version) = &entry.release.with["version"] else { panic!("the version is hidden") };
    version.parse().unwrap()
}

fn is_stranded_by_release(absence: &Absence<'_>) -> bool {
    matches!(absence, Absence::Stranded(_, job) if job.as_str() == "release")
}
