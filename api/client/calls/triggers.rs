//! Triggers: their state, a run by hand, and a test against stored samples.

use super::objects::object_path;
use crate::{Call, Client, Error, ITEMS_MAX};
use rscaler_types::{
    Acknowledge, Alert, DeliveryIssue, ExecuteTrigger, Incident, IncidentSummary, Issue, Kind, RunStarted,
    TestAction, TestTrigger, TriggerState, TriggerTest,
};

impl Client {
    /// The state of every trigger.
    pub async fn trigger_states(&self) -> Result<Vec<TriggerState>, Error> {
        self.read_list(Call::get("/api/v1/trigger-states"), ITEMS_MAX).await
    }

    /// The state of a trigger, with everything that it watches.
    pub async fn trigger_state(&self, name: &str) -> Result<TriggerState, Error> {
        self.fetch(Call::get(format!("{}/state", object_path(Kind::Trigger, name)))).await
    }

    /// The alerts that fire or are pending: those of one trigger, or those with certain labels.
    pub async fn alerts(&self, trigger: Option<&str>, selector: Option<&str>) -> Result<Vec<Alert>, Error> {
        let call = Call::get("/api/v1/alerts")
            .filter(&serde_json::json!({"trigger": trigger, "selector": selector}))?;
        self.read_list(call, ITEMS_MAX).await
    }

    /// Runs the steps of a trigger now.
    pub async fn execute_trigger(&self, name: &str, request: &ExecuteTrigger) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/execute", object_path(Kind::Trigger, name))).json(request)?).await
    }

    /// Acknowledges a trigger's alerts, which tells others that the caller is handling them.
    pub async fn acknowledge(&self, name: &str, request: &Acknowledge) -> Result<TriggerState, Error> {
        self.fetch(Call::post(format!("{}/acknowledge", object_path(Kind::Trigger, name))).json(request)?)
            .await
    }

    /// The open incidents, worst first. `filter` has the parameters of the route.
    pub async fn incidents(&self, filter: &serde_json::Value) -> Result<Vec<Incident>, Error> {
        self.read_list(Call::get("/api/v1/incidents").filter(filter)?, ITEMS_MAX).await
    }

    /// An incident with its timeline.
    pub async fn incident(&self, id: u64) -> Result<Incident, Error> {
        self.fetch(Call::get(format!("/api/v1/incidents/{id}"))).await
    }

    /// Acknowledges an incident, which tells others that the caller is handling it.
    pub async fn acknowledge_incident(&self, id: u64, request: &Acknowledge) -> Result<Incident, Error> {
        self.fetch(Call::post(format!("/api/v1/incidents/{id}/acknowledge")).json(request)?).await
    }

    /// Ends an incident and its alerts.
    pub async fn close_incident(&self, id: u64, request: &Acknowledge) -> Result<Incident, Error> {
        self.fetch(Call::post(format!("/api/v1/incidents/{id}/close")).json(request)?).await
    }

    /// Returns the current problems, the standing advice, and the checks that found no problem.
    pub async fn issues(&self) -> Result<Vec<Issue>, Error> {
        self.read_list(Call::get("/api/v1/troubles").filter(&serde_json::json!({"all": "true"}))?, ITEMS_MAX)
            .await
    }

    /// Returns the actions whose messages can't be delivered.
    pub async fn delivery_issues(&self) -> Result<Vec<DeliveryIssue>, Error> {
        self.read_list(Call::get("/api/v1/delivery-troubles"), ITEMS_MAX).await
    }

    /// Sends a test message with an action.
    pub async fn test_action(&self, name: &str, request: &TestAction) -> Result<RunStarted, Error> {
        self.fetch(Call::post(format!("{}/test", object_path(Kind::Action, name))).json(request)?).await
    }

    /// Replays stored samples and reports when a trigger would have fired.
    pub async fn test_trigger(&self, name: &str, request: &TestTrigger) -> Result<TriggerTest, Error> {
        self.fetch(Call::post(format!("{}/test", object_path(Kind::Trigger, name))).json(request)?).await
    }

    /// How many incidents each trigger had. `filter` is as for [`Client::incidents`].
    pub async fn incident_summary(&self, filter: &serde_json::Value) -> Result<IncidentSummary, Error> {
        self.fetch(Call::get("/api/v1/incident-summary").filter(filter)?).await
    }
}
