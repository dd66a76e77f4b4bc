//! Prints data on standard output: tables for people, JSON and YAML for programs.

use std::io::{IsTerminal, Write};

use clap::ValueEnum;
use comfy_table::{ContentArrangement, Table, presets};
use serde::Serialize;
use serde_json::Value;

use super::failure::{Done, Failure};
use super::filter::{self, Header};

/// How data is printed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub enum Format {
    /// For people. As `wide`, tables of objects have more columns.
    #[default]
    #[value(alias = "wide")]
    Table,
    /// For programs.
    Json,
    /// As documents that can be applied.
    Yaml,
    /// Only KIND/NAME of each item. The parser allows it only for commands that print names.
    Name,
}

/// A column of a table: its title, and the text of its cell for an item.
pub(crate) type Column<T> = (&'static str, fn(&T) -> String);

/// Prints a list: as a table of `columns`, or with all fields.
pub(crate) fn items<T: Serialize>(format: Format, items: &[T], columns: &[Column<T>]) -> Done {
    match format {
        Format::Table | Format::Name if items.is_empty() => {
            eprintln!("none");
            Ok(())
        }
        Format::Table | Format::Name => print_line(&table(items, columns, width())),
        Format::Json => filter::print(&value(items)?, Header::Shown),
        Format::Yaml => documents(&items.iter().map(value).collect::<Result<Vec<_>, _>>()?),
    }
}

pub(crate) fn documents(documents: &[impl Serialize]) -> Done {
    let texts: Result<Vec<String>, Failure> = documents.iter().map(yaml).collect();
    match texts?.join("---\n").trim_end() {
        "" => Ok(()),
        text => print_line(text),
    }
}

/// The JSON value of `data`, whose fields are in alphabetical order.
pub(crate) fn value(data: &(impl Serialize + ?Sized)) -> Result<Value, Failure> {
    serde_json::to_value(data).map_err(|error| Failure::Failed(error.to_string()))
}

pub(crate) fn yaml(document: &impl Serialize) -> Result<String, Failure> {
    serde_norway::to_string(document).map_err(|error| Failure::Failed(error.to_string()))
}

/// Prints one object: as a table with a row for each field that is not null, or with all fields.
pub fn object(format: Format, object: &impl Serialize) -> Done {
    let object = value(object)?;
    match format {
        Format::Json => filter::print(&object, Header::Shown),
        Format::Yaml => print_line(yaml(&object)?.trim_end()),
        Format::Table | Format::Name => {
            let mut table = plain();
            for (field, value) in object.as_object().into_iter().flatten() {
                if !value.is_null() {
                    table.add_row([field.clone(), cell(value)]);
                }
            }
            print_line(&table.trim_fmt())
        }
    }
}

/// Writes a line to standard output.
pub fn print_line(text: &str) -> Done {
    let text = if std::io::stdout().is_terminal() { printable_with_colours(text) } else { text.to_string() };
    bytes((text + "\n").as_bytes())
}

/// Writes to standard output. A file or a pipe gets the bytes as they are, and a terminal gets them [as text](for_terminal). If the pipe
/// is closed, the program ends without a message, as other tools do.
pub(crate) fn bytes(bytes: &[u8]) -> Done {
    let mut out = std::io::stdout().lock();
    let written =
        if out.is_terminal() { out.write_all(for_terminal(bytes).as_bytes()) } else { out.write_all(bytes) };
    match written.and_then(|()| out.flush()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Err(Failure::Status(0)),
        other => Ok(other?),
    }
}

fn plain() -> Table {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table
}

/// The table of `items`. With a `width`, cells are wrapped so that it fits into so many characters.
fn table<T>(items: &[T], columns: &[Column<T>], width: Option<u16>) -> String {
    let rows = items.iter().map(|item| columns.iter().map(|(_, of)| of(item)).collect());
    grid(columns.iter().map(|(title, _)| title.to_uppercase()).collect(), rows, width)
}

/// The header of a table, and exactly one line for each item.
pub(crate) fn lines<T>(items: &[T], columns: &[Column<T>]) -> Vec<String> {
    let rows = items.iter().map(|item| columns.iter().map(|(_, of)| of(item).replace('\n', " ")).collect());
    let text = grid(columns.iter().map(|(title, _)| title.to_uppercase()).collect(), rows, None);
    text.split('\n').map(str::to_string).collect()
}

/// Prints a table whose columns depend on the data.
pub(crate) fn rows(header: Vec<String>, rows: impl Iterator<Item = Vec<String>>) -> Done {
    print_line(&grid(header, rows, width()))
}

pub(crate) fn grid(
    header: Vec<String>,
    rows: impl Iterator<Item = Vec<String>>,
    width: Option<u16>,
) -> String {
    let mut table = plain();
    if let Some(width) = width {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    }
    table.set_header(header).add_rows(rows);
    table.trim_fmt()
}

fn width() -> Option<u16> {
    let terminal = std::io::stdout().is_terminal();
    let size = terminal.then(|| rustix::termios::tcgetwinsize(std::io::stdout()).ok()).flatten();
    // A terminal that does not know its size reports a width of 0.
    size.map(|size| size.ws_col).filter(|width| *width > 0)
}

/// The text of a cell: `-` for nothing, text as it is, the items of a list with commas between them, objects as JSON.
pub(crate) fn cell(data: &(impl Serialize + ?Sized)) -> String {
    match serde_json::to_value(data).unwrap_or_default() {
        Value::Null => "-".to_string(),
        Value::String(text) => printable(&text),
        Value::Array(values) if values.iter().all(|v| !v.is_object() && !v.is_array()) => {
            values.iter().map(cell).collect::<Vec<_>>().join(", ")
        }
        other => other.to_string(),
    }
}

/// The cell of a field of a document.
pub fn field(document: &Value, name: &str) -> String {
    cell(&document[name])
}

/// Shortens a text to at most `max` characters, and marks it if something was cut off.
pub fn shortened(text: &str, max: usize) -> String {
    match text.char_indices().nth(max) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    }
}

