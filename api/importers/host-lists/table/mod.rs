//! CSV files as spreadsheets save them: a row for each host, under a header that names the columns.

mod columns;
mod error;
mod rows;

use self::columns::Column;
use self::error::RowError;
pub(crate) use self::error::TableError;
use self::rows::{Row, Sheet};
use super::error::Error;
use super::files::File;
use super::host::{Host, check_count};
use super::notes::Notes;
use super::secrets::{Secret, is_key_path};
use super::{address, proxy};

const COLUMNS_MAX: usize = 256;
/// People and programs write these texts into a cell that has no value.
const NO_VALUE: [&str; 6] = ["", "-", "n/a", "#n/a", "null", "\\n"];
/// People write these words as the address of a machine that has no fixed address.
const NO_ADDRESS: [&str; 7] = ["dhcp", "dynamic", "tbd", "tba", "none", "na", "unknown"];

/// Reads the hosts of a table, each paired with its location in the file. Returns `None` if the file has no header and no `titles` are
/// given.
pub(super) fn read(
    file: &File,
    titles: Option<&[String]>,
    notes: &mut Notes,
) -> Result<Option<Vec<(String, Host)>>, Error> {
    let found = match titles {
        Some(titles) => Sheet::with_columns(file, titles.len()).map(|sheet| (sheet, 0)),
        None => Sheet::with_header(file),
    };
    let Some((sheet, above)) = found else { return Ok(None) };
    let mut rows = sheet.rows();
    for row in rows.by_ref().take(above).filter(|row| !row.cells[0].starts_with('#')) {
        notes.leave_out_comment(&file.place(row.line), "it is above the header");
        // Rows above the header may list hosts, because sorting a file moves its header down.
        row.cells.iter().for_each(|cell| notes.note_possibly_listed(cell));
    }
    let titles = titles.map(<[String]>::to_vec).or_else(|| rows.next().map(|row| row.cells));
    let header = Header::new(titles.unwrap_or_default()).map_err(|error| error.at(&file.name))?;
    notes.remark(&file.name, &header.explanation());
    let mut hosts = Vec::new();
    for row in rows {
        let place = file.place(row.line);
        if row.has_open_quote {
            return Err(TableError::UnclosedQuote.at(&place));
        }
        if is_formula_error(&row.cells[0]) {
            notes.leave_out_line(&place, "its first cell is the error of a formula");
            continue;
        }
        if row.cells[0].starts_with('#') {
            notes.leave_out_comment(&place, "it begins with `#`");
            continue;
        }
        match header.host(&row, &place, notes) {
            Ok(host) => {
                if header.has_unreadable_group(&row) {
                    notes.note_possibly_listed(&host.name);
                }
                hosts.push((place.clone(), host));
            }
            Err(why) => notes.leave_out_line(&place, &why.to_string()),
        }
        check_count(hosts.len(), &place)?;
    }
    Ok(Some(hosts))
}

/// Whether a spreadsheet has written the cell in place of a value, as in `#N/A`, `#REF!` and `#NAME?`.
fn is_formula_error(cell: &str) -> bool {
    let is_code = cell.starts_with('#') && !cell.contains(|c: char| c.is_lowercase() || c.is_whitespace());
    is_code && (cell == "#N/A" || cell.ends_with(['!', '?']))
}

pub(super) fn is_known_title(title: &str) -> bool {
    Column::of(title) != Column::Label
}

struct Header {
    titles: Vec<String>,
    /// The meaning of each column. If several columns have the same meaning, all but the first become labels.
    columns: Vec<Column>,
    name: usize,
    /// The positions of the address columns. The first one with a value gives the address, and the others become labels.
    addresses: Vec<usize>,
}

impl Header {
    fn new(titles: Vec<String>) -> Result<Header, TableError> {
        if titles.len() > COLUMNS_MAX {
            return Err(TableError::TooManyColumns { max: COLUMNS_MAX });
        }
        let mut columns = Vec::new();
        for (position, title) in titles.iter().enumerate() {
            let column = Column::of(title);
            let mut earlier = titles[..position].iter();
            if column != Column::Label && earlier.any(|other| columns::plain(other) == columns::plain(title))
            {
                return Err(TableError::DuplicateColumn { title: title.clone() });
            }
            columns.push(if columns.contains(&column) { Column::Label } else { column });
        }
        let mut addresses = columns::address_columns(&titles);
        let name = columns::name_column(&titles).or(addresses.first().copied());
        let name = name.ok_or(TableError::MissingHostColumn)?;
        // The column of names is used for addresses only if its title says so, or if there is no other address column.
        addresses.retain(|position| *position != name);
        if addresses.is_empty() || columns::is_address(&titles[name]) {
            addresses.push(name);
        }
        Ok(Header { titles, columns, name, addresses })
    }

    fn explanation(&self) -> String {
        let name = &self.titles[self.name];
        let address = &self.titles[self.addresses[0]];
        format!("names come from the column `{name}`, and addresses from `{address}`")
    }

