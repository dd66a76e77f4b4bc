//! The grammar of the command line, on the whole tree of commands.
#![allow(clippy::unwrap_used)]

use clap::error::ErrorKind;
use clap::{Command, FromArgMatches};
use rscaler_cli::grammar::{EXAMPLES, GROUPS, Noun, PHRASES};

use super::{Cli, parse, tree};

fn words(line: &str) -> Vec<std::ffi::OsString> {
    shlex::split(&format!("rscaler {line}")).unwrap().into_iter().map(Into::into).collect()
}

/// What a line means, or its error.
fn meaning(line: &str) -> String {
    parse(words(line)).map_or_else(|error| error.to_string(), |cli| format!("{cli:?}"))
}

/// What a line means to clap alone.
fn plain_meaning(line: &str) -> String {
    let matches = tree().try_get_matches_from(words(line)).unwrap_or_else(|error| panic!("{line}: {error}"));
    format!("{:?}", Cli::from_arg_matches(&matches).unwrap())
}

fn shown(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|inner| !inner.is_hide_set())
}

#[test]
fn guessed_spellings_mean_the_usual_command() {
    for (guessed, usual) in [
        ("hosts list", "get nodes"),
        ("node ls --selector a=b", "get nodes -l a=b"),
        ("hosts", "get nodes"),
        ("ls all", "get all"),
        ("-o json list actions", "get actions -o json"),
        ("list triggers", "trigger list"),
        ("triggers get busy --json", "get trigger busy -o json"),
        ("trigger view busy", "trigger show busy"),
        ("jobs show release", "describe job release"),
        ("show job/release", "describe job/release"),
        ("clusters rm web -y", "delete cluster web --yes"),
        ("rm -f fleet.yaml", "delete -f fleet.yaml"),
        ("dashboard edit fleet", "edit dashboard fleet"),
        ("get --status failed runs -L 5", "runs list --state failed --limit 5"),
        ("get run/5", "runs show 5"),
        ("describe task 7", "tasks show 7"),
        ("get peers", "peers list"),
        ("delete peer p2", "peers remove p2"),
        ("drain peer p2", "peers drain p2"),
        ("get events --for host/web01", "events --object node/web01"),
        ("alerts list", "alerts"),
        ("get settings", "settings show"),
        ("run list", "runs list"),
        ("run view 5", "runs show 5"),
        ("run watch 5", "runs attach 5"),
        ("run rerun 5 --failed", "runs retry 5 --failed"),
        ("approve 5", "runs approve 5"),
        ("stop run/5", "runs cancel 5"),
        ("resume run 5", "runs resume 5"),
        ("watch 5", "runs attach 5"),
        ("wait run/5 run/6", "runs attach 5 6"),
        ("describe 5", "runs show 5"),
        ("wait run/5 --timeout 1m", "runs attach 5 --timeout 1m"),
        ("hosts wait web01 --for delete", "wait host web01 --for delete"),
        ("workflow run release -f v=1", "jobs run release --with v=1"),
        ("jobs list -o wide", "get jobs -o wide"),
        ("host list --json name,state -q .", "get hosts --json-fields name,state --jq ."),
        ("-o jsonpath={.name} hosts get a", "get hosts a --jsonpath {.name}"),
        ("runs list -ocustom-columns=ID:.id", "runs list --custom-columns ID:.id"),
        ("watch hosts", "get nodes -w"),
        ("run job release", "jobs run release"),
        ("run job release --hosts a,b* --selector z=1", "jobs run release --node a --node b* -l z=1"),
        ("run cluster web --exclude host/a,b -- id", "run --cluster web --exclude a --exclude b -- id"),
        ("run schedule/nightly", "schedules run nightly"),
        ("triggers run busy --host web01", "trigger execute busy --node web01"),
        ("actions run --cluster web tidy", "run --action tidy --cluster web"),
        ("run action/tidy --labels a=b", "run --action tidy -l a=b"),
        ("hosts run web01 -- ls --json", "run --node web01 -- ls --json"),
        ("schedules disable nightly", "disable schedule nightly"),
        ("test host web01", "test-connection web01"),
        ("mute host web01 1h", "mute host/web01 1h"),
        ("scale cluster web 5", "scale web 5"),
        ("create user ada --role viewer", "user create ada --role viewer"),
        ("user add ada --role viewer", "user create ada --role viewer"),
        ("trigger job release", "jobs run release"),
        ("config use-context prod", "context use prod"),
        ("exec host/web01 -- id", "ssh --quote web01 -- id"),
        ("mutes list", "get maintenance-windows"),
        ("delete mute x", "delete maintenance-window x"),
        ("label zone=b host/a host/b", "label host/a zone=b host/b"),
        ("cancel run/5 run/6", "runs cancel 5 6"),
        ("describe task/5 task/6", "tasks show 5 6"),
        ("apply --filename f.yaml --dry-run=client", "apply -f f.yaml --dry-run"),
    ] {
        assert_eq!(meaning(guessed), plain_meaning(usual), "{guessed}");
    }
}

