//! Adds to items who sent them through a drop zone.

use api_http::error::ApiError;
use api_ops::Ops;
use api_ops::meta::table::item::ItemId;
use api_types::v1::Item;
use api_types::v1::links::LinkSender;
use node_base::TenantId;

/// Returns the sender of one item that the caller has read.
pub(crate) async fn sender(
    ops: &Ops,
    tenant: TenantId,
    item: ItemId,
) -> Result<Option<LinkSender>, ApiError> {
    Ok(ops.links().senders(tenant, vec![item]).await?.remove(&item).map(super::link::sender))
}

/// Sets `sender` on these items.
pub async fn add_senders(ops: &Ops, tenant: TenantId, items: &mut [Item]) -> Result<(), ApiError> {
    let id = |item: &Item| match item {
        Item::File(file) => file.id.parse().ok().map(ItemId::File),
        Item::Folder(folder) => folder.id.parse().ok().map(ItemId::Folder),
    };
    let mut senders = ops.links().senders(tenant, items.iter().filter_map(id).collect()).await?;
    if senders.is_empty() {
        return Ok(());
    }
    for item in items {
        let sender = id(item).and_then(|id| senders.remove(&id)).map(super::link::sender);
        match item {
            Item::File(file) => file.sender = sender,
            Item::Folder(folder) => folder.sender = sender,
        }
    }
    Ok(())
}
