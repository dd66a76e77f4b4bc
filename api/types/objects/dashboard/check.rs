//! Finds all mistakes of a dashboard at once. It does not parse queries, because their final text depends on the values of
//! variables.

use std::time::Duration;

use rscaler_model::{DAY, ValidationErrors};

use super::{
    Dashboard, DashboardVariable, DrawStyle, Panel, PanelPosition, PanelThreshold, PanelType, SeriesStyle,
    TableColumn, ValueMapping,
};
use crate::FieldError;

const ERRORS_MAX: usize = 100;
const COLOR: &str = "green, yellow, orange, red, blue, purple, gray, or a colour such as \"#1f78c1\"";
const ABOVE_MIN: &str = "it must be above `min`";
const NO_SUCH_QUERY: &str = "the panel has no query with this number: the first query is 1";

impl Dashboard {
    /// Limit (Dashboards): The number of panels in all rows of one dashboard.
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
        for (index, row) in self.rows.iter().enumerate() {
            self.check_repeat(&row.repeat, &format!("/rows/{index}"), errors);
            for (position, panel) in row.panels.iter().enumerate() {
                let at = format!("/rows/{index}/panels/{position}");
                self.check_repeat(&panel.repeat, &at, errors);
                check_panel(panel, &at, errors);
            }
        }
    }

    fn check_repeat(&self, name: &str, at: &str, errors: &mut ValidationErrors) {
        let is_known = name.is_empty() || self.variables.iter().any(|variable| variable.name == name);
        let detail = "the dashboard has no variable with this name: write the name without the `$`";
        errors.require(is_known, &format!("{at}/repeat"), detail);
    }
}

fn check_variable(variable: &DashboardVariable, at: &str, errors: &mut ValidationErrors) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    let DashboardVariable { name, label, of, query, values, .. } = variable;
    let is_word =
        (1..=64).contains(&name.len()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    require(is_word, "name", "1 to 64 letters, digits and `_`, without the `$`");
    require(!name.starts_with("__"), "name", "names that begin with `__` are those of built-in variables");
    require(label.is_empty() || values.is_empty(), "values", "give `label` or `values`, not both");
    require(
        query.is_empty() || of.is_empty() && values.is_empty(),
        "query",
        "give one of `query`, `of` and `values`",
    );
    require(
        of.is_empty() || !label.is_empty(),
        "label",
        "`of` needs this: the label whose values are offered",
    );
    require(variable.multi || variable.default.len() <= 1, "default", "several values need `multi: true`");
}

fn check_panel(panel: &Panel, at: &str, errors: &mut ValidationErrors) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    if let Some(PanelPosition { x, w, h, .. }) = panel.at {
        let fits = w > 0 && x.saturating_add(w) <= PanelPosition::COLUMNS;
        require(fits, "at/w", "at least 1, and with `x` at most 24: there are 24 columns");
        require((1..=PanelPosition::HEIGHT_MAX).contains(&h), "at/h", "1 to 100 lines");
    }
    let fits_row = panel.per_row.is_none_or(|count| (1..=PanelPosition::COLUMNS).contains(&count));
    require(fits_row, "per_row", "1 to 24 copies");
    require(panel.kind == PanelType::Text || !panel.queries.is_empty(), "queries", "give at least one query");
    require(panel.queries.len() <= Panel::QUERIES_MAX, "queries", "at most 64 queries");
    for (position, query) in panel.queries.iter().enumerate() {
        require(
            !query.expr.trim().is_empty(),
            &format!("queries/{position}/expr"),
            "this is empty: write PromQL",
        );
    }
    require(panel.min.zip(panel.max).is_none_or(|(min, max)| min < max), "max", ABOVE_MIN);
    let are_numbers = panel.texts.keys().all(|value| value.parse::<f64>().is_ok());
    require(are_numbers, "texts", "each key is a number, as in `{\"1\": up}`");
    require(panel.statistics.len() <= 6, "statistics", "at most 6 statistics");
    require(panel.columns.len() <= 200, "columns", "at most 200 columns");
    require(panel.join.len() <= 64, "join", "at most 64 labels");
    require(panel.group_by.len() <= 200, "group_by", "at most 200 labels");
    if let Some(range) = panel.range {
        errors.duration(&format!("{at}/range"), range.into(), Duration::from_secs(10), DAY * 3660);
    }
    if let Some(shift) = panel.shift {
        errors.duration(&format!("{at}/shift"), shift.into(), Duration::from_secs(1), DAY * 3660);
    }
    if let Some(step) = panel.step {
        errors.duration(&format!("{at}/step"), step.into(), Duration::from_secs(1), DAY * 366);
    }
    check_format(panel.decimals, &panel.thresholds, &panel.mappings, at, errors);
    for (position, style) in panel.styles.iter().enumerate() {
        check_style(style, panel, &format!("{at}/styles/{position}"), errors);
    }
    for (position, column) in panel.columns.iter().enumerate() {
        check_column(column, panel, &format!("{at}/columns/{position}"), errors);
    }
}

