//! The verification of all snapshots, and how its findings affect pruning.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

use node_base::{NodeId, Timestamp};
use simulator_world::{DiskFaults, Options, Simulation, run};

use super::{ONE, OWNER, advance, back_up, intact_chunks, objects, open, rows, write};
use crate::error::RepositoryError;
use crate::repository::format::{DATA, FOLDERS, KEYS, encode};
use crate::repository::{
    Coverage, Cursor, PrunePlan, Repository, Retention, ReusePolicy, Scope, SnapshotInfo, Suspects,
    Verification, Verifier,
};

/// Returns the damaged snapshots. Every step resumes from a stored cursor, as after a failure.
async fn verify(
    repository: &Repository,
    coverage: Coverage,
    suspects: &Suspects,
) -> (Vec<u32>, Cursor) {
    let scope = Scope { snapshot: None, coverage, suspects: suspects.clone() };
    let (mut damaged, mut cursor) = (Vec::new(), Cursor::default());
    loop {
        cursor = postcard::from_bytes(&encode(&cursor)).unwrap();
        let mut verifier = Verifier::plan(repository, scope.clone(), &mut cursor).await.unwrap();
        if !verifier.has_snapshots() {
            return (damaged, cursor);
        }
        if !verifier.read_pack(&mut cursor).await.unwrap() {
            let verdict = verifier.read_snapshot(&mut cursor).await.unwrap();
            damaged.extend(verdict.filter(|it| it.damage.is_some()).map(|it| it.number));
        }
    }
}

#[test]
fn older_content_is_read_once_in_a_verification_and_in_a_rolling_period() {
    run(1, async |world| {
        let (repository, none) = (open(&world, &[1]).await, Suspects::new());
        for seeds in [0..4, 0..8, 4..12] {
            back_up(&repository, seeds).await.unwrap();
        }
        assert_eq!(verify(&repository, Coverage::All, &none).await.1.verified_bytes, 12 * 96);
        let mut bytes = 0;
        for turn in 7..12 {
            let slice = Coverage::Slice { turn, period: 5 };
            bytes += verify(&repository, slice, &none).await.1.verified_bytes;
        }
        assert_eq!(bytes, (8 + 5 * 4) * 96, "every turn reads the newest 4 chunks");
    });
}

#[test]
fn every_turn_finds_damage_in_what_the_newest_snapshot_added() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        back_up(&repository, 0..4).await.unwrap();
        let older = objects(&repository.target, &[DATA]).await;
        back_up(&repository, 0..8).await.unwrap();
        let mut added = objects(&repository.target, &[DATA]).await;
        added.retain(|object| !older.contains(object));
        assert_eq!(added.len(), 3, "content, rows and index");
        for (path, intact) in added {
            let mut flipped = intact.clone();
            flipped[20] ^= 1;
            repository.target.put(&path, flipped).await.unwrap();
            for turn in 0..3 {
                let slice = Coverage::Slice { turn, period: 14 };
                assert_eq!(verify(&repository, slice, &Suspects::new()).await.0, [2], "{path}");
            }
            repository.target.put(&path, intact).await.unwrap();
        }
    });
}

#[test]
fn a_damaged_upload_of_an_interrupted_writer_is_not_reused() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        write(&repository, 0..6_000, Verification::None).await.unwrap().abort().await;
        for (path, mut bytes) in objects(&repository.target, &[DATA]).await {
            bytes[20] ^= 1;
            repository.target.put(&path, bytes).await.unwrap();
        }
        let writer = write(&repository, 0..6_000, Verification::None).await.unwrap();
        assert_eq!(writer.finish().await.unwrap().damaged_chunks, 1);
        assert_eq!(intact_chunks(&repository, None).await.unwrap(), 6_000);
    });
}

#[test]
fn a_write_that_reads_back_differently_fails_and_leaves_nothing() {
    run(1, async |world| {
        let target = open(&world, &[1]).await.target;
        target.create_folders(&FOLDERS).await.unwrap();
        let (checked, path) = (target.reading_back(), "data/pack");
        checked.put(path, b"intact".to_vec()).await.unwrap();
        let mut refusals = 0;
        for polls in 0..20 {
            target.delete(path).await.unwrap();
            let mut put = Box::pin(checked.put(path, b"intact".to_vec()));
            if advance(&mut put, polls).await {
                break;
            }
            target.put(path, b"broken".to_vec()).await.unwrap();
            if matches!(put.await, Err(RepositoryError::Damaged { .. })) {
                assert!(!target.exists(path).await.unwrap());
                refusals += 1;
            }
        }
        assert!(refusals > 0);
    });
}

