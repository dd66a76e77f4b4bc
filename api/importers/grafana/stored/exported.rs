//! Lets queries read an exporter's own labels `node` and `cluster`, which are stored as `exported_node` and `exported_cluster`.

use std::collections::BTreeSet;

use regex_lite::{Captures, Regex};
use rscaler_labels::{MatchOp, Matcher, NAME};
use rscaler_types::{Dashboard, DashboardVariable, Panel};

use super::{Store, jobs};
use crate::groupings::HOST_LABELS;
use crate::notes::Notes;
use crate::queries;

/// Matches the tokens of a query: the arguments of `label_replace`, other strings, variables, and words.
const TOKEN: &str = r#",\s*["']\w+["']|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|(?:\$\{?|\[\[)?[\w:]+"#;

pub(crate) fn read_exported_labels(dashboard: &mut Dashboard, store: &dyn Store, notes: &mut Notes) {
    for label in HOST_LABELS {
        let Some(renaming) = Renaming::new(label, store) else { continue };
        // A dashboard that already uses the exported label was written for series that have both labels, so it is not changed.
        if queries::all_mut(dashboard).any(|expr| expr.contains(&renaming.exported)) {
            continue;
        }
        let note = format!("the exporter's own label `{label}`: it is read as `{}`", renaming.exported);
        let mut is_used = false;
        for panel in dashboard.rows.iter_mut().flat_map(|row| &mut row.panels) {
            let is_changed = renaming.apply_to_panel(panel);
            notes.enter_panel(&panel.title);
            notes.add_if(is_changed, &note);
            is_used |= is_changed;
        }
        for variable in &mut dashboard.variables {
            let has_no_metric = variable.of.is_empty() && variable.query.is_empty();
            if renaming.fits(&variable.of) || renaming.fits(&variable.query) || has_no_metric && is_used {
                renaming.apply_to_variable(variable);
            }
        }
    }
}

struct Renaming {
    label: &'static str,
    exported: String,
    /// The metrics that have the exported label.
    metrics: BTreeSet<String>,
    token: Regex,
    /// Matches the label in a legend, or in a pattern for the results of a query.
    in_text: Regex,
}

impl Renaming {
    fn new(label: &'static str, store: &dyn Store) -> Option<Renaming> {
        let exported = format!("exported_{label}");
        let has_label = Matcher::new(&exported, MatchOp::NotEqual, "").ok()?;
        let metrics = store.label_values(&[has_label], NAME).filter(|metrics| !metrics.is_empty())?;
        let in_text = Regex::new(&format!(r#"\{{\{{\s*{label}\s*\}}\}}|\b{label}=\\?""#)).ok()?;
        Some(Renaming { label, exported, metrics, token: Regex::new(TOKEN).ok()?, in_text })
    }

    fn fits(&self, expr: &str) -> bool {
        jobs::metrics_in(expr).any(|metric| self.metrics.contains(&metric))
    }

    fn in_query(&self, expr: &str) -> String {
        self.token.replace_all(expr, |found: &Captures<'_>| self.in_token(&found[0])).into_owned()
    }

    fn in_token(&self, token: &str) -> String {
        let word = token.strip_prefix(',').map_or(token, |rest| rest.trim().trim_matches(['"', '\'']));
        if word == self.label { token.replace(self.label, &self.exported) } else { token.to_string() }
    }

    fn in_text(&self, text: &str) -> String {
        let rename = |found: &Captures<'_>| found[0].replace(self.label, &self.exported);
        self.in_text.replace_all(text, rename).into_owned()
    }

    /// Returns whether anything has changed.
    fn apply_to_panel(&self, panel: &mut Panel) -> bool {
        if !panel.queries.iter().any(|query| self.fits(&query.expr)) {
            return false;
        }
        let before = panel.clone();
        for query in panel.queries.iter_mut().filter(|query| self.fits(&query.expr)) {
            query.expr = self.in_query(&query.expr);
            query.legend = self.in_text(&query.legend);
        }
        let columns = panel.columns.iter_mut().map(|column| &mut column.label);
        for label in
            columns.chain(&mut panel.join).chain(&mut panel.group_by).filter(|label| *label == self.label)
        {
            label.clone_from(&self.exported);
        }
        *panel != before
    }

    fn apply_to_variable(&self, variable: &mut DashboardVariable) {
        variable.label = self.in_query(&variable.label);
        variable.of = self.in_query(&variable.of);
        variable.query = self.in_query(&variable.query);
        variable.pattern = self.in_text(&variable.pattern);
    }
}
