//! Collects the documents of an import, and what the user has to know about them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Credential, ValidationErrors};
use rscaler_types::{
    Document, FieldError, Fields, Kind, Name, Problem, lowercase_without_accents, read_document,
};
use serde_json::{Value, json};

use crate::failure::{Done, field_of};
use crate::objects::kind;
use crate::output;
use crate::output::Format;

/// The headings of an import's report that depend on the tool whose configuration is imported.
pub(super) struct Titles {
    pub(super) commands: &'static str,
    pub(super) differences: &'static str,
}

/// Why the control plane would refuse a document.
#[derive(Debug, thiserror::Error)]
pub(super) enum DocumentError {
    #[error("{}", join_field_errors(.0))]
    InvalidFields(Vec<FieldError>),
    /// The document was refused while its credentials were filled in.
    #[error("{}", .0.detail)]
    Refused(Box<Problem>),
}

/// The result of an import.
#[derive(Default)]
pub(crate) struct Import {
    /// The documents, each after those that it refers to.
    pub(super) documents: Vec<serde_norway::Mapping>,
    /// How many passwords the documents contain.
    pub(super) passwords: usize,
    /// Commands that must run before the documents are applied.
    pub(super) commands: Vec<String>,
    /// What was left out, with the reason.
    pub(super) left_out: Vec<String>,
    /// What works differently in rscaler.
    pub(super) differences: Vec<String>,
    names: BTreeSet<(Kind, Name)>,
    /// The last number that was appended to each name. It is remembered because thousands of objects may want the same name.
    numbers: BTreeMap<(Kind, String), usize>,
}

impl Import {
    /// Adds a document, unless the control plane would refuse it. Fields that are null are removed.
    ///
    /// Returns the name of the new object, or `None` if it was left out.
    pub(super) fn add<T: Document>(&mut self, wanted: &str, fields: Value) -> Option<Name> {
        let name = self.name(T::KIND, wanted);
        if let Err(why) = self.add_as::<T>(&name, fields) {
            self.leave_out(T::KIND, wanted, why);
            return None;
        }
        Some(name)
    }

    /// Like [`Import::add`], with a name that was reserved before. The error says why the control plane would refuse it.
    pub(super) fn add_as<T: Document>(
        &mut self,
        name: &Name,
        mut fields: Value,
    ) -> Result<(), DocumentError> {
        fields["name"] = json!(name);
        if let Some(fields) = fields.as_object_mut() {
            fields.retain(|_, value| !value.is_null());
        }
        check::<T>(&fields)?;
        self.documents.push(kind::document(T::KIND, &fields));
        Ok(())
    }

    /// Records for the report that an object was left out.
    pub(super) fn leave_out(&mut self, kind: Kind, name: &str, why: impl std::fmt::Display) {
        self.left_out.push(format!("{kind} {name}: {why}"));
    }

    /// Like [`Import::reserve`], and adds a line to the report if the name differs in more than its case.
    pub(super) fn name(&mut self, kind: Kind, wanted: &str) -> Name {
        let name = self.reserve(kind, wanted);
        self.report_if_renamed(kind, wanted, &name);
        name
    }

    /// Adds a line to the report if the name of an object differs from the wanted one in more than its case.
    pub(super) fn report_if_renamed(&mut self, kind: Kind, wanted: &str, name: &Name) {
        if !name.as_str().eq_ignore_ascii_case(wanted) {
            self.differences.push(format!("{kind} {wanted} is now named {name}"));
        }
    }

    /// Takes a free name for an object, as close as possible to the wanted one.
    pub(crate) fn reserve(&mut self, kind: Kind, wanted: &str) -> Name {
        let lower = lowercase_without_accents(wanted);
        let valid = lower.replace(|character| !is_name_character(character), "-");
        let valid = match valid.trim_start_matches(['.', '_', '-']) {
            "" => kind.as_str(),
            valid => valid,
        };
        let number = self.numbers.entry((kind, valid.to_string())).or_insert(1);
        while !self.names.insert((kind, numbered_name(valid, *number))) {
            *number += 1;
        }
        numbered_name(valid, *number)
    }

    /// Prints the documents, and on standard error what the user has to know about them.
    pub(super) fn print(&self, format: Format, titles: &Titles) -> Done {
        match format {
            Format::Json => output::items(format, &self.documents, &[])?,
            _ => output::documents(&self.documents)?,
        }
        eprint!("{}", output::printable(&self.report(titles)));
        Ok(())
    }

