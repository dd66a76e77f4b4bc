//! Parses the arguments of this program: it runs the tests for cargo or nextest, a single simulation, or many.

use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Trial};

use super::scenario::{self, Plan};

/// A test and its name.
pub(crate) type Test = (&'static str, fn());

/// Runs what the arguments select.
pub(crate) fn main(tests: &[Test]) -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.first().map(String::as_str) {
        Some("run") => run_one(&args),
        Some("torture") => {
            let minutes = number(&args, "--minutes").unwrap_or(10);
            super::torture::run(number(&args, "--seed").unwrap_or(1), minutes, text(&args, "--plan"))
        }
        _ => libtest_mimic::run(&Arguments::from_args(), tests.iter().map(trial).collect()).exit_code(),
    }
}

fn trial(&(name, test): &Test) -> Trial {
    Trial::test(name, move || {
        test();
        Ok(())
    })
}

fn text<'a>(args: &'a [String], flag: &str) -> Option<&'a str> {
    let at = args.iter().position(|arg| arg == flag)?;
    args.get(at + 1).map(String::as_str)
}

fn number(args: &[String], flag: &str) -> Option<u64> {
    text(args, flag)?.parse().ok()
}

/// Runs one simulation and prints the result in one line.
fn run_one(args: &[String]) -> ExitCode {
    let flags = ["--seed", "--plan", "--ms", "--bug"];
    if let Some(unknown) = args.iter().skip(1).step_by(2).find(|word| !flags.contains(&word.as_str())) {
        eprintln!("one run of the simulation takes {}, but not {unknown}", flags.join(", "));
        return ExitCode::from(2);
    }
    let seed = number(args, "--seed").unwrap_or(1);
    let Some(mut plan) = Plan::named(text(args, "--plan").unwrap_or("all")) else {
        eprintln!("there is no such plan");
        return ExitCode::from(2);
    };
    plan.ms = number(args, "--ms").unwrap_or(plan.ms);
    if let Some(bug) = text(args, "--bug")
        && !super::bugs::plant(bug)
    {
        eprintln!("there is no such bug, or none at all in a program that is built for release");
        return ExitCode::from(2);
    }
    if let Ok(filter) = std::env::var("SIM_LOG") {
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).init();
    }
    let report = scenario::run(seed, plan);
    println!("{}", report.line());
    match report.problem {
        None => ExitCode::SUCCESS,
        Some(problem) => {
            eprintln!("seed {seed}: {problem}");
            ExitCode::FAILURE
        }
    }
}

/// Runs one simulation in its own process, and returns its output.
///
/// # Errors
/// The output, if it failed.
pub(crate) fn run_apart(seed: u64, more: &[&str]) -> Result<String, String> {
    let program = std::env::current_exe().expect("a running program has a file");
    let ended = Command::new(program).args(["run", "--seed", &seed.to_string()]).args(more).output();
    let ended = ended.map_err(|error| error.to_string())?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if ended.status.success() { Ok(text(&ended.stdout)) } else { Err(text(&ended.stderr)) }
}
