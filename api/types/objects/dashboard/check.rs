//! Finds all mistakes of a dashboard at once. Queries are not parsed: what they are depends on the values of variables.

use std::time::Duration;

use rscaler_model::{DAY, ValidationErrors};

use super::{Dashboard, DashboardVariable, Panel, PanelPosition, PanelThreshold, PanelType};
use crate::FieldError;

const ERRORS_MAX: usize = 100;

impl Dashboard {
    /// The most panels of all rows together.
    pub const PANELS_MAX: usize = 1000;

    /// # Errors
    /// What is wrong, with a JSON pointer to each field.
    pub fn check(&self) -> Result<(), Vec<FieldError>> {
        let mut errors = ValidationErrors::default();
        let panels: usize = self.rows.iter().map(|row| row.panels.len()).sum();
        errors.require(self.rows.len() <= 100, "/rows", "at most 100 rows");
        errors.require(panels <= Dashboard::PANELS_MAX, "/rows", "at most 1,000 panels in all");
        errors.require(self.variables.len() <= 32, "/variables", "at most 32 variables");
        if errors.found.is_empty() {
            self.check_parts(&mut errors);
        }
        let found = errors.found.into_iter().take(ERRORS_MAX);
        let found: Vec<_> = found.map(|(pointer, detail)| FieldError::new(pointer, detail)).collect();
        if found.is_empty() { Ok(()) } else { Err(found) }
    }

    fn check_parts(&self, errors: &mut ValidationErrors) {
        errors.require(self.title.len() <= 1024, "/title", "at most 1024 bytes");
        if let Some(range) = self.range {
            errors.duration("/range", range.into(), Duration::from_secs(10), DAY * 3660);
        }
        for (position, variable) in self.variables.iter().enumerate() {
            let at = format!("/variables/{position}");
            let is_first = self.variables[..position].iter().all(|other| other.name != variable.name);
            errors.require(is_first, &format!("{at}/name"), "another variable has this name");
            check_variable(variable, &at, errors);
        }
        for (row, panels) in self.rows.iter().map(|row| &row.panels).enumerate() {
            for (position, panel) in panels.iter().enumerate() {
                check_panel(panel, &format!("/rows/{row}/panels/{position}"), errors);
            }
        }
    }
}

fn check_variable(variable: &DashboardVariable, at: &str, errors: &mut ValidationErrors) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    let DashboardVariable { name, label, of, values, .. } = variable;
    let is_word =
        (1..=64).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    require(is_word, "name", "1 to 64 letters, digits and `_`, without the `$`");
    require(!name.starts_with("__"), "name", "names that begin with `__` are those of built-in variables");
    require(label.is_empty() || values.is_empty(), "values", "give `label` or `values`, not both");
    require(
        of.is_empty() || !label.is_empty(),
        "label",
        "`of` needs this: the label whose values are offered",
    );
    require(variable.multi || variable.default.len() <= 1, "default", "several values need `multi: true`");
}

fn check_panel(panel: &Panel, at: &str, errors: &mut ValidationErrors) {
    const COLOR: &str = "green, yellow, orange, red, blue, purple, gray, or a colour such as \"#1f78c1\"";
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    if let Some(PanelPosition { x, w, h, .. }) = panel.at {
        let fits = w > 0 && x.saturating_add(w) <= PanelPosition::COLUMNS;
        require(fits, "at/w", "at least 1, and with `x` at most 24: there are 24 columns");
        require((1..=PanelPosition::HEIGHT_MAX).contains(&h), "at/h", "1 to 100 lines");
    }
    require(panel.kind == PanelType::Text || !panel.queries.is_empty(), "queries", "give at least one query");
    require(panel.queries.len() <= Panel::QUERIES_MAX, "queries", "at most 64 queries");
    for (position, query) in panel.queries.iter().enumerate() {
        require(
            !query.expr.trim().is_empty(),
            &format!("queries/{position}/expr"),
            "this is empty: write PromQL",
        );
    }
    require(panel.decimals.is_none_or(|decimals| decimals <= 20), "decimals", "at most 20");
    require(panel.min.zip(panel.max).is_none_or(|(min, max)| min < max), "max", "it must be above `min`");
    let are_numbers = panel.texts.keys().all(|value| value.parse::<f64>().is_ok());
    require(are_numbers, "texts", "each key is a number, as in `{\"1\": up}`");
    for (position, threshold) in panel.thresholds.iter().enumerate() {
        require(is_color(&threshold.color), &format!("thresholds/{position}/color"), COLOR);
    }
    for (position, style) in panel.styles.iter().enumerate() {
        let has_one = style.series.is_empty() != style.pattern.is_empty();
        require(has_one, &format!("styles/{position}/series"), "give either `series` or `pattern`");
        require(style.color.is_empty() || is_color(&style.color), &format!("styles/{position}/color"), COLOR);
    }
}

fn is_color(text: &str) -> bool {
    let is_hex = |digits: &str| digits.len() == 6 && digits.chars().all(|c| c.is_ascii_hexdigit());
    PanelThreshold::COLORS.contains(&text) || text.strip_prefix('#').is_some_and(is_hex)
}
