//! What `init` and `join` print: where the page is, and how to log in.

use serde_json::json;

use super::FIRST_USER;
use rscaler_cli::failure::Done;
use rscaler_cli::output;
use rscaler_cli::output::Format;

pub(super) struct Welcome {
    /// The address for clients.
    pub url: String,
    /// The file that they need to trust it.
    pub ca: Option<String>,
    /// That of the first user, if it was created just now.
    pub password: Option<String>,
    /// Whether the command line of this machine has a token.
    pub has_token: bool,
}

impl Welcome {
    /// `outcome` is a sentence about what was done.
    pub(super) fn show(self, format: Format, outcome: &str) -> Done {
        let Welcome { url, ca, password, has_token } = self;
        if format != Format::Table {
            let user = password.as_ref().map(|_| FIRST_USER);
            return output::object(
                format,
                &json!({"url": url, "ca": ca, "user": user, "password": password}),
            );
        }
        let mut rows = vec![("Web page", url)];
        rows.extend(ca.map(|file| {
            ("Certificate", format!("{file} is for --ca on other machines; a browser warns at first"))
        }));
        if password.is_some() {
            let text = "daily, in the data directory. Keep a copy of its file `keyring` in a safe place";
            rows.push(("Backups", text.to_string()));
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
        output::say(&format!("{outcome} The peer runs, and starts with this machine.\n{rows}"))
    }
}
