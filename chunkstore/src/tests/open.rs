//! Opening drives: identity checks, and rebuilding the index from pack and hint files.

use std::path::{Path, PathBuf};

use node_base::buffer::BufferPool;
use node_base::{Duration, Generation};
use node_world::{OpenMode, World};

use super::{NODE, folders, noise, on, open, put, settings, simulate, tenant};
use crate::drive::{Drive, DriveSettings};
use crate::{NewChunk, Settings, Store};

fn write(world: &World, path: &str, bytes: &[u8], at: u64) {
    let file = world.disk().open(Path::new(path), OpenMode::Create).expect("a folder");
    file.write_at(bytes, at).expect("free space");
    file.sync_data().expect("a drive");
}

async fn refused(world: &World, paths: Vec<PathBuf>, settings: Settings) -> String {
    let error = Store::open(world, paths, settings).await.err().expect("it is refused");
    error.to_string()
}

#[test]
fn an_unusable_folder_is_rejected_with_the_reason() {
    simulate(1, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            assert_eq!(refused(&here, vec![], settings()).await, "no drives are configured");
            let store = open(&here, 1).await;
            assert_eq!(
                refused(&here, folders(1), settings()).await,
                "the drive at /drive-0 is in use by another process"
            );
            drop(store);
            let other = Settings { cluster: 9, ..settings() };
            assert_eq!(
                refused(&here, folders(1), other).await,
                "the drive at /drive-0 belongs to another cluster"
            );
            here.disk().create_folder(Path::new("/photos")).expect("free space");
            write(&here, "/photos/cat.jpg", b"meow", 0);
            assert_eq!(
                refused(&here, vec!["/photos".into()], settings()).await,
                "the drive directory /photos contains the unexpected entry cat.jpg"
            );
            let small = Settings { pack_bytes: 1, ..settings() };
            assert!(
                refused(&here, folders(1), small).await.starts_with("pack_bytes must be between")
            );
            let mut later = [0; 48];
            let file = here.disk().open(Path::new("/drive-0/drive"), OpenMode::Read);
            file.and_then(|file| file.read_at(&mut later, 0)).expect("a drive's identity");
            later[4] += 1;
            let check = blake3::hash(&later[..40]);
            later[40..].copy_from_slice(&check.as_bytes()[..8]);
            write(&here, "/drive-0/drive", &later, 0);
            assert_eq!(
                refused(&here, folders(1), settings()).await,
                "the drive at /drive-0 has format 3, and this version reads format 2"
            );
            write(&here, "/drive-0/drive", &[77], 8);
            let damaged =
                "the drive at /drive-0 has pack files, but its identity file is missing or corrupt";
            assert_eq!(refused(&here, folders(1), settings()).await, damaged);
            here.disk().remove(Path::new("/drive-0/drive")).expect("it is there");
            assert_eq!(refused(&here, folders(1), settings()).await, damaged);
        })
        .await;
    });
}

#[test]
fn a_drive_with_a_corrupt_identity_is_skipped() {
    simulate(2, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        let key = on(&world, async move { put(&open(&here, 3).await, 1, 100_000).await }).await;
        sim.crash(NODE);
        assert!(sim.rot(NODE, Path::new("/drive-1/drive"), 9, 1));
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let store = open(&here, 3).await;
            assert_eq!(store.drives().len(), 2);
            assert_eq!(store.get(&key).await.expect("two of three"), noise(1, 100_000));
            store.repair_scan().await;
            store.repair_scan().await;
            assert!(store.verify(&key).await.missing.is_empty());
        })
        .await;
    });
}

#[test]
fn an_index_rebuilt_from_hints_or_packs_equals_the_original() {
    for seed in 0..10 {
        simulate(seed, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                let mut keys = Vec::new();
                for n in 0..80 {
                    keys.push(put(&store, n, 10_000 + (n as usize * 997) % 50_000).await);
                }
                let time = node_base::Timestamp::from_millis(7);
                store.delete(keys[10..30].to_vec(), time).await.expect("done");
                store.restore(keys[10..15].to_vec()).await.expect("done");
                store.purge(keys[15..25].to_vec()).await.expect("done");
                if seed % 2 == 0 {
                    store.purge(keys[40..60].to_vec()).await.expect("done");
                    assert!(store.compact().await.compacted_packs > 0);
                }
                let mask = super::settings().mask;
                let settings =
                    DriveSettings { cluster: 0, mask, pack_bytes: 1 << 19, reserve_bytes: 0 };
                // Keeps the original in-memory index for comparison.
                let old = std::sync::Arc::clone(&store.0.drives[0]);
                drop(store);
                let reopen = |folder: &str| {
                    let drive = Drive::open(&here, Path::new(folder), settings.clone());
                    drive.expect("the drive opens")
                };
                copy_drive(&here, "/drive-0", "/with-hints", true);
                copy_drive(&here, "/drive-0", "/without", false);
                // The third open uses the hints that the second has recreated.
                for folder in ["/with-hints", "/without", "/without"] {
                    let new = reopen(folder);
                    old.with_index(|old| {
                        new.with_index(|new| assert_eq!(old, new, "seed {seed} {folder}"));
                    });
                }
            })
            .await;
        });
    }
}

