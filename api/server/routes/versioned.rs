//! The rules for requests that depend on the feature level. [`super::frozen`] has their earlier versions.

use rscaler_access::caller::Caller;
use rscaler_command::{Change, Command};
use rscaler_documents::packs::Pack;
use rscaler_model::{Acknowledgement, Name, Object};
use rscaler_state::State;
use rscaler_types::{FieldError, Suggestion};

use super::packs::{admission, suggestions};
use super::resources::history::undo;
use super::samples::push::{self, PushedSample, Refused};
use super::samples::write;
use super::triggers;

rscaler_state::versioned_rules! {
    fn undo_command(state: &State, changes: Vec<Change>, uids: Vec<Option<u64>>) -> Command
        = |_, changes, uids| Command::Undo { changes, uids };
    fn when_dependent_rows_are_kept(state: &State) -> &'static str = |_| "for a day, if there is room";
    fn can_come_back(state: &State, name: &Name, object: &Object) -> bool = undo::can_come_back;
    fn check_sample(state: &State, sample: &PushedSample<'_>) -> Result<(), Refused> = push::check_sample;
    fn is_backlog(state: &State, oldest_ms: i64, now_ms: i64) -> bool = write::is_backlog;
    fn acknowledgement_for<'a>(
        state: &'a State, caller: &Caller, trigger: &Name
    ) -> Option<&'a Acknowledgement> = triggers::acknowledgement_for;
    fn admit(state: &State, change: &mut Change) -> Result<Option<String>, FieldError> = admission::admit;
    fn suggest(state: &State, caller: &Caller, cluster: &Name, packs: &[Pack]) -> Vec<Suggestion>
        = suggestions::suggest;
}
