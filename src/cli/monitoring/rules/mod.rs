//! Rules in the files of Prometheus, and `trigger test -f`, which runs the test files of promtool without a control plane.

mod checks;
pub(crate) mod file;
mod replay;

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, anyhow, bail, ensure};
use serde::Serialize;
use serde_json::Value;
use wildmatch::WildMatch;

use self::checks::CheckResult;
use self::file::{duration, list, other_fields};
use crate::failure::{Done, Failure};
use crate::objects::sources::Sources;
use crate::output::{self, Format, coloured, printable};

const FILE_FIELDS: [&str; 5] =
    ["rule_files", "evaluation_interval", "group_eval_order", "fuzzy_compare", "tests"];

/// The result of one test file.
#[derive(Default, Serialize)]
struct Report {
    file: PathBuf,
    /// How many checks have passed.
    passed: usize,
    /// Each check that has failed, and each test that could not run, with its line.
    failures: Vec<String>,
}

/// Runs the test files and prints the results. Fails if any check fails.
pub(crate) fn test(format: Format, files: &[PathBuf]) -> Done {
    let mut reports = Vec::new();
    for path in files {
        let mut report = Report { file: path.clone(), ..Report::default() };
        if let Err(error) = test_file(path, &mut report) {
            report.failures.push(format!("{error:#}"));
        }
        if format == Format::Table {
            let word =
                if report.failures.is_empty() { coloured("ok    ", 32) } else { coloured("FAILED", 31) };
            output::print_line(&format!("{word}  {}", path.display()))?;
            for failure in &report.failures {
                output::print_line(&format!("  {}", printable(failure).replace('\n', "\n    ")))?;
            }
        }
        reports.push(report);
    }
    let passed: usize = reports.iter().map(|report| report.passed).sum();
    let failed: usize = reports.iter().map(|report| report.failures.len()).sum();
    match format {
        Format::Table => {
            output::print_line(&format!("{} passed, {failed} failed", output::counted(passed, "check")))?
        }
        _ => output::items(format, &reports, &[])?,
    }
    if failed > 0 && format == Format::Table {
        eprintln!(
            "As in Prometheus 3, a sample that is exactly 5 minutes old, or at the very start of a range, is not seen."
        );
    }
    if failed == 0 { Ok(()) } else { Err(Failure::Status(1)) }
}

fn test_file(path: &Path, report: &mut Report) -> anyhow::Result<()> {
    let sources = read_sources(&[path.to_path_buf()])?;
    let [document] = &sources.texts()[..] else {
        bail!("a test file has one document, with `rule_files` and `tests`");
    };
    if let Some(unknown) = other_fields(document, &FILE_FIELDS).first() {
        bail!("`{unknown}` is not a field of a test file; the fields are {}", FILE_FIELDS.join(", "));
    }
    let rules = read_rules(path, document)?;
    let interval_ms = duration(document, "evaluation_interval")?
        .map(|interval| interval.0.as_millis() as i64)
        .filter(|interval_ms| *interval_ms > 0)
        .unwrap_or(60_000);
    let tests = list(&document["tests"]).context("`tests` must be a list")?;
    for (position, test) in tests.iter().enumerate() {
        let place = |pointer: &str| sources.line(0, &format!("/tests/{position}{pointer}"));
        match checks::run(test, &rules, interval_ms) {
            Ok(results) => {
                for CheckResult { pointer, outcome } in results {
                    match outcome {
                        Ok(()) => report.passed += 1,
                        Err(error) => report.failures.push(format!("{}: {error:#}", place(&pointer))),
                    }
                }
            }
            Err(error) => report.failures.push(format!("{}: {error:#}", place(""))),
        }
    }
    Ok(())
}

/// Reads the rules in the `rule_files` of a test file, in the order in which they are evaluated.
fn read_rules(path: &Path, document: &Value) -> anyhow::Result<Vec<(rscaler_rules::Rule, file::Rule)>> {
    let mut paths = Vec::new();
    for pattern in name_list(document, "rule_files")? {
        let mut found = expand(&path.parent().unwrap_or(Path::new("")).join(pattern));
        if found.is_empty() {
            eprintln!("{}: warning: no file matches `{}`", path.display(), printable(pattern));
        }
        found.retain(|path| !paths.contains(path));
        paths.extend(found);
    }
    let mut files = file::read_with_documents(&read_sources(&paths)?);
    let unknown = files.rules.iter().find_map(|rule| {
        Some(format!("{}: `{}` is not a field of a group", rule.place, rule.ignored.first()?))
    });
    files.left_out.extend(unknown);
    ensure!(files.left_out.is_empty(), files.left_out.join("\n"));
    let order = name_list(document, "group_eval_order")?;
    files.rules.sort_by_key(|rule| order.iter().position(|name| *name == rule.group));
    let mut rules = Vec::new();
    for rule in files.rules {
        let parsed = rscaler_rules::Rule::new(rule.definition.clone())
            .map_err(|why| anyhow!("{}: {why}", rule.place))?;
        rules.push((parsed, rule));
    }
    Ok(rules)
}

