//! Every endpoint, by file.
//!
//! | file | endpoints |
//! | --- | --- |
//! | `docs` | `GET /api/openapi.json`, `/api/docs`, the UI |
//! | `files` | `GET /api/v1/files/{name}/versions`, `GET PUT /api/v1/files/{name}/content` |
//! | `files/projects` | `GET /api/v1/project-states`, `/projects/{name}/state`, `/files`, `/content`; `POST .../versions`, `/pieces`, `/sync` |
//! | `files/puts` | `POST /api/v1/puts`: contents of files, one after the other |
//! | `fleet/cluster_failures` | `GET /api/v1/cluster-failures` |
//! | `fleet/connection_check` | `POST /api/v1/nodes/test-connection`, `/nodes/{name}/test-connection`, `/nodes/{name}/test-jvm` |
//! | `fleet/counter_trial` | `POST /api/v1/counters/try` |
//! | `fleet/ec2_profiles` | `POST /api/v1/ec2-profiles/{name}/check`, `POST …/launch`, `GET …/policy`, `GET …/instances` |
//! | `fleet/services` | `GET /api/v1/services` |
//! | `fleet/follow` | `GET /api/v1/clusters/{name}/follow`, `POST .../follow/accept` |
//! | `fleet/history` | `GET /api/v1/nodes/{name}/history` |
//! | `fleet/host_lists` | `POST /api/v1/host-lists/parse` |
//! | `fleet/jvms` | `GET /api/v1/nodes/{name}/jvms/{jvm}/mbeans` |
//! | `fleet/node_states` | `GET /api/v1/node-states` |
//! | `fleet/nodes` | `GET PUT DELETE /api/v1/nodes/{name}/host-keys`, `GET /api/v1/nodes/{name}/checks`, `POST /api/v1/nodes/{name}/read-now`, `GET /api/v1/checks` |
//! | `fleet/scaling` | `GET /api/v1/clusters/{name}/scaling`, `POST /api/v1/clusters/{name}/scale`, `/clusters/{name}/renew` |
//! | `fleet/summary` | `GET /api/v1/node-summary` |
//! | `packs` | `GET /api/v1/suggestions`, `GET /api/v1/pack-objects` |
//! | `logins/login` | `POST /api/v1/login`, `/login/token`, `/logout`, `GET /whoami` |
//! | `logins/oidc_login` | `GET /api/v1/login/providers`, `POST /api/v1/login/providers/{name}` |
//! | `logins/password` | `POST /api/v1/password` |
//! | `logins/session` | `POST GET /api/v1/session` |
//! | `plane/backups` | `GET /api/v1/backup`, `/backups`, `POST /backups/written`, `/backups/keyring`, `/backups/recovery-key`, `/resume` |
//! | `plane/events` | `GET /api/v1/events`, `/events/export` |
//! | `plane/health` | `GET /healthz`, `/readyz`, `/metrics` |
//! | `plane/marks` | `GET /api/v1/marks` |
//! | `plane/peers` | `GET /api/v1/peers`, `/peers/{id}/diagnosis`, `POST /peers/{id}/promote`, `/demote`, `/drain`, `/resume`, `DELETE /peers/{id}`, `POST /peers/leader`, `/peers/join-tokens`, `GET /steadiness` |
//! | `plane/settings` | `GET PATCH /api/v1/settings` |
//! | `plane/issues` | `GET /api/v1/troubles` |
//! | `plane/usage` | `GET /api/v1/usage`, `/counts` |
//! | `plane/watch` | `GET /api/v1/watch` |
//! | `prometheus` | `GET POST /prometheus/api/v1/query`, `/query_range`, `/series`, `/labels`, `/label/{label}/values`, `/metadata` and others |
//! | `resources` | `GET POST /api/v1/{kind}`, `GET PUT PATCH DELETE /api/v1/{kind}/{name}`, `POST /api/v1/apply`, `/dashboards/convert-grafana` |
//! | `resources/history` | `GET /api/v1/history`, `POST /api/v1/undo` |
//! | `runs` | `GET /api/v1/runs`, `/runs/{id}`, `/tasks`, `/tasks/{id}`; `POST .../cancel`, `/runs/{id}/retry`, `/pause`, `/resume`, `/approve`, `/reject` |
//! | `runs/act` | `POST /api/v1/clusters/{name}/run`, `/nodes/{name}/run`, `/nodes/run`, `/actions/{name}/run`, `GET /api/v1/selected-nodes` |
//! | `runs/action_states` | `GET /api/v1/action-states` |
//! | `runs/failures` | `GET /api/v1/failed-runs` |
//! | `runs/retry_plan` | `GET /api/v1/runs/{id}/retry-plan` |
//! | `runs/jobs` | `GET /api/v1/job-states`, `POST /api/v1/jobs/{name}/run`, `/jobs/{name}/plan` |
//! | `runs/releases` | `GET /api/v1/clusters/{name}/releases`, `POST /api/v1/clusters/{name}/releases/rollback`, `/clusters/{name}/releases/rollback/plan`, `/clusters/{name}/releases/promote`, `/clusters/{name}/releases/promote/plan` |
//! | `runs/output` | `GET /api/v1/tasks/{id}/output` |
//! | `runs/run_output` | `GET /api/v1/runs/{id}/output` |
//! | `runs/schedules` | `GET /api/v1/schedules/{name}/next`, `/schedule-states`, `/time-zones`, `POST /schedules/preview`, `/schedules/{name}/run` |
//! | `runs/task_files` | `GET /api/v1/tasks/{id}/files`, `/tasks/{id}/files/{name}` |
//! | `runs/terminal_sessions` | `GET /api/v1/terminal-sessions`, `/terminal-sessions/{id}/recording` |
//! | `runs/terminals` | `GET /api/v1/nodes/{name}/ssh`, `/nodes/{name}/terminal` |
//! | `runs/webhooks` | `POST /api/v1/jobs/{name}/webhook` |
//! | `samples` | `GET /api/v1/series`, `GET /api/v1/clusters/{name}/counters/{counter}/samples` and of nodes and JVMs |
//! | `samples/push` | `POST /api/v1/samples` |
//! | `samples/remote_write` | `POST /prometheus/api/v1/write` |
//! | `samples/stored_samples` | `GET /api/v1/former-nodes`, `/samples/usage`, `DELETE /api/v1/samples` |
//! | `setup` | `POST /api/v1/nodes/{name}/find-services`, `/find-jvms`, `/watch-jvm`, `/clusters/{name}/services`, `/secrets/{name}/ssh-key` |
//! | `triggers` | `GET /api/v1/trigger-states`, `/triggers/{name}/state`, `POST .../execute`, `.../test` |
//! | `triggers/deliveries` | `GET /api/v1/delivery-troubles` |
//! | `triggers/incidents` | `GET /api/v1/incidents`, `/incident-summary`, `/incidents/{id}`, `POST .../acknowledge`, `.../close` |
//!
//! A handler is an `async fn` from a [`Request`](crate::request::Request) to an answer or a problem.

