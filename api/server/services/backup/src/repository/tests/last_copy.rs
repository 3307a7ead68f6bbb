//! P9: pruning keeps the last intact copy of a chunk, and nothing else.

use std::collections::BTreeSet;
use std::ops::Range;

use api_ops::CopiedChunk;
use simulator_world::run;

use super::{ONE, OWNER, back_up, content, id, open, rows, write};
use crate::repository::format::{DATA, Location};
use crate::repository::{
    Dependent, KnownDamage, LastCopy, PrunePlan, Repository, Suspects, Verification,
};

async fn back_up_without(to: &Repository, seeds: Range<u32>, lost: &[u32]) {
    let mut writer = to.begin(OWNER, Verification::None).await.unwrap();
    writer.add_rows(rows(seeds.clone())).await.unwrap();
    while let Some(wanted) = writer.next_chunks().await.unwrap() {
        let chunks = wanted.iter().map(|chunk| {
            let seed = seeds.clone().find(|it| id(*it).1 == chunk.hash && !lost.contains(it));
            seed.map_or(CopiedChunk::Lost, |seed| CopiedChunk::Intact(content(seed)))
        });
        writer.add_chunks(chunks.collect()).await.unwrap();
    }
    writer.finish().await.unwrap();
}

/// Corrupts one chunk of a snapshot, and returns the tag of its pack.
async fn corrupt(repository: &Repository, number: u32, seed: u32) -> u16 {
    let snapshot = repository.snapshot(Some(number)).await.unwrap();
    let Location { pack, offset, .. } = snapshot.locate(id(seed)).await.unwrap().unwrap();
    let packs = super::objects(&repository.target, &[DATA]).await;
    let (path, mut bytes) = packs.into_iter().find(|it| it.0 == pack.path(DATA)).unwrap();
    bytes[offset as usize + 20] ^= 1;
    repository.target.put(&path, bytes).await.unwrap();
    pack.tag()
}

async fn check(repository: &Repository, damage: &KnownDamage, expired: &[u32], kept: &[u32]) {
    let all: BTreeSet<u32> = expired.iter().copied().collect();
    let mut left = all.clone();
    repository.keep_last_copies(&mut left, damage).await.unwrap();
    assert_eq!(Vec::from_iter(&all - &left), kept, "of {expired:?} with {damage:?}");
}

#[test]
fn the_last_copy_of_a_lost_chunk_outlives_a_key_change_until_it_is_repaired() {
    run(1, async |world| {
        let (old, new) = (open(&world, &[1]).await, open(&world, &[2, 1]).await);
        for (to, lost) in [(&old, &[0][..]), (&old, &[0, 1]), (&new, &[0, 1]), (&new, &[0, 1])] {
            back_up_without(to, 0..4, lost).await;
        }
        let report = new.prune(OWNER, ONE).await.unwrap();
        assert_eq!(report.kept, [2, 4]);
        assert_eq!(report.last_copies, [LastCopy { number: 2, dependent: Dependent::Snapshot(4) }]);
        let newest = open(&world, &[2]).await.snapshot(None).await.unwrap();
        assert_eq!(newest.chunks(&[id(1)]).await.unwrap().remove(0).unwrap(), content(1));
        back_up_without(&new, 0..4, &[0]).await;
        assert_eq!(new.prune(OWNER, ONE).await.unwrap().kept, [5]);
    });
}

#[test]
fn a_repair_is_kept_while_the_repaired_backup_stays() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        back_up(&repository, 0..4).await.unwrap();
        let suspects = Some([corrupt(&repository, 1, 0).await].into());
        // The last backup uses the pack with the repair, but does not index the repaired chunk.
        for seeds in [0..8, 0..8, 2..8] {
            back_up(&repository, seeds).await.unwrap();
        }
        for damage in [KnownDamage::default(), KnownDamage { suspects, ..KnownDamage::default() }] {
            check(&repository, &damage, &[3], &[]).await;
            check(&repository, &damage, &[2, 3], &[3]).await;
            check(&repository, &damage, &[1, 2, 3], &[]).await;
        }
        corrupt(&repository, 3, 0).await;
        check(&repository, &KnownDamage::default(), &[2, 3], &[]).await;
    });
}

#[test]
fn another_copy_of_a_lost_chunk_counts_only_if_it_can_be_read() {
    run(1, async |world| {
        back_up(&open(&world, &[1]).await, 0..4).await.unwrap();
        let repository = open(&world, &[2, 1]).await;
        back_up(&repository, 1..4).await.unwrap();
        corrupt(&repository, 2, 1).await;
        for (seed, kept) in [(0, &[1][..]), (1, &[1]), (2, &[]), (9, &[])] {
            let (lost, suspects) = ([id(seed)].into(), Some(Suspects::new()));
            check(&repository, &KnownDamage { lost, lost_after: None, suspects }, &[1], kept).await;
        }
    });
}

#[test]
fn the_upload_of_a_failed_run_stays_and_is_found_while_it_is_the_last_copy() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        write(&repository, 0..6_000, Verification::None).await.unwrap().abort().await;
        let first = (0..6_000).min_by_key(|seed| id(*seed)).unwrap();
        for (lost, expected) in [(id(first), Some(content(first))), (id(9_999), None)] {
            let damage = KnownDamage { lost: [lost].into(), ..KnownDamage::default() };
            let mut plan = PrunePlan::default();
            repository.abandon_uploads(&mut plan).await.unwrap();
            repository.keep_last_uploads(&mut plan, &damage).await.unwrap();
            repository.execute(&plan).await.unwrap();
            let mut found = [None];
            repository.salvage(&[id(first)], &mut found).await.unwrap();
            assert_eq!(repository.has_uploads().await.unwrap(), expected.is_some());
            assert_eq!(found, [expected]);
        }
    });
}

#[test]
fn the_upload_of_a_failed_run_stays_while_the_newest_backup_lacks_its_content() {
    run(1, async |world| {
        let (old, new) = (open(&world, &[1]).await, open(&world, &[2, 1]).await);
        write(&old, 0..6_000, Verification::None).await.unwrap().abort().await;
        let first = (0..6_000).min_by_key(|seed| id(*seed)).unwrap();
        for (lost, expected) in [(&[first][..], Some(content(first))), (&[], None)] {
            back_up_without(&new, first..first + 1, lost).await;
            new.prune(OWNER, ONE).await.unwrap();
            let mut found = [None];
            new.salvage(&[id(first)], &mut found).await.unwrap();
            assert_eq!(found, [expected]);
        }
    });
}
