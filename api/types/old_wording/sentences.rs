//! Rewrites stored sentences in today's words. Names, commands and output stay as their authors wrote them.

use rscaler_model::{Action, ActionKind, rounded};
use rscaler_util::encodings::NoCapacity;

/// After these words, "node" is a noun. Elsewhere it may be a keyword, as in "one of cluster, node, last-node".
const BEFORE_NOUN: [&str; 17] = [
    "a", "another", "any", "each", "from", "its", "last", "new", "no", "one", "only", "other", "removes",
    "single", "the", "this", "to",
];

/// The phrases with "node" that rscaler has written into reasons.
const PHRASES: [&str; 15] = [
    "there is no node `",
    "there are no nodes ",
    "the machine of node `",
    " has no nodes",
    " has no other nodes",
    " has no node to remove: only nodes whose",
    " nodes in service in cluster `",
    " nodes, and scaling-policy `",
    " is too long for names of nodes",
    "its cluster has no node in service",
    "its cluster needs the node again",
    "another node has taken its place",
    "the step that should add a node has added none",
    "no node is given, and the step acts on the run's node",
    "a command needs a node or a cluster to run on",
];

/// A clause that begins with these words is followed by another clause of rscaler, and not by a script's output.
const INTRODUCTIONS: [&str; 4] = ["step ", "the target of step ", "cluster `", "nobody was told"];

/// The phrases with "node" that rscaler has written into the reasons for scaling. Other reasons may come from a provider's script.
const SCALING_PHRASES: [&str; 6] = [
    ", and the target for each node is ",
    " of the last minutes ask for ",
    "the limits are ",
    " nodes are there, and ",
    "another node has taken its place",
    "its cluster needs the node again",
];

/// The summaries of the steps that add or remove a host.
const STEPS: [&str; 4] = [
    "add the node at $",
    "put the node into service",
    "take the node out of service",
    "delete the node and its machine",
];

/// Replaces "node" with "host". Text from users must be in backticks or double quotes, where it stays unchanged.
pub fn in_host_words(sentence: &str) -> String {
    let mut text = String::new();
    let mut open_quote = None;
    let mut previous = "";
    let mut words = sentence.split_inclusive(' ').peekable();
    while let Some(word) = words.next() {
        let next = words.peek().copied().unwrap_or_default();
        if open_quote.is_none() && means_host(previous, word, next) {
            let noun = if previous == "1" && word.starts_with("nodes") { "nodes" } else { "node" };
            text += &word.replacen(noun, "host", 1);
        } else {
            text += word;
        }
        for mark in word.matches(['`', '"']) {
            open_quote = match open_quote {
                None => Some(mark),
                Some(open) if open == mark => None,
                open => open,
            };
        }
        previous = word.trim_end();
    }
    text
}

fn means_host(previous: &str, word: &str, next: &str) -> bool {
    let noun = word.trim_end_matches([' ', ',', '.', ':', ';']);
    if !["node", "nodes", "node's"].contains(&noun) || next.starts_with("exporter") {
        return false;
    }
    let is_named = word.trim_end() == noun && next.starts_with('`');
    let is_counted = previous.parse::<u32>().is_ok() || (previous == "of" && noun == "nodes");
    is_named || is_counted || BEFORE_NOUN.contains(&previous)
}

/// Rewords the message of an event of the first release, up to its first colon. A note or a script's output may follow that.
pub fn message(stored: &str) -> String {
    let (own, rest) = stored.split_at(clause_ends(stored).next().unwrap_or(stored.len()));
    in_host_words(own) + rest
}

/// Rewords the reason why a run, a step or a task has failed or waits. Only rscaler's known phrases change, and only before the
/// place where a script's output may begin.
pub fn reason(stored: &str) -> String {
    let (own, output) = stored.split_at(own_length(stored));
    let text = outside_backticks(&steps(own), |part| {
        if part == "node `" {
            return "host `".to_string();
        }
        let mut part = part.replace("maintenance window `", "mute `");
        for phrase in PHRASES {
            part = part.replace(phrase, &phrase.replace("node", "host"));
        }
        part
    });
    text + output
}

/// The length of the clauses with which a reason begins, and which rscaler has written itself.
fn own_length(reason: &str) -> usize {
    let mut start = 0;
    for end in clause_ends(reason) {
        if !INTRODUCTIONS.iter().any(|words| reason[start..].starts_with(words)) {
            return end;
        }
        start = end + ": ".len();
    }
    reason.len()
}

/// The positions of the colons that are followed by a space, and are not in backticks.
fn clause_ends(text: &str) -> impl Iterator<Item = usize> {
    let colons = text.match_indices(": ").map(|(position, _)| position);
    colons.filter(|position| text[..*position].matches('`').count().is_multiple_of(2))
}

