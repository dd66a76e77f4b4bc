//! The modules of the state machine import only from earlier ones. The table in the doc comment of its `lib.rs` gives their order.

use super::{is_test, offenders, without_tests, words};

const LIB: &str = include_str!("../../raft/state/lib.rs");

/// The modules in the table, from top to bottom.
fn modules_in_order() -> Vec<&'static str> {
    LIB.lines().filter_map(|line| line.strip_prefix("//! | `")?.split('`').next()).collect()
}

/// The module that defines `crate::NAME`. If `lib.rs` imports or re-exports the name, this is the module that it comes from.
fn defining_module<'a>(name: &'a str, order: &[&str]) -> &'a str {
    if order.contains(&name) {
        return name;
    }
    let imports = LIB.split("\nuse ").skip(1).chain(LIB.split("\npub use ").skip(1));
    let mut paths = imports.filter_map(|rest| rest.split(';').next());
    let path = paths.find(|path| words(path).any(|word| word == name));
    path.and_then(|path| words(path).next()).unwrap_or(name)
}

/// The first name of each path at the start of `code`: `a` for `a::B`, and `a` and `D` for `{a::{B, C}, D}`.
fn first_names(code: &str) -> Vec<&str> {
    let mut starts = vec![0];
    if code.starts_with('{') {
        let mut depth = 0;
        for (at, character) in code.char_indices() {
            match character {
                '{' => depth += 1,
                '}' if depth == 1 => break,
                '}' => depth -= 1,
                ',' if depth == 1 && !code[at + 1..].trim_start().starts_with('}') => starts.push(at),
                _ => {}
            }
        }
    }
    starts.into_iter().filter_map(|start| words(&code[start..]).next()).collect()
}

/// The first name in the file at `place` that a later module defines.
fn import_against_order(place: &str, text: &str, order: &[&str]) -> Option<String> {
    let module = words(place).next()?;
    let position = order.iter().position(|listed| *listed == module)?;
    let lines = without_tests(text).lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.collect::<Vec<_>>().join("\n");
    let supers_to_root = "super::".repeat(place.trim_end_matches("/mod.rs").split('/').count());
    let paths = code.split("crate::").skip(1).chain(code.split(&supers_to_root).skip(1));
    paths.flat_map(first_names).find_map(|name| {
        let used = defining_module(name, order);
        order[position + 1..]
            .contains(&used)
            .then(|| format!("imports `{name}` from the later module `{used}`"))
    })
}

#[test]
fn the_topics_of_the_state_import_only_from_earlier_ones() {
    let order = modules_in_order();
    // A module with an attribute exists only for tests.
    let lines: Vec<&str> = LIB.lines().collect();
    for pair in lines.windows(2).filter(|pair| !pair[0].starts_with("#[")) {
        if let Some(module) = pair[1].trim_start_matches("pub ").strip_prefix("mod ") {
            assert!(order.contains(&module.trim_end_matches(';')), "add to the table in lib.rs: {module}");
        }
    }
    let against_order = offenders(|path, text| {
        let place = path.strip_prefix("raft/state/")?;
        if is_test(place) || place.ends_with("golden.rs") {
            return None;
        }
        import_against_order(place, text, &order)
    });
    assert!(against_order.is_empty(), "move the item down, or its user up: {against_order:#?}");
}