    /// Whether a row ends before the column with its group, or has an error there. An empty cell means no group.
    fn has_unreadable_group(&self, row: &Row) -> bool {
        let Some(position) = self.columns.iter().position(|column| *column == Column::Cluster) else {
            return false;
        };
        position >= row.width || row.cells.get(position).is_some_and(|cell| is_formula_error(cell))
    }

    fn host(&self, row: &Row, place: &str, notes: &mut Notes) -> Result<Host, RowError> {
        if row.cells.len() > self.titles.len() {
            return Err(RowError::TooManyCells);
        }
        if cell(row, self.name)
            .is_some_and(|name| columns::plain(name) == columns::plain(&self.titles[self.name]))
        {
            return Err(RowError::RepeatsHeader);
        }
        let mut given = self.addresses.iter().filter_map(|position| Some((*position, cell(row, *position)?)));
        let (address_at, text) = given
            .find(|(position, text)| self.may_be_address(*position, text))
            .ok_or(RowError::MissingAddress)?;
        let mut host = Host::from(address::parse(address::without_prefix_length(text))?);
        if self.name != address_at
            && let Some(name) = cell(row, self.name)
        {
            host.name = name.to_string();
        }
        if address_at != self.addresses[0] {
            let best = &self.titles[self.addresses[0]];
            let taken = &self.titles[address_at];
            notes.remark(&host.name, &format!("it has no `{best}`, so its address comes from `{taken}`"));
        }
        for (position, (title, column)) in self.titles.iter().zip(&self.columns).enumerate() {
            if position == self.name || position == address_at {
                continue;
            }
            let Some(value) = cell(row, position) else { continue };
            if self.addresses == [self.name]
                && *column == Column::Label
                && !address::is_ip(&host.hostname)
                && address::is_ip(address::without_prefix_length(value))
            {
                let text = "it has IP addresses, but becomes a label; to connect to these, name it `ip`";
                notes.remark(&format!("column `{title}`"), text);
            }
            if columns::label_key(title).is_empty() {
                notes.leave_out(&format!("column {}", position + 1), "it has no name");
            } else {
                fill_in(&mut host, *column, title, value, place)?;
            }
        }
        Ok(host)
    }

    /// Whether the cell can be an address. In the column of names, the words in `NO_ADDRESS` are ordinary names.
    fn may_be_address(&self, position: usize, text: &str) -> bool {
        position == self.name || !NO_ADDRESS.iter().any(|none| text.eq_ignore_ascii_case(none))
    }
}

/// Returns `None` if the cell is missing, or says that it has no value.
fn cell(row: &Row, position: usize) -> Option<&str> {
    let cell = row.cells.get(position)?.as_str();
    (!NO_VALUE.iter().any(|none| cell.eq_ignore_ascii_case(none))).then_some(cell)
}

/// Gives a host the value of one cell.
fn fill_in(host: &mut Host, column: Column, title: &str, value: &str, place: &str) -> Result<(), RowError> {
    let identity = value.to_string();
    let origin = format!("`{title}` of {place}");
    match column {
        Column::Port => {
            // A spreadsheet may show a whole number with decimals.
            let whole = [".0", ",0", ".00", ",00"].iter().find_map(|zeros| value.strip_suffix(zeros));
            let port = address::port(whole.unwrap_or(value))?;
            if host.port.replace(port).is_some_and(|other| other != port) {
                return Err(RowError::ConflictsWithAddress { title: title.to_string() });
            }
        }
        Column::User => {
            if host.login.user.replace(value.to_string()).is_some_and(|other| other != value) {
                return Err(RowError::ConflictsWithAddress { title: title.to_string() });
            }
        }
        Column::Cluster => host.cluster = Some(value.to_string()),
        Column::Profile => host.login.profile = Some(value.to_string()),
        Column::Key
            if is_key_path(value) && (value.contains(['/', '\\', '.']) || value.starts_with("id_")) =>
        {
            host.login.key = Some(Secret::File(value.to_string()));
        }
        Column::Key => host.login.key = Some(Secret::UnknownFile { identity, origin }),
        Column::Passphrase => host.login.passphrase = Some(Secret::Typed { identity, origin }),
        Column::Password => host.login.password = Some(Secret::Typed { identity, origin }),
        Column::SudoPassword => host.login.sudo_password = Some(Secret::Typed { identity, origin }),
        Column::Jump => host.jump_through(proxy::of_jump(value)?),
        Column::Description => host.description = Some(value.to_string()),
        Column::Labels => {
            for label in value.split([',', ';', '\n']).map(str::trim).filter(|label| !label.is_empty()) {
                let (key, value) = label.split_once(['=', ':']).unwrap_or((label, "true"));
                host.labels.push((columns::label_key(key), value.trim().to_string()));
            }
        }
        Column::Host | Column::Label => host.labels.push((columns::label_key(title), value.to_string())),
    }
    Ok(())
}
