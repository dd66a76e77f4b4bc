//! Compares the output that a page shows with what the program has printed.

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "ms", "s"];

/// The lines of `shown` that have no counterpart in `printed`.
pub(super) fn missing_lines<'a>(shown: &'a str, printed: &str) -> Vec<&'a str> {
    let printed: Vec<Vec<&str>> = printed.lines().map(stable_words).collect();
    let is_printed = |line: &str| {
        let words = stable_words(line.trim_end_matches('…'));
        let is_cut = line.ends_with('…') || words.is_empty();
        printed
            .iter()
            .any(|candidate| if is_cut { candidate.starts_with(&words) } else { *candidate == words })
    };
    shown.lines().filter(|line| !is_printed(line)).collect()
}

/// The words that are the same in every run. What a script has printed after a bar is left out too.
fn stable_words(line: &str) -> Vec<&str> {
    let words = line.split([' ', ',']).take_while(|word| *word != "|");
    words.filter(|word| !word.is_empty() && !varies(word)).collect()
}

/// Whether a word is a number or its unit, a date, a key, or an absolute path.
fn varies(word: &str) -> bool {
    let stem = word.trim_end_matches(|character: char| character.is_ascii_digit() || character == ':');
    let is_name =
        !stem.is_empty() && stem.chars().all(|character| character.is_ascii_lowercase() || character == '-');
    let has_number = word.contains(|character: char| character.is_ascii_digit()) && !is_name;
    has_number || word.starts_with('/') || MONTHS.contains(&word) || UNITS.contains(&word)
}

#[test]
fn a_line_is_stale_if_more_than_its_numbers_differ() {
    let printed = " HOST   RESULT\n web01  added in 31 ms\nweb01 | up 1:02";
    assert_eq!(
        missing_lines("HOST RESULT\nweb01 added in 2 s\nweb01 added…\n…\nweb01 | up 52 min", printed),
        [""; 0]
    );
    for stale in ["HOST STATE", "web01 added", "web02 added in 31 ms", "web02 | up 1:02"] {
        assert_eq!(missing_lines(stale, printed), [stale]);
    }
}
