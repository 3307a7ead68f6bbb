//! The audit log, its webhooks, and content rules. All calls need a tenant administrator.

use api_types::v1::PageQuery;
use api_types::v1::actors::EventList;
use api_types::v1::audit::EventsQuery;
use api_types::v1::audit_trail::{
    AuditExportQuery, AuditSettings, AuditVerification, AuditVerifyQuery, PatchAuditSettings,
};
use api_types::v1::content_rules::{ContentRule, ContentRuleList, CreateContentRule};
use api_types::v1::webhooks::{
    CreateWebhook, DeliveriesQuery, RetryWebhook, Webhook, WebhookDelivery, WebhookDeliveryList,
    WebhookList,
};
use serde::Serialize;

use crate::call::Call;
use crate::error::CallError;
use crate::{Client, Download};

fn events_call(filter: &EventsQuery, more: &AuditExportQuery) -> Call {
    #[derive(Serialize)]
    struct Both<'a> {
        #[serde(flatten)]
        filter: &'a EventsQuery,
        #[serde(flatten)]
        more: &'a AuditExportQuery,
    }
    Call::get(&["enterprise", "audit", "events"]).query(&Both { filter, more })
}

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Returns a page of audit events, newest first. `more.format` must be `None`.
    pub async fn audit_events(
        &self,
        filter: &EventsQuery,
        more: &AuditExportQuery,
    ) -> Result<EventList, CallError> {
        self.ask(events_call(filter, more)).await
    }

    /// Starts an export in `more.format`.
    pub async fn export_audit_events(
        &self,
        filter: &EventsQuery,
        more: &AuditExportQuery,
    ) -> Result<Download, CallError> {
        Ok(Download::new(self, self.send(events_call(filter, more)).await?))
    }

    /// Verifies one stretch of the audit log's hash chain.
    pub async fn verify_audit_log(
        &self,
        from: &AuditVerifyQuery,
    ) -> Result<AuditVerification, CallError> {
        self.ask(Call::get(&["enterprise", "audit", "verify"]).query(from)).await
    }

    /// Changes the audit settings and returns them. An empty patch changes nothing.
    pub async fn update_audit_settings(
        &self,
        patch: &PatchAuditSettings,
    ) -> Result<AuditSettings, CallError> {
        self.ask(Call::patch(&["enterprise", "audit", "settings"]).json(patch)?).await
    }

    /// Lists all webhooks and SIEM sinks.
    pub async fn webhooks(&self) -> Result<Vec<Webhook>, CallError> {
        let call = |page: PageQuery| Call::get(&["webhooks"]).query(&page);
        self.all_pages(call, |page: WebhookList| (page.webhooks, page.total)).await
    }

    pub async fn create_webhook(&self, webhook: &CreateWebhook) -> Result<Webhook, CallError> {
        self.ask(Call::post(&["webhooks"]).json(webhook)?).await
    }

    pub async fn delete_webhook(&self, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["webhooks", id])).await
    }

    /// Has the server send a test event, and returns the result.
    pub async fn test_webhook(&self, id: &str) -> Result<WebhookDelivery, CallError> {
        self.ask(Call::post(&["webhooks", id, "test"]).unkeyed()).await
    }

    pub async fn retry_webhook(&self, id: &str, retry: RetryWebhook) -> Result<Webhook, CallError> {
        self.ask(Call::post(&["webhooks", id, "retry"]).json(&retry)?).await
    }

    /// Returns a page of a webhook's delivery log, newest first.
    pub async fn webhook_deliveries(
        &self,
        id: &str,
        page: PageQuery,
    ) -> Result<WebhookDeliveryList, CallError> {
        self.ask(Call::get(&["webhooks", id, "deliveries"]).query(&page)).await
    }

    /// Lists the last attempt for each of a webhook's set-aside events, newest event first.
    pub async fn set_aside_events(&self, id: &str) -> Result<Vec<WebhookDelivery>, CallError> {
        #[derive(Serialize)]
        struct Both {
            #[serde(flatten)]
            page: PageQuery,
            #[serde(flatten)]
            filter: DeliveriesQuery,
        }
        let filter = DeliveriesQuery { set_aside: Some(true) };
        let call = |page| Call::get(&["webhooks", id, "deliveries"]).query(&Both { page, filter });
        self.all_pages(call, |page: WebhookDeliveryList| (page.deliveries, page.total)).await
    }

    /// Lists all content rules.
    pub async fn content_rules(&self) -> Result<Vec<ContentRule>, CallError> {
        let call = |page: PageQuery| Call::get(&["enterprise", "dlp", "rules"]).query(&page);
        self.all_pages(call, |page: ContentRuleList| (page.rules, page.total)).await
    }

    pub async fn create_content_rule(
        &self,
        rule: &CreateContentRule,
    ) -> Result<ContentRule, CallError> {
        self.ask(Call::post(&["enterprise", "dlp", "rules"]).json(rule)?).await
    }

    pub async fn delete_content_rule(&self, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["enterprise", "dlp", "rules", id])).await
    }
}
