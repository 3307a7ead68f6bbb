//! Creating, changing and testing destinations.

use api_egress::{ClientIdentity, EgressError, TrustedRoots};
use api_ops::meta::Refusal;
use api_ops::meta::command::webhook::{Create, LogTest, Update};
use api_ops::meta::outcome::Invalid;
use api_ops::meta::query::webhook::{self, WebhookState};
use api_ops::meta::table::audit::{Category, Event, EventActor, Severity};
use api_ops::meta::table::webhook::{Attempt, Webhook, WebhookKind};
use api_ops::{Call, OpError};
use node_base::{Duration, Timestamp, WebhookId, limits};

use crate::Webhooks;
use crate::send::{Details, SECRET_PURPOSE, parse_url};

const SECRET_BYTES_MAX: usize = 4_096;
/// A syslog client's certificate chain and key.
const IDENTITY_BYTES_MAX: usize = 32 << 10;
/// How long saving a URL waits for DNS. Every delivery checks the address again.
const RESOLVE_WAIT: Duration = Duration::from_secs(3);

/// The fields to set. `None` keeps a field's value.
#[derive(Clone, Default)]
pub struct WebhookChange {
    pub name: Option<String>,
    pub url: Option<String>,
    pub secret: Option<Option<String>>,
    pub ca_certificate: Option<Option<String>>,
    pub events: Option<Vec<String>>,
    pub is_enabled: Option<bool>,
}

fn invalid(field: &str, rule: impl ToString) -> OpError {
    Refusal::invalid(field, Invalid::Rule(rule.to_string())).into()
}

impl Webhooks {
    /// Returns a destination of the caller's tenant.
    ///
    /// # Errors
    /// If the caller is no administrator, or there is no such destination.
    pub async fn get(&self, call: &Call, id: WebhookId) -> Result<Box<WebhookState>, OpError> {
        self.0
            .ops
            .query(call, move |tables, viewer| webhook::get(tables, viewer, id).map(Box::new))
            .await
    }

    /// Creates a destination. Without `events` it receives all events.
    ///
    /// # Errors
    /// If the caller is no administrator, or a field is invalid or forbidden.
    pub async fn create(
        &self,
        call: &Call,
        kind: WebhookKind,
        change: WebhookChange,
    ) -> Result<WebhookId, OpError> {
        // Only an administrator may make the node resolve a name.
        self.0.ops.query(call, webhook::list).await?;
        let mut row = Box::new(Webhook {
            name: String::new(),
            kind,
            url: String::new(),
            secret: None,
            ca_certificate: None,
            events: vec!["*".to_owned()],
            is_enabled: true,
            created_at: Timestamp::default(),
            updated_at: Timestamp::default(),
        });
        Box::pin(self.change(call, &mut row, change)).await?;
        self.0.ops.propose(call, Create { row }).await
    }

    /// Changes a destination, which also makes its retries due.
    ///
    /// # Errors
    /// As [`Self::create`]. `PreconditionFailed` if another request changed it meanwhile.
    pub async fn update(
        &self,
        call: &Call,
        id: WebhookId,
        change: WebhookChange,
    ) -> Result<(), OpError> {
        let state = self.get(call, id).await?;
        let (base, mut row) = (state.mark, Box::new(state.row));
        Box::pin(self.change(call, &mut row, change)).await?;
        self.0.ops.propose(call, Update { id, base, row }).await
    }

    /// Sends the event `webhook.test` from this node, and adds the attempt to the delivery log.
    ///
    /// # Errors
    /// As [`Self::get`], or while deliveries are paused. A failed attempt is no error.
    pub async fn test(&self, call: &Call, id: WebhookId) -> Result<Attempt, OpError> {
        let (state, world) = (self.get(call, id).await?, &self.0.ops.world);
        if state.is_paused {
            return Err(Refusal::SourceInactive.into());
        }
        let integration = webhook::integration(&state.row);
        if self.0.ops.backup().paused().await?.contains(&integration) {
            return Err(invalid("id", integration.paused_message()));
        }
        let event = Event {
            id: world.id_seed().nth(0),
            at: world.wall(),
            category: Category::Admin,
            severity: Severity::Info,
            action: "webhook.test".to_owned(),
            user: Some(call.user()),
            service_account: None,
            resource: Some(id.to_string()),
            ip: None,
            user_agent: None,
            payload: Vec::new(),
            chain: [0; 32],
            actor: EventActor::User,
        };
        let (key, events) = ((call.tenant(), id), [(0, event)]);
        Box::pin(self.create_default_index(key, &state.row)).await;
        let (attempt, _) =
            Box::pin(self.attempt(key, &state.row, &events, Details::Included)).await;
        let log = LogTest { id, attempt: attempt.clone() };
        self.0.ops.propose(&Call::new(call.actor.clone()), log).await?;
        Ok(attempt)
    }

