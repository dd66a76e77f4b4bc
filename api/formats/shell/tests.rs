//! The verdicts, compared with what bash really does.
#![allow(clippy::unwrap_used)]

use std::process::{Command, Stdio};

use super::*;

/// Scripts in which `USE` stands for a command that must not run without a value. Some of them guard it.
const SCRIPTS: &[&str] = &[
    "USE",
    r#"[ -n "$dir" ] && echo a | USE"#,
    r#"[ -n "$dir" ] && true; USE"#,
    r#"[ -n "$dir" ] && true || USE"#,
    "[ -n $dir ] && USE",
    "[ -z $dir ] || USE",
    r#"[ $dir = "" ] || USE"#,
    r#"[ "$dir" = "" ] || USE"#,
    r#"[ "x$dir" != x ] && USE"#,
    r#"[ "${dir:-}" = a ] && USE"#,
    r#"[ "${dir:-}" != a ] && USE"#,
    r#"[ -d "/$dir" ] && USE"#,
    r#"[ -n "${dir:-a}" ] && USE"#,
    r#"[ -d / -a -n "$dir" ] && USE"#,
    r#"[ -d / -o -n "$dir" ] && USE"#,
    r#"! test -d "$dir" || USE"#,
    "[[ -d / && ! ( -z $dir ) ]] && USE",
    "[[ -v dir ]] && USE",
    r#"[ -n "${dir+x}" ] && USE"#,
    r#"[ -n "$dir" ] || { echo 'none; fi'; exit; }; USE"#,
    r#"[ -n "$dir" ] || (exit); USE"#,
    r#"[ -n "$dir" ] || exit & USE"#,
    r#"[ -n "$dir" ] || exec true; USE"#,
    "exec {log}>file; USE",
    r#"( [ -n "$dir" ] || exit; USE )"#,
    r#"echo "$([ -z "$dir" ] || USE)""#,
    "echo `USE`",
    "cat <(USE)",
    r#"if [ -z "$dir" ]; then true; elif true; then USE; fi"#,
    r#"if [ -n "$dir" ]; then true; else USE; fi"#,
    "if [ -f flag ]; then dir=a; fi; USE",
    "if [ -f flag ]; then dir=a; else dir=b; fi; USE",
    "if [ -n \"$dir\" ]; then\n USE\nfi # it's $dir",
    "case $dir in '') exit ;; esac; USE",
    "case $dir in a) USE ;; '') ;; *) USE ;; esac",
    "case $dir in '') true ;& a) USE ;; esac",
    "case $1 in a) dir=a ;; *) dir=b ;; esac; USE",
    "case $1 in a) dir=a ;; esac; USE",
    "for dir in a; do USE; done",
    r#"for i in a; do [ "$dir" ] || continue; USE; done"#,
    r#"until [ "$dir" ]; do break; done; USE"#,
    "echo a | while read -r dir; do USE; done",
    "echo a | read -r dir; USE",
    "(dir=a); USE",
    "dir=a USE",
    "declare dir=a; USE",
    "printf -v dir a; USE",
    ": ${dir:=a}; USE",
    ": ${dir:?}; USE",
    ": ${dir?}; USE",
    "echo ${dir:+$(USE)}",
    "echo ${other:-$(USE)}",
    r#"set -e; test -n "$dir"; USE"#,
    r#"set -e; set +e; test -n "$dir"; USE"#,
    r#"set -e; f() { test -n "$dir"; USE; }; f || true"#,
    r#"die() { exit 1; }; [ -n "$dir" ] || die; USE"#,
    "die() { exit 1; }; USE",
    r#"f() { USE; }; [ -z "$dir" ] || f"#,
    r#"f() { [ -n "$dir" ] || return 1; true; }; f && USE"#,
    r#"f() { [ -n "$dir" ] || return 1; true; }; f; USE"#,
    "f() { local dir=a; }; f; USE",
    "f() { USE; }; dir=a f",
    "f() { USE; }; name=f; $name",
    "f() { [ $1 ] || f a; USE; }; f",
    "echo 'USE'",
    "echo \"<\\$dir>\"",
    "cat <<'EOF'\nUSE\nEOF",
    "cat <<EOF\n'USE'\nEOF",
    "echo 'USE' >conf; sh -c true",
    "echo 'USE' | sh -c 'cat >conf'",
    "mkdir a; echo 'USE' >a/run; cd a; sh run",
    "{ echo 'USE'; } >cat; chmod +x cat; ./cat",
    r#"for code in 'USE'; do eval "$code"; done"#,
    r#"code=('USE'); eval "true; ${code[0]}""#,
    "while read -r code; do \"$BASH\" -c \"$code\"; done <<'EOF'\nUSE\nEOF",
    r#"awk 'BEGIN { system("echo \"<$dir>\"") }'"#,
    "echo 'USE' | sed e",
    r#"[ -z "$dir" ] || echo 'USE' | sh"#,
    r#"f() { USE; }; retry() { "$@"; }; retry f; [ -z "$dir" ] || f"#,
    "f() { USE; }; trap 'f; exit' EXIT",
    "sh -c 'USE'",
    "dir=a sh -c 'USE'",
    r#"sh -c '[ -z "$dir" ] || USE'"#,
    "echo a | xargs /bin/sh -ec 'USE'",
    "echo 'USE' | sh",
    "bash <<'EOF'\nUSE\nEOF",
    "trap 'USE' EXIT",
    r#"code='USE'; eval "$code""#,
    "echo 'USE' >run; . ./run",
    r#"run() { sh -c "$1"; }; run 'USE'"#,
    r#"echo "<$((dir * 2))>""#,
    r#"echo "<$((${dir:-1} * 2))>""#,
    r#"let n=dir; echo "<$n>""#,
    r#"((dir > 0)) || echo "<>""#,
    r#"[[ dir -gt 0 ]] || echo "<>""#,
    r#"text=abc; echo "<${text:0:dir}>""#,
    r#"list=(0 1); echo "<${list[dir]}>""#,
    r#"declare -A map=([dir]=1); echo "<${map[dir]}>""#,
    "for ((dir = 1; dir < 2; dir++)); do USE; done",
];

