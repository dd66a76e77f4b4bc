//! `user password`: users change their own password, and admins set any.

use std::io::IsTerminal;

use rscaler_client::Client;
use rscaler_types::{Kind, Name, PasswordChange, Role};
use serde_json::json;

use super::credentials::{read_password, read_secret};
use crate::failure::{Done, Failure};

pub(crate) async fn change(client: &Client, name: Option<Name>) -> Done {
    let me = client.whoami().await?;
    let is_own = |name: &Name| me.actor == format!("user/{name}");
    if let Some(name) = name.filter(|name| me.role == Some(Role::Admin) || !is_own(name)) {
        let password = read_password("new password")?;
        client.patch(Kind::User, name.as_str(), &json!({"password": password})).await?;
        eprintln!("password of `{name}` changed");
        return Ok(());
    }
    if !me.actor.starts_with("user/") {
        return Err(Failure::Usage(format!(
            "`{}` has no password here: name a user, or log in as one with `rscaler login USER`",
            me.actor
        )));
    }
    client.change_password(&ask()?).await?;
    eprintln!("your password is changed, and your other logins have ended");
    Ok(())
}

fn ask() -> Result<PasswordChange, Failure> {
    let first = read_secret("present password")?;
    if !std::io::stdin().is_terminal() {
        return from_lines(&first);
    }
    let new_password = read_secret("new password")?;
    // Ask for the new password twice, because only an admin could reset a mistyped one.
    if read_secret("new password again")? != new_password {
        return Err(Failure::Failed("the new passwords differ, so nothing was changed".to_string()));
    }
    Ok(PasswordChange { password: first, new_password })
}

fn from_lines(input: &str) -> Result<PasswordChange, Failure> {
    match input.lines().collect::<Vec<_>>()[..] {
        [present, new] => Ok(PasswordChange { password: present.to_string(), new_password: new.to_string() }),
        _ => Err(Failure::Usage(
            "give two lines on standard input: your present password, and the new one".to_string(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standard_input_has_the_present_and_the_new_password() {
        let read = |input: &str| {
            from_lines(input).ok().map(|change| [change.password, change.new_password].join("|"))
        };
        assert_eq!(read("old one\r\n new one").as_deref(), Some("old one| new one"));
        assert_eq!((read("new"), read("old\nnew\nnew")), (None, None));
    }
}
