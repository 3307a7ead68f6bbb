//! Rate limits and the `api_units` budget over HTTP: what a route costs, and the response headers.

use std::sync::{Arc, Mutex, PoisonError};

use api_ops::Call;
use api_ops::limits::{AdminExemption, RateStatus, RequestCost, WINDOW_SECONDS};
use api_ops::meta::outcome::QuotaLevel;
use api_ops::meta::table::budget::BudgetKind;
use api_types::v1::error::ErrorCode;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::{Extensions, HeaderName, Method};
use node_base::Timestamp;

use crate::error::ApiError;
use crate::proxy::ClientAddress;
use crate::state::ApiState;

/// The last segments of the routes that transfer content.
const CONTENT: [&str; 6] = ["content", "contents", "thumbnail", "upload", "{index}", "{file_id}"];
/// The routes that link visitors use.
const ANONYMOUS: [&str; 3] = ["/external/{token}", "/share/", "/s/"];

/// A request's cost, and the tightest limit that it has met so far.
#[derive(Clone)]
struct RequestLimits {
    cost: RequestCost,
    status: Arc<Mutex<Option<RateStatus>>>,
}

impl RequestLimits {
    fn note(&self, new: RateStatus) {
        let mut status = self.status.lock().unwrap_or_else(PoisonError::into_inner);
        *status = status.filter(|old| old.remaining < new.remaining).or(Some(new));
    }
}

/// Prices every request, limits link visitors by address, and adds the `X-RateLimit` headers.
pub(crate) async fn around(
    State(state): State<ApiState>,
    mut request: Request,
    next: Next,
) -> Response {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let route = route.strip_prefix("/api/v1").unwrap_or(route);
    let (units, exemption) = (units(request.method(), route), exemption(route));
    let is_anonymous = ANONYMOUS.iter().any(|prefix| route.starts_with(prefix));
    let client = ClientAddress::of(request.extensions()).filter(|_| is_anonymous);
    let cost = RequestCost { units, token: None, exemption };
    let limits = RequestLimits { cost, status: Arc::default() };
    request.extensions_mut().insert(limits.clone());
    let admitted = match client {
        Some(client) => state.ops.admit_anonymous(client, units).await.map(|new| limits.note(new)),
        None => Ok(()),
    };
    let mut response = match admitted {
        Ok(()) => next.run(request).await,
        Err(error) => ApiError::from(error).into_response(),
    };
    let mut status = *limits.status.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(refused) =
        response.extensions().get::<ApiError>().and_then(|error| error.rate.as_ref())
    {
        state.metrics.rate_limited(refused.dimension);
        status = Some(**refused);
    }
    if let Some(RateStatus { limit, remaining, reset_at, .. }) = status {
        let reset = reset_at.millis().unsigned_abs().div_ceil(1_000);
        let headers = response.headers_mut();
        headers.insert(HeaderName::from_static("x-ratelimit-limit"), limit.into());
        headers.insert(HeaderName::from_static("x-ratelimit-remaining"), remaining.into());
        headers.insert(HeaderName::from_static("x-ratelimit-reset"), reset.into());
    }
    response
}

/// Counts a request for its caller, as soon as that is known. `token` is the credential it used.
pub(crate) async fn admit(
    extensions: &Extensions,
    state: &ApiState,
    call: &Call,
    token: Option<&str>,
) -> Result<(), ApiError> {
    let Some(limits) = extensions.get::<RequestLimits>() else { return Ok(()) };
    let digest = token.map(|token| node_base::sha256(token.as_bytes()).0);
    let token = digest.and_then(|digest| digest.first_chunk().copied()).map(u128::from_le_bytes);
    let cost = RequestCost { token, ..limits.cost };
    Ok(state.ops.admit_and_report(call, cost, |status| limits.note(status)).await?)
}

