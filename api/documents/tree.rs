//! Builds values from the events of a parser, with aliases and merge keys resolved. Each limit is checked at the event that
//! exceeds it, so the rest of such a text is never parsed.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use super::Error;

/// Limit (Documents): The depth to which lists and maps may be nested in a document.
///
/// The fields of every kind need at most a quarter of it.
pub(super) const DEPTH_MAX: usize = 32;
/// A text may have at most this many values, because each takes some hundred bytes of memory even if it is short. A value counts again for
/// each alias of it.
///
/// Limit (Documents): The number of values in the documents of one `apply`, with aliases expanded.
pub(super) const VALUES_MAX: usize = 1_000_000;
/// All aliases together may expand to at most this many bytes.
const ALIASED_BYTES_MAX: usize = 64 << 20;
/// An error quotes at most this many characters of a name.
const NAME_SHOWN_MAX: usize = 80;
const MERGE_KEY: &str = "<<";
/// Python writes bytes with this tag, in Base64. That text is not what the field is meant to have.
const BINARY_TAG: &str = "tag:yaml.org,2002:binary";
/// Tags that make a scalar mean what it would mean without quotes.
const PLAIN_TAGS: [&str; 4] =
    ["tag:yaml.org,2002:bool", "tag:yaml.org,2002:int", "tag:yaml.org,2002:float", "tag:yaml.org,2002:null"];

/// A value as it was typed, with its line. Clones share their content.
#[derive(Clone)]
pub struct Node {
    /// The line of the value. For the value of a field, this is the line of the field's name.
    line: usize,
    pub(super) content: Arc<Content>,
}

pub(super) enum Content {
    /// A scalar without quotes, which may stand for a number, a boolean or null.
    Plain(String),
    Text(String),
    List(Vec<Node>),
    Map(BTreeMap<String, Node>),
}

impl Node {
    /// The text of a field, if this is an object and the field is a scalar.
    pub fn text_of(&self, field: &str) -> Option<&str> {
        let Content::Map(fields) = &*self.content else { return None };
        fields.get(field)?.text()
    }

    /// The line of the value at a JSON pointer, counted from 1. If there is no such value, the line of the nearest one around it.
    pub fn line_of(&self, pointer: &str) -> usize {
        let mut node = self;
        for part in pointer.split('/').skip(1) {
            let child = match &*node.content {
                Content::Map(fields) => match fields.get(&part.replace("~1", "/").replace("~0", "~")) {
                    // An object may stand for a list with one item.
                    None if part == "0" => Some(node),
                    field => field,
                },
                Content::List(items) => part.parse().ok().and_then(|index: usize| items.get(index)),
                Content::Plain(_) | Content::Text(_) => None,
            };
            let Some(child) = child else { break };
            node = child;
        }
        node.line
    }

    /// Converts the value to JSON in which each scalar is the text that was typed, or null. This is for the files of other tools, in which
    /// `1.10` and `0x720` are texts.
    pub fn to_texts(&self) -> serde_json::Value {
        match &*self.content {
            _ if self.is_null() => serde_json::Value::Null,
            Content::Plain(text) | Content::Text(text) => text.as_str().into(),
            Content::List(items) => items.iter().map(Node::to_texts).collect(),
            Content::Map(fields) => {
                fields.iter().map(|(name, value)| (name.clone(), value.to_texts())).collect()
            }
        }
    }

