//! The addresses that users copy for an item.

use api_types::v1::links::{CreateLink, Link, LinkStatus, LinkType, LinksQuery, PatchLink};
use api_types::v1::{Item, ResourceType};
use serde::Serialize;

use crate::account::session::Session;
use crate::failure::Failure;

/// A link to an item for people without an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PublicLink {
    pub url: String,
    pub expires_ms: Option<i64>,
    /// The content rules that the file matches. Only a new link has them.
    pub warnings: Vec<String>,
    /// Whether the item already has a link with restrictions, so that no open one was created.
    pub is_restricted: bool,
}

/// Whether anyone can download through a link.
fn is_open(link: &Link) -> bool {
    let is_restricted = link.password_required
        || link.require_email
        || link.max_downloads.or(link.max_views).is_some()
        || !link.allowed_ips.is_empty()
        || !link.allowed_emails.is_empty();
    link.link_type == LinkType::Download && !is_restricted
}

impl Session {
    /// Returns an item's address in the web app. It grants no access, and survives a move.
    ///
    /// # Errors
    /// If the item is not on the server, or the request fails.
    pub async fn web_url(&self, root_id: &str, path: &str) -> Result<String, Failure> {
        Ok(match Box::pin(self.find(root_id, path)).await? {
            None => format!("{}/files/{root_id}", self.server),
            Some(Item::Folder(folder)) => format!("{}/open/folder/{}", self.server, folder.id),
            Some(Item::File(file)) => format!("{}/open/file/{}", self.server, file.id),
        })
    }

    /// Returns an item's link, and creates a download link if it has none. If a restricted link
    /// that the user cannot copy covers the item, returns its address in the web app.
    ///
    /// # Errors
    /// As [`Session::web_url`], or if permissions or the tenant's policy forbid such a link.
    pub async fn public_link(&self, root_id: &str, path: &str) -> Result<PublicLink, Failure> {
        let (kind, id, share_id) = match Box::pin(self.find(root_id, path)).await? {
            None => (ResourceType::Share, root_id.to_owned(), root_id.to_owned()),
            Some(Item::Folder(folder)) => (ResourceType::Folder, folder.id, folder.share_id),
            Some(Item::File(file)) => (ResourceType::File, file.id, file.share_id),
        };
        let (resource_id, status) = (Some(id.clone()), Some(LinkStatus::Active));
        let filter = LinksQuery { resource_id, status, ..LinksQuery::default() };
        let mut links = self.client.links(&filter).await?;
        links.retain(|it| {
            it.resource_id == id
                && it.link_type != LinkType::Upload
                && !it.url.is_empty()
                && it.status_reason.is_none()
        });
        let existing = links.into_iter().min_by_key(|link| {
            let is_personal = link.custom_name.is_some() || link.custom_message.is_some();
            (!is_open(link), is_personal, link.created_by != self.identity.user_id)
        });
        let link = match existing {
            Some(link) => link,
            None => {
                let outside = self.client.sharing(kind, &id).await?.outside_access;
                if outside.has_restricted_link && !outside.has_open_link {
                    let (url, warnings) = (self.web_url(root_id, path).await?, Vec::new());
                    return Ok(PublicLink { url, expires_ms: None, warnings, is_restricted: true });
                }
                let options = PatchLink::default();
                let request = CreateLink::new((kind, id), share_id, LinkType::Download, options);
                self.client.create_link(&request).await?
            }
        };
        let expires_ms = link.expires_at.map(|time| time.0.millis());
        let is_restricted = !is_open(&link);
        Ok(PublicLink { url: link.url, expires_ms, warnings: link.content_warnings, is_restricted })
    }
}
