//! Groups the changes that pass an address from one host to another, because the state recognizes a rename only if its changes are in one
//! log entry.

use std::collections::BTreeMap;

/// A change of a host, with the address that it frees and the one that it takes.
pub(super) struct Step<C, A> {
    pub(super) change: C,
    pub(super) frees: Option<A>,
    pub(super) takes: Option<A>,
}

/// Each group is a single change, a chain of renames, or a cycle of them.
pub(super) fn groups<C, A: Ord>(steps: Vec<Step<C, A>>) -> Vec<Vec<C>> {
    let mut freed_by = BTreeMap::new();
    let mut taken_by = BTreeMap::new();
    for (position, step) in steps.iter().enumerate() {
        freed_by.extend(step.frees.as_ref().map(|address| (address, position)));
        taken_by.extend(step.takes.as_ref().map(|address| (address, position)));
    }
    let mut group_of = vec![None; steps.len()];
    for first in 0..steps.len() {
        let mut linked = vec![first];
        while let Some(position) = linked.pop() {
            if group_of[position].is_none() {
                group_of[position] = Some(first);
                linked.extend(steps[position].frees.as_ref().and_then(|address| taken_by.get(address)));
                linked.extend(steps[position].takes.as_ref().and_then(|address| freed_by.get(address)));
            }
        }
    }
    let mut groups = BTreeMap::<Option<usize>, Vec<C>>::new();
    for (step, group) in steps.into_iter().zip(group_of) {
        groups.entry(group).or_default().push(step.change);
    }
    groups.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chains_and_cycles_stay_together() {
        let steps = [
            ("delete", Some(1), None),
            ("swap", Some(4), Some(5)),
            ("create", None, Some(2)),
            ("new", None, Some(3)),
            ("shift", Some(2), Some(1)),
            ("swap back", Some(5), Some(4)),
        ];
        let steps = steps.map(|(change, frees, takes)| Step { change, frees, takes });
        assert_eq!(
            groups(steps.into()),
            [vec!["delete", "create", "shift"], vec!["swap", "swap back"], vec!["new"]]
        );
    }
}
