//! The values that a script gets from its run.

use std::collections::BTreeMap;

use rscaler_handle::Handle;

use super::Work;

/// They are always passed as data, and never become a part of a script's text.
pub(super) struct Variables {
    /// The values of the action's parameters.
    pub(super) parameters: BTreeMap<String, String>,
    /// `RSCALER_RUN` and the like.
    context: Vec<(String, String)>,
}

impl Variables {
    /// Secret values are masked in the task's output from now on.
    ///
    /// # Errors
    /// A secret can't be read.
    pub(super) fn of(handle: &Handle, work: &Work) -> Result<Variables, String> {
        let (arguments, context) = handle.read(|state| {
            let context =
                state.context_of(&work.task).into_iter().map(|(name, value)| (name.to_string(), value));
            (state.arguments_of(&work.task), context.chain(state.labels_for(&work.task)).collect())
        });
        let mut parameters = BTreeMap::new();
        for (name, argument) in arguments {
            let text =
                rscaler_inventory::argument(handle, &name, &argument, |secret| work.output.hide(secret));
            let text = text.map_err(|error| format!("parameter `{name}`: {error}"))?;
            // Only now is the value of a stored secret known.
            let parameter =
                work.action.parameters.iter().find(|parameter| parameter.name == name && parameter.secret);
            parameter.map_or(Ok(()), |parameter| parameter.accept(&text))?;
            parameters.insert(name, text);
        }
        Ok(Variables { parameters, context })
    }

    /// All of them, as environment variables.
    pub(super) fn environment(&self) -> BTreeMap<String, String> {
        self.parameters.clone().into_iter().chain(self.context.clone()).collect()
    }
}
