//! The mail server that a super administrator stores for the cluster, and test messages.

use std::fmt::Display;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};

use node_base::{Duration, TenantId};
use node_world::BoxFuture;
use raft_meta::command::mail::SetServer;
use raft_meta::mail_server::MailServer;
use raft_meta::query::{self, mail};
use raft_meta::secret::SealedSecret;
use raft_meta::{Refusal, field};

use super::{
    DeliveryError, DeliveryErrorKind, MailOps, MailState, MailTransport, Mailer, OutgoingMail, text,
};
use crate::call::Call;
use crate::error::OpError;
use crate::secrets::UnsealError;

const SECRET_PURPOSE: &str = raft_meta::secret::MAIL_SERVER;
/// The server's credentials belong to no tenant.
const NO_TENANT: u128 = 0;
const SECRET_BYTES_MAX: usize = 8 << 10;
/// A request waits for the result.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// The secrets of a [`MailServer`] in the clear.
pub struct MailSecrets {
    pub secret: Option<String>,
    pub refresh_token: Option<String>,
}

/// Why the SMTP client cannot use a [`MailServer`].
pub struct InvalidMailField {
    pub field: &'static str,
    pub rule: &'static str,
}

type OpenTransport =
    fn(&MailServer, MailSecrets) -> Result<Arc<dyn MailTransport>, InvalidMailField>;

/// What a node needs to send through a stored server.
pub struct MailSetup {
    /// Makes no connection.
    pub open: OpenTransport,
    pub public_url: String,
    /// Whether the operator has set the URL. Otherwise it is only the listening address.
    pub is_public_url_fixed: bool,
}

pub struct ServerStatus {
    pub server: Option<MailServer>,
    /// Whether a node has mail settings, so that `server` is unused.
    pub is_overridden: bool,
    pub is_public_url_fixed: bool,
}

/// Stands for a stored server that this node cannot open, so that each attempt reports why.
struct UnusableServer(String);

impl MailTransport for UnusableServer {
    fn send(&self, _: OutgoingMail) -> BoxFuture<Result<(), DeliveryError>> {
        let error = DeliveryError { reason: self.0.clone(), kind: DeliveryErrorKind::Temporary };
        Box::pin(std::future::ready(Err(error)))
    }
}

fn invalid(name: &str, rule: impl Display) -> OpError {
    field::rule(name, &rule.to_string()).into()
}

