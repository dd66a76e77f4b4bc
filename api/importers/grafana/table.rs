//! Converts the transformations and overrides of a table into its columns.
//!
//! Grafana finds columns by name, and each step may rename them. So this follows the same steps on a list of the columns that the
//! panel mentions. Other labels are only known once the queries run.

use regex_lite::Regex;
use rscaler_types::{Panel, PanelQuery, Reduction, SortOrder, TableColumn};
use serde_json::{Value, json};

use crate::fields;
use crate::json::{list, number, pattern, text};
use crate::notes::Notes;
use crate::panel::reduction;
use crate::queries::Target;

const COLUMNS_MAX: usize = 150;
const PATTERNS_MAX: usize = 40;
/// Limits the length of a calculated query, because each calculation may double it.
const CALCULATED_BYTES_MAX: usize = 16 << 10;
/// What Grafana calls the column of values after it has reduced series to rows.
const REDUCED: [&str; 9] = ["Current", "Last", "Last *", "Avg", "Mean", "Min", "Max", "Total", "Value"];

#[derive(Default)]
struct Column {
    /// The label that the column shows. It is empty if the column shows the values of a query.
    label: String,
    query: Option<usize>,
    /// All names that the column has had. The last one is its current name.
    names: Vec<String>,
    heading: String,
    hidden: bool,
    place: Option<f64>,
    sort: Option<SortOrder>,
    reduce: Option<Reduction>,
    /// Its overrides, in the shape of `fieldConfig.defaults`.
    fields: Value,
}

impl Column {
    fn is_called(&self, name: &str) -> bool {
        // `groupBy` appends its calculation: `Value #A (max)`.
        let plain =
            name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")).map_or(name, |(plain, _)| plain);
        self.names.iter().any(|known| known == name || known == plain)
    }

    fn matches(&self, regex: &Regex) -> bool {
        self.names.last().is_some_and(|name| regex.is_match(name))
    }

    fn rename(&mut self, heading: &str) {
        if !heading.trim().is_empty() && !heading.contains("${__") {
            self.heading = heading.trim().to_string();
            self.names.push(heading.to_string());
        }
    }
}

#[derive(Default)]
struct Table {
    columns: Vec<Column>,
    /// The patterns for the labels that the panel does not mention. The first pattern that matches a label applies.
    patterns: Vec<TableColumn>,
    join: Vec<String>,
    group_by: Vec<String>,
    /// The PromQL of each column of values. A calculated column adds a query.
    exprs: Vec<String>,
}

/// Gives the panel its `columns`, `join` and `group_by`, and adds a target for each calculated column.
pub(crate) fn convert(source: &Value, targets: &mut Vec<Target>, panel: &mut Panel, notes: &mut Notes) {
    let mut table = Table::of(targets);
    let overrides = list(&source["fieldConfig"]["overrides"]);
    let headings = overrides
        .iter()
        .flat_map(|rule| list(&rule["properties"]))
        .filter(|property| property["id"] == "displayName");
    let headings: Vec<_> = headings.map(|property| text(&property["value"])).take(COLUMNS_MAX).collect();
    for transformation in
        list(&source["transformations"]).iter().filter(|transformation| transformation["disabled"] != true)
    {
        table.transform(text(&transformation["id"]), &transformation["options"], notes);
    }
    // The labels that overrides name are added first, so that a pattern also applies to those that only a later override mentions.
    for matcher in overrides.iter().map(|rule| &rule["matcher"]).filter(|matcher| matcher["id"] == "byName") {
        let name = text(&matcher["options"]);
        if !headings.iter().any(|heading| *heading == name && name.contains(char::is_uppercase)) {
            table.mention(name);
        }
    }
    for one in overrides {
        table.apply_override(one, targets, notes);
    }
    let sort = &source["options"]["sortBy"][0];
    table.sort_by(text(&sort["displayName"]), &sort["desc"]);
    notes.add_if(list(&source["options"]["sortBy"]).len() > 1, "the order by further columns");
    for expr in table.exprs.split_off(targets.len()) {
        let query = PanelQuery { expr, ..PanelQuery::default() };
        targets.push(Target { query, id: String::new(), is_table: true, value_name: String::new() });
    }
    panel.join = std::mem::take(&mut table.join);
    panel.group_by = std::mem::take(&mut table.group_by);
    panel.columns = table.into_columns(&source["fieldConfig"]["defaults"], notes);
}

