//! What to use instead of the commands and options of other tools that rscaler does not have.

/// Tips for first words that are not commands. `{name}` stands for the next word.
const COMMANDS: &[(&[&str], &str)] = &[
    (&["port-forward", "proxy"], "use `rscaler ssh {name} -N -L 8080:localhost:80`"),
    (
        &["silence"],
        "`rscaler mute host/{name} 2h` holds back the alerts of a host, and `rscaler cordon {name}` leaves it out of jobs",
    ),
    (&["taint"], "`rscaler cordon {name}` takes a host out of service"),
    (&["restart", "reboot"], "run a command: `rscaler run --host {name} --sudo -- systemctl restart nginx`"),
    (
        &["set", "annotate", "update"],
        "change a field with `rscaler patch KIND NAME FIELD=VALUE`, or use `edit` or `label`",
    ),
    (&["replace"], "`rscaler apply -f FILE` replaces objects"),
    (&["export", "dump"], "`rscaler get all -o yaml` prints the configuration"),
    (
        &["search", "find"],
        "use `rscaler get all -o name | grep {name}`, or `rscaler runs list --text {name}`",
    ),
    (&["browse", "open", "web", "ui"], WEB),
    (&["autoscale"], "a scaling policy does that: see `rscaler explain scaling-policy`"),
    (
        &["variable", "variables"],
        "store a value with `rscaler secrets set NAME < FILE`, or give it to a job with --with",
    ),
    (
        &["auth"],
        "`rscaler whoami` shows your roles and where they hold. `rscaler tokens create` \
         makes a token, and `rscaler api PATH` sends a request with your own token",
    ),
    (&["config"], "use `rscaler contexts list` for addresses and tokens, or `rscaler settings show`"),
    (
        &["deploy", "release"],
        "a release is a job: `rscaler jobs list`, and then `rscaler jobs run NAME`. `rscaler releases CLUSTER` lists past ones",
    ),
    (
        &["rollout", "rollback", "promote"],
        "`rscaler releases CLUSTER` lists releases, `rscaler releases rollback CLUSTER` goes back, and `rscaler releases promote FROM TO` promotes one",
    ),
];

const STOP: &[&str] = &["stop", "pause", "suspend", "cancel", "abort", "kill"];

/// Verbs that some nouns lack, or that could mean two things for them. `{noun}` and `{name}` stand for the object.
const VERBS: &[(&[&str], &[&str], &str)] = &[
    (
        &["start", "resume"],
        &["trigger", "schedule"],
        "`rscaler enable {noun} {name}` turns it on, and `rscaler run {noun} {name}` runs its steps now",
    ),
    (
        STOP,
        &["trigger", "schedule"],
        "`rscaler disable {noun} {name}` turns it off, and `rscaler cancel run NUMBER` ends a run",
    ),
    (
        STOP,
        &["job"],
        "use `rscaler runs list --job {name} --state running -o name | xargs -r rscaler cancel`",
    ),
    (
        &["enable", "disable"],
        &["job"],
        "turn its schedule or trigger on or off: `rscaler describe job {name}` names them",
    ),
    (
        &["drain", "taint", "disable", "pause", "stop"],
        &["host"],
        "`rscaler cordon {name}` takes it out of service and out of jobs, and `rscaler mute host/{name} 2h` holds back its alerts",
    ),
    (
        &["drain", "taint", "disable", "pause", "stop", "silence"],
        &["host", "cluster"],
        "`rscaler mute {noun}/{name} 2h` holds back its alerts, and `rscaler cordon HOST` leaves a host out of jobs",
    ),
    (
        &["cordon", "uncordon"],
        &["cluster"],
        "name its hosts, which `rscaler get hosts --cluster {name}` lists",
    ),
    (
        &["enable", "resume"],
        &["host"],
        "`rscaler uncordon {name}` lets it return to service, and `rscaler unmute host/{name}` ends a mute",
    ),
    (&["enable", "resume"], &["cluster"], "`rscaler unmute cluster/{name}` ends a mute"),
    (
        &["start", "restart", "reboot"],
        &["host", "cluster"],
        "run a command: `rscaler run --{noun} {name} --sudo -- systemctl restart nginx`",
    ),
    (&["download"], &["run", "task"], "`rscaler tasks files NUMBER` lists and prints the files of a task"),
    (
        &["delete", "rm"],
        &["run", "task"],
        "old {noun}s are deleted automatically; `rscaler cancel {noun} {name}` ends one",
    ),
];

