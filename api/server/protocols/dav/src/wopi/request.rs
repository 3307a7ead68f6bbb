//! Authenticates an editor's request, and turns errors into the statuses that WOPI defines.

use api_http::error::ApiError;
use api_ops::editor::EditorGrant;
use api_ops::meta::Refusal;
use api_ops::meta::query::editor::EditorFile;
use api_ops::{Call, OpError};
use api_types::v1::error::ErrorCode;
use axum::extract::{FromRequestParts, Path};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use node_base::{Duration, Timestamp};

use super::WopiState;
use super::discovery::{AGE_MAX, RETRY_INTERVAL};
use super::proof::ProofError;

/// How long after its expiry a token can still finish a session. An editor cannot renew its token,
/// and may make its only save after it has closed the session for that reason.
const GRACE: Duration = Duration::from_secs(7 * 86_400);

/// A request with a valid access token for the file in its path.
pub(super) struct EditorRequest {
    pub(super) call: Call,
    pub(super) grant: EditorGrant,
    pub(super) headers: HeaderMap,
    /// The token is past its expiry, and within [`GRACE`].
    pub(super) is_expired: bool,
}

impl EditorRequest {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        header(&self.headers, name)
    }

    /// Refuses an expired token, unless its session has held the file's lock since before the
    /// expiry. The refusal does not name the lock.
    pub(super) fn require_live_session(&self, file: &EditorFile) -> Result<(), Refusal> {
        let named = self.header("x-wopi-oldlock").or(self.header("x-wopi-lock"));
        let holds_lock = file.editor_lock.as_ref().is_some_and(|lock| {
            lock.editor_id() == named && lock.created_at < self.grant.expires_at
        });
        if self.is_expired && !holds_lock {
            return Err(Refusal::EditorLockMismatch { current: None });
        }
        Ok(())
    }

    /// Returns when the version was written that this session's content builds on. A read of a
    /// version that is newer than the token does not count, because it may be another viewer's.
    pub(super) fn loaded(&self, file: &EditorFile) -> Timestamp {
        match file.editor_base {
            Some(base) if base.is_saved() => base.loaded,
            Some(base) => base.loaded.min(self.grant.opened.unwrap_or(base.loaded)),
            None => self.grant.opened.unwrap_or(file.written_at),
        }
    }
}

/// Returns whether a request saves, or keeps or releases a lock. None of these reads the file.
fn finishes_session(parts: &Parts) -> bool {
    let operation = header(&parts.headers, "x-wopi-override");
    parts.method == Method::POST
        && (parts.uri.path().ends_with("/contents")
            || matches!(operation, Some("LOCK" | "REFRESH_LOCK" | "UNLOCK")))
}

/// Returns a header that is present, not empty and UTF-8.
pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    str::from_utf8(headers.get(name)?.as_bytes()).ok().filter(|value| !value.is_empty())
}

impl FromRequestParts<WopiState> for EditorRequest {
    type Rejection = WopiError;

    async fn from_request_parts(parts: &mut Parts, state: &WopiState) -> Result<Self, WopiError> {
        let id = Path::<String>::from_request_parts(parts, state).await.ok();
        let mut pairs = parts.uri.query().unwrap_or_default().split('&');
        let token = pairs.find_map(|pair| pair.strip_prefix("access_token="));
        let token = token.or_else(|| api_http::extract::bearer(&parts.headers).ok());
        let token = token.unwrap_or_default();
        let grace = if finishes_session(parts) { GRACE } else { Duration::ZERO };
        let grant = state.ops.editor().verify_editor_token(token, grace).await?;
        let grant = grant.filter(|grant| id.is_some_and(|id| id.0 == grant.file.to_string()));
        let Some(grant) = grant else {
            let message = "The access token has expired or is for another file. Open it again.";
            return Err(WopiError::new(StatusCode::UNAUTHORIZED, message));
        };
        let target = parts.uri.path_and_query().map_or("", |target| target.as_str());
        let url = format!("{}{target}", super::host_url(state));
        if let Some(error) = check_proof(state, &parts.headers, token, &url).await? {
            tracing::warn!(%error, "rejected an office editor's request");
            // WOPI prescribes this status.
            return Err(WopiError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()));
        }
        let call = crate::grant::call(parts, &grant, "office editor");
        api_http::limits::admit(&parts.extensions, state, &call, Some(token)).await?;
        let is_expired = grant.expires_at <= state.world.wall();
        Ok(Self { call, grant, headers: parts.headers.clone(), is_expired })
    }
}