impl Table {
    fn of(targets: &[Target]) -> Table {
        let columns = targets
            .iter()
            .enumerate()
            .map(|(position, target)| value_column(position, target, targets.len() == 1))
            .collect();
        let exprs = targets.iter().map(|target| target.query.expr.clone()).collect();
        Table { columns, exprs, ..Table::default() }
    }

    /// Adds the label of this name, unless a column has the name already.
    fn mention(&mut self, name: &str) {
        let name =
            name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")).map_or(name, |(plain, _)| plain);
        // After a join, each query has its own copy of a label: `job 1`, `job 2`.
        let copy = name.rsplit_once(' ').filter(|(_, number)| number.parse::<u8>().is_ok());
        let label = copy.map_or(name, |(label, _)| label);
        let is_label = !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !is_label || ["Time", "Value"].contains(&label) {
            return;
        }
        let first = copy.map(|_| format!("{label} 1"));
        for name in first.into_iter().chain([name.to_string()]) {
            if self.columns.len() < COLUMNS_MAX && !self.columns.iter().any(|column| column.is_called(&name))
            {
                let hidden = self.hides(label);
                self.columns.push(Column {
                    label: label.into(),
                    names: vec![name],
                    hidden,
                    ..Column::default()
                });
            }
        }
    }

    fn hides(&self, label: &str) -> bool {
        let first_match = self
            .patterns
            .iter()
            .find(|column| Regex::new(&column.pattern).is_ok_and(|regex| regex.is_match(label)));
        first_match.is_some_and(|column| column.hidden)
    }

    fn change(&mut self, name: &str, change: impl FnMut(&mut Column)) {
        self.mention(name);
        self.columns.iter_mut().filter(|column| column.is_called(name)).for_each(change);
    }

    fn add_pattern(&mut self, pattern: String, hidden: bool) {
        if self.patterns.len() < PATTERNS_MAX {
            self.patterns.insert(0, TableColumn { pattern, hidden, ..TableColumn::default() });
        }
    }

    /// Hides all columns but those with these names, and those that fit the pattern.
    fn keep_only(&mut self, names: &[&str], regex: Option<&Regex>) {
        names.iter().for_each(|name| self.mention(name));
        for column in &mut self.columns {
            let is_named = names.iter().any(|name| column.is_called(name));
            column.hidden |= !is_named && !regex.is_some_and(|regex| column.matches(regex));
        }
        self.add_pattern(".*".to_string(), true);
        if let Some(regex) = regex {
            self.add_pattern(regex.as_str().to_string(), false);
        }
    }

    fn sort_by(&mut self, name: &str, is_descending: &Value) {
        let order = if is_descending == true { SortOrder::Descending } else { SortOrder::Ascending };
        if !name.is_empty() {
            self.columns.iter_mut().for_each(|column| column.sort = None);
            self.change(name, |column| column.sort = Some(order));
        }
    }

    fn transform(&mut self, id: &str, options: &Value, notes: &mut Notes) {
        match id {
            // A table has a column for each label anyway, and merges its queries.
            "merge" | "labelsToFields" | "seriesToRows" | "reduce" => {}
            "joinByField" | "seriesToColumns" => {
                let field = text(&options["byField"]);
                self.join = (!matches!(field, "" | "Time")).then(|| field.to_string()).into_iter().collect();
            }
            "organize" => self.organize(options),
            "sortBy" => self.sort_by(text(&options["sort"][0]["field"]), &options["sort"][0]["desc"]),
            "filterFieldsByName" => self.filter(options, notes),
            "renameByRegex" => {
                let Some(regex) = regex(&pattern(text(&options["regex"])), notes) else { return };
                // Rewrites `$1` as `${1}`. JavaScript reads `$1a` as group 1 and the letter `a`, but Rust reads it as a group named
                // `1a`.
                let written = text(&options["renamePattern"]).to_string();
                let template = (1..=9)
                    .fold(written, |template, n| template.replace(&format!("${n}"), &format!("${{{n}}}")));
                for column in self.columns.iter_mut().filter(|column| column.matches(&regex)) {
                    let name = column.names.last().cloned().unwrap_or_default();
                    let renamed = regex.replace(&name, template.as_str());
                    column.rename(&renamed[..renamed.floor_char_boundary(200)]);
                }
            }
            "calculateField" => {
                if self.calculate(options).is_none() {
                    notes.add_transformation(id);
                }
            }
            "groupBy" => self.group(&options["fields"], notes),
            other => notes.add_transformation(other),
        }
    }

