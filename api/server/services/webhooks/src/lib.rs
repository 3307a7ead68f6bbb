//! Delivers audit events to webhooks and SIEM sinks.
//!
//! One job serves all destinations, each in rounds of its own: it reads the events that are due,
//! sends them, and commits the results with the new cursor. A round that is cut off is repeated, so
//! delivery is at least once.
//!
//! Never here: Raft or the chunk store directly, or HTTP routes.

mod actions;
mod admin;
mod elastic;
mod failure;
mod format;
mod send;
mod sink;
mod worker;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use api_egress::{EgressClient, EgressPolicy, Url};
use api_ops::Ops;
use api_ops::meta::table::audit::Event;
use api_ops::secrets::Secrets;
use api_types::v1::actors::AttributedEvent;
use node_base::TenantId;

pub use actions::selects_action;
pub use admin::WebhookChange;
pub use format::delivery_id;

/// Converts a stored event and its number to the JSON type of the API.
pub type PresentEvent = fn(TenantId, u64, Event) -> AttributedEvent;

/// Manages destinations, and is the worker of the job that delivers to them. Cheap to clone.
#[derive(Clone)]
pub struct Webhooks(Arc<Shared>);

struct Shared {
    ops: Ops,
    secrets: Secrets,
    client: EgressClient,
    /// Clients that trust a destination's own certificates, by their PEM text.
    trusting: Mutex<BTreeMap<String, EgressClient>>,
    /// The name of this service in syslog and Splunk.
    host: String,
    present: PresentEvent,
}

impl Webhooks {
    pub fn new(
        ops: Ops,
        secrets: Secrets,
        policy: EgressPolicy,
        public_url: &str,
        present: PresentEvent,
    ) -> Self {
        let url = Url::parse(public_url).ok();
        let host = url.as_ref().and_then(Url::host_str).unwrap_or("-");
        let (host, client) = (host.trim_matches(['[', ']']).to_owned(), EgressClient::new(policy));
        Self(Arc::new(Shared { ops, secrets, client, trusting: Mutex::default(), host, present }))
    }
}
