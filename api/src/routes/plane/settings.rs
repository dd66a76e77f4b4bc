//! Settings that apply to the whole control plane.

use rscaler_command::Reply;
use rscaler_state::State;
use utoipa::openapi::Required;
use warp::http::StatusCode;

use crate::request::{Guard, Request, read_as};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::{TRIES_MAX, merge};
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{Patch, Settings};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/settings",
            Access::VIEWER.somewhere(),
            "Shows the control plane's settings",
            show,
        )
        .answers::<Settings>(200, "All settings, with their ETag."),
        Endpoint::patch("/api/v1/settings", Access::ADMIN, "Changes settings", change)
            .describe("Only the settings in the body are changed. `null` resets a setting to its default.")
            .guarded()
            .body_as::<Patch<Settings>>(&["application/merge-patch+json", "application/json"], Required::True)
            .answers::<Settings>(200, "All settings after the change."),
    ]
}

fn current(request: &Request) -> Settings {
    request.ctx.handle().read(|state| Settings::of(&state.plane_settings(), state.settings_version()))
}

async fn show(request: Request) -> Answer {
    request.query()?.finish()?;
    answer(&current(&request))
}

fn answer(settings: &Settings) -> Answer {
    reply::object(StatusCode::OK, settings, settings.version)
}

async fn change(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let guard = request.guard()?;
    if guard == Guard::Absent {
        return Err(Problem::malformed("the settings always exist: If-None-Match cannot be used here"));
    }
    let bytes_max = request.ctx.limits().body_bytes_max;
    let patch = request.json_value(bytes_max, Some("application/merge-patch+json")).await?;
    if !patch.is_object() {
        return Err(Problem::field("", "a merge patch is an object"));
    }
    let mut tried = 0;
    loop {
        let found = current(&request);
        let mut document = serde_json::to_value(&found).map_err(|error| Problem::internal(&error))?;
        merge(&mut document, &patch);
        let wanted = read_as::<Settings>(document)?;
        // The settings must still have the version that the patch was merged with.
        let (version, is_given) = match guard {
            Guard::Version(version) => (version, true),
            _ => (found.version, false),
        };
        let command =
            request.ctx.handle().read(|state| state.settings_command(wanted.clone().into(), version));
        match request.submit(tried, command).await {
            Ok(Reply::Settings { version }) => {
                let seen = |state: &State| (state.settings_version() >= version).then_some(());
                let is_seen = request.ctx.wait_for(seen).await.is_some();
                return answer(&if is_seen { current(&request) } else { Settings { version, ..wanted } });
            }
            Ok(other) => return Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
            Err(problem) if problem.is_version_moved() && !is_given && tried + 1 < TRIES_MAX => tried += 1,
            Err(problem) => return Err(problem),
        }
    }
}
