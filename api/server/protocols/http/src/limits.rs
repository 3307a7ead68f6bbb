//! Rate limits and the `api_units` budget over HTTP: what a route costs, and the response headers.

use std::sync::{Arc, Mutex, PoisonError};

use api_ops::Call;
use api_ops::limits::{AdminExemption, RateStatus, RequestCost};
use axum::Extension;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::MethodRouter;
use http::{Extensions, HeaderName, Method};

use crate::error::ApiError;
use crate::proxy::ClientAddress;
use crate::routing::PathRoutes;
use crate::state::HttpState;

/// The units that a route counts against rate limits and the `api_units` budget, and the narrowed
/// tokens that it accepts.
///
/// A route without a declaration has [`Cost::BY_METHOD`], and refuses narrowed tokens.
#[derive(Clone, Copy)]
pub struct Cost {
    units: Option<u64>,
    is_for_visitors: bool,
    narrowed_tokens: NarrowedTokens,
}

/// Which tokens with a limit or a delegation can use a route.
#[derive(Clone, Copy)]
pub enum NarrowedTokens {
    Refused,
    /// Those that are not limited to a share, folder or file.
    WithoutRoot,
    All,
}

impl Cost {
    /// [`Cost::METADATA`] for GET and HEAD, and otherwise [`Cost::WRITE`].
    pub const BY_METHOD: Self =
        Self { units: None, is_for_visitors: false, narrowed_tokens: NarrowedTokens::Refused };
    pub const METADATA: Self = Self::new(RequestCost::METADATA);
    pub const LIST: Self = Self::new(RequestCost::LIST);
    pub const WRITE: Self = Self::new(RequestCost::WRITE);
    pub const CONTENT: Self = Self::new(RequestCost::CONTENT);
    pub const SEARCH: Self = Self::new(RequestCost::SEARCH);
    pub const SEMANTIC: Self = Self::new(RequestCost::SEMANTIC);

    const fn new(units: u64) -> Self {
        Self { units: Some(units), ..Self::BY_METHOD }
    }

    /// For the routes of links: also counts against the client's address, before the handler runs.
    #[must_use]
    pub const fn for_visitors(self) -> Self {
        Self { is_for_visitors: true, ..self }
    }

    /// Opens the route to every narrowed token. It must read and change only what the evaluator
    /// allows the token, name nothing else, and create nothing that gives access after the token
    /// has expired.
    #[must_use]
    pub const fn for_narrowed_tokens(self) -> Self {
        Self { narrowed_tokens: NarrowedTokens::All, ..self }
    }

    /// Opens the route to narrowed tokens that are not limited to a share, folder or file.
    #[must_use]
    pub const fn for_tokens_without_root(self) -> Self {
        Self { narrowed_tokens: NarrowedTokens::WithoutRoot, ..self }
    }

    pub const fn narrowed_tokens(&self) -> NarrowedTokens {
        self.narrowed_tokens
    }

    /// Declares the cost of a route.
    pub fn of<S: Clone + Send + Sync + 'static>(self, route: MethodRouter<S>) -> MethodRouter<S> {
        let route = route.route_layer(Extension(self));
        if self.is_for_visitors {
            return route.route_layer(from_fn_with_state(self, admit_visitor));
        }
        route
    }

    /// Declares the cost of a route of the OpenAPI document.
    pub fn of_api<S: Clone + Send + Sync + 'static>(self, routes: PathRoutes<S>) -> PathRoutes<S> {
        PathRoutes { handlers: self.of(routes.handlers), ..routes }
    }
}

async fn admit_visitor(
    State(cost): State<Cost>,
    Extension(limits): Extension<RequestLimits>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    if let Some(client) = ClientAddress::of(request.extensions()) {
        let units = cost.units.unwrap_or(limits.cost.units);
        limits.note(limits.state.ops.limits().admit_anonymous(client, units).await?);
    }
    Ok(next.run(request).await)
}

/// A request's default cost, and the tightest limit that it has met so far.
#[derive(Clone)]
struct RequestLimits {
    state: HttpState,
    cost: RequestCost,
    status: Arc<Mutex<Option<RateStatus>>>,
}

impl RequestLimits {
    fn note(&self, new: RateStatus) {
        let mut status = self.status.lock().unwrap_or_else(PoisonError::into_inner);
        *status = status.filter(|old| old.remaining < new.remaining).or(Some(new));
    }
}

/// Gives every request its default cost, and adds the `X-RateLimit` headers.
pub(crate) async fn around<F: Future<Output = Response>>(
    state: &HttpState,
    mut request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let route = route.strip_prefix("/api/v1").unwrap_or(route);
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let units = if is_read { RequestCost::METADATA } else { RequestCost::WRITE };
    let cost = RequestCost { units, token: None, exemption: exemption(route) };
    let limits = RequestLimits { state: state.clone(), cost, status: Arc::default() };
    request.extensions_mut().insert(limits.clone());
    let mut response = next(request).await;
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

/// Counts a request for its caller, as soon as that is known, and checks that the caller's tenant
/// allows its origin. `token` is the credential it used.
pub async fn admit(
    extensions: &Extensions,
    state: &HttpState,
    call: &Call,
    token: Option<&str>,
) -> Result<(), ApiError> {
    let digest = token.map(|token| node_base::sha256(token.as_bytes()));
    admit_by_digest(extensions, state, call, digest).await
}

/// Like [`admit`], for a caller that has hashed the token already.
pub async fn admit_by_digest(
    extensions: &Extensions,
    state: &HttpState,
    call: &Call,
    digest: Option<node_base::Sha256>,
) -> Result<(), ApiError> {
    let Some(limits) = extensions.get::<RequestLimits>() else { return Ok(()) };
    let token = digest.and_then(|digest| digest.0.first_chunk().copied()).map(u128::from_le_bytes);
    let units = extensions.get::<Cost>().and_then(|cost| cost.units).unwrap_or(limits.cost.units);
    let cost = RequestCost { units, token, ..limits.cost };
    state.ops.limits().admit_and_report(call, cost, |status| limits.note(status)).await?;
    crate::cors::admit(extensions, &state.ops, &state.world, call.actor.tenant()).await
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
