//! Checks the actions that send messages.

use std::collections::BTreeSet;

use super::super::config::Draft;
use rscaler_command::Rejection;
use rscaler_model::{
    Action, ActionKind, Kind, Name, Notification, Notify, Settings, Spec, Trigger, ValidationErrors,
};

/// Checks the list of actions at `pointer`.
pub(crate) fn check<'a>(
    find: impl Fn(&Name) -> Option<&'a Spec>,
    actions: &[Name],
    pointer: &str,
    errors: &mut ValidationErrors,
) {
    errors.require(actions.len() <= Notification::RECEIVERS_MAX, pointer, "at most 16 actions");
    for name in actions.iter().take(Notification::RECEIVERS_MAX) {
        let Some(action) = find(name).and_then(Spec::get::<Action>) else { continue };
        if !action.kind.content().is_message() {
            errors
                .fail(pointer, format!("`{name}` sends no message: name an action of type email or webhook"));
        } else if let Some(needed) = action.parameters.iter().find(|parameter| parameter.is_needed()) {
            errors.fail(
                pointer,
                format!("a notification has no value for the parameter `{}` of `{name}`", needed.name),
            );
        }
    }
}

pub(super) fn check_trigger(draft: &Draft<'_>, name: &Name, notify: &Notify, errors: &mut ValidationErrors) {
    for (pointer, actions) in notify.receivers() {
        check(|action| draft.spec(Kind::Action, action), actions, pointer, errors);
    }
    // Refuse a cycle in `depends_on`, because triggers that depend on each other would all be silent.
    let mut seen = BTreeSet::new();
    let mut next = Vec::from_iter(&notify.depends_on);
    while let Some(other) = next.pop() {
        if other == name {
            return errors.fail("/depends_on", "these triggers depend on this one");
        }
        if seen.len() >= 64 {
            return errors.fail("/depends_on", "at most 64 triggers, with those that they depend on");
        }
        if let (true, Some(other)) =
            (seen.insert(other), draft.spec(Kind::Trigger, other).and_then(Spec::get::<Trigger>))
        {
            next.extend(&other.notify.depends_on);
        }
    }
}

/// Refuses a change after which an action could not send the messages that the settings want from it.
pub(crate) fn check_default(draft: &Draft<'_>) -> Result<(), Rejection> {
    let mut errors = ValidationErrors::default();
    let actions = &draft.state().settings().notify;
    for gone in actions.iter().filter(|action| draft.get(Kind::Action, action).is_none()) {
        errors.fail("/notify", format!("they need action `{gone}`"));
    }
    check(|action| draft.spec(Kind::Action, action), actions, "/notify", &mut errors);
    check_routes(|action| draft.spec(Kind::Action, action), &draft.state().globals.settings, &mut errors);
    errors.found.first().map_or(Ok(()), |(pointer, detail)| {
        Err(Rejection::conflict(format!("change `{}` in the settings first: {detail}", &pointer[1..])))
    })
}

/// Checks the settings `routes`, `escalate` and `heartbeat`.
pub(crate) fn check_routes<'a>(
    find: impl Fn(&Name) -> Option<&'a Spec>,
    settings: &Settings,
    errors: &mut ValidationErrors,
) {
    let kind_of = |name: &Name| Some(&find(name)?.get::<Action>()?.kind);
    errors.require(settings.routes.len() <= 100, "/routes", "at most 100 receivers");
    for (name, selector) in settings.routes.iter().take(100) {
        if !kind_of(name).is_some_and(|kind| kind.content().is_message()) {
            errors.fail("/routes", format!("it needs an action `{name}` of type email or webhook"));
        }
        let fits = !selector.0.is_empty() && selector.to_string().len() <= 1024;
        errors.require(fits, "/routes", "give conditions such as `severity=critical`, in at most 1024 bytes");
    }
    let further = settings.escalate.as_ref().map_or(&[][..], |escalation| &escalation.to);
    for gone in further.iter().filter(|name| find(name).is_none()) {
        errors.fail("/escalate", format!("it needs an action `{gone}` of type email or webhook"));
    }
    check(&find, further, "/escalate", errors);
    if let Some(name) =
        settings.heartbeat.as_ref().filter(|name| !kind_of(name).is_some_and(can_send_heartbeat))
    {
        let detail = format!(
            "it needs an action `{name}` of type webhook without a `body`, and with no preset but `alertmanager`"
        );
        errors.fail("/heartbeat", detail);
    }
}

fn can_send_heartbeat(kind: &ActionKind) -> bool {
    let ActionKind::Webhook(webhook) = kind else { return false };
    webhook.properties().reader.is_program() && webhook.body.is_none()
}
