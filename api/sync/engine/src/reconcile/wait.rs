//! What a run that stays waits for: a change on either side, or that it is time to look again.

use std::future::pending;

use api_client::{CallError, Client};
use api_types::v1::sync::ChangesQuery;
use node_base::Duration;
use node_world::World;

use crate::failure::is_outage;
use crate::local::watcher::quiet::change_here;
pub use crate::local::watcher::quiet::for_quiet;
use crate::reconcile::pair::Pair;
use crate::remote::feed::{FetchedPage, page_query};
use crate::transfer::engine::Engine;

/// How long the server is asked to wait for a change, in seconds: less than the minute after which
/// proxies give up.
const POLL_SECONDS: u32 = 50;
const PREFETCH_MAX: Duration = Duration::from_secs(1);
/// Before the server is asked again that gave no answer, or one that came too soon.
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
        () = change_here(&engine.world, pair.memory.watcher.as_deref()) => None,
        page = change_there(engine, pair, cursor, on_outage) => page,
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
    let changes = world.within(PREFETCH_MAX, client.changes(&query)).await.ok()?.ok()?;
    Some(FetchedPage { from, changes, received: world.now() })
}

async fn change_there(
    engine: &Engine,
    pair: &Pair,
    cursor: Option<String>,
    mut on_outage: impl FnMut(CallError),
) -> Option<FetchedPage> {
    // Without one, the server has not been heard yet.
    let Some(from) = cursor else { return pending().await };
    let mut query =
        ChangesQuery { wait: Some(POLL_SECONDS), ..page_query(&pair.device.share_id, &from) };
    loop {
        let asked = engine.world.now();
        match engine.client.changes(&query).await {
            Ok(page) if page.changes.is_empty() && !page.has_more && query.wait.is_some() => {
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
        if engine.world.now().since(asked) < POLL_PAUSE {
            engine.world.sleep(POLL_PAUSE).await;
        }
    }
}
