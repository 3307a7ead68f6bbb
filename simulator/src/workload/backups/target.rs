//! A backup directory that all nodes share. It fails, fills up, lists late and gets damaged.
//!
//! Its files are on the clients' machine, which never crashes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::Duration;
use node_world::{Disk, Entry, File, Instant, OpenMode, Space, World};
use simulator_world::Chance;

pub(super) const MOUNT_POINT: &str = "/shared-backups";
/// A relative path reaches the files without passing the mount and its faults.
const STORAGE: &str = "shared-backups";

#[derive(Debug, Default)]
pub(super) struct TargetFaults {
    /// Until when accesses fail, and with what probability.
    pub(super) outage: Option<(Instant, f64)>,
    /// The target is full after this many new files.
    pub(super) files_left: Option<u64>,
    /// A new file can be read at once, but is missing from listings for up to this long.
    pub(super) listing_lag_ms_max: u64,
}

#[derive(Default)]
struct State {
    faults: TargetFaults,
    listed_from: BTreeMap<PathBuf, Instant>,
}

pub(in crate::workload) struct SharedTarget {
    machine: World,
    chance: Chance,
    state: Mutex<State>,
}

/// A damaged object and its former content.
pub(super) struct Damage {
    pub(super) path: PathBuf,
    original: Vec<u8>,
}

impl SharedTarget {
    pub(in crate::workload) fn new(machine: World, chance: Chance) -> Self {
        machine.disk().create_folder(Path::new(STORAGE)).expect("the machine has no faults");
        Self { machine, chance, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn set_faults(&self, faults: TargetFaults) {
        self.state().faults = faults;
    }

    fn is_listed(&self, path: &Path) -> bool {
        self.state().listed_from.get(path).is_none_or(|from| *from <= self.machine.now())
    }

    /// Returns the objects of a folder, without temporary files.
    fn objects(&self, folder: &str) -> Vec<PathBuf> {
        let folder = Path::new(STORAGE).join(folder);
        let entries = self.machine.disk().list(&folder).unwrap_or_default().into_iter();
        entries.map(|it| folder.join(it.name)).filter(|it| it.extension().is_none()).collect()
    }

    /// Returns the numbers of the backups that a listing shows now.
    pub(super) fn listed_backups(&self) -> BTreeSet<u32> {
        let listed = self.objects("snapshots").into_iter().filter(|path| self.is_listed(path));
        listed.filter_map(|it| it.file_name()?.to_str()?.split('-').next()?.parse().ok()).collect()
    }

    pub(super) fn copy_to(&self, folder: &Path) {
        let disk = self.machine.disk();
        super::copy((disk, Path::new(STORAGE)), (disk, folder)).expect("the machine has no faults");
    }

    /// Deletes, truncates or alters an object.
    pub(super) fn damage(&self) -> Option<Damage> {
        let below = |len: usize| self.chance.range(0..len as u64) as usize;
        let folder = ["keys", "manifests", "snapshots"].get(below(9)).copied().unwrap_or("data");
        let objects = self.objects(folder);
        let path = objects.get(below(objects.len()))?.clone();
        let file = self.machine.disk().open(&path, OpenMode::Write).ok()?;
        let mut original = vec![0; file.len().ok()? as usize];
        file.read_at(&mut original, 0).ok()?;
        let offset = below(original.len());
        let result = match below(3) {
            0 => self.machine.disk().remove(&path),
            1 => file.set_len(offset as u64),
            _ => file.write_at(&[original.get(offset)? ^ 1], offset as u64),
        };
        result.ok().map(|()| Damage { path, original })
    }

    pub(super) fn undo(&self, damage: &Damage) {
        let file = self.machine.disk().open(&damage.path, OpenMode::Create);
        file.and_then(|it| it.write_at(&damage.original, 0)).expect("the machine has no faults");
    }

    /// Returns where a node's path is stored, unless this access fails.
    fn access<'a>(&self, path: &'a Path) -> io::Result<&'a Path> {
        let outage = self.state().faults.outage.filter(|(until, _)| self.machine.now() < *until);
        if outage.is_some_and(|(_, probability)| self.chance.happens(probability)) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        path.strip_prefix("/").map_err(io::Error::other)
    }
}

impl Disk for SharedTarget {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let path = self.access(path)?;
        if mode != OpenMode::Read
            && let Some(left) = &mut self.state().faults.files_left
        {
            *left = left.checked_sub(1).ok_or(io::ErrorKind::StorageFull)?;
        }
        self.machine.disk().open(path, mode)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let (from, to) = (self.access(from)?, self.access(to)?);
        self.machine.disk().rename(from, to)?;
        let mut state = self.state();
        let lag = Duration::from_millis(self.chance.range(0..state.faults.listing_lag_ms_max));
        state.listed_from.entry(to.to_owned()).or_insert(self.machine.now().after(lag));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.machine.disk().remove(self.access(path)?)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let folder = self.access(folder)?;
        let mut entries = self.machine.disk().list(folder)?;
        entries.retain(|entry| self.is_listed(&folder.join(&entry.name)));
        Ok(entries)
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        self.machine.disk().create_folder(self.access(path)?)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        self.machine.disk().sync_folder(self.access(path)?)
    }

    fn lock(&self, _: &Path) -> io::Result<Box<dyn Send + Sync>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.machine.disk().space(self.access(path)?)
    }
}
