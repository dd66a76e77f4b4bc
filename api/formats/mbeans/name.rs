//! The names of MBeans.

/// The name of an MBean, or a pattern for names, split into its domain and its keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ObjectName<'a> {
    /// The text before the colon.
    pub domain: &'a str,
    /// The keys with their values, in their order. A value keeps its quotes.
    pub keys: Vec<(&'a str, &'a str)>,
}

impl<'a> ObjectName<'a> {
    /// Parses a name, and never fails. Commas separate keys only outside of quotes.
    pub fn parse(name: &'a str) -> ObjectName<'a> {
        let (domain, keys) = name.split_once(':').unwrap_or((name, ""));
        let mut is_quoted = false;
        let mut is_escaped = false;
        let is_separator = |c: char| {
            is_quoted ^= c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            c == ',' && !is_quoted
        };
        ObjectName {
            domain,
            keys: keys.split(is_separator).filter_map(|part| part.split_once('=')).collect(),
        }
    }

    /// The value of a key without quotes. It is empty if there is none.
    pub fn get(&self, key: &str) -> String {
        self.keys.iter().find(|(name, _)| *name == key).map(|(_, value)| unquoted(value)).unwrap_or_default()
    }
}

/// The value of a key without its quotes and their backslashes.
pub fn unquoted(value: &str) -> String {
    let Some(quoted) = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else {
        return value.to_string();
    };
    let mut plain = String::new();
    let mut chars = quoted.chars();
    while let Some(c) = chars.next() {
        plain.push(match c {
            '\\' => chars.next().map_or(c, |next| if next == 'n' { '\n' } else { next }),
            c => c,
        });
    }
    plain
}
