//! Generates the page of limits from the constants that enforce them.
//!
//! A constant is listed if its doc comment has a paragraph of the form `Limit (SECTION): DESCRIPTION`, where the section is one of
//! [`SECTIONS`]. A constant that enforces several limits has a paragraph for each. The rows of a section are in the order of the source.
//!
//! An integer is shown as a size in bytes if the constant's name contains `BYTES`, or if the description begins with "The memory".

mod constants;
mod values;

use super::{table, title};
use constants::{Constant, Sources};
use values::Value;

/// The start of a paragraph that describes a limit.
const MARKER: &str = "Limit (";

/// The sections, in the order of the page.
const SECTIONS: &[&str] = &[
    "Documents",
    "History and configuration",
    "Peers and hosts",
    "Inventories",
    "Counters",
    "Services and JVMs",
    "Series",
    "Remote stores",
    "Queries",
    "Dashboards",
    "Triggers",
    "Jobs",
    "Runs",
    "Webhooks",
    "Releases",
    "Machine scripts",
    "Backup plans",
];

/// A row of the page.
#[derive(Debug, PartialEq)]
struct Limit {
    section: String,
    description: String,
    value: String,
}

pub(super) fn page() -> String {
    let limits = limits_in(&Sources::of_product()).unwrap_or_else(|error| panic!("{error}"));
    let mut page = title("Limits", "the constants that enforce the limits");
    page += "\nrscaler refuses whatever exceeds a limit, unless the row says otherwise.\n";
    for section in SECTIONS {
        let of_section = limits.iter().filter(|limit| limit.section == *section);
        let rows = of_section.map(|limit| [limit.description.clone(), limit.value.clone()]);
        let table = table(["What is limited", "Limit"], rows);
        assert!(!table.is_empty(), "no constant has a limit of the section `{section}`");
        page += &format!("\n## {section}\n{table}");
    }
    page
}

/// Finds all limits. An error names the file, and the constant if there is one.
fn limits_in(sources: &Sources) -> Result<Vec<Limit>, String> {
    let marked_line = format!("/// {MARKER}");
    let mut limits = Vec::new();
    for file in sources.containing(&marked_line) {
        let found_before = limits.len();
        for constant in file.constants() {
            for marked in constant.paragraphs.iter().filter_map(|paragraph| paragraph.strip_prefix(MARKER)) {
                let limit = read_limit(marked, &constant, sources);
                limits.push(limit.map_err(|error| format!("{}: {}: {error}", file.path, constant.name))?);
            }
        }
        if limits.len() - found_before != file.text.matches(&marked_line).count() {
            return Err(format!(
                "{}: each limit needs its own paragraph, above a constant outside functions",
                file.path
            ));
        }
    }
    Ok(limits)
}

/// Reads the text that follows the marker in a paragraph, and evaluates the constant.
fn read_limit(marked: &str, constant: &Constant, sources: &Sources) -> Result<Limit, String> {
    let (section, description) = marked.split_once("): ").ok_or("write `Limit (SECTION): DESCRIPTION`")?;
    if !SECTIONS.contains(&section) {
        return Err(format!("there is no section `{section}`"));
    }
    let is_size = constant.name.contains("BYTES") || description.starts_with("The memory");
    let integer_text = if is_size { size_text } else { number_text };
    let value = match values::evaluate(constant, sources)? {
        Value::Integer(number) => integer_text(number),
        Value::Range(least, most) => format!("{} to {}", integer_text(least), integer_text(most)),
        Value::Seconds(seconds) => duration_text(seconds),
    };
    Ok(Limit { section: section.to_string(), description: description.to_string(), value })
}

/// Writes a number with a comma between its thousands.
fn number_text(number: u64) -> String {
    match number {
        0..1000 => number.to_string(),
        _ => format!("{},{:03}", number_text(number / 1000), number % 1000),
    }
}

