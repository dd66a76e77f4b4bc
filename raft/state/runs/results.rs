//! Results of steps: what the tasks of a run printed, for its later steps.

use std::collections::{BTreeMap, BTreeSet};

use crate::State;
use rscaler_model::{
    Argument, Credential, Name, Order, Run, RunId, RunStep, ScriptOptions, Stream, Task, TaskId, TaskState,
    When,
};

/// Limit (Runs): The size of a task's result, which later steps get in a variable.
pub const RESULT_BYTES_MAX: usize = 4 << 10;
/// The name of the task file that holds everything the script has printed, as an encoded `Option<Vec<u8>>`. No script can create a file
/// with this name.
pub const RESULT_FILE: &str = "/result";
/// Executors replace each secret in the output with this text.
const MASK: &str = "***";

/// The value of a result, or why it has none. A script that uses a result without a value must not run.
pub type StepResult = Result<String, String>;

/// The results of the steps before a task.
struct EarlierResults {
    by_variable: BTreeMap<String, StepResult>,
    /// The reason, if a step succeeded but its output cannot be passed on as a result.
    unusable: Option<String>,
}

/// Whether a step before this task has succeeded, but its output can't be passed on as a result.
pub fn has_unusable_result(state: &State, task: &Task) -> bool {
    let nodes = if task.node.is_some() { Vec::new() } else { state.nodes_of_task(task).unwrap_or_default() };
    let mut places = nodes.iter().map(Some).chain([task.node.as_ref()]);
    places.any(|node| state.earlier_results(task, node).unusable.is_some())
}

/// The value of a result, from all that its script has printed.
///
/// # Errors
/// Why it can't be the value of a variable.
pub fn result_text(printed: Vec<u8>) -> StepResult {
    if printed.len() > RESULT_BYTES_MAX {
        return Err(format!("it printed more than {} KiB", RESULT_BYTES_MAX >> 10));
    }
    let text = String::from_utf8(printed).ok().filter(|text| !text.contains('\0'));
    Ok(text.ok_or("it did not print text")?.trim_end_matches(['\n', '\r']).to_string())
}

impl State {
    /// Those of [`State::results_on`] that have a value on the task's node.
    ///
    /// # Errors
    /// Why a result can't be passed on.
    pub fn results_for(&self, task: &Task) -> Result<Vec<(String, String)>, String> {
        let results = self.results_on(task, task.node.as_ref())?;
        Ok(results.into_iter().filter_map(|(variable, value)| Some((variable, value.ok()?))).collect())
    }

    /// The results of the steps before a task, by their variables, as they count on `node`.
    ///
    /// A step has a result if its action names a variable for it, and it is what the action printed, without line ends at
    /// its end. A node on which the step ran gets its own result. Any other gets the one on which all nodes of the step agree.
    ///
    /// # Errors
    /// A task has printed what can't be passed on. For a step that cleans up, that result only has no value.
    pub fn results_on(
        &self,
        task: &Task,
        node: Option<&Name>,
    ) -> Result<BTreeMap<String, StepResult>, String> {
        let results = self.earlier_results(task, node);
        let step = self.run(task.run).and_then(|run| run.steps.get(task.step as usize));
        let cleans_up = step.is_some_and(|step| !matches!(step.when, When::Succeeded | When::Firing));
        match results.unusable {
            Some(why) if !cleans_up => Err(why),
            _ => Ok(results.by_variable),
        }
    }

    fn earlier_results(&self, task: &Task, node: Option<&Name>) -> EarlierResults {
        let mut unusable = None;
        let given = self.run(task.run).into_iter().flat_map(|run| &run.results);
        let mut results: BTreeMap<_, _> =
            given.map(|(variable, value)| (variable.clone(), Ok(value.clone()))).collect();
        let mut own = BTreeSet::new();
        for (number, step, variable) in self.steps_with_results(task) {
            if self.has_secret_result(step) {
                results.remove(variable);
                if self.secret_result(task, variable).is_none() {
                    results.insert(
                        variable.clone(),
                        Err(format!("step {number} has no secret result `{variable}` for this host")),
                    );
                }
                continue;
            }
            let is_own = self.task_on(step, node).or(self.task_on(step, None)).is_some();
            // Several steps may set one variable. The last one that ran wins, except that a result from other hosts never replaces this
            // host's own result.
            if results.contains_key(variable) && (!step.has_tasks() || !is_own && own.contains(variable)) {
                continue;
            }
            let explained = |why: String| format!("step {number} has no result for `{variable}`: {why}");
            let found = match self.recorded_result(task, step, variable) {
                Some(recorded) => Ok(Ok(recorded.clone())),
                None => self.result_on(step, node),
            };
            let result = match found.map_err(explained) {
                Ok(result) => result.map_err(explained),
                Err(why) => {
                    unusable.get_or_insert_with(|| why.clone());
                    Err(why)
                }
            };
            _ = if is_own && result.is_ok() { own.insert(variable) } else { own.remove(variable) };
            results.insert(variable.clone(), result);
        }
        EarlierResults { by_variable: results, unusable }
    }

