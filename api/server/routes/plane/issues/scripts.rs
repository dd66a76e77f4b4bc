//! Finds scripts that may not get the value that their authors expect. This is only advice, because they may have run that way for a long
//! time.

use rscaler_handle::Handle;
use rscaler_planners::issues::{Cause, Issue};

use crate::routes::resources::scripts::{Hazard, standing_advice};

pub(super) async fn unexpected_values(handle: &Handle) -> Vec<Issue> {
    let mut found = Vec::new();
    for (kind, name, finding) in standing_advice(handle).await {
        let cause = if finding.hazard == Hazard::SharedParameter {
            Cause::DefaultOverridden { warning: finding.message, advice: finding.advice }
        } else {
            Cause::ResultMissing { warning: finding.message, advice: finding.advice }
        };
        found.push(Issue::new(cause).about(kind, &name));
    }
    found
}
