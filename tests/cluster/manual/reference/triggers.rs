//! Generates the page of the triggers that come with the program: the built-in ones, and those in the documents of the packs.

use std::collections::BTreeMap;

use rscaler_command::built_in::BuiltIn;
use rscaler_documents::packs::{self, Member, Pack};
use rscaler_types::Span;
use syn::parse::ParseStream;
use syn::{Attribute, Ident, LitInt, LitStr, Token};

use super::{causes, source, table, title};

pub(super) fn page() -> String {
    let mut page = title("Triggers", "the table of built-in triggers and the documents of the packs");
    page += "\n## Built-in triggers\n\n\
             These triggers are [always active](../guides/alerts.md#built-in-triggers). Each fires once its problem has lasted for the \
             time under *After*.\n";
    page += &built_in_triggers();
    page += "\n### Reasons\n\nThe annotation `reason` of a built-in alert names its cause.\n";
    page += &reasons();

    page += "\n## Offered triggers\n\n\
             `rscaler hosts add --triggers` creates [these triggers](../guides/alerts.md#offered-triggers). The column `for` says how \
             long the condition must hold.\n";
    page += &format!("\n### Hosts\n{}", triggers_of(&packs::LINUX));
    page += &format!("\n### JVMs\n{}", triggers_of(&packs::JVM));

    page += "\n## Triggers of packs\n\n\
             Each [pack](../guides/packs.md) creates its own triggers. `rscaler packs show PACK` prints their expressions.\n";
    for pack in packs::ALL {
        page += &format!("\n### {}\n{}", pack.name, triggers_of(pack));
    }
    page
}

fn built_in_triggers() -> String {
    let descriptions = source::invocation("raft/command/built_in.rs", "built_in");
    let descriptions = descriptions.parse_body_with(parse_descriptions).unwrap();
    let rows = BuiltIn::ALL.iter().map(|trigger| {
        let delay = match trigger.hold().as_secs() {
            0 => "at once".to_string(),
            seconds => Span::secs(seconds).to_string(),
        };
        [format!("`{}`", trigger.as_str()), delay, descriptions[trigger.as_str()].clone()]
    });
    table(["Trigger", "After", "Meaning"], rows)
}

/// Parses the rows `Variant: "name", seconds;` of the macro `built_in!`, and returns the description for each name.
fn parse_descriptions(input: ParseStream) -> syn::Result<BTreeMap<String, String>> {
    let mut descriptions = BTreeMap::new();
    while !input.is_empty() {
        let attributes = input.call(Attribute::parse_outer)?;
        let variant: Ident = input.parse()?;
        input.parse::<Token![:]>()?;
        let name: LitStr = input.parse()?;
        input.parse::<Token![,]>()?;
        input.parse::<LitInt>()?;
        input.parse::<Token![;]>()?;
        descriptions.insert(name.value(), source::description(&variant, &attributes));
    }
    Ok(descriptions)
}

/// The table of the causes that raise an alert, in the order of their triggers.
fn reasons() -> String {
    let causes = causes::all();
    let mut rows = Vec::new();
    for trigger in BuiltIn::ALL {
        let variant = format!("{trigger:?}");
        for cause in causes.iter().filter(|cause| cause.trigger.as_ref() == Some(&variant)) {
            // A cause that the doctor does not count as a problem only keeps an earlier alert firing.
            if cause.status != "Skipped" {
                let reason = format!("`{}`", cause.reason);
                rows.push([format!("`{}`", trigger.as_str()), reason, cause.description.clone()]);
            }
        }
    }
    table(["Trigger", "`reason`", "Cause"], rows)
}

fn triggers_of(pack: &Pack) -> String {
    let triggers = pack.members().iter().filter(|member| member.document["kind"] == "trigger");
    table(["Trigger", "Severity", "`for`", "Meaning"], triggers.map(row_of))
}

fn row_of(trigger: &Member) -> [String; 4] {
    let field = |pointer: &str| {
        let value = trigger.document.pointer(pointer).and_then(|value| value.as_str());
        value.unwrap_or_else(|| panic!("the trigger `{}` lacks {pointer}", trigger.name())).to_string()
    };
    let mut meaning = field("/description");
    if let Some(group) = &trigger.needs {
        meaning += &format!(" The `linux` counter must have `{group}` in its field `collect`.");
    }
    [format!("`{}`", trigger.name()), field("/labels/severity"), field("/for"), meaning]
}
