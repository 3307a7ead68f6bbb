//! A visitor's downloads and previews.

use node_base::{FileId, VersionId};
use raft_meta::command::link::{DownloadCharge, Refund, SessionId};
use raft_meta::query::link;
use raft_meta::table::link::{Access, Action, LinkKind, LinkRefusal};

use super::visit::Visit;
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::files::{Archive, FolderRef};
use crate::gate::{OpenContent, VersionSelector};

/// Bytes that a session was charged for. Dropping it refunds those that were not sent, so that
/// seeking in a video or resuming a download does not use up the session's grant.
pub struct Receipt {
    ops: Ops,
    call: Call,
    session: SessionId,
    version: VersionId,
    unsent: u64,
}

impl Receipt {
    /// Notes that bytes were handed to the connection.
    pub fn sent(&mut self, bytes: usize) {
        self.unsent = self.unsent.saturating_sub(bytes as u64);
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if self.unsent == 0 {
            return;
        }
        let (ops, call) = (self.ops.clone(), self.call.clone());
        let refund = Refund { session: self.session, version: self.version, bytes: self.unsent };
        drop(self.ops.world.spawn(async move {
            if let Err(error) = ops.propose(&call, refund).await {
                tracing::debug!(%error, "cannot refund an interrupted link download");
            }
        }));
    }
}

impl Visit {
    /// Returns whether the request shows a file in the browser instead of downloading it.
    pub fn is_preview(&self) -> bool {
        self.action == Action::Preview
    }

    /// Opens a resolved file. Call [`Self::count_content`] before sending any of it. A VIEW link
    /// turns the request into a preview.
    ///
    /// # Errors
    /// If the visitor may not read the file, or the link allows no previews.
    pub async fn open(&mut self, file: FileId) -> Result<OpenContent, OpError> {
        if self.state.link.kind == LinkKind::View {
            self.action = Action::Preview;
        }
        if self.is_preview() && !self.state.link.settings.allow_preview {
            return Err(self.refuse(LinkRefusal::ActionNotAllowed));
        }
        let open = self.ops.files(&self.call).open(file, VersionSelector::Current).await;
        let open = self.logged(open)?;
        self.path.get_or_insert_with(|| format!("/{}", open.numbered.file_name));
        Ok(open)
    }

    /// Counts a response with `bytes` of a file against the link's limits, and logs it. A preview
    /// delivers the whole content, so it counts as a download where downloads are limited.
    ///
    /// # Errors
    /// If the link or a budget is used up.
    pub async fn count_content(
        &self,
        open: &OpenContent,
        bytes: u64,
    ) -> Result<Option<Receipt>, OpError> {
        let downloads_left = self.state.downloads_left();
        if self.is_preview() && downloads_left.is_none() {
            return self.count_view().await.map(|()| None);
        }
        let (key, version) = ((self.state.tenant, self.state.id), open.numbered.version.id);
        let granted = match self.session_id() {
            Some(id) => self.ops.read_local(move |t| link::grant(t, key, id, version)).await?,
            None => None,
        };
        match (downloads_left, granted) {
            // Without a limit, there is nothing to meter.
            (None, Some(_)) => {
                self.log(Access::OK);
                return Ok(None);
            }
            (Some(0), granted) if granted.is_none_or(|left| left < bytes) => {
                return Err(self.refuse(LinkRefusal::LimitReached));
            }
            _ => {}
        }
        self.count(Some(DownloadCharge::File { version, size: open.size(), bytes })).await?;
        let metered = self.session_id().filter(|_| downloads_left.is_some());
        Ok(metered.map(|session| {
            let (ops, call) = (self.ops.clone(), self.call.clone());
            Receipt { ops, call, session, version, unsent: bytes }
        }))
    }

    /// Counts `bytes` of a page of a file's rendition like a preview. One download covers all
    /// pages for a session. On a link without limits, only the first page counts as a view.
    ///
    /// # Errors
    /// If the link or a budget is used up.
    pub async fn count_rendition(
        &self,
        open: &OpenContent,
        bytes: u64,
        page: u32,
    ) -> Result<(), OpError> {
        let is_limited = self.state.downloads_left().is_some() || self.state.views_left().is_some();
        let admit = Box::pin(async {
            if is_limited || page == 1 || self.state.usage.views == 0 {
                return self.count_content(open, 0).await.map(drop);
            }
            self.log(Access::OK);
            Ok(())
        });
        open.count_rendition_if(bytes, admit).await
    }

    /// Opens a resolved folder as an archive. Call [`Self::count_archive`] before sending it.
    ///
    /// # Errors
    /// Unless the link is for downloads and the visitor may read the folder.
    pub async fn archive(&self, folder: FolderRef) -> Result<Archive, OpError> {
        self.require(&[LinkKind::Download])?;
        self.logged(self.ops.files(&self.call).archive(folder, Vec::new()).await)
    }

    /// Counts an archive as one download, and logs it.
    ///
    /// # Errors
    /// If the link or a budget is used up.
    pub async fn count_archive(&mut self) -> Result<(), OpError> {
        self.action = Action::Download;
        if self.state.downloads_left() == Some(0) {
            return Err(self.refuse(LinkRefusal::LimitReached));
        }
        self.count(Some(DownloadCharge::Archive)).await
    }
}
