use super::super::config::Draft;
use rscaler_model::{Ec2Profile, Kind, MachineSource, Name, Spec, ValidationErrors};

/// Refuses to change the region, API or account of a profile that has launched machines, because the machines could no longer be found.
pub(super) fn check(draft: &Draft<'_>, name: &Name, profile: &Ec2Profile, errors: &mut ValidationErrors) {
    let state = draft.state();
    let Some(Spec::Ec2Profile(before)) = state.spec(Kind::Ec2Profile, name) else { return };
    let accounts = before.role_account().zip(profile.role_account());
    let field = if before.region != profile.region {
        "/region"
    } else if before.endpoint_url != profile.endpoint_url {
        "/endpoint_url"
    } else if accounts.is_some_and(|(before, now)| before != now) {
        "/role_arn"
    } else {
        return;
    };
    let source = MachineSource::Ec2(name.clone());
    if let Some((node, _)) = state.machines().find(|(_, machine)| machine.source == source) {
        errors.fail(field, format!("host `{node}` has an instance there: create another profile"));
    }
}