    fn group(&mut self, fields: &Value, notes: &mut Notes) {
        let used = Vec::from_iter(entries(fields).filter(|(_, how)| how["operation"].is_string()));
        self.keep_only(&Vec::from_iter(used.iter().map(|(name, _)| *name)), None);
        self.group_by.clear();
        for (name, how) in used {
            let Some(column) = self.columns.iter_mut().find(|column| column.is_called(name)) else {
                continue;
            };
            let calculations = list(&how["aggregations"]);
            let calculation = text(&how["aggregations"][0]);
            if how["operation"] == "groupby" {
                self.group_by.extend(column.query.is_none().then(|| column.label.clone()));
            } else if calculations.is_empty() {
                column.hidden = true;
            } else {
                column.reduce = reduction(calculation).filter(|reduction| *reduction != Reduction::Last);
                let is_lost = reduction(calculation).is_none() || calculations.len() > 1;
                notes.add_if(is_lost, format!("a calculation of `groupBy` for the column `{name}`"));
            }
        }
    }

    /// Converts a calculation on two columns, or on a column and a number, to PromQL. Returns `None` for any other calculation.
    fn calculate(&mut self, options: &Value) -> Option<()> {
        let binary = &options["binary"];
        let operator = text(&binary["operator"]);
        let left = operand_name(&binary["left"])?;
        let right = operand_name(&binary["right"])?;
        let expr = match (self.query_of(left), self.query_of(right)) {
            (Some(left), Some(right)) if self.join.is_empty() => format!("{left} {operator} {right}"),
            (Some(left), Some(right)) => format!("{left} {operator} on ({}) {right}", self.join.join(", ")),
            (Some(left), None) => format!("{left} {operator} {}", constant(right)?),
            (None, right) => format!("{} {operator} {}", constant(left)?, right?),
        };
        // A table that sums grouped rows is not converted, because PromQL would calculate the column before the rows are grouped.
        if self.columns.iter().any(|column| column.reduce == Some(Reduction::Sum)) {
            return None;
        }
        let is_binary = options["mode"] == "binary" && matches!(operator, "+" | "-" | "*" | "/");
        if !is_binary || expr.len() > CALCULATED_BYTES_MAX || self.exprs.len() == Panel::QUERIES_MAX {
            return None;
        }
        if options["replaceFields"] == true {
            self.keep_only(&[], None);
        }
        self.exprs.push(if expr.contains('#') { expr } else { expr.replace("\n)", ")") });
        let mut column = Column { query: Some(self.exprs.len()), ..Column::default() };
        let alias = text(&options["alias"]);
        column.rename(&if alias.is_empty() {
            format!("{left} {operator} {right}")
        } else {
            alias.to_string()
        });
        self.columns.push(column);
        Some(())
    }

    /// Returns the query of the column with this name, in parentheses.
    fn query_of(&self, name: &str) -> Option<String> {
        let number = self.columns.iter().find(|column| column.is_called(name))?.query?;
        // The line break keeps the closing parenthesis out of a PromQL comment at the end of the query.
        Some(format!("({}\n)", self.exprs.get(number - 1)?))
    }

