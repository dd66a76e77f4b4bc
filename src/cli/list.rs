//! Prints the result of a command that lists something: once, or with `--watch` again for each row that changes.

use std::collections::HashMap;
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use clap::Args;
use serde::Serialize;
use serde_json::Value;

use crate::failure::{Done, Failure};
use crate::filter::{self, Header};
use crate::output::{self, Column, Format};
use crate::sort;

/// The heading above these options in help texts.
pub const HEADING: &str = "Lists";

/// The least time between two readings of a watched list.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// Columns that change all the time. A change of these alone does not print a row again.
const VOLATILE_COLUMNS: [&str; 9] =
    ["age", "since", "started", "changed", "synced", "last contact", "applied", "lag", "value"];

/// The options of all lists.
#[derive(Args, Debug)]
pub struct ListOptions {
    /// After the list, print each row that is new or has changed, until Ctrl-C
    #[arg(short, long, help_heading = HEADING)]
    pub(crate) watch: bool,
    /// Leave out the titles of the columns
    #[arg(long, help_heading = HEADING)]
    pub(crate) no_headers: bool,
    /// Sort by this column, such as `state` or `last-contact`; a `-` before it reverses the order
    #[arg(long, value_name = "COLUMN", allow_hyphen_values = true, help_heading = HEADING)]
    pub(crate) sort: Option<String>,
}

impl ListOptions {
    pub(crate) fn is_empty(&self) -> bool {
        !self.watch && !self.no_headers && self.sort.is_none()
    }

    pub(crate) fn header(&self) -> Header {
        if self.no_headers { Header::Hidden } else { Header::Shown }
    }
}

/// How the items of a list are printed.
pub(crate) struct List<'a, T> {
    columns: &'a [Column<T>],
    /// What `-o name` prints for an item, such as `node/web01`. No two items have the same name.
    name: Box<dyn Fn(&T) -> String + 'a>,
    /// If the list has only the newest items: how many. Older items leave it without being deleted.
    newest: Option<usize>,
    /// How many items are printed, after they are sorted.
    first: usize,
    /// Returns the data that JSON and YAML output show for an item.
    data: fn(&T) -> Value,
}

impl<'a, T: Serialize> List<'a, T> {
    pub(crate) fn new(columns: &'a [Column<T>], name: impl Fn(&T) -> String + 'a) -> Self {
        let data: fn(&T) -> Value = |item| output::value(item).unwrap_or_default();
        List { columns, name: Box::new(name), newest: None, first: usize::MAX, data }
    }

    pub(crate) fn first(self, count: Option<usize>) -> Self {
        List { first: count.unwrap_or(usize::MAX), ..self }
    }

    pub(crate) fn with_data(self, data: fn(&T) -> Value) -> Self {
        List { data, ..self }
    }

    /// Sorts the items, and keeps the first ones.
    pub(crate) fn arrange(&self, options: &ListOptions, mut items: Vec<T>) -> Result<Vec<T>, Failure> {
        options.sort.iter().try_for_each(|title| sort::by(title, self.columns, &mut items))?;
        items.truncate(self.first);
        Ok(items)
    }

    pub(crate) fn of_newest(self, limit: usize) -> Self {
        List { newest: Some(limit), ..self }
    }

    /// Prints the items that `read` returns, and returns them. With `--watch`, it keeps running and returns only if an error occurs.
    pub(crate) async fn print(
        &self,
        format: Format,
        options: &ListOptions,
        read: impl AsyncFn() -> Result<Vec<T>, Failure>,
    ) -> Result<Vec<T>, Failure> {
        if options.watch {
            return self.watch(format, options, read).await;
        }
        let items = self.arrange(options, read().await?)?;
        match format {
            Format::Json => filter::print(&self.data_of(&items).into(), options.header())?,
            Format::Yaml => output::documents(&self.data_of(&items))?,
            Format::Table if !options.no_headers => output::items(format, &items, self.columns)?,
            Format::Table | Format::Name => self.print_rows(format, &items, 0..items.len())?,
        }
        // Names are usually piped to another command, which would miss the older items.
        let wants_warning = format == Format::Name || std::io::stdout().is_terminal();
        if wants_warning && self.newest == Some(items.len()) {
            eprintln!("the list stops after the newest {}: raise --limit to see more", items.len());
        }
        Ok(items)
    }

    fn data_of(&self, items: &[T]) -> Vec<Value> {
        items.iter().map(self.data).collect()
    }

