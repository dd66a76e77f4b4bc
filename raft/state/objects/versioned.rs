//! The rules for objects that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::collections::BTreeMap;

use super::{config, deletion_delay, dependent_rows, pending_deletions, validate};
use crate::State;
use crate::identity::changes::{self, HostChanges};
use crate::identity::mutes;
use crate::preview::Preview;
use rscaler_model::{Action, Kind, Name, Origin, SeriesId, Settings, Spec, ValidationErrors};

crate::versioned_rules! {
    fn keep_dependent_rows(state: &mut State, origin: &Origin, preview: &Preview, departures: BTreeMap<Name, Vec<u64>>)
        -> HostChanges = keep_for_undo_and_return;
    fn keep_secrets(state: &mut State, preview: &Preview) = dependent_rows::keep_secrets;
    fn goes_with_host(state: &State, spec: &Spec) -> bool = mutes::goes_with_host;
    fn delay_deletions(state: &mut State, origin: &Origin, wanted: &Settings)
        = deletion_delay::delay_deletions;
    fn record_changes(state: &mut State, origin: &Origin, preview: &Preview) = config::record_changes;
    fn delete_series(state: &mut State, kind: Kind, name: &Name, max: usize) -> Vec<SeriesId>
        = pending_deletions::delete_series;
    fn series_to_delete(state: &State, kind: Kind, name: &Name) -> usize
        = pending_deletions::series_to_delete;
    fn check_content(state: &State, spec: &Spec, errors: &mut ValidationErrors) = validate::check_content;
    fn affects_steps(state: &State, before: &Action, after: &Action) -> bool = validate::steps::affects_steps;
}

fn keep_for_undo_and_return(
    state: &mut State,
    origin: &Origin,
    preview: &Preview,
    departures: BTreeMap<Name, Vec<u64>>,
) -> HostChanges {
    dependent_rows::keep_dependent_rows(state, preview, departures);
    changes::note_departures(state, origin, preview)
}
