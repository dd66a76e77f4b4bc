//! Reads a configuration of OpenSSH, with the files that it includes, into one list of blocks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wildmatch::WildMatch;

use super::error::ConfigError;
use crate::error::Error;
use crate::files::{File, Origin, Reader};
use crate::host::check_count;
use crate::notes::{Notes, SubjectKind};
use crate::proxy::split_keyword;
use crate::{address, local};

/// Limit (Inventories): The depth to which the files of an SSH configuration may `Include` each other, as in OpenSSH.
const INCLUDE_DEPTH_MAX: usize = 16;
/// OpenSSH's only keywords up to this length are `Host`, `Match`, `Port`, `Tag` and `User`.
const SHORT_KEYWORD_BYTES_MAX: usize = 5;
/// The options that affect the imported documents.
const OPTIONS: [&str; 17] = [
    "hostname",
    "port",
    "user",
    "identityfile",
    "certificatefile",
    "kexalgorithms",
    "ciphers",
    "hostkeyalgorithms",
    "pubkeyacceptedalgorithms",
    "pubkeyacceptedkeytypes",
    "proxyjump",
    "proxycommand",
    "stricthostkeychecking",
    "pubkeyauthentication",
    "preferredauthentications",
    "canonicalizehostname",
    "tag",
];

/// A whole configuration.
#[derive(Default)]
pub(super) struct Config {
    pub(super) blocks: Vec<Block>,
    /// The names without wildcards in `Host` lines, in their order.
    pub(super) aliases: Vec<String>,
    /// Whether a `Match final` makes OpenSSH read the configuration twice.
    pub(super) has_final: bool,
}

/// Consecutive options that apply to the same hosts.
pub(super) struct Block {
    /// If this block is in an included file or follows an `Include`, this is the position of the block that has the `Include`. This block
    /// applies only if that block applies.
    pub(super) parent: Option<usize>,
    pub(super) condition: Condition,
    pub(super) options: Vec<(&'static str, String)>,
}

pub(super) enum Condition {
    Always,
    Host(Patterns),
    /// All criteria must hold.
    Match {
        criteria: Vec<Criterion>,
        place: String,
    },
}

pub(super) struct Criterion {
    /// The name is in lower case.
    pub(super) name: String,
    pub(super) is_negated: bool,
    pub(super) patterns: Patterns,
}

/// A list of patterns. It matches a text if one of the patterns matches, and none of the negated patterns does.
#[derive(Default)]
pub(super) struct Patterns {
    pub(super) names: BTreeSet<String>,
    pub(super) wildcards: Vec<WildMatch>,
    pub(super) negated: Vec<WildMatch>,
}

impl Patterns {
    fn new<'a>(patterns: impl Iterator<Item = &'a str>) -> Patterns {
        let mut all = Patterns::default();
        for pattern in patterns {
            if let Some(negated) = pattern.strip_prefix('!') {
                all.negated.push(WildMatch::new(negated));
            } else if pattern.contains(['*', '?']) {
                all.wildcards.push(WildMatch::new(pattern));
            } else {
                all.names.insert(pattern.to_string());
            }
        }
        all
    }

    pub(super) fn matches(&self, text: &str) -> bool {
        (self.names.contains(text) || matches_any(&self.wildcards, text)) && !matches_any(&self.negated, text)
    }
}

fn matches_any(patterns: &[WildMatch], text: &str) -> bool {
    patterns.iter().any(|pattern| pattern.matches(text))
}

/// Parses a configuration. `reader` has already read `file`, and is used to read the files that it includes.
pub(super) fn parse(file: &File, reader: Reader, notes: &mut Notes) -> Result<Config, Error> {
    let base = if Path::new(&file.name).starts_with("/etc/ssh") { "/etc/ssh" } else { "~/.ssh" };
    let mut parser = Parser { config: Config::default(), aliases: BTreeSet::new(), reader, base, notes };
    parser.file(file, None, 0)?;
    Ok(parser.config)
}

struct Parser<'a> {
    config: Config,
    aliases: BTreeSet<String>,
    reader: Reader,
    /// The directory in which `Include` looks for relative paths.
    base: &'static str,
    notes: &'a mut Notes,
}

