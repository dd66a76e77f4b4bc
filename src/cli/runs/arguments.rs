//! Values for the parameters of an action: those of `--with`, and those that the person is asked for.

use std::io::{IsTerminal, Write};

use anyhow::{Context, bail};
use rscaler_types::{Argument, Arguments, Name, Parameter};

use crate::failure::Failure;
use crate::output::printable;
use crate::prompt;
use crate::repeated::{self, Winner};

/// Reads the value of `--with`. A name alone stands for the environment variable of that name, which other users can't see.
pub(crate) fn parse(text: &str) -> anyhow::Result<(String, String)> {
    match text.split_once('=') {
        Some((name, value)) => Ok((name.to_string(), value.to_string())),
        None => match std::env::var(text) {
            Ok(value) => Ok((text.to_string(), value)),
            Err(_) => bail!("write NAME=VALUE, or the NAME of an environment variable that is set"),
        },
    }
}

/// Reads the value of `--with-secret`.
pub(crate) fn parse_secret(text: &str) -> anyhow::Result<(String, Name)> {
    let parsed =
        text.split_once('=').and_then(|(name, secret)| Some((name.to_string(), Name::new(secret).ok()?)));
    parsed.context("write the parameter and the name of a stored secret, such as password=web-db")
}

/// Like [`complete`], with the stored secrets of `--with-secret`.
pub(crate) fn complete_with_secrets(
    given: Vec<(String, String)>,
    secrets: Vec<(String, Name)>,
    parameters: &[Parameter],
) -> Result<Arguments, Failure> {
    let mut with = complete(
        given,
        parameters.iter().filter(|parameter| secrets.iter().all(|(name, _)| *name != parameter.name)),
    )?;
    with.extend(secrets.into_iter().map(|(name, secret)| (name, Argument::Secret(secret))));
    Ok(with)
}

/// Asks the user for the required parameters that are not `given`, and adds their values. Without a terminal it asks nothing, and the API
/// reports what is missing.
pub(crate) fn complete<'a>(
    given: Vec<(String, String)>,
    parameters: impl IntoIterator<Item = &'a Parameter>,
) -> Result<Arguments, Failure> {
    repeated::warn("--with", &given, Winner::Last);
    let mut with: Arguments = given.into_iter().map(|(name, value)| (name, Argument::Text(value))).collect();
    for parameter in parameters.into_iter().map(|parameter| rscaler_model::Parameter::from(parameter.clone()))
    {
        if parameter.is_needed() && !with.contains_key(&parameter.name) && std::io::stdin().is_terminal() {
            with.insert(parameter.name.clone(), Argument::Text(ask(&parameter)?));
        }
    }
    Ok(with)
}

fn ask(parameter: &rscaler_model::Parameter) -> Result<String, Failure> {
    let mut question = parameter.name.clone();
    if !parameter.description.is_empty() {
        question += &format!(" ({})", parameter.description);
    }
    if !parameter.choices.is_empty() {
        question += &format!(" [{}]", parameter.choices.join(", "));
    }
    let question = printable(&question);
    loop {
        let answer = if parameter.secret {
            prompt::secret_line(&question)?
        } else {
            eprint!("{question}: ");
            std::io::stderr().flush()?;
            std::io::stdin().lines().next().transpose()?.unwrap_or_default()
        };
        match parameter.accept(&answer) {
            Ok(()) => return Ok(answer),
            Err(_) if answer.is_empty() => return Err(Failure::Failed("nothing done".to_string())),
            Err(why) => eprintln!("{}", printable(&why)),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_stored_secret_is_sent_as_a_reference() {
        let with =
            complete_with_secrets(Vec::new(), vec![parse_secret("password=web-db").unwrap()], &[]).unwrap();
        assert_eq!(with["password"], Argument::Secret(Name::new("web-db").unwrap()));
    }
}
