//! Warns of a template in a script. Scripts get their values as variables, so the template would stay as it is.

use rscaler_model::{Action, ActionKind, CommandAction, Value};

/// The warning for the first `{{ … }}` in the action's script that names an alert's label or value, a parameter of the action, or
/// one of `other_names`. Other templates are left alone, because programs such as `docker` have their own.
pub(super) fn warning(action: &Action, other_names: &[&String]) -> Option<String> {
    let ActionKind::Command(CommandAction { script: Value::Inline(script), .. }) = &action.kind else {
        return None;
    };
    let mut names = Vec::from_iter(action.parameters.iter().map(|parameter| &parameter.name));
    names.extend(other_names);
    script.split("{{").skip(1).find_map(|after_braces| {
        let (inside, _) = after_braces.split_once("}}")?;
        let reference = inside.trim_start_matches([' ', '-']).split([' ', '|']).next()?;
        let variable = variable_for(reference, &names)?;
        Some(format!(
            "the script is no template, so `{{{{ {reference} }}}}` stays as it is: write `${variable}`"
        ))
    })
}

/// The variable that holds the value to which a template refers.
fn variable_for(reference: &str, names: &[&String]) -> Option<String> {
    if let Some(label) = reference.strip_prefix("$labels.").or(reference.strip_prefix(".Labels.")) {
        return Some(format!("RSCALER_LABEL_{label}"));
    }
    let name = reference.trim_start_matches(['$', '.']);
    if names.iter().any(|known| *known == name) {
        return Some(name.to_string());
    }
    (reference == "$value").then(|| "RSCALER_VALUE".to_string())
}
