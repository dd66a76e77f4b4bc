//! `jobs`: starts them, and shows what they would do.

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{
    Argument, Job, JobPlan, JobRequest, Kind, Name, Parameter, PlannedStep, Resource, Target, When,
};

use super::{arguments, run};
use crate::failure::{Done, Failure};
use crate::output::{self, Format, cell, printable};
use crate::{complete, values};

#[derive(Subcommand, Debug)]
pub enum JobsCommand {
    /// Start a job, print its output, and exit with its result
    Run(Box<StartArgs>),
}

#[derive(Args, Debug)]
pub struct StartArgs {
    /// The job
    #[arg(value_parser = values::name_of(Kind::Job), add = complete::names(Kind::Job))]
    name: Name,
    /// A value for a parameter of the job. NAME alone takes the value from the environment, which is safer for secrets
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
    #[arg(short_aliases = ['f', 'F'], aliases = ["field", "raw-field"])]
    with: Vec<(String, String)>,
    /// The cluster, for a job that has none of its own
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The host for steps with the target `node` or `firing-node`
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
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
    /// Only list the steps and their hosts
    #[arg(long)]
    dry_run: bool,
    /// Do not wait for the run to end; print its number
    #[arg(long, conflicts_with = "dry_run")]
    detach: bool,
    // Waiting is the default here. The flag is taken because `schedules run` has it.
    #[arg(long = "wait", hide = true, conflicts_with = "detach")]
    _wait: bool,
}

pub(crate) async fn jobs(client: &Client, format: Format, command: JobsCommand) -> Done {
    let JobsCommand::Run(args) = command;
    let name = args.name.as_str();
    let mut request = JobRequest::default();
    request.with = arguments::complete(args.with, &parameters_of(client, name).await)?;
    (request.cluster, request.node, request.reference) = (args.cluster, args.node, args.reference);
    (request.tags, request.skip_tags, request.check) = (args.tags, args.skip_tags, args.check);
    if args.dry_run {
        let plan = client.plan_job(name, &request).await?;
        if format == Format::Table {
            print_plan(&plan)?
        } else {
            output::object(format, &plan)?
        };
        let would_fail = plan.steps.iter().any(|step| step.problem.is_some() && !step.skipped);
        return if would_fail { Err(Failure::Status(1)) } else { Ok(()) };
    }
    let started = client.run_job(name, &request).await?;
    if args.detach {
        run::detached(format, started)
    } else {
        run::attend(client, format, started.run, true).await
    }
}

/// The parameters of a job. One is required if an action needs it. If the job can't be read, its start says why.
async fn parameters_of(client: &Client, name: &str) -> Vec<Parameter> {
    let Ok(Resource { spec: job, .. }) = client.get::<Resource<Job>>(Kind::Job, name).await else {
        return Vec::new();
    };
    let mut parameters = job.parameters;
    for step in &job.steps {
        if parameters.iter().all(|own| own.required || own.default.is_some()) {
            break;
        }
        let Some(action) = &step.action else { continue };
        let theirs = run::parameters_of(client, action).await;
        for own in parameters.iter_mut().filter(|own| !step.with.contains_key(&own.name)) {
            own.required |=
                theirs.iter().any(|it| it.name == own.name && it.required && it.default.is_none());
        }
    }
    parameters
}

fn print_plan(plan: &JobPlan) -> Done {
    for (step, number) in plan.steps.iter().zip(1..) {
        output::say(&format!("step {number}: {} ({})", cell(&step.action), printable(&step.summary)))?;
        facts(step).iter().try_for_each(|fact| output::say(&format!("  {}", printable(fact))))?;
    }
    if !plan.open_runs.is_empty() {
        eprintln!("these runs of the job have not ended: {}", cell(&plan.open_runs));
    }
    Ok(())
}

fn facts(step: &PlannedStep) -> Vec<String> {
    if step.skipped {
        return vec!["is skipped in check mode".to_string()];
    }
    let mut facts = Vec::new();
    match &step.problem {
        Some(problem) => facts.push(format!("would fail: {problem}")),
        None if step.script_chooses => facts.push("on the hosts that its script chooses".to_string()),
        None if step.count > 0 => facts.push(format!("on {}", run::in_a_row(&step.nodes, step.count))),
        None if step.target == Some(Target::LastNode) => {
            facts.push("on the host that an earlier step adds".to_string())
        }
        None => {}
    }
    facts.extend(step.left_out.iter().map(|it| format!("not on {}: {}", it.node, it.reason)));
    facts.extend(step.with.iter().map(|(name, argument)| match argument {
        Argument::Text(text) => format!("with {name}={text}"),
        Argument::Secret(_) | Argument::Hidden => format!("with {name}=***"),
    }));
    facts.extend((step.when != When::Succeeded).then(|| format!("when: {}", cell(&step.when))));
    facts.extend(step.approve.then(|| "waits for approval".to_string()));
    facts
}
