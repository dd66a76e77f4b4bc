//! Targets with variables, which let one job serve several clusters. A run resolves them once, when it is created.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;
use serde::{Deserialize, Serialize};

use crate::{
    Argument, Arguments, Job, LabelCondition, LabelSelector, Name, NodeSelector, Step, Target,
    ValidationErrors, stored,
};

const TEXT_BYTES_MAX: usize = 255;

static VARIABLE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$(\{[^}]*\}|[A-Za-z_][A-Za-z0-9_]*)").expect("the pattern is valid"));

/// A host's name or a [`NodeSelector`], with [`Variable`]s in its names and in the exact values of its labels.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct TargetTemplate {
    /// The name of a single host. If it is set, the other fields are empty.
    pub node: Option<String>,
    /// The template for [`NodeSelector::cluster`].
    pub cluster: Option<String>,
    /// The templates for [`NodeSelector::names`].
    pub names: Vec<String>,
    /// The template for [`NodeSelector::labels`].
    pub labels: LabelSelector,
}

impl TargetTemplate {
    /// Whether it resolves to a selector that stays in the cluster of its run.
    pub fn is_confined(&self) -> bool {
        let names = NodeSelector { names: self.names.clone(), ..NodeSelector::default() };
        self.node.is_none() && self.cluster.is_none() && names.is_confined()
    }

    /// The same template for all clusters.
    #[must_use]
    pub fn everywhere(&self) -> TargetTemplate {
        let selector = NodeSelector { names: self.names.clone(), ..NodeSelector::default() };
        TargetTemplate { names: selector.everywhere().names, ..self.clone() }
    }
}

/// A value that a target takes from its run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Variable<'a> {
    /// `$NAME` or `${NAME}`
    Parameter(&'a str),
    /// `${cluster.name}`
    ClusterName,
    /// `${cluster.labels.KEY}`
    ClusterLabel(&'a str),
}

/// The values of the variables in a run.
pub struct TargetValues<'a> {
    /// The values of the job's parameters.
    pub with: &'a Arguments,
    /// The name and the labels of the run's cluster.
    pub cluster: Option<(&'a Name, &'a BTreeMap<String, String>)>,
}

/// The variables of a text, each with its position.
pub fn variables_in(text: &str) -> impl Iterator<Item = (Range<usize>, Variable<'_>)> {
    VARIABLE.find_iter(text).map(|found| {
        let variable = match found.as_str().trim_matches(['$', '{', '}']) {
            "cluster.name" => Variable::ClusterName,
            name if let Some(key) = name.strip_prefix("cluster.labels.") => Variable::ClusterLabel(key),
            name => Variable::Parameter(name),
        };
        (found.range(), variable)
    })
}

/// All variables of a target.
pub fn variables(template: &TargetTemplate) -> impl Iterator<Item = Variable<'_>> {
    texts(template).flat_map(variables_in).map(|(_, variable)| variable)
}

/// The parameters that a target reads.
pub fn parameters(template: &TargetTemplate) -> Vec<&str> {
    let names = variables(template).filter_map(|variable| match variable {
        Variable::Parameter(name) => Some(name),
        Variable::ClusterName | Variable::ClusterLabel(_) => None,
    });
    names.collect()
}

/// Whether a target of the job reads this variable.
pub fn is_read_by(job: &Job, variable: Variable<'_>) -> bool {
    let templates = job.steps.iter().filter_map(|step| step.options.target_template.as_deref());
    templates.flat_map(variables).any(|read| read == variable)
}

/// Whether the step can only run in a run that has a cluster.
pub fn needs_cluster(step: &Step) -> bool {
    let mut read = step.options.target_template.as_deref().into_iter().flat_map(variables);
    step.target.needs_run_cluster() || read.any(|variable| !matches!(variable, Variable::Parameter(_)))
}

/// Returns a target that includes every host that the template can choose with any values. Rights are checked against this target.
pub fn widest(template: &TargetTemplate) -> Target {
    let mut labels = template.labels.clone();
    labels.0.retain(|(_, condition)| !exact_value(condition).is_some_and(|value| value.contains('$')));
    let cluster = template.cluster.as_deref().and_then(|name| Name::new(name).ok());
    Target::Selected(Box::new(NodeSelector { cluster, names: vec!["*".to_string()], labels }))
}

/// The target with these values.
///
/// # Errors
/// A value is missing, or does not fit its place.
pub fn resolve(template: &TargetTemplate, values: &TargetValues<'_>) -> Result<Target, String> {
    fill(template, &|variable| value_of(variable, values)).map_err(|error| error.to_string())
}

