//! Waits between the rounds of continuous sync, for a local change, a remote one or a timeout.

use std::future::pending;

use api_client::{CallError, Client};
use api_types::v1::antivirus::ChangesWithScans;
use api_types::v1::sync::ChangesQuery;
use node_base::Duration;
use node_world::World;

use crate::failure::is_outage;
pub use crate::local::watcher::quiet::for_quiet;
use crate::local::watcher::quiet::local_change;
use crate::reconcile::pair::Pair;
use crate::remote::feed::{FetchedPage, page_query};
use crate::transfer::engine::Engine;

/// The length of a long poll. Proxies commonly time out after a minute.
const POLL_SECONDS: u32 = 50;
const PREFETCH_MAX: Duration = Duration::from_secs(1);
/// The pause after a poll that failed or returned early.
const POLL_PAUSE: Duration = Duration::from_secs(5);

/// Waits for a change that the last round has not seen, but no longer than `longest`. The round
/// brought all up to `cursor`. If the server cannot be reached, this calls `on_outage`, and ends
/// when the server is back. Returns the page that reported a change on the server.
pub async fn for_change(
    engine: &Engine,
    pair: &Pair,
    cursor: Option<String>,
    longest: Duration,
    on_outage: impl FnMut(CallError),
) -> Option<FetchedPage> {
    tokio::select! {
        biased;
        () = local_change(&engine.world, pair.memory.watcher.as_deref()) => None,
        page = remote_change(engine, pair, cursor, on_outage) => page,
        () = engine.world.sleep(longest) => None,
    }
}

/// Fetches a round's first page while local programs finish writing. The round handles errors.
pub(crate) async fn prefetch(
    world: &World,
    client: &Client,
    pair: &Pair,
    from: String,
) -> Option<FetchedPage> {
    let query = page_query(&pair.device.share_id, &from);
    let page = client.changes_with_scans(&query, false);
    let changes = world.within(PREFETCH_MAX, page).await.ok()?.ok()?;
    Some(FetchedPage { from, changes, received: world.now() })
}

async fn remote_change(
    engine: &Engine,
    pair: &Pair,
    cursor: Option<String>,
    mut on_outage: impl FnMut(CallError),
) -> Option<FetchedPage> {
    // There is no cursor before the first successful pull.
    let Some(from) = cursor else { return pending().await };
    let mut query =
        ChangesQuery { wait: Some(POLL_SECONDS), ..page_query(&pair.device.share_id, &from) };
    loop {
        let started = engine.world.now();
        match engine.client.changes_with_scans(&query, false).await {
            Ok(ChangesWithScans { page, .. })
                if page.changes.is_empty() && !page.has_more && query.wait.is_some() =>
            {
                query.cursor = Some(page.cursor);
            }
            Ok(changes) => {
                return Some(FetchedPage { from, changes, received: engine.world.now() });
            }
            Err(error) if is_outage(&error) => {
                tracing::debug!(%error, "cannot poll the change feed");
                query.wait = None;
                on_outage(error);
            }
            Err(error) => {
                tracing::debug!(%error, "the change feed poll was refused");
                engine.world.sleep(POLL_PAUSE).await;
                return None;
            }
        }
        if engine.world.now().since(started) < POLL_PAUSE {
            engine.world.sleep(POLL_PAUSE).await;
        }
    }
}
