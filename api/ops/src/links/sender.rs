//! Whom a visitor can ask about a link that has ended.

use raft_meta::query::{self, link};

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
}
