//! Fetches the new entries of the user's inbox, which the tray then shows.

use std::collections::VecDeque;
use std::sync::Arc;

use api_sync::account::InboxNews;
use node_base::Duration;
use node_world::Instant;

use crate::app::App;
use crate::settings::{InboxMark, Settings};

const POLL_INTERVAL: Duration = Duration::from_secs(30);
const HOUR: Duration = Duration::from_secs(3_600);
/// After this many notifications within an hour, the rest wait and are then shown as one.
const HOURLY_POPUPS: usize = 10;
/// How many entries the tray's menu offers.
const LISTED_MAX: usize = 3;

impl App {
    pub(crate) async fn watch_inbox(self: Arc<Self>) {
        let mut recent: VecDeque<Instant> = VecDeque::new();
        loop {
            let now = self.world.now();
            recent.retain(|shown| now.since(*shown) < HOUR);
            if recent.len() < HOURLY_POPUPS
                && let Some(news) = Box::pin(self.check_inbox()).await
            {
                recent.extend(news.popups.iter().map(|_| now));
            }
            let _ = self.world.within(POLL_INTERVAL, self.inbox_due.notified()).await;
        }
    }

    async fn check_inbox(&self) -> Option<InboxNews> {
        let (session, after, language) = {
            let state = self.state.borrow();
            let Settings { paused, preferences, inbox, .. } = &state.settings;
            let is_wanted = !paused && !preferences.mute_inbox && !state.is_expired();
            let session = state.session.clone().filter(|_| is_wanted)?;
            let mark = inbox.as_ref().filter(|mark| mark.identity.is_same(&session.identity));
            (session, mark.map(|mark| mark.position), state.language())
        };
        let news = session.inbox_news(after, language).await;
        let news = news
            .inspect_err(|failure| {
                tracing::debug!(reason = failure.line(), "cannot read the inbox")
            })
            .ok()?;
        let Some(position) = news.position else { return Some(news) };
        let mark = InboxMark { identity: session.identity.clone(), position };
        // It is saved first, so that a crash does not repeat a notification.
        if let Err(problem) = self.save(|settings| settings.inbox = Some(mark)).await {
            tracing::debug!(reason = &*problem.message, "cannot save the position in the inbox");
        }
        self.state.send_modify(|state| {
            if state.session.as_ref().is_some_and(|now| now.identity.is_same(&session.identity)) {
                state.inbox.extend_from_slice(&news.popups);
                state.inbox.drain(..state.inbox.len().saturating_sub(LISTED_MAX));
            }
        });
        Some(news)
    }
}
