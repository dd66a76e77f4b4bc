//! Files that tasks leave behind, such as those that a script fetched from its node. They are deleted with their run, or
//! earlier if the budget is used up: the owner who has the most loses the files of its oldest task.

use std::sync::Arc;

use crate::State;
use crate::limits;
use rscaler_model::{TaskFile, TaskId};

impl State {
    /// Keeps a file with its task. Returns false if it is too large, or the task has too many.
    pub(crate) fn keep_file(&mut self, id: TaskId, file: &TaskFile) -> bool {
        let same = self.files_of(id).find(|(_, kept)| kept.name == file.name);
        let (replaced, old_bytes) = same.map_or((None, 0), |(at, kept)| (Some(at), kept.content.len()));
        let count = self.files_of(id).count();
        let bytes = self.files_of(id).map(|(_, kept)| kept.content.len()).sum::<usize>() - old_bytes;
        let fits = file.content.len() <= TaskFile::BYTES_MAX
            && (1..=TaskFile::NAME_BYTES_MAX).contains(&file.name.len())
            && (bytes + file.content.len()) as u64 <= TaskFile::BYTES_PER_TASK_MAX
            && (replaced.is_some() || count < TaskFile::PER_TASK_MAX);
        if fits {
            self.count_files(id, false);
            self.tasks.files.insert((id, replaced.unwrap_or(count as u64)), file.clone());
            self.count_files(id, true);
        }
        fits
    }

    /// The files that a task has left behind, in the order in which they came.
    pub fn files_of(&self, id: TaskId) -> impl Iterator<Item = (u64, &Arc<TaskFile>)> {
        self.tasks.files.range((id, 0)..=(id, u64::MAX)).map(|((_, at), file)| (*at, file))
    }

    /// Adds the size of a task's files to its owner's total in `with_files`, or subtracts it if `add` is false.
    fn count_files(&mut self, id: TaskId, add: bool) {
        let bytes = self.files_of(id).map(|(_, file)| file.content.len() as u64).sum();
        let task = self.tasks.by_id.get(&id).and_then(|task| self.runs.by_id().get(&task.run));
        let Some(owner) = task.map(|run| run.cause.owner()) else { return };
        if self.files_of(id).next().is_none() {
            return;
        }
        let files = &mut self.tasks.with_files;
        if add { files.add(&owner, id, bytes) } else { files.remove(&owner, id, bytes) }
    }

    /// Deletes the files of a task, and returns how many there were.
    pub(crate) fn forget_files(&mut self, id: TaskId) -> usize {
        self.count_files(id, false);
        let keys: Vec<_> = self.files_of(id).map(|(at, _)| (id, at)).collect();
        for key in &keys {
            self.tasks.files.remove(key);
        }
        keys.len()
    }

    pub(crate) fn trim_task_files(&mut self) {
        while self.tasks.settle_files() > limits::TASK_FILES_BYTES {
            let Some(id) = self.tasks.with_files.next() else { break };
            self.forget_files(id);
        }
    }

    /// Rebuilds what is derived from the files of tasks.
    pub(crate) fn index_task_files(&mut self) {
        let tasks: std::collections::BTreeSet<TaskId> =
            self.tasks.files.iter().map(|((id, _), _)| *id).collect();
        for id in tasks {
            self.count_files(id, true);
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::*;
    use rscaler_command::Progress;
    use rscaler_model::MIB;

    fn file(name: &str, bytes: usize) -> Progress {
        Progress::Leaves(TaskFile { name: name.to_string(), content: vec![7; bytes].into() })
    }

    fn names(driver: &Driver, task: u64) -> Vec<String> {
        driver.state.files_of(TaskId(task)).map(|(_, file)| file.name.clone()).collect()
    }

    #[test]
    fn a_task_keeps_its_files_and_the_last_of_each_name() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        driver.run_on_web(command(|_| ()));
        driver.begin(1);
        for (name, bytes) in [("a.log", 5), ("b.log", 3), ("a.log", 4), ("large", 9 * MIB)] {
            driver.report(1, file(name, bytes));
        }
        assert_eq!(names(&driver, 1), ["a.log", "b.log"]);
        let bytes: Vec<_> = driver.state.files_of(TaskId(1)).map(|(_, file)| file.content.len()).collect();
        assert_eq!(bytes, [4, 3]);
    }

    #[test]
    fn the_files_of_the_oldest_task_go_when_the_budget_is_used_up() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        for task in 1..=4 {
            driver.run_on_web(command(|_| ()));
            driver.begin(task);
            driver.report(task, file("core", 7 * MIB));
            driver.finish(task, rscaler_command::EndingResult::Succeeded);
        }
        assert_eq!([1, 2, 3, 4].map(|task| names(&driver, task).len()), [0, 1, 1, 1]);
    }
}
