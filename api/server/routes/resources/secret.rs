//! Encrypts the values of secrets, and erases their earlier values.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rscaler_access::right_to_change;
use rscaler_command::Command;
use rscaler_model::{Kind, Name, Object, Spec};

use super::convert::Prepared;
use crate::context::Context;
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_types::Problem;
use rscaler_types::Secret;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/secrets/{name}/erase", right_to_change(Kind::Secret), "Erases the earlier values of a secret", erase)
            .describe("A deleted or overwritten value is kept for a day, so that `POST /api/v1/undo` can bring it back. The present value stays.")
            .answers_nothing(204, "No earlier value is left."),
    ]
}

async fn erase(request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, Kind::Secret)?;
    let caller = request.caller()?;
    request.ctx.handle().linearize().await?;
    request.ctx.handle().read(|state| {
        let mut versions = state.holders_of_sealed_values(Kind::Secret, &name).peekable();
        versions.peek().ok_or_else(|| missing(Kind::Secret, &name))?;
        versions.try_for_each(|(_, version)| caller.may_own(state, &name, version))
    })?;
    request.submit(0, Command::EraseSecret(name)).await?;
    reply::no_content()
}

pub(super) fn prepare(
    ctx: &Context,
    name: &Name,
    secret: Secret,
    existing: Option<&Object>,
) -> Result<Prepared, Problem> {
    let present = existing.and_then(|object| object.spec.get::<rscaler_model::Secret>());
    let value = match (secret.value, secret.value_base64) {
        (Some(text), None) => text.into_bytes(),
        (None, Some(base64)) => {
            let compact: String = base64.split_ascii_whitespace().collect();
            // The error of the decoder is not included, because it would quote a part of the secret.
            STANDARD.decode(compact).map_err(|_| Problem::field("/value_base64", "this is not base64"))?
        }
        (Some(_), Some(_)) => {
            return Err(Problem::field("/value_base64", "give `value` or `value_base64`, not both"));
        }
        (None, None) => match present {
            Some(present) => {
                return Ok(Prepared {
                    spec: Spec::Secret(present.clone()),
                    keeps: true,
                    token: None,
                    warnings: Vec::new(),
                });
            }
            None => return Err(Problem::field("/value", "a new secret needs its value")),
        },
    };
    let warnings = Vec::from_iter(value.is_empty().then(|| format!("secret `{name}` is empty")));
    let path = rscaler_model::Secret::path(name);
    let keyring = ctx.handle().keyring();
    // If the value is unchanged, keep the stored ciphertext. Encrypting it again would look like a change.
    if let Some(present) = present
        && keyring.open(&path, &present.sealed).is_ok_and(|open| *open == *value)
    {
        return Ok(Prepared { spec: Spec::Secret(present.clone()), keeps: true, token: None, warnings });
    }
    // Refuse to replace a secret with an empty value. Most likely a variable was not set.
    if value.is_empty() && present.is_some() {
        return Err(Problem::field(
            "/value",
            "this is empty, and would replace the present value: delete the secret instead",
        ));
    }
    let sealed = keyring.seal(&path, &value).map_err(|error| Problem::internal(&error))?;
    Ok(Prepared { spec: Spec::Secret(rscaler_model::Secret { sealed }), keeps: false, token: None, warnings })
}
