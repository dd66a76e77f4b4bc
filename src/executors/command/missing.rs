//! Keeps a script from running without a result that it uses. In a shell, `rm -rf /srv/$release` would go on with an empty text.

use std::collections::BTreeMap;

use rscaler_ssh::exec::Request;
use rscaler_state::StepResult;

/// The results of earlier steps that have no value, each with the reason.
pub(super) struct Missing(Vec<(String, String)>);

impl Missing {
    /// The results that have a value, and the others.
    pub(super) fn split(results: BTreeMap<String, StepResult>) -> (BTreeMap<String, String>, Missing) {
        let (mut values, mut missing) = (BTreeMap::new(), Vec::new());
        for (name, result) in results {
            match result {
                Ok(value) => _ = values.insert(name, value),
                Err(why) => missing.push((name, why)),
            }
        }
        (values, Missing(missing))
    }

    /// # Errors
    /// Why a result that the script names has no value.
    pub(super) fn check(&self, request: &Request) -> Result<(), String> {
        let is_unset = |name: &String| request.env.iter().all(|(set, _)| set != name);
        let is_used =
            |name: &String| uses(&request.script, name) || request.args.iter().any(|it| expands(it, name));
        self.0
            .iter()
            .find(|(name, _)| is_unset(name) && is_used(name))
            .map_or(Ok(()), |(_, why)| Err(why.clone()))
    }
}

fn uses(script: &str, name: &str) -> bool {
    let interpreter = script.lines().next().filter(|line| line.starts_with("#!"));
    let is_shell = interpreter.is_none_or(|line| line.split([' ', '/']).any(|word| word.ends_with("sh")));
    if is_shell { expands(script, name) } else { words(script, name).next().is_some() }
}

/// Whether a shell would read the variable. With `${name:-text}` and its like, the script provides for a missing value.
fn expands(script: &str, name: &str) -> bool {
    words(script, name).any(|(before, after)| {
        let provides = after.strip_prefix(':').unwrap_or(after).starts_with(['-', '+', '=']);
        before.ends_with('$') || (before.ends_with("${") || before.ends_with("${#")) && !provides
    })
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
        for (script, is_used) in [
            ("rm -rf /srv/$release", true),
            ("#!/usr/bin/env bash\ncd \"${release%.*}\"", true),
            ("#!/usr/bin/python3\nos.environ.get('release')", true),
            ("echo the release has failed; echo $release_notes", false),
            ("#!/bin/bash -e\necho release ${release:-none} ${release+set}", false),
        ] {
            assert_eq!(uses(script, "release"), is_used, "{script}");
        }
    }
}