#[test]
fn a_name_that_looks_like_a_noun_or_a_verb_stays_a_name() {
    for line in [
        "import hosts hosts",
        "ssh host",
        "ssh list",
        "ssh start",
        "run --host web01 -- x -o jsonpath=y",
        "mute host 1h",
        "mute node/web01 1h",
        "scale cluster 5",
        "query tasks",
        "login user",
        "cp files/a web01:",
        "test-connection node",
        "get jobs list",
        "delete node runs",
        "projects files tasks",
        "run --cluster list -- get",
        "run --action jobs",
        "--context runs status",
    ] {
        assert_eq!(meaning(line), plain_meaning(line), "{line}");
    }
}

#[test]
fn each_noun_is_listed_in_both_numbers_and_both_orders() {
    // These two have no list of their own.
    for noun in Noun::all().filter(|noun| !["samples", "host-keys"].contains(&noun.names()[1])) {
        let [singular, plural, ..] = noun.names()[..] else { panic!("{noun:?} lacks a number") };
        for line in [format!("get {singular}"), format!("{singular} list"), format!("ls {plural}")] {
            assert!(parse(words(&line)).is_ok(), "{line}: {}", meaning(&line));
        }
        let help = parse(words(&format!("{plural} --help"))).unwrap_err();
        assert_eq!(help.kind(), ErrorKind::DisplayHelp, "{help}");
        assert!(matches!(noun, Noun::Record(_)) || help.to_string().contains("describe"), "{help}");
    }
}

#[test]
fn a_wrong_command_line_gets_a_suggestion() {
    for (line, says) in [
        ("statsu", "did you mean `status`?"),
        ("trigers list", "did you mean `triggers`?"),
        ("get trigers", "did you mean `triggers`?"),
        ("get rnus", "did you mean `runs`?"),
        ("hosts descibe web01", "did you mean `describe`?"),
        ("hosts web01", "rscaler describe host web01"),
        ("edit run 5", "its verbs are"),
        ("cancel 5", "`rscaler cancel run` or `rscaler cancel task`"),
        ("jobs run host/web01", "job/NAME"),
        ("get hosts -n web", "--cluster"),
        ("run --node web01 uptime -p", "after `--`: rscaler run ... -- uptime -p"),
        ("run web01 uptime", "rscaler run --host web01 -- uptime"),
        ("ssh db echo 'a b'", "rscaler ssh ... -- echo 'a b'"),
        ("job run hello version=2", "--with version=2"),
        ("create host w9 --cluster web", "cluster=web"),
        ("mute host/web01 --for 1h", "the duration follows the name"),
        ("wait run/6 --for state=failed", "state=succeeded"),
        ("run --node web01 ls", "after `--`"),
        ("rollout undo job/release", "releases rollback CLUSTER"),
        ("rollout history job/release", "releases CLUSTER"),
        ("auth can-i", "no command `auth can-i`"),
        ("run --cluster web -l '' -- uptime", "--label is empty"),
        ("run --action tidy --exclude web01", "--cluster"),
        ("jobs run release --exclude ''", "the name of a host"),
        ("jobs run release --except web01", "--exclude"),
        ("silence web01", "`rscaler cordon web01` leaves it out of jobs"),
        ("run --action tidy -l ,", "--label is empty"),
        (
            "start trigger busy",
            "`rscaler enable trigger busy` turns it on, and `rscaler run trigger busy` runs",
        ),
        ("schedules start nightly", "`rscaler enable schedule nightly`"),
        ("stop trigger/busy", "`rscaler disable trigger busy`"),
        ("drain host/web02", "`rscaler cordon web02`"),
        ("get pods", "the closest is `hosts`"),
        ("get hosts -o go-template=x", "jsonpath"),
        ("logs 5 --since 1h", "its options are --follow"),
        ("get hosts -L env", "--show-labels"),
        ("create secret generic key", "standard input"),
        ("secret set key --body x", "standard input"),
        ("tokens create ci --role viewer -o name", "is for lists"),
    ] {
        assert!(meaning(line).contains(says), "{line}: {}", meaning(line));
        assert_eq!(parse(words(line)).unwrap_err().exit_code(), 2, "{line}");
    }
    for other in ["run --nod web01 -- uptime", "status now"] {
        assert!(!meaning(other).contains("after `--`"), "{other}");
    }
}

#[test]
fn help_has_each_command_in_one_group() {
    let tree = tree();
    let mut all: Vec<&str> = shown(&tree).map(Command::get_name).collect();
    let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
    all.sort_unstable();
    grouped.sort_unstable();
    assert_eq!(grouped, all);
}

#[test]
fn examples_and_phrases_name_commands_that_exist() {
    let tree = tree();
    for (command, lines) in EXAMPLES {
        assert!(command.is_empty() || tree.find_subcommand(command).is_some(), "{command}");
        lines.iter().for_each(|line| assert!(parse(words(line)).is_ok(), "{line}: {}", meaning(line)));
    }
    for (typed, _) in PHRASES {
        assert_eq!(
            parse(words(&format!("{typed} --help"))).unwrap_err().kind(),
            ErrorKind::DisplayHelp,
            "{typed}"
        );
    }
}