    /// Returns the stored result that replaces the output of an earlier step, if that step is marked to use one.
    fn recorded_result(&self, task: &Task, step: &RunStep, variable: &str) -> Option<&String> {
        if step.has_recorded_result { self.run(task.run)?.results.get(variable) } else { None }
    }

    /// The results of a run on which all nodes of their steps agree.
    pub(crate) fn agreed_results(&self, run: &Run) -> BTreeMap<String, String> {
        let mut results = BTreeMap::new();
        for step in run.steps.iter().filter(|step| !self.has_secret_result(step)) {
            if let Some(variable) = self.plan(&step.plan).and_then(|action| action.result.as_ref())
                && let Ok(Ok(value)) = self.result_on(step, None)
            {
                results.insert(variable.clone(), value);
            }
        }
        results
    }

    fn has_secret_result(&self, step: &RunStep) -> bool {
        self.plan(&step.plan).is_some_and(|action| action.script.has_secret_result)
    }

    /// Returns the sealed result of the last earlier step that sets this variable. It takes the result from the task's own node, or else
    /// from the step's only task.
    pub(super) fn secret_result(&self, task: &Task, variable: &str) -> Option<Argument> {
        let steps =
            self.steps_with_results(task).filter(|(_, step, its)| *its == variable && step.has_tasks());
        let (_, step, _) = steps.last().filter(|(_, step, _)| self.has_secret_result(step))?;

        let source = self
            .task_on(step, task.node.as_ref())
            .or_else(|| self.only_task_of(step))
            .filter(|source| source.state == TaskState::Succeeded)?;
        let (_, file) =
            self.files_of(source.id).find(|(_, file)| file.name == ScriptOptions::SECRET_RESULT)?;
        Some(Argument::Hidden(Credential::Sealed(rscaler_codec::decode_plain(&file.content).ok()?)))
    }

    /// Returns a step's task, if the step has exactly one.
    fn only_task_of(&self, step: &RunStep) -> Option<&Task> {
        if step.task_count() != 1 {
            return None;
        }
        self.task(step.all_tasks().next()?).map(|task| &**task)
    }

    /// Deletes the files of all tasks with a secret result. It is called when a run ends.
    pub(super) fn erase_secret_results(&mut self, id: RunId) {
        let steps =
            self.run(id).into_iter().flat_map(|run| &run.steps).filter(|step| self.has_secret_result(step));
        for task in steps.flat_map(RunStep::all_tasks).collect::<Vec<TaskId>>() {
            self.forget_files(task);
        }
    }

