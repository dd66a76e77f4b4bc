//! Users change their own password. Admins set those of others like any field: [`crate::routes::resources`].

use rscaler_access::caller;
use rscaler_command::{Change, Command, Expect};
use rscaler_model::{Actor, Kind, Name, Object, Spec, User};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::{check_password, seal_password, verify_password};
use rscaler_access::Access;
use rscaler_access::caller::{PASSWORD_LABEL, password_mark};
use rscaler_types::PasswordChange;
use rscaler_types::Problem;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/password", Access::ANYBODY, "Changes the password of the user who is logged in", change)
            .describe(
                "The token of this request keeps working, and all other logins of the user end. Each request counts as an attempt \
                 to log in. `Idempotency-Key` is ignored here.",
            )
            .body::<PasswordChange>()
            .answers_nothing(204, "The password is changed."),
    ]
}

async fn change(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = own_name(&request.caller()?.actor)?;
    request.ctx.limiter().check_login(request.address)?;
    let PasswordChange { password, new_password } = request.json().await?;
    check_password(&new_password, "/new_password")?;
    if new_password == password {
        return Err(Problem::field("/new_password", "this is the same as the present password"));
    }
    let ctx = &request.ctx;
    let caller = request.caller()?;
    // The password may have just been changed at another peer.
    ctx.handle().linearize().await?;
    let objects = ctx.handle().read(|state| {
        let object = |kind, name| state.object(kind, name).cloned();
        caller::refreshed(state, caller)
            .map(|_| object(Kind::User, &name).zip(object(Kind::Token, &caller.token)))
    })?;
    let (user, login) = objects.ok_or_else(login_ended)?;
    let present: &User = user.spec.get().ok_or_else(login_ended)?;
    if !verify_password(ctx, &name, password, Some(&present.password)).await? {
        ctx.login_failures().count(request.address, Some(&name));
        // Report a field error and not 401, because 401 would tell the client that its login has ended.
        return Err(Problem::field("/password", "this is not your present password"));
    }
    let changed =
        User { rights: present.rights.clone(), password: seal_password(ctx, &name, new_password).await? };
    // A password change ends all logins that carry the mark of the old password. The caller's login gets the new mark in the same command,
    // so it stays valid.
    let mark = password_mark(&changed);
    let mut login = Object::clone(&login);
    login.meta.labels.insert(PASSWORD_LABEL.to_string(), mark.clone());
    let user = Object { meta: user.meta.clone(), spec: Spec::User(Box::new(changed)) };
    let changes = vec![replace(&name, user), replace(&caller.token, login)];
    // Submit without the caller's `Idempotency-Key`. With it, a fast hash of the body would be stored, and the body has both passwords.
    ctx.handle().submit(request.origin()?, Command::Configure(changes)).await?;
    ctx.wait_for(|state| {
        let stored: &User = state.spec(Kind::User, &name)?.get()?;
        (password_mark(stored) == mark).then_some(())
    })
    .await;
    reply::no_content()
}

fn login_ended() -> Problem {
    Problem::unauthenticated("this login has ended: log in again")
}

fn own_name(actor: &Actor) -> Result<Name, Problem> {
    match actor {
        Actor::User(name) => Ok(name.clone()),
        Actor::Federated(provider, _) => {
            Err(Problem::conflict(format!("you have logged in at `{provider}`: change your password there")))
        }
        other => Err(Problem::conflict(format!("`{other}` has no password: log in as a user"))),
    }
}

/// Replaces only the version that was read, so that rights which an admin takes away meanwhile do not come back.
fn replace(name: &Name, Object { meta, spec }: Object) -> Change {
    let expect = Expect::Version(meta.version);
    Change::Put { name: name.clone(), spec, labels: meta.labels, description: meta.description, expect }
}
