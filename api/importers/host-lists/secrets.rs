//! Keys and passwords, and how to detect that a variable or a column may hold one.

use rscaler_types::Name;

/// A name that contains one of these probably stands for a secret.
const SECRET_PARTS: [&str; 14] = [
    "pass",
    "pwd",
    "secret",
    "token",
    "key",
    "credential",
    "vault",
    "community",
    "webhook",
    "kennwort",
    "contrase",
    "senha",
    "wachtwoord",
    "hasło",
];
/// These indicate a secret only as whole words, because `pin`, for example, also occurs in `mapping`.
const SECRET_WORDS: [&str; 12] =
    ["pw", "pin", "psk", "auth", "salt", "hash", "dsn", "cred", "creds", "license", "otp", "mdp"];
/// A sequence of at least this many letters and digits may be a token.
const TOKEN_CHARS_MIN: usize = 20;
/// The longest text that is taken for the path of a key. Every private key in Base64 is longer.
const PATH_BYTES_MAX: usize = 150;

/// A key or a password that the user has to store. It has no `Debug`, so that no message can contain it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Secret {
    /// The secret is in the file with this path.
    File(String),
    /// The user has to type the secret.
    Typed {
        /// Hosts with the same `identity` share one secret. This text may be the password itself.
        identity: String,
        /// Tells the user where to find the secret.
        origin: String,
    },
    /// Like [`Secret::Typed`], but for a key. A key has several lines, so the user has to supply it as a file.
    UnknownFile { identity: String, origin: String },
}

impl Secret {
    /// Returns a copy without `origin`, so that the same secret from two places compares equal.
    pub fn without_origin(&self) -> Secret {
        let mut secret = self.clone();
        if let Secret::Typed { origin, .. } | Secret::UnknownFile { origin, .. } = &mut secret {
            origin.clear();
        }
        secret
    }

    /// Returns the shell command that stores the secret under `name`.
    pub fn command(&self, name: &Name) -> String {
        let command = match self {
            Secret::File(path) => {
                // Keep `~/` outside the quotes, because a shell does not expand a quoted tilde.
                let (home, rest) = path.strip_prefix("~/").map_or(("", path.as_str()), |rest| ("~/", rest));
                format!("rscaler secret set {name} < {home}{}", shlex::try_quote(rest).unwrap_or_default())
            }
            Secret::Typed { origin, .. } => format!("rscaler secret set {name}   # asks for {origin}"),
            Secret::UnknownFile { origin, .. } => format!("rscaler secret set {name} < FILE   # {origin}"),
        };
        command.replace('\n', " ")
    }
}

/// Whether the text that a file has for a key is its path, and not the key itself.
pub(super) fn is_key_path(text: &str) -> bool {
    text.len() <= PATH_BYTES_MAX && !text.contains('\n') && !text.contains("PRIVATE KEY")
}

/// Whether the name of a variable or a column suggests a secret.
pub fn is_secret_name(name: &str) -> bool {
    let name = name.to_lowercase();
    SECRET_PARTS.iter().any(|part| name.contains(part))
        || name.split(|c: char| !c.is_alphabetic()).any(|word| SECRET_WORDS.contains(&word))
}

/// Whether a text looks like a key, a token or a password hash, or contains a password.
pub fn is_secret_value(value: &str) -> bool {
    value.contains("-----BEGIN")
        || value.starts_with('$') && value.matches('$').count() >= 3
        || value.split(|c: char| !c.is_ascii_alphanumeric() && c != '+').any(looks_like_token)
        || value.split_whitespace().any(has_login)
        || value.match_indices(['=', ':']).any(|(at, _)| ends_with_secret_name(&value[..at]))
}

fn looks_like_token(run: &str) -> bool {
    let kinds = [char::is_ascii_lowercase, char::is_ascii_uppercase, char::is_ascii_digit];
    run.len() >= TOKEN_CHARS_MIN && kinds.iter().all(|is_kind| run.chars().any(|c| is_kind(&c)))
}

/// Whether the word has the form `user:password@host`.
fn has_login(word: &str) -> bool {
    word.rsplit_once('@').is_some_and(|(user, _)| user.replace("://", "").contains(':'))
}

fn ends_with_secret_name(text: &str) -> bool {
    text.split_whitespace().next_back().is_some_and(is_secret_name)
}
