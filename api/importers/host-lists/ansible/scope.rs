//! Resolves the variables of one host. Only templates of the form `{{ name }}` are expanded, because others could run commands.

use super::inventory::{Value, Variable, Variables};
use crate::secrets::{Secret, is_key_path, is_secret_name};

/// One value may refer to at most this many variables, directly or indirectly.
const REFERENCES_MAX: usize = 32;
/// A value may have at most this many bytes after its templates are expanded.
const TEXT_BYTES_MAX: usize = 16 << 10;

/// Why the value of a variable can't be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum ValueError {
    #[error("it has a template that is more than the name of a known variable")]
    UnsupportedTemplate,
    #[error("its template refers to itself, or to too many variables")]
    TooManyReferences,
    #[error("it is encrypted")]
    Encrypted,
    #[error("it is a list or a map")]
    NotAText,
    #[error("it is too long")]
    TooLong,
    #[error("it may contain a secret, and every viewer can read labels")]
    SecretInLabel,
}

/// A [`ValueError`] with the variable that has it.
#[derive(Debug, thiserror::Error)]
#[error("{origin}: {cause}")]
pub(super) struct VariableError {
    /// The name of the variable and the line that sets it, such as `ansible_host of hosts.ini:3`.
    origin: String,
    cause: ValueError,
}

pub(super) struct Scope<'a> {
    pub(super) host: &'a str,
    /// The sets of variables that apply to the host. A later set overrides an earlier one.
    pub(super) layers: Vec<&'a Variables>,
    /// The encrypted files that have variables for the host.
    pub(super) vaults: Vec<&'a str>,
}

/// A variable that is set for a host.
pub(super) struct Setting<'a> {
    name: &'a str,
    variable: &'a Variable,
    scope: &'a Scope<'a>,
}

impl<'a> Scope<'a> {
    /// Finds a variable that has several alternative names. As in Ansible, the last of `names` that is set wins, regardless of which layer
    /// sets it.
    pub(super) fn get(&'a self, names: &[&'a str]) -> Option<Setting<'a>> {
        names.iter().rev().find_map(|name| {
            let variable: &Variable = self.layers.iter().rev().find_map(|layer| layer.get(*name))?;
            (!matches!(variable.value, Value::Null)).then_some(Setting { name, variable, scope: self })
        })
    }

    /// The text of a variable, if it is set. The error says why it is unknown.
    pub(super) fn text(&'a self, names: &[&'a str]) -> Result<Option<String>, VariableError> {
        let Some(setting) = self.get(names) else { return Ok(None) };
        let text = setting.text().map_err(|cause| VariableError { origin: setting.origin(), cause })?;
        Ok(Some(text).filter(|text| !text.is_empty()))
    }

    /// Fills in a value. `references` collects the names of the variables that it needs.
    fn fill_in(&'a self, value: &'a Value, references: &mut Vec<&'a str>) -> Result<String, ValueError> {
        let mut rest = match value {
            Value::Text(text) if text.contains("{%") => return Err(ValueError::UnsupportedTemplate),
            Value::Text(text) => text.as_str(),
            Value::Encrypted(_) => return Err(ValueError::Encrypted),
            Value::Null | Value::Structure => return Err(ValueError::NotAText),
        };
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once("{{") {
            let (name, after) = after.split_once("}}").ok_or(ValueError::UnsupportedTemplate)?;
            references.push(name.trim());
            if references.len() > REFERENCES_MAX {
                return Err(ValueError::TooManyReferences);
            }
            text += before;
            match name.trim() {
                "inventory_hostname" => text += self.host,
                "inventory_hostname_short" => text += self.host.split('.').next().unwrap_or_default(),
                name => {
                    let setting = self.get(&[name]).ok_or(ValueError::UnsupportedTemplate)?;
                    text += &self.fill_in(&setting.variable.value, references)?;
                }
            }
            rest = after;
        }
        if text.len() + rest.len() > TEXT_BYTES_MAX {
            return Err(ValueError::TooLong);
        }
        Ok(text + rest)
    }
}

impl Setting<'_> {
    fn origin(&self) -> String {
        format!("{} of {}", self.name, self.variable.place)
    }

    fn text(&self) -> Result<String, ValueError> {
        self.scope.fill_in(&self.variable.value, &mut Vec::new())
    }

    /// Returns the variable's value for use as a label. It fails if the value refers to a variable whose name suggests a secret.
    pub(super) fn label(&self) -> Result<String, ValueError> {
        let mut references = Vec::new();
        let text = self.scope.fill_in(&self.variable.value, &mut references)?;
        if references.into_iter().any(is_secret_name) {
            return Err(ValueError::SecretInLabel);
        }
        Ok(text)
    }

    /// Returns the variable as a password, or `None` if it is empty.
    pub(super) fn password(&self) -> Option<Secret> {
        let identity = self.identity();
        (!identity.is_empty()).then(|| Secret::Typed { identity, origin: self.origin() })
    }

    /// Returns the variable as the path of a key file. If its value is not a usable path, it is treated as a key.
    pub(super) fn key_file(&self) -> Secret {
        let path = self.text().ok().filter(|path| !path.is_empty() && is_key_path(path));
        path.map_or_else(|| self.key(), Secret::File)
    }

    /// Returns the variable as a private key, for which the user has to supply a file.
    pub(super) fn key(&self) -> Secret {
        Secret::UnknownFile { identity: self.identity(), origin: self.origin() }
    }

    /// Returns a text that is equal for two hosts if the variable has the same value for both.
    fn identity(&self) -> String {
        let mut references = Vec::new();
        self.scope.fill_in(&self.variable.value, &mut references).unwrap_or_else(|_| {
            // The value is unknown. So it is identified by the raw text of the variables that it refers to, and by the encrypted files.
            let used = references.iter().filter_map(|name| Some(self.scope.get(&[*name])?.variable));
            let mut parts: Vec<&str> = Vec::new();
            for variable in used.chain([self.variable]) {
                parts.push(match &variable.value {
                    Value::Text(text) | Value::Encrypted(text) => text,
                    Value::Null | Value::Structure => &variable.place,
                });
            }
            if parts.iter().any(|part| part.contains("inventory_hostname") || part.contains("ansible_host")) {
                parts.push(self.scope.host);
            }
            parts.extend(&self.scope.vaults);
            parts.join("\n")
        })
    }
}
