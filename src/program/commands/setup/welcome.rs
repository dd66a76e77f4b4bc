//! What `init` and `join` print: where the page is, how to log in, and the recovery key.

use serde_json::json;

use super::FIRST_USER;
use crate::recovery_key::RecoveryKey;
use rscaler_cli::failure::Done;
use rscaler_cli::output;
use rscaler_cli::output::Format;

pub(super) struct Welcome {
    /// The address for clients.
    pub url: String,
    /// The certificate file that clients need in order to trust the address.
    pub ca: Option<String>,
    /// The password of the first user, if that user was created just now.
    pub password: Option<String>,
    /// The key for the backups, if it was made just now.
    pub recovery_key: Option<RecoveryKey>,
    /// Whether the command line of this machine has a token.
    pub has_token: bool,
}

impl Welcome {
    /// Prints the summary. `outcome` is a sentence about what was done.
    pub(super) fn show(self, format: Format, outcome: &str) -> Done {
        let Welcome { url, ca, password, recovery_key, has_token } = self;
        let recovery_key = recovery_key.map(|key| key.expose());
        if format != Format::Table {
            let user = password.as_ref().map(|_| FIRST_USER);
            return output::object(
                format,
                &json!({"url": url, "ca": ca, "user": user, "password": password, "recovery_key": recovery_key}),
            );
        }
        let mut rows = vec![("Web page", url)];
        rows.extend(ca.map(|file| {
            ("Certificate", format!("{file} is for --ca on other machines; a browser warns at first"))
        }));
        if password.is_some() {
            rows.push(("Backups", "daily, in the data directory".to_string()));
        }
        if let Some(key) = recovery_key {
            let advice = "opens the backups: save it, and run `rscaler recovery-key confirm`";
            rows.extend([("Recovery key", key), ("", advice.to_string())]);
        }
        let login = match password {
            Some(password) => format!("as {FIRST_USER}, with the password {password} (shown only now)"),
            None if has_token => {
                "with your password; `rscaler user password USER` sets a new one".to_string()
            }
            None => "with a user of the control plane".to_string(),
        };
        rows.push(("Log in", login));
        if has_token {
            rows.push(("Command line", "ready: try `rscaler status` and `rscaler doctor`".to_string()));
            rows.push((
                "Next peer",
                "`rscaler peers token` prints the command for the next machine".to_string(),
            ));
        } else {
            rows.push(("Command line", format!("log in with `rscaler login {FIRST_USER}`")));
        }
        let rows: String = rows.iter().map(|(label, text)| format!("\n  {label:<14}{text}")).collect();
        output::print_line(&format!("{outcome} The peer runs, and starts with this machine.\n{rows}"))
    }
}
