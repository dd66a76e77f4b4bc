//! The nouns and verbs, and the command that a pair of them stands for.

use clap::Command;
use rscaler_types::Kind;

use crate::objects::{change, kind};
use crate::runs::logs;

/// The nouns that are not kinds of objects. Each is the name of a command.
const RECORDS: [&str; 13] = [
    "runs",
    "tasks",
    "sessions",
    "incidents",
    "alerts",
    "checks",
    "services",
    "events",
    "samples",
    "peers",
    "host-keys",
    "settings",
    "contexts",
];

/// The verbs, each with its synonyms.
pub const VERBS: &[&[&str]] = &[
    &["list", "ls"],
    &["get"],
    &["show", "view", "status"],
    &["describe", "inspect", "info"],
    &["watch", "attach", "follow"],
    &["wait"],
    &["create", "add", "new"],
    &["edit"],
    &["patch"],
    &["label"],
    &["enable"],
    &["disable"],
    &["delete", "rm", "remove"],
    &["run", "start", "execute", "trigger"],
    &["cancel", "stop", "abort", "kill", "close"],
    &["retry", "rerun"],
    &["logs", "log", "output"],
    &["test", "try", "check"],
    &["history"],
    &["undo"],
    &["explain"],
];

/// Verbs of a single kind that are implemented by a command outside that kind's noun. The command gets the object as its next word.
const VERBS_OF_OTHER_COMMANDS: [(Kind, &str, &str); 14] = [
    (Kind::Node, "run", "run --host"),
    (Kind::Node, "test", "test-connection"),
    (Kind::Node, "ssh", "ssh"),
    (Kind::Node, "mute", "mute"),
    (Kind::Node, "unmute", "unmute"),
    (Kind::Cluster, "run", "run --cluster"),
    (Kind::Cluster, "scale", "scale"),
    (Kind::Cluster, "mute", "mute"),
    (Kind::Cluster, "unmute", "unmute"),
    (Kind::Trigger, "mute", "mute"),
    (Kind::Trigger, "unmute", "unmute"),
    (Kind::Action, "run", "run --action"),
    (Kind::ScalingPolicy, "test", "scale test"),
    (Kind::MachineProfile, "test", "machines check"),
];

/// Commands that users of kubectl, gh and other tools try, each with the command that does the same here.
pub const PHRASES: &[(&str, &str)] = &[
    ("alerts ack", "triggers acknowledge"),
    ("api-resources", "explain"),
    ("api-versions", "version"),
    ("auth login", "login"),
    ("auth logout", "logout"),
    ("auth status", "whoami"),
    ("auth switch", "contexts use"),
    ("auth whoami", "whoami"),
    ("cluster-info", "status"),
    ("completion", "completions"),
    ("config current-context", "contexts current"),
    ("config delete-context", "contexts remove"),
    ("config get-contexts", "contexts list"),
    ("config set-context", "contexts set"),
    ("config use-context", "contexts use"),
    ("config view", "contexts list"),
    ("cordon host", "cordon"),
    ("cordon node", "cordon"),
    ("exec", "ssh --quote"),
    ("get history", "history"),
    ("get kinds", "explain"),
    ("get releases", "releases"),
    ("get status", "status"),
    ("hosts cordon", "cordon"),
    ("hosts uncordon", "uncordon"),
    ("ping", "test-connection"),
    ("ps", "runs list --state=running"),
    ("releases list", "releases"),
    ("rollout status", "wait"),
    ("tail", "logs --follow"),
    ("uncordon host", "uncordon"),
    ("uncordon node", "uncordon"),
];

/// What a command works on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Noun {
    /// A kind of configuration object.
    Kind(Kind),
    /// Something that rscaler records, such as runs. The string is the plural of the noun.
    Record(&'static str),
}

/// The command that a noun and a verb stand for.
#[derive(PartialEq, Debug)]
pub(super) enum Meaning {
    /// The command is these words, followed by the rest of the line.
    Words(Vec<String>),
    /// The command works on all kinds, and takes the noun as its first argument.
    ForAllKinds(&'static str),
    /// The command is these words, followed by the object as `KIND/NAME`.
    Elsewhere(&'static str),
}

impl Meaning {
    pub(super) fn words(&self) -> Vec<String> {
        match self {
            Meaning::Words(words) => words.clone(),
            Meaning::ForAllKinds(words) | Meaning::Elsewhere(words) => {
                words.split(' ').map(str::to_string).collect()
            }
        }
    }
}

/// The synonyms of a verb, with the main word first. Empty for other words.
pub(super) fn synonyms(word: &str) -> &'static [&'static str] {
    VERBS.iter().copied().find(|names| names.contains(&word)).unwrap_or_default()
}

/// Whether this verb is a command that takes a kind as its first argument.
pub(super) fn is_for_all_kinds(tree: &Command, verb: &str) -> bool {
    synonyms(verb).first() == Some(&verb) && tree.find_subcommand(verb).is_some_and(takes_kind)
}

fn takes_kind(command: &Command) -> bool {
    command.get_positionals().any(|argument| argument.get_id() == "kind")
}

impl Noun {
    pub fn all() -> impl Iterator<Item = Noun> {
        Kind::ALL.into_iter().map(Noun::Kind).chain(RECORDS.map(Noun::Record))
    }

    /// The noun with this name.
    pub(crate) fn of(word: &str) -> Option<Noun> {
        kind::of(word)
            .map(Noun::Kind)
            .or_else(|| RECORDS.map(Noun::Record).into_iter().find(|noun| noun.names().contains(&word)))
    }