/// Returns whether a run can choose this host, ignoring the template's `cluster`. A parameter may have any of its choices, or any value if
/// it has none. The argument `cluster` is the run's cluster.
pub fn can_choose(
    template: &TargetTemplate,
    cluster: (&Name, &BTreeMap<String, String>),
    host: &Name,
    labels: &BTreeMap<String, String>,
    job: &Job,
) -> bool {
    let values = TargetValues { with: &Arguments::new(), cluster: Some(cluster) };
    let names = Vec::from_iter(template.node.iter().chain(&template.names));
    let mut included = names.iter().filter(|name| !name.starts_with('!')).peekable();
    let has_name = included.peek().is_none()
        || included.any(|name| {
            can_become(name.trim_start_matches(NodeSelector::EVERYWHERE), host.as_str(), job, &values)
        });
    // Exclusions with variables are ignored, because they may have another value in the next run.
    let is_excluded = names
        .iter()
        .filter_map(|name| name.strip_prefix('!'))
        .any(|name| !name.contains('$') && can_become(name, host.as_str(), job, &values));
    let has_labels = template.labels.0.iter().all(|(key, condition)| {
        match exact_value(condition).filter(|value| value.contains('$')) {
            Some(_) if matches!(condition, LabelCondition::IsNot(_)) => true,
            Some(value) => labels.get(key).is_some_and(|label| can_become(value, label, job, &values)),
            None => LabelSelector(vec![(key.clone(), condition.clone())]).matches(labels),
        }
    });
    has_name && !is_excluded && has_labels
}

/// Whether a text with variables and wildcards can match `wanted`.
fn can_become(text: &str, wanted: &str, job: &Job, values: &TargetValues<'_>) -> bool {
    let mut pattern = String::new();
    let mut end = 0;
    for (range, variable) in variables_in(text) {
        pattern += &wildcards_as_regex(&text[end..range.start]);
        end = range.end;
        let options = match variable {
            Variable::Parameter(name) => job
                .parameters
                .iter()
                .find(|parameter| parameter.name == name)
                .map(|parameter| parameter.choices.clone())
                .unwrap_or_default(),
            _ => match value_of(variable, values) {
                Ok(value) => vec![value],
                Err(_) => return false,
            },
        };
        let options = Vec::from_iter(options.iter().map(|option| regex::escape(option)));
        pattern += &if options.is_empty() { ".+".to_string() } else { format!("(?:{})", options.join("|")) };
    }
    pattern += &wildcards_as_regex(&text[end..]);
    // Rights depend on the answer, so a pattern that is too large matches everything.
    Regex::new(&format!("^{pattern}$")).ok().is_none_or(|regex| regex.is_match(wanted))
}

fn wildcards_as_regex(text: &str) -> String {
    regex::escape(text).replace(r"\*", ".*").replace(r"\?", ".")
}

/// Validates the template at `pointer`, as far as that is possible without the values of its variables.
pub(crate) fn check(template: &TargetTemplate, job: &Job, pointer: &str, errors: &mut ValidationErrors) {
    if texts(template).any(|text| text.len() > TEXT_BYTES_MAX) {
        return errors.fail(pointer, "a name or a value has at most 255 bytes");
    }
    let results = job.results(|_| None);
    let example = fill(template, &|variable| {
        let Variable::Parameter(name) = variable else { return Ok("x".to_string()) };
        match job.parameters.iter().find(|parameter| parameter.name == name) {
            _ if results.contains(name) => Err(TemplateError::ResultOfStep { name: name.to_string() }),
            None => Err(TemplateError::UnknownParameter { name: name.to_string() }),
            Some(parameter) if parameter.secret => {
                Err(TemplateError::SecretParameter { name: name.to_string() })
            }
            Some(_) => Ok("x".to_string()),
        }
    });
    if let Err(error) = example {
        errors.fail(pointer, error.to_string());
    }
}

