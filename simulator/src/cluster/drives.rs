//! Injects drive faults into the simulated cluster: drives differ in size, fail, are unmounted and
//! are replaced. A replacement never takes away a node's Raft log, which is on drive 0.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use node_assembly::REPLACEMENT_MARK;
use node_base::{Duration, NodeId};
use node_world::{Disk, OpenMode, World};
use simulator_world::{Chance, DiskFaults};

use super::{Cluster, RESTART_PAUSE, folder, lock};
use crate::options::DriveDefect;
use crate::run::within;

const COPIED_METADATA: &str = "copied-metadata";
const CURRENT_METADATA: &str = "current-metadata";
/// A node that still runs after this time has accepted its metadata.
const REFUSED_WITHIN: Duration = Duration::from_secs(30);

/// Where a drive's files are while it is not mounted.
fn unmounted_path(drive: u64) -> PathBuf {
    PathBuf::from(format!("unmounted-{drive}"))
}

impl Cluster {
    /// In half of the runs, drives differ in size by a factor of up to eight.
    pub(super) fn draw_drive_sizes(&self) {
        let (options, chance) = (&self.0.options, Chance::new(self.0.options.seed, "drive sizes"));
        if chance.happens(0.5) {
            return;
        }
        for node in (1..=options.node_id_max()).map(NodeId) {
            for drive in 0..options.drives {
                let size = Some(chance.range(1..9) << 37);
                self.change_disk_faults(node, drive, false, |faults| faults.size = size);
            }
        }
    }

    /// Restarts a node without one of its drives.
    pub(crate) fn unmount_drive(&self, node: NodeId, drive: u64) {
        if lock(&self.0.unmounted).insert((node, drive)) {
            self.crash(node);
            self.0
                .sim
                .relocate(node, &folder(node, drive), &unmounted_path(drive))
                .expect("valid paths");
        }
    }

    /// Restarts a node with that drive, which hides anything that was written to its mount point.
    pub(crate) fn mount_drive(&self, node: NodeId, drive: u64) {
        if lock(&self.0.unmounted).remove(&(node, drive)) {
            self.crash(node);
            self.0
                .sim
                .relocate(node, &unmounted_path(drive), &folder(node, drive))
                .expect("valid paths");
        }
    }

    /// Returns whether any drive was still unmounted.
    pub(crate) fn mount_all_drives(&self) -> bool {
        let unmounted = lock(&self.0.unmounted).clone();
        for &(node, drive) in &unmounted {
            self.mount_drive(node, drive);
        }
        !unmounted.is_empty()
    }

    /// Marks the replaced drives, so that the node accepts an empty directory in their place.
    pub(super) fn accept_replacements(&self, node: NodeId, world: &World) {
        let mounted = &*lock(&self.0.replaced) - &*lock(&self.0.unmounted);
        for (_, drive) in mounted.into_iter().filter(|(owner, _)| *owner == node) {
            // The node may crash here. Its next start tries again.
            let _ = world.disk().create_folder(&folder(node, drive));
            let _ =
                world.disk().open(&folder(node, drive).join(REPLACEMENT_MARK), OpenMode::Create);
        }
    }

    /// With `only_chunks`, the faults affect only the pack files, which hold the shards.
    pub(crate) fn change_disk_faults(
        &self,
        node: NodeId,
        drive: u64,
        only_chunks: bool,
        change: impl Fn(&mut DiskFaults),
    ) {
        let mut disks = lock(&self.0.disks);
        let faults = disks.entry((node, drive, only_chunks)).or_default();
        change(faults);
        let mut folder = folder(node, drive);
        if only_chunks {
            // Spares the id file, without which the node would never use the drive again.
            folder.push("chunks/packs");
        }
        let set = self.0.sim.set_disk_faults_below(node, &folder, *faults);
        set.expect("the path is valid");
        if *faults == DiskFaults::default() {
            disks.remove(&(node, drive, only_chunks));
        }
    }

    /// Does nothing if the node has never started with this drive.
    pub(crate) fn corrupt_drive_id(&self, node: NodeId, drive: u64) {
        // A byte of the drive's id.
        if self.0.sim.rot(node, &folder(node, drive).join("chunks/drive"), 9, 1) {
            lock(&self.0.corrupt_ids).insert((node, drive));
        }
    }

