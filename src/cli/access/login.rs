//! `login`, `logout`, `whoami`. A login exchanges a password for a token that expires, and keeps the token in a context.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Login, Span};

use super::credentials::read_password;
use crate::connection;
use crate::context;
use crate::context::Where;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Format, moment};
use crate::values;

#[derive(Args, Debug)]
pub struct LoginArgs {
    /// Name of the user; the password is asked for, or read from standard input
    user: String,
    /// How long the login is valid: 1m to 30d
    #[arg(long, default_value = "12h", value_name = "DURATION", value_parser = values::duration)]
    ttl: Span,
}

/// Runs `rscaler login`. It stores the token in the context that `--context` names. Without that option, it uses a context of the same
/// control plane, or creates a new one.
pub(crate) async fn login(at: &Where, args: LoginArgs) -> Done {
    let (name, place) = at.resolve_for_login(&args.user)?;
    let client = connection::connect(place.clone())?;
    let password = read_password(&format!("password of {}", args.user))?;
    let user = args.user.parse().map_err(|error| Failure::Failed(format!("user: {error}")))?;
    let given = client.login(&Login { user, password, ttl: Some(args.ttl) }).await;
    let given = given.map_err(|error| explain(error.into(), &args.user))?;
    context::keep(&name, context::Context { token: Some(given.token), ..place })?;
    eprintln!(
        "logged in as {} ({}) until {}; kept in context `{name}`, which is now the current context",
        args.user,
        given.grants.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "),
        moment(&given.expires)
    );
    if at.token().is_some() {
        eprintln!("RSCALER_TOKEN or --token takes precedence over this login: unset it to use the login");
    }
    Ok(())
}

/// Says what to do about a wrong user or password.
fn explain(failure: Failure, user: &str) -> Failure {
    match failure {
        Failure::Refused(problem) if problem.status == 401 => Failure::Failed(format!(
            "{}: try again; an admin sees the users with `rscaler user list`, and sets a new password with `rscaler user password {user}`",
            problem.detail
        )),
        other => other,
    }
}

/// Runs `rscaler logout`: revokes the token, and deletes it from its context.
pub(crate) async fn logout(at: &Where) -> Done {
    let place = at.resolve()?;
    let token = place.token.clone();
    connection::connect(place)?.logout().await?;
    context::forget_token(&token.unwrap_or_default())?;
    eprintln!("logged out");
    Ok(())
}

pub(crate) async fn whoami(client: &Client, format: Format) -> Done {
    let identity = client.whoami().await?;
    let mut fields = output::value(&identity)?;
    if format == Format::Table {
        fields["grants"] =
            identity.grants.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ").into();
    }
    output::object(format, &fields)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_wrong_password_is_reported_with_what_to_do_next() {
        let problem = serde_json::json!({"status": 401, "title": "Unauthorized", "detail": "the user or the password is wrong"});
        let failure = Failure::Refused(Box::new(serde_json::from_value(problem).unwrap()));
        let message = explain(failure, "ada").message().unwrap();
        assert!(message.starts_with("the user or the password is wrong: try again"), "{message}");
        assert!(
            message.contains("`rscaler user password ada`") && !message.contains("RSCALER_TOKEN"),
            "{message}"
        );
    }
}
