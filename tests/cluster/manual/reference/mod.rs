//! Generates most pages of `docs/reference` from the program's own definitions and descriptions.

mod api;
mod causes;
mod commands;
mod doctor;
mod fields;
mod kinds;
mod limits;
mod metrics;
mod settings;
mod source;
mod triggers;

use super::assert_none;
use super::page::{GENERATED, in_repository};

/// The start of a page.
fn title(title: &str, source: &str) -> String {
    format!("# {title}\n\nThis page is generated from {source}.\n")
}

/// A table, with an empty line before it. Nothing if there are no rows.
fn table<const N: usize>(heads: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |cells: [String; N]| {
        format!("| {} |\n", cells.map(|cell| one_line(&cell).replace('|', "\\|")).join(" | "))
    };
    let rows: String = rows.into_iter().map(line).collect();
    if rows.is_empty() {
        return rows;
    }
    format!("\n{}{}{rows}", line(heads.map(String::from)), line(["---"; N].map(String::from)))
}

fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_reference_is_up_to_date() {
    let api = serde_json::to_value(rscaler_server::openapi::describe()).unwrap();
    let texts: [String; GENERATED.len()] = [
        api::page(&api),
        commands::page(),
        doctor::page(),
        kinds::page(&api),
        limits::page(),
        metrics::page(),
        settings::page(&api),
        triggers::page(),
    ];
    let pages: Vec<(&str, String)> = GENERATED.into_iter().zip(texts).collect();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        pages.iter().for_each(|(path, text)| std::fs::write(in_repository(path), text).unwrap());
    }
    let stale = pages
        .iter()
        .filter(|(path, text)| std::fs::read_to_string(in_repository(path)).ok().as_ref() != Some(text));
    assert_none(stale.map(|(path, _)| format!("{path} is stale: run this test with UPDATE_GOLDEN=1")));
}
