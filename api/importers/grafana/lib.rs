//! Converts a dashboard of Grafana, and lists what it has left out.
//!
//! Grafana's JSON has changed with most of its versions, and old fields stay in files for years. So the JSON is read without a strict
//! schema, and `legacy` first rewrites old panels in the current format.

mod error;
mod fields;
mod groupings;
mod heatmap;
mod json;
mod legacy;
mod notes;
mod options;
mod panel;
mod ports;
mod queries;
mod rows;
mod stored;
mod styles;
mod table;
mod units;
mod variables;

use self::stored::SampleCheck;
use rscaler_types::{Dashboard, GrafanaImport, Kind, Name, Span, lowercase_without_accents, sha256_hex};
use serde_json::{Value, json};

pub use rscaler_rules::job_names;

pub use self::error::Error;
use self::json::{list, text};
use self::notes::Notes;
pub use self::stored::Store;

/// Limit (Dashboards): The size of a dashboard's JSON that you import from Grafana.
pub const BYTES_MAX: usize = 8 << 20;
/// Punctuation that only separates the words of a title. Other characters distinguish titles, as in `C++` and `C#`.
const SEPARATORS: &str = "-_/\\|:;,.()[]'\"–—·‘’“”";
const HASH_DIGITS: usize = 8;

/// Takes an exported dashboard, or an answer of Grafana's API that contains one. Each pair in `jobs` is a job that the dashboard
/// asks for, and the job that it shall read instead. With a `store`, the queries are fitted to its series, and tried.
///
/// # Errors
/// The file is not a dashboard of Grafana, exceeds a limit, or gives a dashboard that the control plane would refuse.
pub fn convert(
    file: &Value,
    jobs: &[(String, String)],
    store: Option<&dyn Store>,
) -> Result<GrafanaImport, Error> {
    let source =
        [&file["dashboard"], &file["spec"]].into_iter().find(|part| part.is_object()).unwrap_or(file);
    if source["elements"].is_object() {
        return Err(Error::ModelV2);
    }
    if file["kind"] == Kind::Dashboard.as_str() {
        return Err(Error::AlreadyConverted);
    }
    if !source["panels"].is_array() && !source["rows"].is_array() {
        return Err(Error::NotADashboard);
    }
    let mut notes = Notes::default();
    notes.enter("the dashboard".to_string());
    let annotations = list(&source["annotations"]["list"]);
    notes.add_if(annotations.iter().any(|annotation| annotation["builtIn"].is_null()), "annotations");
    notes.add_if(!list(&source["links"]).is_empty(), "links");
    options::note_unknown("dashboard", "", source, &mut notes);
    let mut dashboard = Dashboard {
        title: text(&source["title"]).to_string(),
        cluster: None,
        range: range(&source["time"], &mut notes),
        variables: variables::convert(source, &mut notes)?,
        rows: rows::convert(source, &mut notes)?,
        panel_count: None,
    };
    variables::forget_unknown_repeats(&mut dashboard);
    dashboard.check().map_err(Error::InvalidFields)?;
    let SampleCheck { jobs, without_samples } = fit_queries(&mut dashboard, jobs, store, &mut notes);
    let mut document = json!(dashboard);
    document["kind"] = json!(Kind::Dashboard.as_str());
    document["name"] = json!(name(&dashboard.title, text(&source["uid"])));
    let description = text(&source["description"]);
    if !description.is_empty() {
        document["description"] = json!(description[..description.floor_char_boundary(4096)]);
    }
    let panels = dashboard.rows.iter().map(|row| row.panels.len()).sum();
    Ok(GrafanaImport { dashboard: document, panels, left_out: notes.into_list(), jobs, without_samples })
}

/// Rewrites the queries so that they fit the labels that series have in rscaler.
fn fit_queries(
    dashboard: &mut Dashboard,
    jobs: &[(String, String)],
    store: Option<&dyn Store>,
    notes: &mut Notes,
) -> SampleCheck {
    variables::match_several(dashboard);
    ports::make_optional(dashboard);
    for (from, to) in jobs {
        stored::jobs::replace(dashboard, from, to);
    }
    if let Some(store) = store {
        stored::read_exported_labels(dashboard, store, notes);
    }
    // From here on, `node` and `cluster` mean the labels of hosts.
    for expr in queries::all_mut(dashboard) {
        *expr = groupings::with_host_labels(expr);
    }
    store.map(|store| stored::check(dashboard, store)).unwrap_or_default()
}

fn range(time: &Value, notes: &mut Notes) -> Option<Span> {
    let from = text(&time["from"]);
    let to = text(&time["to"]);
    // A range that ends in `M` is not converted, because `M` means months in Grafana.
    let back = from.strip_prefix("now-").filter(|back| to == "now" && !back.ends_with('M'));
    let range = back.and_then(|back| back.parse().ok());
    notes.add_if(
        range.is_none() && !from.is_empty(),
        format!("the time range {from} to {to}: it opens with the last hour"),
    );
    range
}

/// Builds the dashboard's name from the words of the title, or of the `uid` if the title has no Latin letters or digits.
///
/// `apply` replaces a dashboard that has the same name. So if the words leave out a part of the title, a hash of the title follows them.
/// The name is the same at each import.
fn name(title: &str, uid: &str) -> String {
    let plain = lowercase_without_accents(title);
    let mut name = words(&plain);
    if name.is_empty() {
        name = words(&uid.to_ascii_lowercase());
        if !name.is_empty() {
            name.truncate(Name::BYTES_MAX);
            return name;
        }
        name = "imported".to_string();
    }
    if name.len() <= Name::BYTES_MAX && plain.chars().all(is_kept_in_name) {
        return name;
    }
    name.truncate(Name::BYTES_MAX - HASH_DIGITS - 1);
    format!("{}-{}", name.trim_end_matches('-'), &sha256_hex(title.as_bytes())[..HASH_DIGITS])
}

fn is_kept_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c.is_whitespace() || SEPARATORS.contains(c)
}

/// The runs of ASCII letters and digits, with `-` between them.
fn words(text: &str) -> String {
    let words: Vec<_> =
        text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    words.join("-")
}

#[cfg(test)]
mod convert_test;
