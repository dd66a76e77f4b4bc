//! Parameters: values that an action asks for when it is run. Arguments are the values that a step gives for them.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

use crate::{Credential, Kind, ValidationErrors, stored};

/// Limit (Jobs): The number of parameters of one job or action.
pub const PARAMETERS_MAX: usize = 32;
/// Limit (Jobs): The number of `choices` of one parameter.
const CHOICES_MAX: usize = 100;
/// Limit (Jobs): The length of one of a parameter's `choices`.
const CHOICE_BYTES_MAX: usize = 255;
/// Limit (Jobs): The length of a parameter's `pattern`.
const PATTERN_BYTES_MAX: usize = 256;
/// A compiled pattern may have at most this many bytes. This limits the time that it takes to compile and to match it.
const COMPILED_BYTES_MAX: usize = 32 << 10;
/// Limit (Jobs): The size of a parameter's value.
const VALUE_BYTES_MAX: usize = 4 << 10;
/// Limit (Jobs): The total size of the parameter values of one step.
///
/// Each run stores them.
const ARGUMENTS_BYTES_MAX: usize = 16 << 10;

/// A value that an action asks for.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Parameter {
    /// The name of the parameter, and of the environment variable that holds its value.
    pub name: String,
    /// The text that people see when they are asked for a value.
    pub description: String,
    /// The value if a step gives none.
    pub default: Option<String>,
    /// The allowed values. If it is empty, all are allowed.
    pub choices: Vec<String>,
    /// A regular expression that the whole value must match.
    pub pattern: Option<String>,
    /// Whether it needs a value that is not empty.
    pub required: bool,
    /// Whether its value is sealed, and masked in output.
    pub secret: bool,
}

/// The value that a step gives for a parameter.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Argument {
    /// A plain value, which every viewer can read.
    Text(String),
    /// The value of a secret parameter. Sealed values occur only in runs, and are sealed for [`Parameter::sealed_path`].
    Hidden(Credential),
    /// The value was sealed, and has been erased because its run has ended.
    Erased,
}

/// Arguments by the names of their parameters.
pub type Arguments = BTreeMap<String, Argument>;

impl Parameter {
    /// The path that a value for this parameter is sealed for.
    pub fn sealed_path(name: &str) -> String {
        format!("run/{name}")
    }

    /// Checks a value. The error does not quote it, because it may be secret.
    ///
    /// # Errors
    /// A message that says which values are allowed.
    pub fn accept(&self, value: &str) -> Result<(), String> {
        let name = &self.name;
        if value.len() > VALUE_BYTES_MAX || value.contains('\0') {
            return Err(format!("`{name}` takes a text of at most 4 KiB, without NUL"));
        }
        if self.required && value.is_empty() {
            return Err(format!("`{name}` must not be empty"));
        }
        if !self.choices.is_empty() && !self.choices.iter().any(|choice| choice == value) {
            return Err(format!("`{name}` is one of: {}", self.choices.join(", ")));
        }
        match &self.pattern {
            Some(pattern) if !compile(pattern).map_err(|error| error.to_string())?.is_match(value) => {
                Err(format!("`{name}` must match `{pattern}`"))
            }
            _ => Ok(()),
        }
    }

    /// Validates the parameters of an action. `is_free` returns whether a name may be used for a variable.
    pub(crate) fn check_all(all: &[Parameter], is_free: fn(&str) -> bool, errors: &mut ValidationErrors) {
        errors.require(all.len() <= PARAMETERS_MAX, "/parameters", "at most 32 parameters");
        let mut names = BTreeSet::new();
        for (position, parameter) in all.iter().take(PARAMETERS_MAX).enumerate() {
            let at = |field: &str| format!("/parameters/{position}/{field}");
            let Parameter { name, description, default, choices, pattern, secret, .. } = parameter;
            let detail = "a variable's name such as `version`; those that the shell or rscaler sets, such as `PATH`, are reserved";
            errors.require(is_free(name), &at("name"), detail);
            errors.require(names.insert(name), &at("name"), "another parameter has this name");
            errors.require(description.len() <= 1024, &at("description"), "at most 1024 bytes");
            let fits =
                choices.len() <= CHOICES_MAX && choices.iter().all(|choice| choice.len() <= CHOICE_BYTES_MAX);
            errors.require(fits, &at("choices"), "at most 100 choices of 255 bytes");
            let detail = "every viewer could read it: a secret parameter has no default and no choices";
            errors.require(!secret || default.is_none(), &at("default"), detail);
            errors.require(!secret || choices.is_empty(), &at("choices"), detail);
            if let Some(Err(error)) = pattern.as_deref().map(compile) {
                errors.fail(&at("pattern"), error.to_string());
            } else if let Some(Err(why)) = default.as_deref().map(|default| parameter.accept(default)) {
                errors.fail(&at("default"), why);
            }
        }
    }

