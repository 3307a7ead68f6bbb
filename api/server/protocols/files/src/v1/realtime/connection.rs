//! The event loop of one WebSocket: client frames, feed changes, sync preferences and pings.
//!
//! The token is checked again before changes are sent, so an expired one receives none.

use std::convert::Infallible;

use api_ops::meta::Refusal;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::feed::{ChangesPage, Stream};
use api_ops::meta::table::device::Preference;
use api_ops::{Call, FollowFrom, OpError};
use axum::extract::ws::{CloseFrame, Message, WebSocket};
use node_base::{Duration, ShareId};
use node_world::BoxFuture;

use super::protocol::{Protocol, Reply};
use super::{PAGE, REAUTH_INTERVAL, close_reason};
use crate::state::FileState;

const SEND_TIMEOUT: Duration = Duration::from_secs(10);
/// A client that sends no frame or pong for this long is disconnected.
const SILENCE_MAX: Duration = Duration::from_secs(90);
const POLL_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause before a failed query is retried.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) enum Disconnect {
    /// The client is gone, so no close frame is sent.
    Gone,
    Close(u16, &'static str),
}

enum Event {
    Tick,
    Frame(Option<Result<Message, axum::Error>>),
    Page(Result<ChangesPage, OpError>),
    Preferences(Result<Preferences, OpError>),
}

type Preferences = Vec<(ShareId, Preference)>;

pub(super) struct Session {
    pub(super) state: FileState,
    pub(super) call: Call,
    token: String,
}

pub(super) struct Connection {
    session: Session,
    socket: WebSocket,
    /// The position in the change feed. `None` unless the client is subscribed.
    cursor: Option<FollowFrom>,
}

/// Counts an open socket in the metrics until it is dropped.
struct GaugeGuard(FileState);

impl GaugeGuard {
    fn new(state: &FileState) -> Self {
        state.metrics.websockets.inc();
        Self(state.clone())
    }
}

impl Drop for GaugeGuard {
    fn drop(&mut self) {
        self.0.metrics.websockets.dec();
    }
}

impl Session {
    async fn feed_end(&self) -> FollowFrom {
        let ops = &self.state.ops;
        let page =
            ops.feed().changes(&self.call, Stream::All, FollowFrom::Now, 1, Duration::ZERO).await;
        page.map_or(FollowFrom::Now, |page| FollowFrom::Cursor(page.cursor))
    }

    async fn reauthenticate(&self) -> Result<(), Disconnect> {
        match self.state.identity.authenticate(&self.token).await {
            Ok(_) => Ok(()),
            Err(error) => match close_reason(&error) {
                Some((code, reason)) => Err(Disconnect::Close(code, reason)),
                None => Ok(()),
            },
        }
    }
}

impl Connection {
    pub(super) fn new(state: FileState, socket: WebSocket, call: Call, token: String) -> Self {
        Self { session: Session { state, call, token }, socket, cursor: None }
    }

    /// Runs until either side closes the connection.
    pub(super) async fn run(mut self, mut protocol: Protocol) {
        let gauge = GaugeGuard::new(&self.session.state);
        let Err(end) = self.event_loop(&mut protocol).await;
        if let Disconnect::Close(code, reason) = end {
            let frame = Message::Close(Some(CloseFrame { code, reason: reason.into() }));
            // The connection ends even if the client does not read this.
            let _ = self.session.state.world.within(PAUSE, self.socket.send(frame)).await;
        }
        drop(gauge);
    }

    async fn event_loop(&mut self, protocol: &mut Protocol) -> Result<Infallible, Disconnect> {
        let (ops, world) = (self.session.state.ops.clone(), self.session.state.world.clone());
        let mut stopping = std::pin::pin!(ops.stopping());
        let mut last_frame_at = world.now();
        let mut tick = sleep(&self.session.state, REAUTH_INTERVAL);
        let mut page = self.next_page(Duration::ZERO);
        let mut preferences = self.next_preferences(protocol, None, Duration::ZERO);
        let mut known: Option<Preferences> = None;
        if let Some(frame) = protocol.greeting() {
            self.send(frame).await?;
        }
        loop {
            let event = tokio::select! {
                biased;
                () = &mut stopping => return Err(Disconnect::Close(1001, "the node is stopping")),
                () = &mut tick => Event::Tick,
                frame = self.socket.recv() => Event::Frame(frame),
                next = &mut page => Event::Page(next),
                next = &mut preferences => Event::Preferences(next),
            };
            match event {
                Event::Tick => {
                    self.session.reauthenticate().await?;
                    if world.now().since(last_frame_at) >= SILENCE_MAX {
                        return Err(Disconnect::Gone);
                    }
                    self.message(Message::Ping(bytes::Bytes::new())).await?;
                    tick = sleep(&self.session.state, REAUTH_INTERVAL);
                }
                Event::Frame(frame) => {
                    last_frame_at = world.now();
                    if self.handle_frame(protocol, frame).await? {
                        page = self.next_page(Duration::ZERO);
                    }
                }
                Event::Page(next) => {
                    let pause = self.send_changes(protocol, next).await?;
                    page = self.next_page(pause);
                }
                Event::Preferences(next) => {
                    let pause = self.send_preferences(&mut known, next).await?;
                    preferences = self.next_preferences(protocol, known.clone(), pause);
                }
            }
        }
    }

    /// Returns whether the frame started or ended the subscription.
    async fn handle_frame(
        &mut self,
        protocol: &mut Protocol,
        frame: Option<Result<Message, axum::Error>>,
    ) -> Result<bool, Disconnect> {
        let text = match frame {
            None | Some(Err(_) | Ok(Message::Close(_))) => return Err(Disconnect::Gone),
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => return Ok(false),
            Some(Ok(Message::Binary(_))) => {
                return Err(Disconnect::Close(1003, "only text frames are supported"));
            }
            Some(Ok(Message::Text(text))) => text,
        };
        let Reply { frame, follow } = protocol.handle_frame(&self.session, text.as_str()).await;
        let has_changed = match follow {
            Some(true) if self.cursor.is_none() => {
                // Set before the acknowledgement, so that no later change is missed.
                self.cursor = Some(self.session.feed_end().await);
                true
            }
            Some(false) => self.cursor.take().is_some(),
            Some(true) | None => false,
        };
        self.send(frame).await?;
        Ok(has_changed)
    }

    fn next_page(&self, pause: Duration) -> BoxFuture<Result<ChangesPage, OpError>> {
        let Some(from) = self.cursor.clone() else { return Box::pin(std::future::pending()) };
        let (state, call) = (self.session.state.clone(), self.session.call.clone());
        Box::pin(async move {
            if !pause.is_zero() {
                state.world.sleep(pause).await;
            }
            state.ops.feed().changes(&call, Stream::All, from, PAGE, POLL_TIMEOUT).await
        })
    }

    fn next_preferences(
        &self,
        protocol: &Protocol,
        known: Option<Preferences>,
        pause: Duration,
    ) -> BoxFuture<Result<Preferences, OpError>> {
        // A device's preferences name shares that a narrowed token may not reach.
        let device = protocol.device_id().filter(|_| !self.session.call.actor.is_narrowed());
        let Some(device) = device else { return Box::pin(std::future::pending()) };
        let (state, call) = (self.session.state.clone(), self.session.call.clone());
        Box::pin(async move {
            if !pause.is_zero() {
                state.world.sleep(pause).await;
            }
            state.ops.feed().preferences(&call, device, known.as_deref(), POLL_TIMEOUT).await
        })
    }

    /// Returns how long to wait before the next read of the feed.
    async fn send_changes(
        &mut self,
        protocol: &Protocol,
        page: Result<ChangesPage, OpError>,
    ) -> Result<Duration, Disconnect> {
        match page {
            Ok(page) => {
                if !page.changes.is_empty() {
                    // The token may have expired since the last periodic check.
                    self.session.reauthenticate().await?;
                }
                let Ok(frames) = protocol.frames(&self.session, &page.changes).await else {
                    return Ok(PAUSE);
                };
                for frame in frames {
                    self.send(frame).await?;
                }
                self.cursor = Some(FollowFrom::Cursor(page.cursor));
                Ok(Duration::ZERO)
            }
            // A key that has lost a scope still authenticates, but not as the same caller.
            Err(OpError::Refused(Refusal::CredentialEnded | Refusal::SignedOut)) => {
                Err(Disconnect::Close(super::CLOSE_BAD_TOKEN, "the token is not valid"))
            }
            Err(OpError::Refused(Refusal::SourceInactive)) => {
                Err(Disconnect::Close(super::CLOSE_SUSPENDED, super::SOURCE_INACTIVE))
            }
            Err(OpError::Refused(refusal)) => {
                // It may be the caller who is refused, not the cursor.
                self.session.reauthenticate().await?;
                self.cursor = match refusal {
                    // The token's folder or file was purged, so no change can follow.
                    Refusal::NotFound(ResourceKind::Folder | ResourceKind::File) => None,
                    _ => Some(self.session.feed_end().await),
                };
                if let Some(frame) = protocol.resync_frame() {
                    self.send(frame).await?;
                }
                Ok(PAUSE)
            }
            Err(OpError::Failed(_)) => Err(Disconnect::Close(1011, "this node has failed")),
            Err(_) => Ok(PAUSE),
        }
    }

    /// Notifies a device of the shares whose sync preferences have changed.
    async fn send_preferences(
        &mut self,
        known: &mut Option<Preferences>,
        preferences: Result<Preferences, OpError>,
    ) -> Result<Duration, Disconnect> {
        // The device may be registered later.
        let Ok(preferences) = preferences else { return Ok(REAUTH_INTERVAL) };
        if let Some(before) = known.replace(preferences.clone()) {
            let removed = before.iter().filter(|old| !preferences.contains(old));
            let added = preferences.iter().filter(|new| !before.contains(new));
            let mut shares: Vec<ShareId> = removed.chain(added).map(|(share, _)| *share).collect();
            shares.sort();
            shares.dedup();
            // Only a subscribed device is notified.
            shares.retain(|_| self.cursor.is_some());
            for share in shares {
                self.send(Protocol::preference_frame(share)).await?;
            }
        }
        Ok(Duration::ZERO)
    }

    async fn send(&mut self, frame: String) -> Result<(), Disconnect> {
        self.message(Message::text(frame)).await
    }

    async fn message(&mut self, message: Message) -> Result<(), Disconnect> {
        let world = self.session.state.world.clone();
        match world.within(SEND_TIMEOUT, self.socket.send(message)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(Disconnect::Gone),
            Err(_) => Err(Disconnect::Close(1013, "the client reads too slowly")),
        }
    }
}

fn sleep(state: &FileState, span: Duration) -> BoxFuture<()> {
    let world = state.world.clone();
    Box::pin(async move { world.sleep(span).await })
}
