//! Steps that hold their action: a script, a condition or a reboot.

use std::time::Duration;

use rscaler_model::{
    Action, ActionKind, CommandAction, Parameter, RebootAction, ScriptOptions, VerifyAction, measures,
};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use super::Step;
use crate::objects::counter::query::expression_error;
use crate::{Argument, FieldError};

const IF_REQUIRED: &str = "if-required";

/// As whom a script runs: `true` for root, `false` for the user that logs in, or the name of a user.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "write `true`, or the name of a user such as `postgres`")]
pub enum Sudo {
    /// Whether it runs as root.
    Root(bool),
    /// The name of a user.
    User(String),
}

/// Which hosts a step reboots.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reboot {
    /// All its hosts.
    Always,
    /// Those that ask for it.
    IfRequired,
}

impl Serialize for Reboot {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Reboot::Always => serializer.serialize_bool(true),
            Reboot::IfRequired => serializer.serialize_str(IF_REQUIRED),
        }
    }
}

impl<'de> Deserialize<'de> for Reboot {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Reboot, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::Bool(true) => Ok(Reboot::Always),
            Value::String(text) if text == IF_REQUIRED => Ok(Reboot::IfRequired),
            _ => Err(D::Error::custom("write `true`, or `if-required` for the hosts that ask for a reboot")),
        }
    }
}

impl PartialSchema for Reboot {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(ObjectBuilder::new().schema_type(Type::Boolean).enum_values(Some([true])))
            .item(ObjectBuilder::new().schema_type(Type::String).enum_values(Some([IF_REQUIRED])))
            .description(Some(
                "Which hosts a step reboots: all (`true`), or those that ask for it (`if-required`).",
            ))
            .into()
    }
}

impl ToSchema for Reboot {}

impl Step {
    /// Returns the action that is written inside the step, or `None` if the step names a stored action.
    pub(super) fn inline_action(
        &self,
        parameters: &[crate::Parameter],
    ) -> Result<Option<Action>, FieldError> {
        self.check_fields()?;
        let kind = if let Some(script) = &self.script {
            return Ok(Some(self.script_action(script.clone().into())));
        } else if let Some(expression) = self.verify.clone() {
            check_condition("/verify", &text_to_check(&expression, parameters))?;
            if let Some(requests) = &self.requests {
                check_requests(&text_to_check(requests, parameters))?;
            }
            let mut conditions = self.verify.iter().chain(&self.requests);
            ActionKind::Verify(VerifyAction {
                expression,
                takes_numbers: conditions.clone().any(|condition| takes_numbers(condition, parameters)),
                names_measures: conditions.any(|condition| measures::in_condition(condition) != *condition),
                hold: self.hold.map_or(Duration::ZERO, Into::into),
                is_strict: self.strict.unwrap_or(self.requests.is_some()),
                requests: self.requests.clone(),
            })
        } else if let Some(reboot) = self.reboot {
            ActionKind::Reboot(RebootAction { only_if_required: reboot == Reboot::IfRequired })
        } else {
            return Ok(None);
        };
        Ok(Some(Action::of(kind)))
    }

    fn check_fields(&self) -> Result<(), FieldError> {
        let kinds = [
            ("action", self.action.is_some()),
            ("script", self.script.is_some()),
            ("verify", self.verify.is_some()),
            ("reboot", self.reboot.is_some()),
        ];
        let mut given = kinds.into_iter().filter(|(_, is_given)| *is_given).map(|(field, _)| field);
        let Some(kind) = given.next() else {
            return Err(FieldError::new(
                "/action",
                "a step needs one of `script`, `action`, `verify` and `reboot`",
            ));
        };
        let takes_values = matches!(kind, "action" | "script");
        let (field, detail) = if let Some(other) = given.next() {
            (other, format!("a step does one thing: give `{kind}` and `{other}` a step each"))
        } else if self.sudo.is_some() && kind == "action" {
            ("sudo", "this is for a step with `script`; an action has a `sudo` of its own".to_string())
        } else if self.sudo.is_some() && kind != "script" {
            ("sudo", "this is for a step with `script`; a reboot uses sudo by itself".to_string())
        } else if self.hold.is_some() && kind != "verify" {
            ("for", "this is for a step with `verify`; `timeout` limits how long a step may take".to_string())
        } else if self.strict == Some(true) && kind != "verify" {
            ("strict", "this is for a step with `verify`".to_string())
        } else if self.requests.is_some() && (kind != "verify" || self.strict == Some(false)) {
            ("requests", "this is for a strict `verify`".to_string())
        } else if self.hold.zip(self.timeout).is_some_and(|(hold, timeout)| timeout.0 <= hold.0) {
            (
                "timeout",
                "the condition could never pass: give a `timeout` that is longer than `for`".to_string(),
            )
        } else if !takes_values && !self.with.is_empty() {
            ("with", format!("a step with `{kind}` takes no values"))
        } else if !takes_values && self.result.is_some() {
            ("result", format!("a step with `{kind}` has no result"))
        } else {
            return Ok(());
        };
        Err(FieldError::new(format!("/{field}"), detail))
    }

