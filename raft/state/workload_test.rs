//! The work of a command is bounded.

use std::collections::BTreeSet;
use std::mem::discriminant;

use crate::workload::{Fleet, apply_all, rows_max};
use rscaler_command::Command;
use rscaler_util::work::count_rows;

#[test]
#[ignore = "slow"]
fn no_command_touches_more_rows_than_its_bound() {
    let fleet = Fleet { nodes: 200, counters: 40 };
    let mut missing: Vec<Command> = rscaler_command::testing::commands();
    let mut over = BTreeSet::new();
    apply_all(fleet, &mut |what, command, apply| {
        missing.retain(|other| discriminant(other) != discriminant(command));
        let ((), rows) = count_rows(apply);
        let max = rows_max(command, fleet);
        if rows > max {
            over.insert(format!("{what}: {rows} rows, and {max} are allowed"));
        }
    });
    assert_eq!(over, BTreeSet::new());
    assert_eq!(missing, [], "every command is applied at its worst");
}
