//! The plans for a receiver that accepts nothing.

use rscaler_command::plans::{DeliveryChange, Operation, Plan, PlannedChange};

use super::*;

const RECEIVERS: usize = 8;
const TRIGGERS_MAX: usize = 4;

impl Workload<'_> {
    /// Each message is about an incident on each node, and one plan withdraws them all.
    pub(super) fn withdraw_messages(&mut self) {
        self.driver = Driver::with_peers(3);
        self.build();
        let receivers: Vec<Name> = (0..RECEIVERS).map(|number| name(&format!("tell{number}"))).collect();
        self.configure(
            "receivers",
            receivers.iter().map(|receiver| put(receiver.as_str(), webhook())).collect(),
        );
        for counter in 0..self.fleet.counters.min(TRIGGERS_MAX) {
            let counter_name = self.counter(counter);
            let spec = trigger(|trigger| {
                trigger.conditions_mut().when[0].counter = name(&counter_name);
                trigger.per = Per::Node;
                trigger.steps = Vec::new();
                trigger.notify = Notify { to: Some(receivers.clone()), ..Notify::default() };
            });
            self.configure("a trigger gets receivers", vec![put(&counter_name, spec)]);
            self.push("samples that notify", counter, self.fleet.nodes, 9.0);
            self.tick("a tick composes messages", 1000);
        }
        // Without a session, no message is in flight.
        for (peer, epoch) in std::mem::take(&mut self.driver.alive) {
            self.apply("a peer stops", Command::CloseSession { peer, epoch, draining: false }).unwrap();
        }
        assert!(self.driver.state.runs.open().len() >= RECEIVERS);
        for _ in 0..self.driver.state.runs.open().len() {
            let runs = self.driver.state.runs.open().iter().rev();
            let changes = runs.map(|run| DeliveryChange::Withdraw(*run, "why".to_string())).collect();
            self.plan_deliveries("a plan withdraws messages", changes);
        }
        assert!(self.driver.state.runs.open().is_empty());
        let threads =
            crate::observe_receivers(&self.driver.state).into_iter().flat_map(|receiver| receiver.unsent);
        self.plan_deliveries(
            "a plan sends messages anew",
            threads.map(|thread| DeliveryChange::Send(thread.id)).collect(),
        );
        self.tick("a tick composes messages anew", 1000);
    }

    fn plan_deliveries(&mut self, what: &str, changes: Vec<DeliveryChange>) {
        let operations = changes.into_iter().take(Plan::CHANGES_MAX).map(Operation::Delivery);
        let changes = operations.map(|operation| PlannedChange { premises: Vec::new(), operation }).collect();
        let planner = name("deliveries");
        let term = self.driver.state.globals.tick_term;
        let revision = crate::plans::next_revision(&self.driver.state, &planner, term).unwrap();
        self.apply(what, Command::Plan(Plan { planner, term, revision, changes })).unwrap();
    }
}
