//! Which objects a command is about: `KIND NAME...`, `KIND/NAME...`, or a kind with `--label` and `--cluster`.

use std::ffi::OsStr;

use anyhow::bail;
use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Args, Command};
use rscaler_client::{Client, Error, ITEMS_MAX};
use rscaler_model::LabelSelector;
use rscaler_types::{Kind, Name};
use serde_json::Value;

use super::kind;
use crate::failure::Failure;
use crate::grammar::Noun;
use crate::list;
use crate::output::field;
use crate::{complete, suggest, values};

/// Maps the names of Kubernetes kinds, without their final `s`, to the closest noun of rscaler.
const OF_KUBERNETES: [(&[&str], &str); 5] = [
    (&["pod", "po"], "hosts"),
    (&["namespace", "n", "deployment", "deploy", "service", "svc"], "clusters"),
    (&["cronjob", "cj"], "schedules"),
    (&["configmap", "cm"], "files"),
    (&["hpa", "horizontalpodautoscaler"], "scaling-policies"),
];

/// The first argument of a command for all kinds: `KIND` or `KIND/NAME`. `get` also takes `KIND,KIND` and `all`.
#[derive(Clone, Debug)]
pub(crate) struct Subject {
    pub(crate) kinds: Vec<Kind>,
    pub(crate) name: Option<Name>,
}

/// Reads a [`Subject`].
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum SubjectParser {
    OneKind,
    ManyKinds,
}

impl SubjectParser {
    pub(crate) fn read(self, text: &str) -> anyhow::Result<Subject> {
        let (kinds, name) = match text.split_once('/') {
            Some((word, name)) => (vec![kind_of(word)?], Some(values::name(name)?)),
            None if self == SubjectParser::OneKind => (vec![kind_of(text)?], None),
            None if text == "all" => (Kind::ALL.to_vec(), None),
            None => (text.split(',').map(kind_of).collect::<Result<_, _>>()?, None),
        };
        Ok(Subject { kinds, name })
    }
}

impl TypedValueParser for SubjectParser {
    type Value = Subject;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<Subject, clap::Error> {
        let parser = *self;
        (move |text: &str| parser.read(text)).parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let kinds = Kind::ALL.map(|kind| PossibleValue::new(kind::plural(kind)).aliases(kind::names(kind)));
        let all = (*self == SubjectParser::ManyKinds).then(|| PossibleValue::new("all"));
        Some(Box::new(kinds.into_iter().chain(all)))
    }
}

/// The kind with this name. The error suggests a similar noun.
pub(crate) fn kind_of(word: &str) -> anyhow::Result<Kind> {
    if let Some(kind) = kind::of(word) {
        return Ok(kind);
    }
    if let Some(noun) = Noun::of(word) {
        bail!("{0} are not objects: see `rscaler {0} --help`", noun.plural());
    }
    if let Some((_, ours)) =
        OF_KUBERNETES.iter().find(|(theirs, _)| theirs.contains(&word.trim_end_matches('s')))
    {
        bail!("there is no such kind; the closest is `{ours}`, and `rscaler explain` lists the kinds");
    }
    let advice = suggest::did_you_mean(word, Noun::all().flat_map(Noun::names)).unwrap_or_else(|| {
        format!("name the kind before the object, as in `host {word}`. `rscaler explain` lists the kinds")
    });
    bail!("there is no such kind; {advice}")
}

impl Subject {
    pub(crate) fn kind(&self) -> Kind {
        self.kinds[0]
    }

    /// Returns the objects that this argument and the further arguments in `names` select. Each of those is `NAME` or `KIND/NAME`.
    pub(crate) fn objects(&self, names: &[String]) -> Result<Vec<(Kind, Name)>, Failure> {
        if self.kinds.len() > 1 && !names.is_empty() {
            return Err(Failure::Usage(
                "a name goes with one kind: write KIND/NAME for each object".to_string(),
            ));
        }
        let further = names
            .iter()
            .map(|text| self.parse_object(text).map_err(|why| Failure::Usage(format!("`{text}`: {why}"))));
        self.name.clone().map(|name| Ok((self.kind(), name))).into_iter().chain(further).collect()
    }

    /// Parses `KIND/NAME`, or a name of this kind.
    fn parse_object(&self, text: &str) -> anyhow::Result<(Kind, Name)> {
        match text.split_once('/') {
            Some((word, name)) => Ok((kind_of(word)?, values::name(name)?)),
            None => Ok((self.kind(), values::name(text)?)),
        }
    }

    /// Returns the object that this argument and the optional `name` select.
    pub(crate) fn object(&self, name: Option<&String>) -> Result<Option<(Kind, Name)>, Failure> {
        let mut objects = self.objects(name.map(std::slice::from_ref).unwrap_or_default())?;
        if objects.len() > 1 {
            return Err(Failure::Usage("name one object, as KIND NAME or KIND/NAME".to_string()));
        }
        Ok(objects.pop())
    }

