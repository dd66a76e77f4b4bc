//! Splits a CSV file into rows, and finds its separator and its header.

use super::columns::{Column, names_host};
use crate::address::is_ip;
use crate::files::File;

const SEPARATORS: [u8; 4] = *b",;\t|";
/// The header is searched for in this many non-empty rows at the start of the file.
const TITLE_ROWS_MAX: usize = 20;

/// A row that is not empty.
pub(super) struct Row {
    pub(super) line: usize,
    /// The cells have no surrounding blanks. Empty cells at the end of the row are removed.
    pub(super) cells: Vec<String>,
    /// The number of cells in the row, including the empty ones.
    pub(super) width: usize,
    /// Whether a quote in the row is not closed. The row then also contains the text of later rows.
    pub(super) has_open_quote: bool,
}

/// A file with the separator that it uses.
#[derive(Clone, Copy)]
pub(super) struct Sheet<'a> {
    text: &'a str,
    separator: u8,
}

impl<'a> Sheet<'a> {
    /// The ways to read a file: with the separator that Excel's line `sep=;` names, or else with each usual one.
    fn candidates(file: &'a File) -> Vec<Sheet<'a>> {
        let text = file.text.as_str();
        let first = text.lines().next().unwrap_or_default();
        match first.trim_start_matches('"').as_bytes() {
            [b's' | b'S', b'e' | b'E', b'p' | b'P', b'=', separator, ..] if separator.is_ascii() => {
                // The line break stays, so that lines keep their numbers.
                vec![Sheet { text: &text[first.len()..], separator: *separator }]
            }
            _ => SEPARATORS.map(|separator| Sheet { text, separator }).to_vec(),
        }
    }

    /// Finds the header, which is the row with the most known column names. Returns the sheet whose separator gives that result, and the
    /// position of the row.
    pub(super) fn with_header(file: &'a File) -> Option<(Sheet<'a>, usize)> {
        let mut best = None;
        let mut most = (0, 0);
        for sheet in Sheet::candidates(file) {
            let rows: Vec<Row> = sheet.rows().take(TITLE_ROWS_MAX).collect();
            let has_columns = rows.iter().any(|row| row.cells.len() > 1 && !row.cells[0].starts_with('#'));
            let mut is_after_host = false;
            for (position, Row { cells, .. }) in rows.iter().enumerate() {
                if cells.iter().flat_map(|cell| cell.split_whitespace()).any(is_ip) {
                    break;
                }
                let is_comment = cells[0].starts_with('#');
                // In a plain list, `server` is a host and `# name, port` is a comment.
                let is_of_list = (cells.len() == 1 || !has_columns) && (is_after_host || is_comment);
                let known = cells.iter().filter(|cell| Column::of(cell) != Column::Label).count();
                let is_header = cells.iter().any(|cell| names_host(cell))
                    && !cells.iter().any(|cell| cell.matches('.').count() > 1);
                if is_header && !is_of_list && (known, cells.len()) > most {
                    (best, most) = (Some((sheet, position)), (known, cells.len()));
                }
                is_after_host |=
                    cells[0].split('#').next().is_some_and(|text| text.split_whitespace().count() == 1);
            }
        }
        best
    }

    /// Returns the sheet in which the most rows at the start of the file have `columns` columns.
    pub(super) fn with_columns(file: &'a File, columns: usize) -> Option<Sheet<'a>> {
        Sheet::candidates(file).into_iter().max_by_key(|sheet| sheet.fit(columns))
    }

    /// Scores the first rows of the sheet. Returns the number of rows with exactly `columns` columns, and the number of all cells. A
    /// greater result is a better fit.
    fn fit(&self, columns: usize) -> (usize, usize) {
        let widths: Vec<usize> = self.rows().take(TITLE_ROWS_MAX).map(|row| row.cells.len()).collect();
        (widths.iter().filter(|width| **width == columns).count(), widths.iter().sum::<usize>())
    }

    pub(super) fn rows(self) -> impl Iterator<Item = Row> {
        let text = self.text.as_bytes();
        let mut reader = csv::ReaderBuilder::new()
            .delimiter(self.separator)
            .has_headers(false)
            .flexible(true)
            .from_reader(text);
        let mut record = csv::StringRecord::new();
        let rows = std::iter::from_fn(move || {
            let start = reader.position().clone();
            // Rows of any length are allowed and the text is UTF-8 in memory, so there is no error.
            reader.read_record(&mut record).ok().filter(|has_read| *has_read)?;
            let source = &text[start.byte() as usize..reader.position().byte() as usize];
            let empty_lines = source.iter().take_while(|byte| **byte == b'\n').count();
            let quotes = source.iter().filter(|byte| **byte == b'"').count();
            let has_open_quote = record.iter().any(|cell| cell.contains('\n'))
                && (quotes % 2 == 1 || is_closed_within_cell(source, self.separator));
            let mut cells: Vec<String> =
                record.iter().map(|cell| unquoted(cell.trim()).to_string()).collect();
            while cells.pop_if(|cell| cell.is_empty()).is_some() {}
            Some(Row {
                line: start.line() as usize + empty_lines,
                cells,
                width: record.len(),
                has_open_quote,
            })
        });
        rows.filter(|row| !row.cells.is_empty())
    }
}

/// Returns whether a quoted text that contains a line break ends in the middle of a cell. If so, its closing quote is really the opening
/// quote of a cell in a later row.
fn is_closed_within_cell(row: &[u8], separator: u8) -> bool {
    // The parts are alternately outside and inside of quotes. An empty one outside is the middle of `""`.
    let mut parts = row.split(|byte| *byte == b'"').skip(1);
    let mut has_line_break = false;
    while let (Some(inside), Some(outside)) = (parts.next(), parts.next()) {
        has_line_break |= inside.contains(&b'\n');
        if outside.is_empty() {
            continue;
        }
        let next = outside.iter().find(|byte| **byte != b' ');
        if std::mem::take(&mut has_line_break) && next.is_some_and(|byte| ![separator, b'\n'].contains(byte))
        {
            return true;
        }
    }
    false
}

/// Removes the quotes around a cell. The CSV parser keeps quotes that follow a space, as in `web01, "Rack 1"`, but people mean them as
/// quoting.
fn unquoted(cell: &str) -> &str {
    let inner = cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.filter(|inner| !inner.contains('"')).unwrap_or(cell)
}