    /// What the user has to know about the documents.
    pub(super) fn report(&self, titles: &Titles) -> String {
        let mut report = String::new();
        if self.passwords > 0 {
            report += "The documents contain passwords: keep them private.\n";
        }
        for (title, lines) in [
            (titles.commands, &self.commands),
            ("Left out:", &self.left_out),
            (titles.differences, &self.differences),
        ] {
            if !lines.is_empty() {
                report += &format!("{title}\n  {}\n", lines.join("\n  "));
            }
        }
        report
    }
}

fn is_name_character(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-".contains(character)
}

/// Appends `number` if it is above 1, and shortens `base` so that the name fits. `base` must consist of valid characters.
fn numbered_name(base: &str, number: usize) -> Name {
    let suffix = if number == 1 { String::new() } else { format!("-{number}") };
    let length = base.len().min(Name::BYTES_MAX - suffix.len());
    Name::new(&format!("{}{suffix}", &base[..length])).expect("it has only valid characters")
}

/// Checks a document like the control plane does, except for what depends on other objects.
pub(super) fn check<T: Document>(document: &Value) -> Result<(), DocumentError> {
    let fields = read_document::<T>(document.clone()).and_then(|draft| draft.spec.convert());
    let fields = fields.map_err(|errors| {
        invalid_fields(errors.iter().map(|error| (error.pointer.as_str(), error.detail.as_str())))
    })?;
    let spec = match fields {
        Fields::Ready(spec) => spec,
        Fields::Credentials(convert) => {
            // The checks of the other fields only depend on whether a credential is given, so a placeholder is enough.
            convert(&mut |_, given| Ok(given.map(|_| Credential::Secret(Name::first()))))
                .map_err(|problem| DocumentError::Refused(Box::new(problem)))?
        }
        Fields::Secret(_) | Fields::User(_) | Fields::Token(_) => return Ok(()),
    };
    let mut errors = ValidationErrors::default();
    spec.content().check(&mut errors);
    if errors.found.is_empty() {
        return Ok(());
    }
    Err(invalid_fields(errors.found.iter().map(|(pointer, detail)| (pointer.as_str(), detail.as_str()))))
}

/// Builds the error from pairs of a JSON pointer and a detail. Long keys and values in them are cut.
fn invalid_fields<'a>(errors: impl Iterator<Item = (&'a str, &'a str)>) -> DocumentError {
    DocumentError::InvalidFields(errors.map(|(pointer, detail)| FieldError::new(pointer, detail)).collect())
}

/// Joins field errors into one line, such as `hostname: write the host name alone; port: give a port, 1 to 65535`.
fn join_field_errors(errors: &[FieldError]) -> String {
    errors
        .iter()
        .map(|error| format!("{}: {}", field_of(&error.pointer), error.detail))
        .collect::<Vec<_>>()
        .join("; ")
}

#[cfg(test)]
mod tests {
    use rscaler_types::{Cluster, JvmProfile, Node};

    use super::*;

    #[test]
    fn names_become_valid_and_stay_unique() {
        let mut import = Import::default();
        let long = "x".repeat(70);
        let cut = format!("{}-2", &long[..61]);
        for (wanted, name) in [
            ("Web", "web"),
            ("web", "web-2"),
            ("tomcat6_0", "tomcat6_0"),
            ("_my file.py", "my-file.py"),
            ("--", "cluster"),
            ("Köln", "koln"),
            (long.as_str(), &long[..63]),
            (long.as_str(), cut.as_str()),
        ] {
            assert_eq!(import.name(Kind::Cluster, wanted).as_str(), name, "{wanted}");
        }
        assert_eq!(import.name(Kind::Node, "web").as_str(), "web", "each kind has its own names");
        assert_eq!(import.differences.len(), 6, "{:?}", import.differences);
    }

    #[test]
    fn what_the_control_plane_would_refuse_is_left_out_with_its_reason() {
        let mut import = Import::default();
        assert!(import.add::<Cluster>("web", json!({})).is_some());
        assert!(import.add::<Node>("a", json!({"cluster": "web", "hostname": "https://a"})).is_none());
        assert!(import.add::<JvmProfile>("j", json!({"port": 1, "user": "u", "password": null})).is_none());
        assert!(import.add::<JvmProfile>("k", json!({"port": 1, "user": "u", "password": "p"})).is_some());
        assert_eq!(import.documents.len(), 2);
        assert!(
            import.left_out[0].starts_with("node a: hostname: write the host name alone"),
            "{:?}",
            import.left_out
        );
        assert_eq!(import.left_out[1], "jvm-profile j: password: user and password go together");
    }
}
