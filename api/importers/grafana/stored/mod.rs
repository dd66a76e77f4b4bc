//! Fits a converted dashboard to the stored series, and tries its queries.

mod choices;
mod exported;
pub(crate) mod jobs;
mod trial;

use std::collections::BTreeSet;

use rscaler_labels::{Matcher, NAME};
use rscaler_promql::{Error, Query, Value};
use rscaler_types::{Dashboard, JobOffer, LeftOut};

pub(crate) use self::exported::read_exported_labels;

/// The stored series that the person who imports may read.
pub trait Store {
    /// Returns the values of a label among the recent series that match, or `None` if there are too many or the time is up.
    fn label_values(&self, matchers: &[Matcher], label: &str) -> Option<BTreeSet<String>>;

    /// Evaluates a query at the current time.
    ///
    /// # Errors
    /// The query can't be evaluated.
    fn evaluate(&self, query: &Query) -> Result<Value, Error>;
}

/// Whether any series matches. `None` if the store can't answer.
fn has_series(store: &dyn Store, matchers: &[Matcher]) -> Option<bool> {
    Some(!store.label_values(matchers, NAME)?.is_empty())
}

/// The result of checking a dashboard against the stored series.
#[derive(Default)]
pub(crate) struct SampleCheck {
    pub(crate) jobs: Vec<JobOffer>,
    pub(crate) without_samples: Vec<LeftOut>,
}

/// Finds the jobs to offer, and the panels that lack series even with these jobs. A variable whose first value would leave most
/// panels empty gets a better default.
pub(crate) fn check(dashboard: &mut Dashboard, store: &dyn Store) -> SampleCheck {
    let offers = jobs::offers(dashboard, store);
    let mut opened = dashboard.clone();
    for offer in &offers {
        if let Some(stored) = &offer.stored {
            jobs::replace(&mut opened, &offer.asked, stored);
        }
    }
    let choices = choices::Choices::at_opening(&opened, store);
    for variable in &mut dashboard.variables {
        variable.default.extend(choices.better_default(&variable.name));
    }
    SampleCheck { jobs: offers, without_samples: trial::run(&opened, &choices, store) }
}

#[cfg(test)]
mod stored_test;
