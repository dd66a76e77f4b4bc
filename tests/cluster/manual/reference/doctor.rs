//! Generates the page of the doctor's checks. The doctor's findings have two sources:
//!
//! - The control plane reports the [`causes`] in its table.
//! - The command line and the peers examine the peers. A function that calls `Finding::failed` or `Finding::warning` lists each case in
//!   its doc comment, as in "- `java` fails: Java does not start on a peer." A call without such an item fails the test.

use std::collections::BTreeMap;

use quote::ToTokens;
use regex::Regex;
use syn::{Attribute, Block, Expr, Ident, ImplItem, Item};

use super::{causes, one_line, source, table, title};
use crate::manual::page::in_repository;

/// The file with the constant `CHECKS`, which gives the order of the doctor's output.
const COMMAND_FILE: &str = "src/program/commands/doctor/mod.rs";

/// The folders with the functions that make findings.
const FOLDERS: [&str; 4] =
    ["src/program/commands/doctor", "src/program/diagnosis", "api/queries/forward", "api/server/pushers"];

/// These functions only pass on a finding that is described elsewhere, or report that some check could not be made.
const FUNCTIONS_WITHOUT_CASES: [&str; 3] = ["summary_of_failed_readings", "unsteadiness", "unanswered"];

/// The doctor skips these causes, because its examination of the peers finds the same problems.
const CAUSES_FOUND_ON_PEERS: [&str; 4] = ["PeerLost", "PeerUnwell", "ClockWrong", "DiskFills"];

/// A condition under which a check fails or warns.
struct Case {
    check: String,
    outcome: Outcome,
    description: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Fails,
    Warns,
}

impl Outcome {
    const ALL: [Outcome; 2] = [Outcome::Fails, Outcome::Warns];

    /// The word in doc comments, and on the page.
    fn verb(self) -> &'static str {
        match self {
            Outcome::Fails => "fails",
            Outcome::Warns => "warns",
        }
    }

    /// The constructor of such a finding, as it appears in printed tokens.
    fn constructor(self) -> &'static str {
        match self {
            Outcome::Fails => "Finding :: failed",
            Outcome::Warns => "Finding :: warning",
        }
    }
}

pub(super) fn page() -> String {
    let check_names = names_of_checks();
    let mut cases = cases_of_peers();
    cases.extend(cases_of_causes(&check_names));
    cases.sort_by_key(|case| case.outcome);

    // The doctor shows the checks that it has no order for last.
    let mut checks = ordered_checks();
    let others: Vec<String> = check_names.into_values().filter(|check| !checks.contains(check)).collect();
    checks.extend(others);
    for case in &cases {
        assert!(checks.contains(&case.check), "a doc comment names the unknown check `{}`", case.check);
    }

    let mut page = title("The doctor's checks", "the table of problems and the comments of the checks");
    page += "\n`rscaler doctor` makes these checks, and prints advice for each problem that it finds. Only some problems also raise a \
             [built-in trigger](triggers.md#reasons).\n";
    for check in checks {
        let of_check = cases.iter().filter(|case| case.check == check);
        let rows = of_check.map(|case| [case.outcome.verb().to_string(), case.description.clone()]);
        let table = table(["Result", "Problem"], rows);
        assert!(!table.is_empty(), "no doc comment says when the check `{check}` fails or warns");
        page += &format!("\n## {check}\n{table}");
    }
    page
}

fn ordered_checks() -> Vec<String> {
    let list = source::items_of(COMMAND_FILE).into_iter().find_map(|item| match item {
        Item::Const(constant) if constant.ident == "CHECKS" => Some(*constant.expr),
        _ => None,
    });
    let Some(Expr::Array(list)) = list else { panic!("{COMMAND_FILE} has no array `CHECKS`") };
    list.elems.iter().filter_map(source::string_in).collect()
}

/// The name that the doctor prints for each variant of `Check`.
fn names_of_checks() -> BTreeMap<String, String> {
    let match_arm = Regex::new(r#"Check::(\w+) => "(\w+)""#).unwrap();
    let text = source::text_of(causes::FILE);
    match_arm.captures_iter(&text).map(|arm| (arm[1].to_string(), arm[2].to_string())).collect()
}

fn cases_of_causes(check_names: &BTreeMap<String, String>) -> Vec<Case> {
    let shown = causes::all().into_iter().filter(|cause| !CAUSES_FOUND_ON_PEERS.contains(&&*cause.reason));
    let cases = shown.filter_map(|cause| {
        let outcome = match cause.status.as_str() {
            "Failed" => Outcome::Fails,
            "Warning" => Outcome::Warns,
            _ => return None,
        };
        Some(Case { check: check_names[&cause.check].clone(), outcome, description: cause.description })
    });
    cases.collect()
}

fn cases_of_peers() -> Vec<Case> {
    let files = FOLDERS.into_iter().flat_map(rust_files_in);
    files.flat_map(|path| source::items_of(&path)).flat_map(|item| cases_of_item(&item)).collect()
}

fn rust_files_in(folder: &str) -> Vec<String> {
    let entries = std::fs::read_dir(in_repository(folder)).unwrap();
    let paths = entries.map(|entry| format!("{folder}/{}", entry.unwrap().file_name().display()));
    let mut paths: Vec<String> = paths.filter(|path| path.ends_with(".rs")).collect();
    paths.sort();
    paths
}

fn cases_of_item(item: &Item) -> Vec<Case> {
    match item {
        Item::Fn(function) => cases_of_function(&function.sig.ident, &function.attrs, &function.block),
        Item::Impl(block) => {
            let methods = block.items.iter().filter_map(|member| match member {
                ImplItem::Fn(method) => Some(method),
                _ => None,
            });
            methods
                .flat_map(|method| cases_of_function(&method.sig.ident, &method.attrs, &method.block))
                .collect()
        }
        _ => Vec::new(),
    }
}

/// Reads the cases in a function's doc comment, and checks that there is one for each finding that the function makes.
fn cases_of_function(name: &Ident, attributes: &[Attribute], body: &Block) -> Vec<Case> {
    if FUNCTIONS_WITHOUT_CASES.iter().any(|exempt| name == exempt) {
        return Vec::new();
    }
    let cases: Vec<Case> = source::doc_comment(attributes).split("\n- ").filter_map(parse_case).collect();
    let code = body.to_token_stream().to_string();
    for outcome in Outcome::ALL {
        assert_eq!(
            cases.iter().filter(|case| case.outcome == outcome).count(),
            code.matches(outcome.constructor()).count(),
            "the doc comment of `{name}` needs one item \"- `CHECK` {}: PROBLEM\" for each such finding",
            outcome.verb()
        );
    }
    cases
}

/// Parses an item of a list in a doc comment. Returns `None` for other text.
fn parse_case(item: &str) -> Option<Case> {
    let (check, rest) = item.strip_prefix('`')?.split_once("` ")?;
    let (verb, description) = rest.split_once(": ")?;
    let outcome = Outcome::ALL.into_iter().find(|outcome| outcome.verb() == verb)?;
    Some(Case { check: check.to_string(), outcome, description: one_line(description) })
}

#[test]
#[should_panic(expected = "the doc comment of `check_java` needs one item \"- `CHECK` warns: PROBLEM\"")]
fn a_finding_without_a_description_is_noticed() {
    cases_of_item(&syn::parse_quote! {
        /// Starts Java.
        ///
        /// - `java` fails: Java does not start.
        fn check_java() -> Finding {
            if is_broken() { Finding::failed("java", "", "") } else { Finding::warning("java", "", "") }
        }
    });
}