#[test]
fn after_damage_to_any_object_the_verdicts_match_what_the_newest_key_can_read() {
    run(1, async |world| {
        for (keys, seeds) in [(&[1][..], 0..4), (&[1], 2..6), (&[2, 1], 4..8)] {
            back_up(&open(&world, keys).await, seeds).await.unwrap();
        }
        let (target, mut seen) = (open(&world, &[2]).await.target, BTreeSet::new());
        for (path, intact) in objects(&target, &FOLDERS).await {
            let mut flipped = intact.clone();
            flipped[20] ^= 1;
            for bytes in [flipped, intact[..30].to_vec()] {
                target.put(&path, bytes).await.unwrap();
                let (repository, mut unreadable) = (open(&world, &[2]).await, Vec::new());
                for number in 1..=3 {
                    if !matches!(intact_chunks(&repository, Some(number)).await, Ok(4)) {
                        unreadable.push(number);
                    }
                }
                let (damaged, cursor) = verify(&repository, Coverage::All, &Suspects::new()).await;
                assert_eq!(damaged, unreadable, "{path}");
                let (again, _) = verify(&repository, Coverage::None, &cursor.suspects).await;
                assert_eq!(again, damaged, "the suspects suffice to find it again: {path}");
                seen.insert(damaged);
            }
            if path.starts_with(KEYS) {
                open(&world, &[2, 1]).await.store_keys().await.unwrap();
                assert_eq!(intact_chunks(&open(&world, &[2]).await, Some(1)).await.unwrap(), 4);
            }
            target.put(&path, intact).await.unwrap();
        }
        assert_eq!(seen, BTreeSet::from([vec![], vec![1], vec![1, 2], vec![2], vec![3]]));
    });
}

#[test]
fn a_wrong_date_or_damage_displaces_no_backup() {
    let day = |day: i64| Timestamp::from_millis(day * 86_400_000);
    for (days, damaged, now, expected) in [
        ([10, 11, 12, 13], 0, 13, vec![1, 2]),
        ([10, 11, 12, 13], 3, 13, vec![1]),
        ([10, 11, 400, 13], 0, 13, vec![1]),
        ([10, 11, 0, 13], 0, 13, vec![1]),
        ([10, 11, 12, 0], 0, 0, vec![]),
    ] {
        let info = |(number, at)| SnapshotInfo { number, at: day(at), ..SnapshotInfo::default() };
        let intact = (1..=4).filter(|number| *number != damaged).collect();
        let all = (1..).zip(days).map(info).collect();
        let expired = Retention { daily: 2, ..ONE }.expired(all, &intact, day(now));
        assert_eq!(Vec::from_iter(expired), expected, "{days:?}");
    }
}

#[test]
fn a_full_target_is_pruned_and_a_later_writer_ignores_the_abandoned_uploads() {
    Simulation::new(1, Options::default()).run(async |sim| {
        let world = sim.world(NodeId(1));
        let repository = open(&world, &[1]).await;
        back_up(&repository, 0..4).await.unwrap();
        back_up(&repository, 4..8).await.unwrap();
        write(&repository, 8..6_000, Verification::None).await.unwrap().abort().await;
        for (upload_epoch, is_reused) in [(0, true), (1, false)] {
            let (verification, suspects) = (Verification::None, Suspects::new());
            let policy = ReusePolicy { verification, suspects, upload_epoch };
            let mut writer = repository.begin_with(OWNER, policy).await.unwrap();
            writer.add_rows(rows(8..9)).await.unwrap();
            assert_eq!(writer.next_chunks().await.unwrap().unwrap().is_empty(), is_reused);
        }

        let full =
            DiskFaults { write_error: Some(ErrorKind::StorageFull), ..DiskFaults::default() };
        sim.set_disk_faults_below(NodeId(1), Path::new("/mnt/backup"), full).unwrap();
        assert!(matches!(back_up(&repository, 4..8).await, Err(RepositoryError::Full { .. })));
        let mut plan = PrunePlan::default();
        plan.expired.extend([1, 2]);
        repository.abandon_uploads(&mut plan).await.unwrap();
        assert_eq!(repository.execute(&plan).await.unwrap().0.removed, [1], "never the newest");
        assert_eq!(objects(&repository.target, &[DATA]).await.len(), 3, "content, rows and index");
        assert_eq!(intact_chunks(&repository, None).await.unwrap(), 4);
    });
}
