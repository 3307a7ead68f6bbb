//! Repositories on a simulated disk: interrupted, raced, damaged and pruned.

mod last_copy;
mod verification;

use std::future::poll_fn;
use std::ops::Range;
use std::path::Path;
use std::task::Poll;

use api_ops::CopiedChunk;
use bytes::Bytes;
use node_base::crypto::SecretKey;
use node_base::{Generation, NodeId, Profile, Sha256, TenantId, Timestamp, sha256};
use node_world::World;
use proptest::prelude::{prop_assert, prop_assert_eq, proptest};
use raft_meta::table::chunk::{Chunk, Chunks};
use raft_meta::{MemoryTables, table};
use simulator_world::{DiskFaults, Options, Simulation, run};

use super::format::{DATA, FOLDERS, MANIFESTS, Name, SNAPSHOTS, parse_rows, push_row};
use super::{
    Owner, Repository, RepositoryKey, Retention, Row, SnapshotInfo, SnapshotWriter, Verification,
    VerifyProgress, list_names,
};
use crate::error::{RepositoryError, Result};
use crate::{BackupTarget, SecretAccessKey, Target};

const OWNER: Owner = Owner { cluster: 1, tenant: None };
const ONE: Retention = Retention { last: 1, daily: 0, weekly: 0, monthly: 0 };

/// Returns 96 bytes that do not compress.
fn content(seed: u32) -> Bytes {
    [0, 1, 2].map(|part| sha256(format!("{seed} {part}").as_bytes()).0).concat().into()
}

fn id(seed: u32) -> (TenantId, Sha256) {
    (u128::from(seed % 2).into(), sha256(&content(seed)))
}

fn rows(seeds: Range<u32>) -> Vec<Row> {
    let (generation, profile) = (Generation::new(1, 1).unwrap(), Profile { data: 1, parity: 0 });
    let chunk = Chunk {
        generation,
        size: 96,
        stored_size: 96,
        profile,
        references: 1,
        unreferenced_at: None,
    };
    let mut tables = MemoryTables::default();
    seeds.for_each(|seed| table::put::<Chunks>(&mut tables, &id(seed), &chunk).unwrap());
    tables.rows().map(|(key, value)| (key.to_vec(), value.to_vec())).collect()
}

async fn open(world: &World, keys: &[u8]) -> Repository {
    let keys = keys.iter().map(|byte| RepositoryKey::new(&SecretKey::from_bytes([*byte; 32])));
    Repository::open(Target::directory(world, Path::new("/mnt/backup")), keys.collect())
        .await
        .unwrap()
}

async fn write(to: &Repository, seeds: Range<u32>, verify: Verification) -> Result<SnapshotWriter> {
    let by_hash: std::collections::BTreeMap<_, _> =
        seeds.clone().map(|it| (id(it).1, it)).collect();
    let mut writer = to.begin(OWNER, verify).await?;
    writer.add_rows(rows(seeds)).await?;
    while let Some(wanted) = writer.next_chunks().await? {
        let chunks = wanted.iter().map(|chunk| CopiedChunk::Intact(content(by_hash[&chunk.hash])));
        writer.add_chunks(chunks.collect()).await?;
    }
    Ok(writer)
}

async fn back_up(to: &Repository, seeds: Range<u32>) -> Result<SnapshotInfo> {
    write(to, seeds, Verification::Full).await?.finish().await
}

async fn back_up_and_prune(to: &Repository, seeds: Range<u32>) -> Result<()> {
    back_up(to, seeds).await?;
    to.prune(OWNER, ONE).await.map(drop)
}

/// Returns how many chunks of a snapshot can be read.
async fn intact_chunks(repository: &Repository, number: Option<u32>) -> Result<u64> {
    let (snapshot, mut progress) = (repository.snapshot(number).await?, VerifyProgress::default());
    while snapshot.verify(&mut progress).await? {}
    Ok(progress.chunks - progress.damaged_chunks)
}

