//! What the properties of Nextcloud's dialect need beyond an entry, read once per page of entries.

use std::collections::BTreeMap;

use api_ops::files::{DetailQuery, EntryDetails, SizeEffort};
use api_ops::meta::query::dav::{self, Badges, Entry, Space};
use api_ops::meta::query::lock::LockView;
use api_ops::meta::table::acl::Target;
use api_ops::{Call, Consistency, OpError, Ops};
use node_base::ShareId;

use super::app::App;
use super::request::DavRequest;

#[derive(Debug, Default)]
pub(super) struct Details {
    pub(super) app: App,
    pub(super) badges: Badges,
    /// Bytes of the readable files below a folder. Absent while they are not counted yet.
    pub(super) sizes: BTreeMap<Target, u64>,
    pub(super) locks: BTreeMap<Target, ShownLock>,
}

/// A file's lock, as Nextcloud's clients show it.
#[derive(Debug)]
pub(super) struct ShownLock {
    pub(super) view: LockView,
    /// The clients compare this with the id of their account.
    pub(super) owner: String,
    /// Whether the caller's apps can write the file and release the lock.
    pub(super) is_own: bool,
}

/// Reads details from this node's replica, also after the request's handler has returned.
pub(super) struct DetailReader {
    pub(super) ops: Ops,
    pub(super) call: Call,
    app: App,
    with_badges: bool,
    with_sizes: bool,
    /// For the next page that has folders.
    effort: SizeEffort,
}

impl DetailReader {
    pub(super) fn new(request: &DavRequest, with_sizes: bool) -> Self {
        // A sync client asks for sizes in every listing, but acts only on that of a single folder.
        let needs_sizes = request.app().is_phone() || request.header("depth") == Some("0");
        Self {
            ops: request.state.ops.clone(),
            call: Call { consistency: Consistency::Stale, ..request.call.clone() },
            app: request.app(),
            with_badges: request.is_nextcloud(),
            with_sizes,
            effort: if needs_sizes { SizeEffort::Thorough } else { SizeEffort::Brief },
        }
    }

    pub(super) async fn read(&mut self, entries: Vec<&Entry>) -> Result<Details, OpError> {
        Ok(self.read_with_space(entries, Vec::new()).await?.0)
    }

    /// Also returns the used and free space of `shares`.
    pub(super) async fn read_with_space(
        &mut self,
        entries: Vec<&Entry>,
        shares: Vec<ShareId>,
    ) -> Result<(Details, Vec<(ShareId, Space)>), OpError> {
        let mut query = DetailQuery { space_of: shares, ..DetailQuery::default() };
        let folders: Vec<Target> =
            entries.iter().filter(|it| it.file.is_none()).filter_map(|it| it.target).collect();
        if self.with_sizes && !folders.is_empty() {
            query.sizes_of =
                Some((folders, std::mem::replace(&mut self.effort, SizeEffort::Brief)));
        }
        if self.with_badges {
            query.badges_of = entries.iter().filter_map(|it| it.target.zip(it.share)).collect();
        }
        let EntryDetails { spaces, sizes, badges } =
            self.ops.files(&self.call).entry_details(query).await?;
        let sizes = sizes.into_iter().filter_map(|(id, size)| Some((id, size?.bytes))).collect();
        let mut details = Details { app: self.app, badges, sizes, locks: BTreeMap::new() };
        if !details.badges.locks.is_empty() {
            let account = self.ops.query(&self.call, dav::account).await?;
            for (target, view) in std::mem::take(&mut details.badges.locks) {
                let is_holder = view.lock.holder == self.call.user();
                let owner =
                    if is_holder { account.id.clone() } else { view.lock.holder.to_string() };
                let is_own = is_holder && !view.lock.needs_token();
                details.locks.insert(target, ShownLock { view, owner, is_own });
            }
        }
        Ok((details, spaces))
    }
}
