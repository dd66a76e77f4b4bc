//! Only evidence ends an alert. This finds the alerts that have lost their result without any.

use std::collections::BTreeMap;

use rscaler_handle::Handle;
use rscaler_labels::Labels;
use rscaler_model::{Expression, Kind, Name, Phase, Timestamp, alerts_counter};
use rscaler_promql::Inputs;
use rscaler_querier::Querier;
use rscaler_querier::evidence::Vanished;
use rscaler_rules::Rule;
use rscaler_state::{ActiveAlert, State};

/// One evaluation of a trigger.
pub(super) struct Evidence<'a> {
    pub(super) handle: &'a Handle,
    pub(super) querier: &'a Querier,
    pub(super) name: &'a Name,
    pub(super) expression: &'a Expression,
    pub(super) rule: &'a Rule,
    pub(super) at: Timestamp,
}

impl Evidence<'_> {
    /// Those of the alerts without a result that stay, by their ids, each with the time at which it was last measured.
    pub(super) fn find_unmeasured(
        &self,
        gone: &BTreeMap<u64, ActiveAlert>,
        has_no_results: bool,
    ) -> Result<BTreeMap<u64, Timestamp>, String> {
        let mut firing: Vec<_> = gone.iter().filter(|(_, it)| it.phase.is_active()).collect();
        if firing.is_empty() {
            return Ok(BTreeMap::new());
        }
        let (evaluated, edited, is_first, may_mark) = self.handle.read(|state| {
            firing.retain(|(_, it)| self.is_still_watched(state, it));
            let edited = state.object(Kind::Trigger, self.name).map_or(self.at, |it| it.meta.updated);
            (self.last_evaluation(state), edited, !state.has_evaluated(self.name), state.has_incidents())
        });
        let seen = |active: &ActiveAlert| match active.phase {
            // Without a mark, nothing says since when it has been kept.
            Phase::Firing { held_since, .. } if !may_mark => held_since,
            Phase::Recovering { from, .. } => from - self.expression.interval,
            _ => active.alert.unmeasured_since.or(evaluated).or(active.phase.since()).unwrap_or(self.at),
        };
        let vanished = |(_, active): &(&u64, &ActiveAlert)| Vanished {
            labels: Labels::new(active.alert.labels.iter().map(|(name, it)| (name.as_str(), it.as_str()))),
            seen_ms: seen(active).0,
        };
        let inputs = self.rule.inputs();
        let vanished: Vec<Vanished> = firing.iter().map(vanished).collect();
        let is_unmeasured =
            self.querier.find_unmeasured(&inputs, (self.at.0, 0), &vanished).map_err(|it| it.to_string())?;
        // An alert that an edit has left without its series is marked with the very time of that edit.
        let may_be_lost =
            |active: &ActiveAlert| is_first || seen(active) == edited || !may_mark && seen(active) < edited;
        let is_blind = has_no_results
            && firing.iter().any(|(_, active)| may_be_lost(active))
            && self.matches_nothing(&inputs)?;
        let kept = firing.into_iter().zip(is_unmeasured).filter_map(|((id, active), is_unmeasured)| {
            let since =
                is_unmeasured.then(|| seen(active)).or((is_blind && may_be_lost(active)).then_some(edited));
            Some((*id, since?))
        });
        Ok(kept.collect())
    }

    fn matches_nothing(&self, inputs: &Inputs) -> Result<bool, String> {
        let lacks_input = self.querier.lacks_input(inputs, self.at.0).map_err(|it| it.to_string())?;
        Ok(lacks_input || self.rule.joins_nothing(self.querier, self.at.0, &self.querier.options()))
    }

    /// False if the host or the cluster of an alert was removed, or is no longer among the trigger's.
    fn is_still_watched(&self, state: &State, ActiveAlert { alert, .. }: &ActiveAlert) -> bool {
        let is_covered = |cluster: &Name| self.expression.clusters.iter().any(|it| it.covers(cluster));
        alert.cluster.iter().all(|it| is_covered(it) && state.object(Kind::Cluster, it).is_some())
            && alert.node.iter().all(|node| state.node(node).map(|it| &it.cluster) == alert.cluster.as_ref())
    }

    /// Each evaluation stores the metric `ALERTS`. After a pause of the control plane, the last may be long ago.
    fn last_evaluation(&self, state: &State) -> Option<Timestamp> {
        let store = state.series();
        let times =
            store.of_counter(&alerts_counter(self.name)).into_iter().filter_map(|id| store.live_at(id));
        times.max().map(|last| (Timestamp(last) + self.expression.rule.offset).min(self.at))
    }
}
