//! Settings that apply to the whole control plane.

use std::collections::BTreeMap;

use rscaler_command::{Command, Reply};
use rscaler_state::{KeepLimits, State};
use serde_json::Value;
use utoipa::openapi::Required;
use warp::http::StatusCode;

use crate::request::{Guard, Request, read_as};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::{TRIES_MAX, merge};
use rscaler_access::{Access, On};
use rscaler_types::Problem;
use rscaler_types::{Patch, Settings, Size, Span};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/settings",
            Access::VIEWER.on(On::Shared),
            "Shows the control plane's settings",
            show,
        )
        .answers::<Settings>(200, "All settings, with their ETag."),
        Endpoint::patch("/api/v1/settings", Access::ADMIN, "Changes settings", change)
            .describe(
                "Only the settings in the body are changed. `null` resets a setting to its default. A shorter retention or a \
                 lower `keep_bytes` begins after an hour. Until then a header `Warning` says what it will delete.",
            )
            .query("now", "`true`: delete at once what the settings no longer keep. The body must name each lowered one.")
            .guarded()
            .body_as::<Patch<Settings>>(&["application/merge-patch+json", "application/json"], Required::True)
            .answers::<Settings>(200, "All settings after the change."),
    ]
}

fn current(request: &Request) -> Settings {
    request.ctx.handle().read(|state| Settings::of(state.settings(), state.settings_version()))
}

async fn show(request: Request) -> Answer {
    request.query()?.finish()?;
    answer(&request, &current(&request))
}

fn answer(request: &Request, settings: &Settings) -> Answer {
    let warnings: Vec<String> = request.ctx.handle().read(coming_deletions).into_values().collect();
    Ok(reply::warning(reply::object(StatusCode::OK, settings, settings.version)?, &warnings))
}

/// Returns a warning for each lowered limit that has not taken effect yet, keyed by the name of the setting.
pub(crate) fn coming_deletions(state: &State) -> BTreeMap<&'static str, String> {
    let Some(delay) = state.deletion_delay() else { return BTreeMap::new() };
    let held = state.keep_limits();
    let wanted = KeepLimits::of(state.settings());
    let minutes = delay.as_secs().div_ceil(60);
    let retentions = [
        ("single samples", "keep_raw", held.raw, wanted.raw),
        ("values per 5 minutes", "keep_five_minutes", held.five_minutes, wanted.five_minutes),
        ("values per hour", "keep_hours", held.hours, wanted.hours),
        ("events of the audit trail", "keep_audit", held.audit, wanted.audit),
    ];
    let mut sentences = BTreeMap::new();
    for (what, setting, held, wanted) in retentions {
        if wanted < held {
            let what = format!("the {what} older than {}", Span::from(wanted));
            sentences
                .insert(setting, deletion_notice(minutes, &what, setting, &Span::from(held).to_string()));
        }
    }
    if let Some(bytes) = wanted.bytes
        && wanted.bytes != held.bytes
    {
        let what = format!("the oldest samples that do not fit into {}", Size(bytes));
        let before = held.bytes.map_or_else(String::new, |bytes| Size(bytes).to_string());
        sentences.insert("keep_bytes", deletion_notice(minutes, &what, "keep_bytes", &before));
    }
    sentences
}

fn deletion_notice(minutes: u64, what: &str, setting: &str, value: &str) -> String {
    format!("in {minutes} min, {what} will be deleted. To keep them, set {setting}={value} before that")
}

/// Refuses a patch that omits a setting whose lower limit is still pending. `now` applies all lower limits together, so it would also
/// delete data for a limit that the caller has not mentioned.
fn refuse_unnamed_deletions(state: &State, patch: &Value) -> Result<(), Problem> {
    let unnamed: Vec<&str> =
        coming_deletions(state).into_keys().filter(|name| patch.get(name).is_none()).collect();
    if unnamed.is_empty() {
        return Ok(());
    }
    Err(Problem::conflict(format!(
        "this would also delete at once what the lowered {} no longer keeps: name that setting too, with the value that you want",
        unnamed.join(", ")
    )))
}

async fn change(mut request: Request) -> Answer {
    let mut query = request.query()?;
    let deletes_now = query.flag("now")?;
    query.finish()?;
    let guard = request.guard()?;
    if guard == Guard::Absent {
        return Err(Problem::malformed("the settings always exist: If-None-Match cannot be used here"));
    }
    let bytes_max = request.ctx.limits().body_bytes_max;
    let patch = request.json_value(bytes_max, Some("application/merge-patch+json")).await?;
    if !patch.is_object() {
        return Err(Problem::field("", "a merge patch must be a JSON object"));
    }
    let mut tried = 0;
    loop {
        let found = current(&request);
        if deletes_now {
            request.ctx.handle().read(|state| refuse_unnamed_deletions(state, &patch))?;
        }
        let mut document = serde_json::to_value(&found).map_err(|error| Problem::internal(&error))?;
        merge(&mut document, &patch);
        let mut wanted = read_as::<Settings>(document)?;
        // The settings must still have the version that the patch was merged with.
        let (version, is_given) = match guard {
            Guard::Version(version) => (version, true),
            _ => (found.version, false),
        };
        let mut settings = Box::new(rscaler_model::Settings::from(wanted.clone()));
        settings.is_keep_bytes_chosen = request.ctx.handle().read(|state| {
            let chooses = patch.get("keep_bytes").is_some()
                && state.check_level(rscaler_model::level::HELD_KEYS).is_ok();
            chooses || state.settings().is_keep_bytes_chosen
        });
        let command = Command::PutSettings { settings, version: Some(version) };
        match request.submit(tried, command).await {
            Ok(Reply::Settings { version }) => {
                let applied =
                    request.ctx.wait_for(|state| (state.settings_version() >= version).then_some(()));
                let is_seen = applied.await.is_some();
                let is_delayed = request.ctx.handle().read(|state| state.deletion_delay().is_some());
                if deletes_now && (is_delayed || !is_seen) {
                    request.submit(TRIES_MAX, Command::EndDeletionDelay).await?;
                    request.ctx.wait_for(|state| state.deletion_delay().is_none().then_some(())).await;
                }
                wanted.version = version;
                return answer(&request, &if is_seen { current(&request) } else { wanted });
            }
            Ok(other) => return Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
            Err(problem) if problem.is_version_moved() && !is_given && tried + 1 < TRIES_MAX => tried += 1,
            Err(problem) => return Err(problem),
        }
    }
}
