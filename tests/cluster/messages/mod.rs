//! Messages reach mail servers, webhooks and Alertmanager.

pub(super) mod job_webhooks;
pub(super) mod mail;
pub(super) mod notifications;
pub(super) mod webhooks;