    /// The steps before a task whose actions have a `result`: each with its number, and the name of its variable.
    pub(super) fn steps_with_results(
        &self,
        task: &Task,
    ) -> impl Iterator<Item = (u32, &RunStep, &String)> + use<'_> {
        let steps = self.run(task.run).into_iter().flat_map(|run| &run.steps).take(task.step as usize);
        (1..)
            .zip(steps)
            .filter_map(|(number, step)| Some((number, step, self.plan(&step.plan)?.result.as_ref()?)))
    }

    pub(crate) fn result_on(&self, step: &RunStep, node: Option<&Name>) -> Result<StepResult, String> {
        let sources: Vec<&Task> = match self.task_on(step, node) {
            Some(own) => vec![own],
            None if step.tasks.count == 0 => {
                step.all_tasks().filter_map(|id| self.task(id)).map(|task| &**task).collect()
            }
            None => step.tasks.iter().filter_map(|id| self.task(id)).map(|task| &**task).collect(),
        };

        if let Some(failed) = sources.iter().find(|task| task.state != TaskState::Succeeded) {
            return Ok(Err(format!("it did not succeed{}", on_node_suffix(failed))));
        }
        let Some((first, others)) = sources.split_first() else {
            return Ok(Err("it did not run".to_string()));
        };
        if others.is_empty()
            && (first.node.as_ref() == node || !step.target.is_many() || first.node.is_none())
        {
            return self.result_of(first).map(Ok);
        }
        // A problem with the result on other nodes is an error only for a script that uses the result.
        let value = self.result_of(first);
        Ok(match others.iter().find(|other| self.result_of(other) != value) {
            Some(other) => Err(format!(
                "it printed one value{} and another{}",
                on_node_suffix(first),
                on_node_suffix(other)
            )),
            None => value,
        })
    }

    /// The task of a step on this node. In a rollout, it may be of an earlier batch.
    pub(crate) fn task_on(&self, step: &RunStep, node: Option<&Name>) -> Option<&Task> {
        self.present_task_on(step, node).or_else(|| self.task_of_past_batch(step, node?))
    }

    fn task_of_past_batch(&self, step: &RunStep, node: &Name) -> Option<&Task> {
        let tasks =
            step.past.tasks.iter().rev().flat_map(|tasks| tasks.iter()).filter_map(|id| self.task(id));
        tasks.map(|task| &**task).find(|task| task.node.as_ref() == Some(node))
    }

    fn present_task_on(&self, step: &RunStep, node: Option<&Name>) -> Option<&Task> {
        let task_at = |at: u32| step.tasks.get(at).and_then(|id| self.task(id)).map(|task| &**task);
        if self.plan(&step.plan).is_some_and(|action| action.spread.order != Order::default()) {
            return (0..step.tasks.count).filter_map(task_at).find(|task| task.node.as_ref() == node);
        }
        // The tasks of a step are in the order of their nodes.
        let mut from = 0;
        let mut to = step.tasks.count;
        while from < to {
            let middle = from.midpoint(to);
            if task_at(middle)?.node.as_ref() < node { from = middle + 1 } else { to = middle }
        }
        task_at(from).filter(|task| task.node.as_ref() == node)
    }

    fn result_of(&self, task: &Task) -> StepResult {
        let text = result_text(match self.kept_stdout(task) {
            Some(printed) => printed,
            None => self.logged_stdout(task)?,
        })?;
        // Refuse output with a masked secret, because a shell would expand `***` to file names.
        if text.contains(MASK) {
            return Err(format!("it printed `{MASK}`, which stands for a secret"));
        }
        Ok(text)
    }

    fn kept_stdout(&self, task: &Task) -> Option<Vec<u8>> {
        let (_, file) = self.files_of(task.id).find(|(_, file)| file.name == RESULT_FILE)?;
        rscaler_codec::decode_plain::<Option<Vec<u8>>>(&file.content).ok()?
    }

    /// Returns the standard output of a task's last attempt. If the output is too long, it returns only enough to show that.
    fn logged_stdout(&self, task: &Task) -> Result<Vec<u8>, String> {
        const INCOMPLETE: &str = "a part of its output may be missing";
        let chunks = || self.output(task.id, 0).filter(|(_, chunk)| chunk.attempt == task.attempt);
        // The output that was cut belongs to earlier attempts if the kept end of the output begins with one of them.
        let is_after_cut = chunks().next().is_some_and(|(first, _)| first > task.output.tail_start);
        if task.output.missed_bytes > 0 || (task.output.cut_bytes > 0 && !is_after_cut) {
            return Err(INCOMPLETE.to_string());
        }
        // The executor of a command writes a note if it has lost contact with the script. Other executors write notes of any kind.
        let is_command = self.action_of(task.id).is_some_and(|action| action.kind.content().is_resumable());
        let mut printed = Vec::new();
        for (_, chunk) in chunks() {
            match chunk.stream {
                Stream::Stdout => printed.extend_from_slice(&chunk.bytes),
                Stream::Note if is_command => return Err(INCOMPLETE.to_string()),
                Stream::Stderr | Stream::Results | Stream::Recording | Stream::Note => {}
            }
            if printed.len() > RESULT_BYTES_MAX {
                break;
            }
        }
        Ok(printed)
    }
}