async fn objects(target: &Target, folders: &[&str]) -> Vec<(String, Vec<u8>)> {
    let mut objects = Vec::new();
    for folder in folders {
        for (name, len) in list_names(target, folder).await.unwrap() {
            let path = name.path(folder);
            objects.push((path.clone(), target.get(&path, 0..len).await.unwrap().to_vec()));
        }
    }
    objects
}

/// Polls a future this many times, and returns whether it finished.
async fn advance(future: &mut (impl Future + Unpin), mut polls: usize) -> bool {
    poll_fn(|context| {
        let Some(left) = polls.checked_sub(1) else { return Poll::Ready(false) };
        polls = left;
        std::pin::Pin::new(&mut *future).poll(context).map(|_| true)
    })
    .await
}

#[test]
fn a_backup_continues_an_interrupted_one_and_is_read_by_key_range() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        write(&repository, 0..6_000, Verification::None).await.unwrap().abort().await;
        repository.prune(OWNER, ONE).await.unwrap();
        let resumed = back_up(&repository, 0..6_000).await.unwrap();
        assert!((1..2_000).contains(&resumed.copied_chunks), "{resumed:?}");
        assert_eq!(back_up(&repository, 10..6_020).await.unwrap().copied_chunks, 20);

        let (snapshot, all) = (repository.snapshot(None).await.unwrap(), rows(10..6_020));
        let (mut next, mut pages) = (Some(all[1_000].0.clone()), Vec::new());
        while let Some(from) = next {
            let page = snapshot.rows(&from, Some(&all[3_000].0)).await.unwrap();
            next = page.next;
            pages.push(page.rows);
        }
        assert!(pages.len() == 2 && pages.concat() == all[1_000..3_000]);
        let wanted = [id(6_019), (7.into(), id(11).1), id(11), id(6_019)];
        let read: Vec<_> =
            snapshot.chunks(&wanted).await.unwrap().into_iter().map(Result::ok).collect();
        assert_eq!(read, [Some(6_019), None, Some(11), Some(6_019)].map(|it| it.map(content)));
    });
}

#[test]
fn a_writer_that_stalls_at_any_point_damages_no_backup() {
    // The other writer needs the pack that the stalled one prunes, or prunes the one that it needs.
    for (stalled_seeds, other_seeds) in [(4..8, 0..4), (0..4, 4..8)] {
        let finishes_within = |polls: &usize| {
            let (polls, stalled_seeds, seeds) =
                (*polls, stalled_seeds.clone(), other_seeds.clone());
            run(1, async move |world| {
                let repository = open(&world, &[1]).await;
                back_up(&repository, 0..4).await.unwrap();
                let mut stalled = Box::pin(back_up_and_prune(&repository, stalled_seeds));
                let is_finished = advance(&mut stalled, polls).await;
                back_up_and_prune(&repository, seeds.clone()).await.unwrap();
                if !is_finished {
                    let _ = stalled.await;
                }
                assert_eq!(intact_chunks(&repository, None).await.unwrap(), 4, "{polls}");
                back_up_and_prune(&repository, seeds).await.unwrap();
                let left = objects(&repository.target, &[DATA, MANIFESTS, SNAPSHOTS]).await;
                assert_eq!(left.len(), 5, "content, rows, index, manifest and summary: {polls}");
                is_finished
            })
        };
        assert!((0..1_000).find(finishes_within) > Some(30));
    }
}

#[test]
fn a_power_failure_at_any_point_leaves_every_listed_backup_intact() {
    let survives = |changes: &u64| {
        Simulation::new(*changes, Options::default()).run(async |sim| {
            let attempt = |seeds, crash_after: Option<u64>| {
                let world = sim.world(NodeId(1));
                if let Some(changes) = crash_after {
                    sim.crash_instead_of_change(NodeId(1), changes);
                }
                world.clone().spawn(async move {
                    let repository = open(&world, &[1]).await;
                    let entries = repository.list().await?;
                    for entry in &entries {
                        assert_eq!(intact_chunks(&repository, Some(entry.number)).await?, 4);
                    }
                    back_up_and_prune(&repository, seeds).await.map(|()| entries.len())
                })
            };
            attempt(0..4, None).await.unwrap().unwrap();
            let _ = attempt(4..8, Some(*changes)).await;
            let is_up = sim.is_up(NodeId(1));
            assert!(is_up || attempt(4..8, None).await.unwrap().unwrap() > 0);
            is_up
        })
    };
    assert!((0..1_000).find(survives) > Some(20));
}