/// Returns the units of a route pattern without its `/api/v1`.
fn units(method: &Method, route: &str) -> u64 {
    if let Some(units) = crate::dav::units(method, route) {
        return units;
    }
    let last = route.rsplit('/').next().unwrap_or_default();
    let is_read = matches!(*method, Method::GET | Method::HEAD);
    let is_upload =
        !is_read && matches!(route, "/files" | "/files/batch" | "/uploads/{id}/chunks/batch");
    let is_list = last.ends_with('s') && last != "status";
    match route {
        "/search/semantic" | "/search/context" | "/mcp" => RequestCost::SEMANTIC,
        "/search" => RequestCost::SEARCH,
        "/uploads/{id}/delta" | "/uploads/{id}/delta/signatures" => RequestCost::CONTENT,
        "/files/batch/download" => RequestCost::CONTENT,
        _ if is_upload || CONTENT.contains(&last) => RequestCost::CONTENT,
        _ if !is_read => RequestCost::WRITE,
        _ if is_list || matches!(last, "children" | "trash" | "recent" | "snapshot") => {
            RequestCost::LIST
        }
        _ => RequestCost::METADATA,
    }
}

/// Administrators must be able to open the console and raise a limit that is used up.
fn exemption(route: &str) -> AdminExemption {
    let is_below = |prefixes: &[&str]| prefixes.iter().any(|prefix| route.starts_with(prefix));
    if is_below(&["/budgets", "/admin/tenant/rate-limits"]) {
        AdminExemption::BudgetsAndRateLimits
    } else if route == "/users/me" || is_below(&["/admin/", "/auth/", "/cluster/", "/quotas/"]) {
        AdminExemption::Budgets
    } else {
        AdminExemption::None
    }
}

/// Returns the error for a request over a rate limit.
pub(crate) fn rate_limited(status: RateStatus) -> ApiError {
    let RateStatus { dimension, limit, .. } = status;
    let retry_after = status.reset_seconds.max(1);
    let scope = match dimension {
        "token" => "this access token",
        "user" => "your account",
        "tenant" => "your organization",
        _ => "your network address",
    };
    let sentence = format!(
        "Too many requests: {scope} is limited to {limit} units a minute. Retry in {retry_after} s."
    );
    let mut error = ApiError::new(ErrorCode::RateLimited, sentence);
    error.more.dimension = Some(dimension.to_owned());
    (error.more.limit, error.more.window_seconds) = (Some(limit), Some(WINDOW_SECONDS));
    (error.more.retry_after, error.rate) = (Some(retry_after), Some(Box::new(status)));
    error
}

/// Returns the error for a request that does not fit into a budget.
pub(crate) fn budget_exceeded(
    level: QuotaLevel,
    kind: BudgetKind,
    resets_at: Timestamp,
) -> ApiError {
    let owner = match level {
        QuotaLevel::Share => "share",
        QuotaLevel::User => "user",
        QuotaLevel::Group => "group",
        QuotaLevel::Tenant => "tenant",
        QuotaLevel::Partner => "partner",
    };
    let resets_at = resets_at.to_string();
    let (date, _) = resets_at.split_once('T').unwrap_or_default();
    let sentence = format!(
        "This exceeds the {owner}'s budget for {}, which resets on {date} at 00:00 UTC. An \
         administrator can raise it.",
        kind.label()
    );
    let mut error = ApiError::new(ErrorCode::BudgetExceeded, sentence);
    error.more.level = Some(crate::error::level(level));
    error.more.dimension = Some(kind.name().to_owned());
    error
}

#[cfg(test)]
mod tests {
    use super::units;

    #[test]
    fn routes_cost_by_the_work_that_they_cause() {
        for (method, route, expected) in [
            ("GET", "/files/{id}", 1),
            ("GET", "/sync/status", 1),
            ("GET", "/folders/{id}/children", 2),
            ("GET", "/shares", 2),
            ("PATCH", "/files/{id}", 2),
            ("POST", "/uploads/{id}/chunks", 2),
            ("POST", "/files", 5),
            ("PUT", "/uploads/{id}/chunks/{index}", 5),
            ("GET", "/sync/download/{file_id}", 5),
            ("GET", "/external/{token}/content", 5),
            ("GET", "/search", 10),
            ("POST", "/search/context", 20),
        ] {
            assert_eq!(units(&method.parse().unwrap(), route), expected, "{method} {route}");
        }
    }
}
