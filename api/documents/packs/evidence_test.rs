//! The steps with which the triggers of the pack `linux` collect evidence.

#![allow(clippy::unwrap_used)]
use std::process::Command;

use super::LINUX;

/// Runs the step of a trigger as a host does. `before` is shell code that comes first.
fn run(trigger: &str, before: &str, labels: &[(&str, &str)]) -> String {
    let step = &LINUX.members().iter().find(|member| member.name() == trigger).unwrap().document["steps"][0];
    let script = format!("sudo() {{ return 1; }}\n{before}\n{}", step["script"].as_str().unwrap());
    let labels = labels.iter().map(|(name, value)| (format!("RSCALER_LABEL_{name}"), value));
    let output =
        Command::new("bash").args(["-euo", "pipefail", "-c", &script]).envs(labels).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_directories_that_explain_a_disk_are_named_also_if_the_time_runs_out() {
    let du = r"nice() { printf '%s\t%s\0' 9000 '/d/a/b c' 9004 /d/a 3000 /d/e/f 1 $'/d/e/g\n99999\t/d/x'; [ $ends ] && printf '%s\t%s\0' 3002 /d/e 12100 /d || exit; }";
    let labels = [("mountpoint", "/d")];
    let whole = run("disk-full", &format!("ends=1; {du}"), &labels);
    assert_eq!(whole.lines().next(), Some("     9 MiB  /d/a/b c"));
    let cut = run("disk-full", &format!("ends=; {du}"), &labels);
    assert_eq!(
        cut,
        "After 8 s, 12 MiB were counted. The sizes are at least:\n     9 MiB  /d/a/b c\n     3 MiB  /d/e/f\n"
    );
}

#[test]
fn the_last_matches_come_first_and_include_those_of_the_rotated_file() {
    let before = r#"folder=$(mktemp -d)
        trap 'rm -r "$folder"' EXIT
        RSCALER_LABEL_file="$folder/a b.log"
        printf -- '-error 1\nfine\n' >"$RSCALER_LABEL_file.1"
        printf -- '-Error 2\000\nfine\n' >"$RSCALER_LABEL_file""#;
    assert_eq!(run("log-matches", before, &[("match", "(?i)-error|fatal")]), "-Error 2 \n-error 1\n");
    assert_eq!(run("log-matches", before, &[("match", "fatal")]), "");
}

#[test]
fn programs_are_listed_by_their_size() {
    let listed = run("memory", "sleep() { command sleep 0.05; }", &[]);
    let rows = listed.lines().skip_while(|line| !line.ends_with("PROGRAM")).skip(1);
    let sizes: Vec<u64> = rows.map(|row| row.split_whitespace().nth(2).unwrap().parse().unwrap()).collect();
    assert!(sizes[0] > 0 && sizes.is_sorted_by(|one, next| one >= next), "{listed}");
}

#[test]
fn memory_that_the_processes_of_a_program_share_counts_once() {
    // Three processes have 100 MiB each, of which they share 90.
    let before = r#"sleep() { :; }
        getconf() { echo 4096; }
        cat() {
            [ "$1" != /proc/uptime ] || { echo $BASHPID && return; }
            for pid in 2 3 4; do
                echo "1 25600 23040 1 0 1 0"
                echo "$pid (db) S 1 0 0 0 0 0 0 0 0 0 0 0 0 0 20 0 1 0 $pid 1 25600 0 0 0 0"
            done
        }"#;
    let listed = run("memory", before, &[]);
    assert!(listed.ends_with(" 120 MiB         3        2  db\n"), "{listed}");
}

#[test]
fn evidence_counts_memory_with_the_function_of_the_graphs() {
    let function = |script: &'static str| -> Vec<&str> {
        let lines = script.lines().map(str::trim).skip_while(|line| !line.starts_with("function memory("));
        lines.take_while(|line| !line.starts_with("return ")).collect()
    };
    let of_graphs = function(include_str!("../../../src/linux/usage/look.sh"));
    assert!(!of_graphs.is_empty());
    assert_eq!(function(include_str!("evidence/programs.sh")), of_graphs);
}
