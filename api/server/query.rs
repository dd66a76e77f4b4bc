//! Query strings and label selectors.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use serde::de::DeserializeOwned;

use rscaler_types::Problem;
use rscaler_types::read;

/// A query string. Handlers take the parameters they know; any that is left over is an error.
pub(crate) struct Query {
    given: BTreeMap<String, String>,
    known: BTreeSet<&'static str>,
}

impl Query {
    /// Parses a query string such as `a=1&b=x%20y`.
    pub(crate) fn parse(text: &str) -> Result<Query, Problem> {
        let mut given = BTreeMap::new();
        for (key, value) in form_urlencoded::parse(text.as_bytes()).into_owned() {
            if given.insert(key.clone(), value).is_some() {
                return Err(Problem::malformed(format!("parameter `{key}` is given twice")));
            }
        }
        Ok(Query { given, known: BTreeSet::new() })
    }

    /// Takes a parameter as text.
    pub(crate) fn text(&mut self, key: &'static str) -> Option<String> {
        self.known.insert(key);
        self.given.remove(key)
    }

    /// Takes a parameter and parses it.
    pub(crate) fn value<T: FromStr>(&mut self, key: &'static str) -> Result<Option<T>, Problem>
    where
        T::Err: std::fmt::Display,
    {
        self.text(key)
            .map(|text| {
                text.parse().map_err(|error| Problem::malformed(format!("parameter `{key}`: {error}")))
            })
            .transpose()
    }

    /// Takes a parameter whose value is the name of an enum variant.
    pub(crate) fn word<T: DeserializeOwned>(&mut self, key: &'static str) -> Result<Option<T>, Problem> {
        self.text(key)
            .map(|text| {
                read(serde_json::Value::String(text))
                    .map_err(|error| Problem::malformed(format!("parameter `{key}`: {}", error.detail)))
            })
            .transpose()
    }

    /// Takes a parameter that is `true` or `false`. Without a value it is `true`.
    pub(crate) fn flag(&mut self, key: &'static str) -> Result<bool, Problem> {
        match self.text(key).as_deref() {
            None | Some("false") => Ok(false),
            Some("" | "true") => Ok(true),
            Some(_) => Err(Problem::malformed(format!("parameter `{key}` must be true or false"))),
        }
    }

    /// Takes `limit`: the number of items on a page.
    pub(crate) fn limit(&mut self) -> Result<usize, Problem> {
        const LIMIT_DEFAULT: usize = 100;
        const LIMIT_MAX: usize = 1000;
        match self.text("limit").map(|limit| limit.parse()) {
            None => Ok(LIMIT_DEFAULT),
            Some(Ok(limit)) if (1..=LIMIT_MAX).contains(&limit) => Ok(limit),
            Some(_) => {
                Err(Problem::malformed(format!("parameter `limit` must be a number from 1 to {LIMIT_MAX}")))
            }
        }
    }

    /// Returns an error if there are parameters that the handler has not taken.
    pub(crate) fn finish(mut self) -> Result<(), Problem> {
        // `consistency` was handled before the handler ran.
        self.given.remove("consistency");
        self.known.insert("consistency");
        match self.given.keys().next() {
            None => Ok(()),
            Some(key) => {
                let known: Vec<&str> = self.known.iter().copied().collect();
                let key: String = key.chars().take(40).collect();
                Err(Problem::malformed(format!(
                    "there is no parameter `{key}` here; known parameters: {}",
                    known.join(", ")
                )))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use rscaler_model::LabelSelector;

    use super::*;

    #[test]
    fn a_query_string_is_taken_apart() {
        let mut query = Query::parse("limit=5&name=a%20b+c&flag&%78=1").unwrap();
        assert_eq!(query.limit().unwrap(), 5);
        assert_eq!(query.text("name").unwrap(), "a b c");
        assert!(query.flag("flag").unwrap());
        let left = query.finish().unwrap_err();
        assert_eq!(left.status, 400);
        assert!(left.detail.contains("no parameter `x`") && left.detail.contains("limit"), "{}", left.detail);
    }

    #[test]
    fn a_bad_query_is_a_400() {
        assert_eq!(Query::parse("a=1&a=2").err().unwrap().status, 400);
        for (text, key) in [("limit=0", "limit"), ("limit=x", "limit"), ("limit=1001", "limit")] {
            let problem = Query::parse(text).unwrap().limit().unwrap_err();
            assert!(problem.status == 400 && problem.detail.contains(key), "{}", problem.detail);
        }
        assert!(Query::parse("a=maybe").unwrap().flag("a").is_err());
    }

    #[test]
    fn selectors_choose_by_labels() {
        let labels = BTreeMap::from([("app".to_string(), "web".to_string())]);
        for (text, fits) in [
            ("app=web", true),
            ("app=db", false),
            ("app!=db", true),
            ("app", true),
            ("!app", false),
            ("!old", true),
            ("app=web, tier=x", false),
            ("", true),
        ] {
            assert_eq!(text.parse::<LabelSelector>().unwrap().matches(&labels), fits, "{text}");
        }
        assert!("=x".parse::<LabelSelector>().is_err());
    }

    proptest! {
        #[test]
        fn any_query_is_read_or_refused(text in ".*") {
            if let Ok(mut query) = Query::parse(&text) {
                let _ = query.limit();
                let _ = query.flag("flag");
                let _ = query.finish();
            }
            let _ = text.parse::<LabelSelector>();
        }
    }
}
