//! Who sent a link, and who sent items through one.

use std::collections::BTreeMap;

use node_base::{FileId, TenantId, Timestamp};
use raft_meta::query::{self, link};
use raft_meta::table::item::ItemId;
use raft_meta::table::link::Sender;

use super::LinkOps;
use crate::error::OpError;

impl LinkOps<'_> {
    /// Returns the name of a link's creator, if the link shows it to every visitor: it has no
    /// password, e-mail check or IP rule.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn public_link_sender(self, key: &str) -> Result<Option<String>, OpError> {
        let (key, now) = (key.to_owned(), self.ops.world.wall());
        let name = self.ops.read_local(move |tables| {
            let Some(state) = link::find(tables, now, &key)? else { return Ok(None) };
            let rules = &state.link.settings;
            if rules.password.is_some() || rules.needs_email() || !rules.allowed_ips.is_empty() {
                return Ok(None);
            }
            let user = query::directory::user(tables, state.tenant, state.link.creator)?;
            let mut names = user.into_iter().flat_map(|user| [user.display_name, user.name]);
            Ok(names.find(|name| !name.is_empty()))
        });
        name.await
    }

    /// Returns the question of a drop zone that has just admitted the visitor.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn question(self, key: &str) -> Result<Option<String>, OpError> {
        let (key, now) = (key.to_owned(), self.ops.world.wall());
        let question = self.ops.read_local(move |tables| {
            let Some(state) = link::find(tables, now, &key)? else { return Ok(None) };
            link::question(tables, (state.tenant, state.id))
        });
        question.await
    }

    /// Returns the senders of those items that came through a drop zone. The caller has read the
    /// items, so this replica is up to date, and no permission is checked.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn senders(
        self,
        tenant: TenantId,
        items: Vec<ItemId>,
    ) -> Result<BTreeMap<ItemId, Sender>, OpError> {
        self.ops.read_local(move |tables| link::senders(tables, tenant, &items)).await
    }

    /// The same for the version of a file that was created at this time.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn version_sender(
        self,
        tenant: TenantId,
        file: FileId,
        created_at: Timestamp,
    ) -> Result<Option<Sender>, OpError> {
        let item = ItemId::File(file);
        self.ops.read_local(move |tables| link::sender_at(tables, tenant, item, created_at)).await
    }
}
