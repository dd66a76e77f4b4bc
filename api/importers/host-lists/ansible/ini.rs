//! Inventories in Ansible's INI format. No error quotes a line, because it may contain a password.

use std::rc::Rc;

use super::error::InventoryError;
use super::inventory::{Inventory, UNGROUPED, Value, Variable, Variables};
use crate::address::{self, is_ip};
use crate::error::Error;
use crate::files::{File, Origin};
use crate::notes::Notes;

#[derive(Clone, Copy)]
enum Section {
    Hosts,
    Variables,
    Children,
}

/// A malformed line is an error in a file, as it is for Ansible. In a pasted text it is left out, because a person checks the hosts.
pub(super) fn read(file: &File, inventory: &mut Inventory, notes: &mut Notes) -> Result<(), Error> {
    let mut group = UNGROUPED;
    let mut section = Section::Hosts;
    for (place, line) in file.lines().filter(|(_, line)| !line.starts_with(['#', ';'])) {
        if let Some(header) = header(line) {
            (group, section) = header.map_err(|error| error.at(&place))?;
            if !matches!(section, Section::Variables) {
                inventory.define_group(group, &place);
            }
            continue;
        }
        let malformed = match section {
            Section::Hosts => match hosts(line, &place) {
                Ok(Some((pattern, variables))) => {
                    inventory.add_hosts(&pattern, group, &variables, &place)?;
                    continue;
                }
                Ok(None) => continue,
                Err(error) => error,
            },
            Section::Variables => match line.split_once('=') {
                Some((name, text)) => {
                    let variable = Variable { value: value(text.trim()), place };
                    inventory.set_group_variable(group, name.trim(), variable)?;
                    continue;
                }
                None => InventoryError::MalformedGroupVariable,
            },
            Section::Children => {
                match line.split('#').next().map(str::trim).filter(|name| is_group_name(name)) {
                    Some(child) => {
                        inventory.add_child(group, child, &place);
                        continue;
                    }
                    None => InventoryError::MalformedChild,
                }
            }
        };
        // A malformed header is an error even in pasted text, because the hosts below it would get the variables of the previous group.
        if !matches!(file.origin, Origin::Pasted) || line.starts_with('[') {
            return Err(malformed.at(&place));
        }
        notes.leave_out_line(&place, &malformed.to_string());
    }
    Ok(())
}

/// Parses a line that lists hosts. Returns the host pattern and the variables.
fn hosts(line: &str, place: &str) -> Result<Option<(String, Variables)>, InventoryError> {
    let words = shlex::split(without_comment(line)).ok_or(InventoryError::UnclosedQuote)?;
    let Some((pattern, assignments)) = words.split_first() else { return Ok(None) };
    if pattern.is_empty() || pattern.ends_with(':') || pattern.contains('=') {
        return Err(InventoryError::MissingHost);
    }
    address::expand(address::split_port(pattern)?.0)?;
    let mut variables = Variables::new();
    for assignment in assignments {
        let (name, text) = assignment.split_once('=').ok_or(InventoryError::MalformedHostVariable)?;
        variables.insert(name.into(), Rc::new(Variable { value: value(text), place: place.to_string() }));
    }
    Ok(Some((pattern.clone(), variables)))
}

pub(crate) fn is_section(line: &str) -> bool {
    matches!(header(line), Some(Ok(_)))
}

/// Parses `[group]` or `[group:type]`. Returns `None` if the line is not a header, because a host may also begin with a bracket.
fn header(line: &str) -> Option<Result<(&str, Section), InventoryError>> {
    let inner = line
        .split('#')
        .next()?
        .trim_end()
        .strip_prefix('[')?
        .strip_suffix(']')
        .filter(|inner| !is_ip(inner))?;
    let header = match inner.split_once(':').unwrap_or((inner, "hosts")) {
        (name, "hosts") => Some((name, Section::Hosts)),
        (name, "vars") => Some((name, Section::Variables)),
        (name, "children") => Some((name, Section::Children)),
        _ => None,
    };
    Some(header.filter(|(name, _)| is_group_name(name)).ok_or(InventoryError::MalformedSection))
}

fn is_group_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || ":]".contains(c))
}

/// The line up to the first `#` outside of quotes. In Python's `shlex`, that may be in the middle of a word.
fn without_comment(line: &str) -> &str {
    let mut quote = None;
    let mut chars = line.char_indices();
    while let Some((at, c)) = chars.next() {
        match (c, quote) {
            ('#', None) => return &line[..at],
            ('\\', None | Some('"')) => _ = chars.next(),
            ('"' | '\'', None) => quote = Some(c),
            (_, Some(open)) if c == open => quote = None,
            _ => {}
        }
    }
    line
}

/// Ansible reads a value as a literal of Python if it is one, and else as text. Only a literal can have a comment after it.
fn value(text: &str) -> Value {
    let literal = without_comment(text).trim_end();
    let is_number =
        literal.starts_with(|c: char| c.is_ascii_digit() || c == '-') && literal.parse::<f64>().is_ok();
    let is_structure = literal.starts_with('[') && literal.ends_with(']')
        || literal.starts_with('{')
            && literal.ends_with('}')
            && !literal.starts_with("{{")
            && !literal.starts_with("{%");
    match unquoted(literal) {
        Some(inner) => Value::Text(inner),
        None if literal == "None" => Value::Null,
        None if is_structure => Value::Structure,
        None if is_number || ["True", "False"].contains(&literal) => Value::Text(literal.to_string()),
        None => Value::Text(text.to_string()),
    }
}

/// The content of a string of Python.
fn unquoted(literal: &str) -> Option<String> {
    let mut chars = literal.chars();
    let quote = chars.next().filter(|c| "\"'".contains(*c))?;
    let mut text = String::new();
    loop {
        match chars.next()? {
            '\\' => match chars.next()? {
                'n' => text.push('\n'),
                't' => text.push('\t'),
                c @ ('\\' | '"' | '\'') => text.push(c),
                c => text.extend(['\\', c]),
            },
            c if c == quote => return chars.as_str().is_empty().then_some(text),
            c => text.push(c),
        }
    }
}
