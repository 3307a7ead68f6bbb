//! Lists and releases the items that a connector keeps back.

use api_http::error::ApiError;
use api_http::extract::{self, bounds, part};
use api_http::response::Done;
use api_ops::Call;
use api_ops::mail::explain_kept_back;
use api_ops::meta::command::connector as command;
use api_ops::meta::query::connector::kept_back::KeptBackView;
use api_ops::meta::table::item::ItemId;
use api_types::v1::PageQuery;
use api_types::v1::connectors::{KeptBackItem, KeptBackList, ReleaseKeptBack};
use axum::Json;
use node_base::limits;

use super::Key;
use crate::present::item::item_id;
use crate::present::notice::kept_back_reason;
use crate::state::ApiState;

const _: () = assert!(ReleaseKeptBack::IDS_MAX == command::CHANGES_MAX);

fn present(view: KeptBackView) -> KeptBackItem {
    let mut item = KeptBackItem::default();
    item.id = item_id(view.item);
    item.path = view.path;
    item.reason = kept_back_reason(view.reason);
    explain_kept_back(view.reason).clone_into(&mut item.message);
    item.can_release = view.reason.is_releasable();
    item.is_released = view.is_released;
    item
}

pub(super) async fn list(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    paging: PageQuery,
) -> Result<Json<KeptBackList>, ApiError> {
    let page = bounds(paging.limit, paging.offset, limits::PAGE_MAX)?;
    let (views, total) = part(state.connectors.kept_back(call, kind, id).await?, page);
    let mut list = KeptBackList::default();
    (list.items, list.total) = (views.into_iter().map(present).collect(), total);
    Ok(Json(list))
}

pub(super) async fn release(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    request: ReleaseKeptBack,
) -> Result<Done, ApiError> {
    state.connectors.get(call, kind, id).await?;
    let mut items = Vec::new();
    for text in &request.ids {
        items.push(match text.parse() {
            Ok(folder) => ItemId::Folder(folder),
            Err(_) => ItemId::File(extract::id("body", "ids", text)?),
        });
    }
    state.ops.propose(call, command::ReleaseKeptBack { id, items }).await?;
    Ok(Done)
}
