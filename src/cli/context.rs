//! Contexts: which control plane a command talks to, and as whom. Flags come before environment variables, and these before
//! the context file.
//!
//! The file is `~/.config/rscaler/contexts.yaml` or `$XDG_CONFIG_HOME/rscaler/contexts.yaml`, with mode 0600. It holds
//! named contexts, and the name of the current one.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use rscaler_util::durable;
use serde::{Deserialize, Serialize};

use super::complete;
use super::failure::{Done, Failure};
use super::output::{self, Format};

/// The heading above these options in help texts.
const HEADING: &str = "Connection";

/// Options that choose the control plane and the token. Their environment variables are read here and not by clap: clap
/// would show an option whose variable is set in every usage as if it were required, and `RSCALER_API` would also
/// become the address where `server --api` listens.
#[derive(Args, Clone, Debug)]
pub struct Where {
    /// URLs of one or more peers, separated by commas [env: RSCALER_API]
    #[arg(long, global = true, value_name = "URLS", help_heading = HEADING)]
    api: Option<String>,
    /// Token to authenticate with. Other users of this machine can see the command line: prefer the variable, or
    /// use a context [env: RSCALER_TOKEN]
    #[arg(long, global = true, help_heading = HEADING)]
    token: Option<String>,
    /// PEM files, separated by commas, with the certificates to trust for the peers' API, if the system does not trust
    /// them [env: RSCALER_CA]
    #[arg(long, global = true, value_name = "FILES", help_heading = HEADING)]
    ca: Option<String>,
    /// Allow http:// beyond loopback, which sends the token unencrypted [env: RSCALER_ALLOW_HTTP=true]
    #[arg(long, global = true, help_heading = HEADING)]
    allow_http: bool,
    /// Context to use, from the context file [env: RSCALER_CONTEXT]
    #[arg(long, global = true, value_name = "NAME", help_heading = HEADING, add = complete::contexts())]
    context: Option<String>,
}

/// A control plane and a token for it, as the context file keeps them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    /// URLs of peers, separated by commas.
    pub api: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The user whose login created the token, if there was a login.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Whether `api` may have `http://` beyond loopback.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_http: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ContextFile {
    #[serde(default)]
    current: Option<String>,
    #[serde(default)]
    contexts: BTreeMap<String, Context>,
}

/// Manage the context file
#[derive(Subcommand, Debug)]
pub enum ContextCommand {
    /// List contexts
    List,
    /// Print the name of the current context
    Current,
    /// Switch to a context
    #[command(alias = "switch")]
    Use {
        /// The name of the context
        #[arg(add = complete::contexts())]
        name: String,
    },
    /// Save the given --api, --token, --ca and --allow-http as a context, and switch to it
    Set {
        /// The name of the context
        name: String,
        /// Keep the token that the context has, for example after its peers have moved
        #[arg(long)]
        keep_login: bool,
    },
    /// Delete a context and its token
    Remove {
        /// The name of the context
        #[arg(add = complete::contexts())]
        name: String,
    },
}

fn path() -> anyhow::Result<PathBuf> {
    let home = std::env::var_os("XDG_CONFIG_HOME")
        .map(PathBuf::from)
        .or_else(|| std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".config")));
    Ok(home.context("neither XDG_CONFIG_HOME nor HOME is set")?.join("rscaler").join("contexts.yaml"))
}

fn read() -> anyhow::Result<ContextFile> {
    let Ok(path) = path() else { return Ok(ContextFile::default()) };
    match rscaler_util::text::read_file(&path) {
        Ok(text) => serde_norway::from_str(&text).with_context(|| format!("{} is not right", path.display())),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(ContextFile::default()),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", path.display())),
    }
}

fn write(file: &ContextFile) -> anyhow::Result<()> {
    let path = path()?;
    if let Some(dir) = path.parent() {
        std::fs::create_dir_all(dir)?;
    }
    let text = serde_norway::to_string(file)?;
    durable::write(&path, text.as_bytes()).with_context(|| format!("cannot write {}", path.display()))
}

/// The names of the contexts.
pub(crate) fn names() -> Vec<String> {
    read().unwrap_or_default().contexts.into_keys().collect()
}

