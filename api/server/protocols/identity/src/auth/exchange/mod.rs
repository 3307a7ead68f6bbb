//! Token exchange (RFC 8693): a narrower token for a credential, or for a user for whom a service
//! account acts. An exchange reads the metadata once, and commits nothing but its audit event.

mod error;
mod narrowing;
mod request;
mod token;

use api_http::error::ApiError;
use api_http::state::HttpState;
use api_ops::audit::NewEvent;
use api_ops::meta::access::TOKEN_PERMISSIONS;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::query::credential::{
    DelegationDenial, check_root, delegation_denial, is_within,
};
use api_ops::meta::query::people;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::audit::Category;
use api_ops::meta::{Actor, Reader, Refusal, Scope, TableError, TokenLimit, UserCaller};
use api_ops::{Call, credentials};
use api_types::v1::auth::{
    ACCESS_TOKEN_TYPE, RESOURCE_PREFIX, TokenRequest, Tokens, USER_TOKEN_TYPE,
};
use axum::Json;
use axum::response::{IntoResponse, Response};
use http::{Extensions, header};
use node_base::{Duration, Timestamp, UserId};
use serde::Serialize;

use self::error::TokenExchangeError as Error;
use self::narrowing::{TokenAccess, narrow, permission_text};
use self::token::{ExchangedToken, delegated_caller};
use super::Authenticator;
use super::credential::caller_of;
use crate::issuer::scope_text;

pub use request::read_token_request;
pub(super) use token::EXCHANGED_PREFIX;

/// How often a chain of exchanges may move to a resource further inside.
const OUTER_ROOTS_MAX: usize = 8;
/// How many exchanged tokens may precede one. Each costs a lookup whenever the token is used.
const PARENTS_MAX: usize = 16;

/// A token with the limit that it got, in the form of the request's parameters.
#[derive(Serialize)]
struct ExchangeResponse {
    #[serde(flatten)]
    tokens: Tokens,
    resource: Option<String>,
    permissions: String,
}

/// An authenticated credential, with what an exchanged token inherits from it.
struct ExchangeSource {
    caller: UserCaller,
    source: String,
    outer_roots: Vec<Target>,
    expires_at: Option<Timestamp>,
}

/// The parameters of a request that say whose token it asks for, and for what.
struct ExchangeSubject<'a> {
    /// The name and the value of the parameter that authenticates the request.
    secret: (&'static str, &'a str),
    /// The id or e-mail address of the user to act for.
    user: Option<&'a str>,
    root: Option<Target>,
}

fn parse_root(resource: &str) -> Result<Target, Error> {
    let id = resource.strip_prefix(RESOURCE_PREFIX);
    id.and_then(credentials::parse_resource_id).ok_or_else(|| {
        Error::target(format!("resource must be {RESOURCE_PREFIX} and a share, folder or file id"))
    })
}

fn parse_subject(request: &TokenRequest) -> Result<ExchangeSubject<'_>, Error> {
    if request.requested_token_type.as_deref().is_some_and(|kind| kind != ACCESS_TOKEN_TYPE) {
        return Err(Error::request(format!("requested_token_type must be {ACCESS_TOKEN_TYPE}")));
    }
    let subject = request.subject_token.as_deref().map(str::trim).filter(|text| !text.is_empty());
    let subject = subject.ok_or_else(|| Error::request("subject_token is missing"))?;
    let actor = (request.actor_token.as_deref(), request.actor_token_type.as_deref());
    let (secret, user) = match (request.subject_token_type.as_deref(), actor) {
        (Some(ACCESS_TOKEN_TYPE), (None, None)) => (("subject_token", subject), None),
        (Some(USER_TOKEN_TYPE), (Some(key), Some(ACCESS_TOKEN_TYPE))) => {
            (("actor_token", key.trim()), Some(subject))
        }
        (Some(USER_TOKEN_TYPE), _) => {
            return Err(Error::request(format!(
                "acting for a user needs actor_token, and actor_token_type {ACCESS_TOKEN_TYPE}"
            )));
        }
        _ => {
            return Err(Error::request(format!(
                "subject_token_type must be {ACCESS_TOKEN_TYPE} without an actor_token, or \
                 {USER_TOKEN_TYPE} with one"
            )));
        }
    };
    let root = request.resource.as_deref().map(parse_root).transpose()?;
    Ok(ExchangeSubject { secret, user, root })
}

