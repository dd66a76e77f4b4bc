//! Compares the output that a page shows with what the program has printed.

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "ms", "s"];

/// The lines of `shown` that have no counterpart in `printed`.
pub(super) fn missing_lines<'a>(shown: &'a str, printed: &str) -> Vec<&'a str> {
    let printed: Vec<Vec<&str>> = printed.lines().map(stable_words).collect();
    let is_printed = |line: &str| {
        // A page may leave out the end of a line.
        let words = stable_words(line.trim_end_matches('…'));
        printed.iter().any(|candidate| candidate.starts_with(&words))
    };
    shown.lines().filter(|line| !is_printed(line)).collect()
}

/// The words that are the same in every run: neither numbers and their units, dates, keys and absolute paths, nor what a script has printed after a bar.
fn stable_words(line: &str) -> Vec<&str> {
    let words = line.split([' ', ',']).filter(|word| !word.is_empty()).take_while(|word| *word != "|");
    let varies = |word: &str| {
        word.contains(|character: char| character.is_ascii_digit())
            || word.starts_with('/')
            || MONTHS.contains(&word)
            || UNITS.contains(&word)
    };
    words.filter(|word| !varies(word)).collect()
}

#[test]
fn only_a_change_of_wording_makes_a_line_stale() {
    let printed = " HOST   RESULT\n web02  added in 31 ms\nweb02 | up 1:02";
    let shown = "HOST RESULT\nweb01  added in 7 ms\n…\nweb01 | up 52 min";
    assert_eq!(missing_lines(shown, printed), [""; 0]);
    assert_eq!(
        missing_lines("HOST STATE\nweb01 created in 7 ms", printed),
        ["HOST STATE", "web01 created in 7 ms"]
    );
}