impl MailOps<'_> {
    /// Lets this node send through a stored server. Only the first call has an effect.
    pub fn enable_stored_server(self, setup: MailSetup) {
        self.ops.state::<MailState>().setup.get_or_init(|| setup);
    }

    /// Returns the address in links that an administrator has stored, unless the node's
    /// `public_url` setting overrides it.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn stored_link_base(self) -> Result<Option<String>, OpError> {
        if self.ops.state::<MailState>().setup.get().is_none_or(|it| it.is_public_url_fixed) {
            return Ok(None);
        }
        Ok(self.ops.read_local(mail::active_server).await?.and_then(|server| server.public_url))
    }

    /// # Errors
    /// If the caller is no super administrator.
    pub async fn server_status(self, call: &Call) -> Result<ServerStatus, OpError> {
        let setup = self.ops.state::<MailState>().setup.get();
        let is_public_url_fixed = setup.is_some_and(|it| it.is_public_url_fixed);
        let read = self.ops.query(call, move |tables, viewer| {
            query::people::require_partner_admin(tables, viewer, None)??;
            let (server, is_overridden) = (mail::server(tables)?, mail::has_senders(tables)?);
            Ok(ServerStatus { server, is_overridden, is_public_url_fixed })
        });
        read.await
    }

    /// Sends a test message through `server`, and stores it if the message is accepted. Omitted
    /// secrets are kept if the account is unchanged.
    ///
    /// # Errors
    /// If the caller is no super administrator, a value is invalid, or the test fails.
    pub async fn set_server(
        self,
        call: &Call,
        mut server: Box<MailServer>,
        secrets: MailSecrets,
        recipient: &str,
    ) -> Result<(), OpError> {
        let status = self.server_status(call).await?;
        if status.is_overridden {
            let rule = "a node has [mail] settings, which take precedence; change or remove those";
            return Err(invalid("server", rule));
        }
        server.check()?;
        let kept = status.server.filter(|old| old.account == server.account).unwrap_or_default();
        let name = if server.account.oauth.is_some() { "oauth_client_secret" } else { "password" };
        server.secret = Box::pin(self.seal(name, secrets.secret)).await?.or(kept.secret);
        let token = Box::pin(self.seal("oauth_refresh_token", secrets.refresh_token)).await?;
        server.refresh_token = token.or(kept.refresh_token);
        if server.account.username.is_some() && server.secret.is_none() {
            let rule = "is required at first, and whenever the connection or the account changes";
            return Err(invalid(name, rule));
        }
        let needs_username = server.secret.is_some() || server.account.oauth.is_some();
        if needs_username && server.account.username.is_none() {
            return Err(invalid("username", "is required with a password or OAuth"));
        }
        let mailer = Box::pin(self.open(&server)).await?;
        Box::pin(self.test(call, &mailer, "test_recipient", recipient)).await?;
        self.ops.propose(call, SetServer { server }).await
    }

    /// Sends one message from this node, without the queue.
    ///
    /// # Errors
    /// If the caller is no super administrator, or the message is not accepted.
    pub async fn send_test(self, call: &Call, recipient: &str) -> Result<(), OpError> {
        let rule = if self.server_status(call).await?.is_overridden {
            "only other nodes have [mail] settings; send the test from one of them"
        } else {
            "no mail server is set up"
        };
        let mailer = Box::pin(self.current_mailer()).await?;
        let mailer = mailer.ok_or_else(|| invalid("server", rule))?;
        Box::pin(self.test(call, &mailer, "recipient", recipient)).await
    }

    async fn test(self, call: &Call, mailer: &Mailer, name: &str, to: &str) -> Result<(), OpError> {
        field::email(name, to)?;
        let tenant = self.ops.query(call, |_, viewer| Ok(viewer.tenant())).await?;
        let message = Box::pin(text::test_mail(self.ops, tenant, to, &mailer.public_url)).await?;
        let Ok(sent) = self.ops.world.within(TEST_TIMEOUT, mailer.transport.send(message)).await
        else {
            let rule = "the mail server does not respond. Check its name and the firewall; port \
                        587 usually needs STARTTLS, and port 465 TLS";
            return Err(invalid("server", rule));
        };
        sent.map_err(|error| match error.kind {
            DeliveryErrorKind::Permanent => invalid(name, error),
            DeliveryErrorKind::Temporary | DeliveryErrorKind::Quota => {
                invalid("server", format!("the test message was not sent: {error}"))
            }
        })?;
        self.clear_failure();
        Ok(())
    }

    fn clear_failure(self) {
        *self.failure() = None;
        *self.quota_pause() = None;
    }

    /// Returns the stored server if it is in use, and notes that for the job's scheduler.
    pub(super) async fn refresh_stored_server(self) -> Result<Option<MailServer>, OpError> {
        let state = self.ops.state::<MailState>();
        let server = self.ops.read_local(mail::active_server).await?;
        let server = server.filter(|_| state.setup.get().is_some());
        state.uses_stored_server.store(server.is_some(), Ordering::Relaxed);
        if server.is_none() {
            self.clear_failure();
        }
        Ok(server)
    }

    /// Returns `None` if this node sends no mail.
    pub(super) async fn current_mailer(self) -> Result<Option<Arc<Mailer>>, OpError> {
        if let Some(own) = self.own_mailer() {
            return Ok(Some(Arc::clone(own)));
        }
        let Some(server) = self.refresh_stored_server().await? else { return Ok(None) };
        let cache = &self.ops.state::<MailState>().stored_mailer;
        let cached = cache.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((_, mailer)) = cached.filter(|(known, _)| *known == server) {
            return Ok(Some(mailer));
        }
        let mailer = match Box::pin(self.open(&server)).await {
            Err(OpError::Refused(Refusal::Invalid { reason, .. })) => {
                let transport = Arc::new(UnusableServer(reason.to_string()));
                return Ok(Some(Arc::new(Mailer { transport, public_url: String::new() })));
            }
            opened => Arc::new(opened?),
        };
        self.clear_failure();
        *cache.lock().unwrap_or_else(PoisonError::into_inner) = Some((server, Arc::clone(&mailer)));
        Ok(Some(mailer))
    }

    async fn open(self, server: &MailServer) -> Result<Mailer, OpError> {
        let setup = self.ops.state::<MailState>().setup.get().ok_or_else(OpError::unavailable)?;
        let secret = Box::pin(self.unseal(server.secret.as_ref())).await?;
        let refresh_token = Box::pin(self.unseal(server.refresh_token.as_ref())).await?;
        let transport = (setup.open)(server, MailSecrets { secret, refresh_token })
            .map_err(|error| invalid(error.field, error.rule))?;
        let stored_url = server.public_url.as_ref().filter(|_| !setup.is_public_url_fixed);
        Ok(Mailer { transport, public_url: stored_url.unwrap_or(&setup.public_url).clone() })
    }

    async fn seal(self, name: &str, text: Option<String>) -> Result<Option<SealedSecret>, OpError> {
        let Some(text) = text else { return Ok(None) };
        field::line(name, &text, SECRET_BYTES_MAX)?;
        let secrets = self.ops.keys().secrets().await.map_err(|error| invalid("server", error))?;
        secrets.seal(TenantId::from(NO_TENANT), SECRET_PURPOSE, &text).await.map(Some)
    }

    async fn unseal(self, sealed: Option<&SealedSecret>) -> Result<Option<String>, OpError> {
        let Some(sealed) = sealed else { return Ok(None) };
        let secrets = self.ops.keys().secrets().await.map_err(|error| invalid("server", error))?;
        match secrets.unseal(TenantId::from(NO_TENANT), SECRET_PURPOSE, sealed).await {
            Ok(text) => Ok(Some(text)),
            Err(UnsealError::Op(error)) => Err(error),
            Err(UnsealError::WrongKey) => Err(invalid(
                "server",
                "the saved mail password cannot be decrypted; enter it again, or set the same \
                 secrets.key_file on every node",
            )),
        }
    }
}