impl Parser<'_> {
    fn file(&mut self, file: &File, parent: Option<usize>, depth: usize) -> Result<(), Error> {
        let mut block = self.begin(parent, Condition::Always);
        for (place, line) in file.lines().filter(|(_, line)| !line.starts_with('#')) {
            let (written, rest) = split_keyword(line);
            let words = split(rest).ok_or_else(|| ConfigError::UnclosedQuote.at(&place))?;
            if written.is_empty() || !written.chars().all(|c| c.is_ascii_alphanumeric()) || words.is_empty() {
                return Err(ConfigError::MalformedLine.at(&place));
            }
            match written.to_lowercase().as_str() {
                "host" => {
                    self.add_aliases(&words, &place)?;
                    block =
                        self.begin(parent, Condition::Host(Patterns::new(words.iter().map(String::as_str))));
                }
                "match" => {
                    let criteria = criteria(&words).map_err(|error| error.at(&place))?;
                    self.config.has_final |=
                        criteria.iter().any(|one| one.name == "final" && !one.is_negated);
                    block = self.begin(parent, Condition::Match { criteria, place });
                }
                "include" if file.origin == Origin::Pasted => {
                    self.notes.leave_out_line(&place, "included files are not read; paste them too");
                }
                "include" if depth == INCLUDE_DEPTH_MAX => {
                    return Err(ConfigError::IncludesTooDeep { max: INCLUDE_DEPTH_MAX }.at(&place));
                }
                "include" => {
                    for pattern in &words {
                        for included in self.included(pattern, &place) {
                            let included = self.reader.read(&included)?;
                            self.file(&included, Some(block), depth + 1)?;
                        }
                    }
                    block = self.begin(Some(block), Condition::Always);
                }
                keyword => match OPTIONS.into_iter().find(|option| *option == keyword) {
                    Some(option) => {
                        let value = value(option, rest, words).map_err(|error| error.at(&place))?;
                        self.config.blocks[block].options.push((option, value));
                    }
                    None if keyword.len() <= SHORT_KEYWORD_BYTES_MAX => {
                        self.notes.leave_out_line(
                            &place,
                            "OpenSSH has no such option; it may be a mistyped `Host`",
                        );
                    }
                    None => self.notes.leave_out(written, "this option is not imported"),
                },
            }
        }
        Ok(())
    }

    fn begin(&mut self, parent: Option<usize>, condition: Condition) -> usize {
        self.config.blocks.push(Block { parent, condition, options: Vec::new() });
        self.config.blocks.len() - 1
    }

    fn add_aliases(&mut self, patterns: &[String], place: &str) -> Result<(), Error> {
        for pattern in patterns.iter().filter(|pattern| !pattern.starts_with('!') && *pattern != "*") {
            if pattern.contains(['*', '?']) {
                self.notes.leave_out(
                    pattern,
                    "a pattern names no host; its options count for the hosts that it matches",
                );
            } else if pattern.contains(',') {
                self.notes.classify(pattern, SubjectKind::GarbledName);
                self.notes.leave_out(
                    pattern,
                    "`Host` takes blanks between names; with commas, OpenSSH matches nothing",
                );
            } else if self.aliases.insert(pattern.clone()) {
                self.config.aliases.push(pattern.clone());
            }
        }
        check_count(self.aliases.len(), place)
    }

    /// The files that an `Include` names, in the order of their names.
    fn included(&mut self, pattern: &str, place: &str) -> Vec<PathBuf> {
        let Ok(pattern) = super::expand(pattern, &[('d', "~")], Origin::Local) else {
            self.notes
                .leave_out_line(place, "the path of this Include has a token, or a variable that is not set");
            return Vec::new();
        };
        let mut pattern =
            if pattern.starts_with(['/', '~']) { pattern } else { format!("{}/{pattern}", self.base) };
        // Reduce `**` to `*`, because the crate `glob` would also match directories at any depth with it.
        while pattern.contains("**") {
            pattern = pattern.replace("**", "*");
        }
        let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
        let found = glob::glob_with(&local::path(&pattern).to_string_lossy(), options);
        let files: Vec<PathBuf> =
            found.into_iter().flatten().flatten().filter(|path| path.is_file()).collect();
        if files.is_empty() {
            self.notes.leave_out_line(place, &format!("no file matches {pattern}"));
        }
        files
    }
}

fn value(option: &str, rest: &str, words: Vec<String>) -> Result<String, ConfigError> {
    if option == "proxycommand" {
        return Ok(rest.to_string());
    }
    let [value] = <[String; 1]>::try_from(words).map_err(|_| ConfigError::SeveralValues)?;
    if option == "port" {
        address::port(&value)?;
    }
    Ok(value)
}

fn criteria(words: &[String]) -> Result<Vec<Criterion>, ConfigError> {
    let mut criteria = Vec::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let (name, attached) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
        let is_negated = name.starts_with('!');
        let name = name.trim_start_matches('!').to_lowercase();
        let mut next_value = || attached.or_else(|| words.next()).ok_or(ConfigError::MissingCriterionValue);
        let patterns = match name.as_str() {
            "all" | "canonical" | "final" => Patterns::default(),
            "host" | "originalhost" => Patterns::new(next_value()?.to_lowercase().split(',')),
            "user" | "localuser" | "tagged" => Patterns::new(next_value()?.split(',')),
            "exec" | "localnetwork" | "version" | "command" | "sessiontype" => {
                next_value().map(|_| Patterns::default())?
            }
            _ => return Err(ConfigError::UnknownCriterion),
        };
        criteria.push(Criterion { name, is_negated, patterns });
    }
    Ok(criteria)
}

/// Splits the values of an option as OpenSSH does. Unlike in a shell, a backslash before a letter stays, as in `C:\keys`.
/// `None` if a quote is not closed.
fn split(text: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match (c, quote) {
            ('#', None) if word.is_none() => break,
            (' ' | '\t', None) => words.extend(word.take()),
            ('"' | '\'', None) => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (_, Some(open)) if c == open => quote = None,
            ('\\', _) => {
                let escaped =
                    chars.next_if(|next| "\"'\\".contains(*next) || *next == ' ' && quote.is_none());
                word.get_or_insert_default().push(escaped.unwrap_or(c));
            }
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}
