//! Turns the text of a template into a tree.

use std::collections::BTreeMap;

use super::{DEPTH_MAX, SyntaxError, Template, functions};

#[derive(Debug)]
pub(super) enum Node {
    Text(String),
    Print(Pipeline),
    /// `if`, `with` or `range`, with its body and what follows `else`.
    Block(Block, Pipeline, Vec<Node>, Vec<Node>),
    Call(String, Option<Pipeline>),
    Break,
    Continue,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Block {
    If,
    With,
    Range,
}

/// Commands, each of which gets the result of the one before as its last argument.
#[derive(Debug)]
pub(super) struct Pipeline {
    /// The variables that get the result.
    pub(super) variables: Vec<String>,
    /// Whether the pipeline assigns to existing variables with `=`, instead of declaring them with `:=`.
    pub(super) assigns: bool,
    pub(super) commands: Vec<Vec<Operand>>,
}

/// A term, and the fields that are looked up in it.
#[derive(Debug)]
pub(super) struct Operand(pub(super) Term, pub(super) Vec<String>);

#[derive(Debug)]
pub(super) enum Term {
    Dot,
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
    Variable(String),
    Function(String),
    Pipeline(Pipeline),
}

/// What ends a list of nodes.
#[derive(PartialEq)]
enum Stop {
    Nothing,
    End,
    Else,
}

struct Parser<'a> {
    rest: &'a str,
    variables: Vec<String>,
    defined: BTreeMap<String, Vec<Node>>,
    depth: usize,
    ranges: usize,
}

pub(super) fn template(text: &str) -> Result<Template, SyntaxError> {
    let variables = ["$", "$labels", "$value", "$externalLabels", "$externalURL"].map(String::from).to_vec();
    let mut parser = Parser { rest: text, variables, defined: BTreeMap::new(), depth: 0, ranges: 0 };
    match parser.list()? {
        (body, Stop::Nothing) => Ok(Template { body, defined: parser.defined }),
        _ => Err(SyntaxError::StrayEnd),
    }
}

/// Whether a text begins with the minus that trims the blanks before an action.
fn trims(text: &str) -> bool {
    text.strip_prefix('-').is_some_and(|rest| rest.starts_with(char::is_whitespace))
}