    /// Spares the Raft state on drive 0, because a node that loses it must rejoin under a new id.
    fn change_data_faults(&self, node: NodeId, drive: u64, change: impl Fn(&mut DiskFaults)) {
        self.change_disk_faults(node, drive, true, &change);
        if drive > 0 {
            self.change_disk_faults(node, drive, false, &change);
        }
    }

    /// Makes all reads, writes and syncs of a drive fail while its node runs.
    pub(crate) fn break_drive(&self, node: NodeId, drive: u64) {
        self.change_data_faults(node, drive, |faults| {
            (faults.read_error, faults.sync_error) = (1.0, true);
            faults.write_error = Some(ErrorKind::Other);
        });
    }

    pub(crate) fn make_unwritable(&self, node: NodeId, drive: u64, defect: DriveDefect) {
        match defect {
            DriveDefect::Full => self.change_data_faults(node, drive, |faults| {
                (faults.free, faults.write_error) = (Some(0), Some(ErrorKind::StorageFull));
            }),
            DriveDefect::ReadOnly => self.change_data_faults(node, drive, |faults| {
                faults.write_error = Some(ErrorKind::ReadOnlyFilesystem);
            }),
            DriveDefect::Dead => self.break_drive(node, drive),
        }
    }

    /// Restarts a node without a faulty drive, whose mount point stays.
    pub(crate) fn take_out_drive(&self, node: NodeId, drive: u64) {
        self.unmount_drive(node, drive);
        self.change_data_faults(node, drive, |faults| *faults = DiskFaults::default());
    }

    /// Cuts a node's power, and waits until its supervisor has noticed.
    async fn power_off(&self, node: NodeId) {
        self.keep_down(node);
        self.crash(node);
        self.sleep(RESTART_PAUSE * 2).await;
    }

    /// Stops a node, copies its Raft log and metadata store, and lets it restart.
    pub(crate) async fn copy_metadata(&self, node: NodeId) {
        self.power_off(node).await;
        let (world, raft) = (self.0.sim.world(node), folder(node, 0).join("raft"));
        copy_folder(world.disk(), &raft, Path::new(COPIED_METADATA)).expect("the faults are over");
        self.crash(node);
        self.allow_restart(node);
    }

    /// Starts a node once on that copy, and returns why it did not start. It then restarts on its
    /// current metadata.
    pub(crate) async fn start_on_copied_metadata(&self, node: NodeId) -> Option<String> {
        self.power_off(node).await;
        let raft = folder(node, 0).join("raft");
        let relocate = |from: &Path, to: &Path| {
            self.0.sim.relocate(node, from, to).expect("valid paths");
        };
        relocate(&raft, Path::new(CURRENT_METADATA));
        relocate(Path::new(COPIED_METADATA), &raft);
        let ended = within(self, REFUSED_WITHIN, Box::pin(self.start(node))).await;
        self.crash(node);
        relocate(Path::new(CURRENT_METADATA), &raft);
        self.allow_restart(node);
        ended?.err()
    }

    /// Restarts a node with an empty drive in place of a broken one.
    pub(crate) fn replace_drive(&self, node: NodeId, drive: u64) {
        let faults = lock(&self.0.disks).get(&(node, drive, true)).copied();
        if faults.is_none_or(|faults| faults.write_error.is_none()) {
            return;
        }
        self.crash(node);
        self.change_data_faults(node, drive, |faults| {
            (faults.read_error, faults.sync_error, faults.write_error) = (0.0, false, None);
        });
        let folder = folder(node, drive);
        let lost = if drive == 0 { folder.join("chunks") } else { folder };
        self.0.sim.lose(node, &lost).expect("the path is valid");
        lock(&self.0.corrupt_ids).remove(&(node, drive));
        lock(&self.0.unmounted).remove(&(node, drive));
        lock(&self.0.replaced).insert((node, drive));
    }
}

/// Copies a folder durably.
fn copy_folder(disk: &dyn Disk, from: &Path, to: &Path) -> io::Result<()> {
    disk.create_folder(to)?;
    for entry in disk.list(from)? {
        let (source, target) = (from.join(&entry.name), to.join(&entry.name));
        if entry.is_folder {
            copy_folder(disk, &source, &target)?;
            continue;
        }
        let mut bytes = vec![0; entry.len as usize];
        disk.open(&source, OpenMode::Read)?.read_at(&mut bytes, 0)?;
        let copy = disk.open(&target, OpenMode::Create)?;
        copy.write_at(&bytes, 0)?;
        copy.sync_data()?;
    }
    to.ancestors().take(2).try_for_each(|folder| disk.sync_folder(folder))
}
