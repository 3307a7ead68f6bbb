//! The audit log, hash-chained per tenant so that tampering shows, and the stored outcomes that
//! make retries idempotent.

use node_base::{EventId, LinkId, Sha256, TenantId, Timestamp, UserId, feature};
use serde::{Deserialize, Serialize};

use super::tables;
use crate::format::{Encoded, Format, FormatError, Initial, Upgrade, Upgraded};

tables! {
    /// By the tenant's own count of events.
    Events(110, "events"): (TenantId, u64) => Event, in Upgraded<Event>,
        owner Tenant, tenant_archive Exported, expires Swept(AuditEvents);
    Chains(111, "chains"): (TenantId,) => Chain, owner Tenant, tenant_archive Exported;
    Outcomes(112, "outcomes"): (TenantId, UserId, String) => StoredOutcome,
        owner Tenant, tenant_archive Omitted;
    OutcomesByAge(113, "outcomes_by_age"): (Timestamp, TenantId, UserId, String) => (),
        owner Row(|key, ()| key.1), tenant_archive Omitted, expires Swept(Outcomes) from Outcomes;
    /// The HTTP response, if the outcome alone cannot reproduce it. Deleted with the outcome.
    SavedResponses(114, "answers"): (TenantId, UserId, String) => SavedResponse,
        owner Tenant, tenant_archive Omitted, where child_of Outcomes[0, 1, 2];
    /// The last event that has expired, from which the chain continues.
    ChainStarts(213, "chain_starts"): (TenantId,) => Chain, owner Tenant, tenant_archive Exported;
    AuditPolicies(214, "audit_policies"): (TenantId,) => AuditPolicy,
        owner Tenant, tenant_archive Exported;
    /// The id of each node's latest batch of buffered events.
    AuditBatches(215, "audit_batches"): (u64,) => u128, owner Cluster, tenant_archive Omitted;
}

/// What a tenant records, and for how long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditPolicy {
    /// `None` keeps events forever.
    pub retention_days: Option<u32>,
    /// Whether downloads and previews are recorded.
    pub records_reads: bool,
}

impl Default for AuditPolicy {
    fn default() -> Self {
        Self { retention_days: None, records_reads: true }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Category {
    Authentication,
    Authorization,
    FileAccess,
    FileModification,
    Sharing,
    Admin,
    Security,
    Compliance,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Severity {
    Info,
    Warning,
    Critical,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    pub id: EventId,
    pub at: Timestamp,
    pub category: Category,
    pub severity: Severity,
    /// Such as `share.member_added`.
    pub action: String,
    pub user: Option<UserId>,
    pub service_account: Option<String>,
    /// The text of an id.
    pub resource: Option<String>,
    pub ip: Option<String>,
    pub user_agent: Option<String>,
    pub payload: Vec<(String, String)>,
    /// BLAKE3 of the event before and of this one without this field.
    pub chain: [u8; 32],
    pub actor: EventActor,
}

/// The kind of party that caused an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventActor {
    /// A node: maintenance, the built-in issuer, or an operator's command.
    Node,
    /// The event's user.
    User,
    /// A visitor of this link. The event's user is the link's creator.
    Link(LinkId),
    /// The system service of this name.
    System(String),
}

/// Version 1 of [`Event`]. Frozen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventV1 {
    id: EventId,
    at: Timestamp,
    category: Category,
    severity: Severity,
    action: String,
    user: Option<UserId>,
    service_account: Option<String>,
    resource: Option<String>,
    ip: Option<String>,
    user_agent: Option<String>,
    payload: Vec<(String, String)>,
    chain: [u8; 32],
}

impl EventActor {
    /// Returns the actor that version 1 implies.
    fn implied(user: Option<UserId>) -> Self {
        if user.is_some() { Self::User } else { Self::Node }
    }
}

impl Upgrade for Event {
    type Previous = Initial<EventV1>;
    const LEVEL: u32 = feature::AUDIT_ACTORS;

    fn upgrade(old: EventV1) -> Self {
        Self {
            id: old.id,
            at: old.at,
            category: old.category,
            severity: old.severity,
            action: old.action,
            user: old.user,
            service_account: old.service_account,
            resource: old.resource,
            ip: old.ip,
            user_agent: old.user_agent,
            payload: old.payload,
            chain: old.chain,
            actor: EventActor::implied(old.user),
        }
    }

    fn encode_downgraded(&self) -> Option<Result<Encoded, FormatError>> {
        (self.actor == EventActor::implied(self.user)).then(|| {
            let mut encoded = Initial::encode(self)?;
            // An implied actor takes one byte, and version 1 is everything before it.
            encoded.bytes.pop();
            Ok(encoded)
        })
    }

    fn downgrade(&self) -> Option<EventV1> {
        let new = (self.actor == EventActor::implied(self.user)).then(|| self.clone())?;
        Some(EventV1 {
            id: new.id,
            at: new.at,
            category: new.category,
            severity: new.severity,
            action: new.action,
            user: new.user,
            service_account: new.service_account,
            resource: new.resource,
            ip: new.ip,
            user_agent: new.user_agent,
            payload: new.payload,
            chain: new.chain,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Chain {
    pub count: u64,
    pub head: [u8; 32],
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredOutcome {
    /// Of the request's body: the same key with another body is refused.
    pub body: Sha256,
    pub at: Timestamp,
    /// An encoded [`crate::Outcome`].
    pub outcome: Vec<u8>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedResponse {
    /// Equals [`StoredOutcome::body`].
    pub request: Sha256,
    pub status: u16,
    pub etag: Option<String>,
    /// JSON or empty, and limited in size.
    pub body: Vec<u8>,
}
