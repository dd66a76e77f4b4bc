//! Undoes a change of the settings.

use rscaler_access::ADMINISTER;
use rscaler_command::Command;
use rscaler_model::Revision;
use rscaler_types::{Applied, Problem};

use crate::request::Request;
use crate::routes::resources::difference::of_settings;

/// Brings back the settings from before this revision, unless they were changed again.
pub(super) async fn undo(request: &Request, revision: &Revision, dry_run: bool) -> Result<Applied, Problem> {
    request.caller()?.need(ADMINISTER)?;
    let (present, version) =
        request.ctx.handle().read(|state| (state.settings().clone(), state.settings_version()));
    let mut earlier = present.clone();
    match revision {
        Revision::Settings(both) if both.1 == present.first_fields() => {
            earlier = earlier.with_first_fields_of(&both.0)
        }
        Revision::PlaneSettings(both) if both.1 == present => earlier.clone_from(&both.0),
        _ => {
            return Err(Problem::conflict(
                "the settings were changed again later: use `rscaler settings set`",
            ));
        }
    }
    let diff = of_settings(&present, &earlier);
    if !dry_run {
        let command = Command::PutSettings { settings: Box::new(earlier), version: Some(version) };
        request.submit(0, command).await?;
        request.ctx.wait_for(|state| (state.settings_version() > version).then_some(())).await;
    }
    Ok(Applied {
        kind: "settings".to_string(),
        name: String::new(),
        effect: "updated".to_string(),
        version: version + 1,
        diff,
        token: None,
        warnings: Vec::new(),
    })
}
