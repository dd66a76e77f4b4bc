//! The report of a Puppet run: what `ruby/report.rb` describes.

use serde::Deserialize;
use serde_json::json;

use crate::OutputSink;

#[derive(Deserialize)]
pub(super) struct Report {
    /// The result in one line.
    pub(super) summary: String,
    #[serde(default)]
    counts: Counts,
    #[serde(default)]
    errors: Vec<Problem>,
    #[serde(default)]
    resources: Vec<Resource>,
}

#[derive(Deserialize, Default)]
struct Counts {
    #[serde(default)]
    unchanged: u64,
}

/// A problem that belongs to no resource.
#[derive(Deserialize)]
struct Problem {
    message: String,
    file: Option<String>,
    line: Option<u64>,
}

#[derive(Deserialize)]
struct Resource {
    #[serde(rename = "type")]
    kind: String,
    title: String,
    file: Option<String>,
    line: Option<u64>,
    state: String,
    #[serde(default)]
    messages: Vec<String>,
    diff: Option<String>,
    seconds: Option<f64>,
}

fn place(file: Option<String>, line: Option<u64>) -> Option<String> {
    file.map(|file| line.map_or_else(|| file.clone(), |line| format!("{file}:{line}")))
}

impl Report {
    /// Adds the results to the task's output.
    pub(super) fn pass_on(self, output: &OutputSink) {
        for Problem { message, file, line } in self.errors {
            output.result(json!({
                "subject": "manifest", "status": "failed", "place": place(file, line), "message": message,
            }));
        }
        for resource in self.resources {
            // A pending resource is shown as changed, because with `noop` it is one that would change.
            let status = if resource.state == "pending" { "changed" } else { &resource.state };
            output.result(json!({
                "subject": format!("{}[{}]", resource.kind, resource.title),
                "status": status,
                "place": place(resource.file, resource.line),
                "message": Some(resource.messages.join("\n")).filter(|text| !text.is_empty()),
                "diff": resource.diff,
                "seconds": resource.seconds,
            }));
        }
        if self.counts.unchanged > 0 {
            output.result(
                json!({"subject": "resources", "status": "unchanged", "count": self.counts.unchanged}),
            );
        }
    }
}
