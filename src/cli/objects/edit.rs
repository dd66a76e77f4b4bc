//! `edit`: opens an object in $EDITOR and writes it back if nobody else has changed it meanwhile. An edit is never
//! lost: if it is refused, it can be edited again, or stays in a file whose path is printed.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs::{OpenOptions, Permissions};
use std::io::IsTerminal;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use clap::Args;
use rscaler_client::Client;
use rscaler_types::Kind;
use serde_json::Value;

use super::kind::{self, document};
use super::selection::{Subject, SubjectParser};
use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;

#[derive(Args, Debug)]
pub struct EditArgs {
    /// The kind of the object, or KIND/NAME
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The name of the object
    #[arg(add = complete::objects())]
    name: Option<String>,
}

/// The beginning of each comment that is added above the document.
const NOTE: &str = "# ";
/// The advice that is printed when a refused edit is kept in a file.
const APPLY: &str = "correct the file, and apply it with `rscaler apply -f`";
const KEEP_NAME: &str =
    "give it its old name and kind again: `rscaler apply -f` would create a second object";
const EDIT_AGAIN: &str = "somebody else has changed the object: edit it again, and repeat your changes";
const INTRODUCTION: &str =
    "Save the file and close the editor to change the object. An unchanged file changes nothing.";

pub(crate) async fn edit(client: &Client, args: EditArgs) -> Done {
    let (kind, name) = args.kind.object(args.name.as_ref())?.ok_or_else(|| args.kind.lacks_name())?;
    let name = name.as_str();
    let (mut present, mut version) = read(client, kind, name).await?;
    let before = parsed(kind, &present)?;
    let file = Draft::new(kind, name)?;
    let mut notes = vec![INTRODUCTION.to_string()];
    let mut text = present.clone();
    loop {
        std::fs::write(&file.path, with_notes(&notes, &text))?;
        let edited = match run_editor(&file.path) {
            Ok(()) => match rscaler_util::text::decode(&std::fs::read(&file.path)?) {
                Ok(edited) => without_notes(&edited),
                Err(error) => return Err(file.keep_if(true, Failure::Failed(error.to_string()))),
            },
            Err(failure) => return Err(file.keep_if(text != present, failure)),
        };
        let again = notes.len() > 1;
        if edited.trim().is_empty() || edited == text {
            if !again {
                eprintln!("nothing was changed");
                return Ok(());
            }
            return Err(file.keep_if(
                true,
                Failure::Failed("the refused document was not corrected: nothing was changed".into()),
            ));
        }
        text = edited;
        let put = match parsed(kind, &text) {
            Ok(body) if body == before => {
                eprintln!("nothing was changed");
                return Ok(());
            }
            Ok(body) => {
                let put = client.put_with_warnings(kind, name, &body, version).await;
                put.map(|(_, warnings)| super::warn(&warnings)).map_err(Failure::from)
            }
            Err(failure) => Err(failure),
        };
        let Err(failure) = put else {
            eprintln!("{kind}/{name} changed");
            return Ok(());
        };
        let why = failure.message().unwrap_or_default();
        notes = vec![INTRODUCTION.to_string(), "The document was refused:".to_string()];
        notes.extend(why.lines().map(|line| format!("  {line}")));
        if failure.is_version_moved() {
            (present, version) = match read(client, kind, name).await {
                Ok(read) => read,
                Err(failure) => return Err(file.keep_if(true, failure)),
            };
            notes.push(
                "Somebody else has changed it meanwhile. Add their changes to yours; it is now:".to_string(),
            );
            notes.extend(present.lines().map(|line| format!("  {line}")));
        }
        eprintln!("rscaler: {why}");
        if !ask_again()? {
            let unchanged = Failure::Failed("nothing was changed".to_string());
            let advice = if failure.is_version_moved() { EDIT_AGAIN } else { advice(kind, &before, &text) };
            return Err(file.keep_with_advice_if(true, unchanged, advice));
        }
    }
}

/// The object as a document, and its version.
async fn read(client: &Client, kind: Kind, name: &str) -> Result<(String, Option<u64>), Failure> {
    let mut object: Value = client.get(kind, name).await?;
    let version = object["version"].as_u64();
    if let Some(fields) = object.as_object_mut() {
        for made in kind::COMPUTED {
            fields.remove(made);
        }
    }
    Ok((output::yaml(&document(kind, &object))?, version))
}

fn parsed(kind: Kind, text: &str) -> Result<Value, Failure> {
    match rscaler_documents::parse(text).map_err(|error| Failure::Failed(error.to_string()))?.as_slice() {
        [document] => Ok(document.to_document_of(kind)),
        all => Err(Failure::Failed(format!("one document is needed, not {}", all.len()))),
    }
}

/// What to do with an edit that was refused.
fn advice(kind: Kind, before: &Value, text: &str) -> &'static str {
    if parsed(kind, text).map_or(true, |after| is_same_object(before, &after)) { APPLY } else { KEEP_NAME }
}

fn is_same_object(before: &Value, after: &Value) -> bool {
    ["kind", "name"].iter().all(|field| after[*field] == before[*field])
}