    /// Validates the arguments at `pointer` against `parameters`.
    pub fn check_arguments(
        parameters: &[&Parameter],
        with: &Arguments,
        pointer: &str,
        errors: &mut ValidationErrors,
    ) {
        if rscaler_codec::size_plain(with) > ARGUMENTS_BYTES_MAX {
            return errors.fail(pointer, "at most 16 KiB in all");
        }
        for name in with.keys().filter(|name| !parameters.iter().any(|parameter| parameter.name == **name)) {
            errors.fail(&format!("{pointer}/{name}"), Parameter::unknown(parameters, name));
        }
        for parameter in parameters {
            let name = &parameter.name;
            let checked = match (with.get(name), parameter.secret) {
                (None, _) if parameter.is_needed() => Err(format!("give a value for the parameter `{name}`")),
                (None, _) | (Some(Argument::Hidden(_)), true) => Ok(()),
                (Some(Argument::Erased), _) => {
                    Err(format!("the secret `{name}` was not kept: give it again"))
                }
                (Some(Argument::Text(text)), false) => parameter.accept(text),
                (Some(Argument::Text(_)), true) => Err(format!(
                    "`{name}` is secret, and every viewer could read it here: write `{{secret: NAME}}`"
                )),
                (Some(Argument::Hidden(_)), false) => {
                    Err(format!("the parameter `{name}` needs `secret: true` for this"))
                }
            };
            if let Err(why) = checked {
                errors.fail(&format!("{pointer}/{name}"), why);
            }
        }
    }

    /// The message for an argument that none of `parameters` asks for.
    pub fn unknown(parameters: &[&Parameter], name: &str) -> String {
        Parameter::unknown_to(Kind::Action, parameters, name)
    }

    /// Returns the error message for an argument that matches none of the parameters of an object of this kind.
    pub fn unknown_to(kind: Kind, parameters: &[&Parameter], name: &str) -> String {
        let known: Vec<&str> = parameters.iter().map(|parameter| parameter.name.as_str()).collect();
        let known = if known.is_empty() { "none".to_string() } else { known.join(", ") };
        format!("the {kind} has no parameter `{name}`; it has: {known}")
    }

    /// Whether a step must give a value.
    pub fn is_needed(&self) -> bool {
        self.required && self.default.is_none()
    }
}

/// Why the `pattern` of a parameter can't be used.
#[derive(Debug, thiserror::Error)]
enum PatternError {
    #[error("a pattern takes at most 256 bytes")]
    TooLong,
    #[error("this is no regular expression: {}", .0.to_string().lines().last().unwrap_or_default())]
    Invalid(regex_lite::Error),
}

/// Compiles a pattern so that it matches only a whole value.
fn compile(pattern: &str) -> Result<Regex, PatternError> {
    if pattern.len() > PATTERN_BYTES_MAX {
        return Err(PatternError::TooLong);
    }
    // It is compiled alone first, because `a)|(b` would break out of the anchors.
    build_regex(pattern)?;
    build_regex(&format!(r"\A(?:{pattern})\z"))
}

/// Uses `regex_lite`, because every peer runs this while it applies an entry, and `regex` takes milliseconds for a Unicode class.
fn build_regex(text: &str) -> Result<Regex, PatternError> {
    RegexBuilder::new(text).size_limit(COMPILED_BYTES_MAX).build().map_err(PatternError::Invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_the_whole_value() {
        let with = |pattern: &str| Parameter { pattern: Some(pattern.to_string()), ..Parameter::default() };
        for (pattern, value, fits) in [
            (r"\d+\.\d+", "1.4", true),
            (r"\d+\.\d+", "1.4; reboot", false),
            (r"\d+\.\d+", "1.4\n", false),
            ("a|b", "ab", false),
            ("a)|(b", "a; reboot", false),
            (r"\w{1,40}", "release_7", true),
            (".+", "grüß", true),
            ("[a-z0-9.-]{1,255}", "example.com", true),
            ("(a{100}){100}|b", "b", false),
        ] {
            assert_eq!(with(pattern).accept(value).is_ok(), fits, "{pattern} {value:?}");
        }
    }
}
