//! Files, which programs may write again and again, and the earlier versions that are kept of them.

use std::sync::Arc;

use super::config::check_expectation;
use super::config_size::OBJECT_BYTES;
use crate::{Before, FileVersion, Notice, State};
use rscaler_command::{
    Changed, Effect, FILE_CHURN, FieldError, FilePut, Outcome, Rejection, RejectionKind, Reply, Stored,
};
use rscaler_model::{File, Kind, Meta, Name, Object, Origin, Spec};

impl State {
    /// Writes files, one after the other. If one is refused, the others are still written.
    pub(crate) fn put_files(&mut self, index: u64, origin: &Origin, puts: &[FilePut]) -> Outcome {
        if puts.len() > FilePut::PUTS_MAX {
            return Err(State::too_many(format!("at most {} files can be put at once", FilePut::PUTS_MAX)));
        }
        Ok(Reply::Files(puts.iter().map(|put| self.put_file(index, origin, put)).collect()))
    }

    /// Writes one file. Other objects refer to the file and not to its content, so they don't have to be checked.
    fn put_file(&mut self, index: u64, origin: &Origin, put: &FilePut) -> Result<Stored, Rejection> {
        let FilePut { name, file, expect } = put;
        let key = (Kind::File, name.clone());
        let now = self.globals.clock.wall;
        self.objects.by_name.settle();
        let before = match self.objects.by_name.get(&key).map(|object| &object.spec) {
            Some(Spec::File(present)) => file_bytes(present),
            _ => 0,
        };
        let fits = self.check_growth(before, file_bytes(file));
        let row = self.objects.by_name.row_mut(&key);
        let before = row.as_ref().map(|row| &**row.value());
        check_expectation(Kind::File.as_str(), name, before, *expect)?;
        if file.content.len() > File::BYTES_MAX {
            return Err(too_large(name));
        }
        fits?;
        let Some(row) = row else {
            let meta = Meta {
                version: 1,
                uid: index,
                created: now,
                updated: now,
                put_by: Some(Box::new(origin.actor.clone())),
                ..Meta::default()
            };
            self.objects.by_name.insert(key, Object { meta, spec: Spec::File(file.clone()) });
            self.file_put(origin, name, None);
            return Ok(Stored { effect: Effect::Created, version: 1 });
        };
        let before = row.value();
        if matches!(&before.spec, Spec::File(present) if present == file) {
            return Ok(Stored { effect: Effect::Unchanged, version: before.meta.version });
        }
        // If the clock was set back, this is negative: the old content then counts as just written.
        let stood_ms = i128::from(now.0) - i128::from(before.meta.updated.0);
        let is_by_another = before.meta.put_by.as_deref() != Some(&origin.actor);
        let has_stood =
            (is_by_another || stood_ms >= FILE_CHURN.as_millis() as i128).then(|| Arc::clone(before));
        let object = row.change();
        object.spec = Spec::File(file.clone());
        object.meta.version += 1;
        object.meta.updated = now;
        if is_by_another {
            object.meta.put_by = Some(Box::new(origin.actor.clone()));
        }
        let version = object.meta.version;
        match has_stood {
            Some(before) => {
                self.keep_file_version(name, &before);
                self.file_put(origin, name, Some(before));
            }
            None => self.notify(Notice::Object(Kind::File, name.clone())),
        }
        Ok(Stored { effect: Effect::Updated, version })
    }

    fn file_put(&mut self, origin: &Origin, name: &Name, before: Before) {
        let after = self.object(Kind::File, name).cloned();
        let effect = if before.is_some() { Effect::Updated } else { Effect::Created };
        let version = after.as_ref().map_or(0, |object| object.meta.version);
        self.record_change(
            origin,
            &Changed { kind: Kind::File, name: name.clone(), effect, version },
            &(before, after),
        );
        self.notify(Notice::Object(Kind::File, name.clone()));
    }

    /// Keeps the replaced content of a file as an earlier version. Does nothing for other kinds of objects.
    pub(crate) fn keep_file_version(&mut self, name: &Name, before: &Object) {
        let Spec::File(file) = &before.spec else { return };
        let version = FileVersion { at: before.meta.updated, content: Arc::clone(&file.content) };
        self.insert_file_version(name, before.meta.version, version);
        // The current content counts as one of the versions that are kept.
        while self.older_versions(name).count() >= File::VERSIONS_MAX {
            let Some(oldest) = self.older_versions(name).next().map(|(version, _)| version) else { break };
            self.forget_file_version(name, oldest);
        }
    }

    pub(crate) fn forget_file_versions(&mut self, name: &Name) {
        let versions: Vec<u64> = self.older_versions(name).map(|(version, _)| version).collect();
        for version in versions {
            self.forget_file_version(name, version);
        }
    }

    fn older_versions(&self, name: &Name) -> impl Iterator<Item = (u64, &Arc<FileVersion>)> {
        self.objects
            .file_versions
            .range((name.clone(), 0)..=(name.clone(), u64::MAX))
            .map(|((_, version), row)| (*version, row))
    }

    /// The versions of a file that are kept, oldest first. The last one is its current content.
    pub fn file_versions(&self, name: &Name) -> impl Iterator<Item = (u64, FileVersion)> {
        let present = self.object(Kind::File, name).and_then(|object| match &object.spec {
            Spec::File(file) => {
                let content = Arc::clone(&file.content);
                Some((object.meta.version, FileVersion { at: object.meta.updated, content }))
            }
            _ => None,
        });
        self.older_versions(name).map(|(version, row)| (version, (**row).clone())).chain(present)
    }
}

fn too_large(name: &Name) -> Rejection {
    let detail = format!("at most {} bytes", File::BYTES_MAX);
    Rejection {
        kind: RejectionKind::Invalid,
        message: format!("file `{name}`: /content: {detail}"),
        fields: vec![FieldError { document: 0, pointer: "/content".to_string(), detail }],
    }
}

fn file_bytes(file: &File) -> u64 {
    (file.content.len() + OBJECT_BYTES) as u64
}