    fn organize(&mut self, options: &Value) {
        let included: Vec<_> = names_set_to_true(&options["includeByName"]).collect();
        if !included.is_empty() {
            self.keep_only(&included, None);
        }
        for name in names_set_to_true(&options["excludeByName"]) {
            self.change(name, |column| column.hidden = true);
        }
        for (name, place) in entries(&options["indexByName"]) {
            self.change(name, |column| column.place = number(place));
        }
        for (name, heading) in entries(&options["renameByName"]) {
            self.change(name, |column| column.rename(text(heading)));
        }
    }

    fn filter(&mut self, options: &Value, notes: &mut Notes) {
        for (field, is_kept) in [("include", true), ("exclude", false)] {
            let names: Vec<_> = list(&options[field]["names"]).iter().map(text).take(COLUMNS_MAX).collect();
            let written = Some(text(&options[field]["pattern"])).filter(|pattern| !pattern.is_empty());
            let regex = written.and_then(|written| regex(&pattern(written), notes));
            if is_kept && (!names.is_empty() || regex.is_some()) {
                self.keep_only(&names, regex.as_ref());
            } else if !is_kept {
                names.iter().for_each(|name| self.change(name, |column| column.hidden = true));
                if let Some(regex) = regex {
                    self.columns.iter_mut().for_each(|column| column.hidden |= column.matches(&regex));
                    self.add_pattern(regex.as_str().to_string(), true);
                }
            }
        }
    }

    fn apply_override(&mut self, source: &Value, targets: &[Target], notes: &mut Notes) {
        let id = text(&source["matcher"]["id"]);
        let option = text(&source["matcher"]["options"]);
        let regex = if id == "byRegexp" { regex(&pattern(option), notes) } else { None };
        let query = targets.iter().position(|target| target.id == option).map(|position| position + 1);
        let is_known = matches!(id, "byName" | "byRegexp" | "byFrameRefID" | "byType");
        notes.add_if(!is_known, format!("overrides that choose their columns with `{id}`"));
        let mut given = json!({});
        fields::apply(&mut given, &source["properties"], notes);
        for column in &mut self.columns {
            let is_selected = match id {
                "byName" => column.is_called(option),
                "byRegexp" => regex.as_ref().is_some_and(|regex| column.matches(regex)),
                "byFrameRefID" => query.is_some() && column.query == query,
                "byType" => option == if column.query.is_some() { "number" } else { "string" },
                _ => false,
            };
            if !is_selected {
                continue;
            }
            fields::apply(&mut column.fields, &source["properties"], notes);
            column.rename(text(&given["displayName"]));
        }
        if let (Some(regex), Some(hidden)) = (regex, is_hidden(&given)) {
            self.add_pattern(regex.as_str().to_string(), hidden);
        }
    }

    fn into_columns(mut self, defaults: &Value, notes: &mut Notes) -> Vec<TableColumn> {
        for column in &mut self.columns {
            column.hidden |= is_hidden(&column.fields).or(is_hidden(defaults)) == Some(true);
        }
        // Keeps one column for each label. If a join made copies of a label, a visible copy is preferred.
        self.columns.sort_by_key(|column| {
            (column.query, column.label.clone(), column.hidden, column.heading.is_empty())
        });
        self.columns.dedup_by(|one, other| (one.query, &one.label) == (other.query, &other.label));
        self.columns.sort_by(|one, other| place_or_last(one).total_cmp(&place_or_last(other)));
        let is_ordered = self.columns.iter().any(|column| column.place.is_some());
        let hides_rest = is_hidden(defaults) == Some(true);
        if is_ordered || hides_rest {
            self.patterns.push(TableColumn {
                pattern: ".*".into(),
                hidden: hides_rest,
                ..TableColumn::default()
            });
        }
        let end = self.patterns.iter().position(|column| column.pattern == ".*");
        self.patterns.truncate(end.map_or(usize::MAX, |position| position + 1));

        let mut columns: Vec<_> =
            self.columns.into_iter().map(|column| finished(column, defaults, notes)).collect();
        if self.patterns.is_empty() && columns.iter().all(has_only_defaults) {
            return Vec::new();
        }
        let first_value = columns.iter().position(|column| column.query.is_some());
        let rest_at = match first_value {
            Some(position) if !is_ordered => position,
            _ => columns.len(),
        };
        columns.splice(rest_at..rest_at, self.patterns);
        columns
    }
}

