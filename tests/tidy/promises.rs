//! Checks that each promise in `tests/promises` is well-formed, and that the headings and tests which it names exist.
//!
//! A promise is a block of `FIELD: TEXT` lines. Empty lines separate the blocks, and `#` starts a comment line.

use std::path::Path;

use super::anchors::anchors;
use super::function_name;

/// Each field, and whether every block needs it.
const FIELDS: [(&str, bool); 4] = [("promise", true), ("source", true), ("broken", false), ("test", true)];

/// A line of a block.
struct Line<'a> {
    number: usize,
    text: &'a str,
}

fn blocks(text: &str) -> Vec<Vec<Line<'_>>> {
    let mut blocks = Vec::new();
    let mut block = Vec::new();
    for (number, text) in (1..).zip(text.lines()) {
        if text.trim().is_empty() {
            blocks.push(std::mem::take(&mut block));
        } else if !text.starts_with('#') {
            block.push(Line { number, text });
        }
    }
    blocks.push(block);
    blocks.retain(|block| !block.is_empty());
    blocks
}

/// The mistakes in a file of promises, each after the number of its line.
fn mistakes(text: &str) -> Vec<String> {
    let mut mistakes = Vec::new();
    for block in blocks(text) {
        let start = block[0].number;
        for (field, is_required) in FIELDS {
            let prefix = format!("{field}:");
            let count = block.iter().filter(|line| line.text.starts_with(&prefix)).count();
            if is_required && count == 0 {
                mistakes.push(format!("{start}: the block has no line `{prefix}`"));
            } else if field == "promise" && count > 1 {
                mistakes.push(format!("{start}: put an empty line between two promises"));
            }
        }
        for line in block {
            if let Err(reason) = check_line(line.text) {
                mistakes.push(format!("{}: {reason}", line.number));
            }
        }
    }
    mistakes
}

fn check_line(line: &str) -> Result<(), String> {
    let (field, text) = line.split_once(": ").unwrap_or_default();
    let (first_word, rest) = text.trim().split_once(' ').unwrap_or_default();
    match field {
        "promise" | "broken" if !text.trim().is_empty() => Ok(()),
        "source" => check_source(text.trim()),
        "test" if !rest.is_empty() => check_test(first_word, rest),
        "test" => Err("write `test: PATH NAME`".to_string()),
        _ => Err("write `promise:`, `source:`, `broken:` or `test:`, followed by a text".to_string()),
    }
}

fn check_source(source: &str) -> Result<(), String> {
    let (page, anchor) = source.split_once('#').ok_or("write `source: PAGE.md#ANCHOR`")?;
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(page);
    let text =
        std::fs::read_to_string(file).map_err(|error| format!("docs/{page} can't be read: {error}"))?;
    let anchors = anchors(&text);
    if anchors.iter().any(|found| found == anchor) {
        Ok(())
    } else {
        Err(format!("docs/{page} has no heading `{anchor}`, only {}", anchors.join(", ")))
    }
}

fn check_test(path: &str, name: &str) -> Result<(), String> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
    let code = std::fs::read_to_string(&file).map_err(|error| format!("{path} can't be read: {error}"))?;
    let extension = path.rsplit('.').next().unwrap_or_default();
    if has_test(extension, &code, name) { Ok(()) } else { Err(format!("{path} has no test `{name}`")) }
}

/// Whether the code of a file with this extension has a test of this name or title.
fn has_test(extension: &str, code: &str, name: &str) -> bool {
    match extension {
        "rs" => has_rust_test(code, name),
        "py" => code.contains(&format!("def {name}(")),
        "ts" | "tsx" => ["it", "test"].iter().any(|call| code.contains(&format!("{call}(\"{name}\""))),
        _ => false,
    }
}

/// A function counts only if one of its attributes makes it a test.
fn has_rust_test(code: &str, name: &str) -> bool {
    let mut follows_test_attribute = false;
    for line in code.lines().map(str::trim) {
        if line.starts_with("#[test]") || line.starts_with("#[tokio::test") {
            follows_test_attribute = true;
        } else if let Some(function) = function_name(line) {
            if follows_test_attribute && function == name {
                return true;
            }
            follows_test_attribute = false;
        }
    }
    false
}

#[test]
fn each_promise_names_headings_and_tests_that_exist() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/promises");
    let mut promises = 0;
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let text = std::fs::read_to_string(&path).unwrap();
        promises += blocks(&text).len();
        found.extend(mistakes(&text).iter().map(|mistake| format!("{}:{mistake}", path.display())));
    }
    assert!(promises > 0, "the promises have moved");
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_malformed_promise_is_reported_with_its_line() {
    let valid = "# A comment.\npromise: It holds.\nsource: operate/security.md#roles\nbroken: Not always.\n\
                 test: tests/tidy.rs files_stay_small\n";
    assert_eq!(mistakes(&format!("{valid}\n{valid}")), [""; 0]);
    assert_eq!(mistakes(&format!("{valid}{valid}")), ["2: put an empty line between two promises"]);
    for (correct, wrong, expected) in [
        ("test: ", "# ", "2: the block has no line `test:`"),
        ("source: ", "# ", "2: the block has no line `source:`"),
        ("It holds.", "", "2: write `promise:`"),
        ("#roles", "", "3: write `source: PAGE"),
        ("security.md", "absent.md", "3: docs/operate/absent.md can't be read"),
        ("#roles", "#role", "3: docs/operate/security.md has no heading `role`"),
        ("broken:", "note:", "4: write `promise:`"),
        (" files_stay_small", "", "5: write `test: PATH"),
        ("tidy.rs", "absent.rs", "5: tests/absent.rs can't be read"),
        ("files_stay_small", "files_stay", "5: tests/tidy.rs has no test `files_stay`"),
        ("files_stay_small", "offenders", "5: tests/tidy.rs has no test `offenders`"),
    ] {
        let found = mistakes(&valid.replace(correct, wrong));
        assert!(found.len() == 1 && found[0].starts_with(expected), "{expected}: {found:?}");
    }
}

#[test]
fn a_promise_can_name_a_test_in_typescript_or_python() {
    for (extension, code, name) in [
        ("ts", r#"test("a token is shown once", async () => {"#, "a token is shown once"),
        ("tsx", r#"it("hides a secret", () => {"#, "hides a secret"),
        ("py", "def test_masking(self) -> None:", "test_masking"),
    ] {
        assert!(has_test(extension, code, name), "{code}");
        assert!(!has_test(extension, code, &name[..5]), "{code}");
    }
}