    pub(super) fn is_null(&self) -> bool {
        matches!(&*self.content, Content::Plain(text) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
    }

    fn text(&self) -> Option<&str> {
        match &*self.content {
            Content::Plain(text) | Content::Text(text) => Some(text),
            Content::List(_) | Content::Map(_) => None,
        }
    }

    /// The items of a list, or else the value itself.
    fn items(&self) -> &[Node] {
        match &*self.content {
            Content::List(items) => items,
            _ => std::slice::from_ref(self),
        }
    }
}

/// One item that the parser has found in a text, such as a scalar or the start of a list.
pub struct Event {
    pub token: Token,
    /// The line and column at which the item begins.
    pub at: Position,
    /// The byte range of the item in the text, including its anchor and its tag.
    pub(super) bytes: Range<usize>,
    /// The name after `&`.
    pub anchor: Option<String>,
    /// The YAML tag, such as `!vault`, or `tag:yaml.org,2002:int` for `!!int`.
    pub tag: Option<String>,
}

/// What an [`Event`] has found.
pub enum Token {
    /// A scalar's text, with quotes removed and escapes decoded.
    Scalar(String, Style),
    /// The name after `*`.
    Alias(String),
    /// The start of a list. The following events are its items.
    ListStart,
    /// The start of a map. The following events alternate between keys and values.
    MapStart,
    /// The end of a list or a map.
    End,
}

/// How a scalar is written.
pub enum Style {
    /// Without quotes.
    Plain,
    /// In double quotes.
    DoubleQuoted,
    /// In single quotes, or as a block scalar.
    Other,
}

/// A line and a column in a text, both counted from 1.
#[derive(Clone, Copy)]
pub struct Position {
    pub line: usize,
    pub(super) column: usize,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} column {}", self.line, self.column)
    }
}

/// The outermost values of a text.
pub(super) fn build(events: impl Iterator<Item = Result<Event, Error>>) -> Result<Vec<Node>, Error> {
    let mut builder = Builder { events, anchors: BTreeMap::new(), values: 0, aliased_bytes: 0 };
    let mut roots = Vec::new();
    while let Some(event) = builder.next_child()? {
        roots.push(builder.value(event, 0)?);
        builder.anchors.clear();
    }
    Ok(roots)
}

/// The documents among the outermost values: each item of a list, and each other value that is not empty.
pub(super) fn documents(roots: Vec<Node>) -> Vec<Node> {
    roots.iter().filter(|root| !root.is_null()).flat_map(Node::items).cloned().collect()
}

struct Builder<E> {
    events: E,
    anchors: BTreeMap<String, Node>,
    values: usize,
    aliased_bytes: usize,
}

impl<E: Iterator<Item = Result<Event, Error>>> Builder<E> {
    /// The first event of the next value. `None` at the end of the list, the map or the text.
    fn next_child(&mut self) -> Result<Option<Event>, Error> {
        Ok(self.events.next().transpose()?.filter(|event| !matches!(event.token, Token::End)))
    }

    /// The value that begins with `event`, within `depth` lists and maps.
    fn value(&mut self, event: Event, depth: usize) -> Result<Node, Error> {
        self.values += 1;
        if self.values > VALUES_MAX {
            return Err(Error::TooManyValues);
        }
        if event.tag.as_ref().is_some_and(|tag| tag.starts_with('!')) {
            let at = event.at;
            return Err(Error::Refused(format!(
                "there is a tag at {at}: put text that begins with ! in quotes"
            )));
        }
        self.node(event, depth)
    }