/// Returns the caller with which a key acts for the user with this id or e-mail address.
fn act_for(
    tables: &dyn Reader,
    now: Timestamp,
    key: &UserCaller,
    name: &str,
) -> Result<Result<UserCaller, Error>, TableError> {
    let user = match name.parse() {
        Ok(id) => Some(id),
        Err(_) => people::user_by_email(tables, key.tenant, name)?.map(|(id, _)| id),
    };
    // No user has the zero id, so an unknown address gets the same errors as any outsider.
    let caller = delegated_caller(key, user.unwrap_or(UserId::from(0)));
    let caller = caller.filter(|_| key.scopes.contains(Scope::ActForUsers));
    let Some((delegation, caller)) = caller.and_then(|it| Some((it.delegation?, it))) else {
        return Ok(Err(DelegationDenial::ScopeMissing.into()));
    };
    let user = (caller.tenant, caller.user);
    let denial = delegation_denial(tables, now, user, delegation, caller.scopes)?;
    Ok(denial.map_or(Ok(caller), |denial| Err(denial.into())))
}

/// Checks the parties and the resource of an exchange. Returns the caller before it is narrowed.
fn authorize(
    tables: &dyn Reader,
    now: Timestamp,
    source: UserCaller,
    (user, root): (Option<&str>, Option<Target>),
) -> Result<Result<UserCaller, Error>, TableError> {
    let caller = match user.map(|name| act_for(tables, now, &source, name)).transpose()? {
        Some(Err(error)) => return Ok(Err(error)),
        Some(Ok(caller)) => caller,
        None => source,
    };
    if let Err(refusal) = people::admit_actor(tables, now, &caller.clone().into())? {
        return Ok(Err(Error::request(format!("subject_token is not accepted: {refusal}"))));
    }
    let Some(root) = root else { return Ok(Ok(caller)) };
    if let Some(outer) = caller.limit.and_then(|limit| limit.root)
        && !is_within(tables, caller.tenant, root, outer)?
    {
        let outer = credentials::resource_id(outer);
        let text = format!("resource must be {RESOURCE_PREFIX}{outer} or something inside it");
        return Ok(Err(Error::target(text)));
    }
    Ok(match check_root(tables, now, &caller, root)? {
        Ok(()) => Ok(caller),
        Err(Refusal::Trashed) => Err(Error::target("resource is in the trash")),
        Err(_) => Err(Error::target(
            "resource does not exist in the user's tenant, or the user has no READ permission on \
             it; an administrator's role does not count",
        )),
    })
}

impl ExchangeSource {
    fn access(&self, now: Timestamp) -> TokenAccess {
        TokenAccess {
            scopes: self.caller.scopes,
            mask: self.caller.limit.map_or(TOKEN_PERMISSIONS, |it| it.mask & TOKEN_PERMISSIONS),
            seconds: self.expires_at.map_or(u64::MAX, |end| end.since(now).as_secs()),
        }
    }

    /// Returns the token for `caller`, which keeps every limit of this source.
    fn into_token(
        self,
        caller: &UserCaller,
        root: Option<Target>,
        access: TokenAccess,
        now: Timestamp,
    ) -> Result<ExchangedToken, Error> {
        let (held, mut outer_roots) = (caller.limit.and_then(|it| it.root), self.outer_roots);
        let root = root.or(held);
        outer_roots.extend(held.filter(|_| held != root));
        if outer_roots.len() > OUTER_ROOTS_MAX {
            return Err(Error::target(format!(
                "a token can be narrowed to an inner resource at most {OUTER_ROOTS_MAX} times; \
                 exchange an earlier token"
            )));
        }
        let parents = self.caller.exchange.map(|it| it.ids).unwrap_or_default();
        if parents.len() > PARENTS_MAX {
            return Err(Error::request(format!(
                "an exchanged token can be exchanged again at most {PARENTS_MAX} times in a row; \
                 exchange an earlier token"
            )));
        }
        Ok(ExchangedToken {
            parents,
            source: self.source,
            acts_for: caller.delegation.map(|_| caller.user),
            scopes: access.scopes,
            limit: TokenLimit { root, mask: access.mask },
            outer_roots,
            expires_at: now.after(Duration::from_secs(access.seconds)),
        })
    }
}

