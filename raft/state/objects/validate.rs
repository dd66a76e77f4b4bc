//! Checks configuration objects together with those that they refer to, and finds what they refer to.
//! [`rscaler_model::ObjectContent::check`] checks what can be judged without other objects.

mod ec2_profile;
mod job;
mod machine_profile;
mod machine_steps;
mod node;
pub(crate) mod receivers;
mod remote_store;
mod scaling_policy;
mod service;
pub(super) mod steps;
mod trigger;

pub(crate) use self::node::jvm_out_of_reach;
pub(crate) use self::remote_store::can_be_forwarded;
pub(crate) use self::steps::steps_of_others;
pub(crate) use self::trigger::why_unreadable;
use super::config::Draft;
use super::versioned;
use crate::State;
use crate::limits::JUMPS_MAX;
use rscaler_command::FieldError;
use rscaler_model::{BackupPlan, Credential, Kind, Name, Object, Spec, ValidationErrors, When};
use rscaler_util::encodings::Missing;

/// The largest credential that is sealed in its object; a private key takes some 3 KiB.
const CREDENTIAL_BYTES_MAX: usize = 64 << 10;
/// Limit (Documents): The number of labels of one object. The import of a Prometheus rule needs two of them for itself.
const LABELS_MAX: usize = 64;
/// Limit (Documents): The length of the name of an object's label.
const LABEL_KEY_BYTES_MAX: usize = 63;
/// Limit (Documents): The length of the value of an object's label.
const LABEL_VALUE_BYTES_MAX: usize = 255;

/// Appends to `errors` what is wrong with `object`, as document number `document`.
pub(crate) fn object(
    draft: &Draft<'_>,
    name: &Name,
    object: &Object,
    document: u32,
    all: &mut Vec<FieldError>,
) {
    let mut errors = ValidationErrors::default();
    let meta = &object.meta;
    errors.require(meta.description.len() <= 4096, "/description", "at most 4096 bytes");
    errors.require(meta.labels.len() <= LABELS_MAX, "/labels", "at most 64 labels");
    for (key, value) in &meta.labels {
        if key.is_empty() || key.len() > LABEL_KEY_BYTES_MAX || value.len() > LABEL_VALUE_BYTES_MAX {
            errors.fail("/labels", format!("`{key}`: a key takes 1 to 63 bytes, a value up to 255"));
        }
    }
    for ((kind, referred), pointer) in object.spec.references() {
        if kind == Kind::JvmProfile && matches!(object.spec, Spec::Node(_)) {
            continue;
        }
        if draft.get(kind, &referred).is_none() {
            errors.fail(&pointer, Missing { kind: draft.state().noun(kind), name: referred }.to_string());
        }
    }
    for (field, credential) in object.spec.credentials() {
        if let Credential::Sealed(sealed) = credential {
            let fits = sealed.ciphertext.len() <= CREDENTIAL_BYTES_MAX;
            errors.require(fits, &format!("/{field}"), "a credential takes at most 64 KiB");
        }
    }
    versioned::check_content(draft.state(), &object.spec, &mut errors);
    match &object.spec {
        Spec::Cluster(cluster) => service::check_cluster(draft, name, cluster, &mut errors),
        Spec::Node(node) => node::check(draft, name, node, &mut errors),
        Spec::SshProfile(profile) if profile.jump.is_some() => {
            if let Err(error) = follow_jumps(draft, None, name) {
                errors.fail("/jump", error.to_string());
            }
        }
        Spec::Trigger(trigger) => {
            trigger::check(draft, name, trigger, &mut errors);
            job::check_call(draft, &object.spec, &mut errors);
            receivers::check_trigger(draft, name, &trigger.notify, &mut errors);
        }
        Spec::Schedule(schedule) => {
            steps::check(draft, &schedule.steps, &[], &mut errors);
            job::check_call(draft, &object.spec, &mut errors);
            if let Some(position) = schedule.steps.iter().position(|step| step.options.when == When::Firing) {
                errors.fail(&format!("/steps/{position}/when"), "`firing` is for the steps of a trigger");
            }
            let notify = schedule.notify.as_deref().unwrap_or_default();
            receivers::check(|action| draft.spec(Kind::Action, action), notify, "/notify", &mut errors);
        }
        Spec::Job(job) => job::check(draft, job, &mut errors),
        Spec::Action(action) => machine_steps::check(draft, action, &mut errors),
        Spec::RemoteStore(store) => remote_store::check(draft, store, &mut errors),
        Spec::BackupPlan(_) => {
            let is_too_many = draft.of_kind(Kind::BackupPlan).nth(BackupPlan::COUNT_MAX).is_some();
            errors.require(!is_too_many, "/name", "there may be 16 backup plans");
        }
        Spec::Ec2Profile(profile) => ec2_profile::check(draft, name, profile, &mut errors),
        Spec::MachineProfile(profile) => machine_profile::check(draft, name, profile, &mut errors),
        Spec::ScalingPolicy(policy) => scaling_policy::check(draft, name, policy, &mut errors),
        _ => {}
    }
    let found = errors.found.into_iter();
    all.extend(found.map(|(pointer, detail)| FieldError { document, pointer, detail }));
}

/// Why the jump hosts of an SSH profile can't be used.
#[derive(Debug, thiserror::Error)]
enum JumpError {
    #[error("its jump hosts form a loop at host `{0}`")]
    Loop(Name),
    #[error("more than {JUMPS_MAX} jumps")]
    TooMany,
    #[error("host `{0}`, through which it jumps, has no ssh_profile")]
    NoProfile(Name),
}

/// Follows the jump hosts of a profile to the last one. Returns an error if they form a loop or if there are too many.
fn follow_jumps(draft: &Draft<'_>, from: Option<&Name>, profile: &Name) -> Result<(), JumpError> {
    let mut path: Vec<Name> = from.into_iter().cloned().collect();
    let mut profile = profile.clone();
    loop {
        let Some(Spec::SshProfile(found)) = draft.spec(Kind::SshProfile, &profile) else { return Ok(()) };
        let Some(jump) = found.jump.clone() else { return Ok(()) };
        if path.contains(&jump) {
            return Err(JumpError::Loop(jump));
        }
        path.push(jump.clone());
        if path.len() > JUMPS_MAX {
            return Err(JumpError::TooMany);
        }
        match draft.spec(Kind::Node, &jump) {
            Some(Spec::Node(node)) => profile = node.ssh_profile.clone().ok_or(JumpError::NoProfile(jump))?,
            _ => return Ok(()),
        }
    }
}

/// Runs the checks of an object that need no other object.
pub(super) fn check_content(_: &State, spec: &Spec, errors: &mut ValidationErrors) {
    spec.content().check(errors);
}
