//! Keeps a script from running without a result that it uses. In a shell, `rm -rf /srv/$release` would go on with an empty text.

mod shell;

use std::collections::BTreeMap;

use rscaler_ssh::exec::Request;
use rscaler_state::StepResult;

use crate::variables::ResultRules;

/// The results of earlier steps that have no value.
#[derive(Default)]
pub(super) struct Missing {
    /// Each with the reason.
    absent: Vec<(String, String)>,
    /// Their steps have printed nothing.
    empty: Vec<String>,
}

/// What the text of a script shows of its use of a variable.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Use {
    None,
    /// It names the variable, but reads it only where it has tested or set it.
    Guarded,
    Unguarded,
}

impl Missing {
    /// The results that have a value, and the others.
    pub(super) fn split(results: BTreeMap<String, StepResult>) -> (BTreeMap<String, String>, Missing) {
        let mut values = BTreeMap::new();
        let mut missing = Missing::default();
        for (name, result) in results {
            match result {
                Ok(value) => {
                    missing.empty.extend(value.is_empty().then(|| name.clone()));
                    values.insert(name, value);
                }
                Err(why) => missing.absent.push((name, why)),
            }
        }
        (values, missing)
    }

    /// Returns a warning for each empty result that the script reads without a test, unless another value `is_given` for it.
    ///
    /// # Errors
    /// The same for a strict script.
    pub(super) fn check_empty(
        &self,
        request: &Request,
        is_given: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>, String> {
        let read = self
            .empty
            .iter()
            .filter(|name| !is_given(name) && use_in(&request.script, name) == Use::Unguarded);
        let mut reasons =
            read.map(|name| format!("the result `{name}` is empty, because its step has printed nothing"));
        if !request.is_strict {
            return Ok(reasons.map(|reason| format!("warning: {reason}")).collect());
        }
        reasons.next().map_or(Ok(Vec::new()), |reason| {
            Err(format!("{reason}. If that is fine, read it as `${{NAME:-}}`"))
        })
    }

    /// Returns a warning for each result that the script names and runs without. The default of a parameter stands in for it.
    ///
    /// # Errors
    /// Why a result that the script needs has no value.
    pub(super) fn check(&self, request: &mut Request, rules: &ResultRules) -> Result<Vec<String>, String> {
        let mut warnings = Vec::new();
        for (name, why) in &self.absent {
            if request.env.iter().any(|(set, _)| set == name) {
                continue;
            }
            let in_args = request.args.iter().map(|arg| use_in_shell(arg, name));
            match in_args.fold(use_in(&request.script, name), Use::max) {
                Use::None => continue,
                // The text of a script can only suggest a guard. A job has `${name:-}` to be sure.
                Use::Guarded if rules.is_job => return Err(why.clone()),
                Use::Unguarded if !rules.runs_without_results => return Err(why.clone()),
                Use::Guarded | Use::Unguarded => warnings.push(rules.warning_of_missing(name, why)),
            }
            request.env.extend(rules.defaults.get(name).map(|default| (name.clone(), default.clone())));
        }
        Ok(warnings)
    }
}

fn use_in(script: &str, name: &str) -> Use {
    let interpreter = script.lines().next().filter(|line| line.starts_with("#!"));
    let is_shell = interpreter.is_none_or(|line| line.split([' ', '/']).any(|word| word.ends_with("sh")));
    if is_shell { use_in_shell(script, name) } else { use_in_program(script, name) }
}

fn use_in_shell(script: &str, name: &str) -> Use {
    match expands(script, name) {
        false => Use::None,
        true if shell::reads_unguarded(script, name) => Use::Unguarded,
        true => Use::Guarded,
    }
}

/// For other languages. A program reads a variable through something with `env` in its name, or through a shell.
fn use_in_program(script: &str, name: &str) -> Use {
    if words(script, name).next().is_none() {
        return Use::None;
    }
    let has_env = |text: &str| text.to_ascii_lowercase().contains("env");
    let may_have_alias = script.lines().skip(1).any(has_env);
    let mut is_tested = false;
    for (before, after) in mentions(script, name) {
        let bare = before.trim_end_matches(['\'', '"', ' ']);
        let is_key = before.ends_with(['\'', '"', '{', '.']) && (has_env(before) || has_env(after))
            || bare.ends_with("ENV{")
            || may_have_alias && before.ends_with(['\'', '"']) && bare.ends_with("get(");
        // Without the variable, Python fails at an index.
        let is_index = bare.ends_with("environ[");
        if is_key && is_optional_lookup(script, before, after) {
            is_tested = true;
        } else if is_key && !(is_tested && is_index) || is_expansion(before, after) {
            return Use::Unguarded;
        }
    }
    Use::Guarded
}

/// Whether a program looks the variable up with a default or in a condition, or later tests what it has got.
fn is_optional_lookup(script: &str, before: &str, after: &str) -> bool {
    let before = before.trim_start().trim_end_matches(['\'', '"']);
    let after = after.trim_start_matches(['\'', '"']);
    if after.starts_with(" in ") || after.starts_with(" not in ") {
        return true;
    }
    if !before.ends_with("get(") && !before.ends_with("getenv(") {
        return false;
    }
    let is_tested = |(variable, _): (&str, &str)| {
        let is_condition = |before: &str| before.ends_with("if ") || before.ends_with("if not ");
        words(script, variable.trim()).any(|(before, _)| is_condition(before))
    };
    after.starts_with(',')
        || after.starts_with(") or ")
        || before.starts_with("if ")
        || before.split_once('=').is_some_and(is_tested)
}

/// Whether a shell would read the variable.
fn expands(script: &str, name: &str) -> bool {
    words(script, name).any(|(before, after)| is_expansion(before, after))
}

/// With `${name:-text}` and its like, the script provides for a missing value.
fn is_expansion(before: &str, after: &str) -> bool {
    let provides = after.strip_prefix(':').unwrap_or(after).starts_with(['-', '+', '=']);
    before.ends_with('$') || (before.ends_with("${") || before.ends_with("${#")) && !provides
}

/// Like [`words`], with only the text of the same line, and without lines that are comments.
fn mentions<'a>(script: &'a str, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let lines = script.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(move |line| words(line, name))
}