impl Authenticator {
    /// Responds to a request at a token endpoint that has the grant type of an exchange.
    pub async fn exchange_token(
        &self,
        state: &HttpState,
        extensions: &Extensions,
        request: &TokenRequest,
        client: ClientInfo,
    ) -> Response {
        match Box::pin(self.try_exchange(state, extensions, request, client)).await {
            Ok(tokens) => ([(header::CACHE_CONTROL, "no-store")], Json(tokens)).into_response(),
            Err(error) => error.into_response(),
        }
    }

    async fn try_exchange(
        &self,
        state: &HttpState,
        extensions: &Extensions,
        request: &TokenRequest,
        client: ClientInfo,
    ) -> Result<ExchangeResponse, Error> {
        let ExchangeSubject { secret: (parameter, secret), user, root } = parse_subject(request)?;
        let source = Box::pin(self.open_source(secret)).await;
        let source = source.map_err(|error| Error::of_token(parameter, error))?;
        // An exchange counts like any other request of its source.
        let call = Call::new(source.caller.clone());
        Box::pin(api_http::limits::admit(extensions, state, &call, Some(secret))).await?;
        let tenant = call.tenant().to_string();
        if request.audience.as_ref().is_some_and(|audience| *audience != tenant) {
            return Err(Error::target(format!(
                "audience can only be the source's tenant, {tenant}"
            )));
        }
        let now = self.world.wall();
        let access = narrow(source.access(now), request)?;
        let (caller, user) = (source.caller.clone(), user.map(str::to_owned));
        let read =
            move |tables: &dyn Reader| authorize(tables, now, caller, (user.as_deref(), root));
        let caller = self.ops.read_linearizable(read).await??;
        let token = source.into_token(&caller, root, access, now)?;
        let access_token = Box::pin(self.seal_exchanged(&token)).await?;
        self.record_exchange(caller, &token, client);
        self.ops.audit().wait_for_audit_backlog().await;
        let tokens = Tokens {
            access_token,
            token_type: "Bearer".to_owned(),
            expires_in: Some(access.seconds),
            refresh_token: None,
            scope: Some(scope_text(access.scopes)),
            id_token: None,
            issued_token_type: Some(ACCESS_TOKEN_TYPE.to_owned()),
        };
        let resource = token.limit.root.map(credentials::resource_id);
        let resource = resource.map(|id| format!("{RESOURCE_PREFIX}{id}"));
        Ok(ExchangeResponse { tokens, resource, permissions: permission_text(access.mask) })
    }

    async fn open_source(&self, secret: &str) -> Result<ExchangeSource, ApiError> {
        if secret.starts_with(EXCHANGED_PREFIX) {
            let (caller, token) = Box::pin(self.open_exchanged(secret)).await?;
            let ExchangedToken { source, outer_roots, expires_at, .. } = token;
            return Ok(ExchangeSource {
                caller,
                source,
                outer_roots,
                expires_at: Some(expires_at),
            });
        }
        let digest = node_base::sha256(secret.as_bytes());
        let (caller, expires_at) = if credentials::is_secret(secret) {
            let found = Box::pin(self.credentials.resolve(digest)).await?;
            (caller_of(&found), found.expires_at)
        } else {
            let caller = Box::pin(self.authenticate_access_token(secret, digest)).await?;
            let expires_at = Box::pin(self.expiry_of(secret, digest)).await?;
            (caller, Some(expires_at))
        };
        Ok(ExchangeSource {
            caller,
            source: secret.to_owned(),
            outer_roots: Vec::new(),
            expires_at,
        })
    }

    /// A backend may exchange once for each request, so equal exchanges count once a minute.
    fn record_exchange(&self, caller: UserCaller, token: &ExchangedToken, client: ClientInfo) {
        let action = "token.exchanged";
        let ClientInfo { ip, user_agent } = client;
        let caller = UserCaller { ip, user_agent, exchange: None, ..caller };
        let key = caller.delegation.map(|delegation| delegation.credential);
        let subject = (action, &caller, key, token.scopes, token.limit);
        if !self.ops.audit().is_first_this_minute(&subject) {
            return;
        }
        let mut event = NewEvent::info(Category::Authentication, action, caller.user)
            .with("scopes", scope_text(token.scopes))
            .with("permissions", permission_text(token.limit.mask))
            .with("expires_at", token.expires_at);
        event.payload.extend(token.limit.root.map(|it| ("target", credentials::resource_id(it))));
        event.payload.extend(key.map(|key| ("key_id", key.to_string())));
        self.ops.audit().record_event(caller.tenant, Actor::User(caller), event);
    }
}