fn with_notes(notes: &[String], text: &str) -> String {
    let mut whole = String::new();
    for note in notes {
        let _ = writeln!(whole, "{}", format!("{NOTE}{note}").trim_end());
    }
    whole + text
}

/// Removes the comments at the beginning, which [`with_notes`] has added.
fn without_notes(text: &str) -> String {
    text.split_inclusive('\n').skip_while(|line| line.starts_with(NOTE.trim_end())).collect()
}

/// Asks whether to edit again. The answer is no if standard input is not a terminal.
fn ask_again() -> Result<bool, Failure> {
    if !std::io::stdin().is_terminal() {
        return Ok(false);
    }
    eprint!("edit it again? [Y/n] ");
    let mut answer = String::new();
    let read = std::io::stdin().read_line(&mut answer)?;
    Ok(read > 0 && !answer.trim().to_lowercase().starts_with('n'))
}

/// The file that is edited, in a directory of its own. Only the user can read them. Both are deleted when this is
/// dropped, unless they are kept.
struct Draft {
    dir: tempfile::TempDir,
    path: PathBuf,
}

impl Draft {
    fn new(kind: Kind, name: &str) -> Result<Draft, Failure> {
        // An editor may put copies of the file beside it, so the directory is private as well.
        let private = Permissions::from_mode(0o700);
        let dir = tempfile::Builder::new().prefix("rscaler-edit-").permissions(private).tempdir();
        let dir = dir.map_err(cannot_make_draft)?;
        let path = dir.path().join(format!("{}-{name}.yaml", kind.as_str()));
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path).map_err(cannot_make_draft)?;
        Ok(Draft { dir, path })
    }

    /// Keeps the file if `keep` is true, and then adds its path to the failure.
    fn keep_if(self, keep: bool, failure: Failure) -> Failure {
        self.keep_with_advice_if(keep, failure, APPLY)
    }

    /// Like `keep_if`, but with the given advice about the file.
    fn keep_with_advice_if(self, keep: bool, failure: Failure, advice: &str) -> Failure {
        if !keep {
            return failure;
        }
        let path = self.path;
        let _ = self.dir.keep();
        // Some editors replace the file by a new one, which may have other permissions.
        let _ = std::fs::set_permissions(&path, Permissions::from_mode(0o600));
        let hint = format!("\n  what you wrote is in {}; {advice}", path.display());
        failure.and(&hint)
    }
}

fn cannot_make_draft(error: std::io::Error) -> Failure {
    Failure::Failed(format!("cannot make a file to edit: {error}"))
}

fn run_editor(path: &Path) -> Done {
    let editor = ["VISUAL", "EDITOR"].into_iter().find_map(nonempty_variable).unwrap_or_else(|| "vi".into());
    // The variable may hold arguments, too, such as `code --wait`. The shell splits them.
    let mut script = OsString::from(&editor);
    script.push(" \"$1\"");
    let shown = editor.to_string_lossy();
    let status = std::process::Command::new("sh")
        .arg("-c")
        .arg(script)
        .arg("sh")
        .arg(path)
        .status()
        .map_err(|error| Failure::Failed(format!("cannot start the editor `{shown}`: {error}")))?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::Failed(format!(
        "the editor `{shown}` failed ({status}): nothing was changed; $EDITOR says which one is used"
    )))
}

fn nonempty_variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_edited_and_what_is_kept_is_for_its_user_alone() {
        let draft = Draft::new(Kind::Cluster, "web").unwrap();
        let path = draft.path.clone();
        let mode = |path: &Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(path.parent().unwrap()), mode(&path)), (0o700, 0o600));
        std::fs::remove_file(&path).unwrap();
        std::fs::write(&path, "kind: cluster").unwrap();
        let failure = draft.keep_if(true, Failure::Failed("refused".to_string()));
        assert!(failure.message().unwrap().contains(path.to_str().unwrap()));
        assert_eq!((mode(path.parent().unwrap()), mode(&path)), (0o700, 0o600));
        std::fs::remove_dir_all(path.parent().unwrap()).unwrap();

        let draft = Draft::new(Kind::Cluster, "web").unwrap();
        let path = draft.path.clone();
        draft.keep_if(false, Failure::Failed("refused".to_string()));
        assert!(!path.parent().unwrap().exists());
    }

    #[test]
    fn text_with_another_name_is_not_recommended_to_apply() {
        let before = parsed(Kind::Cluster, "kind: cluster\nname: tidy").unwrap();
        for (text, expected) in [
            ("kind: cluster\nname: tidy\nlabels: 2 minutes", APPLY),
            ("kind: [", APPLY),
            ("kind: cluster\nname: tidy9", KEEP_NAME),
            ("kind: node\nname: tidy", KEEP_NAME),
        ] {
            assert_eq!(advice(Kind::Cluster, &before, text), expected, "{text}");
        }
    }

    #[test]
    fn notes_come_and_go_and_leave_the_document_alone() {
        let text = "kind: cluster\nname: a\n# mine\ndescription: x\n";
        let whole = with_notes(&["one".to_string(), String::new()], text);
        assert!(whole.starts_with("# one\n#\nkind"), "{whole}");
        assert_eq!(without_notes(&whole), text);
        assert_eq!(without_notes(text), text);
    }
}