/// Applies `reword` to each part of `text` that is not in backticks. A part includes the backtick that ends it.
fn outside_backticks(text: &str, reword: impl Fn(&str) -> String) -> String {
    let mut reworded = String::new();
    for (position, part) in text.split_inclusive('`').enumerate() {
        if position % 2 == 0 {
            reworded += &reword(part);
        } else {
            reworded += part;
        }
    }
    reworded
}

/// Rewords a text that quotes the summaries of steps, in backticks or in parentheses after an action's name.
pub fn steps(stored: &str) -> String {
    let mut text = stored.to_string();
    for summary in STEPS {
        for opening in ["`", "` ("] {
            let quoted = format!("{opening}{summary}");
            text = text.replace(&quoted, &quoted.replace("node", "host"));
        }
    }
    text
}

/// Rewords the description of the hosts on which a run has started, or whose samples were deleted. All names in it are in backticks.
pub fn target(stored: &str) -> String {
    if stored == "nodes `*`" {
        return "all hosts".to_string();
    }
    outside_backticks(stored, |part| part.replace("node", "host"))
}

/// The summary of a step. It is reworded only if the step adds or removes a host, because other summaries are people's commands.
pub fn summary(action: &Action) -> String {
    match action.kind {
        ActionKind::DeployNode(_) | ActionKind::RemoveNode(_) | ActionKind::AddNode(_) => {
            action.summary().replacen("the node", "the host", 1)
        }
        _ => action.summary(),
    }
}

/// Rewords what a machine waits for, and removes the words with which every refused launch begins.
pub fn machine_wait(stored: &str) -> String {
    reason(NoCapacity::read(stored).map_or(stored, |no_capacity| no_capacity.0))
}

/// Rewords the reason why a cluster was scaled, in the past tense and with the measured value first.
pub fn scaling_reason(stored: &str) -> String {
    let mut text = stored.replace("avg of `", "average `");
    if SCALING_PHRASES.iter().any(|phrase| text.contains(phrase)) {
        text = in_host_words(&text);
    }
    if text.contains(", and the target for each host is ") || text.contains(", which is ") {
        text = text
            .replace("` is ", "` was ")
            .replace(", and the target for each host is ", ", with a target for each host of ");
    }
    values_first(&text).unwrap_or(text)
}

fn values_first(text: &str) -> Option<String> {
    let (head, rest) = text.split_once("fewer were enough for ")?;
    let (span, rest) = rest.split_once(": ")?;
    let peak = rest.strip_suffix(" in that time").and_then(|rest| rest.rsplit_once("; it needed up to "));
    let (values, count) = peak.unwrap_or((rest, "fewer"));
    let verb = if count == "1" { "was" } else { "were" };
    Some(format!("{head}{values}; {count} {verb} enough for {span}"))
}

/// The values that made a trigger on counters fire: `load is 3, > 2` becomes `load 3 is above 2`.
pub fn comparison(stored: &str) -> String {
    let mut text = String::new();
    let mut rest = stored;
    let mut is_quoted = false;
    while let Some((before, after)) = rest.split_once(" is ") {
        text += before;
        is_quoted ^= before.matches('`').count() % 2 == 1;
        rest = after;
        match leading_comparison(after) {
            Some((words, tail)) if !is_quoted => {
                text += &words;
                rest = tail;
            }
            _ => text += " is ",
        }
    }
    text + rest
}

/// Rewords the `22.5 ms, > 22` with which a text begins. Also returns the rest of the text.
fn leading_comparison(text: &str) -> Option<(String, &str)> {
    let (amount, rest) = text.split_once(", ")?;
    let (digits, unit) = amount.split_at(amount.find(' ').unwrap_or(amount.len()));
    let (operator, rest) = rest.split_once(' ')?;
    let (threshold, tail) = rest.split_at(rest.find([' ', ';']).unwrap_or(rest.len()));
    let value: f64 = digits.parse().ok()?;
    let limit: f64 = threshold.parse().ok()?;
    if unit.contains(" is ") {
        return None;
    }
    let relation = match operator {
        "==" => return Some((format!(" is {amount}"), tail)),
        ">" => "above",
        ">=" => "at least",
        "<" => "below",
        "<=" => "at most",
        "!=" => "not",
        _ => return None,
    };
    // Keep all digits if rounding would give "2 is above 2".
    let short = rounded(value);
    let keeps_side = short.parse::<f64>().ok()?.partial_cmp(&limit) == value.partial_cmp(&limit);
    let shown = if keeps_side { short.as_str() } else { digits };
    Some((format!(" {shown}{unit} is {relation} {threshold}{unit}"), tail))
}
