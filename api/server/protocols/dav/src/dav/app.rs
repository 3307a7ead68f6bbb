//! Nextcloud's apps, and the values that each needs in a form of its own.

use api_ops::meta::query::dav::{id_bits, item_number};
use api_ops::meta::table::acl::Target;
use api_types::v1::error::ErrorCode;
use axum::response::Response;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use node_base::Timestamp;

/// 2 January 1970 and 7 February 2106. The desktop client refuses times near the ends of 32 bits.
const DESKTOP_MILLIS_MIN: i64 = 86_400 * 1_000;
const DESKTOP_MILLIS_MAX: i64 = 0xFFFF_FFFE * 1_000;

/// The program that sent a request.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum App {
    Android,
    Ios,
    /// The desktop client or `nextcloudcmd`.
    Desktop,
    #[default]
    Other,
}

impl App {
    pub(super) fn of(headers: &HeaderMap) -> Self {
        headers.get(header::USER_AGENT).map_or(Self::Other, Self::from_user_agent)
    }

    fn from_user_agent(agent: &HeaderValue) -> Self {
        let agent = String::from_utf8_lossy(agent.as_bytes());
        let marks =
            [("(iOS)", Self::Ios), ("(Android)", Self::Android), ("mirall/", Self::Desktop)];
        marks.into_iter().find(|(mark, _)| agent.contains(mark)).map_or(Self::Other, |(_, app)| app)
    }

    pub(super) fn is_phone(self) -> bool {
        matches!(self, Self::Android | Self::Ios)
    }

    /// Returns the `oc:fileid`. Phones request files by it. Other programs may have stored the
    /// random number.
    pub(super) fn file_number(self, target: Option<Target>) -> u128 {
        match target {
            Some(target) if self.is_phone() => item_number(target).into(),
            _ => random_number(target),
        }
    }

    /// Returns the id by which Nextcloud clients recognize a moved item. They store it, and expect
    /// it to start with a number. The iOS app takes that number as the `oc:fileid` of an upload.
    pub(super) fn full_id(self, target: Option<Target>) -> String {
        let number =
            if self == Self::Ios { self.file_number(target) } else { random_number(target) };
        format!("{number:08}oc{:032x}", target.map_or(0, id_bits))
    }

    /// Returns the nearest modification time with which the app downloads a file.
    pub(super) fn modified_at(self, at: Timestamp) -> Timestamp {
        if self != Self::Desktop {
            return at;
        }
        Timestamp::from_millis(at.millis().clamp(DESKTOP_MILLIS_MIN, DESKTOP_MILLIS_MAX))
    }

    fn status(self, status: StatusCode, code: Option<ErrorCode>) -> StatusCode {
        let is_temporary = status == StatusCode::TOO_MANY_REQUESTS
            || matches!(code, Some(ErrorCode::AuthzUserSuspended | ErrorCode::BudgetExceeded));
        match self {
            // Auto-upload takes 403 for an existing file, and 429 and 507 as final.
            Self::Android if is_temporary => StatusCode::SERVICE_UNAVAILABLE,
            // After one 503, the app sends no request until the user opens it.
            Self::Ios if status == StatusCode::SERVICE_UNAVAILABLE => StatusCode::BAD_GATEWAY,
            _ => status,
        }
    }
}

/// Returns the lowest 63 bits of an id, which are random.
fn random_number(target: Option<Target>) -> u128 {
    target.map_or(0, id_bits) & u128::from(u64::MAX >> 1)
}

/// Gives a temporary error the status after which the sender's app tries again.
pub fn adapt_status(user_agent: &HeaderValue, response: &mut Response) {
    let code = response.extensions().get::<ErrorCode>().copied();
    *response.status_mut() = App::from_user_agent(user_agent).status(response.status(), code);
}

#[cfg(test)]
mod tests {
    use api_http::error::ApiError;
    use api_types::v1::error::ErrorCode;
    use axum::response::IntoResponse;
    use http::HeaderValue;

    use super::adapt_status;
    use crate::dav::error::DavError;

    #[test]
    fn only_the_app_that_would_give_up_gets_another_status() {
        let agents = ["Mozilla/5.0 (Android)", "Mozilla/5.0 (iOS)", "Mozilla/5.0 mirall/4.0.1"];
        for (code, expected) in [
            (ErrorCode::AuthzUserSuspended, [503, 403, 403]),
            (ErrorCode::RateLimited, [503, 429, 429]),
            (ErrorCode::BudgetExceeded, [503, 507, 507]),
            (ErrorCode::Unavailable, [503, 502, 503]),
            (ErrorCode::PermissionDenied, [403; 3]),
            (ErrorCode::QuotaExceeded, [507; 3]),
        ] {
            let statuses = agents.map(|agent| {
                let mut response = DavError::from(ApiError::new(code, "No.")).into_response();
                adapt_status(&HeaderValue::from_static(agent), &mut response);
                response.status().as_u16()
            });
            assert_eq!(statuses, expected, "{code:?}");
        }
    }
}