fn has_only_defaults(column: &TableColumn) -> bool {
    *column == TableColumn { query: column.query, ..TableColumn::default() }
}

fn place_or_last(column: &Column) -> f64 {
    column.place.unwrap_or(f64::MAX)
}

fn names_set_to_true(flags: &Value) -> impl Iterator<Item = &str> {
    entries(flags).filter(|(_, flag)| **flag == true).map(|(name, _)| name)
}

/// Returns the number in parentheses, if `name` is a finite number.
fn constant(name: &str) -> Option<String> {
    name.parse().ok().filter(|number: &f64| number.is_finite()).map(|number| format!("({number})"))
}

/// In early versions of Grafana an operand is a text, and in later ones an object.
fn operand_name(operand: &Value) -> Option<&str> {
    [operand, &operand["matcher"]["options"], &operand["fixed"]].into_iter().find_map(Value::as_str)
}

/// Returns the column with the values of a query, with each name by which Grafana may refer to it.
fn value_column(position: usize, target: &Target, is_only_query: bool) -> Column {
    let mut names = vec![format!("Value #{}", target.id), format!("Value {}", position + 1)];
    if position == 0 && (is_only_query || !target.is_table) {
        names.extend(REDUCED.map(String::from));
    }
    let legend = &target.query.legend;
    let has_legend = !target.is_table && !legend.is_empty() && !legend.contains("{{");
    names.push(if has_legend { legend } else { &target.value_name }.clone());
    Column { query: Some(position + 1), names, ..Column::default() }
}

fn finished(column: Column, defaults: &Value, notes: &mut Notes) -> TableColumn {
    let Column { label, query, heading, hidden, sort, reduce, fields: own, .. } = column;
    let plain = TableColumn { label, query, hidden, sort, reduce, ..TableColumn::default() };
    if hidden {
        return plain;
    }
    let named = TableColumn { name: heading, mappings: fields::mappings(&own, notes), ..plain };
    if query.is_none() {
        return named;
    }
    // An override may colour a column with the thresholds of the panel.
    let merged: serde_json::Map<_, _> = [defaults, &own]
        .into_iter()
        .flat_map(entries)
        .filter(|(name, _)| *name != "custom")
        .map(|(name, value)| (name.to_string(), value.clone()))
        .collect();
    let has_colors =
        fields::colors_cells(&own) || fields::colors_cells(defaults) && own["thresholds"].is_object();
    let merged = Value::from(merged);
    let mode = [&own, defaults].map(fields::cell_mode).into_iter().find(|mode| !mode.is_empty());
    let is_bar = mode.is_some_and(|mode| mode.contains("gauge") || mode == "basic");
    let whole = if is_bar { crate::units::whole(text(&merged["unit"])) } else { None };
    notes.add_if(is_bar && whole.is_none(), "the bars of a column whose values are no percentages");
    let thresholds = match whole {
        Some(whole) => fields::colors_of_bar(&merged, whole, notes),
        None if has_colors => fields::thresholds(&merged, notes),
        None => Vec::new(),
    };
    TableColumn { unit: fields::own_unit(&own, notes), decimals: fields::decimals(&own), thresholds, ..named }
}

/// Returns whether the field configuration hides a column, or `None` if it does not say.
fn is_hidden(fields: &Value) -> Option<bool> {
    fields["custom"]["hidden"].as_bool().or(fields["custom"]["hideFrom"]["viz"].as_bool())
}

fn entries(object: &Value) -> impl Iterator<Item = (&str, &Value)> {
    object.as_object().into_iter().flatten().take(COLUMNS_MAX).map(|(name, value)| (name.as_str(), value))
}

fn regex(pattern: &str, notes: &mut Notes) -> Option<Regex> {
    let regex = regex_lite::RegexBuilder::new(pattern).size_limit(1 << 16).build().ok();
    notes.add_if(regex.is_none(), format!("the choice of columns by the pattern `{pattern}`"));
    regex
}