impl Where {
    /// Combines the flags, the environment and the context file into the context to use.
    pub fn resolve(&self) -> Result<Context, Failure> {
        let file = read()?;
        // The token of the current context must not be sent to another control plane that `--api` names.
        let in_use = file.current.clone().filter(|name| !self.names_other_peers(file.contexts.get(name)));
        let named = match self.context().or(in_use) {
            Some(name) => Some(file.contexts.get(&name).cloned().ok_or_else(|| no_context(&name))?),
            None => None,
        };
        let own_token = named.as_ref().and_then(|context| context.token.clone());
        let context = self.over(named.unwrap_or_default())?;
        let is_replaced = self.token.is_none() && own_token.is_some() && own_token != context.token;
        if is_replaced && let Some(name) = &self.context {
            eprintln!("RSCALER_TOKEN takes precedence over the token of context `{name}`");
        }
        if let Some(name) = &self.context
            && self.ignores_variables()
        {
            eprintln!(
                "warning: RSCALER_API names no peer of context `{name}`, so RSCALER_API, RSCALER_TOKEN and RSCALER_CA are ignored, \
                 and the context's own token counts. To use them, add --api \"$RSCALER_API\""
            );
        }
        Ok(context)
    }

    /// Whether `--api` or its variable names a peer that the context does not have.
    fn names_other_peers(&self, context: Option<&Context>) -> bool {
        let known_api = context.map_or("", |context| context.api.as_str());
        self.api().is_some_and(|api| !peers(&api).all(|peer| peers(known_api).any(|known| known == peer)))
    }

    /// Returns the context for a login, which has no token yet, and the name under which it will be stored. The name may be new.
    pub(crate) fn resolve_for_login(&self, user: &str) -> Result<(String, Context), Failure> {
        let file = read()?;
        let name = file.name_for_login(self.context(), self.api().as_deref(), user)?;
        let mut kept = name.as_ref().and_then(|name| file.contexts.get(name));
        // If this user has no context, the URLs and certificates can be taken from another user's context. That is not possible if a new
        // context name was given without `--api`, because it is then unknown which control plane is meant.
        let is_plane_known = self.api().is_some() || self.context().is_none();
        if kept.is_none() && is_plane_known {
            kept = file.of_the_same_place(self.api().as_deref());
        }
        let place = self.over(kept.cloned().unwrap_or_default())?;
        let name = name.unwrap_or_else(|| file.new_name(&place.api, user));
        Ok((name, Context { token: None, ca: place.ca.map(absolute), user: Some(user.to_string()), ..place }))
    }

    /// Whether a flag, a variable or a context says where peers are.
    pub(crate) fn names_peers(&self) -> bool {
        self.api().is_some() || self.context().is_some() || read().is_ok_and(|file| file.current.is_some())
    }

    /// The token from flag or environment, which is used instead of that of a context.
    pub(crate) fn token(&self) -> Option<String> {
        self.flag_or_variable(&self.token, "RSCALER_TOKEN")
    }

    fn api(&self) -> Option<String> {
        self.flag_or_variable(&self.api, "RSCALER_API")
    }

    /// Returns the paths of the CA certificates that the flag or the environment variable gives.
    pub fn ca(&self) -> Option<String> {
        self.flag_or_variable(&self.ca, "RSCALER_CA")
    }

    /// Whether the flag or the environment variable allows `http://` beyond loopback.
    pub fn allows_http(&self) -> bool {
        let variable = self.flag_or_variable(&None, "RSCALER_ALLOW_HTTP");
        self.allow_http || variable.is_some_and(|value| ["true", "1"].contains(&value.trim()))
    }

    /// Returns the name of the context that the flag or the environment variable gives.
    pub(crate) fn context(&self) -> Option<String> {
        given(&self.context, "RSCALER_CONTEXT")
    }

    fn flag_or_variable(&self, flag: &Option<String>, variable: &str) -> Option<String> {
        if self.ignores_variables() { flag.clone() } else { given(flag, variable) }
    }

    /// Returns whether the environment variables must be ignored, because they are for another control plane than the one that `--context`
    /// names.
    fn ignores_variables(&self) -> bool {
        let chosen = self.context.as_ref().and_then(|name| read().ok()?.contexts.remove(name));
        self.api.is_none()
            && chosen
                .zip(given(&None, "RSCALER_API"))
                .is_some_and(|(context, api)| !have_common_peer(&context.api, &api))
    }

    /// Replaces the values of a context by those from flags and environment.
    fn over(&self, named: Context) -> Result<Context, Failure> {
        // A context allows plain HTTP only for its own peers.
        let allow_http = self.allows_http() || named.allow_http && !self.names_other_peers(Some(&named));
        let api = self.api().or((!named.api.is_empty()).then_some(named.api)).ok_or_else(|| {
            Failure::Usage(
                "no peer is known: give --api, set RSCALER_API (such as http://127.0.0.1:7700), or use a context"
                    .to_string(),
            )
        })?;
        Ok(Context {
            api,
            token: self.token().or(named.token),
            ca: self.ca().or(named.ca),
            user: named.user,
            allow_http,
        })
    }
}

