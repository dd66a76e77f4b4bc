//! Walks the tree of a template.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Instant;

use rscaler_labels::Labels;
use rscaler_promql::Query;

use super::error::ExpandError;
use super::format::Bounded;
use super::parse::{Block, Node, Operand, Pipeline, Term};
use super::value::Value;
use super::{DEPTH_MAX, TEXT_BYTES_MAX, Template, functions};
use crate::Context;

/// One expansion may run at most this many commands and loop iterations.
const STEPS_MAX: usize = 20_000;
const QUERIES_MAX: usize = 100;

/// How a list of nodes has ended.
#[derive(PartialEq)]
enum Flow {
    Next,
    Break,
    Continue,
}

struct Run<'a> {
    template: &'a Template,
    context: &'a Context<'a>,
    variables: Vec<(&'a str, Value)>,
    out: Bounded,
    steps: usize,
    queries: usize,
    depth: usize,
}

pub(super) fn template(
    template: &Template,
    context: &Context<'_>,
    labels: &Labels,
    value: f64,
) -> Result<String, ExpandError> {
    if let [Node::Text(text)] = &template.body[..] {
        return Ok(text.clone());
    }
    let external =
        Labels::new(context.external_labels.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let fields = [
        ("$labels", "Labels", Value::Labels(labels.clone())),
        ("$value", "Value", Value::Float(value)),
        ("$externalLabels", "ExternalLabels", Value::Labels(external)),
        ("$externalURL", "ExternalURL", context.external_url.into()),
    ];
    let root: BTreeMap<_, _> =
        fields.iter().map(|(_, field, value)| (field.to_string(), value.clone())).collect();
    let root = Value::Map(Rc::new(root));
    let variables = fields
        .into_iter()
        .map(|(variable, _, value)| (variable, value))
        .chain([("$", root.clone())])
        .collect();
    let mut run =
        Run { template, context, variables, out: Bounded::default(), steps: 0, queries: 0, depth: 0 };
    run.list(&template.body, &root)?;
    Ok(run.out.0)
}

impl<'a> Run<'a> {
    fn step(&mut self) -> Result<(), ExpandError> {
        self.steps += 1;
        let is_late = self.context.options.deadline.is_some_and(|deadline| Instant::now() > deadline);
        if self.steps > STEPS_MAX || is_late { Err(ExpandError::TooSlow) } else { Ok(()) }
    }

    fn list(&mut self, nodes: &'a [Node], dot: &Value) -> Result<Flow, ExpandError> {
        if self.depth == 2 * DEPTH_MAX {
            return Err(ExpandError::CallsTooDeep);
        }
        let known = self.variables.len();
        let mut flow = Flow::Next;
        self.depth += 1;
        for node in nodes {
            flow = self.node(node, dot)?;
            if flow != Flow::Next {
                break;
            }
        }
        self.depth -= 1;
        self.variables.truncate(known);
        Ok(flow)
    }

    fn node(&mut self, node: &'a Node, dot: &Value) -> Result<Flow, ExpandError> {
        match node {
            Node::Text(text) => self.out.add(text)?,
            Node::Print(pipeline) => match self.pipeline(pipeline, dot)? {
                _ if !pipeline.variables.is_empty() => {}
                Value::Nil => self.out.add("<no value>")?,
                value => self.out.add(value)?,
            },
            Node::Block(block, pipeline, body, otherwise) => {
                let known = self.variables.len();
                let value = self.pipeline(pipeline, dot)?;
                let flow = match block {
                    _ if !value.is_true() => self.list(otherwise, dot),
                    Block::If => self.list(body, dot),
                    Block::With => self.list(body, &value),
                    Block::Range => self.range(pipeline, &value, body),
                };
                self.variables.truncate(known);
                return flow;
            }
            Node::Call(name, argument) => {
                self.step()?;
                let body = self
                    .template
                    .defined
                    .get(name)
                    .ok_or_else(|| ExpandError::UnknownTemplate(name.clone()))?;
                let dot =
                    argument.as_ref().map_or(Ok(Value::Nil), |argument| self.pipeline(argument, dot))?;
                let outer = std::mem::replace(&mut self.variables, vec![("$", dot.clone())]);
                self.list(body, &dot)?;
                self.variables = outer;
            }
            Node::Break => return Ok(Flow::Break),
            Node::Continue => return Ok(Flow::Continue),
        }
        Ok(Flow::Next)
    }

    fn range(&mut self, pipeline: &Pipeline, over: &Value, body: &'a [Node]) -> Result<Flow, ExpandError> {
        for (key, value) in over.entries()? {
            self.step()?;
            // If a `range` declares only one variable, that variable gets the value and not the key.
            for (variable, value) in pipeline.variables.iter().rev().zip([value.clone(), key]) {
                *self.variable(variable)? = value;
            }
            if self.list(body, &value)? == Flow::Break {
                break;
            }
        }
        Ok(Flow::Next)
    }

    fn variable(&mut self, name: &str) -> Result<&mut Value, ExpandError> {
        let found = self.variables.iter_mut().rev().find(|(known, _)| *known == name);
        found.map(|(_, value)| value).ok_or_else(|| ExpandError::UnknownVariable(name.to_string()))
    }

    fn pipeline(&mut self, pipeline: &'a Pipeline, dot: &Value) -> Result<Value, ExpandError> {
        let mut last = None;
        for command in &pipeline.commands {
            last = Some(self.command(command, dot, last)?);
        }
        let value = last.unwrap_or(Value::Nil);
        for variable in &pipeline.variables {
            if pipeline.assigns {
                *self.variable(variable)? = value.clone();
            } else {
                self.variables.push((variable, value.clone()));
            }
        }
        Ok(value)
    }

    /// Evaluates one command of a pipeline. `piped` is the result of the previous command.
    fn command(
        &mut self,
        command: &'a [Operand],
        dot: &Value,
        piped: Option<Value>,
    ) -> Result<Value, ExpandError> {
        self.step()?;
        let Some((Operand(term, fields), operands)) = command.split_first() else { return Ok(Value::Nil) };
        let function = if let Term::Function(name) = term { name.as_str() } else { "" };
        let mut arguments = Vec::new();
        for operand in operands {
            let value = self.command(std::slice::from_ref(operand), dot, None)?;
            // `and` and `or` short-circuit: they stop at the first argument that decides the result.
            if function == "and" && !value.is_true() || function == "or" && value.is_true() {
                return Ok(value);
            }
            arguments.push(value);
        }
        arguments.extend(piped);
        let mut value = match term {
            Term::Function(name) => self.call(name, &std::mem::take(&mut arguments))?,
            Term::Dot => dot.clone(),
            Term::Nil => Value::Nil,
            Term::Bool(flag) => Value::Bool(*flag),
            Term::Int(number) => Value::Int(*number),
            Term::Float(number) => Value::Float(*number),
            Term::Text(text) => text.as_str().into(),
            Term::Variable(name) => self.variable(name)?.clone(),
            Term::Pipeline(pipeline) => self.pipeline(pipeline, dot)?,
        };
        if fields.is_empty() && !arguments.is_empty() {
            return Err(value.wrong_type("function"));
        }
        for (position, field) in fields.iter().enumerate() {
            value = value.field(field, if position + 1 == fields.len() { &arguments } else { &[] })?;
        }
        Ok(value)
    }

    fn call(&mut self, name: &str, arguments: &[Value]) -> Result<Value, ExpandError> {
        let value = match (name, arguments) {
            ("and" | "or", [.., last]) => last.clone(),
            ("query", [text]) => self.query(text.text()?)?,
            _ => functions::call(self.context, name, arguments)?,
        };
        match value {
            Value::Text(text) if text.len() > TEXT_BYTES_MAX => {
                Err(ExpandError::ResultTooLong { function: name.to_string() })
            }
            value => Ok(value),
        }
    }

    fn query(&mut self, text: &str) -> Result<Value, ExpandError> {
        self.queries += 1;
        if self.queries > QUERIES_MAX {
            return Err(ExpandError::TooManyQueries { max: QUERIES_MAX });
        }
        let Context { storage, options, at_ms, .. } = self.context;
        let options =
            rscaler_promql::Options { memory_max: options.memory_max.min(4 << 20), ..(*options).clone() };
        let answer = Query::parse(text).and_then(|query| query.instant(*storage, *at_ms, &options));
        match answer.map_err(ExpandError::QueryFailed)?.value {
            rscaler_promql::Value::Vector(_, samples) => Ok(Value::Samples(samples.into())),
            rscaler_promql::Value::Scalar(_, value) => {
                Ok(Value::Samples([(Labels::default(), value)].into()))
            }
            _ => Err(ExpandError::QueryNotNumeric),
        }
    }
}
