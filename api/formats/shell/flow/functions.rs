//! Analyses the body of a function at each call. So a call of a function such as `die` ends a code path, and a test before the call also
//! applies inside the function.

use std::collections::BTreeMap;

use brush_parser::ast::{FunctionBody, FunctionDefinition};

use super::Flow;
use super::known::{Fact, Known, Outcome};

#[derive(Default)]
pub(super) struct Functions {
    /// Each name has all its definitions, because branches may define it differently.
    defined: BTreeMap<String, Vec<Function>>,
    /// The calls that have not returned, the innermost last.
    calls: Vec<Call>,
}

struct Function {
    body: FunctionBody,
    /// The facts that held where the function was defined. It is `None` once the function has been called.
    uncalled: Option<Known>,
}

struct Call {
    returned: Outcome,
    /// For each local variable, the fact about the outer variable that it shadows.
    hidden: BTreeMap<String, Fact>,
}

impl Functions {
    pub(super) fn contains(&self, name: &str) -> bool {
        self.defined.contains_key(name)
    }

    pub(super) fn declare_local(&mut self, name: &str, known: &Known) {
        if let Some(call) = self.calls.last_mut() {
            call.hidden.entry(name.to_string()).or_insert(known.fact(name));
        }
    }

    pub(super) fn return_with(&mut self, status: Option<u8>, known: Known) {
        let Some(call) = self.calls.last_mut() else { return };
        call.returned.merge(match status {
            Some(0) => Outcome::succeeded(known),
            Some(_) => Outcome::succeeded(known).negated(),
            None => Outcome::any(known),
        });
    }
}

impl Flow {
    pub(super) fn define(&mut self, definition: &FunctionDefinition, known: &Known) {
        let function = Function { body: definition.body.clone(), uncalled: Some(known.clone()) };
        self.functions.defined.entry(definition.fname.value.clone()).or_default().push(function);
    }

    pub(super) fn call(&mut self, name: &str, known: Known) -> Outcome {
        // The definitions are removed during the call, so that a recursive call is not followed.
        let Some(mut definitions) = self.functions.defined.remove(name) else { return Outcome::any(known) };
        let mut outcome = Outcome::unreachable();
        for function in &mut definitions {
            function.uncalled = None;
            outcome.merge(self.function_body(&function.body, known.clone()));
        }
        self.functions.defined.entry(name.to_string()).or_default().extend(definitions);
        outcome
    }

    /// Follows the functions that have no visible call. They may still run, for example through `"$1"` or `retry deploy`.
    pub(super) fn uncalled_functions(&mut self) {
        for name in Vec::from_iter(self.functions.defined.keys().cloned()) {
            let mut definitions = self.functions.defined.get_mut(&name).into_iter().flatten();
            if let Some(known) = definitions.find_map(|function| function.uncalled.take()) {
                self.call(&name, known);
            }
        }
    }

    fn function_body(&mut self, body: &FunctionBody, mut known: Known) -> Outcome {
        self.functions.calls.push(Call { returned: Outcome::unreachable(), hidden: BTreeMap::new() });
        self.redirects(body.1.as_ref(), &mut known);
        let mut outcome = self.compound(&body.0, known);
        let call = self.functions.calls.pop().expect("it was pushed above");
        outcome.merge(call.returned);
        for (name, fact) in call.hidden {
            outcome.success.reset(&name, fact);
            outcome.failure.reset(&name, fact);
        }
        outcome
    }
}