#[test]
fn damage_to_any_object_is_detected_and_the_next_backup_is_intact() {
    let damages: [fn(&mut Vec<u8>); 3] = [|it| it[20] ^= 1, |it| it.truncate(30), Vec::clear];
    for (at, damage) in (0..5).flat_map(|at| damages.map(|damage| (at, damage))) {
        run(1, async move |world| {
            let repository = open(&world, &[1]).await;
            back_up(&repository, 0..4).await.unwrap();
            let (path, mut bytes) =
                objects(&repository.target, &[DATA, MANIFESTS, SNAPSHOTS]).await.remove(at);
            damage(&mut bytes);
            repository.target.put(&path, bytes).await.unwrap();
            let before = intact_chunks(&repository, None).await;
            assert!(matches!(before, Ok(0..4) | Err(RepositoryError::Damaged { .. })), "{path}");
            back_up(&repository, 0..4).await.unwrap();
            if before.is_ok() {
                assert_eq!(intact_chunks(&repository, Some(1)).await.unwrap(), 4, "healed");
            }
            let report = repository.prune(OWNER, ONE).await.unwrap();
            assert_eq!(report.unreadable == [1], path.starts_with(SNAPSHOTS));
            assert_eq!(intact_chunks(&repository, None).await.unwrap(), 4);
        });
    }
}

#[test]
fn sparse_packs_expire_and_supply_what_the_cluster_has_lost() {
    run(1, async |world| {
        let repository = open(&world, &[1]).await;
        back_up(&repository, 0..40).await.unwrap();
        back_up_and_prune(&repository, 0..1).await.unwrap();
        // The cluster has lost both chunks, and the sparse pack has one of them.
        let mut writer = repository.begin(OWNER, Verification::None).await.unwrap();
        writer.add_rows([rows(0..1), rows(99..100)].concat()).await.unwrap();
        assert_eq!(writer.next_chunks().await.unwrap().unwrap().len(), 2);
        writer.add_chunks(vec![CopiedChunk::Lost; 2]).await.unwrap();
        assert_eq!(writer.finish().await.unwrap().lost_chunks, 1);
        assert_eq!(repository.prune(OWNER, ONE).await.unwrap().kept, [2, 3]);
        assert_eq!(back_up(&repository, 0..1).await.unwrap().copied_chunks, 0);
        assert!(repository.prune(OWNER, ONE).await.unwrap().stored_bytes < 1_000);
    });
}

#[test]
fn nothing_is_read_or_pruned_without_its_key_or_by_another_owner() {
    run(1, async |world| {
        let (old, new) = (open(&world, &[1]).await, open(&world, &[2]).await);
        back_up(&old, 0..4).await.unwrap();
        for (path, bytes) in objects(&old.target, &FOLDERS).await {
            assert!(
                !bytes.windows(32).any(|it| it == id(0).1.0 || *it == content(0)[..32]),
                "{path}"
            );
        }
        assert!(matches!(new.snapshot(None).await, Err(RepositoryError::WrongKey { .. })));
        assert_eq!(back_up(&new, 0..4).await.unwrap().copied_chunks, 4);
        assert_eq!(new.prune(OWNER, ONE).await.unwrap().unreadable, [1]);
        assert_eq!(intact_chunks(&old, Some(1)).await.unwrap(), 4);

        back_up(&open(&world, &[2, 1]).await, 0..4).await.unwrap();
        let new = open(&world, &[2]).await;
        assert_eq!(intact_chunks(&new, Some(1)).await.unwrap(), 4);
        for other in [Owner { cluster: 2, ..OWNER }, Owner { tenant: Some(1.into()), ..OWNER }] {
            let begun = new.begin(other, Verification::None).await;
            assert!(matches!(begun, Err(RepositoryError::OtherOwner { .. })));
            assert!(matches!(new.prune(other, ONE).await, Err(RepositoryError::OtherOwner { .. })));
        }
        assert_eq!(new.prune(OWNER, ONE).await.unwrap().removed, [1, 2]);
        let parent = Repository::probe(&Target::directory(&world, Path::new("/mnt")), OWNER).await;
        assert!(matches!(parent, Err(RepositoryError::NotEmpty { .. })));
    });
}

