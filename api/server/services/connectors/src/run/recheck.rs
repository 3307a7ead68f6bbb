//! The last checks before a change takes effect at the source. A pass can last for hours, and what
//! it was planned with may have changed on either side.

use api_connectors_source::{ByteStream, EntryKind, ErrorKind, SourceError};
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::query::connector;
use api_ops::meta::table::connector::{ConnectorKind, SourceStamp, SyncRecord};
use api_ops::meta::table::item::{ItemId, Items};
use api_ops::meta::{TableError, table};
use futures_util::{StreamExt, stream};
use tokio::sync::oneshot;

use super::error::Failure;
use super::pass::Pass;
use super::permissions::upwards;
use super::source_tree::stamp;
use crate::lock;

const CHANGED_AT_SOURCE: &str = "A user's change waits, because permissions at the source changed \
                                 during the run. The next run checks again.";
const CHANGED_IN_SHARE: &str = "It was restricted or moved in ScaiDrive during the run. The next \
                                run checks again.";

/// Returns content that ends only once `check` has passed, and the future that runs the check at
/// that moment. A source stores nothing before its content has ended.
pub(super) fn guarded(
    content: ByteStream,
    check: impl Future<Output = Result<(), Failure>>,
) -> (ByteStream, impl Future<Output = Result<(), Failure>>) {
    let ((ask, asked), (allow, allowed)) = (oneshot::channel(), oneshot::channel());
    let end = stream::once(async move {
        let is_allowed = ask.send(()).is_ok() && allowed.await.is_ok();
        (!is_allowed).then(|| Err(SourceError::new(ErrorKind::Other, "the upload was stopped")))
    });
    let verdict = async move {
        // Otherwise, the write has failed before the content's end.
        if asked.await.is_ok() {
            check.await?;
            let _ = allow.send(());
        }
        Ok(())
    };
    (content.chain(end.filter_map(std::future::ready)).boxed(), verdict)
}

impl Pass<'_> {
    /// Fails if the item at a path may no longer be written to the source.
    pub(super) async fn recheck_write(&self, path: &str) -> Result<(), Failure> {
        Box::pin(self.recheck_rights(None, &[path])).await?;
        Box::pin(self.recheck_share(path)).await
    }

    /// Fails if a user's change was approved with permissions that the source no longer has. The
    /// change is that of `item`, or of an item at or above one of the `paths`.
    pub(super) async fn recheck_rights(
        &self,
        item: Option<ItemId>,
        paths: &[&str],
    ) -> Result<(), Failure> {
        let (run, Some(permissions)) = (self.run, &self.run.permissions) else { return Ok(()) };
        let above = paths.iter().flat_map(|path| upwards(path));
        let mut items =
            Vec::from_iter(above.filter_map(|at| Some(self.snapshot.items.get(at)?.id)));
        items.extend(item);
        if !items.iter().any(|item| lock(&run.approvals).limited.contains(item)) {
            return Ok(());
        }
        let depth = if run.checks_traversal() { usize::MAX } else { 1 };
        let mut known = Vec::new();
        for path in paths {
            let read = upwards(path).chain([""]).filter_map(|at| {
                let acl = lock(&run.approvals).acls.get(at).cloned()?;
                Some((self.entry(at).ok()?, acl))
            });
            known.extend(read.take(depth));
        }
        let mut is_same = Box::pin(run.is_outer_gate_current(permissions)).await?;
        for (entry, acl) in known {
            is_same = is_same
                && match run.source.current_permissions(&entry).await {
                    // That is no answer to the change itself, which would undo it.
                    Err(error) if error.kind == ErrorKind::AccessDenied => false,
                    result => result? == acl,
                };
        }
        if is_same {
            return Ok(());
        }
        lock(&run.approvals).withdraw(&items);
        Err(Failure::Outdated(CHANGED_AT_SOURCE.to_owned()))
    }

    /// Fails if an item or a folder above it has been restricted or moved since the pass began.
    async fn recheck_share(&self, path: &str) -> Result<(), Failure> {
        let (tenant, mut known) = (self.run.view.tenant, Vec::new());
        for at in upwards(path) {
            known.push((self.item(at)?, self.parent(at)?.parent));
        }
        let ids = Vec::from_iter(known.iter().map(|(item, _)| item.id));
        let read = self.run.ops().read_local(move |tables| {
            let current = ids.into_iter().map(|id| {
                let Some(row) = table::get::<Items>(tables, &(tenant, id))? else {
                    return Ok(None);
                };
                Ok(Some((row.parent, connector::own_acl(tables, (tenant, id), &row)?)))
            });
            current.collect::<Result<Vec<_>, TableError>>()
        });
        let current = read.await?;
        let is_same = known.into_iter().zip(current).all(|((item, folder), now)| {
            now.is_some_and(|(parent, acl)| parent == folder && !self.is_restricted_by(item, acl))
        });
        if is_same { Ok(()) } else { Err(Failure::Path(CHANGED_IN_SHARE.to_owned())) }
    }

    /// Reads a file that is about to be replaced or deleted on an SMB server, where a program can
    /// edit it without changing its size or time. Returns the change that has the next pass treat
    /// such a file as edited.
    pub(super) async fn find_unseen_edit(
        &self,
        path: &str,
    ) -> Result<Option<ConnectorChange>, Failure> {
        let (Some((item, record)), Ok(entry)) = (self.snapshot.records.get(path), self.entry(path))
        else {
            return Ok(None);
        };
        let is_comparable = self.run.view.row.source.kind() == ConnectorKind::Smb
            && entry.kind == EntryKind::File
            && entry.size > 0
            && stamp(&entry).tag == record.source.tag;
        let Some(expected) = record.sha256.filter(|_| is_comparable) else { return Ok(None) };
        if self.hash(&entry).await? == expected {
            return Ok(None);
        }
        let source = SourceStamp { tag: 0, ..record.source };
        let record = Some(SyncRecord { source, ..record.clone() });
        Ok(Some(ConnectorChange { record, ..ChangeAction::Keep(*item).into() }))
    }
}
