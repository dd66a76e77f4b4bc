//! `jobs`: starts them, and shows what they would do.

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{Job, JobRequest, Kind, Name, Parameter, Resource, StepTarget, Target};

use super::follow::Layout;
use super::hosts::HostChoice;
use super::printer::Streams;
use super::{arguments, plan, run};
use crate::failure::{Done, Failure, field_of};
use crate::output::{self, Format, cell};
use crate::{complete, values};

const HOST_HELP: &str = "Run only on these hosts: names or patterns such as 'web*', with commas between them. \
    If a step has the target `node`, `firing-node` or `other-nodes`: the one host that this refers to";

#[derive(Subcommand, Debug)]
pub enum JobsCommand {
    /// Start a job, print its output, and exit with its result
    Run(Box<StartArgs>),
}

#[derive(Args, Debug)]
#[command(mut_arg("node", |node| node.help(HOST_HELP)))]
pub struct StartArgs {
    /// The job
    #[arg(value_parser = values::name_of(Kind::Job), add = complete::names(Kind::Job))]
    name: Name,
    /// A value for a parameter of the job. NAME alone takes the value from the environment, which is safer for secrets
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
    #[arg(short_aliases = ['f', 'F'], aliases = ["field", "raw-field"])]
    with: Vec<(String, String)>,
    /// A stored secret for a parameter of the job. A release takes secret values only in this way
    #[arg(long, value_name = "NAME=SECRET", value_parser = arguments::parse_secret)]
    with_secret: Vec<(String, Name)>,
    /// The cluster, for a job that has none of its own
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    #[command(flatten)]
    hosts: HostChoice,
    /// The branch, tag or commit of the job's projects, for this run only
    #[arg(long = "ref", value_name = "REF")]
    reference: Option<String>,
    /// Run only the tasks of playbooks that have one of these tags
    #[arg(long, value_delimiter = ',')]
    tags: Vec<String>,
    /// Skip the tasks of playbooks that have one of these tags
    #[arg(long, value_delimiter = ',', value_name = "TAGS")]
    skip_tags: Vec<String>,
    /// Let playbooks only show what would change, and skip all other steps
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    streams: Streams,
    /// Only list the steps, their hosts and the batches
    #[arg(long)]
    dry_run: bool,
    /// Do not wait for the run to end; print its number
    #[arg(long, conflicts_with = "dry_run")]
    detach: bool,
    // This flag has no effect, because waiting is the default here. It is accepted because `schedules run` has it.
    #[arg(long = "wait", hide = true, conflicts_with = "detach")]
    _wait: bool,
}

pub(crate) async fn jobs(client: &Client, format: Format, command: JobsCommand) -> Done {
    let JobsCommand::Run(args) = command;
    let name = args.name.as_str();
    args.hosts.warn_of_typo();
    let mut request = JobRequest::default();
    // Ignore an error here: the request that starts the job will report it.
    let job = client.get::<Resource<Job>>(Kind::Job, name).await.ok().map(|job| job.spec);
    let lacks_host = args.hosts.single().is_none() && job.as_ref().is_some_and(needs_one_host);
    let parameters = match job {
        Some(job) => parameters_of(client, job).await,
        None => Vec::new(),
    };
    request.with = arguments::complete_with_secrets(args.with, args.with_secret, &parameters)?;
    request.cluster = args.cluster;
    // A single host is sent as `node`. The peer knows whether a step needs it; if none does, the peer limits the run to that host.
    request.node = args.hosts.single();
    request.nodes = args.hosts.names().split_off(usize::from(request.node.is_some()));
    request.labels = args.hosts.labels();
    request.reference = args.reference;
    (request.tags, request.skip_tags, request.check) = (args.tags, args.skip_tags, args.check);
    let planned = client.plan_job(name, &request).await;
    crate::objects::warn(planned.iter().flat_map(|planned| &planned.warnings));
    if args.dry_run {
        let planned = planned.map_err(|error| refusal(error, lacks_host, &parameters))?;
        if format == Format::Table {
            plan::lines(&planned, &request).iter().try_for_each(|line| output::print_line(line))?;
            if !planned.open_runs.is_empty() {
                eprintln!("these earlier runs have not ended: {}", cell(&planned.open_runs));
            }
        } else {
            output::object(format, &planned)?;
        }
        return plan::exit_status(&planned);
    }
    let started =
        client.run_job(name, &request).await.map_err(|error| refusal(error, lacks_host, &parameters))?;
    if args.detach {
        run::detached(format, started, "")
    } else {
        run::show_and_cancel_on_interrupt(client, format, started.run, Layout::with_hosts(args.streams)).await
    }
}

/// Rewords an error of the API in terms of the command's options. The field `nodes` is not named, because it stands for three options.
fn refusal(error: rscaler_client::Error, lacks_host: bool, parameters: &[Parameter]) -> Failure {
    let secret = parameters.iter().filter(|parameter| parameter.secret).find(|parameter| {
        let pointer = format!("/with/{}", parameter.name);
        error.problem().is_some_and(|problem| problem.errors.iter().any(|error| error.pointer == pointer))
    });
    let is_of_scope =
        error.problem().is_some_and(|problem| problem.code == "invalid" && problem.errors.is_empty());
    let failure = Failure::from(error)
        .naming(|pointer| if pointer == "/nodes" { String::new() } else { field_of(pointer) });
    if lacks_host && is_of_scope {
        return failure.and("\n  give --host with exactly one name");
    }
    if let Some(parameter) = secret {
        return failure.and(&format!("\n  --with-secret {}=SECRET gives a stored secret", parameter.name));
    }
    failure
}

fn needs_one_host(job: &Job) -> bool {
    job.steps.iter().any(|step| {
        matches!(step.target, Some(StepTarget::Fixed(Target::Node | Target::FiringNode | Target::OtherNodes)))
    })
}

/// Returns the parameters of a job that are not filled by the result of a step. A parameter is required if an action requires it.
async fn parameters_of(client: &Client, job: Job) -> Vec<Parameter> {
    let mut parameters = job.parameters;
    for step in &job.steps {
        if parameters.iter().all(|own| own.default.is_some()) {
            break;
        }
        let mut result = step.result.clone();
        if let Some(action) = &step.action {
            if result.is_none() {
                result = run::action(client, action).await.and_then(|action| action.rest.result);
            }
            let theirs = run::parameters_of(client, action).await;
            for own in parameters.iter_mut().filter(|own| !step.with.contains_key(&own.name)) {
                own.required |= theirs.iter().any(|parameter| {
                    parameter.name == own.name && parameter.required && parameter.default.is_none()
                });
            }
        }
        parameters.retain(|own| Some(&own.name) != result.as_ref());
    }
    parameters
}