mod compression;
pub(crate) mod endpoint;
pub(crate) mod fleet;
mod logins;
pub mod openapi;
pub(crate) mod packs;
pub(crate) mod plane;
mod prometheus;
mod reply;
mod router;
mod stream;
mod suggestions;

mod ask;
mod docs;
mod files;
pub(crate) mod resources;
mod runs;
mod samples;
mod setup;
mod triggers;

use endpoint::Endpoint;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use files::puts::fuzz_puts;
use resources::describe_kinds;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use resources::fuzz_documents;
pub use resources::hash_password;
pub(crate) use router::filter;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use samples::fuzz_queries;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use samples::push::fuzz_pushed;

/// All endpoints of the API.
pub(crate) fn endpoints() -> Vec<Endpoint> {
    [
        resources::endpoints(),
        files::endpoints(),
        files::projects::endpoints(),
        files::puts::endpoints(),
        fleet::nodes::endpoints(),
        fleet::node_states::endpoints(),
        fleet::summary::endpoints(),
        fleet::history::endpoints(),
        fleet::connection_check::endpoints(),
        setup::endpoints(),
        fleet::services::endpoints(),
        fleet::follow::endpoints(),
        fleet::host_lists::endpoints(),
        fleet::counter_trial::endpoints(),
        fleet::cluster_failures::endpoints(),
        runs::terminals::endpoints(),
        fleet::ec2_profiles::endpoints(),
        fleet::jvms::endpoints(),
        runs::act::endpoints(),
        samples::endpoints(),
        samples::stored_samples::endpoints(),
        samples::remote_write::endpoints(),
        prometheus::endpoints(),
        runs::endpoints(),
        runs::failures::endpoints(),
        runs::retry_plan::endpoints(),
        runs::action_states::endpoints(),
        packs::suggestions::endpoints(),
        packs::objects::endpoints(),
        runs::run_output::endpoints(),
        runs::schedules::endpoints(),
        runs::jobs::endpoints(),
        runs::releases::endpoints(),
        runs::webhooks::endpoints(),
        runs::input::endpoints(),
        runs::output::endpoints(),
        runs::task_files::endpoints(),
        runs::terminal_sessions::endpoints(),
        fleet::scaling::endpoints(),
        fleet::service::endpoints(),
        triggers::endpoints(),
        triggers::alerts::endpoints(),
        triggers::incidents::endpoints(),
        triggers::deliveries::endpoints(),
        plane::events::endpoints(),
        plane::marks::endpoints(),
        plane::peers::endpoints(),
        plane::backups::endpoints(),
        plane::settings::endpoints(),
        plane::issues::endpoints(),
        plane::usage::endpoints(),
        plane::watch::endpoints(),
        logins::login::endpoints(),
        logins::password::endpoints(),
        logins::session::endpoints(),
        logins::oidc_login::endpoints(),
        plane::health::endpoints(),
        docs::endpoints(),
    ]
    .into_iter()
    .flatten()
    .collect()
}
