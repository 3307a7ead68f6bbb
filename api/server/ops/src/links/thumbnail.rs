//! Opens files for the thumbnails of a link's page, which the visitor has not asked to see.

use raft_meta::Refusal;
use raft_meta::outcome::ResourceKind;
use raft_meta::table::item::ItemId;
use raft_meta::table::link::{Action, LinkRefusal};

use super::{LinkClient, LinkOps};
use crate::error::OpError;
use crate::gate::OpenContent;
use crate::limits::RequestCost;

impl LinkOps<'_> {
    /// Opens the file at a path below a link, under all the rules of a preview. Nothing is logged,
    /// audited or counted against the link, and the request has the lowest cost.
    ///
    /// # Errors
    /// If the visitor may not preview the file.
    pub async fn open_for_thumbnail(
        self,
        key: &str,
        client: &LinkClient,
        path: &str,
    ) -> Result<OpenContent, OpError> {
        let mut visit = Box::pin(self.read_visit(key, client, Action::Preview, None)).await?;
        visit.is_logged = false;
        let visit = Box::new(visit.admitted()?);
        let cost = RequestCost::units(RequestCost::METADATA);
        Box::pin(self.ops.limits().admit(&visit.call, cost)).await?;
        let resolved = visit.resolve(path).await?;
        let Some(ItemId::File(file)) = resolved.map(|view| view.id) else {
            return Err(Refusal::NotFound(ResourceKind::Path).into());
        };
        // Thumbnails count as no view, so they must not be a way around a limit on views.
        let is_uncounted = visit.state.views_left().is_some() && !visit.has_viewed;
        if !visit.state.link.settings.allow_preview || is_uncounted {
            return Err(visit.refuse(LinkRefusal::ActionNotAllowed));
        }
        Box::pin(self.ops.gate(&visit.call).open_unrecorded(file)).await
    }
}
