//! Warns if a command line gives one key several values. Scripts may rely on that to override a value, so it is no error.

use std::collections::{BTreeMap, BTreeSet};

/// Which value of a repeated key takes effect.
#[derive(Clone, Copy)]
pub(crate) enum Winner {
    First,
    Last,
}

/// Warns of each key that is given with different values. `what` names the flag or the kind of key. Values are never shown, because they
/// may be secrets.
pub(crate) fn warn<K: AsRef<str>, V: PartialEq>(what: &str, pairs: &[(K, V)], winner: Winner) {
    let winner = match winner {
        Winner::First => "first",
        Winner::Last => "last",
    };
    for key in conflicting_keys(pairs) {
        crate::objects::warn([&format!(
            "{what} `{key}` is given more than once: only the {winner} value counts"
        )]);
    }
}

/// Like `warn`, for the words of the form KEY=VALUE. The last value wins.
pub(crate) fn warn_of_words(what: &str, words: &[String]) {
    warn(what, &Vec::from_iter(words.iter().filter_map(|word| word.split_once('='))), Winner::Last);
}

fn conflicting_keys<K: AsRef<str>, V: PartialEq>(pairs: &[(K, V)]) -> BTreeSet<&str> {
    let mut values = BTreeMap::new();
    let mut conflicting = BTreeSet::new();
    for (key, value) in pairs {
        if values.insert(key.as_ref(), value).is_some_and(|earlier| earlier != value) {
            conflicting.insert(key.as_ref());
        }
    }
    conflicting
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_that_lose_a_value_conflict() {
        let pairs = [("lost", 1), ("same", 1), ("once", 1), ("lost", 2), ("same", 1), ("lost", 1)];
        assert_eq!(conflicting_keys(&pairs), BTreeSet::from(["lost"]));
    }
}
