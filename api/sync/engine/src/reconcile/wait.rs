//! What a run that stays waits for: a change on either side, or that it is time to look again.

use std::future::pending;

use api_client::CallError;
use api_types::v1::sync::ChangesQuery;
use node_base::Duration;

use crate::local::watcher::quiet::change_here;
pub use crate::local::watcher::quiet::for_quiet;
use crate::reconcile::pair::Pair;
use crate::transfer::engine::Engine;

/// How long the server is asked to wait for a change, in seconds: less than the minute after which
/// proxies give up.
const POLL_SECONDS: u32 = 50;
/// Before the server is asked again that gave no answer, or one that came too soon.
const POLL_PAUSE: Duration = Duration::from_secs(5);

/// Waits for a change that the last round has not seen, but no longer than `longest`. The round
/// brought all up to `cursor`. If the server cannot be reached, this calls `on_outage`, and ends
/// when the server is back.
pub async fn for_change(
    engine: &Engine,
    pair: &Pair,
    cursor: Option<String>,
    longest: Duration,
    on_outage: impl FnMut(CallError),
) {
    tokio::select! {
        biased;
        () = change_here(&engine.world, pair.memory.watcher.as_deref()) => {}
        () = change_there(engine, pair, cursor, on_outage) => {}
        () = engine.world.sleep(longest) => {}
    }
}

async fn change_there(
    engine: &Engine,
    pair: &Pair,
    cursor: Option<String>,
    mut on_outage: impl FnMut(CallError),
) {
    // Without one, the server has not been heard yet.
    let Some(cursor) = cursor else { return pending().await };
    let mut query = ChangesQuery {
        cursor: Some(cursor),
        share_id: Some(pair.device.share_id.clone()),
        limit: Some(1),
        wait: Some(POLL_SECONDS),
    };
    loop {
        let asked = engine.world.now();
        match engine.client.changes(&query).await {
            Ok(page) if page.changes.is_empty() && !page.has_more && query.wait.is_some() => {
                query.cursor = Some(page.cursor);
            }
            Ok(_) => return,
            Err(error) if error.is_transient() => {
                tracing::debug!(%error, "cannot poll the change feed");
                query.wait = None;
                on_outage(error);
            }
            Err(error) => {
                tracing::debug!(%error, "the change feed poll was refused");
                return engine.world.sleep(POLL_PAUSE).await;
            }
        }
        if engine.world.now().since(asked) < POLL_PAUSE {
            engine.world.sleep(POLL_PAUSE).await;
        }
    }
}
