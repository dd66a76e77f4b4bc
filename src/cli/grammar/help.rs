//! The layout of `--help`: examples first, and the commands in groups.

use std::fmt::Write as _;

use clap::builder::{StyledStr, Styles};
use clap::{Arg, Command};

/// The headings of the program's help, each with its commands.
pub const GROUPS: &[(&str, &[&str])] = &[
    ("Set up", &["demo", "init", "join", "server", "hosts", "packs", "import"]),
    ("Read objects of any kind", &["get", "describe", "explain", "history", "wait"]),
    ("Change objects of any kind", &["apply", "diff", "create", "edit", "patch", "label", "delete", "undo"]),
    (
        "Monitor",
        &[
            "status",
            "top",
            "incidents",
            "alerts",
            "checks",
            "services",
            "query",
            "events",
            "triggers",
            "mute",
            "unmute",
            "counters",
            "jmx",
            "samples",
        ],
    ),
    (
        "Automate",
        &[
            "run",
            "logs",
            "runs",
            "tasks",
            "jobs",
            "releases",
            "schedules",
            "enable",
            "disable",
            "actions",
            "projects",
            "files",
        ],
    ),
    ("Reach hosts", &["ssh", "cp", "ssh-config", "sessions", "test-connection", "host-keys"]),
    ("Serve and scale", &["scale", "cordon", "uncordon", "machines", "ec2"]),
    (
        "Log in and give access",
        &["login", "logout", "whoami", "contexts", "users", "tokens", "secrets", "admin-token"],
    ),
    (
        "Operate the control plane",
        &["peers", "doctor", "settings", "backup", "recovery-key", "restore", "resume", "recover", "api"],
    ),
    ("About this program", &["version", "completions"]),
];

/// The examples of each command, without the program's name. The first entry is that of the program itself.
pub const EXAMPLES: &[(&str, &[&str])] = &[
    (
        "",
        &[
            "demo                            # try rscaler with simulated hosts",
            "hosts add ops@10.0.0.11         # start to monitor a host",
            "get hosts --cluster web         # list objects of any kind",
            "describe trigger/web-busy       # one object, its state and its events",
            "apply -f fleet.yaml             # create or change objects",
            "run --cluster web -- uptime     # run a command on many hosts",
            "jobs run release --with v=1.4   # start a job and follow its output",
        ],
    ),
    (
        "get",
        &[
            "get hosts -l app=web --sort last-contact",
            "get trigger/web-busy -o yaml",
            "get runs --state failed",
            "get hosts --watch",
            "get all -o yaml",
            "get hosts -o custom-columns=NAME:.name,ZONE:.labels.zone",
            "get hosts --json name,state --jq '.[] | select(.state != \"ok\") | .name'",
        ],
    ),
    ("describe", &["describe host web01", "describe trigger/web-busy job/release", "describe run 12"]),
    ("explain", &["explain", "explain trigger", "explain trigger.steps.target", "explain action.ansible"]),
    (
        "wait",
        &[
            "wait hosts --cluster web --timeout 5m",
            "wait cluster/web",
            "wait trigger/web-busy --for state=firing",
            "wait run/12",
        ],
    ),
    (
        "top",
        &[
            "top hosts --cluster web --sort -memory",
            "top --period last-month --csv",
            "top --columns disks,system",
        ],
    ),
    ("api", &["api nodes --paginate --jq '.items[].name'", "api nodes/web01 -X PATCH -F port=2222"]),
    ("history", &["history", "history trigger/web-busy"]),
    ("apply", &["apply -f fleet.yaml --dry-run", "apply -f config/", "apply -f web.yaml --prune -l app=web"]),
    (
        "create",
        &["create cluster web", "create host web01 cluster=web hostname=10.0.0.11", "create -f fleet.yaml"],
    ),
    ("edit", &["edit trigger web-busy", "edit host/web01"]),
    ("patch", &["patch host web01 port=2222", "patch trigger/web-busy -p '{\"for\": \"10m\"}'"]),
    (
        "label",
        &[
            "label host web01 zone=b",
            "label hosts --cluster web tier=front --overwrite",
            "label host/web01 zone-   # removes the label",
        ],
    ),
    (
        "delete",
        &["delete host web01 web02", "delete hosts -l stage=test --dry-run", "delete -f fleet.yaml --yes"],
    ),
    ("undo", &["undo   # your last change", "undo trigger/web-busy --to 3"]),
    ("disable", &["disable schedule nightly", "disable triggers --cluster web"]),
    (
        "run",
        &[
            "run --host web01 -- uptime",
            "run --cluster web --batch 2 --max-failures 0% --sudo -- systemctl restart nginx",
            "run -l role=db --action backup --with target=s3",
            "run job release --with version=1.4",
        ],
    ),
    ("logs", &["logs 12", "logs job/release -f   # the newest run of the job", "logs task/40"]),
    ("runs", &["runs list --state failed --since 2d", "runs watch 12", "runs retry 12 --failed --wait"]),
    (
        "jobs",
        &[
            "jobs list",
            "jobs run release --with version=1.4 --dry-run",
            "jobs run release -l zone=a --exclude web03",
            "jobs logs release",
        ],
    ),
    (
        "releases",
        &["releases web", "releases rollback web --to 12", "releases promote staging web --dry-run"],
    ),
    ("schedules", &["schedules next nightly", "schedules run nightly --wait", "schedules disable nightly"]),
    (
        "triggers",
        &["triggers list --cluster web", "triggers test web-busy --since 7d", "triggers ack web-busy"],
    ),
    ("hosts", &["hosts add ops@10.0.0.11 --cluster web --triggers", "hosts list", "hosts describe web01"]),
    (
        "services",
        &[
            "services --failing",
            "services ignore db01 postgresql:5544",
            "services add postgresql orders.example.org:5432 --from app01 --user monitor --password-secret orders",
            "services grant db01",
        ],
    ),
    ("packs", &["packs add", "packs add redis --cluster web", "packs update"]),
    (
        "incidents",
        &[
            "incidents --since 12h",
            "incidents --by trigger --period last-month",
            "incidents ack 41 --note looking",
        ],
    ),
    ("alerts", &["alerts", "alerts -l severity=critical --watch"]),
    ("events", &["events --object host/web01 --since 1d", "events --audit --by user/ada", "events --watch"]),
    ("query", &["query 'topk(5, node_load1)'", "query node_load1 --since 1h", "query load1 --cluster web"]),
    (
        "mute",
        &["mute web-busy 2h", "mute host/web01 30m --reason 'new disk'", "mute zone=b 1d --only messages"],
    ),
    ("cordon", &["cordon web02 --reason 'new disk' --for 2h"]),
    ("scale", &["scale web 6", "scale web 6 --for 3h", "scale explain web", "scale replace web --batch 2"]),
    ("ssh", &["ssh web01", "ssh web01 -- df -h", "ssh web01 -N -L 8080:localhost:80"]),
    ("cp", &["cp app.conf web01:/tmp/", "cp -r web01:/var/log/app ."]),
    ("tokens", &["tokens create ci --job release --expires 90d", "tokens create grafana --role query"]),
    ("peers", &["peers list", "peers drain p2", "peers token"]),
];