    fn node(&mut self, Event { token, at, anchor, tag, .. }: Event, depth: usize) -> Result<Node, Error> {
        let content = match token {
            Token::Alias(name) => return self.alias(&name, at, depth),
            Token::Scalar(text, style) => {
                let is_plain =
                    tag.map_or(matches!(style, Style::Plain), |tag| PLAIN_TAGS.contains(&tag.as_str()));
                if is_plain { Content::Plain(text) } else { Content::Text(text) }
            }
            Token::ListStart | Token::MapStart if depth >= DEPTH_MAX => return Err(too_deep(at)),
            Token::ListStart => {
                let mut items = Vec::new();
                while let Some(event) = self.next_child()? {
                    items.push(self.value(event, depth + 1)?);
                }
                Content::List(items)
            }
            Token::MapStart => Content::Map(self.fields(depth + 1)?),
            Token::End => unreachable!("`next_child` returns no end"),
        };
        let node = Node { line: at.line, content: Arc::new(content) };
        if let Some(anchor) = anchor {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn fields(&mut self, depth: usize) -> Result<BTreeMap<String, Node>, Error> {
        let mut fields = BTreeMap::new();
        let mut merge_at = None;
        while let Some(event) = self.next_child()? {
            let at = event.at;
            let key = self.node(event, depth)?;
            let Some(name) = key.text() else {
                let why = format!(
                    "the name of a field is needed at {at}: put text that begins with {{ or [ in quotes"
                );
                return Err(Error::Refused(why));
            };
            if fields.contains_key(name) {
                let hint = if name == MERGE_KEY { ": write `<<: [*first, *second]`" } else { "" };
                return Err(Error::Refused(format!("`{}` is given twice at {at}{hint}", shown(name))));
            }
            if matches!(&*key.content, Content::Plain(name) if name == MERGE_KEY) {
                merge_at = Some(at);
            }
            let Some(event) = self.next_child()? else { break };
            if event.tag.as_deref() == Some(BINARY_TAG) && name != "content_base64" {
                return Err(Error::Refused(format!(
                    "`!!binary` at {} is not decoded: write the text itself, or give a file `content_base64`",
                    event.at
                )));
            }
            fields.insert(name.to_string(), Node { line: at.line, ..self.value(event, depth)? });
        }
        if let Some(at) = merge_at {
            self.merge(&mut fields, at)?;
        }
        Ok(fields)
    }

    /// Replaces the field `<<` by the fields of its maps. Fields that are already there take precedence. If its value is
    /// anything but maps, it is a field like any other.
    fn merge(&mut self, fields: &mut BTreeMap<String, Node>, at: Position) -> Result<(), Error> {
        let Some(bases) = fields.remove(MERGE_KEY) else { return Ok(()) };
        let maps = bases.items().iter().map(|base| match &*base.content {
            Content::Map(base) => Some(base),
            _ => None,
        });
        let Some(maps) = maps.collect::<Option<Vec<_>>>() else {
            fields.insert(MERGE_KEY.to_string(), bases.clone());
            return Ok(());
        };
        for (name, value) in maps.into_iter().flatten() {
            self.count_copy(name.len(), at)?;
            fields.entry(name.clone()).or_insert_with(|| value.clone());
        }
        Ok(())
    }

    fn alias(&mut self, name: &str, at: Position, depth: usize) -> Result<Node, Error> {
        let Some(node) = self.anchors.get(name).cloned() else {
            return Err(Error::Refused(format!(
                "there is no anchor for the alias at {at}: put text that begins with * in quotes; an anchor holds until \
                 the next `---`, so write documents that share one as a list"
            )));
        };
        self.count_alias(&node, at, depth)?;
        Ok(Node { line: at.line, ..node })
    }

    /// Counts an aliased value towards the limits at its full size, because it is copied when the document is converted.
    fn count_alias(&mut self, node: &Node, at: Position, depth: usize) -> Result<(), Error> {
        match &*node.content {
            Content::Plain(text) | Content::Text(text) => self.count_copy(text.len(), at),
            _ if depth >= DEPTH_MAX => Err(too_deep(at)),
            Content::List(items) => {
                self.count_copy(0, at)?;
                items.iter().try_for_each(|item| self.count_alias(item, at, depth + 1))
            }
            Content::Map(fields) => {
                self.count_copy(fields.keys().map(String::len).sum(), at)?;
                fields.values().try_for_each(|value| self.count_alias(value, at, depth + 1))
            }
        }
    }

    fn count_copy(&mut self, bytes: usize, at: Position) -> Result<(), Error> {
        self.values += 1;
        self.aliased_bytes += bytes;
        if self.values > VALUES_MAX || self.aliased_bytes > ALIASED_BYTES_MAX {
            return Err(Error::Refused(format!(
                "the aliases up to {at} stand for more than {VALUES_MAX} values or {} MiB",
                ALIASED_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }
}

fn too_deep(at: Position) -> Error {
    Error::Refused(format!("lists and objects are nested more than {DEPTH_MAX} deep at {at}"))
}

fn shown(name: &str) -> String {
    name.chars().take(NAME_SHOWN_MAX).collect()
}
