//! Suggestions for a mistyped word.

/// One message has at most this many suggestions.
const SUGGESTIONS_MAX: usize = 3;

/// Asks whether one of the closest `known` words was meant. `None` if no word is close.
pub fn did_you_mean<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let others = known.into_iter().filter(|word| *word != typed);
    let typed = typed.to_lowercase();
    let mut close: Vec<(usize, &str)> =
        others.filter_map(|word| Some((distance(&typed, word)?, word))).collect();
    close.sort_unstable();
    close.dedup();
    let least = close.first()?.0;
    let closest = close.iter().take_while(|(distance, _)| *distance == least).take(SUGGESTIONS_MAX);
    let closest: Vec<String> = closest.map(|(_, word)| format!("`{word}`")).collect();
    Some(format!("did you mean {}?", closest.join(" or ")))
}

/// Counts the edits between `typed` and `word`. A word that needs too many edits but contains `typed` ranks after all words with
/// a typing error. Returns `None` for any other word.
fn distance(typed: &str, word: &str) -> Option<usize> {
    let edits_max = (typed.len() / 3).clamp(1, 3);
    let is_part = typed.len() > 2 && word.contains(typed);
    let can_be_close = typed.len().abs_diff(word.len()) <= edits_max;
    let edits = can_be_close.then(|| strsim::damerau_levenshtein(typed, word));
    edits.filter(|edits| *edits <= edits_max).or(is_part.then_some(edits_max + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_closest_words_are_suggested() {
        let known = ["web01", "web02", "web-busy", "db01", "status"];
        for (typed, expected) in [
            ("statsu", Some("did you mean `status`?")),
            ("web1", Some("did you mean `web01`?")),
            ("web03", Some("did you mean `web01` or `web02`?")),
            ("busy", Some("did you mean `web-busy`?")),
            ("mail", None),
        ] {
            assert_eq!(did_you_mean(typed, known).as_deref(), expected, "{typed}");
        }
    }
}
