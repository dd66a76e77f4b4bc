//! The size of the configuration, which is all objects and the files of projects. It has a budget ([`CONFIG_BYTES`]), since every
//! peer holds it in memory and in each snapshot. Once three quarters of the budget are used, earlier versions are deleted, the
//! oldest first. Once all of it is used, changes that would make the configuration larger are refused. Objects can always be
//! deleted or made smaller.

use crate::limits::{COMMAND_BYTES_MAX, CONFIG_BYTES};
use crate::preview::{After, Before};
use crate::{FileVersion, State};
use rscaler_command::Rejection;
use rscaler_model::{Kind, Name, Object};

/// How many bytes an object takes in addition to its encoded form: its key, pointers, entries in indexes.
pub(crate) const OBJECT_BYTES: usize = 512;
/// One log entry deletes at most this many earlier versions of files. The next entry continues.
const FORGOTTEN_MAX: usize = 1_000;

impl State {
    /// Refuses changes that exceed the budget, unless they do not make the objects larger.
    pub(crate) fn check_config_size(&self, objects: &[(Before, After)]) -> Result<(), Rejection> {
        // No command can add more than this. If that fits the budget, the objects don't have to be measured.
        let most = COMMAND_BYTES_MAX + objects.len() * OBJECT_BYTES;
        if self.objects.by_name.bytes() + self.project_bytes() + most as u64 <= CONFIG_BYTES {
            return Ok(());
        }
        let before = objects.iter().map(|(before, _)| object_bytes(before.as_deref())).sum();
        let after = objects.iter().map(|(_, after)| object_bytes(after.as_deref())).sum();
        self.check_growth(before, after)
    }

    /// Checks that objects may grow from `before` to `after` bytes.
    pub(crate) fn check_growth(&self, before: u64, after: u64) -> Result<(), Rejection> {
        let all = (self.objects.by_name.bytes() + self.project_bytes() + after).saturating_sub(before);
        if after <= before || all <= CONFIG_BYTES {
            return Ok(());
        }
        let mut kinds = Kind::ALL.map(|kind| (self.objects.by_name.bytes_of(kind as usize), kind));
        kinds[Kind::Project as usize].0 += self.project_bytes();
        kinds.sort_unstable_by(|a, b| b.cmp(a));
        let mib = |bytes: u64| bytes.div_ceil(1 << 20);
        let [(most, first), (more, second), ..] = kinds;
        Err(State::too_many(format!(
            "the configuration may take {} MiB in all, and would take {}: delete some of it, or make it smaller. The most is in objects \
             of kind {first} ({} MiB) and {second} ({} MiB)",
            mib(CONFIG_BYTES),
            mib(all),
            mib(most),
            mib(more)
        )))
    }

    /// Deletes earlier versions of projects, and then of files, if the configuration comes near its budget.
    pub(crate) fn trim_config(&mut self) {
        self.trim_dependent_rows();
        let was_full = self.is_config_nearly_full();
        self.trim_projects(was_full);
        for _ in 0..FORGOTTEN_MAX {
            if !self.is_config_nearly_full() || !self.projects.by_oldest_version().is_empty() {
                break;
            }
            let Some((_, name, version)) = self.objects.old_contents.first().cloned() else { break };
            self.forget_file_version(&name, version);
        }
    }

    fn is_config_nearly_full(&mut self) -> bool {
        self.objects.settle() + self.project_bytes_settled() > CONFIG_BYTES / 4 * 3
    }

    pub(crate) fn insert_file_version(&mut self, name: &Name, number: u64, version: FileVersion) {
        self.objects.old_contents.insert((version.at, name.clone(), number));
        self.objects.file_versions.insert((name.clone(), number), version);
    }

    pub(crate) fn forget_file_version(&mut self, name: &Name, number: u64) {
        if let Some(version) = self.objects.file_versions.remove(&(name.clone(), number)) {
            self.objects.old_contents.remove(&(version.at, name.clone(), number));
        }
    }

    pub(crate) fn index_old_contents(&mut self) {
        let all =
            self.objects.file_versions.iter().map(|((name, number), row)| (row.at, name.clone(), *number));
        self.objects.old_contents = all.collect();
    }
}

fn object_bytes(object: Option<&Object>) -> u64 {
    object.map_or(0, |object| (rscaler_codec::size_plain(object) + OBJECT_BYTES) as u64)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use super::*;
    use crate::testing::*;
    use rscaler_command::{Command, Expect, FilePut, RejectionKind, Reply};
    use rscaler_model::{File, Spec};

    const MIB: usize = 1 << 20;

    fn file(mib: usize, fill: u8) -> File {
        File { content: Arc::from(vec![fill; mib * MIB]) }
    }

    fn put_file(driver: &mut Driver, to: &str, file: File) -> Result<(), Rejection> {
        let put = FilePut { name: name(to), file, expect: Expect::Any };
        match driver.apply(Command::PutFiles(vec![put])).unwrap() {
            Reply::Files(mut stored) => stored.remove(0).map(|_| ()),
            other => panic!("{other:?}"),
        }
    }

    fn bytes(driver: &Driver) -> usize {
        let usage = driver.state.usage();
        usage.iter().find(|usage| usage.what == "configuration").unwrap().bytes as usize
    }

    #[test]
    fn former_contents_of_files_go_first_and_the_oldest_of_them() {
        let mut driver = Driver::new();
        for (fill, to) in (0..).zip(["a", "b", "c", "a", "b", "c"]) {
            driver.pass(60_000);
            driver.put(to, Spec::File(file(5, fill)));
        }
        let versions = |driver: &Driver, of: &str| driver.state.file_versions(&name(of)).count();
        assert_eq!(["a", "b", "c"].map(|of| versions(&driver, of)), [1, 1, 2], "of 32 MiB 24 may hold them");
        assert_eq!(bytes(&driver) / MIB, 20);
        driver.restart();
        driver.pass(60_000);
        put_file(&mut driver, "b", file(5, 9)).unwrap();
        assert_eq!(["a", "b", "c"].map(|of| versions(&driver, of)), [1, 2, 1]);
    }

    #[test]
    fn a_full_configuration_takes_nothing_more_but_can_be_made_smaller() {
        let mut driver = Driver::new();
        for to in ["a", "b", "c", "d"] {
            put_file(&mut driver, to, file(7, 0)).unwrap();
        }
        let by_apply = driver.refused("e", Spec::File(file(5, 0)));
        let by_put = put_file(&mut driver, "e", file(5, 0)).unwrap_err();
        for refused in [by_apply, by_put] {
            assert_eq!(refused.kind, RejectionKind::TooMany);
            assert!(refused.message.contains("may take 32 MiB in all, and would take 34"), "{refused}");
            assert!(refused.message.contains("kind file (29 MiB)"), "{refused}");
        }
        put_file(&mut driver, "e", file(3, 0)).unwrap();
        driver.restart();
        assert!(put_file(&mut driver, "a", file(8, 0)).is_err());
        put_file(&mut driver, "a", file(7, 1)).unwrap();
        driver.put("a", Spec::File(file(6, 0)));
        driver.configure(vec![delete(Kind::File, "b"), put("f", Spec::File(file(7, 0)))]).unwrap();
        driver.try_delete(Kind::File, "c").unwrap();
        put_file(&mut driver, "a", file(8, 0)).unwrap();
    }
}
