//! Splits the script's output into its sections, most of which are files.

use std::collections::BTreeMap;
use std::ops::Bound;

use memchr::memmem;

use crate::Error;

const HEADING: &str = "\n==> ";
const STATFS: &str = "\n==> statfs <==\n";
pub(crate) const LAST_LINE: &str = "//end\n";

/// The sections of an output.
pub(crate) struct Output<'a> {
    sections: BTreeMap<&'a str, &'a str>,
    /// The last section. It is not searched for headings: it holds mount points, which any user may choose.
    pub(crate) statfs: &'a str,
}

impl<'a> Output<'a> {
    pub(crate) fn split(text: &'a str) -> Result<Output<'a>, Error> {
        let statfs = memmem::find(text.as_bytes(), STATFS.as_bytes());
        let (files, statfs) = statfs.map_or((text, ""), |at| (&text[..at], &text[at + STATFS.len()..]));
        let mut sections = BTreeMap::new();
        // This search is several times quicker than that of `str::split`.
        let mut starts = memmem::find_iter(files.as_bytes(), HEADING).peekable();
        while let Some(start) = starts.next() {
            let section = &files[start + HEADING.len()..starts.peek().copied().unwrap_or(files.len())];
            let (heading, content) = section.split_once('\n').unwrap_or((section, ""));
            if let Some(name) = heading.strip_suffix(" <==") {
                sections.entry(name).or_insert(content);
            }
        }
        let output = Output { sections, statfs: statfs.strip_suffix(LAST_LINE).unwrap_or_default() };
        match output.text("system").lines().next() {
            None => Err(Error::NotRun),
            Some("Linux") if !statfs.ends_with(LAST_LINE) => Err(Error::Incomplete),
            Some("Linux") if output.text("proc/stat").is_empty() => Err(Error::NoProc),
            Some("Linux") => Ok(output),
            Some(other) => Err(Error::NotLinux(quote(other))),
        }
    }

    /// Returns the text of a section without its trailing newlines, or an empty string if the section is missing.
    pub(crate) fn text(&self, name: &str) -> &'a str {
        self.section(name).unwrap_or_default().trim_end_matches('\n')
    }

    /// A section as it was printed.
    pub(crate) fn section(&self, name: &str) -> Option<&'a str> {
        self.sections.get(name).copied()
    }

    /// The sections whose names begin with `prefix`, with the rest of their names.
    pub(crate) fn under(&self, prefix: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let from = self.sections.range::<str, _>((Bound::Included(prefix), Bound::Unbounded));
        from.map_while(move |(name, content)| {
            Some((name.strip_prefix(prefix)?, content.trim_end_matches('\n')))
        })
    }

    /// The folders whose paths begin with `prefix`, with the rest of their names.
    pub(crate) fn folders(&self, prefix: &str) -> BTreeMap<&'a str, Folder<'a>> {
        let mut folders = BTreeMap::<_, Folder<'a>>::new();
        for (path, content) in self.under(prefix) {
            if let Some((folder, file)) = path.split_once('/') {
                folders.entry(folder).or_default().0.insert(file, content.trim());
            }
        }
        folders
    }
}

/// The files in a folder and below it.
#[derive(Default)]
pub(crate) struct Folder<'a>(pub(crate) BTreeMap<&'a str, &'a str>);

impl<'a> Folder<'a> {
    /// Returns the content of a file, or an empty string if the file is missing.
    pub(crate) fn text(&self, file: &str) -> &'a str {
        self.0.get(file).copied().unwrap_or_default()
    }

    pub(crate) fn number(&self, file: &str) -> Option<f64> {
        number(self.text(file))
    }
}

/// A finite number: decimal, or hexadecimal after `0x`.
pub(crate) fn number(text: &str) -> Option<f64> {
    match text.strip_prefix("0x") {
        Some(digits) => hexadecimal(digits),
        None => text.parse().ok().filter(|number: &f64| number.is_finite()),
    }
}

pub(crate) fn hexadecimal(digits: &str) -> Option<f64> {
    u64::from_str_radix(digits, 16).ok().map(|number| number as f64)
}

/// The first word of each line, and the other words.
pub(crate) fn rows(text: &str) -> impl Iterator<Item = (&str, std::str::SplitAsciiWhitespace<'_>)> {
    text.lines().map(str::split_ascii_whitespace).filter_map(|mut words| Some((words.next()?, words)))
}

/// The beginning of a text from the host, safe to show in a message.
pub(crate) fn quote(text: &str) -> String {
    text.chars().take(100).map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect()
}