    /// The singular, the plural, and then its other names.
    pub fn names(self) -> Vec<&'static str> {
        match self {
            Noun::Kind(kind) => kind::names(kind),
            Noun::Record(plural) => vec![plural.trim_end_matches('s'), plural],
        }
    }

    pub(crate) fn singular(self) -> &'static str {
        self.names()[0]
    }

    pub(crate) fn plural(self) -> &'static str {
        self.names()[1]
    }

    /// Returns the command that has the noun's own verbs as subcommands, or that lists the noun's items.
    pub(super) fn command(self, tree: &Command) -> Option<&Command> {
        match self {
            Noun::Record(plural) => tree.find_subcommand(plural),
            Noun::Kind(_) => {
                let mut named = self.names().into_iter().filter_map(|name| tree.find_subcommand(name));
                named.find(|command| command.has_subcommands())
            }
        }
    }

    /// The noun's own command of this name.
    pub(super) fn own_verb(self, tree: &Command, word: &str) -> Option<Meaning> {
        let command = self.command(tree)?;
        let verb = command.find_subcommand(word)?;
        Some(Meaning::Words(vec![command.get_name().to_string(), verb.get_name().to_string()]))
    }

    /// What a verb means for this noun. `has_name` says whether the line names one object.
    pub(super) fn meaning(self, tree: &Command, word: &str, has_name: bool) -> Option<Meaning> {
        if let Some(own) = self.own_verb(tree, word) {
            return Some(own);
        }
        let verb = synonyms(word).first().copied();
        if let Some((_, _, words)) = self.elsewhere().find(|(_, its, _)| *its == verb.unwrap_or(word)) {
            return Some(Meaning::Elsewhere(words));
        }
        let verb = verb?;
        // `users add` needs the options of `users create`.
        if verb == "create"
            && let Some(own) = self.own_verb(tree, verb)
        {
            return Some(own);
        }
        if is_for_all_kinds(tree, verb) && self.takes(verb) {
            return Some(Meaning::ForAllKinds(verb));
        }
        match verb {
            "list" => self.list(tree),
            "get" | "show" | "describe" if !has_name => self.list(tree),
            "show" if self.takes("describe") => {
                self.own_synonym(tree, verb).or(Some(Meaning::ForAllKinds("describe")))
            }
            "get" | "show" | "describe" => self.own_verb(tree, "show").or_else(|| self.list(tree)),
            "watch" if has_name => {
                self.own_synonym(tree, verb).or_else(|| self.watched(Meaning::ForAllKinds("get")))
            }
            "watch" => self.watched(self.list(tree)?),
            _ => self.own_synonym(tree, verb),
        }
    }

    /// The first of the noun's own verbs that is a synonym of `verb`.
    fn own_synonym(self, tree: &Command, verb: &str) -> Option<Meaning> {
        synonyms(verb).iter().find_map(|word| self.own_verb(tree, word))
    }

    /// The verbs of this noun, without synonyms.
    pub fn verbs(self, tree: &Command) -> Vec<String> {
        let own = self.command(tree).into_iter().flat_map(Command::get_subcommands);
        let own = own.map(|verb| verb.get_name().to_string());
        self.shared_verbs(tree).into_iter().map(|(verb, _)| verb.to_string()).chain(own).collect()
    }

    /// The verbs of this noun that are not subcommands of its own command.
    pub(super) fn shared_verbs(self, tree: &Command) -> Vec<(&'static str, Meaning)> {
        let mut verbs: Vec<&str> = VERBS.iter().map(|names| names[0]).collect();
        // `show` and `watch` are left out, because they only combine other verbs.
        verbs.retain(|verb| !["show", "watch"].contains(verb));
        verbs.extend(self.elsewhere().map(|(_, verb, _)| verb).filter(|verb| synonyms(verb).is_empty()));
        let meanings = verbs.into_iter().filter_map(|verb| Some((verb, self.meaning(tree, verb, true)?)));
        meanings.filter(|(_, meaning)| !is_own_command(meaning)).collect()
    }

    fn elsewhere(self) -> impl Iterator<Item = (Kind, &'static str, &'static str)> {
        VERBS_OF_OTHER_COMMANDS.into_iter().filter(move |(kind, _, _)| self == Noun::Kind(*kind))
    }

    /// Whether a command for all kinds can work on this noun.
    fn takes(self, verb: &str) -> bool {
        match (verb, self) {
            ("logs", _) => logs::SOURCES.contains(&self),
            ("enable" | "disable", Noun::Kind(kind)) => change::CAN_BE_DISABLED.contains(&kind),
            _ => matches!(self, Noun::Kind(_)),
        }
    }

    fn list(self, tree: &Command) -> Option<Meaning> {
        let own = self.own_verb(tree, "list");
        match (self, self.command(tree)) {
            (Noun::Kind(_), _) => own.or(Some(Meaning::ForAllKinds("get"))),
            (_, Some(command)) if !command.is_subcommand_required_set() => {
                Some(Meaning::Words(vec![command.get_name().to_string()]))
            }
            _ => own.or_else(|| self.own_verb(tree, "show")),
        }
    }

    fn watched(self, list: Meaning) -> Option<Meaning> {
        let mut words = list.words();
        if let Meaning::ForAllKinds(verb) = list {
            words.push(self.takes(verb).then(|| self.plural().to_string())?);
        }
        words.push("--watch".to_string());
        Some(Meaning::Words(words))
    }
}

fn is_own_command(meaning: &Meaning) -> bool {
    matches!(meaning, Meaning::Words(words) if words.len() > 1)
}
