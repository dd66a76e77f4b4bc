//! Compares the versions on the machines with what rscaler shows to people, and with what it lets serve.

use rscaler_model::Name;
use rscaler_state::{State, releases};

use crate::oracle::{Rule, Verdict, Violation};
use crate::site::{Machine, Reading};
use crate::world::World;

impl World {
    /// Called for each reading that has reached rscaler.
    pub(crate) fn count_bad_reading(&mut self, address: &str) {
        let Some(machine) = self.site.machine(address) else { return };
        let count =
            if self.serves_needless_errors(machine) { machine.application.bad_readings + 1 } else { 0 };
        self.site.machine_mut(address).unwrap().application.bad_readings = count;
    }

    /// Whether a bad version gets requests, although rscaler could send them to a good one.
    fn serves_needless_errors(&self, machine: &Machine) -> bool {
        let site = &self.site;
        let has_alternative = site.machines.iter().any(|other| {
            !site.has_bad_version(other)
                && site.read(&other.address) == Reading::Healthy
                && other.requests > 0.0
        });
        // After a refusal, rscaler pauses before it tries again.
        let is_in_reach = site
            .balancers
            .iter()
            .any(|balancer| balancer.refuses_until == 0 && balancer.list.contains(&machine.address));
        site.has_bad_version(machine) && machine.works() && has_alternative && is_in_reach
    }

    /// Called each second.
    pub(crate) fn judge_versions(&self) -> Verdict {
        for machine in &self.site.machines {
            let Machine { address, version, application, .. } = machine;
            if self.setup.verified_job.is_some_and(|job| application.bad_readings > job.bad_readings_max) {
                let detail = format!(
                    "{address} has served version {version} for {} readings",
                    application.bad_readings
                );
                return Err(Violation::new(Rule::DropsBadVersion, detail));
            }
            // Level 11 can't mark a version as unconfirmed.
            if !self.plane.is_at_todays_level() || !self.site.is_listed(address) {
                continue;
            }
            let Some(host) = self.plane.host_at(address) else { continue };
            if let Some(shown) = self.plane.read(|state| confirmed_values(state, &host, machine))
                && shown != format!("version={version}")
            {
                let detail = format!("{host} serves version {version}, but rscaler shows {shown}");
                return Err(Violation::new(Rule::ShowsServedVersion, detail));
            }
        }
        Ok(())
    }
}

/// What rscaler shows for the job that has changed the machine last. `None` if that is unknown, partial or unconfirmed.
fn confirmed_values(state: &State, host: &Name, machine: &Machine) -> Option<String> {
    let installed = state.releases_on(host);
    let job = machine.application.installed_by.as_ref().or(installed.keys().next())?;
    let release = installed.get(job)?;
    (release.is_whole && releases::unconfirmed(state, host, job).is_none()).then(|| release.values.clone())
}