    /// The error for a line that names no object.
    pub(crate) fn lacks_name(&self) -> Failure {
        let kind = self.kind();
        Failure::Usage(format!(
            "name the {}: `rscaler get {}` lists them",
            kind::singular(kind),
            kind::plural(kind)
        ))
    }
}

/// Options that choose among the objects of a kind.
#[derive(Args, Debug)]
pub(crate) struct Selection {
    /// Only objects with these labels, such as `app=web,tier!=db,owner,!old`
    #[arg(short, long, value_name = "LABELS", help_heading = list::HEADING)]
    label: Option<String>,
    /// Only objects of this cluster. Commands that change objects leave out those that other clusters share
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    #[arg(help_heading = list::HEADING)]
    cluster: Option<Name>,
}

impl Selection {
    pub(crate) fn is_empty(&self) -> bool {
        self.label.is_none() && self.cluster.is_none()
    }

    pub(crate) fn cluster(&self) -> Option<&Name> {
        self.cluster.as_ref()
    }

    pub(crate) fn labels(&self) -> Result<LabelSelector, Failure> {
        let labels = self.label.as_deref().unwrap_or_default();
        labels.parse().map_err(|error| Failure::Usage(format!("--label: {error}")))
    }

    /// Returns a hint if `--label` looks like a mistake.
    pub(crate) fn hint(&self, is_list_empty: bool) -> Option<String> {
        let label = self.label.as_deref()?;
        let asks_for_cluster =
            is_list_empty && label.split(',').any(|part| part.trim().starts_with("cluster="));
        let cluster =
            asks_for_cluster.then(|| "`cluster` is a field, not a label: use --cluster".to_string());
        values::typo_in_selector(label).or(cluster)
    }

    pub(crate) async fn warn_of_mistyped_label(&self, client: &Client, kind: Kind) {
        let Some(Ok(selector)) = self.label.as_deref().map(str::parse) else { return };
        let objects = client.list(kind, None, ITEMS_MAX).await.unwrap_or_default();
        if let Some(mistake) = crate::suggest::mistyped_label(&selector, &objects) {
            eprintln!("warning: no {} has {}", kind::singular(kind), crate::output::printable(&mistake));
        }
    }

    /// Fails if the cluster does not exist, so that a mistyped name does not look like an empty cluster.
    pub(crate) async fn check(&self, client: &Client) -> Result<(), Error> {
        let Some(cluster) = &self.cluster else { return Ok(()) };
        client.get::<Value>(Kind::Cluster, cluster.as_str()).await.map(|_| ())
    }

    /// Lists the selected objects of a kind. Returns `None` if `--cluster` is given but objects of this kind belong to no cluster.
    pub(crate) async fn try_list(&self, client: &Client, kind: Kind) -> Result<Option<Vec<Value>>, Error> {
        let label = self.label.as_deref();
        let Some(cluster) = &self.cluster else { return client.list(kind, label, ITEMS_MAX).await.map(Some) };
        // The API does not filter these kinds by cluster.
        let pointer = match kind {
            Kind::Cluster => "/name",
            Kind::Dashboard => "/cluster",
            Kind::Schedule => return schedules_of(client, label, cluster).await.map(Some),
            Kind::Secret => "/labels/cluster",
            _ => {
                return match client.list_of_cluster(kind, label, cluster, ITEMS_MAX).await {
                    // If the same request works without the cluster, this kind has no such filter.
                    Err(Error::Problem(problem)) if problem.status == 400 => {
                        client.list::<Value>(kind, label, 1).await.map(|_| None)
                    }
                    listed => listed.map(Some),
                };
            }
        };
        let mut objects: Vec<Value> = client.list(kind, label, ITEMS_MAX).await?;
        objects.retain(|object| object.pointer(pointer).and_then(Value::as_str) == Some(cluster.as_str()));
        Ok(Some(objects))
    }

    /// The chosen objects of a kind.
    pub(crate) async fn list(&self, client: &Client, kind: Kind) -> Result<Vec<Value>, Failure> {
        self.check(client).await?;
        match self.try_list(client, kind).await? {
            Some(objects) => Ok(objects),
            None => {
                Err(Failure::Usage(format!("--cluster: {} do not belong to clusters", kind::plural(kind))))
            }
        }
    }

    /// Returns the named objects, or else those that the options select. Without names and options, it returns all objects of the kind.
    pub(crate) async fn objects(
        &self,
        client: &Client,
        subject: &Subject,
        names: &[String],
    ) -> Result<Vec<(Kind, Name)>, Failure> {
        match self.named(subject, names)? {
            named if named.is_empty() => {
                Ok(names_of(subject.kind(), &self.list(client, subject.kind()).await?))
            }
            named => Ok(named),
        }
    }