/// The value of a flag, or else of its variable. An empty text counts as absent.
fn given(flag: &Option<String>, variable: &str) -> Option<String> {
    flag.clone()
        .filter(|text| is_not_blank(text))
        .or_else(|| std::env::var(variable).ok().filter(|text| is_not_blank(text)))
}

fn is_not_blank(text: &str) -> bool {
    !text.trim().is_empty()
}

impl ContextFile {
    /// Returns the existing context that a login replaces, if there is one. That is the named context, or else a context of the same
    /// control plane, preferably the current one. A login never replaces the context of another control plane. It replaces another user's
    /// context only if that context was named.
    fn name_for_login(
        &self,
        named: Option<String>,
        api: Option<&str>,
        user: &str,
    ) -> Result<Option<String>, Failure> {
        let Some(api) = api else {
            return Ok(
                named.or_else(|| self.current.clone().filter(|name| !self.belongs_to_other_user(name, user)))
            );
        };
        if let Some(name) = named {
            return match self.context_of_other_plane(&name, api) {
                None => Ok(Some(name)),
                Some(other) => Err(Failure::Usage(format!(
                    "context `{name}` is for {}, not for {api}: choose another name with --context, or forget it with \
                     `rscaler contexts remove {name}`",
                    other.api
                ))),
            };
        }
        let mut known = self.current.iter().chain(self.contexts.keys());
        Ok(known
            .find(|name| {
                self.context_of_other_plane(name, api).is_none() && !self.belongs_to_other_user(name, user)
            })
            .cloned())
    }

    fn belongs_to_other_user(&self, name: &str, user: &str) -> bool {
        let context = self.contexts.get(name);
        context.and_then(|context| context.user.as_ref()).is_some_and(|other| other != user)
    }

    /// Returns the context with this name if it has no peer in common with `api`.
    fn context_of_other_plane(&self, name: &str, api: &str) -> Option<&Context> {
        self.contexts.get(name).filter(|context| !have_common_peer(&context.api, api))
    }

    /// A context of the control plane at `api`; without `api`, the current context.
    fn of_the_same_place(&self, api: Option<&str>) -> Option<&Context> {
        match api {
            Some(api) => self.contexts.values().find(|context| have_common_peer(&context.api, api)),
            None => self.contexts.get(self.current.as_ref()?),
        }
    }

    /// Chooses a name that no context has yet. It is the host name of the first peer, with the user or the port added if necessary.
    fn new_name(&self, api: &str, user: &str) -> String {
        let first = peers(api).next().unwrap_or_default();
        let address = first.split_once("://").map_or(first, |(_, address)| address);
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let numbered = (2..).map(|number| format!("{address}-{number}"));
        let users = [format!("{user}@{host}"), format!("{user}@{address}")];
        let mut names = [host.to_string()].into_iter().chain(users).chain(numbered);
        names.find(|name| !self.contexts.contains_key(name)).unwrap_or_default()
    }
}

/// The URLs in the `api` of a context.
fn peers(api: &str) -> impl Iterator<Item = &str> {
    api.split(',').map(|url| url.trim().trim_end_matches('/'))
}

fn have_common_peer(one: &str, other: &str) -> bool {
    peers(one).any(|url| peers(other).any(|other| other == url))
}

fn no_context(name: &str) -> Failure {
    Failure::Usage(format!("there is no context `{name}`: `rscaler contexts list` shows them"))
}

/// Makes paths absolute, so that they are right in every working directory.
fn absolute(paths: String) -> String {
    paths.split(',').map(absolute_path).collect::<Vec<_>>().join(",")
}

fn absolute_path(path: &str) -> String {
    match std::path::absolute(path.trim()) {
        Ok(path) => path.display().to_string(),
        Err(_) => path.to_string(),
    }
}

/// Writes a context to the file and makes it the current one.
pub(crate) fn keep(name: &str, context: Context) -> Done {
    let mut file = read()?;
    file.contexts.insert(name.to_string(), context);
    file.current = Some(name.to_string());
    Ok(write(&file)?)
}

/// Deletes a revoked token from the context that has it.
pub(crate) fn forget_token(token: &str) -> Done {
    let mut file = read()?;
    let mut contexts = file.contexts.values_mut();
    let Some(context) = contexts.find(|context| context.token.as_deref() == Some(token)) else {
        return Ok(());
    };
    context.token = None;
    Ok(write(&file)?)
}

