//! Prepares the values that a person gives for parameters. Secret ones must be sealed before they enter the log.

use rscaler_model::{Credential, Parameter};
use rscaler_util::encodings::Missing;

use crate::request::Request;
use rscaler_types::Problem;
use rscaler_types::{Argument, Arguments, FieldError};

/// Checks and converts `given`. An unknown name is refused here, because it may be the mistyped name of a secret parameter, whose value
/// must not enter the log.
pub(crate) fn prepare(
    request: &Request,
    parameters: &[Parameter],
    given: Arguments,
) -> Result<rscaler_model::Arguments, Problem> {
    let mut prepared = rscaler_model::Arguments::new();
    let mut errors = Vec::new();
    for (name, argument) in given {
        let named: Vec<&Parameter> = parameters.iter().filter(|parameter| parameter.name == name).collect();
        let checked = match &argument {
            _ if named.is_empty() => Err(Parameter::unknown(&parameters.iter().collect::<Vec<_>>(), &name)),
            Argument::Text(text) => named.iter().try_for_each(|parameter| parameter.accept(text)),
            Argument::Secret(secret) => {
                let caller = request.caller()?;
                request.ctx.handle().read(|state| caller.may_give(state, secret))?;
                let exists = request
                    .ctx
                    .handle()
                    .read(|state| state.object(rscaler_model::Kind::Secret, secret).is_some());
                if exists { Ok(()) } else { Err(Missing { kind: "secret", name: secret }.to_string()) }
            }
            Argument::Hidden => Err(format!("the secret `{name}` was not kept: give it again")),
        };
        if let Err(why) = checked {
            errors.push(FieldError::new(format!("/with/{name}"), why));
            continue;
        }
        let argument = match argument {
            Argument::Text(text) if named.iter().any(|parameter| parameter.secret) => {
                let sealed =
                    request.ctx.handle().keyring().seal(&Parameter::sealed_path(&name), text.as_bytes());
                rscaler_model::Argument::Hidden(Credential::Sealed(
                    sealed.map_err(|error| Problem::internal(&error))?,
                ))
            }
            other => other.into(),
        };
        prepared.insert(name, argument);
    }
    if errors.is_empty() { Ok(prepared) } else { Err(Problem::invalid(errors)) }
}
