//! Questions of running tasks, such as the prompts of a Fabric script, on the terminal.

use std::collections::BTreeSet;
use std::io::{self, BufRead, IsTerminal, Write};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_client::{Client, Error};
use rscaler_types::{Input, Question, Task};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use tokio::task::JoinHandle;

use super::common_answers::CommonAnswers;
use crate::failure::{Done, Failure};
use crate::output::printable;
use crate::prompt;

/// How often to check whether a task asks something.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// How long to wait before a question is shown. A question arrives sooner than the output before it, which would otherwise be printed into
/// the line of the answer.
const OUTPUT_DELAY: Duration = Duration::from_millis(400);

/// Asks the person at the terminal what the tasks of a run want to know, one question after the other.
pub(crate) struct Questions {
    client: Client,
    /// The task, attempt and number of each question that was shown or answered.
    known: BTreeSet<(u64, u32, u32)>,
    asking: Option<JoinHandle<()>>,
    common: Arc<Mutex<CommonAnswers>>,
    terminal: Option<Terminal>,
}

impl Questions {
    pub(crate) fn new(client: &Client) -> Questions {
        let common = Arc::default();
        Questions {
            client: client.clone(),
            known: BTreeSet::new(),
            asking: None,
            common,
            terminal: Terminal::new(),
        }
    }

    /// Asks the next new question of these tasks, unless one is being asked. Without a terminal, it only prints them. `tasks` begins
    /// with the newest one.
    pub(crate) fn ask_next(&mut self, tasks: &[Task]) {
        let mut answers = Vec::new();
        for task in tasks.iter().rev() {
            let Some(question) = &task.question else { continue };
            let key = (task.id, task.attempt, question.number);
            if self.known.contains(&key) {
                continue;
            }
            let common = self.common.lock().answer(task, question);
            let is_busy = self.asking.as_ref().is_some_and(|asking| !asking.is_finished());
            match common {
                Some(text) => answers.push((task.id, question.number, text)),
                None if is_busy => continue,
                None => self.show(task, question, tasks),
            }
            self.known.insert(key);
        }
        if !answers.is_empty() {
            let client = self.client.clone();
            tokio::spawn(async move {
                for (task, question, text) in answers {
                    print_failure(answer(&client, task, Some(question), text).await);
                }
            });
        }
    }

    fn show(&mut self, task: &Task, question: &Question, tasks: &[Task]) {
        if self.terminal.is_none() {
            eprintln!("{}\n  answer with `rscaler tasks answer {}`", shown(task, question), task.id);
            return;
        }
        let has_others = tasks.iter().any(|other| runs_alongside(other, task))
            && !self.common.lock().is_decided(task, question);
        let common = has_others.then(|| Arc::clone(&self.common));
        let client = self.client.clone();
        let task = task.clone();
        let question = question.clone();
        self.asking = Some(tokio::spawn(async move {
            tokio::time::sleep(OUTPUT_DELAY).await;
            print_failure(ask_for_all(&client, &task, &question, common.as_deref()).await);
        }));
    }
}

/// Whether `other` is another task of the same step that has not finished.
fn runs_alongside(other: &Task, task: &Task) -> bool {
    other.id != task.id && other.step == task.step && other.finished.is_none()
}

fn print_failure(done: Done) {
    if let Some(message) = done.err().and_then(|failure| failure.message()) {
        eprintln!("{message}");
    }
}

/// Shows the user the questions of a task and passes on the answers, until the future is dropped or an error occurs.
pub(crate) async fn watch(client: &Client, task: u64) -> Failure {
    let mut questions = Questions::new(client);
    loop {
        match client.task(task).await {
            Ok(task) => questions.ask_next(&[task]),
            Err(error) => return error.into(),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Asks for the answer to a task's question, and passes it on.
pub(crate) async fn ask(client: &Client, task: &Task, question: &Question) -> Done {
    ask_for_all(client, task, question, None).await
}

/// Like `ask`. If `common` is given, it also asks whether the answer is for all hosts with the same question, and records that.
async fn ask_for_all(
    client: &Client,
    task: &Task,
    question: &Question,
    common: Option<&Mutex<CommonAnswers>>,
) -> Done {
    let text = shown(task, question);
    let is_secret = question.secret;
    let has_others = common.is_some();
    let (send, typed) = tokio::sync::oneshot::channel();
    // Read on a plain thread. The runtime waits for its own threads, so the program could not exit until the user answers.
    std::thread::spawn(move || {
        let typed = read(&text, is_secret);
        let is_for_all = has_others && typed.is_ok() && read_is_for_all();
        send.send(typed.map(|typed| (typed, is_for_all)))
    });
    let (typed, is_for_all) = typed.await.map_err(|error| Failure::Failed(error.to_string()))??;
    if let Some(common) = common {
        common.lock().decide(task, question, is_for_all.then_some(&typed));
    }
    answer(client, task.id, Some(question.number), typed).await
}

pub(crate) async fn answer(client: &Client, task: u64, question: Option<u32>, text: String) -> Done {
    match client.answer_task(task, &Input { text, question }).await {
        Err(Error::Problem(problem)) if problem.status == 409 => {
            Err(Failure::Failed(format!("task {task} does not wait for this answer")))
        }
        other => Ok(other.map(|_| ())?),
    }
}

fn shown(task: &Task, question: &Question) -> String {
    let default = question.default.as_deref().filter(|default| !default.is_empty() && !question.secret);
    let default = default.map_or_else(String::new, |default| format!(" [{}]", printable(default)));
    let asker = task.node.as_ref().map_or("the script", |node| node.as_str());
    format!("{asker} asks: {}{default}", printable(&question.text))
}

fn read(text: &str, is_secret: bool) -> io::Result<String> {
    if is_secret {
        return prompt::secret_line(text);
    }
    eprint!("{text} ");
    io::stderr().flush()?;
    let mut line = String::new();
    if io::stdin().lock().read_line(&mut line)? == 0 {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "there is no answer on standard input"));
    }
    Ok(line.trim_end_matches(['\n', '\r']).to_string())
}

/// Asks whether the answer is for all hosts. There is no default, because people may press Enter twice by mistake.
fn read_is_for_all() -> bool {
    loop {
        let typed = read("Is this the answer for all hosts that ask the same? (y/n)", false);
        match typed.as_deref().map(str::trim) {
            Ok("y" | "Y" | "yes") => return true,
            Ok("n" | "N" | "no") | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

/// Restores the settings of the terminal when it is dropped, because the run may end while a password is typed.
struct Terminal(Termios);

impl Terminal {
    fn new() -> Option<Terminal> {
        let is_terminal = io::stdin().is_terminal() && io::stderr().is_terminal();
        is_terminal.then(|| tcgetattr(io::stdin()).ok()).flatten().map(Terminal)
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.0);
    }
}