const GRAMMAR: &str = "\
Write NOUN VERB or VERB NOUN, in either number: `triggers list` or `list triggers`.
Name an object as KIND NAME or KIND/NAME. `rscaler explain` lists the kinds,
and `rscaler clusters --help` the verbs of one kind.";

const TEMPLATE: &str = "{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";

pub(super) fn add(tree: Command) -> Command {
    let heading = *Styles::default().get_header();
    let literal = *Styles::default().get_literal();
    let mut text =
        String::from("{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n") + GRAMMAR + "\n";
    for (title, names) in GROUPS {
        let _ = write!(text, "\n{heading}{title}:{heading:#}\n");
        for command in names.iter().filter_map(|name| tree.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(text, "  {literal}{:16}{literal:#} {about}", command.get_name());
        }
    }
    let _ = write!(text, "\n{heading}Options of all commands:{heading:#}\n{{options}}{{after-help}}");
    let tree = tree.mut_subcommands(|command| command.mut_args(without_kinds));
    let tree = tree.mut_subcommands(|command| match examples(command.get_name()) {
        Some(examples) => command.before_help(examples).help_template(TEMPLATE),
        None => command,
    });
    tree.before_help(examples("").unwrap_or_default()).help_template(text)
}

/// Hides the long list of kinds, which `explain` shows.
fn without_kinds(arg: Arg) -> Arg {
    if arg.get_id() == "kind" { arg.hide_possible_values(true) } else { arg }
}

fn examples(command: &str) -> Option<StyledStr> {
    let heading = *Styles::default().get_header();
    let (_, lines) = EXAMPLES.iter().find(|(name, _)| *name == command)?;
    let lines: String = lines.iter().map(|line| format!("\n  rscaler {line}")).collect();
    Some(format!("{heading}Examples:{heading:#}{lines}").into())
}