fn check_style(style: &SeriesStyle, panel: &Panel, at: &str, errors: &mut ValidationErrors) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    let given = [!style.series.is_empty(), !style.pattern.is_empty(), style.query.is_some()];
    require(is_one(given), "series", "give one of `series`, `pattern` and `query`");
    require(is_query_of(panel, style.query), "query", NO_SUCH_QUERY);
    require(style.replace.is_none() || !style.pattern.is_empty(), "replace", "it needs a `pattern`");
    require(style.draw != Some(DrawStyle::States), "draw", "only a whole panel can draw `states`");
    require(style.color.is_empty() || is_color(&style.color), "color", COLOR);
    require(style.min.zip(style.max).is_none_or(|(min, max)| min < max), "max", ABOVE_MIN);
    check_format(style.decimals, &style.thresholds, &style.mappings, at, errors);
}

fn check_column(column: &TableColumn, panel: &Panel, at: &str, errors: &mut ValidationErrors) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    let given = [!column.label.is_empty(), !column.pattern.is_empty(), column.query.is_some()];
    require(is_one(given), "label", "give one of `label`, `query` and `pattern`");
    require(is_query_of(panel, column.query), "query", NO_SUCH_QUERY);
    check_format(column.decimals, &column.thresholds, &column.mappings, at, errors);
}

/// The fields that panels, styles and columns have in common.
fn check_format(
    decimals: Option<u8>,
    thresholds: &[PanelThreshold],
    mappings: &[ValueMapping],
    at: &str,
    errors: &mut ValidationErrors,
) {
    let mut require = |holds, field: &str, detail| errors.require(holds, &format!("{at}/{field}"), detail);
    require(decimals.is_none_or(|decimals| decimals <= 20), "decimals", "at most 20");
    for (position, threshold) in thresholds.iter().enumerate() {
        require(is_color(&threshold.color), &format!("thresholds/{position}/color"), COLOR);
    }
    for (position, ValueMapping { from, to, equals, color, .. }) in mappings.iter().enumerate() {
        let is_range = from.zip(*to).is_none_or(|(from, to)| from <= to);
        require(is_range, &format!("mappings/{position}/to"), "it must not be below `from`");
        let is_clear = equals.is_empty() || from.or(*to).is_none();
        require(is_clear, &format!("mappings/{position}/equals"), "give `equals`, or `from` and `to`");
        require(color.is_empty() || is_color(color), &format!("mappings/{position}/color"), COLOR);
    }
}

fn is_one(given: [bool; 3]) -> bool {
    given.into_iter().filter(|is_given| *is_given).count() == 1
}

fn is_query_of(panel: &Panel, number: Option<usize>) -> bool {
    number.is_none_or(|number| (1..=panel.queries.len()).contains(&number))
}

fn is_color(text: &str) -> bool {
    PanelThreshold::COLORS.contains(&text) || text.strip_prefix('#').is_some_and(is_hex_color)
}

fn is_hex_color(digits: &str) -> bool {
    digits.len() == 6 && digits.chars().all(|c| c.is_ascii_hexdigit())
}
