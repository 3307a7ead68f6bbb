//! One SMTP transaction per message (RFC 5321).
//!
//! The commands are sent one by one, because the same status means different things: a 550 for the
//! sender is the operator's to fix, and the message must wait for that; a 550 for the recipient is
//! final.

use std::net::IpAddr;
use std::sync::OnceLock;
use std::time::Duration;

use api_egress::TrustedRoots;
use lettre::Address;
use lettre::message::Mailbox;
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{Auth, Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailParameter};
use tokio::sync::Semaphore;

use crate::error::{SendError, SendErrorKind, Stage};
use crate::message::{self, Email};
use crate::oauth::{OAuthConfig, TokenSource};

/// For the connection, TLS and authentication together, and again for the message.
const TIMEOUT: Duration = Duration::from_secs(30);
const QUIT_TIMEOUT: Duration = Duration::from_secs(1);
/// Exchange Online's limit, which applies once a server has complained about their number.
const THROTTLED_CONNECTIONS_MAX: usize = 3;

/// How the connection is encrypted. There is no fallback to plain text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Security {
    StartTls,
    Tls,
    None,
}

/// What proves the sender's identity.
pub enum LoginSecret {
    Password(String),
    OAuth(OAuthConfig),
}

enum Login {
    Password(Credentials),
    OAuth { user: String, tokens: Box<TokenSource> },
}

/// An SMTP server and the sender's identity. Not `Debug`, since it holds a password.
pub struct SmtpConfig {
    pub host: String,
    /// The default is 587 for STARTTLS, 465 for TLS and 25 without encryption.
    pub port: Option<u16>,
    pub security: Security,
    /// The user name and its secret.
    pub login: Option<(String, LoginSecret)>,
    /// An address, optionally with a name: `ScaiDrive <drive@example.com>`.
    pub from: String,
    /// Certificates to trust instead of the system's, in PEM.
    pub ca_pem: Option<String>,
}

/// Why the settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("mail.host must be a host name or an IP address, without a scheme or port")]
    Host,
    #[error("mail.from must be an address such as \"ScaiDrive <drive@example.com>\"")]
    From,
    #[error("mail.ca_file contains no valid certificate in PEM format")]
    Certificate,
    #[error(
        "mail.security = \"none\" would send credentials unencrypted; use \"starttls\" or \"tls\""
    )]
    PlainTextPassword,
    #[error("mail.oauth_token_url must be a URL that starts with https://, without a password")]
    TokenUrl,
    #[error(
        "cannot set up TLS for mail.host; install the system's CA certificates or set mail.ca_file"
    )]
    Tls(#[source] SmtpError),
}

/// Sends messages through one SMTP server.
pub struct SmtpClient {
    host: String,
    port: u16,
    security: Security,
    tls: Option<TlsParameters>,
    roots: Option<TrustedRoots>,
    login: Option<Login>,
    throttle: OnceLock<Semaphore>,
    from: Mailbox,
}

impl SmtpClient {
    /// Checks the settings. It does not connect.
    ///
    /// # Errors
    /// If a setting is invalid.
    pub fn new(config: SmtpConfig) -> Result<Self, ConfigError> {
        let SmtpConfig { host, port, security, login, from, ca_pem } = config;
        let address = host.parse::<IpAddr>().ok();
        let is_name_part = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        if address.is_none() && (host.is_empty() || !host.chars().all(is_name_part)) {
            return Err(ConfigError::Host);
        }
        let is_local = host == "localhost" || address.is_some_and(|address| address.is_loopback());
        if security == Security::None && login.is_some() && !is_local {
            return Err(ConfigError::PlainTextPassword);
        }
        let from = Some(from).filter(|from| !from.contains(char::is_control));
        let from = from.and_then(|from| from.parse().ok()).ok_or(ConfigError::From)?;
        let mut tls = TlsParameters::builder(host.clone());
        let roots = ca_pem.map(|pem| TrustedRoots::parse(&pem).ok_or(ConfigError::Certificate));
        let roots = roots.transpose()?.filter(|_| security != Security::None);
        if roots.is_some() {
            // lettre rejects most self-signed certificates and accepts no other verifier. It still
            // checks the handshake's signature, and `connect` checks the chain right after EHLO.
            tls = tls
                .certificate_store(CertificateStore::None)
                .dangerous_accept_invalid_certs(true)
                .dangerous_accept_invalid_hostnames(true);
        }
        let tls = (security != Security::None).then(|| tls.build_rustls());
        let port = port.unwrap_or(match security {
            Security::StartTls => 587,
            Security::Tls => 465,
            Security::None => 25,
        });
        let login = match login {
            None => None,
            Some((user, LoginSecret::Password(password))) => {
                Some(Login::Password(Credentials::new(user, password)))
            }
            Some((user, LoginSecret::OAuth(config))) => {
                let tokens = Box::new(TokenSource::new(config).ok_or(ConfigError::TokenUrl)?);
                Some(Login::OAuth { user, tokens })
            }
        };
        let tls = tls.transpose().map_err(ConfigError::Tls)?;
        Ok(Self { host, port, security, tls, roots, login, throttle: OnceLock::new(), from })
    }

