//! Finds the folders that items go into, and chooses names that are free there.

use api_sync_engine::Failure;
use api_types::v1::folders::{ChildrenQuery, ROOT};
use node_base::limits::CHILDREN_PAGE_MAX;
use serde::{Deserialize, Serialize};

use super::plan::Wanted;
use super::rows::{self, INTENTS, Intent, Spot};
use super::{Tree, is_absent, names};
use crate::findings::FindingKind;
use crate::journal::{Kind, Placed};

/// The [`Parent`]s that this pass has looked at, by manifest id.
const PARENTS: &str = "tree.parents";
/// The manifest id of the item that gets a name in this pass, by the parent's manifest id and name.
pub(super) const CLAIMS: &str = "tree.claims";
/// The id of the item that has a name in ScaiDrive, by [`Spot::parent_id`] and name.
pub(super) const HOLDERS: &str = "tree.holders";
/// The next number to try for a name, so that many items of one name take linear time.
const NUMBERS: &str = "tree.numbers";
/// The manifest ids of the items whose moves have failed.
pub(super) const BLOCKED: &str = "tree.blocked";

/// A folder in ScaiDrive that can take items.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Site {
    pub(super) share_id: String,
    /// `None` for the share's root.
    pub(super) folder_id: Option<String>,
    /// It was empty when this pass began. In a dry run, it need not exist.
    pub(super) is_new: bool,
    pub(super) generation: u64,
}

impl Site {
    /// Stands for a folder that the same request creates, and whose id is not known yet.
    pub(super) fn in_batch(share_id: &str) -> Self {
        Self { share_id: share_id.to_owned(), is_new: true, ..Self::default() }
    }

