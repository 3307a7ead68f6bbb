//! Change notifications over WebSockets and server-sent events.
//!
//! Each connection follows the change feed from the moment it subscribes, with the same permission
//! checks as a read. Only the page being sent is buffered: a slow client reads the rest from the
//! feed later, and a client that stops reading is disconnected.

mod connection;
mod events;
mod inbox;
mod protocol;

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_http::serve::{WaitKind, WaitLimits, WaitRefused};
use api_identity::caller::{access_token, caller};
use api_ops::meta::outcome::ResourceKind;
use api_ops::{Call, Consistency};
use api_types::v1::error::ErrorCode;
use api_types::v1::realtime::{CLOSE_BAD_TOKEN, SocketQuery};
use axum::extract::ws::{CloseFrame, Message, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Path, Query, State};
use axum::response::Response;
use http::header;
use http::request::Parts;
use node_base::Duration;

use self::connection::Connection;
use self::protocol::Protocol;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(device_socket)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(viewer_socket)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(events::events)))
}

/// The interval at which a connection's token and user are checked again.
const REAUTH_INTERVAL: Duration = Duration::from_secs(30);
/// Changes per read of the feed.
const PAGE: usize = 200;
/// The limit for incoming frames, in bytes.
const FRAME_MAX: usize = 16 << 10;
const CLOSE_SUSPENDED: u16 = 4403;
const SOURCE_INACTIVE: &str = "the credential is paused until an administrator adopts it";

/// An authenticated client. Its token comes from a header, the session cookie or the URL.
struct Subscriber {
    call: Call,
    token: String,
    wait_limits: WaitLimits,
}

impl FromRequestParts<FileState> for Subscriber {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &FileState) -> Result<Self, ApiError> {
        let url_token = Query::<SocketQuery>::try_from_uri(&parts.uri);
        let url_token = url_token.ok().and_then(|Query(query)| query.token);
        let token = match url_token {
            Some(_) if parts.headers.contains_key(header::AUTHORIZATION) => {
                let message = "Send the token in the header or in the URL, not in both.";
                return Err(ApiError::new(ErrorCode::AuthTokenInvalid, message));
            }
            Some(token) => token,
            None => access_token(parts, state)?.into_owned(),
        };
        let caller = caller(parts, state, &token).await?;
        // Notifications use the local replica, which saves a round trip to the leader for each.
        let call = Call { consistency: Consistency::Stale, ..Call::new(caller) };
        let Ok(wait_limits) = WaitLimits::from_request_parts(parts, state).await;
        Ok(Self { call, token, wait_limits })
    }
}

/// Returns the close code and reason if an authentication error must end the connection.
fn close_reason(error: &ApiError) -> Option<(u16, &'static str)> {
    match error.code {
        ErrorCode::AuthTokenInvalid => Some((CLOSE_BAD_TOKEN, "the token is not valid")),
        _ if error.reason.name == api_types::v1::reason::SOURCE_INACTIVE => {
            Some((CLOSE_SUSPENDED, SOURCE_INACTIVE))
        }
        ErrorCode::AuthzUserSuspended => Some((CLOSE_SUSPENDED, "the user is suspended")),
        // The cluster or identity provider is temporarily unavailable.
        _ => None,
    }
}

/// Follow a device's changes over a WebSocket
///
/// Sends the changes of all shares that the caller can read, after the client has sent
/// `{"type":"subscribe"}`. Refused with 429 if the user has too many waiting connections.
#[route(
    get, path = "/sync/ws/{device_id}", operation_id = "follow_device", tag = "realtime",
    params(("device_id" = String, Path), SocketQuery),
    responses((status = 101, description = "The connection is upgraded to a WebSocket.")),
)]
async fn device_socket(
    State(state): State<FileState>,
    Path(text): Path<String>,
    subscriber: Result<Subscriber, ApiError>,
    upgrade: WebSocketUpgrade,
) -> Result<Response, ApiError> {
    let device = path_id(&text, ResourceKind::Device)?;
    Ok(accept_socket(state, upgrade, subscriber, Protocol::device(device)))
}

/// Follow selected shares over a WebSocket
///
/// Sends file and folder events for the shares that the client subscribes to. Refused with 429 if
/// the user has too many waiting connections.
#[route(
    get, path = "/realtime/ws", operation_id = "follow_shares", tag = "realtime",
    params(SocketQuery),
    responses((status = 101, description = "The connection is upgraded to a WebSocket.")),
)]
async fn viewer_socket(
    State(state): State<FileState>,
    subscriber: Result<Subscriber, ApiError>,
    upgrade: WebSocketUpgrade,
) -> Response {
    accept_socket(state, upgrade, subscriber, Protocol::viewer())
}

fn accept_socket(
    state: FileState,
    upgrade: WebSocketUpgrade,
    subscriber: Result<Subscriber, ApiError>,
    protocol: Protocol,
) -> Response {
    let subscriber = match subscriber {
        Ok(subscriber) => {
            match subscriber.wait_limits.acquire(&subscriber.call, WaitKind::Socket) {
                Ok(slot) => Ok((subscriber, slot)),
                Err(refused @ WaitRefused::UserLimit(_)) => return refused.respond(&state.metrics),
                // Clients rely on close code 1013 for this limit.
                Err(refused @ WaitRefused::NodeLimit) => Err(refused.into_error(&state.metrics)),
            }
        }
        Err(error) => Err(error),
    };
    let upgrade = upgrade.max_message_size(FRAME_MAX).max_frame_size(FRAME_MAX);
    upgrade.on_upgrade(async move |mut socket| {
        let world = state.world.clone();
        // Spawned on the node's `World`, so that the task ends with the node.
        world.spawn(async move {
            match subscriber {
                Ok((Subscriber { call, token, .. }, _slot)) => {
                    Connection::new(state, socket, call, token).run(protocol).await;
                }
                Err(error) => {
                    let refused = (1013, "try again later");
                    let (code, reason) = close_reason(&error).unwrap_or(refused);
                    let frame = CloseFrame { code, reason: reason.into() };
                    let sent = socket.send(Message::Close(Some(frame)));
                    // The client may already be gone.
                    let _ = state.world.within(Duration::from_secs(1), sent).await;
                }
            }
        });
    })
}