    async fn watch(
        &self,
        format: Format,
        options: &ListOptions,
        read: impl AsyncFn() -> Result<Vec<T>, Failure>,
    ) -> Result<Vec<T>, Failure> {
        let mut known = HashMap::new();
        let mut needs_header = format == Format::Table && !options.no_headers;
        loop {
            let began = Instant::now();
            let mut items = read().await?;
            if self.newest.is_some() {
                items.reverse();
            }
            let items = self.arrange(options, items)?;
            if std::mem::take(&mut needs_header) {
                output::print_line(&output::lines(&items, self.columns)[0])?;
            }
            let changes = self.changes(&mut known, &items);
            if changes.has_gap {
                eprintln!("rows may be missing here: raise --limit");
            }
            self.print_rows(format, &items, changes.rows)?;
            changes.gone.iter().for_each(|name| eprintln!("{name} has left the list"));
            // A large list is read less often, so that a watch takes at most a fifth of a peer's time.
            tokio::time::sleep(WATCH_INTERVAL.max(began.elapsed() * 4)).await;
        }
    }

    /// Compares the items with the `known` rows of the last reading, and replaces those rows.
    fn changes(&self, known: &mut HashMap<String, Vec<String>>, items: &[T]) -> Changes {
        let mut before = std::mem::take(known);
        let count_before = before.len();
        let mut rows = Vec::new();
        for (position, item) in items.iter().enumerate() {
            let steady = self.columns.iter().filter(|(title, _)| !VOLATILE_COLUMNS.contains(title));
            let mut cells: Vec<String> = steady.map(|(_, cell)| cell(item)).collect();
            // A change of an object counts even if no column shows it.
            cells.extend(output::value(item).map(|object| object["version"].to_string()));
            let name = (self.name)(item);
            if before.remove(&name).as_ref() != Some(&cells) {
                rows.push(position);
            }
            known.insert(name, cells);
        }
        let is_all_new = count_before > 0 && before.len() == count_before;
        let has_gap = is_all_new && self.newest == Some(items.len());
        // An item that drops out of a list of the newest items may still exist, so it is not reported as gone.
        let mut gone: Vec<String> =
            if self.newest.is_none() { before.into_keys().collect() } else { Vec::new() };
        gone.sort();
        Changes { rows, gone, has_gap }
    }

    /// Prints some of the items, without a header. Their columns are as wide as in a table of all items.
    fn print_rows(&self, format: Format, items: &[T], rows: impl IntoIterator<Item = usize>) -> Done {
        let mut lines = None;
        rows.into_iter().try_for_each(|row| match format {
            Format::Table => {
                output::print_line(&lines.get_or_insert_with(|| output::lines(items, self.columns))[row + 1])
            }
            Format::Name => output::print_line(&(self.name)(&items[row])),
            Format::Json => filter::print(&(self.data)(&items[row]), Header::Hidden),
            Format::Yaml => {
                output::print_line("---").and_then(|()| output::object(format, &(self.data)(&items[row])))
            }
        })
    }
}

#[derive(PartialEq, Debug, Default)]
struct Changes {
    /// The positions of the items that are new or have changed.
    rows: Vec<usize>,
    /// The names of the items that the list no longer has.
    gone: Vec<String>,
    /// Whether more new items may have arrived than the list holds, so that some were missed.
    has_gap: bool,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::output::field;

    const COLUMNS: &[Column<Value>] =
        &[("state", |row| field(row, "state")), ("age", |row| field(row, "age"))];

    fn item(name: &str, state: &str, age: u32, version: u32) -> Value {
        json!({"name": name, "state": state, "age": age, "version": version})
    }

    #[test]
    fn a_watch_prints_changes_but_not_the_passing_of_time() {
        let list = List::new(COLUMNS, |row| field(row, "name"));
        let mut known = HashMap::new();
        let first = ["older", "failed", "edited", "deleted"].map(|name| item(name, "ok", 1, 1));
        assert_eq!(list.changes(&mut known, &first).rows, [0, 1, 2, 3]);
        let second = [
            item("older", "ok", 2, 1),
            item("failed", "down", 2, 1),
            item("edited", "ok", 2, 2),
            item("new", "ok", 0, 1),
        ];
        let expected = Changes { rows: vec![1, 2, 3], gone: vec!["deleted".to_string()], has_gap: false };
        assert_eq!(list.changes(&mut known, &second), expected);
        assert_eq!(list.changes(&mut known, &second), Changes::default());
    }

    #[test]
    fn a_list_of_the_newest_reports_a_gap_but_not_old_items() {
        let list = List::new(COLUMNS, |row| field(row, "name")).of_newest(2);
        let mut known = HashMap::new();
        let mut read = |names: [&str; 2]| list.changes(&mut known, &names.map(|name| item(name, "ok", 1, 1)));
        assert!(!read(["1", "2"]).has_gap);
        assert_eq!(read(["2", "3"]), Changes { rows: vec![1], ..Changes::default() });
        assert!(read(["5", "6"]).has_gap);
    }
}
