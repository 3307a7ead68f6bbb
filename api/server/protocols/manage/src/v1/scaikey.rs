//! Receives ScaiKey's webhook events about users and groups.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{parse_json, read_body};
use api_http::routing::{Routes, route, routes};
use api_ops::meta::command::provisioning::{ApplyEvent, DirectoryEvent};
use api_types::v1::error::{ErrorBody, ErrorCode};
use api_types::v1::scaikey::{ScaiKeyEvent, ScaiKeyReceipt};
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use http::HeaderMap;
use node_base::{Sha256, Timestamp};
use ring::hmac;

use crate::state::ApiState;

/// How far the time of a signature may be from this node's clock, in seconds.
const SIGNATURE_AGE_MAX: u64 = 300;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(routes!(receive_scaikey_event))
}

/// Receive an event from ScaiKey
///
/// Applies changes to users, groups and memberships. The signature is made with the
/// `webhook_secret` of an identity provider, and is valid for five minutes.
#[route(
    post, path = "/webhooks/scaikey", tag = "people", security(()), request_body = ScaiKeyEvent,
    params((
        "X-ScaiKey-Signature" = String, Header,
        description = "`t=TIME,v1=DIGEST`: a Unix time, and the HMAC-SHA256 of `TIME.BODY` in hex.",
    )),
    responses(
        (status = 200, description = "The event was accepted.", body = ScaiKeyReceipt),
        (status = 401, description = "The signature is invalid or too old.", body = ErrorBody),
    ),
)]
async fn receive_scaikey_event(
    State(state): State<ApiState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<ScaiKeyReceipt>, ApiError> {
    let issuers: Vec<_> = state.identity.webhook_issuers().collect();
    if issuers.is_empty() {
        let message = "No identity provider has a webhook_secret. Set it in identity.issuers.";
        return Err(ApiError::new(ErrorCode::NotConfigured, message));
    }
    let body = read_body(&headers, body, BodyLimit::ScaiKeyEvent).await?;
    let header = headers.get("x-scaikey-signature").and_then(|value| value.to_str().ok());
    let signature = Signature::parse(header.unwrap_or_default(), state.world.wall())?;
    let signer = issuers.iter().position(|(_, secret)| signature.is_valid(secret, &body));
    let (settings, _) = issuers[signer.ok_or_else(|| {
        rejected("X-ScaiKey-Signature does not match. Set the same secret on both sides.")
    })?];
    let input: ScaiKeyEvent = parse_json(&body)?;
    let tenant = input.tenant_id.as_deref().or(input.data.tenant_id.as_deref());
    let (Some(tenant), Some(event)) = (settings.tenant_for(tenant), directory_event(&input)?)
    else {
        return Ok(Json(ScaiKeyReceipt::new(false)));
    };
    let at = input.timestamp.as_deref().and_then(event_time).unwrap_or(signature.time);
    let command = ApplyEvent { tenant, issuer: settings.issuer.clone(), at, event };
    let exists = ApiError::if_exists("Another account already has this e-mail address.");
    let applied = state.ops.propose_as_node(command).await.map_err(exists)?;
    Ok(Json(ScaiKeyReceipt::new(applied > 0)))
}

fn rejected(message: &str) -> ApiError {
    ApiError::new(ErrorCode::AuthTokenInvalid, message)
}

/// Also accepts a time in UTC that lacks its offset.
fn event_time(text: &str) -> Option<Timestamp> {
    text.parse().or_else(|_| format!("{text}Z").parse()).ok()
}

struct Signature {
    /// The time as it was written, which is what was signed.
    seconds: String,
    time: Timestamp,
    /// There may be several while the sender changes its secret.
    digests: Vec<Sha256>,
}

impl Signature {
    fn parse(header: &str, now: Timestamp) -> Result<Self, ApiError> {
        let values = |key: &'static str| {
            header.split(',').filter_map(move |pair| pair.trim().strip_prefix(key))
        };
        let digests: Vec<Sha256> =
            values("v1=").take(4).filter_map(|hex| hex.to_lowercase().parse().ok()).collect();
        let seconds = values("t=").next().unwrap_or_default().to_owned();
        let Some(unix) = seconds.parse::<i64>().ok().filter(|_| !digests.is_empty()) else {
            return Err(rejected("X-ScaiKey-Signature must have the form t=TIME,v1=DIGEST."));
        };
        if unix.abs_diff(now.millis() / 1_000) > SIGNATURE_AGE_MAX {
            return Err(rejected(
                "The time in X-ScaiKey-Signature is more than five minutes off. Check the clocks.",
            ));
        }
        Ok(Self { seconds, time: Timestamp::from_millis(unix * 1_000), digests })
    }

    fn is_valid(&self, secret: &str, body: &[u8]) -> bool {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let signed = [self.seconds.as_bytes(), b".", body].concat();
        self.digests.iter().any(|digest| hmac::verify(&key, &signed, &digest.0).is_ok())
    }
}

/// Returns `None` for a type of event that changes nothing here.
fn directory_event(input: &ScaiKeyEvent) -> Result<Option<DirectoryEvent>, ApiError> {
    let data = &input.data;
    let resource = input.resource.as_ref().map(|resource| &resource.id);
    let id = |specific: Option<&String>| {
        let id = specific.or(resource).or(data.id.as_ref()).cloned();
        id.ok_or_else(|| ApiError::invalid("body", &["resource", "id"], "is required"))
    };
    let user = |is_active: Option<bool>| {
        let parts: Vec<&str> =
            data.first_name.iter().chain(&data.last_name).map(|s| &**s).collect();
        let joined = Some(parts.join(" ")).filter(|_| parts.len() == 2);
        let name = data.display_name.clone().or_else(|| data.name.clone()).or(joined);
        let subject = id(data.user_id.as_ref())?;
        let email = data.email.clone();
        Ok::<_, ApiError>(DirectoryEvent::UserChanged { subject, email, name, is_active })
    };
    let membership = |is_member: bool| {
        let missing = || ApiError::invalid("body", &["data", "user_id"], "is required");
        let subject = data.user_id.clone().ok_or_else(missing)?;
        let group = id(data.group_id.as_ref())?;
        Ok::<_, ApiError>(DirectoryEvent::MembershipChanged { group, subject, is_member })
    };
    let status = data.status.as_deref().map(str::to_ascii_lowercase);
    let is_active = match status.as_deref() {
        Some("active") => Some(true),
        Some("suspended" | "inactive" | "disabled" | "deleted") => Some(false),
        _ => None,
    };
    Ok(Some(match input.event_type.as_str() {
        "user.created" | "user.updated" => user(is_active)?,
        "user.suspended" => user(Some(false))?,
        "user.activated" => user(Some(true))?,
        "user.deleted" => DirectoryEvent::UserDeleted { subject: id(data.user_id.as_ref())? },
        "group.created" | "group.updated" => DirectoryEvent::GroupChanged {
            id: id(data.group_id.as_ref())?,
            name: data.name.clone().or_else(|| data.display_name.clone()),
            description: data.description.clone(),
        },
        "group.deleted" => DirectoryEvent::GroupDeleted { id: id(data.group_id.as_ref())? },
        "group.member_added" => membership(true)?,
        "group.member_removed" => membership(false)?,
        _ => return Ok(None),
    }))
}
