//! Prepares a run of a fabfile, playbook or manifest that is sent with the request.

use std::sync::Arc;

use rscaler_access::ADMINISTER;
use rscaler_command::{Change, Expect, NewVersion};
use rscaler_model::{Action, Name, Spec};
use rscaler_types::{Document, FieldError, Fields, Problem, RunRequest, SentScript, read_document};

use crate::request::Request;
use crate::routes::files::projects::{Archive, read_archive};

/// The name by which such a run's action refers to its files.
const PROJECT: &str = "local-files";

/// The action and the files of the `script` in a request, if it has one.
pub(super) async fn take(
    request: &Request,
    body: &mut RunRequest,
) -> Result<Option<(Arc<Action>, NewVersion)>, Problem> {
    let Some(SentScript { action, pieces }) = body.script.take() else { return Ok(None) };
    // Require an admin, because the script runs on a peer and can reach every host that its author may reach.
    request.caller()?.need(ADMINISTER)?;
    if *body != RunRequest::default() {
        return Err(Problem::field(
            "/script",
            "this goes only with the hosts: its `action` has all other options",
        ));
    }
    let project = Name::new(PROJECT).map_err(|error| Problem::internal(&error))?;
    let action = read_action(action, &project).map_err(at_action)?;
    check(request, &action, &project)?;
    match read_archive(request, &pieces).await? {
        Archive::Stored { pieces, files, bytes } => {
            Ok(Some((action, NewVersion { project, pieces, files, bytes, commit: None })))
        }
        Archive::Lacks(missing) => Err(Problem::conflict(format!(
            "{} pieces of the files are not stored: send them again",
            missing.len()
        ))),
    }
}

fn read_action(mut fields: serde_json::Value, project: &Name) -> Result<Arc<Action>, Vec<FieldError>> {
    let is_tool = matches!(fields["type"].as_str(), Some("fabric" | "ansible" | "puppet"));
    if !is_tool || !fields["project"].is_null() {
        return Err(vec![FieldError::new(
            "",
            "an action of type `fabric`, `ansible` or `puppet`, without `project`",
        )]);
    }
    fields["project"] = project.as_str().into();
    match read_document::<rscaler_types::Action>(fields)?.spec.convert()? {
        Fields::Ready(Spec::Action(action)) => Ok(action),
        _ => Err(vec![FieldError::new("", "this is no action")]),
    }
}

/// Validates the action as if it were about to be stored together with its project.
fn check(request: &Request, action: &Arc<Action>, project: &Name) -> Result<(), Problem> {
    let changes = [Spec::Action(Arc::clone(action)), Spec::Project(Box::default())].map(|spec| Change::Put {
        name: project.clone(),
        spec,
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    });
    match request.ctx.handle().read(|state| state.preview(&changes)) {
        Ok(_) => Ok(()),
        Err(rejection) if rejection.fields.is_empty() => Err(rejection.into()),
        Err(rejection) => Err(at_action(rejection.fields.into_iter().map(Into::into).collect())),
    }
}

fn at_action(mut errors: Vec<FieldError>) -> Problem {
    for error in &mut errors {
        error.pointer.insert_str(0, "/script/action");
    }
    Problem::invalid(errors)
}