#[test]
fn an_append_of_several_buffers_leaves_every_record_in_its_place() {
    simulate(1, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let store = open(&here, 1).await;
            // Copied and uncopied bodies, with every length of padding.
            let content =
                |n: u64| noise(n, [9, 50_000, 60_000, 70_000][n as usize % 4] + n as usize / 4);
            let chunk = |n| NewChunk {
                tenant: tenant(),
                generation: Generation(n),
                payload: content(n).into(),
                expected: None,
            };
            let stored = store.put_many((0..100).map(chunk).collect()).await;
            assert!(stored.iter().all(Result::is_ok));
            drop(store);
            copy_drive(&here, "/drive-0", "/without", false);
            let mask = settings().mask;
            let settings =
                DriveSettings { cluster: 0, mask, pack_bytes: 1 << 19, reserve_bytes: 0 };
            let drive = Drive::open(&here, Path::new("/without"), settings).expect("it opens");
            let read =
                |local| drive.read_shard(local, &BufferPool::with_limit(0)).expect("a shard").1;
            let shards = drive.page(None, 200);
            assert!(shards.iter().map(read).eq((0..100).map(content)));
        })
        .await;
    });
}

/// P9: neither an offline check nor an interrupted start hides the loss from the next start.
#[test]
fn a_missing_pack_is_reported_until_it_is_accounted_for() {
    simulate(3, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            drop(open(&here, 1).await);
            here.disk().remove(Path::new("/drive-0/packs/00000000.pack")).expect("it is there");
            for is_accounted_for in [false, false, true] {
                let store = open(&here, 1).await;
                assert!(store.take_missing_pack());
                assert!(matches!(store.0.drives[0].pack_numbers()[..], [pack] if pack > 0));
                assert!(store.check(false, |_, _| {}).await.is_intact(), "it held nothing");
                if is_accounted_for {
                    store.forget_missing_packs().await;
                }
            }
            assert!(!open(&here, 1).await.take_missing_pack());
        })
        .await;
    });
}

#[test]
fn a_check_reports_a_missing_pack_that_held_records() {
    simulate(3, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let store = open(&here, 1).await;
            put(&store, 1, 1_000).await;
            store.close().await;
            drop(store);
            here.disk().remove(Path::new("/drive-0/packs/00000000.pack")).expect("it is there");
            assert!(!open(&here, 1).await.check(false, |_, _| {}).await.is_intact());
        })
        .await;
    });
}

#[test]
fn undoing_a_rollback_keeps_the_content_written_since() {
    for kept in [0, 1] {
        simulate(3, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let (store, mut keys) = (open(&here, 1).await, Vec::new());
                for n in 0..8 {
                    if n == kept {
                        copy_drive(&here, "/drive-0", "/old", true);
                    }
                    keys.push(put(&store, n, 100_000).await);
                }
                store.close().await;
                drop(store);
                let reopen = || Store::open(&here, vec!["/old".into()], settings());
                let store = reopen().await.expect("it opens");
                keys.push(put(&store, 8, 100_000).await);
                drop(store);
                copy_drive(&here, "/drive-0", "/old", true);
                let store = reopen().await.expect("it opens");
                for (n, key) in keys.iter().enumerate() {
                    assert_eq!(store.get(key).await.expect("intact"), noise(n as u64, 100_000));
                }
            })
            .await;
        });
    }
}

#[test]
fn restarts_do_not_accumulate_small_packs() {
    simulate(3, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let mut keys = Vec::new();
            for n in 0..30 {
                let store = open(&here, 1).await;
                keys.push(put(&store, n, 500).await);
                store.compact().await;
            }
            let store = open(&here, 1).await;
            assert_eq!(store.0.drives[0].pack_numbers().len(), 17);
            assert_eq!(store.has_enough(keys).await, [true; 30]);
        })
        .await;
    });
}

fn truncate_first_pack(world: &World, len: u64) {
    let file = world.disk().open(Path::new("/drive-0/packs/00000000.pack"), OpenMode::Write);
    file.and_then(|file| file.set_len(len)).expect("it is there");
}

/// P9: the loss is reported, and takes no later write with it.
#[test]
fn a_truncated_pack_is_reported_and_not_written_again() {
    for len in [0, 10_000, 40_000] {
        simulate(3, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                put(&store, 1, 30_000).await;
                put(&store, 2, 30_000).await;
                store.close().await;
                drop(store);
                truncate_first_pack(&here, len);
                let key = put(&open(&here, 1).await, 3, 90_000).await;
                let store = open(&here, 1).await;
                assert_eq!(store.get(&key).await.expect("intact"), noise(3, 90_000));
                assert!(store.take_missing_pack());
                assert!(!store.check(false, |_, _| {}).await.is_intact());
                store.forget_missing_packs().await;
                drop(store);
                assert!(open(&here, 1).await.check(true, |_, _| {}).await.is_intact());
            })
            .await;
        });
    }
}