    /// Returns the server as `host:port`.
    pub fn server(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// Makes one attempt to hand a message to the server. Every step has a timeout.
    ///
    /// # Errors
    /// If the server did not confirm the message. After a timeout it may have accepted it.
    pub async fn send(&self, email: &Email) -> Result<(), SendError> {
        let _permit = match self.throttle.get() {
            Some(throttle) => throttle.acquire().await.ok(),
            None => None,
        };
        let sent = Box::pin(self.attempt(email)).await;
        if sent.as_ref().is_err_and(|error| error.kind == SendErrorKind::TooManyConnections) {
            self.throttle.get_or_init(|| Semaphore::new(THROTTLED_CONNECTIONS_MAX));
        }
        sent
    }

    async fn attempt(&self, email: &Email) -> Result<(), SendError> {
        let formatted = message::format(&self.from, email);
        let (to, bytes) =
            formatted.map_err(|reason| SendError { reason, kind: SendErrorKind::Permanent })?;
        let timed_out = || {
            let cause = format!("no response within {} s", TIMEOUT.as_secs());
            Err(SendError::temporary(&self.server(), cause))
        };
        let Some(connected) = within(TIMEOUT, Box::pin(self.connect())).await else {
            return timed_out();
        };
        let mut connection = connected?;
        let transfer = Box::pin(self.transfer(&mut connection, to, &bytes));
        let sent = within(TIMEOUT, transfer).await.unwrap_or_else(timed_out);
        within(QUIT_TIMEOUT, connection.abort()).await;
        sent
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, SendError> {
        let domain = self.from.email.domain();
        let hello = if domain.is_ascii() {
            ClientId::Domain(domain.to_owned())
        } else {
            ClientId::default()
        };
        let tls_if = |security| self.tls.clone().filter(|_| self.security == security);
        let failed = |what: &'static str| {
            move |error: SmtpError| {
                let what = format!("{what} {}", self.server());
                let mut failure = SendError::at(Stage::Connection, &what, &error);
                if self.security == Security::Tls && failure.reason.contains("InvalidContentType") {
                    failure.reason.push_str("; this port does not start with TLS, so try STARTTLS");
                }
                failure
            }
        };
        let server = (self.host.as_str(), self.port);
        let connecting =
            AsyncSmtpConnection::connect_tokio1(server, None, &hello, tls_if(Security::Tls), None);
        let mut connection = connecting.await.map_err(failed("cannot connect to"))?;
        if let Some(tls) = tls_if(Security::StartTls) {
            connection.starttls(tls, &hello).await.map_err(failed("cannot start TLS with"))?;
        }
        if let Some(roots) = &self.roots {
            let chain = connection.certificate_chain().map_err(failed("cannot start TLS with"))?;
            roots.verify_server(&self.host, chain).map_err(|error| {
                let what = format!("cannot verify {} with mail.ca_file", self.server());
                SendError::temporary(&what, error)
            })?;
        }
        Box::pin(self.sign_in(&mut connection)).await?;
        Ok(connection)
    }

    async fn sign_in(&self, connection: &mut AsyncSmtpConnection) -> Result<(), SendError> {
        let what = format!("cannot sign in to {}", self.server());
        let failed = |error: SmtpError| SendError::at(Stage::SignIn, &what, &error);
        let (user, tokens) = match &self.login {
            None => return Ok(()),
            Some(Login::Password(credentials)) => {
                return connection
                    .auth(DEFAULT_MECHANISMS, credentials)
                    .await
                    .map(drop)
                    .map_err(failed);
            }
            Some(Login::OAuth { user, tokens }) => (user, tokens),
        };
        if !connection.server_info().supports_auth_mechanism(Mechanism::Xoauth2) {
            return Err(SendError::temporary(&what, "the server does not offer XOAUTH2"));
        }
        let token = tokens.token().await?;
        let credentials = Credentials::new(user.clone(), token.clone());
        let command = Auth::new(Mechanism::Xoauth2, credentials, None).map_err(failed)?;
        let mut reply = connection.command(command).await;
        // Gmail refuses with a challenge, and gives its reason only after an empty response.
        if reply.as_ref().is_ok_and(|reply| reply.has_code(334)) {
            reply = connection.command("\r\n").await;
        }
        if reply.as_ref().is_err_and(SmtpError::is_permanent) {
            tokens.discard(&token).await;
        }
        reply.map(drop).map_err(failed)
    }

    async fn transfer(
        &self,
        connection: &mut AsyncSmtpConnection,
        to: Address,
        message: &[u8],
    ) -> Result<(), SendError> {
        let mut options = Vec::new();
        // Everything but the addresses is encoded as ASCII.
        if !message.is_ascii() {
            if !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
                let reason = "the server does not accept addresses with non-ASCII characters";
                let kind = if to.to_string().is_ascii() {
                    SendErrorKind::Temporary
                } else {
                    SendErrorKind::Permanent
                };
                return Err(SendError { reason: reason.to_owned(), kind });
            }
            options.push(MailParameter::SmtpUtfEight);
        }
        let sender = connection.command(Mail::new(Some(self.from.email.clone()), options)).await;
        sender.map_err(|error| {
            SendError::at(Stage::Sender, "the server refused the sender", &error)
        })?;
        let recipient = connection.command(Rcpt::new(to, Vec::new())).await;
        recipient.map_err(|error| {
            SendError::at(Stage::Recipient, "the server refused the recipient", &error)
        })?;
        let refused =
            |error| SendError::at(Stage::Data, "the server did not accept the message", &error);
        connection.command(Data).await.map_err(refused)?;
        connection.message(message).await.map(drop).map_err(refused)
    }
}

#[allow(clippy::disallowed_methods, reason = "SMTP uses real sockets, so it needs the real clock")]
async fn within<F: Future>(timeout: Duration, future: F) -> Option<F::Output> {
    tokio::time::timeout(timeout, future).await.ok()
}
