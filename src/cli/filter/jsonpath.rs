//! The JSONPath templates of kubectl, without slices, unions and `..`.

use anyhow::{Context, bail, ensure};
use serde_json::Value;

/// The top-level fields of a Kubernetes object. Our documents are flat, so a path skips these fields if a document lacks them.
const PARTS: [&str; 2] = ["metadata", "spec"];

/// A path such as `.steps[0].action`.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Path(Vec<Step>);

#[derive(Clone, PartialEq, Debug)]
enum Step {
    Field(String),
    /// A negative index counts from the end.
    Index(isize),
    All,
    /// `[?(@.state=="ok")]`, or the same with `!=`.
    Where {
        path: Path,
        is_equal: bool,
        text: String,
    },
}

/// Text with paths in braces, such as `{range .items[*]}{.name}{"\n"}{end}`.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Template(Vec<Part>);

#[derive(Clone, PartialEq, Debug)]
enum Part {
    Text(String),
    Values(Path),
    Range(Path, Template),
}

fn unquoted(text: &str) -> Option<&str> {
    ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote))
}

/// Returns a string without quotes, and any other value as JSON.
fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_string)
}

impl Path {
    pub(crate) fn parse(text: &str) -> anyhow::Result<Path> {
        let mut rest = text.trim().trim_start_matches(['{', '$', '@']).trim_end_matches('}');
        let mut steps = Vec::new();
        while !matches!(rest, "" | ".") {
            let Some((step, after)) = Step::parse(rest) else {
                bail!("`{text}` is not a path such as .name, .steps[0] or .items[*].name; --jq can do more");
            };
            steps.push(step);
            rest = after;
        }
        Ok(Path(steps))
    }

    pub(crate) fn find<'a>(&self, data: &'a Value) -> Vec<&'a Value> {
        self.0
            .iter()
            .fold(vec![data], |found, step| found.into_iter().flat_map(|parent| step.find(parent)).collect())
    }

    /// Returns the values that the path selects, separated by spaces.
    pub(crate) fn text(&self, data: &Value) -> String {
        self.find(data)
            .into_iter()
            .filter(|found| !found.is_null())
            .map(text_of)
            .collect::<Vec<_>>()
            .join(" ")
    }
}

impl Step {
    /// The first step of a path, and the rest of the path.
    fn parse(text: &str) -> Option<(Step, &str)> {
        let text = text.strip_prefix('.').unwrap_or(text);
        if let Some(rest) = text.strip_prefix("[?(") {
            let (condition, rest) = rest.split_once(")]")?;
            let (path, value) = condition.split_once("==").or_else(|| condition.split_once("!="))?;
            let text = unquoted(value.trim()).unwrap_or(value.trim()).to_string();
            return Some((
                Step::Where { path: Path::parse(path).ok()?, is_equal: condition.contains("=="), text },
                rest,
            ));
        }
        if let Some(rest) = text.strip_prefix('[') {
            let (inner, rest) = rest.split_once(']')?;
            let step = match unquoted(inner) {
                Some(name) if !name.contains(['"', '\'']) => Step::Field(name.to_string()),
                _ if inner == "*" => Step::All,
                _ => Step::Index(inner.parse().ok()?),
            };
            return Some((step, rest));
        }
        let (name, rest) = text.split_at(text.find(['.', '[']).unwrap_or(text.len()));
        let is_name = !name.is_empty()
            && name.chars().all(|character| character.is_alphanumeric() || "_-/".contains(character));
        let step = if name == "*" { Some(Step::All) } else { is_name.then(|| Step::Field(name.to_string())) };
        Some((step?, rest))
    }

    fn find<'a>(&self, data: &'a Value) -> Vec<&'a Value> {
        let items = data.as_array().map(Vec::as_slice).unwrap_or_default();
        match self {
            // kubectl wraps a list in `items`.
            Step::Field(name) if name == "items" && data.is_array() => vec![data],
            Step::Field(name) => {
                Vec::from_iter(data.get(name).or(PARTS.contains(&name.as_str()).then_some(data)))
            }
            Step::Index(index @ ..0) => Vec::from_iter(items.iter().nth_back(index.unsigned_abs() - 1)),
            Step::Index(index) => Vec::from_iter(items.get(index.unsigned_abs())),
            Step::All => {
                items.iter().chain(data.as_object().into_iter().flat_map(|object| object.values())).collect()
            }
            Step::Where { path, is_equal, text } => {
                items.iter().filter(|item| (path.text(item) == *text) == *is_equal).collect()
            }
        }
    }
}

impl Template {
    pub(crate) fn parse(text: &str) -> anyhow::Result<Template> {
        const USAGE: &str = "write paths in braces, such as {.items[*].name}, and one {end} for each {range}";
        let mut pieces = text.split('{');
        let mut parts = vec![Part::Text(pieces.next().unwrap_or_default().to_string())];
        // For each open range: its path, and the parts before it.
        let mut ranges: Vec<(Path, Vec<Part>)> = Vec::new();
        for piece in pieces {
            let (inner, after) = piece.split_once('}').context(USAGE)?;
            let inner = inner.trim();
            if let Some(path) = inner.strip_prefix("range ") {
                ranges.push((Path::parse(path)?, std::mem::take(&mut parts)));
            } else if inner == "end" {
                let (path, before) = ranges.pop().context(USAGE)?;
                let body = std::mem::replace(&mut parts, before);
                parts.push(Part::Range(path, Template(body)));
            } else if let Some(text) = unquoted(inner) {
                parts.push(Part::Text(text.replace("\\n", "\n").replace("\\t", "\t")));
            } else {
                parts.push(Part::Values(Path::parse(inner)?));
            }
            parts.push(Part::Text(after.to_string()));
        }
        ensure!(text.contains('{') && ranges.is_empty(), USAGE);
        Ok(Template(parts))
    }

    pub(crate) fn fill(&self, data: &Value) -> String {
        let mut filled = String::new();
        for part in &self.0 {
            match part {
                Part::Text(text) => filled.push_str(text),
                Part::Values(path) => filled.push_str(&path.text(data)),
                Part::Range(path, body) => {
                    filled.extend(path.find(data).into_iter().map(|item| body.fill(item)))
                }
            }
        }
        filled
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn templates_of_kubectl_are_filled() {
        let hosts = json!([{"name": "a", "port": 22, "labels": {"x.y": "z"}}, {"name": "b", "port": 2222}]);
        for (template, text) in [
            ("{.items[*].metadata.name}", "a b"),
            ("{[-1].port}, {.[0].labels['x.y']}", "2222, z"),
            (r#"{range .items[*]}{.name}{"\t"}{.labels}{'\n'}{end}"#, "a\t{\"x.y\":\"z\"}\nb\t\n"),
            (r#"{.items[?(@.name=="b")].port} {.items[?(@.port != 2222)].name}"#, "2222 a"),
            ("{.items[7].name}", ""),
        ] {
            assert_eq!(Template::parse(template).unwrap().fill(&hosts), text, "{template}");
        }
    }

    #[test]
    fn what_is_not_supported_is_refused() {
        for template in
            [".name", "{.name", "{..name}", "{[0:2]}", "{['a','b']}", "{[?(@.a>1)]}", "{range .a}", "{end}"]
        {
            assert!(Template::parse(template).is_err(), "{template}");
        }
    }
}