    fn script_action(&self, script: rscaler_model::Value) -> Action {
        let user = if let Some(Sudo::User(user)) = &self.sudo { Some(user.clone()) } else { None };
        let sudo = user.is_some() || self.sudo == Some(Sudo::Root(true));
        Action {
            timeout: Action::SCRIPT_TIMEOUT,
            parameters: self.with.iter().map(parameter_for).collect(),
            script: ScriptOptions { is_inline: true, user, ..ScriptOptions::default() },
            ..Action::of(ActionKind::Command(CommandAction { sudo, ..CommandAction::of(script) }))
        }
    }

    /// Builds a step that contains this action. This is the reverse of [`Step::inline_action`].
    pub(super) fn holding(action: &Action) -> Step {
        match &action.kind {
            ActionKind::Command(command) => Step {
                script: Some((&command.script).into()),
                sudo: action.script.user.clone().map(Sudo::User).or(command.sudo.then_some(Sudo::Root(true))),
                ..Step::default()
            },
            ActionKind::Verify(VerifyAction { expression, hold, is_strict, requests, .. }) => Step {
                verify: Some(expression.clone()),
                hold: (!hold.is_zero()).then(|| (*hold).into()),
                strict: is_strict.then_some(true),
                requests: requests.clone(),
                ..Step::default()
            },
            ActionKind::Reboot(reboot) => {
                let reboot = if reboot.only_if_required { Reboot::IfRequired } else { Reboot::Always };
                Step { reboot: Some(reboot), ..Step::default() }
            }
            _ => Step::default(),
        }
    }
}

/// Returns the condition as it is validated. The values of parameters are known only when a run starts, so examples replace them.
fn text_to_check(condition: &str, parameters: &[crate::Parameter]) -> String {
    if takes_numbers(condition, parameters) {
        with_examples(condition, parameters)
    } else {
        condition.to_string()
    }
}

fn takes_numbers(condition: &str, parameters: &[crate::Parameter]) -> bool {
    with_examples(condition, parameters) != measures::in_condition(condition)
}

/// Puts `1` in place of each parameter that is not secret. Any number shows whether the rest is valid.
fn with_examples(condition: &str, parameters: &[crate::Parameter]) -> String {
    let filled = measures::with_numbers(&measures::in_condition(condition), |name| {
        parameters
            .iter()
            .any(|parameter| parameter.name == name && !parameter.secret)
            .then(|| "1".to_string())
    });
    filled.unwrap_or_default()
}

fn parameter_for((name, value): (&String, &Argument)) -> Parameter {
    Parameter { name: name.clone(), secret: !matches!(value, Argument::Text(_)), ..Parameter::default() }
}

fn check_condition(pointer: &str, expression: &str) -> Result<(), FieldError> {
    if let Some(detail) = measures::unknown_in_condition(expression) {
        return Err(FieldError::new(pointer, detail));
    }
    let expression = &measures::in_condition(expression);
    // Accept any parameter here, because only the job knows which ones exist.
    let example = rscaler_promql::with_values(expression, |_| Some(Ok("value".to_string())));
    expression_error(pointer, example.as_deref().unwrap_or(expression)).map_or(Ok(()), Err)
}

/// Validates the expression in `requests`, and refuses one that reads no metric. `requests: 20` is valid PromQL, but every idle host would
/// pass it.
fn check_requests(expression: &str) -> Result<(), FieldError> {
    if rscaler_promql::Query::parse(expression).is_ok_and(|query| query.inputs().selectors.is_empty()) {
        let detail = "give a condition on a metric, such as `sum(increase(http_requests_total[5m])) >= 20`";
        return Err(FieldError::new("/requests", detail));
    }
    check_condition("/requests", expression)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_is_no_condition_on_requests() {
        assert!(super::check_requests("20").is_err());
        assert!(super::check_requests(r#"increase(hits_total{version="$version"}[5m]) >= 20"#).is_ok());
    }
}
