//! Remembers an answer that the user gave for all hosts that ask the same question.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Question, Task};

/// The answers that somebody gave to all hosts of a step, by question.
#[derive(Default)]
pub(crate) struct CommonAnswers(BTreeMap<Subject, Decision>);

/// Identifies a question across hosts: the step, the text, the default, and whether the answer is a secret.
type Subject = (u32, String, Option<String>, bool);

enum Decision {
    /// Each host gets an answer of its own.
    Separate,
    /// All hosts get this text. `given` holds the tasks and attempts that have already received it.
    Common { text: String, given: BTreeSet<(u64, u32)> },
}

fn subject(task: &Task, question: &Question) -> Subject {
    (task.step, question.text.clone(), question.default.clone(), question.secret)
}

impl CommonAnswers {
    /// Whether the user has decided if all hosts get the same answer.
    pub(crate) fn is_decided(&self, task: &Task, question: &Question) -> bool {
        self.0.contains_key(&subject(task, question))
    }

    /// Remembers this task's answer for the other tasks with the same question. If `text` is `None`, each task gets its own answer.
    pub(crate) fn decide(&mut self, task: &Task, question: &Question, text: Option<&String>) {
        let decision = text.map_or(Decision::Separate, |text| Decision::Common {
            text: text.clone(),
            given: BTreeSet::from([(task.id, task.attempt)]),
        });
        self.0.insert(subject(task, question), decision);
    }

    /// The answer to this question, if there is a common one. Each task gets it once: if it asks again, it did not accept the answer,
    /// and somebody has to give another one.
    pub(crate) fn answer(&mut self, task: &Task, question: &Question) -> Option<String> {
        let subject = subject(task, question);
        let Some(Decision::Common { text, given }) = self.0.get_mut(&subject) else { return None };
        if given.insert((task.id, task.attempt)) {
            return Some(text.clone());
        }
        self.0.remove(&subject);
        None
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn task(id: u64) -> Task {
        let now = "2026-01-01T00:00:00Z";
        let question =
            json!({"number": 1, "text": "Which version?", "default": null, "secret": false, "until": now});
        serde_json::from_value(json!({
            "id": id, "run": 1, "step": 0, "type": "fabric", "title": "", "summary": "", "state": "running", "attempt": 1,
            "cancel_requested": false, "awaiting_input": true, "question": question, "history": [], "created": now,
            "output": {"kept": 0, "cut": 0, "missed": 0},
        }))
        .unwrap()
    }

    #[test]
    fn each_task_gets_a_common_answer_once() {
        let [first, second, third] = [task(1), task(2), task(3)];
        let question = first.question.clone().unwrap();
        let mut answers = CommonAnswers::default();
        assert_eq!(answers.answer(&first, &question), None);
        answers.decide(&first, &question, Some(&"new".to_string()));
        assert_eq!(answers.answer(&second, &question).as_deref(), Some("new"));
        let other = Question { text: "Which branch?".to_string(), ..question.clone() };
        assert_eq!(answers.answer(&second, &other), None);
        // It asks again, so the answer is no good for the third one either.
        assert_eq!(answers.answer(&second, &question), None);
        assert_eq!(answers.answer(&third, &question), None);
        assert!(!answers.is_decided(&third, &question));
    }

    #[test]
    fn separate_answers_are_decided_once() {
        let question = task(1).question.unwrap();
        let mut answers = CommonAnswers::default();
        answers.decide(&task(1), &question, None);
        assert_eq!(answers.answer(&task(2), &question), None);
        assert!(answers.is_decided(&task(2), &question));
    }
}
