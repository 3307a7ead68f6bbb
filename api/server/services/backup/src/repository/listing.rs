//! Listings of a target that may show a new object late.

use std::collections::{BTreeMap, BTreeSet};

use node_base::Duration;

use super::format::{MANIFESTS, Name, SNAPSHOTS};
use crate::error::{RepositoryError, Result};
use crate::target::{Object, Target};

/// How long a job waits for an object to be listed. NFS clients cache a listing for a minute.
const DELAY_MAX: Duration = Duration::from_secs(120);
/// The same for a request that a user waits for.
pub(super) const PROBE_DELAY_MAX: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(500);

/// The objects of one folder, with their lengths.
pub(super) type Listing = BTreeMap<Name, u64>;

fn parse(objects: Vec<Object>) -> Listing {
    objects.into_iter().filter_map(|it| Some((Name::parse(&it.name)?, it.len))).collect()
}

pub(super) fn newest_number(listing: &Listing) -> u32 {
    listing.keys().next_back().map_or(0, |name| name.number)
}

pub(super) async fn list_names(target: &Target, folder: &str) -> Result<Listing> {
    target.list(folder).await.map(parse)
}

/// Lists a folder until it shows each of the `expected` objects that exists.
pub(super) async fn wait_until_listed(
    target: &Target,
    folder: &str,
    mut expected: BTreeSet<String>,
    limit: Duration,
) -> Result<Vec<Object>> {
    let started = target.world.now();
    loop {
        let is_last_try = target.world.now().since(started) >= limit;
        let objects = target.list(folder).await?;
        for object in &objects {
            expected.remove(&object.name);
        }
        while let Some(name) = expected.first().cloned()
            && !target.exists(&format!("{folder}/{name}")).await?
        {
            expected.remove(&name);
        }
        let Some(name) = expected.first() else { return Ok(objects) };
        if is_last_try {
            let reason = format!(
                "it stores {folder}/{name} but does not list it after {} seconds; turn off any \
                 cache of listings, or choose other storage",
                limit.as_secs()
            );
            return Err(RepositoryError::Io { target: target.location(), reason });
        }
        target.world.sleep(POLL).await;
    }
}

/// Returns a listing that has each of the `expected` objects that exists.
pub(super) async fn list_including(
    target: &Target,
    folder: &str,
    expected: Vec<Name>,
) -> Result<Listing> {
    let expected = expected.iter().map(Name::to_string).collect();
    Box::pin(wait_until_listed(target, folder, expected, DELAY_MAX)).await.map(parse)
}

/// Lists every snapshot that was committed before this call. A writer commits only after its
/// manifest is listed, so the manifests name all candidates.
pub(super) async fn list_committed(target: &Target) -> Result<Listing> {
    let candidates = list_names(target, MANIFESTS).await?.into_keys().collect();
    list_including(target, SNAPSHOTS, candidates).await
}
