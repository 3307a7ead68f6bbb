//! Builds e-mail messages and sends them over SMTP.
//!
//! Never here: queues, retries, or the decision to send a message.

mod error;
mod message;
mod oauth;
mod smtp;

pub use error::{SendError, SendErrorKind};
pub use message::Email;
pub use oauth::OAuthConfig;
pub use smtp::{ConfigError, LoginSecret, Security, SmtpClient, SmtpConfig};