    /// As [`Spot::parent_id`] has it.
    pub(super) fn parent_id(&self) -> &str {
        self.folder_id.as_ref().unwrap_or(&self.share_id)
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum Parent {
    Ready(Site),
    /// It was deleted in ScaiDrive.
    Deleted,
    /// It was not imported, which has been reported.
    Missing,
}

impl Tree<'_> {
    /// Records a folder that this pass has created.
    pub(super) fn add_site(
        &self,
        id: &str,
        share_id: &str,
        folder_id: &str,
    ) -> Result<(), Failure> {
        let (share_id, folder_id) = (share_id.to_owned(), Some(folder_id.to_owned()));
        let site = Site { share_id, folder_id, is_new: true, generation: self.generation.get() };
        self.pass.scratch.put(PARENTS, id, &Parent::Ready(site))
    }

    /// Returns the state of a share or folder. The first call also lists it.
    pub(super) async fn parent(&self, id: &str) -> Result<Parent, Failure> {
        let known = match self.pass.scratch.get(PARENTS, id)? {
            Some(Parent::Ready(site)) if site.generation != self.generation.get() => Some(site),
            Some(parent) => return Ok(parent),
            None => None,
        };
        let parent = match self.pass.journal.item(id)? {
            Some(placed) => match Box::pin(self.read_parent(&placed, known)).await {
                Ok(site) => site.map_or(Parent::Deleted, Parent::Ready),
                Err(failure) => {
                    self.fail(id, failure.hint("nothing new was imported into it"))?;
                    Parent::Missing
                }
            },
            None if self.is_dry && self.pass.listed(id)?.is_some_and(|it| it.parent.is_none()) => {
                Parent::Ready(Site { is_new: true, ..Site::default() })
            }
            // It is not remembered, because the folder may be created later.
            None => return Ok(Parent::Missing),
        };
        self.pass.scratch.put(PARENTS, id, &parent)?;
        Ok(parent)
    }

    async fn read_parent(
        &self,
        placed: &Placed,
        known: Option<Site>,
    ) -> Result<Option<Site>, Failure> {
        let (share_id, folder_id) = if placed.kind == Kind::Share {
            (placed.share_id.clone(), None)
        } else {
            let Some(folder) = self.fetch_live(placed).await? else { return Ok(None) };
            (rows::share_id(&folder).to_owned(), Some(placed.id.clone()))
        };
        let (is_new, generation) =
            (known.as_ref().is_some_and(|it| it.is_new), self.generation.get());
        let site = Site { share_id, folder_id, is_new, generation };
        Ok((known.is_some() || self.list(&site).await?).then_some(site))
    }

    /// Records the names that are taken in a folder. Returns whether it exists.
    async fn list(&self, site: &Site) -> Result<bool, Failure> {
        let (share_id, limit) = (Some(site.share_id.clone()), Some(CHILDREN_PAGE_MAX));
        let mut query = ChildrenQuery { share_id, limit, ..ChildrenQuery::default() };
        loop {
            let folder = site.folder_id.as_deref().unwrap_or(ROOT);
            let page = match self.client.children(folder, &query).await {
                Err(error) if is_absent(&error) => return Ok(false),
                other => other?,
            };
            for item in &page.items {
                let key = names::key(site.parent_id(), item.name());
                self.pass.scratch.put(HOLDERS, &key, &item.id())?;
            }
            let offset = query.offset.unwrap_or(0).saturating_add(page.items.len() as u32);
            if page.items.is_empty() || u64::from(offset) >= page.total {
                return Ok(true);
            }
            query.offset = Some(offset);
        }
    }

    /// Returns the folder for a new or moved item, or `None` after reporting why there is none.
    pub(super) async fn site_for(&self, wanted: &Wanted) -> Result<Option<Site>, Failure> {
        match self.parent(&wanted.parent).await? {
            Parent::Ready(site) => return Ok(Some(site)),
            Parent::Deleted => self.report(
                FindingKind::Conflict,
                &wanted.id,
                "the source has it in a folder that was deleted in ScaiDrive; to import it, \
                 restore that folder and run the import again",
            ),
            Parent::Missing => self.pass.count("without_folder", 1),
        }
        Ok(None)
    }

    /// Chooses an item's name. `own_id` is its id in ScaiDrive, if it is there already.
    pub(super) async fn choose_spot(
        &self,
        site: &Site,
        wanted: &Wanted,
        own_id: Option<&str>,
    ) -> Result<Spot, Failure> {
        let scratch = &self.pass.scratch;
        // The request of a killed pass may still arrive, and must not find the item elsewhere.
        if own_id.is_none()
            && let Some(Intent { spot, .. }) = self.pass.journal.get(INTENTS, &wanted.id)?
            && (&spot.parent, &spot.source_name) == (&wanted.parent, &wanted.name)
        {
            let key = names::key(&wanted.parent, &spot.name);
            if scratch.get::<String>(CLAIMS, &key)?.is_none_or(|id| id == wanted.id) {
                scratch.put(CLAIMS, &key, &wanted.id)?;
                self.report_name(&wanted.id, &spot);
                return Ok(Spot { parent_id: site.parent_id().to_owned(), ..spot });
            }
        }
        let clean = names::clean(&wanted.name);
        let mut name = clean.clone();
        while !self.claim(site, wanted, name.as_str(), own_id).await? {
            let key = names::key(&wanted.parent, clean.as_str());
            let number: u64 = scratch.get(NUMBERS, &key)?.unwrap_or(2);
            scratch.put(NUMBERS, &key, &(number + 1))?;
            name = names::numbered(&clean, number);
        }
        let spot = Spot {
            parent: wanted.parent.clone(),
            source_name: wanted.name.clone(),
            parent_id: site.parent_id().to_owned(),
            name: name.to_string(),
        };
        self.report_name(&wanted.id, &spot);
        Ok(spot)
    }

    /// Reserves a name, unless another item has it and keeps it.
    async fn claim(
        &self,
        site: &Site,
        wanted: &Wanted,
        name: &str,
        own_id: Option<&str>,
    ) -> Result<bool, Failure> {
        let (scratch, key) = (&self.pass.scratch, names::key(&wanted.parent, name));
        let claimant: Option<String> = scratch.get(CLAIMS, &key)?;
        if claimant.as_ref().is_some_and(|id| *id != wanted.id) {
            return Ok(false);
        }
        if !site.is_new {
            let place = names::key(site.parent_id(), name);
            if let Some(holder) = scratch.get::<String>(HOLDERS, &place)?
                && Some(holder.as_str()) != own_id
                && !Box::pin(self.vacate(&holder, &place)).await?
            {
                return Ok(false);
            }
        }
        if claimant.is_none() {
            scratch.put(CLAIMS, &key, &wanted.id)?;
        }
        Ok(true)
    }

    /// Records that an item has left its place.
    pub(super) fn release(&self, spot: &Spot) -> Result<(), Failure> {
        self.pass.scratch.remove(HOLDERS, &names::key(&spot.parent_id, &spot.name))
    }

    pub(super) fn report_name(&self, id: &str, spot: &Spot) {
        if spot.name != spot.source_name {
            self.report(FindingKind::Renamed, id, format!("it was imported as \"{}\"", spot.name));
        }
    }

    /// Keeps new content out of an item that is still in its old place, where other people may
    /// read it.
    pub(super) fn block(&self, id: &str) -> Result<(), Failure> {
        self.has_blocked.set(true);
        self.pass.scratch.put(BLOCKED, id, &true)
    }

    /// Whether the item or a folder above it is blocked.
    pub(super) fn is_blocked(&self, id: &str) -> Result<bool, Failure> {
        let mut next = self.has_blocked.get().then(|| id.to_owned());
        while let Some(id) = next {
            if self.pass.scratch.get::<bool>(BLOCKED, &id)?.is_some() {
                return Ok(true);
            }
            next = self.pass.listed(&id)?.and_then(|listed| listed.parent);
        }
        Ok(false)
    }
}