const WEB: &str = "each peer serves the web page: `rscaler get peers --json name,api` has their addresses";
pub(super) const STDIN: &str = "the value comes from standard input: rscaler secrets create NAME < FILE";
pub(super) const TEMPLATE: &str =
    "use `-o jsonpath='{.items[*].name}'`, `-o custom-columns=NAME:.name` or `--jq '.[].name'`";

/// Tips for options, each with the commands that it applies to. An empty list of commands means all commands.
const OPTIONS: &[(&[&str], &[&str], &str)] = &[
    (&["-n", "--namespace"], &[], "there are no namespaces: choose objects with --cluster or --label"),
    (&["-A", "--all-namespaces"], &[], "leave it out: a list has the objects of all clusters"),
    (&["--template", "-t"], &[], TEMPLATE),
    (&["--web"], &[], WEB),
    (&["--except", "--skip", "--not", "--without"], &["run", "jobs"], "--exclude leaves hosts out"),
    (&["--limit"], &["run"], "choose hosts with --host, --label and --exclude"),
    (&["--stderr", "--split-stderr"], &[], "--separate-stderr keeps the standard error of hosts apart"),
    (&["--field-selector"], &[], "use --state, --cluster or --label, or `--jq '.[] | select(.port == 22)'`"),
    (&["--body", "-b", "--from-literal", "--from-file"], &["secrets"], STDIN),
    (
        &["--log", "--log-failed"],
        &[],
        "`rscaler logs NUMBER` prints the output of a run, and --failed only that of its failed tasks",
    ),
    (&["--for", "--duration"], &["mute"], "the duration follows the name: rscaler mute host/web01 1h"),
    (
        &["--cluster", "--host", "--hostname", "--label", "--port"],
        &["create"],
        "write fields as FIELD=VALUE: rscaler create host web03 cluster=web hostname=10.0.0.13 labels.zone=b",
    ),
    (&["--force"], &["delete"], "--yes deletes without asking. An object that is in use is never deleted"),
    (
        &["-f", "--file", "--filename"],
        &["get", "describe"],
        "`rscaler diff -f FILE` compares a file with the stored objects",
    ),
    (
        &["-R", "--recursive", "-k"],
        &["apply", "diff"],
        "-f takes several files and directories: -f config/ config/*/",
    ),
];

pub(super) fn of_command(word: &str, next: Option<&str>) -> Option<String> {
    let (_, tip) = COMMANDS.iter().find(|(words, _)| words.contains(&word))?;
    Some(tip.replace("{name}", next.and_then(|next| next.rsplit('/').next()).unwrap_or("NAME")))
}

pub(super) fn of_verb(verb: &str, noun: &str, name: Option<&str>) -> Option<String> {
    let (_, _, tip) =
        VERBS.iter().find(|(verbs, nouns, _)| verbs.contains(&verb) && nouns.contains(&noun))?;
    Some(tip.replace("{noun}", noun).replace("{name}", name.unwrap_or("NAME")))
}

pub(super) fn of_option(option: &str, command: &str) -> Option<&'static str> {
    let fits = |commands: &[&str]| commands.is_empty() || commands.contains(&command);
    OPTIONS
        .iter()
        .find(|(options, commands, _)| options.contains(&option) && fits(commands))
        .map(|(_, _, tip)| *tip)
}