impl<'a> Parser<'a> {
    fn nested<T>(
        &mut self,
        parse: impl FnOnce(&mut Self) -> Result<T, SyntaxError>,
    ) -> Result<T, SyntaxError> {
        if self.depth == DEPTH_MAX {
            return Err(SyntaxError::TooDeep);
        }
        self.depth += 1;
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    /// Reads up to the end of the text, an `end` with its braces, or the word `else`.
    fn list(&mut self) -> Result<(Vec<Node>, Stop), SyntaxError> {
        let mut nodes = Vec::new();
        while let Some((text, action)) = self.rest.split_once("{{") {
            nodes.push(Node::Text(if trims(action) { text.trim_end() } else { text }.to_string()));
            self.rest = &action[usize::from(trims(action))..];
            if self.take("/*") {
                self.rest = self.rest.split_once("*/").ok_or(SyntaxError::UnclosedComment)?.1;
                self.close()?;
            } else if self.keyword("end") {
                self.close()?;
                return Ok((nodes, Stop::End));
            } else if self.keyword("else") {
                return Ok((nodes, Stop::Else));
            } else {
                nodes.extend(self.action()?);
            }
        }
        nodes.push(Node::Text(std::mem::take(&mut self.rest).to_string()));
        Ok((nodes, Stop::Nothing))
    }

    fn action(&mut self) -> Result<Option<Node>, SyntaxError> {
        if let Some(block) = self.block_word() {
            return self.nested(|parser| parser.block(block)).map(Some);
        }
        let is_block = self.keyword("block");
        if is_block || self.keyword("define") {
            let name = self.quoted()?;
            let argument = if is_block { Some(self.pipeline()?) } else { None };
            self.close()?;
            self.nested(|parser| parser.define(&name))?;
            return Ok(is_block.then_some(Node::Call(name, argument)));
        }
        let node = if self.keyword("template") {
            let name = self.quoted()?;
            Node::Call(name, if self.is_at_close() { None } else { Some(self.pipeline()?) })
        } else if self.ranges > 0 && self.keyword("break") {
            Node::Break
        } else if self.ranges > 0 && self.keyword("continue") {
            Node::Continue
        } else {
            Node::Print(self.pipeline()?)
        };
        self.close()?;
        Ok(Some(node))
    }

    fn define(&mut self, name: &str) -> Result<(), SyntaxError> {
        let variables = std::mem::replace(&mut self.variables, vec!["$".to_string()]);
        let ranges = std::mem::take(&mut self.ranges);
        let body = self.until_end()?;
        self.defined.insert(name.to_string(), body);
        (self.variables, self.ranges) = (variables, ranges);
        Ok(())
    }

    fn block_word(&mut self) -> Option<Block> {
        let words = [("if", Block::If), ("with", Block::With), ("range", Block::Range)];
        words.into_iter().find(|(word, _)| self.keyword(word)).map(|(_, block)| block)
    }

    fn block(&mut self, block: Block) -> Result<Node, SyntaxError> {
        let known = self.variables.len();
        let pipeline = self.pipeline()?;
        self.close()?;
        self.ranges += usize::from(block == Block::Range);
        let (body, stop) = self.list()?;
        self.ranges -= usize::from(block == Block::Range);
        let otherwise = match stop {
            Stop::Nothing => return Err(SyntaxError::MissingEnd),
            Stop::End => Vec::new(),
            // An `else if` has no `end` of its own, but shares that of the outer block.
            Stop::Else if let Some(next) = self.block_word() => {
                vec![self.nested(|parser| parser.block(next))?]
            }
            Stop::Else => {
                self.close()?;
                self.until_end()?
            }
        };
        self.variables.truncate(known);
        Ok(Node::Block(block, pipeline, body, otherwise))
    }

    fn until_end(&mut self) -> Result<Vec<Node>, SyntaxError> {
        let (nodes, stop) = self.list()?;
        if stop == Stop::End { Ok(nodes) } else { Err(SyntaxError::MissingEnd) }
    }

    fn pipeline(&mut self) -> Result<Pipeline, SyntaxError> {
        let (variables, assigns) = self.declaration();
        let mut commands = Vec::new();
        loop {
            let mut operands = vec![self.operand()?];
            while !self.is_at_close() && !self.rest.starts_with(['|', ')']) {
                operands.push(self.operand()?);
            }
            commands.push(operands);
            if !self.take("|") {
                break;
            }
        }
        for variable in &variables {
            if assigns { self.check_known(variable)? } else { self.variables.push(variable.clone()) }
        }
        Ok(Pipeline { variables, assigns, commands })
    }

    /// Reads `$a :=`, `$a, $b :=` or `$a =`, if that comes next.
    fn declaration(&mut self) -> (Vec<String>, bool) {
        let before = self.rest;
        let mut variables = Vec::new();
        while self.take("$") {
            variables.push(format!("${}", self.word()));
            let declares = self.take(":=");
            if declares || self.take("=") {
                return (variables, !declares);
            }
            if !self.take(",") {
                break;
            }
        }
        self.rest = before;
        (Vec::new(), false)
    }

    fn operand(&mut self) -> Result<Operand, SyntaxError> {
        self.rest = self.rest.trim_start();
        let is_number =
            self.rest.trim_start_matches(['+', '-', '.']).starts_with(|c: char| c.is_ascii_digit());
        let term = if is_number {
            self.number()?
        } else if self.rest.starts_with(['"', '`']) {
            Term::Text(self.quoted()?)
        } else if self.take("'") {
            let text = self.unescaped('\'')?;
            Term::Int(text.parse::<char>().map_err(|_| SyntaxError::TextInSingleQuotes)? as i64)
        } else if self.take("(") {
            let pipeline = self.nested(Parser::pipeline)?;
            self.take(")").then_some(Term::Pipeline(pipeline)).ok_or(SyntaxError::UnclosedParenthesis)?
        } else if self.take("$") {
            let variable = format!("${}", self.word());
            self.check_known(&variable)?;
            Term::Variable(variable)
        } else if let Some(rest) = self.rest.strip_prefix('.') {
            if !rest.starts_with(is_of_word) {
                self.rest = rest;
            }
            Term::Dot
        } else {
            match self.word() {
                "" => return Err(self.unexpected()),
                "nil" => Term::Nil,
                word @ ("true" | "false") => Term::Bool(word == "true"),
                word if functions::NAMES.contains(&word) => Term::Function(word.to_string()),
                word => return Err(SyntaxError::UnknownFunction(word.to_string())),
            }
        };
        let mut fields = Vec::new();
        while let Some(rest) = self.rest.strip_prefix('.').filter(|rest| rest.starts_with(is_of_word)) {
            self.rest = rest;
            fields.push(self.word().to_string());
        }
        let is_apart = self.rest.starts_with(|c: char| c.is_whitespace() || "|)}".contains(c));
        if is_apart { Ok(Operand(term, fields)) } else { Err(self.unexpected()) }
    }

    fn number(&mut self) -> Result<Term, SyntaxError> {
        let end = self.rest.find(|c: char| !c.is_ascii_alphanumeric() && !"+-._".contains(c));
        let text;
        (text, self.rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        let digits = text.replace('_', "");
        let whole = match digits.strip_prefix("0x") {
            Some(hex) => i64::from_str_radix(hex, 16),
            None => i64::from_str_radix(&digits, if digits.starts_with('0') { 8 } else { 10 }),
        };
        whole
            .map(Term::Int)
            .or_else(|_| digits.parse().map(Term::Float))
            .map_err(|_| SyntaxError::InvalidNumber(text.to_string()))
    }

    fn quoted(&mut self) -> Result<String, SyntaxError> {
        if self.take("`") {
            let text;
            (text, self.rest) = self.rest.split_once('`').ok_or(SyntaxError::UnclosedQuote)?;
            return Ok(text.to_string());
        }
        if self.take("\"") { self.unescaped('"') } else { Err(self.unexpected()) }
    }

    /// Reads up to and including `quote`.
    fn unescaped(&mut self, quote: char) -> Result<String, SyntaxError> {
        let mut text = String::new();
        let mut chars = self.rest.chars();
        loop {
            let next = chars.next().filter(|c| *c != '\n').ok_or(SyntaxError::UnclosedQuote)?;
            if next == quote {
                self.rest = chars.as_str();
                return Ok(text);
            }
            text.push(if next == '\\' { escaped(&mut chars)? } else { next });
        }
    }

    fn check_known(&self, variable: &String) -> Result<(), SyntaxError> {
        if self.variables.contains(variable) {
            Ok(())
        } else {
            Err(SyntaxError::UnknownVariable(variable.clone()))
        }
    }

    fn word(&mut self) -> &'a str {
        let word;
        (word, self.rest) = self.rest.split_at(self.rest.find(|c| !is_of_word(c)).unwrap_or(self.rest.len()));
        word
    }

    fn keyword(&mut self, keyword: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(keyword).filter(|rest| !rest.starts_with(is_of_word));
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Skips blanks, and `token` if it comes next.
    fn take(&mut self, token: &str) -> bool {
        let rest = self.rest.trim_start().strip_prefix(token);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn is_at_close(&mut self) -> bool {
        self.rest = self.rest.trim_start();
        self.rest.starts_with("}}") || self.rest.starts_with("-}}")
    }

    fn close(&mut self) -> Result<(), SyntaxError> {
        if self.take("-}}") {
            self.rest = self.rest.trim_start();
            return Ok(());
        }
        if self.take("}}") { Ok(()) } else { Err(self.unexpected()) }
    }

    fn unexpected(&self) -> SyntaxError {
        match self.rest.trim_start() {
            "" => SyntaxError::UnclosedAction,
            rest => SyntaxError::Unexpected(rest.to_string()),
        }
    }
}

fn is_of_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The character that the text after a backslash stands for.
fn escaped(chars: &mut std::str::Chars<'_>) -> Result<char, SyntaxError> {
    let first = chars.next().unwrap_or(' ');
    let (digits, radix): (String, _) = match first {
        'x' => (chars.take(2).collect(), 16),
        'u' => (chars.take(4).collect(), 16),
        'U' => (chars.take(8).collect(), 16),
        '0'..='7' => (std::iter::once(first).chain(chars.take(2)).collect(), 8),
        _ => {
            let plain =
                "abfnrtv\\'\"".find(first).and_then(|at| "\x07\x08\x0c\n\r\t\x0b\\'\"".chars().nth(at));
            return plain.ok_or(SyntaxError::UnknownEscape(first));
        }
    };
    u32::from_str_radix(&digits, radix)
        .ok()
        .and_then(char::from_u32)
        .ok_or(SyntaxError::InvalidCharacterCode(digits))
}