#[test]
fn a_pack_that_is_truncated_or_replaced_in_use_is_not_written_again() {
    for is_replaced in [false, true] {
        simulate(3, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                let first = put(&store, 1, 30_000).await;
                copy_drive(&here, "/drive-0", "/old", false);
                let second = put(&store, 2, 30_000).await;
                if is_replaced {
                    let pack = |drive: &str| Path::new(drive).join("packs/00000000.pack");
                    here.disk().rename(&pack("/old"), &pack("/drive-0")).expect("it is there");
                } else {
                    truncate_first_pack(&here, 40_000);
                }
                let keys = vec![first, second, put(&store, 3, 30_000).await];
                store.recheck_packs().await;
                assert!(store.take_missing_pack());
                assert_eq!(store.has_enough(keys).await, [true, false, true]);
                assert_eq!(store.0.drives[0].pack_numbers(), [0, 1]);
            })
            .await;
        });
    }
}

fn copy_drive(world: &World, from: &str, to: &str, hints: bool) {
    let disk = world.disk();
    disk.create_folder(&Path::new(to).join("packs")).expect("free space");
    let packs = disk.list(&Path::new(from).join("packs")).expect("a drive");
    let names = packs.into_iter().map(|entry| format!("packs/{}", entry.name));
    for name in names.chain(["drive".to_owned()]) {
        if name.ends_with(".hint") && !hints {
            continue;
        }
        let source = disk.open(&Path::new(from).join(&name), OpenMode::Read).expect("there");
        let mut bytes = vec![0; source.len().expect("a length") as usize];
        source.read_at(&mut bytes, 0).expect("readable");
        write(world, &format!("{to}/{name}"), &bytes, 0);
    }
}

#[test]
fn a_corrupt_header_in_the_open_pack_loses_only_its_own_shard() {
    simulate(5, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        let keys = on(&world, async move {
            let store = open(&here, 1).await;
            // The second chunk is full of what looks like records.
            let first = put(&store, 1, 30_000).await;
            let fake = bytes::Bytes::from(b"SDrc\x01\x01\0\0".repeat(5_000));
            let stored = store.put(super::tenant(), node_base::Generation(2), fake, None).await;
            stored.expect("bytes like any other");
            [first, put(&store, 3, 30_000).await, put(&store, 4, 30_000).await]
        })
        .await;
        sim.crash(NODE);
        assert!(sim.rot(NODE, Path::new("/drive-0/packs/00000000.pack"), 20, 1));
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let store = open(&here, 1).await;
            assert!(store.get(&keys[0]).await.is_err());
            assert_eq!(store.get(&keys[1]).await.expect("intact"), noise(3, 30_000));
            assert_eq!(store.get(&keys[2]).await.expect("intact"), noise(4, 30_000));
            assert_eq!(store.stats().drives[0].shards, 3);
        })
        .await;
    });
}

#[test]
fn a_start_after_a_clean_shutdown_does_not_scan_the_last_pack() {
    for is_closed in [false, true] {
        simulate(6, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                put(&store, 1, 30_000).await;
                put(&store, 2, 30_000).await;
                if is_closed {
                    store.close().await;
                    store.close().await;
                }
            })
            .await;
            sim.crash(NODE);
            // Only a start that scans the pack notices this.
            assert!(sim.rot(NODE, Path::new("/drive-0/packs/00000000.pack"), 20_000, 1));
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                assert_eq!(store.stats().drives[0].shards, if is_closed { 2 } else { 1 });
                put(&store, 3, 1_000).await;
                store.close().await;
            })
            .await;
        });
    }
}

#[test]
fn a_drive_works_with_arbitrary_hint_and_scrub_files() {
    for seed in 0..30 {
        simulate(seed, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            let keys = on(&world, async move {
                let store = open(&here, 1).await;
                let keys = [put(&store, 0, 3_000).await, put(&store, 1, 70_000).await];
                store.scrub_all().await;
                store.close().await;
                for name in ["scrub", "packs/00000000.hint"] {
                    let path = format!("/drive-0/{name}");
                    let file = here.disk().open(Path::new(&path), OpenMode::Read);
                    let len = file.and_then(|file| file.len()).expect("it is there");
                    // All ones give every field its maximum value.
                    let mut bytes = vec![0xff; usize::try_from(len).expect("it is short")];
                    if seed > 0 {
                        here.fill_random(&mut bytes);
                    }
                    write(&here, &path, &bytes, 0);
                }
                keys
            })
            .await;
            let world = sim.world(NODE);
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                here.sleep(Duration::from_secs(3_600)).await;
                store.scrub_due().await;
                assert_eq!(store.scrub_all().await.lost_chunks, 0, "seed {seed}");
                for (n, len) in [3_000, 70_000].into_iter().enumerate() {
                    let plain = store.get(&keys[n]).await.expect("it is there");
                    assert_eq!(plain, noise(n as u64, len), "seed {seed}");
                }
            })
            .await;
        });
    }
}