fn size_text(bytes: u64) -> String {
    let (count, unit) =
        in_largest_unit(bytes, &[(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"), (1, "bytes")]);
    format!("{} {unit}", number_text(count))
}

fn duration_text(seconds: u64) -> String {
    let (count, unit) =
        in_largest_unit(seconds, &[(86_400, "day"), (3600, "hour"), (60, "minute"), (1, "second")]);
    format!("{} {unit}{}", number_text(count), if count == 1 { "" } else { "s" })
}

/// Converts an amount to the first of the units that divides it without a remainder.
fn in_largest_unit(amount: u64, units: &[(u64, &'static str)]) -> (u64, &'static str) {
    let (size, name) = units.iter().find(|(size, _)| amount.is_multiple_of(*size)).unwrap();
    (amount / size, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The file `shared` has constants to refer to, and `other` has one with the same name as one of them.
    fn limits_of(text: &str) -> Result<Vec<Limit>, String> {
        let shared = "
            pub const MIB: usize = 1 << 20;
            pub const DAY: Duration = Duration::from_hours(24);
            pub const TWICE: u8 = 1;
            const PRIVATE: u8 = 1;
            impl File { pub const BYTES_MAX: usize = 8 * MIB; }";
        limits_in(&Sources::new([
            ("marked", text),
            ("shared", shared),
            ("other", "pub const TWICE: u8 = 2;"),
        ]))
    }

    #[test]
    fn a_limit_is_one_paragraph_of_its_comment() {
        let text = "/// A reason.\n///\n/// Limit (Jobs): The number\n/// of steps.\n///\n/// More.\nconst A: u8 = 64;";
        let (section, description, value) = ("Jobs".into(), "The number of steps.".into(), "64".into());
        assert_eq!(limits_of(text).unwrap(), [Limit { section, description, value }]);
    }

    #[test]
    fn the_value_of_a_limit_is_evaluated_and_shown_in_its_unit() {
        for (constant, expected) in [
            ("A: usize = 3 << 19", "1,572,864"),
            ("A: u64 = (2_000 + 10) as u64 / 2 - 5", "1,000"),
            ("A: u64 = if cfg!(test) { 1 } else { 2 }", "2"),
            ("A: u8 = TWICE; const TWICE: u8 = 3", "3"),
            ("A_BYTES: usize = 200_000", "200,000 bytes"),
            ("A_BYTES: usize = model::File::BYTES_MAX + crate::MIB", "9 MiB"),
            ("A_BYTES: RangeInclusive<usize> = 8..=1024", "8 bytes to 1 KiB"),
            ("A: Duration = Duration::from_secs(90)", "90 seconds"),
            ("A: Duration = Duration::from_mins(60)", "1 hour"),
            ("A: Duration = Duration::from_secs(30 * DAY.as_secs())", "30 days"),
        ] {
            let limits = limits_of(&format!("/// Limit (Jobs): Text.\nconst {constant};")).unwrap();
            assert_eq!(limits[0].value, expected, "{constant}");
        }
    }

    #[test]
    fn a_limit_that_cannot_be_evaluated_is_an_error_that_names_its_constant() {
        for (expression, expected) in [
            ("1.5", "can't evaluate `1.5`"),
            ("size()", "can't evaluate `size ()`"),
            ("1..2", "can't evaluate `1 .. 2`"),
            ("1 / 0", "can't evaluate `1 / 0`"),
            ("if cfg!(unix) { 1 } else { 2 }", "can't evaluate `if cfg"),
            ("Duration::from_millis(1)", "can't evaluate `Duration"),
            ("DAY + 1", "`DAY` is not an integer"),
            ("PRIVATE", "0 constants match `PRIVATE`"),
            ("TWICE", "2 constants match `TWICE`"),
        ] {
            let error =
                limits_of(&format!("/// Limit (Jobs): Text.\nconst A: u8 = {expression};")).unwrap_err();
            assert!(error.starts_with(&format!("marked: A: {expected}")), "{error}");
        }
    }

    #[test]
    fn a_malformed_or_misplaced_limit_is_an_error() {
        for (text, expected) in [
            ("/// Limit (Jbos): Text.\nconst A: u8 = 1;", "there is no section `Jbos`"),
            ("/// Limit (Jobs) Text.\nconst A: u8 = 1;", "write `Limit (SECTION): DESCRIPTION`"),
            ("/// A reason.\n/// Limit (Jobs): Text.\nconst A: u8 = 1;", "needs its own paragraph"),
            ("fn f() {\n/// Limit (Jobs): Text.\nconst A: u8 = 1; }", "outside functions"),
        ] {
            let error = limits_of(text).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
