//! Scripts with `parse: metrics`, whose output is read as that of an exporter.

use std::time::Instant;

use rscaler_model::{FailureKind, Timestamp};
use rscaler_scrape::Format;
use rscaler_series::SERIES_PER_NODE;
use rscaler_ssh::CheckOutput;
use rscaler_ssh::mask::Secrets;

use super::{Exposed, result};
use crate::plan::{Check, Job};
use crate::read_result::{Failure, ReadResult};
use crate::ssh::{Visit, ended_in_time, quote, shown};

/// `None` if the peer is shutting down.
pub(crate) async fn read(visit: &Visit<'_>, job: &Job, check: &Check, tick: Timestamp) -> Option<ReadResult> {
    let began = Instant::now();
    let mut secrets = visit.secrets();
    let (output, read) = match visit.run(job, check).await {
        Ok(output) => (Some(shown(&output, tick, &mut secrets)), parse(job, output, &mut secrets).await),
        Err(failure) => (None, Err(failure?)),
    };
    Some(ReadResult { output, ..result(&job.counter, visit.node.as_str(), began, read, &mut secrets) })
}

async fn parse(job: &Job, output: CheckOutput, secrets: &mut Secrets) -> Result<Exposed, Failure> {
    let code = ended_in_time(job, &output, secrets)?;
    if code != 0 {
        let reason = format!("the script exited with {code}{}", quote(&output.stderr, secrets));
        return Err(Failure::new(FailureKind::Exit, reason));
    }
    // Labels and errors would show them.
    let mut hidden = secrets.but_digits();
    let parse = move || {
        rscaler_scrape::parse(&hidden.clean_alone(&output.stdout), Format::Text, &|_| true, SERIES_PER_NODE)
    };
    let wrong = |why: &dyn ToString| Failure::new(FailureKind::Parse, why.to_string());
    let parsed = tokio::task::spawn_blocking(parse).await.map_err(|error| wrong(&error))?;
    parsed.map(Exposed::whole).map_err(|error| wrong(&error))
}
