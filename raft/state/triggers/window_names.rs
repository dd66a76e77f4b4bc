//! Encodes a hold as the name of a maintenance window, and decodes it again.
//!
//! The stored `Held::Maintenance` can only name a window, so a cordon and a drain have placeholder names there. These names must never
//! change. The API shows the decoded hold instead.

use crate::State;
use crate::triggers::windows::OpenWindows;
use rscaler_model::holds::TriggerHold;
use rscaler_model::{Kind, Name, Subject, WindowPart};

const CORDON: &str = "rscaler.cordon";
const DRAIN: &str = "rscaler.drain";

/// The value for a stored field that can only name a maintenance window.
pub(crate) fn window_name(hold: &TriggerHold) -> Name {
    let placeholder = match hold {
        TriggerHold::Window(name) => return name.clone(),
        TriggerHold::Cordon => CORDON,
        TriggerHold::Drain => DRAIN,
    };
    Name::new(placeholder).expect("both constants are valid names")
}

/// Decodes a [`window_name`] as if no real window had a placeholder name.
pub(crate) fn by_name_alone(name: &Name) -> TriggerHold {
    match name.as_str() {
        CORDON => TriggerHold::Cordon,
        DRAIN => TriggerHold::Drain,
        _ => TriggerHold::Window(name.clone()),
    }
}

/// Decodes the [`window_name`] of an alarm. A user may give a real window a placeholder name. The name then means that window
/// only if it applies to one of the alarm's active `subjects`.
pub(crate) fn hold_named<'a>(
    state: &State,
    trigger: &Name,
    name: &Name,
    subjects: impl Iterator<Item = &'a Subject>,
) -> TriggerHold {
    let usual = by_name_alone(name);
    let window = TriggerHold::Window(name.clone());
    if usual == window || state.object(Kind::MaintenanceWindow, name).is_none() {
        return usual;
    }
    let windows = OpenWindows::new(state);
    for subject in subjects {
        for part in [None, Some(WindowPart::Steps)] {
            if windows.of_subject(part, trigger, subject).as_ref() == Some(&window) {
                return window;
            }
        }
    }
    usual
}