#[test]
fn retention_keeps_the_newest_of_each_period() {
    // Two a day, from Thursday, 1 January 1970 to Wednesday, 11 March.
    let at = |number| Timestamp::from_millis(i64::from(number) * 43_200_000);
    let all: Vec<_> = (0..140)
        .map(|number| SnapshotInfo { number, at: at(number), ..Default::default() })
        .collect();
    for (retention, expected) in [
        (Retention::default(), vec![139]),
        (Retention { last: 2, daily: 3, ..ONE }, vec![135, 137, 138, 139]),
        (Retention { weekly: 3, ..ONE }, vec![119, 133, 139]),
        (Retention { monthly: 12, ..ONE }, vec![61, 117, 139]),
    ] {
        assert_eq!(Vec::from_iter(retention.select(&all)), expected, "{retention:?}");
    }
}

#[test]
fn an_invalid_target_names_its_field() {
    run(1, async |world| {
        let check = |change: fn(&mut BackupTarget), expected: &str| {
            let mut target = BackupTarget {
                location: " s3://bucket/a b/ü/ ".into(),
                endpoint: Some("http://127.0.0.1:3900/".into()),
                access_key_id: Some("id".into()),
                secret_access_key: Some(SecretAccessKey("secret\n".into())),
                ..BackupTarget::default()
            };
            change(&mut target);
            let error = Target::unrestricted(&world, &target).err();
            let text = error.map_or("accepted".to_owned(), |error| error.to_string());
            assert!(text.contains(expected), "{text}");
        };
        check(|_| {}, "accepted");
        check(|it| it.location = "backups".into(), "location must be an absolute path");
        check(|it| it.location = "s3://..".into(), "bucket must");
        check(|it| it.location = "s3://bucket/../other".into(), "location cannot");
        check(|it| it.endpoint = Some("http://a:b@127.0.0.1".into()), "endpoint must");
        check(|it| it.virtual_hosted = true, "endpoint needs");
        check(|it| it.region = Some("a\nb".into()), "region must");
        check(|it| it.access_key_id = None, "access_key_id is required");
        check(|it| it.secret_access_key = None, "secret_access_key is required");
        check(|it| it.ca_certificate = Some("text".into()), "ca_certificate must");
    });
}

proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(32))]

    #[test]
    fn blocks_and_names_round_trip(
        rows: std::collections::BTreeMap<Vec<u8>, Vec<u8>>,
        number: u32,
        key: [u8; 8],
        id: u128,
    ) {
        let mut block = Vec::new();
        rows.iter().for_each(|(key, value)| push_row(&mut block, key, value));
        prop_assert_eq!(parse_rows(&block), Some(Vec::from_iter(rows)));
        prop_assert!(block.pop().is_none() || parse_rows(&block).is_none());
        let name = Name { number, key: node_base::crypto::KeyFingerprint(key), id };
        prop_assert_eq!(Name::parse(&name.to_string()), Some(name));
        prop_assert_eq!(Name::parse(&format!("{name}-copy")), None);
    }
}

#[test]
fn a_directory_target_keeps_the_reserve_of_its_file_system_free() {
    Simulation::new(1, Options::default()).run(async |sim| {
        let target = Target::directory(&sim.world(NodeId(1)), Path::new("/mnt/backup"));
        target.create_folders(&[DATA]).await.unwrap();
        let faults = DiskFaults { free: Some(1 << 30), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(1), faults);
        let refused = target.put("pack", vec![0; 1 << 20]).await;
        assert!(matches!(refused, Err(RepositoryError::Full { .. })), "{refused:?}");
        target.put("manifest", vec![0; 100]).await.unwrap();
    });
}