/// A number with its noun: `1 host`, `2 hosts`.
pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Replaces control characters by their escape sequences, so that text from hosts and peers can't control the terminal.
pub fn printable(text: &str) -> String {
    text.chars()
        .flat_map(|c| {
            let shown: Vec<char> =
                if c.is_control() && c != '\n' && c != '\t' { c.escape_default().collect() } else { vec![c] };
            shown
        })
        .collect()
}

/// Escapes everything in a host's output that could control a terminal. Colours stay, and so do carriage returns, which progress bars need.
pub(crate) fn for_terminal(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    Vec::from_iter(text.split('\r').map(printable_with_colours)).join("\r")
}

/// Like `printable`, but keeps the codes that set colours (SGR).
pub(crate) fn printable_with_colours(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('\x1b') {
        shown += &printable(&rest[..at]);
        let bytes = match colour_bytes(&rest[at..]) {
            Some(bytes) => {
                shown += &rest[at..at + bytes];
                bytes
            }
            None => {
                shown += &printable("\x1b");
                1
            }
        };
        rest = &rest[at + bytes..];
    }
    shown + &printable(rest)
}

/// The length of the colour code with which `text` begins: `ESC [ 1 ; 31 m`.
fn colour_bytes(text: &str) -> Option<usize> {
    let begin = "\x1b[";
    let code = text.strip_prefix(begin)?;
    let end = code.find(|c: char| !c.is_ascii_digit() && c != ';' && c != ':')?;
    code[end..].starts_with('m').then_some(begin.len() + end + 1)
}

/// Formats a time for a table, in local time with its offset from UTC.
pub(crate) fn moment(at: &impl Serialize) -> String {
    let text = cell(at);
    text.parse().map_or(text, local)
}

pub(crate) fn local(at: jiff::Timestamp) -> String {
    at.to_zoned(jiff::tz::TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S%:z").to_string()
}

/// Formats a time for a table, as how long ago it was.
pub fn ago(at: &impl Serialize) -> String {
    let at = cell(at).parse::<jiff::Timestamp>();
    at.map_or("-".to_string(), |at| age(jiff::Timestamp::now().duration_since(at).as_secs()))
}

/// A number of seconds in a unit that people can read at a glance.
pub fn age(seconds: i64) -> String {
    match seconds.max(0) {
        seconds @ 0..120 => format!("{seconds}s"),
        seconds @ 120..7200 => format!("{}m", seconds / 60),
        seconds @ 7200..172_800 => format!("{}h", seconds / 3600),
        seconds => format!("{}d", seconds / 86_400),
    }
}

/// Adds colour codes to `text` if standard output is a terminal and NO_COLOR is not set.
pub fn coloured(text: &str, code: u8) -> String {
    let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    if plain || !std::io::stdout().is_terminal() {
        text.to_string()
    } else {
        format!("\x1b[{code}m{text}\x1b[0m")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn colours_take_no_room_in_a_table() {
        let with_role = |role: &str| {
            let rows = [[role, "p1"], ["follower", "p2"]].map(|row| row.map(str::to_string).to_vec());
            grid(vec!["ROLE".to_string(), "NAME".to_string()], rows.into_iter(), Some(80))
        };
        let painted = with_role("\x1b[36mleader\x1b[0m");
        assert_eq!(painted.replace("\x1b[36m", "").replace("\x1b[0m", ""), with_role("leader"));
    }

    #[test]
    fn a_table_has_a_row_for_each_item() {
        let items = [json!({"name": "web01", "port": 22}), json!({"name": "db", "port": null})];
        let columns: &[Column<Value>] = &[("name", |i| field(i, "name")), ("port", |i| field(i, "port"))];
        let lines: Vec<String> =
            table(&items, columns, None).lines().map(|line| line.trim_end().to_string()).collect();
        assert_eq!(lines, [" NAME   PORT", " web01  22", " db     -"]);
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "host")), ["0 hosts", "1 host", "2 hosts"]);
    }

    #[test]
    fn the_output_of_hosts_cannot_drive_the_terminal() {
        assert_eq!(printable("a\x1b[31mb\tc"), "a\\u{1b}[31mb\tc");
    }

    #[test]
    fn only_colours_reach_the_terminal_as_they_are() {
        for (text, shown) in [
            ("\x1b[1;31mred\x1b[0m \x1b[38:5:3mx\x1b[m", "\x1b[1;31mred\x1b[0m \x1b[38:5:3mx\x1b[m"),
            ("\x1b[2Aup", "\\u{1b}[2Aup"),
            ("\x1b]52;c;cm0=\x07", "\\u{1b}]52;c;cm0=\\u{7}"),
            ("\u{9b}2Aup\rbegin", "\\u{9b}2Aup\\rbegin"),
            ("\x1b[31", "\\u{1b}[31"),
            ("\x1b", "\\u{1b}"),
        ] {
            assert_eq!(printable_with_colours(text), shown);
        }
    }
}