/// Why a template does not give a target.
#[derive(Debug, thiserror::Error)]
enum TemplateError {
    #[error("`{name}` is the result of a step, but targets are resolved before the first step")]
    ResultOfStep { name: String },
    #[error("the job has no parameter `{name}`; for a label of the cluster, write `${{cluster.labels.KEY}}`")]
    UnknownParameter { name: String },
    #[error("`{name}` is secret, but a run shows its targets")]
    SecretParameter { name: String },
    #[error("give a value for the parameter `{name}`")]
    MissingArgument { name: String },
    #[error("the parameter `{name}` must be 1 to 255 letters, digits, `.`, `_` or `-`")]
    InvalidArgument { name: String },
    #[error("the run needs a cluster")]
    MissingCluster,
    #[error("cluster `{cluster}` has no label `{key}`")]
    MissingLabel { cluster: Name, key: String },
    #[error("the label `{key}` of cluster `{cluster}` must be 1 to 255 letters, digits, `.`, `_` or `-`")]
    InvalidLabel { cluster: Name, key: String },
    #[error("`{text}` is not a valid name")]
    InvalidName { text: String },
    /// Holds the last message of [`NodeSelector::check`].
    #[error("{0}")]
    InvalidSelector(String),
}

/// Returns the value of a variable.
type Lookup<'a> = &'a dyn Fn(Variable<'_>) -> Result<String, TemplateError>;

fn value_of(variable: Variable<'_>, values: &TargetValues<'_>) -> Result<String, TemplateError> {
    match (variable, values.cluster) {
        (Variable::Parameter(name), _) => match values.with.get(name) {
            Some(Argument::Text(text)) if is_plain_value(text) => Ok(text.clone()),
            Some(Argument::Text(_)) => Err(TemplateError::InvalidArgument { name: name.to_string() }),
            _ => Err(TemplateError::MissingArgument { name: name.to_string() }),
        },
        (_, None) => Err(TemplateError::MissingCluster),
        (Variable::ClusterName, Some((cluster, _))) => Ok(cluster.to_string()),
        (Variable::ClusterLabel(key), Some((cluster, labels))) => match labels.get(key) {
            Some(text) if is_plain_value(text) => Ok(text.clone()),
            Some(_) => Err(TemplateError::InvalidLabel { cluster: cluster.clone(), key: key.to_string() }),
            None => Err(TemplateError::MissingLabel { cluster: cluster.clone(), key: key.to_string() }),
        },
    }
}

/// Whether a value may replace a variable. An empty value, a wildcard or a negation would choose hosts that the job's author has
/// not meant.
fn is_plain_value(value: &str) -> bool {
    (1..=TEXT_BYTES_MAX).contains(&value.len())
        && value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn fill(template: &TargetTemplate, lookup: Lookup<'_>) -> Result<Target, TemplateError> {
    if let Some(node) = &template.node {
        return fill_name(node, lookup).map(Target::Named);
    }
    let mut selector = NodeSelector {
        cluster: template.cluster.as_deref().map(|text| fill_name(text, lookup)).transpose()?,
        names: template.names.iter().map(|text| fill_text(text, lookup)).collect::<Result<_, _>>()?,
        labels: template.labels.clone(),
    };
    for (_, condition) in &mut selector.labels.0 {
        if condition.pattern().is_none()
            && let LabelCondition::Is(value) | LabelCondition::IsNot(value) = condition
        {
            *value = fill_text(value, lookup)?;
        }
    }
    let mut errors = ValidationErrors::default();
    selector.check("", &mut errors);
    match errors.found.pop() {
        Some((_, message)) => Err(TemplateError::InvalidSelector(message)),
        None => Ok(Target::Selected(Box::new(selector))),
    }
}

fn fill_name(text: &str, lookup: Lookup<'_>) -> Result<Name, TemplateError> {
    let filled = fill_text(text, lookup)?;
    Name::new(filled.as_str()).map_err(|_| TemplateError::InvalidName { text: filled.clone() })
}

fn fill_text(text: &str, lookup: Lookup<'_>) -> Result<String, TemplateError> {
    let mut filled = String::new();
    let mut end = 0;
    for (range, variable) in variables_in(text) {
        filled += &text[end..range.start];
        filled += &lookup(variable)?;
        end = range.end;
    }
    Ok(filled + &text[end..])
}

fn texts(template: &TargetTemplate) -> impl Iterator<Item = &str> {
    let names = template.node.iter().chain(&template.cluster).chain(&template.names);
    names
        .map(String::as_str)
        .chain(template.labels.0.iter().filter_map(|(_, condition)| exact_value(condition)))
}

/// Returns the value of a condition, unless it is a pattern. Patterns have no variables, because `$` means the end of the text
/// there.
fn exact_value(condition: &LabelCondition) -> Option<&str> {
    match condition {
        LabelCondition::Is(value) | LabelCondition::IsNot(value) if condition.pattern().is_none() => {
            Some(value)
        }
        _ => None,
    }
}
