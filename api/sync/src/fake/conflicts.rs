//! Conflict copies and permission lists of the server in memory.

use api_types::v1::ResourceType;
use api_types::v1::error::ErrorCode;
use api_types::v1::permissions::Acl;
use api_types::v1::sync::{ApplyChange, ApplyResult, ApplyStatus};
use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use node_base::{Name, NamePolicy};

use super::{Server, Shared, lock, refuse};

impl Server {
    /// Records a conflict about `item`, and returns a free name for the copy.
    pub(super) fn keep_both(&mut self, item: &str, wanted: &str) -> String {
        self.kept_both.push(item.to_owned());
        let mark = format!(" (conflict of laptop 2026-11-23 14.05.0{})", self.kept_both.len());
        Name::new(wanted, NamePolicy::Any).expect("a name").marked(&mark).to_string()
    }

    /// A change that takes an upload session. The client only sends those that conflict.
    pub(super) fn apply_upload(
        &mut self,
        change: ApplyChange,
        parent: Option<String>,
    ) -> ApplyResult {
        let session = change.upload_session_id.and_then(|id| self.sessions.remove(&id));
        let session = session.expect("an open session");
        let original = match (&change.resource_id, &change.name) {
            (Some(id), _) => id.clone(),
            (None, name) => {
                self.named(parent.as_deref(), name.as_ref().expect("a name")).expect("taken")
            }
        };
        let pieces: Vec<Bytes> =
            session.chunks.iter().map(|chunk| self.chunks[&chunk.sha256.0].clone()).collect();
        let content = self.content(&pieces, session.upload.client_modified_at, false);
        let node = self.nodes[&original].clone();
        let name = self.keep_both(&original, &node.name);
        let copy = self.put(node.parent, &name, Some(content));
        // As in release 0.2.0, only the copy of an edit gets the original's permissions.
        if change.base_version_id.is_some() && self.restricted.contains(&original) {
            self.restricted.insert(copy.clone());
        }
        let (status, resource) = (ApplyStatus::Conflict, Some(self.item(&copy)));
        ApplyResult { client_ref: change.client_ref, status, resource, conflict: None, error: None }
    }
}

pub(super) async fn acl(
    State(server): State<Shared>,
    Path((_kind, id)): Path<(String, String)>,
) -> Response {
    let server = lock(&server);
    if !server.is_open(&id) {
        return refuse(ErrorCode::NotFound);
    }
    let inherit_from_parent = !server.restricted.contains(&id);
    let (resource_type, entries) = (ResourceType::File, Vec::new());
    Json(Acl { resource_type, resource_id: id, inherit_from_parent, entries }).into_response()
}
