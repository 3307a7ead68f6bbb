//! The other synced folders of this device, and the locks by which a round borrows their states.
//!
//! One round at a time borrows. It locks `ID.ledger/wanted`, which makes a running folder close
//! its database. The locks end with their process, so a kill leaves nothing to clean up.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::Notes;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{Duration, NamePolicy, sha256};
use node_world::World;
use serde_json::Value;

use crate::failure::Failure;
use crate::host::{Host, LockMode, OpenFile, OpenMode};
use crate::local::disk;
use crate::reconcile::pair::{FilterChange, Memory, Pair};
use crate::remote::device::Device;
use crate::state::ledger::{Ledger, Owner, WRITE};
use crate::state::{SMALL_CACHE_BYTES, State, StateError, status};
use crate::transfer::engine::Engine;

const TURN: &str = "moves.lock";
const WANTED: &str = "wanted";
const POLL: Duration = Duration::from_millis(100);
/// How often a round polls for a state, and an opening folder for the end of a loan.
const BORROW_POLLS: usize = 150;
const RETURN_POLLS: usize = 600;
const RECORD_BYTES_MAX: usize = 1 << 20;

type Lock = Box<dyn OpenFile>;

/// A synced folder, as its ledger describes it.
pub(in crate::reconcile) struct Sibling {
    pub(in crate::reconcile) ledger: Ledger,
    pub(in crate::reconcile) owner: Owner,
}

/// The open state of another folder.
pub(in crate::reconcile) struct Loan {
    pub(in crate::reconcile) pair: Pair,
    pub(in crate::reconcile) state: Arc<State>,
    _wanted: Lock,
}

impl Loan {
    /// Makes the state refuse writes once the folder has left its path, while the result lives.
    pub(in crate::reconcile) fn anchor(&self) -> impl Sized {
        self.state.anchor(&self.pair.root, self.pair.memory.identity.as_deref().unwrap_or_default())
    }
}

/// Describes a folder to its siblings.
pub(in crate::reconcile) async fn publish(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    notes: &Notes,
) -> Result<(), StateError> {
    let owner = Owner {
        root: pair.root.clone().into(),
        root_inode: pair.host.inode_and_mtime(&pair.root).unwrap_or_default().0,
        // Without it, a file that is dragged away counts as copied. A single file must not be
        // taken from its owner's folder.
        identity: state.folder()?.filter(|_| pair.file.is_none()).unwrap_or_default(),
        share_id: pair.device.share_id.clone(),
        folder_id: pair.folder_id.clone(),
        is_continuous: pair.memory.is_continuous,
        allows_any_name: pair.policy == NamePolicy::Any,
        viewer: viewer(&engine.client.access_token().unwrap_or_default()),
        restricted: notes.marks.keys().cloned().collect(),
        ..Owner::default()
    };
    let (world, state) = ((*engine.world).clone(), Arc::clone(state));
    engine.world.blocking(move || state.publish(&world, owner)).await
}

/// Returns a digest that is equal for two tokens only if they see the same items. A token with an
/// actor may be narrowed.
fn viewer(token: &str) -> String {
    let payload = token.split('.').nth(1).and_then(|it| URL_SAFE_NO_PAD.decode(it).ok());
    let claims = payload.and_then(|it| serde_json::from_slice::<Value>(&it).ok());
    let user = claims.filter(|it| it["sub"].is_string() && it["act"].is_null());
    let user = user.map(|it| format!("{} {} {}", it["tenant_id"], it["sub"], it["scope"]));
    sha256(user.as_deref().unwrap_or(token).as_bytes()).to_string()
}

impl Sibling {
    pub(in crate::reconcile) fn of(ledger: Ledger) -> io::Result<Option<Self>> {
        Ok(ledger.owner()?.map(|owner| Self { ledger, owner }))
    }

    pub(in crate::reconcile) fn root(&self) -> &Path {
        Path::new(&self.owner.root)
    }

    fn is_in_place(&self) -> bool {
        let identity = self.ledger.host.identity(self.root()).ok().flatten();
        identity.is_some_and(|it| disk::is_same(&it, &self.owner.identity))
    }

    /// Returns whether the two can be one tree: they belong to one account, and neither has the
    /// other's items.
    pub(super) fn can_join(&self, other: &Self) -> io::Result<bool> {
        let contains = |outer: &Self, inner: &Self| match &inner.owner.folder_id {
            id if *id == outer.owner.folder_id => Ok(true),
            id => outer.ledger.synced(id.as_deref()).map(|rows| !rows.is_empty()),
        };
        let is_same_account = if other.owner.viewer.is_empty() {
            self.last_credentials() == other.last_credentials()
        } else {
            self.owner.viewer == other.owner.viewer
        };
        Ok(is_same_account
            && other.is_in_place()
            && !(self.owner.share_id == other.owner.share_id
                && (contains(self, other)? || contains(other, self)?)))
    }