/// Returns what is wrong with a request's proof. The keys may have changed, so a failure is checked
/// once more with a fresh discovery document.
async fn check_proof(
    state: &WopiState,
    headers: &HeaderMap,
    token: &str,
    url: &str,
) -> Result<Option<ProofError>, ApiError> {
    let mut error = None;
    for age_max in [AGE_MAX, RETRY_INTERVAL] {
        let discovery = state.editor.discovery(&state.world, age_max).await?;
        let keys = discovery.proof_keys.as_ref().filter(|_| state.editor.settings().verify_proof);
        error = keys.and_then(|keys| keys.verify(headers, token, url, state.world.wall()).err());
        if error.is_none() {
            break;
        }
    }
    Ok(error)
}

/// An error response to an editor.
pub(super) struct WopiError(Box<Response>);

impl WopiError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self::json(status, serde_json::json!({"detail": message.into()}))
    }

    pub(super) fn json(status: StatusCode, body: serde_json::Value) -> Self {
        Self(Box::new((status, axum::Json(body)).into_response()))
    }

    /// `current` is the id of the editor lock on the file. Without one, the header is empty.
    pub(super) fn lock_mismatch(current: Option<&str>, reason: &'static str) -> Self {
        let mut error = Self::new(StatusCode::CONFLICT, reason);
        let headers = error.0.headers_mut();
        headers.insert("x-wopi-lock", lock_header(current));
        headers.insert("x-wopi-lockfailurereason", HeaderValue::from_static(reason));
        error
    }

    pub(super) fn locked_elsewhere() -> Self {
        Self::lock_mismatch(None, "The file is locked by another user or program.")
    }

    pub(super) fn wrong_lock(current: Option<&str>) -> Self {
        let reason = match current {
            Some(_) => "The file is open in another editor session.",
            None => "The file is not locked by an editor session.",
        };
        Self::lock_mismatch(current, reason)
    }
}

/// Returns the value of `X-WOPI-Lock`.
pub(super) fn lock_header(id: Option<&str>) -> HeaderValue {
    let value = id.and_then(|id| HeaderValue::from_str(id).ok());
    value.unwrap_or(HeaderValue::from_static(""))
}

impl IntoResponse for WopiError {
    fn into_response(self) -> Response {
        *self.0
    }
}

impl From<OpError> for WopiError {
    fn from(error: OpError) -> Self {
        match error {
            OpError::Refused(Refusal::EditorLockMismatch { current }) => {
                Self::wrong_lock(current.as_deref())
            }
            OpError::Refused(Refusal::FileLocked { .. }) => Self::locked_elsewhere(),
            // Collabora asks the user what to do when it receives this code.
            OpError::Refused(Refusal::PreconditionFailed) => Self::json(
                StatusCode::CONFLICT,
                serde_json::json!({
                    "detail": "The file was changed outside the editor.",
                    "COOLStatusCode": 1010,
                    "LOOLStatusCode": 1010,
                }),
            ),
            other => ApiError::from(other).into(),
        }
    }
}

impl From<ApiError> for WopiError {
    fn from(error: ApiError) -> Self {
        let status = match error.code {
            ErrorCode::AuthzUserSuspended => StatusCode::UNAUTHORIZED,
            ErrorCode::PermissionDenied | ErrorCode::ScopeMissing | ErrorCode::Trashed => {
                StatusCode::NOT_FOUND
            }
            ErrorCode::Validation => StatusCode::BAD_REQUEST,
            // Editors know no other status for a full store.
            ErrorCode::QuotaExceeded => StatusCode::PAYLOAD_TOO_LARGE,
            _ => return Self(Box::new(error.into_response())),
        };
        Self::new(status, error.body("", None).sentence())
    }
}
