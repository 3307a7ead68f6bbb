//! Disables the links that users have created in ScaiDrive inside an item that the source has since
//! restricted. The server cannot do that, because it does not know which deny entries will last.
//! The source's own links stay as the source has them.

use std::collections::BTreeSet;

use api_sync_engine::Failure;
use api_types::Patch;
use api_types::v1::access::AccessLink;
use api_types::v1::folders::FolderQuery;
use api_types::v1::links::{LinkType, LinksQuery, PatchLink};
use node_base::Permission;

use super::acl::{Key, Slot, Terms};
use super::compare::visit_report;
use super::source::Source;
use super::write::{TABLE, Written, is_gone, resource_type};
use crate::Pass;
use crate::findings::FindingKind::AccessLost;
use crate::journal::{Kind, Placed};
use crate::manifest::Record;

/// Call it before the entries are written, so that an interrupted pass repeats it.
pub(super) async fn disable(pass: &Pass, source: &Source) -> Result<(), Failure> {
    let mut tokens = None;
    for point in &source.points {
        let placed = pass.journal.item(&point.item)?.filter(|it| it.kind != Kind::Share);
        let Some(placed) = placed else { continue };
        let written = pass.journal.get::<Written>(TABLE, &point.item)?.unwrap_or_default();
        let planned = source.resolve(&point.entries);
        if denied(planned.into_iter()).is_subset(&denied(written.base.into_iter())) {
            continue;
        }
        for link in links_within(pass, &placed).await? {
            let client = &pass.engine.client;
            let query =
                LinksQuery { resource_id: link.place.resource_id.clone(), ..LinksQuery::default() };
            let stored = client.links(&query).await?.into_iter().find(|it| it.id == link.id);
            if tokens.is_none() {
                tokens = Some(source_tokens(pass)?);
            }
            if stored.zip(tokens.as_ref()).is_some_and(|(it, known)| known.contains(&it.token)) {
                continue;
            }
            let patch = PatchLink { disabled: Patch::Set(true), ..PatchLink::default() };
            client.update_link(&link.id, &patch).await?;
            let detail = format!(
                "The source has restricted this item, so the {link} was disabled. To keep it, run \
                 `scaidrive link enable {}`.",
                link.id
            );
            pass.report(AccessLost, pass.path(&point.item), detail);
        }
    }
    Ok(())
}

/// Returns the principals whom these entries deny reading the item.
fn denied(entries: impl Iterator<Item = (Key, Terms)>) -> BTreeSet<String> {
    let denials = entries.filter(|((_, slot), terms)| {
        matches!(slot, Slot::Deny | Slot::LateDeny) && terms.permissions.contains(Permission::Read)
    });
    denials.map(|((principal, _), _)| principal).collect()
}

fn source_tokens(pass: &Pass) -> Result<BTreeSet<String>, Failure> {
    let mut tokens = BTreeSet::new();
    for record in pass.records()? {
        if let Record::Link(link) = record? {
            tokens.insert(link.token);
        }
    }
    Ok(tokens)
}

/// Returns the open links on an item and below it, without drop zones.
async fn links_within(pass: &Pass, placed: &Placed) -> Result<Vec<AccessLink>, Failure> {
    let mut links = Vec::new();
    match visit_report(pass, resource_type(placed), &placed.id, |it| links.extend(it.link)).await {
        Err(error) if is_gone(&error) => return Ok(Vec::new()),
        other => other?,
    }
    // The report also has the links above the item.
    let mut prefix = None;
    if placed.kind == Kind::Folder && !links.is_empty() {
        let folder = pass.engine.client.folder(&placed.id, &FolderQuery::default()).await?;
        prefix = Some(format!("{}/", folder.path));
    }
    links.retain(|link| {
        link.link_type != LinkType::Upload
            && (link.place.resource_id.as_ref() == Some(&placed.id)
                || prefix.as_ref().is_some_and(|prefix| link.place.path.starts_with(prefix)))
    });
    Ok(links)
}
