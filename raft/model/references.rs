use super::{Kind, Name, Value};

/// Collects the objects that a document refers to.
#[derive(Default)]
pub struct References {
    /// Kind and name of each object, with the JSON pointer of the field that refers to it, in the order of the document.
    pub found: Vec<((Kind, Name), String)>,
}

impl References {
    /// Adds a reference to an object.
    pub fn add(&mut self, pointer: impl Into<String>, kind: Kind, name: &Name) {
        self.found.push(((kind, name.clone()), pointer.into()));
    }

    /// Adds a reference for each entry of the list at `pointer`.
    pub fn add_all(&mut self, pointer: &str, kind: Kind, names: &[Name]) {
        for (position, name) in names.iter().enumerate() {
            self.add(format!("{pointer}/{position}"), kind, name);
        }
    }

    /// Adds the secret or file that a value refers to, if it does.
    pub fn value(&mut self, pointer: impl Into<String>, value: &Value) {
        match value {
            Value::Secret(name) => self.add(pointer, Kind::Secret, name),
            Value::File(name) => self.add(pointer, Kind::File, name),
            Value::Inline(_) => {}
        }
    }
}
