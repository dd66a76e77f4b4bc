//! The files that `apply` reads. The file and line of each document and field are remembered, so that errors can show them.

use std::path::{Path, PathBuf};

use rscaler_documents::{Error, Node};
use serde_json::Value;

use crate::failure::{Failure, field_of};

/// YAML or JSON files with documents.
pub(crate) struct Sources(Vec<Source>);

struct Source {
    /// The path of the file, as the user gave it.
    name: String,
    documents: Vec<Node>,
}

impl Sources {
    /// Reads files. Of a directory, it reads the YAML and JSON files in the order of their names. `-` is standard input.
    ///
    /// # Errors
    /// A file can't be read, or is not YAML. Then the message has the line.
    pub(crate) fn read(files: &[PathBuf]) -> Result<Sources, Failure> {
        let mut sources = Vec::new();
        for file in files {
            if !file.is_dir() {
                sources.push(Source::read(file)?);
                continue;
            }
            let entries = std::fs::read_dir(file).map_err(|error| cannot_read(file, &error))?;
            let mut paths: Vec<PathBuf> = entries
                .filter_map(|entry| entry.ok().map(|entry| entry.path()))
                .filter(|path| {
                    let extension = path.extension().and_then(|extension| extension.to_str());
                    extension.is_some_and(|extension| ["yaml", "yml", "json"].contains(&extension))
                })
                .collect();
            paths.sort();
            if paths.is_empty() {
                return Err(Failure::Failed(format!("{} has no .yaml, .yml or .json file", file.display())));
            }
            for path in paths {
                sources.push(Source::read(&path)?);
            }
        }
        Ok(Sources(sources))
    }

    /// The number of documents in all files.
    pub(crate) fn count(&self) -> usize {
        self.0.iter().map(|source| source.documents.len()).sum()
    }

    /// The documents of all files.
    pub(crate) fn documents(&self) -> Vec<Value> {
        self.0.iter().flat_map(|source| &source.documents).map(Node::to_document).collect()
    }

    /// Like `documents`, but each scalar is the text that was typed. This is for the files of other tools.
    pub(crate) fn texts(&self) -> Vec<Value> {
        self.0.iter().flat_map(|source| &source.documents).map(Node::to_texts).collect()
    }

    /// Replaces the positions of documents in an error of the API by file, line, object and field.
    pub(crate) fn explain(&self, failure: Failure) -> Failure {
        failure.naming(|pointer| self.place(pointer).unwrap_or_else(|| field_of(pointer)))
    }

    /// The file and the line of a value in the document at `position`: `fleet.yaml:5`.
    pub(crate) fn line(&self, position: usize, pointer: &str) -> String {
        let found = self.document(position);
        found
            .map(|(source, document)| format!("{}:{}", source.name, document.line_of(pointer)))
            .unwrap_or_default()
    }

    fn document(&self, mut position: usize) -> Option<(&Source, &Node)> {
        for source in &self.0 {
            match source.documents.get(position) {
                Some(document) => return Some((source, document)),
                None => position -= source.documents.len(),
            }
        }
        None
    }

    /// Formats the place that a JSON pointer refers to, such as `fleet.yaml:5: node web01: port`. For a missing field, it gives the line
    /// of the object that lacks the field.
    pub(crate) fn place(&self, pointer: &str) -> Option<String> {
        let pointer = pointer.strip_prefix('/')?;
        let (position, within) = pointer.split_at(pointer.find('/').unwrap_or(pointer.len()));
        let (source, document) = self.document(position.parse().ok()?)?;
        let object = match (document.text_of("kind"), document.text_of("name")) {
            (Some(kind), Some(name)) => format!(": {kind} {name}"),
            (Some(kind), None) => format!(": a {kind}"),
            (None, Some(name)) => format!(": {name}"),
            (None, None) => String::new(),
        };
        let field = match field_of(within) {
            field if field.is_empty() => field,
            field => format!(": {field}"),
        };
        Some(format!("{}:{}{object}{field}", source.name, document.line_of(within)))
    }
}

impl Source {
    fn read(path: &Path) -> Result<Source, Failure> {
        if path.as_os_str() != "-" {
            let text = rscaler_util::text::read_file(path).map_err(|error| cannot_read(path, &error))?;
            return Source::new(path.display().to_string(), &text);
        }
        let text = rscaler_util::text::read(std::io::stdin())
            .map_err(|error| Failure::Failed(format!("cannot read standard input: {error}")))?;
        Source::new("standard input".to_string(), &text)
    }

    fn new(name: String, text: &str) -> Result<Source, Failure> {
        match rscaler_documents::parse(text) {
            Ok(documents) => Ok(Source { name, documents }),
            Err(Error::Syntax(format, why)) => Err(Failure::Failed(format!("{name} is not {format}: {why}"))),
            Err(error) => Err(Failure::Failed(format!("{name}: {error}"))),
        }
    }
}

fn cannot_read(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Failed(format!("cannot read {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn source(name: &str, text: &str) -> Source {
        Source::new(name.to_string(), text).unwrap()
    }

    #[test]
    fn a_field_given_twice_is_found_in_the_file_where_it_was_made() {
        let text = "kind: cluster\nname: a\nname: b\n";
        let message = Source::new("fleet.yaml".to_string(), text).err().unwrap().message().unwrap();
        assert_eq!(message, "fleet.yaml: `name` is given twice at line 3 column 1");
    }

    #[test]
    fn a_mistake_is_found_in_the_file_where_it_was_made() {
        let fleet = "kind: cluster\nname: web\n---\n---\n- {kind: node, name: web01}\n- kind: trigger\n  name: busy\n  \
                     when:\n    - counter: load\n      op: '>'\n";
        let more = "# A comment.\n[{\"name\": \"x\",\n  \"port\": 1}]";
        let sources = Sources(vec![source("fleet.yaml", fleet), source("more.json", more)]);
        assert_eq!(sources.count(), 4);
        for (pointer, place) in [
            ("/0", "fleet.yaml:1: cluster web"),
            ("/1/cluster", "fleet.yaml:5: node web01: cluster"),
            ("/2/when/0/op", "fleet.yaml:10: trigger busy: when[0].op"),
            ("/2/when/0/threshold", "fleet.yaml:9: trigger busy: when[0].threshold"),
            ("/3/port", "more.json:3: x: port"),
        ] {
            assert_eq!(sources.place(pointer).unwrap(), place);
        }
        assert_eq!((sources.place("/9/name"), sources.place("")), (None, None));
    }

    #[test]
    fn documents_are_counted_as_the_control_plane_does() {
        for (text, documents) in
            [("\"\"\n", 1), ("'null'\n", 1), ("Null\n--- ~\n---\n", 0), ("--- |\n---\n", 1)]
        {
            assert_eq!(source("fleet.yaml", text).documents.len(), documents, "{text}");
        }
    }

    #[test]
    fn a_row_of_json_objects_is_as_many_documents() {
        let row = source(
            "row.json",
            "{\"kind\": \"cluster\",\n \"name\": \"a\"}\n{\"name\": \"b\"} {\"name\": \"c\"}\n",
        );
        assert_eq!(row.documents.len(), 3);
        let sources = Sources(vec![row]);
        assert_eq!(sources.place("/1/kind").unwrap(), "row.json:3: b: kind");
    }

    #[test]
    fn invalid_yaml_is_reported_with_file_and_line() {
        let failure = Source::new("fleet.yaml".to_string(), "kind: node\nname: [\n").err().unwrap();
        let message = failure.message().unwrap();
        assert!(message.starts_with("fleet.yaml is not YAML: ") && message.contains("line 3"), "{message}");
    }
}