fn bash_uses_missing_value(script: &str, value: Option<&str>) -> bool {
    let directory = tempfile::tempdir().unwrap();
    let mut bash = Command::new("bash");
    bash.args(["-c", script]).current_dir(&directory).stdin(Stdio::null());
    bash.env_remove("dir").envs(value.map(|value| ("dir", value)));
    let printed = String::from_utf8(bash.output().unwrap().stdout).unwrap();
    printed.contains("<>") || printed.contains("<0>")
}

#[tokio::test]
async fn a_read_is_unguarded_exactly_if_bash_goes_on_without_the_value() {
    for script in SCRIPTS {
        let script = script.replace("USE", r#"echo "<$dir>""#);
        let usage = examine(&script, "dir").await;
        assert!(!usage.is_guessed, "{script}");
        assert_eq!(
            usage.if_unset == Use::Unguarded,
            bash_uses_missing_value(&script, None),
            "unset: {script}"
        );
        assert_eq!(
            usage.if_empty == Use::Unguarded,
            bash_uses_missing_value(&script, Some("")),
            "empty: {script}"
        );
    }
}

#[tokio::test]
async fn guards_differ_in_whether_they_stop_a_strict_shell() {
    for (script, expected) in [
        ("dir=a; ls $dir", Use::None),
        (r#"[ -z "${dir:-}" ] || ls $dir"#, Use::Guarded),
        (r#"set +u; [ -z "$dir" ] || ls $dir"#, Use::Guarded),
        ("#!/bin/sh\r\nif [ \"$dir\" ]; then\r\n ls $dir\r\nfi\r\n", Use::Tested),
        ("ls ${dir:?}", Use::Required),
        ("echo 'root $dir;' | envsubst", Use::Unguarded),
        ("echo 'root $dir;' | envsubst '$port'", Use::None),
    ] {
        assert_eq!(examine(script, "dir").await.if_unset, expected, "{script}");
    }
}

#[tokio::test]
async fn quoted_text_is_read_unless_no_command_could_run_it() {
    for script in [
        r#"python3 -c 'import os; os.system("rm /srv/$host")'"#,
        "git submodule foreach 'rm /srv/$host'",
        "docker compose -f - up <<'EOF'\nvolumes: [\"/srv/${host}:/data\"]\nEOF",
        "echo 'all:; rm /srv/${host}' >Makefile; make",
        "echo 'rm /srv/$host' | sudo -E -s",
    ] {
        assert_eq!(examine(script, "host").await.if_empty, Use::Unguarded, "{script}");
    }
    for rest in [
        ">site.conf; nginx -t && systemctl reload nginx",
        "| sudo -n -u www tee site.conf; sudo /usr/sbin/nginx -s reload",
        "| sed 's/a/b/' >site.conf; kill -HUP \"$(cat nginx.pid)\"",
        ">site.conf; docker exec proxy nginx -s reload",
    ] {
        let script = format!("echo 'proxy_set_header Host $host;' {rest}");
        assert_eq!(examine(&script, "host").await.if_empty, Use::None, "{script}");
    }
}

#[tokio::test]
async fn a_default_is_a_value_that_the_environment_would_replace() {
    for (script, expected) in [
        ("ls ${dir:-/tmp}", true),
        ("dir=${dir-$HOME}", true),
        (r#": "${dir:=/tmp}""#, true),
        (r#"if [ -z "$dir" ]; then dir=/tmp; fi"#, true),
        (r#"if [ -n "$dir" ]; then d=$dir; else d=/tmp; fi"#, true),
        (r#"d=/tmp; [ -z "${dir:-}" ] || d="$dir""#, true),
        (r#"[ -n "$dir" ] || exit; d=$dir; d=$d/a"#, false),
        ("echo 'ls ${dir:-/tmp}' | sh", true),
        ("ls ${dir:-/tmp}; fi", true),
        ("#!/usr/bin/python3\nos.environ.get('dir', '/tmp')", true),
        ("#!/usr/bin/perl\nprint $ENV{dir} // '/tmp'", true),
        ("#!/usr/bin/python3\nos.getenv('dir', '')", false),
        ("ls $dir ${dir:-} ${dirs:-/tmp} '${dir:-/tmp}'", false),
        ("dir=$1; ls ${dir:-/tmp}", false),
        (r#"[ -n "$dir" ] && dir=/srv/$dir"#, false),
    ] {
        assert_eq!(examine(script, "dir").await.has_default, expected, "{script}");
    }
}

#[tokio::test]
async fn a_script_that_the_parser_cannot_read_is_searched() {
    for script in [
        "ls $dir; fi",
        "ls $dir 99999999999>file",
        "ls ${dir;x}",
        "cat <<EOF >${dir}/conf\ntext\nEOF\n",
        "#!/usr/bin/python3\nos.environ['dir']",
    ] {
        let usage = examine(script, "dir").await;
        assert!(usage.is_guessed, "{script}");
        assert_eq!(usage.if_unset, Use::Unguarded, "{script}");
    }
}
