//! Two-step verification: one-time codes and recovery codes for accounts with a password.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// Whether a user signs in with one-time codes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecondFactorStatus {
    /// Whether the user has a password on this server, which a second factor can protect.
    pub available: bool,
    /// Whether the tenant requires a second factor with every password.
    pub required: bool,
    /// Null while two-step verification is off.
    pub enabled_at: Option<Time>,
    pub recovery_codes_left: u64,
}

/// Confirms a change to the caller's second factor.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecondFactorProof {
    pub password: String,
    /// A one-time code or a recovery code. Required while two-step verification is on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

/// A second factor that takes effect when it is confirmed. It is shown only here.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecondFactorSetup {
    /// The key in Base32, for RFC 6238 with SHA-1, six digits and 30 seconds.
    pub secret: String,
    /// The `otpauth:` URI for an authenticator app.
    pub uri: String,
    /// A QR code of `uri`, as the `data:` URL of an SVG image.
    pub qr_code: String,
    pub recovery_codes: Vec<String>,
    /// Identifies this setup for 15 minutes.
    pub ticket: String,
}

/// Confirms a setup.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EnableSecondFactor {
    pub ticket: String,
    /// The code that the authenticator app shows for the new key.
    pub code: String,
}

/// Codes that each replace a one-time code once. They are shown only here.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RecoveryCodes {
    pub recovery_codes: Vec<String>,
}

/// A tenant's rule for sign-ins with a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecondFactorPolicy {
    /// Whether users without a second factor must set one up to sign in.
    pub required: bool,
}

/// A change of the caller's own password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangePassword {
    pub current_password: String,
    /// 8 to 1,024 bytes.
    pub new_password: String,
    /// A one-time code or a recovery code. Required while two-step verification is on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}
