//! What the planner needs only while a peer runs an earlier release.

pub(super) mod old_form;