    /// Like `objects`, for a command that changes the objects. All objects are chosen only if `all` is set, and `--cluster` leaves out the
    /// objects that other clusters share.
    pub(crate) async fn objects_to_change(
        &self,
        client: &Client,
        subject: &Subject,
        names: &[String],
        all: bool,
    ) -> Result<Vec<(Kind, Name)>, Failure> {
        let named = self.named(subject, names)?;
        if !named.is_empty() {
            return Ok(named);
        }
        if self.is_empty() && !all {
            return Err(subject.lacks_name().and(". Or choose them with --label, --cluster or --all"));
        }
        self.label.as_deref().map_or(Ok(()), values::check_selector).map_err(Failure::usage)?;
        if let Some(typo) = self.label.as_deref().and_then(values::typo_in_selector) {
            return Err(Failure::Usage(format!("{typo}. Nothing was changed")));
        }
        let kind = subject.kind();
        let mut chosen = Vec::new();
        for object in self.list(client, kind).await? {
            match &self.cluster {
                Some(cluster) if is_shared(client, kind, &object, cluster).await? => eprintln!(
                    "{kind}/{} is left as it is, because it is not for cluster `{cluster}` alone: name it to include it",
                    field(&object, "name")
                ),
                _ => chosen.push(object),
            }
        }
        Ok(names_of(kind, &chosen))
    }

    fn named(&self, subject: &Subject, names: &[String]) -> Result<Vec<(Kind, Name)>, Failure> {
        let named = subject.objects(names)?;
        if !named.is_empty() && !self.is_empty() {
            return Err(Failure::Usage("give either names, or --label and --cluster".to_string()));
        }
        Ok(named)
    }
}

/// Returns the names of the selected objects, and prints a message if there are none.
fn names_of(kind: Kind, objects: &[Value]) -> Vec<(Kind, Name)> {
    if objects.is_empty() {
        eprintln!("no {} found", kind::plural(kind));
    }
    objects.iter().filter_map(|object| Some((kind, Name::new(object["name"].as_str()?).ok()?))).collect()
}

/// The schedules that name this cluster, or run one of its jobs.
async fn schedules_of(client: &Client, label: Option<&str>, cluster: &Name) -> Result<Vec<Value>, Error> {
    let jobs: Vec<Value> = client.list_of_cluster(Kind::Job, None, cluster, ITEMS_MAX).await?;
    let mut schedules: Vec<Value> = client.list(Kind::Schedule, label, ITEMS_MAX).await?;
    schedules.retain(|schedule| {
        schedule["cluster"] == cluster.as_str() || jobs.iter().any(|job| job["name"] == schedule["job"])
    });
    Ok(schedules)
}

/// Whether an object of this cluster applies to other clusters, too.
async fn is_shared(client: &Client, kind: Kind, object: &Value, cluster: &Name) -> Result<bool, Error> {
    Ok(match (kind, object["trigger"].as_str()) {
        (Kind::MaintenanceWindow, Some(trigger)) => {
            names_other_clusters(&client.get::<Value>(Kind::Trigger, trigger).await?, cluster)
        }
        // A maintenance window that selects by labels applies to every cluster.
        (Kind::MaintenanceWindow, None) => object["cluster"].is_null() && object["node"].is_null(),
        _ => names_other_clusters(object, cluster),
    })
}

fn names_other_clusters(object: &Value, cluster: &Name) -> bool {
    object["clusters"].as_array().is_some_and(|names| names.iter().any(|name| *name != cluster.as_str()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn objects(line: &str) -> Result<String, String> {
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let subject = SubjectParser::ManyKinds.read(&words[0]).map_err(|error| error.to_string())?;
        let objects = subject.objects(&words[1..]).map_err(|failure| failure.message().unwrap())?;
        Ok(objects.iter().map(|(kind, name)| format!("{kind}/{name}")).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn objects_are_named_with_or_without_a_slash() {
        assert_eq!(objects("hosts a b").unwrap(), "node/a node/b");
        assert_eq!(objects("host/a Trigger/b").unwrap(), "node/a trigger/b");
        assert_eq!(objects("hosts node/a").unwrap(), "node/a");
        for (line, message_part) in [
            ("trigers", "did you mean `triggers`?"),
            ("web01", "as in `host web01`"),
            ("hosts,runs", "`rscaler runs --help`"),
            ("hosts,clusters a", "one kind"),
            ("host A", "lower-case"),
        ] {
            let error = objects(line).unwrap_err();
            assert!(error.contains(message_part), "{line}: {error}");
        }
    }
}