fn read_sources(paths: &[PathBuf]) -> anyhow::Result<Sources> {
    Sources::read(paths).map_err(|failure| anyhow!(failure.message().unwrap_or_default()))
}

fn name_list<'a>(document: &'a Value, field: &str) -> anyhow::Result<Vec<&'a str>> {
    let names =
        list(&document[field]).and_then(|all| all.iter().map(Value::as_str).collect::<Option<Vec<_>>>());
    names.with_context(|| format!("`{field}` must be a list of names"))
}

/// The files that match a path with `*` and `?`, in the order of their names.
fn expand(pattern: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = pattern.components().fold(vec![PathBuf::new()], expand_component);
    found.retain(|path| path.is_file());
    found.sort();
    found
}

/// Appends `part` to each path. If it has wildcards, each entry of the directory that matches is appended instead.
fn expand_component(found: Vec<PathBuf>, part: Component<'_>) -> Vec<PathBuf> {
    let Some(wild) = part.as_os_str().to_str().filter(|text| text.contains(['*', '?'])).map(WildMatch::new)
    else {
        return found.into_iter().map(|path| path.join(part)).collect();
    };
    let entries = found.iter().flat_map(|dir| {
        let entries = std::fs::read_dir(Path::new(".").join(dir)).into_iter().flatten().flatten();
        entries
            .filter(|entry| wild.matches(&entry.file_name().to_string_lossy()))
            .map(|entry| dir.join(entry.file_name()))
    });
    entries.collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const RULES: &str = r#"
groups:
  - name: disks
    rules:
      - {record: "disk:percent", expr: disk * 100 > 90}
      - {record: "disk:percent", expr: disk * 100 <= 90}
      - {record: ahead, expr: disk offset -1m}
      - alert: Full
        expr: disk:percent > 90
        for: 1m
        keep_firing_for: 2m
        labels: {version: 1.10}
        annotations: {summary: "{{ $labels.mount }} is at {{ $value }} in {{ $externalLabels.site }}"}
---
{kind: trigger, name: many, expr: 'count(ALERTS{alertname="Full", alertstate="firing"}) > 0'}
"#;

    fn report(checks: &str) -> Report {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("disks.rules"), RULES).unwrap();
        let input = r#"input_series: [{series: 'disk{mount="/a"}', values: 0.5 0.95x1 stale _x90000000}]"#;
        let test = format!(
            "rule_files: ['*.rules', disks.rules]\ntests:\n  - external_labels: {{site: eu}}\n    {input}\n{checks}"
        );
        std::fs::write(dir.path().join("test.yml"), test).unwrap();
        let mut report = Report::default();
        test_file(&dir.path().join("test.yml"), &mut report).unwrap();
        report
    }

    #[test]
    fn rules_are_replayed_in_their_order_with_their_times() {
        let report = report(
            r#"    alert_rule_test:
      - {eval_time: 119s, alertname: Full}
      - &full {eval_time: 2m, alertname: Full, exp_alerts: [{exp_labels: {mount: /a, version: 1.10}, exp_annotations: {summary: /a is at 95 in eu}}]}
      - {<<: *full, eval_time: 4m}
      - {eval_time: 5m, alertname: Full, exp_alerts: []}
      - {eval_time: 2m, alertname: many, exp_alerts: [{}]}
    promql_expr_test:
      - {eval_time: 1m, expr: "disk:percent", exp_samples: [{labels: 'disk:percent{mount="/a"}', value: 95}]}
      - {eval_time: 3m, expr: "disk:percent"}
      - {eval_time: 0m, expr: "max(ahead) * 2000", exp_samples: [{labels: '{}', value: 1_000}]}
"#,
        );
        assert_eq!((report.passed, report.failures), (8, Vec::new()));
    }

    #[test]
    fn a_failure_has_its_line_and_both_sides() {
        let failures = report("    alert_rule_test:\n      - {eval_time: 2m, alertname: Full}\n      - {eval_time: 2m, alertname: Ful, exp_alerts: [{}]}").failures;
        assert!(
            failures[0].contains("test.yml:6: Full at 2m") && failures[0].contains("/a is at 95"),
            "{failures:?}"
        );
        assert!(failures[1].contains("no rule has this name"), "{failures:?}");
    }
}