/// The text before and after each place where `name` is a whole word.
fn words<'a>(script: &'a str, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let is_inner = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let places = script.match_indices(name).map(|(at, name)| (&script[..at], &script[at + name.len()..]));
    places.filter(move |(before, after)| !before.ends_with(is_inner) && !after.starts_with(is_inner))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_uses_a_result_if_it_reads_it_without_a_default() {
        for (script, expected) in [
            ("rm -rf /srv/$release", Use::Unguarded),
            ("#!/usr/bin/env bash\ncd \"${release%.*}\"", Use::Unguarded),
            ("#!/usr/bin/python3\nos.environ.get('release')", Use::Unguarded),
            ("#!/usr/bin/perl\nunlink $ENV{release};", Use::Unguarded),
            ("#!/usr/bin/perl\nunlink $ENV{ release };", Use::Unguarded),
            ("#!/usr/bin/python3\ne = os.environ\nremove(e.get('release'))", Use::Unguarded),
            ("#!/usr/bin/python3\nprint(os.getenv('release', ''))\nos.system('rm $release')", Use::Unguarded),
            ("echo the release has failed; echo $release_notes", Use::None),
            ("#!/bin/bash -e\necho release ${release:-none} ${release+set}", Use::None),
        ] {
            assert_eq!(use_in(script, "release"), expected, "{script}");
        }
    }

    #[test]
    fn a_script_may_test_or_set_a_result_before_it_reads_it() {
        for guard in [
            r#"if [ -n "$dir" ]; then"#,
            r#"[ -z $dir ] && exit"#,
            "if [ -z \"$dir\" ]; then\n  echo 'none; fi' >&2 # it's gone\n  exit 1\nfi",
            r#"[ -n "$dir" ] || { echo none; exit 1; }"#,
            r#"if [ -f /flag ]; then dir=a; else dir="b c"; fi"#,
            r#"[ ! -d "${dir}" ] && exit"#,
            r#"[ -n "${dir:-}" ] || exit"#,
            r#"[[ -e /flag && -n $dir ]] || exit"#,
            r#"test "$dir" || exit"#,
            r#"if test -d "$dir"; then"#,
            r#"[ "$dir" = "" ] && exit"#,
            r#"[ -n "$dir" ] || dir=tmp"#,
            ": ${dir:=tmp}",
            "dir=${dir:-tmp}",
            "cd /; export dir=tmp",
            "for dir in a b; do",
            "ls | while read -r dir; do",
        ] {
            assert_eq!(use_in(&format!("{guard}\nrm -rf /srv/$dir"), "dir"), Use::Guarded, "{guard}");
        }
        for program in [
            "print('the dir is gone')",
            "# os.environ['dir']",
            "os.environ.get('dir', 'tmp')",
            "if 'dir' in os.environ: remove(os.environ['dir'])",
            "path = os.getenv('dir')\nif path: remove(path)",
        ] {
            assert_eq!(use_in(&format!("#!/usr/bin/python3\n{program}"), "dir"), Use::Guarded, "{program}");
        }
    }

    #[test]
    fn what_only_looks_like_a_guard_is_none() {
        for line in [
            "[ -n $dir ] || exit",
            r#"[ -d "/srv/$dir" ] || exit"#,
            r#"[ -d "$dir/cache" ] || exit"#,
            r#"[ "$dir" != keep ] || exit"#,
            r#"test -e /flag && rm -r "$dir""#,
            r#"# [ -n "$dir" ]"#,
            r#"[ -d "$dir" ] || mkdir -p "$dir""#,
            "dir=/srv/$dir",
            "curl -d dir=tmp localhost",
            r#"cd /srv/$dir; [ -n "$dir" ]"#,
            r#"if [ -n "$dir" ]; then date; fi"#,
            r#"if [ -n "$dir" ]; then date; else"#,
            r#"if [ -z "$dir" ]; then"#,
            r#"[ -n "$dir" ] && date"#,
            r#"[ -n "$dir" ] && exit"#,
            r#"[ -n "$dir" ] || { echo none; }"#,
            r#"[ -n "$dir" ] || (exit 1)"#,
            "if [ -f /flag ]; then dir=tmp; fi",
            "[ -f /flag ] && dir=tmp",
            "case $1 in a) dir=tmp ;; esac",
            "fail() {\n exit 1\n}",
            "fail(){ exit 1; }",
            "fail ()\n{\n exit 1\n}",
            "function fail {\n exit 1\n}",
            "function log() { return 0; }",
            "echo about to read dir",
            "cat > conf <<EOF\ndir=/opt\nEOF",
            "dir=/tmp true",
        ] {
            assert_eq!(use_in(&format!("{line}\nrm -rf /srv/$dir"), "dir"), Use::Unguarded, "{line}");
        }
    }

    #[test]
    fn an_empty_result_stops_a_strict_script_that_does_not_expect_it_and_warns_others() {
        let (_, missing) = Missing::split([("dir".to_string(), Ok(String::new()))].into());
        let check = |script: &str, is_strict| {
            missing.check_empty(&Request { is_strict, ..Request::new(script) }, |_| false)
        };
        assert!(check("rm -rf /srv/$dir", true).is_err());
        assert_eq!(check("rm -rf /srv/$dir", false).map(|warnings| warnings.len()), Ok(1));
        assert_eq!(check("[ -z \"$dir\" ] || rm -rf /srv/$dir", true), Ok(Vec::new()));
        assert_eq!(check("echo ${dir:-}", true), Ok(Vec::new()));
    }

    #[test]
    fn a_job_trusts_no_guard() {
        let missing = Missing::split([("dir".to_string(), Err("step 1 has failed".to_string()))].into()).1;
        for is_job in [false, true] {
            let mut request = Request::new("if [ -n \"$dir\" ]; then rm -rf /srv/$dir; fi".to_string());
            let rules = ResultRules { is_job, runs_without_results: false, defaults: BTreeMap::new() };
            assert_eq!(missing.check(&mut request, &rules).is_err(), is_job);
        }
    }

    #[test]
    fn a_step_that_cleans_up_runs_without_a_result_and_gets_the_default() {
        let missing = Missing::split([("dir".to_string(), Err("step 1 has failed".to_string()))].into()).1;
        let mut request = Request::new("rm -rf /srv/$dir".to_string());
        let defaults = BTreeMap::from([("dir".to_string(), "tmp".to_string())]);
        let mut rules = ResultRules { is_job: false, runs_without_results: false, defaults };
        assert_eq!(missing.check(&mut request, &rules), Err("step 1 has failed".to_string()));

        rules.runs_without_results = true;
        let warning = "warning: step 1 has failed; this step gets the default of `dir` instead".to_string();
        assert_eq!(missing.check(&mut request, &rules), Ok(vec![warning]));
        assert_eq!(request.env, [("dir".to_string(), "tmp".to_string())]);
    }
}