    async fn change(
        &self,
        call: &Call,
        row: &mut Webhook,
        change: WebhookChange,
    ) -> Result<(), OpError> {
        if let Some(text) = change.url {
            self.change_url(row, text.trim(), change.secret.is_some()).await?;
        }
        match change.secret {
            Some(Some(secret)) => {
                check_secret(row.kind, &secret)?;
                let secret = if row.kind.is_sink() { secret.trim() } else { secret.as_str() };
                row.secret =
                    Some(self.0.secrets.seal(call.tenant(), SECRET_PURPOSE, secret).await?);
            }
            Some(None) => row.secret = None,
            None => {}
        }
        if row.secret.is_none() && matches!(row.kind, WebhookKind::Webhook | WebhookKind::SplunkHec)
        {
            return Err(invalid("secret", "is required for this type"));
        }
        if let Some(pem) = change.ca_certificate {
            if pem.as_deref().is_some_and(|pem| TrustedRoots::parse(pem).is_none()) {
                let rule = "must be a certificate in PEM format, from -----BEGIN CERTIFICATE-----";
                return Err(invalid("ca_certificate", rule));
            }
            row.ca_certificate = pem;
        }
        if let Some(name) = change.name {
            row.name = name;
        }
        if let Some(events) = change.events {
            row.events = events;
        }
        row.is_enabled = change.is_enabled.unwrap_or(row.is_enabled);
        Ok(())
    }

    async fn change_url(
        &self,
        row: &mut Webhook,
        text: &str,
        has_new_secret: bool,
    ) -> Result<(), OpError> {
        if text == row.url && !text.is_empty() {
            return Ok(());
        }
        let url = parse_url(row.kind, text).map_err(|rule| invalid("url", rule))?;
        match self.0.ops.world.within(RESOLVE_WAIT, self.0.client.resolve(&url)).await {
            Ok(Err(EgressError::InvalidUrl(rule))) => return Err(invalid("url", rule)),
            Ok(Err(error @ EgressError::Forbidden(_))) => return Err(invalid("url", error)),
            // The receiver may not exist yet.
            Ok(_) | Err(_) => {}
        }
        // A sink sends its token, so a new server would learn a token that cannot be read back.
        let is_moved = parse_url(row.kind, &row.url).is_ok_and(|old| old.origin() != url.origin());
        if is_moved && row.kind.is_sink() && row.secret.is_some() && !has_new_secret {
            return Err(invalid("secret", "must be entered again for another server"));
        }
        if row.name.is_empty() {
            let host = url.host_str().unwrap_or_default();
            row.name = host[..host.floor_char_boundary(limits::DISPLAY_NAME_MAX)].to_owned();
        }
        row.url = if row.kind == WebhookKind::Syslog { text.to_owned() } else { url.into() };
        Ok(())
    }
}

fn check_secret(kind: WebhookKind, secret: &str) -> Result<(), OpError> {
    let is_header = secret.trim().bytes().all(|byte| matches!(byte, b' '..=b'~'));
    match kind {
        WebhookKind::Syslog if secret.len() > IDENTITY_BYTES_MAX => {
            Err(invalid("secret", format!("must be at most {IDENTITY_BYTES_MAX} bytes long")))
        }
        WebhookKind::Syslog => {
            ClientIdentity::parse(secret).map(drop).map_err(|rule| invalid("secret", rule))
        }
        _ if secret.trim().is_empty() || secret.len() > SECRET_BYTES_MAX => {
            Err(invalid("secret", format!("must be 1 to {SECRET_BYTES_MAX} bytes long")))
        }
        _ if kind.is_sink() && !is_header => Err(invalid("secret", "must be printable ASCII")),
        _ => Ok(()),
    }
}
