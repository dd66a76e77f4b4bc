use super::super::config::Draft;
use rscaler_model::{CounterSource, Kind, Name, RemoteStore, Spec, ValidationErrors};

pub(super) fn check(draft: &Draft<'_>, store: &RemoteStore, errors: &mut ValidationErrors) {
    let is_too_many = draft.of_kind(Kind::RemoteStore).nth(RemoteStore::COUNT_MAX).is_some();
    errors.require(!is_too_many, "/name", "there may be four remote stores");
    for (position, counter) in store.counters.iter().enumerate() {
        let why = "only counters of the types linux, jvm, scrape and remote-write, and scripts with `parse: metrics`, can be forwarded";
        errors.require(can_be_forwarded(draft, counter), &format!("/counters/{position}"), why);
    }
}

/// Whether a counter's samples can be forwarded to a remote store. Also true if there is no such counter, which is a different error.
pub(crate) fn can_be_forwarded(draft: &Draft<'_>, counter: &Name) -> bool {
    let Some(Spec::Counter(counter)) = draft.spec(Kind::Counter, counter) else { return true };
    counter.is_labelled() && !matches!(counter.source, CounterSource::Peers(_) | CounterSource::Record(_))
}
