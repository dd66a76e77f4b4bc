//! Treats `le="1"` and `le="1.0"` as the same bucket. A scrape stores `1.0`, as Prometheus 3 does, but an agent may send either form.

use std::borrow::Cow;

use rscaler_labels::{MatchOp, Matcher};

/// Returns the matchers, with those for `le` and `quantile` widened to match a whole number both with and without `.0`.
pub(crate) fn in_both_spellings(matchers: &[Matcher]) -> Cow<'_, [Matcher]> {
    if matchers.iter().any(is_of_bound) {
        matchers.iter().map(|matcher| widened(matcher).unwrap_or_else(|| matcher.clone())).collect()
    } else {
        Cow::Borrowed(matchers)
    }
}

fn is_of_bound(matcher: &Matcher) -> bool {
    ["le", "quantile"].contains(&matcher.name())
}

fn widened(matcher: &Matcher) -> Option<Matcher> {
    if !is_of_bound(matcher) {
        return None;
    }
    let value = matcher.value();
    let (op, pattern) = match matcher.op() {
        MatchOp::Equal => (MatchOp::Matches, both_spellings(value)?),
        MatchOp::NotEqual => (MatchOp::DoesNotMatch, both_spellings(value)?),
        op => {
            let others: String = value
                .split('|')
                .filter_map(both_spellings)
                .map(|spellings| format!("|{spellings}"))
                .collect();
            (op, format!("{value}{others}"))
        }
    };
    Matcher::new(matcher.name(), op, &pattern).ok()
}

/// Returns a pattern that matches both `1` and `1.0`, if the text is a whole number.
fn both_spellings(text: &str) -> Option<String> {
    let digits = text.strip_suffix("\\.0").or(text.strip_suffix(".0")).unwrap_or(text);
    digits.parse::<i64>().ok().map(|number| format!("{number}|{number}\\.0"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_whole_bound_matches_in_both_spellings() {
        for (selector, expected) in [
            (r#"{le="1"}"#, "1 1.0"),
            (r#"{le="1.0"}"#, "1 1.0"),
            (r#"{le="0.5"}"#, "0.5"),
            (r#"{le=~"0.5|10"}"#, "0.5 10 10.0"),
            (r#"{le!="1",le!=""}"#, "0.5 10 10.0 +Inf"),
            (r#"{size="1"}"#, "1"),
        ] {
            let matchers = rscaler_promql::parse_selector(selector).unwrap();
            let matchers = in_both_spellings(&matchers);
            let bounds = ["0.5", "1", "1.0", "10", "10.0", "+Inf"].into_iter();
            let found: Vec<_> =
                bounds.filter(|bound| matchers.iter().all(|matcher| matcher.matches(bound))).collect();
            assert_eq!(found.join(" "), expected, "{selector}");
        }
    }
}