    /// A ledger of feature level 4 has no viewer, so the folder's record stands in.
    fn last_credentials(&self) -> Option<Value> {
        let file = self.ledger.path.with_extension("folder");
        let bytes = self.ledger.host.read_small(&file, RECORD_BYTES_MAX).ok()??;
        serde_json::from_slice::<Value>(&bytes).ok()?["owners"].as_array()?.last().cloned()
    }

    /// Opens its state, unless that is gone or unreadable. Fails with [`StateError::InUse`] if its
    /// process does not give way.
    pub(in crate::reconcile) async fn borrow(
        self,
        world: &World,
        own: &Pair,
    ) -> Result<Option<Loan>, StateError> {
        let (host, database) = (&own.host, self.ledger.path.with_extension("redb"));
        let wanted = host.lock(&self.ledger.path.join(WANTED))?;
        let open = || {
            // Opening would create a database that was wiped or forgotten.
            host.files().stat(&database)?;
            State::open_with(host, &database, SMALL_CACHE_BYTES)
        };
        let state = match poll(world, BORROW_POLLS, open).await {
            Ok(state) => Arc::new(state),
            Err(error @ StateError::InUse) => return Err(error),
            Err(StateError::Database(redb::Error::Io(error)))
                if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::InvalidData) =>
            {
                return Err(error.into());
            }
            Err(_) => return Ok(None),
        };
        let identity = host.identity(self.root())?;
        state.set_clock(world)?;
        let Owner { root, share_id, folder_id, allows_any_name, is_continuous, is_stopped, .. } =
            self.owner;
        let pair = Pair {
            host: host.clone(),
            root: root.into(),
            device: Device { name: own.device.name.clone(), platform: host.platform(), share_id },
            folder_id,
            file: None,
            policy: if allows_any_name { NamePolicy::Any } else { NamePolicy::Portable },
            filters: FilterChange::default(),
            own_folders: own.own_folders.clone(),
            trash: own.trash.clone(),
            accept_deletions: false,
            merge: false,
            moves: own.moves,
            slice_entries: usize::MAX,
            memory: Memory {
                is_continuous,
                is_stopped,
                identity,
                neighbours: (state.filters()?.elsewhere.into_iter())
                    .map(|id| (id, PathBuf::new()))
                    .collect(),
                ..Memory::default()
            },
        };
        Ok(Some(Loan { pair, state, _wanted: wanted }))
    }
}

/// Repeats an attempt for as long as it finds something in use.
async fn poll<T>(
    world: &World,
    polls: usize,
    attempt: impl Fn() -> Result<T, StateError>,
) -> Result<T, StateError> {
    for _ in 0..polls {
        match attempt() {
            Err(StateError::InUse) => {}
            other => return other,
        }
        world.sleep(POLL).await;
    }
    Err(StateError::InUse)
}

fn try_lock(file: &dyn OpenFile, mode: LockMode) -> Result<(), StateError> {
    match file.lock(mode) {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Err(StateError::InUse),
        other => Ok(other?),
    }
}

/// Returns whether another folder's round waits for this folder's state.
pub(crate) fn is_wanted(ledger: &Ledger) -> bool {
    ledger.host.is_locked(&ledger.path.join(WANTED))
}

/// Waits for the right to borrow. Of two rounds that want each other's state, the second gives up.
pub(in crate::reconcile) async fn take_turn(
    world: &World,
    own: &Ledger,
) -> Result<Lock, StateError> {
    let file = own.host.files().open(&own.path.with_file_name(TURN), WRITE)?;
    let attempt = || {
        if is_wanted(own) {
            return Ok(false);
        }
        try_lock(&*file, LockMode::TryExclusive).map(|()| true)
    };
    let is_taken = poll(world, BORROW_POLLS, attempt).await?;
    is_taken.then_some(file).ok_or(StateError::InUse)
}

/// Waits until no state is borrowed, and keeps it so while the result lives.
pub(crate) async fn await_returns(world: &World, host: &Host) -> Result<Option<Lock>, Failure> {
    let path = status::sync_folder(&host.state_folder()?).join(TURN);
    let Ok(file) = host.files().open(&path, OpenMode::Read) else { return Ok(None) };
    let locked = poll(world, RETURN_POLLS, || try_lock(&*file, LockMode::TryShared)).await;
    Ok(locked.is_ok().then_some(file))
}