pub(crate) fn run(at: &Where, format: Format, command: &ContextCommand) -> Done {
    let mut file = read()?;
    match command {
        ContextCommand::List if format != Format::Table => {
            let listed = file.contexts.iter().map(|(name, context)| {
                let is_current = file.current.as_ref() == Some(name);
                serde_json::json!({"name": name, "api": context.api, "user": context.user, "current": is_current})
            });
            return output::items(format, &listed.collect::<Vec<_>>(), &[]);
        }
        ContextCommand::Current => {
            return match &file.current {
                Some(name) => output::print_line(name),
                None => {
                    Err(Failure::Failed("there is no current context: `rscaler login` makes one".to_string()))
                }
            };
        }
        ContextCommand::List => {
            for (name, context) in &file.contexts {
                let mark = if file.current.as_ref() == Some(name) { "*" } else { " " };
                output::print_line(&format!("{mark} {name}  {}", context.api))?;
            }
            return Ok(());
        }
        ContextCommand::Use { name } => {
            if !file.contexts.contains_key(name) {
                return Err(no_context(name));
            }
            for variable in ["RSCALER_API", "RSCALER_TOKEN", "RSCALER_CONTEXT"] {
                if given(&None, variable).is_some() {
                    eprintln!(
                        "{variable} takes precedence over the current context: unset it to use `{name}`"
                    );
                }
            }
            file.current = Some(name.clone());
        }
        ContextCommand::Set { name, keep_login } => {
            let api = at
                .api()
                .ok_or_else(|| Failure::Usage("give --api as well, or set RSCALER_API".to_string()))?;
            let mut context = Context {
                api,
                token: at.token(),
                ca: at.ca().map(absolute),
                user: None,
                allow_http: at.allows_http(),
            };
            if let Some(old) = file.contexts.remove(name)
                && *keep_login
            {
                context = Context { token: old.token, user: old.user, ca: context.ca.or(old.ca), ..context };
            }
            file.contexts.insert(name.clone(), context);
            file.current = Some(name.clone());
        }
        ContextCommand::Remove { name } => {
            if file.contexts.remove(name).is_none() {
                return Err(no_context(name));
            }
            file.current = file.current.filter(|current| current != name);
        }
    }
    Ok(write(&file)?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn file(current: Option<&str>, contexts: &[(&str, &str)]) -> ContextFile {
        let context = |api: &str| Context { api: api.to_string(), ..Context::default() };
        ContextFile {
            current: current.map(str::to_string),
            contexts: contexts.iter().map(|(name, api)| (name.to_string(), context(api))).collect(),
        }
    }

    #[test]
    fn a_login_never_takes_another_control_planes_context() {
        let file =
            file(Some("test"), &[("prod", "https://a:7700,https://b:7700"), ("test", "http://t:7700")]);
        for (named, api, name) in [
            (None, None, Some("test")),
            (None, Some("http://t:7700/"), Some("test")),
            (None, Some("https://b:7700"), Some("prod")),
            (None, Some("https://c:7700"), None),
            (Some("new"), Some("https://c:7700"), Some("new")),
            (Some("prod"), None, Some("prod")),
        ] {
            let found = file.name_for_login(named.map(str::to_string), api, "ada").unwrap();
            assert_eq!(found.as_deref(), name, "{named:?} {api:?}");
        }
        let refused =
            file.name_for_login(Some("prod".to_string()), Some("https://c:7700"), "ada").unwrap_err();
        let message = refused.message().unwrap();
        assert!(
            message.starts_with("context `prod` is for https://a:7700,https://b:7700, not for https://c"),
            "{message}"
        );
    }

    #[test]
    fn a_login_takes_nobody_elses_place_unasked() {
        let mut file = file(Some("a"), &[("a", "https://a:7700")]);
        file.contexts.get_mut("a").unwrap().user = Some("bob".to_string());
        let name = |named: Option<&str>, api, user| {
            file.name_for_login(named.map(str::to_string), api, user).unwrap()
        };
        for api in [None, Some("https://a:7700")] {
            assert_eq!((name(None, api, "bob").as_deref(), name(None, api, "ada")), (Some("a"), None));
            assert_eq!(name(Some("a"), api, "ada").as_deref(), Some("a"), "as it was asked for");
        }
    }

    #[test]
    fn a_new_context_is_named_after_its_host() {
        let known = file(None, &[("a", "https://a:1"), ("b", "https://b:1"), ("b:2", "https://x:1")]);
        for (api, name) in [
            ("https://c:7700,https://a:2", "c"),
            ("https://a:2/", "ada@a"),
            ("https://b:2", "ada@b"),
            ("http://[::1]:7700", "[::1]"),
        ] {
            assert_eq!(known.new_name(api, "ada"), name);
        }
    }
}