fn on_node_suffix(task: &Task) -> String {
    task.node.as_ref().map(|node| format!(" on `{node}`")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use super::*;
    use crate::testing::*;
    use rscaler_command::{EndingResult, Progress, StartStep, What};
    use rscaler_model::*;

    /// A run whose first step acts on `target`, has the result `version`, and printed `printed` in its tasks, in order.
    fn run(target: Target, printed: &[&[u8]]) -> Driver {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01", "web02", "web03"]);
        let step = |action, target| StartStep {
            what: What::Inline(Arc::new(action)),
            target,
            on_failure: OnFailure::Continue,
            with: Default::default(),
        };
        let first = command(|action| action.result = Some("version".to_string()));
        let scope = Scope { cluster: Some(name("web")), node: None };
        driver.start(scope, vec![step(first, target), step(command(|_| ()), Target::Cluster)]);
        for (task, bytes) in (1..).zip(printed) {
            driver.begin(task);
            let chunk = OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: (*bytes).into() };
            let noise = OutputChunk { attempt: 1, stream: Stream::Stderr, bytes: b"warning"[..].into() };
            driver.report(task, Progress::Output { chunks: vec![noise, chunk], missed_bytes: 0 });
            driver
                .finish(task, if bytes.is_empty() { EndingResult::Failed } else { EndingResult::Succeeded });
        }
        driver
    }

    fn given(driver: &Driver, task: u64) -> Result<Vec<(String, String)>, String> {
        driver.state.results_for(driver.task(task))
    }

    fn version(text: &str) -> Result<Vec<(String, String)>, String> {
        Ok(vec![("version".to_string(), text.to_string())])
    }

    #[test]
    fn each_node_gets_its_own_result_of_an_earlier_step() {
        let driver = run(Target::Cluster, &[b"1.0\n", b"", b"3.0"]);
        let results = [4, 5, 6].map(|task| given(&driver, task));
        assert_eq!(results, [version("1.0"), Ok(Vec::new()), version("3.0")]);
        assert_eq!(given(&driver, 1), Ok(Vec::new()), "the first step has none before it");
    }

    #[test]
    fn the_result_of_a_step_with_one_task_is_for_all_nodes() {
        let driver = run(Target::Named(name("web02")), &[b"2.0\n"]);
        assert_eq!([2, 3, 4].map(|task| given(&driver, task)), [(); 3].map(|()| version("2.0")));
    }

    #[test]
    fn other_nodes_get_the_result_on_which_all_agree_or_the_reason_why_there_is_none() {
        let on_web03 = |printed: &[&[u8]]| {
            let nodes = ["web01", "web02"].map(name)[..printed.len()].to_vec();
            let driver = run(Target::These(nodes), printed);
            let task = driver.task(printed.len() as u64 + 3);
            driver.state.results_on(task, task.node.as_ref()).unwrap().remove("version").unwrap()
        };
        assert_eq!(on_web03(&[b"2.0\n"]), Ok("2.0".to_string()));
        assert_eq!(on_web03(&[b"2.0\n", b"2.0"]), Ok("2.0".to_string()));
        let why =
            "step 1 has no result for `version`: it printed one value on `web01` and another on `web02`";
        assert_eq!(on_web03(&[b"1.0", b"2.0"]), Err(why.to_string()));
        assert!(on_web03(&[b"1.0", b""]).unwrap_err().ends_with("it did not succeed on `web02`"));
    }

    #[test]
    fn an_output_that_may_be_incomplete_is_no_result() {
        let mut driver = run(Target::Named(name("web02")), &[]);
        driver.begin(1);
        let said = |stream, bytes: &[u8]| OutputChunk { attempt: 1, stream, bytes: bytes.into() };
        let chunks = vec![said(Stream::Stdout, b"2."), said(Stream::Note, b"the connection was lost")];
        driver.report(1, Progress::Output { chunks, missed_bytes: 0 });
        driver.finish(1, EndingResult::Succeeded);
        assert!(given(&driver, 2).unwrap_err().contains("may be missing"));
    }

    #[test]
    fn a_result_that_is_too_long_or_no_text_is_an_error_that_says_so() {
        let printed = [
            (vec![b'x'; RESULT_BYTES_MAX + 1], "more than 4 KiB"),
            (vec![0xff], "text"),
            (b"/srv/***".to_vec(), "a secret"),
        ];
        for (printed, why) in printed {
            let driver = run(Target::Named(name("web02")), &[&printed]);
            let refused = given(&driver, 2).unwrap_err();
            assert!(
                refused.starts_with("step 1 has no result for `version`: ") && refused.contains(why),
                "{refused}"
            );
        }
    }
}
