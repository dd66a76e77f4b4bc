//! YAML as Ansible reads it. Unlike in documents, the order of keys matters, a key may be repeated, and there are tags such as
//! `!vault`. Scalars stay as typed, so `1.10` does not become `1.1`.

use std::collections::BTreeMap;
use std::rc::Rc;

use rscaler_documents::{Event, Events, JsonEvents, Style, Token};

use super::error::InventoryError;
use super::inventory::Value;
use crate::error::Error;
use crate::files::File;
use crate::notes::Notes;

/// How deep lists and maps may be nested. A group takes two levels.
const DEPTH_MAX: usize = 100;
/// A file may contain at most this many values. An alias counts as all the values that it refers to.
const VALUES_MAX: usize = 2_000_000;
/// A long text counts as one value for every this many bytes, because it is copied for each alias.
const VALUE_BYTES: usize = 64;
const NULLS: [&str; 5] = ["", "~", "null", "Null", "NULL"];

pub(super) enum Node {
    Scalar(Value),
    List(Vec<Rc<Node>>),
    /// Each key occurs only once.
    Map(Vec<Entry>),
}

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) key: Rc<str>,
    pub(super) line: usize,
    pub(super) value: Rc<Node>,
}

/// The entries of the map that a file consists of. An empty file has none.
pub(super) fn parse(file: &File, notes: &mut Notes) -> Result<Vec<Entry>, Error> {
    // Not all of JSON is YAML: Python writes an emoji as two escapes, which YAML refuses.
    let events: AnyEvents<'_> = match JsonEvents::new(&file.text) {
        Ok(events) => Box::new(events),
        Err(_) => {
            Box::new(Events::new(&file.text).map_err(|error| InventoryError::Syntax(error).at(&file.name))?)
        }
    };
    let mut loader = Loader { file, notes, events, line: 1, values: 0, anchors: BTreeMap::new() };
    let mut entries = None;
    while let Some(event) = loader.next_child()? {
        match &*loader.node(event, 0)? {
            Node::Scalar(Value::Null) => {}
            Node::Map(_) if entries.is_some() => {
                return Err(InventoryError::SeveralDocuments.at(&file.name));
            }
            Node::Map(found) => entries = Some(found.clone()),
            _ => return Err(InventoryError::DocumentNotAMap.at(&file.name)),
        }
    }
    Ok(entries.unwrap_or_default())
}

type AnyEvents<'a> = Box<dyn Iterator<Item = Result<Event, rscaler_documents::Error>> + 'a>;

struct Loader<'a> {
    file: &'a File,
    notes: &'a mut Notes,
    events: AnyEvents<'a>,
    /// The line of the last event.
    line: usize,
    values: usize,
    /// The anchored nodes by name, each with the number of values that it contains.
    anchors: BTreeMap<String, (Rc<Node>, usize)>,
}

impl Loader<'_> {
    fn at_current_line(&self, error: InventoryError) -> Error {
        error.at(&self.file.place(self.line))
    }

    /// The first event of the next value. `None` at the end of the list, the map or the file.
    fn next_child(&mut self) -> Result<Option<Event>, Error> {
        let event = self
            .events
            .next()
            .transpose()
            .map_err(|error| InventoryError::Syntax(error).at(&self.file.name))?;
        Ok(event.filter(|event| !matches!(event.token, Token::End)))
    }

    fn node(&mut self, event: Event, depth: usize) -> Result<Rc<Node>, Error> {
        self.line = event.at.line;
        if depth > DEPTH_MAX {
            return Err(self.at_current_line(InventoryError::ValuesTooDeep { max: DEPTH_MAX }));
        }
        let before = self.values;
        self.count(1)?;
        let node = Rc::new(match event.token {
            Token::Alias(anchor) => {
                let found = self.anchors.get(&anchor).cloned();
                let (node, values) =
                    found.ok_or_else(|| self.at_current_line(InventoryError::UnknownAnchor))?;
                self.count(values)?;
                return Ok(node);
            }
            Token::Scalar(text, style) => {
                self.count(text.len() / VALUE_BYTES)?;
                Node::Scalar(match event.tag {
                    Some(tag) if tag.starts_with("!vault") => Value::Encrypted(text),
                    None if matches!(style, Style::Plain) && NULLS.contains(&text.as_str()) => Value::Null,
                    _ => Value::Text(text),
                })
            }
            Token::ListStart => {
                let mut items = Vec::new();
                while let Some(event) = self.next_child()? {
                    items.push(self.node(event, depth + 1)?);
                }
                Node::List(items)
            }
            Token::MapStart => of_map(self.entries(depth + 1)?),
            Token::End => unreachable!("`next_child` returns no end"),
        });
        if let Some(anchor) = event.anchor {
            self.anchors.insert(anchor, (node.clone(), self.values - before));
        }
        Ok(node)
    }

    fn count(&mut self, values: usize) -> Result<(), Error> {
        self.values += values;
        if self.values > VALUES_MAX {
            return Err(self.at_current_line(InventoryError::TooManyValues { max: VALUES_MAX }));
        }
        Ok(())
    }

    fn entries(&mut self, depth: usize) -> Result<Vec<Entry>, Error> {
        let mut merged = Vec::new();
        let mut own = Vec::new();
        while let Some(event) = self.next_child()? {
            let line = event.at.line;
            let key: Rc<str> = match &*self.node(event, depth)? {
                Node::Scalar(Value::Text(key)) => key.as_str().into(),
                Node::Scalar(_) => "null".into(),
                _ => return Err(self.at_current_line(InventoryError::KeyNotAName)),
            };
            let Some(event) = self.next_child()? else { break };
            let value = self.node(event, depth)?;
            if &*key != "<<" {
                own.push(Entry { key, line, value });
                continue;
            }
            let maps =
                if let Node::List(maps) = &*value { maps.as_slice() } else { std::slice::from_ref(&value) };
            // If several merged maps have the same key, the first map wins.
            for map in maps.iter().rev() {
                let Node::Map(entries) = &**map else {
                    return Err(self.at_current_line(InventoryError::InvalidMerge));
                };
                merged.extend_from_slice(entries);
            }
        }
        let mut lines = BTreeMap::new();
        for Entry { key, line, .. } in &own {
            if let Some(earlier) = lines.insert(key, *line) {
                let why = format!("`{key}` is given again in line {line}, and Ansible takes the last");
                self.notes.leave_out_line(&self.file.place(earlier), &why);
            }
        }
        Ok(last_values(merged.into_iter().chain(own)))
    }
}

/// Returns a map node, or a scalar if the map only wraps a text. JSON has no tags, so Ansible wraps a text in a map if it is encrypted
/// or comes from a plugin such as `aws_ec2`.
fn of_map(entries: Vec<Entry>) -> Node {
    if let [only] = &entries[..]
        && let Node::Scalar(Value::Text(text)) = &*only.value
    {
        match &*only.key {
            "__ansible_unsafe" => return Node::Scalar(Value::Text(text.clone())),
            "__ansible_vault" => return Node::Scalar(Value::Encrypted(text.clone())),
            _ => {}
        }
    }
    Node::Map(entries)
}

/// Removes repeated keys. Each key keeps its first position and gets its last value.
fn last_values(entries: impl Iterator<Item = Entry>) -> Vec<Entry> {
    let mut positions = BTreeMap::new();
    let mut kept = Vec::new();
    for entry in entries {
        match *positions.entry(entry.key.clone()).or_insert(kept.len()) {
            position if position == kept.len() => kept.push(entry),
            position => kept[position] = entry,
        }
    }
    kept
}
