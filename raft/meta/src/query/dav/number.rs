//! Short numbers for items and links, for clients whose ids are integers. No index stores them.

use node_base::{LinkId, TenantId};
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::link::LinksByCreator;
use raft_schema::table::share::Shares;
use raft_schema::table::{self, range};
use raft_schema::tables::{Reader, TableError};

use crate::access::Viewer;

/// The bits of an id below its creation time.
const RANDOM_BITS: u32 = 80;
/// Those of them that an item's number keeps.
const KEPT_BITS: u32 = 21;
const KEPT: u128 = (1 << KEPT_BITS) - 1;

/// Returns the 128 bits of a target's id.
pub fn id_bits(target: Target) -> u128 {
    u128::from_be_bytes(match target {
        Target::Share(id) => id.to_bytes(),
        Target::Item(ItemId::Folder(id)) => id.to_bytes(),
        Target::Item(ItemId::File(id)) => id.to_bytes(),
    })
}

/// Returns 63 bits: 42 of the id's creation time in milliseconds, and its lowest 21. Rows are
/// ordered by that time, so a few seeks find the id again.
pub fn item_number(target: Target) -> u64 {
    let id = id_bits(target);
    let number = (id >> RANDOM_BITS << KEPT_BITS | id & KEPT) & u128::from(u64::MAX >> 1);
    u64::try_from(number).expect("it has 63 bits")
}

/// Returns the ids that may have a number. The caller checks that they exist and are readable.
pub fn numbered_targets(
    tables: &dyn Reader,
    tenant: TenantId,
    number: u64,
) -> Result<Vec<Target>, TableError> {
    let kinds: [fn(u128) -> ItemId; 2] =
        [|id| ItemId::File(id.into()), |id| ItemId::Folder(id.into())];
    let mut targets = Vec::new();
    for kind in kinds {
        let ids = candidates(number, |from| {
            let start = (tenant, kind(from));
            let row = range::read::<Items>(tables, &(tenant,), Some(&start), false, 1)?.pop();
            let row = row.map(|((_, id), _)| (id, id_bits(Target::Item(id))));
            Ok(row.filter(|(id, bits)| *id == kind(*bits)).map(|(_, bits)| bits))
        })?;
        targets.extend(ids.into_iter().map(|id| Target::Item(kind(id))));
    }
    let shares = candidates(number, |from| {
        let start = (tenant, from.into());
        let row = range::read::<Shares>(tables, &(tenant,), Some(&start), false, 1)?.pop();
        Ok(row.map(|((_, id), _)| id_bits(Target::Share(id))))
    })?;
    targets.extend(shares.into_iter().map(|id| Target::Share(id.into())));
    Ok(targets)
}

/// `seek` returns the first id at or after its argument. The ids of one command are consecutive,
/// so it is called about once per command of the number's millisecond.
fn candidates(
    number: u64,
    mut seek: impl FnMut(u128) -> Result<Option<u128>, TableError>,
) -> Result<Vec<u128>, TableError> {
    let (millis, low) = (u128::from(number) >> KEPT_BITS, u128::from(number) & KEPT);
    let (mut from, mut ids) = (millis << RANDOM_BITS, Vec::new());
    while let Some(id) = seek(from)?.filter(|id| id >> RANDOM_BITS == millis) {
        ids.push(id & !KEPT | low);
        from = (id | KEPT) + 1;
    }
    Ok(ids)
}

/// Returns 31 random bits of a link's id.
pub fn link_number(link: LinkId) -> u32 {
    let [.., a, b, c, d] = link.to_bytes();
    u32::from_be_bytes([a, b, c, d]) & (u32::MAX >> 1)
}

/// Returns the links that the viewer created, oldest first, including revoked ones.
pub fn own_link_ids(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<LinkId>, TableError> {
    let keys = table::some::<LinksByCreator>(tables, &(viewer.tenant(), viewer.user()), usize::MAX);
    Ok(keys?.into_iter().map(|(_, _, id)| id).collect())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{KEPT, Target, candidates, item_number};

    #[test]
    fn every_id_is_found_by_its_number() {
        let mut ids = BTreeSet::new();
        for seed in 0..200_u32 {
            let digest = node_base::sha256(&seed.to_le_bytes()).0;
            let random = u128::from_le_bytes(*digest.first_chunk().unwrap()) >> 48;
            // Every other command counts across the end of the kept bits.
            let random = if seed % 2 == 0 { (random | KEPT) - 2 } else { random };
            let first = (1_800_000_000_000 + u128::from(seed % 19)) << 80 | random;
            ids.extend(first..first + 6);
        }
        let number = |id: u128| item_number(Target::Share(id.into()));
        for &id in &ids {
            let found = candidates(number(id), |from| Ok(ids.range(from..).next().copied()));
            let found = found.unwrap();
            assert!(found.contains(&id) && found.iter().all(|it| number(*it) == number(id)));
        }
        assert!(candidates(u64::MAX, |_| Ok(Some(u128::MAX))).unwrap().is_empty());
    }
}
