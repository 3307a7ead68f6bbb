//! Delta queries: the latest state of each item that changed since a token was issued.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};

use super::http::{Call, Failure, Outcome, reply, with_header};
use super::service::Service;
use super::{Fault, Graph, Resync};

/// What a token stands for. A token can be used more than once.
#[derive(Clone, Default)]
pub(super) struct DeltaPage {
    /// The drive's clock when the round began.
    clock: u64,
    items: Arc<Vec<Value>>,
    /// How many were sent. If all were, the token begins a new round.
    sent: usize,
}

impl Service {
    pub(super) fn delta(&mut self, call: &Call) -> Outcome {
        let prefers = |name: &str| call.header("prefer").is_some_and(|list| list.contains(name));
        let shows_sharing = prefers("deltashowsharingchanges");
        if shows_sharing
            && !(prefers("deltashowremovedasdeleted") && prefers("deltatraversepermissiongaps"))
        {
            return Err(Failure::Violation(400, "sharing changes need two more preferences"));
        }
        let mut page = DeltaPage::default();
        if let Some(token) = call.parameter("token") {
            if let Some(error) = self.resync_error(&token) {
                let link = self.delta_link(DeltaPage::default());
                return Ok(with_header(reply(410, json!({ "error": error })), "location", &link));
            }
            page = self.delta_pages[&token].clone();
        }
        if page.sent == page.items.len() {
            let items = self.changes(page.clock, shows_sharing, prefers("hierarchicalsharing"));
            page = DeltaPage { clock: self.drive.clock, items: Arc::new(items), sent: 0 };
        }
        let end = page.items.len().min(page.sent + self.page_items);
        let kind = if end == page.items.len() { "@odata.deltaLink" } else { "@odata.nextLink" };
        let link = self.delta_link(DeltaPage { sent: end, ..page.clone() });
        Ok(reply(200, json!({ "value": page.items[page.sent..end], kind: link })))
    }

    fn resync_error(&mut self, token: &str) -> Option<Value> {
        if self.rolled_back.contains(token) {
            return Some(json!({ "code": "resyncChangesUploadDifferences" }));
        }
        let injected = self.faults.iter().find_map(|fault| match fault {
            Fault::Resync(resync) => Some(*resync),
            _ => None,
        });
        let is_unknown = !self.delta_pages.contains_key(token);
        let resync = injected.or(is_unknown.then_some(Resync::ApplyDifferences))?;
        self.take_fault(Fault::Resync(resync));
        self.delta_pages.clear();
        Some(match resync {
            Resync::ApplyDifferences => json!({ "code": "resyncChangesApplyDifferences" }),
            Resync::UploadDifferences => json!({ "code": "resyncChangesUploadDifferences" }),
            Resync::Required(code) => {
                json!({ "code": "resyncRequired", "innererror": { "code": code } })
            }
        })
    }

    /// Follows "Scanning permissions hierarchies" on the page "driveItem: delta". With the
    /// preference, only the root and items whose own sharing changed in this round have the facet.
    fn has_shared_facet(&self, id: &str, since: u64, is_hierarchical: bool) -> bool {
        let item = &self.drive.items[id];
        let is_marked = item.permissions.is_some() && item.reshared_at > since;
        !self.faults.contains(&Fault::NoSharedFacet)
            && (!is_hierarchical || item.parent.is_none() || is_marked)
    }

    fn delta_link(&mut self, page: DeltaPage) -> String {
        let token = self.new_token();
        let link = format!("{}/v1.0/drives/{}/delta?token={token}", self.url, Graph::DRIVE_ID);
        self.delta_pages.insert(token, page);
        link
    }

    /// Returns the changed items and the folders above them. An enumeration has no deleted items.
    fn changes(&self, since: u64, shows_sharing: bool, is_hierarchical: bool) -> Vec<Value> {
        let drive = &self.drive;
        let changed = drive.items.iter().filter(|(_, item)| item.changed_at > since);
        let changed = changed.filter(|(_, item)| since > 0 || !item.is_deleted);
        let ids: BTreeSet<&str> = changed.flat_map(|(id, _)| drive.lineage(id)).collect();
        let mut ids = Vec::from_iter(ids);
        ids.sort_by_cached_key(|id| drive.lineage(id).count());
        if self.faults.contains(&Fault::ChildrenFirst) {
            ids.reverse();
        }
        let mut items = Vec::new();
        for id in ids {
            let mut item = drive.resource(id);
            if self.faults.contains(&Fault::RepeatItems) {
                let mut outdated = item.clone();
                outdated.as_object_mut().expect("an item is an object").remove("deleted");
                outdated["name"] = json!(format!("outdated {id}"));
                items.push(outdated);
            }
            if shows_sharing && since > 0 && drive.items[id].reshared_at > since {
                item["@microsoft.graph.sharedChanged"] = json!("True");
            }
            if self.has_shared_facet(id, since, is_hierarchical) {
                item["shared"] = json!({});
            }
            items.push(item);
        }
        items
    }
}
