//! Keeps a script from running without a result that it uses. In a shell, `rm -rf /srv/$release` would go on with an empty text.

use std::collections::BTreeMap;

use rscaler_model::{Argument, Arguments, Parameter};
use rscaler_shell::{Usage, Use, examine, examine_shell};
use rscaler_ssh::exec::Request;
use rscaler_state::StepResult;

use crate::variables::ResultRules;

/// Why a script must not run.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ResultError {
    #[error("{}. If that is fine, read it as `${{NAME:-}}`", describe_empty(.name))]
    Empty { name: String },
    /// The result has no value, for a reason that the state gives.
    #[error("{reason}")]
    Absent { reason: String },
}

/// The results of earlier steps that have no value.
#[derive(Default)]
pub(super) struct Missing {
    /// The results that have no value, each with the reason.
    absent: Vec<(String, String)>,
    /// The results whose steps printed nothing.
    empty: Vec<String>,
}

impl Missing {
    /// Splits `results` into the values that exist and the results that are missing.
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
    /// The script is strict, and reads an empty result without a test.
    pub(super) async fn check_empty(
        &self,
        request: &Request,
        is_given: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>, ResultError> {
        let mut warnings = Vec::new();
        for name in &self.empty {
            if is_given(name) {
                continue;
            }
            let usage = examine(&request.script, name).await;
            if usage.if_empty < Use::Required {
                continue;
            }
            if request.is_strict {
                return Err(ResultError::Empty { name: name.clone() });
            }
            warnings.push(format!("warning: {}", describe_empty(name)));
        }
        Ok(warnings)
    }

    /// Returns a warning for each result that the script names and runs without. The default of a parameter stands in for it.
    ///
    /// # Errors
    /// Why a result that the script needs has no value.
    pub(super) async fn check(
        &self,
        request: &mut Request,
        rules: &ResultRules,
    ) -> Result<Vec<String>, ResultError> {
        let mut warnings = Vec::new();
        for (name, why) in &self.absent {
            if request.env.iter().any(|(set, _)| set == name) {
                continue;
            }
            let mut usages = vec![examine(&request.script, name).await];
            for argument in &request.args {
                usages.push(examine_shell(argument, name).await);
            }
            if usages.iter().any(|usage| is_refused(*usage, rules)) {
                return Err(ResultError::Absent { reason: why.clone() });
            }
            if usages.iter().all(|usage| usage.if_unset == Use::None) {
                continue;
            }
            warnings.push(rules.warning_of_missing(name, why));
            request.env.extend(rules.defaults.get(name).map(|default| (name.clone(), default.clone())));
        }
        Ok(warnings)
    }
}

fn describe_empty(name: &str) -> String {
    format!("the result `{name}` is empty, because its step has printed nothing")
}

/// Whether a script must not run without a result that it uses in this way.
fn is_refused(usage: Usage, rules: &ResultRules) -> bool {
    if rules.is_job {
        // A job trusts a guard only if the script was parsed, and the guard also works with `set -u`.
        return usage.if_unset >= if usage.is_guessed { Use::Guarded } else { Use::Tested };
    }
    !rules.runs_without_results && usage.if_unset >= Use::Required
}

/// Warns of empty parameters that a strict script reads. The API refuses such a start, but a stored schedule or trigger can still make one.
pub(super) async fn empty_parameters(
    request: &Request,
    parameters: &[Parameter],
    given: &Arguments,
) -> Vec<String> {
    let mut warnings = Vec::new();
    for Parameter { name, default, .. } in parameters {
        let is_empty = matches!(given.get(name), Some(Argument::Text(text)) if text.is_empty());
        if request.is_strict && is_empty && default.is_none() {
            let usage = examine(&request.script, name).await;
            if usage.if_empty == Use::Unguarded {
                warnings.push(format!("warning: the script reads the parameter `{name}`, which is empty"));
            }
        }
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a check leads to: the number of warnings, or `None` for a refusal.
    fn warnings(result: Result<Vec<String>, ResultError>) -> Option<usize> {
        result.ok().map(|warnings| warnings.len())
    }

    #[tokio::test]
    async fn an_empty_result_stops_a_strict_script_that_does_not_expect_it_and_warns_others() {
        let (_, missing) = Missing::split([("dir".to_string(), Ok(String::new()))].into());
        for (script, is_strict, expected) in [
            ("ls /srv/$dir", true, None),
            ("ls /srv/$dir", false, Some(1)),
            ("tail -n +$(($dir + 1))", true, None),
            ("tail -n +$((dir + 1))", true, None),
            (r#"[ -n "$dir" ] && echo a | grep "$dir""#, true, Some(0)),
            ("echo ${dir:-} '$dir'", true, Some(0)),
        ] {
            let request = Request { is_strict, ..Request::new(script) };
            assert_eq!(warnings(missing.check_empty(&request, |_| false).await), expected, "{script}");
        }
    }

    #[tokio::test]
    async fn a_missing_result_stops_more_scripts_in_a_job_than_elsewhere() {
        let missing = Missing::split([("dir".to_string(), Err("step 1 has failed".to_string()))].into()).1;
        for (script, in_job, elsewhere) in [
            ("ls /srv/${dir:?}", None, None),
            (r#"[ -z "$dir" ] || ls /srv/$dir"#, None, Some(1)),
            (r#"[ -z "${dir:-}" ] || ls /srv/$dir"#, Some(1), Some(1)),
            ("#!/usr/bin/python3\nos.getenv('dir', 'a')", None, Some(1)),
            ("echo $((dir + 1))", None, None),
            ("echo '$dir'", Some(0), Some(0)),
        ] {
            for (is_job, expected) in [(true, in_job), (false, elsewhere)] {
                let rules = ResultRules { is_job, runs_without_results: false, defaults: BTreeMap::new() };
                assert_eq!(
                    warnings(missing.check(&mut Request::new(script), &rules).await),
                    expected,
                    "{script}"
                );
            }
        }
    }

    #[tokio::test]
    async fn a_step_that_cleans_up_runs_without_a_result_and_gets_the_default() {
        let missing = Missing::split([("dir".to_string(), Err("step 1 has failed".to_string()))].into()).1;
        let mut request = Request::new("rm -rf /srv/$dir".to_string());
        let defaults = BTreeMap::from([("dir".to_string(), "tmp".to_string())]);
        let mut rules = ResultRules { is_job: false, runs_without_results: false, defaults };
        assert_eq!(missing.check(&mut request, &rules).await.unwrap_err().to_string(), "step 1 has failed");

        rules.runs_without_results = true;
        let warning = "warning: step 1 has failed; this step gets the default of `dir` instead".to_string();
        assert_eq!(missing.check(&mut request, &rules).await, Ok(vec![warning]));
        assert_eq!(request.env, [("dir".to_string(), "tmp".to_string())]);
    }
}
