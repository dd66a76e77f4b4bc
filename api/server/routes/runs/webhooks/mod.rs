//! The webhooks of jobs. `sender` checks that a request knows the secret, and `payload` finds what it asks for.

mod payload;
mod sender;

use std::collections::BTreeSet;

use bytes::Bytes;
use rscaler_access::Access;
use rscaler_command::{Command, Reply, StartJob};
use rscaler_model::{Actor, Job, Kind, MIB, Name, Scope};
use rscaler_types::{Problem, WebhookAnswer};
use warp::http::StatusCode;

use self::payload::{Payload, RequestedRun};
use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// Limit (Webhooks): The size of the payload of one request.
///
/// GitHub and GitLab send at most 25 MB.
const BODY_BYTES_MAX: usize = 25 * MIB;
/// The size limit for usual bodies. A push with hundreds of commits, or a group of hundreds of alerts, is much smaller.
const USUAL_BYTES_MAX: usize = MIB;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/jobs/{name}/webhook", Access::Public, "Starts a job for another program", deliver)
            .describe(
                "It needs no token, but the secret of the job's `webhook`: as GitHub's signature, as GitLab's token or signature, \
                 as a bearer token, or as the password of basic authentication. The body is JSON of at most 25 MiB.",
            )
            .takes("application/json")
            .answers::<WebhookAnswer>(202, "It has started a run.")
            .answers::<WebhookAnswer>(200, "No run was started: the request repeats an earlier one, or the webhook's filters do not match it."),
    ]
}

async fn deliver(mut request: Request) -> Answer {
    let name = request.name(0, Kind::Job)?;
    request.query()?.finish()?;
    let (job, body) = receive(&mut request, &name).await?;
    let payload = parse(&request, body).await?;
    let mut answer = WebhookAnswer::default();
    let mut refusal = None;
    let mut warnings = BTreeSet::new();
    for wanted in payload.select(&job) {
        let started = match wanted {
            Ok(Ok(wanted)) => start(&request, &name, wanted, &mut warnings).await,
            Ok(Err(reason)) => {
                answer.ignored.push(reason.to_string());
                continue;
            }
            Err(problem) => Err(problem),
        };
        match started {
            Ok(Reply::Run(run)) => answer.runs.push(run.0),
            Ok(Reply::Repeated(run)) => answer.repeated.push(run.0),
            Ok(other) => return Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
            // Don't answer 429 here, because Alertmanager retries only after a 5xx status.
            Err(problem) if problem.status == 429 && payload.has_alerts() => {
                return Err(Problem::unavailable(problem.detail));
            }
            Err(problem) if problem.status >= 429 => return Err(problem),
            // Remember the first refusal and continue, so that the other alerts still get their runs.
            Err(problem) => refusal = refusal.or(Some(problem)),
        }
    }
    if let Some(problem) = refusal {
        tracing::warn!(job = %name, reason = problem.detail, "a request to a webhook was refused");
        return Err(problem);
    }
    let Some(last) = answer.runs.last().copied() else { return reply::ok(&answer) };
    request.ctx.wait_for(|state| state.run(rscaler_model::RunId(last)).map(drop)).await;
    // Also log the warnings, because few senders show the headers of a response.
    for warning in &warnings {
        tracing::warn!(job = %name, run = last, %warning, "a webhook has started a run with a warning");
    }
    Ok(reply::warning(reply::json(StatusCode::ACCEPTED, &answer)?, &Vec::from_iter(warnings)))
}

/// Reads the body of a request that knows the secret. Unless the body is signed, the secret is checked first.
async fn receive(request: &mut Request, name: &Name) -> Result<(Job, Bytes), Problem> {
    if !sender::is_signed(&request.headers) {
        let job = authenticate(request, name, &[]).await?;
        return Ok((job, request.bytes_of_anybody(BODY_BYTES_MAX).await?));
    }
    let body = request.bytes_of_anybody(unproven_bytes_max(request)?).await?;
    Ok((authenticate(request, name, &body).await?, body))
}

/// Returns how many bytes are read from a sender who has not yet proved that it knows the secret. A large body counts as a failed
/// authentication, so an address can send only a few.
fn unproven_bytes_max(request: &Request) -> Result<usize, Problem> {
    match request.declared_bytes() {
        Some(bytes) if bytes <= USUAL_BYTES_MAX as u64 => Ok(USUAL_BYTES_MAX),
        Some(_) => count_as_guess(request),
        None => Ok(count_as_guess(request).unwrap_or(USUAL_BYTES_MAX)),
    }
}

/// Counts the request towards the limit for wrong tokens, and returns the larger size that it may then have.
fn count_as_guess(request: &Request) -> Result<usize, Problem> {
    request.ctx.limiter().check_wrong_token(request.address).map(|()| BODY_BYTES_MAX)
}

/// A large body keeps a thread busy for a while, and takes more memory than its text, so it waits for a permit.
async fn parse(request: &Request, body: Bytes) -> Result<Payload, Problem> {
    if body.len() <= USUAL_BYTES_MAX {
        return Payload::read(&request.headers, &body);
    }
    let headers = request.headers.clone();
    let permit = request.ctx.parsing().acquire(&Actor::System).await?;
    let parsed = blocking::spawn(move || (Payload::read(&headers, &body), permit).0);
    parsed.await.map_err(|error| Problem::internal(&error))?
}

/// Returns the job if the request knows its secret. The refusal does not reveal whether there is such a job.
async fn authenticate(request: &Request, name: &Name, body: &[u8]) -> Result<Job, Problem> {
    let ctx = &request.ctx;
    if let Some(job) = job_with_secret(request, name, body) {
        return Ok(job);
    }
    // Apply the rate limit before asking the leader, so that guessing is slow and can't flood the leader with requests.
    ctx.limiter().check_wrong_token(request.address)?;
    ctx.handle().linearize().await?;
    job_with_secret(request, name, body).ok_or_else(|| {
        ctx.login_failures().count(request.address, None);
        Problem::unauthenticated("the secret is wrong or missing, or there is no such job with a webhook")
    })
}

/// Returns the job if the request knows the secret that this peer has for it.
fn job_with_secret(request: &Request, name: &Name, body: &[u8]) -> Option<Job> {
    let ctx = &request.ctx;
    let (job, secret) = ctx.handle().read(|state| {
        let job = state.job(name)?;
        let credential = job.webhook.as_ref()?.secret.as_ref()?;
        Some((job.clone(), ctx.open_credential(state, (Kind::Job, name, "webhook/secret"), credential).ok()?))
    })?;
    sender::knows(&secret, &request.headers, body, ctx.now()).then_some(job)
}

async fn start(
    request: &Request,
    job: &Name,
    wanted: RequestedRun,
    warnings: &mut BTreeSet<String>,
) -> Result<Reply, Problem> {
    let RequestedRun { with, choices, delivery } = wanted;
    let handle = request.ctx.handle();
    // Check the start locally first, so that a repeated or refused request adds no entry to the replicated log.
    if let Some(run) = handle.read(|state| state.run_of_delivery(job, &delivery)) {
        return Ok(Reply::Repeated(run));
    }
    let with = super::jobs::prepare(request, job, with)?;
    let start =
        StartJob { job: job.clone(), scope: Scope::default(), with, choices, delivery: Some(delivery) };
    handle.read(|state| state.check_delivery_rate(job).and_then(|()| state.preview_job(&start)))?;
    warnings.extend(super::jobs::check_start(request, &start).await?);
    Ok(handle.submit(request.origin_of(Actor::System, None), Command::StartJob(Box::new(start))).await?)
}
