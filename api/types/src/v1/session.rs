//! Browser sessions and passwords.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Whether a browser is signed in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct SessionStatus {
    pub signed_in: bool,
    /// Whether the user signed in with a password that this server stores.
    pub can_change_password: bool,
    /// Seconds until the session must be renewed. Null if the browser is not signed in.
    pub expires_in: Option<u64>,
    /// The id of this sign-in in the user's list of devices. Absent if it is not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device_id: Option<String>,
    /// A token that finds this sign-in's wipe order without the cookies, and gives no access.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wipe_receipt: Option<String>,
}

impl SessionStatus {
    pub fn new(expires_in: Option<u64>, can_change_password: bool) -> Self {
        let signed_in = expires_in.is_some();
        Self { signed_in, can_change_password, expires_in, device_id: None, wipe_receipt: None }
    }
}

/// Where the browser goes after sign-in.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct StartSessionQuery {
    /// A percent-encoded path on this server. Anything else is replaced with `/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub return_to: Option<String>,
}

/// A password that an administrator sets for a user.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ResetPassword {
    /// 8 to 1,024 bytes. If absent, the server generates a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

/// The result of a password reset.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GeneratedPassword {
    /// The generated password, which is shown only here. Null if the request had one.
    pub password: Option<String>,
}
