//! The state between a right password and its code. The client carries it, sealed, so that any node
//! can continue and an abandoned attempt leaves no row.

use api_ops::OpError;
use api_ops::secrets::{Secrets, UnsealError};
use node_base::{Duration, Sha256, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::code::Key;
use crate::sealed_text;

pub(super) const LIFETIME: Duration = Duration::from_secs(15 * 60);
/// A choice needs no code, so its ticket is as good as the password.
pub(super) const CHOICE_LIFETIME: Duration = Duration::from_secs(3 * 60);
const TICKET_MAX: usize = 4_096;

/// What a ticket was issued for. It opens for nothing else.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    SignIn,
    Account,
    /// One of several accounts with the same address and password.
    Choice,
}

impl Purpose {
    const fn name(self) -> &'static str {
        match self {
            Self::SignIn => "sign-in ticket",
            Self::Account => "account ticket",
            Self::Choice => "choice ticket",
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Ticket {
    pub(super) user: (TenantId, UserId),
    /// The digest of the stored hash of the password. A new password ends the ticket.
    pub(super) password: Sha256,
    pub(super) expires_at: Timestamp,
    pub(super) setup: Option<PendingFactor>,
}

/// A second factor that the user has not confirmed yet.
#[derive(Serialize, Deserialize)]
pub(super) struct PendingFactor {
    pub(super) key: Key,
    pub(super) recovery_codes: Vec<String>,
    pub(super) replaces: Option<u64>,
}

impl Ticket {
    pub(super) async fn seal(&self, secrets: &Secrets, to: Purpose) -> Result<String, OpError> {
        let json = serde_json::to_string(self).expect("a ticket has no maps");
        // The tenant is inside the ticket.
        let sealed = secrets.seal_token(TenantId::from(0), to.name(), &json).await?;
        Ok(sealed_text::encode(&sealed))
    }

    /// Returns `None` unless this cluster sealed the text for the purpose. It may have expired.
    pub(super) async fn open(
        secrets: &Secrets,
        purpose: Purpose,
        text: &str,
    ) -> Result<Option<Self>, OpError> {
        if text.len() > TICKET_MAX {
            return Ok(None);
        }
        let Some(sealed) = sealed_text::decode(text) else { return Ok(None) };
        match secrets.unseal_token(TenantId::from(0), purpose.name(), &sealed).await {
            Ok(json) => Ok(serde_json::from_str(&json).ok()),
            Err(UnsealError::WrongKey) => Ok(None),
            Err(UnsealError::Op(error)) => Err(error),
        }
    }
}
