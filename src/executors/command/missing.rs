//! Keeps a script from running without a result that it uses. In a shell, `rm -rf /srv/$release` would go on with an empty text.

use std::collections::BTreeMap;

use rscaler_model::variable_use::{Use, use_in, use_in_shell};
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
                Use::Guarded | Use::Tested if rules.is_job => return Err(why.clone()),
                Use::Unguarded if !rules.runs_without_results => return Err(why.clone()),
                Use::Guarded | Use::Tested | Use::Unguarded => {
                    warnings.push(rules.warning_of_missing(name, why))
                }
            }
            request.env.extend(rules.defaults.get(name).map(|default| (name.clone(), default.clone())));
        }
        Ok(warnings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
