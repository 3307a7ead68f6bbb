//! Change notifications over WebSockets and server-sent events.
//!
//! Each connection follows the change feed from the moment it subscribes, with the same permission
//! checks as a read. Only the page being sent is buffered: a slow client reads the rest from the
//! feed later, and a client that stops reading is disconnected.

mod events;
mod inbox;
mod line;
mod side;

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_http::serve::{WaitKind, WaitLimits, WaitRefused};
use api_identity::caller::{access_token, caller};
use api_ops::meta::outcome::Noun;
use api_ops::{Call, Consistency};
use api_types::v1::error::ErrorCode;
use api_types::v1::realtime::{CLOSE_BAD_TOKEN, SocketQuery};
use axum::extract::ws::{CloseFrame, Message, WebSocketUpgrade};
use axum::extract::{FromRequestParts, Path, Query, State};
use axum::response::Response;
use http::header;
use http::request::Parts;
use node_base::Duration;

use self::line::Line;
use self::side::Side;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(device_socket)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(viewer_socket)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(events::events)))
}

/// How long the token and the user are believed before both are looked at again.
const CHECKED_EVERY: Duration = Duration::from_secs(30);
/// Changes that are sent before it is looked whether anybody still listens.
const PAGE: usize = 200;
/// The longest frame that is taken.
const FRAME_MAX: usize = 16 << 10;
/// What a socket is closed with when its user is suspended.
const CLOSE_SUSPENDED: u16 = 4403;
const SOURCE_INACTIVE: &str = "the credential is paused until an administrator adopts it";

/// Somebody who follows: the token comes in a header or in the address.
struct Signed {
    call: Call,
    token: String,
    wait_limits: WaitLimits,
}

impl FromRequestParts<FileState> for Signed {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &FileState) -> Result<Self, ApiError> {
        let told = Query::<SocketQuery>::try_from_uri(&parts.uri);
        let told = told.ok().and_then(|Query(query)| query.token);
        let token = match told {
            Some(_) if parts.headers.contains_key(header::AUTHORIZATION) => {
                let sentence = "Send the token in the header or in the URL, not in both.";
                return Err(ApiError::new(ErrorCode::AuthTokenInvalid, sentence));
            }
            Some(token) => token,
            None => access_token(parts, state)?.into_owned(),
        };
        let caller = caller(parts, state, &token).await?;
        // Hints come from what this node has applied; nobody else is asked for each of them.
        let call = Call { consistency: Consistency::Stale, ..Call::new(caller) };
        let Ok(wait_limits) = WaitLimits::from_request_parts(parts, state).await;
        Ok(Self { call, token, wait_limits })
    }
}

/// Why a caller is not followed any more.
fn closing(error: &ApiError) -> Option<(u16, &'static str)> {
    match error.code {
        ErrorCode::AuthTokenInvalid => Some((CLOSE_BAD_TOKEN, "the token is not valid")),
        _ if error.reason.name == api_types::v1::reason::SOURCE_INACTIVE => {
            Some((CLOSE_SUSPENDED, SOURCE_INACTIVE))
        }
        ErrorCode::AuthzUserSuspended => Some((CLOSE_SUSPENDED, "the user is suspended")),
        // Whoever could tell is not there just now.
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
    signed: Result<Signed, ApiError>,
    upgrade: WebSocketUpgrade,
) -> Result<Response, ApiError> {
    let device = path_id(&text, Noun::Device)?;
    Ok(answer(state, upgrade, signed, Side::device(device)))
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
    signed: Result<Signed, ApiError>,
    upgrade: WebSocketUpgrade,
) -> Response {
    answer(state, upgrade, signed, Side::viewer())
}

fn answer(
    state: FileState,
    upgrade: WebSocketUpgrade,
    signed: Result<Signed, ApiError>,
    side: Side,
) -> Response {
    let signed = match signed {
        Ok(signed) => match signed.wait_limits.acquire(&signed.call, WaitKind::Socket) {
            Ok(slot) => Ok((signed, slot)),
            Err(refused @ WaitRefused::UserLimit(_)) => return refused.respond(&state.metrics),
            // Clients rely on close code 1013 for this limit.
            Err(refused @ WaitRefused::NodeLimit) => Err(refused.into_error(&state.metrics)),
        },
        Err(error) => Err(error),
    };
    let upgrade = upgrade.max_message_size(FRAME_MAX).max_frame_size(FRAME_MAX);
    upgrade.on_upgrade(async move |mut socket| {
        let world = state.world.clone();
        // A task of this node, not of the server's library: it ends with the node.
        world.spawn(async move {
            match signed {
                Ok((Signed { call, token, .. }, _slot)) => {
                    Line::new(state, socket, call, token).run(side).await;
                }
                Err(error) => {
                    let refused = (1013, "try again later");
                    let (code, reason) = closing(&error).unwrap_or(refused);
                    let frame = CloseFrame { code, reason: reason.into() };
                    let sent = socket.send(Message::Close(Some(frame)));
                    // Who has gone already need not be told.
                    let _ = state.world.within(Duration::from_secs(1), sent).await;
                }
            }
        });
    })
}
