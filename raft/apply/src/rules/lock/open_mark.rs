//! Open marks, with which sync clients show who has a document open. They are stored and expire
//! like locks, but block nothing.

use node_base::FileId;
use raft_meta::query::lock::{LockKind, ShareLocks};
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{FileLock, LockOrigin, LockScope};

use super::{end, expiry, grant, record, require_room, writable};
use crate::rules::{Abort, Txn};

/// A client renews its mark every five minutes.
const TIMEOUT_SECONDS: u32 = 15 * 60;
pub(super) const CLOSED: &str = "lock.document_closed";

pub(super) fn set(txn: &mut Txn<'_>, file: FileId, is_open: bool) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let chain = writable(txn, Target::Item(ItemId::File(file)))?;
    let mut own = None;
    if let Some(locks) = ShareLocks::open(txn.reader(), tenant, chain.share_id, txn.now)? {
        let marks = locks.of_kind(LockKind::OpenMark);
        own = marks.on(chain.target())?.into_iter().find(|mark| mark.holder == user);
        if is_open && own.is_none() {
            require_room(&marks.all()?, user)?;
        }
    }
    let expires_at = expiry(txn, TIMEOUT_SECONDS);
    match (own, is_open) {
        (None, false) => Ok(()),
        (Some(old), false) => end(txn, &old, CLOSED),
        (Some(old), true) => {
            grant(txn, Some(&old), FileLock { expires_at, ..old.clone() }).map(drop)
        }
        (None, true) => {
            let mark = FileLock {
                id: txn.new_id(),
                share: chain.share_id,
                target: chain.target(),
                holder: user,
                co_editors: Vec::new(),
                scope: LockScope::Shared,
                deep: false,
                origin: LockOrigin::OpenMark,
                owner: String::new(),
                created_at: txn.now,
                expires_at,
            };
            let mark = grant(txn, None, mark)?;
            record(txn, &mark, "lock.document_opened")
        }
    }
}
